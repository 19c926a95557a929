// SPDX-License-Identifier: GPL-2.0
/* The only code that makes system calls on a client's socket. */
#include <errno.h>
#include <fcntl.h>
#include <netinet/udp.h>
#include <poll.h>
#include <stdlib.h>

#include "lib/config/resolve.h"
#include "lib/util/clock.h"
#include "lib/util/socket_buffers.h"
#include "port.h"

#define RX_ROUNDS	16	/* max. receive calls before the timers get a turn */
#define WAIT_MS		10	/* how long to wait for space in a full socket buffer */

/*
 * The socket's buffer size, and the most datagrams per receive call and per send call. A port
 * with one client uses the values SINGLE_*, and a port with several clients uses SHARED_*.
 */
#define SINGLE_BYTES	PBFT_SOCKET_BYTES
#define SINGLE_RX	16
#define SINGLE_TX	64
#define SHARED_BYTES	(8 * 1024 * 1024)
#define SHARED_RX	64
#define SHARED_TX	256

/* Convert an IPv4 address to its IPv4-mapped form, so that an IPv6 socket can send to it. */
static void map_to_ipv6(struct address *a)
{
	struct sockaddr_in in;
	struct sockaddr_in6 in6 = { .sin6_family = AF_INET6 };

	memcpy(&in, &a->addr, sizeof(in));
	in6.sin6_port = in.sin_port;
	in6.sin6_addr.s6_addr[10] = 0xff;
	in6.sin6_addr.s6_addr[11] = 0xff;
	memcpy(in6.sin6_addr.s6_addr + 12, &in.sin_addr, 4);
	memcpy(&a->addr, &in6, sizeof(in6));
	a->len = sizeof(in6);
}

void pbft_port_resolve(struct port *p, u64 silent)
{
	for (u32 i = 0; i < p->wire.n; i++) {
		const struct pbft_node *node = &p->cluster->replicas[i];
		const u64 max_age = silent >> i & 1 ? PBFT_RESOLVE_SILENT : PBFT_RESOLVE_NORMAL;
		struct address *a = &p->replicas[i];

		a->len = pbft_node_address(node, max_age, &a->addr) ? node->endpoint_len : 0;
		if (p->ipv6 && a->addr.ss_family == AF_INET)
			map_to_ipv6(a);
	}
}

static int open_socket(struct port *p)
{
	int family = AF_INET, off = 0;
	u32 i;

	for (i = 0; i < p->wire.n; i++) {
		if (p->cluster->replicas[i].endpoint.ss_family == AF_INET6)
			family = AF_INET6;
		else if (p->cluster->replicas[i].endpoint.ss_family != AF_INET)
			return -EDESTADDRREQ;
	}
	p->ipv6 = family == AF_INET6;
	pbft_cluster_resolve(p->cluster);
	pbft_port_resolve(p, 0);
	p->fd = socket(family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (p->fd < 0)
		return -errno;
	pbft_socket_buffers_set(p->fd, p->shared ? SHARED_BYTES : SINGLE_BYTES);
	if (p->ipv6 && setsockopt(p->fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off)))
		return -errno;
	return 0;
}

static int replace_socket(struct port *p)
{
	const int fd = p->fd, on = 1;
	int ret;

	p->fd = -1;
	ret = open_socket(p);
	if (!ret && p->rx.gro)
		setsockopt(p->fd, SOL_UDP, UDP_GRO, &on, sizeof(on));
	if (!ret && dup3(p->fd, fd, O_CLOEXEC) < 0)
		ret = -errno;
	if (p->fd >= 0)
		close(p->fd);
	p->fd = fd;
	return ret;
}

static int open_buffers(struct port *p, bool offload)
{
	u32 room = p->shared ? SHARED_TX : SINGLE_TX;
	int ret = pbft_udp_tx_init(&p->tx, p->fd, room, WAIT_MS, offload && p->shared);

	if (!ret)
		ret = pbft_udp_rx_init(&p->rx, p->fd,
				       p->shared ? SHARED_RX : SINGLE_RX,
				       p->cluster->mtu, offload);
	p->mac = malloc(room * sizeof(*p->mac));
	return p->mac ? ret : -ENOMEM;
}

int pbft_port_open(struct port *p, const struct pbft_cluster *cluster, bool shared, bool offload)
{
	*p = (struct port){
		.cluster = cluster, .shared = shared, .batch = 1, .fd = -1,
		.wire = { cluster->cfg.cluster, cluster->cfg.epoch, cluster->n_replicas },
		.replicas = calloc(cluster->n_admins ? PBFT_N_MAX : cluster->n_replicas,
				   sizeof(*p->replicas)),
	};
	if (!p->replicas)
		return -ENOMEM;
	return pbft_fork_guard_init(&p->guard) ?: open_socket(p) ?: open_buffers(p, offload);
}

void pbft_port_close(struct port *p)
{
	if (p->fd >= 0)
		close(p->fd);
	pbft_fork_guard_free(&p->guard);
	pbft_udp_tx_free(&p->tx);
	pbft_udp_rx_free(&p->rx);
	free(p->replicas);
	free(p->mac);
	free(p->encrypted);
	free(p->frag);
}

void pbft_port_flush(struct port *p)
{
	if (!port_is_ours(p)) {
		p->tx.count = 0;
		p->tx.packets = 0;
	}
	pbft_udp_tx_send(&p->tx);
	p->frags = 0;
	p->encrypted_len = 0;
	p->batch++;
}

int pbft_port_reopen(struct port *p)
{
	struct fork_guard guard = {};
	const int err = pbft_fork_guard_init(&guard) ?: replace_socket(p);

	if (!err) {
		/* This discards the parent's queued datagrams, because the old guard is lost. */
		pbft_port_flush(p);
		swap(p->guard, guard);
	}
	pbft_fork_guard_free(&guard);
	return err;
}

/*
 * The socket is kept, because programs poll its descriptor. It can reach the new members, because
 * a membership change never changes the cluster's address family.
 */
int pbft_port_follow(struct port *p, const struct pbft_cluster *next)
{
	struct pbft_udp_rx rx = { 0 };

	if (pbft_udp_rx_init(&rx, p->fd, p->shared ? SHARED_RX : SINGLE_RX, next->mtu, p->rx.gro)) {
		pbft_udp_rx_free(&rx);
		return -ENOMEM;
	}
	rx.stats = p->rx.stats;
	pbft_udp_rx_free(&p->rx);
	p->rx = rx;
	free(p->frag);
	free(p->encrypted);
	p->encrypted = NULL;
	p->other_encrypt = 0;
	p->frag = NULL;
	p->cluster = next;
	p->wire.epoch = next->cfg.epoch;
	p->wire.n = next->n_replicas;
	pbft_port_resolve(p, 0);
	return 0;
}

/* connect() releases the port, but keeps the socket, which programs have given to epoll. */
int pbft_port_rebind(struct port *p, const struct sockaddr_storage *addr, socklen_t len)
{
	const struct sockaddr nowhere = { .sa_family = AF_UNSPEC };

	pbft_port_flush(p);
	return connect(p->fd, &nowhere, sizeof(nowhere)) ||
	       (addr && bind(p->fd, (const void *)addr, len)) ? -errno : 0;
}

void pbft_port_receive(struct port *p, pbft_udp_fn fn, void *arg)
{
	bool more = true;

	/* A callback may call fork(), and return in the child too. */
	for (u32 round = 0; round < RX_ROUNDS && more && port_is_ours(p); round++)
		pbft_udp_rx(&p->rx, fn, arg, &more);
	p->rx_drained = !more;
}

void pbft_port_wait(const struct port *p, u64 ns)
{
	const struct timespec ts = { ns / NSEC_PER_SEC, ns % NSEC_PER_SEC };

	ppoll(&(struct pollfd){ .fd = p->fd, .events = POLLIN }, 1, &ts, NULL);
}

u32 pbft_port_receive_buffer(const struct port *p)
{
	return pbft_socket_buffer(p->fd, SO_RCVBUF);
}
