// SPDX-License-Identifier: GPL-2.0
/* Checks and decodes text, which is always UTF-8. */
#include <string.h>

#include "text.h"

#define NOT_UTF8(name) \
	"is " name ", and must be UTF-8: convert it with \"iconv -f " name " -t UTF-8\""

/*
 * In UTF-16, every second byte is usually 0. So it is in records whose values are 16-bit binary
 * numbers, but those have single-byte tabs and newlines.
 */
static const char *unmarked_utf16(const u8 *p, size_t len)
{
	size_t i, zeros[2] = { 0 };
	bool big;

	if (len < 4 || len % 2)
		return NULL;
	for (i = 0; i < len; i++)
		zeros[i % 2] += !p[i];
	big = zeros[0] > zeros[1];
	if (zeros[!big] <= len / 4 || zeros[big] > len / 32)
		return NULL;
	for (i = 0; i < len; i++)
		if ((p[i] == '\t' || p[i] == '\n') && (i % 2 != big || p[i ^ 1]))
			return NULL;
	return big ? NOT_UTF8("UTF-16BE") : NOT_UTF8("UTF-16LE");
}

const char *pbft_text_refusal(const void *head, size_t len)
{
	if (len >= 4 && (!memcmp(head, "\xff\xfe\0\0", 4) || !memcmp(head, "\0\0\xfe\xff", 4)))
		return NOT_UTF8("UTF-32");
	if (len >= 2 && (!memcmp(head, "\xff\xfe", 2) || !memcmp(head, "\xfe\xff", 2)))
		return NOT_UTF8("UTF-16");
	return unmarked_utf16(head, len);
}

size_t pbft_text_bom(const void *head, size_t len)
{
	return len >= 3 && !memcmp(head, "\xef\xbb\xbf", 3) ? 3 : 0;
}

const char *pbft_text_plain(char *text, size_t len)
{
	const char *wrong = pbft_text_refusal(text, len);
	char *out = text;

	if (wrong || memchr(text, 0, len))
		return wrong ?: "contains a zero byte";
	text[len] = 0;
	for (const char *p = text + pbft_text_bom(text, len); *p; p++) {
		if (*p != '\r')
			*out++ = *p;
		else if (p[1] && p[1] != '\n' && p[1] != '\r')
			return PBFT_TEXT_BARE_CR;
	}
	/* The leftover bytes may hold part of a key. */
	explicit_bzero(out, text + len - out);
	return NULL;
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

bool pbft_text_is_invisible(u32 c)
{
	return c == 0xa0 || c == 0xad || c == 0x1680 || (c >= 0x2000 && c <= 0x200f) ||
	       (c >= 0x202a && c <= 0x202f) || (c >= 0x205f && c <= 0x2064) ||
	       (c >= 0x2066 && c <= 0x2069) || c == 0x3000 || c == 0xfeff;
}

static bool is_invisible(const u8 *p, size_t left, size_t *len)
{
	u32 c = pbft_text_char(p, left, len);

	/*
	 * A byte that is not valid UTF-8 (*len is 1) may be binary data, so it never counts as a
	 * Unicode space.
	 */
	return c == ' ' || c == '\t' || (*len > 1 && pbft_text_is_invisible(c));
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
