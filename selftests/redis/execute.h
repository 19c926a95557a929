/* SPDX-License-Identifier: GPL-2.0 */
/* Executes commands, given as text, with the service redis on a private database. */
#ifndef PBFT_TEST_REDIS_EXECUTE_H
#define PBFT_TEST_REDIS_EXECUTE_H

#include "lib/ops/redis_commands.h"
#include "../unit/kvstore.h"

extern struct pbft_store *test_db;
extern u64 test_now;		/* the time of the next batch, ms since 1970 */
/* The primary's clock is this many ms ahead of test_now, which the gateway and the voters have. */
extern s64 test_primary_lead;
extern bool test_without_clock;	/* operations lack the gateway's clock at every version */
/*
 * If 1, each batch is executed tentatively, undone and executed again. If 2, it is executed
 * tentatively, rolled back temporarily (pbft_tentative_suspend()) and then confirmed.
 */
extern int test_undo_mode;

/* Call this after test_begin(), and before any function below. */
void test_redis_open(const char *name);
/* Set the cluster version. One below PBFT_CLUSTER_VERSION_MIN needs the converter's rules. */
void test_redis_enable(u32 version);

struct test_op {
	u8 b[8 * PBFT_OP_MAX];	/* larger than PBFT_OP_MAX, the most that can be sent */
	u32 len;
};

/* Begin an operation. @marks has the watched keys with the checksums that WATCH returned. */
void test_op_begin(struct test_op *op, u8 flags, const void *marks, u32 len);
/*
 * Append a command. Blanks separate its arguments; "" is an empty one, ~N is one of N bytes, and
 * \xx is a byte in hex.
 */
void test_op_add(struct test_op *op, const char *command);

/* The result of the last operation. */
struct test_result {
	int err;		/* the store's error, or 0 */
	u8 status;
	const u8 *data;
	u32 len;
};

struct test_result test_run(const void *op, u32 len);
/* Execute the sweep of this voter's daemon. */
struct test_result test_sweep(u32 voter);
/* Execute an unordered read. Returns false if the operation must be ordered. */
bool test_read(const void *op, u32 len, struct test_result *out);

/*
 * Execute @command, or several separated by ';'. Return whether the reply equals @want, in which a
 * blank stands for CR LF.
 */
bool redis_returns(const char *command, const char *want);

#endif /* PBFT_TEST_REDIS_EXECUTE_H */
