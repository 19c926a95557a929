// SPDX-License-Identifier: GPL-2.0
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "format.h"
#include "lib/journal/epoch.h"
#include "output.h"

static bool is_replicas_file(const char *path)
{
	const char *slash = strrchr(path, '/');
	struct stat sb;
	u32 epoch;

	/* Opening a pipe would wake its other writers. */
	if (stat(path, &sb) || !(S_ISREG(sb.st_mode) || S_ISBLK(sb.st_mode)))
		return false;
	return !strcmp(slash ? slash + 1 : path, "data.mdb") ||
	       !pbft_journal_file_epoch(path, &epoch, NULL, 0);
}

static int create(struct pbft_snap_output *out, const char *path, bool piped)
{
	struct stat sb;

	if (piped || (!stat(path, &sb) && !S_ISREG(sb.st_mode))) {
		out->file.fd = piped ? dup(STDOUT_FILENO) : open(path, O_WRONLY | O_CLOEXEC);
		return out->file.fd < 0 ? -errno : 0;
	}
	/* rename() would replace a symbolic link, so resolve it. A dangling link is an error. */
	if (!lstat(path, &sb) && S_ISLNK(sb.st_mode))
		path = realpath(path, out->target);
	return path ? pbft_file_create(&out->file, path, 0600, PBFT_FILE_UNNAMED) : -errno;
}

int pbft_snap_output_open(struct pbft_snap_output *out, const char *path, char *err)
{
	const bool piped = !strcmp(path, "-");
	int rc;

	*out = (struct pbft_snap_output){ .file.fd = -1 };
	if (!piped && is_replicas_file(path))
		return pbft_snap_fail(err, -EEXIST, "%s: the snapshot would replace a replica's database or journal: name another file",
				      path);
	rc = create(out, path, piped);
	out->to = (struct pbft_snap_file){
		.fd = out->file.fd, .name = piped ? "the standard output" : path,
	};
	return rc ? pbft_snap_fail(err, rc, "%s: %s", path, strerror(-rc)) : 0;
}

int pbft_snap_output_commit(struct pbft_snap_output *out, char *err)
{
	struct pbft_new_file *f = &out->file;
	/* Ignore the errors of pipes and of devices that cannot be synced. */
	int rc = fsync(f->fd) && errno != EINVAL && errno != EROFS ? -errno : 0;

	if (!rc && f->path)
		rc = pbft_file_commit(f) ?: pbft_file_sync_name(f->path);
	return rc ? pbft_snap_fail(err, rc, "%s cannot be written: %s", out->to.name,
				   strerror(-rc)) : 0;
}

void pbft_snap_output_close(struct pbft_snap_output *out)
{
	pbft_file_close(&out->file);
}
