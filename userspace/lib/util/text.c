// SPDX-License-Identifier: GPL-2.0
/* Normalizes text files for the tools. */
#include <stdlib.h>
#include <string.h>

#include "text.h"

static u8 *put_utf8(u8 *out, u32 c)
{
	if (c < 0x80) {
		*out++ = c;
	} else if (c < 0x800) {
		*out++ = 0xc0 | c >> 6;
		*out++ = 0x80 | (c & 0x3f);
	} else if (c < 0x10000) {
		*out++ = 0xe0 | c >> 12;
		*out++ = 0x80 | (c >> 6 & 0x3f);
		*out++ = 0x80 | (c & 0x3f);
	} else {
		*out++ = 0xf0 | c >> 18;
		*out++ = 0x80 | (c >> 12 & 0x3f);
		*out++ = 0x80 | (c >> 6 & 0x3f);
		*out++ = 0x80 | (c & 0x3f);
	}
	return out;
}

static u32 unit(const u8 *p, bool big)
{
	return big ? p[0] << 8 | p[1] : p[1] << 8 | p[0];
}

/* Convert UTF-16 to UTF-8. Return the end of the output, or NULL if the input is invalid. */
static u8 *from_utf16(u8 *out, const u8 *p, size_t len, bool big)
{
	const u8 *end = p + len;
	u32 c, low;

	if (len % 2)
		return NULL;
	while (p < end) {
		c = unit(p, big);
		p += 2;
		if (c >= 0xdc00 && c < 0xe000)
			return NULL;
		if (c >= 0xd800 && c < 0xdc00) {
			low = p < end ? unit(p, big) : 0;
			if (low < 0xdc00 || low >= 0xe000)
				return NULL;
			p += 2;
			c = 0x10000 + ((c & 0x3ff) << 10) + (low & 0x3ff);
		}
		out = put_utf8(out, c);
	}
	return out;
}

/*
 * Guess whether a file without a byte-order mark is UTF-16. In such a file, every second byte is
 * usually 0.
 */
static bool like_utf16(const u8 *p, size_t len)
{
	size_t i, zeros[2] = { 0 };
	bool big;

	if (len < 4 || len % 2)
		return false;
	for (i = 0; i < len; i++)
		zeros[i % 2] += !p[i];
	big = zeros[0] > zeros[1];
	if (zeros[!big] <= len / 4 || zeros[big] > len / 32)
		return false;
	/*
	 * A file of records whose values are 16-bit binary numbers also has a zero in every other
	 * byte. Unlike UTF-16 text, it has single-byte tabs and newlines, so check for those.
	 */
	for (i = 0; i < len; i++)
		if ((p[i] == '\t' || p[i] == '\n') && (i % 2 != big || p[i ^ 1]))
			return false;
	return true;
}

const char *pbft_text_utf8(u8 **data, size_t *len)
{
	static const u8 utf8[] = { 0xef, 0xbb, 0xbf }, utf32le[] = { 0xff, 0xfe, 0, 0 },
			utf32be[] = { 0, 0, 0xfe, 0xff };
	u8 *p = *data, *out, *end;
	bool big;

	if (*len >= 4 && (!memcmp(p, utf32le, 4) || !memcmp(p, utf32be, 4)))
		return "is UTF-32: save it as UTF-8";
	if (*len >= 3 && !memcmp(p, utf8, 3)) {
		*len -= 3;
		memmove(p, p + 3, *len);
		return NULL;
	}
	big = *len >= 2 && p[0] == 0xfe && p[1] == 0xff;
	if (!big && !(*len >= 2 && p[0] == 0xff && p[1] == 0xfe))
		return like_utf16(p, *len) ?
		       "is UTF-16 without a byte-order mark: save it as UTF-8" : NULL;
	/* Two bytes of UTF-16 become at most three bytes of UTF-8. */
	out = malloc(*len / 2 * 3 + 1);
	if (!out)
		return "is UTF-16, and there is no memory to read it";
	end = from_utf16(out, p + 2, *len - 2, big);
	explicit_bzero(p, *len);	/* the text may be a private key */
	free(p);
	*data = out;
	*len = end ? end - out : 0;
	return end ? NULL : "begins as UTF-16, but is damaged: save it as UTF-8";
}

enum pbft_line_ends pbft_text_line_ends(const u8 *data, size_t len)
{
	size_t i, lf = 0, crlf = 0, cr = 0;

	for (i = 0; i < len; i++) {
		lf += data[i] == '\n';
		cr += data[i] == '\r';
		crlf += data[i] == '\n' && i && data[i - 1] == '\r';
	}
	if (!lf && !cr)
		return PBFT_LINES_LF;
	if (!lf)
		return cr > (data[len - 1] == '\r') ? PBFT_LINES_CR : PBFT_LINES_LF;
	if (!crlf)
		return PBFT_LINES_LF;
	return crlf == lf ? PBFT_LINES_CRLF : PBFT_LINES_MIXED;
}

void pbft_text_unify_lines(u8 *data, size_t *len, enum pbft_line_ends ends)
{
	size_t i, n = 0;

	for (i = 0; i < *len; i++) {
		if (ends == PBFT_LINES_CRLF && data[i] == '\r' && i + 1 < *len &&
		    data[i + 1] == '\n')
			continue;
		data[n++] = ends == PBFT_LINES_CR && data[i] == '\r' ? '\n' : data[i];
	}
	*len = n;
}

u32 pbft_text_char(const u8 *p, size_t left, size_t *len)
{
	static const u32 least[] = { 0, 0, 0x80, 0x800, 0x10000 };
	size_t n = *p < 0xc0 ? 1 : *p < 0xe0 ? 2 : *p < 0xf0 ? 3 : 4, i;
	u32 c = n > 1 ? *p & (0x7f >> n) : *p;

	*len = 1;
	if (n > left)
		return *p;
	for (i = 1; i < n; i++) {
		if ((p[i] & 0xc0) != 0x80)
			return *p;
		c = c << 6 | (p[i] & 0x3f);
	}
	if (c < least[n])
		return *p;
	*len = n;
	return c;
}

static bool is_blank(u32 c)
{
	return c == 0xa0 || c == 0x1680 || (c >= 0x2000 && c <= 0x200a) || c == 0x202f ||
	       c == 0x205f || c == 0x3000;
}

/* Is @c a soft hyphen, a zero-width space or joiner, a direction mark or a byte-order mark? */
static bool is_zero_width(u32 c)
{
	return c == 0xad || (c >= 0x200b && c <= 0x200f) || (c >= 0x202a && c <= 0x202e) ||
	       (c >= 0x2060 && c <= 0x2064) || (c >= 0x2066 && c <= 0x2069) || c == 0xfeff;
}

void pbft_text_normalize(char *text)
{
	const u8 *p = (const u8 *)text, *end = p + strlen(text);
	char *out = text;
	size_t len;
	u32 c;

	for (; p < end; p += len) {
		c = pbft_text_char(p, end - p, &len);
		if (is_zero_width(c))
			continue;
		if (c == '\r') {
			if (p[1] != '\n')
				*out++ = '\n';
		} else if (is_blank(c)) {
			*out++ = ' ';
		} else {
			memmove(out, p, len);
			out += len;
		}
	}
	/* The text has become shorter. Erase the leftover bytes, which may hold part of a key. */
	explicit_bzero(out, text + (end - (const u8 *)text) - out);
}

static bool is_invisible(const u8 *p, size_t left, size_t *len)
{
	u32 c = pbft_text_char(p, left, len);

	/*
	 * A byte that is not valid UTF-8 (*len is 1) may be binary data, so it never counts as a
	 * Unicode space.
	 */
	return c == ' ' || c == '\t' || (*len > 1 && (is_blank(c) || is_zero_width(c)));
}

bool pbft_text_trim(const u8 **text, u32 *len)
{
	const u8 *p = *text, *end = p + *len, *last;
	u32 before = *len;
	size_t n;

	while (p < end && is_invisible(p, end - p, &n))
		p += n;
	for (; p < end; end = last) {
		for (last = end - 1; last > p && (*last & 0xc0) == 0x80; last--)
			;
		if (!is_invisible(last, end - last, &n) || last + n != end)
			break;
	}
	*text = p;
	*len = end - p;
	return *len != before;
}

bool pbft_text_is_utf8(const u8 *data, size_t len, bool strict)
{
	size_t i, n;

	for (i = 0; i < len; i += n) {
		const u32 c = pbft_text_char(data + i, len - i, &n);

		if (n == 1 && data[i] >= 0x80)
			return false;
		if (strict && (data[i] > 0xf4 || c > 0x10ffff || (c >= 0xd800 && c <= 0xdfff)))
			return false;
	}
	return true;
}

u32 pbft_text_non_ascii(const char *text, size_t len)
{
	const u8 *p = (const u8 *)text;
	size_t i, n;

	for (i = 0; i < len; i++)
		if (p[i] >= 0x80)
			return pbft_text_char(p + i, len - i, &n);
	return 0;
}
