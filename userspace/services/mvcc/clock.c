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
 *
 * Each tick is a write to every journal. So while only distant deadlines need the clock, it sleeps:
 * the voters let their estimates run on without submitting them. A quorum of ticks wakes it.
 */
#include "core/base/quorum.h"
#include "mvcc.h"

#define PURGE_EVENTS	512	/* a tick purges so many events more than it writes */
#define AWAKE_MIN	1000	/* the clock runs for this many ms between two sleeps */
#define SLEEP_MIN	30000	/* it sleeps only if no lease is due within this many ms */

struct ticks {
	u64 epoch;
	u64 time[PBFT_N_MAX];	/* each voter's latest estimate of the lease clock */
};

/* An estimate from a sleep may be far ahead of the clock, so none outlives its phase. */
static int next_phase(struct mvcc *m)
{
	struct mvcc_key k;

	m->meta.phase++;
	m->meta.since = m->meta.clock;
	m->meta.since_agreed = m->op->time;
	m->meta_changed = true;
	return mvcc_erase(m, mvcc_key(&k, MVCC_TICKS));
}

static int advance(struct mvcc *m, const struct pbft_tick *tick)
{
	const u64 lead = mvcc_clock_sleeps(m) ? PBFT_SLEEP_MAX : PBFT_TICK_LEAD;
	const u32 count = 1 + tick->voters->n;
	struct ticks t = { 0 };
	struct mvcc_key k;
	const int err = mvcc_load_numbers(m, mvcc_key(&k, MVCC_TICKS), (u64 *)&t, count);
	u64 time = tick->time, reported = 0;

	if (err && err != -ENOENT)
		return err;
	if (mvcc_has(m, SLEEPING_CLOCK)) {
		time ^= m->meta.phase << PBFT_TICK_TIME_BITS;
		if (time > PBFT_TICK_TIME_MAX)
			return 0;
	}
	/*
	 * Discard an earlier epoch's clock estimates, because voter ids may have been reassigned.
	 */
	if (t.epoch != tick->epoch)
		t = (struct ticks){ .epoch = tick->epoch };
	/*
	 * Cap the voter's estimate at @lead ahead of the lease clock. A correct voter
	 * stays within that cap anyway. Estimates are stored, so without the cap, voters that were
	 * Byzantine at different times could leave f + 1 far-future estimates, and the clock would
	 * jump.
	 */
	time = min(time, m->meta.clock + lead);
	t.time[tick->voter] = max(t.time[tick->voter], time);
	time = pbft_honest_bound(tick->voters, pbft_all_voters(tick->voters), t.time);
	m->meta_changed |= time > m->meta.clock;
	m->meta.clock = max(m->meta.clock, time);
	/* With fewer reports than a quorum, Byzantine voters could keep the clock behind. */
	for (u32 id = 0; id < tick->voters->n; id++)
		reported |= (u64)!!t.time[id] << id;
	if (mvcc_clock_sleeps(m) && pbft_is_quorum(tick->voters, reported))
		return next_phase(m);
	return mvcc_store_numbers(m, &k, (u64 *)&t, count);
}

/* Return 1 if a record of @type exists, 0 if not, or -errno. */
static int has_record(struct mvcc *m, enum mvcc_record type)
{
	struct mvcc_key k;
	MDB_val key, value;
	const int err = mvcc_first(m, mvcc_key(&k, type), 1, &key, &value);

	return err == -ENOENT ? 0 : err ?: 1;
}

/*
 * Return like needs_ticks(), but 0 if only a future deadline needs the clock. Set *@deadline to the
 * first one, or to U64_MAX.
 */
static int find_work(struct mvcc *m, u64 *deadline)
{
	struct mvcc_key k;
	MDB_val key, value;
	const int err = mvcc_first(m, mvcc_key(&k, MVCC_DEADLINE), 1, &key, &value);

	*deadline = err ? U64_MAX : mvcc_number_at(&key, 1, 8);
	if (err && err != -ENOENT)
		return err;
	if (mvcc_is_deleting(m))
		return *deadline <= m->meta.clock ? PBFT_TICKS_OVERDUE : PBFT_TICKS_BACKLOG;
	if (*deadline <= m->meta.clock)
		return mvcc_clock_sleeps(m) ? 1 : PBFT_TICKS_OVERDUE;
	if (m->meta.compacted > m->meta.released || mvcc_has_history_to_purge(m))
		return 1;
	return has_record(m, MVCC_UPLOAD) ?: has_record(m, MVCC_CENSUS);
}

/* Fall asleep if that pays, and complete the tick's result. */
static int end_tick(struct mvcc *m)
{
	u64 deadline;
	int ret = find_work(m, &deadline);

	if (!ret && !mvcc_clock_sleeps(m) && m->meta.clock >= m->meta.since + AWAKE_MIN &&
	    deadline != U64_MAX && deadline > m->meta.clock + SLEEP_MIN)
		ret = next_phase(m);
	mvcc_put(m->out, m->meta.phase, 8);
	mvcc_put(m->out, m->meta.since, 8);
	mvcc_put(m->out, deadline, 8);
	return min(ret, 0);
}

int mvcc_tick(struct pbft_op *op, const struct pbft_tick *tick)
{
	struct mvcc m;
	int err = mvcc_begin(&m, op) ?: advance(&m, tick);

	if (err)
		return err;
	m.is_tick = true;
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
		      mvcc_purge(&m, PURGE_EVENTS + (mvcc_has(&m, EVENT_SEQUENCE) ? m.events : 0));
	}
	return err ?: (mvcc_has(&m, SLEEPING_CLOCK) ? end_tick(&m) : 0) ?: mvcc_end(&m);
}

/* Once a voter has reported in a sleep, all do, so that the reports of a quorum are recent. */
int mvcc_needs_ticks(struct pbft_store *st)
{
	struct pbft_op op = { .st = st };
	struct mvcc m;
	u64 deadline;
	const int ret = mvcc_begin(&m, &op) ?: find_work(&m, &deadline);

	if (ret || !mvcc_clock_sleeps(&m))
		return ret ?: deadline != U64_MAX;
	return has_record(&m, MVCC_TICKS) ?: PBFT_TICKS_ASLEEP;
}
