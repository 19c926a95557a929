/* SPDX-License-Identifier: GPL-2.0 */
/* Helps the peers whose messages our replica rejects for an old generation of their keys. */
#ifndef PBFT_PBFTD_BACKEND_OUTDATED_H
#define PBFT_PBFTD_BACKEND_OUTDATED_H

#include "core/core.h"

struct pbft_app;

struct pbft_outdated_peers {
	u64 logged;	/* the peers that were outdated at the last check */
	u64 told_at;	/* when we last told them which key generation they must use */
};

/*
 * Log the @peers that use an outdated key generation, and send each the newer one, @generation[id].
 * This happens when a peer has lost its database, because it then restarts with the first
 * generation.
 */
void pbft_outdated_peers_tell(struct pbft_outdated_peers *t, struct pbft_app *app, u64 now,
			      u64 peers, const u8 *generation);

#endif /* PBFT_PBFTD_BACKEND_OUTDATED_H */
