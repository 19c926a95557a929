/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The steward is the daemon's part in a cluster that changes itself (Documentation/members.rst). It
 * follows what the log says of the members, speaks there, and signs the end of an epoch.
 */
#ifndef PBFT_PBFTD_MEMBERSHIP_MANAGER_H
#define PBFT_PBFTD_MEMBERSHIP_MANAGER_H

#include <pbft/client.h>

#include "listener.h"
#include "signatures.h"
#include "readiness.h"

/* A member's voice in the log: a client with one operation at a time. */
struct pbft_member_client {
	struct pbft_cluster *cluster;
	struct pbft_client *client;
	bool busy, ended;
	u8 type;			/* of the operation under way */
	u64 due[PBFT_MEMBERS_SHOW + 1];	/* no word of this type before */
	struct pbft_members_fetch fetch;
	u64 change, asked_at;		/* we were asked to be ready for the one that began then */
	char not_ready[PBFT_ERR_MAX];	/* as the log was told */
	struct pbft_readiness readiness;
	u64 sent_at;			/* of the operation under way */
	u64 missing;			/* voters, as we said last */
};

/* Who does not get on while we do. */
struct pbft_failure_detector {
	u64 called_at, seq;
	u64 missing;
	struct {
		u64 mark, still;
	} voter[PBFT_N_MAX];
};

struct pbft_manager {
	struct pbft_node_config config;	/* also where errors are told */
	struct pbft_listeners listeners;

	/* the rest lasts from pbft_manager_begin() to pbft_manager_end() */
	struct pbft_store *st;
	struct pbft_backend *backend;	/* NULL: we stand by */
	struct pbft_members members;	/* what is final */
	bool news;			/* they are others than the papers have seen */
	struct pbft_signatures bootstrap, closing;
	struct pbft_member_client member_client;
	struct pbft_failure_detector detector;
	u64 seq, moved_at;		/* of the state */
	u64 published_at, published_size;	/* of our requirements */
	u64 due;
};

#define PBFT_RESTART_REPLICA	1	/* the replica is to go down, and up again as the papers say */

void pbft_manager_begin(struct pbft_manager *s, struct pbft_store *st, struct pbft_backend *b);
void pbft_manager_end(struct pbft_manager *s);
/* Call in every turn, and by s->due. Return 0, PBFT_RESTART_REPLICA, or -errno with s->config.err. */
int pbft_manager_tick(struct pbft_manager *s, u64 now);

/* ---- speaker.c ------------------------------------------------------------------------ */

/* Take the answer, and say what is due. Return when to call again, unless the descriptor is readable. */
u64 pbft_member_client_tick(struct pbft_manager *s, u64 now);
int pbft_member_client_fd(const struct pbft_member_client *sp);
void pbft_member_client_end(struct pbft_member_client *sp);

/* ---- roll.c --------------------------------------------------------------------------- */

void pbft_detect_failures(struct pbft_manager *s, u64 now);

#endif /* PBFT_PBFTD_MEMBERSHIP_MANAGER_H */
