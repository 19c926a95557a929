/* SPDX-License-Identifier: GPL-2.0 */
/* Multicasts the events of instances, in the order in which they happen. */
#ifndef PBFT_EVENT_EVENTS_H
#define PBFT_EVENT_EVENTS_H

#include "instance.h"

int pbft_events_init(struct pbft_instance *inst);
/* Send the events that are still queued, then free the queue. May sleep. */
void pbft_events_exit(struct pbft_instance *inst);

/*
 * Queue an event with the current status. Call it under inst->lock, or with @core NULL if the
 * instance is down. @peer: the replica that the event concerns, if any.
 */
void pbft_event_add(struct pbft_instance *inst, struct pbft_core *core,
		    enum pbft_nl_event event, u32 peer);

#endif /* PBFT_EVENT_EVENTS_H */
