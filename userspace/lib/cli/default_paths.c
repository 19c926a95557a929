// SPDX-License-Identifier: GPL-2.0
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "default_paths.h"

static const char *find(const char *what, const char *given, const char *option,
			const char *variable, const char *path, char *err, size_t errlen)
{
	const char *named = getenv(variable);

	if (given)
		return given;
	if (named && *named) {
		if (!access(named, F_OK))
			return named;
		snprintf(err, errlen, "the environment variable %s names %s: %s", variable, named, strerror(errno));
		return NULL;
	}
	/* If the file exists but is unreadable, the code that opens it reports the error. */
	if (!access(path, F_OK) || (errno != ENOENT && errno != ENOTDIR))
		return path;
	snprintf(err, errlen, "no %s: %s was not given, %s is not set, and %s does not exist", what,
		 option, variable, path);
	return NULL;
}

const char *pbft_find_cluster(const char *given, const char *option, char *err, size_t errlen)
{
	return find("cluster file", given, option, "PBFT_CLUSTER", PBFT_CONF_DIR "/cluster.conf",
		    err, errlen);
}

const char *pbft_find_client_key(const char *given, const char *option, char *err, size_t errlen)
{
	return find("private key", given, option, "PBFT_KEY", PBFT_CONF_DIR "/client.key", err,
		    errlen);
}
