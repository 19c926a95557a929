/* SPDX-License-Identifier: GPL-2.0 */
/* The server side of the key-value format: parsing operations and writing results. */
#ifndef PBFT_LIB_OPS_KV_H
#define PBFT_LIB_OPS_KV_H

#include <pbft/kv.h>

#include "core/base/types.h"

/*
 * The first 8 bytes of an operation that reads a service's records and waits for new ones
 * (pbft_kv_follow() in pbft/kv.h). The rest of the operation is the record name after which to
 * start.
 */
#define PBFT_FOLLOW_MAGIC	"\0pbftfo\1"

/* A decoded operation whose lengths have been checked. Its pointers point into the encoded one. */
struct pbft_kv_parsed {
	u8 op;
	/* For LIST, @key is the prefix. For ECHO, @value is the payload. */
	const u8 *key, *old, *value, *from;
	u32 klen, olen, vlen, flen;
	bool have_old;
	u32 limit;		/* LIST: maximum number of entries; ECHO: reply length */
};

/* Decode @op. Return 0, or -EBADMSG for an unknown opcode, an invalid field or trailing bytes. */
int pbft_kv_parse(struct pbft_kv_parsed *p, const void *op, u32 len);

/* Writes the service's results. The functions return 0 or -EMSGSIZE. */
struct pbft_kv_writer {
	u8 *out;
	size_t cap, len;
};

int pbft_kv_write_u8(struct pbft_kv_writer *w, u8 v);
int pbft_kv_write_string(struct pbft_kv_writer *w, const void *s, u32 len);

#endif /* PBFT_LIB_OPS_KV_H */
