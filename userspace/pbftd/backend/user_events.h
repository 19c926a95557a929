/* SPDX-License-Identifier: GPL-2.0 */
/* Logs the events of a userspace replica: one line for each change of state, not for each event. */
#ifndef PBFT_PBFTD_BACKEND_USER_EVENTS_H
#define PBFT_PBFTD_BACKEND_USER_EVENTS_H

#include "replica/replica.h"

struct pbft_app;

struct pbft_notify {
	const struct pbft_replica *replica;
	u64 checked_at;
	/* When we last told the peers in @outdated which key generation they must use. */
	u64 logged_at;
	/*
	 * Bitmaps of the peers that we have logged for contradicting themselves, and for using old
	 * keys.
	 */
	u64 evidence, outdated;
};

void pbft_notify_event(struct pbft_notify *t, const struct pbft_out *event);
/* Check for peers with outdated keys if a check is due, and notify them through @app. */
void pbft_notify_tick(struct pbft_notify *t, u64 now, struct pbft_app *app);
/* Return true if the replica is taking part in votes. */
bool pbft_notify_votes(const struct pbft_notify *t);

#endif /* PBFT_PBFTD_BACKEND_USER_EVENTS_H */
