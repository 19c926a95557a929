// SPDX-License-Identifier: GPL-2.0
/*
 * Hashes, encodes and installs pages. A page is a leaf of the Merkle tree, and the unit of state
 * transfer. It consists of the database entries whose keys hash to its page number.
 *
 * An encoded page is a sequence of entries in ascending key order. Each entry is a key and a value,
 * both as an le32 length followed by the bytes. For a client session, the value consists of:
 * - le64 session id, le64 number of the next request
 * - each stored reply, oldest first: le64 request number, le32 status, le32 length, bytes
 */
#include <errno.h>
#include <stdio.h>
#include "lib/util/buf.h"
#include "lib/ops/kv.h"
#include "page_reader.h"
#include "sums.h"

#define LABEL_SESSION	"pbft state session v1"
#define MAX_KEY		511	/* LMDB's own limit, which even a damaged key obeys */

void pbft_value_digest(struct pbft_digest *out, const void *data, u32 len)
{
	static const char label[] = "pbft state value v1";
	const struct pbft_iov iov[] = { { label, sizeof(label) - 1 }, { data, len } };

	pbft_hash(out, iov, ARRAY_SIZE(iov));
}

int pbft_summed_change(struct pbft_summed *s, struct pbft_expander *x, u32 page, const void *key,
		       u32 klen, const void *value, u32 vlen, bool remove)
{
	struct pbft_digest vhash;
	struct pbft_delta d;

	pbft_value_digest(&vhash, value, vlen);
	d = pbft_delta_of(page, key, klen, vlen, &vhash, remove);
	return pbft_summed_update(s, x, &d);
}

void pbft_leaf_key(struct pbft_leaf_key *k, u32 page, const void *key, u32 klen)
{
	pbft_be16(k->b, page);
	memcpy(k->b + 2, key, klen);
	k->len = 2 + klen;
}

struct reply_head {
	__le64 t;
	__le32 status;
	__le32 len;
} __packed;

/* The part of a reply that the session's digest covers. */
struct reply_sum {
	struct reply_head head;
	u8 digest[PBFT_DIGEST_LEN];
} __packed;

struct session_sum {
	struct pbft_session_rec rec;
	struct reply_sum replies[PBFT_CLIENT_WINDOW];
	u32 count;
	u64 vlen;		/* encoded size of the session with its replies */
};

static void session_sum_start(struct session_sum *s,
			      const struct pbft_session_rec *rec)
{
	s->rec = *rec;
	s->count = 0;
	s->vlen = sizeof(*rec);
}

static void session_sum_add(struct session_sum *s, const struct reply_head *head,
			    const u8 digest[PBFT_DIGEST_LEN])
{
	struct reply_sum *r = &s->replies[s->count++];

	r->head = *head;
	memcpy(r->digest, digest, sizeof(r->digest));
	s->vlen += sizeof(*head) + le32_to_cpu(head->len);
}

static void session_sum_done(const struct session_sum *s, struct pbft_digest *out)
{
	const struct pbft_iov iov[] = {
		{ LABEL_SESSION, sizeof(LABEL_SESSION) - 1 },
		{ &s->rec, sizeof(s->rec) },
		{ s->replies, s->count * sizeof(s->replies[0]) },
	};

	pbft_hash(out, iov, ARRAY_SIZE(iov));
}

/* ---- computing digests from the database ------------------------------------------- */

/*
 * Move @cur to the stored reply with @key, and return true if it exists. The key is the client id
 * followed by a slot number, key[4]. Unless this is the @first reply or the slot number has wrapped
 * to 0, the reply directly follows the previous one, so MDB_NEXT finds it without a search.
 */
static bool step_to(MDB_cursor *cur, u8 key[5], bool first, MDB_val *val)
{
	MDB_val k = { 5, key };

	return !mdb_cursor_get(cur, &k, val, first || !key[4] ? MDB_SET : MDB_NEXT) &&
	       k.mv_size == 5 && !memcmp(k.mv_data, key, 5);
}

/* Reads the stored replies of one client, in ascending order of their request timestamps t. */
struct replies {
	const struct pbft_store_view *view;
	u32 client, loaded;
	/*
	 * A cursor that steps from one reply to the next. If it is NULL, each reply is looked up
	 * separately.
	 */
	MDB_cursor *cur;
};

static int load_reply(struct pbft_store *st, struct replies *r, u64 t,
		      const struct pbft_reply_rec **rec, struct reply_head *head)
{
	MDB_val val;
	u8 key[5];
	int err = 0;

	pbft_reply_key(key, r->client, t);
	if (!r->cur || !step_to(r->cur, key, !r->loaded++, &val))
		err = pbft_store_view_get(st, r->view, st->reply, key, sizeof(key), &val);
	if (err && err != -ENOENT)
		return err;
	*rec = val.mv_data;
	if (err || val.mv_size < sizeof(**rec) ||
	    val.mv_size - sizeof(**rec) > PBFT_OP_MAX ||
	    le64_to_cpu((*rec)->t) != t)
		return pbft_store_damaged(st, "a stored reply is missing");
	head->t = (*rec)->t;
	head->status = (*rec)->status;
	head->len = cpu_to_le32(val.mv_size - sizeof(**rec));
	return 0;
}

static int load_session(struct pbft_store *st, const struct pbft_store_view *v, const u8 *key,
			struct pbft_session_rec *rec)
{
	MDB_val val;
	int err = pbft_store_view_get(st, v, st->session, key, 4, &val);

	if (err && err != -ENOENT)
		return err;
	if (err || val.mv_size != sizeof(*rec))
		return pbft_store_damaged(st, "a client session is missing");
	memcpy(rec, val.mv_data, sizeof(*rec));
	if (!rec->session || !rec->next)
		return pbft_store_damaged(st, "a client session is malformed");
	return 0;
}

static int sum_session(struct pbft_store *st, const struct pbft_store_view *v, const u8 *key,
		       struct session_sum *s)
{
	struct replies r = { .view = v, .client = pbft_be32_get(key) };
	const struct pbft_reply_rec *reply;
	struct pbft_session_rec rec;
	struct reply_head head;
	u64 t;
	int err = load_session(st, v, key, &rec);

	if (err)
		return err;
	session_sum_start(s, &rec);
	if (!v && mdb_cursor_open(st->txn, st->reply, &r.cur))
		r.cur = NULL;
	for (t = pbft_session_low(le64_to_cpu(rec.next));
	     t < le64_to_cpu(rec.next); t++) {
		err = load_reply(st, &r, t, &reply, &head);
		if (err)
			break;
		session_sum_add(s, &head, reply->digest);
	}
	if (r.cur)
		mdb_cursor_close(r.cur);
	return err;
}

static int load_value(struct pbft_store *st, const struct pbft_store_view *v, const u8 *key,
		      u32 klen, MDB_val *val)
{
	const int err = pbft_store_view_get(st, v, st->kv, key, klen, val);

	if (err == -ENOENT)
		return pbft_store_damaged(st, "a key in the index has no value");
	if (!err && val->mv_size > PBFT_KV_VALUE_MAX)
		return pbft_store_damaged(st, "a value is too long");
	return err;
}

static int sum_entry(struct pbft_store *st, const struct pbft_store_view *v,
		     const struct pbft_leaf_walk *w, struct pbft_page_sum *sum)
{
	const u8 *key = (const u8 *)w->key.mv_data + 2;
	struct pbft_digest vhash;
	struct session_sum s;
	MDB_val val;
	int err;

	if (pbft_tree_page_space(w->page) == PBFT_SPACE_KV) {
		err = load_value(st, v, key, w->key.mv_size - 2, &val);
		if (err)
			return err;
		pbft_value_digest(&vhash, val.mv_data, val.mv_size);
		pbft_page_sum_add(sum, key, w->key.mv_size - 2, val.mv_size, &vhash);
		return 0;
	}
	err = sum_session(st, v, key, &s);
	if (err)
		return err;
	session_sum_done(&s, &vhash);
	pbft_page_sum_add(sum, key, 4, s.vlen, &vhash);
	return 0;
}

int pbft_page_compute(struct pbft_store *st, const struct pbft_store_view *v, u32 page,
		      struct pbft_tree_node *out)
{
	struct pbft_leaf_walk w;
	int ret = pbft_walk_start(st, v, page, &w);

	if (ret)
		return ret;
	pbft_page_sum_start(&st->sum, page, true);
	while ((ret = pbft_walk_next(st, &w)) > 0) {
		ret = sum_entry(st, v, &w, &st->sum);
		if (ret)
			break;
	}
	pbft_walk_end(&w);
	if (ret)
		return ret;
	ret = pbft_page_sum_done(&st->sum, out);
	if (ret)
		snprintf(st->err, sizeof(st->err), "out of memory for a page");
	return ret;
}

int pbft_page_current(struct pbft_store *st, u32 page, struct pbft_tree_node *out)
{
	int err;

	if (pbft_tree_page_space(page) != PBFT_SPACE_KV)
		return pbft_page_compute(st, NULL, page, out);
	err = pbft_sums_load(st);
	if (err || pbft_sums_node(st, page, out))
		return err;
	err = pbft_page_compute(st, NULL, page, out);
	if (!err)
		pbft_sums_set(st, page, &st->sum.summed);
	return err;
}

/* ---- encoding --------------------------------------------------------------- */

static int encode_kv(struct pbft_store *st, const struct pbft_store_view *v, const u8 *key,
		     u32 klen, struct buf *o)
{
	MDB_val val;

	return load_value(st, v, key, klen, &val) ?: buf_add_string(o, val.mv_data, val.mv_size);
}

static int encode_session(struct pbft_store *st, const struct pbft_store_view *v,
			  const u8 *key, struct buf *o)
{
	struct replies r = { .view = v, .client = pbft_be32_get(key) };
	const struct pbft_reply_rec *reply;
	struct reply_head head;
	struct session_sum s;
	u32 i;
	int err = sum_session(st, v, key, &s);

	if (!err)
		err = buf_add_u32(o, s.vlen) ?: buf_add(o, &s.rec, sizeof(s.rec));
	for (i = 0; !err && i < s.count; i++) {
		err = load_reply(st, &r, le64_to_cpu(s.replies[i].head.t), &reply, &head);
		if (!err)
			err = buf_add(o, &head, sizeof(head)) ?:
			      buf_add(o, reply->data, le32_to_cpu(head.len));
	}
	return err;
}

int pbft_page_encode_entry(struct pbft_store *st, const struct pbft_store_view *v,
			   const struct pbft_leaf_walk *w, bool index, struct buf *o)
{
	const u8 *key = (const u8 *)w->key.mv_data + 2, *bytes;
	const u32 klen = w->key.mv_size - 2;
	u64 len;
	int err;

	if (!index)
		return buf_add_string(o, key, klen) ?:
		       (pbft_tree_page_space(w->page) == PBFT_SPACE_KV ?
				encode_kv(st, v, key, klen, o) : encode_session(st, v, key, o));
	pbft_page_sum_start(&st->sum, w->page, false);
	err = sum_entry(st, v, w, &st->sum) ?: (st->sum.rest.lost ? -ENOMEM : 0);
	if (err)
		return err;
	bytes = pbft_page_sum_index(&st->sum, &len);
	return buf_add(o, bytes, len);
}

int pbft_page_entry_len(struct pbft_store *st, const struct pbft_store_view *v,
			const struct pbft_leaf_walk *w, bool index, u64 *len)
{
	const u8 *key = (const u8 *)w->key.mv_data + 2;
	const u32 klen = w->key.mv_size - 2;
	MDB_val val = { .mv_size = PBFT_DIGEST_LEN };
	struct session_sum s;
	int err = 0;

	if (!index && pbft_tree_page_space(w->page) == PBFT_SPACE_KV) {
		err = load_value(st, v, key, klen, &val);
	} else if (!index) {
		err = sum_session(st, v, key, &s);
		val.mv_size = err ? 0 : s.vlen;
	}
	*len = 2 * sizeof(__le32) + klen + val.mv_size;
	return err;
}

/* ---- decoding --------------------------------------------------------------------- */

int pbft_page_next(struct pbft_kv_reader *r, u32 page,
		   struct pbft_page_entry *prev, struct pbft_page_entry *e)
{
	bool session = pbft_tree_page_space(page) == PBFT_SPACE_SESSION;

	if (pbft_kv_read_end(r))
		return 0;
	if (pbft_kv_read_string(r, &e->key, &e->klen) ||
	    pbft_kv_read_string(r, &e->value, &e->vlen))
		return -EBADMSG;
	if (session ? e->klen != 4 :
		      !e->klen || e->klen > PBFT_STATE_KEY_MAX ||
		      e->vlen > PBFT_KV_VALUE_MAX)
		return -EBADMSG;
	if (!pbft_tree_may_hold(page, e->key, e->klen))
		return -EBADMSG;
	if (prev->key &&
	    pbft_key_cmp(prev->key, prev->klen, e->key, e->klen) >= 0)
		return -EBADMSG;
	*prev = *e;
	return 1;
}

/* Read a session's next reply. Return 1, 0 at the end, or -EBADMSG. */
static int next_reply(struct pbft_kv_reader *r, u64 t, struct reply_head *head,
		      const u8 **data)
{
	if (pbft_kv_read_end(r))
		return 0;
	if ((size_t)(r->end - r->p) < sizeof(*head))
		return -EBADMSG;
	memcpy(head, r->p, sizeof(*head));
	r->p += sizeof(*head);
	if (le64_to_cpu(head->t) != t || le32_to_cpu(head->len) > PBFT_OP_MAX ||
	    le32_to_cpu(head->status) > 255 ||
	    (size_t)(r->end - r->p) < le32_to_cpu(head->len))
		return -EBADMSG;
	*data = r->p;
	r->p += le32_to_cpu(head->len);
	return 1;
}

typedef int (*reply_fn)(void *arg, const struct reply_head *head, const u8 *data);

/*
 * Call @fn for each reply stored in the session entry @e. Fail if there are too few or too many
 * replies.
 */
static int walk_session(const struct pbft_page_entry *e, struct pbft_session_rec *rec,
			reply_fn fn, void *arg)
{
	struct pbft_kv_reader r;
	struct reply_head head;
	const u8 *data;
	u64 t, next;
	int ret;

	if (e->vlen < sizeof(*rec))
		return -EBADMSG;
	memcpy(rec, e->value, sizeof(*rec));
	next = le64_to_cpu(rec->next);
	if (!rec->session || !next)
		return -EBADMSG;
	pbft_kv_read_init(&r, e->value + sizeof(*rec), e->vlen - sizeof(*rec));
	for (t = pbft_session_low(next); t < next; t++) {
		ret = next_reply(&r, t, &head, &data);
		if (ret <= 0)
			return -EBADMSG;
		ret = fn(arg, &head, data);
		if (ret)
			return ret;
	}
	return pbft_kv_read_end(&r) ? 0 : -EBADMSG;
}

static int sum_reply(void *arg, const struct reply_head *head, const u8 *data)
{
	struct pbft_digest d;

	pbft_value_digest(&d, data, le32_to_cpu(head->len));
	session_sum_add(arg, head, d.b);
	return 0;
}

int pbft_page_entry_digest(u32 page, const struct pbft_page_entry *e,
			   struct pbft_digest *vhash)
{
	struct pbft_session_rec rec;
	struct session_sum s;
	int err;

	if (pbft_tree_page_space(page) == PBFT_SPACE_KV) {
		pbft_value_digest(vhash, e->value, e->vlen);
	} else {
		memset(&rec, 0, sizeof(rec));
		session_sum_start(&s, &rec);
		err = walk_session(e, &s.rec, sum_reply, &s);
		if (err)
			return err;
		session_sum_done(&s, vhash);
	}
	return 0;
}

/* ---- installing ----------------------------------------------------------------- */

/*
 * Remove the value, or the session with its replies, that the index of @page lists as @key. Ignore
 * a key that cannot belong to @page, because the index may be damaged.
 */
static int remove_entry(struct pbft_store *st, u32 page, const u8 *key, u32 klen)
{
	const bool session = pbft_tree_page_space(page) == PBFT_SPACE_SESSION;
	u8 rk[5];
	u64 t;
	int err;

	if (!klen || (session && klen != 4) ||
	    pbft_tree_page_of(st->paging, pbft_tree_page_space(page), key, klen) != page)
		return 0;
	if (!session)
		return pbft_store_del(st, st->kv, key, klen);
	err = pbft_store_del(st, st->session, key, klen);
	for (t = 0; !err && t < PBFT_CLIENT_WINDOW; t++) {
		pbft_reply_key(rk, pbft_be32_get(key), t);
		err = pbft_store_del(st, st->reply, rk, sizeof(rk));
	}
	return err;
}

/*
 * Delete the first index entry of @page, and copy its key. Return 1, 0 if none is left, or -errno.
 */
static int remove_leaf(struct pbft_store *st, u32 page, u8 key[MAX_KEY], u32 *klen)
{
	u8 prefix[2];
	MDB_val k = { sizeof(prefix), prefix }, v;
	MDB_cursor *cur;
	int rc;

	pbft_be16(prefix, page);
	rc = mdb_cursor_open(st->txn, st->leaf, &cur);
	if (rc)
		return pbft_store_fail(st, "read a page", rc);
	rc = mdb_cursor_get(cur, &k, &v, MDB_SET_RANGE);
	if (!rc && (k.mv_size < sizeof(prefix) || k.mv_size > MAX_KEY ||
		    memcmp(k.mv_data, prefix, sizeof(prefix))))
		rc = MDB_NOTFOUND;
	if (!rc) {
		*klen = k.mv_size;
		memcpy(key, k.mv_data, k.mv_size);
		rc = mdb_cursor_del(cur, 0);
	}
	mdb_cursor_close(cur);
	return !rc ? 1 : rc == MDB_NOTFOUND ? 0 : pbft_store_fail(st, "clear a page", rc);
}

static int clear_page(struct pbft_store *st, u32 page)
{
	u8 key[MAX_KEY];
	u32 klen = 0;
	int ret;

	while ((ret = remove_leaf(st, page, key, &klen)) > 0) {
		ret = remove_entry(st, page, key + 2, klen - 2);
		if (ret)
			break;
	}
	return ret;
}

struct install {
	struct pbft_store *st;
	u32 client;
};

static int install_reply(void *arg, const struct reply_head *head, const u8 *data)
{
	struct install *in = arg;
	u32 len = le32_to_cpu(head->len);
	MDB_val v = { sizeof(struct pbft_reply_rec) + len, NULL };
	struct pbft_reply_rec *rec;
	struct pbft_digest digest;
	u8 key[5];
	int err;

	pbft_reply_key(key, in->client, le64_to_cpu(head->t));
	err = pbft_store_reserve(in->st, in->st->reply, key, sizeof(key), &v);
	if (err)
		return err;
	rec = v.mv_data;
	rec->t = head->t;
	rec->status = head->status;
	pbft_value_digest(&digest, data, len);
	memcpy(rec->digest, digest.b, sizeof(rec->digest));
	memcpy(rec->data, data, len);
	return 0;
}

int pbft_page_install_entry(struct pbft_store *st, u32 page, const struct pbft_page_entry *e)
{
	struct install in = { .st = st };
	struct pbft_session_rec rec;
	struct pbft_leaf_key lk;
	int err;

	pbft_leaf_key(&lk, page, e->key, e->klen);
	if (pbft_tree_page_space(page) == PBFT_SPACE_KV)
		return pbft_store_put(st, st->kv, e->key, e->klen, e->value, e->vlen) ?:
		       pbft_store_put(st, st->leaf, lk.b, lk.len, "", 0);
	in.client = pbft_be32_get(e->key);
	err = walk_session(e, &rec, install_reply, &in);
	return err ?: pbft_store_put(st, st->session, e->key, 4, &rec,
				     sizeof(rec)) ?:
	       pbft_store_put(st, st->leaf, lk.b, lk.len, "", 0);
}

int pbft_page_clear(struct pbft_store *st, u32 page)
{
	const int err = pbft_store_begin(st) ?: pbft_sums_load(st) ?: clear_page(st, page);

	if (!err)
		pbft_sums_invalidate(st, page);
	return err;
}

/* ---- iterating over a session's replies -------------------------------------------- */

struct each {
	int (*fn)(void *arg, u64 t, u32 status, const void *data, u32 len);
	void *arg;
};

static int each_reply(void *arg, const struct reply_head *head, const u8 *data)
{
	const struct each *e = arg;

	return e->fn(e->arg, le64_to_cpu(head->t), le32_to_cpu(head->status), data,
		     le32_to_cpu(head->len));
}

int pbft_page_each_reply(const struct pbft_page_entry *e,
			 int (*fn)(void *arg, u64 t, u32 status, const void *data,
				   u32 len), void *arg)
{
	struct each each = { fn, arg };
	struct pbft_session_rec rec;

	return walk_session(e, &rec, each_reply, &each);
}
