// SPDX-License-Identifier: GPL-2.0
/*
 * The one place where something follows from something else.
 *
 * A message, the clock or the application brings news: what has been stored. follows[] says
 * what can follow from each kind of it. pbft_settle() draws that: always the first that is due,
 * in the order below, until nothing is. Drawing it may bring more news, also for what stands
 * further up.
 *
 * A COMMIT, for example: the quorum's last one commits its slot, which is PBFT_TRIGGER_COMMITTED.
 * So the log advances over all that is committed without a gap, what that frees is delivered to
 * the application, and the primary has room to propose.
 *
 * Proposing needs no news. pbft_settle() in calls.h tries it whenever nothing else is due.
 *
 * The order is for readers. No rule may be right only because another one came before it.
 */
#include "internal.h"

enum due {
	DUE_STABLE,	/* a quorum claims a checkpoint: h moves */
	DUE_LEAVE,	/* our view is left, for we want to or f + 1 others do */
	DUE_NEW_VIEW,	/* a NEW-VIEW can be made, or checked and entered */
	DUE_ESTIMATION,	/* what we promised before we forgot cannot matter any more */
	DUE_ENTRIES,	/* what the NEW-VIEW has decided is pre-prepared */
	DUE_HELD,	/* PRE-PREPAREs that were held are accepted */
	DUE_COMMITTED,	/* the log advances: clients' sessions move on */
	DUE_BEHIND,	/* the log cannot bring us to where others are: a state is fetched */
	DUE_LOGGED,	/* clients hear that their order is final */
	DUE_READS,	/* READs that were held go to the application */
	DUE_DELIVER,	/* the application gets what is committed, or one batch that is prepared */
	DUE_FETCH,	/* batches that are missing are asked for */
};

#define DUE(_what)	BIT(DUE_##_what)

static const u16 follows[PBFT_TRIGGER_MAX] = {
	[PBFT_TRIGGER_CLAIM]	= DUE(STABLE) | DUE(BEHIND),
	[PBFT_TRIGGER_H]		= DUE(LEAVE) | DUE(NEW_VIEW) | DUE(ESTIMATION) | DUE(ENTRIES) |
				  DUE(COMMITTED) | DUE(BEHIND) | DUE(DELIVER),
	[PBFT_TRIGGER_VIEW_CHANGE]	= DUE(LEAVE) | DUE(NEW_VIEW),
	[PBFT_TRIGGER_NEW_VIEW]	= DUE(NEW_VIEW),
	[PBFT_TRIGGER_ENTERED]	= DUE(ESTIMATION) | DUE(ENTRIES) | DUE(BEHIND),
	[PBFT_TRIGGER_ESTIMATE]	= DUE(LEAVE) | DUE(ESTIMATION),
	[PBFT_TRIGGER_REQUEST]	= DUE(ENTRIES) | DUE(HELD),
	[PBFT_TRIGGER_HELD]	= DUE(HELD),
	[PBFT_TRIGGER_ENTRY]	= DUE(ENTRIES),
	[PBFT_TRIGGER_BATCH]	= DUE(NEW_VIEW) | DUE(ENTRIES),
	[PBFT_TRIGGER_WANT]	= DUE(FETCH),
	[PBFT_TRIGGER_PREPARED]	= DUE(DELIVER),
	[PBFT_TRIGGER_COMMITTED]	= DUE(COMMITTED) | DUE(DELIVER),
	[PBFT_TRIGGER_FRONT]	= DUE(LOGGED),
	[PBFT_TRIGGER_EXECUTED]	= DUE(LOGGED) | DUE(READS),
	[PBFT_TRIGGER_APPLICATION]	= DUE(COMMITTED) | DUE(BEHIND) | DUE(READS) | DUE(DELIVER),
	[PBFT_TRIGGER_TIME]	= DUE(BEHIND) | DUE(FETCH),
};

/*
 * While a replica asks what it had promised it is as if it were not up yet. Only its
 * application goes on; the rest stays due.
 */
#define ASLEEP	(DUE(COMMITTED) | DUE(BEHIND) | DUE(DELIVER))

static void draw(struct pbft_core *c, enum due what)
{
	switch (what) {
	case DUE_STABLE:
		pbft_claim_count(c);
		break;
	case DUE_LEAVE:
		pbft_try_leave(c);
		break;
	case DUE_NEW_VIEW:
		pbft_try_new_view(c);
		break;
	case DUE_ESTIMATION:
		pbft_estimation_check(c);
		break;
	case DUE_ENTRIES:
		pbft_take_entries(c);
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
		pbft_say_logged(c);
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
	}
}

void pbft_run_triggers(struct pbft_core *c)
{
	u32 due = c->due, now;

	while (!c->stopped) {
		for (; c->news; c->news &= c->news - 1)
			due |= follows[__ffs64(c->news)];
		now = c->witnesses.waits ? due & ASLEEP : due;
		if (!now)
			break;
		due &= ~(now & -now);
		draw(c, __ffs64(now));
	}
	c->due = due;
}
