/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The top of the client: it owns the layers in the subdirectories, and drives them
 * (Documentation/internals/architecture.rst). A transport is a port with an event loop. It belongs
 * to one client, or is shared by several clients of the same cluster.
 */
#ifndef PBFT_LIBPBFT_CLIENT_PRIV_H
#define PBFT_LIBPBFT_CLIENT_PRIV_H

#include <linux/list.h>

#include "client.h"
#include "lib/certificate/fetch.h"
#include "queue/queue.h"

/* A flag of pbft_transport_create(): the transport serves only one client. */
#define PBFT_TRANSPORT_SINGLE	(1u << 31)

/* Maps the id of a fragmented message from a replica to its destination client. */
struct fragment_owner {
	u64 id;
	u32 client;		/* client id; 0: the entry is unused */
};

/* State with which a transport detects a membership change and switches to the new members. */
struct follow {
	/*
	 * The cluster configuration of the latest epoch. NULL until the first epoch change, while
	 * the configuration that the program passed in is still current.
	 */
	struct pbft_cluster *cluster;
	/* When the clients began to wait without getting any result, or 0. */
	u64 since;
	u64 ask_at, check_at;
	/* Rotates through the voters, to choose whom to ask next whether the epoch has ended. */
	u32 turn;
	struct pbft_cert_fetch ask;
};

struct pbft_transport {
	struct port port;
	struct session_pool sessions;
	struct calls calls;
	struct follow *follow;	/* NULL if the cluster's membership cannot change */
	u32 generation;		/* how often a child of fork() has replaced socket and sessions */
	bool closing;		/* free the transport when its last client is closed */

	u32 count;		/* number of clients */
	struct list_head clients;
	struct list_head active;	/* clients with pending work */
	/* Closed clients, which are freed at the end of the event loop's current iteration. */
	struct list_head closed;
	/* Earliest timer among the clients that are not on the list @active. */
	u64 check_at;
	struct pbft_client **by_id;	/* with as many chains as the table of sessions */
	/*
	 * Maps each fragmented reply to its destination client. The table has OWNERS entries per
	 * replica, and is allocated on first use.
	 */
	struct fragment_owner *owners;
	u64 strangers;		/* count of received datagrams that were for none of the clients */
};

struct pbft_client {
	struct pbft_transport *transport;
	struct list_head entry;		/* in transport->clients */
	/* In transport->active, or empty if the client is inactive. */
	struct list_head active;
	struct list_head closed;	/* in transport->closed */
	struct pbft_client *next_id;	/* in transport->by_id */
	/*
	 * 0, or the -errno that has stopped this client for good, for example because the new epoch
	 * no longer lists it.
	 */
	int left_behind;
	bool closing;		/* set by pbft_client_close() */
	bool listened;		/* the event loop has read the socket at least once */
	u32 tasks;		/* open calls, watches, keepalives and locks of <pbft/mvcc.h> */
	struct pbft_client_stats stats;

	struct accept accept;
	struct channel channel;
	struct audit audit;
	struct session session;
	struct flow flow;
	struct queue queue;

	char explained[1024];	/* the text that pbft_client_explain() returns */
};

/* Put the client on the list of those that the transport's event loop will process. */
static inline void client_activate(struct pbft_client *c)
{
	if (list_empty(&c->active))
		list_add_tail(&c->active, &c->transport->active);
}

/* ---- transport.c: the table of clients ------------------------------------------------- */

/* Like pbft_transport_open(), but @flags may also contain PBFT_TRANSPORT_SINGLE. */
int pbft_transport_create(struct pbft_transport **transport, const struct pbft_cluster *cluster,
			  u32 flags);
/* Return the open client with this id, or NULL. */
struct pbft_client *pbft_transport_client(const struct pbft_transport *t, u32 id);
/* Add client @c to the transport. Return 0, or -EEXIST if it already has a client with this id. */
int pbft_transport_attach(struct pbft_transport *t, struct pbft_client *c);
/* This also frees a closed transport if @c was its last client. */
void pbft_client_free(struct pbft_client *c);
/*
 * Free the closed clients, and return true if there were any. In that case the transport may have
 * been freed too.
 */
bool pbft_transport_sweep(struct pbft_transport *t);

/* ---- drive.c: passes one client's events between its layers ---------------------------- */

/* Make room for @n replicas. Replies received so far may be lost. Return 0 or -ENOMEM. */
int pbft_client_reserve(struct pbft_client *c, u32 n);
/* Enter the epoch of the port's cluster. The return values are those of pbft_client_open(). */
int pbft_client_follow(struct pbft_client *c, const u8 private_key[32]);
/* Send HELLO to all replicas, and send all outstanding requests as if for the first time. */
void pbft_client_restart(struct pbft_client *c, u64 now);
/* Start a new session. Call this only if none of the pending operations has been sent yet. */
void pbft_client_new_session(struct pbft_client *c, u64 now);
struct activity pbft_client_activity(const struct pbft_client *c);
void pbft_client_session_event(struct pbft_client *c, enum session_event event, u64 now);
void pbft_client_settle(struct pbft_client *c, const struct outcome *o, u64 now);
void pbft_client_pump(struct pbft_client *c, u64 now);
/* Handle all expired timers. Callbacks may submit operations meanwhile. */
void pbft_client_expire(struct pbft_client *c, u64 now);

/* ---- receive.c, epoch.c, fork.c and loop.c --------------------------------------------- */

/* Handle a well-formed message. Return false if it is not a replica's, or is invalid. */
bool pbft_client_handle(struct pbft_client *c, const void *data, const struct pbft_head *head,
			u64 now);
void pbft_transport_receive(struct pbft_transport *t, u64 now);
/* Switch to the next epoch if this one has ended. The event loop calls this regularly. */
void pbft_transport_track_epoch(struct pbft_transport *t, u64 now);
/* Can a child of fork() get sessions of its own for all clients? */
bool pbft_transport_is_shareable(const struct pbft_transport *t);
/*
 * Call this before numbering a request, sending or receiving. In a child of fork(), it creates a new
 * socket and new sessions, unless the key cannot be shared. Return false if that fails.
 */
bool pbft_transport_claim(struct pbft_transport *t);
/* Sleep until a datagram arrives or a timer expires, but at most until the time @until. */
void pbft_transport_wait(const struct pbft_transport *t, u64 until, u64 now);

#endif /* PBFT_LIBPBFT_CLIENT_PRIV_H */
