/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A connection to the cluster, for commands that build, sign and submit a membership change
 * themselves. members.c implements it. Functions return 0, or an exit status after reporting the
 * error.
 */
#ifndef PBFT_TOOLS_PBFTCTL_MEMBERS_SESSION_H
#define PBFT_TOOLS_PBFTCTL_MEMBERS_SESSION_H

#include "lib/membership/members.h"
#include "lockout.h"
#include "tools/pbftctl/common/pbftctl.h"

struct admin_session;

#define ADMIN_TIMEOUT	(180 * NSEC_PER_SEC)

/* These mean the same as the options of pbftctl submit. */
struct admin_options {
	const char *cluster_file, *key_file, *new_key;
	const struct pbft_cluster *cluster;	/* if set, no cluster file is read or written */
	bool dry_run;
	u64 deadline;
};

/* Open a client. The caller closes *@s even on failure. */
int admin_connect(struct admin_session **s, const struct command *cmd, const struct admin_options *o);
/* Download the membership. */
int admin_fetch(struct admin_session *s);
/* Return the configuration that was downloaded, or NULL. It is valid until the next submission. */
const struct pbft_cluster *admin_cluster(const struct admin_session *s);
/* Like admin_cluster(), for the whole membership. */
const struct pbft_members *admin_members(const struct admin_session *s);
struct pbft_client *admin_client(const struct admin_session *s);
/* Refuse a change that the replicas would refuse even with more signatures. */
int admin_check_steps(struct admin_session *s, const struct pbft_change *ch);
/* Submit the signed change @ch. This does not wait for a new epoch. */
int admin_submit(struct admin_session *s, const struct pbft_change *ch);
/*
 * Do what pbftctl submit does with the signed change @ch. With --json, the members are added to
 * @json, which is printed and freed.
 */
int admin_carry_out(struct admin_session *s, const struct pbft_change *ch,
		    const struct key_proofs *proofs, struct json_object *json);
void admin_close(struct admin_session *s);

#endif /* PBFT_TOOLS_PBFTCTL_MEMBERS_SESSION_H */
