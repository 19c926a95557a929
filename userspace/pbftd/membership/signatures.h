/* SPDX-License-Identifier: GPL-2.0 */
/* Coming by a statement: whole from one who has it, or signature by signature. */
#ifndef PBFTD_GATHER_H
#define PBFTD_GATHER_H

#include "lib/certificate/fetch.h"
#include "pbftd/config/node_config.h"

/* It begins all zero. */
struct pbft_gather {
	struct pbft_ask ask;
	struct pbft_statement *have;	/* one that holds, else what we have signed, else NULL */
	bool holds;			/* ... and it is on record */
	u64 signers;			/* of what we have signed */
	u64 signed_at, asked_at, look_at;
};

/* These return 0, or -errno with p->err. @s is taken over; NULL stands for a lack of memory. */
int pbft_gather_sign(struct pbft_gather *g, struct pbft_papers *p, struct pbft_statement *s, u64 now);
/* Ask after each @pause, and more often just after signing. Call again by g->look_at. */
int pbft_gather_tick(struct pbft_gather *g, struct pbft_papers *p, struct pbft_topic topic, u64 pause,
		     u64 now);
void pbft_gather_end(struct pbft_gather *g);

#endif /* PBFTD_GATHER_H */
