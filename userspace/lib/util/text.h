/* SPDX-License-Identifier: GPL-2.0 */
/* Text files are UTF-8. They may have a byte-order mark and CR LF, and lack the last newline. */
#ifndef PBFT_LIB_UTIL_TEXT_H
#define PBFT_LIB_UTIL_TEXT_H

#include <linux/types.h>

/* Like the other refusals here, this is printed after the file's name. */
#define PBFT_TEXT_BARE_CR	"has lines that end with a bare CR: convert it with \"tr '\\r' '\\n'\""

/* Return a refusal if the file that begins with @head is UTF-16 or UTF-32, and otherwise NULL. */
const char *pbft_text_refusal(const void *head, size_t len);
/* Return the length of the UTF-8 byte-order mark with which @head begins, or 0. */
size_t pbft_text_bom(const void *head, size_t len);
/*
 * Make a string of the whole file @text, which has @len bytes and room for a NUL. Remove a
 * byte-order mark and the CRs that end lines. Return NULL, or a refusal.
 */
const char *pbft_text_plain(char *text, size_t len);
/* Is @c a space, soft hyphen, joiner, direction mark or byte-order mark beyond ASCII? */
bool pbft_text_is_invisible(u32 c);
/* Trim spaces of all kinds from both ends. Return true if there were any. */
bool pbft_text_trim(const u8 **text, u32 *len);
/* Decode the character at @p and set *@len to its length. An invalid byte counts as a character. */
u32 pbft_text_char(const u8 *p, size_t left, size_t *len);
/* With @strict, which JSON output needs, surrogates and values above U+10FFFF are invalid too. */
bool pbft_text_is_utf8(const u8 *data, size_t len, bool strict);
/* Return the code point of the first non-ASCII character in the @len bytes of @text, or 0. */
u32 pbft_text_non_ascii(const char *text, size_t len);

#endif /* PBFT_LIB_UTIL_TEXT_H */
