// SPDX-License-Identifier: GPL-2.0
/*
 * Opens a journal exclusively for one replica, and creates it if necessary. A file or device that
 * holds other data is refused. If the replica fails to start, a journal that was just created for
 * it is removed again.
 */
#include <blkid/blkid.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "file.h"
#include "lib/util/lock.h"

static int failed(char *err, size_t errlen, const char *path, const char *what)
{
	int rc = -errno;

	snprintf(err, errlen, "%s: %s: %s", path, what, strerror(errno));
	return rc;
}

/* Make the name of a new file durable. */
static int sync_dir(const char *path)
{
	char *copy = strdup(path);
	int fd = copy ? open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
	int rc = fd < 0 || fsync(fd) ? -1 : 0, kept = errno;

	if (fd >= 0)
		close(fd);
	free(copy);
	errno = kept;
	return rc;
}

static int allocate(int fd, const char *path, u64 size, char *err, size_t errlen)
{
	errno = posix_fallocate(fd, 0, size) ?: -pbft_journal_file_fill(fd, 0, size);
	if (errno)
		return failed(err, errlen, path, "cannot allocate the journal");
	if (fsync(fd) || sync_dir(path))
		return failed(err, errlen, path, "cannot make the new journal durable");
	return 0;
}

/*
 * Fill the holes that copying or enlarging has left in a journal. A file that is neither blank nor a
 * journal stays as it is, because it may have been named by mistake.
 */
static int fill_holes(int fd, const char *path, const struct stat *st, char *err, size_t errlen)
{
	const struct pbft_journal_io io = pbft_journal_file_io_ro(&fd);
	struct pbft_wire_id id;
	const char *why;
	u32 self;
	int rc = pbft_journal_peek(&io, &id, &self, &why);

	if (rc && rc != -ENODATA)
		return 0;
	rc = pbft_journal_file_check_holes(fd, path, false, err, errlen);
	if (rc)
		return rc;
	errno = -pbft_journal_file_fill(fd, 0, st->st_size);
	return errno ? failed(err, errlen, path, "cannot fill the journal's holes") : 0;
}

/*
 * Refuse a file or device that holds data other than a journal. The core's journal code would take
 * it for empty if its first two blocks are blank. Some file systems and volume managers leave those
 * blocks blank, so search for their signatures with libblkid.
 */
static int check_unused(int fd, const char *path, char *err, size_t errlen)
{
	static const u8 blank[2 * PBFT_JOURNAL_BLOCK];
	u8 start[sizeof(blank)];
	const char *what = NULL;
	blkid_probe probe;
	int rc;

	if (pread(fd, start, sizeof(start), 0) != sizeof(start) ||
	    memcmp(start, blank, sizeof(blank)))
		return 0;
	probe = blkid_new_probe();
	if (!probe || blkid_probe_set_device(probe, fd, 0, 0)) {
		snprintf(err, errlen, "%s: cannot probe for existing data", path);
		blkid_free_probe(probe);
		return -EIO;
	}
	blkid_probe_enable_partitions(probe, 1);
	rc = blkid_do_safeprobe(probe);	/* 1: nothing was found */
	if (rc != 1) {
		if (rc || blkid_probe_lookup_value(probe, "TYPE", &what, NULL))
			what = "of an unknown type";
		snprintf(err, errlen,
			 "%s: this holds data other than a journal (%s): use wipefs to erase it",
			 path, what);
	}
	blkid_free_probe(probe);
	return rc == 1 ? 0 : -EMEDIUMTYPE;
}

/*
 * Lock the journal file, and allocate its space unless @size is 0. It is empty if it is new, or if
 * its creation was interrupted.
 */
static int prepare(int fd, const char *path, u64 size, bool created,
		   enum pbft_journal_prior *was, char *err, size_t errlen)
{
	int rc = pbft_lock(fd, path);
	struct stat st;

	if (rc == -EWOULDBLOCK) {
		snprintf(err, errlen, "%s: another replica uses this journal", path);
		return -EBUSY;
	}
	if (rc || fstat(fd, &st))
		return failed(err, errlen, path, "cannot lock the journal");
	if (!S_ISREG(st.st_mode) && !S_ISBLK(st.st_mode)) {
		snprintf(err, errlen,
			 "%s: the journal must be a regular file or a block device", path);
		return -EINVAL;
	}
	if (S_ISBLK(st.st_mode) || !size)
		return check_unused(fd, path, err, errlen);
	if (st.st_size)
		return check_unused(fd, path, err, errlen) ?: fill_holes(fd, path, &st, err, errlen);
	*was = created ? PBFT_JOURNAL_WAS_MISSING : PBFT_JOURNAL_WAS_EMPTY;
	return allocate(fd, path, size, err, errlen);
}

/*
 * Is @path in /dev? If a device is missing, the journal must not be created there as a regular
 * file, because /dev is in memory.
 */
static bool is_in_dev(const char *path)
{
	char *copy = strdup(path), *dir = copy ? realpath(dirname(copy), NULL) : NULL;
	bool is = dir && (!strcmp(dir, "/dev") || !strncmp(dir, "/dev/", 5)) &&
		  strncmp(dir, "/dev/shm", 8);

	free(dir);
	free(copy);
	return is;
}

/* Nothing exists at @path. Check whether a new file may be created there. */
static int check_creatable(const char *path, char *err, size_t errlen)
{
	struct stat st;

	if (!lstat(path, &st)) {
		snprintf(err, errlen, "%s: a dangling symbolic link", path);
		return -ENOENT;
	}
	if (is_in_dev(path)) {
		snprintf(err, errlen, "%s: there is no such device", path);
		return -ENODEV;
	}
	return 0;
}

static int try_open(const char *path, u64 size, enum pbft_journal_prior *was, char *err,
		    size_t errlen)
{
	int fd, rc, flags = O_CREAT;
	struct stat st;
	bool created = stat(path, &st);

	*was = PBFT_JOURNAL_EXISTED;
	rc = created ? check_creatable(path, err, errlen) : 0;
	if (rc)
		return rc;
	if (!created && S_ISBLK(st.st_mode))
		/* With O_EXCL, open() fails if the device is mounted or in exclusive use. */
		flags = O_EXCL;
	fd = open(path, O_RDWR | O_CLOEXEC | O_NONBLOCK | flags, 0600);
	if (fd < 0 && errno == EBUSY) {
		snprintf(err, errlen,
			 "%s: in use: mounted, a part of another device, or another replica uses this journal",
			 path);
		return -EBUSY;
	}
	if (fd < 0)
		return failed(err, errlen, path, "cannot open the journal");
	rc = prepare(fd, path, size, created, was, err, errlen);
	if (!rc)
		return fd;
	close(fd);
	pbft_journal_file_undo(path, *was);
	return rc;
}

int pbft_journal_file_open(const char *path, u64 size, enum pbft_journal_prior *was,
			   char *err, size_t errlen)
{
	int rc;

	if (size < PBFT_JOURNAL_MIN) {
		*was = PBFT_JOURNAL_EXISTED;
		snprintf(err, errlen, "%s: a journal of less than %llu MB is too small", path,
			 PBFT_JOURNAL_MIN >> 20);
		return -EINVAL;
	}
	/*
	 * A process whose start fails removes the journal that it has created. Retry if that
	 * happened while we were opening the file.
	 */
	do
		rc = try_open(path, size, was, err, errlen);
	while (rc == -ESTALE);
	return rc;
}

int pbft_journal_file_open_as_is(const char *path, char *err, size_t errlen)
{
	enum pbft_journal_prior was;

	return try_open(path, 0, &was, err, errlen);
}

int pbft_journal_file_undo(const char *path, enum pbft_journal_prior was)
{
	int fd, rc;

	if (was == PBFT_JOURNAL_EXISTED)
		return 0;
	fd = open(path, O_RDWR | O_CLOEXEC | O_NONBLOCK);
	if (fd < 0)
		return -errno;
	/*
	 * Do not remove the journal if it is locked, because a replica is then using it. That may
	 * be our own replica, if it did start and only the kernel's reply was lost. It may also be
	 * one that another process has started.
	 */
	rc = flock(fd, LOCK_EX | LOCK_NB);
	if (!rc)
		rc = was == PBFT_JOURNAL_WAS_MISSING ? unlink(path) : ftruncate(fd, 0);
	if (rc)
		rc = -errno;
	close(fd);
	return rc;
}

int pbft_journal_file_open_ro(const char *path, char *err, size_t errlen)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);

	if (fd < 0)
		return failed(err, errlen, path, "cannot open the journal");
	if (!flock(fd, LOCK_SH | LOCK_NB)) {
		/*
		 * The lock only tests whether a replica uses the journal. Release it at once, so
		 * that we do not keep a replica from starting.
		 */
		flock(fd, LOCK_UN);
	} else if (errno == EWOULDBLOCK) {
		snprintf(err, errlen, "%s: a replica uses this journal: bring it down first", path);
		close(fd);
		return -EBUSY;
	}
	return fd;
}
