/* SPDX-License-Identifier: GPL-2.0 */
/* How the tools and the gateways find their files, check their key and open a client. */
#ifndef PBFT_LIB_CLI_CONNECT_H
#define PBFT_LIB_CLI_CONNECT_H

#include <pbft/client.h>
#include <pbft/key.h>

#include "lib/util/default_paths.h"
#include "options.h"

struct login {
	/* NULL: the default path. It stays NULL if there is no such file. */
	const char *cluster_file, *key_file;
	const char *saved_cluster;	/* see pbft_cluster_open_copy(); may be NULL */
	u32 id;				/* 0: the id that matches the key */
	const char *name;		/* login_cluster() sets @id from this, unless it is NULL */
	u8 key[32];			/* held from login_key() until login_client() */
	char error[1024];
};

const char *parse_login_id(void *login, const char *text);

/* The options that fill in the struct login @l, and their help text. */
#define LOGIN_OPTIONS(l) \
	{ "cluster", 'c', .value = &(l)->cluster_file, .claims = 1 }, \
	{ "id", 'i', .parse = parse_login_id, .to = (l) }, \
	{ "key", 'k', .value = &(l)->key_file }

#define LOGIN_HELP \
"  -c, --cluster FILE   the cluster file; default: $PBFT_CLUSTER, else\n" \
"                       " PBFT_CONF_DIR "/cluster.conf, else " DEFAULT_DIRECTORY "/cluster.conf\n" \
"  -i, --id ID          the client's id or name; default: that of the key\n" \
"  -k, --key FILE       the client's private key; default: $PBFT_KEY, else\n" \
"                       client.key beside the cluster file, or in " PBFT_CONF_DIR "\n"

/* Set @l->id to that of the client @l->name. Return false with a message in @l->error. */
bool login_by_name(struct login *l, const struct pbft_cluster *cluster);

/*
 * Read a private key with @load, such as pbft_key_load(). A pipe can be read only once, so its key
 * is kept for later calls.
 */
int load_key_once(typeof(pbft_key_load) *load, const char *path, u8 key[32], char *err,
		  size_t errlen);

/* The three steps. Each returns false with a message in @l->error. */
bool login_cluster(struct login *l, struct pbft_cluster **cluster);
bool login_key(struct login *l);
/*
 * Check the key against @cluster, open the client, and wipe the key. The client has a socket of its
 * own if @transport is NULL. If @client is NULL, only check the key, and keep it.
 */
bool login_client(struct login *l, const struct pbft_cluster *cluster,
		  struct pbft_transport *transport, struct pbft_client **client);

#endif /* PBFT_LIB_CLI_CONNECT_H */
