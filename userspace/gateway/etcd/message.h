/* SPDX-License-Identifier: GPL-2.0 */
/* Decoding and encoding the messages of api.proto, as protocol buffers and as JSON. */
#ifndef PBFT_GATEWAY_ETCD_MESSAGE_H
#define PBFT_GATEWAY_ETCD_MESSAGE_H

#include <api.pb-c.h>
#include <linux/kernel.h>
#include <linux/types.h>
#include <pbft/mvcc.h>

#include "lib/util/buf.h"

/*
 * Limits on a request's nesting and number of fields. They are needed because the decoders recurse,
 * and a decoded field takes much more memory than its wire form. Every transaction that the store
 * accepts is within these limits.
 */
#define MESSAGE_DEPTH_MAX	(2 * PBFT_MVCC_DEPTH_MAX + 2)
#define MESSAGE_FIELDS_MAX	(16 * PBFT_MVCC_LONG_ENTRIES_MAX)

/* ---- message.c ------------------------------------------------------------------- */

/* Decode a protocol buffer. Return 0, -E2BIG if it exceeds the limits above, or -EBADMSG. */
int message_unpack(ProtobufCMessage **m, const ProtobufCMessageDescriptor *type, const u8 *data,
		   size_t len);
void message_pack(struct buf *out, const ProtobufCMessage *m);

/* An arena for temporary allocations, which scratch_free() frees all at once. */
struct scratch {
	void *last;
	bool failed;
};

/* Return @count zeroed elements, or NULL after setting @s->failed. */
void *scratch_alloc(struct scratch *s, size_t count, size_t size);
/* Return an array of pointers to @count initialised messages, or NULL after setting @s->failed. */
void *scratch_messages(struct scratch *s, const ProtobufCMessageDescriptor *type, size_t count);
void scratch_free(struct scratch *s);

/* Fill @out from @kv. The key and the value are not copied, so @kv must outlive @out. */
void message_set_kv(Pb__Kv *out, const struct pbft_mvcc_kv *kv);

static inline struct pbft_slice slice_of(ProtobufCBinaryData b)
{
	return (struct pbft_slice){ b.data, b.len };
}

static inline ProtobufCBinaryData bytes_of(struct pbft_slice s)
{
	return (ProtobufCBinaryData){ s.len, (u8 *)s.data };
}

/* ---- json_decode.c, json_encode.c ------------------------------------------------ */

/* The state of json_scan(), which finds the end of a JSON object. Initialize it to zero. */
struct json_scan {
	size_t at;
	u32 depth, values;
	u64 number;		/* the magnitude of the number that is being read */
	bool in_string, escaped, negative;
};

/*
 * Search @data, which may have grown since the last call, for the end of its first JSON object.
 * Return that object's length, 0 if it is incomplete, -E2BIG, -EBADMSG, or -ERANGE for a number
 * below -2^63, which json-c would take for that.
 */
ssize_t json_scan(struct json_scan *s, const u8 *data, size_t len);

#define JSON_ERROR_MAX	160

/*
 * Convert a JSON object that json_scan() has found to a protocol buffer in @wire. On failure,
 * return false with a message in @err.
 */
bool json_decode(struct buf *wire, const ProtobufCMessageDescriptor *type, const u8 *data,
		 size_t len, char err[JSON_ERROR_MAX]);
void json_encode(struct buf *out, const ProtobufCMessage *m);
/* Like json_encode(), but without the braces. */
void json_encode_fields(struct buf *out, const ProtobufCMessage *m);
void json_encode_string(struct buf *out, const char *text);

#endif /* PBFT_GATEWAY_ETCD_MESSAGE_H */
