/* SPDX-License-Identifier: GPL-2.0 */
/* Builds this daemon's health report, which includes checks that a restart would succeed. */
#ifndef PBFT_PBFTD_MONITOR_SELF_CHECK_H
#define PBFT_PBFTD_MONITOR_SELF_CHECK_H

#include "lib/health/daemon_report.h"
#include "pbftd/membership/manager.h"

/* The program file of an external service, as it was when the daemon started. */
struct pbft_program {
	/* The checksum of the program file, or 0 if there is no such file. */
	__le64 checksum;
	struct stat seen;
	bool binary, changed;
};

struct pbft_self_check {
	const struct options *o;
	struct pbft_manager *manager;
	bool files_gone;	/* set by file_watch.c */
	struct pbft_store *store;	/* set by the caller; NULL: the null service */
	u64 started;
	struct pbft_program program[2];	/* programs of --service and --next-service */
	char last_exit[PBFT_ERR_MAX];
	u64 last_exit_at;	/* when the previous run failed, by the wall clock */
	u32 file_flags;		/* PBFT_DF_* flags from the checks that read files */
	u64 files_at;		/* when @file_flags was last updated */
	/* The pending membership change, and when we first saw it. */
	u64 pending, pending_at;
};

void pbft_self_check_begin(struct pbft_self_check *c, const struct options *o,
			   struct pbft_manager *manager);
/* Fill in our health report @r, except for network measurements. Omit log lines before @since. */
void pbft_self_check(struct pbft_self_check *c, struct pbft_daemon_report *r, u64 since, u64 now);
/*
 * Save the @error that ends this run in a file, which the next run and pbftctl doctor read. After a
 * clean stop, pass NULL to remove the file.
 */
void pbft_self_check_exit(const struct pbft_self_check *c, const char *error);

struct pbft_daemon_extra pbft_self_check_extra(const struct pbft_self_check *c);

#endif /* PBFT_PBFTD_MONITOR_SELF_CHECK_H */
