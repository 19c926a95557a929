// SPDX-License-Identifier: GPL-2.0
/*
 * Maintains the lease clock, the replicated time against which leases expire.
 *
 * Each voter submits its own estimate of the clock in an operation called a tick
 * (pbftd/votes/ticker.c). The clock is the latest time that the estimates of more than f voters have
 * reached, so at least one correct voter has reached it. Executing a tick also expires leases and
 * unfinished uploads (upload.c), continues a large deletion, and deletes compacted history.
 *
 * The timestamps of batches cannot serve as this clock. A Byzantine primary can shift them by twice
 * the setting ClockSkew, and they jump after an outage.
 */
#include "core/base/quorum.h"
#include "mvcc.h"

#define PURGE_EVENTS	512	/* max. compacted events to purge per update of the lease clock */

struct ticks {
	u64 epoch;
	u64 time[PBFT_N_MAX];	/* each voter's latest estimate of the lease clock */
};

static int advance(struct mvcc *m, const struct pbft_tick *tick)
{
	const u32 count = 1 + tick->voters->n;
	struct ticks t = { 0 };
	struct mvcc_key k;
	const int err = mvcc_load_numbers(m, mvcc_key(&k, MVCC_TICKS), (u64 *)&t, count);
	u64 time;

	if (err && err != -ENOENT)
		return err;
	/*
	 * Discard an earlier epoch's clock estimates, because voter ids may have been reassigned.
	 */
	if (t.epoch != tick->epoch)
		t = (struct ticks){ .epoch = tick->epoch };
	/*
	 * Cap the voter's estimate at PBFT_TICK_LEAD ahead of the lease clock. A correct voter
	 * stays within that cap anyway. Estimates are stored, so without the cap, voters that were
	 * Byzantine at different times could leave f + 1 far-future estimates, and the clock would
	 * jump.
	 */
	time = min(tick->time, m->meta.clock + PBFT_TICK_LEAD);
	t.time[tick->voter] = max(t.time[tick->voter], time);
	time = pbft_honest_bound(tick->voters, pbft_all_voters(tick->voters), t.time);
	m->meta_changed |= time > m->meta.clock;
	m->meta.clock = max(m->meta.clock, time);
	return mvcc_store_numbers(m, &k, (u64 *)&t, count);
}

int mvcc_tick(struct pbft_op *op, const struct pbft_tick *tick)
{
	struct mvcc m;
	int err = mvcc_begin(&m, op) ?: advance(&m, tick);

	if (err)
		return err;
	mvcc_put(m.out, m.meta.clock, 8);
	/*
	 * Expire leases and purge history. The first clock update (tick) of a batch does so even if
	 * the batch has used up its work budget, so that heavy requests cannot starve expiry.
	 */
	if (!op->st->apply->batch_ticked || !mvcc_batch_is_full(&m)) {
		mvcc_release(&m);
		err = op->st->apply->batch_ticked ? 0 : mvcc_deletion_continue(&m);
		op->st->apply->batch_ticked = true;
		err = err ?: mvcc_expire_leases(&m) ?: mvcc_expire_uploads(&m) ?:
		      mvcc_census_expire(&m) ?: mvcc_compact_full_store(&m) ?:
		      mvcc_purge(&m, PURGE_EVENTS);
	}
	return err ?: mvcc_end(&m);
}

int mvcc_needs_ticks(struct pbft_store *st)
{
	struct pbft_op op = { .st = st };
	struct mvcc_key k;
	MDB_val key, value;
	struct mvcc m;
	int err = mvcc_begin(&m, &op);

	if (err || mvcc_is_deleting(&m))
		return err ?: PBFT_TICKS_OVERDUE;
	err = mvcc_first(&m, mvcc_key(&k, MVCC_DEADLINE), 1, &key, &value);
	if (!err && mvcc_number_at(&key, 1, 8) <= m.meta.clock)
		return PBFT_TICKS_OVERDUE;
	if (err == -ENOENT && (m.meta.releasing || mvcc_has_history_to_purge(&m)))
		return 1;
	if (err == -ENOENT)
		err = mvcc_first(&m, mvcc_key(&k, MVCC_UPLOAD), 1, &key, &value);
	if (err == -ENOENT)
		err = mvcc_load(&m, mvcc_key(&k, MVCC_CENSUS), &value);
	return err == -ENOENT ? 0 : err ?: 1;
}
