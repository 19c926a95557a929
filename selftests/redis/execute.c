// SPDX-License-Identifier: GPL-2.0
#include <ctype.h>
#include <stdio.h>

#include "lib/ops/kv.h"
#include "pbftd/votes/vote.h"
#include "services/redis/redis.h"
#include "store/format.h"
#include "execute.h"

struct pbft_store *test_db;
u64 test_now = 1000000000000;
s64 test_primary_lead;
bool test_without_clock;
int test_undo_mode;

static struct pbft_store_results res;

void test_redis_open(const char *name)
{
	static struct pbft_voters voters;
	struct pbft_store_opts opts = {
		.dir = test_path(name), .cluster = TEST_CLUSTER, .epoch = 1,
		.service = &pbft_service_redis, .map_size = 1u << 26,
		.voters = pbft_voters_init(&voters, &(struct pbft_config){ .n = 4, .f = 1 }),
	};
	char err[PBFT_ERR_MAX] = "";

	if (pbft_apply_open(&test_db, &opts, err, sizeof(err))) {
		printf("Bail out! %s\n", err);
		exit(1);
	}
	test_db->opts.dir = "test store";	/* test_path() reuses its buffer */
	test_db->apply->execute_vote = pbft_vote_execute;
}

void test_redis_enable(u32 version)
{
	if (pbft_store_enable_version(test_db, version)) {
		printf("Bail out! %s\n", test_db->err);
		exit(1);
	}
}

/* ---- operations ------------------------------------------------------------------ */

static void add_u32(struct test_op *op, u32 v)
{
	const __le32 le = cpu_to_le32(v);

	memcpy(op->b + op->len, &le, sizeof(le));
	op->len += sizeof(le);
}

void test_op_begin(struct test_op *op, u8 flags, const void *marks, u32 len)
{
	op->b[0] = PBFT_REDIS_OP;
	op->b[1] = flags;
	op->len = 2;
	add_u32(op, len);
	if (len)
		memcpy(op->b + op->len, marks, len);
	op->len += len;
}

static u32 add_arg(struct test_op *op, const char *s, u32 len)
{
	u32 at = op->len, i, byte;

	add_u32(op, 0);
	if (*s == '~') {
		i = strtoul(s + 1, NULL, 10);
		memset(op->b + op->len, 'x', i);
		op->len += i;
	} else if (strncmp(s, "\"\"", 2)) {
		for (i = 0; i < len; i++) {
			byte = s[i];
			if (s[i] == '\\' && sscanf(s + i + 1, "%2x", &byte) == 1)
				i += 2;
			op->b[op->len++] = byte;
		}
	}
	i = op->len - at - 4;
	op->len = at;
	add_u32(op, i);
	op->len += i;
	return len;
}

void test_op_add(struct test_op *op, const char *s)
{
	const u32 at = op->len;
	u32 count = 0, end;

	add_u32(op, 0);
	while (*s && *s != ';') {
		s += add_arg(op, s, strcspn(s, " ;"));
		s += *s == ' ';
		count++;
	}
	end = op->len;
	op->len = at;
	add_u32(op, count);
	op->len = end;
}

/* ---- results --------------------------------------------------------------------- */

static int apply(const struct pbft_log_head *head, const struct pbft_store_req *req)
{
	int err = test_undo_mode ? pbft_apply_tentative(test_db, head, req, 1, &res) : 0;

	if (err || test_undo_mode == 2)
		return err ?: pbft_tentative_suspend(test_db) ?: pbft_tentative_confirm(test_db);
	if (test_undo_mode)
		err = pbft_tentative_rollback(test_db);
	res.count = 0;
	res.bytes.len = 0;
	return err ?: pbft_apply_batch(test_db, head, req, 1, &res);
}

static struct test_result run_as(u32 client, const void *op, u32 len)
{
	struct pbft_log_head head = {
		.seq = test_db->head.seq + 1, .time = (test_now + test_primary_lead) * 1000000,
	};
	struct pbft_store_req req = { client, head.seq, 1, op, len };
	struct test_result r = { 0 };

	res.count = 0;
	res.bytes.len = 0;
	r.err = apply(&head, &req);
	if (r.err) {
		printf("# %s\n", test_db->err);
		return r;
	}
	r.status = res.r[0].status;
	r.len = res.r[0].len;
	r.data = res.bytes.data + res.r[0].off;
	return r;
}

struct test_result test_run(const void *op, u32 len)
{
	static u8 timed[PBFT_OP_MAX] = { PBFT_REDIS_CLOCK_OP };

	if (test_without_clock || !len || *(const u8 *)op != PBFT_REDIS_OP ||
	    len > sizeof(timed) - PBFT_REDIS_CLOCK_LEN || !pbft_state_has(test_db, EXACT_REDIS))
		return run_as(100, op, len);
	memcpy(timed + 1, &(__le64){ cpu_to_le64(test_now) }, sizeof(__le64));
	memcpy(timed + PBFT_REDIS_CLOCK_LEN, op, len);
	return run_as(100, timed, PBFT_REDIS_CLOCK_LEN + len);
}

struct test_result test_sweep(u32 voter)
{
	const struct pbft_voter_op op = {
		.magic = "\0pbftsw\1", .value = cpu_to_le64(test_now * 1000000),
	};

	return run_as(pbft_limit_id(test_db->opts.epoch, voter), &op, sizeof(op));
}

bool test_read(const void *op, u32 len, struct test_result *out)
{
	const struct pbft_read read = {
		.client = 100, .session = 1, .t = 1, .op = op, .op_len = len,
	};
	struct pbft_result result;
	u64 since;
	int ret = pbft_apply_read(test_db, &read, &result, &since);

	if (ret <= 0)
		return false;
	*out = (struct test_result){ 0, result.status, result.data, result.len };
	return true;
}

/*
 * Is the reply equal to @want? A space in @want also matches CR LF, and @want omits the reply's
 * final CR LF.
 */
static bool same(const struct test_result *r, const char *want)
{
	u32 i = PBFT_REDIS_RESULT_HEAD;

	for (; *want; want++) {
		if (*want == ' ' && i + 1 < r->len && r->data[i] == '\r' && r->data[i + 1] == '\n')
			i += 2;
		else if (i < r->len && r->data[i] == *want)
			i++;
		else
			return false;
	}
	return i + 2 == r->len;
}

bool redis_returns(const char *command, const char *want)
{
	static struct test_op op;
	struct test_result r;
	const char *next;

	test_op_begin(&op, 0, NULL, 0);
	for (next = command; next; next = strchr(next, ';')) {
		next += *next == ';';
		test_op_add(&op, next);
	}
	r = test_run(op.b, op.len);
	if (!r.err && r.status == PBFT_ST_OK && same(&r, want))
		return true;
	printf("# %s: %u, \"%.*s\"\n", command, r.status, (int)min(r.len, 300u),
	       (const char *)r.data);
	return false;
}
