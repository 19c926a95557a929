// SPDX-License-Identifier: GPL-2.0
/*
 * When an operation is long overdue, the client sends a health query to the replicas. Their
 * reports explain a timeout, and show whether the cluster works without it.
 */
#include <linux/unaligned.h>
#include <stdlib.h>

#include "lib/health/diagnose.h"
#include "session.h"

#define ASK_EVERY	(500 * NSEC_PER_MSEC)

/* The latest health query and the replicas' answers. All sessions of a pool share it. */
struct health_query {
	u64 asked, seq;		/* time and number of the last query */
	u64 until;		/* when the reports expire */
	u64 by_tcp;		/* the voters whose daemons have answered by TCP meanwhile */
	u64 heard_at[PBFT_N_MAX];	/* when each replica's last report came */
	u64 held_back;		/* the replicas whose last report has PBFT_REPORT_HELD_BACK */
	struct pbft_report request;
	struct pbft_health_query reports;
};

void pbft_session_ask_reports(struct session *s, u64 until, u64 now)
{
	struct session_pool *pool = s->pool;
	struct health_query *q;

	pool->health_query = pool->health_query ?: calloc(1, sizeof(*q));
	q = pool->health_query;
	if (!q || now - q->asked < ASK_EVERY)
		return;
	if (now > q->until) {
		memset(&q->reports, 0, sizeof(q->reports));
		q->by_tcp = 0;
	}
	q->by_tcp |= pool->reached;
	if (pool->query_client != s->channel->id)
		q->held_back = 0;
	pool->query_client = s->channel->id;
	q->reports.n = s->channel->n;
	q->asked = now;
	q->seq = now + (s->channel->rng >> 3);
	q->until = max_t(u64, q->until, until + PBFT_OVERDUE);
	q->request.kind = PBFT_REPORT_ASK;
	pbft_wire_header(&q->request.hdr, &s->channel->port->wire, PBFT_REPORT, sizeof(q->request),
			 s->channel->id, 0, q->seq);
	pbft_channel_send(s->channel, all_replicas(s->accept), &q->request, sizeof(q->request), true);
}

u64 pbft_session_reported_by_quorum(const struct session *s, size_t field)
{
	const struct health_query *q = s->pool->health_query;
	u64 value[PBFT_N_MAX], best = 0;

	for (u32 i = 0; q && i < s->channel->n; i++)
		value[i] = get_unaligned_le64((const u8 *)&q->reports.seen[i].report + field);
	for (u32 i = 0; q && i < s->channel->n; i++) {
		u64 reached = 0;

		for (u32 j = 0; j < s->channel->n; j++)
			reached |= (u64)(value[j] >= value[i]) << j;
		if (pbft_is_quorum(&s->accept->voters, reached))
			best = max(best, value[i]);
	}
	return best;
}

void pbft_session_reported(struct session *s, const struct pbft_report *m,
			   const struct pbft_head *head, u64 now)
{
	struct health_query *q = s->pool->health_query;

	if (!q || m->kind != PBFT_REPORT_ANSWER || head->seq != q->seq)
		return;
	q->heard_at[head->sender] = now;
	q->held_back &= ~BIT_ULL(head->sender);
	q->held_back |= (u64)(m->client_drop == PBFT_REPORT_HELD_BACK) << head->sender;
	/*
	 * @now is monotonic time while m->clock is wall-clock time, so clock_ahead is off by a
	 * constant. That is harmless, because only the differences between the replicas' values are
	 * used.
	 */
	q->reports.seen[head->sender] = (struct pbft_seen){
		.is = { .authentic = true, .delay = now - q->asked,
			.clock_ahead = le64_to_cpu(m->clock) - now },
		.report = *m,
	};
}

bool pbft_session_is_held_back(const struct session *s, u64 since)
{
	const struct health_query *q = s->pool->health_query;
	u64 who = 0;

	/* The clients of a transport share the reports, which are about the one that has asked. */
	for (u32 i = 0; q && s->pool->query_client == s->channel->id && i < s->channel->n; i++)
		who |= (u64)(q->heard_at[i] > since) << i;
	/* Without a quorum, the request would wait even if the role had no share. */
	return who && pbft_is_quorum(&s->accept->voters, who) &&
	       pbft_has_honest(&s->accept->voters, who & q->held_back);
}

/*
 * A replica never answers a client that it cannot authenticate, so a replaced key looks like an
 * outage. The daemons answer anybody by TCP, which tells the two apart.
 */
static void suspect_key(const struct session *s, u64 by_tcp, FILE *f, u64 now)
{
	if (pbft_channel_silent(s->channel, now) != all_replicas(s->accept) ||
	    s->channel->port->other_encrypt)
		return;
	if (by_tcp || s->pool->reached)
		fputs("; the daemons answer by TCP, so they run: this client's key was revoked or replaced, its cluster file is from before a restore or of a later epoch than the replicas, a firewall drops UDP, or the cluster waits for a machine to join; pbftctl doctor on a replica's machine tells which",
		      f);
	else
		fputs("; replicas that run also ignore a client whose key they do not list", f);
}

void pbft_session_diagnose(const struct session *s, FILE *f, u64 now)
{
	const struct health_query *q = s->pool->health_query;
	const bool recent = q && now <= q->until;

	suspect_key(s, recent ? q->by_tcp : 0, f, now);
	if (!recent)
		return;
	if (pbft_session_is_held_back(s, q->asked - min(q->asked, PBFT_OVERDUE)))
		fputs("; the cluster works, but this key's role has used up its share", f);
	pbft_diagnose_cluster(&q->reports, f);
	pbft_diagnose_client(&q->reports, s->channel->cluster, f);
}

void pbft_session_forget_reports(struct session_pool *pool)
{
	free(pool->health_query);
	pool->health_query = NULL;
}
