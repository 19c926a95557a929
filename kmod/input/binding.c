// SPDX-License-Identifier: GPL-2.0
/* Binds and unbinds the daemon that is an instance's application. */
#include <linux/log2.h>
#include <linux/mm.h>
#include <linux/random.h>
#include <linux/slab.h>
#include <net/sock.h>
#include "daemon/deliver.h"
#include "shared/read_cache.h"
#include "journal/journal.h"
#include "event/events.h"
#include "daemon/ring.h"

/* Unbind the daemon, under inst->lock. Return its socket, which the caller must put. */
static struct sock *unbind(struct pbft_instance *inst, struct pbft_core *core)
{
	struct pbft_daemon *d = &inst->daemon;
	struct sock *sk = d->sk;

	WRITE_ONCE(d->portid, 0);
	d->sk = NULL;
	pbft_ring_close(d->ring);
	d->ring = NULL;
	d->ring_err = 0;
	d->announced = false;
	d->answered = false;
	d->generation++;
	d->unanswered = 0;
	d->undone = 0;
	d->rekeyed = false;
	memset(&d->progress, 0, sizeof(d->progress));
	pbft_recovery_lost(inst, core);
	pbft_tasks_purge(d);
	pbft_best_effort_purge(d);
	pbft_disk_unbind(inst);
	pbft_unbind(core);
	return sk;
}

int pbft_daemon_bind(struct pbft_instance *inst, u32 portid, struct sock *sk,
		     const struct pbft_log_head *head, bool tentative, bool at_vote,
		     struct pbft_ring *ring)
{
	struct pbft_daemon *d = &inst->daemon;
	struct sock *old = NULL;
	struct pbft_core *core;
	bool in_place = false;
	int err = -ENETDOWN;
	u64 now;

	core = pbft_lock_core(inst, &now);
	if (!core)
		goto out;
	err = -EBUSY;
	if (d->portid && d->portid != portid)
		goto out;
	if (d->portid)		/* the same daemon binds again */
		old = unbind(inst, core);
	err = pbft_bind(core, now, head);
	if (err) {
		if (old)
			pbft_event_add(inst, core, PBFT_NL_EV_UNBOUND, 0);
		goto out;
	}
	if (tentative)
		pbft_allow_tentative(core, at_vote);
	pbft_cache_advance(d->cache, head->seq, NULL);
	sock_hold(sk);
	d->sk = sk;
	d->ring = ring;
	d->generation++;
	WRITE_ONCE(d->portid, portid);
	pbft_event_add(inst, core, PBFT_NL_EV_BOUND, 0);
	pbft_log_wake(inst);
	in_place = d->in_place;
out:
	pbft_unlock_and_act(inst);
	/*
	 * If a softirq is still sending a message to the previous daemon, wait for it. Otherwise a
	 * new socket with the old one's port id could receive that message. The send runs with
	 * bottom halves off, so it is over after a grace period. No further send from softirq
	 * begins until the new daemon has answered a batch.
	 */
	if (in_place)
		synchronize_rcu();
	if (old)
		sock_put(old);
	return err;
}

void pbft_daemon_unbind(struct pbft_instance *inst, u32 portid, bool closed)
{
	struct sock *sk = NULL;
	struct pbft_core *core;
	u64 now;

	if (READ_ONCE(inst->daemon.portid) != portid)
		return;
	core = pbft_lock_core(inst, &now);
	/*
	 * If we are unbinding because a socket was closed, check that it is the bound one. A new
	 * daemon may have bound with the same port id meanwhile.
	 */
	if (core && inst->daemon.portid == portid &&
	    (!closed || sock_flag(inst->daemon.sk, SOCK_DEAD))) {
		sk = unbind(inst, core);
		pbft_event_add(inst, core, PBFT_NL_EV_UNBOUND, 0);
	}
	pbft_unlock_and_act(inst);
	if (sk)
		sock_put(sk);
}

int pbft_daemon_init(struct pbft_instance *inst)
{
	/*
	 * Size the daemon's queue for the worst case. The core emits at most one log window (L) of
	 * batches that the daemon has not executed. A state transfer may move the window once while
	 * the daemon is slow, which doubles that. The queue also holds PBFT_OUT_SNAPSHOT and
	 * PBFT_OUT_DISCARD between the batches.
	 */
	u32 places = roundup_pow_of_two(4 * inst->conf.core.l + 64);
	struct pbft_daemon *d = &inst->daemon;
	u8 secret[PBFT_SIPHASH_KEY_LEN];

	d->task = kvcalloc(places, sizeof(*d->task), GFP_KERNEL_ACCOUNT);
	if (!d->task)
		return -ENOMEM;
	if (inst->conf.core.read_only && inst->conf.service == PBFT_SERVICE_DAEMON) {
		get_random_bytes(secret, sizeof(secret));
		d->cache = pbft_cache_new(secret);
		if (!d->cache) {
			pbft_daemon_exit(inst);
			return -ENOMEM;
		}
	}
	d->mask = places - 1;
	d->head = 0;
	d->tail = 0;
	d->unanswered = 0;
	return 0;
}

/* Notify the daemon that the instance went down: its next receive fails with ENETDOWN. */
static void notify_down(struct sock *sk)
{
	WRITE_ONCE(sk->sk_err, ENETDOWN);
	sk_error_report(sk);
	sock_put(sk);
}

void pbft_daemon_down(struct pbft_instance *inst, struct pbft_core *core)
{
	struct sock *sk = NULL;

	spin_lock_bh(&inst->lock);
	if (inst->daemon.portid)
		sk = unbind(inst, core);
	spin_unlock_bh(&inst->lock);
	if (sk) {
		notify_down(sk);
		pbft_event_now(inst, PBFT_NL_EV_UNBOUND);
	}
}

void pbft_daemon_exit(struct pbft_instance *inst)
{
	struct pbft_daemon *d = &inst->daemon;

	cancel_delayed_work_sync(&d->work);
	pbft_best_effort_purge(d);
	kvfree(d->task);
	d->task = NULL;
	pbft_cache_free(d->cache);
	d->cache = NULL;
}
