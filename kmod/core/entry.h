/* SPDX-License-Identifier: GPL-2.0 */
/* The first and last step of every entry point that hosts call. */
#ifndef PBFT_CORE_ENTRY_H
#define PBFT_CORE_ENTRY_H

#include "internal.h"

/* Expire old votes. Call this after the time has advanced and before any votes are counted. */
static inline void pbft_votes_due(struct pbft_core *c)
{
	if (c->now - c->expired_at >= c->cfg.t_max / 2)
		pbft_votes_age(c);
}

/*
 * Run the protocol steps that new input has enabled (triggers.c), and propose a batch if the
 * pipeline has space. Every entry point ends with this call.
 */
static inline void pbft_finish_entry(struct pbft_core *c)
{
	do {
		if (c->triggers)
			pbft_run_triggers(c);
		if (c->has_turns)
			pbft_propose(c);
	} while (c->triggers && !c->stopped);
}

#endif /* PBFT_CORE_ENTRY_H */
