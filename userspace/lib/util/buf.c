// SPDX-License-Identifier: GPL-2.0
#include <errno.h>
#include <linux/unaligned.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "buf.h"

#define IDLE_CAP_MAX	4096	/* bytes that an empty buffer may keep allocated */

bool buf_reserve(struct buf *b, size_t cap)
{
	const size_t least = b->cap ? 2 * b->cap : 256;
	uint8_t *data;

	if (b->data && cap <= b->cap)
		return true;
	cap = cap > least ? cap : least;
	data = realloc(b->data, cap);
	if (!data)
		return false;
	b->data = data;
	b->cap = cap;
	return true;
}

uint8_t *buf_extend(struct buf *b, size_t len)
{
	b->lost = b->lost || !buf_reserve(b, b->len + len);
	if (b->lost)
		return NULL;
	b->len += len;
	return b->data + b->len - len;
}

int buf_add(struct buf *b, const void *data, size_t len)
{
	uint8_t *p = len ? buf_extend(b, len) : NULL;

	if (p)
		memcpy(p, data, len);
	return b->lost ? -ENOMEM : 0;
}

int buf_add_u32(struct buf *b, uint32_t v)
{
	const __le32 le = cpu_to_le32(v);

	return buf_add(b, &le, sizeof(le));
}

int buf_add_u64(struct buf *b, uint64_t v)
{
	return buf_add_u32(b, v) ?: buf_add_u32(b, v >> 32);
}

int buf_add_string(struct buf *b, const void *s, uint32_t len)
{
	return buf_add_u32(b, len) ?: buf_add(b, s, len);
}

void buf_set_u32(struct buf *b, size_t at, uint32_t v)
{
	if (!b->lost)
		put_unaligned_le32(v, b->data + at);
}

void buf_printf(struct buf *b, const char *fmt, ...)
{
	char text[1024];
	va_list ap;
	int len;

	va_start(ap, fmt);
	len = vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	buf_add(b, text, len < (int)sizeof(text) ? len : (int)sizeof(text) - 1);
}

void buf_cut(struct buf *b, size_t len)
{
	b->len -= len;
	if (b->len)
		memmove(b->data, b->data + len, b->len);
}

void buf_clear(struct buf *b)
{
	b->len = 0;
	b->lost = false;
}

void buf_reset(struct buf *b)
{
	if (b->cap > IDLE_CAP_MAX)
		buf_free(b);
	buf_clear(b);
}

void buf_free(struct buf *b)
{
	free(b->data);
	*b = (struct buf){ 0 };
}
