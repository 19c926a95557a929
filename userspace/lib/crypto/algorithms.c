// SPDX-License-Identifier: GPL-2.0
#include <errno.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <stdatomic.h>
#include <string.h>

#include "algorithms.h"
#include "core/base/types.h"

#define LACKS(name, purpose) \
	"libcrypto lacks " name ", which kpbft needs" purpose \
	": does OpenSSL's configuration allow only FIPS algorithms?"

static const struct algorithm {
	enum pbft_need need;
	int key_type;		/* for an algorithm with key pairs */
	const char *cipher;	/* for a cipher */
	const char *text;
} algorithms[] = {
	{ PBFT_NEED_X25519, EVP_PKEY_X25519, NULL, LACKS("X25519", "") },
	{ PBFT_NEED_ED25519, EVP_PKEY_ED25519, NULL, LACKS("Ed25519", " for signatures") },
	{ PBFT_NEED_AES_GCM, 0, "AES-256-GCM", LACKS("AES-256-GCM", " for Encrypt = yes") },
	{ PBFT_NEED_AES_CTR, 0, "AES-256-CTR", LACKS("AES-256-CTR", " for the state's digest") },
};

static const char *_Atomic missing;
static atomic_bool reported;
static atomic_uint found;

int pbft_crypto_failure(enum pbft_need need)
{
	if (ERR_GET_REASON(ERR_peek_error()) != ERR_R_UNSUPPORTED)
		return -ENOMEM;
	for (size_t i = 0; i < ARRAY_SIZE(algorithms); i++)
		if (algorithms[i].need == need)
			missing = algorithms[i].text;
	return -ENOPKG;
}

void pbft_cipher_failure(const char *name)
{
	for (size_t i = 0; i < ARRAY_SIZE(algorithms); i++)
		if (algorithms[i].cipher && !strcmp(algorithms[i].cipher, name))
			pbft_crypto_failure(algorithms[i].need);
}

static int probe(const struct algorithm *a)
{
	static const u8 any_key[32] = { 9 };
	EVP_CIPHER *cipher = NULL;
	EVP_PKEY *key = NULL;
	int rc;

	ERR_clear_error();
	if (a->cipher)
		cipher = EVP_CIPHER_fetch(NULL, a->cipher, NULL);
	else
		key = EVP_PKEY_new_raw_public_key(a->key_type, NULL, any_key, sizeof(any_key));
	rc = cipher || key ? 0 : pbft_crypto_failure(a->need);
	EVP_CIPHER_free(cipher);
	EVP_PKEY_free(key);
	ERR_clear_error();
	if (!rc)
		found |= a->need;
	return rc;
}

int pbft_crypto_require(unsigned int needs)
{
	int rc = 0;

	for (size_t i = 0; !rc && i < ARRAY_SIZE(algorithms); i++)
		if (needs & ~found & algorithms[i].need)
			rc = probe(&algorithms[i]);
	return rc;
}

bool pbft_crypto_incomplete(void)
{
	return missing;
}

bool pbft_crypto_unreported(void)
{
	return missing && !reported;
}

const char *pbft_crypto_missing_text(void)
{
	const char *text = missing;

	reported = true;
	return text ?: "libcrypto lacks an algorithm that kpbft needs";
}
