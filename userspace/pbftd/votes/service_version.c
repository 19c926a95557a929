// SPDX-License-Identifier: GPL-2.0
/*
 * Decides which version of the service this voter proposes to switch to, and logs the progress of
 * the switch. Such a proposal is called an offer (apply/service_version.h).
 */
#include "apply/service_version.h"
#include "lib/log/log.h"
#include "vote.h"

/* A voter is considered down once it has been silent for this many times the setting Timeout. */
#define DOWN_TIMEOUTS	30

struct pbft_upgrade {
	/*
	 * Since when all voters that lack our new service version have been unreachable. After
	 * DOWN_TIMEOUTS times the cluster's Timeout, we propose to upgrade without them. The value
	 * is 0 while any of them is reachable, or while no quorum has the new version.
	 */
	u64 silent_since;
	u64 logged_since, logged_lacking;
	bool has_logged;
};

static void log_switch(struct pbft_upgrade *u, const struct pbft_store *st,
		       const struct pbft_service_version *v)
{
	if (u->has_logged && u->logged_since != v->since)
		pbft_log(LOG_NOTICE, "the cluster has switched to version %llu of the service %s after batch %llu",
			 (unsigned long long)v->active, st->service->name,
			 (unsigned long long)v->since);
	u->has_logged = true;
	u->logged_since = v->since;
}

static bool others_are_down(struct pbft_upgrade *u, struct pbft_backend *b, u64 lacking, u64 now)
{
	if (!pbft_is_quorum(&b->voters, pbft_all_voters(&b->voters) & ~lacking) ||
	    pbft_backend_any_alive(b, lacking))
		u->silent_since = 0;
	else if (!u->silent_since)
		u->silent_since = now;
	return u->silent_since && now - u->silent_since >= DOWN_TIMEOUTS * b->timeout;
}

static int propose(struct pbft_proposal *p, u64 now)
{
	const struct pbft_service_ops *next = p->st->opts.next_service;
	struct pbft_backend *b = p->backend;
	struct pbft_upgrade *u = p->state;
	struct pbft_store *st = p->st;
	struct pbft_service_version v;
	u64 lacking = 0;
	const int err = pbft_service_version_load(st, &v);

	if (err)
		return err;
	log_switch(u, st, &v);
	if (v.epoch != b->epoch)
		memset(v.offer, 0, sizeof(v.offer));
	p->value = next && next->version != v.active ? PBFT_OFFER | next->version : 0;
	for (u32 id = 0; id < b->voters.n; id++)
		lacking |= (u64)(id != b->self && (v.offer[id] & ~PBFT_OFFER_QUORUM) != p->value)
			   << id;
	if (p->value && lacking && lacking != u->logged_lacking)
		pbft_log(LOG_INFO, "version %u of the service %s is loaded on this replica; the switch waits for %s to load it too",
			 next->version, next->name, REPLICAS(lacking));
	u->logged_lacking = lacking;
	if (p->value && others_are_down(u, b, lacking, now))
		p->value |= PBFT_OFFER_QUORUM;
	return v.offer[b->self] != p->value ? PBFT_VOTE_DUE : 0;
}

const struct pbft_vote_kind pbft_service_version_vote = {
	.magic = PBFT_SERVICE_VERSION_MAGIC, .execute = pbft_service_version_offer,
	.size = sizeof(struct pbft_upgrade), .propose = propose,
};
