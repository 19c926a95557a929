// SPDX-License-Identifier: GPL-2.0
/*
 * Copies that the core needs no more, but a peer is still fetching. They are in no undo log.
 *
 * While a copy is open LMDB uses no page again, so the file grows with each commit. A peer may only
 * feign to fetch. So both the time and the growth are limited.
 */
#include "lib/util/clock.h"
#include "store.h"

#define LEND_IDLE	(3 * NSEC_PER_SEC)
#define LEND_TIME	(60 * NSEC_PER_SEC)
#define LEND_BYTES	(64ull << 20)	/* the file may grow to this and three times the state */

static u64 file_bytes(const struct pbft_store *st)
{
	MDB_envinfo info;
	MDB_stat stat;

	mdb_env_info(st->env, &info);
	mdb_env_stat(st->env, &stat);
	return (u64)info.me_last_pgno * stat.ms_psize;
}

static bool wanted(const struct pbft_snapshot *s, u64 now)
{
	return s->asked_at && now < s->asked_at + LEND_IDLE;
}

static bool too_dear(const struct pbft_store *st, const struct pbft_loan *loan, u64 now)
{
	const u64 most = min_t(u64, LEND_BYTES + 3 * st->used, st->opts.space / 2);

	return now > loan->since + LEND_TIME || file_bytes(st) > max(loan->file_bytes, most);
}

bool pbft_store_lend(struct pbft_store *st, struct pbft_snapshot *s, u64 now)
{
	for (u32 i = 0; i < PBFT_LOANS && wanted(s, now); i++) {
		if (st->loans[i].copy)
			continue;
		st->loans[i] = (struct pbft_loan){ s, now, file_bytes(st) };
		return true;
	}
	return false;
}

void pbft_store_recall(struct pbft_store *st, u64 now)
{
	for (struct pbft_loan *loan = st->loans; loan < st->loans + PBFT_LOANS; loan++) {
		if (!loan->copy || (wanted(loan->copy, now) && !too_dear(st, loan, now)))
			continue;
		pbft_snapshot_close(loan->copy);
		loan->copy = NULL;
	}
}

struct pbft_snapshot *pbft_store_serve(struct pbft_store *st, u64 now, u64 seq,
				       const struct pbft_digest *root)
{
	struct pbft_snapshot *s = pbft_store_snapshot(st, seq, root);

	for (u32 i = 0; !s && i < PBFT_LOANS; i++) {
		struct pbft_snapshot *lent = st->loans[i].copy;

		if (lent && lent->seq == seq && pbft_digest_eq(&lent->tree.root.digest, root))
			s = lent;
	}
	if (s)
		s->asked_at = now;
	return s;
}
