// SPDX-License-Identifier: GPL-2.0
/*
 * Delivers tasks to the daemon. A task is a request of the core to execute or undo a batch, to take
 * or discard a snapshot, or to fetch a state.
 *
 * Tasks are queued in order under inst->lock, and sent one at a time by netlink unicast. A task
 * leaves the queue only when the daemon's socket has accepted it. So a full socket or a slow daemon
 * stalls delivery but loses nothing. The core also keeps every batch until the daemon has answered
 * it, and repeats the missing ones to a daemon that binds again.
 *
 * A task that is alone in the queue is sent directly from the softirq in which the core emitted it,
 * so that only the daemon has to be woken. A work item sends all other tasks.
 *
 * The flag daemon.in_place keeps the softirq and the work item from sending the same task. It is
 * set while the softirq is sending, and changes only under inst->lock. It is set only when there is
 * a single task, so the work item cannot be sending one then. While it is set, no other code sends
 * from the queue. The code that clears it wakes the work item for the tasks queued meanwhile.
 *
 * READs and other daemons' datagrams (best_effort.c) never delay tasks. The notifications
 * PBFT_CMD_REVALIDATE, PBFT_CMD_REKEYED and PBFT_CMD_LOG are not tasks, and are sent at once.
 *
 * A daemon may share a ring buffer with us. Tasks, READs and datagrams are then written to that
 * ring, under inst->lock. Only a task that is too large for the ring is sent to the socket, by the
 * work item. daemon.announced is set meanwhile.
 */
#include <net/sock.h>
#include "deliver.h"
#include "lib/genl.h"
#include "ring.h"

/* Maximum number of batches that the daemon may have received and not yet answered. */
#define APPLY_CREDIT	64
/* Delay in jiffies before delivery to a full socket or ring is retried. */
#define STALL_DELAY	max(1, HZ / 250)
/*
 * The largest message to the daemon that we build in softirq. A larger one would delay other work,
 * and may fail to allocate.
 */
#define IN_PLACE_MAX	(16 * 1024)
/* Maximum number of bytes that are copied into the daemon's ring while inst->lock is held. */
#define RING_FILL_MAX	(32 * 1024)
/*
 * A READ enters the ring only while the ring holds fewer bytes than this, to leave space for
 * batches.
 */
#define RING_READS_MAX	(32 * 1024)
/*
 * A datagram from another replica's daemon is added to our daemon's shared-memory ring only while
 * the ring holds fewer bytes than this.
 */
#define RING_PEERS_MAX	(128 * 1024)

/* ---- the queue of tasks (the core's outputs for the daemon), under inst->lock ---- */

static struct pbft_task *queue_at(struct pbft_daemon *d, u32 i)
{
	return &d->task[i & d->mask];
}

static bool queue_empty(const struct pbft_daemon *d)
{
	return d->head == d->tail;
}

static void queue_pop(struct pbft_daemon *d)
{
	pbft_batch_put(queue_at(d, d->head)->batch);
	d->head++;
}

void pbft_tasks_purge(struct pbft_daemon *d)
{
	while (!queue_empty(d))
		queue_pop(d);
}

/*
 * Return the last queued task if a new task of @type would make it obsolete, or NULL. Of several
 * requests to discard snapshots, or to fetch a state, only the newest matters.
 */
static struct pbft_task *superseded(struct pbft_daemon *d, u8 type)
{
	struct pbft_task *last = queue_at(d, d->tail - 1);

	if (type != PBFT_OUT_DISCARD && type != PBFT_OUT_FETCH_STATE)
		return NULL;
	/* Never replace the first task, because it may be on its way to the daemon already. */
	if (d->tail - d->head < 2 || last->type != type)
		return NULL;
	return last;
}

void pbft_task_add(struct pbft_instance *inst, struct pbft_core *core,
		   struct pbft_out *out)
{
	struct pbft_daemon *d = &inst->daemon;
	struct pbft_task *task;

	if (!d->portid)		/* no daemon is bound any more: drop the task */
		return;
	task = superseded(d, out->type);
	if (!task) {
		if (d->tail - d->head > d->mask) {
			pbft_stop(core, "internal error: the queue of batches and other tasks for the daemon overflowed");
			return;
		}
		task = queue_at(d, d->tail++);
	}
	task->type = out->type;
	task->to = out->to;
	task->head = out->head;
	task->digest = out->digest;
	task->batch = out->batch;
	out->batch = NULL;	/* the task now owns the reference */
	d->added = true;
}

/*
 * May the oldest queued task (a request of the core to the daemon) be sent now? The daemon may have
 * at most APPLY_CREDIT unanswered batches.
 */
static bool task_due(struct pbft_daemon *d)
{
	return !queue_empty(d) && !d->in_place &&
	       (!pbft_task_executes(queue_at(d, d->head)) ||
		d->unanswered < APPLY_CREDIT);
}

/*
 * Count a batch as unanswered before sending it, because the daemon may answer before the send
 * returns.
 */
static void task_count_sent(struct pbft_daemon *d, const struct pbft_task *task)
{
	if (pbft_task_executes(task)) {
		d->unanswered++;
		d->sent = task->head.seq;
	}
}

/* The daemon has received the first queued task, so remove it from the queue. */
static void task_arrived(struct pbft_daemon *d)
{
	if (queue_at(d, d->head)->type == PBFT_OUT_UNDO) {
		/*
		 * This task undoes d->sent, the last batch that we sent, which was tentative. The
		 * daemon answers batches in order, so if any batch is unanswered, d->sent is too.
		 * In that case record it in d->undone, because its results will still arrive.
		 */
		d->undone = d->unanswered ? d->sent : 0;
		d->sent--;
	}
	d->announced = false;
	queue_pop(d);
}

static void stall(struct pbft_instance *inst)
{
	pbft_count(inst, PBFT_STAT_DAEMON_STALLS);
	queue_delayed_work(pbft_wq, &inst->daemon.work, STALL_DELAY);
}

/* ---- delivery through the ring, under inst->lock ----------------------------------- */

static bool ring_put(struct pbft_instance *inst, const struct pbft_message *m, size_t size)
{
	struct pbft_daemon *d = &inst->daemon;
	void *place = pbft_ring_reserve(d->ring, size);

	if (!place)
		return false;
	pbft_ring_publish(d->ring, pbft_message_write(inst, m, d->portid, place));
	d->urgent |= !m->task ||
		     (m->task->type != PBFT_OUT_APPLY && m->task->type != PBFT_OUT_CONFIRM);
	pbft_count(inst, PBFT_STAT_DAEMON_MESSAGES);
	pbft_count(inst, PBFT_STAT_DAEMON_RING);
	return true;
}

/*
 * Copy the core's queued outputs (tasks) into the ring buffer that the daemon shares with us.
 * Schedule the work item for those that do not fit.
 */
static void ring_fill(struct pbft_instance *inst)
{
	struct pbft_daemon *d = &inst->daemon;
	size_t size, copied = 0;
	struct pbft_message m;

	if (d->announced)
		return;
	for (; task_due(d) && copied < RING_FILL_MAX; copied += size) {
		m = pbft_task_message(queue_at(d, d->head));
		size = pbft_message_size(&m);
		if (!pbft_ring_fits(d->ring, size)) {
			d->announced = pbft_ring_announce(d->ring);
			break;
		}
		if (!ring_put(inst, &m, size))
			break;
		task_count_sent(d, m.task);
		task_arrived(d);
	}
	if (!task_due(d))
		return;
	d->urgent = true;
	if (d->announced || copied >= RING_FILL_MAX)
		mod_delayed_work(pbft_wq, &d->work, 0);
	else
		stall(inst);
}

/*
 * Copy the queued messages into the daemon's ring, and wake the daemon. The wake-up is delayed if
 * the new messages are all batches and no client waits for their results (@at_once is false), so
 * that the daemon executes several batches together.
 */
static void ring_deliver(struct pbft_instance *inst, bool at_once)
{
	struct pbft_daemon *d = &inst->daemon;

	if (d->added)
		ring_fill(inst);
	pbft_ring_wake(d->ring, at_once || d->urgent);
	d->added = false;
	d->urgent = false;
}

/* ---- delivery through the socket --------------------------------------------------- */

/*
 * Would @bytes overflow the daemon's socket? Check before sending, because a failed send would mark
 * the socket as having lost messages.
 */
static bool sock_full(const struct sock *sk, u32 bytes)
{
	u32 used = atomic_read(&sk->sk_rmem_alloc);

	return used && used + bytes > (u32)READ_ONCE(sk->sk_rcvbuf);
}

/* Copy the daemon's socket and port id, so that an unbind cannot affect this delivery. */
static void delivery_begin(struct pbft_daemon *d, struct pbft_delivery *dv)
{
	memset(dv, 0, sizeof(*dv));
	dv->portid = d->portid;
	dv->generation = d->generation;
	dv->sk = d->sk;
	sock_hold(dv->sk);
}

static void task_take(struct pbft_daemon *d, struct pbft_delivery *dv)
{
	dv->task = *queue_at(d, d->head);
	if (dv->task.batch)
		pbft_batch_get(dv->task.batch);
	task_count_sent(d, &dv->task);
}

/*
 * Return a pending notification for the daemon and clear it, or return 0 if there is none. It is
 * REVALIDATE (start a proactive recovery) or REKEYED (our key generation has changed).
 */
static u8 take_notification(struct pbft_daemon *d)
{
	bool *due = d->revalidate ? &d->revalidate : &d->rekeyed;
	u8 cmd = d->revalidate ? PBFT_CMD_REVALIDATE : PBFT_CMD_REKEYED;

	if (!d->portid || !*due)
		return 0;
	*due = false;
	return cmd;
}

/*
 * Choose the next message that the work item sends to the daemon: a notification, else a queued
 * task, else a datagram or READ. Return false if nothing can be sent now.
 */
static bool delivery_take(struct pbft_instance *inst, struct pbft_delivery *dv)
{
	struct pbft_daemon *d = &inst->daemon;
	struct sk_buff *skb = NULL;
	bool taken = false, task;
	u8 notification;

	spin_lock_bh(&inst->lock);
	WARN_ON_ONCE(d->added && !d->ring && task_due(d));	/* a softirq might send it too */
	if (d->ring && task_due(d)) {
		d->added = true;
		ring_deliver(inst, true);
	}
	task = task_due(d) && (!d->ring || d->announced);
	notification = take_notification(d) ?: pbft_log_waits(&inst->log) ? PBFT_CMD_LOG : 0;
	if (d->portid && !notification && !task_due(d))
		skb = skb_dequeue(&d->peer_recv);
	if (d->portid && (notification || task || skb)) {
		delivery_begin(d, dv);
		dv->notification = notification;
		dv->skb = skb;
		if (!notification && !skb)
			task_take(d, dv);
		taken = true;
	}
	spin_unlock_bh(&inst->lock);
	return taken;
}

/*
 * Finish sending a task to the daemon. A task that the daemon did not receive stays at the head of
 * the queue, to be sent again.
 */
static void delivery_done(struct pbft_instance *inst, struct pbft_delivery *dv,
			  bool arrived)
{
	struct pbft_daemon *d = &inst->daemon;

	spin_lock_bh(&inst->lock);
	if (d->generation == dv->generation) {
		if (arrived) {
			task_arrived(d);
		} else if (pbft_task_executes(&dv->task) && d->unanswered) {
			d->unanswered--;
			d->sent--;
		}
	}
	if (dv->in_place) {
		d->in_place = false;
		/*
		 * Wake the work item for any tasks that were queued while we sent from softirq. Do
		 * so even if our daemon has unbound meanwhile, because the tasks may be for a new
		 * one.
		 */
		if (!queue_empty(d))
			queue_delayed_work(pbft_wq, &d->work, 0);
	}
	spin_unlock_bh(&inst->lock);
	pbft_batch_put(dv->task.batch);
}

/* Build @m and send it to the daemon's socket. After a failure the caller may try again later. */
static int deliver(struct pbft_instance *inst, const struct pbft_delivery *dv,
		   const struct pbft_message *m)
{
	struct sk_buff *skb = pbft_message_skb(inst, m, dv->portid,
					       dv->in_place ? GFP_ATOMIC : GFP_KERNEL);

	if (!skb)
		return -ENOMEM;
	if (sock_full(dv->sk, skb->truesize)) {
		nlmsg_free(skb);
		return -EAGAIN;
	}
	return genlmsg_unicast(inst->net, skb, dv->portid);
}

static int deliver_task(struct pbft_instance *inst, struct pbft_delivery *dv)
{
	struct pbft_message m = pbft_task_message(&dv->task);
	int err = -EMSGSIZE;

	if (!dv->in_place || pbft_message_size(&m) <= IN_PLACE_MAX)
		err = deliver(inst, dv, &m);
	delivery_done(inst, dv, !err);
	return err;
}

bool pbft_daemon_take(struct pbft_instance *inst, struct pbft_delivery *dv)
{
	struct pbft_daemon *d = &inst->daemon;

	if (d->ring) {
		ring_deliver(inst, pbft_app_awaited(inst->core));
		return false;
	}
	if (!d->added)
		return false;
	d->added = false;
	if (!d->answered || d->tail - d->head != 1 || !task_due(d)) {
		queue_delayed_work(pbft_wq, &d->work, 0);
		return false;
	}
	delivery_begin(d, dv);
	task_take(d, dv);
	dv->in_place = true;
	d->in_place = true;
	return true;
}

void pbft_daemon_deliver(struct pbft_instance *inst, struct pbft_delivery *dv)
{
	/* If the send fails, the task stays queued, and the work item tries again. */
	if (!deliver_task(inst, dv)) {
		pbft_count(inst, PBFT_STAT_DAEMON_MESSAGES);
		pbft_count(inst, PBFT_STAT_DAEMON_DIRECT);
	}
	sock_put(dv->sk);
}

static int deliver_notification(struct pbft_instance *inst, struct pbft_delivery *dv)
{
	int err = deliver(inst, dv, &(struct pbft_message){ .cmd = dv->notification });
	struct pbft_daemon *d = &inst->daemon;

	if (!err)
		return 0;
	spin_lock_bh(&inst->lock);
	if (d->generation == dv->generation) {
		d->revalidate |= dv->notification == PBFT_CMD_REVALIDATE;
		d->rekeyed |= dv->notification == PBFT_CMD_REKEYED;
	}
	spin_unlock_bh(&inst->lock);
	return err;
}

/* The line keeps waiting unless a socket has accepted it. Only the work item takes lines. */
static int deliver_line(struct pbft_instance *inst, struct pbft_delivery *dv)
{
	struct pbft_line line;
	u64 delivered;
	int err;

	spin_lock_bh(&inst->lock);
	delivered = pbft_log_next(&inst->log, &line);
	spin_unlock_bh(&inst->lock);
	err = deliver(inst, dv, &(struct pbft_message){ .cmd = PBFT_CMD_LOG, .line = &line });
	if (err)
		return err;
	spin_lock_bh(&inst->lock);
	inst->log.delivered = delivered;
	spin_unlock_bh(&inst->lock);
	return 0;
}

void pbft_daemon_rekeyed(struct pbft_instance *inst)
{
	struct pbft_daemon *d = &inst->daemon;

	spin_lock_bh(&inst->lock);
	if (d->portid) {
		d->rekeyed = true;
		queue_delayed_work(pbft_wq, &d->work, 0);
	}
	spin_unlock_bh(&inst->lock);
}

/*
 * @skb has left the daemon's queue, so release its charge against the sending peer's quota or, for
 * a READ, against the quota of READs. Return true if it is a READ.
 */
static bool uncharge(struct pbft_daemon *d, struct sk_buff *skb)
{
	struct pbft_peer *peer = PEER_RECV_CB(skb)->peer;

	if (peer) {
		atomic_dec(&peer->daemon_queued);
		pbft_peer_put(peer);
	} else {
		atomic_dec(&d->reads);
	}
	memset(skb->cb, 0, sizeof(skb->cb));	/* netlink uses cb itself, and expects it clear */
	return !peer;
}

void pbft_best_effort_purge(struct pbft_daemon *d)
{
	struct sk_buff *skb;

	while ((skb = skb_dequeue(&d->peer_recv))) {
		uncharge(d, skb);
		kfree_skb_reason(skb, SKB_DROP_REASON_NO_SOCKET);
	}
}

static int deliver_datagram(struct pbft_instance *inst, struct pbft_delivery *dv)
{
	struct pbft_daemon *d = &inst->daemon;
	bool read;
	int err;

	if (sock_full(dv->sk, dv->skb->truesize)) {
		/* Put the message back at the head of the queue, for a later retry. */
		skb_queue_head(&d->peer_recv, dv->skb);
		return -EAGAIN;
	}
	read = uncharge(d, dv->skb);
	err = genlmsg_unicast(inst->net, dv->skb, dv->portid);
	if (!read)
		pbft_count(inst, err ? PBFT_STAT_PEER_LOST : PBFT_STAT_PEER_RECEIVED);
	return err;
}

static void deliver_work(struct work_struct *work)
{
	struct pbft_instance *inst =
		container_of(to_delayed_work(work), struct pbft_instance,
			     daemon.work);
	struct pbft_delivery dv;
	int err = 0;

	mutex_lock(&inst->deliver_mutex);
	while (!err && delivery_take(inst, &dv)) {
		if (dv.notification == PBFT_CMD_LOG)
			err = deliver_line(inst, &dv);
		else if (dv.notification)
			err = deliver_notification(inst, &dv);
		else
			err = dv.skb ? deliver_datagram(inst, &dv) :
				       deliver_task(inst, &dv);
		sock_put(dv.sk);
		if (!err && dv.notification != PBFT_CMD_LOG)
			pbft_count(inst, PBFT_STAT_DAEMON_MESSAGES);
		cond_resched();
	}
	mutex_unlock(&inst->deliver_mutex);
	/* -ECONNREFUSED needs no retry: the socket is closed, and the binding is about to end. */
	if (err == -EAGAIN || err == -ENOMEM || err == -ENOBUFS)
		stall(inst);
}

/*
 * Put message @m into the daemon's shared ring. Return false instead if @m does not fit, if the
 * ring already holds @most bytes, or if @m would overtake one of the core's queued tasks that is
 * ready to be sent, such as a batch to execute.
 */
static bool ring_put_best_effort(struct pbft_instance *inst, const struct pbft_message *m, u32 most)
{
	struct pbft_daemon *d = &inst->daemon;
	size_t size = pbft_message_size(m);

	return !task_due(d) && pbft_ring_fits(d->ring, size) &&
	       pbft_ring_used(d->ring) < most && ring_put(inst, m, size);
}

bool pbft_datagram_by_ring(struct pbft_instance *inst, const struct pbft_message *m)
{
	bool put;

	spin_lock_bh(&inst->lock);
	put = inst->daemon.ring && ring_put_best_effort(inst, m, RING_PEERS_MAX);
	if (put) {
		pbft_count(inst, PBFT_STAT_PEER_RECEIVED);
		ring_deliver(inst, true);
	}
	spin_unlock_bh(&inst->lock);
	return put;
}

bool pbft_read_by_ring(struct pbft_instance *inst, const struct pbft_message *m)
{
	if (!inst->daemon.ring)
		return false;
	ring_fill(inst);
	return ring_put_best_effort(inst, m, RING_READS_MAX);
}

void pbft_daemon_answered(struct pbft_instance *inst, u64 seq)
{
	struct pbft_daemon *d = &inst->daemon;

	/*
	 * The daemon has returned results, so it must have received the netlink ack for its BIND
	 * command. We may now send to it from softirq. Doing so earlier could fill a small socket
	 * buffer before the ack arrives, and the socket would report ENOBUFS.
	 */
	d->answered = true;
	if (d->unanswered)
		d->unanswered--;
	if (d->undone == seq)
		d->undone = 0;
	if (d->ring && !d->announced)
		d->added = true;
	else if (!queue_empty(d) && !d->in_place)
		mod_delayed_work(pbft_wq, &d->work, 0);
}

void pbft_daemon_setup(struct pbft_instance *inst)
{
	mutex_init(&inst->deliver_mutex);
	skb_queue_head_init(&inst->daemon.peer_recv);
	INIT_DELAYED_WORK(&inst->daemon.work, deliver_work);
}
