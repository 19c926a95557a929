/* SPDX-License-Identifier: GPL-2.0 */
/* The state of pbftctl invite. Functions return 0, or an exit status after reporting the error. */
#ifndef PBFT_TOOLS_PBFTCTL_SETUP_INVITE_H
#define PBFT_TOOLS_PBFTCTL_SETUP_INVITE_H

#include "tools/pbftctl/config/owner.h"
#include "tools/pbftctl/members/session.h"

struct invite {
	const struct command *cmd;
	const char *dir, *replace, *service, *role, *key_file, *submitter;
	bool add, client;
	const char *name;	/* the argument: a machine, the name of a client, or a card */
	struct pbft_path conf, client_key, admin_key, bundle;
	struct admin_session *session;
	struct buf steps;	/* of the one change that the command makes */
	u32 new_standbys;	/* how many of them those steps add */
	struct bundle b;	/* the bundle to write, unless a card is invited */
};

/* ---- invite_change.c ------------------------------------------------------------------- */

void add_step(struct invite *v, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Add the step that names the owner of @sign_key, unless @owner is empty. */
void add_owner(struct invite *v, const u8 sign_key[32], const char *owner);
/*
 * Sign and submit the steps, if there are any. If others must sign too, write the change to a file,
 * and return EXIT_UNSIGNED.
 */
int propose(struct invite *v);
/* Put a key for v->bundle into v->b, and give @node its public keys. It waits in a file meanwhile. */
int take_new_key(struct invite *v, struct pbft_node *node);
int write_bundle(struct invite *v, const struct pbft_cluster *c, enum bundle_role role);

/* ---- invite_member.c ------------------------------------------------------------------- */

/*
 * Add the steps that make the machine @m, which belongs to @owner, a standby, and a voter if the
 * options say so. Only its endpoint and keys are set.
 */
int admit_machine(struct invite *v, const struct pbft_node *m, const char *owner);
int invite_machine(struct invite *v);
/* Write the bundle of a standby that pbftctl change has registered. This needs no network. */
int invite_registered(struct invite *v);

/* ---- invite_client.c, invite_card.c ---------------------------------------------------- */

/* Add the steps that register the client @name with this key, and with @role unless it is NULL. */
u32 admit_client(struct invite *v, const u8 public_key[32], const char *name, const char *role);
int invite_client(struct invite *v);
int invite_card(struct invite *v);

#endif /* PBFT_TOOLS_PBFTCTL_SETUP_INVITE_H */
