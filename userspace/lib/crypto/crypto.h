/* SPDX-License-Identifier: GPL-2.0 */
/* Keys and MACs in userspace, on libcrypto; see kmod/core/base/kdf.h for how keys are derived. */
#ifndef PBFT_LIB_CRYPTO_CRYPTO_H
#define PBFT_LIB_CRYPTO_CRYPTO_H

#include <pbft/key.h>

#include "algorithms.h"
#include "shared/siphash.h"
#include "core/base/types.h"
#include "core/base/hash.h"
#include "core/base/wire.h"

#define PBFT_CURVE_KEY_LEN	32

/* Like pbft_key_generate() and pbft_key_public(), but the arguments must not be NULL. */
int pbft_genkey(u8 private_key[32]);
int pbft_pubkey(u8 public_key[32], const u8 private_key[32]);

#define PBFT_MAC_DEFAULT	PBFT_SIPHASH_NAME
/* The MAC that pbftctl init chooses. The module takes it from the kernel's crypto API. */
#define PBFT_MAC_STANDARD	"hmac(sha256)"
/* The names that pbft_mac_by_name() accepts, for error messages. */
#define PBFT_MAC_NAMES		PBFT_SIPHASH_NAME " and " PBFT_MAC_STANDARD

enum pbft_mac_kind {
	PBFT_MAC_SIPHASH,
	PBFT_MAC_HMAC_SHA256,
};

/* Look up a Mac name from the cluster file. Return false if userspace does not implement it. */
bool pbft_mac_by_name(enum pbft_mac_kind *kind, const char *name);

/*
 * The key for one direction of one pair of nodes. The inner and outer states of HMAC-SHA256 are
 * precomputed, so that a MAC needs no key schedule and no allocation.
 */
struct pbft_mac_key {
	union {
		struct pbft_siphash_key sip;
		/* Two SHA256_CTX: the states after hashing HMAC's inner and outer padded key. */
		u8 hmac[2 * 112];
	};
	u8 kind;		/* enum pbft_mac_kind */
	bool valid;
};

/* Initialize @k from @key. SipHash needs and uses only the first PBFT_SIPHASH_KEY_LEN bytes. */
void pbft_mac_key_set(struct pbft_mac_key *k, enum pbft_mac_kind kind,
		      const u8 *key, size_t len);
void pbft_mac(const struct pbft_mac_key *k, const void *data, size_t len,
	      u8 mac[PBFT_MAC_LEN]);
/* Verify a MAC in constant time. */
bool pbft_mac_ok(const struct pbft_mac_key *k, const void *data, size_t len,
		 const u8 mac[PBFT_MAC_LEN]);

/* Compute an HMAC-SHA256 without truncating it, for deriving keys. */
void pbft_hmac(u8 out[32], const u8 key[32], const void *data, size_t len);

struct pbft_pair_id {
	u64 cluster;
	u32 epoch;
	u32 self, peer;		/* node ids */
	enum pbft_mac_kind mac;
};

/* Compute the X25519 shared secret. Return -EKEYREJECTED for a public key of low order. */
int pbft_shared_secret(u8 shared[32], const u8 own_private[32],
		       const u8 peer_public[32]);

/*
 * Derive the key of one direction between id->self and id->peer: for our messages if @tx, else for
 * the peer's. @key_id is the sender's key generation. Given the shared secret this costs only two
 * short hashes, so it is safe to do for a generation seen in an unauthenticated packet.
 */
void pbft_pair_key_shared(const struct pbft_pair_id *id, const u8 shared[32],
			  const u8 own_public[32], const u8 peer_public[32],
			  u8 key_id, bool tx, struct pbft_mac_key *out);

/*
 * Like pbft_key_load(), but also refuse a file that its group can read. This is for the keys of
 * replicas and administrators.
 */
int pbft_key_load_unshared(const char *path, bool lax, u8 private_key[32], char *err,
			   size_t errlen);

#endif /* PBFT_LIB_CRYPTO_CRYPTO_H */
