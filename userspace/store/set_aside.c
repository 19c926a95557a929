// SPDX-License-Identifier: GPL-2.0
/*
 * Gives up a database whose damage no fetched page can repair, so that the replica fetches the whole
 * state. The file is kept until a checkpoint is stable, because the peers' copies may be lost too.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>
#include "lib/log/log.h"
#include "offline.h"

static const int crash_signals[] = { SIGSEGV, SIGBUS, SIGABRT, SIGFPE, SIGILL };
static struct sigaction uncaught[ARRAY_SIZE(crash_signals)];
static char mark_on_crash[PATH_MAX];

static const char *path_of(char path[PATH_MAX], const char *dir, const char *name)
{
	snprintf(path, PATH_MAX, "%s/%s", dir, name);
	return path;
}

static bool has_file(const char *dir, const char *name)
{
	return !access(path_of((char [PATH_MAX]) { 0 }, dir, name), F_OK);
}

/* ---- suspicion ---------------------------------------------------------------------- */

/* If this fails, the damage will show again. */
static void create(const char *path)
{
	const int fd = open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);

	if (fd >= 0)
		close(fd);
}

void pbft_store_set_suspect(const char *dir, bool suspect)
{
	char path[PATH_MAX];

	path_of(path, dir, PBFT_SUSPECT_FILE);
	if (suspect)
		create(path);
	else
		unlink(path);
}

bool pbft_store_is_suspect(const char *dir)
{
	return has_file(dir, PBFT_SUSPECT_FILE);
}

bool pbft_is_crash_signal(int sig)
{
	for (u32 i = 0; i < ARRAY_SIZE(crash_signals); i++)
		if (sig == crash_signals[i])
			return true;
	return false;
}

static void on_crash(int sig, siginfo_t *info, void *context)
{
	create(mark_on_crash);
	for (u32 i = 0; i < ARRAY_SIZE(crash_signals); i++)
		sigaction(crash_signals[i], &uncaught[i], NULL);
	/* A fault recurs when we return, but a signal that a process has sent does not. */
	if (info->si_code <= 0)
		raise(sig);
}

void pbft_store_note_crashes(const char *dir)
{
	const struct sigaction note = { .sa_sigaction = on_crash, .sa_flags = SA_SIGINFO };

	if (mark_on_crash[0])
		return;
	path_of(mark_on_crash, dir, PBFT_SUSPECT_FILE);
	for (u32 i = 0; i < ARRAY_SIZE(crash_signals); i++)
		sigaction(crash_signals[i], &note, &uncaught[i]);
}

/* ---- giving up ---------------------------------------------------------------------- */

/* The file is another program's, unless a replica has run in this directory. */
int pbft_store_unrecognized(struct pbft_store *st, const char *why)
{
	st->met_damage |= has_file(st->opts.dir, PBFT_CHECKPOINTS_FILE);
	return pbft_store_refuse(st, -EINVAL, why);
}

int pbft_store_set_aside(struct pbft_store *st, const char *why)
{
	const int dir = open(st->opts.dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
	const char *name = PBFT_DAMAGED_FILE "1";
	int rc = 0;

	/* Only the earlier file can be a last copy, because this one has had no stable checkpoint. */
	if (dir < 0 || (has_file(st->opts.dir, name) ? unlinkat(dir, "data.mdb", 0) :
						       renameat(dir, "data.mdb", dir, name))) {
		rc = errno;
		pbft_log(LOG_ERR, "%s", why);
	} else {
		/* A backup may have the old file open, and must not share the new one's lock file. */
		unlinkat(dir, "lock.mdb", 0);
		unlinkat(dir, PBFT_SUSPECT_FILE, 0);
		pbft_log(LOG_ERR, "%s; the replica fetches the whole state from its peers, and keeps its old database as %s until it has caught up",
			 why, name);
	}
	if (dir >= 0)
		close(dir);
	return rc ? pbft_store_fail(st, "rename the damaged database", rc) : 0;
}

void pbft_store_delete_set_aside(const struct pbft_store *st)
{
	DIR *d = opendir(st->opts.dir);

	for (struct dirent *e; d && (e = readdir(d));)
		if (!strncmp(e->d_name, PBFT_DAMAGED_FILE, strlen(PBFT_DAMAGED_FILE)) &&
		    !unlinkat(dirfd(d), e->d_name, 0))
			pbft_log(LOG_NOTICE, "the replica has caught up, and has deleted %s", e->d_name);
	if (d)
		closedir(d);
}
