/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Resolves the host names in the cluster file's endpoints, and caches the addresses for the whole
 * process. Each lookup runs in a short-lived thread, so that a slow name server never blocks an
 * event loop.
 *
 * The cluster file's parser must not resolve names, because its result is part of the replicated
 * state and has to be the same on all machines.
 */
#ifndef PBFT_LIB_CONFIG_RESOLVE_H
#define PBFT_LIB_CONFIG_RESOLVE_H

#include "lib/util/clock.h"
#include "cluster.h"

/* How old a cached address may be before it is looked up again. */
#define PBFT_RESOLVE_SILENT	NSEC_PER_SEC		/* for a node that does not answer */
#define PBFT_RESOLVE_NORMAL	(10 * NSEC_PER_SEC)

/*
 * Set @addr to the last known address of @node, which has node->endpoint_len bytes. Return false if
 * there is none. Start a lookup if the last one is older than @max_age. This does not block.
 */
bool pbft_node_address(const struct pbft_node *node, u64 max_age, struct sockaddr_storage *addr);
/* Return why the last lookup of @node's name failed, or NULL. */
const char *pbft_node_unresolved(const struct pbft_node *node);
/* Resolve the members' host names that are not cached yet. This blocks for up to five seconds. */
void pbft_cluster_resolve(const struct pbft_cluster *c);
/* Return a counter that increases whenever the result for any name changes. */
u64 pbft_resolver_changes(void);

/*
 * Set @addr[id] to the address of each voter. The module needs distinct unicast addresses, so a
 * voter whose name is unresolved, or resolves to another voter's address, gets a placeholder at
 * which nothing listens. Return the bitmap of the voters that got a real address.
 */
u64 pbft_cluster_addresses(const struct pbft_cluster *c, struct sockaddr_storage addr[PBFT_N_MAX]);
/*
 * Like pbft_cluster_addresses(), for a running replica that now uses the addresses in @addr. A
 * voter whose name does not resolve keeps its IP address, with the port from @c, so that a failed
 * lookup does not disconnect it. If that address and port collide with another voter's, it gets a
 * placeholder address instead.
 */
u64 pbft_cluster_update_addresses(const struct pbft_cluster *c,
				  struct sockaddr_storage addr[PBFT_N_MAX]);
/*
 * Like pbft_cluster_update_addresses(), but take the current addresses from the configuration
 * @running, which may be NULL.
 */
u64 pbft_cluster_next_addresses(const struct pbft_cluster *c, const struct pbft_cluster *running,
				struct sockaddr_storage addr[PBFT_N_MAX]);

/* Does this machine have the last known address of @node? */
bool pbft_node_is_local(const struct pbft_node *node);
/*
 * Set @addr to the local address on which the member @node of @c listens. @given is the address
 * from --listen, or has family 0 without that option. Return NULL, or an error message.
 */
const char *pbft_listen_address(const struct pbft_cluster *c, const struct pbft_node *node,
				const struct sockaddr_storage *given,
				struct sockaddr_storage *addr);

#endif /* PBFT_LIB_CONFIG_RESOLVE_H */
