// SPDX-License-Identifier: GPL-2.0
/* Replaces the file of a database that is not in use by a shorter copy. */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "store/offline.h"

static int write_copy(struct pbft_store *st, int dir)
{
	const int fd = openat(dir, "data.new", O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	struct stat sb;
	int rc;

	if (fd < 0)
		return errno;
	rc = mdb_env_copyfd2(st->env, fd, MDB_CP_COMPACT);
	if (!rc && (fstatat(dir, "data.mdb", &sb, 0) || fchown(fd, sb.st_uid, sb.st_gid) ||
		    fchmod(fd, sb.st_mode & 0777) || fsync(fd)))
		rc = errno;
	close(fd);
	return rc;
}

/*
 * Callback of mdb_reader_list(): set *@found if another process reads the database. The database
 * file must not be replaced then, because that reader of the old file would share LMDB's lock file
 * with a daemon that uses the new file.
 */
static int has_reader(const char *line, void *found)
{
	const long pid = strtol(line, NULL, 10);

	if (pid && pid != getpid())
		*(bool *)found = true;
	return 0;
}

int pbft_store_rewrite(struct pbft_store *st)
{
	const int dir = open(st->opts.dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	bool readers = false;
	int rc;

	if (dir < 0)
		return pbft_store_fail(st, "open the directory", errno);
	unlinkat(dir, "data.new", 0);
	rc = write_copy(st, dir);
	mdb_reader_check(st->env, NULL);
	mdb_reader_list(st->env, has_reader, &readers);
	if (!rc && !readers && (renameat(dir, "data.new", dir, "data.mdb") || fsync(dir)))
		rc = errno;
	unlinkat(dir, "data.new", 0);
	close(dir);
	st->opts.read_only = true;	/* closing the store must not write to the old file */
	if (rc || !readers)
		return rc ? pbft_store_fail(st, "replace the database by a compact copy", rc) : 0;
	return pbft_store_error(st, -EBUSY, "%s: cannot replace the database by a compact copy: another program, such as a backup, is reading it",
				st->opts.dir);
}
