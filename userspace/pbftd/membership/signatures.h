/* SPDX-License-Identifier: GPL-2.0 */
/* Coming by a statement: whole from one who has it, or signature by signature. */
#ifndef PBFT_PBFTD_MEMBERSHIP_SIGNATURES_H
#define PBFT_PBFTD_MEMBERSHIP_SIGNATURES_H

#include "lib/certificate/fetch.h"
#include "pbftd/config/node_config.h"

/* It begins all zero. */
struct pbft_signatures {
	struct pbft_ask ask;
	struct pbft_cert *have;	/* one that holds, else what we have signed, else NULL */
	bool holds;			/* ... and it is on record */
	u64 signers;			/* of what we have signed */
	u64 signed_at, asked_at, look_at;
};

/* These return 0, or -errno with p->err. @s is taken over; NULL stands for a lack of memory. */
int pbft_signatures_sign(struct pbft_signatures *g, struct pbft_node_config *p, struct pbft_cert *s, u64 now);
/* Ask after each @pause, and more often just after signing. Call again by g->look_at. */
int pbft_signatures_tick(struct pbft_signatures *g, struct pbft_node_config *p, struct pbft_topic topic, u64 pause,
			 u64 now);
void pbft_signatures_end(struct pbft_signatures *g);

#endif /* PBFT_PBFTD_MEMBERSHIP_SIGNATURES_H */
