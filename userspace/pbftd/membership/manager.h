/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The membership manager runs in clusters with administrators (Documentation/operate/members.rst).
 * It follows the membership that is agreed in the log, submits this member's operations, and signs
 * the epoch certificate.
 */
#ifndef PBFT_PBFTD_MEMBERSHIP_MANAGER_H
#define PBFT_PBFTD_MEMBERSHIP_MANAGER_H

#include <pbft/client.h>

#include "listener.h"
#include "signatures.h"
#include "readiness.h"

/* The client that submits this member's operations, one at a time. */
struct pbft_member_client {
	/* Our READY includes the highest cluster version that we support. */
	bool names_version;
	struct pbft_cluster *cluster;
	struct pbft_client *client;
	bool busy, ended;
	u8 type;			/* of the operation in flight */
	u64 due[PBFT_MEMBERS_SHOW + 1];	/* earliest next operation of each type */
	struct pbft_members_fetch fetch;
	u64 change, asked_at;		/* the pending change, and when we first saw it */
	char not_ready[PBFT_ERR_MAX];	/* the reason that was logged last */
	struct pbft_readiness readiness;
	u64 sent_at;			/* when the operation in flight was sent */
	u64 missing;			/* the voters that we last reported as missing */
};

/* Tracks which voters make no progress while we do. */
struct pbft_failure_detector {
	u64 called_at, seq;
	u64 missing;
	struct {
		u64 mark, stalled;
	} voter[PBFT_N_MAX];
};

struct pbft_manager {
	struct pbft_node_config config;	/* also holds the error message */
	struct pbft_listeners listeners;

	/* the rest lasts from pbft_manager_begin() to pbft_manager_end() */
	struct pbft_store *st;
	struct pbft_backend *backend;	/* NULL on a standby */
	struct pbft_members members;	/* the committed membership */
	bool changed;			/* @members has not been applied to @config yet */
	struct pbft_signatures bootstrap, epoch_cert;
	struct pbft_member_client member_client;
	struct pbft_failure_detector detector;
	u64 seq, moved_at;		/* the state's last batch, and when it last changed */
	/* When we last published our requirements, and the state's size then. */
	u64 published_at, published_size;
	u64 due;
};

/* Restart the replica with the current node configuration. */
#define PBFT_RESTART_REPLICA	1

void pbft_manager_begin(struct pbft_manager *s, struct pbft_store *st, struct pbft_backend *b);
void pbft_manager_end(struct pbft_manager *s);
/*
 * Call in every event-loop iteration, and no later than s->due. Return 0, PBFT_RESTART_REPLICA, or
 * -errno with s->config.err.
 */
int pbft_manager_tick(struct pbft_manager *s, u64 now);

/* ---- client.c ------------------------------------------------------------------------- */

/*
 * Process replies and submit the operation that is due. Return the time of the next call; call
 * earlier if the descriptor is readable.
 */
u64 pbft_member_client_tick(struct pbft_manager *s, u64 now);
int pbft_member_client_fd(const struct pbft_member_client *sp);
void pbft_member_client_end(struct pbft_member_client *sp);

/* ---- failure_detector.c --------------------------------------------------------------- */

void pbft_detect_failures(struct pbft_manager *s, u64 now);

#endif /* PBFT_PBFTD_MEMBERSHIP_MANAGER_H */
