// SPDX-License-Identifier: GPL-2.0
/* Writes a file atomically. If O_TMPFILE works, the file has no name until it is complete. */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/util/file.h"
#include "output_file.h"

/* rename() would replace a symbolic link, so resolve it. A dangling link is an error. */
static int find_target(struct output_file *f)
{
	struct stat sb;

	if (!lstat(f->path, &sb) && S_ISLNK(sb.st_mode))
		return realpath(f->path, f->target) ? 0 : -errno;
	return snprintf(f->target, sizeof(f->target), "%s", f->path) < PATH_MAX ? 0 : -ENAMETOOLONG;
}

int output_open(struct output_file *f, const char *path)
{
	struct stat sb;

	*f = (struct output_file){ .fd = -1, .path = path };
	if (!strcmp(path, "-")) {
		f->fd = dup(STDOUT_FILENO);
	} else if (!stat(path, &sb) && !S_ISREG(sb.st_mode)) {
		f->fd = open(path, O_WRONLY | O_CLOEXEC);
	} else {
		const int rc = find_target(f);

		if (rc)
			return rc;
		path = f->target;
		if (snprintf(f->temp, sizeof(f->temp), "%s.%d.part", path, getpid()) >= PATH_MAX)
			return -ENAMETOOLONG;
		if (!access("/proc/self/fd", X_OK))
			f->fd = open(dirname(strdupa(path)), O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
		if (f->fd < 0) {
			f->fd = open(f->temp, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
			f->named = f->fd >= 0;
		}
	}
	return f->fd < 0 ? -errno : 0;
}

int output_commit(struct output_file *f)
{
	char self[32];

	/* Ignore the errors of pipes and of devices that cannot be synced. */
	if (fsync(f->fd) && errno != EINVAL && errno != EROFS)
		return -errno;
	if (!f->temp[0])
		return 0;
	snprintf(self, sizeof(self), "/proc/self/fd/%d", f->fd);
	if (!f->named && linkat(AT_FDCWD, self, AT_FDCWD, f->temp, AT_SYMLINK_FOLLOW))
		return -errno;
	f->named = true;
	if (rename(f->temp, f->target))
		return -errno;
	f->named = false;
	return pbft_file_sync_name(f->target);
}

void output_close(struct output_file *f)
{
	if (f->named)
		unlink(f->temp);
	if (f->fd >= 0)
		close(f->fd);
}
