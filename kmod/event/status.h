/* SPDX-License-Identifier: GPL-2.0 */
/* The status attributes that GET and EVENT share. */
#ifndef PBFT_EVENT_STATUS_H
#define PBFT_EVENT_STATUS_H

#include "lib/genl.h"

struct pbft_state_now {
	u32 state;		/* enum pbft_state */
	u8 key_id;
	bool genesis;
	struct pbft_status st;	/* the core's status; all zero while the instance is down */
	/* A setting in which a peer differs from us. differs.setting is NULL if none is known. */
	struct pbft_difference differs;
	/* The progress of a state transfer. progress.total is 0 if it is unknown. */
	struct pbft_fetch_progress progress;
	struct pbft_recovery_report recovery;
};

/*
 * Copy the current status. Call this under inst->lock, or with @core NULL if the instance is down.
 */
void pbft_state_capture(const struct pbft_instance *inst,
			const struct pbft_core *core, struct pbft_state_now *now);
int pbft_state_put(struct sk_buff *skb, const struct pbft_instance *inst,
		   const struct pbft_state_now *now);

#endif /* PBFT_EVENT_STATUS_H */
