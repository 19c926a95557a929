/* SPDX-License-Identifier: GPL-2.0 */
/* The state of pbftctl join. Functions return 0, or an exit status after reporting the error. */
#ifndef PBFT_TOOLS_PBFTCTL_SETUP_JOIN_H
#define PBFT_TOOLS_PBFTCTL_SETUP_JOIN_H

#include <unistd.h>

#include "lib/util/file.h"
#include "tools/pbftctl/config/bundle.h"

#define DIR_MAX		1024

struct join {
	const struct command *cmd;
	const char *name, *dir, *restore, *client, *service;
	struct pbft_digest fingerprint;
	char listen[PBFT_ENDPOINT_TEXT_LEN];
	bool userspace, run;
	const char *arg[2 + VALUES_MAX];	/* the bundle, options for pbftd, and NULL */
	struct bundle b;
	bool outdated;		/* the installed cluster file is not newer than the bundle's */
	bool later_key;		/* an epoch has replaced the bundle's key, so the cluster has begun */
	bool renews_key;	/* the installed key has ended, and gives way to the bundle's */
	uid_t uid;		/* the user that the daemon runs as; -1: our own user */
	gid_t gid;
	char conf_dir[DIR_MAX + 128], conf[DIR_MAX + 192], key[DIR_MAX + 192], state[DIR_MAX + 64];
};

static inline struct pbft_path in_state(const struct join *j, const char *name)
{
	return pbft_path_in(j->state, name);
}

static inline bool exists(const char *path)
{
	return !access(path, F_OK);
}

/* ---- join_checks.c: these come before anything is changed ------------------------------ */

/* Report the errno @err about @path. */
int os_failed(const struct join *j, const char *path, int err);
int protect_key(const struct join *j);
/* Do the options fit the bundle, and does that fit the files of an earlier join? */
int check_bundle(struct join *j);
/* Can this machine run the bundle's replica? */
int check_host(struct join *j);

/* ---- join_card.c ----------------------------------------------------------------------- */

int check_fingerprint(const struct join *j, const struct pbft_cluster *c);
/* Join with the cluster file in j->b.text. */
int join_with_card(const struct join *j);

#endif /* PBFT_TOOLS_PBFTCTL_SETUP_JOIN_H */
