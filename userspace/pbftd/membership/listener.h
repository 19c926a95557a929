/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Where anybody gets the statements that are here: TCP, at the address and port of the replica.
 * A desk is a thread that only reads files, and serves the door for open clients. So it answers
 * while the replica goes down and up, and strangers cannot hold that up.
 */
#ifndef PBFTD_DESK_H
#define PBFTD_DESK_H

#include "pbftd/open/frontend.h"
#include "pbftd/config/node_config.h"

struct pbft_desks {
	struct pbft_desk *first;
	struct pbft_door door;
};

/*
 * Have one at @at. Those at earlier endpoints stay, for whoever has an old
 * file. Return 0, or -errno with a sentence in p->err.
 */
int pbft_desk_open(struct pbft_desks *desks, struct pbft_papers *p, const struct sockaddr_storage *at);
void pbft_desks_close(struct pbft_desks *desks);

#endif /* PBFTD_DESK_H */
