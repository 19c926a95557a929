/* SPDX-License-Identifier: GPL-2.0 */
/* Base64 for signed texts, in which each value has only one spelling. */
#ifndef PBFT_LIB_CRYPTO_BASE64_H
#define PBFT_LIB_CRYPTO_BASE64_H

#include "lib/util/buf.h"

#define PBFT_BASE64_LEN(bytes)	(((bytes) + 2) / 3 * 4)

/* Append the base64 of @data to @out. The caller checks out->lost. */
void pbft_base64_add(struct buf *out, const void *data, size_t len);
/* Do the @len characters of @text encode exactly @size bytes? If so, store those in @data. */
bool pbft_base64_read(void *data, size_t size, const char *text, size_t len);
/* Return how many bytes the @len characters of @text encode, if they are valid. */
size_t pbft_base64_size(const char *text, size_t len);

#endif /* PBFT_LIB_CRYPTO_BASE64_H */
