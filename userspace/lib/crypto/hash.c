// SPDX-License-Identifier: GPL-2.0
/* Implements pbft_hash(), the SHA-256 that the protocol core needs, with libcrypto. */
/* The deprecated SHA256_*() functions are used because, unlike EVP, they allocate nothing. */
#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/sha.h>

#include "core/base/hash.h"

void pbft_hash(struct pbft_digest *out, const struct pbft_iov *iov,
	       unsigned int cnt)
{
	SHA256_CTX ctx;
	unsigned int i;

	SHA256_Init(&ctx);
	for (i = 0; i < cnt; i++)
		SHA256_Update(&ctx, iov[i].base, iov[i].len);
	SHA256_Final(out->b, &ctx);
}
