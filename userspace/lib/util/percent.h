/* SPDX-License-Identifier: GPL-2.0 */
/* Keys as words of a text. Bytes other than visible ASCII, and # % *, are written as %XX. */
#ifndef PBFT_LIB_UTIL_PERCENT_H
#define PBFT_LIB_UTIL_PERCENT_H

#include <linux/types.h>
#include <sys/types.h>

/* Write up to 3 * @len characters and a NUL to @text. Return the address of that NUL. */
char *pbft_percent_encode(char *text, const void *bytes, size_t len);
/*
 * Decode the @len characters of @text, which may overlap @bytes. Return the number of bytes, -E2BIG
 * if there are more than @size, or -EINVAL if a percent sign lacks its digits.
 */
ssize_t pbft_percent_decode(u8 *bytes, size_t size, const char *text, size_t len);

#endif /* PBFT_LIB_UTIL_PERCENT_H */
