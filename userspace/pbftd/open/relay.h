/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A voter's relay: the client that brings what waits at its door into the log. It is another
 * client than the speaker, so no word of a member waits behind open clients.
 */
#ifndef PBFT_PBFTD_OPEN_RELAY_H
#define PBFT_PBFTD_OPEN_RELAY_H

#include "frontend.h"
#include "pbftd/config/node_config.h"

/* All zero: there is none. */
struct pbft_relay_client {
	struct pbft_node_config *config;
	struct pbft_store *st;
	const struct pbft_share *share;	/* of the daemon's time, for the operations of all relays */
	struct pbft_frontend *frontend;
	struct pbft_cluster *cluster;
	struct pbft_client *client;	/* from the first operation on */
	u32 id;
	u32 window;		/* operations that may be under way */
	bool ended;
	u64 seq;		/* of the state that the door has */
	u64 first_seq;		/* ... and of the first one */
	u64 sent;		/* what the book will have counted, after the requests under way */
	u64 refill_voted;		/* to the refills below this one */
	u64 spoke_at;		/* of the last request or consent */
	u64 paced;		/* no operation before */
	u64 due;
};

/* These two return 0, or -errno with a sentence in the papers. */
int pbft_relay_begin(struct pbft_relay_client *r, struct pbft_frontend *frontend, struct pbft_node_config *p,
		     struct pbft_store *st, const struct pbft_share *share);
/* Call in every turn, and by the deadline. Set r->due to 0 when a descriptor is readable. */
int pbft_relay_tick(struct pbft_relay_client *r, u64 now);
void pbft_relay_end(struct pbft_relay_client *r);

static inline u64 pbft_relay_deadline(const struct pbft_relay_client *r)
{
	return r->frontend ? r->due : U64_MAX;
}

static inline int pbft_relay_eventfd(const struct pbft_relay_client *r)
{
	return r->frontend ? r->frontend->state->bell : -1;
}

static inline int pbft_relay_fd(const struct pbft_relay_client *r)
{
	return r->client ? pbft_client_fd(r->client) : -1;
}

#endif /* PBFT_PBFTD_OPEN_RELAY_H */
