/* SPDX-License-Identifier: GPL-2.0 */
/* Commands as text, executed by the service redis on a database of the test's own. */
#ifndef PBFT_TEST_REDIS_EXECUTE_H
#define PBFT_TEST_REDIS_EXECUTE_H

#include "lib/ops/redis_commands.h"
#include "../unit/kvstore.h"

extern struct pbft_store *test_db;
extern u64 test_now;		/* ms since 1970, for what is executed */
/* Batches are taken back and executed again (1), or set aside and kept (2). */
extern int test_detour;

/* First of all, and after test_begin(). */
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
/* Without an order. false: it needs one. */
bool test_read(const void *op, u32 len, struct test_result *out);

/* Is @want the reply to @command, or to commands that are separated by ';'? */
bool redis_returns(const char *command, const char *want);

#endif /* PBFT_TEST_REDIS_EXECUTE_H */
