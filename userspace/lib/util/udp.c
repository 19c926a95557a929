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

/* Space for two control messages: the size of the segments, and the local address. */
#define CONTROL		(CMSG_SPACE(sizeof(int)) + CMSG_SPACE(sizeof(struct in6_pktinfo)))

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
	tx->control = calloc(capacity, CONTROL);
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

static bool same_source(const struct pbft_udp_packet *p, const union pbft_udp_addr *from)
{
	return p->from == from || (p->from && from && !memcmp(p->from, from, sizeof(*from)));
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

static void add(struct pbft_udp_tx *tx, const void *to, socklen_t to_len,
		const union pbft_udp_addr *from, const struct iovec part[2])
{
	u32 i = tx->count++, len = part[0].iov_len + part[1].iov_len;
	struct pbft_udp_packet *p = NULL;

	tx->datagram[i].part[0] = part[0];
	tx->datagram[i].part[1] = part[1];
	if (tx->hold)
		tx->hold--;
	else if (tx->gso && len)
		p = find_packet(tx, to, to_len, len);
	if (p && same_source(p, from)) {
		tx->datagram[p->last].next = i;
		p->last = i;
		p->count++;
		p->bytes += len;
		p->closed = len < p->size;
		return;
	}
	tx->packet[tx->packets++] = (struct pbft_udp_packet){
		.to = to, .to_len = to_len, .from = from, .size = len, .bytes = len,
		.count = 1, .first = i, .last = i,
	};
}

void pbft_udp_tx_add(struct pbft_udp_tx *tx, const void *to, socklen_t to_len,
		     const struct iovec part[2])
{
	add(tx, to, to_len, NULL, part);
}

static const union pbft_udp_addr *source_of(const struct pbft_udp_path *path)
{
	return path->local.sa.sa_family == AF_UNSPEC ? NULL : &path->local;
}

void pbft_udp_tx_add_path(struct pbft_udp_tx *tx, const struct pbft_udp_path *path,
			  const struct iovec part[2])
{
	add(tx, &path->remote, path->remote_len, source_of(path), part);
}

static void add_control(struct msghdr *h, int level, int type, const void *data, size_t len)
{
	struct cmsghdr *c = memset((u8 *)h->msg_control + h->msg_controllen, 0, CMSG_SPACE(len));

	c->cmsg_level = level;
	c->cmsg_type = type;
	c->cmsg_len = CMSG_LEN(len);
	memcpy(CMSG_DATA(c), data, len);
	h->msg_controllen += CMSG_SPACE(len);
}

/* Initialize @h with the addresses of @p. The source becomes the first message in @control. */
static void address_msghdr(struct msghdr *h, const struct pbft_udp_packet *p, void *control)
{
	*h = (struct msghdr){
		.msg_name = (void *)p->to, .msg_namelen = p->to_len, .msg_control = control,
	};
	if (!p->from)
		return;
	if (p->from->sa.sa_family == AF_INET) {
		const struct in_pktinfo info = { .ipi_spec_dst = p->from->in.sin_addr };

		add_control(h, IPPROTO_IP, IP_PKTINFO, &info, sizeof(info));
	} else {
		const struct in6_pktinfo info = {
			.ipi6_addr = p->from->in6.sin6_addr,
			.ipi6_ifindex = p->from->in6.sin6_scope_id,
		};

		add_control(h, IPPROTO_IPV6, IPV6_PKTINFO, &info, sizeof(info));
	}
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

		address_msghdr(h, p, (u8 *)tx->control + i * CONTROL);
		h->msg_iov = iov;
		for (k = 0, n = 0, at = p->first; k < p->count; k++) {
			n += put_parts(&tx->datagram[at], iov + n);
			at = tx->datagram[at].next;
		}
		h->msg_iovlen = n;
		iov += n;
		if (p->count > 1)
			add_control(h, SOL_UDP, UDP_SEGMENT, &(u16){ p->size }, sizeof(u16));
	}
}

/*
 * Remove the source address from a message that the kernel has refused, because the machine may
 * have lost that address. Return false if the message names none.
 */
static bool drop_source(struct msghdr *h)
{
	const struct cmsghdr *c = CMSG_FIRSTHDR(h);

	if (!c || c->cmsg_level == SOL_UDP)
		return false;
	h->msg_control = (u8 *)h->msg_control + CMSG_ALIGN(c->cmsg_len);
	h->msg_controllen -= CMSG_ALIGN(c->cmsg_len);
	return true;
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
		if ((errno == EINVAL || errno == ENETUNREACH || errno == ENODEV) &&
		    drop_source(&msg[done].msg_hdr))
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
	u8 control[CONTROL] __aligned(8);

	tx->stats.refused++;
	tx->hold = HOLD;
	for (i = 0; i < p->count; i++) {
		struct msghdr *h = &msg[i].msg_hdr;

		address_msghdr(h, p, control);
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

void pbft_udp_tx_direct(struct pbft_udp_tx *tx, const struct pbft_udp_path *path,
			const struct iovec part[2])
{
	const struct pbft_udp_packet p = {
		.to = &path->remote.sa, .to_len = path->remote_len, .from = source_of(path),
	};
	u8 control[CONTROL] __aligned(8);
	struct msghdr h;

	address_msghdr(&h, &p, control);
	h.msg_iov = (struct iovec *)part;
	h.msg_iovlen = 2;
	if (sendmsg(tx->fd, &h, 0) >= 0)
		return;
	if (!drop_source(&h) || sendmsg(tx->fd, &h, 0) < 0)
		tx->stats.errors++;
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
	rx->path = calloc(rx->capacity, sizeof(*rx->path));
	rx->control = calloc(rx->capacity, CONTROL);
	rx->data = malloc((size_t)rx->capacity * rx->size);
	rx->aligned = malloc(ALIGN(mtu, 8));
	if (!rx->msg || !rx->iov || !rx->path || !rx->control || !rx->data ||
	    !rx->aligned)
		return -ENOMEM;
	for (i = 0; i < rx->capacity; i++) {
		struct msghdr *h = &rx->msg[i].msg_hdr;

		rx->iov[i].iov_base = rx->data + (size_t)i * rx->size;
		rx->iov[i].iov_len = rx->size;
		h->msg_iov = &rx->iov[i];
		h->msg_iovlen = 1;
		h->msg_name = &rx->path[i].remote;
		h->msg_control = (u8 *)rx->control + i * CONTROL;
	}
	rx->used = rx->capacity;
	return 0;
}

void pbft_udp_rx_free(struct pbft_udp_rx *rx)
{
	free(rx->msg);
	free(rx->iov);
	free(rx->path);
	free(rx->control);
	free(rx->data);
	free(rx->aligned);
}

int pbft_udp_report_local(int fd)
{
	union pbft_udp_addr at = { 0 };
	socklen_t len = sizeof(at);
	const int on = 1;
	int rc = getsockname(fd, &at.sa, &len);

	if (at.sa.sa_family == AF_INET && at.in.sin_addr.s_addr == htonl(INADDR_ANY))
		rc = setsockopt(fd, IPPROTO_IP, IP_PKTINFO, &on, sizeof(on));
	else if (at.sa.sa_family == AF_INET6 && IN6_IS_ADDR_UNSPECIFIED(&at.in6.sin6_addr))
		rc = setsockopt(fd, IPPROTO_IPV6, IPV6_RECVPKTINFO, &on, sizeof(on));
	return rc ? -errno : 0;
}

/* Copy the control message @c to @out if it has this level, type and size. */
static bool take_control(const struct cmsghdr *c, int level, int type, void *out, size_t len)
{
	if (c->cmsg_level != level || c->cmsg_type != type || c->cmsg_len < CMSG_LEN(len))
		return false;
	memcpy(out, CMSG_DATA(c), len);
	return true;
}

/*
 * Set @local to the address that a packet reached, if the socket reports it. Return the size of
 * each datagram in a GRO packet, or 0 for a single datagram.
 */
static u32 parse_control(struct msghdr *h, union pbft_udp_addr *local)
{
	struct in6_pktinfo info6;
	struct in_pktinfo info;
	int size = 0;

	memset(local, 0, sizeof(*local));
	for (struct cmsghdr *c = CMSG_FIRSTHDR(h); c; c = CMSG_NXTHDR(h, c)) {
		if (take_control(c, IPPROTO_IP, IP_PKTINFO, &info, sizeof(info))) {
			local->in.sin_family = AF_INET;
			local->in.sin_addr = info.ipi_spec_dst;
		} else if (take_control(c, IPPROTO_IPV6, IPV6_PKTINFO, &info6, sizeof(info6))) {
			local->in6.sin6_family = AF_INET6;
			local->in6.sin6_addr = info6.ipi6_addr;
			if (IN6_IS_ADDR_LINKLOCAL(&info6.ipi6_addr))
				local->in6.sin6_scope_id = info6.ipi6_ifindex;
		} else {
			take_control(c, SOL_UDP, UDP_GRO, &size, sizeof(size));
		}
	}
	return size > 0 ? size : 0;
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
	struct pbft_udp_path *path = &rx->path[i];
	const u32 size = parse_control(h, &path->local);

	path->remote_len = h->msg_namelen;
	rx->stats.bytes += left;
	if (h->msg_flags & MSG_TRUNC) {
		fn(arg, NULL, left, path);
		return 1;
	}
	do {
		len = size ? min(size, left) : left;
		fn(arg, len <= rx->mtu ? align(rx, data, len) : NULL, len, path);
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

		h->msg_namelen = sizeof(rx->path->remote);
		h->msg_controllen = CONTROL;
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
