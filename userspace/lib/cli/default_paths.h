/* SPDX-License-Identifier: GPL-2.0 */
/* Default paths for files that no option names: first the environment, then PBFT_CONF_DIR. */
#ifndef PBFT_LIB_CLI_DEFAULT_PATHS_H
#define PBFT_LIB_CLI_DEFAULT_PATHS_H

#include <stddef.h>

#define PBFT_CONF_DIR		"/etc/pbft"
#define PBFT_STATE_DIR		"/var/lib/pbft"	/* holds NAME/db for each unit pbft@NAME */

/*
 * Return the path of the cluster file, or of a client's private key: @given unless it is NULL, else
 * the value of PBFT_CLUSTER or PBFT_KEY, else cluster.conf or client.key in PBFT_CONF_DIR. If there
 * is none, return NULL with a message in @err that lists these places and the command-line @option.
 */
const char *pbft_find_cluster(const char *given, const char *option, char *err, size_t errlen);
const char *pbft_find_client_key(const char *given, const char *option, char *err,
				 size_t errlen);

#endif /* PBFT_LIB_CLI_DEFAULT_PATHS_H */
