// SPDX-License-Identifier: GPL-2.0
/*
 * Lets state transfer fetch only those values of a page that this replica lacks. If it always
 * fetched whole pages, it could never catch up while a small part of every page keeps changing.
 *
 * The replica first fetches the page's index, which lists each key with the digest of its value. It
 * then copies matching values from its own state, or from a version of the page that it fetched for
 * an earlier checkpoint.
 */
#include <linux/unaligned.h>
#include <errno.h>
#include <stdio.h>
#include "store/page_reader.h"

/* One entry of a page's index: a key, with the length and digest of its value. */
struct index_entry {
	const u8 *key;
	u32 klen, vlen;
	struct pbft_digest vhash;
};

static int next_index(struct pbft_kv_reader *r, struct index_entry *e)
{
	if (pbft_kv_read_end(r))
		return 0;
	if (pbft_kv_read_u32(r, &e->klen) || pbft_kv_read_u32(r, &e->vlen) ||
	    (u64)(r->end - r->p) < (u64)e->klen + PBFT_DIGEST_LEN)
		return -EBADMSG;
	e->key = r->p;
	memcpy(e->vhash.b, r->p + e->klen, PBFT_DIGEST_LEN);
	r->p += e->klen + PBFT_DIGEST_LEN;
	return 1;
}

/* A version of the page from which values are reused, read in ascending key order. */
struct base {
	struct pbft_page_reader r;
	bool have;		/* r.at holds the current entry */
};

static void base_next(struct base *b)
{
	b->have = pbft_page_read(&b->r) > 0;
}

/* Open the local page, and the version that was fetched earlier, if there is one. */
static int open_bases(struct pbft_store *st, u32 page, struct base b[2])
{
	const int err = pbft_store_begin(st);

	if (err)
		return err;
	if (!pbft_page_open(&b[0].r, st, NULL, page))
		base_next(&b[0]);
	if (!st->staged[page])
		return 0;
	pbft_page_open_encoded(&b[1].r, page, st->staged[page], st->stage_node[page].size);
	base_next(&b[1]);
	return 0;
}

/* Return the value of @e if the page @b has the same key and value, or else NULL. */
static const u8 *find(struct base *b, u32 page, const struct index_entry *e)
{
	const struct pbft_page_entry *at = &b->r.at;
	struct pbft_digest vhash;

	while (b->have && pbft_key_cmp(at->key, at->klen, e->key, e->klen) < 0)
		base_next(b);
	if (!b->have || at->vlen != e->vlen || pbft_key_cmp(at->key, at->klen, e->key, e->klen) ||
	    pbft_page_entry_digest(page, at, &vhash) || !pbft_digest_eq(&vhash, &e->vhash))
		return NULL;
	return at->value;
}

static int fill(u32 page, const struct pbft_tree_node *want, const void *index,
		u8 *buf, struct base b[2],
		void (*missing)(void *arg, u64 off, u64 len), void *arg)
{
	struct pbft_kv_reader r;
	struct index_entry e;
	const u8 *value;
	u64 off = 0;
	int ret;

	pbft_page_read_init(&r, index, want->index);
	while ((ret = next_index(&r, &e)) > 0) {
		if (want->size - off < 8 + (u64)e.klen + e.vlen)
			return -EBADMSG;
		put_unaligned_le32(e.klen, buf + off);
		memcpy(buf + off + 4, e.key, e.klen);
		put_unaligned_le32(e.vlen, buf + off + 4 + e.klen);
		off += 8 + e.klen;
		value = find(&b[0], page, &e) ?: find(&b[1], page, &e);
		if (value)
			memcpy(buf + off, value, e.vlen);
		else if (e.vlen)
			missing(arg, off, e.vlen);
		off += e.vlen;
	}
	return ret || off == want->size ? ret : -EBADMSG;
}

int pbft_page_prefill(struct pbft_store *st, u32 page,
		      const struct pbft_tree_node *want, const void *index,
		      u8 *buf, void (*missing)(void *arg, u64 off, u64 len),
		      void *arg)
{
	const bool mine = pbft_store_idle(st);
	struct base b[2];
	int err;

	memset(b, 0, sizeof(b));
	err = open_bases(st, page, b);
	if (!err)
		err = fill(page, want, index, buf, b, missing, arg);
	pbft_page_close(&b[0].r);
	if (mine)
		pbft_store_abort(st);
	/* Damage in the local page is no error, because that page will be replaced. */
	if (!err)
		st->err[0] = 0;
	if (err == -EBADMSG) {
		snprintf(st->err, sizeof(st->err),
			 "the certified state is malformed: page %u does not match its index",
			 page);
		err = -EIO;
	}
	return err;
}
