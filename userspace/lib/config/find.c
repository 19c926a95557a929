// SPDX-License-Identifier: GPL-2.0
/* Lets a program find a client's files by the rules of the tools. */
#include <errno.h>
#include <pbft/cluster.h>
#include <pbft/key.h>
#include <stdio.h>

#include "lib/util/default_paths.h"

static int copy_path(char *path, size_t size, const char *found, const char *why, char *err,
		     size_t errlen)
{
	if (found && (size_t)snprintf(path, size, "%s", found) < size)
		return 0;
	if (err)
		snprintf(err, errlen, "%s%s", found ?: why, found ? ": the path is too long" : "");
	return found ? -ENAMETOOLONG : -ENOENT;
}

int pbft_cluster_find(char *path, size_t size, char *err, size_t errlen)
{
	char why[512];

	if (!path)
		return -EINVAL;
	return copy_path(path, size, pbft_find_cluster(NULL, "a path", why, sizeof(why)), why, err, errlen);
}

int pbft_key_find(const char *cluster_file, char *path, size_t size, char *err, size_t errlen)
{
	char why[512];

	if (!path)
		return -EINVAL;
	return copy_path(path, size, pbft_find_client_key(NULL, cluster_file, "a path", why, sizeof(why)),
			 why, err, errlen);
}
