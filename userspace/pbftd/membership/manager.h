/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The membership manager runs in clusters with administrators (Documentation/operate/members.rst).
 * It applies the membership changes that are agreed in the log, submits this member's operations,
 * and signs the certificate that ends each epoch.
 */
#ifndef PBFT_PBFTD_MEMBERSHIP_MANAGER_H
#define PBFT_PBFTD_MEMBERSHIP_MANAGER_H

#include "listener.h"
#include "pbftd/loop/task.h"
#include "signatures.h"
#include "readiness.h"

/* The client through which this member submits its membership operations, one at a time. */
struct pbft_member_client {
	struct pbft_self_client client;
	bool busy;
	u8 type;			/* type of the operation in flight */
	/* When each type of membership operation may be submitted next. */
	u64 due[PBFT_MEMBERS_ENDORSE + 1];
	struct pbft_members_fetch fetch;
	/* The pending membership change, and when we first saw it. */
	u64 change, asked_at;
	/* The last logged reason why we are not ready for @change. */
	char not_ready[PBFT_ERR_MAX];
	struct pbft_readiness readiness;
	u64 sent_at;			/* when the operation in flight was sent */
	u64 missing;			/* the voters that we last reported as making no progress */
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
	struct pbft_node_config config;	/* config.err also holds the manager's errors */
	struct pbft_listeners listeners;

	/* The fields below are valid from the beginning of the task to pbft_manager_end(). */
	struct pbft_store *st;
	struct pbft_backend *backend;	/* NULL on a standby */
	struct pbft_members members;	/* the committed membership */
	bool changed;			/* @members has not been applied to @config yet */
	u64 changed_by;			/* @members is applied once this batch is durable */
	struct pbft_signatures bootstrap, epoch_cert;
	struct pbft_member_client member_client;
	struct pbft_failure_detector detector;
	/* The sequence number of the store's last batch, and when that number last changed. */
	u64 seq, moved_at;
	/*
	 * When we last published the values that a prospective voter needs for its readiness checks
	 * (readiness.h), and the state's size at that time.
	 */
	u64 published_at, published_size;
	u32 published_version;
	struct pbft_task *task;
};

/* Call after the manager's task has ended and the last batch has been executed. */
void pbft_manager_end(struct pbft_manager *s);

/* ---- client.c ------------------------------------------------------------------------- */

/* Process replies and submit the membership operation that is due. Return when to call again. */
u64 pbft_member_client_tick(struct pbft_manager *s, u64 now);
void pbft_member_client_end(struct pbft_member_client *sp);

/* ---- failure_detector.c --------------------------------------------------------------- */

void pbft_detect_failures(struct pbft_manager *s, u64 now);

#endif /* PBFT_PBFTD_MEMBERSHIP_MANAGER_H */
