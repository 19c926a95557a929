// SPDX-License-Identifier: GPL-2.0
/*
 * Installs the fetched pages of the key-value space in the order of their keys.
 *
 * Keys are assigned to pages by hash, but LMDB stores them in key order. If the pages were
 * installed one after the other, every transaction would rewrite B-tree nodes all over the table.
 * Each page is sorted by key, so a merge of all pages passes through the table only once.
 */
#include <errno.h>
#include <stdio.h>
#include "install.h"
#include "store/page_reader.h"
#include "store/sums.h"

/* Iterates over the old and the fetched entries of one page. A NULL key marks the end. */
struct stream {
	u32 page;
	struct pbft_leaf_key indexed;	/* the key of @old in the page index */
	struct pbft_page_entry old, new, prev;
	struct pbft_kv_reader reader;
};

static int compare(const struct pbft_page_entry *a, const struct pbft_page_entry *b)
{
	if (!a->key || !b->key)
		return !a->key - !b->key;
	return pbft_key_cmp(a->key, a->klen, b->key, b->klen);
}

static const struct pbft_page_entry *first(const struct stream *s)
{
	return compare(&s->old, &s->new) < 0 ? &s->old : &s->new;
}

static struct pbft_page_entry entry_at(const struct pbft_leaf_walk *w)
{
	return (struct pbft_page_entry){ .key = (u8 *)w->key.mv_data + 2, .klen = w->key.mv_size - 2 };
}

/*
 * Seek the key after s->old, or the first one, in the page index. No later key has been written
 * yet. A cursor would need a view of the old state, which would keep LMDB from reusing its pages.
 */
static int next_old(struct pbft_install *in, struct stream *s)
{
	struct pbft_page_entry e = { 0 };
	struct pbft_leaf_walk w;
	int ret = pbft_walk_start(in->st, NULL, s->page, &w);

	if (ret)
		return ret;
	if (s->old.key)
		pbft_walk_seek(&w, &s->indexed);
	do {
		ret = pbft_walk_next(in->st, &w);
		e = ret > 0 ? entry_at(&w) : (struct pbft_page_entry){ 0 };
	} while (e.key && s->old.key && compare(&e, &s->old) <= 0);
	if (e.key)
		pbft_leaf_key(&s->indexed, s->page, e.key, e.klen);
	s->old = (struct pbft_page_entry){ .key = e.key ? s->indexed.b + 2 : NULL, .klen = e.klen };
	pbft_walk_end(&w);
	return min(ret, 0);
}

static int next_new(struct pbft_store *st, struct stream *s)
{
	const int ret = pbft_page_next(&s->reader, s->page, &s->prev, &s->new);

	if (!ret)
		s->new.key = NULL;
	return ret < 0 ? pbft_store_damaged(st, "a staged page is malformed") : 0;
}

/*
 * Do the page's old keys all hash to this page, and are they in ascending order? Only then can they
 * be merged with the fetched keys.
 */
static bool old_keys_are_valid(struct pbft_install *in, u32 page)
{
	struct pbft_page_entry last = { 0 }, e;
	struct pbft_store *st = in->st;
	struct pbft_leaf_walk w;
	int ret;

	if (test_bit(page, st->damaged) || pbft_walk_start(in->st, NULL, page, &w))
		return false;
	for (; (ret = pbft_walk_next(st, &w)) > 0; last = e) {
		e = entry_at(&w);
		if ((last.key && compare(&last, &e) >= 0) ||
		    (!test_bit(page, st->sound) &&
		     pbft_tree_page_of(st->paging, PBFT_SPACE_KV, e.key, e.klen) != page))
			break;
	}
	pbft_walk_end(&w);
	return !ret;
}

static int open_stream(struct pbft_install *in, struct stream *s, u32 page)
{
	struct pbft_store *st = in->st;
	int err;

	s->page = page;
	pbft_page_read_init(&s->reader, st->staged[page], st->stage_node[page].size);
	if (old_keys_are_valid(in, page)) {
		err = next_old(in, s);
	} else {
		__clear_bit(page, st->sound);
		err = pbft_page_clear(st, page) ?:
		      pbft_install_changed(in, st->tree.page[page].index / PBFT_DIGEST_LEN, 0);
	}
	return err ?: pbft_sums_restart(st, page) ?: next_new(st, s);
}

static int delete_old(struct pbft_install *in, struct stream *s)
{
	struct pbft_store *st = in->st;

	return pbft_store_del(st, st->kv, s->old.key, s->old.klen) ?:
	       pbft_store_del(st, st->leaf, s->indexed.b, s->indexed.len) ?:
	       pbft_install_changed(in, 1, 0);
}

/*
 * Write the stream's next fetched entry, and add it to the page's hash even if it is unchanged. The
 * hash is rebuilt from all entries, because a wrong one may be the reason why the page is replaced.
 * The root digest then also reveals if the disk has corrupted the entry since it was verified.
 */
static int write_new(struct pbft_install *in, struct stream *s)
{
	const struct pbft_page_entry *e = &s->new;
	struct pbft_store *st = in->st;
	struct pbft_digest vhash;
	MDB_val v;
	int err;

	pbft_value_digest(&vhash, e->value, e->vlen);
	err = pbft_sums_update(st, s->page, e->key, e->klen, e->vlen, &vhash, false);
	if (err)
		return err;
	if (!compare(&s->old, e) && !pbft_store_get(st, st->txn, st->kv, e->key, e->klen, &v) &&
	    v.mv_size == e->vlen && !memcmp(v.mv_data, e->value, e->vlen))
		return 0;
	return pbft_page_install_entry(st, s->page, e) ?:
	       pbft_install_changed(in, 1, 2 * e->klen + e->vlen);
}

static int step(struct pbft_install *in, struct stream *s)
{
	const int order = compare(&s->old, &s->new);
	const int err = order < 0 ? delete_old(in, s) : write_new(in, s) ?: next_new(in->st, s);

	return err ?: order <= 0 ? next_old(in, s) : 0;
}

/* Restore the order of the min-heap @heap, in which streams are compared by their next key. */
static void sift_down(struct stream **heap, u32 count, u32 at)
{
	for (u32 child; (child = 2 * at + 1) < count; at = child) {
		if (child + 1 < count && compare(first(heap[child + 1]), first(heap[child])) < 0)
			child++;
		if (compare(first(heap[at]), first(heap[child])) <= 0)
			return;
		swap(heap[at], heap[child]);
	}
}

int pbft_install_merge(struct pbft_install *in)
{
	struct stream *streams = calloc(PBFT_TREE_SPACE_PAGES, sizeof(*streams));
	struct stream *heap[PBFT_TREE_SPACE_PAGES];
	u32 count = 0, i;
	int err = 0;

	if (!streams)
		return pbft_store_error(in->st, -ENOMEM, "out of memory to install a state");
	for (i = 0; !err && i < PBFT_TREE_SPACE_PAGES; i++) {
		if (!test_bit(i, in->pages))
			continue;
		heap[count] = &streams[count];
		err = open_stream(in, heap[count++], i);
	}
	for (i = count / 2; !err && i--;)
		sift_down(heap, count, i);
	while (!err && count && first(heap[0])->key) {
		err = step(in, heap[0]);
		if (!err)
			sift_down(heap, count, 0);
	}
	free(streams);
	return err;
}
