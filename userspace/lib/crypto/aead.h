/* SPDX-License-Identifier: GPL-2.0 */
/* AES-256-GCM, on libcrypto. */
#ifndef PBFT_LIB_CRYPTO_AEAD_H
#define PBFT_LIB_CRYPTO_AEAD_H

#include "shared/crypt.h"

/* A cipher context with its key. A zeroed struct is valid and has no key yet. */
struct pbft_aead {
	void *ctx;
};

/* Set or replace the key. Return false if libcrypto lacks memory or the cipher. */
bool pbft_aead_set_key(struct pbft_aead *a, const u8 key[PBFT_KEY_LEN]);
void pbft_aead_free(struct pbft_aead *a);

/* Encrypt or decrypt the @len bytes at @text in place. After a failure they are undefined. */
bool pbft_aead_encrypt(struct pbft_aead *a, const u8 nonce[PBFT_NONCE_LEN], const void *ad,
		       u32 ad_len, void *text, u32 len, u8 tag[PBFT_TAG_LEN]);
bool pbft_aead_decrypt(struct pbft_aead *a, const u8 nonce[PBFT_NONCE_LEN], const void *ad,
		       u32 ad_len, void *text, u32 len, const u8 tag[PBFT_TAG_LEN]);

#endif /* PBFT_LIB_CRYPTO_AEAD_H */
