// SPDX-License-Identifier: GPL-2.0
/*
 * Events are queued when they happen, with the status of that moment, and a work item multicasts
 * them in the same order. A listener whose socket overruns (ENOBUFS) must query the status. So if
 * this queue overflows, or an event cannot be allocated, listeners are sent the same error.
 */
#include <linux/slab.h>
#include "events.h"
#include "status.h"

#define EVENTS_MAX	64	/* capacity of the event queue; a power of two */

struct pbft_event_rec {
	enum pbft_nl_event event;
	u32 peer;
	struct pbft_state_now now;
};

void pbft_event_add(struct pbft_instance *inst, struct pbft_core *core,
		    enum pbft_nl_event event, u32 peer)
{
	struct pbft_event_rec *rec;

	spin_lock_bh(&inst->event_lock);
	if (inst->event_tail - inst->event_head >= EVENTS_MAX) {
		pbft_count(inst, PBFT_STAT_EVENTS_LOST);
		inst->event_lost = true;
	} else {
		rec = &inst->event[inst->event_tail++ % EVENTS_MAX];
		rec->event = event;
		rec->peer = peer;
		pbft_state_capture(inst, core, &rec->now);
	}
	spin_unlock_bh(&inst->event_lock);
	queue_work(pbft_wq, &inst->event_work);
}

static int event_send(struct pbft_instance *inst,
		      const struct pbft_event_rec *rec)
{
	struct sk_buff *skb;
	void *hdr;

	skb = genlmsg_new(GENLMSG_DEFAULT_SIZE, GFP_KERNEL);
	if (!skb)
		return -ENOMEM;
	hdr = genlmsg_put(skb, 0, 0, &pbft_genl_family, 0, PBFT_CMD_EVENT);
	if (!hdr || nla_put_u32(skb, PBFT_A_EVENT, rec->event) ||
	    (rec->event == PBFT_NL_EV_EVIDENCE &&
	     nla_put_u32(skb, PBFT_A_PEER_ID, rec->peer)) ||
	    pbft_state_put(skb, inst, &rec->now)) {
		nlmsg_free(skb);
		return -EMSGSIZE;
	}
	genlmsg_end(skb, hdr);
	/* It is not an error if there is no listener. */
	genlmsg_multicast_netns(&pbft_genl_family, inst->net, skb, 0, 0,
				GFP_KERNEL);
	return 0;
}

static void event_work(struct work_struct *work)
{
	struct pbft_instance *inst = container_of(work, struct pbft_instance,
						  event_work);
	struct pbft_event_rec *rec;
	bool lost;

	for (;;) {
		spin_lock_bh(&inst->event_lock);
		rec = inst->event_head == inst->event_tail ? NULL :
			&inst->event[inst->event_head % EVENTS_MAX];
		/*
		 * report lost events only after the queue is empty, so that the status that
		 * listeners then fetch is newer than all events
		 */
		lost = !rec && inst->event_lost;
		if (lost)
			inst->event_lost = false;
		spin_unlock_bh(&inst->event_lock);
		if (lost)
			genl_set_err(&pbft_genl_family, inst->net, 0, 0, -ENOBUFS);
		if (!rec)
			break;
		/* Send without the lock: @rec cannot be overwritten until event_head advances. */
		lost = event_send(inst, rec);
		if (lost)
			pbft_count(inst, PBFT_STAT_EVENTS_LOST);
		spin_lock_bh(&inst->event_lock);
		inst->event_lost |= lost;
		inst->event_head++;
		spin_unlock_bh(&inst->event_lock);
	}
}

int pbft_events_init(struct pbft_instance *inst)
{
	spin_lock_init(&inst->event_lock);
	INIT_WORK(&inst->event_work, event_work);
	inst->event = kvcalloc(EVENTS_MAX, sizeof(*inst->event), GFP_KERNEL_ACCOUNT);
	return inst->event ? 0 : -ENOMEM;
}

void pbft_events_exit(struct pbft_instance *inst)
{
	flush_work(&inst->event_work);
	kvfree(inst->event);
}
