// SPDX-License-Identifier: GPL-2.0
/*
 * The other nodes of the cluster: lookup by id, and the keys shared with them.
 *
 * A node may advance its key generation between any two messages. The replica adopts the new
 * generation only after it has verified a message under it, and never returns to an older one. The
 * previous generation stays valid briefly, for messages in flight.
 */
#include <errno.h>
#include "lib/config/resolve.h"
#include "replica_priv.h"

#define KEY_GRACE	(5 * NSEC_PER_SEC)
#define OLD_KEY_INTERVAL	NSEC_PER_SEC

_Static_assert(sizeof(struct rep_peer) <= PBFT_HOST_RECORD_MAX, "clients exceed their memory");

static u32 hash_id(u32 id)
{
	return id * 0x9e3779b1u;
}

static void map_client(struct pbft_replica *r, u32 index)
{
	u32 slot = hash_id(r->clients[index].id) & r->map_mask;

	while (r->map[slot])
		slot = (slot + 1) & r->map_mask;
	r->map[slot] = index + 1;
}

struct rep_peer *rep_peer(struct pbft_replica *r, u32 id)
{
	u32 slot;

	if (id < r->wire.n)
		return id == r->self ? NULL : &r->replicas[id];
	if (!r->n_clients)
		return NULL;
	for (slot = hash_id(id) & r->map_mask; r->map[slot];
	     slot = (slot + 1) & r->map_mask) {
		struct rep_peer *p = &r->clients[r->map[slot] - 1];

		if (p->id == id)
			return p;
	}
	return NULL;
}

struct rep_peer *rep_peer_of_sender(struct pbft_replica *r, u32 id)
{
	struct rep_peer *p = rep_peer(r, id);

	return likely(p) || !pbft_is_subclient(id) ? p : rep_peer(r, pbft_subclient_owner(id));
}

struct rep_peer *rep_sub(struct rep_peer *p, u32 id, bool create)
{
	struct rep_peer **sub;

	if (!p || likely(p->id == id))
		return p;
	if (create && !p->subs)
		p->subs = calloc(PBFT_KEY_USERS, sizeof(struct rep_peer *));
	if (!p->subs)
		return NULL;
	sub = &p->subs[pbft_subclient_index(id)];
	if (create && !*sub) {
		*sub = malloc(sizeof(**sub));
		if (*sub)
			**sub = (struct rep_peer){ .id = id, .is_sub = true };
	}
	return *sub;
}

static void peer_free(struct rep_peer *p)
{
	for (u32 i = 0; p->subs && i < PBFT_KEY_USERS; i++) {
		if (p->subs[i])
			peer_free(p->subs[i]);
		free(p->subs[i]);
	}
	free(p->subs);
	if (p->link)
		pbft_link_free(p->link);
	free(p->link);
	if (p->reasm) {
		pbft_reasm_free(p->reasm);
		free(p->reasm);
	}
	explicit_bzero(p, sizeof(*p));
}

static void clients_free(struct pbft_replica *r)
{
	for (u32 i = 0; i < r->n_clients; i++)
		peer_free(&r->clients[i]);
	free(r->clients);
	free(r->map);
}

/* Build the node table for @c. A client whose id and key are unchanged keeps its state. */
int rep_peers_init(struct pbft_replica *r, const struct pbft_cluster *c)
{
	struct rep_peer *clients = calloc(c->n_clients + 1, sizeof(*clients)), *p;
	struct sockaddr_storage addr[PBFT_N_MAX] = { 0 };
	u32 size = 4, *map, i;

	while (size < c->n_clients * 2)
		size *= 2;
	map = calloc(size, sizeof(*map));
	if (!clients || !map) {
		free(clients);
		free(map);
		return -ENOMEM;
	}
	for (i = 0; i < c->n_replicas; i++)
		memcpy(&addr[i], &r->replicas[i].path.remote, r->replicas[i].path.remote_len);
	pbft_cluster_update_addresses(c, addr);
	for (i = 0; i < c->n_replicas; i++) {
		p = &r->replicas[i];
		p->id = i;
		p->public_key = c->replicas[i].public_key;
		memcpy(&p->path.remote, &addr[i], sizeof(p->path.remote));
		p->path.remote_len = c->replicas[i].endpoint_len;
	}
	for (i = 0; i < c->n_clients; i++) {
		p = rep_peer(r, c->clients[i].id);
		if (p && !memcmp(p->public_key, c->clients[i].public_key, PBFT_PUBKEY_SIZE)) {
			clients[i] = *p;
			p->subs = NULL;
			p->link = NULL;
		}
		clients[i].id = c->clients[i].id;
		clients[i].public_key = c->clients[i].public_key;
	}
	clients_free(r);
	r->clients = clients;
	r->n_clients = c->n_clients;
	r->map = map;
	r->map_mask = size - 1;
	for (i = 0; i < c->n_clients; i++)
		map_client(r, i);
	return 0;
}

/* Remove from the core each client that is in the cluster @c but not in the cluster @but. */
static void clients_del(struct pbft_replica *r, const struct pbft_cluster *c,
			const struct pbft_cluster *but)
{
	for (u32 i = 0; i < c->n_clients; i++) {
		if (pbft_cluster_client(but, c->clients[i].id))
			continue;
		if (!rep_disk_ready(r))
			rep_disk_commit(r);
		pbft_client_del(r->core, c->clients[i].id);
		rep_drain(r);
	}
}

int pbft_replica_set_nodes(struct pbft_replica *r, const struct pbft_cluster *was,
			   const struct pbft_cluster *c)
{
	int rc = 0;

	for (u32 i = 0; !rc && i < c->n_clients; i++)
		if (!pbft_cluster_client(was, c->clients[i].id))
			rc = pbft_client_add(r->core, c->clients[i].id);
	rep_flush(r);	/* send queued datagrams first, because they point into the old table */
	rc = rc ?: rep_peers_init(r, c);
	if (rc) {
		clients_del(r, c, was);
		return rc;
	}
	clients_del(r, was, c);
	rep_health_set_nodes(r, c);
	return 0;
}

void pbft_replica_set_address(struct pbft_replica *r, u32 id, const struct sockaddr_storage *addr)
{
	rep_flush(r);
	memcpy(&r->replicas[id].path.remote, addr, sizeof(r->replicas[id].path.remote));
}

bool pbft_replica_node(struct pbft_replica *r, u32 id, struct pbft_replica_node *out)
{
	const struct rep_peer *p = rep_peer(r, id);

	if (!p)
		return false;
	out->generation = p->rx[0].key.valid ? p->rx[0].id : 0;
	out->received = p->received;
	out->addr = &p->path.remote.sa;
	out->addr_len = p->path.remote_len;
	out->evidence = id < r->monitor->n ? r->monitor->peer[id].evidence :
					     (struct pbft_evidence_count){ 0 };
	return true;
}

void rep_peers_free(struct pbft_replica *r)
{
	u32 i;

	for (i = 0; i < PBFT_N_MAX; i++)
		peer_free(&r->replicas[i]);
	clients_free(r);
}

static struct pbft_pair_id pair_of(const struct pbft_replica *r, const struct rep_peer *p)
{
	return (struct pbft_pair_id){ r->wire.cluster, r->wire.epoch, r->self, p->id, r->mac };
}

static bool have_shared(struct pbft_replica *r, struct rep_peer *p)
{
	const struct pbft_pair_id id = pair_of(r, p);
	int err;

	if (p->have_shared || p->bad_key)
		return p->have_shared;
	err = pbft_shared_secret(p->shared, r->private_key, p->public_key);
	if (err) {
		/*
		 * Give up on this peer only if its public key is invalid. After another error, such
		 * as a failed allocation, we try again for its next message.
		 */
		p->bad_key = err == -EKEYREJECTED;
		return false;
	}
	if (r->encrypt) {
		p->link = malloc(sizeof(*p->link));
		if (!p->link)
			return false;
		pbft_link_init(p->link, &id, p->shared, r->public_key, p->public_key);
	}
	p->have_shared = true;
	return true;
}

static void derive(struct pbft_replica *r, struct rep_peer *p, u8 key_id, bool tx,
		   struct rep_key *out)
{
	const struct pbft_pair_id id = pair_of(r, p);

	out->id = key_id;
	pbft_pair_key_shared(&id, p->shared, r->public_key, p->public_key, key_id,
			     tx, &out->key);
}

const struct pbft_mac_key *rep_tx_key(struct pbft_replica *r, struct rep_peer *p)
{
	if (p->is_sub)
		p = rep_peer(r, pbft_subclient_owner(p->id));
	if (likely(p->tx.key.valid && p->tx.id == r->key_id))
		return &p->tx.key;
	if (!have_shared(r, p))
		return NULL;
	derive(r, p, r->key_id, true, &p->tx);
	return &p->tx.key;
}

struct pbft_link *rep_link(struct pbft_replica *r, struct rep_peer *p)
{
	if (p->is_sub)
		p = rep_peer(r, pbft_subclient_owner(p->id));
	return likely(p->link) || have_shared(r, p) ? p->link : NULL;
}

/* A message with its MAC or AEAD tag, which proves which key generation the sender used. */
struct proof {
	const void *data;
	u32 len;
	const u8 *mac;
	void *datagram;		/* the datagram to decrypt in place; used only if @crypt is set */
	const struct pbft_crypt_head *crypt;
};

static bool verify_with_key(struct rep_peer *p, const struct rep_key *k, const struct proof *proof)
{
	if (proof->crypt)
		return pbft_link_decrypt(p->link, proof->datagram, proof->crypt);
	return pbft_mac_ok(&k->key, proof->data, proof->len, proof->mac);
}

/*
 * A message that claims to be from replica @p uses the outdated key generation @key_id. That
 * happens if @p has lost its database. Verify the message and, if it is authentic, note this for
 * diagnostics. Do so at most once a second, because anybody can send such a header.
 */
static void check_outdated_key(struct pbft_replica *r, struct rep_peer *p, u8 key_id,
			       const struct proof *proof)
{
	struct rep_key old;

	if (p->id >= PBFT_N_MAX ||
	    (p->old_checked_at && r->now - p->old_checked_at < OLD_KEY_INTERVAL))
		return;
	p->old_checked_at = r->now;
	derive(r, p, key_id, false, &old);
	if (!verify_with_key(p, &old, proof))
		return;
	p->outdated = r->now;
}

/* Derive @p's key of the new generation @key_id, and adopt it only if the message is authentic. */
static enum pbft_drop learn(struct pbft_replica *r, struct rep_peer *p, u8 key_id,
			    const struct proof *proof)
{
	struct rep_key fresh;

	if (!have_shared(r, p))
		return PBFT_DROP_KEY;
	if (p->rx[0].key.valid && key_id <= p->rx[0].id) {
		check_outdated_key(r, p, key_id, proof);
		return PBFT_DROP_KEY;
	}
	/*
	 * For an encrypted datagram, first verify the AEAD tag, which needs only the encryption key
	 * to be derived. Derive the MAC key only if the tag is valid. So a forged datagram costs us
	 * just one key derivation, as it does without encryption.
	 */
	if (proof->crypt && !verify_with_key(p, NULL, proof))
		return PBFT_DROP_MAC;
	derive(r, p, key_id, false, &fresh);
	if (!proof->crypt && !verify_with_key(p, &fresh, proof))
		return PBFT_DROP_MAC;
	p->rx[1] = p->rx[0];
	p->rx[0] = fresh;
	p->rx_old_until = r->now + KEY_GRACE;
	return PBFT_OK;
}

static enum pbft_drop verify(struct pbft_replica *r, struct rep_peer *p, u8 key_id,
			     const struct proof *proof)
{
	const struct rep_key *k = &p->rx[0];

	if (unlikely(!k->key.valid || k->id != key_id)) {
		k = &p->rx[1];
		if (!k->key.valid || k->id != key_id ||
		    p->rx_old_until < r->now)
			return learn(r, p, key_id, proof);
	}
	return verify_with_key(p, k, proof) ? PBFT_OK : PBFT_DROP_MAC;
}

enum pbft_drop rep_authentic(struct pbft_replica *r, struct rep_peer *p, u8 key_id,
			     const void *data, u32 len, const u8 *mac,
			     struct pbft_request_hash *hash)
{
	struct proof proof = { .len = len, .mac = mac };
	struct pbft_request_summary summary;

	proof.data = pbft_mac_input(r->encrypt, data, &proof.len, &summary, hash);
	return verify(r, p, key_id, &proof);
}

enum pbft_drop rep_decrypt(struct pbft_replica *r, struct rep_peer *p, void *data,
			   const struct pbft_crypt_head *h)
{
	return verify(r, p, h->head.key_id, &(struct proof){ .datagram = data, .crypt = h });
}

/* ---- diagnostics ------------------------------------------------------------ */

static bool within(const struct pbft_replica *r, u64 at, u64 ns)
{
	return at && r->now - at < ns;
}

void pbft_replica_warnings(const struct pbft_replica *r, struct pbft_replica_warnings *out)
{
	u32 i;

	memset(out, 0, sizeof(*out));
	for (i = 0; i < r->wire.n; i++) {
		const struct rep_peer *p = &r->replicas[i];
		const struct pbft_monitor_peer *w = &r->monitor->peer[i];

		if (i == r->self)
			continue;
		if (within(r, p->outdated, r->live_timeout) && p->outdated > w->heard)
			out->outdated |= BIT_ULL(i);
		out->generation[i] = p->rx[0].key.valid ? p->rx[0].id : 0;
	}
}
