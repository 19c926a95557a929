/* SPDX-License-Identifier: GPL-2.0 */
/* Executes commands, given as text, with the service redis on a private database. */
#ifndef PBFT_TEST_REDIS_EXECUTE_H
#define PBFT_TEST_REDIS_EXECUTE_H

#include "lib/ops/redis_commands.h"
#include "../unit/kvstore.h"

extern struct pbft_store *test_db;
extern u64 test_now;		/* agreed time of the next batch, ms since 1970 */
/* 1: undo each batch and execute it again. 2: set each batch aside, and then keep it. */
extern int test_detour;

/* Call this first, after test_begin(). */
void test_redis_open(const char *name);

struct test_op {
	u8 b[8 * PBFT_OP_MAX];	/* no more than PBFT_OP_MAX can be sent */
	u32 len;
};

/* An operation without a command. */
void test_op_begin(struct test_op *op, u8 flags, const void *marks, u32 len);
/* Arguments are separated by blanks; "" is an empty one, ~N has N bytes, \xx is a byte. */
void test_op_add(struct test_op *op, const char *command);

/* The result of the last operation. */
struct test_result {
	int err;		/* of the store */
	u8 status;
	const u8 *data;
	u32 len;
};

struct test_result test_run(const void *op, u32 len);
/* Execute an unordered read. Returns false if the operation must be ordered. */
bool test_read(const void *op, u32 len, struct test_result *out);

/* Is @want the reply to @command, or to commands that are separated by ';'? */
bool redis_returns(const char *command, const char *want);

#endif /* PBFT_TEST_REDIS_EXECUTE_H */
