// SPDX-License-Identifier: GPL-2.0
#include "aead.h"
#include "cipher.h"

static struct pbft_cipher_cache gcm_cipher;

bool pbft_aead_set_key(struct pbft_aead *a, const u8 key[PBFT_KEY_LEN])
{
	/*
	 * If @cipher is NULL, EVP_EncryptInit_ex() keeps the cipher of an existing context, and
	 * fails for a new context.
	 */
	const EVP_CIPHER *cipher = a->ctx ? NULL : pbft_cipher(&gcm_cipher, "AES-256-GCM");

	a->ctx = a->ctx ?: EVP_CIPHER_CTX_new();
	if (a->ctx && EVP_EncryptInit_ex(a->ctx, cipher, NULL, key, NULL) == 1)
		return true;
	pbft_aead_free(a);
	return false;
}

void pbft_aead_free(struct pbft_aead *a)
{
	EVP_CIPHER_CTX_free(a->ctx);
	a->ctx = NULL;
}

static bool run(EVP_CIPHER_CTX *ctx, const u8 *nonce, const void *ad, u32 ad_len, void *text,
		u32 len, bool encrypt)
{
	int n;

	return EVP_CipherInit_ex(ctx, NULL, NULL, NULL, nonce, encrypt) == 1 &&
	       EVP_CipherUpdate(ctx, NULL, &n, ad, ad_len) == 1 &&
	       EVP_CipherUpdate(ctx, text, &n, text, len) == 1;
}

bool pbft_aead_encrypt(struct pbft_aead *a, const u8 nonce[PBFT_NONCE_LEN], const void *ad,
		       u32 ad_len, void *text, u32 len, u8 tag[PBFT_TAG_LEN])
{
	int n;

	return run(a->ctx, nonce, ad, ad_len, text, len, true) &&
	       EVP_CipherFinal_ex(a->ctx, text, &n) == 1 &&
	       EVP_CIPHER_CTX_ctrl(a->ctx, EVP_CTRL_AEAD_GET_TAG, PBFT_TAG_LEN, tag) == 1;
}

bool pbft_aead_decrypt(struct pbft_aead *a, const u8 nonce[PBFT_NONCE_LEN], const void *ad,
		       u32 ad_len, void *text, u32 len, const u8 tag[PBFT_TAG_LEN])
{
	int n;

	return run(a->ctx, nonce, ad, ad_len, text, len, false) &&
	       EVP_CIPHER_CTX_ctrl(a->ctx, EVP_CTRL_AEAD_SET_TAG, PBFT_TAG_LEN, (void *)tag) == 1 &&
	       EVP_CipherFinal_ex(a->ctx, text, &n) == 1;
}
