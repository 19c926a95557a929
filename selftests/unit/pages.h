/* SPDX-License-Identifier: GPL-2.0 */
/* Whole pages in memory, which only tests can afford. */
#ifndef PBFT_TEST_PAGES_H
#define PBFT_TEST_PAGES_H

#include "store/page_reader.h"

/* Encode @page of @v or, with @index, its index. The caller frees *@out. Return 0 or -errno. */
static inline int test_encode(struct pbft_store *st, const struct pbft_store_view *v, u32 page,
			      bool index, u8 **out, u64 *len)
{
	struct buf o = { 0 };
	struct pbft_leaf_walk w;
	int ret = pbft_walk_start(st, v, page, &w);

	if (ret)
		return ret;
	while ((ret = pbft_walk_next(st, &w)) > 0) {
		ret = pbft_page_encode_entry(st, v, &w, index, &o);
		if (ret)
			break;
	}
	pbft_walk_end(&w);
	if (ret) {
		free(o.data);
		return ret;
	}
	*out = o.data;
	*len = o.len;
	return 0;
}

#endif /* PBFT_TEST_PAGES_H */
