/* SPDX-License-Identifier: GPL-2.0 */
/* Says who controls a cluster: its fingerprint, its administrators and the owners of its voters. */
#ifndef PBFT_TOOLS_PBFTCTL_MEMBERS_CONTROL_H
#define PBFT_TOOLS_PBFTCTL_MEMBERS_CONTROL_H

#include "lib/membership/members.h"
#include "tools/pbftctl/common/pbftctl.h"

struct node_label {
	char s[PBFT_CLIENT_NAME_MAX + 32];
};

/* Return "KIND ID", and the node's name in parentheses if it has one. */
struct node_label label_of(const char *kind, const struct pbft_node *node);

/* Print the fingerprint and the administrators. */
void print_control(const struct pbft_cluster *c);
/* Add them to @o, with the threshold and what the cluster has begun with. */
void put_control(struct json_object *o, const struct pbft_cluster *c);
/* Warn of each owner that alone can sign a change, or has more votes than may fail. */
void warn_of_owners(const struct command *cmd, const struct pbft_cluster *c);

/*
 * Give the cluster file @c its fingerprint, if it is a founding file, and set @m to the membership
 * with which it then begins. Otherwise @m stays empty. @snapshot is NULL, or the file of the state
 * with which the cluster begins. Return 0, or an exit status after an error.
 */
int examine_file(const struct command *cmd, struct pbft_cluster *c, struct pbft_members *m,
		 const char *path, const char *snapshot);
/*
 * Describe all of the cluster file @c that gives somebody power. @m is from examine_file(), and
 * lacks the rules of a restored cluster unless that has had the snapshot.
 */
void describe_file(const struct pbft_cluster *c, const struct pbft_members *m, const char *path,
		   bool has_all_rules);
/* Warn of what is unsafe in @c. */
void warn_of_file(const struct command *cmd, const struct pbft_cluster *c);

#endif /* PBFT_TOOLS_PBFTCTL_MEMBERS_CONTROL_H */
