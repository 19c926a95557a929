// SPDX-License-Identifier: GPL-2.0
/*
 * Updates an archive in rounds. Each seals some events, has the tree's head signed, rebuilds the
 * entries up to that head, and commits them. So an update that is killed loses only one round.
 */
#include <poll.h>
#include <unistd.h>

#include "archive_writer.h"
#include "priv.h"

#define PART_ENTRIES	1000000
#define SEALS_PER_ROUND	128
#define DELETION_WAIT_MS 100
/* A result of our own: the entries of the cluster do not continue those of the last part. */
#define BROKEN		1000

struct update {
	struct ledger l;
	struct archive_writer w;
	struct pbft_archived *result;
	u64 goal;			/* the store's revision at the first SEAL */
	u64 sealed;			/* the first revision that is not completely sealed */
	struct pbft_frontier head;
	struct pbft_digest seed;	/* of the run that is being read */
	bool has_gap;			/* the entries that await their commit lack events */
	bool has_events;		/* or else the archive is new, and a gap is no hole */
	bool late;			/* they begin with such a gap */
};

static int seal_once(struct update *u)
{
	struct pbft_kv_writer op = LEDGER_OP(MVCC_OP_SEAL);
	struct mvcc_reader *r = &u->l.fields;
	u8 seed[PBFT_DIGEST_LEN];
	u64 revision;
	int rc;

	if (getentropy(seed, sizeof(seed)))
		return pbft_explain(u->l.why, -EIO, "there are no random numbers");
	mvcc_put_bytes(&op, seed, sizeof(seed));
	rc = ledger_order(&u->l, &op);
	revision = mvcc_get(r, 8);
	u->goal = u->goal ?: revision;
	u->sealed = mvcc_get(r, 8);
	pbft_frontier_get(r, &u->head);
	return rc ?: mvcc_get_done(r) ? 0 : ledger_malformed(&u->l);
}

/* A SEAL that adds nothing waits for the events of a large deletion. */
static int seal(struct ledger *l, struct pbft_statement *head)
{
	struct update *u = container_of(l, struct update, l);
	u32 count = 0;
	int rc;

	do {
		const u64 size = u->head.size, sealed = u->sealed;

		rc = seal_once(u);
		if (!rc && u->head.size == size && u->sealed == sealed)
			poll(NULL, 0, DELETION_WAIT_MS);
	} while (!rc && u->sealed <= u->goal && ++count < SEALS_PER_ROUND);
	if (!rc)
		*head = pbft_frontier_head(&u->head);
	return rc;
}

static int add_event(struct ledger *l, struct pbft_ledger_entry *e, struct mvcc_pos pos, struct pbft_slice value)
{
	struct update *u = container_of(l, struct update, l);
	const struct pbft_digest salt = pbft_entry_salt(&u->seed, pos);
	struct pbft_entry_text text;

	u->has_events = true;
	e->commitment = pbft_entry_commitment(&salt, value);
	return archive_add(&u->w, pbft_entry_print(&text, e), e->kind == PBFT_ENTRY_PUT ? &salt : NULL, value);
}

static int add_line(struct update *u, struct span line)
{
	if (span_skip(&(struct span){ line.s, line.len }, "gap\t"))
		*(u->has_events ? &u->has_gap : &u->late) = true;
	return archive_add(&u->w, line, NULL, (struct pbft_slice){});
}

/* If a compaction overtakes us, the next append does not continue the tree. */
static int add_run(struct update *u, struct mvcc_reader *r)
{
	const struct mvcc_pos from = mvcc_get_pos(r), until = mvcc_get_pos(r);
	const struct pbft_slice seed = mvcc_get_bytes(r, sizeof(u->seed));
	int rc;

	if (!mvcc_get_done(r))
		return ledger_malformed(&u->l);
	memcpy(&u->seed, seed.data, seed.len);
	rc = ledger_read_events(&u->l, from, until, MVCC_LOG_VALUES, add_event);
	return rc == PBFT_MVCC_COMPACTED ? 0 : rc;
}

/* Go on after the tree @f. Only the run of entries that reaches the signed head can be kept. */
static int continue_at(struct update *u, const struct pbft_frontier *f, bool may_skip)
{
	if (u->w.entries && pbft_frontier_has_head(&u->w.tree, pbft_frontier_head(f)))
		return 0;
	if (!may_skip)
		return BROKEN;
	u->has_events = u->w.a.parts;
	u->has_gap = false;
	u->late = f->size;
	return archive_begin_part(&u->w, f);
}

static int add_append(struct update *u, struct mvcc_reader *page, bool may_skip)
{
	const u8 type = mvcc_get(page, 1);
	const struct pbft_slice record = mvcc_get_string(page);
	struct mvcc_reader r = { record.data, record.len, false };
	struct pbft_frontier before;

	pbft_frontier_get(&r, &before);
	return r.bad ? ledger_malformed(&u->l) : continue_at(u, &before, may_skip) ?:
	       type == MVCC_APPENDED_EVENTS ? add_run(u, &r) :
					      add_line(u, (struct span){ (const char *)r.p, r.left });
}

static int add_entries(struct update *u, u64 index, bool may_skip)
{
	struct buf page = {};
	int rc = 0;

	while (!rc && index < u->head.size) {
		struct pbft_kv_writer op = LEDGER_OP(MVCC_OP_ENTRIES);
		struct mvcc_reader r;

		mvcc_put(&op, index, 8);
		mvcc_put(&op, u->head.size, 8);
		rc = ledger_read(&u->l, &op);
		swap(page, u->l.result);
		r = u->l.fields;
		index = mvcc_get(&r, 8);
		while (!rc && (r.left || r.bad))
			rc = add_append(u, &r, may_skip);
	}
	buf_free(&page);
	return rc ?: continue_at(u, &u->head, may_skip);
}

/* Begin a new part with all that the cluster still has. */
static int begin_again(struct update *u)
{
	struct archive_writer *w = &u->w;
	const u64 end = w->last.tree.size;
	const int rc = continue_at(u, &(struct pbft_frontier){}, true) ?: add_entries(u, 0, true);

	if (!rc && w->a.parts)
		*(w->first.size > end ? &u->result->hole : &u->result->fork) = true;
	return rc;
}

static int run_round(struct update *u)
{
	struct archive_writer *w = &u->w;
	int rc = ledger_prove(&u->l, seal);
	u64 first;

	if (rc || (w->a.parts && pbft_frontier_has_head(&w->tree, pbft_frontier_head(&u->head))))
		return rc;
	if (w->tree.size - w->first.size >= PART_ENTRIES)
		rc = archive_begin_part(w, &w->last.tree);
	rc = rc ?: w->a.parts ? add_entries(u, w->tree.size, false) : BROKEN;
	/* A verifier takes a gap before the first event of the first part for the archive's beginning. */
	if (!rc && u->has_gap && w->number == 1)
		rc = archive_begin_part(w, &w->last.tree) ?: add_entries(u, w->tree.size, false);
	rc = rc == BROKEN ? begin_again(u) : rc;
	first = w->number ? w->last.tree.size : w->first.size;
	u->result->begins_late |= u->late && !w->a.parts;
	u->result->hole |= u->has_gap;
	u->has_gap = false;
	rc = rc ?: archive_commit(w, span_of(&u->l.note), &u->l.chain);
	u->result->entries += rc ? 0 : w->tree.size - first;
	return rc;
}

int pbft_ledger_archive(struct pbft_client *client, const char *dir, uint64_t timeout,
			struct pbft_archived *result, char *why)
{
	struct update u = { LEDGER(client, timeout, why), .result = result };
	struct pbft_kv_writer probe = LEDGER_OP(MVCC_OP_ENTRIES);
	int rc;

	if (!client || !dir || !result)
		return pbft_explain(why, -EINVAL, "an argument is invalid");
	*result = (struct pbft_archived){};
	/* Create no directory for a client that the cluster refuses. */
	probe.len += 16;
	rc = ledger_read(&u.l, &probe) ?: ledger_fetch_chain(&u.l);
	if (rc)
		return ledger_end(&u.l, rc);
	rc = archive_open(&u.w, dir, &u.l.chain, why);
	u.has_events = u.w.a.parts;
	while (!rc && u.sealed <= u.goal)
		rc = run_round(&u);
	result->revision = rc ? 0 : u.sealed - 1;
	result->is_local = u.w.has_failed;
	archive_close(&u.w);
	return ledger_end(&u.l, rc);
}
