/* SPDX-License-Identifier: GPL-2.0 */
/* Declarations for bench-insn: its in-memory cluster and its counters. */
#ifndef PBFT_BENCH_INSN_H
#define PBFT_BENCH_INSN_H

#include "core/core.h"

#define QUEUE		65536		/* max. datagrams in flight */
#define REPLICAS_MAX	31
#define CLIENTS_MAX	256

/* The work of all replicas and clients together. */
struct work {
	u64 messages, bytes;		/* messages sent, and their bytes including MACs */
	u64 macs_made, macs_checked;
	u64 hashes, hashed_bytes;
	/* Calls of memcpy, memmove, memset and memcmp, and their bytes. */
	u64 copies, copied_bytes;
	u64 allocations;
};

extern struct work work;

struct packet {
	u32 to;
	struct pbft_buf *buf;
};

struct client {
	u64 t;
	u32 replies;
};

struct cluster {
	struct pbft_config cfg;
	struct pbft_wire_id wire;
	struct pbft_core *core[REPLICAS_MAX];
	struct client clients[CLIENTS_MAX];
	u32 n_clients, request;
	u64 now, seq_before;
	u64 issued, done, target;	/* operations submitted, completed, and to be run */
	struct pbft_result results[PBFT_BATCH_MAX];
	u8 result[PBFT_OP_MAX];
	u32 head, tail;
	struct packet queue[QUEUE];
};

void bench_measured(u64 ops);

#endif /* PBFT_BENCH_INSN_H */
