// SPDX-License-Identifier: GPL-2.0
/*
 * Computes MACs, with our own SipHash, the kernel's SHA-256 library, or an algorithm of its crypto
 * API, which takes one transform for each peer and direction. Keys are set up in advance, so that
 * the data path neither allocates nor sleeps.
 */
#include <crypto/hash.h>
#include <linux/err.h>
#include <linux/string.h>
#include "compat.h"
#include "instance.h"
#include "mac.h"

static bool is_siphash(const char *name)
{
	return !strcmp(name, PBFT_SIPHASH_NAME);
}

/*
 * Accept only constructions that are a PRF for messages of any length. A bare "cbcmac(aes)" or
 * "ghash" would accept our key, but its MACs could be forged.
 */
static const char * const families[] = { "hmac(", "cmac(", "blake2" };

static bool family_known(const char *name)
{
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(families); i++) {
		if (!strncmp(name, families[i], strlen(families[i])))
			return true;
	}
	return false;
}

int pbft_mac_check(const char *name, const char **why)
{
	static const u8 probe[PBFT_KEY_LEN];
	struct pbft_key *key;

	if (is_siphash(name))
		return 0;
	if (!family_known(name)) {
		*why = "the MAC must be siphash128, hmac(...), cmac(...) or blake2...";
		return -EINVAL;
	}
	key = pbft_key_new(name, 0, probe);
	if (IS_ERR(key)) {
		if (PTR_ERR(key) == -ENOMEM) {
			*why = "no memory for a MAC key";
			return -ENOMEM;
		}
		*why = "this kernel does not provide that MAC algorithm";
		return -EINVAL;
	}
	pbft_key_free(key);
	return 0;
}

static struct crypto_shash *tfm_new(const char *mac, const u8 *bytes)
{
	struct crypto_shash *tfm = crypto_alloc_shash(mac, 0, 0);
	int err = -EINVAL;

	if (IS_ERR(tfm))
		return tfm;
	if (crypto_shash_digestsize(tfm) >= PBFT_MAC_LEN)
		err = crypto_shash_setkey(tfm, bytes, PBFT_KEY_LEN);
	if (!err)
		return tfm;
	crypto_free_shash(tfm);
	return ERR_PTR(err);
}

struct pbft_key *pbft_key_new(const char *mac, u8 id, const u8 *bytes)
{
	struct pbft_key *key;
	int err;

	key = kzalloc(sizeof(*key), GFP_KERNEL_ACCOUNT);
	if (!key)
		return ERR_PTR(-ENOMEM);
	key->id = id;
	if (is_siphash(mac)) {
		pbft_siphash_key_set(&key->sip, bytes);
		return key;
	}
	if (PBFT_SHA256_LIB && !strcmp(mac, "hmac(sha256)")) {
		key->is_hmac = true;
		hmac_sha256_preparekey(&key->hmac, bytes, PBFT_KEY_LEN);
		return key;
	}
	key->tfm = tfm_new(mac, bytes);
	if (!IS_ERR(key->tfm))
		return key;
	err = PTR_ERR(key->tfm);
	kfree(key);
	return ERR_PTR(err);
}

void pbft_key_free(struct pbft_key *key)
{
	int i;

	if (!key)
		return;
	for (i = 0; i < PBFT_TRAFFIC_SLOTS; i++)
		pbft_traffic_free(rcu_dereference_protected(key->traffic[i], true));
	if (key->tfm)
		crypto_free_shash(key->tfm);	/* wipes the key */
	kfree_sensitive(key);
}

static void free_work_fn(struct work_struct *work)
{
	pbft_key_free(container_of(to_rcu_work(work), struct pbft_key, free_work));
}

void pbft_key_free_rcu(struct pbft_key *key)
{
	if (!key)
		return;
	/* Free from a work item, because crypto transforms must not be freed in a softirq. */
	INIT_RCU_WORK(&key->free_work, free_work_fn);
	queue_rcu_work(pbft_wq, &key->free_work);
}

/* Not inlined, so that the SipHash path does not pay for this large stack frame. */
static noinline int mac_by_tfm(const struct pbft_key *key, const void *data,
			       u32 len, u8 mac[PBFT_MAC_LEN])
{
	SHASH_DESC_ON_STACK(desc, key->tfm);
	u8 full[HASH_MAX_DIGESTSIZE];
	int err;

	desc->tfm = key->tfm;
	err = crypto_shash_digest(desc, data, len, full);
	if (!err)
		memcpy(mac, full, PBFT_MAC_LEN);
	shash_desc_zero(desc);
	return err;
}

int pbft_mac(const struct pbft_key *key, const void *data, u32 len,
	     u8 mac[PBFT_MAC_LEN])
{
	BUILD_BUG_ON(PBFT_SIPHASH_LEN != PBFT_MAC_LEN);

	if (PBFT_SHA256_LIB && key->is_hmac) {
		u8 full[SHA256_DIGEST_SIZE];

		hmac_sha256(&key->hmac, data, len, full);
		memcpy(mac, full, PBFT_MAC_LEN);
		return 0;
	}
	if (key->tfm)
		return mac_by_tfm(key, data, len, mac);
	pbft_siphash(&key->sip, data, len, mac);
	return 0;
}

bool pbft_mac_ok(const struct pbft_key *key, const void *data, u32 len,
		 const u8 mac[PBFT_MAC_LEN])
{
	u8 want[PBFT_MAC_LEN];

	return !pbft_mac(key, data, len, want) &&
	       !crypto_memneq(want, mac, PBFT_MAC_LEN);
}
