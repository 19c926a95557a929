/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Four stores that transfer state over a mock network: peer 0 fetches, and 1..3 serve. The clock
 * advances by a millisecond with each step.
 */
#ifndef PBFT_TEST_XFER_NET_H
#define PBFT_TEST_XFER_NET_H

#include "pbftd/transfer/fetch.h"

#define MTU	900
#define MS	1000000ull

enum mischief {
	FALSE_PAGE = 1,		/* one byte of every page is wrong */
	FALSE_NODE = 2,		/* ... of every interior node */
	FALSE_SHORT = 4,		/* chunks of the wrong length */
	SILENT = 8,
	SLOW = 16,		/* sends each node's chunks 150 ms apart */
};

struct datagram {
	u32 from, to, len;
	u64 at;
	u8 data[MTU];
};

struct peer {
	u32 id;
	struct pbft_xfer *x;
};

extern struct peer peers[4];
extern u32 mischief[4];
extern u32 asked[4];		/* datagrams from 0 to each */
extern u32 waits;		/* ... that were a WAIT */
extern u32 loss, doubling;	/* percent */
extern u64 now, installed_seq;	/* 0: none yet */

/* The time that clock_gettime() returns, and its increment per call. */
extern u64 clock_now, clock_step;

/* A new network without faults, between new peers: 0 has @sink, all others @source. */
void network(struct pbft_store *source, struct pbft_store *sink);
/* Restart peer @id with the store @source. */
void serves(u32 id, struct pbft_store *source);
void network_end(void);

/* Deliver what is due; return false when the fetch is over. */
bool step(void);
/* Fetch the last checkpoint of @source in at most @limit ns. */
bool fetch(struct pbft_store *source, struct pbft_store *sink, u64 limit);
/* Send a datagram to @to alone. Return its first answer, valid until the next step, or NULL. */
const struct datagram *answer(u32 from, u32 to, const void *data, u32 len);

/* 0..99 */
u32 percent(void);

/* Check that both stores are intact, and have the same head and content. */
bool same_state(struct pbft_store *a, struct pbft_store *b);
/* Print the cost of peer 0's fetch as a diagnostic. */
void tell(const char *what);

#endif /* PBFT_TEST_XFER_NET_H */
