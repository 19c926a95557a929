// SPDX-License-Identifier: GPL-2.0
/*
 * Stores the head of each key, which describes its newest version, in the order of the keys.
 *
 * A short key is part of its record's key. A long key does not fit there, so long keys form a trie.
 * The record for each part but the last is a link, whose key is that part and a zero byte. It thus
 * sorts where the keys below it belong. It names the node that holds their next parts.
 *
 * Each write of a long key rewrites its links. That wakes the polls which wait for the first one.
 *
 * From cluster version 7 on, a deletion moves the head of a short key to a second index. A walk
 * over the present keys thus costs the same however many were deleted. Long keys stay, because
 * every link must lead to a head, or else one step of a walk could pass any number of links.
 */
#include "mvcc.h"

#define NODE_PREFIX	(1 + 12 + 1)	/* MVCC_NODE, the node's position, and its level */
#define PART		(PBFT_STATE_KEY_MAX - NODE_PREFIX - 1)

_Static_assert(PBFT_MVCC_KEY_MAX + (MVCC_LEVELS - 1) * PART >= MVCC_BOUND_MAX, "the levels suffice");

struct link {
	u64 rev, index;		/* the position of the event that created the node, as its name */
	u64 heads;		/* the keys below this link */
};

#define LINK_NUMBERS	(sizeof(struct link) / sizeof(u64))

/* Return the offset in a key at which its part of @level begins. */
static u32 part_start(u32 level)
{
	return level ? PBFT_MVCC_KEY_MAX + (level - 1) * PART : 0;
}

bool mvcc_has_link(struct pbft_slice key, u32 level)
{
	return key.len > part_start(level + 1);
}

/* Build the key of the head or link that @key has in @node. */
struct mvcc_key *mvcc_head_key(struct mvcc_key *k, struct mvcc_pos node, u32 level,
			       struct pbft_slice key)
{
	const u32 start = part_start(level), end = min_t(size_t, key.len, part_start(level + 1));

	if (level)
		mvcc_key_number(mvcc_key_pos(k, MVCC_NODE, node), level, 1);
	else
		mvcc_key(k, MVCC_HEAD);
	mvcc_key_bytes(k, (struct pbft_slice){ (const u8 *)key.data + start, end - start });
	return mvcc_has_link(key, level) ? mvcc_key_number(k, 0, 1) : k;
}

/* Given the key @k of a head, build the key that it has in the index of deleted keys. */
static struct mvcc_key *deleted_key(struct mvcc_key *to, const struct mvcc_key *k)
{
	return mvcc_key_bytes(mvcc_key(to, MVCC_DELETED_HEAD),
			      (struct pbft_slice){ k->b + 1, k->len - 1 });
}

/* The empty key is only ever deleted, and its head must change to wake the polls. */
static bool moves_when_deleted(const struct mvcc *m, struct pbft_slice key)
{
	return mvcc_has(m, SELECTION) && key.len && !mvcc_is_long(key);
}

static struct mvcc_pos node_of(const struct link *l)
{
	return (struct mvcc_pos){ l->rev, l->index };
}

/* Advance *@l to the link of @key at @level, whose key is left in @k. Return like mvcc_load(). */
static int follow(struct mvcc *m, struct pbft_slice key, u32 level, struct link *l,
		  struct mvcc_key *k)
{
	return mvcc_load_numbers(m, mvcc_head_key(k, node_of(l), level, key), (u64 *)l, LINK_NUMBERS);
}

int mvcc_head(struct mvcc *m, struct pbft_slice key, struct mvcc_version *v)
{
	struct link l = { 0 };
	struct mvcc_key k, deleted;
	MDB_val value;
	u32 level = 0;
	int err = 0;

	while (!err && mvcc_has_link(key, level))
		err = follow(m, key, level++, &l, &k);
	if (!err) {
		err = mvcc_load(m, mvcc_head_key(&k, node_of(&l), level, key), &value);
		if (err == -ENOENT && moves_when_deleted(m, key))
			err = mvcc_load(m, deleted_key(&deleted, &k), &value);
	}
	*v = (struct mvcc_version){ 0 };
	return err == -ENOENT ? 0 : err ?: mvcc_decode_head(m, &value, v);
}

/*
 * Add the count of @change to the links of @key, and set @k to the key of its head. A new link
 * becomes a copy of @change, and a link without heads is removed.
 */
static int update_links(struct mvcc *m, struct pbft_slice key, const struct link *change,
			struct mvcc_key *k)
{
	struct link l = { 0 };
	u32 level;

	for (level = 0; mvcc_has_link(key, level); level++) {
		int err = follow(m, key, level, &l, k);

		if (err && err != -ENOENT)
			return err;
		l.heads += change->heads;
		if (err)
			l = *change;
		err = l.heads ? mvcc_store_numbers(m, k, (u64 *)&l, LINK_NUMBERS) : mvcc_erase(m, k);
		if (err)
			return err;
	}
	mvcc_head_key(k, node_of(&l), level, key);
	return 0;
}

int mvcc_store_head(struct mvcc *m, struct pbft_slice key, const struct mvcc_version *old,
		    const struct mvcc_version *v, struct pbft_slice record)
{
	const struct link change = { v->pos.rev, v->pos.index, !old->depth };
	struct mvcc_key k, deleted;
	int err = update_links(m, key, &change, &k);

	/* The record @k must change last, because mvcc_offer_write() refers to the last change. */
	if (!err && moves_when_deleted(m, key) && !v->version)
		return mvcc_store(m, deleted_key(&deleted, &k), record.data, record.len) ?:
		       mvcc_erase(m, &k);
	if (!err && moves_when_deleted(m, key) && old->depth && !old->version)
		err = mvcc_erase(m, deleted_key(&deleted, &k));
	return err ?: mvcc_store(m, &k, record.data, record.len);
}

int mvcc_erase_head(struct mvcc *m, struct pbft_slice key)
{
	u8 copy[PBFT_MVCC_LONG_KEY_MAX];
	struct mvcc_key k, deleted;

	key.data = memcpy(copy, key.data, key.len);
	return update_links(m, key, &(struct link){ .heads = -1 }, &k) ?: mvcc_erase(m, &k) ?:
	       moves_when_deleted(m, key) ? mvcc_erase(m, deleted_key(&deleted, &k)) : 0;
}

static int check_bound(struct mvcc *m, struct pbft_slice bound)
{
	struct mvcc_key k;
	const int err = mvcc_is_long(bound) ? follow(m, bound, 0, &(struct link){ 0 }, &k) : -ENOENT;

	return err == -ENOENT ? 0 : err ?: PBFT_MVCC_LONG_KEY;
}

/* The end of an empty range is ignored, because it may lie among keys that the client cannot read. */
int mvcc_check_truncation(struct mvcc *m, const struct mvcc_range *range)
{
	if (!mvcc_has(m, LONG_KEYS) || m->key_max > PBFT_MVCC_KEY_MAX)
		return 0;
	return check_bound(m, range->key) ?:
	       mvcc_cmp(range->end, range->key) > 0 ? check_bound(m, range->end) : 0;
}

/* ---- walking over a range ------------------------------------------------------------ */

static u32 indexes(const struct mvcc_walk *w)
{
	return 1 + (w->history && !w->level);
}

/* Continue in the node of w->level, at the record for @key. */
static int seek(struct mvcc *m, struct mvcc_walk *w, struct pbft_slice key)
{
	int err = 0;

	mvcc_walk_end(w);
	w->work += 2 * MVCC_SEEK;
	mvcc_head_key(&w->index[0].from, w->node[w->level], w->level, key);
	if (indexes(w) > 1)
		deleted_key(&w->index[1].from, &w->index[0].from);
	for (struct mvcc_index *x = w->index; !err && x < w->index + indexes(w); x++) {
		x->fetched = false;
		err = mvcc_scan(m, &x->pairs, &x->from, w->level ? NODE_PREFIX : 1);
	}
	if (err)
		mvcc_walk_end(w);
	return err;
}

static int start_walk(struct mvcc *m, struct mvcc_walk *w, const struct mvcc_range *range,
		      bool history)
{
	w->range = *range;
	w->ended = false;
	w->work = 0;
	w->level = 0;
	w->node[0] = (struct mvcc_pos){ 0 };
	w->history = history;
	w->index[0].pairs.scan.cur = NULL;
	w->index[1].pairs.scan.cur = NULL;
	return range->end.len ? seek(m, w, range->key) : 0;
}

int mvcc_walk_start(struct mvcc *m, struct mvcc_walk *w, const struct mvcc_range *range)
{
	return start_walk(m, w, range, false);
}

int mvcc_walk_history(struct mvcc *m, struct mvcc_walk *w, const struct mvcc_range *range)
{
	return start_walk(m, w, range, mvcc_has(m, SELECTION));
}

static bool precedes(const MDB_val *a, const MDB_val *b)
{
	return pbft_key_cmp((u8 *)a->mv_data + 1, a->mv_size - 1,
			    (u8 *)b->mv_data + 1, b->mv_size - 1) < 0;
}

/* Get the node's next record from whichever index has it. Return like pbft_pairs_next(). */
static int next_record(struct mvcc_walk *w, MDB_val *key, MDB_val *value)
{
	struct mvcc_index *first = NULL;

	for (struct mvcc_index *x = w->index; x < w->index + indexes(w); x++) {
		const int ret = x->fetched ? 1 : pbft_pairs_next(&x->pairs, &x->key, &x->value);

		if (ret < 0)
			return ret;
		if (!ret)
			x->key.mv_size = 0;
		x->fetched = true;
		if (x->key.mv_size && (!first || precedes(&x->key, &first->key)))
			first = x;
	}
	if (!first)
		return 0;
	first->fetched = false;
	*key = first->key;
	*value = first->value;
	return 1;
}

static int ascend(struct mvcc *m, struct mvcc_walk *w)
{
	const struct pbft_slice link = { w->key, part_start(w->level) + 1 };
	int err;

	w->level--;
	err = seek(m, w, link);
	w->index[0].pairs.inclusive = false;
	return err;
}

/* Enter the node below the link @value. */
static int descend(struct mvcc *m, struct mvcc_walk *w, const MDB_val *value)
{
	const struct pbft_slice prefix = { w->key, part_start(w->level + 1) };
	const bool starts_below = !mvcc_cmp(mvcc_truncate(w->range.key, prefix.len), prefix);
	struct link l;

	mvcc_decode_numbers(value, (u64 *)&l, LINK_NUMBERS);
	w->node[++w->level] = node_of(&l);
	return seek(m, w, starts_below ? w->range.key : prefix);
}

/* Get the key of the record @k. For a link, that is the smallest key which can lie below it. */
static int full_key(struct mvcc *m, struct mvcc_walk *w, const MDB_val *k, struct pbft_slice *key)
{
	const u32 start = part_start(w->level);
	const size_t plen = w->index[0].pairs.scan.prefix.mv_size;

	*key = (struct pbft_slice){ (u8 *)k->mv_data + plen, k->mv_size - plen };
	if (!start && !mvcc_is_long(*key))
		return 0;
	if (start + key->len > min_t(u32, sizeof(w->key), part_start(w->level + 1) + 1))
		return mvcc_damaged(m);
	memcpy(w->key + start, key->data, key->len);
	*key = (struct pbft_slice){ w->key, start + key->len };
	return mvcc_has_link(*key, w->level) && w->key[key->len - 1] ? mvcc_damaged(m) : 0;
}

int mvcc_walk_next(struct mvcc *m, struct mvcc_walk *w, struct pbft_slice *key,
		   struct mvcc_version *v)
{
	MDB_val k, value;
	int ret = 0;

	w->work = MVCC_STEP;
	if (w->ended)
		return 0;
	if (!w->range.end.len) {
		w->ended = true;
		*key = w->range.key;
		return mvcc_head(m, *key, v) ?: v->depth > 0;
	}
	while (!ret) {
		ret = next_record(w, &k, &value);
		if (!ret && w->level) {
			ret = ascend(m, w);
			continue;
		}
		ret = ret <= 0 ? ret : full_key(m, w, &k, key) ?: !mvcc_is_past(&w->range, *key);
		w->ended = ret <= 0;
		if (w->ended)
			return ret;
		if (!mvcc_has_link(*key, w->level))
			return mvcc_decode_head(m, &value, v) ?: 1;
		ret = descend(m, w, &value);
	}
	return ret;
}

void mvcc_walk_end(struct mvcc_walk *w)
{
	for (struct mvcc_index *x = w->index; x < w->index + ARRAY_SIZE(w->index); x++)
		if (x->pairs.scan.cur)
			pbft_pairs_end(&x->pairs);
}
