// SPDX-License-Identifier: GPL-2.0
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "output.h"

/* The errno of the first failed write. It is saved here because stdio keeps only an error flag. */
static int lost;

static void end_by(int signal)
{
	_exit(128 + signal);
}

void pbft_output_begin(void)
{
	int fd, none;

	/* The process 1 of a container gets only the signals that it handles. */
	if (getpid() == 1) {
		signal(SIGTERM, end_by);
		signal(SIGINT, end_by);
	}
	for (fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
		if (fcntl(fd, F_GETFD) >= 0)
			continue;
		/*
		 * This standard descriptor is closed. Occupy it with /dev/null, so that no file
		 * that we open later gets its number. Open stdin write-only and the others
		 * read-only, so that any use of the descriptor still fails as if it were closed.
		 */
		none = open("/dev/null", fd == STDIN_FILENO ? O_WRONLY : O_RDONLY);
		if (none < 0 || none == fd)
			continue;
		dup2(none, fd);
		close(none);
	}
}

bool pbft_output_ok(void)
{
	if (!lost && ferror(stdout))
		lost = errno ?: EIO;
	return !lost;
}

int pbft_output_end(void)
{
	int copy;

	if (pbft_output_ok() && fflush(stdout))
		lost = errno;
	/* Close a duplicate of stdout, because NFS reports a failed write only at close(). */
	copy = lost ? -1 : dup(STDOUT_FILENO);
	if (copy >= 0 && close(copy) && errno != EINTR)
		lost = errno;
	return lost;
}
