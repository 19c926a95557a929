/* SPDX-License-Identifier: GPL-2.0 */
/* The MAC key for one direction between two nodes, prepared for use on the data path. */
#ifndef PBFT_LIB_MAC_H
#define PBFT_LIB_MAC_H

#include <linux/workqueue.h>
#include "core/base/types.h"
#include "shared/siphash.h"
#include "aead.h"
#include "compat-sha256.h"

#define PBFT_MAC_NAME_MAX	63
#define PBFT_MAC_DEFAULT	PBFT_SIPHASH_NAME
#define PBFT_TRAFFIC_SLOTS	5

struct crypto_shash;

struct pbft_key {
	u8 id;			/* key generation, as in the message header */
	bool is_hmac;		/* the MAC is that of the SHA-256 library, with the key @hmac */
	struct crypto_shash *tfm;	/* else if NULL, the MAC is SipHash with the key @sip */
	union {
		struct hmac_sha256_key hmac;
		struct pbft_siphash_key sip;
	};
	/* The encryption keys of the same direction and generation: see peer/traffic.h. */
	struct pbft_traffic __rcu *traffic[PBFT_TRAFFIC_SLOTS];
	struct rcu_work free_work;
};

/**
 * pbft_mac_check() - is this MAC algorithm acceptable and available?
 * @name: PBFT_SIPHASH_NAME, or one that the crypto API knows
 * @why: set to an error message if not
 * Return: 0, -EINVAL, or -ENOMEM if it was not possible to find out. May sleep.
 */
int pbft_mac_check(const char *name, const char **why);

/*
 * Create generation @id of a key from PBFT_KEY_LEN bytes, which the caller wipes. May sleep. Return
 * an ERR_PTR on failure.
 */
struct pbft_key *pbft_key_new(const char *mac, u8 id, const u8 *key);
/* Free @key, which may be NULL. No RCU reader may still use it. */
void pbft_key_free(struct pbft_key *key);
/* Free @key, which may be NULL, from a work item after an RCU grace period. */
void pbft_key_free_rcu(struct pbft_key *key);

/* Compute the MAC of @data. Any context. Return 0, or -errno if the algorithm failed. */
int pbft_mac(const struct pbft_key *key, const void *data, u32 len,
	     u8 mac[PBFT_MAC_LEN]);
bool pbft_mac_ok(const struct pbft_key *key, const void *data, u32 len,
		 const u8 mac[PBFT_MAC_LEN]);

#endif /* PBFT_LIB_MAC_H */
