/* SPDX-License-Identifier: GPL-2.0 */
/* SipHash-2-4 with a 64-bit result, on libcrypto. Encryption derives its nonces with it. */
#ifndef PBFT_LIB_CRYPTO_SIPHASH64_H
#define PBFT_LIB_CRYPTO_SIPHASH64_H

#include "shared/crypt.h"

/* A context with its key. A zeroed struct is valid and has no key yet. */
struct pbft_siphash64 {
	void *ctx;
	u8 key[PBFT_NONCE_KEY_LEN];
};

/* Set or replace the key. Return false if libcrypto lacks memory or the algorithm. */
bool pbft_siphash64_set_key(struct pbft_siphash64 *s, const u8 key[PBFT_NONCE_KEY_LEN]);
void pbft_siphash64_free(struct pbft_siphash64 *s);
bool pbft_siphash64(struct pbft_siphash64 *s, const void *data, u32 len, u64 *hash);

#endif /* PBFT_LIB_CRYPTO_SIPHASH64_H */
