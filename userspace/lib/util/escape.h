/* SPDX-License-Identifier: GPL-2.0 */
/* Untrusted bytes as one line of text that is safe to write to a terminal or a log. */
#ifndef PBFT_LIB_UTIL_ESCAPE_H
#define PBFT_LIB_UTIL_ESCAPE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Is the code point @c, whose UTF-8 encoding has @len bytes, safe to print? */
bool pbft_is_printable(uint32_t c, size_t len);

/* Enough for the escaped form of any @len bytes, with its NUL. */
#define PBFT_ESCAPED_SIZE(len)	(4 * (size_t)(len) + 4)

/*
 * Copy @len bytes to the string @out. Control characters, invalid UTF-8 and characters that
 * reorder or break a line become \n, \r, \t or \xNN. Backslashes stay, so that escaping twice
 * changes nothing. Text that exceeds @size, at least 4, ends with "...". Return @out.
 */
char *pbft_escape(char *out, size_t size, const void *bytes, size_t len);

/*
 * Escape a key or value for an error message, truncated to about 1 KB. The string is valid until
 * the end of the caller's enclosing block.
 */
#define pbft_escaped(bytes, len)	pbft_escape((char[1028]) { 0 }, 1028, bytes, len)

/*
 * Replace each key in the message @text by "[a key]", because it may be a private one that was
 * given by mistake. Return whether there was any.
 */
bool pbft_hide_keys(char *text);

#define PBFT_SHOWN	112

/*
 * Format up to 40 bytes from offset @from as a quoted string, such as "abc"..., with unprintable
 * bytes as \xNN. Return @text.
 */
const char *pbft_show_bytes(char text[PBFT_SHOWN], const void *data, size_t len, size_t from);

#endif /* PBFT_LIB_UTIL_ESCAPE_H */
