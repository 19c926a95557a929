// SPDX-License-Identifier: GPL-2.0
/*
 * Converts a JSON request to a protocol buffer, so that JSON and gRPC requests are handled by the
 * same code. It follows the JSON mapping of proto3 and ignores unknown fields.
 */
#include <ctype.h>
#include <errno.h>
#include <json-c/json.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>

#include "message.h"

/* JSON nests twice as deep as the message, because a repeated field adds an array to each level. */
#define JSON_DEPTH_MAX	(2 * MESSAGE_DEPTH_MAX)

typedef const struct ProtobufCMessageDescriptor *message_type;

/* Follow the number to which @c may belong. Return false if that is below -2^63. */
static bool scan_number(struct json_scan *s, u8 c)
{
	if (!isdigit(c)) {
		s->number = 0;
		s->negative = c == '-';
		return true;
	}
	if (s->negative && s->number > ((1ull << 63) - (c - '0')) / 10)
		return false;
	s->number = 10 * s->number + (c - '0');
	return true;
}

ssize_t json_scan(struct json_scan *s, const u8 *data, size_t len)
{
	while (s->at < len) {
		const u8 c = data[s->at++];

		if (s->in_string) {
			s->in_string = s->escaped || c != '"';
			s->escaped = !s->escaped && c == '\\';
		} else if (!s->depth && c != '{') {
			if (!isspace(c))
				return -EBADMSG;
		} else if (!scan_number(s, c)) {
			return -ERANGE;
		} else if (c == '"') {
			s->in_string = true;
		} else if (c == '{' || c == '[' || c == ',') {
			s->depth += c != ',';
			if (s->depth >= JSON_DEPTH_MAX || ++s->values > MESSAGE_FIELDS_MAX)
				return -E2BIG;
		} else if ((c == '}' || c == ']') && !--s->depth) {
			return s->at;
		} else if (c == '\'' || c == '/') {
			/*
			 * Reject these characters, because json-c would accept single-quoted
			 * strings and comments, which this scan does not parse.
			 */
			return -EBADMSG;
		}
	}
	return 0;
}

static void put_varint(struct buf *b, u64 v)
{
	do {
		const u8 byte = (v & 0x7f) | (v > 0x7f ? 0x80 : 0);

		buf_add(b, &byte, 1);
		v >>= 7;
	} while (v);
}

static bool is_line_break(char c)
{
	return c == '\n' || c == '\r';
}

/* Accept the standard and the URL-safe base64 alphabet, with or without padding and line breaks. */
static bool decode_base64(struct buf *out, const char *text, size_t len)
{
	size_t n = 0;
	u8 *p, *plain;

	while (len && (text[len - 1] == '=' || is_line_break(text[len - 1])))
		len--;
	/* OpenSSL takes only the standard form, which is built behind the room for the result. */
	p = buf_extend(out, 2 * (len + 4));
	if (!p)
		return true;
	plain = p + len + 4;
	for (const char *c = text; c < text + len; c++) {
		if (isalnum((u8)*c) || (*c && strchr("+/-_", *c)))
			plain[n++] = *c == '-' ? '+' : *c == '_' ? '/' : *c;
		else if (!is_line_break(*c))
			return false;
	}
	memcpy(plain + n, "===", 3);
	out->len = p - out->data + n * 3 / 4;
	return n % 4 != 1 && EVP_DecodeBlock(p, plain, (n + 3) / 4 * 4) >= 0;
}

static bool decode_number(u64 *v, const ProtobufCFieldDescriptor *f, struct json_object *o)
{
	const bool is_string = json_object_is_type(o, json_type_string);
	const char *text = json_object_get_string(o);
	const ProtobufCEnumValue *named;
	char *end;

	if (f->type == PROTOBUF_C_TYPE_BOOL) {
		*v = json_object_get_boolean(o);
		return json_object_is_type(o, json_type_boolean);
	}
	if (f->type == PROTOBUF_C_TYPE_ENUM && is_string) {
		named = protobuf_c_enum_descriptor_get_value_by_name(f->descriptor, text);
		*v = named ? named->value : 0;
		return named;
	}
	if (!is_string && !json_object_is_type(o, json_type_int))
		return false;
	errno = 0;
	*v = f->type == PROTOBUF_C_TYPE_UINT64 ? strtoull(text, &end, 10) :
		(u64)strtoll(text, &end, 10);
	if (f->type == PROTOBUF_C_TYPE_UINT64 ? !!strchr(text, '-') :
	    f->type == PROTOBUF_C_TYPE_ENUM && (s64)*v != (s32)*v)
		return false;
	return !errno && end != text && !*end;
}

static bool decode_message(struct buf *wire, message_type type, struct json_object *o, char *err);

static bool decode_value(struct buf *wire, const ProtobufCFieldDescriptor *f, struct json_object *o,
			 char *err)
{
	struct buf inner = { 0 };
	bool good;
	u64 v;

	if (f->type != PROTOBUF_C_TYPE_MESSAGE && f->type != PROTOBUF_C_TYPE_BYTES) {
		if (!decode_number(&v, f, o))
			return false;
		put_varint(wire, f->id << 3 | PROTOBUF_C_WIRE_TYPE_VARINT);
		put_varint(wire, v);
		return true;
	}
	if (f->type == PROTOBUF_C_TYPE_MESSAGE)
		good = json_object_is_type(o, json_type_object) &&
		       decode_message(&inner, f->descriptor, o, err);
	else
		good = json_object_is_type(o, json_type_string) &&
		       decode_base64(&inner, json_object_get_string(o),
				     json_object_get_string_len(o));
	put_varint(wire, f->id << 3 | PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED);
	put_varint(wire, inner.len);
	buf_add(wire, inner.data, inner.len);
	wire->lost |= inner.lost;
	buf_free(&inner);
	return good;
}

static bool decode_field(struct buf *wire, const ProtobufCFieldDescriptor *f, struct json_object *o,
			 char *err)
{
	if (f->label != PROTOBUF_C_LABEL_REPEATED)
		return decode_value(wire, f, o, err);
	if (!json_object_is_type(o, json_type_array))
		return false;
	for (size_t i = 0; i < json_object_array_length(o); i++)
		if (!decode_value(wire, f, json_object_array_get_idx(o, i), err))
			return false;
	return true;
}

/* Look up the field @name in @o, spelled either as in api.proto or in lower camel case. */
static struct json_object *find_field(struct json_object *o, const char *name)
{
	char camel[32];
	size_t n = 0;

	for (const char *p = name; *p && n < sizeof(camel) - 1; p++)
		camel[n++] = *p == '_' ? toupper(*++p) : *p;
	camel[n] = 0;
	return json_object_object_get(o, name) ?: json_object_object_get(o, camel);
}

static const char *expected(const ProtobufCFieldDescriptor *f)
{
	switch (f->type) {
	case PROTOBUF_C_TYPE_MESSAGE:
		return "an object";
	case PROTOBUF_C_TYPE_BYTES:
		return "a string in base64";
	case PROTOBUF_C_TYPE_BOOL:
		return "true or false";
	case PROTOBUF_C_TYPE_ENUM:
		return "one of its named values";
	default:
		return "a 64-bit integer";
	}
}

static bool decode_message(struct buf *wire, message_type type, struct json_object *o, char *err)
{
	const char *chosen = NULL;	/* no message has more than one oneof */

	for (u32 i = 0; i < type->n_fields; i++) {
		const ProtobufCFieldDescriptor *f = &type->fields[i];
		struct json_object *value = find_field(o, f->name);

		if (value && f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) {
			if (chosen) {
				snprintf(err, JSON_ERROR_MAX, "the fields \"%s\" and \"%s\" exclude each other",
					 chosen, f->name);
				return false;
			}
			chosen = f->name;
		}
		if (!value || decode_field(wire, f, value, err))
			continue;
		if (!*err)
			snprintf(err, JSON_ERROR_MAX, "the field \"%s\" must be %s%s", f->name,
				 f->label == PROTOBUF_C_LABEL_REPEATED ? "an array, each item " : "",
				 expected(f));
		return false;
	}
	return true;
}

bool json_decode(struct buf *wire, const ProtobufCMessageDescriptor *type, const u8 *data,
		 size_t len, char err[JSON_ERROR_MAX])
{
	struct json_tokener *tokener = json_tokener_new_ex(JSON_DEPTH_MAX + 1);
	const char *text = (const char *)data;
	struct json_object *o = tokener ? json_tokener_parse_ex(tokener, text, len) : NULL;
	bool good;

	*err = 0;
	good = o && decode_message(wire, type, o, err) && !wire->lost;
	if (!o && tokener)
		snprintf(err, JSON_ERROR_MAX, "the request is not valid JSON: %s",
			 json_tokener_error_desc(json_tokener_get_error(tokener)));
	else if (!good && !*err)
		snprintf(err, JSON_ERROR_MAX, "the gateway is out of memory");
	json_object_put(o);
	if (tokener)
		json_tokener_free(tokener);
	return good;
}
