// SPDX-License-Identifier: GPL-2.0
/* Tests that the voters' steps drop stored results, and that nothing else does. */
#include <pbft/kv.h>

#include "apply/apply.h"
#include "apply/result_age.h"
#include "core/base/quorum.h"
#include "lib/ops/kv.h"
#include "../kvstore.h"
#include "../tap.h"

#define CLIENT	100

static const struct pbft_voters voters = { .n = 4, .total = 4, .faults = 1 };
static struct pbft_store_results res;
static struct pbft_store *st;
static u64 steps;

/* Execute a batch of one request, and return true if its result has the bytes @text. */
static bool execute(u32 client, u64 session, u64 t, const void *op, u32 len, const char *text)
{
	const struct pbft_log_head head = { .seq = st->head.seq + 1 };
	const struct pbft_store_req req = { client, session, t, op, len };

	res.count = 0;
	res.bytes.len = 0;
	if (pbft_apply_batch(st, &head, &req, 1, &res))
		abort();
	return memmem(res.bytes.data, res.bytes.len, text, strlen(text));
}

/* Get the key, or repeat that request. Return true if the result has @text. */
static bool get(u32 client, u64 t, const char *key, const char *text)
{
	u8 op[32];

	return execute(client, 1, t, op, pbft_kv_get(op, sizeof(op), key, strlen(key)), text);
}

static void put(const char *key, u32 len)
{
	static u8 op[2000], value[1000] = "secret";

	execute(99, st->head.seq + 1, 1, op,
		pbft_kv_put(op, sizeof(op), key, strlen(key), value, len), "");
}

static void vote(u32 voter, u64 step)
{
	const struct pbft_voter_op op = { PBFT_RESULT_AGE_MAGIC, cpu_to_le64(step) };

	execute(pbft_limit_id(1, voter), st->head.seq + 1, 1, &op, sizeof(op), "");
}

static void step(void)
{
	vote(0, ++steps);
	vote(1, steps);
}

static void open_store(const char *name)
{
	pbft_store_close(st);
	st = test_store(name, 0);
	st->opts.voters = &voters;
	steps = 0;
}

/* Return the root digest after a fixed history, with or without commits in it. */
static struct pbft_digest history(const char *name, bool commits)
{
	struct pbft_digest root;

	open_store(name);
	put("small", 6);
	for (u32 i = 0; i < 200; i++) {
		get(CLIENT + i % 7, i / 7 + 1, "small", "");
		if (i % 30 == 0)
			step();
		if (commits && i % 11 == 0 && pbft_store_commit(st))
			abort();
	}
	if (pbft_store_checkpoint(st, &root) || pbft_store_verify(st))
		abort();
	return root;
}

int main(void)
{
	struct pbft_digest a, b;

	test_begin();
	open_store("age");
	put("small", 6);
	put("large", 1000);
	get(CLIENT, 1, "small", "");
	get(CLIENT, 2, "large", "");
	for (u64 i = 1; i < 10; i++)
		vote(3, i);
	step();
	get(CLIENT, 3, "small", "");
	step();
	ok(get(CLIENT, 1, "small", "secret") && get(CLIENT, 2, "large", "secret") &&
	   res.r[0].status == PBFT_ST_OK, "results survive two steps, and one voter's votes");
	vote(2, steps);
	vote(0, steps);
	ok(get(CLIENT, 1, "small", "secret"), "late votes take no further step");
	step();
	ok(get(CLIENT, 1, "small", PBFT_DROPPED_TEXT) && get(CLIENT, 2, "large", PBFT_DROPPED_TEXT) &&
	   res.r[0].status == PBFT_ST_APP_ERROR, "the third step drops them");
	ok(!st->apply->holders.bytes, "the large one counts no more");
	ok(get(CLIENT, 3, "small", "secret") && st->apply->holders.steps_owed,
	   "a later result stays, and the daemon goes on voting");
	step();
	ok(get(CLIENT, 3, "small", PBFT_DROPPED_TEXT) && !st->apply->holders.steps_owed,
	   "the next step drops it, and the votes end");

	open_store("old");
	pbft_store_enable_version(st, PBFT_SINCE_RESULT_AGE - 1);
	put("small", 6);
	get(CLIENT, 1, "small", "");
	for (u32 i = 0; i < 3; i++)
		step();
	ok(get(CLIENT, 1, "small", "secret"), "the previous version takes no steps");

	a = history("cached", false);
	b = history("committed", true);
	ok(pbft_digest_eq(&a, &b), "the state does not depend on when it was committed");
	pbft_store_close(st);
	pbft_store_results_free(&res);
	return done_testing();
}
