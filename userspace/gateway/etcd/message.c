// SPDX-License-Identifier: GPL-2.0
/* Unpacks protocol buffers within limits, and allocates the messages of replies. */
#include <errno.h>
#include <stdlib.h>

#include "lib/util/huge_pages.h"
#include "message.h"

static bool get_varint(const u8 **p, const u8 *end, u64 *v)
{
	*v = 0;
	for (u32 shift = 0; *p < end && shift < 64; shift += 7) {
		*v |= (u64)(**p & 0x7f) << shift;
		if (!(*(*p)++ & 0x80))
			return true;
	}
	return false;
}

/* Parse a protobuf field's tag and length, leaving *@p at its payload of *@len bytes. */
static bool get_field(const u8 **p, const u8 *end, u64 *tag, u64 *len)
{
	u64 ignored;

	*len = 0;
	if (!get_varint(p, end, tag) || *tag > U32_MAX)
		return false;
	switch (*tag & 7) {
	case PROTOBUF_C_WIRE_TYPE_VARINT:
		return get_varint(p, end, &ignored);
	case PROTOBUF_C_WIRE_TYPE_64BIT:
		*len = 8;
		break;
	case PROTOBUF_C_WIRE_TYPE_32BIT:
		*len = 4;
		break;
	case PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED:
		if (get_varint(p, end, len))
			break;
		return false;
	default:
		return false;
	}
	return *len <= (u64)(end - *p);
}

static int check(const ProtobufCMessageDescriptor *type, const u8 *p, const u8 *end, u32 depth,
		 u32 *fields)
{
	while (p < end) {
		const ProtobufCFieldDescriptor *f;
		u64 tag, len;
		int err;

		if (!get_field(&p, end, &tag, &len))
			return -EBADMSG;
		if (++*fields > MESSAGE_FIELDS_MAX || depth > MESSAGE_DEPTH_MAX)
			return -E2BIG;
		f = protobuf_c_message_descriptor_get_field(type, tag >> 3);
		if (f && f->type == PROTOBUF_C_TYPE_MESSAGE) {
			err = check(f->descriptor, p, p + len, depth + 1, fields);
			if (err)
				return err;
		}
		/* Check a bool's wire type here, because protobuf-c would accept any. */
		if (f && f->type == PROTOBUF_C_TYPE_BOOL &&
		    (tag & 7) != PROTOBUF_C_WIRE_TYPE_VARINT)
			return -EBADMSG;
		p += len;
	}
	return 0;
}

int message_unpack(ProtobufCMessage **m, const ProtobufCMessageDescriptor *type, const u8 *data,
		   size_t len)
{
	u32 fields = 0;
	const int err = len ? check(type, data, data + len, 1, &fields) : 0;

	if (err)
		return err;
	*m = protobuf_c_message_unpack(type, NULL, len, data);
	return *m ? 0 : -EBADMSG;
}

void message_pack(struct buf *out, const ProtobufCMessage *m)
{
	const size_t len = protobuf_c_message_get_packed_size(m);
	u8 *p = buf_extend(out, len);

	pbft_prefer_huge_pages(p, len);
	if (p)
		protobuf_c_message_pack(m, p);
}

/* Each allocation begins with a pointer to the previous one, so that scratch_free() finds all. */
void *scratch_alloc(struct scratch *s, size_t count, size_t size)
{
	void **block = calloc(1, sizeof(u64) + count * size);

	if (!block) {
		s->failed = true;
		return NULL;
	}
	*block = s->last;
	s->last = block;
	return (u64 *)block + 1;
}

void *scratch_messages(struct scratch *s, const ProtobufCMessageDescriptor *type, size_t count)
{
	void **list = scratch_alloc(s, count, sizeof(u64) + type->sizeof_message);

	for (size_t i = 0; list && i < count; i++) {
		list[i] = (u8 *)list + count * sizeof(u64) + i * type->sizeof_message;
		protobuf_c_message_init(type, list[i]);
	}
	return list;
}

void scratch_free(struct scratch *s)
{
	while (s->last) {
		void **block = s->last;

		s->last = *block;
		free(block);
	}
}

void message_set_kv(Pb__Kv *out, const struct pbft_mvcc_kv *kv)
{
	pb__kv__init(out);
	out->key = bytes_of(kv->key);
	out->value = bytes_of(kv->value);
	out->create_revision = kv->create_revision;
	out->mod_revision = kv->mod_revision;
	out->version = kv->version;
	out->lease = kv->lease;
}
