// SPDX-License-Identifier: GPL-2.0
/*
 * This uses libcrypto's GCM mode over its AES, and not the EVP cipher that combines them. That one
 * looks up parameters by name for each message, which takes longer than encrypting a small one.
 */
#include <endian.h>

#include <openssl/evp.h>
#include <openssl/modes.h>

#include "aead.h"

#define BLOCK	16
#define CHUNK	96	/* blocks for one call of the cipher; enough for the default Mtu */

struct pbft_aead_key {
	EVP_CIPHER_CTX *aes;
	GCM128_CONTEXT *gcm;
	bool failed;		/* in a callback, which cannot return an error */
};

static void aes_blocks(struct pbft_aead_key *k, void *out, const void *in, size_t count)
{
	k->failed |= EVP_Cipher(k->aes, out, in, count * BLOCK) <= 0;
}

static void aes_block(const u8 in[BLOCK], u8 out[BLOCK], const void *key)
{
	aes_blocks((void *)key, out, in, 1);
}

/* The mode's ctr128_f: whole blocks, with a big-endian counter in the last four bytes of @iv. */
static void aes_stream(const u8 *in, u8 *out, size_t count, const void *key, const u8 iv[BLOCK])
{
	typedef u8 block __attribute__((vector_size(BLOCK))) __aligned(1);
	block pad[CHUNK];
	u32 counter, field;

	memcpy(&field, iv + PBFT_NONCE_LEN, sizeof(field));
	counter = be32toh(field);
	while (count) {
		const size_t part = min_t(size_t, count, CHUNK);

		for (size_t i = 0; i < part; i++) {
			field = htobe32(counter++);
			memcpy(&pad[i], iv, PBFT_NONCE_LEN);
			memcpy((u8 *)&pad[i] + PBFT_NONCE_LEN, &field, sizeof(field));
		}
		aes_blocks((void *)key, pad, pad, part);
		for (size_t i = 0; i < part; i++, in += BLOCK, out += BLOCK)
			*(block *)out = *(const block *)in ^ pad[i];
		count -= part;
	}
}

static bool set_key(struct pbft_aead_key *k, const u8 key[PBFT_KEY_LEN])
{
	const EVP_CIPHER *cipher = k->aes ? NULL : EVP_aes_256_ecb();

	k->aes = k->aes ?: EVP_CIPHER_CTX_new();
	if (!k->aes || EVP_EncryptInit_ex(k->aes, cipher, NULL, key, NULL) != 1)
		return false;
	k->failed = false;
	if (k->gcm)
		CRYPTO_gcm128_init(k->gcm, k, aes_block);
	else
		k->gcm = CRYPTO_gcm128_new(k, aes_block);
	return k->gcm && !k->failed;
}

bool pbft_aead_set_key(struct pbft_aead *a, const u8 key[PBFT_KEY_LEN])
{
	a->ctx = a->ctx ?: calloc(1, sizeof(struct pbft_aead_key));
	if (a->ctx && set_key(a->ctx, key))
		return true;
	pbft_aead_free(a);
	return false;
}

void pbft_aead_free(struct pbft_aead *a)
{
	struct pbft_aead_key *k = a->ctx;

	if (!k)
		return;
	CRYPTO_gcm128_release(k->gcm);
	EVP_CIPHER_CTX_free(k->aes);
	free(k);
	a->ctx = NULL;
}

static bool begin(struct pbft_aead_key *k, const u8 *nonce, const void *ad, u32 ad_len)
{
	k->failed = false;
	CRYPTO_gcm128_setiv(k->gcm, nonce, PBFT_NONCE_LEN);
	return !CRYPTO_gcm128_aad(k->gcm, ad, ad_len);
}

bool pbft_aead_encrypt(struct pbft_aead *a, const u8 nonce[PBFT_NONCE_LEN], const void *ad,
		       u32 ad_len, void *text, u32 len, u8 tag[PBFT_TAG_LEN])
{
	struct pbft_aead_key *k = a->ctx;

	if (!begin(k, nonce, ad, ad_len) ||
	    CRYPTO_gcm128_encrypt_ctr32(k->gcm, text, text, len, aes_stream))
		return false;
	CRYPTO_gcm128_tag(k->gcm, tag, PBFT_TAG_LEN);
	return !k->failed;
}

bool pbft_aead_decrypt(struct pbft_aead *a, const u8 nonce[PBFT_NONCE_LEN], const void *ad,
		       u32 ad_len, void *text, u32 len, const u8 tag[PBFT_TAG_LEN])
{
	struct pbft_aead_key *k = a->ctx;

	return begin(k, nonce, ad, ad_len) &&
	       !CRYPTO_gcm128_decrypt_ctr32(k->gcm, text, text, len, aes_stream) &&
	       !CRYPTO_gcm128_finish(k->gcm, tag, PBFT_TAG_LEN) && !k->failed;
}
