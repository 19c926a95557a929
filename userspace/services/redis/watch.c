// SPDX-License-Identifier: GPL-2.0
/*
 * The redis service: WATCH. It gives the key a record with a number that is never used again, and
 * every write of the key deletes that record. So EXEC finds the number that WATCH has returned only
 * if nobody has written the key.
 *
 * The replicas do not learn when a client stops watching. They keep the WATCHED_MAX records that
 * were asked for last, and a transaction whose record was dropped is aborted. A record may outlast
 * its key, so it has only the digest of the name.
 */
#include "core/base/hash.h"
#include "redis.h"

#define WATCHED_MAX	16384

static const u8 watches_key[] = { 0, REDIS_WATCHES };

struct watches {
	__le64 last, count;
};

struct watched {
	__le64 number;		/* 0: there is no record */
	__le64 time;		/* a restore from a snapshot can repeat a number, but not its time */
	__le64 turn;		/* in the queue of REDIS_WATCH_TURN records */
};

struct watched_key {
	u8 prefix[2];
	struct pbft_digest name;
};

static struct watched_key key_of(const struct redis_key *k)
{
	struct watched_key key = { .prefix = { 0, REDIS_WATCHED } };

	pbft_hash(&key.name, &(struct pbft_iov){ k->name, k->len }, 1);
	return key;
}

static int load(struct redis *r, const struct redis_key *k, struct watched *w)
{
	const struct watched_key key = key_of(k);

	return redis_get_struct(r, (const u8 *)&key, sizeof(key), w, sizeof(*w));
}

static int load_all(struct redis *r, struct watches *all)
{
	return redis_get_struct(r, watches_key, sizeof(watches_key), all, sizeof(*all));
}

static int save_all(struct redis *r, struct watches *all, s64 change)
{
	all->count = cpu_to_le64(le64_to_cpu(all->count) + change);
	return redis_put_anyway(r, watches_key, sizeof(watches_key), all, sizeof(*all));
}

/* Delete the record of the key that has this @turn. */
static int drop(struct redis *r, u64 turn)
{
	struct watched_key key = { .prefix = { 0, REDIS_WATCHED } };
	u8 place[REDIS_ID_KEY];
	struct watches all;
	MDB_val name;
	int err;

	redis_id_key(place, REDIS_WATCH_TURN, turn);
	err = redis_get(r, place, sizeof(place), &name);
	if (err == -ENOENT || (!err && name.mv_size != sizeof(key.name)))
		return redis_damaged(r);
	if (!err)
		memcpy(&key.name, name.mv_data, sizeof(key.name));
	return err ?: redis_delete(r, (const u8 *)&key, sizeof(key)) ?:
	       redis_delete(r, place, sizeof(place)) ?: load_all(r, &all) ?: save_all(r, &all, -1);
}

static int drop_oldest(struct redis *r)
{
	const u8 prefix[] = { 0, REDIS_WATCH_TURN };
	struct redis_name first = { 0 };

	return redis_next_name(r, prefix, sizeof(prefix), &first) ?:
	       first.len == REDIS_ID_KEY ? drop(r, redis_id_of(first.s + 2)) : redis_damaged(r);
}

int redis_touch(struct redis *r, const struct redis_key *k)
{
	struct watches all = { 0 };
	struct watched w;
	const int err = r->exact ? load_all(r, &all) : 0;

	/* Spare the digest while nothing is watched. */
	if (err || !all.count)
		return err;
	return load(r, k, &w) ?: w.number ? drop(r, le64_to_cpu(w.turn)) : 0;
}

/* Give @k a record, or move the one that it has to the end of the queue. */
static int watch(struct redis *r, const struct redis_key *k)
{
	const struct watched_key key = key_of(k);
	u8 place[REDIS_ID_KEY];
	struct watches all;
	struct watched w;
	const int ret = load(r, k, &w) ?: redis_touch(r, k) ?: load_all(r, &all);

	if (ret)
		return ret;
	all.last = cpu_to_le64(le64_to_cpu(all.last) + 1);
	if (!w.number)
		w = (struct watched){ .number = all.last, .time = cpu_to_le64(r->op->time) };
	w.turn = all.last;
	redis_id_key(place, REDIS_WATCH_TURN, le64_to_cpu(w.turn));
	return redis_put_anyway(r, place, sizeof(place), &key.name, sizeof(key.name)) ?:
	       redis_put_anyway(r, (const u8 *)&key, sizeof(key), &w, sizeof(w)) ?:
	       save_all(r, &all, 1) ?: le64_to_cpu(all.count) > WATCHED_MAX ? drop_oldest(r) : 0;
}

/* Before cluster version 7, the mark is a hash of the key's contents. */
static int hash_contents(struct redis *r, const struct redis_key *k, u8 mark[PBFT_REDIS_MARK])
{
	const __le64 what[4] = { cpu_to_le64(k->type), cpu_to_le64(k->expire),
				 cpu_to_le64(k->id), cpu_to_le64(k->changes) };
	const bool string = k->exists && k->type == REDIS_STRING;
	const struct pbft_iov iov[] = {
		{ what, k->exists ? sizeof(what) : 0 },
		{ string ? k->value.mv_data : "", string ? k->value.mv_size : 0 },
	};
	struct pbft_digest digest;
	const int ret = redis_charge(r, iov[1].len);

	if (ret)
		return ret;
	r->computed += iov[1].len / 32;
	pbft_hash(&digest, iov, ARRAY_SIZE(iov));
	memcpy(mark, digest.b, PBFT_REDIS_MARK);
	return 0;
}

/* The mark says whether the key exists, because expiry and FLUSHALL end it without a write. */
int redis_mark(struct redis *r, const struct redis_key *k, u8 mark[PBFT_REDIS_MARK])
{
	struct watched w = { 0 };
	int ret;

	if (!r->exact)
		return hash_contents(r, k, mark);
	ret = redis_charge(r, 0) ?: load(r, k, &w);
	w.number = cpu_to_le64(le64_to_cpu(w.number) << 1 | k->exists);
	memcpy(mark, &w, PBFT_REDIS_MARK);	/* the number and the time */
	return ret;
}

int redis_cmd_watch(struct redis *r)
{
	u8 mark[PBFT_REDIS_MARK];
	struct redis_key k;
	int ret = redis_reply_array(r, r->argc - 1);

	if (r->exact && r->op->read)
		return redis_stop(r, REDIS_ORDER);
	for (u32 i = 1; !ret && i < r->argc; i++) {
		ret = r->exact ? redis_find(r, r->argv[i], &k) ?: watch(r, &k) :
				 redis_peek_key(r, r->argv[i], &k);
		ret = ret ?: redis_mark(r, &k, mark) ?: redis_reply_bulk(r, mark, sizeof(mark));
	}
	return ret;
}
