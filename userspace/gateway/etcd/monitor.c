// SPDX-License-Identifier: GPL-2.0
/* The gateway's background work: detecting outages, and compacting the history. */
#include <errno.h>

#include "gateway.h"
#include "gateway/common/startup.h"
#include "lib/cli/cli.h"

#define PROBE_INTERVAL	NSEC_PER_SEC
#define OUTAGE_TIME	(5 * NSEC_PER_SEC)

const struct pbft_mvcc_request read_status = { .type = PBFT_MVCC_STATUS };

void gateway_init(struct gateway *g)
{
	INIT_LIST_HEAD(&g->conns);
	INIT_LIST_HEAD(&g->ready);
	INIT_LIST_HEAD(&g->starved);
	INIT_LIST_HEAD(&g->streams);
}

void monitor_result(struct gateway *g, int err, s64 revision)
{
	if (err == -ESTALE)
		g->failed = "another program uses the same client id";
	if (err < 0)
		return;
	if (err == PBFT_MVCC_OTHER_SERVICE && !g->wrong_service)
		report_error("all requests fail: %s", pbft_mvcc_strerror(err));
	if (g->no_leader)
		report_error("the cluster answers again");
	g->wrong_service = err == PBFT_MVCC_OTHER_SERVICE;
	g->no_space |= err == PBFT_MVCC_NO_SPACE;
	g->no_leader = false;
	g->answered_at = now_ns();
	g->revision = max(g->revision, revision);
}

static void probed(void *arg, int err, struct pbft_mvcc_response *res)
{
	struct gateway *g = arg;

	g->probing = false;
	monitor_result(g, err, res ? res->revision : 0);
	pbft_mvcc_response_free(res);
}

/*
 * Ignore the result of an automatic compaction. It fails harmlessly if another gateway has already
 * compacted the history to that revision.
 */
static void compacted(void *arg, int err, struct pbft_mvcc_response *res)
{
	pbft_mvcc_response_free(res);
}

/*
 * Automatic compaction: sample the revision SAMPLES times per retention period, and compact to the
 * oldest sample.
 */
static void compact(struct gateway *g, u64 now)
{
	s64 *oldest = &g->samples[g->n_samples % SAMPLES];
	const struct pbft_mvcc_request rq = { .type = PBFT_MVCC_COMPACT, .revision = *oldest };

	if (!g->retention || g->no_leader || now < g->sampled_at + g->retention / SAMPLES)
		return;
	if (*oldest > g->compacted && !pbft_mvcc_submit(g->mvcc, &rq, g->timeout, compacted, NULL))
		g->compacted = *oldest;
	*oldest = g->revision;
	g->n_samples++;
	g->sampled_at = now;
}

/*
 * Log an outage of the cluster. Fail the streams that were opened with etcd's option "require
 * leader", so that their clients can try another endpoint.
 */
static void report_outage(struct gateway *g)
{
	struct call *call;
	struct conn *c;

	report_error("the cluster has not answered for %llu s, so requests wait or fail: %s",
		     OUTAGE_TIME / NSEC_PER_SEC, pbft_client_explain(g->client, -ETIMEDOUT));
	g->no_leader = true;
	list_for_each_entry(c, &g->conns, node)
		list_for_each_entry(call, &c->calls, node)
			if (call->needs_leader && call->method && call->method->stream)
				call_fail(call, ERR_NO_LEADER);
}

void monitor_tick(struct gateway *g, u64 now)
{
	const u64 last = max(g->answered_at, g->probed_at);
	const u64 interval = g->n_conns || g->retention ? PROBE_INTERVAL : IDLE_PROBE_INTERVAL;

	if (g->probing && !g->no_leader && now > last + OUTAGE_TIME)
		report_outage(g);
	if (!g->probing && (!last || now > last + interval)) {
		g->probing = !pbft_mvcc_submit(g->mvcc, &read_status, 0, probed, g);
		g->probed_at = now;
	}
	compact(g, now);
}
