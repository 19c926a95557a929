/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A bundle is one text file with all that a machine needs to join a cluster: a few lines "Name =
 * value", an empty line, and the cluster file. It contains a private key. Functions that return int
 * return 0, or an exit status after reporting the error.
 */
#ifndef PBFT_TOOLS_PBFTCTL_CONFIG_BUNDLE_H
#define PBFT_TOOLS_PBFTCTL_CONFIG_BUNDLE_H

#include "lib/cli/machine_names.h"
#include "tools/pbftctl/common/pbftctl.h"

#define DEFAULT_RETAIN	"1h"
#define SERVICE_MAX	PBFT_SERVICE_TEXT_LEN
#define ENDPOINT_MAX	160

enum bundle_role {
	BUNDLE_VOTER,		/* a voter of a new cluster */
	BUNDLE_STANDBY,		/* a standby of a running cluster */
	BUNDLE_CLIENT,
};

struct bundle {
	enum bundle_role role;
	u8 key[32];
	char service[SERVICE_MAX];		/* the argument of pbftd --service */
	char snapshot[2 * PBFT_DIGEST_LEN + 1];	/* id of the snapshot to restore, or empty */
	u64 time, revision;			/* see struct pbft_restore_opts; 0: none */
	const char *cluster_text;
	/* The remaining fields are set only by bundle_read(). */
	bool retain;				/* the replica runs with --retain DEFAULT_RETAIN */
	struct pbft_cluster cluster;
	char *text;
};

/* Write @b to @path, which is replaced if it exists. */
int bundle_write(const struct command *cmd, const struct bundle *b, const char *path);
int bundle_read(const struct command *cmd, struct bundle *b, const char *path);
/* The two halves of bundle_read(). The first only sets b->text, which may be any text. */
int bundle_read_text(const struct command *cmd, struct bundle *b, const char *path);
int bundle_parse(const struct command *cmd, struct bundle *b, const char *path);
/* Is b->text a cluster file instead of a bundle? */
bool bundle_is_cluster_file(const struct bundle *b);
void bundle_free(struct bundle *b);
/* Return the member, or the client that is not revoked, whose private key is @key, or NULL. */
const struct pbft_node *bundle_key_owner(const struct pbft_cluster *c, const u8 key[32]);

/*
 * Check that @service is a valid value of pbftd --service that needs no quoting in a bundle file or
 * systemd unit. Return NULL, or an error message.
 */
const char *check_service(const char *service);
/* The same for the option --service, which is NULL if it is not given. */
int check_service_option(const struct command *cmd, const char *service);
/* Return the path of the program or library of @service, or NULL if it is part of pbftd. */
const char *service_file(const char *service);
/* Check the @name of a client, which becomes part of the names of files and units. */
int check_client_name(const struct command *cmd, const char *name);
/* Copy @machine, which is HOST[:PORT], to @endpoint, and add the default port if it has none. */
int complete_endpoint(const struct command *cmd, char endpoint[ENDPOINT_MAX], const char *machine);
/* Set @name to the file name of the bundle for the machine at @endpoint, without a directory. */
void bundle_name(char name[NAME_MAX], const char *endpoint);

#endif /* PBFT_TOOLS_PBFTCTL_CONFIG_BUNDLE_H */
