// SPDX-License-Identifier: GPL-2.0
/* Access to the records of the service mvcc. */
#include "mvcc.h"
#include "store/cache.h"
#include "store/format.h"
#include "store/origin.h"

#define META_NUMBERS	(sizeof(struct mvcc_meta) / sizeof(u64))
#define NUMBERS_MAX	(1 + PBFT_N_MAX)

_Static_assert(1 + 8 + PBFT_MVCC_KEY_MAX <= PBFT_STATE_KEY_MAX, "a lease and a key form a key");

struct mvcc_key *mvcc_key(struct mvcc_key *k, enum mvcc_record type)
{
	k->b[0] = type;
	k->len = 1;
	return k;
}

struct mvcc_key *mvcc_key_number(struct mvcc_key *k, u64 number, u32 size)
{
	while (size--)
		k->b[k->len++] = number >> 8 * size;
	return k;
}

struct mvcc_key *mvcc_key_bytes(struct mvcc_key *k, struct pbft_slice bytes)
{
	const size_t len = min(bytes.len, sizeof(k->b) - k->len);

	memcpy(k->b + k->len, bytes.data, len);
	k->len += len;
	return k;
}

struct mvcc_key *mvcc_key_pos(struct mvcc_key *k, enum mvcc_record type, struct mvcc_pos pos)
{
	return mvcc_key_number(mvcc_key_number(mvcc_key(k, type), pos.rev, 8), pos.index, 4);
}

u64 mvcc_number_at(const MDB_val *key, u32 offset, u32 size)
{
	const u8 *b = key->mv_data;
	u64 number = 0;

	for (u32 i = offset; i < offset + size && i < key->mv_size; i++)
		number = number << 8 | b[i];
	return number;
}

int mvcc_damaged(struct mvcc *m)
{
	return pbft_store_damaged(m->op->st, "a record of the service mvcc is malformed or missing");
}

int mvcc_load(struct mvcc *m, const struct mvcc_key *k, MDB_val *value)
{
	return pbft_op_get(m->op, k->b, k->len, value);
}

int mvcc_store(struct mvcc *m, const struct mvcc_key *k, const void *value, u32 len)
{
	return min(pbft_op_put(m->op, k->b, k->len, value, len), 0);
}

int mvcc_erase(struct mvcc *m, const struct mvcc_key *k)
{
	const int ret = pbft_op_delete(m->op, k->b, k->len);

	return ret == -ENOENT ? 0 : min(ret, 0);
}

int mvcc_load_rare(struct mvcc *m, const struct mvcc_key *k, struct mvcc_reader *r)
{
	MDB_val v = { 0 };
	const int err = pbft_wcache_get_rare(m->op->st, &(MDB_val){ k->len, (void *)k->b }, &v);

	*r = (struct mvcc_reader){ v.mv_data, v.mv_size, false };
	return err;
}

/* Long bounds make the record large, and a request may rewrite it for each of its keys. */
int mvcc_store_rare(struct mvcc *m, const struct mvcc_key *k, const struct pbft_kv_writer *w)
{
	const u32 work = w->len / MVCC_RARE_BYTES;

	m->work += work;
	mvcc_count_work(m, work);
	return mvcc_store(m, k, w->out, w->len);
}

/* Missing numbers are zero, so that a later release can append numbers to a record. */
void mvcc_decode_numbers(const MDB_val *value, u64 *number, u32 count)
{
	struct mvcc_reader r = { value->mv_data, value->mv_size, false };

	for (u32 i = 0; i < count; i++)
		number[i] = mvcc_get(&r, 8);
}

int mvcc_load_numbers(struct mvcc *m, const struct mvcc_key *k, u64 *number, u32 count)
{
	MDB_val v;
	const int err = mvcc_load(m, k, &v);

	mvcc_decode_numbers(err ? &(MDB_val){ 0 } : &v, number, count);
	return err;
}

int mvcc_store_numbers(struct mvcc *m, const struct mvcc_key *k, const u64 *number, u32 count)
{
	__le64 stored[NUMBERS_MAX];

	for (u32 i = 0; i < count; i++)
		stored[i] = cpu_to_le64(number[i]);
	return mvcc_store(m, k, stored, count * sizeof(*stored));
}

int mvcc_scan(struct mvcc *m, struct pbft_pairs *p, const struct mvcc_key *k, u32 prefix)
{
	const int err = pbft_pairs_start(m->op, p, k->b, prefix, k->b, k->len);

	p->inclusive = true;
	return err;
}

int mvcc_first(struct mvcc *m, const struct mvcc_key *k, u32 prefix, MDB_val *key, MDB_val *value)
{
	struct pbft_pairs p;
	int ret = mvcc_scan(m, &p, k, prefix);

	if (ret)
		return ret;
	ret = pbft_pairs_next(&p, key, value);
	pbft_pairs_end(&p);
	return ret > 0 ? 0 : ret ?: -ENOENT;
}

/*
 * An ordered operation follows the version with which its batch has begun. A read goes by the state,
 * which may be newer than that, and so does a process that has begun no batch.
 */
int mvcc_init(struct mvcc *m, struct pbft_op *op)
{
	u32 version = op->st->apply->version;
	const bool by_state = op->read || !op->st->apply->last_seq;
	const int err = by_state && version < PBFT_CLUSTER_VERSION_MAX ?
			pbft_store_enabled_version(op->st, NULL, &version) : 0;

	memset(m, 0, offsetof(struct mvcc, deletion));
	m->op = op;
	m->out = &op->result;
	m->version = version;
	m->key_max = PBFT_MVCC_KEY_MAX;
	m->revision = 1;
	m->budget = MVCC_PAGE_WORK;
	return err ?: mvcc_deletion_load(m);
}

/*
 * Return the first revision after a restore. It must exceed those of all clusters that share an
 * ancestor with the snapshot, so it is the time, which passes faster than revisions do.
 *
 * Lua keeps 14 digits, and units of 10 us since 2025 stay within those until 2056. A restore before
 * cluster version 3 took microseconds since 1970, and its relatives must stay on that scale.
 * @last is the revision of the snapshot.
 */
static u64 revision_after_restore(const struct mvcc *m, u64 last)
{
	const u64 brief = pbft_short_revision(m->op->time);
	const u64 micros = m->op->time / 1000;
	/* The earlier rule got ahead of the time by 2^32 with each restore. */
	const u64 lead = PBFT_RESTORE_LEAD;

	if (!mvcc_has(m, RESTORE_JUMP))
		return max(last + (1ull << 32), mvcc_has(m, SHORT_REVISIONS) ? brief : micros);
	if (last < brief + lead && !(m->restored & PBFT_ORIGIN_EARLY))
		return brief + lead;
	return last < micros + lead ? micros + lead : last + brief + lead;
}

/*
 * Revisions count from the operator's --after-revision. Later snapshots inherit that base, so the
 * time orders their restores too.
 */
static int choose_next_revision(struct mvcc *m)
{
	struct pbft_origin origin;
	int err = 0;

	m->next.rev = m->revision + 1;
	if (m->restored != m->meta.restored) {
		err = pbft_store_origin(m->op->st, &origin);
		m->next.rev = origin.revision +
			      revision_after_restore(m, m->revision - min(m->revision, origin.revision));
	}
	return err;
}

/* An open write transaction may change the records without the cache, and so without notice. */
static void remember(const struct mvcc *m)
{
	const struct pbft_store *st = m->op->st;
	struct pbft_memo *memo = &st->apply->memo;

	_Static_assert(2 + META_NUMBERS <= ARRAY_SIZE(memo->number), "the memo has room");
	*memo = (struct pbft_memo){ st->cache.changes, { st->txn ? 0 : m->revision, m->restored } };
	memcpy(memo->number + 2, &m->meta, sizeof(m->meta));
}

/* A read looks the records up, because that tells the read cache what its result depends on. */
static bool recall(struct mvcc *m)
{
	const struct pbft_store *st = m->op->st;
	const struct pbft_memo *memo = &st->apply->memo;

	if (m->op->read || !memo->number[0] || memo->changes != st->cache.changes)
		return false;
	m->revision = memo->number[0];
	m->restored = memo->number[1];
	memcpy(&m->meta, memo->number + 2, sizeof(m->meta));
	return true;
}

/*
 * The current revision is derived from the last event, which is never purged, so that a put need not
 * write a revision counter. That takes a scan, so each write leaves its result for the next one.
 */
static int load_revision(struct mvcc *m)
{
	const u8 after_events = MVCC_EVENT + 1;
	struct pbft_op *op = m->op;
	struct pbft_origin origin;
	struct mvcc_key k;
	MDB_val last;
	int err = mvcc_load_numbers(m, mvcc_key(&k, MVCC_META), (u64 *)&m->meta, META_NUMBERS);

	if (err && err != -ENOENT)
		return err;
	err = pbft_store_origin(op->st, &origin) ?: pbft_op_key_before(op, &after_events, 1, &last);
	if (err && err != -ENOENT)
		return err;
	if (!err && *(u8 *)last.mv_data == MVCC_EVENT)
		m->revision = mvcc_number_at(&last, 1, 8);
	m->restored = origin.restores;
	return 0;
}

int mvcc_begin(struct mvcc *m, struct pbft_op *op)
{
	int err = mvcc_init(m, op);

	if (err || mvcc_begin_from_stamp(m))
		return err;
	err = (recall(m) ? 0 : load_revision(m)) ?: choose_next_revision(m);
	if (err)
		return err;
	m->allowance = MVCC_SMALL_WORK + PBFT_WORK_PER_BYTE * op->len;
	mvcc_begin_request(m);
	if (m->small)
		m->budget = MVCC_SMALL_WORK;
	return 0;
}

int mvcc_end(struct mvcc *m)
{
	struct mvcc_key k;
	const int err = !m->meta_changed ? 0 :
			mvcc_store_numbers(m, mvcc_key(&k, MVCC_META), (u64 *)&m->meta,
					   META_NUMBERS - (m->meta.phase ? 0 : 3));

	mvcc_offer_stamp(m);
	if (!err)
		remember(m);
	return err;
}

int mvcc_check_space(struct mvcc *m, u64 bytes)
{
	struct pbft_store *st = m->op->st;

	if (st->used + st->results + bytes <= st->limit)
		return 0;
	st->refused = true;
	return PBFT_MVCC_NO_SPACE;
}

/* Until the voters have agreed on a limit it is local, and must not affect a result. */
bool mvcc_is_full(const struct mvcc *m)
{
	const struct pbft_store *st = m->op->st;
	const u64 room = min_t(u64, PBFT_MVCC_REQUEST_MAX, st->limit / 4);

	return st->apply->limit_replicated && st->used + st->results + room > st->limit;
}
