// SPDX-License-Identifier: GPL-2.0
/*
 * The redis service: SCAN, the code that it shares with HSCAN, and FLUSHALL. A scan works in
 * bounded steps. Its reply is the cursor to continue from, or nil, followed by the matches.
 */
#include "redis.h"

/*
 * Maximum number of entries that one operation visits, because matching each name may be expensive.
 */
#define SCAN_MAX	1024

/* Reply space reserved for the cursor and the lengths that precede the matches. */
#define HEAD		(REDIS_NAME_MAX + 40)

int redis_scan_begin(struct redis *r, struct redis_scan *s, u32 arg)
{
	s64 count;
	const int ret = redis_integer_arg(r, arg, &count);

	if (ret)
		return ret;
	if (count < 1)
		return redis_syntax(r);
	*s = (struct redis_scan){ .pattern = r->argv[arg + 1], .at = r->op->result.len };
	if (s->pattern.len > REDIS_PATTERN_MAX)
		return redis_error(r, "ERR a pattern has at most %d bytes", REDIS_PATTERN_MAX);
	s->left = min(count, (s64)SCAN_MAX);
	return 0;
}

bool redis_scan_more(struct redis *r, struct redis_scan *s)
{
	s->full = !s->left;
	s->len = r->op->result.len;
	return !s->full;
}

int redis_scan_next(struct redis *r, struct redis_scan *s, int ret, const void *pos, u32 len)
{
	if (!ret && r->op->result.len + HEAD > r->op->result.cap)
		ret = redis_stop(r, REDIS_REPLY);
	if (ret == STOP && r->why != REDIS_ORDER && s->cursor_len) {
		/* A limit was reached: undo this entry, so that the next scan starts with it. */
		r->op->result.len = s->len;
		s->found = s->found_before;
		s->full = true;
		return 0;
	}
	s->left--;
	s->found_before = s->found;
	memcpy(s->pos, pos, len);
	s->cursor_len = len;
	return ret;
}

int redis_scan_end(struct redis *r, struct redis_scan *s)
{
	struct pbft_kv_writer *w = &r->op->result;
	const u32 len = w->len - s->at;
	u8 found[PBFT_OP_MAX];

	memcpy(found, w->out + s->at, len);
	w->len = s->at;
	return redis_reply_array(r, 2) ?:
	       (s->full ? redis_reply_bulk(r, s->pos, s->cursor_len) : redis_reply_nil(r)) ?:
	       redis_reply_array(r, s->found) ?: redis_reply(r, found, len);
}

/* ---- SCAN ------------------------------------------------------------------------ */

static int scan_key(struct redis *r, struct redis_scan *s, struct redis_str type,
		    const MDB_val *name)
{
	struct redis_str key;
	struct redis_key k;
	bool same;
	int ret = redis_peek(r, name->mv_data, name->mv_size, &k);

	if (ret)
		return ret;
	key = redis_key_name(&k);
	ret = redis_match_charged(r, s->pattern, key, &same);
	if (ret || k.stale || !same ||
	    (type.len && !redis_is(type, redis_type_name(k.type))))
		return ret;
	s->found++;
	return redis_reply_bulk(r, key.s, key.len);
}

int redis_cmd_scan(struct redis *r)
{
	struct redis_walk w;
	struct redis_scan s;
	MDB_val name, value;
	bool more;
	int ret = redis_scan_begin(r, &s, 2) ?:
		  redis_walk_start(r, &w, "", 0, r->argv[1].s, r->argv[1].len);

	if (ret)
		return ret;
	while (!(ret = redis_walk_next(&w, &name, &value, &more)) && more &&
	       redis_scan_more(r, &s)) {
		ret = redis_scan_next(r, &s, scan_key(r, &s, r->argv[4], &name), name.mv_data,
				      name.mv_size);
		if (ret || s.full)
			break;
	}
	redis_walk_end(&w);
	return ret ?: redis_scan_end(r, &s);
}

/* ---- FLUSHALL -------------------------------------------------------------------- */

#define FLUSH_KEYS	64
#define FLUSH_BYTES	(PBFT_OP_WRITES_MAX / 4)

/* Before cluster version 7, each operation deletes only some keys. */
static int flush_some(struct redis *r)
{
	u8 name[FLUSH_KEYS][REDIS_NAME_MAX];
	u32 len[FLUSH_KEYS], count = 0, bytes = 0, i;
	struct redis_key k;
	struct redis_walk w;
	MDB_val n, v;
	bool more;
	int ret = redis_walk_start(r, &w, "", 0, r->argv[1].s, r->argv[1].len);

	if (ret)
		return ret;
	while (!(ret = redis_walk_next(&w, &n, &v, &more)) && more &&
	       count < FLUSH_KEYS && bytes < FLUSH_BYTES) {
		memcpy(name[count], n.mv_data, n.mv_size);
		len[count++] = n.mv_size;
		bytes += v.mv_size;
	}
	redis_walk_end(&w);
	for (i = 0; !ret && i < count; i++)
		ret = redis_peek(r, name[i], len[i], &k) ?: redis_remove(r, &k);
	return ret ?: more ? redis_reply_bulk(r, name[count - 1], len[count - 1]) :
			     redis_reply_nil(r);
}

int redis_cmd_flushall(struct redis *r)
{
	if (!r->exact)
		return flush_some(r);
	return redis_new_generation(r) ?: redis_journal_end(r) ?: redis_reply_nil(r);
}
