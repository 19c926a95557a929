// SPDX-License-Identifier: GPL-2.0
/*
 * LtHash16 (lthash.h). An element's vector is the AES-256-CTR key stream with its digest as the
 * key.
 */
#include <errno.h>
#include <openssl/evp.h>

#include "lib/crypto/provider.h"
#include "lthash.h"

static bool expand(struct pbft_expander *x, const struct pbft_digest *key, struct pbft_lthash *out)
{
	static const u8 zero[sizeof(*out)];
	static struct pbft_algorithm_cache cache = {
		.operation = OSSL_OP_CIPHER, .name = "AES-256-CTR",
	};
	int len;

	if (!x->ctx) {
		const struct pbft_algorithm *ctr = pbft_algorithm_fetch(&cache);

		x->ctx = ctr ? EVP_CIPHER_CTX_new() : NULL;
		if (!x->ctx || !EVP_EncryptInit_ex(x->ctx, ctr->cipher, NULL, NULL, NULL))
			return false;
	}
	return EVP_EncryptInit_ex(x->ctx, NULL, NULL, key->b, zero) &&
	       EVP_EncryptUpdate(x->ctx, (u8 *)out, &len, zero, sizeof(zero));
}

int pbft_lthash_update(struct pbft_lthash *h, struct pbft_expander *x,
		       const struct pbft_digest *element, bool remove)
{
	const u16 sign = remove ? 0xffff : 0;
	struct pbft_lthash v;

	if (!expand(x, element, &v)) {
		pbft_expander_free(x);
		return -ENOMEM;
	}
	for (u32 i = 0; i < PBFT_LTHASH_LANES; i++)
		h->lane[i] = cpu_to_le16(le16_to_cpu(h->lane[i]) +
					 ((le16_to_cpu(v.lane[i]) ^ sign) - sign));
	return 0;
}

void pbft_expander_free(struct pbft_expander *x)
{
	EVP_CIPHER_CTX_free(x->ctx);
	x->ctx = NULL;
}
