/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A voter's relay is the client that submits the requests queued at its frontend to the log. It is
 * separate from the member client, so that membership operations never wait behind open clients.
 */
#ifndef PBFT_PBFTD_OPEN_RELAY_H
#define PBFT_PBFTD_OPEN_RELAY_H

#include "frontend.h"
#include "pbftd/config/node_config.h"

/* All zero: the relay is not running. */
struct pbft_relay_client {
	struct pbft_node_config *config;
	struct pbft_store *st;
	/* Time budget for executing the operations of all relays. */
	const struct pbft_time_budget *share;
	struct pbft_frontend *frontend;
	struct pbft_cluster *cluster;
	struct pbft_client *client;	/* opened for the first operation */
	u32 id;
	u32 window;		/* most operations in flight */
	bool ended;
	u64 seq;		/* last batch copied to the frontend */
	u64 first_seq;		/* the state's last batch when the relay started */
	u64 sent;		/* our quota usage once the requests in flight are executed */
	u64 refill_voted;		/* we have voted for all refills below this one */
	u64 submitted_at;		/* time of the last request or refill vote */
	u64 paced;		/* earliest time of the next operation */
	u64 due;
};

/* These two return 0, or -errno with an error message in the node configuration. */
int pbft_relay_begin(struct pbft_relay_client *r, struct pbft_frontend *frontend,
		     struct pbft_node_config *p, struct pbft_store *st,
		     const struct pbft_time_budget *share);
/*
 * Call in every event-loop iteration, and by the deadline. Set r->due to 0 first if a descriptor is
 * readable.
 */
int pbft_relay_tick(struct pbft_relay_client *r, u64 now);
void pbft_relay_end(struct pbft_relay_client *r);

static inline u64 pbft_relay_deadline(const struct pbft_relay_client *r)
{
	return r->frontend ? r->due : U64_MAX;
}

static inline int pbft_relay_eventfd(const struct pbft_relay_client *r)
{
	return r->frontend ? r->frontend->state->doorbell : -1;
}

static inline int pbft_relay_fd(const struct pbft_relay_client *r)
{
	return r->client ? pbft_client_fd(r->client) : -1;
}

#endif /* PBFT_PBFTD_OPEN_RELAY_H */
