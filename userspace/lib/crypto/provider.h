/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Direct calls to the provider that implements a cipher of libcrypto: see provider-cipher(7). The
 * EVP functions wrap the same calls, but look up parameters by name for every message. For a short
 * datagram that takes almost as long as the encryption itself.
 */
#ifndef PBFT_LIB_CRYPTO_PROVIDER_H
#define PBFT_LIB_CRYPTO_PROVIDER_H

#include <openssl/core_dispatch.h>
#include <openssl/types.h>
#include <stdatomic.h>

/* The functions of one algorithm, indexed by their ids, such as OSSL_FUNC_CIPHER_UPDATE. */
struct pbft_algorithm {
	/* Holding this reference keeps libcrypto from unloading the provider. */
	EVP_CIPHER *cipher;
	void *provider_ctx;
	OSSL_DISPATCH fn[16];
};

/*
 * Caches the algorithm @name once it has been fetched from libcrypto. Fetching it only once
 * matters, because each fetch takes a global lock, and can crash OpenSSL 3.0 if an allocation
 * fails.
 */
struct pbft_algorithm_cache {
	int operation;		/* OSSL_OP_CIPHER */
	const char *name;
	unsigned int needed;	/* bitmap of the ids of the functions that the caller uses */
	struct pbft_algorithm *_Atomic fetched;
};

/*
 * Return the algorithm of this name from the provider that libcrypto's configuration selects, or
 * NULL if libcrypto lacks it or has no memory. Any thread may call this.
 */
const struct pbft_algorithm *pbft_algorithm_fetch(struct pbft_algorithm_cache *cache);

#endif /* PBFT_LIB_CRYPTO_PROVIDER_H */
