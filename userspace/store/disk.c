// SPDX-License-Identifier: GPL-2.0
/* What LMDB does not handle: full disks, resource limits, and syncing new directory entries. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>
#include "store.h"

/* Bytes to allocate as a test for a full disk; more than most transactions write. */
#define PROBE		(1 << 20)
#define LOCK_SIZE	8192		/* bytes of a new lock file; more than LMDB needs */

int pbft_store_error_cause(const struct pbft_store *st, int rc)
{
	struct rlimit most;
	struct stat sb;
	int fd;

	if (rc != EIO || !st->env || mdb_env_get_fd(st->env, &fd) || fstat(fd, &sb))
		return rc;
	if (!getrlimit(RLIMIT_FSIZE, &most) && most.rlim_cur != RLIM_INFINITY &&
	    (u64)sb.st_size + PROBE > most.rlim_cur)
		rc = EFBIG;
	else if (fallocate(fd, FALLOC_FL_KEEP_SIZE, sb.st_size, PROBE) &&
		 (errno == ENOSPC || errno == EDQUOT))
		rc = errno;
	return rc;
}

static int refuse(struct pbft_store *st, int rc)
{
	return pbft_store_error(st, -rc, "%s: %s", st->opts.dir, strerror(rc));
}

/*
 * Create a missing lock file for the database's owner. In a tool run by root, LMDB would create it
 * as root, which would lock out a daemon that runs as another user.
 */
static int create_lock_for_owner(struct pbft_store *st)
{
	const int dir = open(st->opts.dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
	struct stat data;
	int fd = -1, rc = 0;

	if (dir < 0)
		return 0;
	if (!fstatat(dir, "data.mdb", &data, 0) && data.st_uid)
		fd = openat(dir, "lock.mdb", O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd >= 0 && fchown(fd, data.st_uid, data.st_gid)) {
		rc = refuse(st, errno);
		unlinkat(dir, "lock.mdb", 0);
	}
	if (fd >= 0)
		close(fd);
	close(dir);
	return rc;
}

int pbft_store_prealloc_lock(struct pbft_store *st)
{
	char path[4096];
	struct stat sb;
	int fd, rc = 0;

	if (st->opts.read_only)
		return geteuid() ? 0 : create_lock_for_owner(st);
	if (snprintf(path, sizeof(path), "%s/lock.mdb", st->opts.dir) >= (int)sizeof(path))
		return refuse(st, ENAMETOOLONG);
	fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0)
		return refuse(st, errno);
	/*
	 * Do not resize an existing lock file, because LMDB derives the number of reader slots from
	 * its size, and other processes may be using them.
	 */
	if (fstat(fd, &sb) || fallocate(fd, 0, 0, sb.st_size ?: LOCK_SIZE))
		rc = errno == EOPNOTSUPP ? 0 : errno;
	close(fd);
	return rc ? refuse(st, rc) : 0;
}

/* Sync the directory @name, relative to the database's, so that its new entries are durable. */
static int sync_dir(struct pbft_store *st, const char *name)
{
	const char *dir = st->opts.dir;
	char path[4096];
	int fd, rc;

	mdb_env_get_path(st->env, &dir);
	if (snprintf(path, sizeof(path), "%s%s", dir, name) >= (int)sizeof(path))
		return refuse(st, ENAMETOOLONG);
	fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	/* Without read permission the directory cannot be opened for fsync(), so skip it. */
	if (fd < 0)
		return errno == EACCES ? 0 : refuse(st, errno);
	rc = fsync(fd) && errno != EINVAL && errno != EROFS ? errno : 0;
	close(fd);
	return rc ? refuse(st, rc) : 0;
}

int pbft_store_sync_dirs(struct pbft_store *st)
{
	return sync_dir(st, "") ?: sync_dir(st, "/..");
}

static int open_nameless(const char *dir)
{
	char path[PATH_MAX];
	int fd = open(dir, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);

	if (fd >= 0 || errno != EOPNOTSUPP)
		return fd;
	snprintf(path, sizeof(path), "%s/page.XXXXXX", dir);
	fd = mkostemp(path, O_CLOEXEC);
	if (fd >= 0)
		unlink(path);
	return fd;
}

int pbft_scratch_file(struct pbft_store *st)
{
	const char *dir = st->opts.dir;

	mdb_env_get_path(st->env, &dir);
	return open_nameless(dir);
}

void *pbft_scratch_alloc(struct pbft_store *st, u64 len)
{
	void *buf = NULL;
	int fd, rc;

	if (len <= PBFT_SCRATCH_HEAP) {
		buf = calloc(1, len + 1);
		if (!buf)
			pbft_store_no_memory(st, "a page");
		return buf;
	}
	fd = pbft_scratch_file(st);
	/* Reserve the space, because a write to a mapping on a full disk would raise SIGBUS. */
	rc = fd < 0 ? errno : posix_fallocate(fd, 0, len);
	if (!rc)
		buf = mmap(NULL, len, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	if (buf == MAP_FAILED)
		rc = errno;
	if (fd >= 0)
		close(fd);
	if (!rc)
		return buf;
	st->met_full_disk |= rc == ENOSPC || rc == EDQUOT;
	snprintf(st->err, sizeof(st->err), "%s: cannot make a temporary file of %llu bytes for a page: %s",
		 st->opts.dir, (unsigned long long)len, strerror(rc));
	return NULL;
}

void pbft_scratch_free(void *buf, u64 len)
{
	if (len <= PBFT_SCRATCH_HEAP)
		free(buf);
	else if (buf)
		munmap(buf, len);
}
