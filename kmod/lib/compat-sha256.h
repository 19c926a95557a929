/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Since Linux 6.17 the SHA-256 library uses the processor's SHA instructions, has HMAC, and is
 * cheaper to call than the crypto API. Code that uses it tests PBFT_SHA256_LIB. For older kernels,
 * this part of compat.h declares only enough for that code to compile.
 */
#ifndef PBFT_LIB_COMPAT_SHA256_H
#define PBFT_LIB_COMPAT_SHA256_H

#include <crypto/sha2.h>
#include "compat-probed.h"

#ifdef HAVE_HMAC_SHA256
#define PBFT_SHA256_LIB	IS_REACHABLE(CONFIG_CRYPTO_LIB_SHA256)
#else
#define PBFT_SHA256_LIB	0
#define sha256_ctx	sha256_state

struct hmac_sha256_key {};

void hmac_sha256_preparekey(struct hmac_sha256_key *key, const u8 *raw, size_t len);
void hmac_sha256(const struct hmac_sha256_key *key, const u8 *data, size_t len, u8 *out);
#endif

#endif /* PBFT_LIB_COMPAT_SHA256_H */
