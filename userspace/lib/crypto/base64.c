// SPDX-License-Identifier: GPL-2.0
#include <openssl/evp.h>
#include <string.h>

#include "base64.h"

#define PIECE	768	/* bytes that are decoded at a time; a multiple of 3 */

void pbft_base64_add(struct buf *out, const void *data, size_t len)
{
	uint8_t *text = buf_extend(out, PBFT_BASE64_LEN(len) + 1);

	if (!text)
		return;
	EVP_EncodeBlock(text, data, len);
	out->len--;	/* the NUL */
}

/* libcrypto ignores spaces and unused bits, so encode its result again, and compare. */
bool pbft_base64_read(void *data, size_t size, const char *text, size_t len)
{
	uint8_t bytes[PIECE], again[PBFT_BASE64_LEN(PIECE) + 1];

	if (len != PBFT_BASE64_LEN(size))
		return false;
	for (size_t at = 0; at < size; at += PIECE, text += PBFT_BASE64_LEN(PIECE)) {
		const int n = size - at < PIECE ? size - at : PIECE;

		if (EVP_DecodeBlock(bytes, (const uint8_t *)text, PBFT_BASE64_LEN(n)) < n ||
		    memcmp(again, text, EVP_EncodeBlock(again, bytes, n)))
			return false;
		memcpy((uint8_t *)data + at, bytes, n);
	}
	return true;
}

size_t pbft_base64_size(const char *text, size_t len)
{
	return len < 4 ? 0 : len / 4 * 3 - (text[len - 1] == '=') - (text[len - 2] == '=');
}
