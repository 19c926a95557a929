// SPDX-License-Identifier: GPL-2.0
/* JSON output. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/util/escape.h"
#include "lib/util/hex.h"
#include "lib/util/text.h"
#include "cli.h"
#include "output.h"

bool wants_json;

static void no_memory(void)
{
	fprintf(stderr, "%s: out of memory\n", program_invocation_short_name);
	exit(EXIT_FAILURE);
}

void put_json(struct json_object *o, const char *key, struct json_object *v)
{
	if (!o || !v || json_object_object_add(o, key, v))
		no_memory();
}

void put_u64(struct json_object *o, const char *key, u64 v)
{
	put_json(o, key, json_object_new_uint64(v));
}

void put_s64(struct json_object *o, const char *key, s64 v)
{
	put_json(o, key, json_object_new_int64(v));
}

void put_bool(struct json_object *o, const char *key, bool v)
{
	put_json(o, key, json_object_new_boolean(v));
}

void put_string(struct json_object *o, const char *key, const char *v)
{
	put_json(o, key, json_object_new_string(v));
}

void put_bytes(struct json_object *o, const char *key, const void *bytes, size_t len)
{
	char name[32], *hex;

	if (pbft_text_is_utf8(bytes, len, true)) {
		put_json(o, key, json_object_new_string_len(len ? bytes : "", len));
		return;
	}
	hex = malloc(2 * len + 1);
	if (!hex)
		no_memory();
	pbft_to_hex(hex, bytes, len);
	snprintf(name, sizeof(name), "%s_hex", key);
	put_string(o, name, hex);
	free(hex);
}

/* json-c escapes only the controls below the space, but a terminal obeys others too. */
static void print_text(FILE *f, const u8 *text, size_t len)
{
	size_t from = 0;

	for (size_t at = 0, n; at < len; at += n) {
		u32 c = text[at];

		n = 1;
		if (c <= '~')
			continue;
		c = pbft_text_char(text + at, len - at, &n);
		if (pbft_is_printable(c, n))
			continue;
		fwrite(text + from, 1, at - from, f);
		fprintf(f, "\\u%04x", c <= 0xffff ? c : 0xfffd);
		from = at + n;
	}
	fwrite(text + from, 1, len - from, f);
	fputc('\n', f);
}

static void print_to(FILE *f, struct json_object *o, int flags)
{
	const char *text = json_object_to_json_string_ext(o, flags | JSON_C_TO_STRING_NOSLASHESCAPE);

	if (!text)
		no_memory();
	print_text(f, (const u8 *)text, strlen(text));
	json_object_put(o);
}

void print_json_line(struct json_object *o)
{
	print_to(stdout, o, 0);
	/* If a write has failed, save its errno now, before other calls change it. */
	pbft_output_ok();
}

void fprint_json(FILE *f, struct json_object *o)
{
	print_to(f, o, JSON_C_TO_STRING_PRETTY | JSON_C_TO_STRING_SPACED);
}

void print_json(struct json_object *o)
{
	fprint_json(stdout, o);
}

void print_json_string(const char *key, const char *v)
{
	struct json_object *o = json_object_new_object();

	put_string(o, key, v);
	print_json_line(o);
}

void print_record_json(const void *key, size_t klen, const void *value, size_t vlen)
{
	struct json_object *o = json_object_new_object();

	put_bytes(o, "key", key, klen);
	if (value)
		put_bytes(o, "value", value, vlen);
	print_json_line(o);
}

void print_error(const char *who, const char *fmt, va_list ap)
{
	struct json_object *o;
	char *text, *line;
	int len = vasprintf(&text, fmt, ap);

	progress_end();
	line = len < 0 ? NULL : malloc(PBFT_ESCAPED_SIZE(len));
	if (!line)
		no_memory();
	/* Escape the message, because file names, keys and results in it may contain any bytes. */
	pbft_escape(line, PBFT_ESCAPED_SIZE(len), text, len);
	pbft_hide_keys(line);
	if (wants_json) {
		o = json_object_new_object();
		put_string(o, "program", who);
		put_string(o, "error", line);
		print_to(stderr, o, 0);
	} else {
		fprintf(stderr, "%s: %s\n", who, line);
	}
	free(line);
	free(text);
}
