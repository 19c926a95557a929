/* SPDX-License-Identifier: GPL-2.0 */
/* What every call of a shell does first and last. */
#ifndef PBFT_CORE_ENTRY_H
#define PBFT_CORE_ENTRY_H

#include "internal.h"

/* Before anything is counted at a new time. */
static inline void pbft_votes_due(struct pbft_core *c)
{
	if (c->now - c->words_at >= c->cfg.t_max / 2)
		pbft_votes_age(c);
}

/*
 * Draw all that follows from what is new, and propose if there is room for it. The last thing
 * that every call of a shell does.
 */
static inline void pbft_settle(struct pbft_core *c)
{
	do {
		if (c->news)
			pbft_run_triggers(c);
		if (c->has_turns)
			pbft_propose(c);
	} while (c->news && !c->stopped);
}

#endif /* PBFT_CORE_ENTRY_H */
