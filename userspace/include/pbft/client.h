/* SPDX-License-Identifier: GPL-2.0 */
/*
 * libpbft: a client of a PBFT cluster. See pbft_client(3).
 *
 * Sends authenticated requests, several outstanding, accepts a result when enough
 * replies match, retransmits with back-off and follows the view. Enough are f + 1; a
 * quorum where the cluster has ReadOnly, and of replicas that answer tentatively,
 * before the operation is committed (pbftd --tentative). What a replica has said counts
 * for TimeoutMax, unless it says it again. One thread at a time per struct
 * pbft_client, or per struct pbft_transport with all its clients; no hidden threads,
 * no signals. Embed it in an event loop by pbft_client_fd(), pbft_client_deadline(),
 * pbft_client_poll(): poll when the descriptor is readable or the deadline has
 * passed. All sending is done by pbft_client_poll(), so that requests submitted
 * together leave in one system call.
 *
 * Times are in ns. What returns an int returns -EINVAL for arguments that make no sense,
 * NULL where something has to be among them.
 */
#ifndef PBFT_PUBLIC_CLIENT_H
#define PBFT_PUBLIC_CLIENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <pbft/cluster.h>

#ifdef __cplusplus
extern "C" {
#endif

#define PBFT_OP_MAX		(60 * 1024)	/* bytes of one operation or result */
#define PBFT_CLIENT_WINDOW	64	/* operations of one client that may be outstanding */

/* What became of an operation that has an answer. */
enum pbft_outcome {
	PBFT_DONE = 0,		/* executed */
	PBFT_REFUSED = 3,	/* the service refused it */
	PBFT_LOGGED = 5,	/* pbft_client_append() only: its order is final */
};

struct pbft_client;

/**
 * pbft_client_open() - a new session of client @id
 * @client: set when 0 is returned; pbft_client_close() ends it
 * @cluster: must outlive the client
 * @id: of a client in @cluster
 * @private_key: of client @id
 *
 * The session number is taken from the wall clock, so that it rises over
 * restarts. It may be wrong: where the cluster knows a later session from the
 * start, the client takes a number further ahead. Two programs must not be the same
 * client at a time: the session that begins last wins, and what the other one has
 * outstanding ends with -ESTALE.
 *
 * Return 0 or -errno; -ENOENT: @id is not in the cluster; -EKEYREJECTED: the
 * key is not the one in the cluster file, or a replica's public key is no good;
 * -EPROTONOSUPPORT: the cluster's MAC is neither siphash128 nor hmac(sha256);
 * -EDESTADDRREQ: a replica has no endpoint.
 */
int pbft_client_open(struct pbft_client **client, const struct pbft_cluster *cluster,
		     uint32_t id, const uint8_t private_key[32]);

/*
 * Operations outstanding end with -ECANCELED, before this returns. It may be called from
 * within a callback, of this client or another one. NULL is allowed.
 */
void pbft_client_close(struct pbft_client *client);

/*
 * Many clients over one socket: a service that acts for many users needs no
 * socket for each, and what they send and receive at a time shares calls of the
 * system and, where the kernel can (UDP_SEGMENT, UDP_GRO), packets. Each client
 * keeps its own keys, session, window and timers, and believes only what is
 * authentic for itself. All of them belong to one thread at a time.
 */
struct pbft_transport;

/* Have the kernel neither cut nor join packets. */
#define PBFT_TRANSPORT_PLAIN	(1u << 0)

/**
 * pbft_transport_open() - a socket for clients of @cluster
 * @transport: set when 0 is returned; pbft_transport_close() ends it
 * @cluster: must outlive the transport
 * @flags: PBFT_TRANSPORT_PLAIN or 0
 *
 * Without the privilege to exceed it, net.core.rmem_max bounds what all its
 * clients together have waiting to be received.
 *
 * Return 0 or -errno; -EDESTADDRREQ: a replica has no endpoint.
 */
int pbft_transport_open(struct pbft_transport **transport, const struct pbft_cluster *cluster,
			uint32_t flags);

/* With clients left, it ends with the last of them. NULL is allowed. */
void pbft_transport_close(struct pbft_transport *transport);

/*
 * A new session of client @id over @transport; as pbft_client_open() otherwise.
 * -EEXIST: @transport has a client @id already.
 */
int pbft_client_open_on(struct pbft_client **client, struct pbft_transport *transport,
			uint32_t id, const uint8_t private_key[32]);

/*
 * As of a client, for all clients of @transport at once. Polling one of them
 * does the work of all, but waits for a callback of that one.
 */
int pbft_transport_fd(const struct pbft_transport *transport);
uint64_t pbft_transport_deadline(const struct pbft_transport *transport);
int pbft_transport_poll(struct pbft_transport *transport, uint64_t wait);

/* A sentence for an error of pbft_client_open() or of an operation. */
const char *pbft_client_strerror(int err);
/*
 * The same for an operation of @client, and for one that timed out, which replicas are
 * silent, and which reasons the others give.
 * Ask at once. Valid until the next call for this client.
 */
const char *pbft_client_explain(struct pbft_client *client, int err);
/*
 * A bit for each replica that has given no sign of life yet, or none since it was asked for
 * one, half of Timeout ago or earlier.
 */
uint64_t pbft_client_silent(const struct pbft_client *client);

/*
 * May submit, open and close. It may not wait: pbft_client_call() returns -EBUSY here, and
 * pbft_client_poll() does nothing. @status, if @err is 0, is an enum pbft_outcome; what else
 * the service has to say is in the result, which for the key-value service pbft/kv.h
 * describes. @result is valid during the call, 8-byte aligned or NULL when @len is 0.
 */
typedef void (*pbft_done_fn)(void *arg, int err, uint8_t status,
			     const void *result, uint32_t len);

/**
 * pbft_client_submit() - one operation, ordered after all submitted before
 * @client: an open one
 * @op: copied
 * @len: bytes of @op
 * @timeout: ns; 0 waits for ever
 * @done: called from pbft_client_poll(), once. err is 0 and status and result
 *	hold what enough replicas agree on; or -ETIMEDOUT or -ESTALE (another
 *	session of this client has been opened): outcome unknown, the operation
 *	may have executed or still execute; or -ECANCELED by close.
 * @arg: for @done
 *
 * The cluster executes a client's operations strictly in order. Therefore one
 * that timed out keeps its place in the window and is retransmitted until it
 * is decided: later ones can not overtake it.
 *
 * Return 0; -EAGAIN: the window of PBFT_CLIENT_WINDOW is full; -EMSGSIZE:
 * above PBFT_OP_MAX; -ESTALE; -ENOMEM.
 */
int pbft_client_submit(struct pbft_client *client, const void *op, uint32_t len,
		       uint64_t timeout, pbft_done_fn done, void *arg);

/*
 * One operation that changes nothing: as pbft_client_submit(), but where the cluster
 * has ReadOnly it is answered by the replicas' states as they are, unless they do not
 * agree: then it is ordered. It sees whatever was answered before this call, to
 * whomever. Of operations submitted before and not answered yet it may see some or
 * none.
 */
int pbft_client_read(struct pbft_client *client, const void *op, uint32_t len,
		     uint64_t timeout, pbft_done_fn done, void *arg);

/**
 * pbft_client_append() - one operation whose result is not needed
 * @client: an open one
 * @op: copied
 * @len: bytes of @op
 * @timeout: ns; 0 waits for ever
 * @done: as for pbft_client_submit(). With status PBFT_LOGGED the result is a uint64_t: the
 *	operation executes in that batch of the log, or in an earlier one. If its own result
 *	is certain first, @done gets that.
 * @arg: for @done
 * @ticket: NULL, or set to what pbft_client_result() takes
 *
 * The replicas answer when the order is final, before their services have executed it. It
 * then executes once, and every later operation or read of any client sees it. The service
 * may still refuse it, but not for lack of room.
 *
 * Return as pbft_client_submit().
 */
int pbft_client_append(struct pbft_client *client, const void *op, uint32_t len,
		       uint64_t timeout, pbft_done_fn done, void *arg, uint64_t *ticket);

/*
 * The result of an operation that was appended; it does not execute again. It is outstanding
 * once more, and has its old place in the window.
 *
 * Return 0; -ENOENT: @ticket is not of one of the last PBFT_CLIENT_WINDOW operations that
 * were ordered; -EBUSY: it is not decided yet; -ESTALE.
 */
int pbft_client_result(struct pbft_client *client, uint64_t ticket, uint64_t timeout,
		       pbft_done_fn done, void *arg);

int pbft_client_fd(const struct pbft_client *client);
/* CLOCK_MONOTONIC ns; 0: there is something to send now; UINT64_MAX: nothing to do. */
uint64_t pbft_client_deadline(const struct pbft_client *client);
/*
 * Receive, retransmit, call back. @wait ns: 0 waits for nothing but a full socket, and for
 * that 10 ms at a time. Return the callbacks made, after at least one or when @wait has passed.
 */
int pbft_client_poll(struct pbft_client *client, uint64_t wait);
/* Operations whose callback has not been made yet. */
uint32_t pbft_client_outstanding(const struct pbft_client *client);

/*
 * Submit and wait; callbacks of other operations are made meanwhile. *@result
 * is malloc'd (NULL if empty) and the caller's. Return 0 or -errno; -EBUSY: not from
 * within a callback.
 */
int pbft_client_call(struct pbft_client *client, const void *op, uint32_t len, uint64_t timeout,
		     uint8_t *status, void **result, uint32_t *result_len);
/* The same by pbft_client_read(). */
int pbft_client_call_read(struct pbft_client *client, const void *op, uint32_t len,
			  uint64_t timeout, uint8_t *status, void **result, uint32_t *result_len);
/* The same by pbft_client_append(). */
int pbft_client_call_append(struct pbft_client *client, const void *op, uint32_t len,
			    uint64_t timeout, uint8_t *status, void **result, uint32_t *result_len);

/* ---- figures ------------------------------------------------------------- */

struct pbft_client_stats {
	uint64_t submitted, completed, retransmits, stale, out_of_order;
	uint64_t reads;			/* of the completed: without an order */
	uint64_t replies, replies_bad;	/* bad: MAC, format, or contradicting f + 1 */
	uint64_t view;			/* believed */
	uint64_t rtt;			/* smoothed, ns; 0: not measured yet */
};

struct pbft_transport_stats {
	bool gso, gro;			/* the kernel cuts and joins packets */
	uint64_t tx_calls, tx_packets, tx_datagrams;
	uint64_t rx_calls, rx_packets, rx_datagrams;
	uint64_t strangers;		/* datagrams for none of the clients */
};

/*
 * Fill in @size bytes. The structures may grow at their end: a program gets the fields that
 * it was built with, and zeroes for those that the library lacks. Return 0.
 */
int pbft_client_get_stats(const struct pbft_client *client, struct pbft_client_stats *stats,
			  size_t size);
int pbft_transport_get_stats(const struct pbft_transport *transport,
			     struct pbft_transport_stats *stats, size_t size);

static inline void pbft_client_stats(const struct pbft_client *client,
				     struct pbft_client_stats *stats)
{
	pbft_client_get_stats(client, stats, sizeof(*stats));
}

static inline void pbft_transport_stats(const struct pbft_transport *transport,
					struct pbft_transport_stats *stats)
{
	pbft_transport_get_stats(transport, stats, sizeof(*stats));
}

#ifdef __cplusplus
}
#endif

#endif /* PBFT_PUBLIC_CLIENT_H */
