/* SPDX-License-Identifier: GPL-2.0 */
/*
 * An organisation's card with its private keys, and the directory on its workstation that has them.
 * A machine's key waits there in the file BUNDLE.key, until its bundle can be written. Functions
 * return 0, or an exit status after reporting the error.
 */
#ifndef PBFT_TOOLS_PBFTCTL_CONFIG_OWNER_H
#define PBFT_TOOLS_PBFTCTL_CONFIG_OWNER_H

#include "bundle.h"
#include "lib/membership/card.h"
#include "lib/util/file.h"

#define CARD_SUFFIX	".card"

struct owner {
	const struct command *cmd;
	const char *dir;
	struct pbft_card card;
	u8 admin_key[32], client_key[32], machine_key[PBFT_N_MAX][32];
	u64 waiting;		/* the machines whose keys have no bundle yet */
	u64 bundled;		/* those whose keys were found in their bundles */
};

int make_key(const struct command *cmd, u8 key[32]);
/* Give @node both public keys of the private @key. */
int derive_keys(const struct command *cmd, struct pbft_node *node, const u8 key[32]);

bool names_card(const char *path);
int load_card(const struct command *cmd, struct pbft_card *card, const char *path);

/* Make keys in memory, for an administrator, a client and the @machines, which end with NULL. */
int owner_generate(struct owner *o, const char *const *machines);
/* Write the keys of the client and, if @admin, of the administrator. */
int owner_write_keys(const struct owner *o, bool admin);
/*
 * Store all keys and the signed card. Keys that the directory has already take the place of the new
 * ones, except in a machine's bundle. Append the card's text to @text.
 */
int owner_store(struct owner *o, struct buf *text);
/* Read the directory's card and keys. The card gets the present keys of its administrator and client. */
int owner_load(struct owner *o);

struct pbft_path owner_bundle(const struct owner *o, u32 machine);
/*
 * Write the clients' bundle, cluster.conf, and the bundles of the @machines, for the cluster @c with
 * this @service. The machines are voters if @c is a founding file, and otherwise standbys.
 */
int owner_install(const struct owner *o, const struct pbft_cluster *c, const char *service,
		  u64 machines);
/* Tell the user about the bundles of these @machines, in text or in a new JSON object. */
void print_bundles(const struct owner *o, const struct pbft_cluster *c, const char *service,
		   u64 machines);
struct json_object *bundles_json(const struct owner *o, const struct pbft_cluster *c, u64 machines);

/* The file in which the key for the bundle @path waits. */
struct pbft_path waiting_key_file(const char *bundle);
/* Take the key that waits for the bundle @path. If there is none, store @key to wait for it. */
int keep_waiting_key(const struct command *cmd, const char *bundle, u8 key[32]);

#endif /* PBFT_TOOLS_PBFTCTL_CONFIG_OWNER_H */
