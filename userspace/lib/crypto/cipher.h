/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Fetches a cipher from libcrypto once for the process. With EVP_aes_256_gcm() and the like,
 * libcrypto fetches the cipher again for each new context. That takes a global lock, and OpenSSL
 * 3.0 can crash there if an allocation fails.
 */
#ifndef PBFT_LIB_CRYPTO_CIPHER_H
#define PBFT_LIB_CRYPTO_CIPHER_H

#include <openssl/evp.h>
#include <stdatomic.h>

struct pbft_cipher_cache {
	void *_Atomic cipher;
};

/*
 * Return the cipher @name, or NULL on failure. The first call fetches it from libcrypto and stores
 * it in @cache. Any thread may call this.
 */
static inline const EVP_CIPHER *pbft_cipher(struct pbft_cipher_cache *cache, const char *name)
{
	void *cached = atomic_load(&cache->cipher), *fetched;

	if (cached)
		return cached;
	fetched = EVP_CIPHER_fetch(NULL, name, NULL);
	if (atomic_compare_exchange_strong(&cache->cipher, &cached, fetched))
		return fetched;
	EVP_CIPHER_free(fetched);
	return cached;
}

#endif /* PBFT_LIB_CRYPTO_CIPHER_H */
