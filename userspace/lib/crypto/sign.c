// SPDX-License-Identifier: GPL-2.0
#include <errno.h>
#include <openssl/err.h>
#include <openssl/evp.h>

#include "algorithms.h"
#include "sign.h"

struct pbft_digest pbft_hash_labelled(const char *label, const void *data, size_t len)
{
	const struct pbft_iov iov[] = { { label, strlen(label) + 1 }, { data, len } };
	struct pbft_digest d;

	pbft_hash(&d, iov, ARRAY_SIZE(iov));
	return d;
}

static EVP_PKEY *pair_of(const u8 private_key[32])
{
	struct pbft_digest seed = pbft_hash_labelled("pbft sign key v1", private_key, 32);
	EVP_PKEY *pair = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, seed.b, sizeof(seed));

	explicit_bzero(&seed, sizeof(seed));
	return pair;
}

static int finish(EVP_PKEY *key, EVP_MD_CTX *ctx, bool good)
{
	const bool missing = !key && pbft_crypto_require(PBFT_NEED_ED25519) == -ENOPKG;

	EVP_MD_CTX_free(ctx);
	EVP_PKEY_free(key);
	if (good)
		return 0;
	ERR_clear_error();
	return missing ? -ENOPKG : -EIO;
}

int pbft_sign_key(u8 sign_key[32], const u8 private_key[32])
{
	EVP_PKEY *pair = pair_of(private_key);
	size_t len = 32;

	return finish(pair, NULL, pair && EVP_PKEY_get_raw_public_key(pair, sign_key, &len) == 1);
}

int pbft_sign_bytes(u8 signature[PBFT_SIGNATURE_LEN], const u8 private_key[32], const void *what,
		    size_t size)
{
	EVP_PKEY *pair = pair_of(private_key);
	EVP_MD_CTX *ctx = EVP_MD_CTX_new();
	size_t len = PBFT_SIGNATURE_LEN;

	return finish(pair, ctx, pair && ctx &&
		      EVP_DigestSignInit(ctx, NULL, NULL, NULL, pair) == 1 &&
		      EVP_DigestSign(ctx, signature, &len, what, size) == 1);
}

/* Return 1 if the signature is valid, 0 if libcrypto rejects it, or -ENOMEM. */
static int verify_once(const u8 *signature, const u8 *sign_key, const void *what, size_t size)
{
	EVP_MD_CTX *ctx = EVP_MD_CTX_new();
	EVP_PKEY *key = EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, NULL, sign_key, 32);
	int ret = -ENOMEM;

	if (key && ctx && EVP_DigestVerifyInit(ctx, NULL, NULL, NULL, key) == 1) {
		errno = 0;
		ret = EVP_DigestVerify(ctx, signature, PBFT_SIGNATURE_LEN, what, size);
		if (ret < 0 || (!ret && errno == ENOMEM))
			ret = -ENOMEM;
	}
	finish(key, ctx, ret > 0);
	return ret;
}

/*
 * EVP_DigestVerify() returns 0 both for an invalid signature and for a failure inside the provider,
 * and its error queue does not tell them apart. A rejection therefore counts only if errno is not
 * ENOMEM, which a failed allocation would have set, and if a second attempt rejects the signature
 * too.
 */
int pbft_verify_bytes(const u8 signature[PBFT_SIGNATURE_LEN], const u8 sign_key[32],
		      const void *what, size_t size)
{
	return verify_once(signature, sign_key, what, size) ?:
	       verify_once(signature, sign_key, what, size);
}

int pbft_sign(u8 signature[PBFT_SIGNATURE_LEN], const u8 private_key[32],
	      const struct pbft_digest *what)
{
	return pbft_sign_bytes(signature, private_key, what->b, sizeof(*what));
}

int pbft_signature_verify(const u8 signature[PBFT_SIGNATURE_LEN], const u8 sign_key[32],
			  const struct pbft_digest *what)
{
	return pbft_verify_bytes(signature, sign_key, what->b, sizeof(*what));
}
