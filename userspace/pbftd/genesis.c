// SPDX-License-Identifier: GPL-2.0
/* Keeps --genesis from beginning a cluster in plaintext by omission: see genesis.h. */
#include "first_start.h"
#include "genesis.h"
#include "lib/health/query.h"
#include "lib/journal/epoch.h"
#include "lib/log/log.h"
#include "pbftd/monitor/sd_notify.h"
#include "replica/replica.h"

#define POLL_INTERVAL	(10 * NSEC_PER_MSEC)
#define ASK_INTERVAL	(100 * NSEC_PER_MSEC)
/* We answer for this long after we have found the cluster new, so that our peers find that too. */
#define LINGER		(5 * ASK_INTERVAL)

#define ASKS	"so the replica begins no cluster, and asks its peers whether theirs has run"

static bool begins_by_omission(const struct daemon *d)
{
	const struct pbft_node_config *p = d->config;
	const struct pbft_user_opts *u = &d->o->user;
	u32 epoch;

	if (!u->genesis || p->cluster->has_encrypt || p->own || pbft_first_start_is_due(p))
		return false;
	return pbft_is_voter(p) &&
	       (!u->journal || pbft_journal_file_epoch(u->journal, &epoch, NULL, 0));
}

/*
 * One peer's word suffices, because it is always safe to start as a replica that has lost its
 * votes.
 */
static bool has_run(const struct pbft_health_query *s)
{
	for_each_replica(i, pbft_health_answered(s))
		if (pbft_reports_flag(s, i, PBFT_RPF_VOTES) || REPORTED(s, i, h) ||
		    REPORTED(s, i, executed))
			return true;
	return false;
}

/* Return 1 if the cluster has run, 0 if too many replicas are new for a quorum, or -EINTR. */
static int ask_peers(struct daemon *d, struct pbft_replica *r, struct pbft_health_query *s)
{
	const struct pbft_voters *v = PBFT_VOTERS(&d->config->cluster->cfg);
	u64 ask_at = 0, until = U64_MAX, new = BIT_ULL(d->config->self->id);

	for (u64 now; (now = now_ns()) < until;) {
		pbft_replica_poll(r, 0);
		pbft_replica_health_query(r, s, now >= ask_at);
		if (now >= ask_at)
			ask_at = now + ASK_INTERVAL;
		if (has_run(s))
			return 1;
		new |= pbft_health_answered(s);
		if (!pbft_is_quorum(v, pbft_all_voters(v) & ~new))
			until = min(until, now + LINGER);
		if (pbft_tasks_pause(d, POLL_INTERVAL))
			return -EINTR;
	}
	return 0;
}

/* Ask through a replica that has no journal, and so casts no vote. Returns as ask_peers(). */
static int cluster_has_run(struct daemon *d)
{
	struct pbft_node_config *p = d->config;
	const struct pbft_replica_config cfg = {
		.cluster = p->cluster, .self = p->self->id, .private_key = p->key,
		.listen = &p->listen, .no_offload = true,
	};
	struct pbft_health_query *s;
	struct pbft_replica *r;
	int ret = pbft_config_error(d, pbft_node_listen(p, p->cluster, p->self, &p->listen)) ?:
		  pbft_replica_create(&r, &cfg, d->err, sizeof(d->err));

	if (ret)
		return ret;
	pbft_replica_set_key(r, d->o->user.generation);
	s = calloc(1, sizeof(*s));
	ret = s ? ask_peers(d, r, s) : pbft_daemon_error(d, -ENOMEM, "out of memory");
	free(s);
	pbft_replica_destroy(r);
	return ret;
}

int pbft_genesis_check(struct daemon *d)
{
	struct pbft_user_opts *u = &d->o->user;
	int ret;

	if (!begins_by_omission(d))
		return 0;
	pbft_log(LOG_WARNING, "%s has no Encrypt line, " ASKS "; " PBFT_ADD_ENCRYPT,
		 u->cluster_path);
	pbft_activity_set(d->activity, PBFT_AWAITS_VOTERS,
			  "the cluster file has no Encrypt line, " ASKS ".\nStart them; " PBFT_ADD_ENCRYPT ".");
	pbft_notify_ready();
	ret = cluster_has_run(d);
	if (ret < 0)
		return ret;
	if (!ret) {
		snprintf(d->err, sizeof(d->err), "%.300s " PBFT_LACKS_ENCRYPT, u->cluster_path);
		return -EINVAL;
	}
	pbft_log(LOG_WARNING, "the cluster has run before, so --genesis is ignored, and this replica does not vote until it has recovered; remove that option");
	u->genesis = false;
	return 0;
}
