// SPDX-License-Identifier: GPL-2.0
/*
 * The list of operations to skip. These operations would crash the service on every replica, so
 * they are refused without calling it. The operator names them with pbftd --skip, or the replicas
 * agree on them (pbftd/membership/failure_vote.c).
 *
 * The refusal is stored in the replicated state as the operation's result. So a replica must refuse
 * the operation again whenever it repeats the batch: after a crash, after returning to a
 * checkpoint, or after a tentative execution. The list is therefore saved in the local database,
 * outside the replicated state, before the batch is executed. A replica that fetches a later state
 * gets the refusal with that state.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include "execute.h"
#include "lib/log/log.h"

#define NAME	"skip"		/* the list's key in the database's meta table */
/* Capacity of the list of operations to skip; far more than one log window needs. */
#define SKIPPED_MAX	1024

struct pbft_skipped {
	__le64 seq;
	__le32 number;
} __packed;

static int load(struct pbft_store *st)
{
	MDB_val v;
	int err;

	if (st->apply->skipped)
		return 0;
	err = pbft_store_get(st, st->txn, st->meta, NAME, sizeof(NAME) - 1, &v);
	if (err && err != -ENOENT)
		return err;
	if (err)
		v.mv_size = 0;
	if (v.mv_size % sizeof(struct pbft_skipped) ||
	    v.mv_size > SKIPPED_MAX * sizeof(struct pbft_skipped))
		return pbft_store_damaged(st, "the list of operations to skip is malformed");
	st->apply->skipped = malloc(SKIPPED_MAX * sizeof(struct pbft_skipped));
	if (!st->apply->skipped)
		return pbft_store_no_memory(st, "operations to skip");
	if (v.mv_size)
		memcpy(st->apply->skipped, v.mv_data, v.mv_size);
	st->apply->n_skipped = v.mv_size / sizeof(struct pbft_skipped);
	return 0;
}

static bool is_listed(const struct pbft_store *st, u64 seq, u32 number)
{
	u32 i;

	for (i = 0; i < st->apply->n_skipped; i++)
		if (le64_to_cpu(st->apply->skipped[i].seq) == seq &&
		    le32_to_cpu(st->apply->skipped[i].number) == number)
			return true;
	return false;
}

int pbft_apply_skip(struct pbft_store *st, u64 seq, u32 number)
{
	struct pbft_apply *a = st->apply;
	int err = load(st);

	if (err || is_listed(st, seq, number))
		return err;
	if (st->head.seq >= seq)
		pbft_log(LOG_WARNING,
			 "--skip %llu.%u has no effect here, because this replica has already executed that batch: unless it skipped the operation then, its state will diverge from replicas that skip it",
			 (unsigned long long)seq, number);
	if (a->n_skipped == SKIPPED_MAX)	/* the list is full: drop its oldest entry */
		memmove(a->skipped, a->skipped + 1, --a->n_skipped * sizeof(*a->skipped));
	a->skipped[a->n_skipped++] = (struct pbft_skipped){ cpu_to_le64(seq), cpu_to_le32(number) };
	return pbft_store_begin(st) ?:
	       pbft_store_put(st, st->meta, NAME, sizeof(NAME) - 1, a->skipped,
			      a->n_skipped * sizeof(*a->skipped)) ?:
	       pbft_store_commit(st);
}

int pbft_apply_skips(struct pbft_store *st, u64 seq, u32 number)
{
	int err = load(st);

	if (err || !is_listed(st, seq, number))
		return err;
	pbft_log(LOG_NOTICE, "operation %u of batch %llu is skipped, because of --skip or a vote of the replicas: it is not executed, and its client gets an error", number, (unsigned long long)seq);
	return 1;
}
