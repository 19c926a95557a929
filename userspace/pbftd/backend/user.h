/* SPDX-License-Identifier: GPL-2.0 */
/* Definitions shared by the files of the userspace backend, which hosts a replica in-process. */
#ifndef PBFT_PBFTD_BACKEND_USER_H
#define PBFT_PBFTD_BACKEND_USER_H

#include "pbftd/app/app.h"
#include "lib/journal/file.h"
#include "lib/netlink/netlink.h"
#include "replica/replica.h"
#include "shared/event_log.h"
#include "outdated.h"

struct user {
	struct pbft_backend b;
	const struct pbft_user_opts *opts;
	struct pbft_cluster *cluster;
	struct pbft_replica_ops ops;
	struct pbft_replica *replica;
	struct pbft_replica_stats stats;
	struct pbft_event_log log;
	struct pbft_outdated_peers outdated;
	u64 keys_checked_at;
	int journal_fd;
	const char *journal;
	enum pbft_journal_prior journal_was;
	/* The application has attached to the replica, so the replica may have sent messages. */
	bool began;
	struct pbft_nl_recovery recovery;
	struct pbft_control *control;	/* the control socket for pbftctl, or NULL */
	struct pbft_store_req reqs[PBFT_BATCH_MAX];
};

static inline struct user *to_user(struct pbft_backend *b)
{
	return container_of(b, struct user, b);
}

/* ---- user_config.c: status and configuration, as for a kernel instance ------------ */

void pbft_user_status(struct user *u, struct pbft_nl_status *st);
struct pbft_nl_instance *pbft_user_instance(struct pbft_backend *b);
/*
 * Switch to the configuration @c, which is consumed even on failure. Return 0, or -errno with an
 * error message in @err.
 */
int pbft_user_set(struct user *u, struct pbft_cluster *c, char *err, size_t errlen);
int pbft_user_set_agreed(struct pbft_backend *b, const struct pbft_cluster *c, char *err,
			 size_t errlen);
int pbft_user_add_limit_clients(struct pbft_backend *b);
int pbft_user_reload(struct pbft_backend *b, char *err, size_t errlen);

#endif /* PBFT_PBFTD_BACKEND_USER_H */
