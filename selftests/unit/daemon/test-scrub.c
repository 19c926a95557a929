// SPDX-License-Identifier: GPL-2.0
/* Tests the background scrub, and the repair of the pages that it suspects. */
#include "recovery-rig.h"

/* Make a pass of the background scrub in its smallest steps. Return the number of suspect pages. */
static u32 scrub(void)
{
	struct pbft_scrub_pass *p = pbft_scrub_begin(me);
	u32 suspects;

	while (pbft_scrub_step(p, 0))
		;
	suspects = p->suspects;
	if (suspects)
		pbft_recovery_repair(rec, now, p->suspect);
	pbft_scrub_end(p);
	return suspects;
}

static bool repairs(u32 pages)
{
	run_while(60000 * MS);
	return ended_with(pages, pages) && states_equal() && !scrub();
}

static void test_scrub(void)
{
	const u64 keys = rotations;
	u64 commit;

	begin_anew("the background scrub");
	pbft_store_commit(me);
	commit = last_txn();
	ok(!scrub() && last_txn() == commit,
	   "the scrub neither suspects nor writes an intact state between two checkpoints");
	begin("a value, for the scrub");
	flip_value(me->kv, 3, 0);
	ok(scrub() == 1 && repairs(1), "the scrub finds a damaged value, which is then repaired");
	begin("a key, for the scrub");
	flip_key(me->kv, 11);
	ok(scrub() == 2 && repairs(2), "the scrub finds both the missing key and the stray one");
	ok(rotations == keys, "these repairs have left the keys alone");
	begin("a recovery during a repair");
	flip_value(me->kv, 3, 0);
	scrub();
	flip_value(me->kv, 6, 0);
	ok(run() && ended_with(2, 2) && rotations == keys + 1,
	   "a proactive recovery takes over from a repair, with new keys and all pages");
}

int main(void)
{
	test_begin();
	test_scrub();
	return done_testing();
}
