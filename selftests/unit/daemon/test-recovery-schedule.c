// SPDX-License-Identifier: GPL-2.0
/* Tests the schedule by which replicas take turns to recover. */
#include "recovery-rig.h"

static bool never_more(u32 n, u32 f, u64 interval)
{
	struct pbft_recovery_schedule s = { .interval = interval, .n = n, .f = f };
	u32 groups = pbft_recovery_groups(&s), turns[64] = { 0 };
	u64 slot, first = pbft_recovery_slot(&s, 1700000000000000000ull);

	for (slot = first; slot < first + groups; slot++) {
		u32 at_it = 0;

		for (s.self = 0; s.self < n; s.self++)
			if (pbft_recovery_owns_slot(&s, slot)) {
				at_it++;
				turns[s.self]++;
			}
		if (at_it > f || !at_it)
			return false;
	}
	for (s.self = 0; s.self < n; s.self++)
		if (turns[s.self] != 1)
			return false;
	return true;
}

static void test_arithmetic(void)
{
	static const u64 intervals[] = { 1000 * MS, 12000 * MS, 86400000 * MS + 7 };
	u32 n, f, i, bad = 0, count = 0;

	for (n = 4; n <= 64; n++)
		for (f = 1; 3 * f + 1 <= n; f++)
			for (i = 0; i < ARRAY_SIZE(intervals); i++) {
				bad += !never_more(n, f, intervals[i]);
				count++;
			}
	ok(!bad, "at most f replicas recover at once, each once per period: %u clusters", count);
}

static void at(u64 time)
{
	me->apply->time = time;
	if (pbft_recovery_clock(rec, now, 0))
		bail("%s", me->err);
}

/* Let @ns pass without a new batch, after which this replica's wall clock reads @wall. */
static void idle(u64 ns, u64 wall)
{
	now += ns;
	if (pbft_recovery_clock(rec, now, wall))
		bail("%s", me->err);
}

static void test_schedule(void)
{
	const struct pbft_recovery_schedule s = { 40000 * MS, 4, 1, 2 };
	/* The start of a 40 s recovery period, in which each replica has a slot of 10 s. */
	const u64 t = 4000000 * MS;

	begin("the schedule");
	me->apply->time = t;
	pbft_recovery_bind(rec, peers[0].x, &s);
	rotations = 0;
	at(t + 9999 * MS);
	at(t + 10000 * MS);
	at(t + 19999 * MS);
	ok(!rotations, "a replica does not recover in the slots of other replicas");
	at(t + 20001 * MS);
	ok(rotations == 1 && report()->scheduled,
	   "a replica starts its recovery when the agreed time enters its slot");
	at(t + 29999 * MS);
	run_while(60000 * MS);
	ok(rotations == 1 && ended_with(0, 0),
	   "a scheduled recovery runs once in its slot, and completes");
	at(t + 30000 * MS);
	at(t + 60000 * MS);
	ok(rotations == 2 && report()->state == PBFT_RECOVERY_RUNNING,
	   "a replica recovers again in the next period");
	at(t + 70000 * MS);
	ok(report()->state == PBFT_RECOVERY_GIVEN_UP,
	   "a scheduled recovery is given up when its slot ends");
	ok(pbft_recovery_deadline(rec) == now + 2500 * MS,
	   "a timer checks the schedule again even if no batch arrives");
	me->head.time = t + 105000 * MS;
	pbft_recovery_moved(rec);
	at(t + 106000 * MS);
	ok(rotations == 2, "a jump of the time by a state transfer starts no recovery");
	if (pbft_recovery_start(rec, now, false))
		bail("%s", me->err);
	at(t + 115000 * MS);
	ok(report()->state == PBFT_RECOVERY_RUNNING,
	   "a requested recovery continues outside the replica's slot");
	pbft_recovery_restart(rec, now);
	ok(!report()->scheduled && rotations == 3,
	   "a restarted recovery stays unscheduled and rotates no further key");
}

static void test_idle(void)
{
	const struct pbft_recovery_schedule s = { 40000 * MS, 4, 1, 2 };
	const u64 t = 8000000 * MS;

	begin("the schedule, without requests");
	me->head.time = t;
	pbft_recovery_bind(rec, peers[0].x, &s);
	rotations = 0;
	at(t + 9000 * MS);
	idle(2499 * MS, t + 20001 * MS);
	ok(!rotations, "after a short idle time, the schedule still follows the agreed time");
	idle(8500 * MS, t + 19999 * MS);
	ok(!rotations,
	   "after a long idle time, no recovery starts before the local clock is in the slot");
	idle(2 * MS, t + 20001 * MS);
	ok(rotations == 1 && report()->scheduled,
	   "an idle replica starts its recovery when its local clock enters the slot");
	at(t + 20002 * MS);
	idle(9000 * MS, t + 29002 * MS);
	ok(rotations == 1 && report()->state == PBFT_RECOVERY_RUNNING,
	   "a request and more idle time within the slot start no second recovery");
	idle(1000 * MS, t + 30002 * MS);
	ok(report()->state == PBFT_RECOVERY_GIVEN_UP,
	   "the slot of an idle replica ends by its local clock");
	idle(1000 * MS, t);
	ok(rotations == 1, "a local clock that is set back starts no second recovery");
}

int main(void)
{
	test_begin();
	test_arithmetic();
	test_schedule();
	test_idle();
	return done_testing();
}
