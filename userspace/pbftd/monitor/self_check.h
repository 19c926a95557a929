/* SPDX-License-Identifier: GPL-2.0 */
/* Builds this daemon's report, which includes checks of what its next start would find. */
#ifndef PBFT_PBFTD_MONITOR_SELF_CHECK_H
#define PBFT_PBFTD_MONITOR_SELF_CHECK_H

#include "lib/health/daemon_report.h"
#include "pbftd/membership/manager.h"
#include "file_watch.h"

/* The file of an external service, as it was at the start. */
struct pbft_program {
	__le64 checksum;	/* 0: there is no such file */
	struct stat seen;
	bool binary, changed;
};

struct pbft_self_check {
	const struct options *o;
	struct pbft_manager *manager;
	const struct pbft_file_watch *files;
	struct pbft_store *store;	/* set by the caller; NULL: the null service */
	u64 started;
	struct pbft_program program[2];	/* of --service and --next-service */
	char last_exit[PBFT_ERR_MAX];
	u64 last_exit_at;	/* wall clock */
	u32 file_flags;		/* the result of the checks that read files */
	u64 files_at;		/* when those checks last ran */
	u64 pending, pending_at;	/* the pending change, and when we first saw it */
};

void pbft_self_check_begin(struct pbft_self_check *c, const struct options *o,
			   struct pbft_manager *manager, const struct pbft_file_watch *files);
/* Fill in all but the measurements of the network. Log lines before @since are left out. */
void pbft_self_check(struct pbft_self_check *c, struct pbft_daemon_report *r, u64 since, u64 now);
/* Record why this run ends, for the next one and for pbftctl doctor. NULL: it was told to stop. */
void pbft_self_check_exit(const struct pbft_self_check *c, const char *error);

#endif /* PBFT_PBFTD_MONITOR_SELF_CHECK_H */
