// SPDX-License-Identifier: GPL-2.0
/*
 * Reports the keys in which our state has diverged from the peers', to help the service's author find
 * the cause. This runs just before state transfer replaces our state, while both are available.
 */
#include <stdio.h>
#include <stdlib.h>
#include "lib/util/escape.h"
#include "lib/log/log.h"
#include "store/evidence.h"
#include "store/page_reader.h"

#define BEFORE	10		/* bytes of context shown before the first difference */

struct difference {
	u32 keys;
	char text[400];		/* describes the first differing key */
};

/*
 * Return our snapshot at @seq, or NULL. If a state transfer fetches a checkpoint of which we
 * already have a snapshot, our state has diverged: nothing else would require that transfer.
 */
static const struct pbft_snapshot *snapshot_at(const struct pbft_store *st, u64 seq)
{
	u32 i;

	for (i = 0; i < st->n_snapshots; i++)
		if (st->snapshots[i]->seq == seq)
			return st->snapshots[i];
	return NULL;
}

static void record_difference(struct difference *d, const struct pbft_page_entry *local,
			      const struct pbft_page_entry *remote)
{
	const struct pbft_page_entry *any = local ?: remote;
	char key[PBFT_SHOWN], mine[PBFT_SHOWN] = "missing", theirs[PBFT_SHOWN] = "missing";
	u32 at = 0;

	if (d->keys++)
		return;
	while (local && remote && at < local->vlen && at < remote->vlen &&
	       local->value[at] == remote->value[at])
		at++;
	at = at > 2 * BEFORE ? at - BEFORE : 0;
	if (local)
		pbft_show_bytes(mine, local->value, local->vlen, at);
	if (remote)
		pbft_show_bytes(theirs, remote->value, remote->vlen, at);
	snprintf(d->text, sizeof(d->text), "key %s is %s on this replica and %s on the others",
		 pbft_show_bytes(key, any->key, any->klen, 0), mine, theirs);
}

/* Record in @d the keys that differ between two versions of a page, which are sorted by key. */
static void compare(struct difference *d, struct pbft_page_reader *ours,
		    struct pbft_page_reader *theirs)
{
	const struct pbft_page_entry *a = &ours->at, *b = &theirs->at;
	int more_a = pbft_page_read(ours), more_b = pbft_page_read(theirs), order;

	while (more_a >= 0 && (more_a || more_b > 0)) {
		order = !more_a ? 1 : more_b <= 0 ? -1 : pbft_key_cmp(a->key, a->klen, b->key, b->klen);
		if (order || a->vlen != b->vlen || memcmp(a->value, b->value, a->vlen))
			record_difference(d, order > 0 ? NULL : a, order < 0 ? NULL : b);
		if (order <= 0)
			more_a = pbft_page_read(ours);
		if (order >= 0)
			more_b = pbft_page_read(theirs);
	}
}

void pbft_store_log_difference(struct pbft_store *st, const struct pbft_tree *target, u64 seq)
{
	const struct pbft_snapshot *s = snapshot_at(st, seq);
	struct difference d = { 0 };
	char err[PBFT_ERR_MAX];
	u32 page;

	if (!s)
		return;
	memcpy(err, st->err, sizeof(err));
	for (page = 0; page < PBFT_TREE_PAGES; page++) {
		const struct pbft_tree_node *want = &target->page[page];
		struct pbft_page_reader ours, theirs;

		if (pbft_tree_page_space(page) != PBFT_SPACE_KV || !st->staged[page] ||
		    pbft_tree_node_eq(&s->tree.page[page], want) ||
		    !pbft_tree_node_eq(&st->stage_node[page], want) ||
		    pbft_page_open(&ours, st, &s->view, page))
			continue;
		pbft_page_open_encoded(&theirs, page, st->staged[page], want->size);
		compare(&d, &ours, &theirs);
		pbft_page_close(&ours);
	}
	memcpy(st->err, err, sizeof(err));
	if (!d.keys)
		return;
	pbft_store_note_evidence(st, "after batch %llu, %s\n", (unsigned long long)seq, d.text);
	pbft_log(LOG_WARNING, "state divergence after batch %llu; keys that differ: %u; the first is in %s/" PBFT_EVIDENCE_FILE,
		 (unsigned long long)seq, d.keys, st->opts.dir);
}
