/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The client through which a voter's daemon submits three kinds of operation to its own cluster. A
 * vote proposes the daemon's --map-size as the store's size limit. An offer proposes to switch to a
 * new version of the service or of the cluster's features. A tick advances the lease clock, the
 * replicated time against which leases expire.
 */
#ifndef PBFT_PBFTD_APP_LIMIT_VOTER_H
#define PBFT_PBFTD_APP_LIMIT_VOTER_H

#include "limit_announce.h"
#include "pbftd/loop/self_client.h"
#include "ticker.h"
#include "upgrade.h"

/* The state of the client that submits this daemon's votes. All zero if it cannot vote. */
struct pbft_limit_voter {
	struct pbft_announce *announce;
	const u8 *key;			/* the replica's private key */
	struct pbft_self_client client;
	bool voting, voted;
	/*
	 * A client has asked to send several operations in one request, so we should propose
	 * cluster version 1, which allows that. This is a copy of st->wants_cluster_version.
	 */
	bool wanted;
	u64 raising;			/* the cluster version that we propose, or 0 */
	/* Our proposal of cluster version @raising is recorded in the replicated state. */
	bool offered;
	/* The voters that we last logged as delaying the migration to state format 2. */
	u64 logged_lacking;
	/* The voters that we last logged as unable to vote on the store's size limit. */
	u64 logged_unable;
	struct pbft_ticker ticker;
	int ticker_fd;			/* where @ticker is saved, once it has begun */
	u64 last_batch_at;		/* the agreed time of the last batch before this start */
	bool ticked;			/* a tick has just been answered */
	struct pbft_upgrade upgrade;	/* our proposal of a new service version */
	/*
	 * Voters submit their votes on the store's size limit under reserved client ids. This is
	 * when we last installed the keys of those clients in our replica.
	 */
	u64 installed_at;
	/*
	 * Since when all voters that cannot vote on the store's size limit have been unreachable,
	 * or 0 while any of them is reachable. After DOWN_AFTER we vote without them.
	 */
	u64 silent_since;
	/*
	 * Since when a quorum, including us, has had the keys needed to verify votes on the store's
	 * size limit; 0 while there is no such quorum.
	 */
	u64 quorum_since;
	u64 began, due;
};

void pbft_limit_voter_begin(struct pbft_limit_voter *v, struct pbft_announce *announce,
			    const u8 key[32]);
void pbft_limit_voter_end(struct pbft_limit_voter *v);
/*
 * Submit the votes and lease clock updates that are due. Call this in every iteration of the event
 * loop, and no later than v->due. If pbft_limit_voter_fd() is readable, set v->due to 0 before the
 * call. Return 0, or -errno with a message in the store's err.
 */
int pbft_limit_voter_tick(struct pbft_limit_voter *v, u64 now);

static inline int pbft_limit_voter_fd(const struct pbft_limit_voter *v)
{
	return v->client.session ? pbft_client_fd(v->client.session) : -1;
}

static inline u64 pbft_limit_voter_deadline(const struct pbft_limit_voter *v)
{
	return v->announce ? v->due : U64_MAX;
}

#endif /* PBFT_PBFTD_APP_LIMIT_VOTER_H */
