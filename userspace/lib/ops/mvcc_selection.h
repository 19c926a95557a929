/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The filters and the order of a range of mvcc. The service applies them to each page, so that it
 * sends few keys. The client applies them again to all pages together.
 */
#ifndef PBFT_LIB_OPS_MVCC_SELECTION_H
#define PBFT_LIB_OPS_MVCC_SELECTION_H

#include <stdio.h>

#include "mvcc.h"

/*
 * From cluster version 7 on, a RANGE or MVCC_OP_PAGE with this flag ends with a selection. The page
 * counts all its keys, but lists only those that pass the filters, and of these only the first
 * @limit by the selection's order. It lists them in the order of the keys.
 */
#define MVCC_SELECT		(1u << 5)
#define MVCC_SELECTION_SIZE	36

struct mvcc_selection {
	u8 sort;		/* enum pbft_mvcc_field, up to PBFT_MVCC_MOD_REVISION */
	u8 descend;
	u16 lock;		/* if not 0, the length of a prefix whose contenders pass */
	s64 min_mod, max_mod, min_create, max_create;	/* 0: no bound */
};

static inline void mvcc_put_selection(struct pbft_kv_writer *w, struct mvcc_selection s)
{
	mvcc_put(w, s.sort, 1);
	mvcc_put(w, s.descend, 1);
	mvcc_put(w, s.lock, 2);
	mvcc_put(w, s.min_mod, 8);
	mvcc_put(w, s.max_mod, 8);
	mvcc_put(w, s.min_create, 8);
	mvcc_put(w, s.max_create, 8);
}

static inline struct mvcc_selection mvcc_get_selection(struct mvcc_reader *r)
{
	struct mvcc_selection s;

	s.sort = mvcc_get(r, 1);
	s.descend = mvcc_get(r, 1);
	s.lock = mvcc_get(r, 2);
	s.min_mod = mvcc_get(r, 8);
	s.max_mod = mvcc_get(r, 8);
	s.min_create = mvcc_get(r, 8);
	s.max_create = mvcc_get(r, 8);
	r->bad |= s.sort > PBFT_MVCC_MOD_REVISION || s.descend > 1;
	return s;
}

static inline bool mvcc_is_within(s64 revision, s64 least, s64 most)
{
	return (!least || revision >= least) && (!most || revision <= most);
}

/*
 * The key of a contender is the lock's prefix followed by the key's lease id. Other keys with that
 * prefix, such as those of a lock "NAME/other", must not block the lock.
 */
static inline bool mvcc_is_contender(struct pbft_slice key, size_t prefix, u64 lease)
{
	char id[17];
	const size_t len = sprintf(id, "%llx", (unsigned long long)lease);

	return lease && key.len == prefix + len && !memcmp((const u8 *)key.data + prefix, id, len);
}

static inline bool mvcc_passes(const struct mvcc_selection *s, struct pbft_slice key, s64 mod,
			       s64 create, u64 lease)
{
	return mvcc_is_within(mod, s->min_mod, s->max_mod) &&
	       mvcc_is_within(create, s->min_create, s->max_create) &&
	       (!s->lock || mvcc_is_contender(key, s->lock, lease));
}

#endif /* PBFT_LIB_OPS_MVCC_SELECTION_H */
