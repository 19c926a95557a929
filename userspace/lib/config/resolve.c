// SPDX-License-Identifier: GPL-2.0
#include <arpa/inet.h>
#include <netdb.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/base/quorum.h"
#include "resolve.h"

#define WAIT_MAX	(5 * NSEC_PER_SEC)
/* How long to wait for the other host names once those of a quorum have been resolved. */
#define WAIT_AFTER_QUORUM	(200 * NSEC_PER_MSEC)
#define PORT_DISCARD	9

/* A cached host name. Entries are never freed, so a lookup thread needs no reference count. */
struct name {
	struct name *next;
	char host[PBFT_HOST_MAX + 1];
	int family;
	struct sockaddr_storage addr;	/* result of the last successful lookup, without a port */
	int error;			/* what getaddrinfo() returned for the last lookup */
	bool busy;
	u64 done_at;			/* when the last lookup finished; 0: none has */
};

/* The only mutable global state of libpbft. All clusters and threads of a process share it. */
static struct {
	pthread_once_t once;
	pthread_mutex_t lock;	/* protects the fields below, and the entries */
	struct name *names;
	u64 changes;
} resolver = { .once = PTHREAD_ONCE_INIT, .lock = PTHREAD_MUTEX_INITIALIZER };

/* ---- the cache -------------------------------------------------------------------------- */

static void lock_cache(void)
{
	pthread_mutex_lock(&resolver.lock);
}

static void unlock_cache(void)
{
	pthread_mutex_unlock(&resolver.lock);
}

/* Runs in the child after fork(). The child has no lookup threads, so no lookup is in progress. */
static void forked(void)
{
	for (struct name *n = resolver.names; n; n = n->next)
		n->busy = false;
	unlock_cache();
}

static void handle_forks(void)
{
	pthread_atfork(lock_cache, unlock_cache, forked);
}

/*
 * Choose one of the addresses in @list. Prefer the one that is already in use, because name servers
 * rotate the order of their answers.
 */
static const struct addrinfo *choose(const struct name *n, const struct addrinfo *list)
{
	for (const struct addrinfo *a = list; a; a = a->ai_next)
		if (!memcmp(&n->addr, a->ai_addr, a->ai_addrlen))
			return a;
	return list;
}

static void *look_up(void *arg)
{
	struct name *n = arg;
	const struct addrinfo hints = { .ai_family = n->family, .ai_socktype = SOCK_DGRAM };
	struct addrinfo *list;
	const int error = getaddrinfo(n->host, NULL, &hints, &list);

	lock_cache();
	resolver.changes += error != n->error;
	if (!error) {
		const struct addrinfo *a = choose(n, list);

		resolver.changes += !!memcmp(&n->addr, a->ai_addr, a->ai_addrlen);
		memcpy(&n->addr, a->ai_addr, a->ai_addrlen);
		freeaddrinfo(list);
	}
	n->error = error;
	n->done_at = now_ns();
	n->busy = false;
	unlock_cache();
	return NULL;
}

/*
 * Look up @n in a new thread. That thread blocks all signals, so that they are delivered to the
 * program's own threads.
 */
static void start_lookup(struct name *n)
{
	pthread_t thread;
	sigset_t all, old;

	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &old);
	n->busy = !pthread_create(&thread, NULL, look_up, n);
	pthread_sigmask(SIG_SETMASK, &old, NULL);
	if (n->busy) {
		pthread_detach(thread);
	} else {
		n->error = EAI_MEMORY;
		n->done_at = now_ns();
	}
}

static struct name *find_or_add(const struct pbft_node *node)
{
	struct name *n;

	for (n = resolver.names; n; n = n->next)
		if (n->family == node->endpoint.ss_family && !strcmp(n->host, node->host))
			return n;
	n = calloc(1, sizeof(*n));
	if (!n)
		return NULL;
	memcpy(n->host, node->host, sizeof(n->host));
	n->family = node->endpoint.ss_family;
	n->next = resolver.names;
	resolver.names = n;
	return n;
}

/* Return a copy of the entry for @node, and refresh the entry if it is older than @max_age. */
static struct name cached(const struct pbft_node *node, u64 max_age)
{
	struct name copy = { .error = EAI_MEMORY, .done_at = 1 }, *n;

	pthread_once(&resolver.once, handle_forks);
	lock_cache();
	n = find_or_add(node);
	if (n && !n->busy && (!n->done_at || now_ns() - n->done_at >= max_age))
		start_lookup(n);
	if (n)
		copy = *n;
	unlock_cache();
	return copy;
}

u64 pbft_resolver_changes(void)
{
	u64 count;

	lock_cache();
	count = resolver.changes;
	unlock_cache();
	return count;
}

/* ---- addresses of peers ----------------------------------------------------------------- */

bool pbft_node_address(const struct pbft_node *node, u64 max_age, struct sockaddr_storage *addr)
{
	*addr = node->host[0] ? cached(node, max_age).addr : node->endpoint;
	if (!addr->ss_family)
		return false;
	pbft_address_set_port(addr, pbft_address_port(&node->endpoint));
	return true;
}

const char *pbft_node_unresolved(const struct pbft_node *node)
{
	struct name n;

	if (!node->host[0])
		return NULL;
	n = cached(node, U64_MAX);
	if (!n.done_at)
		return "the name server has not answered";
	return n.error ? gai_strerror(n.error) : NULL;
}

/*
 * Stop waiting soon after a quorum's names are resolved, because the lookup for a machine that is
 * down often times out, and that must not delay every client.
 */
void pbft_cluster_resolve(const struct pbft_cluster *c)
{
	const struct pbft_voters *v = PBFT_VOTERS(&c->cfg);
	u64 until = now_ns() + WAIT_MAX;

	for (;;) {
		bool pending = false;
		u64 known = 0;

		for (u32 id = 0; id < pbft_cluster_members(c); id++) {
			const struct pbft_node *node = &c->replicas[id];
			struct sockaddr_storage addr;

			pending |= node->host[0] && !cached(node, U64_MAX).done_at;
			known |= (u64)pbft_node_address(node, U64_MAX, &addr) << id;
		}
		if (!pending || now_ns() >= until)
			return;
		if (pbft_is_quorum(v, known & pbft_all_voters(v)))
			until = min(until, now_ns() + WAIT_AFTER_QUORUM);
		usleep(500);
	}
}

/*
 * Set @addr to a placeholder for voter @id, at which nothing receives datagrams. IPv6 has a discard
 * prefix for this (RFC 6666). IPv4 has none, so use the loopback network.
 */
static void discard_address(struct sockaddr_storage *addr, int family, u32 id)
{
	*addr = (struct sockaddr_storage){ .ss_family = family };
	if (family == AF_INET6)
		((struct sockaddr_in6 *)addr)->sin6_addr =
			(struct in6_addr){ .s6_addr = { 0x01, 0x00, [15] = id + 1 } };
	else
		((struct sockaddr_in *)addr)->sin_addr.s_addr = htonl(0x7fffff01 + id);
	pbft_address_set_port(addr, PORT_DISCARD);
}

static bool is_taken(const struct sockaddr_storage *addr, u64 known, u32 id)
{
	for (; known; known &= known - 1)
		if (!memcmp(&addr[__ffs64(known)], &addr[id], sizeof(*addr)))
			return true;
	return false;
}

/*
 * Rank how reliable the address of @node is: 0 if it is numeric, 1 for a name that resolves, and 2
 * for a name that no longer does. If two voters resolve to the same address, the one with the lower
 * rank keeps it, and the other is treated as having no address.
 */
static u32 rank_of(const struct pbft_node *node)
{
	return !!node->host[0] + !!pbft_node_unresolved(node);
}

u64 pbft_cluster_addresses(const struct pbft_cluster *c, struct sockaddr_storage addr[PBFT_N_MAX])
{
	u64 known = 0, done = 0;

	for (u32 rank = 0; rank <= 2; rank++) {
		for (u32 id = 0; id < c->n_replicas; id++) {
			const struct pbft_node *node = &c->replicas[id];

			if (done & BIT_ULL(id) || rank_of(node) > rank)
				continue;
			done |= BIT_ULL(id);
			if (!node->host[0])
				addr[id] = node->endpoint;
			if (!node->host[0] || (pbft_node_address(node, U64_MAX, &addr[id]) &&
					       pbft_address_is_unicast(&addr[id]) &&
					       !is_taken(addr, known, id)))
				known |= BIT_ULL(id);
			else
				discard_address(&addr[id], node->endpoint.ss_family, id);
		}
	}
	return known;
}

u64 pbft_cluster_update_addresses(const struct pbft_cluster *c,
				  struct sockaddr_storage addr[PBFT_N_MAX])
{
	struct sockaddr_storage fresh[PBFT_N_MAX];
	u64 known = pbft_cluster_addresses(c, fresh);

	for (u32 id = 0; id < c->n_replicas; id++)
		if (known & BIT_ULL(id))
			addr[id] = fresh[id];
	for (u32 id = 0; id < c->n_replicas; id++) {
		const struct sockaddr_storage *endpoint = &c->replicas[id].endpoint;

		/*
		 * Skip a voter whose entry is already up to date: either its name has resolved, or
		 * the name is still unresolved and the entry already holds the placeholder address.
		 */
		if (!memcmp(&addr[id], &fresh[id], sizeof(*addr)))
			continue;
		pbft_address_set_port(&addr[id], pbft_address_port(endpoint));
		if (addr[id].ss_family == endpoint->ss_family && !is_taken(addr, known, id))
			known |= BIT_ULL(id);
		else
			addr[id] = fresh[id];
	}
	return known;
}

u64 pbft_cluster_next_addresses(const struct pbft_cluster *c, const struct pbft_cluster *running,
				struct sockaddr_storage addr[PBFT_N_MAX])
{
	memset(addr, 0, PBFT_N_MAX * sizeof(*addr));
	for (u32 id = 0; running && id < running->n_replicas; id++)
		addr[id] = running->replicas[id].endpoint;
	return pbft_cluster_update_addresses(c, addr);
}

/* ---- the local address ------------------------------------------------------------------ */

bool pbft_node_is_local(const struct pbft_node *node)
{
	struct sockaddr_storage addr;
	bool local;
	int fd;

	if (!pbft_node_address(node, U64_MAX, &addr))
		return false;
	pbft_address_set_port(&addr, 0);
	fd = socket(addr.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return false;
	local = !bind(fd, (const void *)&addr, node->endpoint_len);
	close(fd);
	return local;
}

/* Does another member use the port of @node on this machine? */
static bool shares_port(const struct pbft_cluster *c, const struct pbft_node *node)
{
	for (u32 id = 0; id < pbft_cluster_members(c); id++) {
		const struct pbft_node *other = &c->replicas[id];

		if (id != node->id &&
		    pbft_address_port(&other->endpoint) == pbft_address_port(&node->endpoint) &&
		    pbft_node_is_local(other))
			return true;
	}
	return false;
}

/*
 * Choose the local address on which @node listens.
 *
 * If its Endpoint is a host name, the default is the wildcard address. The name's own address may
 * be unsuitable: it may be a NAT gateway's or a loopback address, or it may change later.
 *
 * The exception is when another member on this machine uses the same port. Then use the name's
 * address, provided that it is local.
 */
const char *pbft_listen_address(const struct pbft_cluster *c, const struct pbft_node *node,
				const struct sockaddr_storage *given,
				struct sockaddr_storage *addr)
{
	*addr = given->ss_family ? *given : node->endpoint;
	if (addr->ss_family != node->endpoint.ss_family)
		return "--listen and the Endpoints in the cluster file have different address families";
	if (!pbft_address_port(addr))
		pbft_address_set_port(addr, pbft_address_port(&node->endpoint));
	if (!given->ss_family && node->host[0] && pbft_node_is_local(node) && shares_port(c, node))
		pbft_node_address(node, U64_MAX, addr);
	return NULL;
}
