/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Batched datagram I/O over one UDP socket, for both clients and replicas.
 *
 * One sendmmsg() or recvmmsg() handles many datagrams. GSO and GRO (UDP_SEGMENT, UDP_GRO) are used
 * too if the kernel supports them. Several datagrams of equal length and destination then pass
 * through the network stack as one unit, which this code calls a packet. On the wire, and for the
 * caller, they remain separate datagrams.
 */
#ifndef PBFT_LIB_UTIL_UDP_H
#define PBFT_LIB_UTIL_UDP_H

#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include "core/base/types.h"

struct pbft_udp_stats {
	u64 calls;		/* number of send or receive system calls */
	/* Packets passed to or from the kernel; each has one or more datagrams. */
	u64 packets;
	u64 datagrams, bytes;
	u64 errors;		/* datagrams the socket did not take */
	u64 refused;		/* GSO packets that had to be sent as single datagrams */
};

union pbft_udp_addr {
	struct sockaddr sa;
	struct sockaddr_in in;
	struct sockaddr_in6 in6;
};

/* The two ends of a datagram. */
struct pbft_udp_path {
	union pbft_udp_addr remote;
	socklen_t remote_len;
	/* Our address, without a port. If its family is AF_UNSPEC, the route chooses the source. */
	union pbft_udp_addr local;
};

/* ---- sending --------------------------------------------------------- */

struct pbft_udp_datagram {
	struct iovec part[2];
	u32 next;		/* index of the next datagram in the same packet */
};

/* One or more datagrams to one address. All have @size bytes, but the last may be shorter. */
struct pbft_udp_packet {
	const struct sockaddr *to;
	socklen_t to_len;
	const union pbft_udp_addr *from;	/* the source address; NULL: the route's */
	u32 size, bytes, count;
	u32 first, last;
	/* The packet's last datagram is shorter than @size, so GSO allows no further one. */
	bool closed;
};

struct pbft_udp_tx {
	int fd;
	int wait_ms;		/* how long to wait if the socket is full */
	bool gso;		/* the kernel supports segmentation */
	/*
	 * The number of datagrams still to be sent without GSO, because the kernel has refused a
	 * GSO packet.
	 */
	u32 hold;
	u32 capacity;		/* max. datagrams that can be queued for sending together */
	u32 count, packets;	/* datagrams and packets in the current batch */
	struct pbft_udp_datagram *datagram;
	struct pbft_udp_packet *packet;
	struct mmsghdr *msg;
	struct iovec *iov;
	void *control;
	struct pbft_udp_stats stats;
};

/**
 * pbft_udp_tx_init() - prepare to send on @fd
 * @tx: the sender to initialize
 * @fd: a UDP socket
 * @capacity: most datagrams in one batch
 * @wait_ms: how long to wait if the socket is full; 0: drop what does not fit
 * @offload: use GSO if the kernel supports it
 *
 * Return 0 or -ENOMEM. Call pbft_udp_tx_free() in either case.
 */
int pbft_udp_tx_init(struct pbft_udp_tx *tx, int fd, u32 capacity, int wait_ms,
		     bool offload);
void pbft_udp_tx_free(struct pbft_udp_tx *tx);
/* Use GSO from now on, if the kernel supports it. */
void pbft_udp_tx_enable_gso(struct pbft_udp_tx *tx);

static inline u32 pbft_udp_tx_left(const struct pbft_udp_tx *tx)
{
	return tx->capacity - tx->count;
}

/*
 * Queue a datagram of one or two parts. The batch must not be full. The address and the parts must
 * stay valid until pbft_udp_tx_send(). Datagrams to one address keep their order.
 */
void pbft_udp_tx_add(struct pbft_udp_tx *tx, const void *to, socklen_t to_len,
		     const struct iovec part[2]);
/* Like pbft_udp_tx_add(), but send from path->local, unless this machine has lost that address. */
void pbft_udp_tx_add_path(struct pbft_udp_tx *tx, const struct pbft_udp_path *path,
			  const struct iovec part[2]);
/* Send one datagram in the same way, but at once, and apart from the queued ones. */
void pbft_udp_tx_direct(struct pbft_udp_tx *tx, const struct pbft_udp_path *path,
			const struct iovec part[2]);
/* Send everything that is queued. Failures are counted and treated as network loss. */
void pbft_udp_tx_send(struct pbft_udp_tx *tx);

/* ---- receiving ------------------------------------------------------- */

struct pbft_udp_rx {
	int fd;
	bool gro;		/* UDP_GRO is on, so a packet may hold several datagrams */
	u32 capacity;		/* max. packets that one system call receives */
	u32 used;		/* packets received by the last call */
	u32 mtu, size;
	struct mmsghdr *msg;
	struct iovec *iov;
	struct pbft_udp_path *path;
	void *control;
	u8 *data;		/* @capacity buffers of @size bytes each */
	u8 *aligned;		/* bounce buffer for a datagram that is not 8-byte aligned */
	struct pbft_udp_stats stats;
};

/**
 * pbft_udp_rx_init() - prepare to receive on @fd
 * @rx: the receiver to initialize
 * @fd: a UDP socket
 * @capacity: most packets per call
 * @mtu: bytes of the longest acceptable datagram
 * @offload: use GRO if possible; each buffer then has 64 KiB, mostly untouched
 *
 * Return 0 or -ENOMEM. Call pbft_udp_rx_free() in either case.
 */
int pbft_udp_rx_init(struct pbft_udp_rx *rx, int fd, u32 capacity, u32 mtu,
		     bool offload);
void pbft_udp_rx_free(struct pbft_udp_rx *rx);
/*
 * If @fd is bound to all addresses, have each datagram's path include the address that it reached,
 * so that an answer can leave from there (RFC 1122, section 4.1.3.5). Return 0 or -errno.
 */
int pbft_udp_report_local(int fd);

/*
 * Called for each received datagram. @data is 8-byte aligned, and is valid and writable during the
 * call. It is NULL if the datagram was longer than the MTU.
 */
typedef void (*pbft_udp_fn)(void *arg, void *data, u32 len, const struct pbft_udp_path *path);

/*
 * Receive with one system call, and pass each datagram to @fn. Return their number, or -errno.
 * *@more is set if more may be pending.
 */
int pbft_udp_rx(struct pbft_udp_rx *rx, pbft_udp_fn fn, void *arg, bool *more);

#endif /* PBFT_LIB_UTIL_UDP_H */
