// SPDX-License-Identifier: GPL-2.0
/* The gateway's background work: following the cluster's health, and compacting the history. */
#include <errno.h>
#include <stdio.h>

#include "gateway.h"
#include "gateway/common/startup.h"
#include "lib/cli/cli.h"

#define LIMIT_INTERVAL	(30 * NSEC_PER_SEC)

const struct pbft_mvcc_request read_status = { .type = PBFT_MVCC_STATUS };

void gateway_init(struct gateway *g)
{
	g->started = time(NULL);
	INIT_LIST_HEAD(&g->conns);
	INIT_LIST_HEAD(&g->ready);
	INIT_LIST_HEAD(&g->streams);
	INIT_LIST_HEAD(&g->abandoned);
}

static void log_space(const struct gateway *g, bool was_full)
{
	if (store_is_full(g) != was_full)
		report_error(was_full ? "the store has space again" :
			     "the store is full, so writes fail: raise --map-size of pbftd, or keep less history by \"pbftctl apply set Retain=TIME\", after deleting any keys that you do not need");
}

static void fail_streams(struct gateway *g, int err)
{
	struct call *call;
	struct conn *c;

	list_for_each_entry(c, &g->conns, node)
		list_for_each_entry(call, &c->calls, node)
			if (call_is_stream(call) && (call->needs_leader || err != ERR_NO_LEADER))
				call_fail(call, err);
}

void monitor_result(struct gateway *g, int err, s64 revision)
{
	if (outage_revoked(&g->outage, err))
		fail_streams(g, -EKEYREVOKED);
	if (err == -ESTALE && !g->outage.revoked)
		g->failed = "another program uses the same client id";
	if (err < 0 || err == ERR_TOO_MANY_REQUESTS)
		return;
	outage_answered(&g->outage, err == PBFT_MVCC_OTHER_SERVICE);
	g->revision = max(g->revision, revision);
}

/*
 * STATUS tells every gateway that the store is full. Of a write that is large beside a small store,
 * we know only our own refusals.
 */
void monitor_response(struct gateway *g, int err, const struct pbft_mvcc_response *res)
{
	const bool was_full = store_is_full(g);

	monitor_result(g, err, res ? res->revision : 0);
	if (err == PBFT_MVCC_NO_SPACE && !g->full) {
		g->write_refused = true;
		g->refused_size = 0;
	} else if (res && res->type == PBFT_MVCC_STATUS) {
		g->full = res->full;
		g->size = res->bytes;
		g->refused_size = g->refused_size ?: res->bytes;
		g->write_refused &= !g->full && res->bytes == g->refused_size;
	}
	log_space(g, was_full);
}

/* The cluster has gone back to an older state. */
static void forget_revisions(struct gateway *g)
{
	g->revision = 0;
	g->compacted = 0;
	memset(g->samples, 0, sizeof(g->samples));
}

static void probed(void *arg, int err, struct pbft_mvcc_response *res)
{
	struct gateway *g = arg;

	g->outage.probing = false;
	g->outage.revoked &= !res;
	if (res && res->revision < g->probed_revision)
		forget_revisions(g);
	monitor_response(g, err, res);
	pbft_mvcc_response_free(res);
}

/* Other errors are harmless, such as that somebody else has already compacted to that revision. */
static void compacted(void *arg, int err, struct pbft_mvcc_response *res)
{
	struct gateway *g = arg;

	if (err == PBFT_MVCC_DENIED && !g->compaction_denied)
		report_error("--auto-compaction-retention has no effect, so use the cluster's setting Retain, or pbftd --retain: %s",
			     pbft_mvcc_explain(g->mvcc, err));
	g->compaction_denied = err == PBFT_MVCC_DENIED;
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

	if (!g->retention || g->outage.no_quorum || now < g->sampled_at + g->retention / SAMPLES)
		return;
	if (*oldest > g->compacted && !pbft_mvcc_submit(g->mvcc, &rq, g->timeout, compacted, g))
		g->compacted = *oldest;
	*oldest = g->revision;
	g->n_samples++;
	g->sampled_at = now;
}

static void notice_new_session(struct gateway *g)
{
	struct pbft_client_stats stats = { 0 };

	pbft_client_stats(g->client, &stats);
	if (g->too_large != stats.abandoned - stats.reverted)
		report_error("the cluster works, but a large request does not reach it, so the gateway has given that up; if the path loses large datagrams, lower Mtu");
	g->too_large = stats.abandoned - stats.reverted;
	if (g->reverted == stats.reverted)
		return;
	g->reverted = stats.reverted;
	report_error("the replicas have gone back to an earlier state, so the gateway begins a new session and ends its watches");
	forget_revisions(g);
}

static void follow_limit(struct gateway *g, u64 now)
{
	if (now < g->limit_due || !g->outage.answered_at || g->outage.no_quorum)
		return;
	g->limit = pbft_client_store_limit(g->client) ?: g->limit;
	g->limit_due = now + (g->limit ? LIMIT_INTERVAL : PROBE_INTERVAL);
}

void monitor_tick(struct gateway *g, u64 now)
{
	const u64 interval = g->n_conns || g->retention ? PROBE_INTERVAL : IDLE_PROBE_INTERVAL;
	struct outage *o = &g->outage;

	/* The clients of streams with etcd's option "require leader" can try another endpoint. */
	if (outage_begins(o, now))
		fail_streams(g, ERR_NO_LEADER);
	if (!o->probing && (!o->probed_at || now > o->probed_at + interval)) {
		o->probing = !pbft_mvcc_submit(g->mvcc, &read_status, 0, probed, g);
		o->probed_at = now;
		g->probed_revision = g->revision;
	}
	notice_new_session(g);
	follow_limit(g, now);
	compact(g, now);
}
