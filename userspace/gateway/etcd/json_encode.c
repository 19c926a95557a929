// SPDX-License-Identifier: GPL-2.0
/*
 * Writes a reply as JSON in one line. As in etcd, 64-bit numbers are strings, bytes are base64,
 * and fields with their default value are omitted.
 */
#include <inttypes.h>
#include <json-c/json.h>
#include <openssl/evp.h>

#include "message.h"

void json_encode_string(struct buf *out, const char *text)
{
	struct json_object *o = json_object_new_string(text);
	const char *json = json_object_to_json_string_ext(o, JSON_C_TO_STRING_NOSLASHESCAPE);

	if (o && json)
		buf_add(out, json, strlen(json));
	else
		out->lost = true;
	json_object_put(o);
}

static void encode_bytes(struct buf *out, const ProtobufCBinaryData *b)
{
	const size_t len = (b->len + 2) / 3 * 4;
	u8 *p = buf_extend(out, len + 2);

	if (!p)
		return;
	p[0] = '"';
	EVP_EncodeBlock(p + 1, b->data, b->len);
	p[len + 1] = '"';
}

static size_t size_of(const ProtobufCFieldDescriptor *f)
{
	switch (f->type) {
	case PROTOBUF_C_TYPE_BYTES:
		return sizeof(ProtobufCBinaryData);
	case PROTOBUF_C_TYPE_MESSAGE:
	case PROTOBUF_C_TYPE_STRING:
		return sizeof(void *);
	case PROTOBUF_C_TYPE_BOOL:
	case PROTOBUF_C_TYPE_ENUM:
		return sizeof(int);
	default:
		return sizeof(u64);
	}
}

static bool is_default(const ProtobufCFieldDescriptor *f, const void *value)
{
	static const u64 zero;

	if (f->type == PROTOBUF_C_TYPE_BYTES)
		return !((const ProtobufCBinaryData *)value)->len;
	if (f->type == PROTOBUF_C_TYPE_STRING)
		return !**(char *const *)value;
	return !memcmp(value, &zero, size_of(f));
}

static void encode_value(struct buf *out, const ProtobufCFieldDescriptor *f, const void *value)
{
	const ProtobufCEnumValue *named;

	switch (f->type) {
	case PROTOBUF_C_TYPE_BYTES:
		encode_bytes(out, value);
		break;
	case PROTOBUF_C_TYPE_MESSAGE:
		json_encode(out, *(void *const *)value);
		break;
	case PROTOBUF_C_TYPE_STRING:
		json_encode_string(out, *(char *const *)value);
		break;
	case PROTOBUF_C_TYPE_BOOL:
		buf_printf(out, "%s", *(const protobuf_c_boolean *)value ? "true" : "false");
		break;
	case PROTOBUF_C_TYPE_ENUM:
		named = protobuf_c_enum_descriptor_get_value(f->descriptor, *(const int *)value);
		json_encode_string(out, named->name);
		break;
	case PROTOBUF_C_TYPE_UINT64:
		buf_printf(out, "\"%" PRIu64 "\"", *(const uint64_t *)value);
		break;
	default:
		buf_printf(out, "\"%" PRId64 "\"", *(const int64_t *)value);
	}
}

static void encode_array(struct buf *out, const ProtobufCFieldDescriptor *f, const u8 *values,
			 size_t count)
{
	for (size_t i = 0; i < count; i++) {
		buf_add(out, i ? "," : "[", 1);
		encode_value(out, f, values + i * size_of(f));
	}
	buf_add(out, "]", 1);
}

void json_encode_fields(struct buf *out, const ProtobufCMessage *m)
{
	const ProtobufCMessageDescriptor *type = m->descriptor;
	const char *separator = "";

	for (u32 i = 0; i < type->n_fields; i++) {
		const ProtobufCFieldDescriptor *f = &type->fields[i];
		const void *value = (const u8 *)m + f->offset;
		const void *quantifier = (const u8 *)m + f->quantifier_offset;
		const bool repeated = f->label == PROTOBUF_C_LABEL_REPEATED;

		if (repeated ? !*(const size_t *)quantifier :
		    f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF ? *(const u32 *)quantifier != f->id :
		    is_default(f, value))
			continue;
		buf_printf(out, "%s\"%s\":", separator, f->name);
		separator = ",";
		if (repeated)
			encode_array(out, f, *(u8 *const *)value, *(const size_t *)quantifier);
		else
			encode_value(out, f, value);
	}
}

void json_encode(struct buf *out, const ProtobufCMessage *m)
{
	buf_add(out, "{", 1);
	json_encode_fields(out, m);
	buf_add(out, "}", 1);
}
