// SPDX-License-Identifier: GPL-2.0
/* The time at which a batch executes while the agreed time is ahead, beside a Byzantine voter. */
#include "core/base/quorum.h"
#include "../kvstore.h"
#include "apply/apply.h"
#include "apply/wall_clock.h"
#include "lib/util/clock.h"
#include "store/format.h"
#include "../tap.h"

#define NOW	(1800000000 * NSEC_PER_SEC)
#define YEAR	(365 * 86400 * NSEC_PER_SEC)

static const struct pbft_voters voters = { .n = 4, .total = 4, .faults = 1, .quorum = 3 };
static struct pbft_store *st;

/* Execute a batch with the timestamp @proposed, and return the time that it takes for the present. */
static u64 execute(u64 proposed, u32 client, const void *op, u32 len)
{
	const struct pbft_log_head head = {
		.seq = st->head.seq + 1, .time = max(st->head.time + 1, proposed),
	};
	const struct pbft_store_req req = { client, head.seq, 1, op, len };
	struct pbft_store_results res = { 0 };

	st->apply->proposed_time = proposed;
	if (pbft_apply_batch(st, &head, &req, 1, &res))
		abort();
	pbft_store_results_free(&res);
	return st->apply->time;
}

static u64 time_of(u64 proposed)
{
	return execute(proposed, 100, "?", 1);
}

static void vote(u32 voter, u64 clock)
{
	const struct pbft_voter_op v = { PBFT_WALL_CLOCK_MAGIC, cpu_to_le64(clock) };

	execute(NOW, pbft_limit_id(st->opts.epoch, voter), &v, sizeof(v));
}

int main(void)
{
	test_begin();
	st = test_store("db", 0);
	st->opts.voters = &voters;
	time_of(NOW);
	ok(time_of(1) > NOW, "a proposer alone cannot set the time back");
	time_of(NOW + YEAR);
	vote(0, 1);
	vote(1, NOW);
	ok(time_of(NOW) > NOW + YEAR, "nor can it with fewer votes than a quorum");
	vote(2, NOW + 5);
	ok(time_of(NOW + 1000) == NOW + 1000, "with a quorum, the batch's own time counts");
	ok(time_of(1) == NOW, "but not below a correct voter's clock");
	vote(0, U64_MAX);
	ok(time_of(NOW + 1000) == NOW + 1000, "a Byzantine voter cannot hold the time ahead");
	ok(time_of(0) == NOW + 5, "proposing zero does not select the agreed time");
	ok(time_of(NOW + YEAR - 1000) == NOW + YEAR - 1000, "nor does the time jump in the last minute");
	time_of(NOW + 2 * YEAR);
	ok(time_of(1) > NOW + 2 * YEAR, "the votes lapse when the agreed time moves on");
	pbft_store_close(st);
	return done_testing();
}
