// SPDX-License-Identifier: GPL-2.0
/* A keepalive renews a lease periodically, until the program closes the keepalive. */
#include "priv.h"

/*
 * The program's wait for our deadline does not count a suspension, so look at the clock this often.
 * All tasks do so at the same moments, which keeps the wakeups few.
 */
#define LOOK_EVERY	(100 * NSEC_PER_MSEC)
#define GRAIN		(1 << 20)	/* ns */

struct pbft_mvcc_keepalive {
	struct mvcc_task task;
	s64 lease;
	u64 sent_at, renew_at, until;	/* of CLOCK_BOOTTIME */
	pbft_mvcc_keepalive_fn fn;
	void *arg;
};

u64 mvcc_monotonic(u64 boot_time)
{
	const u64 now = now_ns();
	/* Rounding up hides the time between the two readings, so that the result is steady. */
	const u64 slept = ((clock_ns(CLOCK_BOOTTIME) - now) | (GRAIN - 1)) + 1;

	/* In a time namespace, @slept may have wrapped around. */
	return boot_time ? max_t(s64, boot_time - slept, 0) : 0;
}

void mvcc_task_wake_by(struct mvcc_task *t, u64 boot_time)
{
	const u64 now = now_ns(), boot = clock_ns(CLOCK_BOOTTIME);
	const u64 left = max(boot_time, boot) - boot;

	mvcc_task_set_timer(t, now + min(left, LOOK_EVERY - now % LOOK_EVERY));
}

u64 mvcc_keepalive_until(const struct pbft_mvcc_keepalive *k)
{
	return k ? k->until : 0;
}

/*
 * Handle the reply to a renewal. Count the TTL from when the renewal was sent, because the cluster
 * cannot have renewed the lease earlier than that.
 */
static void renewed(struct mvcc_task *t, void *arg, int err, struct mvcc_reader *r)
{
	struct pbft_mvcc_keepalive *k = arg;
	u64 ttl;

	/* The client has given its session up, but the lease may have time left. */
	if (err == -ETIMEDOUT) {
		mvcc_task_set_timer(t, 0);
		return;
	}
	mvcc_get_bytes(r, 2 * sizeof(u64));
	ttl = mvcc_get(r, 8);
	err = err ?: r->bad || !ttl || ttl > PBFT_MVCC_TTL_MAX ? -EBADMSG : 0;
	if (!err) {
		k->until = k->sent_at + ttl * NSEC_PER_SEC;
		k->renew_at = k->sent_at + ttl * NSEC_PER_SEC / 3;
		mvcc_task_wake_by(t, k->renew_at);
	}
	t->m->called++;
	k->fn(k->arg, err, err ? 0 : mvcc_monotonic(k->until));
}

static void renew(struct mvcc_task *t, u64 now)
{
	struct pbft_mvcc_keepalive *k = container_of(t, struct pbft_mvcc_keepalive, task);
	struct pbft_kv_writer w = MVCC_FIELDS;

	/*
	 * The mvcc client is being closed while this keepalive is still open. Do not free the
	 * keepalive here, because it may belong to a distributed lock, which still refers to it.
	 */
	if (t->m->closing) {
		mvcc_task_end(t);
		return;
	}
	if (clock_ns(CLOCK_BOOTTIME) < k->renew_at) {
		mvcc_task_wake_by(t, k->renew_at);
		return;
	}
	k->sent_at = clock_ns(CLOCK_BOOTTIME);
	mvcc_put(&w, k->lease, 8);
	if (mvcc_send(t, MVCC_RENEWAL, PBFT_MVCC_RENEW, &w, renewed, k))
		mvcc_task_set_timer(t, now + 100 * NSEC_PER_MSEC);
}

int pbft_mvcc_keepalive_open(struct pbft_mvcc_keepalive **keepalive, struct pbft_mvcc *m, s64 lease,
			     pbft_mvcc_keepalive_fn fn, void *arg)
{
	struct pbft_mvcc_keepalive *k;

	if (!keepalive || !m || !fn)
		return -EINVAL;
	if (m->closing)
		return -ECANCELED;
	k = malloc(sizeof(*k));
	if (!k)
		return -ENOMEM;
	*k = (struct pbft_mvcc_keepalive){ .lease = lease, .fn = fn, .arg = arg };
	mvcc_task_start(&k->task, m, renew);
	mvcc_task_set_timer(&k->task, 0);
	*keepalive = k;
	return 0;
}

void pbft_mvcc_keepalive_close(struct pbft_mvcc_keepalive *k)
{
	if (k)
		mvcc_task_end(&k->task);
	free(k);
}
