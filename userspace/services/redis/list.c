// SPDX-License-Identifier: GPL-2.0
/*
 * The redis service: commands on lists. Each element is a record, keyed by its position. The first
 * is at k->first, which can be any number, so that a list can grow at both ends.
 */
#include "redis.h"

static int find_list(struct redis *r, u32 arg, struct redis_key *k)
{
	const int ret = redis_find_type(r, r->argv[arg], REDIS_LIST, k);

	if (!ret && !k->exists)
		k->size = 0;
	return ret;
}

/* ---- elements, indexed from 0 ---------------------------------------------------- */

/* Get element @i of the list @k. *@v is valid until the next write. */
static int get(struct redis *r, const struct redis_key *k, u64 i, struct redis_str *v)
{
	u8 key[REDIS_ITEM_KEY];
	MDB_val found = { 0, "" };
	int err;

	redis_item_key(key, k->id, k->first + i);
	err = redis_get(r, key, sizeof(key), &found);
	*v = (struct redis_str){ found.mv_data, found.mv_size };
	return err == -ENOENT ? redis_damaged(r) : err ?: redis_charge(r, found.mv_size);
}

static int put(struct redis *r, const struct redis_key *k, u64 i, struct redis_str v)
{
	u8 key[REDIS_ITEM_KEY];

	redis_item_key(key, k->id, k->first + i);
	return redis_put(r, key, sizeof(key), v.s, v.len);
}

/* Copy element @i of the list @from to element @j of the list @to. */
static int copy(struct redis *r, const struct redis_key *from, u64 i, const struct redis_key *to,
		u64 j)
{
	u8 value[PBFT_KV_VALUE_MAX];
	struct redis_str v;
	const int ret = get(r, from, i, &v);

	if (ret)
		return ret;
	memcpy(value, v.s, v.len);
	return put(r, to, j, (struct redis_str){ value, v.len });
}

static int reply_element(struct redis *r, const struct redis_key *k, u64 i)
{
	struct redis_str v;

	return get(r, k, i, &v) ?: redis_reply_bulk(r, v.s, v.len);
}

/* Remove @count elements from one end of the list @k. The caller must then call redis_save(). */
static int remove_from_end(struct redis *r, struct redis_key *k, bool left, u64 count)
{
	u8 key[REDIS_ITEM_KEY];
	int ret = 0;

	for (; !ret && count; count--) {
		redis_item_key(key, k->id, k->first + (left ? 0 : k->size - 1));
		ret = redis_delete(r, key, sizeof(key));
		k->first += left;
		k->size--;
	}
	return ret;
}

static int add(struct redis *r, struct redis_key *k, bool left, struct redis_str v)
{
	k->first -= left;
	k->size++;
	return put(r, k, left ? 0 : k->size - 1, v);
}

/* New elements may have taken the positions of trimmed ones that are not removed yet. */
static int save_grown(struct redis *r, struct redis_key *k)
{
	return redis_spare_elements(r, k) ?: redis_save(r, k);
}

/* ---- LPUSH, LPOP and related commands -------------------------------------------- */

static int push(struct redis *r, bool left, bool always)
{
	struct redis_key k;
	int ret = find_list(r, 1, &k);
	u32 i;

	if (!ret && !k.exists && !always)
		return redis_reply_int(r, 0);
	ret = ret ?: redis_begin(r, &k, REDIS_LIST);
	for (i = 2; !ret && i < r->argc; i++)
		ret = add(r, &k, left, r->argv[i]);
	return ret ?: save_grown(r, &k) ?: redis_reply_int(r, k.size);
}

int redis_cmd_lpush(struct redis *r)
{
	return push(r, true, true);
}

int redis_cmd_rpush(struct redis *r)
{
	return push(r, false, true);
}

int redis_cmd_lpushx(struct redis *r)
{
	return push(r, true, false);
}

int redis_cmd_rpushx(struct redis *r)
{
	return push(r, false, false);
}

static int pop_many(struct redis *r, struct redis_key *k, bool left, s64 count)
{
	s64 i;
	int ret;

	if (!k->exists)
		return redis_reply_no_array(r);
	count = min(count, (s64)k->size);
	ret = redis_reply_array(r, count);
	for (i = 0; !ret && i < count; i++)
		ret = reply_element(r, k, left ? i : (s64)k->size - 1 - i);
	return ret || !count ? ret : remove_from_end(r, k, left, count) ?: redis_save(r, k);
}

static int pop(struct redis *r, bool left)
{
	struct redis_key k;
	s64 count = 1;
	int ret = 0;

	if (r->argc > 3)
		return redis_error(r, "ERR wrong number of arguments for '%s' command", r->name);
	if (r->argc == 3 && (!redis_integer(r->argv[2], &count) || count < 0))
		return redis_error(r, "ERR value is out of range, must be positive");
	ret = find_list(r, 1, &k);
	if (ret)
		return ret;
	if (r->argc == 3)
		return pop_many(r, &k, left, count);
	if (!k.exists)
		return redis_reply_nil(r);
	return reply_element(r, &k, left ? 0 : k.size - 1) ?: remove_from_end(r, &k, left, 1) ?:
	       redis_save(r, &k);
}

int redis_cmd_lpop(struct redis *r)
{
	return pop(r, true);
}

int redis_cmd_rpop(struct redis *r)
{
	return pop(r, false);
}

/* Move an element from one end of a list to one end of the same or another list. */
static int move(struct redis *r, bool from_left, bool to_left)
{
	u8 value[PBFT_KV_VALUE_MAX];
	struct redis_key from, to;
	struct redis_str v;
	int ret = find_list(r, 1, &from);

	if (!ret && !from.exists)
		return redis_reply_nil(r);
	ret = ret ?: find_list(r, 2, &to) ?: get(r, &from, from_left ? 0 : from.size - 1, &v);
	if (ret)
		return ret;
	memcpy(value, v.s, v.len);
	v.s = value;
	ret = remove_from_end(r, &from, from_left, 1);
	if (!ret && from.len == to.len && !memcmp(from.name, to.name, to.len))
		ret = add(r, &from, to_left, v) ?: save_grown(r, &from);
	else if (!ret)
		ret = redis_save(r, &from) ?: redis_begin(r, &to, REDIS_LIST) ?:
		      add(r, &to, to_left, v) ?: save_grown(r, &to);
	return ret ?: redis_reply_bulk(r, v.s, v.len);
}

int redis_cmd_rpoplpush(struct redis *r)
{
	return move(r, false, true);
}

static bool side(struct redis_str s, bool *left)
{
	*left = redis_is(s, "left");
	return *left || redis_is(s, "right");
}

int redis_cmd_lmove(struct redis *r)
{
	bool from_left, to_left;

	if (!side(r->argv[3], &from_left) || !side(r->argv[4], &to_left))
		return redis_syntax(r);
	return move(r, from_left, to_left);
}

/* ---- access by index ------------------------------------------------------------- */

int redis_cmd_llen(struct redis *r)
{
	struct redis_key k;

	return find_list(r, 1, &k) ?: redis_reply_int(r, k.size);
}

/* Like Redis, cluster version 7 parses the index only if there is a list. */
static int find_index(struct redis *r, struct redis_key *k, s64 *i)
{
	*i = 0;
	if (!r->exact)
		return redis_integer_arg(r, 2, i) ?: find_list(r, 1, k);
	return find_list(r, 1, k) ?: k->exists ? redis_integer_arg(r, 2, i) : 0;
}

int redis_cmd_lindex(struct redis *r)
{
	struct redis_key k;
	s64 i;
	int ret = find_index(r, &k, &i);

	if (ret)
		return ret;
	i += i < 0 ? (s64)k.size : 0;
	return i < 0 || i >= (s64)k.size ? redis_reply_nil(r) : reply_element(r, &k, i);
}

int redis_cmd_lset(struct redis *r)
{
	struct redis_key k;
	s64 i;
	int ret = find_index(r, &k, &i);

	if (ret)
		return ret;
	if (!k.exists)
		return redis_error(r, "ERR no such key");
	i += i < 0 ? (s64)k.size : 0;
	if (i < 0 || i >= (s64)k.size)
		return redis_error(r, "ERR index out of range");
	return put(r, &k, i, r->argv[3]) ?: redis_save(r, &k) ?: redis_reply_ok(r);
}

/* Parse arguments 2 and 3 into the half-open range [*@from, *@to). */
static int range(struct redis *r, struct redis_key *k, s64 *from, s64 *to)
{
	int ret = redis_integer_arg(r, 2, from) ?: redis_integer_arg(r, 3, to) ?:
		  find_list(r, 1, k);
	const s64 size = ret ? 0 : k->size;

	*from = max(*from < 0 ? *from + size : *from, (s64)0);
	*to = min(*to < 0 ? *to + size : *to, size - 1) + 1;
	if (*from >= *to)
		*from = *to = 0;
	return ret;
}

int redis_cmd_lrange(struct redis *r)
{
	struct redis_key k;
	s64 from, to;
	int ret = range(r, &k, &from, &to) ?: redis_reply_array(r, to - from);

	for (; !ret && from < to; from++)
		ret = reply_element(r, &k, from);
	return ret;
}

/*
 * Keep only the elements in [@from, @to) by copying them to a new list id. The old elements are
 * removed in the background, so that LTRIM can drop any number of them.
 */
static int keep(struct redis *r, struct redis_key *k, u64 from, u64 to)
{
	struct redis_key old = *k;
	u64 i;
	int ret = redis_unlink_elements(r, k) ?: redis_new_id(r, &k->id);

	for (i = from; !ret && i < to; i++)
		ret = copy(r, &old, i, k, i - from);
	k->size = to - from;
	return ret;
}

/* Cluster version 7 copies nothing, so neither the number kept nor the number dropped matters. */
static int keep_in_place(struct redis *r, struct redis_key *k, u64 from, u64 to)
{
	k->first += from;
	k->size = to - from;
	return redis_unlink_trimmed(r, k);
}

int redis_cmd_ltrim(struct redis *r)
{
	struct redis_key k;
	s64 from, to;
	int ret = range(r, &k, &from, &to);

	if (ret || !k.exists || to - from == (s64)k.size)
		return ret ?: (k.exists ? redis_touch(r, &k) : 0) ?: redis_reply_ok(r);
	if (from == to)
		ret = redis_remove(r, &k);
	else if (r->exact && k.size - (to - from) > REDIS_PORTION)
		ret = keep_in_place(r, &k, from, to) ?: redis_save(r, &k);
	else if (!r->exact && 2 * (to - from) < (s64)k.size)
		ret = keep(r, &k, from, to) ?: redis_save(r, &k);
	else
		ret = remove_from_end(r, &k, false, k.size - to) ?:
		      remove_from_end(r, &k, true, from) ?: redis_save(r, &k);
	return ret ?: redis_reply_ok(r);
}

/* ---- access by value ------------------------------------------------------------- */

static bool same(struct redis_str a, struct redis_str b)
{
	return a.len == b.len && !memcmp(a.s, b.s, a.len);
}

/* Advance *@i to the first element that equals @v, or to k->size if there is none. */
static int seek(struct redis *r, const struct redis_key *k, struct redis_str v, u64 *i)
{
	struct redis_str at;
	int ret = 0;

	for (; *i < k->size; ++*i) {
		ret = get(r, k, *i, &at);
		if (ret || same(at, v))
			break;
	}
	return ret;
}

int redis_cmd_linsert(struct redis *r)
{
	const bool before = redis_is(r->argv[2], "before");
	struct redis_key k;
	u64 at = 0, i;
	int ret;

	if (!before && !redis_is(r->argv[2], "after"))
		return redis_syntax(r);
	ret = find_list(r, 1, &k) ?: seek(r, &k, r->argv[3], &at);
	if (ret || at == k.size)
		return ret ?: redis_reply_int(r, k.exists ? -1 : 0);
	at += !before;
	/* Cluster version 7 moves the shorter side. */
	if (r->exact && at < k.size / 2) {
		k.first--;
		for (i = 0; !ret && i < at; i++)
			ret = copy(r, &k, i + 1, &k, i);
	} else {
		for (i = k.size; !ret && i > at; i--)
			ret = copy(r, &k, i - 1, &k, i);
	}
	k.size++;
	return ret ?: put(r, &k, at, r->argv[4]) ?: save_grown(r, &k) ?: redis_reply_int(r, k.size);
}

/* The @count elements at one end of a list. */
struct end_part {
	bool left;
	u64 count;
};

/* Return the index of the element that has @distance others between itself and that end. */
static u64 index_from(const struct redis_key *k, bool left, u64 distance)
{
	return left ? distance : k->size - 1 - distance;
}

/* Walk through @part towards its end, remove up to @most matches, and move the others inwards. */
static int remove_matches(struct redis *r, struct redis_key *k, struct end_part part, u64 most,
			  u64 *gone)
{
	u8 value[PBFT_KV_VALUE_MAX];
	struct redis_str v;
	int ret = 0;

	while (!ret && part.count--) {
		const u64 from = index_from(k, part.left, part.count);
		const u64 to = index_from(k, part.left, part.count + *gone);

		ret = get(r, k, from, &v);
		if (!ret && *gone < most && same(v, r->argv[3]))
			++*gone;
		else if (!ret && *gone && r->exact)
			ret = put(r, k, to, (struct redis_str){ memcpy(value, v.s, v.len), v.len });
		else if (!ret && *gone)
			ret = copy(r, k, from, k, to);	/* whose second read counts as work */
	}
	return ret || !*gone ? ret : remove_from_end(r, k, part.left, *gone) ?: redis_save(r, k);
}

/* Find the distances of the first and the last of up to @most matches from one end. */
static int find_matches(struct redis *r, const struct redis_key *k, bool left, u64 most, u64 *first,
			u64 *last)
{
	struct redis_str v;
	int ret = 0;

	*first = k->size;
	for (u64 i = 0; !ret && most && i < k->size; i++) {
		ret = get(r, k, index_from(k, left, i), &v);
		if (ret || !same(v, r->argv[3]))
			continue;
		*first = min(*first, i);
		*last = i;
		most--;
	}
	return ret;
}

/* Find the shortest part that has the matches to remove. @count is that of LREM. */
static int find_part(struct redis *r, const struct redis_key *k, s64 count, u64 most,
		     struct end_part *part)
{
	const bool left = count >= 0;
	u64 first, last = 0, from_far;
	int ret = find_matches(r, k, left, count ? most : 1, &first, &last);

	if (!ret && !count && first < k->size) {
		ret = find_matches(r, k, !left, 1, &from_far, &last);
		last = k->size - 1 - from_far;
	}
	if (first < k->size && last + 1 < k->size - first)
		*part = (struct end_part){ left, last + 1 };
	else
		*part = (struct end_part){ !left, k->size - first };
	return ret;
}

/* A negative count makes the search start from the right. */
int redis_cmd_lrem(struct redis *r)
{
	struct redis_key k;
	struct end_part part;
	u64 gone = 0, most;
	s64 count;
	int ret = redis_integer_arg(r, 2, &count) ?: find_list(r, 1, &k);

	if (ret)
		return ret;
	most = count > 0 ? (u64)count : count ? -(u64)count : k.size;
	part = (struct end_part){ count < 0, k.size };
	ret = r->exact ? find_part(r, &k, count, most, &part) : 0;
	return ret ?: remove_matches(r, &k, part, most, &gone) ?: redis_reply_int(r, gone);
}

struct find {
	s64 rank, count, maxlen;
	bool many;
};

static int check_options(struct redis *r, const struct find *f)
{
	if (!f->rank || f->rank == -S64_MAX - 1)
		return redis_error(r, "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list");
	if (f->count < 0)
		return redis_error(r, "ERR COUNT can't be negative");
	return f->maxlen < 0 ? redis_error(r, "ERR MAXLEN can't be negative") : 0;
}

static int find_options(struct redis *r, struct find *f)
{
	s64 *to;
	u32 i;
	int ret;

	for (i = 3; i < r->argc; i += 2) {
		if (redis_is(r->argv[i], "rank"))
			to = &f->rank;
		else if (redis_is(r->argv[i], "count"))
			to = &f->count;
		else if (redis_is(r->argv[i], "maxlen"))
			to = &f->maxlen;
		else
			return redis_syntax(r);
		if (i + 1 == r->argc)
			return redis_syntax(r);
		ret = redis_integer_arg(r, i + 1, to) ?: r->exact ? check_options(r, f) : 0;
		if (ret)
			return ret;
		f->many |= to == &f->count;
	}
	return check_options(r, f);
}

int redis_cmd_lpos(struct redis *r)
{
	struct find f = { .rank = 1, .count = 1 };
	u64 found[PBFT_OP_MAX / 8], i, at, most, n = 0;
	struct redis_key k;
	struct redis_str v;
	s64 skip;
	int ret = find_options(r, &f) ?: find_list(r, 1, &k);

	if (ret)
		return ret;
	skip = (f.rank < 0 ? -f.rank : f.rank) - 1;
	most = f.maxlen ? min(k.size, (u64)f.maxlen) : k.size;
	for (i = 0; i < most && (!f.count || n < (u64)f.count); i++) {
		at = f.rank > 0 ? i : k.size - 1 - i;
		ret = get(r, &k, at, &v);
		if (ret)
			return ret;
		if (!same(v, r->argv[2]) || skip-- > 0)
			continue;
		if (n == ARRAY_SIZE(found))
			return redis_stop(r, REDIS_REPLY);
		found[n++] = at;
	}
	if (!f.many)
		return n ? redis_reply_int(r, found[0]) : redis_reply_nil(r);
	ret = redis_reply_array(r, n);
	for (i = 0; !ret && i < n; i++)
		ret = redis_reply_int(r, found[i]);
	return ret;
}
