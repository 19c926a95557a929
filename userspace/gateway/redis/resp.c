// SPDX-License-Identifier: GPL-2.0
#include <ctype.h>
#include <pbft/kv.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/util/hex.h"
#include "resp.h"

#define ARGS_MAX	(1024 * 1024)
#define BULK_MAX	(512 * 1024 * 1024)	/* longest argument that Redis accepts */

static enum resp_state fail(struct resp *r, const char *error)
{
	snprintf(r->error, sizeof(r->error), "%s", error);
	return RESP_ERROR;
}

static void begin(struct resp *r)
{
	buf_reset(&r->command);
	buf_add_u32(&r->command, 0);
	r->argc = 0;
	r->too_large = false;
	r->bulk_left = -1;
}

static void begin_arg(struct resp *r, uint32_t len)
{
	r->argc++;
	if (r->command.len + 4 + len > RESP_COMMAND_MAX)
		r->too_large = true;
	if (!r->too_large)
		buf_add_u32(&r->command, len);
}

static enum resp_state complete(struct resp *r)
{
	buf_set_u32(&r->command, 0, r->argc);
	return RESP_COMMAND;
}

/* Parse the number between the type byte and the end of the line. */
static bool number(const uint8_t *line, size_t len, int64_t *v)
{
	char text[16], *end;

	if (len < 2 || len > sizeof(text) || (!isdigit(line[1]) && line[1] != '-'))
		return false;
	memcpy(text, line + 1, len - 1);
	text[len - 1] = 0;
	*v = strtoll(text, &end, 10);
	return end != text && !*end;
}

/* ---- inline commands ------------------------------------------------------------- */

static uint8_t escaped(const uint8_t **p, const uint8_t *end)
{
	static const char from[] = "nrtba", to[] = "\n\r\t\b\a";
	const uint8_t *s = *p;
	const char *c;
	uint8_t byte;

	if (end - s > 2 && *s == 'x' && pbft_from_hex(&byte, 1, (const char *)s + 1)) {
		*p += 3;
		return byte;
	}
	(*p)++;
	c = *s ? strchr(from, *s) : NULL;
	return c ? to[c - from] : *s;
}

/* Copy the quoted string at *@p to @out. Return false if the closing quote is missing. */
static bool quoted(const uint8_t **p, const uint8_t *end, uint8_t *out, uint32_t *len)
{
	const uint8_t quote = *(*p)++;

	while (*p < end && **p != quote) {
		if (**p == '\\' && end - *p > 1 && (quote == '"' || (*p)[1] == '\'')) {
			(*p)++;
			out[(*len)++] = quote == '"' ? escaped(p, end) : *(*p)++;
		} else {
			out[(*len)++] = *(*p)++;
		}
	}
	if (*p == end)
		return false;
	(*p)++;
	return *p == end || isspace(**p);
}

static enum resp_state parse_inline(struct resp *r, const uint8_t *p, size_t size)
{
	const uint8_t *end = p + size;
	uint8_t word[RESP_LINE_MAX];
	uint32_t len;

	begin(r);
	for (;;) {
		while (p < end && isspace(*p))
			p++;
		if (p == end)
			return r->argc ? complete(r) : RESP_MORE;
		len = 0;
		while (p < end && !isspace(*p)) {
			if (*p != '"' && *p != '\'')
				word[len++] = *p++;
			else if (!quoted(&p, end, word, &len))
				return fail(r, "unbalanced quotes in request");
		}
		begin_arg(r, len);
		if (!r->too_large)
			buf_add(&r->command, word, len);
	}
}

/* ---- arrays of strings ----------------------------------------------------------- */

static enum resp_state begin_array(struct resp *r, const uint8_t *line, size_t len)
{
	int64_t count;

	if (!number(line, len, &count) || count > ARGS_MAX)
		return fail(r, "invalid multibulk length");
	begin(r);
	r->args_left = count > 0 ? count : 0;
	return RESP_MORE;
}

static enum resp_state begin_bulk(struct resp *r, const uint8_t *line, size_t len)
{
	int64_t size;

	if (*line != '$') {
		snprintf(r->error, sizeof(r->error), "expected '$', got '%c'",
			 isprint(*line) ? *line : '?');
		return RESP_ERROR;
	}
	if (!number(line, len, &size) || size < 0 || size > BULK_MAX)
		return fail(r, "invalid bulk length");
	begin_arg(r, size);
	r->bulk_left = size + 2;
	return RESP_MORE;
}

/* Consume the available part of a bulk string and of its line end. */
static enum resp_state parse_bulk(struct resp *r, const uint8_t *data, size_t len, size_t *used)
{
	const size_t part = r->bulk_left - 2 < (int64_t)len ? r->bulk_left - 2 : (int64_t)len;

	*used = 0;
	if (r->bulk_left > 2) {
		if (!r->too_large)
			buf_add(&r->command, data, part);
		*used = part;
		r->bulk_left -= part;
	}
	if (r->bulk_left > 2 || len - *used < 2)
		return RESP_MORE;
	if (memcmp(data + *used, "\r\n", 2))
		return fail(r, "a string is longer than was announced");
	*used += 2;
	r->bulk_left = -1;
	return --r->args_left ? RESP_MORE : complete(r);
}

static enum resp_state parse_line(struct resp *r, const uint8_t *data, size_t len, size_t *used)
{
	const uint8_t *end = memchr(data, '\n', len);
	size_t size = end ? (size_t)(end - data) : len;

	*used = 0;
	if (size >= RESP_LINE_MAX)
		return fail(r, r->args_left || *data == '*' ? "too big count string" :
							      "too big inline request");
	if (!end)
		return r->args_left && *data != '$' ? begin_bulk(r, data, len) : RESP_MORE;
	*used = size + 1;
	size -= size && data[size - 1] == '\r';
	if (r->args_left)
		return begin_bulk(r, data, size);
	return size && *data == '*' ? begin_array(r, data, size) : parse_inline(r, data, size);
}

enum resp_state resp_take(struct resp *r, const uint8_t *data, size_t len, size_t *used)
{
	enum resp_state state = RESP_MORE;
	size_t step;

	*used = 0;
	if (r->error[0])
		return RESP_ERROR;
	for (; state == RESP_MORE && *used < len; *used += step) {
		state = r->args_left && r->bulk_left >= 0 ?
				parse_bulk(r, data + *used, len - *used, &step) :
				parse_line(r, data + *used, len - *used, &step);
		if (!step)
			break;
	}
	return state;
}

void resp_free(struct resp *r)
{
	buf_free(&r->command);
}

bool resp_arg(const struct buf *command, size_t *at, const uint8_t **s, uint32_t *len)
{
	struct pbft_kv_reader p;

	pbft_kv_read_init(&p, command->data, command->len);
	p.p += *at ? *at : 4;
	if (pbft_kv_read_string(&p, s, len))
		return false;
	*at = p.p - command->data;
	return true;
}

/* ---- replies --------------------------------------------------------------------- */

bool resp_number(const uint8_t **p, const uint8_t *end, char kind, long long *v)
{
	const uint8_t *eol = memchr(*p, '\n', end - *p);
	char text[24];

	if (!eol || **p != kind || eol - *p > (ptrdiff_t)sizeof(text))
		return false;
	memcpy(text, *p + 1, eol - *p - 1);
	text[eol - *p - 1] = 0;
	*v = strtoll(text, NULL, 10);
	*p = eol + 1;
	return true;
}

bool resp_string(const uint8_t **p, const uint8_t *end, struct token *s, bool *nil)
{
	long long len;

	*nil = end - *p >= 3 && **p == '_';
	if (*nil) {
		*p += 3;
		return true;
	}
	if (!resp_number(p, end, '$', &len))
		return false;
	*nil = len < 0;
	if (*nil)
		return true;
	if (len > end - *p - 2)
		return false;
	*s = (struct token){ *p, len };
	*p += len + 2;
	return true;
}

bool resp_has_replies(const uint8_t *data, size_t len, uint32_t count)
{
	const uint8_t *p = data, *end = data + len;

	for (uint64_t left = count; left; left--) {
		struct token s;
		long long n;
		bool nil;

		if (p == end)
			return false;
		if (*p == '$') {
			if (!resp_string(&p, end, &s, &nil))
				return false;
		} else if (*p == '*' || *p == '%') {
			const uint8_t kind = *p;

			if (!resp_number(&p, end, kind, &n) || n > end - p)
				return false;
			left += n < 0 ? 0 : kind == '%' ? 2 * n : n;
		} else {
			p = memchr(p, '\n', end - p);
			if (!p)
				return false;
			p++;
		}
	}
	return p == end;
}
