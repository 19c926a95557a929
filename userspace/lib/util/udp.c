// SPDX-License-Identifier: GPL-2.0
/*
 * Batched datagram I/O; see udp.h.
 *
 * Support for GSO and GRO is probed on the socket, but sending may fail even so. If the route's
 * device cannot compute checksums, or a datagram exceeds its MTU, the kernel refuses a GSO packet
 * although it would send the single datagrams. Such a packet is resent as single datagrams, and GSO
 * is turned off for a while.
 */
#include <errno.h>
#include <netinet/udp.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

#include "udp.h"

#ifndef UDP_SEGMENT
#define UDP_SEGMENT	103
#endif
#ifndef UDP_GRO
#define UDP_GRO		104
#endif

#define SEGMENTS_MAX	64	/* datagrams per packet: the kernel's UDP_MAX_SEGMENTS */
#define PACKET_MAX	65000	/* bytes per packet, so that it stays below 64 KiB with headers */
#define LOOK_BACK	8	/* how many recent packets are searched for one to append to */
/* After the kernel has refused a GSO packet, send this many datagrams without GSO. */
#define HOLD		65536

#define RX_GRO		16	/* GRO packets per recvmmsg() */
#define GRO_SIZE	65536	/* the largest GRO packet, in bytes */

#define TX_CONTROL	CMSG_SPACE(sizeof(u16))
#define RX_CONTROL	CMSG_SPACE(sizeof(int))

/* ---- sending --------------------------------------------------------- */

void pbft_udp_tx_enable_gso(struct pbft_udp_tx *tx)
{
	const int none = 0;

	tx->gso = !setsockopt(tx->fd, SOL_UDP, UDP_SEGMENT, &none, sizeof(none));
}

int pbft_udp_tx_init(struct pbft_udp_tx *tx, int fd, u32 capacity, int wait_ms,
		     bool offload)
{
	memset(tx, 0, sizeof(*tx));
	tx->fd = fd;
	tx->capacity = capacity;
	tx->wait_ms = wait_ms;
	if (offload)
		pbft_udp_tx_enable_gso(tx);
	tx->datagram = calloc(capacity, sizeof(*tx->datagram));
	tx->packet = calloc(capacity, sizeof(*tx->packet));
	tx->msg = calloc(capacity, sizeof(*tx->msg));
	tx->iov = calloc(capacity, 2 * sizeof(*tx->iov));
	tx->control = calloc(capacity, TX_CONTROL);
	return tx->datagram && tx->packet && tx->msg && tx->iov && tx->control ?
	       0 : -ENOMEM;
}

void pbft_udp_tx_free(struct pbft_udp_tx *tx)
{
	free(tx->datagram);
	free(tx->packet);
	free(tx->msg);
	free(tx->iov);
	free(tx->control);
}

static bool same_address(const struct pbft_udp_packet *p, const void *to,
			 socklen_t to_len)
{
	return p->to_len == to_len && (p->to == to || !memcmp(p->to, to, to_len));
}

/*
 * Return the packet that a datagram of @len bytes may join, or NULL. Only the last packet to that
 * address is eligible, so that datagrams keep their order.
 */
static struct pbft_udp_packet *find_packet(struct pbft_udp_tx *tx, const void *to,
					   socklen_t to_len, u32 len)
{
	u32 i, oldest = tx->packets > LOOK_BACK ? tx->packets - LOOK_BACK : 0;

	for (i = tx->packets; i > oldest; i--) {
		struct pbft_udp_packet *p = &tx->packet[i - 1];

		if (!same_address(p, to, to_len))
			continue;
		if (p->closed || len > p->size || p->count == SEGMENTS_MAX ||
		    p->bytes + len > PACKET_MAX)
			return NULL;
		return p;
	}
	return NULL;
}

void pbft_udp_tx_add(struct pbft_udp_tx *tx, const void *to, socklen_t to_len,
		     const struct iovec part[2])
{
	u32 i = tx->count++, len = part[0].iov_len + part[1].iov_len;
	struct pbft_udp_packet *p = NULL;

	tx->datagram[i].part[0] = part[0];
	tx->datagram[i].part[1] = part[1];
	if (tx->hold)
		tx->hold--;
	else if (tx->gso && len)
		p = find_packet(tx, to, to_len, len);
	if (p) {
		tx->datagram[p->last].next = i;
		p->last = i;
		p->count++;
		p->bytes += len;
		p->closed = len < p->size;
		return;
	}
	tx->packet[tx->packets++] = (struct pbft_udp_packet){
		.to = to, .to_len = to_len, .size = len, .bytes = len,
		.count = 1, .first = i, .last = i,
	};
}

static void set_segment(struct msghdr *h, void *control, u16 size)
{
	struct cmsghdr *c = control;

	h->msg_control = control;
	h->msg_controllen = TX_CONTROL;
	c->cmsg_level = SOL_UDP;
	c->cmsg_type = UDP_SEGMENT;
	c->cmsg_len = CMSG_LEN(sizeof(size));
	memcpy(CMSG_DATA(c), &size, sizeof(size));
}

/* Store the parts of a datagram at @iov, and return their number. */
static u32 put_parts(const struct pbft_udp_datagram *d, struct iovec *iov)
{
	iov[0] = d->part[0];
	iov[1] = d->part[1];
	return d->part[1].iov_len ? 2 : 1;
}

static void build_msghdrs(struct pbft_udp_tx *tx)
{
	struct iovec *iov = tx->iov;
	u32 i, k, n, at;

	for (i = 0; i < tx->packets; i++) {
		const struct pbft_udp_packet *p = &tx->packet[i];
		struct msghdr *h = &tx->msg[i].msg_hdr;

		memset(h, 0, sizeof(*h));
		h->msg_name = (void *)p->to;
		h->msg_namelen = p->to_len;
		h->msg_iov = iov;
		for (k = 0, n = 0, at = p->first; k < p->count; k++) {
			n += put_parts(&tx->datagram[at], iov + n);
			at = tx->datagram[at].next;
		}
		h->msg_iovlen = n;
		iov += n;
		if (p->count > 1)
			set_segment(h, (u8 *)tx->control + i * TX_CONTROL, p->size);
	}
}

/*
 * Send @count messages, and return how many were sent. If not all were, errno has the error of the
 * first unsent one.
 */
static u32 push(struct pbft_udp_tx *tx, struct mmsghdr *msg, u32 count)
{
	struct pollfd pfd = { .fd = tx->fd, .events = POLLOUT };
	u32 done = 0;
	int n;

	while (done < count) {
		n = sendmmsg(tx->fd, msg + done, count - done,
			     MSG_DONTWAIT | MSG_NOSIGNAL);
		tx->stats.calls++;
		if (n > 0) {
			done += n;
			continue;
		}
		if (errno == EINTR)
			continue;
		if (errno != EAGAIN || !tx->wait_ms)
			break;
		if (poll(&pfd, 1, tx->wait_ms) <= 0) {
			errno = EAGAIN;
			break;
		}
	}
	return done;
}

/* Send one by one the datagrams of a packet that the kernel refused to segment. */
static void send_without_gso(struct pbft_udp_tx *tx, const struct pbft_udp_packet *p)
{
	struct mmsghdr msg[SEGMENTS_MAX] = { { .msg_len = 0 } };
	struct iovec iov[2 * SEGMENTS_MAX];
	u32 i, done = 0, at = p->first;

	tx->stats.refused++;
	tx->hold = HOLD;
	for (i = 0; i < p->count; i++) {
		struct msghdr *h = &msg[i].msg_hdr;

		h->msg_name = (void *)p->to;
		h->msg_namelen = p->to_len;
		h->msg_iov = iov + 2 * i;
		h->msg_iovlen = put_parts(&tx->datagram[at], h->msg_iov);
		at = tx->datagram[at].next;
	}
	while (done < p->count) {
		i = push(tx, msg + done, p->count - done);
		tx->stats.datagrams += i;
		tx->stats.packets += i;
		for (; i; i--)
			tx->stats.bytes += msg[done++].msg_len;
		if (done < p->count) {
			tx->stats.errors++;
			done++;
		}
	}
}

static bool is_gso_error(int err)
{
	return err == EINVAL || err == EIO || err == EMSGSIZE || err == EOPNOTSUPP;
}

void pbft_udp_tx_send(struct pbft_udp_tx *tx)
{
	u32 done = 0, sent;
	int err;

	if (!tx->count)
		return;
	build_msghdrs(tx);
	while (done < tx->packets) {
		sent = push(tx, tx->msg + done, tx->packets - done);
		for (; sent; sent--, done++) {
			tx->stats.packets++;
			tx->stats.datagrams += tx->packet[done].count;
			tx->stats.bytes += tx->packet[done].bytes;
		}
		if (done == tx->packets)
			break;
		/* Only the first unsent packet has failed, so still try the others. */
		err = errno;
		if (tx->packet[done].count > 1 && is_gso_error(err))
			send_without_gso(tx, &tx->packet[done]);
		else
			tx->stats.errors += tx->packet[done].count;
		done++;
		if (err == EAGAIN && tx->wait_ms)
			break;	/* the socket has stayed full for wait_ms, so drop the rest */
	}
	for (; done < tx->packets; done++)
		tx->stats.errors += tx->packet[done].count;
	tx->count = 0;
	tx->packets = 0;
}

/* ---- receiving ------------------------------------------------------- */

int pbft_udp_rx_init(struct pbft_udp_rx *rx, int fd, u32 capacity, u32 mtu,
		     bool offload)
{
	int on = 1;
	u32 i;

	memset(rx, 0, sizeof(*rx));
	rx->fd = fd;
	rx->mtu = mtu;
	rx->gro = offload && !setsockopt(fd, SOL_UDP, UDP_GRO, &on, sizeof(on));
	rx->capacity = rx->gro ? min(capacity, (u32)RX_GRO) : capacity;
	rx->size = rx->gro ? GRO_SIZE : ALIGN(mtu, 8);
	rx->msg = calloc(rx->capacity, sizeof(*rx->msg));
	rx->iov = calloc(rx->capacity, sizeof(*rx->iov));
	rx->from = calloc(rx->capacity, sizeof(*rx->from));
	rx->control = calloc(rx->capacity, RX_CONTROL);
	rx->data = malloc((size_t)rx->capacity * rx->size);
	rx->aligned = malloc(ALIGN(mtu, 8));
	if (!rx->msg || !rx->iov || !rx->from || !rx->control || !rx->data ||
	    !rx->aligned)
		return -ENOMEM;
	for (i = 0; i < rx->capacity; i++) {
		struct msghdr *h = &rx->msg[i].msg_hdr;

		rx->iov[i].iov_base = rx->data + (size_t)i * rx->size;
		rx->iov[i].iov_len = rx->size;
		h->msg_iov = &rx->iov[i];
		h->msg_iovlen = 1;
		h->msg_name = &rx->from[i];
		if (rx->gro)
			h->msg_control = (u8 *)rx->control + i * RX_CONTROL;
	}
	rx->used = rx->capacity;
	return 0;
}

void pbft_udp_rx_free(struct pbft_udp_rx *rx)
{
	free(rx->msg);
	free(rx->iov);
	free(rx->from);
	free(rx->control);
	free(rx->data);
	free(rx->aligned);
}

/* Return the size of each datagram in a GRO packet, or 0 for a single datagram. */
static u32 segment_size(struct msghdr *h)
{
	struct cmsghdr *c;
	int size;

	for (c = CMSG_FIRSTHDR(h); c; c = CMSG_NXTHDR(h, c)) {
		if (c->cmsg_level != SOL_UDP || c->cmsg_type != UDP_GRO ||
		    c->cmsg_len < CMSG_LEN(sizeof(size)))
			continue;
		memcpy(&size, CMSG_DATA(c), sizeof(size));
		return size > 0 ? size : 0;
	}
	return 0;
}

static void *align(struct pbft_udp_rx *rx, u8 *data, u32 len)
{
	if (!((uintptr_t)data % 8))
		return data;
	return memcpy(rx->aligned, data, len);
}

/* Pass each datagram of packet @i to @fn, and return their number. */
static u32 take_packet(struct pbft_udp_rx *rx, u32 i, pbft_udp_fn fn, void *arg)
{
	struct msghdr *h = &rx->msg[i].msg_hdr;
	u8 *data = rx->iov[i].iov_base;
	u32 left = rx->msg[i].msg_len, count = 0, len;
	u32 size = rx->gro ? segment_size(h) : 0;

	rx->stats.bytes += left;
	if (h->msg_flags & MSG_TRUNC) {
		fn(arg, NULL, left, &rx->from[i], h->msg_namelen);
		return 1;
	}
	do {
		len = size ? min(size, left) : left;
		fn(arg, len <= rx->mtu ? align(rx, data, len) : NULL, len,
		   &rx->from[i], h->msg_namelen);
		data += len;
		left -= len;
		count++;
	} while (left);
	return count;
}

int pbft_udp_rx(struct pbft_udp_rx *rx, pbft_udp_fn fn, void *arg, bool *more)
{
	int total = 0, n, i;

	for (; rx->used; rx->used--) {
		struct msghdr *h = &rx->msg[rx->used - 1].msg_hdr;

		h->msg_namelen = sizeof(rx->from[0]);
		h->msg_controllen = rx->gro ? RX_CONTROL : 0;
	}
	n = recvmmsg(rx->fd, rx->msg, rx->capacity, MSG_DONTWAIT, NULL);
	rx->stats.calls++;
	*more = n == (int)rx->capacity;
	if (n < 0)
		return errno == EAGAIN || errno == EINTR || errno == ENOMEM ||
		       errno == ENOBUFS ? 0 : -errno;
	rx->used = n;
	for (i = 0; i < n; i++)
		total += take_packet(rx, i, fn, arg);
	rx->stats.packets += n;
	rx->stats.datagrams += total;
	return total;
}
