// SPDX-License-Identifier: GPL-2.0
/*
 * LMDB marks a process that reads by a lock on the byte of lock.mdb whose offset is its process id.
 * Containers that share a volume have their own ids, and a daemon and a backup are typically both
 * process 1. The tool then continues in a child, which has another id.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "store/offline.h"

static bool pid_is_taken(int fd)
{
	struct flock lock = { .l_type = F_WRLCK, .l_start = getpid(), .l_len = 1 };

	return !fcntl(fd, F_GETLK, &lock) && lock.l_type != F_UNLCK;
}

/* Pass @signals on to @child, and exit as it does. */
static void stand_in_for(pid_t child, const sigset_t *signals)
{
	int status = 0;

	while (!waitpid(child, &status, WNOHANG)) {
		const int sig = sigwaitinfo(signals, NULL);

		if (sig > 0 && sig != SIGCHLD)
			kill(child, sig);
	}
	_exit(WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status));
}

static bool continue_in_child(void)
{
	sigset_t signals, before;
	pid_t child;

	sigemptyset(&signals);
	sigaddset(&signals, SIGCHLD);
	sigaddset(&signals, SIGHUP);
	sigaddset(&signals, SIGINT);
	sigaddset(&signals, SIGTERM);
	signal(SIGCHLD, SIG_DFL);
	sigprocmask(SIG_BLOCK, &signals, &before);
	fflush(NULL);
	child = fork();
	if (child > 0)
		stand_in_for(child, &signals);
	if (!child)
		prctl(PR_SET_PDEATHSIG, SIGKILL);
	sigprocmask(SIG_SETMASK, &before, NULL);
	return !child;
}

void pbft_store_take_free_pid(const char *dir)
{
	char path[PATH_MAX];
	int fd;

	snprintf(path, sizeof(path), "%s/lock.mdb", dir);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return;
	/* Also leave the id 1 to a daemon that starts meanwhile. */
	while ((getpid() == 1 || pid_is_taken(fd)) && continue_in_child())
		;
	close(fd);
}
