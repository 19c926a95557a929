// SPDX-License-Identifier: GPL-2.0
/*
 * A fair lock with a fencing token. Each contender puts a key with the lock's prefix under its own
 * lease. The key with the lowest create revision holds the lock, and that revision is the token. A
 * contender watches only its predecessor's key, so that a release wakes one contender.
 */
#include <inttypes.h>
#include <stdio.h>

#include "priv.h"

#define NAME_MAX_LEN	(PBFT_MVCC_LONG_KEY_MAX - 1 - 16)

struct pbft_mvcc_lock {
	/* This task's timer fails the lock if the lease is not renewed in time, or at @give_up. */
	struct mvcc_task task;
	struct mvcc_call *call;
	struct pbft_mvcc_keepalive *keepalive;
	struct pbft_mvcc_watch *watch;
	s64 lease, token;
	/* Stop waiting, and fail with -EBUSY, if the lock is still not ours at this time. */
	u64 give_up;
	bool first;			/* no other contender's key is older than ours */
	bool held, ended;
	pbft_mvcc_lock_fn fn;
	void *arg;
	char key_bytes[PBFT_MVCC_LONG_KEY_MAX + 1];
	struct pbft_slice key, prefix;
	size_t vlen;
	u8 value[];
};

static void stop(struct pbft_mvcc_lock *l)
{
	mvcc_call_abandon(l->call);
	pbft_mvcc_keepalive_close(l->keepalive);
	pbft_mvcc_watch_close(l->watch);
	l->call = NULL;
	l->keepalive = NULL;
	l->watch = NULL;
	mvcc_task_set_timer(&l->task, U64_MAX);
}

/*
 * Report @err to the user, unless it is 0. The caller must not use @l afterwards, because the
 * user's callback may close it. The same holds for acquire().
 */
static void fail(struct pbft_mvcc_lock *l, int err)
{
	if (!err)
		return;
	stop(l);
	l->task.m->called++;
	l->fn(l->arg, err, l->token);
}

static bool is_renewed(const struct pbft_mvcc_lock *l)
{
	return clock_ns(CLOCK_BOOTTIME) < mvcc_keepalive_until(l->keepalive);
}

/*
 * Report the lock as acquired if our key is the oldest of all contenders' keys and the lease is
 * known to be valid. After an outage the lease may still exist, but only a successful renewal
 * proves that.
 */
static void acquire(struct pbft_mvcc_lock *l)
{
	if (!l->first || !is_renewed(l))
		return;
	mvcc_task_wake_by(&l->task, mvcc_keepalive_until(l->keepalive));
	if (l->held)
		return;
	l->held = true;
	l->task.m->called++;
	l->fn(l->arg, 0, l->token);
}

static void lock_timer(struct mvcc_task *t, u64 now)
{
	struct pbft_mvcc_lock *l = container_of(t, struct pbft_mvcc_lock, task);

	if (!t->m->closing) {
		if (l->held && is_renewed(l))
			mvcc_task_wake_by(t, mvcc_keepalive_until(l->keepalive));
		else
			fail(l, l->held ? -ETIMEDOUT : -EBUSY);
		return;
	}
	/* The user closed the client without closing the lock first, so free the lock here. */
	stop(l);
	mvcc_task_end(t);
	free(l);
}

static void renewed(void *arg, int err, u64 until)
{
	struct pbft_mvcc_lock *l = arg;

	if (err)
		fail(l, err);
	else
		acquire(l);
}

/* ---- waiting for the lock ----------------------------------------------------------------- */

static void checked(void *arg, int err, struct pbft_mvcc_response *res);

/*
 * Find our predecessor in the lock's queue: the last contender's key that was created before ours.
 * The same transaction checks that our key still exists.
 */
static int check(struct pbft_mvcc_lock *l)
{
	const struct pbft_mvcc_compare ours = {
		.field = PBFT_MVCC_CREATE_REVISION, .key = l->key, .number = l->token,
	};
	struct pbft_mvcc_request predecessor = {
		.type = PBFT_MVCC_RANGE, .limit = 1,
		.flags = PBFT_MVCC_KEYS_ONLY | PBFT_MVCC_DESCEND | MVCC_CONTENDERS,
		.sort = PBFT_MVCC_CREATE_REVISION, .max_create_revision = l->token - 1,
	};
	const struct pbft_mvcc_request txn = {
		.type = PBFT_MVCC_TXN, .compares = &ours, .n_compares = 1,
		.success = &predecessor, .n_success = 1,
	};
	u8 end[PBFT_MVCC_LONG_KEY_MAX + 1];

	pbft_mvcc_watch_close(l->watch);
	l->watch = NULL;
	pbft_mvcc_long_prefix(l->prefix, &predecessor.key, &predecessor.end, end);
	return mvcc_call_start(&l->call, l->task.m, &txn, 0, checked, l);
}

static void key_changed(void *arg, int err, const struct pbft_mvcc_update *u)
{
	struct pbft_mvcc_lock *l = arg;
	bool deleted = false;

	for (size_t i = 0; i < u->n_events; i++)
		deleted |= !u->events[i].kv.version;
	if (deleted && l->first)
		fail(l, PBFT_MVCC_KEY_NOT_FOUND);
	else
		fail(l, deleted || err == PBFT_MVCC_COMPACTED ? check(l) : err);
}

/*
 * Watch our predecessor's key until it is deleted. If there is none, we hold the lock, and watch
 * our own key instead, so that we learn when somebody revokes our lease.
 */
static void checked(void *arg, int err, struct pbft_mvcc_response *res)
{
	struct pbft_mvcc_lock *l = arg;

	l->call = NULL;
	err = err ?: res->succeeded ? 0 : PBFT_MVCC_KEY_NOT_FOUND;
	if (!err) {
		l->first = !res->responses[0].n_kvs;
		if (!l->held)
			mvcc_task_set_timer(&l->task, l->first ? U64_MAX : l->give_up);
		err = pbft_mvcc_watch_open(
			&l->watch, l->task.m, l->first ? l->key : res->responses[0].kvs[0].key,
			(struct pbft_slice){ 0 }, res->revision + 1, 0, key_changed, l);
	}
	pbft_mvcc_response_free(res);
	if (err)
		fail(l, err);
	else
		acquire(l);
}

static void key_created(void *arg, int err, struct pbft_mvcc_response *res)
{
	struct pbft_mvcc_lock *l = arg;

	l->call = NULL;
	l->token = err ? 0 : res->revision;
	pbft_mvcc_response_free(res);
	fail(l, err ?: check(l));
}

static void granted(void *arg, int err, struct pbft_mvcc_response *res)
{
	struct pbft_mvcc_lock *l = arg;
	struct pbft_mvcc_request put = { .type = PBFT_MVCC_PUT, .value = { l->value, l->vlen } };

	l->call = NULL;
	l->lease = err ? 0 : res->lease;
	pbft_mvcc_response_free(res);
	l->key.len += sprintf(l->key_bytes + l->key.len, "%" PRIx64, (uint64_t)l->lease);
	put.key = l->key;
	put.lease = l->lease;
	fail(l, err ?: pbft_mvcc_keepalive_open(&l->keepalive, l->task.m, l->lease, renewed, l) ?:
		mvcc_call_start(&l->call, l->task.m, &put, 0, key_created, l));
}

/* ---- public functions ----------------------------------------------------------------------- */

static int make_prefix(struct pbft_slice *prefix, char *buf, struct pbft_slice name)
{
	if (!name.len || name.len > NAME_MAX_LEN || !name.data)
		return !name.len ? PBFT_MVCC_EMPTY_KEY : name.data ? PBFT_MVCC_LONG_KEY : -EINVAL;
	*(char *)mempcpy(buf, name.data, name.len) = '/';
	*prefix = (struct pbft_slice){ buf, name.len + 1 };
	return 0;
}

int pbft_mvcc_lock_open(struct pbft_mvcc_lock **lock, struct pbft_mvcc *m, struct pbft_slice name,
			struct pbft_slice value, s64 ttl, pbft_mvcc_lock_fn fn, void *arg)
{
	const struct pbft_mvcc_request grant = { .type = PBFT_MVCC_GRANT, .ttl = ttl };
	struct pbft_mvcc_lock *l;
	int err;

	if (!lock || !m || !fn || (value.len && !value.data))
		return -EINVAL;
	if (value.len > PBFT_MVCC_VALUE_MAX)
		return PBFT_MVCC_TOO_LARGE;
	l = malloc(sizeof(*l) + value.len);
	if (!l)
		return -ENOMEM;
	*l = (struct pbft_mvcc_lock){ .give_up = U64_MAX, .fn = fn, .arg = arg, .vlen = value.len };
	if (value.len)
		memcpy(l->value, value.data, value.len);
	mvcc_task_start(&l->task, m, lock_timer);
	err = make_prefix(&l->prefix, l->key_bytes, name) ?:
	      mvcc_call_start(&l->call, m, &grant, 0, granted, l);
	if (err) {
		mvcc_task_end(&l->task);
		free(l);
		return err;
	}
	l->key = l->prefix;
	*lock = l;
	return 0;
}

void pbft_mvcc_lock_set_wait(struct pbft_mvcc_lock *l, u64 wait)
{
	const u64 now = now_ns();

	if (!l)
		return;
	l->give_up = now + min(wait, U64_MAX - now);
	if (l->watch && !l->first)
		mvcc_task_set_timer(&l->task, l->give_up);
}

s64 pbft_mvcc_lock_lease(const struct pbft_mvcc_lock *l)
{
	return l ? l->lease : 0;
}

u64 pbft_mvcc_lock_valid_until(const struct pbft_mvcc_lock *l)
{
	if (!l || !l->held || mvcc_task_is_inherited(&l->task))
		return 0;
	return mvcc_monotonic(mvcc_keepalive_until(l->keepalive));
}

int pbft_mvcc_lock_close(struct pbft_mvcc_lock *l, u64 timeout, pbft_mvcc_done_fn done, void *arg)
{
	struct pbft_mvcc_request rq = { .type = PBFT_MVCC_REVOKE };
	struct pbft_mvcc *m;
	int err;

	if (!l)
		return PBFT_MVCC_LEASE_NOT_FOUND;
	m = l->task.m;
	rq.lease = l->lease;
	err = mvcc_task_is_inherited(&l->task) ? -ESTALE : l->lease ? 0 : PBFT_MVCC_LEASE_NOT_FOUND;
	stop(l);
	mvcc_task_end(&l->task);
	free(l);
	return err ?: pbft_mvcc_submit(m, &rq, timeout, done, arg);
}

int pbft_mvcc_lock_holder(struct pbft_mvcc *m, struct pbft_slice name, u64 timeout,
			  pbft_mvcc_done_fn done, void *arg)
{
	struct pbft_mvcc_request rq = {
		.type = PBFT_MVCC_RANGE, .sort = PBFT_MVCC_CREATE_REVISION, .limit = 1,
		.flags = MVCC_CONTENDERS,
	};
	u8 end[PBFT_MVCC_LONG_KEY_MAX + 1];
	char buf[PBFT_MVCC_LONG_KEY_MAX];
	struct pbft_slice prefix;
	struct mvcc_call *call;
	const int err = make_prefix(&prefix, buf, name);

	if (err)
		return err;
	pbft_mvcc_long_prefix(prefix, &rq.key, &rq.end, end);
	return mvcc_call_start(&call, m, &rq, timeout, done, arg);
}
