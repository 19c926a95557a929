// SPDX-License-Identifier: GPL-2.0
/*
 * The redis service: KEYS, where it takes several operations. While such a listing is in progress,
 * a journal names each key that is created, is deleted or gets another expiry time. Each operation
 * first reports again the keys from the journal that the listing has passed, and then goes on. When
 * one reaches the end of both, the gateway knows the keys of that moment.
 */
#include "redis.h"

#define JOURNAL_MAX	65536	/* entries */
#define JOURNAL_TIME	30000	/* ms for which the journal is kept after a listing's operation */
#define VISIT_MAX	8192	/* entries and keys in one operation */
#define ENTRY_MAX	(4 + REDIS_NAME_MAX + 8)

static const u8 journal_key[] = { 0, REDIS_JOURNAL };

struct journal {
	__le64 first, next;	/* the entries before @first are dead data */
	__le64 used_at;		/* when a listing last read it; 0: it is not kept */
};

static int load(struct redis *r, struct journal *j)
{
	return redis_get_struct(r, journal_key, sizeof(journal_key), j, sizeof(*j));
}

static int save(struct redis *r, const struct journal *j)
{
	return redis_put_anyway(r, journal_key, sizeof(journal_key), j, sizeof(*j));
}

int redis_journal_add(struct redis *r, const struct redis_key *k)
{
	u8 key[REDIS_ID_KEY];
	struct journal j;
	u64 next;
	const int err = r->exact ? load(r, &j) : 0;

	if (err || !r->exact || !j.used_at)
		return err;
	next = le64_to_cpu(j.next);
	redis_id_key(key, REDIS_JOURNAL_ENTRY, next++);
	j.next = cpu_to_le64(next);
	if (next - le64_to_cpu(j.first) > JOURNAL_MAX)
		j.first = cpu_to_le64(next - JOURNAL_MAX);
	return redis_put_anyway(r, key, sizeof(key), k->name, k->len) ?: save(r, &j);
}

int redis_journal_end(struct redis *r)
{
	struct journal j;
	const int err = load(r, &j);

	if (err || !j.used_at)
		return err;
	/* Skip a number, so that a listing that had read all entries sees the gap too. */
	j.next = cpu_to_le64(le64_to_cpu(j.next) + 1);
	j.first = j.next;
	j.used_at = 0;
	return save(r, &j);
}

int redis_journal_state(struct redis *r, u64 *first, bool *unused)
{
	struct journal j;
	const int err = load(r, &j);
	const u64 now = r->op->time / 1000000, used_at = le64_to_cpu(j.used_at);

	*first = le64_to_cpu(j.first);
	*unused = used_at && max(now, used_at) - min(now, used_at) > JOURNAL_TIME;
	return err;
}

/* ---- one operation of a listing -------------------------------------------------- */

struct listing {
	struct redis_str pattern;
	struct pbft_redis_page page;
	struct pbft_kv_writer found;
	u32 visited;
};

/* Report the key with this record @name, if it matches. Return STOP at the end of the page. */
static int visit(struct redis *r, struct listing *l, const MDB_val *name)
{
	struct redis_key k = { .len = name->mv_size };
	struct redis_str key;
	__le64 until;
	bool same;
	int ret;

	if (!name->mv_size || name->mv_size > REDIS_NAME_MAX)
		return redis_damaged(r);
	if (l->visited == VISIT_MAX || l->found.cap - l->found.len < ENTRY_MAX)
		return redis_stop(r, REDIS_REPLY);
	memcpy(k.name, name->mv_data, k.len);
	ret = redis_match_charged(r, l->pattern, redis_key_name(&k), &same) ?:
	      same ? redis_peek(r, name->mv_data, name->mv_size, &k) : 0;
	l->visited += !ret;
	if (ret || !same)
		return ret;
	key = redis_key_name(&k);
	pbft_kv_write_string(&l->found, key.s, key.len);
	until = cpu_to_le64(k.exists ? k.expire ?: U64_MAX : 0);
	memcpy(l->found.out + l->found.len, &until, sizeof(until));
	l->found.len += sizeof(until);
	return 0;
}

static int read_journal(struct redis *r, struct listing *l, u64 end)
{
	for (u64 at = le64_to_cpu(l->page.position); at < end; at++) {
		u8 key[REDIS_ID_KEY];
		MDB_val name;
		int ret;

		redis_id_key(key, REDIS_JOURNAL_ENTRY, at);
		ret = redis_get(r, key, sizeof(key), &name);
		if (ret)
			return ret == -ENOENT ? redis_damaged(r) : ret;
		if (pbft_key_cmp(name.mv_data, name.mv_size, l->page.name, l->page.len) <= 0)
			ret = visit(r, l, &name);
		else
			ret = redis_charge(r, 0);
		if (ret)
			return ret;
		l->page.position = cpu_to_le64(at + 1);
	}
	return 0;
}

static int read_keys(struct redis *r, struct listing *l)
{
	const struct pbft_redis_page from = l->page;
	struct redis_walk w;
	MDB_val name, value;
	bool more;
	int ret = redis_walk_start(r, &w, "", 0, from.name, from.len);

	if (ret)
		return ret;
	while (!(ret = redis_walk_next(&w, &name, &value, &more)) && more) {
		ret = name.mv_size > sizeof(from.name) ? redis_damaged(r) : visit(r, l, &name);
		if (ret)
			break;
		memcpy(l->page.name, name.mv_data, name.mv_size);
		l->page.len = name.mv_size;
	}
	redis_walk_end(&w);
	return ret;
}

int redis_cmd_keys(struct redis *r)
{
	u8 found[PBFT_OP_MAX - sizeof(struct pbft_redis_page) - 64];
	struct listing l = { .pattern = r->argv[2], .found = { found, sizeof(found), 0 } };
	struct journal j;
	u64 position;
	int ret;

	if (r->op->read)
		return redis_stop(r, REDIS_ORDER);
	if (r->argv[1].len != sizeof(l.page) || l.pattern.len > REDIS_PATTERN_MAX)
		return redis_syntax(r);
	memcpy(&l.page, r->argv[1].s, sizeof(l.page));
	ret = load(r, &j);
	j.used_at = cpu_to_le64(r->op->time / 1000000 ?: 1);
	ret = ret ?: save(r, &j);
	if (ret)
		return ret;
	position = le64_to_cpu(l.page.position);
	l.page.restarted = !l.page.len || position < le64_to_cpu(j.first) ||
			   position > le64_to_cpu(j.next);
	if (l.page.restarted) {
		l.page.position = j.next;
		l.page.len = 0;
	}
	ret = read_journal(r, &l, le64_to_cpu(j.next)) ?: read_keys(r, &l);
	if (ret < 0)
		return ret;
	l.page.last = !ret;
	l.page.now = cpu_to_le64(r->now);
	return redis_reply_array(r, 2) ?: redis_reply_bulk(r, &l.page, sizeof(l.page)) ?:
	       redis_reply_bulk(r, found, l.found.len);
}
