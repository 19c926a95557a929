// SPDX-License-Identifier: GPL-2.0
/*
 * Verifies a database before use. The check runs in a child process, because LMDB trusts its pages
 * and a damaged one may crash the reader.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>
#include "store/offline.h"
#include "store/store.h"

#define REMEDY	"; move data.mdb away only if the cluster works without this replica, which then fetches the state"

/* Read the record of the last run. It is all zero if there is none. */
static int last_run(struct pbft_store *st, struct pbft_run_rec *run)
{
	MDB_val v;
	const int err = pbft_store_begin(st) ?: pbft_store_get(st, st->txn, st->meta, "run", 3, &v);

	memset(run, 0, sizeof(*run));
	if (!err && v.mv_size == sizeof(*run))
		memcpy(run, v.mv_data, sizeof(*run));
	return err == -ENOENT ? 0 : err;
}

bool pbft_store_was_closed(struct pbft_store *st)
{
	struct pbft_run_rec run;

	return !last_run(st, &run) && run.clean;
}

/*
 * Set *@crashed if the whole machine may have crashed during the last run. The database may then be
 * a mix of old and new pages, because a disk may acknowledge a flush that it has not done. A crash
 * of the daemon alone is harmless.
 */
static int machine_crashed(struct pbft_store *st, bool *crashed)
{
	struct pbft_run_rec run;
	const int err = last_run(st, &run);
	char now[40];

	pbft_boot_id(now);
	*crashed = !run.clean && run.sync != PBFT_SYNC_ALWAYS &&
		   (!now[0] || memcmp(now, run.boot_id, sizeof(now)));
	pbft_store_abort(st);
	return err;
}

static int open_and_verify(const struct pbft_store_opts *opts, char *err, size_t errlen)
{
	struct pbft_store_opts ro = *opts;
	struct pbft_store *st;
	bool crashed = false;
	int rc;

	ro.read_only = true;
	rc = pbft_store_open(&st, &ro, err, errlen);
	if (rc == -ENODATA)
		return 0;	/* an empty database, which will be initialized */
	if (rc)
		return rc;
	rc = machine_crashed(st, &crashed);
	if (!rc && opts->replaceable && pbft_store_is_suspect(opts->dir))
		rc = pbft_store_verify_structure(st);
	if (!rc && (crashed || opts->check))
		rc = opts->check ? pbft_store_verify(st) : pbft_store_verify_recent(st);
	if (pbft_store_explain(st, rc) && st->met_damage && opts->replaceable)
		rc = -EUCLEAN;
	if (rc)
		snprintf(err, errlen, "%s%s%s", st->err,
			 crashed ? " (the machine stopped while it was in use)" : "",
			 crashed && st->met_damage && !opts->replaceable ? REMEDY : "");
	pbft_store_close(st);
	return rc;
}

static int open_only(const struct pbft_store_opts *opts, char *err, size_t errlen)
{
	struct pbft_store *st;
	const int rc = pbft_store_open(&st, opts, err, errlen);

	if (!rc)
		pbft_store_close(st);
	return rc;
}

typedef int check_fn(const struct pbft_store_opts *opts, char *err, size_t errlen);

/* The result and error message that the child sends to its parent. */
struct child_report {
	int rc;
	char err[PBFT_ERR_MAX + 160];
};

/*
 * Run in the child: verify the database and write the result to @fd. Close the parent's other
 * descriptors first, and die if the parent exits.
 */
static void child(check_fn *check, const struct pbft_store_opts *opts, int fd, pid_t parent)
{
	struct child_report w = { 0 };
	ssize_t n;

	prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (getppid() != parent)
		_exit(1);
	if (fd > 3)
		close_range(3, fd - 1, 0);
	close_range(fd + 1, ~0U, 0);
	w.rc = check(opts, w.err, sizeof(w.err));
	n = write(fd, &w, sizeof(w));
	_exit(n != sizeof(w));
}

/* Read the child's result. Return the bytes read, or -EINTR if the daemon was told to stop. */
static int read_report(int fd, int stop_fd, struct child_report *w)
{
	struct pollfd p[2] = {
		{ .fd = fd, .events = POLLIN }, { .fd = stop_fd ?: -1, .events = POLLIN },
	};
	size_t got = 0;
	ssize_t n = 1;

	while (n > 0 && got < sizeof(*w)) {
		if (poll(p, 2, -1) < 0)
			continue;
		if (p[1].revents)
			return -EINTR;
		n = read(fd, (char *)w + got, sizeof(*w) - got);
		got += max(n, (ssize_t)0);
	}
	return got;
}

static int report_child_exit(const struct pbft_store_opts *opts, int status, char *err,
			     size_t errlen)
{
	if (WIFSIGNALED(status) && pbft_is_crash_signal(WTERMSIG(status))) {
		snprintf(err, errlen, "%s: the database is damaged: reading it failed%s", opts->dir,
			 opts->replaceable ? "" : REMEDY);
		return opts->replaceable ? -EUCLEAN : -EIO;
	}
	snprintf(err, errlen, "%s: the process that checks the database was ended%s%s: start again",
		 opts->dir, WIFSIGNALED(status) ? " by a signal: " : "",
		 WIFSIGNALED(status) ? strsignal(WTERMSIG(status)) : "");
	return -ECHILD;
}

static int run(check_fn *check, const struct pbft_store_opts *opts, const int fds[2], char *err,
	       size_t errlen)
{
	const pid_t parent = getpid();
	struct child_report w;
	int n, status = 0;
	pid_t pid;

	fflush(NULL);
	pid = fork();
	if (pid < 0) {
		n = -errno;
		snprintf(err, errlen, "cannot fork: %s", strerror(-n));
		close(fds[1]);
		return n;
	}
	if (!pid)
		child(check, opts, fds[1], parent);
	close(fds[1]);
	n = read_report(fds[0], opts->stop_fd, &w);
	if (n == -EINTR)
		kill(pid, SIGKILL);
	while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
		;
	if (n == -EINTR) {
		snprintf(err, errlen, "%s: the check was interrupted", opts->dir);
		return n;
	}
	if (n != sizeof(w))
		return report_child_exit(opts, status, err, errlen);
	if (w.rc)
		snprintf(err, errlen, "%.*s", (int)sizeof(w.err) - 1, w.err);
	return w.rc;
}

static int in_child(check_fn *check, const struct pbft_store_opts *opts, char *err, size_t errlen)
{
	const struct sigaction wait = { .sa_handler = SIG_DFL };
	struct sigaction before;
	int fds[2], rc;

	if (pipe2(fds, O_CLOEXEC)) {
		rc = -errno;
		snprintf(err, errlen, "cannot make a pipe: %s", strerror(-rc));
		return rc;
	}
	/* Reset SIGCHLD, because waitpid() cannot get a child's status if SIGCHLD is ignored. */
	sigaction(SIGCHLD, &wait, &before);
	rc = run(check, opts, fds, err, errlen);
	sigaction(SIGCHLD, &before, NULL);
	close(fds[0]);
	return rc;
}

int pbft_store_precheck(const struct pbft_store_opts *opts, char *err,
			size_t errlen)
{
	const int rc = in_child(open_and_verify, opts, err, errlen);

	if (!rc && opts->replaceable)
		pbft_store_set_suspect(opts->dir, false);
	return rc;
}

bool pbft_store_needs_conversion(const struct pbft_store_opts *opts, char *err, size_t errlen)
{
	const struct pbft_store_opts ro = {
		.dir = opts->dir, .map_size = opts->map_size, .advice = opts->advice,
		.log_is_empty = opts->log_is_empty, .read_only = true, .no_snapshots = true,
	};

	return in_child(open_only, &ro, err, errlen) == -EMEDIUMTYPE;
}
