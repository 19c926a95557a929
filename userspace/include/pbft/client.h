/* SPDX-License-Identifier: GPL-2.0 */
/*
 * libpbft: a client of a PBFT cluster. See pbft_client(3).
 *
 * The client pipelines authenticated requests, retransmits them with back-off and follows view
 * changes. It accepts a result when f + 1 replies match. It needs a quorum instead if the cluster
 * file has ReadOnly = yes, or if the replicas reply tentatively, before the operation is committed
 * (pbftd --tentative). A reply expires after the cluster's TimeoutMax, unless the replica repeats
 * it.
 *
 * Only one thread at a time may use a struct pbft_client, or a struct pbft_transport and all
 * its clients. The library uses no signals, and starts threads only to resolve the host names of
 * a cluster file. To embed it in an event loop, call pbft_client_poll() when pbft_client_fd() is
 * readable or pbft_client_deadline() has passed. Only pbft_client_poll() sends, so that requests
 * submitted together leave in one system call.
 *
 * Times are in ns. Functions that return an int return -EINVAL for invalid arguments, which
 * includes NULL for a required pointer.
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

#define PBFT_OP_MAX		(60 * 1024)	/* max. bytes of one operation or result */
#define PBFT_CLIENT_WINDOW	64	/* operations of one client that may be outstanding */
#define PBFT_KEY_USERS		128u	/* clients that may use one key at a time */

/* The status of an operation that has a result. */
enum pbft_outcome {
	PBFT_DONE = 0,		/* the service executed the operation */
	PBFT_REFUSED = 3,	/* the service refused the operation */
	/* Only for pbft_client_append(): the operation is committed, and will execute. */
	PBFT_LOGGED = 5,
};

struct pbft_client;

/**
 * pbft_client_open() - open a new session of client @id
 * @client: set when 0 is returned; pbft_client_close() ends it
 * @cluster: must outlive the client
 * @id: the id of a client in @cluster
 * @private_key: that client's private key
 *
 * The session number is taken from the wall clock, so that it rises across
 * restarts. The clock may be wrong: if the cluster already knows a later session
 * when this one begins, the client chooses a higher number.
 *
 * Up to 128 clients, in any processes and on any machines, may use one id and key at a time. Each
 * has its own session. If the replicas' release lacks this feature, a new session replaces the
 * earlier one, whose outstanding operations then fail with -ESTALE.
 *
 * Return 0 or -errno; -ENOENT: @id is not in the cluster; -EKEYREJECTED: the
 * key is not the one in the cluster file, or a replica's public key is invalid;
 * -EPROTONOSUPPORT: the cluster's MAC is neither siphash128 nor hmac(sha256);
 * -EDESTADDRREQ: a replica has no endpoint; -EUSERS: 128 clients use the key.
 */
int pbft_client_open(struct pbft_client **client, const struct pbft_cluster *cluster,
		     uint32_t id, const uint8_t private_key[32]);

/*
 * Outstanding operations end with -ECANCELED before this function returns. It may be called
 * from a callback of this client or of another one. NULL is allowed.
 */
void pbft_client_close(struct pbft_client *client);

/*
 * A transport multiplexes many clients over one socket, so that a service that acts for many
 * users needs no socket for each. The clients share system calls and, where the kernel supports
 * UDP_SEGMENT and UDP_GRO, packets. Each client keeps its own keys, session, window and timers,
 * and accepts only messages that are authenticated for it. Only one thread at a time may use a
 * transport and its clients.
 */
struct pbft_transport;

/* Disable UDP segmentation and receive offload (GSO and GRO). */
#define PBFT_TRANSPORT_PLAIN	(1u << 0)

/**
 * pbft_transport_open() - open a socket that clients of @cluster can share
 * @transport: set when 0 is returned; pbft_transport_close() ends it
 * @cluster: must outlive the transport
 * @flags: PBFT_TRANSPORT_PLAIN or 0
 *
 * All clients share the socket's receive buffer, which net.core.rmem_max limits unless the process
 * is privileged.
 *
 * Return 0 or -errno; -EDESTADDRREQ: a replica has no endpoint.
 */
int pbft_transport_open(struct pbft_transport **transport, const struct pbft_cluster *cluster,
			uint32_t flags);

/* If clients are still open, the transport is freed with the last of them. NULL is allowed. */
void pbft_transport_close(struct pbft_transport *transport);

/*
 * Like pbft_client_open(), but the new session of client @id uses @transport. Returns -EEXIST
 * if @transport already has a client @id.
 */
int pbft_client_open_on(struct pbft_client **client, struct pbft_transport *transport,
			uint32_t id, const uint8_t private_key[32]);

/*
 * Like the pbft_client_*() functions of the same names, for all clients of @transport at once.
 * pbft_client_poll() on one of these clients also does the work of all of them, but it waits until
 * a callback of that one client has run.
 */
int pbft_transport_fd(const struct pbft_transport *transport);
uint64_t pbft_transport_deadline(const struct pbft_transport *transport);
int pbft_transport_poll(struct pbft_transport *transport, uint64_t wait);

/* Return the error message for an error of pbft_client_open() or of an operation. */
const char *pbft_client_strerror(int err);
/*
 * Like pbft_client_strerror(), for an operation of @client. After a timeout the message also
 * names the replicas that did not answer and the reasons that the others report, so call it
 * right after the error. The string is valid until the next call for this client.
 */
const char *pbft_client_explain(struct pbft_client *client, int err);
/*
 * Return a bitmap of the replicas that have never answered this client, or that have left one of
 * its HELLO messages unanswered for half of the cluster's Timeout.
 */
uint64_t pbft_client_silent(const struct pbft_client *client);
/*
 * Are all replicas silent, although a quorum of their daemons answers by TCP? That is how a revoked
 * key looks, and also a firewall that drops UDP. It is known only while an operation is overdue.
 */
bool pbft_client_ignored(const struct pbft_client *client);
/* Return the store's limit in bytes as a quorum last reported it, or 0, and ask for it again. */
uint64_t pbft_client_store_limit(struct pbft_client *client);
/*
 * Have f + 1 replicas lately reported that a request of this key waits, because its role has used up
 * its share? This also asks them again, so call it about once a second while operations are slow.
 */
bool pbft_client_waits_for_share(struct pbft_client *client);
/* Return the size of the longest operation that pbft_client_read() does not order for its size. */
uint32_t pbft_client_read_max(const struct pbft_client *client);

/*
 * A completion callback may submit operations and open and close clients. It must not block:
 * inside it, pbft_client_call() returns -EBUSY and pbft_client_poll() does nothing. If @err is
 * 0, @status is an enum pbft_outcome and @result is the service's result; pbft/kv.h describes
 * those of the key-value service. @result is valid during the call. It is 8-byte aligned, or
 * NULL when @len is 0.
 */
typedef void (*pbft_done_fn)(void *arg, int err, uint8_t status,
			     const void *result, uint32_t len);

/**
 * pbft_client_submit() - submit an operation, to be ordered after all earlier ones of @client
 * @client: from pbft_client_open()
 * @op: the operation, which is copied
 * @len: bytes of @op
 * @timeout: ns; 0 waits for ever
 * @done: called once, from pbft_client_poll(). If its err is 0, status and result are those that
 *	enough replicas agree on. After -ETIMEDOUT, or -ESTALE (another session of this client has
 *	been opened), the operation may have executed or may still execute. -ECANCELED means that
 *	the client was closed. After -ENODATA the operation has executed, but the replicas have
 *	dropped its result before the client received it, or the path loses datagrams of that size.
 *	After -ENOTUNIQ it has executed, but the replicas' results differ.
 * @arg: passed to @done
 *
 * The cluster executes a client's operations strictly in order. So an operation that has timed out
 * keeps its place in the window and is retransmitted until the replicas answer it, because later
 * ones cannot overtake it. If a working cluster ignores it for ten times its Timeout, the client
 * begins a new session, and the operations that it has sent fail with -ETIMEDOUT, whatever their
 * @timeout.
 *
 * Return 0; -EAGAIN if PBFT_CLIENT_WINDOW operations are outstanding; -EMSGSIZE if @len exceeds
 * PBFT_OP_MAX; -ESTALE; or -ENOMEM.
 */
int pbft_client_submit(struct pbft_client *client, const void *op, uint32_t len,
		       uint64_t timeout, pbft_done_fn done, void *arg);

/*
 * Like pbft_client_submit(), for an operation that changes nothing. If the cluster file has
 * ReadOnly = yes, the replicas answer from their current states without ordering the operation; it
 * is ordered only if their answers differ. The read sees every operation that completed, for any
 * client, before this call. It may or may not see operations that are still outstanding.
 */
int pbft_client_read(struct pbft_client *client, const void *op, uint32_t len,
		     uint64_t timeout, pbft_done_fn done, void *arg);

/*
 * Like pbft_client_read(), but for an operation that waits for new data, such as pbft_kv_follow().
 * While there is none, the replicas may delay the answer for up to half of the cluster's Timeout.
 * If the read has to be ordered, it returns without waiting. So after a quick, empty result, pause
 * before you poll again.
 */
int pbft_client_long_poll(struct pbft_client *client, const void *op, uint32_t len,
			  uint64_t timeout, pbft_done_fn done, void *arg);

/**
 * pbft_client_append() - submit an operation whose result is not needed
 * @client: from pbft_client_open()
 * @op: the operation, which is copied
 * @len: bytes of @op
 * @timeout: ns; 0 waits for ever
 * @done: as for pbft_client_submit(). With status PBFT_LOGGED the result is a uint64_t: the
 *	operation executes in that batch of the log, or in an earlier one. If enough replicas
 *	send the operation's own result first, @done gets that result instead.
 * @arg: passed to @done
 * @ticket: NULL, or set to a handle with which pbft_client_result() fetches the result later
 *
 * The replicas answer as soon as the operation is committed, before their services have executed
 * it. The operation then executes once, and every later operation or read of any client sees it.
 * The service may still refuse it, but not for lack of space.
 *
 * Return as pbft_client_submit().
 */
int pbft_client_append(struct pbft_client *client, const void *op, uint32_t len,
		       uint64_t timeout, pbft_done_fn done, void *arg, uint64_t *ticket);

/*
 * Fetch the result of an operation from pbft_client_append(), without executing it again. The
 * operation becomes outstanding again and occupies its former slot in the window.
 *
 * Return 0; -ENOENT if @ticket is not one of the last PBFT_CLIENT_WINDOW ordered operations; -EBUSY
 * if the operation still awaits its replies; or -ESTALE.
 */
int pbft_client_result(struct pbft_client *client, uint64_t ticket, uint64_t timeout,
		       pbft_done_fn done, void *arg);

int pbft_client_fd(const struct pbft_client *client);
/*
 * Return when to poll, in CLOCK_MONOTONIC ns: 0 if there is something to send now, and
 * UINT64_MAX if there is nothing to do.
 */
uint64_t pbft_client_deadline(const struct pbft_client *client);
/*
 * Receive replies, retransmit requests and run callbacks. Returns the number of callbacks,
 * after at least one has run or @wait ns have passed. With @wait 0 it blocks only on a full
 * socket buffer, for 10 ms at a time.
 */
int pbft_client_poll(struct pbft_client *client, uint64_t wait);
/* Return the number of operations whose callback has not run yet. */
uint32_t pbft_client_outstanding(const struct pbft_client *client);

/*
 * Submit an operation and wait for its result. The callbacks of other operations run meanwhile.
 * The caller frees *@result, which is NULL if the result is empty. Return 0 or -errno; -EBUSY
 * if called from a callback.
 */
int pbft_client_call(struct pbft_client *client, const void *op, uint32_t len, uint64_t timeout,
		     uint8_t *status, void **result, uint32_t *result_len);
/* Like pbft_client_call(), but submit the operation with pbft_client_read(). */
int pbft_client_call_read(struct pbft_client *client, const void *op, uint32_t len,
			  uint64_t timeout, uint8_t *status, void **result, uint32_t *result_len);
/* Like pbft_client_call(), but submit the operation with pbft_client_append(). */
int pbft_client_call_append(struct pbft_client *client, const void *op, uint32_t len,
			    uint64_t timeout, uint8_t *status, void **result, uint32_t *result_len);

/* ---- finding faulty replicas ---------------------------------------------- */

#define PBFT_MACHINE_MAX	127

/*
 * A client compares every reply that it receives with the result on which the other replicas agree.
 * This is what it has found out about one replica. The counts begin when the client is opened, and
 * follow the replica if a change of the members gives it another id.
 */
struct pbft_standing {
	uint64_t compared;		/* replies that could be compared */
	/* Those that no correct replica can have sent. One proves that the replica is faulty. */
	uint64_t wrong;
	/* For TimeoutMax and more, it has withheld its replies, or they have differed as if it lagged. */
	bool incomparable;
	char machine[PBFT_MACHINE_MAX + 1];	/* its host name or address in the cluster file */
};

/*
 * Copy @size bytes of what @client knows of @replica to @standing; pass sizeof(*standing). Return 0,
 * or -ENOENT if the client's epoch has no such replica. The ids begin at 0, and have no gaps.
 */
int pbft_client_standing(const struct pbft_client *client, uint32_t replica,
			 struct pbft_standing *standing, size_t size);

/* @message is one line for the program's log. It shows no part of any operation or result. */
typedef void (*pbft_suspicion_fn)(void *arg, uint32_t replica, const char *message);

/*
 * Call @fn at the first wrong reply of each replica, and then at most once a minute. The same holds
 * for a replica whose replies stay incomparable. Of this library, @fn may call only
 * pbft_client_standing(). By default the program is not told.
 */
void pbft_client_on_suspicion(struct pbft_client *client, pbft_suspicion_fn fn, void *arg);

/*
 * Some replies arrive after their operation has completed. A program that is about to end can wait
 * for them here, for at most @wait ns, so that they are compared too. Return 0 if none is missing,
 * -ETIMEDOUT, or -EBUSY if an operation is outstanding.
 */
int pbft_client_await_replies(struct pbft_client *client, uint64_t wait);

/* ---- statistics ---------------------------------------------------------- */

struct pbft_client_stats {
	uint64_t submitted, completed, retransmits, stale, out_of_order;
	uint64_t reads;			/* reads that completed without being ordered */
	/* A reply is bad if its MAC or format is invalid, or it contradicts the accepted result. */
	uint64_t replies, replies_bad;
	uint64_t view;			/* the view that f + 1 replicas report having reached */
	uint64_t rtt;			/* smoothed round-trip time in ns; 0: not measured yet */
	uint64_t abandoned;		/* sessions that were given up for an ignored request */
	uint64_t reverted;		/* of those, how many because the cluster has an older state */
};

struct pbft_transport_stats {
	bool gso, gro;			/* UDP offloads in use */
	uint64_t tx_calls, tx_packets, tx_datagrams;
	uint64_t rx_calls, rx_packets, rx_datagrams;
	/* Received datagrams that matched none of the transport's clients. */
	uint64_t strangers;
};

/*
 * Copy @size bytes of statistics to @stats; pass sizeof(*stats). Later releases may append fields
 * to the struct. Fields that this library does not know are zeroed. Return 0.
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
