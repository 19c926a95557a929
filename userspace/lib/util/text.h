/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Normalizes text that an editor has saved with a byte-order mark, in UTF-16, with another system's
 * line ends, or with Unicode spaces.
 */
#ifndef PBFT_LIB_UTIL_TEXT_H
#define PBFT_LIB_UTIL_TEXT_H

#include <linux/types.h>

/*
 * If *@data starts with a UTF-8 or UTF-16 byte-order mark, convert it to UTF-8 without the mark.
 * Leave other data unchanged. *@data is malloc'd, has *@len bytes, and may be replaced. Return
 * NULL, or an error message of the form "is ...", to be printed after the file's name.
 */
const char *pbft_text_utf8(u8 **data, size_t *len);

/*
 * The line-end convention of a file with one record per line. It is determined for the whole file,
 * because a CR before one LF may be the last byte of a record's value.
 */
enum pbft_line_ends {
	PBFT_LINES_LF,		/* lines end with LF, or there is one line without an end */
	PBFT_LINES_CRLF,	/* every line ends with CRLF */
	PBFT_LINES_CR,		/* several lines end with CR, and there is no LF */
	PBFT_LINES_MIXED,	/* some lines end with CRLF, and the others with a bare LF */
};

enum pbft_line_ends pbft_text_line_ends(const u8 *data, size_t len);
/* Convert the line ends in @data to LF, if @ends says that they are CRLF or CR. */
void pbft_text_unify_lines(u8 *data, size_t *len, enum pbft_line_ends ends);

/*
 * For settings and keys, which are ASCII: convert line ends to LF and Unicode spaces to ' ', and
 * remove zero-width characters. This works in place on the NUL-terminated @text.
 */
void pbft_text_normalize(char *text);
/* Trim spaces of all kinds from both ends. Return true if there were any. */
bool pbft_text_trim(const u8 **text, u32 *len);
/* Decode the character at @p and set *@len to its length. An invalid byte counts as a character. */
u32 pbft_text_char(const u8 *p, size_t left, size_t *len);
/* With @strict, which JSON output needs, surrogates and values above U+10FFFF are invalid too. */
bool pbft_text_is_utf8(const u8 *data, size_t len, bool strict);
/* Return the code point of the first non-ASCII character in the @len bytes of @text, or 0. */
u32 pbft_text_non_ascii(const char *text, size_t len);

#endif /* PBFT_LIB_UTIL_TEXT_H */
