/* SPDX-License-Identifier: GPL-2.0 */
/*
 * News: what has moved. Whoever stores something says so by pbft_trigger(). What follows from it
 * stands in settle.c, all of it and in its order.
 */
#ifndef PBFT_CORE_TRIGGERS_H
#define PBFT_CORE_TRIGGERS_H

#include "core/base/types.h"

struct pbft_core;

enum pbft_trigger {
	PBFT_TRIGGER_CLAIM,	/* a replica claims a checkpoint */
	PBFT_TRIGGER_H,		/* h has moved */
	PBFT_TRIGGER_VIEW_CHANGE,	/* a replica wants another view, perhaps we ourselves */
	PBFT_TRIGGER_NEW_VIEW,	/* a NEW-VIEW has come, or an ack for what one may name */
	PBFT_TRIGGER_ENTERED,	/* a view has begun */
	PBFT_TRIGGER_ESTIMATE,	/* we know when we may vote again */
	PBFT_TRIGGER_REQUEST,	/* a request has come, or a replica's word for one */
	PBFT_TRIGGER_HELD,		/* a PRE-PREPARE is held, or what it waits for has come */
	PBFT_TRIGGER_ENTRY,	/* a PREPARE for what a NEW-VIEW has decided */
	PBFT_TRIGGER_BATCH,	/* a batch has come that we asked for */
	PBFT_TRIGGER_WANT,		/* a batch is missing */
	PBFT_TRIGGER_PREPARED,	/* a batch is prepared, and the application can undo one */
	PBFT_TRIGGER_COMMITTED,	/* a digest is committed, or the batch to one has come */
	PBFT_TRIGGER_FRONT,	/* the front has taken an operation that asks for LOGGED */
	PBFT_TRIGGER_EXECUTED,	/* the application has moved on */
	PBFT_TRIGGER_APPLICATION,	/* an application has come, or a state for it */
	PBFT_TRIGGER_TIME,		/* the clock has moved */
	PBFT_TRIGGER_MAX
};

void pbft_run_triggers(struct pbft_core *c);	/* by pbft_settle() only */

#endif /* PBFT_CORE_TRIGGERS_H */
