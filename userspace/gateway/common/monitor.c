// SPDX-License-Identifier: GPL-2.0
#include <errno.h>
#include <linux/kernel.h>
#include <stdio.h>

#include "lib/cli/cli.h"
#include "monitor.h"

#define IDLE_PROBE_INTERVAL	(3 * NSEC_PER_SEC)
#define SHARE_LOG_INTERVAL	(60 * NSEC_PER_SEC)

const char *monitor_explain(const struct monitor *m)
{
	static char text[1200];

	if (m->wrong_service)
		snprintf(text, sizeof(text), "the cluster's service is not %s", m->service);
	else if (m->revoked)
		snprintf(text, sizeof(text),
			 "the key of client %u is revoked: give the gateway another key, and restart it",
			 m->id);
	else if (m->state == CLUSTER_NOT_ORDERING)
		snprintf(text, sizeof(text), "the replicas answer reads, but order no writes: %s",
			 pbft_client_explain(m->client, -ETIMEDOUT));
	else if (pbft_client_ignored(m->client))
		snprintf(text, sizeof(text),
			 "the replicas run, but ignore the key of client %u: it is revoked or replaced, unless a firewall drops UDP or the cluster still waits for a machine to join; if the machines went back to a copy from an earlier epoch, replace this gateway's cluster files by db/members/cluster.conf of a replica",
			 m->id);
	else
		snprintf(text, sizeof(text), "no quorum of replicas answers: %s",
			 pbft_client_explain(m->client, -ETIMEDOUT));
	return text;
}

/* ---- the state ------------------------------------------------------------------------- */

/* Has the probe waited for @time, and has nothing else been answered since, as @answered_at says? */
static bool has_waited(const struct probe *p, u64 answered_at, u64 time, u64 now)
{
	return p->since && now > max(p->since, answered_at) + time;
}

static enum cluster_state state_at(struct monitor *m, u64 now)
{
	const struct probe *read = &m->probe[PROBE_READ], *order = &m->probe[PROBE_ORDER];

	if (m->wrong_service)
		return CLUSTER_WRONG_SERVICE;
	if (m->revoked)
		return CLUSTER_REVOKED_US;
	if ((has_waited(read, 0, PROBE_INTERVAL, now) || has_waited(order, 0, PROBE_INTERVAL, now)) &&
	    pbft_client_waits_for_share(m->client))
		return CLUSTER_HOLDS_BACK;
	if (has_waited(read, m->answered_at, OUTAGE_TIME, now))
		return CLUSTER_NO_QUORUM;
	/* The two probes may have begun to wait at different times in the same outage. */
	if (has_waited(order, m->ordered_at, OUTAGE_TIME, now))
		return m->answered_at + OUTAGE_TIME / 2 < now ? CLUSTER_NO_QUORUM : CLUSTER_NOT_ORDERING;
	return m->answered_at ? CLUSTER_SERVES : CLUSTER_UNKNOWN;
}

static void log_change(struct monitor *m, enum cluster_state before, u64 now)
{
	if (m->state == CLUSTER_WRONG_SERVICE) {
		report_error("all requests fail: the cluster does not run the service %s (pbftd --service %s)",
			     m->service, m->service);
	} else if (m->state == CLUSTER_REVOKED_US) {
		report_error("all requests fail: %s", monitor_explain(m));
	} else if (cluster_is_down(m)) {
		report_error("the cluster has not answered for %llu s, so requests wait or fail: %s",
			     OUTAGE_TIME / NSEC_PER_SEC, monitor_explain(m));
	} else if (before == CLUSTER_NO_QUORUM || before == CLUSTER_NOT_ORDERING) {
		report_error("the cluster answers again");
	}
	if (m->state != CLUSTER_HOLDS_BACK ||
	    (m->share_logged_at && now < m->share_logged_at + SHARE_LOG_INTERVAL))
		return;
	m->share_logged_at = now;
	report_error("the cluster works, but requests wait, because the role of client %u has used up its share: pbftctl members shows that",
		     m->id);
}

static void update(struct monitor *m, u64 now)
{
	const enum cluster_state before = m->state;

	m->state = state_at(m, now);
	if (m->state != before)
		log_change(m, before, now);
}

void monitor_answered(struct monitor *m, bool ordered)
{
	m->answered_at = now_ns();
	/* Reads return first after an outage. That does not mean that the replicas fail to order. */
	if (cluster_lacks_quorum(m) && m->probe[PROBE_ORDER].since)
		m->probe[PROBE_ORDER].since = m->answered_at;
	if (ordered)
		m->ordered_at = m->answered_at;
	if (m->state != CLUSTER_SERVES)
		update(m, m->answered_at);
}

void monitor_failed(struct monitor *m, int err)
{
	/*
	 * The last two errors come from an epoch that lacks our key. Replicas soon stop answering a
	 * revoked key, so this state must outlast their silence.
	 */
	if (err != -EKEYREVOKED && err != -ENOENT && err != -EKEYREJECTED)
		return;
	m->revoked = true;
	update(m, now_ns());
}

/* ---- probes ---------------------------------------------------------------------------- */

/* One that has failed is sent again, but its wait goes on. */
static void probe(struct monitor *m, enum probe_kind kind, u64 interval, u64 now)
{
	struct probe *p = &m->probe[kind];

	if (p->outstanding || (p->sent_at && now < p->sent_at + interval))
		return;
	p->since = p->since ?: now;
	p->sent_at = now;
	p->outstanding = m->send(m, kind);
}

void monitor_probed(struct monitor *m, enum probe_kind kind, enum probe_result result)
{
	m->probe[kind].outstanding = false;
	if (result == PROBE_FAILED)
		return;
	m->probe[kind].since = 0;
	m->revoked = false;
	m->wrong_service = result == PROBE_WRONG_SERVICE;
	monitor_answered(m, kind == PROBE_ORDER);
	update(m, m->answered_at);
}

static void log_new_session(struct monitor *m)
{
	struct pbft_client_stats stats = { 0 };

	pbft_client_stats(m->client, &stats);
	if (m->too_large != stats.abandoned - stats.reverted)
		report_error("the cluster works, but a large request does not reach it, so the gateway has given that up; if the path loses large datagrams, lower Mtu");
	if (m->reverted != stats.reverted)
		report_error("the replicas have gone back to an earlier state, so the gateway begins a new session");
	m->too_large = stats.abandoned - stats.reverted;
	m->reverted = stats.reverted;
}

/* An idle cluster should stay idle, so a probe is ordered only once somebody has asked. */
void monitor_tick(struct monitor *m, bool idle, u64 now)
{
	const bool ordering = m->probe[PROBE_ORDER].since;

	probe(m, PROBE_READ, idle && !ordering ? IDLE_PROBE_INTERVAL : PROBE_INTERVAL, now);
	if (ordering)
		probe(m, PROBE_ORDER, PROBE_INTERVAL, now);
	update(m, now);
	log_new_session(m);
}

int monitor_readiness(struct monitor *m)
{
	const u64 now = now_ns();

	update(m, now);
	if (cluster_is_down(m))
		return 0;
	if (m->state == CLUSTER_HOLDS_BACK || (m->ordered_at && now < m->ordered_at + PROBE_INTERVAL))
		return 1;
	probe(m, PROBE_READ, PROBE_INTERVAL, now);
	probe(m, PROBE_ORDER, PROBE_INTERVAL, now);
	return -EAGAIN;
}
