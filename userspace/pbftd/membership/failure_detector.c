// SPDX-License-Identifier: GPL-2.0
/*
 * Detects voters that make no progress. The time without progress counts only while our own replica
 * executes batches, so that a stall of the whole cluster is not blamed on single voters.
 */
#include "lib/log/log.h"
#include "manager.h"

/*
 * Return a progress marker of replica @id, which changes as long as it executes or fetches a state.
 * A kernel replica keeps reporting that it fetches while its daemon, which has to do that, hangs.
 */
static u64 mark(const struct pbft_health_query *v, u32 id)
{
	const bool fetches = pbft_reports_flag(v, id, PBFT_RPF_FETCHING) &&
			     pbft_reports_flag(v, id, PBFT_RPF_BOUND) && !pbft_daemon_has_stalled(v, id);

	if (!v->seen[id].is.authentic)
		return 0;
	return fetches ? REPORTED(v, id, clock) : REPORTED(v, id, executed);
}

void pbft_detect_failures(struct pbft_manager *s, u64 now)
{
	const u64 after = s->config.cluster->replace_after;
	char names[PBFT_REPLICAS_TEXT_LEN];
	struct pbft_failure_detector *r = &s->detector;
	struct pbft_health_query *v;
	u64 missing = 0;

	if (!after)
		r->missing = 0;
	if (!s->backend || !after || now - r->called_at < after / 8 || r->seq == s->st->head.seq)
		return;
	v = pbft_backend_query_health(s->backend);
	if (!v)
		return;
	for (u32 id = 0; id < v->n; id++) {
		if (id == v->self || !r->called_at || r->voter[id].mark != mark(v, id))
			r->voter[id].stalled = 0;
		else
			r->voter[id].stalled += min(now - r->called_at, after / 4);
		r->voter[id].mark = mark(v, id);
		missing |= (u64)(r->voter[id].stalled >= after) << id;
	}
	if (missing & ~r->missing)
		pbft_log(LOG_WARNING,
			 "reporting %s to the cluster as missing: no progress seen for longer than the cluster setting ReplaceAfter allows%s",
			 pbft_replicas_to_text(names, missing),
			 s->config.cluster->n_standbys ? "" : "; there is no standby to take over");
	r->missing = missing;
	r->called_at = now;
	r->seq = s->st->head.seq;
	free(v);
}
