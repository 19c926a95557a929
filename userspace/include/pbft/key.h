/* SPDX-License-Identifier: GPL-2.0 */
/* Key pairs of clients and replicas: Curve25519, 32 bytes each. See pbft_key(3). */
#ifndef PBFT_PUBLIC_KEY_H
#define PBFT_PUBLIC_KEY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define PBFT_KEY_TEXT_LEN	44	/* base64 of a key, without NUL */

/* A fresh private key. Return 0 or -errno. */
int pbft_key_generate(uint8_t private_key[32]);
/* The public key that belongs to it. Return 0 or -errno. */
int pbft_key_public(uint8_t public_key[32], const uint8_t private_key[32]);

/*
 * Read a private key file: one line of base64, '#' comments allowed. Refuses a
 * regular file that others may read (mode & 077) unless @lax. On failure
 * @err holds a sentence that names the file; it may be NULL. Return 0 or -errno.
 */
int pbft_key_load(const char *path, bool lax, uint8_t private_key[32],
		  char *err, size_t errlen);
/* The same from a descriptor, @name standing for the file in errors. */
int pbft_key_read(int fd, const char *name, bool lax, uint8_t private_key[32],
		  char *err, size_t errlen);

void pbft_key_to_text(char text[PBFT_KEY_TEXT_LEN + 1], const uint8_t key[32]);
/* false: not the base64 of 32 bytes, in canonical form */
bool pbft_key_from_text(uint8_t key[32], const char *text);

#ifdef __cplusplus
}
#endif

#endif /* PBFT_PUBLIC_KEY_H */
