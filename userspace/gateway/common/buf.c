// SPDX-License-Identifier: GPL-2.0
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "buf.h"

#define IDLE_CAP_MAX	4096	/* bytes that an empty buffer may keep allocated */

uint8_t *buf_extend(struct buf *b, size_t len)
{
	size_t cap = b->cap ? b->cap : 256;
	uint8_t *p;

	if (b->lost)
		return NULL;
	if (cap - b->len < len)
		cap = 2 * cap > b->len + len ? 2 * cap : b->len + len;
	if (cap != b->cap) {
		p = realloc(b->b, cap);
		if (!p) {
			b->lost = true;
			return NULL;
		}
		b->b = p;
		b->cap = cap;
	}
	b->len += len;
	return b->b + b->len - len;
}

void buf_add(struct buf *b, const void *data, size_t len)
{
	uint8_t *p = len ? buf_extend(b, len) : NULL;

	if (p)
		memcpy(p, data, len);
}

void buf_set_u32(struct buf *b, size_t at, uint32_t v)
{
	const uint8_t le[] = { v, v >> 8, v >> 16, v >> 24 };

	if (!b->lost)
		memcpy(b->b + at, le, sizeof(le));
}

void buf_add_u32(struct buf *b, uint32_t v)
{
	const size_t at = b->len;

	buf_add(b, "\0\0\0\0", 4);
	buf_set_u32(b, at, v);
}

void buf_add_string(struct buf *b, const void *s, uint32_t len)
{
	buf_add_u32(b, len);
	buf_add(b, s, len);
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
		memmove(b->b, b->b + len, b->len);
}

void buf_reset(struct buf *b)
{
	if (b->cap > IDLE_CAP_MAX)
		buf_free(b);
	b->len = 0;
	b->lost = false;
}

void buf_free(struct buf *b)
{
	free(b->b);
	*b = (struct buf){ 0 };
}
