/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The datagrams between daemons. Each has at least PBFT_XFER_LEN bytes, and its unused ones are
 * sent as zeros. Documentation/internals/state-transfer.rst specifies them.
 */
#ifndef PBFT_PBFTD_TRANSFER_DATAGRAM_H
#define PBFT_PBFTD_TRANSFER_DATAGRAM_H

#include "core/base/types.h"

#define PBFT_XFER_MAGIC		0x53464250u	/* "PBFS" */
#define PBFT_XFER_VERSION	1
#define PBFT_XFER_LEN		40

enum pbft_xfer_type {
	PBFT_XFER_GET = 1,
	PBFT_XFER_DATA,
	PBFT_XFER_NONE,
	PBFT_XFER_LIMIT,
	PBFT_XFER_KEYS,
	PBFT_XFER_TRACE,
	PBFT_XFER_WAIT,
	PBFT_XFER_ORIGIN = 16,
	PBFT_XFER_TASKS,	/* from here on, pbftd/tasks.c assigns the types to tasks */
};

struct pbft_xfer_hdr {
	__le32 magic;
	u8 version;
	u8 type;
} __packed;

/* Initializes the header of a datagram. */
#define PBFT_XFER_OF(kind)	.hdr = { cpu_to_le32(PBFT_XFER_MAGIC), PBFT_XFER_VERSION, (kind) }

/* Asserts the size of a datagram's structure, and the offsets of two of its fields. */
#define PBFT_XFER_LAYOUT(name, size, a, a_at, b, b_at) \
	_Static_assert(sizeof(struct name) == (size) && offsetof(struct name, a) == (a_at) && \
		       offsetof(struct name, b) == (b_at), "the layout of " #name " is released")

/* GET requests a part of the encoding of the node @index at @level of a state's Merkle tree. */
struct pbft_xfer_get {
	struct pbft_xfer_hdr hdr;
	u8 level;
	u8 more;		/* number of following chunks that are also wanted */
	__le32 rid;		/* request id */
	__le32 index;
	__le64 seq;		/* the requested state is the one after this batch */
	__le64 offset;
	__le32 len;
	u8 unused[2];
	__le16 form;		/* 0 or PBFT_XFER_CHANGES */
	struct pbft_digest root;
} __packed __aligned(8);
PBFT_XFER_LAYOUT(pbft_xfer_get, 72, seq, 16, form, 38);

/*
 * Marks a GET for a page as one for its changes since batch @seq. The root digest alone then names
 * the state. An earlier release ignores the mark, has no such state at @seq, and answers NONE.
 */
#define PBFT_XFER_CHANGES	1

/* DATA answers a GET. NONE has no bytes, and says that the sender lacks the requested state. */
struct pbft_xfer_answer {
	struct pbft_xfer_hdr hdr;
	u8 level, more;		/* these and the next three fields repeat the GET */
	__le32 rid, index;
	__le64 seq;
	__le64 offset;		/* of @data in the node's encoding */
	__le32 len;		/* bytes in @data */
	__le16 more_max;	/* the highest value of @more that the sender accepts in a GET */
	__le16 pause_ms;	/* how long to pause before requesting another tree node */
	u8 data[];
} __packed __aligned(8);
PBFT_XFER_LAYOUT(pbft_xfer_answer, PBFT_XFER_LEN, seq, 16, pause_ms, 38);

/* LIMIT announces the store size that the sender allows (app/limit_announce.c). */
struct pbft_xfer_limit {
	struct pbft_xfer_hdr hdr;
	u8 flags, unused1;
	__le32 asks;		/* bit 0: the receiver should reply with its own LIMIT */
	u8 unused2[4];
	__le64 legacy_size;	/* for releases that know neither @flags nor @size */
	__le64 size;
	u8 unused3[8];
} __packed __aligned(8);
PBFT_XFER_LAYOUT(pbft_xfer_limit, PBFT_XFER_LEN, asks, 8, size, 24);

/* KEYS notifies the receiver that it is sending with outdated keys (app/key_rotation.c). */
struct pbft_xfer_keys {
	struct pbft_xfer_hdr hdr;
	u8 unused1[6];
	__le32 generation;	/* a newer key generation that the receiver has used before */
	u8 unused2[24];
} __packed __aligned(8);
PBFT_XFER_LAYOUT(pbft_xfer_keys, PBFT_XFER_LEN, generation, 12, unused2, 16);

/* TRACE asks for the checksums from operation @number of batch @seq on (app/divergence.c). */
struct pbft_xfer_trace {
	struct pbft_xfer_hdr hdr;
	u8 unused1[2];
	__le32 is_answer;	/* 1: the checksums follow */
	__le32 number;
	__le64 seq;
	u8 unused2[16];
} __packed __aligned(8);
PBFT_XFER_LAYOUT(pbft_xfer_trace, PBFT_XFER_LEN, is_answer, 8, seq, 16);

/* WAIT asks the receiver to delay its checkpoints (app/checkpoint_delay.c). */
struct pbft_xfer_wait {
	struct pbft_xfer_hdr hdr;
	u8 unused1[10];
	__le64 delay_ns;
	u8 unused2[16];
} __packed __aligned(8);
PBFT_XFER_LAYOUT(pbft_xfer_wait, PBFT_XFER_LEN, delay_ns, 16, unused2, 24);

/* ORIGIN names the snapshot that the sender was restored from (app/origin_check.c). */
struct pbft_xfer_origin {
	struct pbft_xfer_hdr hdr;
	u8 unused1[2];
	__le32 is_answer;	/* unless it is 1, the receiver should reply with its own ORIGIN */
	u8 unused2[28];
	struct pbft_digest snapshot, id;	/* as in struct pbft_origin */
} __packed __aligned(8);
PBFT_XFER_LAYOUT(pbft_xfer_origin, 104, is_answer, 8, snapshot, PBFT_XFER_LEN);

/* Return the type of the datagram @h of @len bytes, or 0 if it has no valid header. */
static inline u8 pbft_xfer_type(const struct pbft_xfer_hdr *h, u32 len)
{
	return len >= PBFT_XFER_LEN && le32_to_cpu(h->magic) == PBFT_XFER_MAGIC &&
	       h->version == PBFT_XFER_VERSION ? h->type : 0;
}

#endif /* PBFT_PBFTD_TRANSFER_DATAGRAM_H */
