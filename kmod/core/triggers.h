/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Triggers. Code that stores new information calls pbft_trigger() to record what changed.
 * triggers.c maps each trigger to the protocol steps that it may enable.
 */
#ifndef PBFT_CORE_TRIGGERS_H
#define PBFT_CORE_TRIGGERS_H

#include "core/base/types.h"

struct pbft_core;

enum pbft_trigger {
	PBFT_TRIGGER_CLAIM,	/* a CHECKPOINT was received or created */
	PBFT_TRIGGER_H,		/* the low water mark h has moved */
	PBFT_TRIGGER_VIEW_CHANGE,	/* we or another replica want a view change */
	PBFT_TRIGGER_NEW_VIEW,	/* a NEW-VIEW arrived, or a VIEW-CHANGE-ACK */
	PBFT_TRIGGER_ENTERED,	/* a view has begun */
	PBFT_TRIGGER_ESTIMATE,	/* estimation has found the point from which we may vote */
	PBFT_TRIGGER_REQUEST,	/* a request or an endorsement arrived */
	PBFT_TRIGGER_HELD,		/* a held PRE-PREPARE may have become acceptable */
	PBFT_TRIGGER_ENTRY,	/* a PREPARE arrived for an entry of the NEW-VIEW */
	PBFT_TRIGGER_BATCH,	/* a batch that we were fetching has arrived */
	PBFT_TRIGGER_WANT,		/* a batch is missing */
	PBFT_TRIGGER_PREPARED,	/* a batch is prepared, and the application can undo one */
	PBFT_TRIGGER_COMMITTED,	/* a digest is committed, or its batch arrived */
	PBFT_TRIGGER_LOGGED_OP,	/* an operation that asks for LOGGED is committed */
	PBFT_TRIGGER_EXECUTED,	/* the application executed a batch */
	PBFT_TRIGGER_APPLICATION,	/* an application bound, or installed a state */
	PBFT_TRIGGER_TIME,		/* the clock has moved */
	PBFT_TRIGGER_MAX
};

void pbft_run_triggers(struct pbft_core *c);	/* by pbft_finish_entry() only */

#endif /* PBFT_CORE_TRIGGERS_H */
