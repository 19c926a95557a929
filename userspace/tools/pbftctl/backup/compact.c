// SPDX-License-Identifier: GPL-2.0
/* pbftctl compact: gives a database's free space back to the file system. */
#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include "database.h"
#include "store/offline.h"
#include "store/space.h"

#define POLL_MS		50
/*
 * The space of a deleted value is free after so many checkpoints in the daemons of all releases.
 * The value first stays in the last two checkpoints, and then in the undo log. The pages of that log
 * become free another two checkpoints later.
 */
#define CHECKPOINTS	6
/*
 * How long to wait for one checkpoint. The wait needs a limit, because a cluster without a quorum
 * takes no checkpoints.
 */
#define CHECKPOINT_NS	(20 * NSEC_PER_SEC)

static u64 allocated(int dir)
{
	struct stat sb;

	return fstatat(dir, "data.mdb", &sb, 0) ? 0 : (u64)sb.st_blocks * 512;
}

static int rewrite(struct database *db)
{
	const struct pbft_store_opts opts = { .dir = db->dir, .no_snapshots = true };
	char err[PBFT_ERR_MAX];
	struct pbft_store *st;
	int rc = open_database(db, false, &st);

	if (rc)
		return rc;
	if (pbft_store_begin(st) || pbft_store_check_complete(st))
		rc = failed(db->cmd, "%s", st->err);
	pbft_store_close(st);
	if (rc || pbft_store_open(&st, &opts, err, sizeof(err)))
		return rc ?: failed(db->cmd, "%s", err);
	rc = pbft_store_rewrite(st);
	if (rc == -ENOSPC && !pbft_store_reclaim_now(st)) {
		print_warning("the disk has no room for a shorter copy, so the file has only given up its free pages");
		rc = 0;
	} else if (rc) {
		rc = failed(db->cmd, "%s", rc == -ENOSPC ? "the disk has no room for a shorter copy, and the file system cannot punch holes" :
						       st->err);
	}
	pbft_store_close(st);
	return rc;
}

static int await_daemon(struct database *db, int request, u64 deadline)
{
	char why[PBFT_ERR_MAX] = "";
	struct stat sb;

	while (!fstat(request, &sb) && sb.st_nlink) {
		if (!pbft_store_in_use(db->dir))
			return failed(db->cmd, "%s: the daemon has exited: try again", db->dir);
		if (now_ns() >= deadline) {
			failed(db->cmd, "%s: timeout; the daemon has not compacted the database: it is busy, or is a standby",
			       db->dir);
			return EXIT_TIMEOUT;
		}
		poll(NULL, 0, POLL_MS);
	}
	return read(request, why, sizeof(why) - 1) > 0 ? failed(db->cmd, "%s", why) : 0;
}

static int ask_daemon(struct database *db, int dir, u64 deadline)
{
	/* Keep the last third of the timeout for the compaction itself. */
	const u64 until = deadline - (deadline - min(deadline, now_ns())) / 3;
	struct stat sb;
	int fd, rc = 0;

	for (u32 i = 0; !rc && i < CHECKPOINTS; i++)
		rc = await_checkpoint(db, min(until, now_ns() + CHECKPOINT_NS));
	if (rc == EXIT_TIMEOUT)
		print_warning("timed out waiting for a checkpoint; recently deleted values may keep their space until the next compaction");
	else if (rc)
		return rc;
	fd = openat(dir, PBFT_RECLAIM_FILE, O_RDONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (fd < 0)
		return failed(db->cmd, "%s: %s", db->dir, strerror(errno));
	/*
	 * We have created a file whose presence asks the daemon to compact. Chown the file to the
	 * directory's owner, because the daemon may run as that user and must be able to write an
	 * error message into the file.
	 */
	if (!geteuid() && !fstat(dir, &sb) && fchown(fd, sb.st_uid, sb.st_gid))
		rc = failed(db->cmd, "%s: %s", db->dir, strerror(errno));
	else
		rc = await_daemon(db, fd, deadline);
	if (rc)
		unlinkat(dir, PBFT_RECLAIM_FILE, 0);
	close(fd);
	return rc;
}

static void report(const struct database *db, u64 before, u64 after)
{
	struct json_object *o;

	if (!wants_json) {
		printf("%s: %s on the disk, %s before\n", db->dir, size_text(after).s,
		       size_text(before).s);
		return;
	}
	o = json_object_new_object();
	put_u64(o, "bytes", after);
	put_u64(o, "bytes_before", before);
	print_json(o);
}

static int run(const struct command *cmd, int argc, char **argv)
{
	const char *name = NULL, *path = NULL;
	u64 deadline = now_ns() + 600 * NSEC_PER_SEC, before;
	const struct opt opts[] = {
		{ .name = "db", .value = &path },
		TIMEOUT_OPTION(&deadline),
	};
	struct database db;
	int dir, rc = parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), &name, 1, 1) ?:
		      find_database(&db, cmd, name, path);

	if (rc)
		return rc;
	dir = open(db.dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (dir < 0)
		return failed(cmd, "%s: %s", db.dir, strerror(errno));
	before = allocated(dir);
	/*
	 * Show progress only if the daemon does the compacting, because the progress line needs a
	 * thread. rewrite() must run single-threaded, because opening the database for writing
	 * calls fork().
	 */
	if (pbft_store_in_use(db.dir)) {
		progress_begin("compacting");
		rc = ask_daemon(&db, dir, deadline);
		progress_end();
	} else {
		rc = rewrite(&db);
	}
	if (!rc)
		report(&db, before, allocated(dir));
	close(dir);
	return rc;
}

const struct command cmd_compact = {
	.name = "compact",
	.args = "NAME [--db DIR] [--timeout SECONDS]",
	.summary = "Give the database's free space back to the file system.",
	.help =
	"A running replica keeps serving requests. Its file keeps its length but uses less disk\n"
	"space, as du shows. The file of a stopped replica is replaced by a shorter copy.\n"
	"  --db DIR           the database, if NAME is an instance and not a systemd service\n"
	"  --timeout SECONDS  exit with status 3 after this time, which may have a unit (500ms,\n"
	"                     2min); default 10min; ignored for a stopped replica\n",
	.run = run,
};
