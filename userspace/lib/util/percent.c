// SPDX-License-Identifier: GPL-2.0
#include <errno.h>
#include <stdio.h>

#include "hex.h"
#include "percent.h"

char *pbft_percent_encode(char *text, const void *bytes, size_t len)
{
	for (const u8 *c = bytes; len--; c++) {
		if (*c > ' ' && *c <= '~' && *c != '#' && *c != '%' && *c != '*')
			*text++ = *c;
		else
			text += sprintf(text, "%%%02X", *c);
	}
	*text = 0;
	return text;
}

ssize_t pbft_percent_decode(u8 *bytes, size_t size, const char *text, size_t len)
{
	size_t count = 0;

	for (size_t at = 0; at < len; at++) {
		u8 byte = text[at];

		if (count == size)
			return -E2BIG;
		if (byte == '%') {
			if (len - at < 3 || !pbft_from_hex(&byte, 1, text + at + 1))
				return -EINVAL;
			at += 2;
		}
		bytes[count++] = byte;
	}
	return count;
}
