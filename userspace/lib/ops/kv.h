/* SPDX-License-Identifier: GPL-2.0 */
/* The server side of the key-value format: parsing operations and writing results. */
#ifndef PBFT_LIB_OPS_KV_H
#define PBFT_LIB_OPS_KV_H

#include <pbft/kv.h>

#include "core/base/types.h"

#define PBFT_FOLLOW_MAGIC	"\0pbftfo\1"	/* 8 bytes, followed by the name of an entry */

/* A bounds-checked decoded operation; pointers into the operation's bytes. */
struct pbft_kv_parsed {
	u8 op;
	/* LIST: key is the prefix; ECHO: value is the payload */
	const u8 *key, *old, *value, *from;
	u32 klen, olen, vlen, flen;
	bool have_old;
	u32 limit;		/* LIST; ECHO: reply_len */
};

/* Return 0 or -EBADMSG: unknown opcode, field out of range, bytes left over. */
int pbft_kv_parse(struct pbft_kv_parsed *p, const void *op, u32 len);

/* Writes the service's results. The functions return 0 or -EMSGSIZE. */
struct pbft_kv_writer {
	u8 *out;
	size_t cap, len;
};

int pbft_kv_write_u8(struct pbft_kv_writer *w, u8 v);
int pbft_kv_write_string(struct pbft_kv_writer *w, const void *s, u32 len);

#endif /* PBFT_LIB_OPS_KV_H */
