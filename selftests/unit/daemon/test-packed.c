// SPDX-License-Identifier: GPL-2.0
/*
 * Tests the execution of packed requests, each of which carries several operations of a client, and
 * the cluster version that enables them.
 */
#include "../kvstore.h"
#include "../tap.h"
#include "apply/cluster_version.h"
#include "apply/packed.h"
#include "core/base/quorum.h"

#define CLIENT	100
#define LARGE	40000

static const struct pbft_voters voters = { .n = 4, .total = 4, .quorum = 3, .faults = 1 };
static struct pbft_store *st;
static struct pbft_store_results res;

static union {
	struct pbft_packed head;
	u8 bytes[PBFT_OP_MAX];
} packed;
static u32 packed_len;

/* Execute a batch of one request, whose result is then in res. Return its status. */
static u8 request(u32 client, u64 session, const void *op, u32 len)
{
	const struct pbft_log_head head = { .seq = st->head.seq + 1 };
	const struct pbft_store_req req = { client, session, 1, op, len };

	res.count = 0;
	res.bytes.len = 0;
	if (pbft_apply_batch(st, &head, &req, 1, &res))
		abort();
	return res.r[0].status;
}

static u8 execute(u32 client, const void *op, u32 len)
{
	return request(client, st->head.seq + 1, op, len);
}

static bool may_pack(u32 client)
{
	return execute(client, PBFT_PACKING_QUERY, sizeof(PBFT_PACKING_QUERY) - 1) == PBFT_ST_OK &&
	       pbft_op_begins_with(res.bytes.data, res.bytes.len, PBFT_PACKED_MAGIC);
}

static void begin(u8 first)
{
	packed.head = (struct pbft_packed){ .magic = PBFT_PACKED_MAGIC, .first = first };
	packed_len = sizeof(packed.head);
}

static u8 *next_op(void)
{
	return packed.bytes + packed_len + sizeof(struct pbft_packed_op);
}

static void add(int len)
{
	((struct pbft_packed_op *)(packed.bytes + packed_len))->len = cpu_to_le16(len);
	packed_len += sizeof(struct pbft_packed_op) + len;
	packed.head.count++;
}

static bool has_key(const char *key)
{
	u8 op[32];

	execute(CLIENT + 1, op, pbft_kv_get(op, sizeof(op), key, strlen(key)));
	return res.bytes.data[0] == PBFT_KV_OK;
}

/* Return entry @n of a packed result. */
static const struct pbft_packed_result *entry(const void *result, u32 n)
{
	const struct pbft_packed_result *r = result;

	while (n--)
		r = (const void *)(r->result + le16_to_cpu(r->len));
	return r;
}

static bool is(const struct pbft_packed_result *r, u8 status, u8 count, u32 len)
{
	return r->status == status && r->count == count && le16_to_cpu(r->len) == len;
}

/*
 * Execute a READY operation, by which a machine reports that it can become a voter. It declares
 * support for cluster version @version, or no version if @version is negative. If the operation is
 * refused because of its version, return the required version; otherwise return 0.
 */
static u8 ready_needs(int version)
{
	struct pbft_members_op op = { .magic = PBFT_MEMBERS_MAGIC, .code = PBFT_MEMBERS_READY };
	const u32 len = sizeof(struct pbft_members_ready);

	op.body[len] = version;
	/* Use another service, because the key-value store would handle this operation itself. */
	st->service = pbft_service_named("redis");
	execute(CLIENT, &op, PBFT_MEMBERS_HEAD + len + (version >= 0));
	st->service = NULL;
	return res.bytes.len > PBFT_MEMBERS_HEAD ? res.bytes.data[PBFT_MEMBERS_HEAD] : 0;
}

static void enabling(void)
{
	ok(may_pack(CLIENT), "a new cluster allows packing");
	ok(ready_needs(-1) == PBFT_CLUSTER_VERSION_MAX &&
	   ready_needs(PBFT_CLUSTER_VERSION_MAX - 1) == PBFT_CLUSTER_VERSION_MAX &&
	   !ready_needs(PBFT_CLUSTER_VERSION_MAX),
	   "a machine without the cluster version cannot become a voter");
	ok(!may_pack(0x40000000) && !may_pack(0x3fffffff),
	   "packing is refused for client ids that cannot have deferred results");
}

static void results(void)
{
	const u64 session = st->head.seq + 1;

	begin(0);
	add(pbft_kv_cas(next_op(), 64, "a", 1, NULL, 0, false, "1", 1));
	add(pbft_kv_put(next_op(), 64, "b", 1, "22", 2));
	add(0);
	add(pbft_kv_get(next_op(), 64, "b", 1));
	for (u32 i = 0; i < 2; i++)
		ok(request(CLIENT, session, &packed, packed_len) == PBFT_ST_OK &&
		   is(entry(res.bytes.data, 0), PBFT_ST_OK, 2, 1) &&
		   is(entry(res.bytes.data, 1), PBFT_ST_APP_ERROR, 1, 1) &&
		   is(entry(res.bytes.data, 2), PBFT_ST_OK, 1, 7) && res.bytes.len == 21,
		   i ? "a repeated packed request is not executed again" :
		       "packed operations run past a refusal, and equal results share an entry");
}

static void deferred(void)
{
	struct pbft_deferred_op fetch = { PBFT_DEFERRED_MAGIC, 2 };
	struct pbft_digest named, real;

	begin(PBFT_CLIENT_WINDOW - 1);
	for (u32 i = 0; i < 4; i++)
		add(pbft_kv_echo(next_op(), 64, 0, i == 2 ? 0 : LARGE + i));
	execute(CLIENT, &packed, packed_len);
	ok(is(entry(res.bytes.data, 0), PBFT_ST_OK, 1, LARGE + 1) &&
	   is(entry(res.bytes.data, 1), PBFT_PACKED_DEFERRED, 1, PBFT_DIGEST_LEN) &&
	   is(entry(res.bytes.data, 2), PBFT_ST_OK, 1, 1) &&
	   is(entry(res.bytes.data, 3), PBFT_PACKED_DEFERRED, 1, PBFT_DIGEST_LEN),
	   "results that do not fit are deferred");
	memcpy(named.b, entry(res.bytes.data, 3)->result, sizeof(named.b));
	execute(CLIENT, &fetch, sizeof(fetch));
	pbft_result_digest(&real, res.r[0].status, res.bytes.data, res.bytes.len);
	ok(res.bytes.len == LARGE + 4 && pbft_digest_eq(&real, &named),
	   "a client fetches a deferred result by its index");
	ok(execute(CLIENT + 1, &fetch, sizeof(fetch)) == PBFT_ST_APP_ERROR,
	   "a client cannot fetch another client's deferred result");
	fetch.index += PBFT_CLIENT_WINDOW;
	ok(execute(CLIENT, &fetch, sizeof(fetch)) == PBFT_ST_APP_ERROR,
	   "a fetch of a deferred result with an out-of-range index is refused");
	ok(!pbft_store_commit(st) && !pbft_store_verify(st), "the database passes verification");
}

static void malformed(void)
{
	u32 refused = 0;

	begin(0);
	add(pbft_kv_put(next_op(), 64, "cut", 3, "", 0));
	add(pbft_kv_put(next_op(), 64, "cut", 3, "", 0));
	for (u32 len = 0; len <= packed_len + 3; len++)
		refused += len != packed_len && execute(CLIENT, &packed, len) == PBFT_ST_APP_ERROR;
	ok(refused == packed_len + 3 && !has_key("cut"),
	   "a packed request with a wrong length is refused as a whole");
	memcpy(next_op(), PBFT_PACKING_QUERY, 9);
	add(9);
	ok(execute(CLIENT, &packed, packed_len) == PBFT_ST_APP_ERROR && !has_key("cut"),
	   "a packed request that contains an operation for pbftd itself is refused");
	begin(0);
	for (u32 i = 0; i <= PBFT_PACKED_MAX; i++)
		add(pbft_kv_put(next_op(), 64, "cut", 3, "", 0));
	ok(execute(CLIENT, &packed, packed_len) == PBFT_ST_APP_ERROR,
	   "a packed request with too many operations is refused");
}

static void beyond_window(void)
{
	const struct pbft_log_head head = { .seq = st->head.seq + 1 };
	struct pbft_store_req reqs[3];

	begin(0);
	for (u32 i = 0; i < PBFT_CLIENT_WINDOW / 2; i++)
		add(pbft_kv_get(next_op(), 64, "a", 1));
	for (u32 i = 0; i < ARRAY_SIZE(reqs); i++)
		reqs[i] = (struct pbft_store_req){ CLIENT, head.seq, i + 1, &packed, packed_len };
	res.count = 0;
	ok(!pbft_apply_batch(st, &head, reqs, ARRAY_SIZE(reqs), &res) &&
	   res.r[1].status == PBFT_ST_OK && res.r[2].status == PBFT_ST_APP_ERROR,
	   "a client cannot pack more than its window into a batch");
}

static u64 moves;	/* of LMDB's cursors */

int __real_mdb_cursor_get(MDB_cursor *cur, MDB_val *key, MDB_val *val, MDB_cursor_op op);
int __wrap_mdb_cursor_get(MDB_cursor *cur, MDB_val *key, MDB_val *val, MDB_cursor_op op);

int __wrap_mdb_cursor_get(MDB_cursor *cur, MDB_val *key, MDB_val *val, MDB_cursor_op op)
{
	moves++;
	return __real_mdb_cursor_get(cur, key, val, op);
}

/*
 * Deleted keys stay in the write cache as tombstones until a commit, and a scan must skip their
 * records. If a READ carries several scans, the later ones must not skip them again one by one.
 */
static void scans_after_deletions(void)
{
	struct pbft_read read = { .client = CLIENT, .op = packed.bytes };
	struct pbft_result r;
	u64 since;

	for (u32 i = 0; i < 2 * 4096; i++) {
		const u32 key = i % 4096 << 8 | 'k';

		if (i % 64 == 0)
			begin(0);
		add(i < 4096 ? pbft_kv_put(next_op(), 64, &key, sizeof(key), "", 0) :
			       pbft_kv_delete(next_op(), 64, &key, sizeof(key)));
		if (i % 64 == 63)
			execute(CLIENT, &packed, packed_len);
		if (i == 4095 && pbft_store_commit(st))
			printf("Bail out! %s\n", st->err);
	}
	begin(0);
	add(pbft_kv_list(next_op(), 64, "k", 1, "", 0, 1));
	add(pbft_kv_list(next_op(), 64, "k", 1, "", 0, 1));
	read.op_len = packed_len;
	moves = 0;
	ok(pbft_apply_read(st, &read, &r, &since) == 1 && moves >= 4096 && moves < 4096 + 16 && !st->txn,
	   "the scans of a packed READ pass deleted keys once, and write nothing");
}

static void reads(void)
{
	struct pbft_read read = { .client = CLIENT, .op = packed.bytes };
	struct pbft_result r;
	u64 since, written;
	u8 op[32];

	begin(0);
	add(pbft_kv_get(next_op(), 64, "b", 1));
	add(pbft_kv_put(next_op(), 64, "by a read", 9, "", 0));
	add(pbft_kv_get(next_op(), 64, "a", 1));
	add(pbft_kv_echo(next_op(), 64, 0, LARGE));
	add(pbft_kv_echo(next_op(), 64, 0, LARGE));
	add(pbft_kv_get(next_op(), 64, "a", 1));
	read.op_len = packed_len;
	pbft_apply_read(st, &read, &r, &since);
	execute(CLIENT, op, pbft_kv_put(op, sizeof(op), "a", 1, "2", 1));
	written = st->head.seq;
	ok(!has_key("by a read") && pbft_apply_read(st, &read, &r, &since) == 1 &&
	   is(entry(r.data, 0), PBFT_ST_OK, 1, 7) && is(entry(r.data, 1), PBFT_PACKED_ALONE, 1, 0) &&
	   is(entry(r.data, 4), PBFT_PACKED_ALONE, 2, 0),
	   "a packed READ leaves out writes, and results that do not fit");
	ok(since == written,
	   "a packed READ's result is valid since the last write to any of its keys");
}

int main(void)
{
	test_begin();
	st = test_store("packed", 0);
	st->opts.voters = &voters;
	enabling();
	results();
	deferred();
	malformed();
	beyond_window();
	reads();
	scans_after_deletions();
	pbft_store_results_free(&res);
	pbft_store_close(st);
	return done_testing();
}
