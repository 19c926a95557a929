/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The other nodes of a cluster: replicas in an array by id, and clients in an xarray. A new table
 * is built completely and then published, and the old table is freed after its last RCU reader. A
 * node whose identity is unchanged is the same object in both tables.
 */
#ifndef PBFT_PEER_PEER_H
#define PBFT_PEER_PEER_H

#include <linux/in6.h>
#include <linux/spinlock.h>
#include <linux/xarray.h>
#include <net/dst_cache.h>
#include "core/base/frag.h"
#include "core/protocol/hello.h"
#include "lib/stats.h"
#include "lib/mac.h"

/* Limits on the messages of one peer that may wait for the receive work item (rx/queue.c). */
#define PBFT_PEER_QUEUE_MAX	32
#define PBFT_PEER_QUEUE_BYTES	(2 * PBFT_MSG_MAX)

union pbft_addr {
	sa_family_t family;	/* AF_UNSPEC: no address is known */
	struct sockaddr_in in;
	struct sockaddr_in6 in6;
};

bool pbft_addr_eq(const union pbft_addr *a, const union pbft_addr *b);

/* The two ends of a datagram. */
struct pbft_path {
	union pbft_addr remote;
	/* Our address, in the family of @remote. If it is zero, the route chooses the source. */
	union {
		struct in_addr in;
		struct in6_addr in6;
	} local;
};

bool pbft_path_eq(const struct pbft_path *a, const struct pbft_path *b);

/* The local replica's identity: all the settings from which its keys are derived. */
struct pbft_identity {
	u64 cluster;
	u32 epoch;
	u32 self;
	u8 private_key[PBFT_KEY_LEN];
	u8 public_key[PBFT_KEY_LEN];
	struct pbft_digest hash_key;	/* for pbft_crypt_hash() */
	bool has_key;
	u32 encrypt;
	char mac[PBFT_MAC_NAME_MAX + 1];
};

struct pbft_peer {
	u32 id;
	refcount_t refs;
	/*
	 * A sub-client (core/base/subclient.h) is one of several processes that share a client's
	 * key. It has only an address and a lease. It uses the keys and reference count of
	 * that client, its owner, and is freed with it.
	 */
	struct pbft_peer *owner;	/* NULL unless this is a sub-client */
	struct pbft_peer **subs;	/* sub-clients by index, or NULL; under @lock */

	/*
	 * Two key generations for each direction. Readers use RCU, and writers hold the instance's
	 * key_mutex.
	 */
	struct pbft_key __rcu *rx[2];
	struct pbft_key __rcu *tx[2];
	u8 rx_gen;		/* newest key generation in the peer's authentic messages */
	bool rx_known;		/* at least one authentic message has been seen */
	/*
	 * The peer has switched to the new key generation @rx_gen, so we must derive the key of
	 * generation @rx_gen + 1 in advance.
	 */
	bool rx_moved;
	bool period_ended;	/* the peer's encryption keys have expired: see traffic.c */
	/*
	 * Rate limit: until this time in jiffies, we derive no key for an unexpected key generation
	 * of this peer.
	 */
	unsigned long learn_after;

	/*
	 * The keys are derived from @shared. Otherwise they are raw keys, which netlink supplied.
	 */
	bool derived;
	u8 public_key[PBFT_KEY_LEN];	/* valid if @derived */
	u8 shared[PBFT_KEY_LEN];

	spinlock_t lock;	/* protects the fields from here to @dst */
	struct pbft_path path;
	struct pbft_hello_state last_hello;	/* a client's newest HELLO, which set @path */
	struct pbft_reasm *reasm;	/* a replica's; allocated with its first fragment */
	struct dst_cache dst;	/* cached route; per CPU, so used with bottom halves off */

	atomic_t queued, queued_bytes;	/* this peer's messages that wait in inst->queue */
	/* Datagrams from this peer's daemon that are queued for our daemon. */
	atomic_t daemon_queued;
	struct pbft_peer_stats stats;
};

#define PBFT_CLIENT_SHORTCUTS	256

struct pbft_nodes {
	u32 n;
	u32 n_clients;
	struct pbft_peer *replica[PBFT_N_MAX];	/* NULL at our own id */
	struct xarray clients;
	/*
	 * For each remainder of an id, the first client that was added with it. The daemons' ids
	 * are so high that @clients has six levels, and each operation looks its client up often.
	 * No client ever leaves a table, because a change builds a new one. So these pointers need
	 * no references of their own.
	 */
	struct pbft_peer *shortcut[PBFT_CLIENT_SHORTCUTS];
};

/* Allocate a peer without keys or address. May sleep. Return NULL if out of memory. */
struct pbft_peer *pbft_peer_new(u32 id);
static inline struct pbft_peer *pbft_peer_get(struct pbft_peer *peer)
{
	refcount_inc(&peer->refs);
	return peer;
}

/* The last reference must be dropped in process context, after RCU readers are done. */
void pbft_peer_put(struct pbft_peer *peer);

struct pbft_nodes *pbft_nodes_new(u32 n);
/*
 * Add @peer, and take over the caller's reference on success. Return -EEXIST if its id is already
 * in use.
 */
int pbft_nodes_add(struct pbft_nodes *nodes, struct pbft_peer *peer);
void pbft_nodes_free(struct pbft_nodes *nodes);
/* Reset the cached routes, because our own address may have changed. */
void pbft_nodes_reset_routes(struct pbft_nodes *nodes);
/* Return the node with this id, or NULL. The caller keeps @nodes alive, usually by RCU. */
struct pbft_peer *pbft_peer_find(const struct pbft_nodes *nodes, u32 id);
/* Like pbft_peer_find(), but for a sub-client return the registered client whose keys it uses. */
struct pbft_peer *pbft_peer_of_sender(const struct pbft_nodes *nodes, u32 id);
/*
 * Return the struct that has the address and the last HELLO of node @id: @peer itself, or one of
 * the sub-clients that share its keys. Return NULL if that sub-client does not exist. Set @create
 * only after a message of @id has been authenticated. Any context.
 */
struct pbft_peer *pbft_peer_sub(struct pbft_peer *peer, u32 id, bool create);

void pbft_peer_set_addr(struct pbft_peer *peer, const union pbft_addr *addr);
union pbft_addr pbft_peer_addr(struct pbft_peer *peer);
struct pbft_path pbft_peer_path(struct pbft_peer *peer);

/* ---- keys ---------------------------------------------------------------- */

/* Compute the public key. Return false if @private_key is unusable or Curve25519 is missing. */
bool pbft_public_key(u8 public_key[PBFT_KEY_LEN],
		     const u8 private_key[PBFT_KEY_LEN]);
bool pbft_curve_available(void);

/*
 * Derive the peer's shared secret and its first keys: generation @tx_id for sending, and
 * generations 0 and 1 for receiving. Return 0 or -errno; -EKEYREJECTED: @public_key is unusable.
 */
int pbft_peer_derive(struct pbft_peer *peer, const struct pbft_identity *id,
		     const u8 public_key[PBFT_KEY_LEN], u8 tx_id);
/* Derive one MAC key from the peer's shared secret. May sleep. Return an ERR_PTR on failure. */
struct pbft_key *pbft_derive_key(const struct pbft_peer *peer,
				 const struct pbft_identity *id, u8 key_id,
				 bool tx);

/*
 * Derive the encryption key for one period of time from the peer's shared secret. May sleep. Return
 * an ERR_PTR on failure.
 */
struct pbft_traffic *pbft_derive_traffic(const struct pbft_peer *peer,
					 const struct pbft_identity *id, u8 key_id, u32 period,
					 bool tx);
/*
 * Make sure that @key has the encryption key for time period @period, which must be close to the
 * current time. Return 0 or -errno. Under key_mutex, unless @key is not published yet.
 */
int pbft_derive_slot(const struct pbft_peer *peer, const struct pbft_identity *id,
		     struct pbft_key *key, u32 period, bool tx);
/*
 * Derive the encryption keys of @key for the current time period. For a receive key (!@tx), also
 * derive those of the next period.
 */
int pbft_derive_current(const struct pbft_peer *peer, const struct pbft_identity *id,
			struct pbft_key *key, bool tx);

/* Return the key of generation @id, or NULL. Under RCU. */
struct pbft_key *pbft_key_find(struct pbft_key __rcu * const slots[2], u8 id);
/*
 * Store @key in one of the two @slots. Prefer the slot that holds the same key generation, then a
 * free slot, then the slot that does not hold generation @keep. Return the replaced key, which may
 * be freed after an RCU grace period. Under key_mutex.
 */
struct pbft_key *pbft_key_install(struct pbft_key __rcu *slots[2],
				  struct pbft_key *key, u8 keep);

/*
 * Empty the slot that does not hold generation @keep. Return its key, which may be freed after a
 * grace period, or NULL. Under key_mutex.
 */
struct pbft_key *pbft_key_retire(struct pbft_key __rcu *slots[2], u8 keep);

/*
 * Is key generation @a newer than @b? Generations never wrap, because a replayed old packet would
 * then count as the newest. After 255 a new epoch is needed.
 */
static inline bool pbft_key_newer(u8 a, u8 b)
{
	return a > b;
}

#endif /* PBFT_PEER_PEER_H */
