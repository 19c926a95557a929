// SPDX-License-Identifier: GPL-2.0
/* Reads and verifies pages of any size in constant memory: see page_reader.h. */
#include <errno.h>
#include "page_reader.h"

void pbft_page_open_encoded(struct pbft_page_reader *r, u32 page, const void *data, u64 len)
{
	*r = (struct pbft_page_reader){ .page = page };
	pbft_page_read_init(&r->encoded, data, len);
}

int pbft_page_open(struct pbft_page_reader *r, struct pbft_store *st,
		   const struct pbft_store_view *v, u32 page)
{
	int err;

	*r = (struct pbft_page_reader){ .page = page, .view = v };
	err = pbft_walk_start(st, v, page, &r->walk);
	r->st = err ? NULL : st;
	return err;
}

int pbft_page_read(struct pbft_page_reader *r)
{
	int ret;

	if (!r->st)
		return pbft_page_next(&r->encoded, r->page, &r->prev, &r->at);
	ret = pbft_walk_next(r->st, &r->walk);
	if (ret <= 0)
		return ret;
	buf_clear(&r->entry);
	ret = pbft_page_encode_entry(r->st, r->view, &r->walk, false, &r->entry);
	if (ret)
		return ret;
	pbft_page_read_init(&r->encoded, r->entry.data, r->entry.len);
	ret = pbft_page_next(&r->encoded, r->page, &r->prev, &r->at);
	/* The next entry overwrites the buffer, but the key in the database stays. */
	r->prev.key = (const u8 *)r->walk.key.mv_data + 2;
	r->prev.klen = r->walk.key.mv_size - 2;
	return ret;
}

void pbft_page_close(struct pbft_page_reader *r)
{
	if (r->st)
		pbft_walk_end(&r->walk);
	free(r->entry.data);
}

int pbft_page_check(struct pbft_page_reader *r, const struct pbft_tree_node *want,
		    struct pbft_page_sum *sum)
{
	const struct pbft_page_entry *e = &r->at;
	struct pbft_tree_node got;
	struct pbft_digest vhash;
	int ret;

	pbft_page_sum_start(sum, r->page, true);
	while ((ret = pbft_page_read(r)) > 0) {
		ret = pbft_page_entry_digest(r->page, e, &vhash);
		if (ret)
			break;
		pbft_page_sum_add(sum, e->key, e->klen, e->vlen, &vhash);
	}
	ret = ret ?: pbft_page_sum_done(sum, &got);
	if (!ret && (got.size != want->size || got.index != want->index ||
		     !pbft_digest_eq(&got.digest, &want->digest)))
		ret = -EBADMSG;
	return ret;
}

int pbft_page_verify_into(struct pbft_page_sum *sum, u32 page, const struct pbft_tree_node *want,
			  const void *data, u64 len)
{
	struct pbft_page_reader r;

	pbft_page_open_encoded(&r, page, data, len);
	return len == want->size ? pbft_page_check(&r, want, sum) : -EBADMSG;
}

int pbft_page_verify(u32 page, const struct pbft_tree_node *want,
		     const void *data, u64 len)
{
	struct pbft_page_sum sum = { 0 };
	int ret = pbft_page_verify_into(&sum, page, want, data, len);

	pbft_page_sum_free(&sum);
	return ret;
}
