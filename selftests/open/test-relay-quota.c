// SPDX-License-Identifier: GPL-2.0
/*
 * Tests the quotas that limit how many requests of open clients each voter may relay, and the votes
 * that refill them.
 */
#include "../unit/tap.h"
#include "lib/open/open.h"

static struct pbft_open_relay_quotas a;
static struct pbft_voters voters;

/* Let each voter in @set vote for refill number @refill. Return how many refills that caused. */
static u64 vote_for(u64 set, u64 refill)
{
	const struct pbft_open_refill_vote c = pbft_open_refill_vote(refill);
	const u64 before = a.refills;

	for (; set; set &= set - 1)
		pbft_open_allows(&a, &voters, __ffs64(set), &c, sizeof(c));
	return a.refills - before;
}

static u64 refill_vote(u64 set)
{
	return vote_for(set, a.refills);
}

/* Let @voter relay @count requests. Return how many of them its quota allows. */
static u32 relay_many(u32 voter, u32 count)
{
	static const struct pbft_open_request r;
	u32 allowed = 0;

	while (count--)
		allowed += pbft_open_allows(&a, &voters, voter, &r, PBFT_OPEN_HEAD);
	return allowed;
}

static void begin(struct pbft_config cfg)
{
	pbft_voters_init(&voters, &cfg);
	memset(&a, 0, sizeof(a));
	pbft_open_relay_quotas_in(&a, 1);
	refill_vote(1);
}

static void test_beginning(void)
{
	pbft_voters_init(&voters, &(struct pbft_config){ .n = 4, .f = 1 });
	ok(relay_many(3, 100) == 100 && !a.relay[3].taken,
	   "nothing is counted before the first refill vote");
	ok(!pbft_open_may_send(&a, 0, 0) && pbft_open_wants_refill_vote(&a, 0),
	   "a correct relay sends a refill vote before its first request");
	ok(!vote_for(0xf, 1) && vote_for(0xf, 0) == 1,
	   "the first refill takes a single vote, which must be for refill 0");
	ok(relay_many(3, 100) == 16 && a.relay[3].taken == 100,
	   "after the first refill, 16 requests are allowed and all are counted");
	ok(relay_many(2, 100) == 16, "each relay has its own quota");
	ok(!relay_many(4, 1) && !relay_many(PBFT_N_MAX, 1),
	   "an id that is not a voter's has no quota");
	ok(pbft_open_allows(&a, &voters, 3, PBFT_OPEN_MAGIC, PBFT_OPEN_EMPTY) && a.relay[3].taken == 100,
	   "an empty operation uses no quota");
}

static void test_byzantine(void)
{
	struct pbft_open_refill_vote c;

	begin((struct pbft_config){ .n = 7, .f = 2 });
	relay_many(6, 100);
	for (u32 i = 0; i < 10; i++)
		refill_vote(0x60);
	ok(a.refills == 1 && !relay_many(6, 1),
	   "Byzantine voters cannot refill, however often they vote");
	ok(!refill_vote(0x18), "f Byzantine and f correct voters cannot refill");
	ok(!refill_vote(0x80), "a refill vote from an id that is not a voter's does not count");
	c = pbft_open_refill_vote(a.refills);
	c.magic[1]++;
	pbft_open_allows(&a, &voters, 0, &c, sizeof(c));
	ok(a.refills == 1, "a refill vote with the wrong magic does not count");
	ok(refill_vote(0x01) == 1 && relay_many(6, 100) == 16,
	   "the votes of a quorum refill the quotas");
	ok(relay_many(0, 100) == 16, "an unused quota does not accumulate");
	ok(!vote_for(0x7f, a.refills - 1), "an old vote does not count again");
	ok(!vote_for(0x7f, a.refills + 1) && !refill_vote(0x02),
	   "votes for the previous or a later refill do not count for the current one");
	ok(refill_vote(0x1f) == 1 && !refill_vote(0x02),
	   "the correct voters refill without the Byzantine ones");
	pbft_open_relay_quotas_in(&a, 1);
	ok(a.refill_votes == 0x02, "votes persist within an epoch");
	relay_many(6, 100);
	pbft_open_relay_quotas_in(&a, 2);
	ok(!a.refill_votes && relay_many(6, 100) == 16,
	   "a new epoch clears the refill votes and refills the quotas");
}

static void test_models(void)
{
	begin((struct pbft_config){ .n = 5, .f = 2, .weight = { 2, 2, 1, 1, 1 } });
	ok(!refill_vote(0x1c), "three light voters of five do not refill");
	begin((struct pbft_config){ .n = 5, .f = 2, .weight = { 2, 2, 1, 1, 1 } });
	ok(refill_vote(0x07) == 1, "three voters with the weight of a quorum refill");
	begin((struct pbft_config){ .n = 5, .f = 2, .crash_only = 1 });
	ok(!refill_vote(0x03) && refill_vote(0x04) == 1, "in the crash model a majority refills");
	begin((struct pbft_config){ .n = PBFT_N_MAX, .f = 21 });
	ok(relay_many(PBFT_N_MAX - 1, 100) == 16 && refill_vote(U64_MAX << 21) == 1,
	   "quotas and refills work in the largest cluster");
}

static void test_correct_relay(void)
{
	begin((struct pbft_config){ .n = 4, .f = 1 });
	relay_many(1, 7);
	ok(!pbft_open_wants_refill_vote(&a, 0),
	   "no refill is due while all relays have more than half of their quota");
	relay_many(1, 1);
	ok(pbft_open_wants_refill_vote(&a, 0),
	   "a refill is due once a relay has used half of its quota");
	refill_vote(0x1);
	ok(!pbft_open_wants_refill_vote(&a, 0) && pbft_open_wants_refill_vote(&a, 1),
	   "a voter votes only once for each refill");
	ok(pbft_open_may_send(&a, 1, 15) && !pbft_open_may_send(&a, 1, 16),
	   "a relay counts its requests in flight against its quota");
	relay_many(1, 8);
	ok(!pbft_open_may_send(&a, 1, 0),
	   "a relay counts the requests that it sent before a restart");
	refill_vote(0x6);
	ok(pbft_open_may_send(&a, 1, 31) && !pbft_open_may_send(&a, 1, 32),
	   "a relay may send again after a refill");
}

int main(void)
{
	test_beginning();
	test_byzantine();
	test_models();
	test_correct_relay();
	return done_testing();
}
