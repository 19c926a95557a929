// SPDX-License-Identifier: GPL-2.0
/* The redis service: iteration over keys. */
#include "redis.h"

/*
 * A name that sorts after all internal records, whose names begin with a zero byte and an enum
 * redis_record. An iteration over the keys skips them by continuing from here.
 */
static const u8 behind[] = { 0, 0xff };

static int start(struct redis_walk *w, const void *from, u32 flen)
{
	return redis_pairs_start(w->r, &w->pairs, w->prefix, w->plen, from, flen);
}

int redis_walk_start(struct redis *r, struct redis_walk *w, const void *prefix, u32 plen,
		     const void *from, u32 flen)
{
	*w = (struct redis_walk){ .r = r, .prefix = prefix, .plen = plen };
	return start(w, from, flen);
}

int redis_walk_next(struct redis_walk *w, MDB_val *name, MDB_val *value, bool *more)
{
	const u8 *s;
	int ret = redis_pairs_next(&w->pairs, name, value);

	s = name->mv_data;
	if (ret > 0 && name->mv_size > 1 && !s[0] && s[1] >= REDIS_RECORD) {
		redis_pairs_end(&w->pairs);
		ret = start(w, behind, sizeof(behind)) ?:
		      redis_pairs_next(&w->pairs, name, value);
	}
	*more = ret > 0;
	return ret > 0 && name->mv_size > REDIS_NAME_MAX ? redis_damaged(w->r) : min(ret, 0);
}

void redis_walk_end(struct redis_walk *w)
{
	redis_pairs_end(&w->pairs);
}
