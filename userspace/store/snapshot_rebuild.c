// SPDX-License-Identifier: GPL-2.0
/*
 * Rebuilds the snapshots of earlier checkpoints after a restart, without writing to the database.
 *
 * The undo log (undo.c) has an undo record for each change, with the key's previous value. A key's
 * value in a snapshot is thus in the key's first undo record after that snapshot. If there is none,
 * the key is unchanged and is read from the state itself. For these lookups, this file builds a
 * sorted index of pointers to the undo records.
 *
 * All rebuilt snapshots share one LMDB read transaction, so later writes do not affect them.
 */
#include <errno.h>
#include <stdio.h>
#include "cache.h"
#include "offline.h"

struct undo_entry {
	const struct pbft_undo_rec *rec;
	u32 order;		/* chronological position in the undo log */
};

struct pbft_undo_index {
	MDB_txn *txn;
	u32 users;		/* number of snapshots that share this index */
	u32 n, cap;
	struct undo_entry *c;	/* sorted by table, then key, then order */
	void **joined;		/* the list of copies of records that span chunks */
};

/* ---- looking up a record in a restored snapshot --------------------------------- */

static const u8 *rec_value(const struct pbft_undo_rec *r)
{
	return r->key + le16_to_cpu(r->klen);
}

static int rec_cmp(const struct pbft_undo_rec *r, enum pbft_table table,
		   const void *key, u32 klen)
{
	if (r->table != table)
		return r->table < table ? -1 : 1;
	return pbft_key_cmp(r->key, le16_to_cpu(r->klen), key, klen);
}

static int change_cmp(const void *a, const void *b)
{
	const struct undo_entry *x = a, *y = b;
	int c = rec_cmp(x->rec, y->rec->table, y->rec->key, le16_to_cpu(y->rec->klen));

	return c ? c : x->order < y->order ? -1 : x->order > y->order;
}

/*
 * The array p->c is sorted by table, key and @order, a record's position in the undo log. Return
 * the index of the first record for @table and @key whose @order is at least @since. If there is
 * none, return the index at which the next higher key begins.
 */
static u32 lower_bound(const struct pbft_undo_index *p, u32 since, enum pbft_table table,
		       const void *key, u32 klen)
{
	u32 low = 0, high = p->n, mid;
	int c;

	while (low < high) {
		mid = low + (high - low) / 2;
		c = rec_cmp(p->c[mid].rec, table, key, klen);
		if (c < 0 || (!c && p->c[mid].order < since))
			low = mid + 1;
		else
			high = mid;
	}
	return low;
}

int pbft_store_view_get(struct pbft_store *st, const struct pbft_store_view *v, MDB_dbi dbi,
			const void *key, size_t klen, MDB_val *val)
{
	enum pbft_table table;
	u32 i;

	if (v && v->past) {
		table = pbft_store_table(st, dbi, key, klen);
		i = lower_bound(v->past, v->since, table, key, klen);
		if (i < v->past->n && !rec_cmp(v->past->c[i].rec, table, key, klen)) {
			const struct pbft_undo_rec *r = v->past->c[i].rec;

			val->mv_size = le32_to_cpu(r->vlen);
			val->mv_data = (void *)rec_value(r);
			return r->absent ? -ENOENT : 0;
		}
	}
	return pbft_store_get(st, v ? v->txn : st->txn, dbi, key, klen, val);
}

const struct pbft_undo_rec *pbft_store_view_next_change(const struct pbft_store_view *v,
							enum pbft_table table, u32 *at)
{
	const struct pbft_undo_index *p = v->past;

	for (; p && *at < p->n; ++*at) {
		const struct pbft_undo_rec *r = p->c[*at].rec;

		if (r->table != table || p->c[*at].order < v->since)
			continue;
		while (*at < p->n && !rec_cmp(p->c[*at].rec, table, r->key, le16_to_cpu(r->klen)))
			++*at;
		return r;
	}
	return NULL;
}

/* ---- iterating over a page ------------------------------------------------------- */

int pbft_walk_start(struct pbft_store *st, const struct pbft_store_view *v, u32 page,
		    struct pbft_leaf_walk *w)
{
	int rc = v ? 0 : pbft_wcache_drain(st);

	memset(w, 0, sizeof(*w));
	if (rc)
		return rc;
	w->page = page;
	pbft_be16(w->prefix, page);
	if (v)
		w->view = *v;
	else
		w->view = (struct pbft_store_view){ .txn = st->txn };
	if (w->view.past)
		w->at = lower_bound(w->view.past, 0, PBFT_TABLE_LEAF, w->prefix,
				    sizeof(w->prefix));
	rc = mdb_cursor_open(w->view.txn, st->leaf, &w->cur);
	return rc ? pbft_store_fail(st, "read a page", rc) : 0;
}

void pbft_walk_seek(struct pbft_leaf_walk *w, const struct pbft_leaf_key *key)
{
	w->ckey = (MDB_val){ key->len, (void *)key->b };
	if (w->view.past)
		w->at = lower_bound(w->view.past, 0, PBFT_TABLE_LEAF, key->b, key->len);
}

void pbft_walk_end(struct pbft_leaf_walk *w)
{
	mdb_cursor_close(w->cur);
}

/* Move the cursor to the page's next unvisited index entry, or mark the end of the page. */
static int fetch(struct pbft_store *st, struct pbft_leaf_walk *w)
{
	const bool first = w->state == PBFT_WALK_FIRST;
	int rc;

	if (w->state != PBFT_WALK_FIRST && w->state != PBFT_WALK_NEXT)
		return 0;
	if (first && !w->ckey.mv_size) {
		w->ckey.mv_size = sizeof(w->prefix);
		w->ckey.mv_data = w->prefix;
	}
	rc = mdb_cursor_get(w->cur, &w->ckey, &w->cval,
			    first ? MDB_SET_RANGE : MDB_NEXT);
	if (rc && rc != MDB_NOTFOUND)
		return pbft_store_fail(st, "read a page", rc);
	w->state = rc || w->ckey.mv_size < sizeof(w->prefix) ||
		   memcmp(w->ckey.mv_data, w->prefix, sizeof(w->prefix)) ?
			   PBFT_WALK_END : PBFT_WALK_AT;
	return 0;
}

/*
 * Return the undo record of the page's next index entry that changed since the snapshot, or NULL.
 */
static const struct pbft_undo_rec *changed_leaf(struct pbft_leaf_walk *w)
{
	const struct pbft_undo_index *p = w->view.past;

	for (; p && w->at < p->n; w->at++) {
		const struct pbft_undo_rec *r = p->c[w->at].rec;

		if (r->table != PBFT_TABLE_LEAF ||
		    le16_to_cpu(r->klen) < sizeof(w->prefix) ||
		    memcmp(r->key, w->prefix, sizeof(w->prefix)))
			break;
		if (p->c[w->at].order >= w->view.since)
			return r;
	}
	return NULL;
}

/* Advance the iterator past all undo records that have the same key as @r. */
static void changed_leaf_done(struct pbft_leaf_walk *w, const struct pbft_undo_rec *r)
{
	const struct pbft_undo_index *p = w->view.past;

	while (w->at < p->n &&
	       !rec_cmp(p->c[w->at].rec, r->table, r->key, le16_to_cpu(r->klen)))
		w->at++;
}

static int next_leaf(struct pbft_store *st, struct pbft_leaf_walk *w)
{
	const struct pbft_undo_rec *r;
	int err, c;

	for (;;) {
		err = fetch(st, w);
		if (err)
			return err;
		r = changed_leaf(w);
		if (!r && w->state == PBFT_WALK_END)
			return 0;
		c = !r ? 1 : w->state == PBFT_WALK_END ? -1 :
		    rec_cmp(r, PBFT_TABLE_LEAF, w->ckey.mv_data, w->ckey.mv_size);
		if (c >= 0)
			w->state = PBFT_WALK_NEXT;
		if (c > 0) {
			w->key = w->ckey;
			w->val = w->cval;
			return 1;
		}
		changed_leaf_done(w, r);
		if (r->absent)
			continue;
		w->key.mv_size = le16_to_cpu(r->klen);
		w->key.mv_data = (void *)r->key;
		w->val.mv_size = le32_to_cpu(r->vlen);
		w->val.mv_data = (void *)rec_value(r);
		return 1;
	}
}

int pbft_walk_next(struct pbft_store *st, struct pbft_leaf_walk *w)
{
	bool session = pbft_tree_page_space(w->page) == PBFT_SPACE_SESSION;
	int ret = next_leaf(st, w);

	if (ret <= 0)
		return ret;
	if (w->key.mv_size > PBFT_LEAF_KEY_MAX ||
	    (session ? w->key.mv_size != 2 + 4 : w->key.mv_size < 3))
		return pbft_store_damaged(st, "a page's index is malformed");
	return 1;
}

/* ---- reading the undo log --------------------------------------------------------- */

struct restore {
	struct pbft_store *st;
	struct pbft_undo_index *past;
	u32 n;			/* number of snapshots in @found, which is sorted by seq */
	struct found {
		u64 seq;
		u32 since;
		struct pbft_digest root;
	} found[PBFT_SNAPSHOTS_MAX];
	u32 part;		/* number of the last chunk read for the newest snapshot */
	u64 head;		/* the last batch whose changes the undo log covers */
	u8 *rest;		/* where the @missing bytes of a split record belong */
	size_t missing;
};

static int index_add(struct restore *re, const struct pbft_undo_rec *rec)
{
	struct pbft_undo_index *p = re->past;

	if (p->n == p->cap) {
		u32 cap = p->cap * 2 + 1024;
		void *c = p->cap < U32_MAX / 4 ? realloc(p->c, cap * sizeof(*p->c)) : NULL;

		if (!c)
			return pbft_store_no_memory(re->st, "the undo log");
		p->c = c;
		p->cap = cap;
	}
	p->c[p->n].rec = rec;
	p->c[p->n].order = p->n;
	p->n++;
	return 0;
}

static int add_chunk(struct restore *re, const MDB_val *v)
{
	const struct pbft_undo_chunk *chunk = v->mv_data;
	const struct pbft_undo_rec *r;
	size_t at = sizeof(*chunk), len;
	int err;

	if (v->mv_size <= at)
		return -EBADMSG;
	len = min(re->missing, v->mv_size - at);
	if (len)
		re->rest = mempcpy(re->rest, chunk->recs, len);
	re->missing -= len;
	for (at += len; at < v->mv_size; at += len) {
		r = (const void *)((const u8 *)v->mv_data + at);
		if (v->mv_size - at < sizeof(*r))
			return -EBADMSG;
		len = sizeof(*r) + le16_to_cpu(r->klen) + (size_t)le32_to_cpu(r->vlen);
		if (len > 2 * PBFT_OP_MAX || !r->table || r->table >= PBFT_TABLES ||
		    r->absent > 1 || (r->absent && r->vlen))
			return -EBADMSG;
		if (v->mv_size - at < len) {
			void **copy = calloc(1, sizeof(*copy) + len);

			if (!copy)
				return pbft_store_no_memory(re->st, "the undo log");
			*copy = re->past->joined;
			re->past->joined = copy;
			re->rest = mempcpy(copy + 1, r, v->mv_size - at);
			re->missing = len - (v->mv_size - at);
			r = (void *)(copy + 1);
		}
		err = index_add(re, r);
		if (err)
			return err;
	}
	re->head = le64_to_cpu(chunk->head);
	re->part++;
	return 0;
}

static int add_snapshot(struct restore *re, u64 seq, const MDB_val *v)
{
	struct found *f;

	if (v->mv_size != PBFT_DIGEST_LEN || re->missing)
		return -EBADMSG;
	if (re->n == PBFT_SNAPSHOTS_MAX)
		memmove(re->found, re->found + 1, --re->n * sizeof(re->found[0]));
	f = &re->found[re->n++];
	f->seq = seq;
	f->since = re->past->n;
	memcpy(f->root.b, v->mv_data, PBFT_DIGEST_LEN);
	re->part = 0;
	re->head = seq;
	return 0;
}

static int add_record(struct restore *re, const MDB_val *k, const MDB_val *v)
{
	const u8 *key = k->mv_data;
	u32 part;

	if (k->mv_size != PBFT_UNDO_KEY)
		return -EBADMSG;
	part = pbft_be32_get(key + 8);
	if (!part)
		return add_snapshot(re, pbft_be64_get(key), v);
	if (!re->n || re->found[re->n - 1].seq != pbft_be64_get(key) ||
	    part != re->part + 1)
		return -EBADMSG;
	return add_chunk(re, v);
}

static void log_lost(struct pbft_store *st, const char *why, bool damaged)
{
	snprintf(st->lost, sizeof(st->lost),
		 "%s: some earlier checkpoints cannot be rebuilt, because %s; peers cannot fetch them from this replica",
		 st->opts.dir, why);
	st->undo.damaged = damaged;
}

/*
 * Discard the snapshots found so far, because changes cannot be undone across a damaged undo
 * record. Only later snapshots can be restored.
 */
static void discard_found(struct restore *re)
{
	log_lost(re->st, "the undo log is damaged", true);
	re->n = 0;
	re->past->n = 0;
	re->missing = 0;
}

static int read_log(struct restore *re)
{
	struct pbft_store *st = re->st;
	MDB_cursor *cur;
	MDB_val k, v;
	int err = 0, rc = mdb_cursor_open(re->past->txn, st->undo.dbi, &cur);

	if (rc)
		return pbft_store_fail(st, "read the undo log", rc);
	while (!err && !(rc = mdb_cursor_get(cur, &k, &v, MDB_NEXT))) {
		err = add_record(re, &k, &v);
		if (err == -EBADMSG) {
			discard_found(re);
			err = 0;
		}
	}
	mdb_cursor_close(cur);
	if (re->missing)
		discard_found(re);
	if (!err && rc != MDB_NOTFOUND)
		err = pbft_store_fail(st, "read the undo log", rc);
	return err;
}

void pbft_store_view_close(struct pbft_store_view *v)
{
	struct pbft_undo_index *p = v->past;

	if (p && --p->users)
		return;
	mdb_txn_abort(v->txn);
	for (void **copy; p && (copy = p->joined); free(copy))
		p->joined = *copy;
	if (p)
		free(p->c);
	free(p);
}

/* Return 0 if the rebuilt snapshot @s has the sequence number and digest in @f, or -EBADMSG. */
static int verify_snapshot(struct pbft_store *st, struct pbft_snapshot *s,
			   const struct found *f)
{
	struct pbft_log_head head;
	int err = pbft_store_load_head(st, &s->view, &head, NULL) ?:
		  pbft_store_load_tree(st, &s->view, &s->tree);

	if (err == -EINVAL)
		return -EBADMSG;
	if (err)
		return err;
	return head.seq == f->seq &&
	       pbft_digest_eq(&s->tree.root.digest, &f->root) ? 0 : -EBADMSG;
}

static int restore_snapshot(struct restore *re, const struct found *f)
{
	struct pbft_store *st = re->st;
	struct pbft_snapshot *s = calloc(1, sizeof(*s));
	int err;

	if (!s)
		return pbft_store_no_memory(st, "a snapshot");
	s->seq = f->seq;
	s->view.txn = re->past->txn;
	s->view.past = re->past;
	s->view.since = f->since;
	err = verify_snapshot(st, s, f);
	/* The undo log may reach back to state format 1, whose pages cannot be served. */
	if (err || !pbft_tree_summed(&s->tree)) {
		free(s);
		return err;
	}
	re->past->users++;
	memmove(st->snapshots + 1, st->snapshots,
		st->n_snapshots++ * sizeof(st->snapshots[0]));
	st->snapshots[0] = s;
	return 0;
}

/* Rebuild the snapshots newest first, so that damage to the undo log loses only older ones. */
static int restore_snapshots(struct restore *re)
{
	struct pbft_store *st = re->st;
	u32 i;
	int err = 0;

	if (!re->n)
		return 0;
	if (re->head != st->head.seq) {
		log_lost(st, "an earlier version of pbftd has changed the state since they were taken",
			 false);
		return 0;
	}
	if (re->past->n)
		qsort(re->past->c, re->past->n, sizeof(re->past->c[0]), change_cmp);
	for (i = re->n; !err && i--; )
		err = restore_snapshot(re, &re->found[i]);
	if (err == -EBADMSG) {
		st->err[0] = 0;
		log_lost(st, "the undo log does not restore the expected state", true);
		err = 0;
	}
	if (!st->n_snapshots)
		return err;
	st->undo.pos.on = true;
	st->undo.pos.seq = st->snapshots[st->n_snapshots - 1]->seq;
	st->undo.pos.part = re->part + 1;
	st->undo.committed = st->undo.pos;
	return err;
}

int pbft_snapshots_rebuild(struct pbft_store *st)
{
	struct pbft_undo_index *past;
	struct pbft_store_view v = { 0 }, now = { 0 };
	struct restore re = { .st = st };
	int err, rc;

	if (!st->undo.dbi)
		return 0;	/* an earlier release's database, which has no undo log */
	past = calloc(1, sizeof(*past));
	if (!past)
		return pbft_store_no_memory(st, "the undo log");
	rc = pbft_store_begin_read(st, &past->txn, "begin a transaction");
	if (rc) {
		free(past);
		return rc;
	}
	past->users = 1;	/* our own reference, which pbft_store_view_close() drops below */
	v.txn = past->txn;
	now.txn = past->txn;
	v.past = past;
	re.past = past;
	/*
	 * Reload the log head in a read-only tool, because a running daemon may have advanced it.
	 */
	err = st->opts.read_only ? pbft_store_load_head(st, &now, &st->head, NULL) : 0;
	st->committed = st->head.seq;
	err = err ?: read_log(&re) ?: restore_snapshots(&re);
	pbft_store_view_close(&v);
	return err;
}
