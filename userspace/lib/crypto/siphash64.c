// SPDX-License-Identifier: GPL-2.0
#include <openssl/core_names.h>
#include <openssl/params.h>

#include "provider.h"
#include "siphash64.h"

static struct pbft_algorithm_cache siphash = {
	.operation = OSSL_OP_MAC,
	.name = OSSL_MAC_NAME_SIPHASH,
	.needed = BIT(OSSL_FUNC_MAC_NEWCTX) | BIT(OSSL_FUNC_MAC_FREECTX) | BIT(OSSL_FUNC_MAC_INIT) |
		  BIT(OSSL_FUNC_MAC_UPDATE) | BIT(OSSL_FUNC_MAC_FINAL),
};

/*
 * Look up a function of OpenSSL's SipHash provider. This needs siphash.fetched, which is always set
 * once a MAC context exists.
 */
#define FN(name, ID)	OSSL_FUNC_mac_##name(&siphash.fetched->fn[OSSL_FUNC_MAC_##ID])

bool pbft_siphash64_set_key(struct pbft_siphash64 *s, const u8 key[PBFT_NONCE_KEY_LEN])
{
	const struct pbft_algorithm *algorithm = pbft_algorithm_fetch(&siphash);
	size_t size = sizeof(u64);
	const OSSL_PARAM params[] = {
		OSSL_PARAM_size_t(OSSL_MAC_PARAM_SIZE, &size), OSSL_PARAM_END
	};

	if (algorithm && !s->ctx)
		s->ctx = FN(newctx, NEWCTX)(algorithm->provider_ctx);
	memcpy(s->key, key, sizeof(s->key));
	if (s->ctx && FN(init, INIT)(s->ctx, s->key, sizeof(s->key), params) == 1)
		return true;
	pbft_siphash64_free(s);
	return false;
}

void pbft_siphash64_free(struct pbft_siphash64 *s)
{
	if (s->ctx)
		FN(freectx, FREECTX)(s->ctx);
	explicit_bzero(s, sizeof(*s));
}

bool pbft_siphash64(struct pbft_siphash64 *s, const void *data, u32 len, u64 *hash)
{
	__le64 out;
	size_t got;

	if (FN(init, INIT)(s->ctx, s->key, sizeof(s->key), NULL) != 1 ||
	    FN(update, UPDATE)(s->ctx, data, len) != 1 ||
	    FN(final, FINAL)(s->ctx, (u8 *)&out, &got, sizeof(out)) != 1)
		return false;
	*hash = le64_to_cpu(out);
	return true;
}
