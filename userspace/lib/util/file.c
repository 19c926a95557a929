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

#include "clock.h"
#include "escape.h"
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
	if (rc == -ENOENT && errlen)
		pbft_hide_keys(err);
	if (rc)
		return rc;
	wrong = pbft_text_plain((char *)data, len);
	if (wrong) {
		snprintf(err, errlen, "%s: %s", path, wrong);
		free(data);
		return -EINVAL;
	}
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

/* Give the open file a temporary name, or create one with @mode if none is open. */
static int name_temp(struct pbft_new_file *f, mode_t mode)
{
	char self[32];
	int rc = -EEXIST;

	snprintf(self, sizeof(self), "/proc/self/fd/%d", f->fd);
	for (u32 n = now_ns(); rc == -EEXIST; n++) {
		if (snprintf(f->temp, PATH_MAX, "%s.%06x", f->path, n & 0xffffff) >= PATH_MAX) {
			rc = -ENAMETOOLONG;
		} else if (f->fd >= 0) {
			rc = linkat(AT_FDCWD, self, AT_FDCWD, f->temp, AT_SYMLINK_FOLLOW) ? -errno : 0;
		} else {
			f->fd = open(f->temp, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
			rc = f->fd < 0 ? -errno : 0;
		}
	}
	if (rc)
		f->temp[0] = 0;
	return rc;
}

int pbft_file_create(struct pbft_new_file *f, const char *path, mode_t mode, int flags)
{
	*f = (struct pbft_new_file){ .fd = -1, .flags = flags, .path = path };
	if (flags & PBFT_FILE_UNNAMED && !access("/proc/self/fd", X_OK))
		f->fd = open(dirname(strdupa(path)), O_TMPFILE | O_WRONLY | O_CLOEXEC, mode);
	return f->fd < 0 ? name_temp(f, mode) : 0;
}

int pbft_file_commit(struct pbft_new_file *f)
{
	int rc = f->temp[0] ? 0 : name_temp(f, 0);

	if (rc)
		return rc;
	if (!(f->flags & PBFT_FILE_EXCL))
		rc = rename(f->temp, f->path);
	else if (!link(f->temp, f->path))
		return 0;
	else if (errno == EPERM || errno == EOPNOTSUPP)	/* the file system has no hard links */
		rc = renameat2(AT_FDCWD, f->temp, AT_FDCWD, f->path, RENAME_NOREPLACE);
	else
		rc = -1;
	if (rc)
		return -errno;
	f->temp[0] = 0;
	return 0;
}

void pbft_file_close(struct pbft_new_file *f)
{
	if (f->temp[0])
		unlink(f->temp);
	if (f->fd >= 0)
		close(f->fd);
}

static int fill(const struct pbft_new_file *f, const void *data, size_t len, mode_t mode)
{
	const ssize_t n = write(f->fd, data, len);
	int rc = n < 0 ? -errno : (size_t)n < len ? -ENOSPC : 0;

	if (!rc && f->flags & PBFT_FILE_INHERIT)
		rc = inherit(f->fd, f->path);
	if (!rc && f->flags & PBFT_FILE_NO_UMASK && fchmod(f->fd, mode))
		rc = -errno;
	return !rc && f->flags & PBFT_FILE_SYNC && fsync(f->fd) ? -errno : rc;
}

int pbft_file_write(const char *path, const void *data, size_t len, mode_t mode, int flags)
{
	struct pbft_new_file f;
	const int rc = pbft_file_create(&f, path, mode, flags) ?: fill(&f, data, len, mode) ?:
		       pbft_file_commit(&f);

	pbft_file_close(&f);
	return rc;
}

int pbft_file_replace(const char *path, const void *data, size_t len)
{
	return pbft_file_write(path, data, len, 0600, PBFT_FILE_INHERIT | PBFT_FILE_SYNC) ?:
	       pbft_file_sync_name(path);
}

int pbft_file_replace_nosync(const char *path, const void *data, size_t len)
{
	return pbft_file_write(path, data, len, 0600, PBFT_FILE_INHERIT);
}

int pbft_write_all(int fd, const void *data, size_t len)
{
	for (ssize_t n; len; len -= n, data = (const u8 *)data + n) {
		n = TEMP_FAILURE_RETRY(write(fd, data, len));
		if (n < 0)
			return -errno;
	}
	return 0;
}

struct pbft_path pbft_path_in(const char *dir, const char *name)
{
	struct pbft_path path;

	snprintf(path.s, sizeof(path.s), "%s/%s", dir, name);
	return path;
}
