/* SPDX-License-Identifier: GPL-2.0 */
/* Where tools look for what no option names: the environment, then PBFT_CONF_DIR. */
#ifndef PBFT_LIB_CLI_DEFAULT_PATHS_H
#define PBFT_LIB_CLI_DEFAULT_PATHS_H

#include <pbft/cluster.h>
#include <pbft/key.h>

#define PBFT_CONF_DIR		"/etc/pbft"
#define PBFT_STATE_DIR		"/var/lib/pbft"	/* the database of service NAME is NAME/db there */

/*
 * The path of the cluster file, and of a client's private key: @given, if it is not NULL, else
 * what PBFT_CLUSTER or PBFT_KEY says, else cluster.conf or client.key in PBFT_CONF_DIR. NULL:
 * there is none, and @err has a sentence with all places. @option is how it could be given.
 */
const char *pbft_find_cluster(const char *given, const char *option, char *err, size_t errlen);
const char *pbft_find_client_key(const char *given, const char *option, char *err,
				 size_t errlen);

/* The client whose key this is. Return 0, or -errno with a sentence in @err. */
int pbft_find_client(const struct pbft_cluster *c, const uint8_t private_key[32], uint32_t *id,
		     char *err, size_t errlen);

#endif /* PBFT_LIB_CLI_DEFAULT_PATHS_H */
