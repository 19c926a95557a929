// SPDX-License-Identifier: GPL-2.0
/*
 * Peers and the peer table: lifetime, lookup and addresses. A replica's address comes only from the
 * configuration, and a client's only from its authenticated HELLO (rx/receive.c).
 */
#include <linux/slab.h>
#include <net/ipv6.h>
#include "peer.h"

static_assert(sizeof(struct pbft_peer) <= PBFT_HOST_RECORD_MAX);

bool pbft_addr_eq(const union pbft_addr *a, const union pbft_addr *b)
{
	if (a->family != b->family)
		return false;
	switch (a->family) {
	case AF_INET:
		return a->in.sin_addr.s_addr == b->in.sin_addr.s_addr &&
		       a->in.sin_port == b->in.sin_port;
	case AF_INET6:
		return ipv6_addr_equal(&a->in6.sin6_addr, &b->in6.sin6_addr) &&
		       a->in6.sin6_port == b->in6.sin6_port &&
		       a->in6.sin6_scope_id == b->in6.sin6_scope_id;
	}
	return true;
}

bool pbft_path_eq(const struct pbft_path *a, const struct pbft_path *b)
{
	return pbft_addr_eq(&a->remote, &b->remote) &&
	       !memcmp(&a->local, &b->local, sizeof(a->local));
}

struct pbft_peer *pbft_peer_new(u32 id)
{
	struct pbft_peer *peer;

	peer = kzalloc(sizeof(*peer), GFP_KERNEL_ACCOUNT);
	if (!peer)
		return NULL;
	if (dst_cache_init(&peer->dst, GFP_KERNEL_ACCOUNT)) {
		kfree(peer);
		return NULL;
	}
	peer->id = id;
	refcount_set(&peer->refs, 1);
	spin_lock_init(&peer->lock);
	peer->learn_after = jiffies;
	return peer;
}

static void peer_free(struct pbft_peer *peer)
{
	int i;

	for (i = 0; peer->subs && i < PBFT_KEY_USERS; i++) {
		if (peer->subs[i])
			peer_free(peer->subs[i]);
	}
	kfree(peer->subs);
	for (i = 0; i < 2; i++) {
		pbft_key_free(rcu_dereference_protected(peer->rx[i], true));
		pbft_key_free(rcu_dereference_protected(peer->tx[i], true));
	}
	if (peer->reasm) {
		pbft_reasm_free(peer->reasm);
		kfree(peer->reasm);
	}
	dst_cache_destroy(&peer->dst);
	kfree_sensitive(peer);
}

void pbft_peer_put(struct pbft_peer *peer)
{
	if (peer && refcount_dec_and_test(&peer->refs))
		peer_free(peer);
}

struct pbft_nodes *pbft_nodes_new(u32 n)
{
	struct pbft_nodes *nodes;

	nodes = kzalloc(sizeof(*nodes), GFP_KERNEL_ACCOUNT);
	if (!nodes)
		return NULL;
	nodes->n = n;
	xa_init_flags(&nodes->clients, XA_FLAGS_ACCOUNT);
	return nodes;
}

int pbft_nodes_add(struct pbft_nodes *nodes, struct pbft_peer *peer)
{
	int err;

	if (peer->id < nodes->n) {
		if (nodes->replica[peer->id])
			return -EEXIST;
		nodes->replica[peer->id] = peer;
		return 0;
	}
	err = xa_insert(&nodes->clients, peer->id, peer, GFP_KERNEL_ACCOUNT);
	if (err)
		return err == -EBUSY ? -EEXIST : err;
	nodes->n_clients++;
	if (!nodes->shortcut[peer->id % PBFT_CLIENT_SHORTCUTS])
		nodes->shortcut[peer->id % PBFT_CLIENT_SHORTCUTS] = peer;
	return 0;
}

void pbft_nodes_free(struct pbft_nodes *nodes)
{
	struct pbft_peer *peer;
	unsigned long id;
	u32 i;

	if (!nodes)
		return;
	for (i = 0; i < nodes->n; i++)
		pbft_peer_put(nodes->replica[i]);
	xa_for_each(&nodes->clients, id, peer)
		pbft_peer_put(peer);
	xa_destroy(&nodes->clients);
	kfree(nodes);
}

void pbft_nodes_reset_routes(struct pbft_nodes *nodes)
{
	struct pbft_peer *peer;
	unsigned long id;
	u32 i;

	for (i = 0; i < nodes->n; i++) {
		if (nodes->replica[i])
			dst_cache_reset(&nodes->replica[i]->dst);
	}
	xa_for_each(&nodes->clients, id, peer)
		dst_cache_reset(&peer->dst);
}

struct pbft_peer *pbft_peer_find(const struct pbft_nodes *nodes, u32 id)
{
	struct pbft_peer *peer;

	if (id < nodes->n)
		return nodes->replica[id];
	peer = nodes->shortcut[id % PBFT_CLIENT_SHORTCUTS];
	return peer && peer->id == id ? peer : xa_load((struct xarray *)&nodes->clients, id);
}

struct pbft_peer *pbft_peer_of_sender(const struct pbft_nodes *nodes, u32 id)
{
	struct pbft_peer *peer = pbft_peer_find(nodes, id);

	if (likely(peer) || !pbft_is_subclient(id))
		return peer;
	return pbft_peer_find(nodes, pbft_subclient_owner(id));
}

/*
 * Allocate a sub-client, which shares @owner's keys. It gets no route cache, because
 * dst_cache_init() allocates for every CPU.
 */
static struct pbft_peer *sub_new(struct pbft_peer *owner, u32 id)
{
	struct pbft_peer *sub = kzalloc(sizeof(*sub), PBFT_GFP_CLIENT);

	if (!sub)
		return NULL;
	sub->id = id;
	sub->owner = owner;
	spin_lock_init(&sub->lock);
	return sub;
}

struct pbft_peer *pbft_peer_sub(struct pbft_peer *peer, u32 id, bool create)
{
	const u32 index = pbft_subclient_index(id);
	struct pbft_peer *sub = NULL;

	if (likely(id == peer->id))
		return peer;
	spin_lock_bh(&peer->lock);
	if (create && !peer->subs)
		peer->subs = kcalloc(PBFT_KEY_USERS, sizeof(*peer->subs), PBFT_GFP_CLIENT);
	if (peer->subs) {
		if (create && !peer->subs[index])
			peer->subs[index] = sub_new(peer, id);
		sub = peer->subs[index];
	}
	spin_unlock_bh(&peer->lock);
	return sub;
}

void pbft_peer_set_addr(struct pbft_peer *peer, const union pbft_addr *addr)
{
	spin_lock_bh(&peer->lock);
	if (!pbft_addr_eq(&peer->path.remote, addr)) {
		peer->path.remote = *addr;
		dst_cache_reset(&peer->dst);
	}
	spin_unlock_bh(&peer->lock);
}

struct pbft_path pbft_peer_path(struct pbft_peer *peer)
{
	struct pbft_path path;

	spin_lock_bh(&peer->lock);
	path = peer->path;
	spin_unlock_bh(&peer->lock);
	return path;
}

union pbft_addr pbft_peer_addr(struct pbft_peer *peer)
{
	return pbft_peer_path(peer).remote;
}
