/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The administrator's directory, which pbftctl init creates. Its cluster.conf, client.key and
 * clients.bundle describe the cluster as it was then. The commands that learn of a change update
 * all three.
 */
#ifndef PBFT_TOOLS_PBFTCTL_CONFIG_DIRECTORY_H
#define PBFT_TOOLS_PBFTCTL_CONFIG_DIRECTORY_H

#include "tools/pbftctl/common/pbftctl.h"

#define CLIENTS_BUNDLE		"clients.bundle"

/*
 * Store @now, the cluster's current configuration, in the cluster file @path. Also update the
 * directory of that file and the default directory, if pbftctl init made them for this cluster.
 * @new_key is the file with a client's new private key, or NULL. Failures are only warnings.
 */
void directory_update(const struct command *cmd, const struct pbft_cluster *now, const char *path,
		      const char *new_key);
/*
 * @file was read before the cluster returned @now. If it is later all the same, the cluster has lost
 * changes, so warn and store @now in its place. Call this before directory_update().
 */
void directory_roll_back(const struct command *cmd, const struct pbft_cluster *now,
			 const struct pbft_cluster *file);
/*
 * The key of the directory's client may have been rotated elsewhere, and the new one copied to
 * client.key. If the cluster file @c is in such a directory, give that client @public_key in @c.
 */
void directory_assume_key(const struct command *cmd, struct pbft_cluster *c,
			  const u8 public_key[32]);

#endif /* PBFT_TOOLS_PBFTCTL_CONFIG_DIRECTORY_H */
