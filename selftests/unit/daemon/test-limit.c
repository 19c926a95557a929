// SPDX-License-Identifier: GPL-2.0
/*
 * Tests the store's size limit. Each voter submits its --map-size as a vote through the log, and
 * the limit must follow from those votes, whatever --map-size this replica has.
 */
#include "core/base/quorum.h"
#include "../kvstore.h"
#include "apply/limit.h"
#include "pbftd/votes/vote.h"
#include "../tap.h"

#define LOCAL	777777	/* this replica's own limit, which applies until the votes decide one */

static const struct pbft_voters voters = { .n = 4, .total = 4, .faults = 1 };
static struct pbft_store *st;

static void open_store(const char *name)
{
	pbft_store_close(st);
	st = test_store(name, 0);
	st->opts.voters = &voters;
}

/* Execute a batch of one operation, and return its status. */
static u8 execute(u32 client, const void *op, u32 len, bool tentative)
{
	const struct pbft_log_head head = { .seq = st->head.seq + 1 };
	const struct pbft_store_req req = { client, head.seq, 1, op, len };
	struct pbft_store_results res = { 0 };
	u8 status;

	st->limit = LOCAL;
	if ((tentative ? pbft_apply_tentative : pbft_apply_batch)(st, &head, &req, 1, &res))
		abort();
	status = res.r[0].status;
	pbft_store_results_free(&res);
	return status;
}

static u64 limit(void)
{
	st->limit = LOCAL;
	if (pbft_apply_limit_load(st))
		abort();
	return st->limit;
}

static u8 submit(u32 client, u64 bytes, bool tentative)
{
	const struct pbft_voter_op v = { PBFT_LIMIT_MAGIC, cpu_to_le64(bytes) };

	return execute(client, &v, sizeof(v), tentative);
}

/*
 * Execute the vote of @voter for a limit of @bytes. Return the limit that applies to the next
 * batch.
 */
static u64 vote(u32 voter, u64 bytes)
{
	if (submit(pbft_limit_id(st->opts.epoch, voter), bytes, false) != PBFT_ST_OK)
		abort();
	return limit();
}

static bool stores(u32 client, u32 bytes)
{
	static u8 op[PBFT_OP_MAX], value[PBFT_KV_VALUE_MAX];

	return execute(client, op, pbft_kv_put(op, sizeof(op), "k", 1, value, bytes), false) ==
	       PBFT_ST_OK;
}

static u64 limit_much_later(void)
{
	for (u32 i = 0; i < PBFT_LIMIT_DELAY; i++)
		stores(100, 0);
	return limit();
}

static void first_votes(void)
{
	open_store("first");
	ok(vote(0, 1) == LOCAL && vote(1, 1000) == LOCAL,
	   "two votes of four do not set the size limit");
	submit(pbft_limit_id(1, 2), 1000, true);
	ok(limit() == 1000,
	   "three votes set the size limit, and a Byzantine vote for one byte is ignored");
	ok(!pbft_tentative_rollback(st) && limit() == LOCAL,
	   "a tentative vote that is undone does not set the limit");
	vote(2, 1000);
	ok(stores(100, 991) && !stores(100, 992),
	   "the agreed limit applies instead of the local one");
	ok(!pbft_store_commit(st) && !pbft_store_verify(st), "the database passes verification");
	open_store("first");
	ok(limit() == 1000, "the limit survives a restart");
}

static void raising(void)
{
	open_store("raising");
	for (u32 id = 0; id < 3; id++)
		vote(id, 1000);
	ok(vote(0, 4000) == 1000 && vote(1, 4000) == 1000,
	   "with one voter down, two votes do not raise the limit");
	ok(vote(2, U64_MAX) == 4000, "three votes raise the limit to the lowest of them");
	ok(vote(2, 1) == 4000 && limit_much_later() == 4000, "one voter cannot lower the limit");
}

static void lowering(void)
{
	u64 promised;

	open_store("lowering");
	for (u32 id = 0; id < 4; id++)
		vote(id, 1 << 30);
	vote(0, 1000);
	ok(vote(1, 2000) == 1 << 30, "two lower votes do not lower the limit at once");
	promised = pbft_quota_safe_seq(st, 1000);
	ok(promised > st->head.seq + pbft_logged_lead(1024),
	   "a decrease of the limit is delayed beyond any batch answered with LOGGED");
	while (st->head.seq < promised - 1)
		vote(0, 1000);
	ok(stores(100, 5000) && limit() == 2000,
	   "the limit falls just after the last batch with reported capacity");
	ok(!stores(100, 5001) && stores(100, 4000), "a store above its limit can only shrink");
	vote(1, 1000);
	ok(vote(0, 2000) == 2000 && limit_much_later() == 2000, "a pending decrease can be revoked");
}

static void other_operations(void)
{
	const u32 client = pbft_limit_id(1, 0);

	open_store("other");
	ok(!stores(client, 1), "a voter cannot write to the store under its client id");
	ok(submit(pbft_limit_id(1, 4), 1000, false) == PBFT_ST_APP_ERROR &&
	   submit(pbft_limit_id(2, 0), 1000, false) == PBFT_ST_APP_ERROR &&
	   submit(100, 1000, false) == PBFT_ST_APP_ERROR && submit(client, 0, false) == PBFT_ST_APP_ERROR,
	   "votes of other clients, of other epochs and for no bytes are refused");
	for (u32 id = 0; id < 3; id++)
		vote(id, id < 2 ? 4000 : 1000);
	pbft_store_set_epoch(st, 2, 0);
	ok(vote(3, 1000) == 4000 && limit_much_later() == 4000,
	   "a new epoch keeps the limit and discards the votes");
	st->opts.uses_limit_ids = true;
	ok(stores(client, 1), "a client that is registered with the id of a limit voter is served");
}

int main(void)
{
	test_begin();
	first_votes();
	raising();
	lowering();
	other_operations();
	pbft_store_close(st);
	return done_testing();
}
