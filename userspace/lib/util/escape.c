// SPDX-License-Identifier: GPL-2.0
#include <ctype.h>
#include <pbft/key.h>
#include <stdio.h>
#include <string.h>

#include "escape.h"
#include "text.h"

bool pbft_is_printable(u32 c, size_t len)
{
	if (len == 1)
		return c >= ' ' && c <= '~';
	/* Exclude C1 controls, surrogates, line separators and bidirectional controls. */
	return c >= 0xa0 && c <= 0x10ffff && !(c >= 0xd800 && c <= 0xdfff) &&
	       !(c >= 0x2028 && c <= 0x202e) && !(c >= 0x2066 && c <= 0x2069);
}

static size_t escape_byte(char out[5], u8 byte)
{
	if (byte == '\n' || byte == '\r' || byte == '\t')
		return sprintf(out, "\\%c", byte == '\n' ? 'n' : byte == '\r' ? 'r' : 't');
	return sprintf(out, "\\x%02x", byte);
}

char *pbft_escape(char *out, size_t size, const void *bytes, size_t len)
{
	const u8 *p = bytes;
	size_t at, n, used = 0, width;
	char piece[5];

	for (at = 0; at < len; at += n) {
		const u32 c = pbft_text_char(p + at, len - at, &n);

		if (pbft_is_printable(c, n)) {
			memcpy(piece, p + at, n);
			width = n;
		} else {
			n = 1;
			width = escape_byte(piece, p[at]);
		}
		if (used + width + sizeof("...") > size)
			break;
		memcpy(out + used, piece, width);
		used += width;
	}
	snprintf(out + used, size - used, "%s", at < len ? "..." : "");
	return out;
}

/* The namespace of an open client is named after its public key. */
static bool is_namespace(const char *word, size_t len)
{
	return len == strlen("open/") + PBFT_KEY_TEXT_LEN - 1 && !strncmp(word, "open/", 5);
}

bool pbft_hide_keys(char *text)
{
	bool any = false;
	size_t run = 0;

	for (char *at = text; *at; at++) {
		if (*at == '=' && run >= PBFT_KEY_TEXT_LEN - 1 && !is_namespace(at - run, run)) {
			const char *rest = at + 1;

			at = stpcpy(at + 1 - PBFT_KEY_TEXT_LEN, "[a key]") - 1;
			memmove(at + 1, rest, strlen(rest) + 1);
			any = true;
		}
		run = isalnum((u8)*at) || *at == '+' || *at == '/' ? run + 1 : 0;
	}
	return any;
}

const char *pbft_show_bytes(char text[PBFT_SHOWN], const void *data, size_t len, size_t from)
{
	const size_t room = PBFT_SHOWN - sizeof("\\x00\"...");
	const u8 *p = data;
	size_t n = 0, i;

	n += sprintf(text, from ? "...\"" : "\"");
	for (i = from; i < len && i < from + 40 && n < room; i++) {
		const bool plain = p[i] < 0x80 && isprint(p[i]) && p[i] != '"' && p[i] != '\\';

		n += sprintf(text + n, plain ? "%c" : "\\x%02x", p[i]);
	}
	sprintf(text + n, i < len ? "\"..." : "\"");
	return text;
}
