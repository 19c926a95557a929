// SPDX-License-Identifier: GPL-2.0
/* Reads the records that dump --json writes, and backups, which add a header and a trailer. */
#include <stdlib.h>

#include "lib/util/hex.h"
#include "tool.h"

static enum next malformed(const struct records *r, const char *why)
{
	report_error("%s: line %llu %s", r->in.path, (unsigned long long)r->pass.line, why);
	return NEXT_FAILED;
}

static const char *string_field(struct json_object *o, const char *name, size_t *len)
{
	struct json_object *v = json_object_object_get(o, name);

	if (!json_object_is_type(v, json_type_string))
		return NULL;
	*len = json_object_get_string_len(v);
	return json_object_get_string(v);
}

/*
 * Copy to @out at most @size bytes of the string field @name, or of the hexadecimal field
 * @hex_name. *@len is set to the full length.
 */
static bool bytes_field(struct json_object *o, const char *name, const char *hex_name, u8 *out,
			size_t size, size_t *len)
{
	const char *text = string_field(o, name, len);

	if (text) {
		memcpy(out, text, min(*len, size));
		return true;
	}
	text = string_field(o, hex_name, len);
	if (!text || *len % 2 || strspn(text, PBFT_HEX_DIGITS) != *len)
		return false;
	*len /= 2;
	return pbft_from_hex(out, min(*len, size), text);
}

/* Return the code unit of the escape \uXXXX at @p, or 0 if there is no such escape. */
static u32 code_unit(const u8 *p, const u8 *end)
{
	u8 unit[2];

	if (end - p < 6 || p[0] != '\\' || p[1] != 'u' || !pbft_from_hex(unit, 2, (char *)p + 2))
		return 0;
	return unit[0] << 8 | unit[1];
}

/*
 * json-c loses data silently in two cases: it replaces an unpaired surrogate, and it keeps only the
 * last of several fields with one name. Return an error message if either happened when it parsed
 * the text from @p to @end into @o.
 */
static const char *lost_in_parsing(const u8 *p, const u8 *end, struct json_object *o)
{
	int fields = 0, depth = 0;
	bool in_string = false;

	for (; p < end; p++) {
		const u32 unit = code_unit(p, end) & 0xfc00;

		if (unit == 0xd800 && (code_unit(p + 6, end) & 0xfc00) == 0xdc00)
			p += 11;
		else if (unit == 0xd800 || unit == 0xdc00)
			return "has an unpaired surrogate, which is not a valid character: use key_hex or value_hex";
		else if (*p == '\\')
			p++;
		else if (*p == '"')
			in_string = !in_string;
		else if (!in_string && *p == ':')
			fields += depth == 1;
		else if (!in_string)
			depth += (*p == '{') - (*p == '}');
	}
	return fields > json_object_object_length(o) ? "has the same field twice" : NULL;
}

/*
 * The next three functions each parse one line. They return NEXT_END for a valid line that is not a
 * record.
 */

static enum next parse_record(struct records *r, struct json_object *o, struct record *out)
{
	static u8 key[PBFT_MVCC_LONG_KEY_MAX], value[PBFT_MVCC_VALUE_MAX];
	size_t klen, vlen;

	if (r->only_backup && !r->pass.in_backup)
		return malformed(r, "is not a part of a backup");
	if (!bytes_field(o, "key", "key_hex", key, sizeof(key), &klen) ||
	    !bytes_field(o, "value", "value_hex", value, sizeof(value), &vlen) ||
	    json_object_object_length(o) != 2)
		return malformed(r, "must have exactly two strings: key or key_hex, and value or value_hex");
	if (records_found(r, out, key, klen, value, vlen) != NEXT_RECORD)
		return NEXT_FAILED;
	if (r->pass.in_backup)
		backup_sum_add(&r->pass.sum, key, klen, value, vlen);
	return NEXT_RECORD;
}

static enum next parse_header(struct records *r, struct json_object *o)
{
	size_t len;

	if (r->pass.in_backup)
		return malformed(r, "begins another backup, so the one before it is truncated");
	if (strcmp(string_field(o, "format", &len) ?: "", BACKUP_NAME) ||
	    json_object_get_int(json_object_object_get(o, "version")) != BACKUP_VERSION)
		return malformed(r, "names a format or a version that this program does not know");
	r->pass.in_backup = true;
	r->pass.had_backup = true;
	r->pass.sum = (struct backup_sum){ 0 };
	return NEXT_END;
}

static enum next parse_trailer(struct records *r, struct json_object *o)
{
	const u64 records = json_object_get_uint64(json_object_object_get(o, "records"));
	char hex[2 * sizeof(r->pass.sum.sha256) + 1];
	size_t len;

	if (!r->pass.in_backup)
		return malformed(r, "ends a backup whose first line is missing");
	r->pass.in_backup = false;
	if (records != r->pass.sum.records) {
		report_error("%s is damaged: it has %llu records, but its trailer says %llu",
			     r->in.path, (unsigned long long)r->pass.sum.records,
			     (unsigned long long)records);
		return NEXT_FAILED;
	}
	pbft_to_hex(hex, r->pass.sum.sha256, sizeof(r->pass.sum.sha256));
	if (strcmp(string_field(o, "checksum", &len) ?: "", hex))
		return malformed(r, "has a checksum that does not match: the backup is damaged");
	return NEXT_END;
}

static enum next parse_line(struct records *r, const u8 *line, u32 len, struct record *out)
{
	struct json_tokener *parser = json_tokener_new();
	struct json_object *o;
	enum next next;

	if (!parser)
		return malformed(r, "cannot be read: out of memory");
	json_tokener_set_flags(parser, JSON_TOKENER_STRICT);
	o = json_tokener_parse_ex(parser, (const char *)line, len);
	if (!pbft_text_is_utf8(line, len, false) && !r->pass.unterminated)
		next = malformed(r, "is not UTF-8: save the file as UTF-8");
	else if (!json_object_is_type(o, json_type_object) ||
		 json_tokener_get_parse_end(parser) != len)
		next = malformed(r, r->pass.unterminated ? "is incomplete: the file is truncated" :
							   "is not one JSON object");
	else if (lost_in_parsing(line, line + len, o))
		next = malformed(r, lost_in_parsing(line, line + len, o));
	else if (json_object_object_get(o, "format"))
		next = parse_header(r, o);
	else if (json_object_object_get(o, "checksum"))
		next = parse_trailer(r, o);
	else
		next = parse_record(r, o, out);
	json_object_put(o);
	json_tokener_free(parser);
	return next;
}

enum next records_parse_json(struct records *r, struct record *out)
{
	enum next next = NEXT_END;
	/* JSON may need six characters for one byte. Other formats should not pay for that. */
	const size_t most = 6 * RECORDS_LINE_MAX;
	static u8 *buf;
	const u8 *line;
	size_t size;
	u32 len;

	buf = buf ?: malloc(most);
	if (!buf) {
		report_error("out of memory");
		return NEXT_FAILED;
	}
	while (next == NEXT_END && (line = records_line_to(r, buf, most, &size))) {
		if (size > most)
			return malformed(r, "is longer than any record");
		len = size - (size && line[size - 1] == '\r');
		pbft_text_trim(&line, &len);
		if (len)
			next = parse_line(r, line, len, out);
	}
	if (next != NEXT_END || (!r->pass.in_backup && (r->pass.had_backup || !r->only_backup)))
		return next;
	if (input_good(&r->in))
		report_error("%s is truncated, or its dump failed: there is no checksum after %llu records",
			     r->in.path, (unsigned long long)r->pass.sum.records);
	return NEXT_FAILED;
}
