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
	PBFT_TRIGGER_VIEW_CHANGE,	/* a view change is wanted, or may have become necessary */
	PBFT_TRIGGER_NEW_VIEW,	/* a NEW-VIEW or a VIEW-CHANGE-ACK arrived */
	PBFT_TRIGGER_ENTERED,	/* a view has begun */
	/*
	 * We have lost our votes, and have now determined the checkpoint and view from which we may
	 * vote again.
	 */
	PBFT_TRIGGER_ESTIMATE,
	/* A client request arrived, or an ENDORSE, by which a peer reports a valid request MAC. */
	PBFT_TRIGGER_REQUEST,
	PBFT_TRIGGER_HELD,		/* a waiting PRE-PREPARE may have become acceptable */
	PBFT_TRIGGER_ENTRY,	/* a PREPARE arrived for a batch that the NEW-VIEW lists */
	PBFT_TRIGGER_BATCH,	/* a batch that we were fetching has arrived */
	PBFT_TRIGGER_WANT,		/* a batch is missing and must be fetched */
	PBFT_TRIGGER_VOTED,	/* a batch has our vote, and may execute tentatively */
	/* A slot has committed, or the missing batch of a committed slot has arrived. */
	PBFT_TRIGGER_COMMITTED,
	/* A request has committed whose client asked for a reply on commit (LOGGED). */
	PBFT_TRIGGER_LOGGED_OP,
	PBFT_TRIGGER_EXECUTED,	/* the application executed a batch */
	/* The application has attached to the core, or has installed a fetched state. */
	PBFT_TRIGGER_APPLICATION,
	PBFT_TRIGGER_TIME,		/* the host has called pbft_tick() */
	PBFT_TRIGGER_MEMORY,	/* the clients hold more memory than they may */
	PBFT_TRIGGER_MAX
};

/* Run the protocol steps that the set triggers enable. Only pbft_finish_entry() calls this. */
void pbft_run_triggers(struct pbft_core *c);

#endif /* PBFT_CORE_TRIGGERS_H */
