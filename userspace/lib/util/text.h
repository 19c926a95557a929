/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Text as people save it: with a byte-order mark, in UTF-16, with the line ends of
 * another system, with blanks that only look like blanks.
 */
#ifndef PBFT_LIB_UTIL_TEXT_H
#define PBFT_LIB_UTIL_TEXT_H

#include <linux/types.h>

/*
 * Make UTF-8 without a mark of UTF-8 or UTF-16 that says what it is; anything else stays as
 * it is. *@data is malloc'd, of *@len bytes, and may be replaced. Return NULL, or what is
 * wrong with it: "is ...".
 */
const char *pbft_text_utf8(u8 **data, size_t *len);

/* How the lines of records end, whose values may end with a CR of their own. */
enum pbft_line_ends {
	PBFT_LINES_LF,		/* or there is one line without an end */
	PBFT_LINES_CRLF,	/* all of them */
	PBFT_LINES_CR,		/* more than one, and there is no LF */
	PBFT_LINES_MIXED,	/* LF, some after a CR */
};

enum pbft_line_ends pbft_text_line_ends(const u8 *data, size_t len);
/* Make every CRLF, or every CR, an LF. */
void pbft_text_unify_lines(u8 *data, size_t *len, enum pbft_line_ends ends);

/*
 * For settings and keys, which are ASCII: every line ends with LF, no-break and other
 * blanks are spaces, and what has no width is gone. @text ends with NUL and gets no longer.
 */
void pbft_text_plain(char *text);
/* Cut blanks of all kinds off both ends. Return: there were some. */
bool pbft_text_trim(const u8 **text, u32 *len);
/* The character at @p; its length to *@len. A byte that is no UTF-8 is one by itself. */
u32 pbft_text_char(const u8 *p, size_t left, size_t *len);
bool pbft_text_is_utf8(const u8 *data, size_t len);
/* The first character of @len bytes that is not ASCII, or 0. */
u32 pbft_text_odd(const char *text, size_t len);

#endif /* PBFT_LIB_UTIL_TEXT_H */
