/* SPDX-License-Identifier: GPL-2.0 */
/* Ed25519 signatures of members and administrators. Protocol messages are not signed. */
#ifndef PBFT_LIB_CRYPTO_SIGN_H
#define PBFT_LIB_CRYPTO_SIGN_H

#include "core/base/hash.h"

#define PBFT_SIGNATURE_LEN	64

/*
 * pbft_sign_key() computes a node's public signing key (SignKey in the cluster file), and
 * pbft_sign() signs a digest. The Ed25519 key pair is derived from the node's X25519 @private_key.
 * Both return 0, -ENOPKG if libcrypto lacks Ed25519, or -EIO.
 */
int pbft_sign_key(u8 sign_key[32], const u8 private_key[32]);
int pbft_sign(u8 signature[PBFT_SIGNATURE_LEN], const u8 private_key[32],
	      const struct pbft_digest *what);
/*
 * Return 1 if @signature is valid, 0 if it is invalid, or -ENOMEM if libcrypto could not verify it.
 * -ENOMEM affects only this replica, so it must never become the result of an operation.
 */
int pbft_signature_verify(const u8 signature[PBFT_SIGNATURE_LEN], const u8 sign_key[32],
			  const struct pbft_digest *what);

/*
 * The same for the text of a signed note. Each is longer than a digest, so neither kind of signature
 * can pass for the other.
 */
int pbft_sign_bytes(u8 signature[PBFT_SIGNATURE_LEN], const u8 private_key[32], const void *what,
		    size_t size);
int pbft_verify_bytes(const u8 signature[PBFT_SIGNATURE_LEN], const u8 sign_key[32],
		      const void *what, size_t size);

/* SHA-256 of @label, its NUL, and @data. The label provides domain separation. */
struct pbft_digest pbft_hash_labelled(const char *label, const void *data, size_t len);

#endif /* PBFT_LIB_CRYPTO_SIGN_H */
