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

enum peer_fault {
	FALSE_PAGE = 1,		/* corrupts one byte in every chunk of a page */
	/* Corrupts one byte in every chunk of an interior node of the Merkle tree. */
	FALSE_NODE = 2,
	FALSE_SHORT = 4,		/* sends chunks that are one byte too short */
	SILENT = 8,
	SLOW = 16,		/* sends the chunks of each answer 150 ms apart */
	NO_CHANGES = 32,	/* ignores the mark of a request for changes, like earlier releases */
	HUGE_CHANGES = 64,	/* announces changes of 4 GB */
	DRIP_CHANGES = 128,	/* answers with 4 KB of garbage for any changes, in slow chunks */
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
extern u32 peer_fault[4];
extern u32 asked[4];		/* number of datagrams that peer 0 has sent to each peer */
/* Number of WAIT messages sent, which ask peers to delay their checkpoints. */
extern u32 waits;
extern u32 loss, doubling;	/* percentages of datagrams that are lost and duplicated */
/* The rate of the link to peer 0, or 0 if it is unlimited, and the bytes that its queue holds. */
extern u32 link_mbit, link_queue;
/* @now is the simulated time. @installed_seq is the checkpoint that peer 0 has installed, or 0. */
extern u64 now, installed_seq;

/* The time that clock_gettime() returns, and its increment per call. fake_now overrides it. */
extern u64 clock_now, clock_step;

/* Reset the network to have no faults. Peer 0 gets the store @sink, and all others @source. */
void network(struct pbft_store *source, struct pbft_store *sink);
/* Restart peer @id with the store @source. */
void serves(u32 id, struct pbft_store *source);
/* Give all peers NO_CHANGES, so that pages of keys are fetched by their sketches. */
void serve_no_changes(void);
void network_end(void);

/*
 * Advance the time by 1 ms and deliver the datagrams that are due. Return false when the fetch has
 * ended.
 */
bool step(void);
/*
 * Let peer 0 fetch the current state of @source. Return whether it is installed within @limit ns.
 */
bool fetch(struct pbft_store *source, struct pbft_store *sink, u64 limit);
/*
 * Deliver one datagram from @from to @to. Return the first datagram of the answer, which is valid
 * until the next step, or NULL if there is no answer.
 */
const struct datagram *answer(u32 from, u32 to, const void *data, u32 len);

/* Return a pseudo-random number from 0 to 99. */
u32 percent(void);

/* Check that both stores are intact, and have the same head and content. */
bool same_state(struct pbft_store *a, struct pbft_store *b);
/* Print the cost of peer 0's fetch as a diagnostic. */
void print_cost(const char *what);

#endif /* PBFT_TEST_XFER_NET_H */
