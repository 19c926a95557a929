// SPDX-License-Identifier: GPL-2.0
/*
 * Tests of leases in the service mvcc, and of the locks that are built on them. A lease must never
 * expire early, whatever a Byzantine voter does and however operations are delayed.
 */
#include <stdlib.h>

#include "../unit/tap.h"
#include "direct.h"
#include "pbftd/votes/ticker.h"
#include "store/format.h"

#define MS	NSEC_PER_MSEC
#define SEC	NSEC_PER_SEC
#define OTHER	101

static bool exists(s64 lease)
{
	return !CALL(PBFT_MVCC_LEASE, .lease = lease) && direct_response->ttl >= 0;
}

/* Advance the time until @lease expires, but by at most @most ns. Return the elapsed time. */
static u64 lifetime(s64 lease, u64 most)
{
	const u64 start = fake_now;

	while (fake_now - start < most && exists(lease))
		direct_run(20 * MS);
	return fake_now - start;
}

static void expiry(void)
{
	u64 lived;
	s64 id;

	direct_open(1u << 30);
	ok(!mvcc_needs_ticks(direct.st), "an empty store needs no ticks");
	ok(!CALL(PBFT_MVCC_GRANT, .ttl = -5) && direct_response->ttl == PBFT_MVCC_TTL_MIN &&
	   direct_response->lease > 0, "a grant chooses the id, and raises a short TTL");
	ok(CALL(PBFT_MVCC_GRANT, .ttl = PBFT_MVCC_TTL_MAX + 1) == PBFT_MVCC_LEASE_TTL,
	   "a TTL above the limit is refused");
	CALL(PBFT_MVCC_GRANT, .ttl = 30);
	id = direct_response->lease;
	PUT("b", "", .lease = id);
	PUT("a", "", .lease = id);
	direct.agreed += 3600 * SEC;
	lived = lifetime(id, 60 * SEC);
	ok(lived >= 30 * SEC - MS && lived < 31 * SEC,
	   "a lease of 30 s expires after %llu ms, whatever the agreed time",
	   (unsigned long long)(lived / MS));
	ok(!GET("a", .end = TEXT("c")) && !direct_response->count && direct_response->revision == 4,
	   "the keys of an expired lease are deleted in one revision");
	ok(CALL(PBFT_MVCC_RENEW, .lease = id) == PBFT_MVCC_LEASE_NOT_FOUND && !mvcc_needs_ticks(direct.st),
	   "an expired lease cannot be renewed, and the ticks stop");

	direct_run(3600 * SEC);
	CALL(PBFT_MVCC_GRANT, .lease = 1, .ttl = 5);
	direct_run(3 * SEC);
	CALL(PBFT_MVCC_RENEW, .lease = 1);
	lived = lifetime(1, 60 * SEC);
	ok(lived >= 5 * SEC - MS && lived < 6 * SEC, "after an idle hour, a renewal starts the TTL anew");

	for (id = 1; id <= 9000; id++)
		CALL(PBFT_MVCC_GRANT, .lease = id, .ttl = 10);
	ok(!CALL(PBFT_MVCC_LEASES) && direct_response->n_leases == 9000 &&
	   direct_response->leases[8999] == 9000, "more leases than one result holds are listed");
	direct_run(13 * SEC);
	ok(!direct_records(MVCC_LEASE) && !direct_records(MVCC_DEADLINE), "all 9000 leases expire");

	direct.ticking = false;
	for (id = 1; id <= 2000; id++)
		CALL(PBFT_MVCC_GRANT, .lease = id, .ttl = 2);
	ok(mvcc_needs_ticks(direct.st) == 1, "leases that are not due need periodic ticks");
	for (id = 0; direct_records(MVCC_LEASE) == 2000; id++)
		direct_tick(id % 4, U64_MAX);
	ok(mvcc_needs_ticks(direct.st) == PBFT_TICKS_OVERDUE,
	   "more due leases than a tick revokes need ticks without a pause");
	direct_close();
}

static void advance_clock(u64 to)
{
	for (u32 voter = 0; direct_tick(voter % 4, to) < to; voter++)
		;
}

/*
 * Eight crowds of 2500 leases with a key each fall due together, as after a long tick. Their
 * deadlines are 2 ms apart, and one more lease is due @after ms after the first crowd. Return the
 * number of ticks that it takes to revoke that lease, or U32_MAX if the wrong leases end.
 */
static u32 ticks_in_a_crowd(u32 after)
{
	u32 ticks = 0;
	s64 id = 1;

	direct_open(1u << 30);
	direct.ticking = false;
	for (u32 clock = 1; clock <= 16; clock++) {
		advance_clock(clock);
		for (u32 i = 0; clock % 2 && i < 2500; i++) {
			char key[24];

			CALL(PBFT_MVCC_GRANT, .lease = ++id, .ttl = 2);
			sprintf(key, "%lld", (long long)id);
			PUT(key, "", .lease = id);
		}
		if (clock == 1 + after)
			CALL(PBFT_MVCC_GRANT, .lease = after % 2 ? 1 : S64_MAX, .ttl = 2);
	}
	CALL(PBFT_MVCC_GRANT, .lease = ++id, .ttl = 3);
	advance_clock(2000 + PBFT_TICK_LEAD);
	direct_tick(0, 2100 + PBFT_TICK_LEAD);
	for (; exists(1) || exists(S64_MAX); ticks++)
		direct_tick(1, 2100 + PBFT_TICK_LEAD);
	while (mvcc_needs_ticks(direct.st) == PBFT_TICKS_OVERDUE ||
	       mvcc_needs_ticks(direct.st) == PBFT_TICKS_BACKLOG)
		direct_tick(1, 0);
	if (!exists(id) || direct_records(MVCC_LEASE) != 1 || direct_records(MVCC_ATTACHED))
		ticks = U32_MAX;
	direct_close();
	return ticks;
}

static void crowds(void)
{
	ok(ticks_in_a_crowd(15) == 1, "a lease that is due after a crowd expires at once");
	ok(ticks_in_a_crowd(5) == 1, "so does one between two crowds");
	ok(ticks_in_a_crowd(6) == 1, "so does the newest one of a crowd");
}

static void byzantine_voters(void)
{
	u64 clock = 0;

	direct_open(1u << 30);
	direct.ticking = false;
	for (u32 i = 0; i < 100; i++)
		clock = direct_tick(3, U64_MAX);
	ok(!clock, "one voter cannot move the lease clock");
	for (u32 i = 0; i < 100; i++)
		clock = direct_tick(2, U64_MAX);
	ok(clock == PBFT_TICK_LEAD,
	   "two voters that are Byzantine in turn move the lease clock by at most the lead");
	direct.st->opts.epoch++;
	ok(direct_tick(3, U64_MAX) == clock, "claims of the previous epoch do not count");
	direct.st->opts.epoch--;
	ok(direct_execute(OTHER, "\0pbfttk\1\xff\xff\xff\xff\0\0\0\0", 16).left == 1,
	   "a client cannot advance the lease clock");
	direct_close();
}

/* ---- leases with a Byzantine voter and random delays ------------------------------- */

/*
 * A correct voter that submits ticks, the operations that advance the lease clock. Each tick, and
 * then its result, is delayed by a random time.
 */
struct voter {
	struct pbft_ticker ticker;
	enum { IDLE, SENT, EXECUTED } state;
	u64 time, at;
	struct pbft_lease_clock result;
};

static u64 random_delay(u32 style)
{
	return (style == 0 ? 0 : style == 1 || random_below(10) ? random_below(300) :
			     random_below(2900)) * MS;
}

static void step_voter(struct voter *v, u32 id, u32 style)
{
	if (fake_now < v->at)
		return;
	if (v->state == IDLE) {
		if (!pbft_ticker_wanted(&v->ticker, fake_now, mvcc_needs_ticks(direct.st)))
			return;
		v->time = pbft_ticker_send(&v->ticker, fake_now);
	} else if (v->state == SENT) {
		direct_tick(id, v->time);
		v->result = direct.clock;
	} else {
		pbft_ticker_answered(&v->ticker, fake_now, &v->result);
	}
	v->state = (v->state + 1) % 3;
	v->at = fake_now +
		(v->state == IDLE ? random_below(PBFT_TICK_PERIOD) : random_delay(style));
}

static bool lease_op(u8 opcode)
{
	const u8 op[18] = { MVCC_MAGIC, opcode, 1, [10] = 2 };

	return !direct_execute(OTHER, op, opcode == PBFT_MVCC_GRANT ? 18 : 10).p[1];
}

/*
 * Grant a lease with a TTL of 2 s, renew it for a while, and wait until it expires. Voter 3 is
 * Byzantine and pushes the lease clock ahead. Return how many ns the lease has outlived its TTL
 * since the last renewal, which is negative if it expired early.
 */
static s64 hostile_run(u32 style)
{
	const u64 renew_until = fake_now + random_below(5 * SEC);
	struct voter voter[3] = { 0 };
	u64 renewed = fake_now;

	lease_op(PBFT_MVCC_GRANT);
	for (u32 i = 0; i < ARRAY_SIZE(voter); i++)
		pbft_ticker_begin(&voter[i].ticker, fake_now, DIRECT_TIMEOUT, false);
	while (direct_records(MVCC_LEASE)) {
		fake_now += random_below(40 * MS);
		direct.agreed += random_below(60 * SEC);
		/*
		 * Sometimes simulate an outage of the whole cluster for up to 10 s. A voter notices
		 * the outage only because its tick, the operation that advances the lease clock, is
		 * delayed.
		 */
		if (style == 2 && !random_below(200))
			fake_now += random_below(10 * SEC);
		if (fake_now < renew_until && !random_below(10) && lease_op(PBFT_MVCC_RENEW))
			renewed = fake_now;
		for (u32 i = 0; i < ARRAY_SIZE(voter); i++)
			step_voter(&voter[i], i, style);
		if (!random_below(3))
			direct_tick(3, U64_MAX);
	}
	return fake_now - renewed - 2 * SEC;
}

static void never_early(void)
{
	s64 least = S64_MAX;

	direct_open(1u << 30);
	direct.ticking = false;
	for (u32 i = 0; i < 240; i++) {
		const s64 late = hostile_run(i % 3);

		least = min(least, late);
	}
	ok(least >= 0, "no lease expires early under hostile delays: the closest is %lld ms late",
	   (long long)least / 1000000);
	direct_close();
}

/* ---- a clock that sleeps ------------------------------------------------------------------- */

static void open_with_long_lease(void)
{
	direct_open(1u << 30);
	CALL(PBFT_MVCC_GRANT, .lease = 9, .ttl = 3600);
}

/* Let @ns pass, in the agreed time too. */
static void idle(u64 ns)
{
	direct_run(ns);
	direct.agreed += ns;
}

static bool is_on_time(u64 lived, u64 ttl)
{
	return lived >= ttl * SEC - MS && lived < ttl * SEC + 1200 * MS;
}

static void sleeping(void)
{
	const u64 start = SEC;

	open_with_long_lease();
	idle(2 * SEC);
	direct.ticks = 0;
	idle(200 * SEC);
	ok(!direct.ticks, "a lease that is due in an hour needs no ticks");
	ok(exists(9) && labs(direct_response->ttl - 3398) <= 1 && !direct.ticks,
	   "its remaining TTL falls all the same");
	CALL(PBFT_MVCC_GRANT, .lease = 1, .ttl = 5);
	ok(exists(1) && direct_response->ttl == 5 && is_on_time(lifetime(1, 60 * SEC), 5),
	   "a lease that is granted in a sleep expires on time");
	CALL(PBFT_MVCC_GRANT, .lease = 1, .ttl = 100);
	idle(60 * SEC);
	direct.silent = 1;
	CALL(PBFT_MVCC_RENEW, .lease = 1);
	idle(98 * SEC);
	ok(is_on_time(98 * SEC + lifetime(1, 60 * SEC), 100),
	   "so does one that is renewed in a sleep, while a voter is down");
	direct.silent = 0;
	idle(20 * SEC);
	PUT("a", "");
	PUT("a", "");
	CALL(PBFT_MVCC_COMPACT, .revision = 3);
	idle(9 * SEC);
	ok(direct_records(MVCC_EVENT) == 2 && mvcc_needs_ticks(direct.st) == 1,
	   "a compaction in a sleep has its whole grace period");
	idle(3 * SEC);
	direct.ticks = 0;
	idle(start + 3580 * SEC - fake_now);
	ok(direct.ticks < 3000 * 16 / 100, "an idle hour takes %llu ticks",
	   (unsigned long long)direct.ticks);
	lifetime(9, 60 * SEC);
	ok(is_on_time(fake_now - start, 3600), "the long lease expires on time after all that");
	direct_close();
}

static void outage_in_a_sleep(void)
{
	struct pbft_ticker t = { 0 };
	u64 now = SEC;

	pbft_ticker_begin(&t, now, DIRECT_TIMEOUT, false);
	pbft_ticker_answered(&t, now, &(struct pbft_lease_clock){ 1000, 1, 1000, 61000 });
	while (!pbft_ticker_wanted(&t, now, PBFT_TICKS_ASLEEP))
		now += PBFT_TICK_PERIOD;
	pbft_ticker_send(&t, now);
	while (now < 500 * SEC)
		pbft_ticker_wanted(&t, now += PBFT_TICK_PERIOD, PBFT_TICKS_ASLEEP);
	/* Its next ticks only prompt the others, so look at the estimate itself. */
	ok(t.estimate > 30 * SEC && t.estimate <= (61 - 8) * SEC,
	   "an outage that begins in a sleep leaves a holder the time to resend its renewal");

	t = (struct pbft_ticker){ .phase = 1, .alarm = U64_MAX };
	pbft_ticker_begin(&t, now, DIRECT_TIMEOUT, true);
	pbft_ticker_answered(&t, now, &(struct pbft_lease_clock){ 1000, 1, 1000, 3600000 });
	ok(pbft_ticker_wanted(&t, now, PBFT_TICKS_ASLEEP), "a restarted voter wakes the clock");
}

/* The estimate of voter 0 is a minute ahead of the others, and voter 3 is Byzantine. */
static void estimates_differ(void)
{
	const u64 sleep = 1ull << PBFT_TICK_TIME_BITS;
	struct pbft_ticker t = { .phase = 1, .estimate = 62 * SEC };
	u64 clock;

	open_with_long_lease();
	idle(2 * SEC);
	direct.ticking = false;
	direct_tick(3, sleep + 1);
	direct_tick(1, sleep + 2000);
	ok(direct.clock.phase == 1, "a Byzantine voter and a correct one do not wake the clock");
	clock = direct_tick(0, sleep + 62000);
	ok(direct.clock.phase == 2 && clock == 2000, "a quorum does");
	direct_tick(0, sleep + 62000);
	ok(direct_tick(3, U64_MAX) == clock, "an estimate from the sleep then no longer counts");
	pbft_ticker_begin(&t, fake_now, DIRECT_TIMEOUT, false);
	pbft_ticker_answered(&t, fake_now, &direct.clock);
	ok(pbft_ticker_send(&t, fake_now) == 2 * sleep + clock + PBFT_TICK_LEAD,
	   "its voter falls back to the lead");
	direct_close();
}

/* Voter 1 was down for a minute of the sleep, and voter 3 is Byzantine. Voter 2 is a little slow. */
static void stale_estimate(void)
{
	const u64 sleep = 1ull << PBFT_TICK_TIME_BITS;
	struct pbft_ticker t = { .phase = 1, .estimate = 2 * SEC };

	open_with_long_lease();
	idle(2 * SEC);
	direct.ticking = false;
	pbft_ticker_begin(&t, fake_now, DIRECT_TIMEOUT, true);
	for (u32 i = 0; i < 20 && direct.clock.phase == 1; i++) {
		direct_tick(1, pbft_ticker_send(&t, fake_now));
		pbft_ticker_answered(&t, fake_now, &direct.clock);
		if (!i)
			direct_tick(3, sleep + 1);
		if (i < 2)
			direct_tick(2 * i, sleep + 62000);
	}
	ok(direct.clock.phase == 2 && direct.clock.time == 62000,
	   "a restarted voter and a Byzantine one do not make the clock lose a sleep");
	direct_close();
}

/* Like never_early(), but each grant finds the clock asleep, or about to sleep or wake. */
static void never_early_in_sleeps(void)
{
	struct voter voter[3] = { 0 };
	u64 renewed = 0, least = U64_MAX;

	open_with_long_lease();
	CALL(PBFT_MVCC_GRANT, .lease = 8, .ttl = 1000000);
	CALL(PBFT_MVCC_REVOKE, .lease = 9);
	direct.ticking = false;
	for (u32 i = 0; i < ARRAY_SIZE(voter); i++)
		pbft_ticker_begin(&voter[i].ticker, fake_now, DIRECT_TIMEOUT, false);
	for (u32 expired = 0; expired < 60;) {
		fake_now += random_below(100 * MS);
		if (!random_below(100) && lease_op(renewed ? PBFT_MVCC_RENEW : PBFT_MVCC_GRANT))
			renewed = fake_now;
		for (u32 i = 0; i < ARRAY_SIZE(voter); i++)
			step_voter(&voter[i], i, (expired + i * (expired / 20)) % 3);
		if (!random_below(renewed ? 3 : 100))
			direct_tick(3, U64_MAX);
		if (renewed && direct_records(MVCC_LEASE) == 1) {
			least = min(least, fake_now - renewed);
			renewed = 0;
			expired++;
		}
	}
	ok(least >= 2 * SEC && direct.clock.phase > 20,
	   "no lease expires early in %llu phases: the shortest life is %llu ms",
	   (unsigned long long)direct.clock.phase, (unsigned long long)(least / MS));
	direct_close();
}

/* ---- a voter's estimate -------------------------------------------------------------------- */

static void answer(struct pbft_ticker *t, u64 now, u64 clock)
{
	pbft_ticker_answered(t, now, &(struct pbft_lease_clock){ .time = clock });
}

/* Tick until the time @end, while the lease clock stays at @clock. Return the last estimate. */
static u64 tick_until(struct pbft_ticker *t, u64 end, u64 clock)
{
	for (u64 now = t->at + PBFT_TICK_PERIOD; now < end; now += PBFT_TICK_PERIOD) {
		pbft_ticker_send(t, now);
		answer(t, now, clock);
	}
	return pbft_ticker_send(t, end);
}

static void estimates(void)
{
	struct pbft_ticker t = { 0 };

	pbft_ticker_begin(&t, SEC, DIRECT_TIMEOUT, false);
	pbft_ticker_send(&t, SEC);
	answer(&t, SEC, 5000);
	ok(pbft_ticker_send(&t, SEC + 250 * MS) == 5250,
	   "a voter's estimate of the lease clock follows real time");
	answer(&t, 3 * SEC, 5600);
	ok(pbft_ticker_send(&t, 3 * SEC) == 5000 + PBFT_TICK_LEAD,
	   "a late answer advances the estimate by at most the lead");
	answer(&t, 3600 * SEC, 5600);
	ok(tick_until(&t, 3609 * SEC, 5600) == 5600,
	   "after an outage, the estimate pauses so that clients can resend their renewals");
	ok(pbft_ticker_send(&t, 3610 * SEC + 100 * MS) == 5700,
	   "the estimate advances again after the pause");
	t = (struct pbft_ticker){ 0 };
	pbft_ticker_begin(&t, SEC, DIRECT_TIMEOUT, true);
	ok(!tick_until(&t, 10 * SEC, 0), "the estimate also pauses after a restart with leases");
}

/* A voter has last been answered at 10 s, with the lease clock at 5000 ms, and then stops. */
static void stop_ticker(struct pbft_ticker *t)
{
	*t = (struct pbft_ticker){ 0 };
	pbft_ticker_begin(t, 10 * SEC, DIRECT_TIMEOUT, false);
	pbft_ticker_wanted(t, 10 * SEC, true);
	answer(t, 10 * SEC, 5000);
}

static void restarts(void)
{
	struct pbft_ticker t;

	stop_ticker(&t);
	pbft_ticker_begin(&t, 10 * SEC + 300 * MS, DIRECT_TIMEOUT, true);
	ok(pbft_ticker_send(&t, 10 * SEC + 400 * MS) == 5400,
	   "a short restart neither freezes the estimate nor loses time");

	stop_ticker(&t);
	pbft_ticker_begin(&t, 70 * SEC, DIRECT_TIMEOUT, true);
	answer(&t, 70 * SEC, 65000);
	ok(tick_until(&t, 72 * SEC, 65000 + PBFT_TICK_LEAD) == 65000 + PBFT_TICK_LEAD,
	   "after a long absence, ticks from before an outage do not end the grace period");
	answer(&t, 72 * SEC, 66000);
	ok(pbft_ticker_send(&t, 72 * SEC + 250 * MS) == 66250,
	   "it ends when the lease clock shows that the cluster has served");

	stop_ticker(&t);
	pbft_ticker_begin(&t, 70 * SEC, DIRECT_TIMEOUT, false);
	ok(pbft_ticker_wanted(&t, 70 * SEC, false), "a voter remembers leases that its database lacks");
	answer(&t, 500 * SEC, 5000);
	ok(tick_until(&t, 503 * SEC, 5000) == 5000,
	   "the grace period begins when the cluster serves again, not when the voter starts");
	pbft_ticker_begin(&t, 503 * SEC + 100 * MS, DIRECT_TIMEOUT, true);
	ok(tick_until(&t, 509 * SEC, 5000) == 5000, "a restart does not end the grace period");

	stop_ticker(&t);
	pbft_ticker_begin(&t, 10 * SEC, DIRECT_TIMEOUT, true);
	answer(&t, 10 * SEC, 100);
	ok(pbft_ticker_send(&t, 10 * SEC) == 100, "an estimate of another cluster is discarded");
}

/* ---- locks ------------------------------------------------------------------------------- */

struct contender {
	struct pbft_mvcc_lock *lock;
	s64 token;
	int err;
};

static void lock_changed(void *arg, int err, s64 token)
{
	struct contender *c = arg;

	c->token = err ? 0 : token;
	c->err = err;
}

static void keep_response(void *arg, int err, struct pbft_mvcc_response *res)
{
	pbft_mvcc_response_free(direct_response);
	direct_response = res;
}

static void contend(struct contender *c, const char *value)
{
	*c = (struct contender){ 0 };
	pbft_mvcc_lock_open(&c->lock, direct.m, TEXT("job"), TEXT(value), 3, lock_changed, c);
	direct_run(10 * MS);
}

static void release(struct contender *c)
{
	pbft_mvcc_lock_close(c->lock, 0, keep_response, NULL);
	direct_run(10 * MS);
}

static void locks(void)
{
	struct contender a, b, c, d;
	s64 first;

	direct_open(1u << 30);
	PUT("job/1", "a key that only has the lock's prefix");
	contend(&a, "a");
	contend(&b, "b");
	contend(&c, "c");
	contend(&d, "d");
	direct_run(20 * SEC);
	first = a.token;
	ok(first && !b.token && !c.token && !a.err, "the first contender holds the lock beyond its TTL");
	pbft_mvcc_lock_holder(direct.m, TEXT("job"), 0, keep_response, NULL);
	direct_run(10 * MS);
	ok(direct_response->n_kvs == 1 && direct_response->kvs->create_revision == first &&
	   !strcmp(direct_response->kvs->value.data, "a"),
	   "other clients can find the lock holder's value and token");
	pbft_mvcc_lock_set_wait(a.lock, 0);
	pbft_mvcc_lock_set_wait(b.lock, SEC);
	direct_run(SEC - MS);
	ok(!a.err && !b.err,
	   "a wait limit does not affect the holder, or a contender before it expires");
	direct_run(2 * MS);
	ok(b.err == -EBUSY, "a contender's wait ends with EBUSY at its limit");
	release(&b);
	ok(!c.token, "a contender that gives up does not pass the lock on");
	release(&a);
	ok(c.token > first && !d.token,
	   "a release passes the lock to the next contender, with a larger token");
	CALL(PBFT_MVCC_REVOKE, .lease = pbft_mvcc_lock_lease(c.lock));
	direct_run(10 * MS);
	ok(c.err == PBFT_MVCC_KEY_NOT_FOUND && d.token, "a holder learns that its lease was revoked");
	fake_now += 3 * SEC;
	direct_run(10 * MS);
	ok(d.err == -ETIMEDOUT, "a holder that could not renew in time gives the lock up");
	release(&c);
	release(&d);
	contend(&a, "a");
	fake_slept += SEC;
	direct_run(200 * MS);
	ok(!a.err && pbft_mvcc_lock_valid_until(a.lock) > fake_now + 2 * SEC,
	   "a holder renews at once after a short suspension");
	fake_slept += 3 * SEC;
	ok(pbft_mvcc_lock_valid_until(a.lock) < fake_now, "a long one ends the lock's validity");
	direct_run(200 * MS);
	ok(a.err == -ETIMEDOUT, "and the holder is told so without waiting for its next renewal");
	release(&a);
	ok(!direct_records(MVCC_LEASE), "no lease is left");
	direct_close();
}

int main(void)
{
	seed_random();
	expiry();
	crowds();
	byzantine_voters();
	never_early();
	sleeping();
	outage_in_a_sleep();
	estimates_differ();
	stale_estimate();
	never_early_in_sleeps();
	estimates();
	restarts();
	locks();
	return done_testing();
}
