/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The daemon as a client of its own cluster. Votes, membership operations and the requests of open
 * clients each have their own client id and session, so that none waits behind the others.
 */
#ifndef PBFT_PBFTD_LOOP_SELF_CLIENT_H
#define PBFT_PBFTD_LOOP_SELF_CLIENT_H

#include <pbft/client.h>

#include "backend.h"

/* All zero while it is closed. */
struct pbft_self_client {
	struct pbft_cluster *cluster;
	struct pbft_client *session;
	bool failed;		/* set by the owner when an operation has failed */
};

/*
 * Open @c unless it is open, as client @id of @cluster, or under the id that is reserved for the
 * votes of the replica @b. Return 0 or -errno.
 */
int pbft_self_client_open(struct pbft_self_client *c, const struct pbft_cluster *cluster, u32 id,
			  const u8 key[32]);
int pbft_self_client_open_voter(struct pbft_self_client *c, struct pbft_backend *b,
				const u8 key[32]);
/* Handle replies and timeouts. If @c has failed, close it and return true. */
bool pbft_self_client_poll(struct pbft_self_client *c);
/* The operations in flight complete with -ECANCELED. */
void pbft_self_client_close(struct pbft_self_client *c);

#endif /* PBFT_PBFTD_LOOP_SELF_CLIENT_H */
