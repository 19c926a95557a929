// SPDX-License-Identifier: GPL-2.0
/*
 * Fuzzes the operations of the service mvcc. An input is a batch of arbitrary operations, each of
 * which is first tried as a read. None may fail the store or overrun its result, a read must change
 * nothing and agree with the ordered operation, and the batch must roll back completely.
 */
#include "../lib/db.h"
#include "core/base/quorum.h"
#include "lib/config/cluster.h"
#include "pbftd/votes/ticker.h"
#include "pbftd/votes/vote.h"
#include "services/mvcc/mvcc.h"
#include "store/format.h"

#define OPS	12

static struct pbft_voters voters;
static struct pbft_store *st;
static struct fuzz_db db;
static struct pbft_digest root;

static void apply(u32 client, u64 t, const void *op, u32 len)
{
	fuzz_check(!db_apply(st, &(struct pbft_store_req){ client, 1, t, op, len }, 1), "%s", st->err);
}

/*
 * Create the initial state: a few keys with a history, a value that is stored in two pieces, and a
 * lease that is about to expire, so that fuzzed advances of the lease clock can end it. The keys from "z"
 * on fill three pages, so that a page can be split.
 */
static void fill(void)
{
	static u8 op[PBFT_OP_MAX], value[PBFT_KV_VALUE_MAX];
	const u8 grant[18] = { MVCC_MAGIC, PBFT_MVCC_GRANT, 1, [10] = 2 };
	u64 t = 0;

	for (u32 i = 0; i < 80; i++)
		apply(DB_CLIENT, ++t, op, i % 7 == 6 ? pbft_kv_delete(op, sizeof(op), &"abcde"[i % 5], 1) :
		      pbft_kv_put(op, sizeof(op), &"abcde"[i % 5], 1, value, i == 78 ? sizeof(value) : i));
	for (u32 i = 0; i < 400; i++)
		apply(DB_CLIENT, ++t, op, pbft_kv_put(op, sizeof(op), (u8[250]) { 'z', i >> 8, i }, 250, value,
						      MVCC_INLINE));
	apply(DB_CLIENT, ++t, grant, sizeof(grant));
	apply(DB_CLIENT, ++t, (u8[10]) { MVCC_MAGIC, PBFT_MVCC_COMPACT, 9 }, 10);
	for (u64 i = 1; i <= 2000 / PBFT_TICK_LEAD; i++)
		apply(pbft_limit_id(st->opts.epoch, 0), i,
		      &(struct pbft_voter_op){ PBFT_TICK_MAGIC, cpu_to_le64(U64_MAX) }, 16);
}

/* The leak detector does not see the pointers that an open store keeps in mapped memory. */
static void close_store(void)
{
	pbft_store_close(st);
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	struct pbft_store_opts opts;
	char err[PBFT_ERR_MAX];

	db_make_dir(&db);
	opts = db_options(&db, false, false);
	opts.service = &pbft_service_mvcc;
	opts.voters = pbft_voters_init(&voters, &(struct pbft_config){ .n = 1 });
	fuzz_check(!pbft_apply_open(&st, &opts, err, sizeof(err)), "%s", err);
	atexit(close_store);
	st->apply->execute_vote = pbft_vote_execute;
	fill();
	apply(DB_CLIENT + 2, 1, "", 1);
	fuzz_check(!pbft_store_root(st, &root), "%s", st->err);
	return 0;
}

/* Encode a PAGE with MVCC_SPLIT, from some key with "z" to the end. Return its length. */
static u32 split_page(struct fuzz_in *in, u8 *op)
{
	struct pbft_kv_writer w = { op, 64, 1 };

	mvcc_put(&w, MVCC_OP_PAGE, 1);
	mvcc_put_pos(&w, (struct mvcc_pos){ 2 * fuzz_u8(in), 0 });
	mvcc_put(&w, fuzz_u8(in) | MVCC_SPLIT, 1);
	mvcc_put(&w, 2 * fuzz_u8(in), 4);
	mvcc_put_string(&w, (struct pbft_slice){ (u8[]) { 'z', 0, fuzz_u8(in) }, 3 });
	mvcc_put_string(&w, (struct pbft_slice){ "", 1 });
	return w.len;
}

/* A poll waits, and only a read can be split. */
static bool differs_when_ordered(const u8 *op, u32 len)
{
	const u8 opcode = len > 1 ? op[1] & ~MVCC_SPARSE : 0;

	return opcode == MVCC_OP_EVENTS || (opcode == MVCC_OP_PAGE && len > 14 && op[14] & MVCC_SPLIT);
}

/*
 * Build a request from the input. Its operation is in a heap buffer of the exact size, so that the
 * sanitizer detects any overrun.
 */
static struct pbft_store_req take_request(struct fuzz_in *in, u64 *ticks, u64 *ops)
{
	const struct pbft_voter_op tick = { PBFT_TICK_MAGIC, cpu_to_le64(U64_MAX) };
	u8 op[2 + 255] = { MVCC_MAGIC };
	const u8 kind = fuzz_u8(in);
	u32 len;

	if (kind == 255)
		return (struct pbft_store_req){
			pbft_limit_id(st->opts.epoch, 0), 2, ++*ticks,
			memcpy(malloc(sizeof(tick)), &tick, sizeof(tick)), sizeof(tick),
		};
	if (kind == 254) {
		len = split_page(in, op);
		return (struct pbft_store_req){ DB_CLIENT + 1, 1, ++*ops, memcpy(malloc(len), op, len), len };
	}
	op[1] = kind % 64;
	len = kind >= 224 ? fuzz_bytes(in, op, fuzz_u8(in)) : 2 + fuzz_bytes(in, op + 2, fuzz_u8(in));
	return (struct pbft_store_req){ DB_CLIENT + 1, 1, ++*ops, memcpy(malloc(len), op, len), len };
}

static int try_read(const struct pbft_store_req *req, struct pbft_result *res)
{
	const struct pbft_read read = { req->client, false, 1, 1, req->op, req->op_len };
	const u64 used = st->used;
	u64 since;
	const int ret = pbft_apply_read(st, &read, res, &since);

	fuzz_check(ret >= 0, "%s", st->err);
	fuzz_check(st->used == used && (!ret || res->len <= PBFT_OP_MAX), "a read misbehaves");
	return ret;
}

int LLVMFuzzerTestOneInput(const u8 *data, size_t size)
{
	const struct pbft_log_head head = { .seq = st->head.seq + 1, .time = st->head.time + 1 };
	struct pbft_store_results res = { 0 };
	struct fuzz_in in = { data, size };
	const u32 count = 1 + fuzz_below(&in, OPS);
	struct pbft_store_req reqs[OPS];
	struct pbft_result read;
	struct pbft_digest after;
	u64 ticks = 0, ops = 0;
	bool answered, may_differ;

	for (u32 i = 0; i < count; i++)
		reqs[i] = take_request(&in, &ticks, &ops);
	answered = try_read(&reqs[0], &read);
	may_differ = differs_when_ordered(reqs[0].op, reqs[0].op_len);
	fuzz_check(!pbft_apply_tentative(st, &head, reqs, count, &res), "%s", st->err);
	fuzz_check(!answered || may_differ || (read.len == res.r[0].len &&
					       !memcmp(read.data, res.bytes.data, read.len)),
		   "a read differs from the ordered operation");
	for (u32 i = 0; i < count; i++) {
		fuzz_check(res.r[i].len <= PBFT_OP_MAX, "a result has %u bytes", res.r[i].len);
		try_read(&reqs[i], &read);
		free((void *)reqs[i].op);
	}
	fuzz_check(!pbft_tentative_rollback(st) && !pbft_store_root(st, &after), "%s", st->err);
	fuzz_check(pbft_digest_eq(&root, &after), "the batch has left a trace");
	pbft_store_results_free(&res);
	return 0;
}
