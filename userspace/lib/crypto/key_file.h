/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The text of key files. Private and public keys look alike, so a mark follows the key in a file.
 * It has no blank, so that $(cat FILE) is one word. A file without a mark may have either kind.
 */
#ifndef PBFT_LIB_CRYPTO_KEY_FILE_H
#define PBFT_LIB_CRYPTO_KEY_FILE_H

#include <linux/types.h>
#include <pbft/key.h>

#define PBFT_PRIVATE_MARK	"#private-key"
#define PBFT_PUBLIC_MARK	"#public-key"
/* The bytes of a private key file, with its newline. */
#define PBFT_KEY_FILE_LEN	(PBFT_KEY_TEXT_LEN + sizeof(PBFT_PRIVATE_MARK))

/* Write the contents of the file of @private_key to @text, and return that. */
char *pbft_key_file_text(char text[PBFT_KEY_FILE_LEN + 1], const u8 private_key[32]);

/* Like pbft_key_load_unshared(), but also refuse a file without PBFT_PRIVATE_MARK. */
int pbft_key_load_marked(const char *path, bool lax, u8 private_key[32], char *err, size_t errlen);

#endif /* PBFT_LIB_CRYPTO_KEY_FILE_H */
