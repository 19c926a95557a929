/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The daemon's side: what the core wants of the application goes out in order
 * and none is lost; the binding says to whom.
 */
#ifndef PBFT_DAEMON_DELIVER_H
#define PBFT_DAEMON_DELIVER_H

#include "message.h"

void pbft_daemon_setup(struct pbft_instance *inst);	/* once */

/* What is on its way to the daemon, and to which. */
struct pbft_delivery {
	u32 portid;
	u32 generation;		/* of the binding */
	struct sock *sk;	/* a reference */
	bool in_place;		/* not by the work item */
	u8 word;		/* that it is to hear instead of a task: its command */
	struct pbft_task task;
	struct sk_buff *skb;	/* a datagram instead */
};

/*
 * Under inst->lock, when the core has said all: is there a task that can go out
 * without the work item? pbft_daemon_deliver() must follow, without the lock, and with bottom
 * halves off all the time.
 */
bool pbft_daemon_take(struct pbft_instance *inst, struct pbft_delivery *dv);
void pbft_daemon_deliver(struct pbft_instance *inst, struct pbft_delivery *dv);

/* Under inst->lock: the APPLY of batch @seq has been answered. */
void pbft_daemon_answered(struct pbft_instance *inst, u64 seq);
/* Our keys are of another generation: the daemon, if any, has to hear that. */
void pbft_daemon_rekeyed(struct pbft_instance *inst);

/* Of an skb in peer_recv: the peer it is charged to; NULL: a READ. */
struct peer_recv_cb {
	struct pbft_peer *peer;
};

#define PEER_RECV_CB(skb) ((struct peer_recv_cb *)(skb)->cb)

/* Drop the datagrams and READs that wait. */
void pbft_best_effort_purge(struct pbft_daemon *d);
/* Under inst->lock: the tasks that wait are void. */
void pbft_tasks_purge(struct pbft_daemon *d);

/* Return false if there is no ring, or no room in it. The first takes inst->lock itself. */
bool pbft_datagram_by_ring(struct pbft_instance *inst, const struct pbft_message *m);
bool pbft_read_by_ring(struct pbft_instance *inst, const struct pbft_message *m);

/* ---- binding.c ------------------------------------------------------------- */

int pbft_daemon_init(struct pbft_instance *inst);	/* at up */
/* Going down: end the binding. @core still exists, but nobody else enters it. */
void pbft_daemon_down(struct pbft_instance *inst, struct pbft_core *core);
/* Down: wait for the work item, free. */
void pbft_daemon_exit(struct pbft_instance *inst);

/*
 * Make @sk, which is @portid, the application; @tentative: it can undo a batch. Under
 * deliver_mutex, which the caller keeps until its answer is on the way. Return what
 * pbft_bind() does, or -ENETDOWN, -EBUSY: another one is bound. With 0 the binding takes
 * over @ring, which may be NULL.
 */
int pbft_daemon_bind(struct pbft_instance *inst, u32 portid, struct sock *sk,
		     const struct pbft_log_head *head, bool tentative, struct pbft_ring *ring);
/* The daemon is @portid no more; @closed: only if its socket has been closed. RCU. */
void pbft_daemon_unbind(struct pbft_instance *inst, u32 portid, bool closed);
/* Under inst->lock: is @portid the daemon? */
static inline bool pbft_daemon_is(const struct pbft_instance *inst, u32 portid)
{
	return portid && inst->daemon.portid == portid;
}

/* ---- recovery.c ------------------------------------------------------------ */

/*
 * Have the daemon recover. Return 0, -ENETDOWN, -ESHUTDOWN: it has stopped,
 * -ENOTCONN: nobody is bound, or -EALREADY: it does so.
 */
int pbft_recovery_ask(struct pbft_instance *inst);
/* Under inst->lock: that is how far the daemon's recovery is. */
void pbft_recovery_told(struct pbft_instance *inst, struct pbft_core *core,
			const struct pbft_recovery_told *r);
/* Under inst->lock: the binding ends, and with it what the daemon was at. */
void pbft_recovery_lost(struct pbft_instance *inst, struct pbft_core *core);

#endif /* PBFT_DAEMON_DELIVER_H */
