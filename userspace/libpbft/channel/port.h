/* SPDX-License-Identifier: GPL-2.0 */
/* A UDP socket for the clients of one cluster, with its buffers and the replicas' addresses. */
#ifndef PBFT_LIBPBFT_CHANNEL_PORT_H
#define PBFT_LIBPBFT_CHANNEL_PORT_H

#include <sys/socket.h>
#include <unistd.h>

#include "core/base/wire.h"
#include "lib/config/cluster.h"
#include "lib/util/udp.h"

struct address {
	struct sockaddr_storage addr;
	socklen_t len;		/* 0: the name has not been resolved */
};

/* Detects that two processes use one transport after fork(). See ../fork.c. */
struct fork_guard {
	unsigned long uses, *shared_uses;
	/* The kernel clears this flag in a child. NULL if it cannot, and @pid must be compared. */
	bool *unforked;
	pid_t pid;		/* the last process that has used this copy of the transport */
	bool lost;		/* the socket and the sessions belong to another process */
};

struct port {
	const struct pbft_cluster *cluster;
	struct pbft_wire_id wire;
	int fd;
	bool ipv6;		/* the socket is AF_INET6 */
	bool shared;		/* it was opened for several clients */
	bool rx_drained;	/* the event loop's current iteration has emptied it */
	struct fork_guard guard;
	struct address *replicas;
	u64 renewed_at;		/* when the socket last gave up its port */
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
	/* Space for outgoing fragments of one MTU each. It is allocated on first use. */
	u8 *frag;
	u32 frags;
	/*
	 * Number of requests sent in fragments. A port that is not @shared enables GSO only
	 * after several of them.
	 */
	u64 fragmented;
	struct pbft_udp_rx rx;
};

/* ---- guard.c --------------------------------------------------------------------------- */

int pbft_fork_guard_init(struct fork_guard *g);
void pbft_fork_guard_free(struct fork_guard *g);
/* Note that this process uses the guard's copy. If @lose is set, it gives up the original. */
void pbft_fork_guard_adopt(struct fork_guard *g, bool lose);

/* Is this a child of fork() that has not called pbft_fork_guard_adopt() yet? */
static inline bool port_is_forked(const struct port *p)
{
	return p->guard.unforked ? !*p->guard.unforked : p->guard.pid != getpid();
}

/* May this process use the socket, and give up the clients' ids? */
static inline bool port_is_ours(const struct port *p)
{
	return !p->guard.lost && !port_is_forked(p);
}

/* Count a use of the socket. Return false if another process has used it since fork(). */
static inline bool fork_guard_use(struct fork_guard *g)
{
	if (!g->lost && __sync_bool_compare_and_swap(g->shared_uses, g->uses, g->uses + 1))
		g->uses++;
	else
		g->lost = true;
	return !g->lost;
}

/* ---- port.c: the functions that can fail return 0 or -errno ---------------------------- */

/* Call pbft_port_close() also after a failure. */
int pbft_port_open(struct port *p, const struct pbft_cluster *cluster, bool shared, bool offload);
void pbft_port_close(struct port *p);
/* Give a child of fork() its own socket, under the same descriptor. */
int pbft_port_reopen(struct port *p);
/* Switch to the cluster @next. On -ENOMEM nothing has changed. */
int pbft_port_follow(struct port *p, const struct pbft_cluster *next);
/* Release the UDP port. The next datagram gets another, unless @addr is given. */
int pbft_port_rebind(struct port *p, const struct sockaddr_storage *addr, socklen_t len);
/*
 * Update the replicas' addresses. The host names of the replicas in the bitmap @silent, which do
 * not answer, are looked up again sooner.
 */
void pbft_port_resolve(struct port *p, u64 silent);
/*
 * Send the collected datagrams. Those that a full socket does not accept in time are dropped,
 * and the retransmission timer sends them again.
 */
void pbft_port_flush(struct port *p);
/* Pass the datagrams that have arrived to @fn, but not so many that the timers starve. */
void pbft_port_receive(struct port *p, pbft_udp_fn fn, void *arg);
/* Sleep until a datagram arrives, but at most for @ns. */
void pbft_port_wait(const struct port *p, u64 ns);
u32 pbft_port_receive_buffer(const struct port *p);

#endif /* PBFT_LIBPBFT_CHANNEL_PORT_H */
