// SPDX-License-Identifier: GPL-2.0
/*
 * bench-checkpoint DIRECTORY CLIENTS: measure the cost of a checkpoint, compared with the
 * batches before it. One store executes puts of 100 bytes to 1000 keys. Each batch has requests
 * from a quarter of the clients.
 */
#include <err.h>
#include <stdio.h>
#include "lib/util/clock.h"
#include "lib/ops/kv.h"
#include "apply/apply.h"

#define INTERVAL	64
#define WARM_UP		6	/* checkpoint intervals until all clients' reply tables are full */
#define ROUNDS		10

enum { BATCHES, DIGEST, COMMIT, PHASES };

static struct pbft_store *st;
static u32 clients;

static void check(int rc)
{
	if (rc)
		errx(1, "%s", st->err);
}

static void batch(void)
{
	static struct pbft_store_req reqs[PBFT_BATCH_MAX];
	static struct pbft_store_results res;
	static u8 ops[PBFT_BATCH_MAX][160];
	static u32 done;
	const struct pbft_log_head head = { .seq = st->head.seq + 1 };
	const u32 count = DIV_ROUND_UP(clients, 4);

	for (u32 i = 0; i < count; i++, done++) {
		const u32 key = done * 7919ull % 1000, value[25] = { done };

		reqs[i] = (struct pbft_store_req){
			100 + done % clients, 1, 1 + done / clients, ops[i],
			pbft_kv_put(ops[i], sizeof(ops[i]), &key, sizeof(key), value, sizeof(value)),
		};
	}
	res.count = 0;
	res.bytes.len = 0;
	check(pbft_apply_batch(st, &head, reqs, count, &res) ?: pbft_store_prehash(st));
}

/* Run one phase of a checkpoint interval, and return its duration in ns. */
static u64 phase(u32 which)
{
	const u64 began = now_ns();
	struct pbft_digest root;

	for (u32 i = 0; which == BATCHES && i < INTERVAL; i++)
		batch();
	if (which == DIGEST)
		check(pbft_store_update_tree(st));
	if (which == COMMIT) {
		check(pbft_store_checkpoint(st, &root));
		pbft_store_discard(st, st->head.seq);
	}
	return now_ns() - began;
}

int main(int argc, char **argv)
{
	u64 least[PHASES] = { U64_MAX, U64_MAX, U64_MAX };
	struct pbft_store_opts opts = { .cluster = 1 };
	char why[PBFT_ERR_MAX];

	clients = argc == 3 ? strtoul(argv[2], NULL, 10) : 0;
	if (!clients || clients > 4 * PBFT_BATCH_MAX)
		errx(2, "usage: bench-checkpoint DIRECTORY 1..%u", 4 * PBFT_BATCH_MAX);
	opts.dir = argv[1];
	if (pbft_apply_open(&st, &opts, why, sizeof(why)))
		errx(1, "%s", why);
	if (st->head.seq)
		errx(1, "%s: the database is not new", opts.dir);
	for (u32 i = 0; i < (WARM_UP + ROUNDS) * PHASES; i++) {
		const u64 took = phase(i % PHASES);

		if (i >= WARM_UP * PHASES)
			least[i % PHASES] = min(least[i % PHASES], took);
	}
	printf("fastest of %u, us: %u batches %.0f, digest %.0f, commit %.0f\n", ROUNDS, INTERVAL,
	       least[BATCHES] / 1e3, least[DIGEST] / 1e3, least[COMMIT] / 1e3);
	pbft_store_close(st);
	return 0;
}
