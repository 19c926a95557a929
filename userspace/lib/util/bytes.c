// SPDX-License-Identifier: GPL-2.0
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "bytes.h"

int pbft_bytes_add(struct pbft_bytes *b, const void *data, u64 len)
{
	if (b->len + len > b->cap) {
		u64 cap = max(b->cap * 2, b->len + len + 4096);
		u8 *p = realloc(b->buf, cap);

		if (!p)
			return -ENOMEM;
		b->buf = p;
		b->cap = cap;
	}
	if (len)
		memcpy(b->buf + b->len, data, len);
	b->len += len;
	return 0;
}

int pbft_bytes_le32(struct pbft_bytes *b, u32 v)
{
	__le32 le = cpu_to_le32(v);

	return pbft_bytes_add(b, &le, sizeof(le));
}

int pbft_bytes_le64(struct pbft_bytes *b, u64 v)
{
	__le64 le = cpu_to_le64(v);

	return pbft_bytes_add(b, &le, sizeof(le));
}

const char *pbft_show_bytes(char text[PBFT_SHOWN], const void *data, size_t len, size_t from)
{
	const size_t room = PBFT_SHOWN - sizeof("\\x00\"...");
	const u8 *p = data;
	size_t n = 0, i;

	n += sprintf(text, from ? "...\"" : "\"");
	for (i = from; i < len && i < from + 40 && n < room; i++) {
		const bool plain = p[i] < 0x80 && isprint(p[i]) && p[i] != '"' && p[i] != '\\';

		n += sprintf(text + n, plain ? "%c" : "\\x%02x", p[i]);
	}
	sprintf(text + n, i < len ? "\"..." : "\"");
	return text;
}
