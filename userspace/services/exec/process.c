// SPDX-License-Identifier: GPL-2.0
/*
 * Starts and stops a service's process, and exchanges data with it through pipes. The process gets
 * the same environment on every replica, has resource limits, and dies with the daemon. It is not
 * trusted, so every length that it sends is checked, and every wait for it has a timeout.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>
#include "lib/util/clock.h"
#include "lib/log/log.h"
#include "command.h"
#include "python.h"
#include "process.h"
#include "sandbox.h"
#include "perturb_env.h"

/*
 * A frame length this large is invalid. It appears when the service prints text to stdout, and we
 * read four characters of the text as a frame's length.
 */
#define NO_FRAME	(256u << 20)
#define EXIT_POLLS	100		/* how many times to wait 10 ms for the service to exit */

static int failed(struct pbft_run *r, int err, const char *what)
{
	snprintf(r->why, sizeof(r->why), "%s%s%s", what, err ? ": " : "",
		 err ? strerror(err) : "");
	return -(err ?: EPROTO);
}

/* ---- starting and stopping -------------------------------------------------------- */

static void limit(int what, rlim_t most)
{
	const struct rlimit l = { most, most };

	setrlimit(what, &l);
}

static char *const *with_python_path(char *const *env, const char *dir)
{
	static char variable[PATH_MAX + sizeof("PYTHONPATH=")], *all[16] = { variable };

	snprintf(variable, sizeof(variable), "PYTHONPATH=%s", dir);
	for (size_t i = 0; env[i] && i + 2 < ARRAY_SIZE(all); i++)
		all[i + 1] = env[i];
	return all;
}

/* The pipes to and from a service. START carries the errno of a failed exec. */
enum { INPUT, OUTPUT, ERRORS, START, PIPES };

/* Runs in the child: set up the service's environment and exec it. Return only on failure. */
static void exec_service(const struct pbft_run_opts *o, char **argv, int fds[PIPES][2],
			 pid_t parent)
{
	static char *const usual[] = {
		"PATH=/usr/local/bin:/usr/bin:/bin", "LANG=C.UTF-8", "TZ=UTC",
		"PYTHONHASHSEED=0", "PYTHONDONTWRITEBYTECODE=1", "PBFT_PAGES=1", NULL,
	};
	char *const *env = usual;
	const char *python;
	sigset_t none;
	int sig;

	prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (getppid() != parent)
		_exit(1);
	setpgid(0, 0);		/* so that Ctrl-C reaches only the daemon */
	for (sig = 1; sig <= SIGRTMAX; sig++)
		signal(sig, SIG_DFL);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	dup2(fds[INPUT][0], STDIN_FILENO);
	dup2(fds[OUTPUT][1], STDOUT_FILENO);
	limit(RLIMIT_CORE, 0);
	argv[0] = pbft_command_find(argv[0]);
	if (o->perturb)
		env = pbft_perturb_env(argv);
	python = pbft_python_path(argv);
	if (python)
		env = with_python_path(env, python);
	pbft_sandbox(argv, o->readable, python);
	/* Redirect stderr only now, because pbft_sandbox() logs to pbftd's stderr. */
	dup2(fds[ERRORS][1], STDERR_FILENO);
	/*
	 * Limit memory last, because this forked copy of the daemon may already exceed the limit.
	 */
	limit(RLIMIT_DATA, o->memory);
	execvpe(argv[0], argv, env);
}

static void child(const struct pbft_run_opts *o, char **argv, int fds[PIPES][2], pid_t parent)
{
	int err;

	close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_CLOEXEC);
	exec_service(o, argv, fds, parent);
	err = errno;
	_exit(write(fds[START][1], &err, sizeof(err)) != sizeof(err));
}

/* Wait until the child has called exec. Return 0, or the errno of its failure. */
static int wait_for_exec(int fd)
{
	int err = 0;

	while (read(fd, &err, sizeof(err)) < 0 && errno == EINTR)
		;
	return err;
}

static void close_all(int (*fds)[2], u32 count)
{
	u32 i;

	for (i = 0; i < count; i++) {
		close(fds[i][0]);
		close(fds[i][1]);
	}
}

static int run(struct pbft_run *r, char **argv, int fds[PIPES][2])
{
	const pid_t parent = getpid();
	char what[64];
	int err;

	fflush(NULL);
	r->pid = fork();
	if (r->pid < 0) {
		err = errno;
		r->pid = 0;
		close_all(fds, PIPES);
		return failed(r, err, "cannot be started");
	}
	if (!r->pid)
		child(r->opts, argv, fds, parent);
	close(fds[INPUT][0]);
	close(fds[OUTPUT][1]);
	close(fds[ERRORS][1]);
	close(fds[START][1]);
	r->out = fds[INPUT][1];
	r->in = fds[OUTPUT][0];
	fcntl(r->out, F_SETFL, O_NONBLOCK);
	fcntl(r->in, F_SETFL, O_NONBLOCK);
	err = -pbft_service_log_start(&r->log, fds[ERRORS][0]) ?: wait_for_exec(fds[START][0]);
	close(fds[START][0]);
	if (!err)
		return 0;
	pbft_run_stop(r);
	snprintf(what, sizeof(what), "cannot be started%s", pbft_command_lacks(r->opts->service));
	return failed(r, err, what);
}

int pbft_run_start(struct pbft_run *r, const struct pbft_run_opts *opts)
{
	struct pbft_command command;
	int fds[PIPES][2], err = -pbft_command_parse(&command, opts->service);
	u32 n;

	r->opts = opts;
	r->crashed = false;
	if (err)
		return failed(r, err, "cannot be started");
	for (n = 0; n < PIPES; n++) {
		if (pipe2(fds[n], O_CLOEXEC)) {
			err = errno;
			close_all(fds, n);
			return failed(r, err, "cannot be started");
		}
	}
	/* Reset SIGCHLD, because waitpid() cannot get a child's status if SIGCHLD is ignored. */
	signal(SIGCHLD, SIG_DFL);
	r->at = 0;
	r->len = 0;
	return run(r, command.argv, fds);
}

/* Kill the service and return its wait status. */
static int stop(struct pbft_run *r)
{
	int status = 0;

	/* Kill the process group too. Its id cannot have been reused before the waitpid() below. */
	kill(-r->pid, SIGKILL);
	kill(r->pid, SIGKILL);
	while (waitpid(r->pid, &status, 0) < 0 && errno == EINTR)
		;
	r->pid = 0;
	close(r->in);
	close(r->out);
	pbft_service_log_stop(&r->log);
	return status;
}

void pbft_run_stop(struct pbft_run *r)
{
	if (r->pid)
		stop(r);
}

/*
 * Log if writable executable memory is denied, because a service inherits that restriction and a
 * runtime with a JIT compiler cannot start under it.
 */
static void log_if_jit_denied(void)
{
	void *page = mmap(NULL, 1, PROT_WRITE | PROT_EXEC, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

	if (page != MAP_FAILED)
		munmap(page, 1);
	else if (errno == EPERM || errno == EACCES)
		pbft_log(LOG_NOTICE,
			 "the service has stopped, possibly because it is not allowed to map memory that is both writable and executable: if the service uses a JIT compiler (Java, Node.js, .NET), set MemoryDenyWriteExecute=no in the systemd unit");
}

/*
 * Handle a pipe that the service has closed: wait briefly for the service to exit, then kill it,
 * and describe in r->why how it terminated.
 */
static int ended(struct pbft_run *r)
{
	siginfo_t info = { 0 };
	int status, i;

	for (i = 0; !info.si_pid && i < EXIT_POLLS; i++) {
		if (i)
			poll(NULL, 0, 10);
		waitid(P_PID, r->pid, &info, WEXITED | WNOHANG | WNOWAIT);
	}
	status = stop(r);
	log_if_jit_denied();
	r->broke_off = true;
	if (!info.si_pid)
		return failed(r, 0, "has closed its standard input or output");
	r->crashed = !WIFSIGNALED(status) || WTERMSIG(status) != SIGKILL;
	if (WIFSIGNALED(status))
		snprintf(r->why, sizeof(r->why), "was ended by a signal: %s",
			 strsignal(WTERMSIG(status)));
	else
		snprintf(r->why, sizeof(r->why), "has ended with status %d",
			 WEXITSTATUS(status));
	return -EPIPE;
}

/* ---- I/O --------------------------------------------------------------------------- */

void pbft_run_wait(struct pbft_run *r)
{
	r->deadline = now_ns() + r->opts->timeout;
}

/* Wait until @fd is ready for @events, or kill the service at the deadline. */
static int wait_for(struct pbft_run *r, int fd, short events)
{
	struct pollfd p = { .fd = fd, .events = events };
	const u64 now = now_ns();
	int n;

	if (now < r->deadline) {
		n = poll(&p, 1, (r->deadline - now) / NSEC_PER_MSEC + 1);
		if (n > 0 || (n < 0 && errno == EINTR))
			return 0;
	}
	pbft_run_stop(r);
	snprintf(r->why, sizeof(r->why), "has not answered for %.3g s",
		 (double)r->opts->timeout / NSEC_PER_SEC);
	return -ETIMEDOUT;
}

int pbft_run_write(struct pbft_run *r, const void *data, size_t len)
{
	const u8 *p = data;
	ssize_t n;
	int err;

	if (!r->pid)
		return -EPIPE;
	while (len) {
		n = write(r->out, p, len);
		if (n > 0) {
			p += n;
			len -= n;
			continue;
		}
		if (n < 0 && errno != EAGAIN && errno != EINTR)
			return ended(r);
		err = wait_for(r, r->out, POLLOUT);
		if (err)
			return err;
	}
	return 0;
}

/* Read until the buffer is not empty. */
static int fill(struct pbft_run *r)
{
	ssize_t n;
	int err;

	while (r->at == r->len) {
		n = read(r->in, r->buf, sizeof(r->buf));
		if (n > 0) {
			r->at = 0;
			r->len = n;
			break;
		}
		if (!n || (errno != EAGAIN && errno != EINTR))
			return ended(r);
		err = wait_for(r, r->in, POLLIN);
		if (err)
			return err;
	}
	return 0;
}

/* Consume @len bytes, and copy the first @keep of them to @out. */
static int take(struct pbft_run *r, u8 *out, size_t keep, size_t len)
{
	size_t n, k;
	int err;

	while (len) {
		err = fill(r);
		if (err)
			return err;
		n = min(len, r->len - r->at);
		k = min(n, keep);
		memcpy(out, r->buf + r->at, k);
		out += k;
		keep -= k;
		r->at += n;
		len -= n;
	}
	return 0;
}

int pbft_run_frame(struct pbft_run *r, struct pbft_frame *f)
{
	__le32 le;
	u32 len;
	int err;

	if (!r->pid)
		return -EPIPE;
	err = take(r, (u8 *)&le, sizeof(le), sizeof(le));
	if (err)
		return err;
	len = le32_to_cpu(le);
	if (!len || len >= NO_FRAME) {
		pbft_run_stop(r);
		r->broke_off = true;
		return failed(r, 0, "has written data that is not a frame: standard output is for frames only");
	}
	err = take(r, r->frame, min((size_t)len, sizeof(r->frame)), len);
	if (err)
		return err;
	f->kind = r->frame[0];
	f->data = r->frame + 1;
	f->len = len - 1;
	return 0;
}
