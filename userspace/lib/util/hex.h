/* SPDX-License-Identifier: GPL-2.0 */
/* Converts between bytes and hexadecimal text. */
#ifndef PBFT_LIB_UTIL_HEX_H
#define PBFT_LIB_UTIL_HEX_H

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* @text must hold 2 * @len + 1 characters. */
static inline void pbft_to_hex(char *text, const void *data, size_t len)
{
	*text = 0;
	for (size_t i = 0; i < len; i++)
		sprintf(text + 2 * i, "%02x", ((const unsigned char *)data)[i]);
}

/* Fill the @len bytes at @data from @text, and with zeros where @text is too short. */
static inline void pbft_from_hex(void *data, size_t len, const char *text)
{
	const size_t given = strnlen(text, 2 * len) / 2;
	unsigned char *out = data;

	memset(data, 0, len);
	for (size_t i = 0; i < given; i++)
		out[i] = strtoul((char []){ text[2 * i], text[2 * i + 1], 0 }, NULL, 16);
}

#endif /* PBFT_LIB_UTIL_HEX_H */
