/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Where anybody gets the statements that are here: TCP, at the address and port of the replica.
 * A desk is a thread that only reads files, and serves the door for open clients. So it answers
 * while the replica goes down and up, and strangers cannot hold that up.
 */
#ifndef PBFT_PBFTD_MEMBERSHIP_LISTENER_H
#define PBFT_PBFTD_MEMBERSHIP_LISTENER_H

#include "pbftd/open/frontend.h"
#include "pbftd/config/node_config.h"

struct pbft_listeners {
	struct pbft_listener *first;
	struct pbft_frontend frontend;
};

/*
 * Have one at @at. Those at earlier endpoints stay, for whoever has an old
 * file. Return 0, or -errno with a sentence in p->err.
 */
int pbft_listener_open(struct pbft_listeners *listeners, struct pbft_node_config *p, const struct sockaddr_storage *at);
void pbft_listeners_close(struct pbft_listeners *listeners);

#endif /* PBFT_PBFTD_MEMBERSHIP_LISTENER_H */
