/* SPDX-License-Identifier: GPL-2.0 */
/* Decides what this voter offers as the service's next version (apply/version.h), and logs it. */
#ifndef PBFT_PBFTD_APP_UPGRADE_H
#define PBFT_PBFTD_APP_UPGRADE_H

#include "apply/version.h"
#include "backend.h"

/* All zero at the start. */
struct pbft_upgrade {
	u64 offer;		/* the offer that we want the state to record for us */
	bool differs;		/* the state records a different offer for us */
	bool pending;		/* some voter has an offer, or we are about to make one */
	u64 silent_since;	/* since when all voters that lack our offer are down, or 0 */
	u64 logged_since, logged_lacking;
	bool has_logged;
};

/* Update @u from the state, about once a second. Return 0, or -errno with st->err. */
int pbft_upgrade_update(struct pbft_upgrade *u, struct pbft_store *st, struct pbft_backend *b,
			u64 now);

#endif /* PBFT_PBFTD_APP_UPGRADE_H */
