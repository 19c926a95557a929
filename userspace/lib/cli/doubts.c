// SPDX-License-Identifier: GPL-2.0
#include <string.h>
#include <strings.h>

#include "doubts.h"
#include "lib/util/text.h"

static bool has_blank_end(const u8 *s, u32 len, bool or_beginning)
{
	const u8 *p = s;
	u32 left = len;

	return pbft_text_trim(&p, &left) && (or_beginning || !left || p + left != s + len);
}

static bool is_word(const u8 *s, u32 len, const char *word)
{
	return len == strlen(word) && !strncasecmp((const char *)s, word, len);
}

static const char *doubt_about(const u8 *key, u32 klen, const u8 *value, u32 vlen)
{
	if (*key == '"' || (vlen && *value == '"'))
		return "has a field in quotation marks, which a spreadsheet may have added";
	if (vlen && value[vlen - 1] == '\r')
		return "ends with CR LF, but other lines end with LF, so the CR may be part of the value";
	if (memchr(value, '\t', vlen))
		return "has more than two columns, or a tab in its value";
	if (pbft_text_bom(key, klen))
		return "begins with a byte-order mark, as if two files had been joined";
	if (memchr(key, 0, klen))
		return "has a NUL in its key, as text in UTF-16 has";
	if (!pbft_text_is_utf8(key, klen, false) || !pbft_text_is_utf8(value, vlen, false))
		return "is not UTF-8, so it may be text in another encoding";
	if (has_blank_end(key, klen, true))
		return "has a key that begins or ends with a blank";
	return has_blank_end(value, vlen, false) ? "has a value that ends with a blank" : NULL;
}

void doubts_add(struct doubts *d, u64 line, const u8 *key, u32 klen, const u8 *value, u32 vlen)
{
	if (d->why)
		return;
	d->line = line;
	if (!d->records && is_word(key, klen, "key") && is_word(value, vlen, "value"))
		d->why = "looks like the header of a table";
	else
		d->why = doubt_about(key, klen, value, vlen);
	d->first_bare += !vlen && d->first_bare == d->records;
	d->bare += !vlen;
	d->records++;
}

bool doubts_end(struct doubts *d)
{
	if (!d->why && d->bare && d->bare == d->first_bare && d->records > d->bare + 1) {
		d->why = "has no value, unlike the later lines, and looks like a title";
		d->line = 1;
	}
	return d->why;
}
