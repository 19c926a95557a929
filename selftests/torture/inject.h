/* SPDX-License-Identifier: GPL-2.0 */
/* What the two parts of torture-inject.so share: inject.c causes errors, and delay.c delays. */
#ifndef PBFT_TORTURE_INJECT_H
#define PBFT_TORTURE_INJECT_H

#include <dlfcn.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

#define HOSTS		128	/* size of loss[], indexed by the x of 127.0.0.x */

#define REAL(function) ({						\
	static typeof(function) *real;					\
									\
	real = real ?: dlsym(RTLD_NEXT, #function);			\
})

/*
 * The faults to inject, in memory that is shared with the test. torturelib/injector.py must have
 * the same layout. Rates are in parts per million.
 */
struct control {
	int64_t seed;
	int64_t clock_offset;	/* seconds to add to the wall clock */
	int64_t disk_errno;
	int64_t disk_rate;
	int64_t alloc_rate;
	int64_t stale_rate;
	int64_t injected;	/* counts disk errors, failed allocations and stale values */
	int64_t cut;		/* for a client: enum cut */
	int64_t flush_ms;	/* added to each flush */
	int64_t slowdown;	/* the event loop takes this many times as long */
	int64_t proposal_ms;	/* each PRE-PREPARE leaves this late */
	int64_t intake_ms;	/* each request is received this late */
	int64_t intake_grows;	/* that delay begins small, and grows with each request of a client */
	int64_t intake_client;	/* if not 0, other clients' own datagrams are punctual */
	int64_t reply_ms;	/* each packet to a client leaves this late */
	int64_t reply_loss;	/* then each of its datagrams is lost at this rate */
	int64_t delayed;	/* counts the delays */
	int64_t loss[HOSTS];
};

#pragma GCC visibility push(hidden)

extern volatile struct control *control;

/* Return true at this rate. */
bool chance(int64_t rate);

void delay_flush(void);
/* If replies must be late, keep a copy of @msg to send later, and return true. */
bool delay_reply(int fd, const struct msghdr *msg);
/* If @msg is a proposal that must be late, keep a copy to send later, and return true. */
bool delay_proposal(int fd, const struct msghdr *msg);
/*
 * Call this with the result @count of recvmmsg(). It empties the requests that must be late, appends
 * those that are due, and returns the new result.
 */
int delay_received(int fd, struct mmsghdr *msg, int count, int room);

#pragma GCC visibility pop

#endif /* PBFT_TORTURE_INJECT_H */
