/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Finds the critical path of one client's operations from the logical clocks of their replies.
 *
 * All machines share one processor, so the order in which replies arrive says nothing about their
 * paths, and the client may begin its next operation before the last reply is there. So an
 * operation stays open during the next one, and its quorum is chosen among all replies by their
 * clocks.
 */
#ifndef PBFT_BENCH_PATH_H
#define PBFT_BENCH_PATH_H

#include <linux/bitops.h>
#include <linux/types.h>

#define REPLICAS	16
#define PATHS		1024
/* A logical clock has the operation's number, the hops and the instructions, from high to low. */
#define HOP		BIT_ULL(32)
#define OPERATION	BIT_ULL(40)

struct path_replies {
	u64 clock[REPLICAS];	/* in ascending order */
	u32 count;
};

struct paths {
	u32 skip, count;	/* the operations to leave out, and those to measure after them */
	u32 quorum;		/* 0: the operations have no path of their own */
	u32 operations;		/* that the client has begun; the first has the number 1 */
	struct path_replies open[2];
	u64 path[PATHS];	/* hops and instructions */
	u32 n_paths;
	u32 n_replies;		/* to the operations in @path */
};

static inline bool path_is_measured(const struct paths *p, u32 operation)
{
	return operation > p->skip && operation <= p->skip + p->count;
}

/* The client begins an operation, which closes the last but one. */
static inline void path_begin(struct paths *p)
{
	struct path_replies *r = &p->open[++p->operations % 2];

	if (p->quorum && r->count >= p->quorum && path_is_measured(p, p->operations - 2) &&
	    p->n_paths < PATHS) {
		p->path[p->n_paths++] = r->clock[p->quorum - 1] % OPERATION;
		p->n_replies += r->count;
	}
	r->count = 0;
}

/* A reply with this @clock reaches the client. */
static inline void path_reply(struct paths *p, u64 clock)
{
	const u64 operation = clock / OPERATION;
	struct path_replies *r = &p->open[operation % 2];
	u32 at = r->count;

	if (p->operations - operation > 1 || r->count == REPLICAS)
		return;
	for (r->count++; at && r->clock[at - 1] > clock; at--)
		r->clock[at] = r->clock[at - 1];
	r->clock[at] = clock;
}

#endif /* PBFT_BENCH_PATH_H */
