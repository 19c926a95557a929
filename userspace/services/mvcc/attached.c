// SPDX-License-Identifier: GPL-2.0
/*
 * Records which keys are attached to a lease. A short key follows the lease id in its record's key.
 * For a long key there is only its beginning and its SHA-256, and the record's value has all of it.
 */
#include "core/base/hash.h"
#include "lease.h"

#define PREFIX		9	/* the record's type and the lease id */
#define BEGINNING	(PBFT_MVCC_KEY_MAX - PBFT_DIGEST_LEN)

struct mvcc_key *mvcc_attached_key(struct mvcc_key *k, u64 lease, struct pbft_slice key)
{
	struct pbft_digest digest;

	if (!mvcc_is_long(key))
		return mvcc_key_bytes(mvcc_lease_key(k, MVCC_ATTACHED, lease), key);
	pbft_hash(&digest, &(struct pbft_iov){ key.data, key.len }, 1);
	mvcc_key_bytes(mvcc_lease_key(k, MVCC_ATTACHED_LONG, lease), mvcc_truncate(key, BEGINNING));
	return mvcc_key_bytes(k, (struct pbft_slice){ digest.b, sizeof(digest.b) });
}

int mvcc_attached_set(struct mvcc *m, u64 lease, struct pbft_slice key, bool attached)
{
	struct mvcc_key k;

	mvcc_attached_key(&k, lease, key);
	return attached ? mvcc_store(m, &k, key.data, mvcc_is_long(key) ? key.len : 0) :
			  mvcc_erase(m, &k);
}

/*
 * If the zero byte of @from does not fit in a record's key, start after the record of the key before
 * it. Before cluster version 3 that record is repeated.
 */
int mvcc_attached_start(struct mvcc *m, struct mvcc_attached *a, u64 lease, struct pbft_slice from)
{
	const bool after = mvcc_is_long(from);
	int err;

	a->lease = lease;
	from.len -= after;
	err = mvcc_scan(m, &a->pairs, mvcc_attached_key(&a->from, lease, from), PREFIX);
	a->pairs.inclusive = !after || !mvcc_has(m, LONG_KEYS);
	return err;
}

int mvcc_attached_next(struct mvcc *m, struct mvcc_attached *a, struct pbft_slice *key)
{
	MDB_val k, v;
	int ret = pbft_pairs_next(&a->pairs, &k, &v);

	if (!ret && mvcc_has(m, LONG_KEYS) && a->from.b[0] == MVCC_ATTACHED) {
		pbft_pairs_end(&a->pairs);
		mvcc_lease_key(&a->from, MVCC_ATTACHED_LONG, a->lease);
		ret = mvcc_scan(m, &a->pairs, &a->from, PREFIX) ?: pbft_pairs_next(&a->pairs, &k, &v);
	}
	if (ret <= 0)
		return ret;
	*key = v.mv_size ? (struct pbft_slice){ v.mv_data, v.mv_size } :
			   (struct pbft_slice){ (u8 *)k.mv_data + PREFIX, k.mv_size - PREFIX };
	return key->len > PBFT_MVCC_LONG_KEY_MAX ? mvcc_damaged(m) : 1;
}

int mvcc_attached_step(struct mvcc *m, u64 lease, struct pbft_slice *from, u8 *buf,
		       struct pbft_slice *key)
{
	struct mvcc_attached a;
	const int ret = mvcc_attached_start(m, &a, lease, *from) ?: mvcc_attached_next(m, &a, key);

	if (ret > 0)
		*from = mvcc_step_past(key, buf);
	pbft_pairs_end(&a.pairs);
	return ret;
}

int mvcc_attached_take(struct mvcc *m, u64 lease, struct pbft_slice *from, u8 *buf,
		       struct pbft_slice *key)
{
	const int ret = mvcc_attached_step(m, lease, from, buf, key);

	return ret ? min(ret, 0) : mvcc_damaged(m);
}

int mvcc_attached_skip(struct mvcc *m, struct mvcc_attached *a, struct pbft_slice prefix)
{
	struct mvcc_key *k = &a->from;
	int err;

	if (prefix.len > BEGINNING)
		return 0;
	pbft_pairs_end(&a->pairs);
	k->len = sizeof(k->b);
	memset(mempcpy(k->b + PREFIX, prefix.data, prefix.len), 0xff, k->len - PREFIX - prefix.len);
	err = mvcc_scan(m, &a->pairs, k, PREFIX);
	a->pairs.inclusive = false;
	return err;
}

/*
 * Both kinds of record are in key order as far as BEGINNING, so only that much is compared. The scans
 * avoid the records that the ticks have just deleted, over which they would have to step.
 */
int mvcc_attached_remain(struct mvcc *m, const struct mvcc_deletion *d,
			 const struct mvcc_range *range)
{
	const struct pbft_slice from = d->from;
	const u64 lease = d->lease;
	struct mvcc_key k, done;
	struct pbft_slice name;
	MDB_val key, value;

	mvcc_attached_key(&done, lease, mvcc_truncate(from, from.len - !!from.len));
	for (u8 type = done.b[0]; type <= MVCC_ATTACHED_LONG; type++) {
		int err;

		mvcc_count_work(m, MVCC_SEEK);
		mvcc_key_bytes(mvcc_lease_key(&k, type, lease), mvcc_truncate(range->key, BEGINNING));
		if (pbft_key_cmp(k.b, k.len, done.b, done.len) < 0)
			k = done;
		err = mvcc_first(m, &k, PREFIX, &key, &value);
		if (err == -ENOENT)
			continue;
		if (err)
			return err;
		name = (struct pbft_slice){ (u8 *)key.mv_data + PREFIX, key.mv_size - PREFIX };
		if (!mvcc_is_past(range, mvcc_truncate(name, BEGINNING)))
			return 1;
	}
	return 0;
}
