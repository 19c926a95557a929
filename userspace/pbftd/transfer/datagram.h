/* SPDX-License-Identifier: GPL-2.0 */
/* The header of all datagrams between daemons. The comments on its fields are for state transfer. */
#ifndef PBFT_PBFTD_TRANSFER_DATAGRAM_H
#define PBFT_PBFTD_TRANSFER_DATAGRAM_H

#include "core/base/types.h"

#define PBFT_XFER_MAGIC		0x53464250u	/* "PBFS" */
#define PBFT_XFER_VERSION	1

enum pbft_xfer_type {
	PBFT_XFER_GET = 1,	/* requests part of a tree node's encoding */
	PBFT_XFER_DATA,
	PBFT_XFER_NONE,		/* the sender does not have the requested state */
	/* the sender's limit on the store's size (app/limit_announce.c) */
	PBFT_XFER_LIMIT,
	/*
	 * Notifies the receiver that it is sending with outdated keys. @index is a newer key
	 * generation that the receiver has used before (app/key_rotation.c).
	 */
	PBFT_XFER_KEYS,
	PBFT_XFER_TRACE,	/* operation checksums from batch @seq on (app/divergence.c) */
	PBFT_XFER_WAIT,		/* asks to delay checkpoints by @seq ns (app/checkpoint_delay.c) */
	PBFT_XFER_ORIGIN = 16,	/* the snapshot we were restored from (app/origin_check.c) */
	PBFT_XFER_TASKS,	/* from here on, pbftd/tasks.c assigns the types to tasks */
};

struct pbft_xfer_hdr {
	__le32 magic;
	u8 version;
	u8 type;
	u8 level;
	u8 more;		/* GET: number of following chunks that are also wanted */
	__le32 rid;		/* request id; DATA and NONE repeat the header of their GET */
	__le32 index;
	__le64 seq;		/* the requested state is the one after this batch */
	__le64 offset;
	__le32 len;		/* GET: bytes wanted; DATA: bytes in @data */
	/* DATA: the highest value of @more that the serving peer accepts in a GET. */
	__le16 more_max;
	/* DATA: ms to pause before requesting another tree node. GET: 0 or PBFT_XFER_CHANGES. */
	__le16 rest;
	u8 data[];		/* GET: root digest; DATA: bytes */
} __packed __aligned(8);

/*
 * Marks a GET for a page as one for its changes since batch @seq. The root digest alone then names
 * the state. An earlier release ignores the mark, has no such state at @seq, and answers NONE.
 */
#define PBFT_XFER_CHANGES	1

/* Initializes the fixed fields of a header. */
#define PBFT_XFER_OF(kind) \
	.magic = cpu_to_le32(PBFT_XFER_MAGIC), .version = PBFT_XFER_VERSION, .type = (kind)

/* Return the type of the datagram @h of @len bytes, or 0 if it has no valid header. */
static inline u8 pbft_xfer_type(const struct pbft_xfer_hdr *h, u32 len)
{
	return len >= sizeof(*h) && le32_to_cpu(h->magic) == PBFT_XFER_MAGIC &&
	       h->version == PBFT_XFER_VERSION ? h->type : 0;
}

#endif /* PBFT_PBFTD_TRANSFER_DATAGRAM_H */
