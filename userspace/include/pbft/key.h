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

#define PBFT_KEY_TEXT_LEN	44	/* characters of a key in base64, without the NUL */

/* Generate a private key. Return 0 or -errno. */
int pbft_key_generate(uint8_t private_key[32]);
/* Derive the public key of @private_key. Return 0 or -errno. */
int pbft_key_public(uint8_t public_key[32], const uint8_t private_key[32]);

/* Like pbft_cluster_find(), for the private key that goes with @cluster_file, which may be NULL. */
int pbft_key_find(const char *cluster_file, char *path, size_t size, char *err, size_t errlen);
/*
 * Read a private key file: one line of base64, with optional '#' comments. A file that is marked as
 * a public key is refused. Unless @lax is set, a regular file is also refused if its group may do
 * more than read it, or if others may access it (mode & 037), except on a read-only tmpfs, such as
 * a container's secret. On failure @err, which may be NULL, holds an error message that names the
 * file. Return 0 or -errno.
 */
int pbft_key_load(const char *path, bool lax, uint8_t private_key[32],
		  char *err, size_t errlen);
/* Like pbft_key_load(), from a descriptor. @name replaces the file name in @err. */
int pbft_key_read(int fd, const char *name, bool lax, uint8_t private_key[32],
		  char *err, size_t errlen);

void pbft_key_to_text(char text[PBFT_KEY_TEXT_LEN + 1], const uint8_t key[32]);
/* Return false unless @text is the canonical base64 of 32 bytes, which "#public-key" may follow. */
bool pbft_key_from_text(uint8_t key[32], const char *text);

#ifdef __cplusplus
}
#endif

#endif /* PBFT_PUBLIC_KEY_H */
