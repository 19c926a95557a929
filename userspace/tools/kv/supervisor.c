// SPDX-License-Identifier: GPL-2.0
/* Supervises the command that pbft-kv lock or elect runs. See supervisor.h. */
#include <dirent.h>
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/util/clock.h"
#include "supervisor.h"
#include "tool.h"

#define STOP_SIGNAL	SIGRTMIN
#define ORPHAN_SIGNAL	(SIGRTMIN + 1)
#define KILL_AFTER	(2 * NSEC_PER_SEC)
/* SIGKILL precedes the lease's end by this time, which the processes have to die. */
#define KILL_MARGIN	(NSEC_PER_SEC / 2)
#define RETRY_US	10000

/* The lease expires also while this machine is suspended. */
static u64 boot_ns(void)
{
	return clock_ns(CLOCK_BOOTTIME);
}

/*
 * A lease is renewed when two thirds of it remain. A short one must leave time for the renewal's
 * answer, so KILL_MARGIN shrinks to a tenth of the TTL, and KILL_AFTER to a fifth.
 */
static u64 kill_deadline(const struct supervisor *s)
{
	const u64 until = s->valid_until, margin = min_t(u64, KILL_MARGIN, s->ttl / 10);

	return until - min(until, margin);
}

/* Return the time at which the command gets SIGTERM, unless the lease is renewed. */
static u64 term_deadline(const struct supervisor *s)
{
	const u64 kill_at = kill_deadline(s), grace = min_t(u64, KILL_AFTER, s->ttl / 5);

	return kill_at - min(kill_at, grace);
}

bool supervisor_is_late(const struct supervisor *s)
{
	return boot_ns() >= term_deadline(s);
}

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
		any = command && !waitpid(command, NULL, WNOHANG) && !kill(command, signal);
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

/* SIGKILL is repeated, because a process may fork while /proc is being read. */
static void kill_descendants(pid_t command)
{
	while (has_children() && signal_descendants(command, SIGKILL))
		usleep(RETRY_US);
}

static void end_descendants(const struct supervisor *s, pid_t command)
{
	const u64 kill_at = boot_ns() + KILL_AFTER;

	if (boot_ns() < kill_deadline(s))
		signal_descendants(command, SIGTERM);
	while (has_children() && boot_ns() < min(kill_at, kill_deadline(s)))
		usleep(RETRY_US);
	kill_descendants(command);
}

static int exit_status(int status)
{
	return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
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

/* Return the next signal, which is 0 at the time @until. A timeout would not count a suspension. */
static struct signalfd_siginfo next_signal(int signals, int timer, u64 until)
{
	const struct itimerspec at = { .it_value = { until / NSEC_PER_SEC, until % NSEC_PER_SEC } };
	struct pollfd p[] = { { signals, POLLIN, 0 }, { timer, POLLIN, 0 } };
	struct signalfd_siginfo info;

	if (until && !timerfd_settime(timer, TFD_TIMER_ABSTIME, &at, NULL))
		poll(p, ARRAY_SIZE(p), -1);
	return read(signals, &info, sizeof(info)) > 0 ? info : (struct signalfd_siginfo){ 0 };
}

/*
 * Wait for the command @child, and return its exit status. A command that ends by itself may leave
 * processes behind on purpose. Those of an interrupted one would still be doing its work.
 */
static int watch_command(struct supervisor *s, pid_t child, int signals, int timer, pid_t parent)
{
	for (;;) {
		const struct signalfd_siginfo info = next_signal(signals, timer, term_deadline(s));
		const int signal = info.ssi_signo;
		int status;
		pid_t pid;

		if (getppid() != parent) {
			kill_descendants(child);
			return EXIT_CLUSTER;
		}
		if (signal && signal != STOP_SIGNAL && info.ssi_code == SI_USER &&
		    (pid_t)info.ssi_pid == parent)
			kill(child, signal);
		while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
			if (pid != child)
				continue;
			if (WIFSIGNALED(status) || s->interrupted || signal == STOP_SIGNAL)
				end_descendants(s, 0);
			return exit_status(status);
		}
		s->expired = supervisor_is_late(s);
		if (s->expired || signal == STOP_SIGNAL) {
			end_descendants(s, child);
			return EXIT_CLUSTER;
		}
	}
}

/*
 * The supervisor process: run @command, and return its exit status. It is a subreaper, so that
 * orphans of the command remain its descendants and can be found.
 */
static int supervise(struct supervisor *s, char **command, const sigset_t *mask, const sigset_t *all,
		     pid_t parent)
{
	const int signals = signalfd(-1, all, SFD_CLOEXEC | SFD_NONBLOCK);
	const int timer = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC);
	const pid_t self = getpid();
	pid_t child;

	if (prctl(PR_SET_CHILD_SUBREAPER, 1) || prctl(PR_SET_PDEATHSIG, ORPHAN_SIGNAL) ||
	    getppid() != parent)
		return EXIT_CLUSTER;
	s->expired = supervisor_is_late(s);
	if (s->expired)
		return EXIT_CLUSTER;
	child = signals < 0 || timer < 0 ? -1 : fork();
	if (child < 0) {
		report_error("cannot start a process: %s", strerror(errno));
		return EXIT_USAGE;
	}
	if (!child)
		exec_command(command, mask, self);
	/* Survive a SIGSTOP or SIGKILL that is sent to pbft-kv's process group, or to its name. */
	setsid();
	prctl(PR_SET_NAME, "pbft-supervisor");
	return watch_command(s, child, signals, timer, parent);
}

struct supervisor *supervisor_new(u64 ttl)
{
	struct supervisor *s = mmap(NULL, sizeof(*s), PROT_READ | PROT_WRITE,
				    MAP_SHARED | MAP_ANONYMOUS, -1, 0);

	if (s == MAP_FAILED)
		return NULL;
	s->ttl = ttl;
	return s;
}

pid_t supervisor_start(struct supervisor *s, char **command, const sigset_t *mask)
{
	const pid_t parent = getpid();
	sigset_t all, old;
	pid_t pid;

	/* If the supervisor is killed, the command's descendants become ours. */
	if (prctl(PR_SET_CHILD_SUBREAPER, 1))
		return -1;
	sigfillset(&all);
	sigprocmask(SIG_SETMASK, &all, &old);
	pid = fork();
	if (!pid)
		_exit(supervise(s, command, mask, &all, parent));
	sigprocmask(SIG_SETMASK, &old, NULL);
	return pid;
}

void supervisor_stop(pid_t supervisor)
{
	kill(supervisor, STOP_SIGNAL);
	kill(supervisor, SIGCONT);
	waitid(P_PID, supervisor, &(siginfo_t){ 0 }, WEXITED | WNOWAIT);
	supervisor_status(supervisor);
}

int supervisor_status(pid_t supervisor)
{
	int status;

	if (waitpid(supervisor, &status, WNOHANG) <= 0)
		return -1;
	if (WIFSIGNALED(status))
		kill_descendants(0);
	return exit_status(status);
}
