/* SPDX-License-Identifier: GPL-2.0 */
/* Converts between bytes and hexadecimal text. */
#ifndef PBFT_LIB_UTIL_HEX_H
#define PBFT_LIB_UTIL_HEX_H

#include <stdbool.h>
#include <string.h>

#define PBFT_HEX_DIGITS	"0123456789abcdefABCDEF"

/* Return the value of the hexadecimal digit @c, or 16 if it is none. */
static inline unsigned int pbft_hex_digit(char c)
{
	return c >= '0' && c <= '9' ? c - '0' : c >= 'a' && c <= 'f' ? c - 'a' + 10 :
	       c >= 'A' && c <= 'F' ? c - 'A' + 10 : 16;
}

/* @text must hold 2 * @len + 1 characters. */
static inline void pbft_to_hex(char *text, const void *data, size_t len)
{
	for (const unsigned char *p = data; len--; p++) {
		*text++ = PBFT_HEX_DIGITS[*p >> 4];
		*text++ = PBFT_HEX_DIGITS[*p & 15];
	}
	*text = 0;
}

/*
 * Fill the @len bytes at @data from the first 2 * @len characters of @text. If one of those is not
 * a digit, or ends the string, stop there, fill the rest with zeros and return false.
 */
static inline bool pbft_from_hex(void *data, size_t len, const char *text)
{
	unsigned char *out = data;

	for (; len && pbft_hex_digit(text[0]) < 16 && pbft_hex_digit(text[1]) < 16; len--) {
		*out++ = pbft_hex_digit(text[0]) << 4 | pbft_hex_digit(text[1]);
		text += 2;
	}
	memset(out, 0, len);
	return !len;
}

#endif /* PBFT_LIB_UTIL_HEX_H */
