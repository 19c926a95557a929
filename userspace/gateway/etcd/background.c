// SPDX-License-Identifier: GPL-2.0
/* The gateway's background work: following the cluster's health, and compacting the history. */
#include <errno.h>
#include <stdio.h>

#include "gateway.h"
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
	INIT_LIST_HEAD(&g->health_checks);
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

/* The clients of streams with etcd's option "require leader" can try another endpoint. */
static void follow_state(struct gateway *g)
{
	if (g->monitor.state != g->state && g->monitor.state == CLUSTER_REVOKED_US)
		fail_streams(g, -EKEYREVOKED);
	else if (g->monitor.state != g->state && cluster_lacks_quorum(&g->monitor))
		fail_streams(g, ERR_NO_LEADER);
	g->state = g->monitor.state;
}

static void note(struct gateway *g, int err, s64 revision, bool ordered)
{
	if (err < 0)
		monitor_failed(&g->monitor, err);
	else if (err != ERR_TOO_MANY_REQUESTS)
		monitor_answered(&g->monitor, ordered);
	follow_state(g);
	if (err == -ESTALE && !g->monitor.revoked)
		g->failed = SAME_CLIENT_TEXT;
	g->revision = max(g->revision, revision);
}

void note_result(struct gateway *g, int err, s64 revision)
{
	note(g, err, revision, false);
}

/*
 * STATUS tells every gateway that the store is full. Of a write that is large beside a small store,
 * we know only our own refusals.
 */
void note_response(struct gateway *g, int err, const struct pbft_mvcc_response *res)
{
	const bool was_full = store_is_full(g);

	note(g, err, res ? res->revision : 0,
	     res && (res->type == PBFT_MVCC_PUT || res->type == PBFT_MVCC_DELETE));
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

static enum probe_result result_of(int err)
{
	if (err == PBFT_MVCC_OTHER_SERVICE)
		return PROBE_WRONG_SERVICE;
	return err < 0 ? PROBE_FAILED : PROBE_ANSWERED;
}

static void status_read(void *arg, int err, struct pbft_mvcc_response *res)
{
	struct gateway *g = arg;

	monitor_probed(&g->monitor, PROBE_READ, result_of(err));
	if (res && res->revision < g->probed_revision)
		forget_revisions(g);
	note_response(g, err, res);
	pbft_mvcc_response_free(res);
}

static void none_renewed(void *arg, int err, struct pbft_mvcc_response *res)
{
	struct gateway *g = arg;

	monitor_probed(&g->monitor, PROBE_ORDER, result_of(err));
	note_response(g, err, res);
	pbft_mvcc_response_free(res);
}

/* No lease has the id 0, and a refusal proves just as well that its renewal was ordered. */
bool send_probe(struct monitor *m, enum probe_kind kind)
{
	static const struct pbft_mvcc_request renew_none = { .type = PBFT_MVCC_RENEW };
	struct gateway *g = container_of(m, struct gateway, monitor);

	if (kind == PROBE_ORDER)
		return !pbft_mvcc_submit(g->mvcc, &renew_none, 0, none_renewed, g);
	g->probed_revision = g->revision;
	return !pbft_mvcc_submit(g->mvcc, &read_status, 0, status_read, g);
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

	if (!g->retention || cluster_lacks_quorum(&g->monitor) ||
	    now < g->sampled_at + g->retention / SAMPLES)
		return;
	if (*oldest > g->compacted && !pbft_mvcc_submit(g->mvcc, &rq, g->timeout, compacted, g))
		g->compacted = *oldest;
	*oldest = g->revision;
	g->n_samples++;
	g->sampled_at = now;
}

static void follow_limit(struct gateway *g, u64 now)
{
	if (now < g->limit_due || !g->monitor.answered_at || cluster_lacks_quorum(&g->monitor))
		return;
	g->limit = pbft_client_store_limit(g->client) ?: g->limit;
	g->limit_due = now + (g->limit ? LIMIT_INTERVAL : PROBE_INTERVAL);
}

void background_tick(struct gateway *g, u64 now)
{
	const u64 reverted = g->monitor.reverted;

	monitor_tick(&g->monitor, !g->n_conns && !g->retention, now);
	follow_state(g);
	if (g->monitor.reverted != reverted)
		forget_revisions(g);
	follow_limit(g, now);
	compact(g, now);
}
