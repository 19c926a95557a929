/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The daemon's TCP listeners, which use the replica's address and port. They serve the stored
 * certificates and the ledger (notary.h), and accept requests from open (unregistered) clients.
 *
 * Each listener is a thread that does not depend on the replica. It therefore keeps answering while
 * the replica restarts, and unknown senders cannot delay that restart.
 */
#ifndef PBFT_PBFTD_MEMBERSHIP_LISTENER_H
#define PBFT_PBFTD_MEMBERSHIP_LISTENER_H

#include "clone.h"
#include "notary.h"
#include "pbftd/open/frontend.h"
#include "pbftd/config/node_config.h"

struct pbft_listeners {
	struct pbft_listener *first;
	struct pbft_frontend frontend;
	struct pbft_clone_check clone;
	struct pbft_notary notary;
};

/*
 * Make sure that there is a listener for our endpoint in @c. Listeners at earlier endpoints stay
 * open for nodes with an old cluster file. Return 0, or -errno with an error message in p->err.
 */
int pbft_listener_open(struct pbft_listeners *listeners, struct pbft_node_config *p,
		       const struct pbft_cluster *c);
void pbft_listeners_close(struct pbft_listeners *listeners);

#endif /* PBFT_PBFTD_MEMBERSHIP_LISTENER_H */
