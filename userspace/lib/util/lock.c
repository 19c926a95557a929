// SPDX-License-Identifier: GPL-2.0
#include <errno.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "lock.h"

int pbft_lock(int fd, const char *path)
{
	struct stat ours, now;

	if (flock(fd, LOCK_EX | LOCK_NB) || fstat(fd, &ours))
		return -errno;
	if (!stat(path, &now) && now.st_ino == ours.st_ino && now.st_dev == ours.st_dev)
		return 0;
	errno = ESTALE;
	return -ESTALE;
}
