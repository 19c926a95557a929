/* SPDX-License-Identifier: GPL-2.0 */
/* The event queue: event.c. */
#ifndef SIM_EVENT_H
#define SIM_EVENT_H

#include "base.h"

enum sim_event_type {
	SIM_EV_PACKET,		/* @buf arrives at endpoint @end from endpoint @from */
	SIM_EV_TIMER,		/* a replica's timer expires */
	SIM_EV_BURST,		/* a burst of packets ends: see pbft_burst_end() */
	SIM_EV_APP,		/* a replica's daemon continues */
	SIM_EV_COMMITTED,	/* its checkpoint has reached the disk */
	SIM_EV_STATE_REQ,	/* daemon @from asks daemon @end for state @arg */
	SIM_EV_STATE_RESP,	/* the answer to SIM_EV_STATE_REQ, in @ptr */
	SIM_EV_STATE_RETRY,
	SIM_EV_DISK,		/* a sync completes */
	SIM_EV_CLIENT,		/* a client's timer expires */
	SIM_EV_CHAOS,		/* a fault begins */
	SIM_EV_CORRUPT,		/* a daemon's state is silently corrupted */
	SIM_EV_REPAIR,		/* fault @arg of endpoint @end is over */
	SIM_EV_BYZ,		/* a Byzantine replica or client acts on its own initiative */
	/* A Byzantine replica is repaired, or a correct one turns Byzantine. */
	SIM_EV_TURN,
	SIM_EV_MEMBERS,		/* next step of a membership change */
	SIM_EV_HANDOVER,	/* a replica steps down, or announces that it will stop */
	SIM_EV_HANDOVER_STOP,	/* a replica stops, as it has announced */
	SIM_EV_PHASE,		/* check whether the run's phase is over */
};

struct sim_event {
	struct sim *sim;	/* the epoch to which the event belongs */
	u64 at;
	u32 end, from;
	u32 gen;
	u8 type;
	u64 arg;
	union {
		struct pbft_buf *buf;
		void *ptr;
	};
};

struct sim_heap_item {
	u64 at;
	union {
		struct {
			u64 index : 24, order : 40;
		};
		u64 rank;	/* unique; orders events of the same time */
	};
};

struct sim_events {
	struct sim_event *pool;
	u32 *free_list;
	u32 free_count, pool_size;
	struct sim_heap_item *heap;
	u32 count, cap;
	u64 order;
	u32 high;
};

void sim_events_init(struct sim_events *e);
void sim_events_free(struct sim_events *e);
/* Schedule an event. The caller fills in the rest; the pointer is valid until the next call. */
struct sim_event *sim_event_add(struct sim *sim, u64 at, u8 type, u32 end);
bool sim_event_next(struct sim *sim, struct sim_event *out);
void sim_event_release(struct sim_event *ev);

#endif /* SIM_EVENT_H */
