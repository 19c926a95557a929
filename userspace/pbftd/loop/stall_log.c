// SPDX-License-Identifier: GPL-2.0
#include "backend.h"
#include "lib/log/log.h"

/*
 * The interval between checks for a stall. It is slightly shorter than the interval at which an
 * idle daemon wakes up, so that a check is due at every wakeup.
 */
#define CHECK_INTERVAL	(PBFT_USAGE_INTERVAL * 9 / 10)
#define FIRST_QUERIES	3
/* A replica is logged as caught up once it has not fallen behind again for this long. */
#define CAUGHT_UP_AFTER	(5 * NSEC_PER_SEC)

/*
 * Log that this replica has fallen behind. Do not repeat the message until the replica has caught
 * up, because a slow replica falls behind again right after each state transfer.
 */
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
	if (t->behind && t->synced_at && now - t->synced_at > CAUGHT_UP_AFTER) {
		pbft_log(LOG_NOTICE,
			 "caught up: the fetched state at batch %llu is installed",
			 (unsigned long long)t->target);
		t->behind = false;
		t->synced_at = 0;
	}
}

static void log_differences(struct pbft_stall_log *t, const struct pbft_health_query *s)
{
	char text[PBFT_DIAG_LEN];

	for (u32 i = 0; i < s->n; i++) {
		if (pbft_diagnose_mismatch(s, i, text) && strcmp(text, t->differs[i]))
			pbft_log(LOG_WARNING, "%s", text);
		strcpy(t->differs[i], text);
	}
}

/* Log why the replica is stalled, but only if two consecutive checks find the same reason. */
static void log_reason(struct pbft_stall_log *t, const struct pbft_diagnosis *why)
{
	const enum pbft_diagnosis_kind logged = t->why.kind, last_reason = t->last_reason;

	t->last_reason = why->kind;
	if (why->kind != last_reason)
		return;
	t->why = *why;
	if (why->kind == logged)
		return;
	if (logged == PBFT_DIAG_UNREACHABLE)
		pbft_log(LOG_NOTICE, "enough replicas are reachable for a quorum");
	if (logged == PBFT_DIAG_CLOCK && !why->kind)
		pbft_log(LOG_NOTICE, "the replicas' clocks agree again");
	if (why->kind)
		pbft_log(LOG_WARNING, "%s", why->text);
}

static void log_stable(struct pbft_stall_log *t, u64 seq)
{
	if (seq != t->stable)
		pbft_log(LOG_DEBUG, "checkpoint %llu is stable", (unsigned long long)seq);
	t->stable = seq;
}

static u64 peers_without_key(const struct pbft_health_query *s)
{
	u64 peers = 0;

	for (u32 i = 0; i < s->n; i++)
		if (s->seen[i].is.refused == PBFT_DROP_KEY && !pbft_health_receives(s, s->self, i))
			peers |= BIT_ULL(i);
	return peers;
}

bool pbft_stall_log_tick(struct pbft_stall_log *t, struct pbft_backend *b, u64 now)
{
	const u64 interval = pbft_health_interval(b->schedule.n);
	static struct pbft_health_query s;
	struct pbft_diagnosis why;
	bool ask;

	if (now - t->checked_at < CHECK_INTERVAL)
		return false;
	t->checked_at = now;
	log_caught_up(t, now);
	t->began = t->began ?: now;
	ask = now - (t->asked_at ?: t->began) + CHECK_INTERVAL >
	      interval * (t->query_often ? 1 : PBFT_HEALTH_IDLE_FACTOR);
	if (!b->ops->query_health(b, &s, ask))
		return false;
	if (t->asked_at && !t->evaluated)
		t->ignored = pbft_mismatch_queried(&t->mismatch, b, &s, now_ns() - t->asked_at);
	t->evaluated = !ask;
	if (ask)
		t->asked_at = now;
	pbft_diagnosis(&s, &t->start, &why);
	t->votes = pbft_reports_flag(&s, s.self, PBFT_RPF_VOTES);
	t->without_key = peers_without_key(&s);
	log_stable(t, REPORTED(&s, s.self, h));
	t->query_often = why.kind || why.differs[0] || REPORTED(&s, s.self, refused) ||
			 t->ignored || now - t->began < FIRST_QUERIES * interval;
	if (pbft_reports_flag(&s, s.self, PBFT_RPF_STOPPED)) {
		t->why = why;
		return true;
	}
	log_differences(t, &s);
	pbft_mismatch_check(&t->mismatch, &s, now);
	log_reason(t, &why);
	return true;
}
