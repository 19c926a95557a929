// SPDX-License-Identifier: GPL-2.0
/*
 * Implements leases as in etcd. A lease has a time to live, and the keys that are attached to it
 * are deleted when it expires or is revoked.
 *
 * Deadlines are in ms of a replicated clock, which only ordered operations advance (clock.c). So if
 * a renewal races with the expiry, their order in the log decides the outcome.
 */
#include "lease.h"
#include "store/format.h"

/* Each of the two passes of mvcc_expire_leases() stops after this many leases and keys. */
#define EXPIRE_KEYS	1024
#define GRANT_BYTES	48	/* the space that a new lease needs */

static int load(struct mvcc *m, u64 id, struct mvcc_lease *l)
{
	struct mvcc_key k;
	const int err = mvcc_load_numbers(m, mvcc_lease_key(&k, MVCC_LEASE, id), (u64 *)l,
					  MVCC_LEASE_NUMBERS);

	return err == -ENOENT ? PBFT_MVCC_LEASE_NOT_FOUND : err;
}

static int store(struct mvcc *m, u64 id, const struct mvcc_lease *l)
{
	struct mvcc_key k;

	return mvcc_store_numbers(m, mvcc_lease_key(&k, MVCC_LEASE, id), (const u64 *)l,
				  MVCC_LEASE_NUMBERS - (l->role || l->key_work ? 0 : 2));
}

/*
 * A client with a role sees only the leases of that role. An imported lease belongs to the roles
 * that may write its first key, and while it has none, to each role that could attach one.
 */
int mvcc_lease_is_visible(struct mvcc *m, u64 id, const struct mvcc_lease *l)
{
	struct pbft_slice from = { "", 0 }, first;
	u8 buf[MVCC_BOUND_MAX];

	if (!m->op->role || m->op->role->id == l->role)
		return 1;
	if (l->role != MVCC_LEASE_IMPORTED)
		return 0;
	if (!l->keys)
		return pbft_role_writes(m->op->role);
	mvcc_count_work(m, MVCC_SEEK);
	return mvcc_attached_take(m, id, &from, buf, &first) ?:
	       mvcc_may_key(m, PBFT_ACCESS_WRITE, first);
}

int mvcc_lease_find(struct mvcc *m, u64 id, struct mvcc_lease *l)
{
	int ret = load(m, id, l);

	if (ret)
		return ret;
	ret = mvcc_lease_is_visible(m, id, l);
	if (ret)
		return min(ret, 0);
	*l = (struct mvcc_lease){ 0 };
	return PBFT_MVCC_LEASE_NOT_FOUND;
}

/* Are the keys of the ended lease @id still being deleted? Its id is not free until then. */
static bool is_ending(const struct mvcc *m, u64 id)
{
	for (u32 i = 0; id && i < m->deletions; i++)
		if (m->deletion[i].lease == id)
			return true;
	return false;
}

/* ---- attached keys ------------------------------------------------------------------ */

int mvcc_lease_check(struct mvcc *m, u64 id)
{
	const u64 most = mvcc_has(m, LARGE_DELETIONS) ? PBFT_MVCC_LEASE_KEYS_MAX : PBFT_MVCC_KEYS_MAX;
	struct mvcc_lease l;

	return mvcc_lease_find(m, id, &l) ?: l.keys < most ? 0 : PBFT_MVCC_LEASE_FULL;
}

/*
 * Attach @key to lease @id, or detach it. The lease's record may be missing: end_lease() erases the
 * record before deleting the keys, to avoid rewriting the record's key count for each key.
 */
static int set_attached(struct mvcc *m, u64 id, struct pbft_slice key, bool attached)
{
	const s64 change = attached ? 1 : -1;
	struct mvcc_lease l;
	int ret = load(m, id, &l);

	if (!ret) {
		l.keys += change;
		l.key_work += change * mvcc_key_work(key.len);
		ret = store(m, id, &l);
	}
	return min(ret, 0) ?: mvcc_attached_set(m, id, key, attached);
}

int mvcc_lease_move(struct mvcc *m, struct pbft_slice key, u64 from, u64 to)
{
	if (from == to)
		return 0;
	return (from ? set_attached(m, from, key, false) : 0) ?:
	       to ? set_attached(m, to, key, true) : 0;
}

/* ---- granting and renewing -------------------------------------------------------------- */

void mvcc_write_lease(struct mvcc *m, u64 id, s64 remaining, u64 ttl)
{
	mvcc_put(m->out, m->revision, 8);
	mvcc_put(m->out, id, 8);
	mvcc_put(m->out, remaining, 8);
	mvcc_put(m->out, ttl, 8);
}

/*
 * Set and store the deadline of a granted or renewed lease. The replicated lease clock (clock.c)
 * advances in steps, and the correct voters' estimates of the time may already be PBFT_TICK_LEAD
 * ahead of it. Add that much, so that the next step cannot expire the lease early.
 *
 * A clock that sleeps is further behind. The lease then gets the deadline 0, which makes the voters
 * wake the clock, and its TTL starts after that.
 */
static int set_deadline(struct mvcc *m, u64 id, struct mvcc_lease *l)
{
	struct mvcc_key k;

	l->deadline = mvcc_clock_sleeps(m) ? 0 : m->meta.clock + l->ttl * 1000 + PBFT_TICK_LEAD;
	return store(m, id, l) ?: mvcc_store(m, mvcc_deadline_key(&k, id, l), "", 0);
}

static int start_ttl(struct mvcc *m, u64 id, struct mvcc_lease *l)
{
	mvcc_write_lease(m, id, l->ttl, l->ttl);
	return set_deadline(m, id, l);
}

/*
 * Choose an unused lease id. It is never less than the batch's timestamp, so that a cluster
 * restored from a snapshot does not reuse ids that the old cluster gave out.
 */
static int choose_id(struct mvcc *m, u64 *id)
{
	struct mvcc_lease l;
	int ret;

	*id = max(m->meta.last_lease, m->op->time & S64_MAX);
	while (!(ret = load(m, ++*id, &l)) || (ret > 0 && is_ending(m, *id)))
		;
	m->meta.last_lease = *id;
	m->meta_changed = true;
	return min(ret, 0);
}

int mvcc_op_grant(struct mvcc *m, struct mvcc_reader *r)
{
	u64 id = mvcc_get(r, 8);
	const s64 ttl = mvcc_get(r, 8);
	struct mvcc_lease l;
	int ret;

	if (!mvcc_get_done(r))
		return PBFT_MVCC_MALFORMED;
	if (ttl > PBFT_MVCC_TTL_MAX)
		return PBFT_MVCC_LEASE_TTL;
	if (is_ending(m, id))
		return MVCC_BUSY;
	ret = mvcc_check_space(m, GRANT_BYTES) ?: id ? 0 : choose_id(m, &id);
	if (ret)
		return ret;
	ret = load(m, id, &l);
	if (ret != PBFT_MVCC_LEASE_NOT_FOUND)
		return ret ?: PBFT_MVCC_LEASE_EXISTS;
	l = (struct mvcc_lease){ .ttl = max_t(s64, ttl, PBFT_MVCC_TTL_MIN) };
	l.role = m->op->role ? m->op->role->id : 0;
	return start_ttl(m, id, &l);
}

int mvcc_op_renew(struct mvcc *m, struct mvcc_reader *r)
{
	const u64 id = mvcc_get(r, 8);
	struct mvcc_key k;
	struct mvcc_lease l;

	if (!mvcc_get_done(r))
		return PBFT_MVCC_MALFORMED;
	return mvcc_lease_find(m, id, &l) ?: mvcc_erase(m, mvcc_deadline_key(&k, id, &l)) ?:
	       start_ttl(m, id, &l);
}

/* ---- revocation and expiry ----------------------------------------------------------------- */

/*
 * A scan steps over each record that was deleted since the last commit. So here and in
 * mvcc_expire_leases(), each scan starts where the previous one ended, and none is made in vain.
 */
static int delete_keys(struct mvcc *m, u64 id, u64 count)
{
	struct pbft_slice from = { "", 0 }, key;
	u8 buf[MVCC_BOUND_MAX];
	struct mvcc_version old;
	int err = 0;

	while (!err && count--) {
		err = mvcc_attached_take(m, id, &from, buf, &key) ?: mvcc_head_to_write(m, key, &old);
		if (!err && old.version)
			err = old.lease == id ? mvcc_append(m, key, &old, NULL, 0) : mvcc_damaged(m);
	}
	return err;
}

/*
 * Another large deletion may cover any number of the keys. The search for one that remains would be
 * unbounded, so the revision then begins with an event of the empty key, which nobody sees.
 */
static int defer_keys(struct mvcc *m, u64 id, u64 count)
{
	struct pbft_slice from = { "", 0 }, first;
	const struct mvcc_range none = { from, from };
	u8 buf[MVCC_BOUND_MAX];

	if (mvcc_is_deleting(m))
		return mvcc_deletion_begin(m, &none, id, count + 1, from);
	return mvcc_attached_take(m, id, &from, buf, &first) ?:
	       mvcc_deletion_begin(m, &none, id, count, first);
}

/* The deletion of each key may rewrite the record of another large deletion, with its bounds. */
static u64 work_at_once(const struct mvcc *m, const struct mvcc_lease *l)
{
	size_t bounds = 0;

	for (const struct mvcc_deletion *d = m->deletion; d < m->deletion + m->deletions; d++)
		bounds = max(bounds, d->range.key.len + d->range.end.len + d->from.len);
	return l->keys * (MVCC_DELETE + bounds / MVCC_RARE_BYTES) + l->key_work;
}

static bool is_large(const struct mvcc *m, const struct mvcc_lease *l)
{
	return mvcc_is_large_deletion(m, work_at_once(m, l));
}

/* Return the work that end_lease() does for the keys of @l. */
static u32 work_to_end(const struct mvcc *m, const struct mvcc_lease *l)
{
	return is_large(m, l) ? MVCC_DELETE : work_at_once(m, l);
}

/*
 * Delete the lease @id and all its keys, as a single revision. A large lease has to wait while
 * no further large deletion can begin.
 */
static int end_lease(struct mvcc *m, u64 id, const struct mvcc_lease *l)
{
	struct mvcc_key k;
	int err;

	if (is_large(m, l) && !mvcc_may_defer(m))
		return MVCC_BUSY;
	err = mvcc_erase(m, mvcc_lease_key(&k, MVCC_LEASE, id)) ?: mvcc_erase(m, mvcc_deadline_key(&k, id, l)) ?:
	      is_large(m, l) ? defer_keys(m, id, l->keys) : delete_keys(m, id, l->keys);
	mvcc_commit(m);
	return err;
}

/*
 * A role's lease can hold keys that the role may not write: if it has lost a permission, or if a
 * client without a role has attached them.
 */
static int check_keys_writable(struct mvcc *m, u64 id)
{
	struct mvcc_attached a;
	struct pbft_slice key;
	int more = 0, ret;

	if (!m->op->role)
		return 0;
	ret = mvcc_attached_start(m, &a, id, (struct pbft_slice){ "", 0 });
	while (!ret && (more = mvcc_attached_next(m, &a, &key)) > 0) {
		const struct pbft_prefix *p = pbft_role_prefix(m->op->role, PBFT_ACCESS_WRITE, key.data,
							       key.len);

		ret = !p ? mvcc_deny(m, PBFT_ACCESS_WRITE, "a key of the lease", NULL) :
		      mvcc_charge_work(m, MVCC_STEP) ?:
		      mvcc_attached_skip(m, &a, (struct pbft_slice){ p->data, p->len });
	}
	pbft_pairs_end(&a.pairs);
	return ret ?: min(more, 0);
}

int mvcc_op_revoke(struct mvcc *m, struct mvcc_reader *r)
{
	const u64 id = mvcc_get(r, 8);
	struct mvcc_lease l;
	int ret;

	if (!mvcc_get_done(r))
		return PBFT_MVCC_MALFORMED;
	ret = mvcc_lease_find(m, id, &l) ?: check_keys_writable(m, id) ?:
	      mvcc_charge_work(m, work_to_end(m, &l)) ?: end_lease(m, id, &l);
	if (!ret)
		mvcc_put(m->out, m->revision, 8);
	return ret;
}

/*
 * Revoke the lease whose deadline record has @key, or start its TTL if that deadline is 0. Set @k to
 * the record's key, and add the lease and its revoked keys to *@done.
 */
static int expire(struct mvcc *m, const MDB_val *key, struct mvcc_key *k, u64 *done)
{
	const u64 id = mvcc_number_at(key, 9, 8);
	struct mvcc_lease l;
	const int err = load(m, id, &l);
	const u32 work = l.deadline ? work_to_end(m, &l) : 0;
	int ret;

	mvcc_deadline_key(k, id, &l);
	ret = err ?: l.deadline ? end_lease(m, id, &l) : mvcc_erase(m, k) ?: set_deadline(m, id, &l);
	*done += 1 + work / MVCC_DELETE;
	mvcc_count_work(m, MVCC_DELETE + work);
	return ret == MVCC_BUSY ? 0 : ret > 0 ? mvcc_damaged(m) : ret;
}

/*
 * Revoke up to @share leases of each due deadline, from the latest one down to the one after
 * @oldest. A lease with the deadline @oldest exists, and so ends the search.
 */
static int sweep(struct mvcc *m, u64 oldest, u64 share, u64 *done)
{
	u64 deadline = m->meta.clock + 1, left = 0;
	struct mvcc_key k;
	MDB_val key;
	int err = 0;

	while (!err && *done < EXPIRE_KEYS) {
		if (!left)
			mvcc_lease_key(&k, MVCC_DEADLINE, deadline);
		err = pbft_op_key_before(m->op, k.b, k.len, &key);
		if (err || mvcc_number_at(&key, 1, 8) <= oldest)
			break;
		left = (mvcc_number_at(&key, 1, 8) == deadline ? left : share) - 1;
		deadline = mvcc_number_at(&key, 1, 8);
		err = expire(m, &key, &k, done);
	}
	return err;
}

/*
 * More leases are due than one tick revokes. Serve all due deadlines in turn, so that a lease does
 * not wait for a crowd of leases with another deadline. Within a deadline the highest id comes
 * first, which normally has the shortest TTL.
 */
static int expire_fairly(struct mvcc *m, u64 oldest)
{
	u64 done = 0, before = U64_MAX;
	const int fair = pbft_state_has(m->op->st, FAIR_EXPIRY);
	int err = 0;

	if (fair <= 0)
		return fair;
	for (u64 share = 1; !err && done != before; share *= 2) {
		before = done;
		err = sweep(m, oldest, share, &done);
	}
	return err;
}

int mvcc_expire_leases(struct mvcc *m)
{
	struct mvcc_key k;
	MDB_val key, value;
	u64 done = 0;
	int err;

	mvcc_lease_key(&k, MVCC_DEADLINE, mvcc_clock_sleeps(m) ? 1 : 0);
	while (!(err = mvcc_first(m, &k, 1, &key, &value))) {
		const u64 deadline = mvcc_number_at(&key, 1, 8);

		if (deadline > m->meta.clock)
			return 0;
		if (done >= EXPIRE_KEYS)
			return expire_fairly(m, deadline);
		err = expire(m, &key, &k, &done);
		if (err)
			break;
		mvcc_key_number(&k, 0, 1);	/* step past a lease that has to wait */
	}
	return err == -ENOENT ? 0 : err;
}
