// SPDX-License-Identifier: GPL-2.0
/*
 * Repairs a damaged Merkle tree page from a peer's verified copy.
 *
 * The damage was found in the snapshot of a checkpoint, and the peer's copy is from the same
 * checkpoint. But the repair is made in the current state, and must not undo later writes. If the
 * page has not changed since the snapshot, it is restored completely. Otherwise an entry is
 * repaired only if it is still the same as in our damaged snapshot.
 */
#include <errno.h>
#include <stdlib.h>
#include "store/page_reader.h"
#include "scrub.h"

struct repair {
	struct pbft_store *st;
	const struct pbft_snapshot *s;
	u32 page;
	bool whole;		/* the page has not changed since the snapshot */
};

static bool val_eq(const MDB_val *v, const void *data, size_t len)
{
	return v->mv_size == len && !memcmp(v->mv_data, data, len);
}

/*
 * The result of comparing three versions of one record: the current one (at the head of the log),
 * the one in our snapshot, and the peer's.
 */
struct record {
	bool in_snapshot, at_head;
	bool right;		/* the record's current value equals that in the peer's copy */
	bool same;		/* the record is unchanged since the snapshot */
};

static int compare_record(const struct repair *r, MDB_dbi dbi, const void *key, size_t klen,
			  const void *want, size_t wlen, struct record *rec)
{
	MDB_val copy, head;
	int err = pbft_store_view_get(r->st, &r->s->view, dbi, key, klen, &copy);

	rec->in_snapshot = !err;
	if (err && err != -ENOENT)
		return err;
	err = pbft_store_get(r->st, r->st->txn, dbi, key, klen, &head);
	rec->at_head = !err;
	if (err && err != -ENOENT)
		return err;
	rec->right = rec->at_head && val_eq(&head, want, wlen);
	rec->same = rec->in_snapshot == rec->at_head &&
		    (!rec->at_head || val_eq(&head, copy.mv_data, copy.mv_size));
	return 0;
}

static int put_if_wrong(const struct repair *r, const struct record *rec, MDB_dbi dbi,
			const void *key, size_t klen, const void *want, size_t wlen)
{
	return rec->right ? 0 : pbft_scrub_put(r->st, dbi, key, klen, want, wlen);
}

/* ---- a key and its value -------------------------------------------------------------- */

static int repair_kv(const struct repair *r, const struct pbft_page_entry *e)
{
	struct record value, index;
	struct pbft_leaf_key lk;
	int err;

	pbft_leaf_key(&lk, r->page, e->key, e->klen);
	err = compare_record(r, r->st->kv, e->key, e->klen, e->value, e->vlen, &value) ?:
	      compare_record(r, r->st->leaf, lk.b, lk.len, "", 0, &index);
	if (err)
		return err;
	index.right = index.at_head;
	/*
	 * Skip a key that was written or deleted after the snapshot, because the peer's copy is out
	 * of date. A key was written if its value or its page index entry differs from the
	 * snapshot's. It was deleted if both are gone.
	 */
	if (!r->whole && (!value.same || !index.same ||
			  (!value.at_head && !index.at_head)))
		return 0;
	return put_if_wrong(r, &value, r->st->kv, e->key, e->klen, e->value, e->vlen) ?:
	       put_if_wrong(r, &index, r->st->leaf, lk.b, lk.len, "", 0);
}

/* ---- a session and its replies ---------------------------------------------------------- */

struct reply_arg {
	const struct repair *r;
	u32 client;
};

static int repair_reply(void *arg, u64 t, u32 status, const void *data, u32 len)
{
	const struct reply_arg *a = arg;
	const struct repair *r = a->r;
	struct pbft_reply_rec *rec = malloc(sizeof(*rec) + len);
	struct pbft_digest digest;
	struct record now;
	u8 key[5];
	int err;

	if (!rec)
		return -ENOMEM;
	pbft_value_digest(&digest, data, len);
	rec->t = cpu_to_le64(t);
	rec->status = cpu_to_le32(status);
	memcpy(rec->digest, digest.b, sizeof(rec->digest));
	memcpy(rec->data, data, len);
	pbft_reply_key(key, a->client, t);
	err = compare_record(r, r->st->reply, key, sizeof(key), rec, sizeof(*rec) + len, &now);
	if (!err && (r->whole || (now.same && now.at_head)))
		err = put_if_wrong(r, &now, r->st->reply, key, sizeof(key), rec,
				   sizeof(*rec) + len);
	free(rec);
	return err;
}

/* Set *@same if the client is still in the session that the entry @e describes. */
static int same_session(const struct repair *r, const struct pbft_page_entry *e,
			const struct record *rec, bool *same)
{
	struct pbft_session_rec head, want;
	MDB_val v;
	int err;

	*same = r->whole || (rec->same && rec->at_head);
	if (*same || !rec->at_head)
		return 0;
	err = pbft_store_get(r->st, r->st->txn, r->st->session, e->key, 4, &v);
	if (err || v.mv_size != sizeof(head))
		return err;
	memcpy(&head, v.mv_data, sizeof(head));
	memcpy(&want, e->value, sizeof(want));
	*same = head.session == want.session &&
		le64_to_cpu(head.next) >= le64_to_cpu(want.next);
	return 0;
}

static int repair_session(const struct repair *r, const struct pbft_page_entry *e)
{
	struct reply_arg arg = { r, pbft_be32_get(e->key) };
	const size_t len = sizeof(struct pbft_session_rec);
	struct record session, index;
	struct pbft_leaf_key lk;
	bool same;
	int err;

	pbft_leaf_key(&lk, r->page, e->key, 4);
	err = compare_record(r, r->st->session, e->key, 4, e->value, len, &session) ?:
	      compare_record(r, r->st->leaf, lk.b, lk.len, "", 0, &index) ?:
	      same_session(r, e, &session, &same);
	if (err || !same)
		return err;
	if (r->whole || session.same)
		err = put_if_wrong(r, &session, r->st->session, e->key, 4, e->value, len);
	/* Sessions are never deleted, so the session must have an entry in the page index. */
	return err ?: put_if_wrong(r, &index, r->st->leaf, lk.b, lk.len, "", 0) ?:
	       pbft_page_each_reply(e, repair_reply, &arg);
}

/* ---- entries that the peer's copy of the page lacks -------------------------------------- */

/* Does the page @r have @key? Keys are asked for in ascending order. *@more is the last read. */
static bool in_page(struct pbft_page_reader *r, int *more, const u8 *key, u32 klen)
{
	while (*more > 0 && pbft_key_cmp(r->at.key, r->at.klen, key, klen) < 0)
		*more = pbft_page_read(r);
	return *more > 0 && !pbft_key_cmp(r->at.key, r->at.klen, key, klen);
}

/*
 * Advance @k to the next index entry of @page, or the first if k->len is 0. Return 1, 0 or -errno.
 */
static int next_leaf(struct pbft_store *st, u32 page, struct pbft_leaf_key *k)
{
	MDB_val key = { k->len, k->b }, val;
	MDB_cursor *cur;
	u8 prefix[2];
	int rc;

	pbft_be16(prefix, page);
	if (!k->len)
		key = (MDB_val){ sizeof(prefix), prefix };
	rc = mdb_cursor_open(st->txn, st->leaf, &cur);
	if (rc)
		return pbft_store_fail(st, "read a page", rc);
	rc = mdb_cursor_get(cur, &key, &val, MDB_SET_RANGE);
	if (!rc && k->len && !pbft_key_cmp(key.mv_data, key.mv_size, k->b, k->len))
		rc = mdb_cursor_get(cur, &key, &val, MDB_NEXT);
	if (!rc && key.mv_size >= 2 && key.mv_size <= sizeof(k->b) &&
	    !memcmp(key.mv_data, prefix, 2) &&
	    pbft_key_cmp(key.mv_data, key.mv_size, k->b, k->len) > 0) {
		memcpy(k->b, key.mv_data, key.mv_size);
		k->len = key.mv_size;
		mdb_cursor_close(cur);
		return 1;
	}
	mdb_cursor_close(cur);
	return !rc || rc == MDB_NOTFOUND ? 0 : pbft_store_fail(st, "read a page", rc);
}

/*
 * Remove the entries of the page's index that the peer's verified copy @data lacks, together with
 * their records. If such a key hashes to another page, remove only the index entry, because the
 * record may rightly belong to that other page.
 */
static int drop_extra(const struct repair *r, const void *data, u64 len)
{
	bool session = pbft_tree_page_space(r->page) == PBFT_SPACE_SESSION;
	struct pbft_leaf_key lk;
	struct pbft_page_reader copy;
	int ret, more;

	pbft_page_open_encoded(&copy, r->page, data, len);
	more = pbft_page_read(&copy);
	lk.len = 0;
	while ((ret = next_leaf(r->st, r->page, &lk)) > 0) {
		const u8 *key = lk.b + 2;
		u32 klen = lk.len - 2;
		bool ours = klen && (!session || klen == 4) &&
			    pbft_tree_page_of(r->st->paging, pbft_tree_page_space(r->page), key,
					      klen) == r->page;

		if (in_page(&copy, &more, key, klen) || (ours && !r->whole))
			continue;
		ret = pbft_scrub_del(r->st, r->st->leaf, lk.b, lk.len);
		if (!ret && ours)
			ret = pbft_scrub_del(r->st, session ? r->st->session :
						     r->st->kv, key, klen);
		if (ret)
			return ret;
	}
	return ret;
}

/* ---- a whole page ------------------------------------------------------------------ */

static int repair_entries(const struct repair *r, const void *data, u64 len)
{
	bool session = pbft_tree_page_space(r->page) == PBFT_SPACE_SESSION;
	struct pbft_page_entry e, prev = { 0 };
	struct pbft_kv_reader kr;
	int ret, err = 0;

	pbft_page_read_init(&kr, data, len);
	while (!err && (ret = pbft_page_next(&kr, r->page, &prev, &e)) > 0)
		err = session ? repair_session(r, &e) : repair_kv(r, &e);
	return err;
}

static bool unchanged(const struct pbft_store *st, const struct pbft_snapshot *s,
		      u32 page)
{
	return !test_bit(page, st->dirty) &&
	       pbft_tree_node_eq(&st->tree.page[page], &s->tree.page[page]);
}

/* Return 1 if @page in the current state matches snapshot @s, 0 if not, or -errno. */
static int verify_head(struct pbft_store *st, const struct pbft_snapshot *s, u32 page)
{
	u64 bytes;
	int bad = pbft_scrub_entries(st, NULL, page, &s->tree.page[page], &bytes);

	return bad < 0 ? bad : !bad;
}

/* Rewrite the stored digests of @page and its siblings from the Merkle tree in memory. */
static int write_node(struct pbft_store *st, u32 page)
{
	u8 key[2], node[PBFT_TREE_NODE_MAX] __aligned(8);
	u32 mid = page / PBFT_TREE_FANOUT;
	u32 len = pbft_tree_encode(&st->tree, PBFT_TREE_PAGE_LEVEL - 1, mid, node);

	pbft_be16(key, mid);
	return pbft_scrub_put(st, st->tree_db, key, sizeof(key), node, len);
}

int pbft_scrub_repair(struct pbft_store *st, const struct pbft_snapshot *s, u32 page,
		      const void *data, u64 len)
{
	struct repair r = { .st = st, .s = s, .page = page };
	int ret;

	/*
	 * Commit first, because a failed repair aborts the transaction, which would otherwise lose
	 * the executed batches in it.
	 */
	ret = pbft_store_commit(st) ?: pbft_store_begin(st);
	if (ret)
		return ret;
	r.whole = unchanged(st, s, page);
	ret = drop_extra(&r, data, len) ?: repair_entries(&r, data, len) ?:
	      write_node(st, page);
	if (!ret)
		ret = r.whole ? verify_head(st, s, page) : 1;
	if (ret <= 0) {
		pbft_store_abort(st);
		/*
		 * -EIO only means that the page could not be repaired, perhaps because LMDB's own
		 * structures are damaged. That is not fatal.
		 */
		return ret == -EIO ? 0 : ret;
	}
	if (r.whole)
		return pbft_store_commit(st) ?: 1;
	/*
	 * The page may be only partly repaired, so have its digest recomputed at the next
	 * checkpoint. The caller checks the page again in a later snapshot.
	 */
	__set_bit(page, st->dirty);
	return pbft_store_commit(st);
}

int pbft_scrub_repair_node(struct pbft_store *st, u32 page)
{
	return pbft_store_begin(st) ?: write_node(st, page) ?: pbft_store_commit(st);
}
