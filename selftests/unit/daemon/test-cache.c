// SPDX-License-Identifier: GPL-2.0
/*
 * The module's READ cache, alone and behind pbftd's application. Each cached answer must equal
 * the store's answer in the state that it refers to.
 */
#include <time.h>

#include "../../redis/execute.h"
#include "pbftd/app/app.h"
#include "apply/recent.h"
#include "core/base/packed.h"
#include "lib/ops/mvcc.h"
#include "../tap.h"

static const u8 secret[PBFT_SIPHASH_KEY_LEN] = "a secret";
static struct pbft_cache *cache;

static void new_cache(void)
{
	pbft_cache_free(cache);
	cache = pbft_cache_new(secret);
}

/* ---- the cache alone --------------------------------------------------------------- */

static const struct pbft_tags nothing;

static void keep(u32 client, u32 op, u64 seq, u16 tag, u32 len)
{
	static const u8 zero[PBFT_CACHE_ENTRY_MAX];
	const struct pbft_result res = { .data = zero, .len = len };

	pbft_cache_insert(cache, &(struct pbft_read){ .client = client, .op = &op, .op_len = sizeof(op) },
			  &(struct pbft_read_answer){ .seq = seq, .res = &res },
			  &(struct pbft_tags){ &tag, 1 });
}

static bool has(u32 client, u32 op)
{
	const struct pbft_read read = { .client = client, .op = &op, .op_len = sizeof(op) };

	return pbft_cache_find(cache, &read, &(struct pbft_read_answer){ 0 });
}

static void test_rules(void)
{
	const u32 op = 1;

	new_cache();
	keep(100, 1, 0, 7, 10);
	keep(100, 2, 0, U16_MAX, 10);
	ok(has(100, 1) && has(100, 2) && !has(100, 3),
	   "the cache finds inserted results and nothing else");
	ok(!pbft_cache_find(cache, &(struct pbft_read){ .client = 100, .owed = true, .op = &op, .op_len = 4 },
			    &(struct pbft_read_answer){ 0 }),
	   "the cache does not answer the lookup of a stored reply");
	ok(!has(101, 1) && !has(0, 1), "the cache does not answer a client's first read");
	keep(101, 3, 0, 8, 10);
	ok(has(101, 1), "after its first read, a client gets results cached for other clients");
	pbft_cache_advance(cache, 1, &(struct pbft_tags){ &(u16){ U16_MAX }, 1 });
	ok(has(100, 1) && !has(100, 2), "a batch invalidates only the results with its tags");
	keep(100, 4, 0, 9, 10);
	keep(100, 5, 2, 9, 10);
	ok(!has(100, 4) && !has(100, 5),
	   "an answer from a state other than the cache's is not inserted");
	pbft_cache_advance(cache, 1, &nothing);
	keep(100, 6, 1, 9, 10);
	ok(!has(100, 1), "a batch that is answered a second time invalidates all results");
	ok(has(100, 6) && !has(101, 6),
	   "after a full invalidation, each client's first read goes to the daemon again");
	pbft_cache_advance(cache, 2, NULL);
	keep(100, 7, 2, 9, 10);
	ok(!has(100, 6), "a batch without a list of tags invalidates all results");
	pbft_cache_invalidate(cache);
	keep(100, 8, 2, 9, 10);
	ok(!has(100, 7) && has(100, 8),
	   "a recovery invalidates all results, and the cache then fills again");
}

/* Answer op 1 and offer op 2 at batch 1, let @between happen, and count those that get cached. */
static int cached_after(void (*between)(void))
{
	const struct {
		struct pbft_nl_entry head;
		u32 op;
	} offered = { { .client = 100, .op_len = sizeof(u32), .topic = { 7 }, .topics = 1 }, 2 };
	struct pbft_cache_deferred d = {
		.read = { .client = 100, .op = &(u32){ 1 }, .op_len = sizeof(u32) },
		.ans = { .seq = 1, .res = &(struct pbft_result){ .data = (const u8 *)"" } },
		.tags = { &(u16){ 7 }, 1 },
		.entries = { (const u8 *)&offered, sizeof(offered.head) + sizeof(u32) },
	};

	new_cache();
	pbft_cache_advance(cache, 1, &nothing);
	pbft_cache_defer(cache, &d);
	between();
	pbft_cache_complete(cache, &d);
	return d.pending ? -1 : has(100, 1) + has(100, 2);
}

static void another_read(void)
{
	keep(101, 4, 1, 7, 10);
}

static void recovery(void)
{
	pbft_cache_invalidate(cache);
}

static void same_batch_again(void)
{
	pbft_cache_advance(cache, 1, &nothing);
}

static void next_batch(void)
{
	pbft_cache_advance(cache, 2, &(struct pbft_tags){ &(u16){ 7 }, 1 });
}

static void test_deferred(void)
{
	struct pbft_cache_deferred d = { .tags = { &(u16){ 7 }, 1 } };

	ok(cached_after(another_read) == 2, "an answer and its entries are cached after the reply");
	ok(!cached_after(recovery), "they are not if a recovery comes between reply and caching");
	ok(!cached_after(same_batch_again), "nor if their batch is undone and replaced");
	ok(!cached_after(next_batch), "nor if the next batch changes their key");
	pbft_cache_defer(NULL, &d);
	ok(!d.pending, "without a cache, nothing is left to do after the reply");
	pbft_cache_complete(NULL, &d);
}

static void test_room(void)
{
	const u32 most = PBFT_CACHE_ENTRY_MAX - sizeof(u32), count = 2 * PBFT_CACHE_BYTES / most;
	u32 kept = 0;

	new_cache();
	keep(100, 0, 0, 0, most + 1);
	ok(!has(100, 0), "a long result is not kept");
	for (u32 op = 0; op < count; op++) {
		keep(100, op, 0, 0, most);
		has(100, 0);
	}
	ok(has(100, 0) && !has(100, 1) && has(100, count - 1),
	   "the least recently used entry is evicted");
	for (u32 op = 0; op < count; op++)
		kept += has(100, op);
	ok(kept * most <= PBFT_CACHE_BYTES && kept * most > PBFT_CACHE_BYTES / 10 * 9,
	   "the cache stays within its size limit");
}

static void offer(u32 client, u32 op, u64 seq, u32 len, u32 cut)
{
	static u8 bytes[sizeof(struct pbft_nl_entry) + 2 * PBFT_CACHE_ENTRY_MAX];
	const struct pbft_nl_entry e = {
		.client = client, .op_len = sizeof(op), .result_len = len, .topic = { 5 },
		.topics = 1,
	};

	memcpy(bytes, &e, sizeof(e));
	memcpy(bytes + sizeof(e), &op, sizeof(op));
	pbft_cache_fill(cache, seq, &(struct pbft_entries){ bytes, sizeof(e) + 4 + len - cut });
}

/* Pack the operations of @count reads into one READ, which is valid until the next call. */
static struct pbft_read packed(u32 client, const struct pbft_read *reads, u32 count)
{
	static u8 bytes[PBFT_OP_MAX];
	struct pbft_packed *p = (void *)bytes;
	u8 *at = p->ops;

	memcpy(p->magic, PBFT_PACKED_MAGIC, sizeof(p->magic));
	p->count = count;
	for (u32 i = 0; i < count; i++) {
		at = mempcpy(at, &(__le16){ cpu_to_le16(reads[i].op_len) }, sizeof(__le16));
		at = mempcpy(at, reads[i].op, reads[i].op_len);
	}
	return (struct pbft_read){ .client = client, .op = bytes, .op_len = at - bytes };
}

static bool has_both(u32 client, u32 a, u32 b)
{
	const struct pbft_read both[] = { { .op = &a, .op_len = 4 }, { .op = &b, .op_len = 4 } };
	const struct pbft_read read = packed(client, both, 2);

	return pbft_cache_find(cache, &read, &(struct pbft_read_answer){ 0 });
}

static void test_entries(void)
{
	new_cache();
	keep(100, 1, 0, 7, 10);
	keep(100, 2, 0, 7, 10);
	ok(!has_both(100, 1, 2), "READs are not unpacked for a daemon that sends no entries");
	offer(101, 3, 0, 10, 0);
	ok(has(101, 3) && has(100, 3),
	   "an entry from the daemon is found, also by the client that it names");
	ok(has_both(101, 1, 3) && !has_both(101, 1, 4),
	   "a packed READ is a hit only if all its parts are cached");
	offer(101, 4, 1, 10, 0);
	offer(101, 5, 0, 10, 1);
	offer(101, 6, 0, PBFT_CACHE_ENTRY_MAX, 0);
	ok(!has(101, 4) && !has(101, 5) && !has(101, 6),
	   "an entry of another state, a truncated one and a long one are ignored");
	pbft_cache_advance(cache, 1, &(struct pbft_tags){ &(u16){ 5 }, 1 });
	ok(!has(101, 3) && !has_both(101, 1, 3) && has_both(101, 1, 2),
	   "a batch invalidates an entry from the daemon by its tag");
	for (u32 op = 10; op < 10 + 2 * PBFT_CACHE_BYTES / 2048; op++)
		offer(101, op, 1, 1900, 0);
	ok(has(100, 1) && !has(100, 10), "a stream of entries evicts no result that was read");
}

/* Offer an entry whose operation is @op, or none if that is 0, and whose result is @text. */
static void offer_text(u64 seq, u32 op, const char *text, u8 flags, u16 second_at)
{
	const struct pbft_nl_entry e = {
		.since = seq, .client = 100, .op_len = op ? sizeof(op) : 0, .result_len = strlen(text),
		.topic = { op }, .topics = 1, .status = flags, .stamp_at = { 1, second_at },
	};
	u8 bytes[128], *end = mempcpy(bytes, &e, sizeof(e));

	end = mempcpy(mempcpy(end, &op, e.op_len), text, e.result_len);
	pbft_cache_fill(cache, seq, &(struct pbft_entries){ bytes, end - bytes });
}

static bool answers(u32 op, const char *text, u64 since)
{
	const struct pbft_read read = { .client = 100, .op = &op, .op_len = sizeof(op) };
	struct pbft_read_answer ans;
	struct pbft_digest d;

	pbft_result_digest(&d, PBFT_ST_OK, text, strlen(text));
	return pbft_cache_find(cache, &read, &ans) && ans.since == since &&
	       !memcmp(ans.res->data, text, ans.res->len) && pbft_digest_eq(&d, ans.digest);
}

static void test_stamp(void)
{
	new_cache();
	keep(100, 1, 0, 0, 10);
	offer_text(0, 1, "<aaaaaaaa-bbbbbbbb", PBFT_ENTRY_STAMPED, 10);
	offer_text(0, 2, "<aaaaaaaa-bbbbbbbb", PBFT_ENTRY_STAMPED, 11);
	offer_text(0, 0, "too short", PBFT_ENTRY_STAMP, 0);
	ok(!has(100, 1), "a stamped result replaces a plain one, and is not used without a stamp");
	offer_text(0, 0, "aaaaaaaabbbbbbbb", PBFT_ENTRY_STAMP, 0);
	ok(answers(1, "<aaaaaaaa-bbbbbbbb", 0), "it is used with one");
	ok(!has(100, 2), "a result that is too short for the stamp is ignored");
	pbft_cache_advance(cache, 1, &(struct pbft_tags){ &(u16){ 0 }, 1 });
	ok(!has(100, 1), "a batch invalidates the stamp by its tag");
	offer_text(1, 0, "ccccccccdddddddd", PBFT_ENTRY_STAMP, 0);
	ok(answers(1, "<cccccccc-dddddddd", 1), "a new stamp changes the result, its digest and its age");
	pbft_cache_advance(cache, 2, &(struct pbft_tags){ &(u16){ 1 }, 1 });
	ok(!has(100, 1), "a batch invalidates a stamped result by its own tag");
}

/* ---- the cache, filled and invalidated by pbftd's application ---------------------- */

#define KEYS		12
/* One get for each key, two reads of all keys, and for mvcc a RANGE of each key. */
#define N_READS		(2 * KEYS + 2)
/* Maximum number of batches that are executed but not yet reported to the cache. */
#define AHEAD		4

#define PACKED_KEYS	3		/* number of gets in a packed READ */

struct expected {
	struct pbft_digest packed[KEYS];
	u64 packed_since[KEYS];
	struct pbft_digest result[N_READS];
	u64 since[N_READS];
};

static struct pbft_app *app;
static struct pbft_store *st;
/*
 * The correct answers after each batch that is not yet reported to the cache (@due), and after the
 * last reported batch (@last).
 */
static struct expected due[AHEAD], last;
static u32 executed, answered, hits, packed_hits, false_hits;

static bool is_mvcc(void)
{
	return !strcmp(pbft_store_service_name(st), "mvcc");
}

/* Encode a RANGE of @key. One in four is of all keys from there on, and one of the first revision. */
static int encode_range(u8 *out, char key)
{
	struct pbft_kv_writer w = { out, PBFT_OP_MAX, 0 };

	mvcc_put_bytes(&w, (u8 []){ MVCC_MAGIC, MVCC_OP_REQUESTS, PBFT_MVCC_RANGE, 0 }, 4);
	mvcc_put_range(&w, (struct pbft_slice){ &key, 1 }, (struct pbft_slice){ "z", key % 4 == 1 });
	mvcc_put(&w, key % 4 == 2, 8);
	mvcc_put(&w, 0, 4);
	return w.len;
}

static struct pbft_read make_read(u32 i)
{
	static struct test_op op;
	const char key = 'a' + i % (KEYS + 2);

	if (i >= KEYS + 2 && is_mvcc()) {
		op.len = encode_range(op.b, key);
	} else if (i < KEYS || i >= KEYS + 2) {
		op.len = pbft_kv_get(op.b, PBFT_OP_MAX, &key, 1);
	} else if (i == KEYS || pbft_store_is_kv(st) || is_mvcc()) {
		op.len = pbft_kv_list(op.b, PBFT_OP_MAX, "", 0, NULL, 0, KEYS);
	} else {
		test_op_begin(&op, 0, NULL, 0);
		test_op_add(&op, "mget a b c d e f g h i j k l");
	}
	return (struct pbft_read){ .client = 100 + lrand48() % 3, .op = op.b, .op_len = op.len };
}

/*
 * Return a packed READ that gets PACKED_KEYS consecutive keys, starting with key number @first. For
 * mvcc, every other one has RANGEs.
 */
static struct pbft_read make_packed_read(u32 first)
{
	struct pbft_read reads[PACKED_KEYS];
	u8 ops[PACKED_KEYS][32];

	for (u32 i = 0; i < PACKED_KEYS; i++) {
		const char key = 'a' + (first + i) % KEYS;

		reads[i].op = ops[i];
		reads[i].op_len = is_mvcc() && first % 2 ? encode_range(ops[i], key) :
				  pbft_kv_get(ops[i], sizeof(ops[i]), &key, 1);
	}
	return packed(100 + lrand48() % 3, reads, PACKED_KEYS);
}

static void read_store(struct pbft_read read, struct pbft_digest *digest, u64 *since)
{
	struct pbft_result res;

	if (pbft_apply_read(st, &read, &res, since) != 1)
		abort();
	pbft_result_digest(digest, res.status, res.data, res.len);
}

/* The store takes the revision from the stamp too, so check that against its answer without one. */
static void check_stamp(void)
{
	struct pbft_digest digest[2];
	u64 since[2];

	read_store(make_read(KEYS + 4), &digest[0], &since[0]);
	st->apply->recent->has_stamp = false;
	read_store(make_read(KEYS + 4), &digest[1], &since[1]);
	false_hits += !pbft_digest_eq(&digest[0], &digest[1]) || since[0] != since[1];
}

static void compute_expected(struct expected *t)
{
	if (is_mvcc())
		check_stamp();
	for (u32 i = 0; i < KEYS; i++)
		read_store(make_packed_read(i), &t->packed[i], &t->packed_since[i]);
	for (u32 i = 0; i < N_READS; i++)
		read_store(make_read(i), &t->result[i], &t->since[i]);
}

static void ask_cache(void)
{
	for (u32 i = 0; i < KEYS; i++) {
		const struct pbft_read read = make_packed_read(i);
		struct pbft_read_answer ans;
		struct pbft_digest d;

		if (!pbft_cache_find(cache, &read, &ans))
			continue;
		pbft_result_digest(&d, ans.res->status, ans.res->data, ans.res->len);
		packed_hits++;
		false_hits += !pbft_digest_eq(&d, &last.packed[i]) ||
			      ans.since != last.packed_since[i];
	}
	for (u32 i = 0; i < N_READS; i++) {
		const struct pbft_read read = make_read(i);
		struct pbft_read_answer ans;
		struct pbft_digest d;

		if (!pbft_cache_find(cache, &read, &ans))
			continue;
		pbft_result_digest(&d, ans.res->status, ans.res->data, ans.res->len);
		hits++;
		false_hits += !pbft_digest_eq(&d, &last.result[i]) || !pbft_digest_eq(&d,
										      ans.digest) ||
			      ans.since != last.since[i];
	}
}

/*
 * These three callbacks update the cache as the module does when a daemon binds or answers
 * (kmod/daemon/answer.c).
 */
static int on_bind(struct pbft_backend *b, const struct pbft_log_head *head)
{
	b->caches = true;
	b->takes_entries = true;
	answered = executed;
	compute_expected(&last);
	pbft_cache_advance(cache, head->seq, NULL);
	return 0;
}

static int on_executed(struct pbft_backend *b, u64 seq, const struct pbft_result *results, u32 count)
{
	pbft_cache_advance(cache, seq, b->hints.tags);
	pbft_cache_fill(cache, seq, &b->hints.entries);
	last = due[answered++ % AHEAD];
	ask_cache();
	return 0;
}

static int on_read(struct pbft_backend *b, const struct pbft_read *read, const struct pbft_read_answer *ans)
{
	if (b->hints.tags)
		pbft_cache_insert(cache, read, ans, b->hints.tags);
	pbft_cache_fill(cache, ans->seq, &b->hints.entries);
	ask_cache();
	return 0;
}

static u32 mtu(struct pbft_backend *b)
{
	return 1400;
}

static void encode_put(struct pbft_kv_writer *w, char key, u64 lease)
{
	mvcc_put(w, PBFT_MVCC_PUT, 2);
	mvcc_put_string(w, (struct pbft_slice){ &key, 1 });
	mvcc_put_string(w, (struct pbft_slice){ "xyz", lrand48() % 4 });
	mvcc_put(w, lease, 8);
}

/* Encode a transaction that puts @key and another key. An unknown @lease rolls the first back. */
static int encode_txn(u8 *out, char key, u64 lease)
{
	struct pbft_kv_writer w = { out, PBFT_OP_MAX, 0 };

	mvcc_put_bytes(&w, (u8 []){ MVCC_MAGIC, MVCC_OP_REQUESTS, PBFT_MVCC_TXN, 0, 0, 2 }, 6);
	encode_put(&w, key, 0);
	encode_put(&w, 'A', lease);
	mvcc_put(&w, 0, 1);
	return w.len;
}

static void batch(bool tentative, u32 count)
{
	const struct pbft_log_head head = { .seq = st->head.seq + 1, .time = st->head.seq + 1 };
	static struct test_batch b;

	for (u32 i = 0; i < count; i++) {
		const char key = 'a' + lrand48() % KEYS, value = lrand48();
		const int len = is_mvcc() && lrand48() % 2 ? encode_txn(b.ops[i], key, value & 1) :
				lrand48() % 4 || count == PBFT_BATCH_MAX ?
				pbft_kv_put(b.ops[i], sizeof(b.ops[i]), &key, 1, &value, 1) :
				pbft_kv_delete(b.ops[i], sizeof(b.ops[i]), &key, 1);

		b.reqs[i] = (struct pbft_store_req){ 100 + i, executed + 1, 1, b.ops[i], len };
	}
	if (executed - answered == AHEAD)
		pbft_app_flush(app);
	pbft_app_apply(app, &head, b.reqs, count, tentative);
	compute_expected(&due[executed++ % AHEAD]);
}

static void read_some(void)
{
	for (long n = lrand48() % 6; n; n--) {
		const struct pbft_read read = lrand48() % 4 ? make_read(lrand48() % N_READS) :
							      make_packed_read(lrand48() % KEYS);

		pbft_app_read(app, &read);
	}
}

static void step(struct pbft_backend *backend)
{
	const long choice = lrand48() % 100;

	if (choice < 1) {
		pbft_app_bind(app, backend);
	} else if (choice < 15) {
		batch(true, lrand48() % 3);
		read_some();
		if (choice < 5)
			pbft_app_undo(app, st->head.seq);
	} else if (choice < 60) {
		batch(false, lrand48() % 3);
	} else {
		read_some();
	}
}

/* Execute a batch of @count puts of distinct keys, which begin with @prefix. */
static void put_many(char prefix, u32 count)
{
	const struct pbft_log_head head = { .seq = st->head.seq + 1, .time = st->head.seq + 1 };
	static struct test_batch b;

	for (u32 i = 0; i < count; i++) {
		const char key[] = { prefix, i };

		b.reqs[i] = (struct pbft_store_req){
			500 + i, executed + 1, 1, b.ops[i],
			pbft_kv_put(b.ops[i], sizeof(b.ops[i]), key, sizeof(key), "v", 1),
		};
	}
	pbft_app_apply(app, &head, b.reqs, count, false);
	compute_expected(&due[executed++ % AHEAD]);
}

static void test_first_read(void)
{
	struct pbft_read read = { .client = 501 };
	struct pbft_read_answer ans;
	u8 op[16];

	/* Execute one batch first, because the first batch after an undo empties the cache. */
	batch(false, 0);
	pbft_app_flush(app);
	put_many('z', 2);
	pbft_app_flush(app);
	read.op = op;
	read.op_len = pbft_kv_get(op, sizeof(op), "z\1", 2);
	ok(pbft_cache_find(cache, &read, &ans) && ((const u8 *)ans.res->data)[ans.res->len - 1] == 'v',
	   "a new client's first read of the key that it has written is a hit");
}

static void test_range(void)
{
	struct pbft_read read;

	batch(false, 0);
	pbft_app_flush(app);
	read = make_read(KEYS + 4);
	pbft_app_read(app, &read);
	put_many('z', 2);
	pbft_app_flush(app);
	read.op = make_read(KEYS + 4).op;
	ok(pbft_cache_find(cache, &read, &(struct pbft_read_answer){ 0 }),
	   "a RANGE of one key is a hit after other keys were written");
}

/* Write @key, and return whether the first RANGE of it is a hit. */
static bool hits_after_write(char key)
{
	const struct pbft_log_head head = { .seq = st->head.seq + 1, .time = st->head.seq + 1 };
	u8 op[64];
	const struct pbft_store_req req = { 100, executed + 1, 1, op, encode_txn(op, key, 0) };
	struct pbft_read read = { .client = 100, .op = op };

	pbft_app_apply(app, &head, &req, 1, false);
	compute_expected(&due[executed++ % AHEAD]);
	pbft_app_flush(app);
	read.op_len = encode_range(op, key);
	return pbft_cache_find(cache, &read, &(struct pbft_read_answer){ 0 });
}

static void test_installed(void)
{
	const struct pbft_read read = make_read(0);
	struct pbft_result res;
	u64 before, after;

	memset(&res, 0xff, sizeof(res));
	pbft_apply_read(st, &read, &res, &before);
	ok(!res.cost && !res.rest.share && !res.rest.us,
	   "a read's result has no cost and no rest, for which the module would stop");
	st->installs++;
	pbft_apply_read(st, &read, &res, &after);
	ok(before < st->head.seq && after == st->head.seq && !pbft_recent_changes(st),
	   "a state that is installed at the same batch counts as a change of every key");
}

static void test_many_writes(void)
{
	/* Execute one batch first, because the first batch after an undo reports no tags. */
	batch(false, 0);
	read_some();
	pbft_app_flush(app);
	for (u32 i = 0; i < AHEAD; i++)
		batch(false, PBFT_BATCH_MAX);
	ok(pbft_recent_changes(st), "many writes of few keys name each tag once");
	pbft_app_flush(app);
	for (u32 i = 0; i < 2 * AHEAD; i++)
		put_many('m' + i, PBFT_BATCH_MAX);
	ok(!pbft_recent_changes(st),
	   "with more writes than the tag list holds, the store reports no tags");
}

static void test_service(const char *name)
{
	static const struct pbft_backend_ops ops = {
		.bind = on_bind, .executed = on_executed, .read_done = on_read, .peer_mtu = mtu,
	};
	struct pbft_backend backend = { .ops = &ops };

	new_cache();
	hits = 0;
	packed_hits = 0;
	false_hits = 0;
	st = test_store(name, 0);
	st->service = pbft_service_named(name);
	app = pbft_app_create(st, 0);
	pbft_app_bind(app, &backend);
	for (u32 i = 0; i < 5000; i++)
		step(&backend);
	ok(!pbft_app_error(app) && hits > 10000,
	   "%s: the cache has hits amid writes, undos and rebinds", name);
	ok(packed_hits > 1000, "%s: the cache has hits for packed READs", name);
	ok(!false_hits, "%s: every cached answer equals the store's answer", name);
	diag("%u answers, %u false", hits, false_hits);
	if (pbft_store_is_kv(st))
		test_first_read();
	if (is_mvcc()) {
		test_range();
		ok(hits_after_write('c'), "the first RANGE after a write of its key is a hit");
		ok(!hits_after_write('x'), "a key that was never read gets no entry");
		test_installed();
	} else {
		test_many_writes();
	}
	pbft_app_destroy(app);
	pbft_store_close(st);
}

int main(void)
{
	const long seed = getenv("SEED") ? atol(getenv("SEED")) : time(NULL);

	diag("SEED=%ld", seed);
	srand48(seed);
	test_begin();
	test_rules();
	test_deferred();
	test_room();
	test_entries();
	test_stamp();
	test_service("kv");
	test_service("mvcc");
	test_service("redis");
	pbft_cache_free(cache);
	return done_testing();
}
