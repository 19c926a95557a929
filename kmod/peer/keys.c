// SPDX-License-Identifier: GPL-2.0
/*
 * Derives pairwise keys from Curve25519 key pairs, as core/base/kdf.h defines them, and keeps them
 * in each peer's key slots. Each rotation of a node's keys begins a new generation. The slots hold
 * the newest generation that the peer has used in its own messages, and the next one, so that a key
 * rotation loses no message. rx/receive.c handles a peer that skips generations. An old generation
 * is never accepted again.
 */
#include <linux/err.h>
#include <linux/slab.h>
#include <linux/string.h>
#include "core/base/kdf.h"
#include "core/base/hash.h"
#include "lib/compat.h"
#include "traffic.h"

#define HMAC_BLOCK 64

bool pbft_curve_available(void)
{
#ifdef HAVE_CURVE25519
	return true;
#else
	return false;
#endif
}

bool pbft_public_key(u8 public_key[PBFT_KEY_LEN],
		     const u8 private_key[PBFT_KEY_LEN])
{
#ifdef HAVE_CURVE25519
	u8 secret[PBFT_KEY_LEN];
	bool ok;

	memcpy(secret, private_key, sizeof(secret));
	curve25519_clamp_secret(secret);
	ok = curve25519_generate_public(public_key, secret);
	memzero_explicit(secret, sizeof(secret));
	return ok;
#else
	return false;
#endif
}

static bool shared_secret(u8 shared[PBFT_KEY_LEN],
			  const u8 private_key[PBFT_KEY_LEN],
			  const u8 public_key[PBFT_KEY_LEN])
{
#ifdef HAVE_CURVE25519
	u8 secret[PBFT_KEY_LEN];
	bool ok;

	memcpy(secret, private_key, sizeof(secret));
	curve25519_clamp_secret(secret);
	ok = curve25519(shared, secret, public_key);
	memzero_explicit(secret, sizeof(secret));
	return ok;
#else
	return false;
#endif
}

/* HMAC-SHA256 for key derivation. It supports only keys of PBFT_KEY_LEN bytes. */
static void kdf_hmac(struct pbft_digest *out, const u8 key[PBFT_KEY_LEN],
		     const void *data, size_t len)
{
	u8 pad[HMAC_BLOCK];
	struct pbft_digest inner;
	struct pbft_iov iov[2] = { { pad, sizeof(pad) }, { data, len } };
	unsigned int i;

	memset(pad, 0x36, sizeof(pad));
	for (i = 0; i < PBFT_KEY_LEN; i++)
		pad[i] ^= key[i];
	pbft_hash(&inner, iov, 2);

	memset(pad, 0x5c, sizeof(pad));
	for (i = 0; i < PBFT_KEY_LEN; i++)
		pad[i] ^= key[i];
	iov[1].base = &inner;
	iov[1].len = sizeof(inner);
	pbft_hash(out, iov, 2);

	memzero_explicit(pad, sizeof(pad));
	memzero_explicit(&inner, sizeof(inner));
}

static void kdf_input(struct pbft_kdf *kdf, const struct pbft_peer *peer,
		      const struct pbft_identity *id, u8 key_id, bool tx)
{
	if (tx)
		pbft_kdf_fill(kdf, id->cluster, id->epoch,
			      id->self, id->public_key,
			      peer->id, peer->public_key, key_id);
	else
		pbft_kdf_fill(kdf, id->cluster, id->epoch,
			      peer->id, peer->public_key,
			      id->self, id->public_key, key_id);
}

struct pbft_traffic *pbft_derive_traffic(const struct pbft_peer *peer,
					 const struct pbft_identity *id, u8 key_id, u32 period,
					 bool tx)
{
	struct pbft_digest bytes[2];
	struct pbft_traffic *t;
	struct pbft_kdf kdf;

	kdf_input(&kdf, peer, id, key_id, tx);
	pbft_crypt_kdf(&kdf, PBFT_KDF_TRAFFIC, period);
	kdf_hmac(&bytes[0], peer->shared, &kdf, sizeof(kdf));
	if (tx) {
		pbft_crypt_kdf(&kdf, PBFT_KDF_NONCE, period);
		kdf_hmac(&bytes[1], peer->shared, &kdf, sizeof(kdf));
	}
	t = pbft_traffic_new(period, bytes[0].b, tx ? bytes[1].b : NULL);
	memzero_explicit(bytes, sizeof(bytes));
	return t;
}

int pbft_derive_slot(const struct pbft_peer *peer, const struct pbft_identity *id,
		     struct pbft_key *key, u32 period, bool tx)
{
	const u32 slot = tx ? 0 : period % PBFT_TRAFFIC_FAR;
	struct pbft_traffic *old = rcu_dereference_protected(key->traffic[slot], true), *t;

	if (old && old->period == period)
		return 0;
	t = pbft_derive_traffic(peer, id, key->id, period, tx);
	if (IS_ERR(t))
		return PTR_ERR(t);
	rcu_assign_pointer(key->traffic[slot], t);
	pbft_traffic_free_rcu(old);
	return 0;
}

int pbft_derive_current(const struct pbft_peer *peer, const struct pbft_identity *id,
			struct pbft_key *key, bool tx)
{
	const u32 now = pbft_period_now();

	return pbft_derive_slot(peer, id, key, now, tx) ?:
	       tx ? 0 : pbft_derive_slot(peer, id, key, now + 1, tx);
}

struct pbft_key *pbft_derive_key(const struct pbft_peer *peer,
				 const struct pbft_identity *id, u8 key_id,
				 bool tx)
{
	struct pbft_digest bytes;
	struct pbft_key *key;
	struct pbft_kdf kdf;
	int err;

	kdf_input(&kdf, peer, id, key_id, tx);
	kdf_hmac(&bytes, peer->shared, &kdf, sizeof(kdf));
	key = pbft_key_new(id->mac, key_id, bytes.b);
	memzero_explicit(&bytes, sizeof(bytes));
	/*
	 * Clients may be many and idle, so the keys that decrypt a client's datagrams are derived
	 * only when its first datagram arrives.
	 */
	if (IS_ERR(key) || !id->encrypt || (!tx && peer->id >= PBFT_N_MAX))
		return key;
	err = pbft_derive_current(peer, id, key, tx);
	if (!err)
		return key;
	pbft_key_free(key);
	return ERR_PTR(err);
}

int pbft_peer_derive(struct pbft_peer *peer, const struct pbft_identity *id,
		     const u8 public_key[PBFT_KEY_LEN], u8 tx_id)
{
	struct pbft_key *key;
	u8 i;

	if (!shared_secret(peer->shared, id->private_key, public_key))
		return -EKEYREJECTED;
	memcpy(peer->public_key, public_key, PBFT_KEY_LEN);
	peer->derived = true;

	/*
	 * Nobody else can see the peer yet, so this needs no lock. After a failure, freeing the
	 * peer also frees the keys set so far.
	 */
	key = pbft_derive_key(peer, id, tx_id, true);
	if (IS_ERR(key))
		return PTR_ERR(key);
	RCU_INIT_POINTER(peer->tx[0], key);
	for (i = 0; i < 2; i++) {
		key = pbft_derive_key(peer, id, i, false);
		if (IS_ERR(key))
			return PTR_ERR(key);
		RCU_INIT_POINTER(peer->rx[i], key);
	}
	return 0;
}

struct pbft_key *pbft_key_find(struct pbft_key __rcu * const slots[2], u8 id)
{
	struct pbft_key *key;
	int i;

	for (i = 0; i < 2; i++) {
		key = rcu_dereference_check(slots[i], rcu_read_lock_bh_held());
		if (key && key->id == id)
			return key;
	}
	return NULL;
}

struct pbft_key *pbft_key_install(struct pbft_key __rcu *slots[2],
				  struct pbft_key *key, u8 keep)
{
	struct pbft_key *old[2];
	int i, slot;

	/* Callers hold the key_mutex of the instance, or own an unpublished peer. */
	for (i = 0; i < 2; i++)
		old[i] = rcu_dereference_protected(slots[i], true);
	if (old[0] && old[0]->id == key->id)
		slot = 0;
	else if (old[1] && old[1]->id == key->id)
		slot = 1;
	else if (!old[0] || !old[1])
		slot = old[0] ? 1 : 0;
	else
		slot = old[0]->id == keep ? 1 : 0;
	rcu_assign_pointer(slots[slot], key);
	return old[slot];
}

struct pbft_key *pbft_key_retire(struct pbft_key __rcu *slots[2], u8 keep)
{
	struct pbft_key *old;
	int i;

	for (i = 0; i < 2; i++) {
		old = rcu_dereference_protected(slots[i], true);
		if (!old || old->id == keep)
			continue;
		rcu_assign_pointer(slots[i], NULL);
		return old;
	}
	return NULL;
}
