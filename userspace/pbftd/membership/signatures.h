/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Obtains a certificate, a statement that a quorum of voters has signed. We either fetch a complete
 * one from a peer, or collect the signatures one by one.
 */
#ifndef PBFT_PBFTD_MEMBERSHIP_SIGNATURES_H
#define PBFT_PBFTD_MEMBERSHIP_SIGNATURES_H

#include "lib/certificate/fetch.h"
#include "pbftd/config/node_config.h"

/* The progress of obtaining one certificate. Initially all zero. */
struct pbft_signatures {
	struct pbft_cert_fetch ask;
	/*
	 * The complete certificate if we have it. Until then, the certificate that we have signed,
	 * or NULL before we sign.
	 */
	struct pbft_cert *have;
	/* The certificate @have has enough signatures, and is stored durably. */
	bool complete;
	u64 signers;			/* replicas that have signed the same content as we have */
	u64 signed_at, asked_at, poll_at;
};

/*
 * Sign @s, publish it and start collecting the peers' signatures. This takes ownership of @s. A
 * NULL @s is treated as a failed allocation. This and the next function return 0, or -errno with a
 * message in p->err.
 */
int pbft_signatures_sign(struct pbft_signatures *g, struct pbft_node_config *p, struct pbft_cert *s,
			 u64 now);
/*
 * Ask the peers for their signatures every @pause ns, or sooner if we have just signed. Call this
 * again no later than g->poll_at.
 */
int pbft_signatures_tick(struct pbft_signatures *g, struct pbft_node_config *p,
			 struct pbft_cert_id cert_id, u64 pause, u64 now);
void pbft_signatures_end(struct pbft_signatures *g);

#endif /* PBFT_PBFTD_MEMBERSHIP_SIGNATURES_H */
