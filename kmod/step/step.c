// SPDX-License-Identifier: GPL-2.0
/*
 * Wraps every call into the protocol core: takes the instance's lock before the call, and
 * afterwards collects the core's outputs, unlocks, and carries them out. Outputs that must stay in
 * order (the daemon's tasks, events) are queued under the lock. Messages are collected and sent
 * after it is released, so that computing MACs and running the network stack do not hold the lock.
 * Bottom halves are still off then, so messages beyond a budget go to a work item (tx/backlog.c).
 */
#include <linux/ktime.h>
#include <linux/slab.h>
#include "daemon/answer.h"
#include "daemon/deliver.h"
#include "daemon/ring.h"
#include "event/events.h"
#include "tx/backlog.h"
#include "tx/gso.h"
#include "tx/replies.h"
#include "journal/journal.h"
#include "lib/trace.h"

#define SENDS_ON_STACK	10
#define SENDS_PER_CHUNK	PBFT_TX_LIST_MAX
#define OUTS_PER_PASS	4
/* Minimum timer delay, so that short deadlines cannot monopolize the CPU. */
#define TIMER_MIN_NS	20000
/* Maximum size of the daemon's answers that we read from its ring while holding inst->lock. */
#define ANSWER_BYTES	(32 * 1024)

struct send_chunk {
	struct send_chunk *next;
	struct pbft_tx send[SENDS_PER_CHUNK];
};

/*
 * Messages to send after unlocking, in order. Up to SENDS_ON_STACK fit into @first; with more, all
 * of them move to allocated chunks.
 */
struct send_list {
	unsigned int count;
	u32 budget;		/* what is left of PBFT_TX_BUDGET */
	struct pbft_tx first[SENDS_ON_STACK];
	struct send_chunk *chunks, *last;
};

static void sends_init(struct send_list *list)
{
	list->count = 0;
	list->budget = PBFT_TX_BUDGET;
	list->chunks = NULL;
}

/* Return a slot for one more message, or NULL if out of memory; the message is then lost. */
static struct pbft_tx *sends_add(struct send_list *list)
{
	struct send_chunk *chunk;

	if (list->count < SENDS_ON_STACK)
		return &list->first[list->count++];
	if (!list->chunks || list->count % SENDS_PER_CHUNK == 0) {
		chunk = kmalloc(sizeof(*chunk), GFP_ATOMIC | __GFP_NOWARN);
		if (!chunk)
			return NULL;
		chunk->next = NULL;
		if (list->chunks) {
			list->last->next = chunk;
		} else {
			memcpy(chunk->send, list->first, sizeof(list->first));
			list->chunks = chunk;
		}
		list->last = chunk;
	}
	return &list->last->send[list->count++ % SENDS_PER_CHUNK];
}

static void queue_send(struct pbft_instance *inst, struct send_list *list,
		       struct pbft_out *out)
{
	const struct pbft_tx tx = {
		.buf = out->buf, .to = out->to, .client = out->client, .auth = out->auth,
		.last = out->last,
	};
	const u32 cost = pbft_tx_cost(inst, &tx);
	struct pbft_tx *send;

	if (cost > list->budget) {
		pbft_backlog_add(inst, &tx);
		return;
	}
	list->budget -= cost;
	send = pbft_gso_slot(inst, out, cost) ?: sends_add(list);
	if (!send) {
		pbft_count(inst, PBFT_STAT_TX_NOMEM);
		return;
	}
	*send = tx;
	out->buf = NULL;	/* the send list now owns the reference */
}

/*
 * Log a peer's different setting only once, because a Byzantine peer could flood the log by
 * changing its settings in every STATUS.
 */
static void log_mismatch(struct pbft_instance *inst, const struct pbft_core *core)
{
	struct pbft_difference d;

	if (pbft_config_differs(core, &d) && !test_and_set_bit(d.peer, &inst->mismatch_logged))
		pr_warn("instance %s: settings mismatch: replica %u has %s = %llu, but this replica has %llu: all replicas must have the same value\n",
			inst->name, d.peer, d.setting, d.theirs, d.ours);
}

static void handle_core_event(struct pbft_instance *inst, struct pbft_core *core,
			      const struct pbft_out *out)
{
	if (out->code == PBFT_EV_STOPPED)
		inst->stopped = true;
	if (out->code == PBFT_EV_FORGOT)
		pbft_disk_outdated(inst);
	pbft_monitor_event(inst->monitor, inst->now, out);
	trace_pbft_event(inst, out->code, out->view, out->head.seq, out->client);
	pbft_log_event(&inst->log.events, core, out);
	if (out->code == PBFT_EV_DIFFERS)
		log_mismatch(inst, core);
	else if (out->code != PBFT_EV_SLOW)
		pbft_event_add(inst, core, pbft_event_of_core(out->code), out->client);
}

static void handle_output(struct pbft_instance *inst, struct pbft_core *core, u64 now,
			  struct send_list *sends, struct pbft_out *out)
{
	switch (out->type) {
	case PBFT_OUT_SEND:
		queue_send(inst, sends, out);
		break;
	case PBFT_OUT_EVENT:
		handle_core_event(inst, core, out);
		break;
	case PBFT_OUT_PERSIST:	/* nothing to do: it is already in the journal */
		break;
	default:
		trace_pbft_task(inst, out->type, out->head.seq);
		if (inst->conf.service == PBFT_SERVICE_NULL)
			pbft_null_do(inst, core, now, out);
		else if (out->type == PBFT_OUT_READ)
			pbft_daemon_read(inst, core, out);
		else
			pbft_task_add(inst, core, out);
	}
	pbft_out_release(out);
}

/*
 * Drain the core's outbox, and the outputs that no longer wait for the journal. The null service,
 * which runs inside the module, answers a batch at once. That may produce more outputs, so loop
 * until there are none.
 */
static void drain_outbox(struct pbft_instance *inst, struct pbft_core *core,
			 u64 now, struct send_list *sends)
{
	struct pbft_out outs[OUTS_PER_PASS];
	unsigned int count, i;

	do {
		while ((count = pbft_ready(core, outs, ARRAY_SIZE(outs)))) {
			for (i = 0; i < count; i++) {
				if (!pbft_disk_enqueue(inst, core, &outs[i]))
					handle_output(inst, core, now, sends, &outs[i]);
			}
		}
		for (i = 0; pbft_disk_next(inst, &outs[0]); i++)
			handle_output(inst, core, now, sends, &outs[0]);
	} while (i);
}

static void send_some(struct pbft_instance *inst, const struct pbft_tx *send, unsigned int count)
{
	pbft_transmit_list(inst, send, count);
	while (count--)
		pbft_buf_put(send[count].buf);
}

static void send_all(struct pbft_instance *inst, struct send_list *list)
{
	struct send_chunk *chunk, *next;
	unsigned int left = list->count;

	if (left && !list->chunks)
		send_some(inst, list->first, left);
	for (chunk = list->chunks; chunk; chunk = next, left -= SENDS_PER_CHUNK) {
		send_some(inst, chunk->send, min_t(unsigned int, left, SENDS_PER_CHUNK));
		next = chunk->next;
		kfree(chunk);
	}
	list->count = 0;
	list->chunks = NULL;
}

/* Set the timer to the core's next deadline. */
static void update_timer(struct pbft_instance *inst, u64 now)
{
	u64 deadline = pbft_next_deadline(inst->core);

	/*
	 * Do not arm the timer if the instance has stopped, during hibernation, or while too many
	 * records wait for the journal. In the last case, the journal's work item calls this
	 * function again when it has caught up.
	 */
	if (inst->stopped || !pbft_disk_ready(inst) || READ_ONCE(pbft_asleep))
		return;
	deadline = max(deadline, now + TIMER_MIN_NS);
	if (inst->armed && inst->armed <= deadline)
		return;
	if (deadline > KTIME_MAX)
		return;
	inst->armed = deadline;
	hrtimer_start(&inst->timer, ns_to_ktime(deadline),
		      HRTIMER_MODE_ABS_SOFT);
}

struct pbft_core *pbft_lock_core(struct pbft_instance *inst, u64 *now)
	__acquires(&inst->lock)
{
	local_bh_disable();
	spin_lock(&inst->lock);
	/*
	 * Read the clock under the lock, so that the core's time is monotonic, and only once,
	 * because reading it may be slow.
	 */
	*now = ktime_get_ns();
	inst->now = *now;
	inst->outer_memcg = pbft_charge_to(inst->core ? inst->memcg : NULL);
	return inst->core;
}

/*
 * Send the messages of this call before the rest of its work, unless the daemon is to be woken: it
 * can then execute while we send.
 *
 * This drops the lock for a while. Other CPUs then find the state of a finished call, because the
 * outbox is empty, no task is undelivered, and the work items have been queued. What remains of
 * this call is due after theirs as well. The instance may go down meanwhile, so the caller must
 * read inst->core again.
 */
static void send_first(struct pbft_instance *inst, struct send_list *sends)
{
	drain_outbox(inst, inst->core, inst->now, sends);
	if (!sends->count || inst->daemon.added || inst->daemon.urgent)
		return;
	pbft_disk_kick(inst);
	pbft_gso_schedule(inst);
	pbft_charge_to(inst->outer_memcg);
	spin_unlock(&inst->lock);
	send_all(inst, sends);
	spin_lock(&inst->lock);
	inst->outer_memcg = pbft_charge_to(inst->core ? inst->memcg : NULL);
}

void pbft_unlock_and_act(struct pbft_instance *inst)
	__releases(&inst->lock)
{
	struct pbft_delivery delivery;
	struct send_list sends;
	bool deliver = false, uncached = false;
	u32 answered = 0, len;

	sends_init(&sends);
	if (inst->core)
		send_first(inst, &sends);
	if (inst->core) {
		for (;;) {
			len = answered < ANSWER_BYTES ? pbft_answer_take(inst) : 0;
			answered += len;
			if (!len && !pbft_resume(inst->core))
				break;
			drain_outbox(inst, inst->core, inst->now, &sends);
		}
		uncached = answered && pbft_ring_uncached(inst->daemon.ring);
		pbft_disk_kick(inst);
		pbft_vote_marks_get(inst->core, &inst->vote_marks);
		pbft_gso_schedule(inst);
		pbft_monitor_step(inst->monitor, inst->core);
		update_timer(inst, inst->now);
		deliver = pbft_daemon_take(inst, &delivery);
	}
	pbft_charge_to(inst->outer_memcg);
	spin_unlock(&inst->lock);
	if (deliver)
		pbft_daemon_deliver(inst, &delivery);
	send_all(inst, &sends);
	if (uncached) {
		spin_lock(&inst->lock);
		pbft_answer_cache(inst);
		spin_unlock(&inst->lock);
	}
	local_bh_enable();
}

void pbft_event_now(struct pbft_instance *inst, enum pbft_nl_event event)
{
	struct pbft_core *core;
	u64 now;

	core = pbft_lock_core(inst, &now);
	pbft_event_add(inst, core, event, 0);
	pbft_unlock_and_act(inst);
}
