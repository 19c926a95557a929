/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Delivery to the daemon. The core's outputs for the application, called tasks, reach the bound
 * daemon in order, and none is lost.
 */
#ifndef PBFT_DAEMON_DELIVER_H
#define PBFT_DAEMON_DELIVER_H

#include "message.h"

/* Initialise the delivery state, once, when the instance is created. */
void pbft_daemon_setup(struct pbft_instance *inst);

/* One message that is being delivered, and the daemon that it goes to. */
struct pbft_delivery {
	u32 portid;
	/* daemon.generation when the delivery began, to detect a new binding */
	u32 generation;
	struct sock *sk;	/* holds a reference */
	bool in_place;		/* sent from softirq, not by the work item */
	/*
	 * If this is not 0, it is the command to send instead of @task: PBFT_CMD_REVALIDATE,
	 * PBFT_CMD_REKEYED or PBFT_CMD_LOG.
	 */
	u8 notification;
	struct pbft_task task;
	struct sk_buff *skb;	/* a datagram or READ to send instead of @task */
};

/*
 * Decide whether the caller should send the next queued message to the daemon directly, bypassing
 * the work item. If so, fill in @dv and return true. The caller must then unlock and call
 * pbft_daemon_deliver(), with bottom halves disabled throughout. Call this under inst->lock, after
 * draining the core's outbox.
 */
bool pbft_daemon_take(struct pbft_instance *inst, struct pbft_delivery *dv);
void pbft_daemon_deliver(struct pbft_instance *inst, struct pbft_delivery *dv);

/* Under inst->lock: the daemon has reported the results of batch @seq, so it may be sent more. */
void pbft_daemon_answered(struct pbft_instance *inst, u64 seq);
/* Notify the daemon, if one is bound, that our key generation has changed. */
void pbft_daemon_rekeyed(struct pbft_instance *inst);

/*
 * Control block of an skb that is queued for the daemon. @peer is the replica whose daemon sent the
 * datagram, so that we can limit how many are queued for each sender. It is NULL for a client's
 * READ.
 */
struct peer_recv_cb {
	struct pbft_peer *peer;
};

#define PEER_RECV_CB(skb) ((struct peer_recv_cb *)(skb)->cb)

/* Drop the datagrams and READs that are queued for the daemon. */
void pbft_best_effort_purge(struct pbft_daemon *d);
/* Under inst->lock: drop all outputs of the core that are queued for the daemon. */
void pbft_tasks_purge(struct pbft_daemon *d);

/*
 * Put a datagram or READ into the daemon's ring. Return false if there is no ring, or no space in
 * it. pbft_datagram_by_ring() takes inst->lock, whereas pbft_read_by_ring() needs it held.
 */
bool pbft_datagram_by_ring(struct pbft_instance *inst, const struct pbft_message *m);
bool pbft_read_by_ring(struct pbft_instance *inst, const struct pbft_message *m);

/* ---- input/binding.c ------------------------------------------------------ */

/* Allocate the daemon's queue and the read cache when the instance goes up. */
int pbft_daemon_init(struct pbft_instance *inst);
/* Unbind the daemon while the instance goes down. @core still exists, but has no other callers. */
void pbft_daemon_down(struct pbft_instance *inst, struct pbft_core *core);
/* Once the instance is down: wait for the work item, and free the queue and the cache. */
void pbft_daemon_exit(struct pbft_instance *inst);

/*
 * Bind @sk, with netlink port @portid, as the application. @tentative: it can undo a batch. The
 * caller holds deliver_mutex until it has sent its reply. Return the result of pbft_bind(),
 * -ENETDOWN, or -EBUSY if another daemon is bound. On success the binding takes over @ring, which
 * may be NULL. @at_vote is as for pbft_allow_tentative().
 */
int pbft_daemon_bind(struct pbft_instance *inst, u32 portid, struct sock *sk,
		     const struct pbft_log_head *head, bool tentative, bool at_vote,
		     struct pbft_ring *ring);
/*
 * Unbind the daemon if its netlink port is @portid. If @closed is set, do so only if the daemon's
 * socket has been closed. Under RCU.
 */
void pbft_daemon_unbind(struct pbft_instance *inst, u32 portid, bool closed);
/* Under inst->lock: is @portid the netlink port of the bound daemon? */
static inline bool pbft_daemon_is(const struct pbft_instance *inst, u32 portid)
{
	return portid && inst->daemon.portid == portid;
}

/* ---- input/recovery.c ----------------------------------------------------- */

/*
 * Ask the daemon for a proactive recovery. Return 0, -ENETDOWN, -ESHUTDOWN if the instance has
 * stopped, -ENOTCONN if no daemon is bound, or -EALREADY if one is already running.
 */
int pbft_recovery_request(struct pbft_instance *inst);
/* Under inst->lock: record the progress that the daemon reports for its proactive recovery. */
void pbft_recovery_report(struct pbft_instance *inst, struct pbft_core *core,
			  const struct pbft_recovery_report *r);
/* Under inst->lock: the daemon is unbinding, so mark a running proactive recovery as given up. */
void pbft_recovery_lost(struct pbft_instance *inst, struct pbft_core *core);

#endif /* PBFT_DAEMON_DELIVER_H */
