// SPDX-License-Identifier: GPL-2.0
/*
 * The redis service: the times of an operation. A batch has the primary's time, which may be wrong
 * by ClockSkew in either direction. So a key ends only when a second witness agrees: the clock of
 * the gateway that asks for it, or those of f + 1 voters, which they report in their sweeps.
 */
#include "core/base/quorum.h"
#include "lib/util/clock.h"
#include "redis.h"

/* ClockSkew is taken to have its default until the state has the cluster file. */
#define DEFAULT_SKEW	(60 * NSEC_PER_SEC)

static const u8 clocks_key[] = { 0, REDIS_CLOCKS };

/* All times are in ms since 1970. Only the votes of existing voters are stored. */
struct clocks {
	__le64 passed, epoch, vote[PBFT_N_MAX];
};

static u64 batch_time(const struct redis *r)
{
	return r->op->time / NSEC_PER_MSEC;
}

static u64 skew_of(const struct pbft_store *st)
{
	return (st->members.now ? st->members.now->cfg.clock_skew ?: U64_MAX : DEFAULT_SKEW) /
	       NSEC_PER_MSEC;
}

int redis_set_times(struct redis *r, u64 clock)
{
	const u64 batch = batch_time(r), skew = skew_of(r->op->st);
	struct clocks c;
	int err;

	r->clock = clock;
	r->now = batch;
	r->passed = batch;
	r->latest = batch;
	r->ttl_from = batch;
	if (!r->exact || r->op->read)
		return 0;
	err = redis_get_struct(r, clocks_key, sizeof(clocks_key), &c, sizeof(c));
	/* The backups' clocks have passed batch - skew, or they would have refused the batch. */
	r->passed = max(min(batch, le64_to_cpu(c.passed)), batch - min(batch, skew));
	r->now = max(r->passed, min(batch, clock));
	if (!clock)
		return err;
	r->latest = max(batch, min(clock, batch + skew));
	/* A TTL must not exceed the one just set, yet a fast primary may take only a second off. */
	r->ttl_from = min(r->latest, r->now < batch ? r->now + REDIS_SOON : U64_MAX);
	return err;
}

int redis_count_clock(struct redis *r, const struct pbft_ballot *b)
{
	u64 vote[PBFT_N_MAX], epoch, passed;
	struct clocks c;
	const int err = redis_get_struct(r, clocks_key, sizeof(clocks_key), &c, sizeof(c));

	if (err)
		return err;
	epoch = le64_to_cpu(c.epoch);
	for (u32 id = 0; id < PBFT_N_MAX; id++)
		vote[id] = le64_to_cpu(c.vote[id]) * NSEC_PER_MSEC;
	pbft_ballot_record(b, &epoch, vote);
	/* Nothing beyond the batch's time is kept, so that clocks that were ahead are forgotten. */
	for (u32 id = 0; id < b->voters->n; id++)
		c.vote[id] = cpu_to_le64(min(vote[id], r->op->time) / NSEC_PER_MSEC);
	passed = pbft_survivor_bound(b->voters, pbft_all_voters(b->voters), vote) / NSEC_PER_MSEC;
	passed = max_t(u64, passed, le64_to_cpu(c.passed));
	c.passed = cpu_to_le64(min(passed, batch_time(r)));
	c.epoch = cpu_to_le64(epoch);
	return redis_put_anyway(r, clocks_key, sizeof(clocks_key), &c,
				offsetof(struct clocks, vote) + b->voters->n * sizeof(*c.vote));
}

/*
 * An unordered read knows only the time of the last batch, which may be long past. So it needs the
 * gateway's clock too, and answers only while the key exists by both.
 */
static int check_read(struct redis *r, u64 expire)
{
	if (r->exact && r->may_ask)
		return redis_stop(r, REDIS_BUSY);
	return r->clock && max(r->op->st->head.time / NSEC_PER_MSEC, r->clock) <= expire ?
	       0 : redis_stop(r, REDIS_ORDER);
}

int redis_has_ended(struct redis *r, u64 expire, bool *ended)
{
	*ended = expire && !r->op->read && r->now > expire;
	if (expire && r->op->read)
		return check_read(r, expire);
	if (expire && !*ended && r->may_ask && batch_time(r) > expire)
		return redis_stop(r, REDIS_BUSY);
	return 0;
}
