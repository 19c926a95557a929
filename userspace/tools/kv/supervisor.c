// SPDX-License-Identifier: GPL-2.0
/* Supervises the command that pbft-kv lock or elect runs. See supervisor.h. */
#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/util/clock.h"
#include "supervisor.h"
#include "tool.h"

#define STOP_SIGNAL	SIGRTMIN
#define ORPHAN_SIGNAL	(SIGRTMIN + 1)
#define KILL_AFTER	(2 * NSEC_PER_SEC)
#define RETRY_US	10000

/*
 * Return the parent of @pid, or 0 if the process is gone. Its name in /proc/PID/stat may contain
 * anything, so parse from the last ')'.
 */
static pid_t parent_of(pid_t pid)
{
	char path[32], text[256];
	const char *end;
	size_t len;
	FILE *f;

	snprintf(path, sizeof(path), "/proc/%d/stat", pid);
	f = fopen(path, "re");
	if (!f)
		return 0;
	len = fread(text, 1, sizeof(text) - 1, f);
	fclose(f);
	text[len] = 0;
	end = strrchr(text, ')');
	return end && strlen(end) > 4 ? atoi(end + 4) : 0;
}

static bool is_descendant(pid_t pid)
{
	const pid_t self = getpid();

	do {
		pid = parent_of(pid);
	} while (pid > 1 && pid != self);
	return pid == self;
}

/*
 * Send @signal to all our descendants, or only to @command if /proc cannot be used. Return false if
 * no process received it.
 */
static bool signal_descendants(pid_t command, int signal)
{
	DIR *proc = opendir("/proc");
	const struct dirent *e;
	bool any = false;

	if (!proc || parent_of(getpid()) != getppid()) {
		any = !waitpid(command, NULL, WNOHANG) && !kill(command, signal);
	} else {
		while ((e = readdir(proc))) {
			const pid_t pid = atoi(e->d_name);

			any |= pid > 0 && is_descendant(pid) && !kill(pid, signal);
		}
	}
	if (proc)
		closedir(proc);
	return any;
}

static bool has_children(void)
{
	pid_t pid;

	while ((pid = waitpid(-1, NULL, WNOHANG)) > 0)
		;
	return !pid;
}

/*
 * Send SIGTERM to all descendants, and SIGKILL after @grace ns. SIGKILL is repeated, because a
 * process may fork while /proc is being read.
 */
static void end_descendants(pid_t command, u64 grace)
{
	const u64 kill_at = now_ns() + grace;

	if (grace)
		signal_descendants(command, SIGTERM);
	while (has_children() && (now_ns() < kill_at || signal_descendants(command, SIGKILL)))
		usleep(RETRY_US);
}

static void exec_command(char **command, const sigset_t *mask, pid_t parent)
{
	if (prctl(PR_SET_PDEATHSIG, SIGKILL) || getppid() != parent)
		_exit(EXIT_CLUSTER);
	signal(SIGPIPE, SIG_DFL);
	sigprocmask(SIG_SETMASK, mask, NULL);
	execvp(command[0], command);
	report_error("cannot run %s: %s", command[0], strerror(errno));
	_exit(access(command[0], F_OK) ? 127 : 126);
}

/*
 * The supervisor process: run @command, and return its exit status. It is a subreaper, so that
 * orphans of the command remain its descendants and can be found.
 */
static int supervise(char **command, const sigset_t *mask, const sigset_t *all, pid_t parent)
{
	const pid_t self = getpid();
	siginfo_t info;
	pid_t child, pid;
	int status;

	if (prctl(PR_SET_CHILD_SUBREAPER, 1) || prctl(PR_SET_PDEATHSIG, ORPHAN_SIGNAL) ||
	    getppid() != parent)
		return EXIT_CLUSTER;
	child = fork();
	if (child < 0) {
		report_error("cannot start a process: %s", strerror(errno));
		return EXIT_USAGE;
	}
	if (!child)
		exec_command(command, mask, self);
	for (;;) {
		const int signal = sigwaitinfo(all, &info);

		if (signal == STOP_SIGNAL || getppid() != parent) {
			end_descendants(child, signal == STOP_SIGNAL ? KILL_AFTER : 0);
			return EXIT_CLUSTER;
		}
		if (signal > 0 && info.si_code == SI_USER && info.si_pid == parent)
			kill(child, signal);
		while ((pid = waitpid(-1, &status, WNOHANG)) > 0)
			if (pid == child)
				return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
	}
}

pid_t supervisor_start(char **command, const sigset_t *mask)
{
	const pid_t parent = getpid();
	sigset_t all, old;
	pid_t pid;

	sigfillset(&all);
	sigprocmask(SIG_SETMASK, &all, &old);
	pid = fork();
	if (!pid)
		_exit(supervise(command, mask, &all, parent));
	sigprocmask(SIG_SETMASK, &old, NULL);
	return pid;
}

void supervisor_stop(pid_t supervisor)
{
	if (!kill(supervisor, STOP_SIGNAL))
		waitpid(supervisor, NULL, 0);
}
