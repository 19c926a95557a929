// SPDX-License-Identifier: GPL-2.0
#include "backend.h"
#include "lib/log/log.h"

/* Slightly less than the interval at which an idle daemon wakes up. */
#define LOOK_EVERY	(PBFT_USAGE_INTERVAL * 9 / 10)
#define FIRST_SURVEYS	3
/* Time without falling behind that counts as caught up. */
#define STEADY		(5 * NSEC_PER_SEC)

/* A slow replica falls behind again right after each transfer, so log only the first time. */
void pbft_stall_log_behind(struct pbft_stall_log *t, u64 seq)
{
	if (!t->behind)
		pbft_log(LOG_NOTICE,
			 "this replica has fallen behind: fetching the state at batch %llu from peers",
			 (unsigned long long)seq);
	t->behind = true;
	t->synced_at = 0;
	t->target = seq;
}

void pbft_stall_log_synced(struct pbft_stall_log *t, u64 seq)
{
	if (seq >= t->target)
		t->synced_at = now_ns();
}

static void log_caught_up(struct pbft_stall_log *t, u64 now)
{
	if (t->behind && t->synced_at && now - t->synced_at > STEADY) {
		pbft_log(LOG_NOTICE, "caught up: the state at %llu is installed",
			 (unsigned long long)t->target);
		t->behind = false;
		t->synced_at = 0;
	}
}

static void log_differences(struct pbft_stall_log *t, const struct pbft_survey *s)
{
	char text[PBFT_WHY_LEN];

	for (u32 i = 0; i < s->n; i++) {
		if (pbft_why_differs(s, i, text) && strcmp(text, t->differs[i]))
			pbft_log(LOG_WARNING, "%s", text);
		strcpy(t->differs[i], text);
	}
}

/* Log a reason only if two consecutive checks find it. */
static void log_reason(struct pbft_stall_log *t, const struct pbft_why *why)
{
	const enum pbft_why_kind logged = t->why.kind, seemed = t->seemed;

	t->seemed = why->kind;
	if (why->kind != seemed)
		return;
	t->why = *why;
	if (why->kind == logged)
		return;
	if (logged == PBFT_WHY_SILENT)
		pbft_log(LOG_NOTICE, "enough replicas are reachable for a quorum");
	if (logged == PBFT_WHY_CLOCK && !why->kind)
		pbft_log(LOG_NOTICE, "the clocks agree again");
	if (why->kind)
		pbft_log(LOG_WARNING, "%s", why->text);
}

bool pbft_stall_log_tick(struct pbft_stall_log *t, struct pbft_backend *b, u64 now)
{
	const u64 interval = pbft_why_interval(b->schedule.n);
	static struct pbft_survey s;
	struct pbft_why why;
	bool ask;

	if (now - t->looked_at < LOOK_EVERY)
		return false;
	t->looked_at = now;
	log_caught_up(t, now);
	t->began = t->began ?: now;
	ask = now - (t->asked_at ?: t->began) + LOOK_EVERY > interval * (t->uneasy ? 1 : PBFT_WHY_CALM);
	if (!b->ops->survey(b, &s, ask))
		return false;
	if (t->asked_at && !t->judged)
		t->ignored = pbft_mismatch_queried(&t->mismatch, b, &s, now_ns() - t->asked_at);
	t->judged = !ask;
	if (ask)
		t->asked_at = now;
	pbft_why(&s, &t->start, &why);
	t->votes = pbft_reports_flag(&s, s.self, PBFT_RPF_VOTES);
	t->uneasy = why.kind || why.differs[0] || REPORTED(&s, s.self, refused) || t->ignored ||
		    now - t->began < FIRST_SURVEYS * interval;
	if (pbft_reports_flag(&s, s.self, PBFT_RPF_STOPPED)) {
		t->why = why;
		return true;
	}
	log_differences(t, &s);
	pbft_mismatch_look(&t->mismatch, &s, now);
	log_reason(t, &why);
	return true;
}
