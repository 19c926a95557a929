/* SPDX-License-Identifier: GPL-2.0 */
/* The command line of pbftd. */
#ifndef PBFT_PBFTD_CONFIG_OPTIONS_H
#define PBFT_PBFTD_CONFIG_OPTIONS_H

#include "pbftd/loop/backend.h"
#include "services/exec/options.h"

enum {
	EXIT_OK,
	EXIT_FAILED,
	EXIT_USAGE,
	/* Only with --exit-final: the daemon failed, and a restart would fail in the same way. */
	EXIT_FINAL,
};

struct options {
	const char *instance, *db, *status, *pidfile, *control;
	struct sockaddr_storage metrics;	/* address of --metrics; family 0: not given */
	struct pbft_user_opts user;
	struct pbft_link_opts link;
	struct pbft_store_opts store;
	bool userspace, dump_head, dump_records, null_service, tentative, verbose;
	bool backup;		/* --dump-records writes the backup format */
	char default_journal[PATH_MAX];	/* user.journal points here; empty if it does not */
	bool exit_final;
	bool foreground;	/* accepted, but has no effect */
	bool retain_given;
	u64 retain;		/* how long the history is kept, in ns; 0: forever */
	u32 null_reply;
	struct pbft_skips skips;
	struct pbft_run_opts next_exec;	/* how to run the service of --next-service */
	struct pbft_run_opts exec;	/* a service in its own process, if --service names one */
};

/* Parse the command line into @o. Exit after the help, the version or a usage error. */
void pbft_options_parse(struct options *o, int argc, char **argv);

#endif /* PBFT_PBFTD_CONFIG_OPTIONS_H */
