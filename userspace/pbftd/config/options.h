/* SPDX-License-Identifier: GPL-2.0 */
/* The command line of pbftd. */
#ifndef PBFT_PBFTD_CONFIG_OPTIONS_H
#define PBFT_PBFTD_CONFIG_OPTIONS_H

#include "pbftd/app/backend.h"
#include "services/exec/process.h"

enum {
	EXIT_OK,
	EXIT_FAILED,
	EXIT_USAGE,
	EXIT_FINAL,		/* --exit-final: another start would end like this one */
};

#define SKIP_MAX	64

struct options {
	const char *instance, *db, *status, *pidfile, *control;
	struct sockaddr_storage metrics;	/* family 0: none */
	const char *journal_option;	/* given, and about a journal that there must be */
	struct pbft_user_opts user;
	struct pbft_link_opts link;
	struct pbft_store_opts store;
	bool userspace, dump_head, dump_records, null_service, tentative, verbose;
	bool backup;		/* the format of --dump-records */
	bool exit_final;
	bool foreground;	/* always so; taken for those who say it */
	u32 null_reply;
	struct pbft_skip {
		u64 seq;
		u32 number;
	} skip[SKIP_MAX];	/* operations that --skip names */
	u32 n_skip;
	struct pbft_run_opts exec;	/* a service in a process of its own, if it names one */
};

/* Return -1 to go on, or the exit status: help was printed, or what is wrong. */
int pbft_options_parse(struct options *o, int argc, char **argv);

#endif /* PBFT_PBFTD_CONFIG_OPTIONS_H */
