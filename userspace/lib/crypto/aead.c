// SPDX-License-Identifier: GPL-2.0
#include <openssl/core_names.h>
#include <openssl/params.h>

#include "aead.h"
#include "provider.h"

static struct pbft_algorithm_cache gcm = {
	.operation = OSSL_OP_CIPHER,
	.name = "AES-256-GCM",
	.needed = BIT(OSSL_FUNC_CIPHER_NEWCTX) | BIT(OSSL_FUNC_CIPHER_FREECTX) |
		  BIT(OSSL_FUNC_CIPHER_ENCRYPT_INIT) | BIT(OSSL_FUNC_CIPHER_DECRYPT_INIT) |
		  BIT(OSSL_FUNC_CIPHER_UPDATE) | BIT(OSSL_FUNC_CIPHER_FINAL) |
		  BIT(OSSL_FUNC_CIPHER_GET_CTX_PARAMS),
};

/*
 * One of the OpenSSL provider's AES-GCM functions. gcm.fetched is valid whenever a cipher context
 * exists, because pbft_aead_set_key() fetches the algorithm before it creates one.
 */
#define FN(name, ID)	OSSL_FUNC_cipher_##name(&gcm.fetched->fn[OSSL_FUNC_CIPHER_##ID])

bool pbft_aead_set_key(struct pbft_aead *a, const u8 key[PBFT_KEY_LEN])
{
	const struct pbft_algorithm *algorithm = pbft_algorithm_fetch(&gcm);

	if (algorithm && !a->ctx)
		a->ctx = FN(newctx, NEWCTX)(algorithm->provider_ctx);
	if (a->ctx && FN(encrypt_init, ENCRYPT_INIT)(a->ctx, key, PBFT_KEY_LEN, NULL, 0, NULL) == 1)
		return true;
	pbft_aead_free(a);
	return false;
}

void pbft_aead_free(struct pbft_aead *a)
{
	if (a->ctx)
		FN(freectx, FREECTX)(a->ctx);
	a->ctx = NULL;
}

/* Process one message. When decrypting, the last step verifies the tag. */
static bool run(void *ctx, const void *ad, u32 ad_len, void *text, u32 len)
{
	size_t n;

	return FN(update, UPDATE)(ctx, NULL, &n, ad_len, ad, ad_len) == 1 &&
	       FN(update, UPDATE)(ctx, text, &n, len, text, len) == 1 &&
	       FN(final, FINAL)(ctx, text, &n, 0) == 1;
}

bool pbft_aead_encrypt(struct pbft_aead *a, const u8 nonce[PBFT_NONCE_LEN], const void *ad,
		       u32 ad_len, void *text, u32 len, u8 tag[PBFT_TAG_LEN])
{
	OSSL_PARAM params[] = {
		OSSL_PARAM_octet_string(OSSL_CIPHER_PARAM_AEAD_TAG, tag, PBFT_TAG_LEN),
		OSSL_PARAM_END
	};

	return FN(encrypt_init, ENCRYPT_INIT)(a->ctx, NULL, 0, nonce, PBFT_NONCE_LEN, NULL) == 1 &&
	       run(a->ctx, ad, ad_len, text, len) &&
	       FN(get_ctx_params, GET_CTX_PARAMS)(a->ctx, params) == 1;
}

bool pbft_aead_decrypt(struct pbft_aead *a, const u8 nonce[PBFT_NONCE_LEN], const void *ad,
		       u32 ad_len, void *text, u32 len, const u8 tag[PBFT_TAG_LEN])
{
	const OSSL_PARAM params[] = {
		OSSL_PARAM_octet_string(OSSL_CIPHER_PARAM_AEAD_TAG, (void *)tag, PBFT_TAG_LEN),
		OSSL_PARAM_END
	};

	return FN(decrypt_init, DECRYPT_INIT)(a->ctx, NULL, 0, nonce, PBFT_NONCE_LEN, params) == 1 &&
	       run(a->ctx, ad, ad_len, text, len);
}
