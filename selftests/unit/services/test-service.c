// SPDX-License-Identifier: GPL-2.0
/*
 * Tests services that run in their own process: how they may change the state, what is refused,
 * which failures stop a replica, and that a database belongs to one service. The service is
 * odd_service.py, which treats each operation as a list of commands.
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>

#include "../kvstore.h"
#include "services/exec/exec.h"
#include "../tap.h"

#define PROGRAM	"selftests/unit/odd_service.py"
#define LONG	120000	/* a timeout in ms that even a busy machine does not reach */
#define LONG_KEY "0123456789012345678901234567890123456789012345678901234567890123"

static const struct pbft_service_ops *service;
static struct pbft_store *st;
static struct pbft_store_results res;
static char err[PBFT_ERR_MAX + 256];

static int start(const char *args, u64 timeout)
{
	static char command[256];
	static struct pbft_run_opts opts = { .service = command, .memory = 1u << 30 };

	snprintf(command, sizeof(command), "exec:" PROGRAM " %s", args);
	opts.timeout = timeout * 1000000;
	err[0] = 0;
	return pbft_service_exec(&service, &opts, err, sizeof(err));
}

static int open_as(const struct pbft_service_ops *s, const char *name)
{
	struct pbft_store_opts opts = {
		.dir = test_path(name), .cluster = TEST_CLUSTER, .epoch = 1, .service = s,
		.map_size = 1u << 22,
	};
	int rc = pbft_apply_open(&st, &opts, err, sizeof(err));

	if (!rc)
		st->opts.dir = "test store";	/* test_path() reuses its buffer */
	return rc;
}

/* Execute one batch with the operations @ops, each from a different client. */
static int batch(bool tentative, const char *const *ops, u32 count)
{
	struct pbft_log_head head = { .seq = st->head.seq + 1, .time = 77 };
	struct pbft_store_req reqs[8];
	u32 i;

	for (i = 0; i < count; i++)
		reqs[i] = (struct pbft_store_req){ 100 + i, head.seq, 1, ops[i], strlen(ops[i]) };
	res.count = 0;
	res.bytes.len = 0;
	return (tentative ? pbft_apply_tentative : pbft_apply_batch)(st, &head, reqs, count,
								     &res);
}

static bool result_is(u32 i, u8 status, const char *want)
{
	const struct pbft_store_result *r = &res.r[i];

	if (i < res.count && r->status == status && r->len == strlen(want) &&
	    !memcmp(res.bytes.data + r->off, want, r->len))
		return true;
	if (i < res.count)
		diag("status %u, \"%.*s\"", r->status, min((int)r->len, 100), res.bytes.data + r->off);
	return false;
}

static bool run(const char *op, u8 status, const char *want)
{
	const int rc = batch(false, &op, 1);

	if (rc)
		diag("%s", st->err);
	return !rc && result_is(0, status, want);
}

static void test_state(void)
{
	const char *const ops[] = { "put a 1;get a", "get a;put a 2;put b 3;refuse", "get a;get b", "who" };

	ok(!batch(false, ops, 4) && result_is(0, 0, "+1") && result_is(1, 3, "+1") &&
	   result_is(2, 0, "+1-") && result_is(3, 0, "103@77"),
	   "operations of a batch see each other's writes, but not those of a refused one");
	ok(run("put ab 2;put b 3;del a;get a", 0, "-") && run("del none", 0, ""), "a key is deleted");
	ok(batch(false, (const char *[]){ "next a" }, 1) == 0 && res.r[0].len == 8 &&
	   !memcmp(res.bytes.data, "+\2\0\0\0ab2", 2), "a service can ask for the next key");
	ok(run("next a ab;next c;next b b", 0, "---"),
	   "a service gets no next key beyond the last key or the given bound");
}

/*
 * Each operation writes a key and then exceeds a limit. It must be refused, and its write undone.
 */
static void test_limits(void)
{
	static const struct {
		const char *op, *why;
	} tries[] = {
		{ "put x 1;put " LONG_KEY LONG_KEY LONG_KEY LONG_KEY "0 1", "a key has 1 to 256 bytes" },
		{ "put x 1;get", "a key has 1 to 256 bytes" },
		{ "put x 1;next " LONG_KEY LONG_KEY LONG_KEY LONG_KEY "0", "a key has 1 to 256 bytes" },
		{ "put x 1;del", "a key has 1 to 256 bytes" },
		{ "put x 1;large y 60417", "a value has at most 60416 bytes" },
		{ "put x 1;large y 5000000", "a value has at most 60416 bytes" },
		{ "put x 1;long 61441", "a result has at most 61440 bytes" },
		{ "put x 1;long 5000000", "a result has at most 61440 bytes" },
		{ "put x 1;many 18 60000", "an operation writes at most 1 MiB" },
		{ "del b;put x 1;many 70000 1", "an operation writes at most 1 MiB" },
	};
	const u64 used = st->used;
	u32 i;

	for (i = 0; i < ARRAY_SIZE(tries); i++)
		ok(run(tries[i].op, 3, tries[i].why) && st->used == used && run("get x;get b;get many0", 0, "-+3-"),
		   "an operation over a limit is refused and undone: %s", tries[i].why);
	ok(run("put " LONG_KEY LONG_KEY LONG_KEY LONG_KEY " 1;large y 60416;del y", 0, "") &&
	   !batch(false, (const char *[]){ "long 61440" }, 1) && res.r[0].len == 61440,
	   "a key, a value and a result of the maximum size are accepted");
	st->limit = st->used;
	ok(run("del b;put b 12;put other 1", 3, "there is no room") && run("get b", 0, "+3") &&
	   run("put b 4;put b 3", 0, ""),
	   "a full store refuses and undoes an operation that grows it, but allows others");
	st->limit = 1u << 22;
	ok(!pbft_store_commit(st) && !pbft_store_verify(st), "the database verifies: %s", st->err);
}

static void test_tentative(void)
{
	const char *const ops[] = { "put t 1;put b 5", "put t 2;refuse", "get t" };
	struct pbft_digest before, after, kept;

	ok(!pbft_store_checkpoint(st, &before) && !batch(true, ops, 3) && result_is(2, 0, "+1") &&
	   !pbft_tentative_rollback(st) && !pbft_store_root(st, &after) && pbft_digest_eq(&before, &after),
	   "a tentative batch with a refused operation is rolled back");
	ok(!batch(true, ops, 3) && !pbft_tentative_suspend(st) && !pbft_tentative_confirm(st) &&
	   !pbft_store_root(st, &after) && !pbft_tentative_rollback(st),
	   "a tentative batch with a refused operation is suspended and confirmed");
	ok(!pbft_store_checkpoint(st, &kept) && pbft_digest_eq(&after, &kept) && !pbft_store_verify(st),
	   "the checkpoint after the confirmed batch has the expected digest");
}

static void test_whose(void)
{
	pbft_store_close(st);
	ok(open_as(NULL, "odd") == -EINVAL && strstr(err, "belongs to the service odd, not to kv"),
	   "the key-value store refuses another service's database: %s", err);
	ok(strstr(err, "only when pbftctl doctor shows that the cluster works without"),
	   "the advice to move it away has a condition");
	ok(!open_as(service, "odd") && run("get b", 0, "+5"), "a service reopens its own database");
	pbft_store_close(st);
	ok(!open_as(NULL, "kv"), "the key-value store creates a database");
	pbft_store_close(st);
	ok(open_as(service, "kv") == -EINVAL && strstr(err, "belongs to the service kv, not to odd"),
	   "another service refuses the key-value store's database: %s", err);
	pbft_service_exec_stop(service);
}

static void test_hello(void)
{
	static const struct {
		const char *args, *why;
	} tries[] = {
		{ "odd 2", "speaks version 2 of the protocol, this program version 1" },
		{ "kv 1", "has an invalid or reserved name" },
		{ "Odd 1", "has an invalid or reserved name" },
		{ "sixteen-letters- 1", "has an invalid or reserved name" },
		{ "odd", "has ended with status 1" }, { "mute", "has not answered for 1 s" },
	};
	const struct pbft_run_opts none = { .service = "exec: ", .timeout = 1000, .memory = 1u << 30 };
	const struct pbft_run_opts folder = { .service = "exec:/", .timeout = 1000, .memory = 1u << 30 };
	u32 i;

	for (i = 0; i < ARRAY_SIZE(tries); i++)
		ok(start(tries[i].args, i == 5 ? 1000 : LONG) && strstr(err, tries[i].why),
		   "a service with a failed handshake is not started: %s", err);
	ok(pbft_service_exec(&service, &none, err, sizeof(err)) == -EINVAL &&
	   pbft_service_exec(&service, &folder, err, sizeof(err)) == -EACCES,
	   "an empty command or a directory is not started as a service: %s", err);
}

/*
 * The service fails at the second operation of a batch. The batch must fail with an error that
 * names that operation.
 */
static void test_failures(void)
{
	static const struct {
		const char *op, *why;
	} tries[] = {
		{ "exit", "has ended with status 3" },
		{ "abort", "was ended by a signal: Aborted" },
		{ "eat", "has ended with status 1" },
		{ "hang", "has not answered for" },
		{ "ask", "has not answered for" },
		{ "close", "has closed its standard input or output" },
		{ "print", "has written data that is not a frame" },
		{ "7a", "malformed frame of kind 0x7a" },
		{ "3d", "malformed frame of kind 0x3d" },
		{ "3d02", "malformed frame of kind 0x3d" },
		{ "70050000006b6579", "malformed frame of kind 0x70" },
		{ "6effffffff", "malformed frame of kind 0x6e" },
	};
	u64 timeout;
	u32 i;

	for (i = 0; i < ARRAY_SIZE(tries); i++) {
		const char *const ops[] = { "put f 1", tries[i].op, "put g 1" };
		char where[80];

		/*
		 * If the service is meant to time out, use a short timeout, and double it until
		 * Python manages to start.
		 */
		timeout = strstr(tries[i].why, "not answered") ? 1000 : LONG;
		while (start("odd 1", timeout) == -ETIMEDOUT)
			timeout *= 2;
		if (open_as(service, "odd")) {
			ok(false, "%s", err);
			return;
		}
		snprintf(where, sizeof(where), "answered operation 2 of batch %llu, client 101, \"%s\"",
			 (unsigned long long)st->head.seq + 1, tries[i].op);
		ok(batch(false, ops, 3) < 0 && strstr(st->err, tries[i].why) && strstr(st->err, where),
		   "%s", st->err);
		pbft_store_close(st);
		pbft_service_exec_stop(service);
	}
	ok(!start("odd 1", LONG) && !open_as(service, "odd") && run("get f", 0, "-"),
	   "a batch in which the service failed leaves no write behind");
	pbft_store_close(st);
	pbft_service_exec_stop(service);
}

/*
 * The third of four operations crashes the service, before the service's answer to the first has
 * arrived. The error must name the third operation and the --skip option for it. Once skipped, the
 * operation must stay skipped when the batch executes again.
 */
static void test_skip(void)
{
	const char *const ops[] = { "late;put s 1", "put s 2;refuse", "abort", "put s 3" };
	struct pbft_digest root, again;
	char option[300];
	u64 seq;

	if (start("odd 1", LONG) || open_as(service, "odd")) {
		ok(false, "%s", err);
		return;
	}
	seq = st->head.seq + 1;
	snprintf(option, sizeof(option), "operation 3 of batch %llu, client 102, \"abort\"; if it lacks memory, raise --service-memory from 1024 MB, or give its runtime a lower limit, such as -Xmx; if all replicas exit with this error, start each with --skip %llu.3",
		 (unsigned long long)seq, (unsigned long long)seq);
	ok(batch(false, ops, 4) && strstr(st->err, option), "%s", st->err);
	pbft_store_close(st);
	pbft_service_exec_stop(service);

	if (start("odd 1", LONG) || open_as(service, "odd")) {
		ok(false, "%s", err);
		return;
	}
	ok(!pbft_apply_skip(st, seq, 3) && !pbft_apply_skip(st, seq, 3) && !batch(true, ops, 4) &&
	   result_is(0, 0, "") && result_is(1, 3, "") && result_is(2, 3, "the operation was skipped") &&
	   result_is(3, 0, "") && !pbft_tentative_confirm(st) && !pbft_store_root(st, &root),
	   "a skipped operation is refused, and the rest of its batch executes");
	pbft_store_close(st);		/* loses the batch, which was not committed */
	if (open_as(service, "odd")) {
		ok(false, "%s", err);
		return;
	}
	ok(st->head.seq == seq - 1 && !batch(true, ops, 4) && !pbft_tentative_rollback(st) &&
	   !batch(false, ops, 4) && result_is(2, 3, "the operation was skipped") &&
	   !pbft_store_root(st, &again) && pbft_digest_eq(&root, &again),
	   "a skip persists without the option, after a crash and after an undo: %s", st->err);
	ok(run("abort;put s 4", 3, "") == false && strstr(st->err, "operation 1 of batch"),
	   "a skip does not apply to the next batch");
	pbft_store_close(st);
	pbft_service_exec_stop(service);
}

int main(void)
{
	signal(SIGPIPE, SIG_IGN);
	test_begin();
	if (start("odd 1", LONG) || open_as(service, "odd")) {
		printf("Bail out! %s\n", err);
		return 1;
	}
	test_state();
	test_limits();
	test_tentative();
	test_whose();
	test_hello();
	test_failures();
	test_skip();
	pbft_store_results_free(&res);
	return done_testing();
}
