// SPDX-License-Identifier: GPL-2.0
/*
 * When an operation is long overdue, the client sends a health query to the replicas. Their
 * reports explain a timeout, and show whether the cluster works without it (recover.c).
 */
#include <linux/unaligned.h>
#include <stdlib.h>

#include "pack.h"
#include "lib/health/diagnose.h"

#define ASK_EVERY	(500 * NSEC_PER_MSEC)
#define KEPT_TIMEOUTS	10	/* more than the longest time between two retransmissions */

/* The latest health query and the replicas' answers. All clients of a transport share it. */
struct health_query {
	u64 asked, seq;		/* time and number of the last query */
	u64 until;		/* when the reports expire */
	u64 by_tcp;		/* the voters whose daemons have answered by TCP meanwhile */
	struct pbft_report request;
	struct pbft_health_query reports;
};

/* Return when the first operation that depends on the request in @s times out, or 0 for never. */
static u64 first_expiry(const struct pbft_client *c, const struct slot *s)
{
	if (s->kind == SLOT_OPERATION)
		return s->callback.owed ? s->callback.expires : 0;
	return c->packer->expires == U64_MAX ? 0 : c->packer->expires;
}

/* Ask for reports, and keep them until somewhat after @expires. */
static void ask(struct pbft_client *c, u64 expires, u64 now)
{
	struct pbft_transport *t = c->transport;
	struct health_query *q;

	t->health_query = t->health_query ?: calloc(1, sizeof(*q));
	q = t->health_query;
	if (!q || now - q->asked < ASK_EVERY)
		return;
	if (now > q->until) {
		memset(&q->reports, 0, sizeof(q->reports));
		q->by_tcp = 0;
	}
	q->by_tcp |= t->follow ? t->follow->ask.reached : 0;
	t->query_client = c->id;
	q->reports.n = c->n;
	q->asked = now;
	q->seq = now + (c->rng >> 3);
	q->until = max_t(u64, q->until, expires + PBFT_OVERDUE);
	q->request.kind = PBFT_REPORT_ASK;
	pbft_wire_header(&q->request.hdr, &c->wire, PBFT_REPORT, sizeof(q->request), c->id, 0,
			 q->seq);
	pbft_client_to_all(c, &q->request, sizeof(q->request));
}

void pbft_client_query_health(struct pbft_client *c, const struct slot *s, u64 now)
{
	const u64 expires = first_expiry(c, s), t_base = c->cluster->cfg.t_base;

	if (s == slot_of(c, c->oldest) && s->state == SLOT_SENT && now - s->first_sent >= t_base)
		ask(c, max(expires, now + KEPT_TIMEOUTS * t_base), now);
	else if (expires > now && now - s->first_sent >= (expires - s->first_sent) / 4)
		ask(c, expires, now);
}

u64 pbft_client_reported_by_quorum(const struct pbft_client *c, size_t field)
{
	const struct health_query *q = c->transport->health_query;
	u64 value[PBFT_N_MAX], best = 0;

	for (u32 i = 0; q && i < c->n; i++)
		value[i] = get_unaligned_le64((const u8 *)&q->reports.seen[i].report + field);
	for (u32 i = 0; q && i < c->n; i++) {
		u64 reached = 0;

		for (u32 j = 0; j < c->n; j++)
			reached |= (u64)(value[j] >= value[i]) << j;
		if (pbft_is_quorum(&c->voters, reached))
			best = max(best, value[i]);
	}
	return best;
}

u64 pbft_client_store_limit(struct pbft_client *c)
{
	u64 limit;

	if (!c || c->stale || !pbft_transport_claim(c->transport))
		return 0;
	limit = pbft_client_reported_by_quorum(c, offsetof(struct pbft_report, state_limit));
	ask(c, now_ns(), now_ns());
	pbft_transport_flush(c->transport);
	return limit;
}

void pbft_client_reported(struct pbft_client *c, const struct pbft_report *m,
			  const struct pbft_head *head, u64 now)
{
	struct health_query *q = c->transport->health_query;

	if (!q || m->kind != PBFT_REPORT_ANSWER || head->seq != q->seq)
		return;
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

/*
 * A replica never answers a client that it cannot authenticate, so a replaced key looks like an
 * outage. The daemons answer anybody by TCP, which tells the two apart.
 */
static void suspect_key(const struct pbft_client *c, u64 by_tcp, FILE *f)
{
	const struct pbft_transport *t = c->transport;

	if (pbft_client_silent(c) != pbft_all_voters(&c->voters) || t->other_encrypt)
		return;
	if (by_tcp || (t->follow && t->follow->ask.reached))
		fputs("; the daemons answer by TCP, so they run: this client's key was revoked or replaced, its cluster file is from before a restore or of a later epoch than the replicas, a firewall drops UDP, or the cluster waits for a machine to join; pbftctl doctor on a replica's machine tells which",
		      f);
	else
		fputs("; replicas that run also ignore a client whose key they do not list", f);
}

void pbft_client_diagnose(const struct pbft_client *c, FILE *f)
{
	const struct health_query *q = c->transport->health_query;
	const bool recent = q && now_ns() <= q->until;

	suspect_key(c, recent ? q->by_tcp : 0, f);
	if (!recent)
		return;
	pbft_diagnose_cluster(&q->reports, f);
	pbft_diagnose_client(&q->reports, c->cluster, f);
}
