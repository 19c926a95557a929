// SPDX-License-Identifier: GPL-2.0
/*
 * Detects that the database or journal file was deleted or replaced. An open file stays usable
 * after its name is gone, so the loss would otherwise show only at the next start. The replica logs
 * it and keeps running: if a cleanup job has deleted the files of all replicas, their open
 * descriptors hold the only copy of the state.
 */
#include <errno.h>
#include <stdio.h>
#include "lib/util/clock.h"
#include "lib/log/log.h"
#include "self_check.h"

#define CHECK_INTERVAL	NSEC_PER_SEC
#define REPORT_INTERVAL	(600 * NSEC_PER_SEC)

struct pbft_watched_file {
	const char *role;	/* "database" or "journal"; NULL if not watched */
	char path[PATH_MAX];
	dev_t dev;
	ino_t ino;
	/* When we last logged that the file is gone, or 0 while the file is in place. */
	u64 reported_at;
};

struct pbft_file_watch {
	struct pbft_watched_file database, journal;
};

static void watch(struct pbft_watched_file *f, const char *role, const struct stat *sb)
{
	f->role = role;
	f->dev = sb->st_dev;
	f->ino = sb->st_ino;
}

static int begin(struct pbft_task *t)
{
	const char *journal = t->d->o->user.journal;
	struct pbft_store *st = t->d->store;
	struct pbft_file_watch *w = t->state;
	struct stat sb = { 0 };
	int fd;

	/*
	 * Also watch a journal that is already missing, so that the first check reports it. The
	 * default one is missing with good reason if pbftctl up has started the instance.
	 */
	if (journal && (stat(journal, &sb) ? !t->d->o->default_journal[0] : S_ISREG(sb.st_mode))) {
		snprintf(w->journal.path, sizeof(w->journal.path), "%s", journal);
		watch(&w->journal, "journal", &sb);
	}
	if (st && !mdb_env_get_fd(st->env, &fd) && !fstat(fd, &sb)) {
		snprintf(w->database.path, sizeof(w->database.path), "%s/data.mdb", st->opts.dir);
		watch(&w->database, "database", &sb);
	}
	return 0;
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

static int run(struct pbft_task *t, u64 now)
{
	struct pbft_file_watch *w = t->state;

	check(&w->database, now);
	check(&w->journal, now);
	t->d->check->files_gone = w->database.reported_at || w->journal.reported_at;
	return 0;
}

const struct pbft_task_ops pbft_file_watch_task = {
	.size = sizeof(struct pbft_file_watch), .period = CHECK_INTERVAL, .begin = begin, .run = run,
};
