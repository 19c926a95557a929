/* SPDX-License-Identifier: GPL-2.0 */
/* What pbftctl init --from knows about the saved cluster. */
#ifndef PBFT_TOOLS_PBFTCTL_SETUP_SAVED_H
#define PBFT_TOOLS_PBFTCTL_SETUP_SAVED_H

#include "tools/pbftctl/backup/database.h"

struct saved {
	/* The options. */
	const char *path, *cluster_file;
	struct import_options accepted;
	bool unconfirmed;

	struct pbft_snap_info info;
	bool confirmed;
	/* The user's latest file of that cluster, if it is later than the snapshot. */
	struct pbft_cluster *later;
};

/* Verify the snapshot against the user's cluster files. Return 0, or an exit status. */
int saved_read(const struct command *cmd, struct saved *s);
void saved_free(struct saved *s);

/* Return the latest known configuration of the saved cluster, or NULL. */
static inline const struct pbft_cluster *saved_cluster(const struct saved *s)
{
	return s->later ?: s->info.members.now;
}

#endif /* PBFT_TOOLS_PBFTCTL_SETUP_SAVED_H */
