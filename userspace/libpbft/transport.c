// SPDX-License-Identifier: GPL-2.0
/*
 * The socket that one or many clients share, and its event loop.
 *
 * A reply names its client and a HELLO-ACK names its session. The transport uses that only to
 * dispatch the message, which the client then verifies. A fragment names no client. The first
 * fragment of a message contains the reply's header, and once it is verified, the other
 * fragments of that message go to the same client.
 *
 * An iteration of the loop visits only the clients with pending work. It scans the others when
 * the earliest of their deadlines may have passed.
 */
#include <errno.h>
#include <fcntl.h>
#include <netinet/udp.h>
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

#include "client_priv.h"
#include "lib/util/socket_buffers.h"

#define RX_ROUNDS	16	/* max. receive calls before the timers get a turn */
#define WAIT_MS		10	/* how long to wait for space in a full socket buffer */

/*
 * The socket's buffer size, and the most datagrams per receive call and per send call. A transport
 * with one client uses the values SINGLE_*, and a transport with several clients uses SHARED_*.
 */
#define SINGLE_BYTES	PBFT_SOCKET_BYTES
#define SINGLE_RX	16
#define SINGLE_TX	64
#define SHARED_BYTES	(8 * 1024 * 1024)
#define SHARED_RX	64
#define SHARED_TX	256

/* Entries per replica in the table that maps a fragmented reply to its client. */
#define OWNERS		256

/* ---- opening and closing --------------------------------------------- */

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

void pbft_transport_resolve(struct pbft_transport *t, u64 silent)
{
	for (u32 i = 0; i < t->wire.n; i++) {
		const struct pbft_node *node = &t->cluster->replicas[i];
		const u64 max_age = silent >> i & 1 ? PBFT_RESOLVE_SILENT : PBFT_RESOLVE_NORMAL;
		struct address *a = &t->replicas[i];

		a->len = pbft_node_address(node, max_age, &a->addr) ? node->endpoint_len : 0;
		if (t->ipv6 && a->addr.ss_family == AF_INET)
			map_to_ipv6(a);
	}
}

static int open_socket(struct pbft_transport *t)
{
	int family = AF_INET, off = 0;
	u32 i;

	for (i = 0; i < t->wire.n; i++) {
		if (t->cluster->replicas[i].endpoint.ss_family == AF_INET6)
			family = AF_INET6;
		else if (t->cluster->replicas[i].endpoint.ss_family != AF_INET)
			return -EDESTADDRREQ;
	}
	t->ipv6 = family == AF_INET6;
	pbft_cluster_resolve(t->cluster);
	pbft_transport_resolve(t, 0);
	t->fd = socket(family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (t->fd < 0)
		return -errno;
	pbft_socket_buffers_set(t->fd, t->shared ? SHARED_BYTES : SINGLE_BYTES);
	if (t->ipv6 && setsockopt(t->fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off)))
		return -errno;
	return 0;
}

int pbft_transport_new_socket(struct pbft_transport *t)
{
	const int fd = t->fd, on = 1;
	int ret;

	t->fd = -1;
	ret = open_socket(t);
	if (!ret && t->rx.gro)
		setsockopt(t->fd, SOL_UDP, UDP_GRO, &on, sizeof(on));
	if (!ret && dup3(t->fd, fd, O_CLOEXEC) < 0)
		ret = -errno;
	if (t->fd >= 0)
		close(t->fd);
	t->fd = fd;
	return ret;
}

static int open_buffers(struct pbft_transport *t, bool offload)
{
	u32 room = t->shared ? SHARED_TX : SINGLE_TX;
	int ret = pbft_udp_tx_init(&t->tx, t->fd, room, WAIT_MS, offload && t->shared);

	if (!ret)
		ret = pbft_udp_rx_init(&t->rx, t->fd,
				       t->shared ? SHARED_RX : SINGLE_RX,
				       t->cluster->mtu, offload);
	t->mac = malloc(room * sizeof(*t->mac));
	return t->mac ? ret : -ENOMEM;
}

static int open_tables(struct pbft_transport *t)
{
	u32 size = 1;

	while (t->shared && size < t->cluster->n_clients)
		size *= 2;
	t->hash_mask = size - 1;
	t->by_id = calloc(size, sizeof(struct pbft_client *));
	t->by_hello = calloc(size, sizeof(struct pbft_client *));
	t->replicas = calloc(t->cluster->n_admins ? PBFT_N_MAX : t->wire.n, sizeof(*t->replicas));
	if (t->cluster->n_admins) {
		t->follow = calloc(1, sizeof(*t->follow));
		if (!t->follow)
			return -ENOMEM;
	}
	return t->by_id && t->by_hello && t->replicas ? 0 : -ENOMEM;
}

static void free_transport(struct pbft_transport *t)
{
	if (t->fd >= 0)
		close(t->fd);
	if (t->locks >= 0)
		close(t->locks);
	if (t->follow) {
		pbft_cert_fetch_end(&t->follow->ask);
		pbft_cluster_close(t->follow->cluster);
	}
	free(t->follow);
	pbft_fork_guard_free(&t->guard);
	pbft_udp_tx_free(&t->tx);
	pbft_udp_rx_free(&t->rx);
	free(t->by_id);
	free(t->by_hello);
	free(t->replicas);
	free(t->owners);
	free(t->health_query);
	free(t->mac);
	free(t->encrypted);
	free(t->frag);
	free(t);
}

/* Fail early, because a missing algorithm would later look like a loss of datagrams. */
static int require_algorithms(const struct pbft_cluster *cluster)
{
	return pbft_crypto_require((cluster->encrypt ? PBFT_NEED_AES_GCM : 0) |
				   (cluster->n_admins ? PBFT_NEED_ED25519 : 0));
}

int pbft_transport_create(struct pbft_transport **transport,
			  const struct pbft_cluster *cluster, u32 flags)
{
	struct pbft_transport *t = calloc(1, sizeof(*t));
	int ret;

	if (!t)
		return -ENOMEM;
	INIT_LIST_HEAD(&t->clients);
	INIT_LIST_HEAD(&t->active);
	INIT_LIST_HEAD(&t->closed);
	t->cluster = cluster;
	t->wire.cluster = cluster->cfg.cluster;
	t->wire.epoch = cluster->cfg.epoch;
	t->wire.n = cluster->n_replicas;
	t->shared = !(flags & PBFT_TRANSPORT_SINGLE);
	t->check_at = U64_MAX;
	t->batch = 1;
	t->locks = -1;
	t->fd = -1;
	ret = pbft_fork_guard_init(&t->guard) ?: require_algorithms(cluster) ?: open_tables(t);
	if (!ret)
		ret = open_socket(t);
	if (!ret)
		ret = open_buffers(t, !(flags & PBFT_TRANSPORT_PLAIN));
	if (ret) {
		free_transport(t);
		return ret;
	}
	*transport = t;
	return 0;
}

/*
 * Switch the transport to the cluster @next. The socket is kept, because programs poll its
 * descriptor. It can reach the new members, because a membership change never changes the cluster's
 * address family.
 */
int pbft_transport_set_cluster(struct pbft_transport *t, const struct pbft_cluster *next)
{
	struct pbft_udp_rx rx = { 0 };

	if (pbft_udp_rx_init(&rx, t->fd, t->shared ? SHARED_RX : SINGLE_RX, next->mtu, t->rx.gro)) {
		pbft_udp_rx_free(&rx);
		return -ENOMEM;
	}
	rx.stats = t->rx.stats;
	pbft_udp_rx_free(&t->rx);
	t->rx = rx;
	free(t->owners);
	free(t->frag);
	free(t->health_query);
	free(t->encrypted);
	t->encrypted = NULL;
	t->other_encrypt = 0;
	t->health_query = NULL;
	t->owners = NULL;
	t->frag = NULL;
	t->cluster = next;
	t->wire.epoch = next->cfg.epoch;
	t->wire.n = next->n_replicas;
	pbft_transport_resolve(t, 0);
	return 0;
}

int pbft_transport_open(struct pbft_transport **transport,
			const struct pbft_cluster *cluster, u32 flags)
{
	if (!transport || !cluster || (flags & ~PBFT_TRANSPORT_PLAIN))
		return -EINVAL;
	return pbft_transport_create(transport, cluster, flags);
}

void pbft_transport_close(struct pbft_transport *t)
{
	if (!t)
		return;
	t->closing = true;
	if (!t->count)
		free_transport(t);
}

/* ---- the table of clients --------------------------------------------- */

static u32 hash(const struct pbft_transport *t, u64 key)
{
	return key * 0x9e3779b97f4a7c15ull >> 32 & t->hash_mask;
}

static struct pbft_client *client_by_id(const struct pbft_transport *t, u32 id)
{
	struct pbft_client *c = t->by_id[hash(t, id)];

	while (c && (c->id != id || c->closing))
		c = c->next_id;
	return c;
}

static struct pbft_client *client_by_sender(const struct pbft_transport *t, u32 sender)
{
	return client_by_id(t, sender) ?: client_by_id(t, pbft_subclient_owner(sender));
}

static struct pbft_client *client_by_hello(const struct pbft_transport *t,
					   u64 hello_session)
{
	struct pbft_client *c = t->by_hello[hash(t, hello_session)];

	while (c && c->hello_session != hello_session)
		c = c->next_by_hello;
	return c;
}

static void unlink_hello(struct pbft_client *c)
{
	struct pbft_client **at = &c->transport->by_hello[hash(c->transport, c->hello_session)];

	while (*at && *at != c)
		at = &(*at)->next_by_hello;
	if (*at)
		*at = c->next_by_hello;
}

void pbft_transport_next_hello(struct pbft_client *c)
{
	const u64 least = max(c->session, c->hello_floor);
	u64 next = max(c->hello_session + 1, least);
	struct pbft_transport *t = c->transport;
	struct pbft_client **at;

	unlink_hello(c);
	while (client_by_hello(t, next))
		next++;
	c->hello_session = next;
	at = &t->by_hello[hash(t, next)];
	c->next_by_hello = *at;
	*at = c;
}

int pbft_transport_attach(struct pbft_transport *t, struct pbft_client *c)
{
	struct pbft_client **at;

	if (client_by_id(t, c->id))
		return -EEXIST;
	at = &t->by_id[hash(t, c->id)];
	c->next_id = *at;
	*at = c;
	list_add_tail(&c->entry, &t->clients);
	t->count++;
	c->transport = t;
	return 0;
}

void pbft_transport_detach(struct pbft_client *c)
{
	struct pbft_transport *t = c->transport;
	struct pbft_client **at;

	/* Send the queued datagrams first, because they point into the client's memory. */
	pbft_transport_flush(t);
	for (at = &t->by_id[hash(t, c->id)]; *at != c; at = &(*at)->next_id)
		;
	*at = c->next_id;
	unlink_hello(c);
	list_del(&c->entry);
	list_del_init(&c->active);
	/*
	 * If this was the last client of a closed transport, free the transport. Otherwise release
	 * the file lock that reserves the client's id on this machine (subclient.c).
	 */
	if (!--t->count && t->closing)
		free_transport(t);
	else
		pbft_subclient_release(c);
}

bool pbft_transport_sweep(struct pbft_transport *t)
{
	bool last = false;

	if (list_empty(&t->closed))
		return false;
	while (!last) {
		struct pbft_client *c = list_first_entry(&t->closed, struct pbft_client, closed);

		list_del_init(&c->closed);
		last = list_empty(&t->closed);
		pbft_client_free(c);
	}
	return true;
}

/* ---- finding the client that a datagram is for ------------------------ */

static struct fragment_owner *owner_of(struct pbft_transport *t, u32 sender, u64 id)
{
	return &t->owners[sender * OWNERS + id % OWNERS];
}

/*
 * Record that the fragments of message @frag_id from @sender are for client @c. Each replica has
 * its own part of the table, so that it cannot evict the entries of another replica.
 */
void pbft_transport_owner(struct pbft_client *c, u32 sender, u64 frag_id)
{
	struct pbft_transport *t = c->transport;

	if (!t->shared)
		return;
	if (!t->owners)
		t->owners = calloc((size_t)t->wire.n * OWNERS, sizeof(*t->owners));
	if (t->owners)
		*owner_of(t, sender, frag_id) =
			(struct fragment_owner){ frag_id, c->id };
}

static struct pbft_client *fragment_client(struct pbft_transport *t,
					   const struct pbft_fragment *m,
					   const struct pbft_head *head)
{
	const struct pbft_reply *reply = (const void *)m->data;
	const struct fragment_owner *owner;

	if (head->sender >= t->wire.n)
		return NULL;
	if (!m->offset && head->len >= sizeof(*m) + sizeof(*reply))
		return client_by_sender(t, le32_to_cpu(reply->client));
	if (!t->owners)
		return NULL;
	owner = owner_of(t, head->sender, le64_to_cpu(m->id));
	return owner->id == le64_to_cpu(m->id) ? client_by_id(t, owner->client) : NULL;
}

static struct pbft_client *destination_client(struct pbft_transport *t, const void *data,
					      const struct pbft_head *head)
{
	switch (head->type) {
	case PBFT_REPLY:
	case PBFT_READ_REPLY:
		return client_by_sender(t, le32_to_cpu(((const struct pbft_reply *)data)->client));
	case PBFT_HELLO_ACK:
		return client_by_hello(t, le64_to_cpu(((const struct pbft_hello_ack *)data)->session));
	case PBFT_REPORT:
		return client_by_id(t, t->query_client);
	case PBFT_FRAGMENT:
		return fragment_client(t, data, head);
	default:
		return NULL;
	}
}

struct arrival {
	struct pbft_transport *t;
	u64 now;
};

/*
 * @drop is the result of a datagram's format check. Return true if the check passed. If it failed
 * because the sending replica's Encrypt setting differs from ours, record the replica for later
 * error messages.
 */
static bool well_formed(struct pbft_transport *t, const struct pbft_hdr *h, enum pbft_drop drop)
{
	if ((drop == PBFT_DROP_PLAINTEXT || drop == PBFT_DROP_ENCRYPTED) &&
	    le32_to_cpu(h->sender) < t->wire.n)
		t->other_encrypt |= BIT_ULL(le32_to_cpu(h->sender));
	return drop == PBFT_OK;
}

/* The header of an encrypted datagram names the client whose key decrypts it. */
static void arrived_encrypted(struct pbft_transport *t, void *data, u32 len, u64 now)
{
	struct pbft_client *c = NULL;
	struct pbft_crypt_head h;
	struct pbft_head head;

	if (data && well_formed(t, data, pbft_crypt_check(&t->wire, data, len, &h)))
		c = client_by_id(t, h.receiver);
	if (!c)
		t->strangers++;
	else if (!pbft_client_decrypt(c, data, &h, now) ||
		 pbft_wire_check(&t->wire, data, h.msg_len, &head) != PBFT_OK ||
		 !pbft_client_handle(c, data, &head, now))
		c->stats.replies_bad++;
}

static void arrived(void *arg, void *data, u32 len, const struct pbft_udp_path *path)
{
	struct arrival *a = arg;
	struct pbft_transport *t = a->t;
	struct pbft_client *c = NULL;
	struct pbft_head head;
	bool good;

	if (t->cluster->encrypt) {
		arrived_encrypted(t, data, len, a->now);
		return;
	}
	good = data && well_formed(t, data, pbft_wire_check(&t->wire, data, len, &head));
	/* If there is only one client, give it every message. It drops those not meant for it. */
	if (t->count == 1)
		c = list_first_entry(&t->clients, struct pbft_client, entry);
	else if (good)
		c = destination_client(t, data, &head);
	/* Count a datagram that matches no client as stray, unless it is a late HELLO-ACK. */
	if (!c)
		t->strangers += !good || head.type != PBFT_HELLO_ACK;
	else if (!good || !pbft_client_handle(c, data, &head, a->now))
		c->stats.replies_bad++;
}

/* ---- the event loop --------------------------------------------------- */

static void receive(struct pbft_transport *t, u64 now)
{
	struct arrival a = { t, now };
	bool more = true;
	u32 round;

	/* A callback may call fork(), and return in the child too. */
	for (round = 0; round < RX_ROUNDS && more && pbft_transport_is_ours(t); round++)
		pbft_udp_rx(&t->rx, arrived, &a, &more);
	t->rx_drained = !more;
}

static void pump(struct pbft_transport *t, u64 now)
{
	struct pbft_client *c;

	list_for_each_entry(c, &t->active, active)
		pbft_client_pump(c, now);
	pbft_transport_flush(t);
}

static void deactivate_clients(struct pbft_transport *t)
{
	struct pbft_client *c, *next;

	list_for_each_entry_safe(c, next, &t->active, active) {
		t->check_at = min(t->check_at, pbft_client_deadline(c));
		list_del_init(&c->active);
	}
}

/*
 * One iteration of the event loop: send, receive, retransmit, and run callbacks. Then send what the
 * callbacks have submitted.
 */
static void run_iteration(struct pbft_transport *t, u64 now)
{
	struct pbft_client *c;

	if (now >= t->check_at) {
		t->check_at = U64_MAX;
		list_for_each_entry(c, &t->clients, entry)
			client_activate(c);
	}
	t->rx_drained = false;
	if (t->generation)
		list_for_each_entry(c, &t->active, active)
			pbft_client_fail_orphans(c);
	pump(t, now);
	receive(t, now);
	list_for_each_entry(c, &t->active, active)
		pbft_client_expire(c, now);
	if (t->follow)
		pbft_transport_track_epoch(t, now);
	pump(t, now);
	deactivate_clients(t);
}

void pbft_transport_wait(const struct pbft_transport *t, u64 until, u64 now)
{
	struct pollfd pfd = { .fd = t->fd, .events = POLLIN };
	u64 ns = min(until, pbft_transport_deadline(t));
	struct timespec ts;

	ns = ns > now ? ns - now : 0;
	ts.tv_sec = ns / NSEC_PER_SEC;
	ts.tv_nsec = ns % NSEC_PER_SEC;
	ppoll(&pfd, 1, &ts, NULL);
}

int pbft_transport_fd(const struct pbft_transport *t)
{
	if (!t)
		return -EINVAL;
	/* A child must not add its parent's socket to an epoll set. */
	if (pbft_transport_is_forked(t) && pbft_transport_is_shareable(t))
		pbft_transport_claim((struct pbft_transport *)t);
	return t->fd;
}

u64 pbft_transport_deadline(const struct pbft_transport *t)
{
	if (!t)
		return U64_MAX;
	return list_empty(&t->active) && !pbft_transport_is_forked(t) ? t->check_at : 0;
}

/*
 * Fail all operations without sending anything, because the socket and the sessions belong to
 * another process, and this one cannot get its own.
 */
static int fail_after_fork(struct pbft_transport *t, const int *called)
{
	struct pbft_client *c;
	int count;

	list_for_each_entry(c, &t->clients, entry) {
		pbft_client_end(c, -ESTALE);
		list_del_init(&c->active);
	}
	t->check_at = U64_MAX;
	count = *called;
	pbft_transport_sweep(t);
	return count ?: -ESTALE;
}

int pbft_transport_run(struct pbft_transport *t, u64 wait, int *called)
{
	u64 now = now_ns();
	u64 end = wait < U64_MAX - now ? now + wait : U64_MAX;
	int count;

	if (t->calling)
		return 0;
	*called = 0;
	for (;;) {
		if (!pbft_transport_claim(t))
			return fail_after_fork(t, called);
		run_iteration(t, now);
		count = *called;
		/*
		 * Also return if pbft_transport_sweep() has freed closed clients, because @called
		 * may point into one of them.
		 */
		if (pbft_transport_sweep(t) || count || now >= end)
			return count;
		pbft_transport_wait(t, end, now);
		now = now_ns();
	}
}

int pbft_transport_poll(struct pbft_transport *t, u64 wait)
{
	return t ? pbft_transport_run(t, wait, &t->called) : -EINVAL;
}

int pbft_transport_get_stats(const struct pbft_transport *t,
			     struct pbft_transport_stats *st, size_t size)
{
	struct pbft_transport_stats all;

	if (!t || !st)
		return -EINVAL;
	all = (struct pbft_transport_stats){
		.gso = t->tx.gso,
		.gro = t->rx.gro,
		.tx_calls = t->tx.stats.calls,
		.tx_packets = t->tx.stats.packets,
		.tx_datagrams = t->tx.stats.datagrams,
		.rx_calls = t->rx.stats.calls,
		.rx_packets = t->rx.stats.packets,
		.rx_datagrams = t->rx.stats.datagrams,
		.strangers = t->strangers,
	};
	memset(st, 0, size);
	memcpy(st, &all, min(size, sizeof(all)));
	return 0;
}
