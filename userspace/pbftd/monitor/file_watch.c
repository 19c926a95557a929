// SPDX-License-Identifier: GPL-2.0
/*
 * Detects that the database or journal file was deleted or replaced. An open file stays usable
 * after its name is gone, so the loss would otherwise show only at the next start. The replica logs
 * it and keeps running: if a cleanup job has deleted the files of all replicas, their open
 * descriptors hold the only copy of the state.
 */
#include <errno.h>
#include <stdio.h>
#include "file_watch.h"
#include "lib/util/clock.h"
#include "lib/log/log.h"

#define CHECK_INTERVAL	NSEC_PER_SEC
#define REPORT_INTERVAL	(600 * NSEC_PER_SEC)

static void watch(struct pbft_watched_file *f, const char *role, const struct stat *sb)
{
	f->role = role;
	f->dev = sb->st_dev;
	f->ino = sb->st_ino;
}

void pbft_file_watch_begin(struct pbft_file_watch *w, struct pbft_store *st, const char *journal)
{
	struct stat sb = { 0 };
	int fd;

	memset(w, 0, sizeof(*w));
	/* Also watch a journal that is already missing, so that the first check reports it. */
	if (journal && (stat(journal, &sb) || S_ISREG(sb.st_mode))) {
		snprintf(w->journal.path, sizeof(w->journal.path), "%s", journal);
		watch(&w->journal, "journal", &sb);
	}
	if (st && !mdb_env_get_fd(st->env, &fd) && !fstat(fd, &sb)) {
		snprintf(w->database.path, sizeof(w->database.path), "%s/data.mdb", st->opts.dir);
		watch(&w->database, "database", &sb);
	}
}

static void check(struct pbft_watched_file *f, u64 now)
{
	struct stat sb;
	int err;

	if (!f->role)
		return;
	err = stat(f->path, &sb) ? errno : 0;
	if (!err && sb.st_dev == f->dev && sb.st_ino == f->ino) {
		if (f->reported_at)
			pbft_log(LOG_NOTICE, "the %s %s is back in its place", f->role, f->path);
		f->reported_at = 0;
		return;
	}
	if (f->reported_at && now - f->reported_at < REPORT_INTERVAL)
		return;
	f->reported_at = now;
	pbft_log(LOG_ERR,
		 "the %s %s was %s while in use (%s): the replica keeps running, but what it writes to that file is lost at its next restart; take a backup, then restart affected replicas one at a time",
		 f->role, f->path, err ? "deleted or moved" : "replaced",
		 err ? strerror(err) : "another file has its name");
}

void pbft_file_watch_tick(struct pbft_file_watch *w, u64 now)
{
	if (now < w->due)
		return;
	w->due = now + CHECK_INTERVAL;
	check(&w->database, now);
	check(&w->journal, now);
}
