/* SPDX-License-Identifier: GPL-2.0 */
/* fuzz-client's replacements for the network, the clock and the secret keys. */
#ifndef PBFT_FUZZ_CLIENT_ENV_H
#define PBFT_FUZZ_CLIENT_ENV_H

#include "fuzz.h"

#define ENV_MTU		1400
/* The mock wall clock in ns, which the client takes as its session id. */
#define ENV_SESSION	1000000000ull
#define ENV_MAC_GOOD	0xa5		/* first byte of a valid MAC */

struct client_env {
	bool active;		/* if false, the real functions are called */
	u64 now;
	u64 sent;		/* datagrams sent */
};

extern struct client_env client_env;

/* Queue a datagram for the client, dropping the oldest if the queue is full. */
void env_deliver(const void *data, u32 len);
void env_reset(void);

#endif /* PBFT_FUZZ_CLIENT_ENV_H */
