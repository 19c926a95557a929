/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Default paths for files that no option names: first the environment, then PBFT_CONF_DIR, and then
 * the directory that pbftctl init has written.
 */
#ifndef PBFT_LIB_UTIL_DEFAULT_PATHS_H
#define PBFT_LIB_UTIL_DEFAULT_PATHS_H

#include <limits.h>
#include <stddef.h>

#define PBFT_CONF_DIR		"/etc/pbft"
#define PBFT_STATE_DIR		"/var/lib/pbft"	/* holds NAME/db for each unit pbft@NAME */
#define DEFAULT_DIRECTORY	"cluster"
#define BUNDLE_MARK		"# kpbft bundle, format "

/*
 * Return the path of the cluster file: @given unless it is NULL, else the value of PBFT_CLUSTER,
 * else cluster.conf in PBFT_CONF_DIR or in DEFAULT_DIRECTORY. If there is none, return NULL with a
 * message in @err that lists these places and the command-line @option.
 */
const char *pbft_find_cluster(const char *given, const char *option, char *err, size_t errlen);
/*
 * The same for a client's private key: @given, else PBFT_KEY, else client.key beside @cluster_file,
 * which may be NULL, else that in PBFT_CONF_DIR.
 */
const char *pbft_find_client_key(const char *given, const char *cluster_file, const char *option,
				 char *err, size_t errlen);
/* Return the cluster file in DEFAULT_DIRECTORY, or NULL if there is none that we may trust. */
const char *pbft_directory_cluster(void);
/* Return the @path of the file @name beside @file, or NULL if that is NULL or has no such neighbour. */
const char *pbft_find_beside(char path[PATH_MAX], const char *file, const char *name);
/* @path could not be loaded. If it is a directory or a bundle, add what to do to the message @err. */
void pbft_advise_on_file(const char *path, char *err, size_t errlen);

#endif /* PBFT_LIB_UTIL_DEFAULT_PATHS_H */
