// SPDX-License-Identifier: GPL-2.0
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "text.h"
#include "file.h"

int pbft_file_read(const char *path, size_t max, u8 **data, size_t *len)
{
	FILE *f = fopen(path, "re");
	int rc;

	*data = NULL;
	*len = 0;
	if (!f)
		return -errno;
	*data = malloc(max + 1);
	*len = *data ? fread(*data, 1, max + 1, f) : 0;
	rc = !*data ? -ENOMEM : ferror(f) ? -errno : *len > max ? -EFBIG : 0;
	fclose(f);
	if (rc) {
		free(*data);
		*data = NULL;
	}
	return rc;
}

int pbft_file_text(const char *path, size_t max, char **text, char *err, size_t errlen)
{
	const char *wrong;
	size_t len;
	u8 *data;
	int rc = pbft_file_read(path, max, &data, &len);

	if (rc == -EFBIG)
		snprintf(err, errlen, "%s: larger than %zu bytes", path, max);
	else if (rc)
		snprintf(err, errlen, "%s: %s", path, strerror(-rc));
	if (rc)
		return rc;
	wrong = pbft_text_utf8(&data, &len);
	if (!wrong && memchr(data, 0, len))
		wrong = "contains a zero byte";
	if (wrong) {
		snprintf(err, errlen, "%s: %s", path, wrong);
		free(data);
		return -EINVAL;
	}
	data[len] = 0;
	*text = (char *)data;
	return 0;
}

int pbft_file_sync_name(const char *path)
{
	char copy[PATH_MAX];
	int fd, rc;

	snprintf(copy, sizeof(copy), "%s", path);
	fd = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	rc = fsync(fd) && errno != EINVAL ? -errno : 0;
	close(fd);
	return rc;
}

/*
 * Give @fd the owner and mode of the file @path, if that exists. A seccomp filter may kill a caller
 * of fchown(), so call it only if the owner differs.
 */
static int inherit(int fd, const char *path)
{
	struct stat old, new;

	if (stat(path, &old))
		return errno == ENOENT ? 0 : -errno;
	if (!S_ISREG(old.st_mode))
		return -EINVAL;
	if (fstat(fd, &new))
		return -errno;
	if ((old.st_uid != new.st_uid || old.st_gid != new.st_gid) &&
	    fchown(fd, old.st_uid, old.st_gid))
		return -errno;
	return fchmod(fd, old.st_mode & 0777) ? -errno : 0;
}

static int replace(const char *path, const void *data, size_t len, bool durably)
{
	char temp[PATH_MAX];
	ssize_t n;
	int fd, rc;

	if (snprintf(temp, sizeof(temp), "%s.XXXXXX", path) >= (int)sizeof(temp))
		return -ENAMETOOLONG;
	fd = mkostemp(temp, O_CLOEXEC);
	if (fd < 0)
		return -errno;
	n = write(fd, data, len);
	rc = n < 0 ? -errno : (size_t)n < len ? -ENOSPC : inherit(fd, path);
	if (!rc && ((durably && fsync(fd)) || rename(temp, path)))
		rc = -errno;
	close(fd);
	if (rc)
		unlink(temp);
	return rc;
}

int pbft_file_replace(const char *path, const void *data, size_t len)
{
	return replace(path, data, len, true) ?: pbft_file_sync_name(path);
}

int pbft_file_replace_nosync(const char *path, const void *data, size_t len)
{
	return replace(path, data, len, false);
}
