/* SPDX-License-Identifier: GPL-2.0 */
/* A growable byte buffer. */
#ifndef PBFT_LIB_UTIL_BYTES_H
#define PBFT_LIB_UTIL_BYTES_H

#include "core/base/types.h"

struct pbft_bytes {
	u8 *buf;		/* the owner of this struct must free() the buffer */
	u64 len, cap;
};

/* Append bytes or a little-endian number to @b. Return 0 or -ENOMEM. */
int pbft_bytes_add(struct pbft_bytes *b, const void *data, u64 len);
int pbft_bytes_le32(struct pbft_bytes *b, u32 v);
int pbft_bytes_le64(struct pbft_bytes *b, u64 v);

#define PBFT_SHOWN	112

/*
 * Format up to 40 bytes from offset @from as a quoted string, such as "abc"..., with unprintable
 * bytes as \xNN. Return @text.
 */
const char *pbft_show_bytes(char text[PBFT_SHOWN], const void *data, size_t len, size_t from);

#endif /* PBFT_LIB_UTIL_BYTES_H */
