// SPDX-License-Identifier: GPL-2.0
/* The log of a userspace replica, and the reason why it stands still. */
#include <stdio.h>
#include <stdlib.h>
#include "app.h"
#include "libpbft/clock.h"
#include "libpbft/cluster.h"
#include "log.h"
#include "tell.h"

#define TELL_EVERY	NSEC_PER_SEC
#define LOOK_EVERY	(250 * NSEC_PER_MSEC)
#define STEADY		(5 * NSEC_PER_SEC)	/* who has not been behind for so long has caught up */
#define DOUBT		NSEC_PER_SEC		/* what ends sooner is not worth a line */
#define CLOCK_CALM	(60 * NSEC_PER_SEC)	/* no batch refused for its time: clocks agree */

enum why {
	WHY_NOT,
	WHY_SILENT,		/* too few replicas are there */
	WHY_NEW,		/* it has no memory, nor has anybody else, maybe */
	WHY_MUTE,		/* it has forgotten what it promised */
	WHY_ASKING,
	WHY_CLOCK,
	WHY_DIFFERS,		/* a replica has other settings */
};

/* ---- events ----------------------------------------------------------------------- */

/* One that is slow is behind again as soon as it has caught up: that is one state. */
static void behind(struct pbft_tell *t, u64 seq)
{
	if (!t->behind)
		pbft_log(LOG_NOTICE, "behind: fetching the state at %llu",
			 (unsigned long long)seq);
	t->behind = true;
	t->synced_at = 0;
}

static void synced(struct pbft_tell *t, u64 seq)
{
	t->synced_at = now_ns();
	t->synced_seq = seq;
}

static void evidence(struct pbft_tell *t, u32 who)
{
	if (who < 64 && !(t->evidence & BIT_ULL(who)))
		pbft_log(LOG_WARNING, "replica %u is provably faulty", who);
	t->evidence |= who < 64 ? BIT_ULL(who) : 0;
}

void pbft_tell_event(struct pbft_tell *t, const struct pbft_out *ev)
{
	unsigned long long view = ev->view, seq = ev->head.seq;
	struct pbft_status st;

	switch (ev->code) {
	case PBFT_EV_VIEW_CHANGE:
		pbft_log(LOG_NOTICE, "left for view %llu", view);
		break;
	case PBFT_EV_NEW_VIEW:
		pbft_log(LOG_NOTICE, "entered view %llu", view);
		break;
	case PBFT_EV_STABLE:
		pbft_log(LOG_DEBUG, "checkpoint %llu is stable", seq);
		break;
	case PBFT_EV_QUORUM_LOST:
		pbft_log(LOG_WARNING, "as primary: batches do not commit, the quorum is lost");
		break;
	case PBFT_EV_BEHIND:
		behind(t, seq);
		break;
	case PBFT_EV_SYNCED:
		synced(t, seq);
		break;
	case PBFT_EV_RECOVERED:
		pbft_log(LOG_NOTICE, "recovered: taking part in votes again");
		break;
	case PBFT_EV_FORGOT:
		pbft_log(LOG_WARNING, "other replicas have heard promises of this one that it does not know of: an old copy of its journal or memory? It goes on as one that has forgotten");
		break;
	case PBFT_EV_EVIDENCE:
		evidence(t, ev->client);
		break;
	case PBFT_EV_DIFFERS:	/* pbft_tell_tick() says so */
		break;
	case PBFT_EV_STOPPED:
		pbft_replica_status(t->replica, &st);
		pbft_log(LOG_ERR, "stopped: %s", st.reason ? st.reason : "?");
		break;
	}
}

/* ---- standing still ----------------------------------------------------------------- */

static enum why look(const struct pbft_tell *t, const struct pbft_status *st,
		     const struct pbft_replica_signs *signs)
{
	struct pbft_difference d;

	if (st->stopped)
		return WHY_NOT;		/* it says why itself */
	if (t->n - hweight64(signs->silent) < pbft_quorum(t->n, t->f))
		return WHY_SILENT;
	if (st->asking)
		return WHY_ASKING;
	if (st->mute)
		return !st->h && !st->last_exec ? WHY_NEW : WHY_MUTE;
	if (t->clock_at)
		return WHY_CLOCK;
	return pbft_differs(pbft_replica_core(t->replica), &d) ? WHY_DIFFERS : WHY_NOT;
}

static void say_new(struct pbft_tell *t)
{
	const size_t size = sizeof(t->waits_for);

	if (t->genesis)
		snprintf(t->waits_for, size, "does not vote: --genesis has no effect, for the journal has records. If this cluster has never worked, end all replicas, remove their journals (here %s), and start them with --genesis",
			 t->journal);
	else
		snprintf(t->waits_for, size, "does not vote yet: it has no memory of earlier votes. If this cluster has never run, end all replicas%s%s%s, and start them with --genesis; if it has, this ends by itself while the others work",
			 t->journal ? ", remove their journals (here " : "",
			 t->journal ? t->journal : "", t->journal ? ")" : "");
}

static void say(struct pbft_tell *t, const struct pbft_status *st,
		const struct pbft_replica_signs *signs)
{
	const size_t size = sizeof(t->waits_for);
	char who[PBFT_REPLICAS_TEXT_LEN];

	switch (t->why) {
	case WHY_SILENT:
		snprintf(t->waits_for, size, "too few replicas are there for a quorum: nothing is heard of %s; are they down, or unreachable? %u of %u are needed",
			 pbft_replicas_to_text(who, signs->silent), pbft_quorum(t->n, t->f), t->n);
		break;
	case WHY_NEW:
		say_new(t);
		break;
	case WHY_MUTE:
		snprintf(t->waits_for, size, "does not vote yet: it has forgotten what it promised, and votes again by itself while the others work");
		break;
	case WHY_ASKING:
		snprintf(t->waits_for, size, "does not vote yet: it asks the others whether its journal is complete");
		break;
	case WHY_CLOCK:
		snprintf(t->waits_for, size, "refuses to vote for batches, for its clock is %lld s %s that of the primary, replica %u: set the one that is wrong",
			 (long long)(llabs(signs->clock_off) / NSEC_PER_SEC),
			 signs->clock_off < 0 ? "ahead of" : "behind", st->primary);
		break;
	case WHY_DIFFERS:
		if (pbft_differs(pbft_replica_core(t->replica), &t->differs))
			snprintf(t->waits_for, size, "replica %u has %s = %llu, this one %llu: all replicas must have the same, or some stand still",
				 t->differs.peer, t->differs.setting,
				 (unsigned long long)t->differs.theirs,
				 (unsigned long long)t->differs.ours);
		break;
	default:
		t->waits_for[0] = 0;
	}
}

static void look_at_clock(struct pbft_tell *t, u64 now, const struct pbft_replica_signs *signs)
{
	if (signs->clock_refused != t->clock_refused)
		t->clock_at = now;
	else if (now - t->clock_at > CLOCK_CALM)
		t->clock_at = 0;
	t->clock_refused = signs->clock_refused;
}

/* Who has lost its database begins with the first generation of its keys. */
static void look_at_keys(struct pbft_tell *t, u64 now, struct pbft_app *app,
			 const struct pbft_replica_signs *signs)
{
	const u64 fresh = signs->outdated & ~t->outdated;
	u32 i;

	for (i = 0; i < PBFT_N_MAX; i++)
		if (fresh & BIT_ULL(i))
			pbft_log(LOG_WARNING, "replica %u is not heard: it uses generation %u of its keys, and has used %u before, as after the loss of its database. It is told; if it stays away, start it with --generation %u",
				 i, signs->old_generation[i], signs->generation[i],
				 signs->generation[i]);
	t->outdated = signs->outdated;
	for (i = 0; i < PBFT_N_MAX && now - t->told_at > TELL_EVERY; i++)
		if (t->outdated & BIT_ULL(i))
			pbft_app_outdated(app, i, signs->generation[i]);
	if (now - t->told_at > TELL_EVERY)
		t->told_at = now;
}

/* Whose datagrams come, and are refused. */
static void look_at_refused(struct pbft_tell *t, const struct pbft_replica_signs *signs)
{
	const struct pbft_core *core = pbft_replica_core(t->replica);
	u32 i;

	for (i = 0; i < PBFT_N_MAX; i++) {
		const u8 why = signs->refused & BIT_ULL(i) ? signs->refused_for[i] : 0;

		if (why == t->refused_for[i])
			continue;
		t->refused_for[i] = why;
		switch (why) {
		case 0:
			break;
		case PBFT_DROP_EPOCH:
			pbft_log(LOG_WARNING, "replica %u is not heard: it has Epoch = %u, this one %u; all replicas must have the same",
				 i, signs->their_epoch[i], pbft_epoch(core));
			break;
		case PBFT_DROP_CLUSTER:
			pbft_log(LOG_WARNING, "replica %u is not heard: the Id of its cluster is another one",
				 i);
			break;
		case PBFT_DROP_VERSION:
			pbft_log(LOG_WARNING, "replica %u is not heard: it speaks another version of the protocol",
				 i);
			break;
		default:
			pbft_log(LOG_WARNING, "replica %u is not heard: its messages are not authentic; its Mac is another one, or a key of its or of this replica is not that of the cluster file",
				 i);
			break;
		}
	}
}

bool pbft_tell_votes(const struct pbft_tell *t)
{
	struct pbft_status st;

	pbft_replica_status(t->replica, &st);
	return !st.mute && !st.asking && !st.stopped;
}

/* A replica differs, and so did one before, but not by this. */
static bool other_setting(const struct pbft_tell *t)
{
	struct pbft_difference d;

	return t->why == WHY_DIFFERS && pbft_differs(pbft_replica_core(t->replica), &d) &&
	       (d.setting != t->differs.setting || d.peer != t->differs.peer ||
		d.theirs != t->differs.theirs);
}

/* Say so if it is another reason than before, and has been for a while. */
static bool stands(struct pbft_tell *t, u64 now, const struct pbft_status *st,
		   const struct pbft_replica_signs *signs)
{
	const enum why why = look(t, st, signs);

	if (why != t->next_why) {
		t->next_why = why;
		t->why_at = now;
	}
	if ((why == t->why && !other_setting(t)) || now - t->why_at < DOUBT)
		return false;
	if (t->why == WHY_SILENT)
		pbft_log(LOG_NOTICE, "enough replicas are there for a quorum");
	if (t->why == WHY_CLOCK)
		pbft_log(LOG_NOTICE, "no batch has been refused for its time for a while");
	t->why = why;
	say(t, st, signs);
	if (t->waits_for[0])
		pbft_log(LOG_WARNING, "%s", t->waits_for);
	return true;
}

bool pbft_tell_tick(struct pbft_tell *t, u64 now, struct pbft_app *app)
{
	struct pbft_replica_signs signs;
	struct pbft_status st;

	if (now - t->looked_at < LOOK_EVERY)
		return false;
	t->looked_at = now;
	if (t->behind && t->synced_at && now - t->synced_at > STEADY) {
		pbft_log(LOG_NOTICE, "caught up: the state at %llu is installed",
			 (unsigned long long)t->synced_seq);
		t->behind = false;
		t->synced_at = 0;
	}
	pbft_replica_status(t->replica, &st);
	pbft_replica_signs(t->replica, &signs);
	look_at_clock(t, now, &signs);
	look_at_keys(t, now, app, &signs);
	look_at_refused(t, &signs);
	return stands(t, now, &st, &signs);
}
