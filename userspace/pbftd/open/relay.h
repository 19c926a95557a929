/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The relay submits requests to the cluster on behalf of open (unregistered) clients. Each voter
 * runs one, which takes the requests from the queue of that voter's TCP listener. The relay does
 * not share the daemon's client for membership operations, so those never wait behind open clients.
 */
#ifndef PBFT_PBFTD_OPEN_RELAY_H
#define PBFT_PBFTD_OPEN_RELAY_H

#include "frontend.h"
#include "pbftd/config/node_config.h"
#include "pbftd/loop/self_client.h"

/* Submits open clients' requests to the cluster on their behalf. All zero while it is stopped. */
struct pbft_relay_client {
	struct pbft_node_config *config;
	struct pbft_store *st;
	/* Limits the time that this daemon spends on executing open clients' operations. */
	const struct pbft_time_budget *share;
	struct pbft_frontend *frontend;
	struct pbft_self_client client;
	u32 id;
	u32 window;		/* current limit on operations in flight */
	/* The value of st->head.seq when pbft_relay_tick() last ran, to detect new batches. */
	u64 seq;
	u64 first_seq;		/* the last executed batch at pbft_relay_begin() */
	/*
	 * How many requests of open (unregistered) clients we have submitted against this voter's
	 * quota, including those in flight.
	 */
	u64 sent;
	/*
	 * Each voter may submit only a quota of open clients' requests, until the voters vote to
	 * refill all quotas. Refills are numbered; this is the first that we have not voted for.
	 */
	u64 refill_voted;
	/*
	 * When we last submitted an open client's request, or a vote to refill the voters' quotas
	 * of such requests.
	 */
	u64 submitted_at;
	u64 paced;		/* earliest time at which the rate limit lets us submit */
	u64 due;
};

/*
 * Start serving open clients. This and pbft_relay_tick() return 0, or -errno with a message in the
 * node configuration's err.
 */
int pbft_relay_begin(struct pbft_relay_client *r, struct pbft_frontend *frontend,
		     struct pbft_node_config *p, struct pbft_store *st,
		     const struct pbft_time_budget *share);
/*
 * Submit the queued requests of open clients. Call in every event-loop iteration, and no later than
 * pbft_relay_deadline(). If pbft_relay_fd() or pbft_relay_eventfd() is readable, first set r->due
 * to 0, so that the call does not return early.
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
	return r->client.session ? pbft_client_fd(r->client.session) : -1;
}

#endif /* PBFT_PBFTD_OPEN_RELAY_H */
