// SPDX-License-Identifier: GPL-2.0
/* The tasks that handle signals: SIGHUP reloads the cluster file, and others stop the daemon. */
#include <signal.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "lib/log/log.h"
#include "pbftd/loop/task.h"

static int open_signal_fd(struct pbft_task *t, const int *signals, u32 count)
{
	sigset_t set;

	sigemptyset(&set);
	while (count--)
		sigaddset(&set, signals[count]);
	sigprocmask(SIG_BLOCK, &set, NULL);
	t->fd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
	if (t->fd >= 0)
		return 0;
	snprintf(t->d->err, sizeof(t->d->err), "cannot receive signals: %s", strerror(errno));
	return -errno;
}

static void close_signal_fd(struct pbft_task *t)
{
	close(t->fd);
}

static int open_hangup(struct pbft_task *t)
{
	return open_signal_fd(t, &(int){ SIGHUP }, 1);
}

/* Handle or ignore these signals, so that none kills the daemon silently in mid-operation. */
static int open_signals(struct pbft_task *t)
{
	static const int ends[] = { SIGTERM, SIGINT, SIGQUIT, SIGXCPU, SIGPWR };
	static const int nothing[] = {
		SIGPIPE, SIGUSR1, SIGUSR2, SIGALRM, SIGVTALRM, SIGPROF, SIGIO, SIGSTKFLT,
		/* Ignored, so that a write beyond the file size limit fails and is logged. */
		SIGXFSZ,
	};
	sigset_t hangup;
	int sig, rc;
	u32 i;

	for (i = 0; i < ARRAY_SIZE(nothing); i++)
		signal(nothing[i], SIG_IGN);
	for (sig = SIGRTMIN; sig <= SIGRTMAX; sig++)
		signal(sig, SIG_IGN);
	/* Block SIGHUP already. It stays pending until the daemon has a configuration to reload. */
	sigemptyset(&hangup);
	sigaddset(&hangup, SIGHUP);
	sigprocmask(SIG_BLOCK, &hangup, NULL);
	rc = open_signal_fd(t, ends, ARRAY_SIZE(ends));
	t->d->sigfd = t->fd;
	return rc;
}

/* Leave the signal pending, so that main() can log it. */
static bool stop(struct pbft_task *t)
{
	return true;
}

const struct pbft_task_ops pbft_stop_task = { .begin = open_signals, .serve = stop };

static bool reload(struct pbft_task *t)
{
	struct pbft_backend *b = t->d->backend;
	struct signalfd_siginfo info;
	char err[PBFT_ERR_MAX];

	if (read(t->fd, &info, sizeof(info)) != sizeof(info))
		return false;
	if (!b)
		pbft_log(LOG_NOTICE, "SIGHUP has no effect: " PBFT_LIVE_TEXT);
	else if (!b->ops->reload)
		pbft_log(LOG_NOTICE, "SIGHUP has no effect, because the replica is configured in the kernel: use pbftctl reload to reread the cluster file");
	else if (b->ops->reload(b, err, sizeof(err)))
		pbft_log(LOG_WARNING, "cannot reload the cluster file, the configuration stays as it was: %s", err);
	return false;
}

const struct pbft_task_ops pbft_reload_task = {
	.begin = open_hangup, .serve = reload, .end = close_signal_fd,
};
