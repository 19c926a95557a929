/* SPDX-License-Identifier: GPL-2.0 */
/*
 * What a voter submits to the log as a client: its --map-size, as its vote on the store's limit, its
 * offers of a version, and the ticks of the service's lease clock.
 */
#ifndef PBFT_PBFTD_APP_LIMIT_VOTER_H
#define PBFT_PBFTD_APP_LIMIT_VOTER_H

#include <pbft/client.h>

#include "limit_announce.h"
#include "ticker.h"
#include "upgrade.h"

/* All zero: this daemon does not vote. */
struct pbft_limit_voter {
	struct pbft_announce *announce;
	const u8 *key;			/* the replica's private key */
	struct pbft_nl_instance *instance;	/* holds the cluster of @client */
	struct pbft_client *client;
	bool voting, voted, failed;
	bool wanted;			/* the last value seen of st->wants_cluster_version */
	u64 raising;			/* the cluster version that we offer, or 0 */
	bool offered;			/* the state has recorded our offer of @raising */
	u64 logged_lacking;		/* voters for which the migration waits, as last logged */
	struct pbft_ticker ticker;
	struct pbft_upgrade upgrade;	/* offers of a service version also go through @client */
	/* When the replica was last given the voters' client keys. */
	u64 installed_at;
	/*
	 * When the last voter that cannot vote on the limit fell silent; 0: such a voter is alive.
	 */
	u64 silent_since;
	u64 quorum_since;		/* since when a quorum has the voters' client keys, or 0 */
	u64 began, due;
};

void pbft_limit_voter_begin(struct pbft_limit_voter *v, struct pbft_announce *announce,
			    const u8 key[32]);
void pbft_limit_voter_end(struct pbft_limit_voter *v);
/*
 * Call in every iteration of the event loop, and by the deadline. Set v->due to 0 first if the
 * descriptor is readable. Return 0, or -errno with the store's message.
 */
int pbft_limit_voter_tick(struct pbft_limit_voter *v, u64 now);

static inline int pbft_limit_voter_fd(const struct pbft_limit_voter *v)
{
	return v->client ? pbft_client_fd(v->client) : -1;
}

static inline u64 pbft_limit_voter_deadline(const struct pbft_limit_voter *v)
{
	return v->announce ? v->due : U64_MAX;
}

#endif /* PBFT_PBFTD_APP_LIMIT_VOTER_H */
