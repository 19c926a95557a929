/* SPDX-License-Identifier: GPL-2.0 */
/* A growable byte buffer. */
#ifndef PBFT_LIB_UTIL_BUF_H
#define PBFT_LIB_UTIL_BUF_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf {
	uint8_t *data;
	size_t len, cap;
	bool lost;	/* an allocation has failed, so appending fails until buf_clear() */
};

/* Make the capacity at least @cap bytes. A failure changes nothing, not even @b->lost. */
bool buf_reserve(struct buf *b, size_t cap);
/* Append @len bytes for the caller to fill in. Return NULL if memory is exhausted. */
uint8_t *buf_extend(struct buf *b, size_t len);
/* These return 0 or -ENOMEM. A caller may instead check @b->lost after several of them. */
int buf_add(struct buf *b, const void *data, size_t len);
int buf_add_u32(struct buf *b, uint32_t v);	/* append @v in little-endian order */
int buf_add_u64(struct buf *b, uint64_t v);
/* Append @len as le32 and then @s, which is the string format of pbft/kv.h. */
int buf_add_string(struct buf *b, const void *s, uint32_t len);
void buf_set_u32(struct buf *b, size_t at, uint32_t v);
void buf_printf(struct buf *b, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
void buf_cut(struct buf *b, size_t len);	/* remove the first @len bytes */
void buf_clear(struct buf *b);			/* empty the buffer, and keep its memory */
/* Empty the buffer, and free its memory if it is large. */
void buf_reset(struct buf *b);
void buf_free(struct buf *b);

#endif /* PBFT_LIB_UTIL_BUF_H */
