/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The daemon as a client of its own cluster. Votes, membership operations and the requests of open
 * clients each have their own client id and session, so that none waits behind the others.
 */
#ifndef PBFT_PBFTD_LOOP_SELF_CLIENT_H
#define PBFT_PBFTD_LOOP_SELF_CLIENT_H

#include <pbft/client.h>

#include "backend.h"

/* All zero while it is closed. config/own_client.h opens it. */
struct pbft_self_client {
	struct pbft_cluster *cluster;
	struct pbft_client *session;
	bool failed;		/* set by the owner when an operation has failed */
};

/* Handle replies and timeouts. If @c has failed, close it and return true. */
bool pbft_self_client_poll(struct pbft_self_client *c);
/* The operations in flight complete with -ECANCELED. */
void pbft_self_client_close(struct pbft_self_client *c);

#endif /* PBFT_PBFTD_LOOP_SELF_CLIENT_H */
