/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Writing and signing a membership change, which pbftctl change, sign and apply share. Functions
 * that return int return 0, or an exit status after reporting the error.
 */
#ifndef PBFT_TOOLS_PBFTCTL_MEMBERS_CHANGE_H
#define PBFT_TOOLS_PBFTCTL_MEMBERS_CHANGE_H

#include "lockout.h"
#include "tools/pbftctl/common/pbftctl.h"

/* ---- compose.c ------------------------------------------------------------------------- */

/* Make the next change of @c from the @words of a command line, which end with NULL. */
int compose(const struct command *cmd, struct pbft_change *ch, const struct pbft_cluster *c,
	    const char **words);

/*
 * @word is given as a public key. Fail if its mark says that it is a private one, or if it is the
 * private key of somebody in @c.
 */
int refuse_private_key(const struct command *cmd, const struct pbft_cluster *c, const char *word);

enum argument {
	ARG_OTHER, ARG_STEP, ARG_CLIENT, ARG_VOTER, ARG_STANDBY, ARG_REPLICA, ARG_ENDPOINT,
	ARG_PREFIX, ARG_SETTING, ARG_PUBLIC_KEY, ARG_SIGN_KEY,
};

/* What does argument @i of a step of this @kind stand for? */
enum argument argument_of(const struct pbft_step_kind *kind, u32 i);

/* ---- copies.c -------------------------------------------------------------------------- */

#define COPIES_MAX	(2 * PBFT_ADMINS_MAX)

/* Read a change from the files @paths, which end with NULL, with the signatures of all copies. */
int load_change(const struct command *cmd, struct pbft_change *ch, struct key_proofs *proofs,
		const char *const *paths);

/* ---- change.c -------------------------------------------------------------------------- */

/* A membership change that is being signed. */
struct signing {
	const struct command *cmd;
	const struct pbft_cluster *before;
	struct pbft_cluster *after;	/* without the steps that wait for the next epoch */
	struct pbft_change ch;
	struct key_proofs proofs;
};

/* Like find_with_admins(), and follow the epochs that have begun since the file was written. */
int find_current(const struct command *cmd, struct pbft_cluster *c, const char *path);
/* Check s->ch by applying it to a copy of s->before, and set s->after. */
int validate_change(struct signing *s);
int sign_with(struct signing *s, const char *key_path);
/* Write the change with its signatures to @path, which is replaced if it exists. */
int write_change(const struct signing *s, const char *path);
/* Return how many more administrators must sign. */
u32 signatures_needed(const struct signing *s);
/* Return a clause about a new administrator who has yet to sign, or an empty string. */
const char *newcomer_text(const struct signing *s);
void print_steps(FILE *f, const struct signing *s);
/* Describe the steps and the signatures. */
struct json_object *signing_json(const struct signing *s);
void signing_free(struct signing *s);

/* ---- apply.c --------------------------------------------------------------------------- */

/* Must further administrators sign? If so, say who in @lacking, of PBFT_REFUSAL_MAX bytes. */
bool lacks_signatures(const struct signing *s, char *lacking);

struct admin_options;

/* Write the change to a file for those who must still sign, say so, and return EXIT_UNSIGNED. */
int pass_on(const struct signing *s, const char *lacking, const struct admin_options *o);

#define STEPS_HELP \
	"These steps take effect immediately:\n" \
	"  client ID PUBLICKEY    register a client\n" \
	"  revoke CLIENT          remove a client, given by its id or name\n" \
	"  rotate CLIENT PUBLICKEY\n" \
	"                         replace the key of a client\n" \
	"  name CLIENT NAME       name a client, as pbftctl invite does\n" \
	"  allow ROLE read|write PREFIX\n" \
	"                         let a role access the keys with a prefix; write includes\n" \
	"                         read; '*' is every key, and %XX is any byte\n" \
	"  disallow ROLE PREFIX   remove that rule\n" \
	"  assign CLIENT ROLE|all limit a client to a role, or lift the limit\n" \
	"  share ROLE PERCENT     limit a role to a part of the replicas' time; 100 lifts it\n" \
	"  standby ENDPOINT PUBLICKEY SIGNKEY\n" \
	"                         add a standby, which gets the next free id\n" \
	"  forget STANDBY         remove a standby\n" \
	"  admin ID SIGNKEY       add an administrator, or replace an administrator's key; the\n" \
	"                         change must also be signed with the new key\n" \
	"  dismiss ID             remove an administrator\n" \
	"  owner SIGNKEY NAME     name the owner of an administrator or machine\n" \
	"  set Approvals=K, set ReplaceAfter=TIME, set Retain=TIME|forever|unset\n" \
	"  drop                   cancel the pending change\n" \
	"These steps start a new epoch, in which all voters have new keys:\n" \
	"  replace VOTER STANDBY  replace a voter with a standby; the two swap ids\n" \
	"  add STANDBY            promote a standby to voter, with the id after the last\n" \
	"                         voter's\n" \
	"  remove VOTER           demote a voter to standby; the last voter takes its id\n" \
	"  move REPLICA ENDPOINT  change the endpoint of a replica\n" \
	"  set KEY=VALUE          change any other [Cluster] setting, such as Window=128\n" \
	"  weigh VOTER WEIGHT     set the weight of a voter\n" \
	"  rekey                  renew the keys without changing anything else\n" \
	"A VOTER, STANDBY or REPLICA is a machine's name, or an id that pbftctl members shows.\n" \
	"pbftctl help settings lists the keys of set.\n"

#endif /* PBFT_TOOLS_PBFTCTL_MEMBERS_CHANGE_H */
