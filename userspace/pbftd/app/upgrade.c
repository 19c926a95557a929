// SPDX-License-Identifier: GPL-2.0
#include "lib/log/log.h"
#include "upgrade.h"

/* A voter is considered down once it has been silent for this many times the setting Timeout. */
#define DOWN_TIMEOUTS	30

static void log_switch(struct pbft_upgrade *u, const struct pbft_store *st,
		       const struct pbft_version *v)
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

int pbft_upgrade_update(struct pbft_upgrade *u, struct pbft_store *st, struct pbft_backend *b,
			u64 now)
{
	const struct pbft_service_ops *next = st->opts.next_service;
	struct pbft_version v;
	u64 lacking = 0;
	const int err = pbft_store_version(st, &v);

	if (err)
		return err;
	log_switch(u, st, &v);
	if (v.epoch != b->epoch)
		memset(v.offer, 0, sizeof(v.offer));
	u->offer = next && next->version != v.active ? PBFT_OFFER | next->version : 0;
	u->pending = u->offer;
	for (u32 id = 0; id < b->voters.n; id++) {
		u->pending |= !!v.offer[id];
		lacking |= (u64)(id != b->self && (v.offer[id] & ~PBFT_OFFER_QUORUM) != u->offer)
			   << id;
	}
	if (u->offer && lacking && lacking != u->logged_lacking)
		pbft_log(LOG_INFO, "version %u of the service %s is loaded on this replica; the switch waits for %s to load it too",
			 next->version, next->name, REPLICAS(lacking));
	u->logged_lacking = lacking;
	if (u->offer && others_are_down(u, b, lacking, now))
		u->offer |= PBFT_OFFER_QUORUM;
	u->differs = v.offer[b->self] != u->offer;
	return 0;
}
