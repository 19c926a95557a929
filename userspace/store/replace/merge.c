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
#include "store/page_reuse.h"
#include "store/sums.h"

/* Iterates over the old and the fetched entries of one page. A NULL key marks the end. */
struct stream {
	u32 page;
	/*
	 * Iterates over the keys that the page had before. walk.cur is NULL if those keys were
	 * found damaged and have been deleted.
	 */
	struct pbft_leaf_walk walk;
	struct pbft_page_entry old, new, prev;
	struct pbft_kv_reader reader;
	/*
	 * The index entry of the fetched entry @new, which has the digest of its value. NULL unless
	 * the fetched page is held in memory.
	 */
	const u8 *index;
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

static int next_old(struct pbft_store *st, struct stream *s)
{
	const int ret = s->walk.cur ? pbft_walk_next(st, &s->walk) : 0;

	s->old.key = ret > 0 ? (const u8 *)s->walk.key.mv_data + 2 : NULL;
	s->old.klen = s->walk.key.mv_size - 2;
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
static bool old_keys_are_valid(struct pbft_install *in, struct stream *s)
{
	struct pbft_page_entry last = { 0 };
	bool valid = true;

	if (test_bit(s->page, in->st->damaged) ||
	    pbft_walk_start(in->st, &in->before, s->page, &s->walk))
		return false;
	for (; valid; last = s->old) {
		valid = !next_old(in->st, s);
		if (!s->old.key)
			break;
		valid = (!last.key || compare(&last, &s->old) < 0) &&
			(test_bit(s->page, in->st->sound) ||
			 pbft_tree_page_of(in->st->paging, PBFT_SPACE_KV, s->old.key,
					   s->old.klen) == s->page);
	}
	pbft_walk_end(&s->walk);
	s->walk.cur = NULL;
	return valid;
}

static int open_stream(struct pbft_install *in, struct stream *s, u32 page)
{
	const u64 size = in->st->stage_node[page].size;
	struct pbft_store *st = in->st;
	const u8 *data;
	int err = pbft_store_staged_in(st, in->before.txn, page, &data);

	if (err)
		return err;
	s->page = page;
	s->index = st->held[page] ? data + size : NULL;
	pbft_page_read_init(&s->reader, data, size);
	if (old_keys_are_valid(in, s)) {
		err = pbft_walk_start(st, &in->before, page, &s->walk);
	} else {
		__clear_bit(page, st->sound);
		err = pbft_page_clear(st, page) ?:
		      pbft_install_changed(in, st->tree.page[page].index / PBFT_DIGEST_LEN, 0);
	}
	return err ?: pbft_sums_restart(st, page) ?: next_old(st, s) ?: next_new(st, s);
}

static int delete_old(struct pbft_install *in, struct stream *s)
{
	struct pbft_store *st = in->st;

	return pbft_store_del(st, st->kv, s->old.key, s->old.klen) ?:
	       pbft_store_del(st, st->leaf, s->walk.key.mv_data, s->walk.key.mv_size) ?:
	       pbft_install_changed(in, 1, 0);
}

/*
 * Write an entry in state format 2, in which a page's hash is the sum of its entries' hashes. Add
 * the entry to that sum even if it is unchanged. The sum is rebuilt from all entries, because a
 * wrong sum may be the reason why the page is replaced.
 */
static int write_summed(struct pbft_install *in, struct stream *s, const u8 *digest)
{
	const struct pbft_page_entry *e = &s->new;
	struct pbft_store *st = in->st;
	struct pbft_digest vhash;
	MDB_val v;
	int err;

	if (digest)
		memcpy(vhash.b, digest, sizeof(vhash.b));
	else
		pbft_value_digest(&vhash, e->value, e->vlen);
	err = pbft_sums_update(st, s->page, e->key, e->klen, e->vlen, &vhash, false);
	if (err)
		return err;
	if (!compare(&s->old, e) && !pbft_store_get(st, st->txn, st->kv, e->key, e->klen, &v) &&
	    v.mv_size == e->vlen && !memcmp(v.mv_data, e->value, e->vlen))
		return 0;
	return pbft_page_install_entry(st, s->page, e, vhash.b) ?:
	       pbft_install_changed(in, 1, 2 * e->klen + e->vlen);
}

/*
 * Write the stream's next fetched entry. If its page is in memory, s->index has the value's
 * verified digest. A page that was staged on disk may have been corrupted since it was verified, so
 * its values are hashed again, and the root digest reveals any change.
 */
static int write_new(struct pbft_install *in, struct stream *s)
{
	const u8 *digest = s->index ? s->index + 2 * sizeof(__le32) + s->new.klen : NULL;
	struct pbft_digest known;

	if (digest)
		s->index = digest + PBFT_DIGEST_LEN;
	if (in->st->summed)
		return write_summed(in, s, digest);
	if (pbft_known_entry(in->st, s->page, &s->new, &known))
		return 0;
	return pbft_page_install_entry(in->st, s->page, &s->new, digest) ?:
	       pbft_install_changed(in, 1, 2 * s->new.klen + s->new.vlen);
}

static int step(struct pbft_install *in, struct stream *s)
{
	const int order = compare(&s->old, &s->new);
	const int err = order < 0 ? delete_old(in, s) : write_new(in, s) ?: next_new(in->st, s);

	return err ?: order <= 0 ? next_old(in->st, s) : 0;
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
	for (i = 0; i < count; i++)
		if (streams[i].walk.cur)
			pbft_walk_end(&streams[i].walk);
	free(streams);
	return err;
}
