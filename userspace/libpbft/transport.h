/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A transport is a UDP socket with an event loop. It belongs to one client, or is shared by several
 * clients of the same cluster.
 */
#ifndef PBFT_LIBPBFT_TRANSPORT_H
#define PBFT_LIBPBFT_TRANSPORT_H

#include <linux/list.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/base/wire.h"
#include "lib/certificate/fetch.h"
#include "lib/util/udp.h"
#include "libpbft/client.h"

#define TX_FRAGS	16	/* max. distinct fragments in one batch of outgoing datagrams */
/* A flag of pbft_transport_create(): the transport serves only one client. */
#define PBFT_TRANSPORT_SINGLE	(1u << 31)

struct address {
	struct sockaddr_storage addr;
	socklen_t len;		/* 0: the name has not been resolved */
};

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

/* Detects that two processes use one transport after fork(). See fork.c. */
struct fork_guard {
	unsigned long uses, *shared_uses;
	/* The kernel clears this flag in a child. NULL if it cannot, and @pid must be compared. */
	bool *unforked;
	pid_t pid;		/* the last process that has used this copy of the transport */
	bool lost;		/* the socket and the sessions belong to another process */
};

/* A socket, and the clients that share it. */
struct pbft_transport {
	const struct pbft_cluster *cluster;
	struct pbft_wire_id wire;
	int fd;
	bool ipv6;		/* the socket is AF_INET6 */
	struct fork_guard guard;
	int locks;		/* lock file for reserving sub-client ids, or -1 */
	u32 generation;		/* how often a child of fork() has replaced the socket and the sessions */
	/*
	 * The identifier of this machine. Replicas use it to lease each client id to one
	 * machine at a time. 0: not chosen yet.
	 */
	u64 machine;
	bool shared;		/* the transport was opened for several clients */
	bool closing;		/* free the transport when its last client is closed */
	bool calling;		/* a callback is running */
	/* Closed clients, which are freed at the end of the event loop's current iteration. */
	struct list_head closed;
	struct address *replicas;
	struct follow *follow;	/* NULL if the cluster's membership cannot change */

	u32 count;		/* number of clients */
	struct list_head clients;
	struct list_head active;	/* clients with pending work */
	/* The event loop's current iteration has emptied the socket. */
	bool rx_drained;
	/* Earliest timer among the clients that are not on the list @active. */
	u64 check_at;
	u64 last_session;
	u32 hash_mask;
	struct pbft_client **by_id, **by_hello;
	/*
	 * Maps each fragmented reply to its destination client. The table has OWNERS entries per
	 * replica, and is allocated on first use.
	 */
	struct fragment_owner *owners;
	int called;		/* callbacks run during pbft_transport_poll() */

	u64 new_port_at;	/* when the socket last gave up its port */
	u64 batch;		/* number of the current batch of outgoing datagrams */
	struct pbft_udp_tx tx;
	u8 (*mac)[PBFT_MAC_LEN];	/* space for the MAC of each datagram in @tx */
	/* Buffer for encrypted copies of the queued datagrams, allocated on first use. */
	u8 *encrypted;
	size_t encrypted_len;
	/*
	 * Bitmap of the replicas whose Encrypt setting seems to differ from ours, judging by
	 * unauthenticated datagrams.
	 */
	u64 other_encrypt;
	struct pbft_hello hello;
	/* Space for TX_FRAGS outgoing fragments of one MTU each. It is allocated on first use. */
	u8 *frag;
	u32 frags;
	/*
	 * Number of requests sent in fragments. A transport that is not @shared enables GSO only
	 * after several of them.
	 */
	u64 fragmented;
	struct pbft_udp_rx rx;
	u64 strangers;		/* count of received datagrams that were for none of the clients */
	/*
	 * The replicas' health reports, which explain timeouts. NULL until an operation is overdue.
	 */
	struct health_query *health_query;
	u32 query_client;		/* the client that sent the last health query */
};

/* epoch.c: switch to the next epoch if this one has ended; the event loop calls this regularly */
void pbft_transport_track_epoch(struct pbft_transport *t, u64 now);

/* fork.c */
int pbft_fork_guard_init(struct fork_guard *g);
void pbft_fork_guard_free(struct fork_guard *g);
/* Can a child of fork() get sessions of its own for all clients? */
bool pbft_transport_is_shareable(const struct pbft_transport *t);
/*
 * Call this before numbering a request, sending or receiving. In a child of fork(), it creates a new
 * socket and new sessions, unless the key cannot be shared. Return false if that fails.
 */
bool pbft_transport_claim(struct pbft_transport *t);

/* Is this a child of fork() that has not called pbft_transport_claim() yet? */
static inline bool pbft_transport_is_forked(const struct pbft_transport *t)
{
	return t->guard.unforked ? !*t->guard.unforked : t->guard.pid != getpid();
}

/* May this process use the socket, and give up the clients' ids? */
static inline bool pbft_transport_is_ours(const struct pbft_transport *t)
{
	return !t->guard.lost && !pbft_transport_is_forked(t);
}

/* transport.c */
/* Like pbft_transport_open(), but @flags may also contain PBFT_TRANSPORT_SINGLE. */
int pbft_transport_create(struct pbft_transport **transport, const struct pbft_cluster *cluster,
			  u32 flags);
/* Replace the socket by a new one under the same descriptor. Return 0 or -errno. */
int pbft_transport_new_socket(struct pbft_transport *t);
/* Switch the transport to the cluster @next. On -ENOMEM nothing has changed. */
int pbft_transport_set_cluster(struct pbft_transport *t, const struct pbft_cluster *next);
/*
 * Update the replicas' addresses. The host names of the replicas in the bitmap @silent, which do
 * not answer, are looked up again sooner.
 */
void pbft_transport_resolve(struct pbft_transport *t, u64 silent);
/* Add client @c to the transport. Return 0, or -EEXIST if it already has a client with this id. */
int pbft_transport_attach(struct pbft_transport *t, struct pbft_client *c);
/*
 * Choose the session number for the client's next HELLO. It is at least c->session, and unique
 * among the transport's clients, so that a HELLO-ACK can be matched to its client.
 */
void pbft_transport_next_hello(struct pbft_client *c);
/* Remove client @c from its transport. This frees a closed transport if @c was its last client. */
void pbft_transport_detach(struct pbft_client *c);
/*
 * Free the closed clients, and return true if there were any. In that case the transport may have
 * been freed too.
 */
bool pbft_transport_sweep(struct pbft_transport *t);
/* Sleep until a datagram arrives or a timer expires, but at most until the time @until. */
void pbft_transport_wait(const struct pbft_transport *t, u64 until, u64 now);
/* Run the event loop until a callback increments *@called, or until @wait ns have passed. */
int pbft_transport_run(struct pbft_transport *t, u64 wait, int *called);
/*
 * Record that the remaining fragments of @sender's message @frag_id go to client @c. Call this once
 * a fragment of that message has been authenticated.
 */
void pbft_transport_owner(struct pbft_client *c, u32 sender, u64 frag_id);

#endif /* PBFT_LIBPBFT_TRANSPORT_H */
