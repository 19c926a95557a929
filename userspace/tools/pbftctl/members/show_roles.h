/* SPDX-License-Identifier: GPL-2.0 */
/* Prints the roles of a cluster, with their rules and clients. */
#ifndef PBFT_TOOLS_PBFTCTL_MEMBERS_SHOW_ROLES_H
#define PBFT_TOOLS_PBFTCTL_MEMBERS_SHOW_ROLES_H

#include "lib/membership/members.h"
#include "tools/pbftctl/common/pbftctl.h"

/* Unless they are @complete, the roles also have the rules of a snapshot. */
void print_roles(const struct pbft_members *m, bool complete);
/* Add the fields "roles" and "unrestricted" to @o. */
void put_roles(struct json_object *o, const struct pbft_members *m);
/* Warn if @role, which may be NULL, allows nothing. Often its name is mistyped. */
void warn_of_empty_role(const struct command *cmd, const struct pbft_role *role);
/* Do so for each role that @ch assigns. @then is the membership after that change. */
void warn_of_empty_roles(const struct command *cmd, const struct pbft_change *ch,
			 const struct pbft_members *then);
/* Refuse a step share whose role is in neither @now nor @then. The replicas accept it for 100. */
int check_shared_roles(const struct command *cmd, const struct pbft_change *ch,
		       const struct pbft_members *now, const struct pbft_members *then);

#endif /* PBFT_TOOLS_PBFTCTL_MEMBERS_SHOW_ROLES_H */
