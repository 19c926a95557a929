// SPDX-License-Identifier: GPL-2.0
/*
 * A repeatable load for the client library, whose instructions insn.py counts. The replicas are
 * mocks in the same thread, and the clock is simulated, so nothing is ever sent twice.
 *
 * usage: bench-insn-client put|get|bulk OUTSTANDING BYTES OPERATIONS
 */
#include <stdio.h>
#include <stdlib.h>

#include "../unit/fake-clock.h"
#include "../unit/fake-cluster.h"
#include "lib/util/clock.h"
#include "libpbft/client.h"

/* The client asks only a quorum, and packs its operations, after some hundreds of them. */
#define WARM_UP		512
#define STEP		(NSEC_PER_MSEC / 50)

static struct fake fk;
static struct pbft_client *client;
static typeof(pbft_client_submit) *submit;
static u8 op[PBFT_OP_MAX];
static u32 outstanding, bytes, submitted, completed;

static void done(void *arg, int err, u8 status, const void *result, u32 len)
{
	if (err)
		abort();
	completed++;
}

static void step(u32 operations)
{
	while (submitted < operations && submitted - completed < outstanding &&
	       !submit(client, op, bytes, NSEC_PER_SEC, done, NULL))
		submitted++;
	pbft_client_poll(client, 0);
}

/* callgrind counts what this function calls. */
__attribute__((noipa)) static void bench_measured(u32 operations)
{
	step(operations);
}

static void run(u32 operations, void (*fn)(u32 operations))
{
	submitted = 0;
	completed = 0;
	while (completed < operations) {
		fn(operations);
		fake_serve(&fk);
		fake_now += STEP;
	}
}

int main(int argc, char **argv)
{
	if (argc != 5) {
		fputs("usage: bench-insn-client put|get|bulk OUTSTANDING BYTES OPERATIONS\n", stderr);
		return 2;
	}
	submit = !strcmp(argv[1], "put") ? pbft_client_submit :
		 !strcmp(argv[1], "get") ? pbft_client_read : pbft_client_read_bulk;
	outstanding = atoi(argv[2]);
	bytes = min_t(u32, atoi(argv[3]), sizeof(op));
	fake_now = NSEC_PER_SEC;
	fake_init(&fk, false, PBFT_MAC_DEFAULT);
	fk.cluster.cfg.t_base = NSEC_PER_SEC;
	fk.cluster.cfg.read_only = true;
	fk.result_len = 8;
	fk.packs = true;
	for (u32 i = 0; i < FAKE_N; i++)
		fk.r[i].found = 'a';
	if (pbft_client_open(&client, &fk.cluster, FAKE_CLIENT, fk.client_private))
		return 1;
	run(WARM_UP, step);
	run(atoi(argv[4]), bench_measured);
	printf("{\"operations\": %u}\n", completed);
	pbft_client_close(client);
	fake_exit(&fk);
	return 0;
}
