// SPDX-License-Identifier: GPL-2.0
#include <linux/pbft.h>
#include "core/base/pace.h"
#include "event_log.h"

/* Name a replica only once, because a Byzantine one could otherwise flood the log. */
static void log_evidence(struct pbft_event_log *log, u32 who)
{
	if (who >= PBFT_N_MAX || log->accused & BIT_ULL(who))
		return;
	log->accused |= BIT_ULL(who);
	log->write(log, PBFT_LEVEL_WARNING,
		   "replica %u has sent contradictory messages: either its state had diverged and was repaired, two copies of it are running, or it is Byzantine",
		   who);
}

static void log_replacement(struct pbft_event_log *log, const struct pbft_replacement *r)
{
	log->write(log, PBFT_LEVEL_WARNING, PBFT_REPLACEMENT_FORMAT, (unsigned long long)r->view,
		   r->replica, pbft_slowness_text(r->cause), r->took / 1000ULL,
		   r->allowance / 1000ULL);
}

static void log_stop(struct pbft_event_log *log, const struct pbft_core *core)
{
	struct pbft_status st;

	pbft_status_get(core, &st);
	log->write(log, PBFT_LEVEL_ERROR, "the replica has stopped: %s",
		   st.reason ?: "reason unknown");
}

/*
 * The daemon of either host logs the other events in its own time: state transfers, stable
 * checkpoints and settings that differ (userspace/pbftd/loop/stall_log.c).
 */
void pbft_log_event(struct pbft_event_log *log, const struct pbft_core *core,
		    const struct pbft_out *event)
{
	const unsigned long long view = event->view, seq = event->head.seq;

	switch (event->code) {
	case PBFT_EV_VIEW_CHANGE:
		log->write(log, PBFT_LEVEL_NOTICE, "starting a view change to view %llu", view);
		break;
	case PBFT_EV_NEW_VIEW:
		log->write(log, PBFT_LEVEL_NOTICE, "entered view %llu", view);
		break;
	case PBFT_EV_QUORUM_LOST:
		log->write(log, PBFT_LEVEL_WARNING,
			   "quorum lost: this replica is the primary of view %llu, and its batches do not commit; the last one proposed is batch %llu",
			   view, seq);
		break;
	case PBFT_EV_RECOVERED:
		log->write(log, PBFT_LEVEL_NOTICE,
			   "recovered: this replica is taking part in votes again");
		break;
	case PBFT_EV_FORGOT:
		log->write(log, PBFT_LEVEL_WARNING,
			   "rollback detected: peers have seen votes that this replica has no record of, probably because an old copy of its journal or memory was restored; it does not vote until it can no longer contradict them");
		break;
	case PBFT_EV_EVIDENCE:
		log_evidence(log, event->client);
		break;
	case PBFT_EV_SLOW:
		log_replacement(log, pbft_last_replacement(core));
		break;
	case PBFT_EV_STOPPED:
		log_stop(log, core);
		break;
	}
}

void pbft_log_replay(struct pbft_event_log *log, u32 mode, u64 replayed, bool damaged)
{
	if (mode == PBFT_JOURNAL_NONE)
		return;
	log->write(log, PBFT_LEVEL_INFO, "journal in mode %s: %llu records replayed",
		   mode == PBFT_JOURNAL_SYNC ? "sync" : "async", (unsigned long long)replayed);
	if (damaged)
		log->write(log, PBFT_LEVEL_WARNING,
			   "the journal had lost records and was reset; this replica has lost its earlier votes, and does not vote until it can no longer contradict them");
}
