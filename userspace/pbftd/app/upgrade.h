/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Decides which version of the service this voter proposes to switch to, and logs the progress of
 * the switch. Such a proposal is called an offer (apply/version.h).
 */
#ifndef PBFT_PBFTD_APP_UPGRADE_H
#define PBFT_PBFTD_APP_UPGRADE_H

#include "apply/version.h"
#include "pbftd/loop/backend.h"

/* This voter's part in switching to a new version of the service. Initially all zero. */
struct pbft_upgrade {
	/* The service version that this voter wants to propose, with PBFT_OFFER flags; 0: none. */
	u64 offer;
	/* @offer differs from our proposal in the replicated state, so it must be submitted. */
	bool differs;
	/* Some voter has proposed a new service version, or we are about to propose one. */
	bool pending;
	/*
	 * Since when all voters that lack our new service version have been unreachable. After
	 * DOWN_TIMEOUTS times the cluster's Timeout, we propose to upgrade without them. The value
	 * is 0 while any of them is reachable, or while no quorum has the new version.
	 */
	u64 silent_since;
	u64 logged_since, logged_lacking;
	bool has_logged;
};

/* Update @u from the state, about once a second. Return 0, or -errno with st->err. */
int pbft_upgrade_update(struct pbft_upgrade *u, struct pbft_store *st, struct pbft_backend *b,
			u64 now);

#endif /* PBFT_PBFTD_APP_UPGRADE_H */
