// SPDX-License-Identifier: GPL-2.0
/*
 * The key log records which keys each commit has written, so that a lagging peer can fetch only
 * those (changes.h). It has no values, and is not part of the state. Peers verify what they get, so
 * a wrong log costs only time.
 *
 * A key is logged even if it ends up with its old value, because a peer that stopped between two
 * of our commits may have another one.
 */
#include <errno.h>
#include "changes.h"

/*
 * The log takes a sixteenth of the state's size, within these bounds. A larger state takes longer to
 * fetch, and the log must outlast that. But each request for changes scans the log.
 */
#define LOG_SHARE	16
#define LOG_MIN		(1ull << 20)
#define LOG_MAX		(256ull << 20)
#define CHUNK_MAX	4072		/* fills one LMDB page */
/* One request sorts at most this many keys, including repetitions. */
#define LISTED_MAX	(1u << 16)
#define RANGE		"keys"

/* The record RANGE of the table "meta". The log has all keys written after @floor, up to @head. */
struct range {
	__le64 floor, head;
	__le64 chunks;		/* how many have been written */
} __packed;

/*
 * A record of the table "keys". Its key is the last batch of the commit, and then the number of the
 * chunk, both as be64. The keys' bytes follow @key[], so that a scan reads few cache lines.
 */
struct chunk {
	__le16 count;
	struct logged {
		__le16 page, len;
	} __packed key[];
} __packed;

static void chunk_key(u8 key[16], u64 seq, u64 number)
{
	pbft_be64(key, seq);
	pbft_be64(key + 8, number);
}

static int load_range(struct pbft_store *st, MDB_txn *txn, struct range *r)
{
	MDB_val v;
	const int err = pbft_store_get(st, txn, st->meta, RANGE, strlen(RANGE), &v);

	if (err || v.mv_size != sizeof(*r))
		return err ?: -ENOENT;
	memcpy(r, v.mv_data, sizeof(*r));
	return 0;
}

/* ---- writing ------------------------------------------------------------------------ */

/* st->written has a struct logged for each key, and then the key. */
int pbft_key_log_add(struct pbft_store *st, u32 page, const MDB_val *key)
{
	const struct logged head = { cpu_to_le16(page), cpu_to_le16(key->mv_size) };

	if (buf_add(&st->written, &head, sizeof(head)) ||
	    buf_add(&st->written, key->mv_data, key->mv_size))
		return pbft_store_no_memory(st, "the key log");
	return 0;
}

static size_t noted_len(const u8 *noted)
{
	return sizeof(struct logged) + le16_to_cpu(((const struct logged *)noted)->len);
}

/* Write as many of the noted keys from offset *@at on as fit into a chunk, and advance *@at. */
static int write_chunk(struct pbft_store *st, struct range *r, size_t *at)
{
	const u8 *first = st->written.data + *at, *end = st->written.data + st->written.len, *p;
	u8 key[16], record[CHUNK_MAX], *bytes;
	struct chunk *c = (void *)record;
	u32 count = 0;

	for (p = first; p < end && sizeof(*c) + (p - first) + noted_len(p) <= CHUNK_MAX;
	     p += noted_len(p))
		memcpy(&c->key[count++], p, sizeof(c->key[0]));
	c->count = cpu_to_le16(count);
	*at += p - first;
	bytes = (u8 *)&c->key[count];
	for (; first < p; first += noted_len(first))
		bytes = mempcpy(bytes, first + sizeof(c->key[0]), noted_len(first) - sizeof(c->key[0]));
	chunk_key(key, st->head.seq, le64_to_cpu(r->chunks));
	r->chunks = cpu_to_le64(le64_to_cpu(r->chunks) + 1);
	return pbft_store_put(st, st->keys, key, sizeof(key), record, bytes - record);
}

static bool is_too_long(struct pbft_store *st)
{
	const u64 most = min_t(u64, max_t(u64, st->used / LOG_SHARE, LOG_MIN), LOG_MAX);
	MDB_stat s;

	return !mdb_stat(st->txn, st->keys, &s) &&
	       (u64)(s.ms_leaf_pages + s.ms_overflow_pages) * s.ms_psize > most;
}

static int trim(struct pbft_store *st, struct range *r)
{
	MDB_cursor *cur;
	MDB_val k, v;
	int rc = mdb_cursor_open(st->txn, st->keys, &cur);

	if (rc)
		return pbft_store_fail(st, "shorten the key log", rc);
	while (!rc && is_too_long(st) && !(rc = mdb_cursor_get(cur, &k, &v, MDB_FIRST))) {
		if (k.mv_size >= sizeof(u64))
			r->floor = cpu_to_le64(pbft_be64_get(k.mv_data));
		rc = mdb_cursor_del(cur, 0);
	}
	mdb_cursor_close(cur);
	return rc && rc != MDB_NOTFOUND ? pbft_store_fail(st, "shorten the key log", rc) : 0;
}

int pbft_key_log_save(struct pbft_store *st)
{
	struct range r;
	size_t at = 0;
	int err, rc;

	err = load_range(st, st->txn, &r);
	/* Begin anew after a gap, as when an earlier release has used the database. */
	if (err || le64_to_cpu(r.head) != st->committed || st->head.seq < st->committed) {
		r = (struct range){ .floor = cpu_to_le64(st->head.seq) };
		at = st->written.len;
		rc = mdb_drop(st->txn, st->keys, 0);
		err = rc ? pbft_store_fail(st, "empty the key log", rc) : 0;
	}
	while (!err && at < st->written.len)
		err = write_chunk(st, &r, &at);
	buf_reset(&st->written);
	r.head = cpu_to_le64(st->head.seq);
	return err ?: trim(st, &r) ?: pbft_store_put(st, st->meta, RANGE, strlen(RANGE), &r, sizeof(r));
}

int pbft_key_log_restart(struct pbft_store *st)
{
	return pbft_store_del(st, st->meta, RANGE, strlen(RANGE));
}

/* ---- serving ------------------------------------------------------------------------ */

/* Append to @list an MDB_val for each key of @page in the chunk @v, which may be damaged. */
static int list_chunk(const MDB_val *v, u32 page, struct buf *list)
{
	const struct chunk *c = v->mv_data;
	const u32 count = v->mv_size < sizeof(*c) ? 0 : le16_to_cpu(c->count);
	size_t at = sizeof(*c) + count * sizeof(c->key[0]);

	if (at > v->mv_size)
		return -ENOENT;
	for (u32 i = 0; i < count; at += le16_to_cpu(c->key[i++].len)) {
		MDB_val key;

		if (le16_to_cpu(c->key[i].page) != page)
			continue;
		key = (MDB_val){ le16_to_cpu(c->key[i].len), (u8 *)v->mv_data + at };
		if (at + key.mv_size > v->mv_size)
			return -ENOENT;
		if (buf_add(list, &key, sizeof(key)))
			return -ENOMEM;
	}
	return list->len / sizeof(MDB_val) > LISTED_MAX ? -E2BIG : 0;
}

static int list_keys(struct pbft_store *st, MDB_txn *txn, u32 page, u64 since, struct buf *list)
{
	u8 first[16];
	MDB_val k = { sizeof(first), first }, v;
	MDB_cursor *cur;
	struct range r;
	int rc, err = load_range(st, txn, &r);

	if (err || since < le64_to_cpu(r.floor))
		return err ?: -ENOENT;
	if (mdb_cursor_open(txn, st->keys, &cur))
		return -ENOMEM;
	chunk_key(first, since, U64_MAX);
	for (rc = mdb_cursor_get(cur, &k, &v, MDB_SET_RANGE); !rc && !err;
	     rc = mdb_cursor_get(cur, &k, &v, MDB_NEXT))
		err = list_chunk(&v, page, list);
	mdb_cursor_close(cur);
	return err ?: rc == MDB_NOTFOUND ? 0 : -EIO;
}

static int by_key(const void *a, const void *b)
{
	const MDB_val *x = a, *y = b;

	return pbft_key_cmp(x->mv_data, x->mv_size, y->mv_data, y->mv_size);
}

int pbft_key_log_changes(struct pbft_store *st, const struct pbft_snapshot *s, u32 page, u64 since,
			 struct buf *out)
{
	struct buf list = { 0 };
	int err = list_keys(st, s->view.txn, page, since, &list);
	const size_t n = err ? 0 : list.len / sizeof(MDB_val);
	MDB_val *key = (void *)list.data, v;

	if (n)
		qsort(key, n, sizeof(*key), by_key);
	for (size_t i = 0; !err && i < n; i++) {
		if (i && !by_key(&key[i - 1], &key[i]))
			continue;
		err = pbft_store_view_get(st, &s->view, st->kv, key[i].mv_data, key[i].mv_size, &v);
		if (!err || err == -ENOENT)
			err = pbft_changes_add(st, out, PBFT_TABLE_KV, &key[i], err ? NULL : &v);
		if (out->len > pbft_changes_max(&s->tree.page[page]))
			err = -E2BIG;
	}
	buf_free(&list);
	return err;
}
