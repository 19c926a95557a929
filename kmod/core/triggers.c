// SPDX-License-Identifier: GPL-2.0
/*
 * Runs the protocol steps that new input has made possible. Message handlers only store data and
 * set bits, called triggers, that say what has changed. This file runs steps until no trigger is
 * set.
 *
 * follows[] maps each trigger to the steps that it makes due. pbft_run_triggers() always runs the
 * first due step, in the order of enum due. A step may set more triggers, including ones for steps
 * earlier in that order.
 *
 * For example, the COMMIT that completes a quorum commits its slot and sets PBFT_TRIGGER_COMMITTED.
 * The log then advances over all contiguous committed slots, their batches are delivered to the
 * application, and the primary can propose again.
 *
 * Proposing needs no trigger: pbft_finish_entry() in entry.h tries it whenever no step is due.
 *
 * The order only helps readers. No step may depend on it for correctness.
 */
#include "internal.h"

enum due {
	DUE_STABLE,	/* raise the low water mark if a checkpoint is stable */
	/*
	 * Start a view change if we or f + 1 others want one, or if the current view cannot make
	 * progress because replicas have left it.
	 */
	DUE_LEAVE,
	DUE_NEW_VIEW,	/* build a NEW-VIEW, or check and enter one */
	DUE_ESTIMATION,	/* after a loss of votes: check whether we may vote again */
	DUE_ENTRIES,	/* pre-prepare the batches that the NEW-VIEW lists */
	DUE_HELD,	/* retry the PRE-PREPAREs that we could not accept yet */
	DUE_COMMITTED,	/* advance last_committed and the clients' sessions */
	DUE_BEHIND,	/* start a state transfer if we are too far behind our peers */
	DUE_LOGGED,	/* tell clients that their requests are committed */
	DUE_READS,	/* run READs that were waiting for a batch to execute */
	DUE_DELIVER,	/* pass committed or tentative batches to the application */
	DUE_FETCH,	/* fetch missing batches */
	DUE_TRIM,	/* take memory from the client keys that hold most */
};

#define DUE(_what)	BIT(DUE_##_what)

static const u16 follows[PBFT_TRIGGER_MAX] = {
	[PBFT_TRIGGER_CLAIM]	= DUE(STABLE) | DUE(BEHIND),
	[PBFT_TRIGGER_H]		= DUE(LEAVE) | DUE(NEW_VIEW) | DUE(ESTIMATION) | DUE(ENTRIES) |
				  DUE(COMMITTED) | DUE(BEHIND) | DUE(DELIVER),
	[PBFT_TRIGGER_VIEW_CHANGE]	= DUE(LEAVE) | DUE(NEW_VIEW),
	[PBFT_TRIGGER_NEW_VIEW]	= DUE(NEW_VIEW),
	[PBFT_TRIGGER_ENTERED]	= DUE(LEAVE) | DUE(ESTIMATION) | DUE(ENTRIES) | DUE(BEHIND),
	[PBFT_TRIGGER_ESTIMATE]	= DUE(LEAVE) | DUE(ESTIMATION),
	[PBFT_TRIGGER_REQUEST]	= DUE(ENTRIES) | DUE(HELD),
	[PBFT_TRIGGER_HELD]	= DUE(HELD),
	[PBFT_TRIGGER_ENTRY]	= DUE(ENTRIES),
	[PBFT_TRIGGER_BATCH]	= DUE(NEW_VIEW) | DUE(ENTRIES),
	[PBFT_TRIGGER_WANT]	= DUE(FETCH),
	[PBFT_TRIGGER_VOTED]	= DUE(DELIVER),
	[PBFT_TRIGGER_COMMITTED]	= DUE(COMMITTED) | DUE(DELIVER),
	[PBFT_TRIGGER_LOGGED_OP]	= DUE(LOGGED),
	[PBFT_TRIGGER_EXECUTED]	= DUE(LOGGED) | DUE(READS),
	[PBFT_TRIGGER_APPLICATION]	= DUE(COMMITTED) | DUE(BEHIND) | DUE(READS) | DUE(DELIVER),
	[PBFT_TRIGGER_TIME]	= DUE(BEHIND) | DUE(FETCH),
	[PBFT_TRIGGER_MEMORY]	= DUE(TRIM),
};

/*
 * After a restart, a replica first asks its peers whether its journal is outdated (the rollback
 * check). During the check it runs only these steps, which bring the local application up to date.
 * All other steps wait until the check ends.
 */
#define ROLLBACK_CHECK_STEPS	(DUE(COMMITTED) | DUE(BEHIND) | DUE(DELIVER) | DUE(TRIM))

static void run_step(struct pbft_core *c, enum due what)
{
	switch (what) {
	case DUE_STABLE:
		pbft_claim_count(c);
		break;
	case DUE_LEAVE:
		pbft_try_view_change(c);
		break;
	case DUE_NEW_VIEW:
		pbft_try_new_view(c);
		break;
	case DUE_ESTIMATION:
		pbft_estimation_check(c);
		break;
	case DUE_ENTRIES:
		pbft_accept_entries(c);
		break;
	case DUE_HELD:
		pbft_try_held(c);
		break;
	case DUE_COMMITTED:
		pbft_advance_committed(c);
		break;
	case DUE_BEHIND:
		pbft_check_behind(c);
		break;
	case DUE_LOGGED:
		pbft_send_logged(c);
		break;
	case DUE_READS:
		pbft_reads_due(c);
		break;
	case DUE_DELIVER:
		pbft_deliver(c);
		break;
	case DUE_FETCH:
		pbft_fetch_due(c);
		break;
	case DUE_TRIM:
		pbft_memory_trim(c);
		break;
	}
}

void pbft_run_triggers(struct pbft_core *c)
{
	u32 due = c->due, now;

	while (!c->stopped) {
		for (; c->triggers; c->triggers &= c->triggers - 1)
			due |= follows[__ffs64(c->triggers)];
		now = c->rollback.waits ? due & ROLLBACK_CHECK_STEPS : due;
		if (!now)
			break;
		due &= ~(now & -now);
		run_step(c, __ffs64(now));
	}
	c->due = due;
}
