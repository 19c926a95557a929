// SPDX-License-Identifier: GPL-2.0
/*
 * Counts the votes for automatic compaction. Each voter names the oldest revision that it wants to
 * keep (pbftd/votes/retention.c). The history is compacted to the latest revision that the votes of
 * more than f voters have reached, so at least one correct voter agrees.
 */
#include "apply/voter_op.h"
#include "core/base/quorum.h"
#include "services/mvcc/retain.h"

union votes {
	struct {
		u64 epoch;
		u64 revision[PBFT_N_MAX];
	};
	u64 number[1 + PBFT_N_MAX];
};

static int load_votes(struct mvcc *m, union votes *v)
{
	struct mvcc_key k;
	const int err = mvcc_load_numbers(m, mvcc_key(&k, MVCC_RETENTION), v->number,
					  ARRAY_SIZE(v->number));

	return err == -ENOENT ? 0 : err;
}

int mvcc_history(struct pbft_store *st, u32 epoch, u32 voter, struct pbft_history *h)
{
	struct pbft_op op = { .st = st };
	union votes v;
	struct mvcc m;
	const int err = mvcc_begin(&m, &op) ?: load_votes(&m, &v);

	if (err)
		return err;
	h->oldest = m.meta.compacted ?: 1;
	h->newest = m.revision;
	h->voted = v.epoch == epoch ? v.revision[voter] : 0;
	return 0;
}

int mvcc_retain(struct pbft_op *op, const struct pbft_ballot *b)
{
	struct mvcc_key k;
	union votes v;
	struct mvcc m;
	u64 agreed;
	const int err = mvcc_begin(&m, op) ?: load_votes(&m, &v);

	if (err)
		return err;
	/*
	 * Votes are stored. If they could name future revisions, voters that were Byzantine at
	 * different times could discard history that is written after they have recovered.
	 */
	if (b->value > m.revision)
		return pbft_vote_refuse(op);
	pbft_ballot_record(b, &v.epoch, v.revision);
	agreed = pbft_honest_bound(b->voters, pbft_all_voters(b->voters), v.revision);
	if (agreed > m.meta.compacted)
		mvcc_compact(&m, agreed);
	return mvcc_store_numbers(&m, mvcc_key(&k, MVCC_RETENTION), v.number, 1 + b->voters->n) ?:
	       mvcc_end(&m);
}
