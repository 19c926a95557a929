// SPDX-License-Identifier: GPL-2.0
/*
 * "pbft-kv lock" and "pbft-kv elect" hold a lock while a program runs, or until a signal arrives.
 * "pbft-kv leader" shows who holds a lock.
 */
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "lib/util/clock.h"
#include "mvcc.h"
#include "supervisor.h"

#define DEFAULT_TTL	10

struct holder {
	struct tool *t;
	struct pbft_mvcc_lock *lock;
	struct supervisor *supervisor;
	int signals;
	sigset_t old_mask;
	s64 token;
	int lost;		/* the error that caused the loss of the lock */
	int signal;		/* the signal that asks us to stop, or 0 */
	pid_t child;		/* the process that supervises the command; 0: none is running */
	int status;
};

static void lock_changed(void *arg, int err, s64 token)
{
	struct holder *h = arg;

	h->token = err ? h->token : token;
	h->lost = err;
}

/* After other errors the lease still protects the command, which so has time to clean up. */
static bool is_free(int lost)
{
	return lost > 0 && lost != PBFT_MVCC_DENIED;
}

/* The clocks are read first, so that a suspension in between can only make the result too early. */
static void note_validity(struct holder *h)
{
	const u64 boot = clock_ns(CLOCK_BOOTTIME), slept = boot - now_ns();
	const u64 until = pbft_mvcc_lock_valid_until(h->lock);

	h->supervisor->valid_until = until ? until + slept : 0;
}

static void handle_signal(struct holder *h)
{
	struct signalfd_siginfo info;

	if (read(h->signals, &info, sizeof(info)) != sizeof(info))
		return;
	if (info.ssi_signo != SIGCHLD) {
		h->signal = info.ssi_signo;
		if (h->signal != SIGHUP)
			h->supervisor->interrupted = true;
		/*
		 * Forward the signal, unless it came from the terminal, which sent it to the
		 * command too.
		 */
		if (h->child && info.ssi_code != SI_KERNEL)
			kill(h->child, info.ssi_signo);
	} else if (h->child) {
		h->status = supervisor_status(h->child);
		h->child = h->status < 0 ? h->child : 0;
	}
}

/* Wait for a reply, a timer or a signal, until @until at the latest, and handle what has come. */
static void poll_once(struct holder *h, u64 until)
{
	struct pollfd p[] = { { pbft_client_fd(h->t->client), POLLIN, 0 }, { h->signals, POLLIN, 0 } };
	const u64 now = now_ns(), due = min(until, pbft_mvcc_deadline(h->t->mvcc));
	const u64 ns = max(due, now) - now;

	ppoll(p, ARRAY_SIZE(p), &(struct timespec){ ns / NSEC_PER_SEC, ns % NSEC_PER_SEC }, NULL);
	handle_signal(h);
	h->lost = min(pbft_mvcc_poll(h->t->mvcc, 0), 0) ?: h->lost;
	if (h->lock && !h->lost)
		note_validity(h);
}

/* After an outage, the lock may be granted with too little time left. The next renewal mends that. */
static bool may_begin(const struct holder *h, char **command)
{
	return h->token && (!*command || !supervisor_is_late(h->supervisor));
}

/*
 * Wait for the lock. --timeout limits the wait for the cluster's answer, and --wait the wait for
 * other holders.
 */
static int acquire(struct holder *h, char **command)
{
	const u64 wait = h->t->wait, answered_by = h->t->timeout ? now_ns() + h->t->timeout : U64_MAX;
	const u64 queued_until = answered_by + min(wait, U64_MAX - answered_by);

	pbft_mvcc_lock_set_wait(h->lock, wait);
	while (!may_begin(h, command) && !h->lost && !h->signal) {
		const u64 until = pbft_mvcc_lock_lease(h->lock) ? queued_until : answered_by;

		if (now_ns() >= until)
			return mvcc_exit_status(h->t, -ETIMEDOUT);
		poll_once(h, until);
	}
	return h->signal ? 128 + h->signal : mvcc_exit_status(h->t, h->lost);
}

/*
 * Start the command under a supervisor that kills it if we die, because nobody would then renew the
 * lock's lease.
 */
static pid_t start_command(const struct holder *h, char **command)
{
	char token[24], lease[24];

	snprintf(token, sizeof(token), "%lld", (long long)h->token);
	snprintf(lease, sizeof(lease), "%016llx", (unsigned long long)pbft_mvcc_lock_lease(h->lock));
	if (setenv("PBFT_LOCK_TOKEN", token, 1) || setenv("PBFT_LOCK_LEASE", lease, 1))
		return -1;
	return supervisor_start(h->supervisor, command, &h->old_mask);
}

static int hold_lock(struct holder *h, char **command)
{
	if (!*command && wants_json) {
		struct json_object *o = json_object_new_object();

		put_s64(o, "token", h->token);
		print_json_line(o);
	} else if (!*command) {
		printf("%lld\n", (long long)h->token);
	}
	fflush(stdout);
	h->child = *command ? start_command(h, command) : 0;
	if (h->child < 0) {
		report_error("cannot start a process: %s", strerror(errno));
		return EXIT_USAGE;
	}
	while (!h->lost && (*command ? h->child : !h->signal))
		poll_once(h, U64_MAX);
	if (h->supervisor->expired)
		h->lost = h->lost ?: -ETIMEDOUT;
	else if (!h->lost || (*command && !h->child))
		return h->status;
	if (is_free(h->lost))
		h->supervisor->valid_until = 0;
	if (h->child)
		supervisor_stop(h->child);
	h->child = 0;
	report_error("the lock is lost, because %s%s",
		     h->lost == -ETIMEDOUT ? "its lease could not be renewed in time" :
		     is_free(h->lost) ? "its lease has ended or its key was deleted" :
		     pbft_mvcc_explain(h->t->mvcc, h->lost),
		     *command ? "; the command is stopped" : "");
	return EXIT_CLUSTER;
}

static void released(void *arg, int err, struct pbft_mvcc_response *res)
{
	*(bool *)arg = true;
	pbft_mvcc_response_free(res);
}

/*
 * Release the lock. Wait for the cluster for at most @ttl or DEFAULT_TTL seconds, whichever is
 * less. Giving up is safe, because the lock also ends when its lease expires.
 */
static void release(struct holder *h, s64 ttl)
{
	struct pbft_mvcc_lock *lock = h->lock;
	static bool done;

	h->signal = 0;
	h->lock = NULL;
	if (pbft_mvcc_lock_close(lock, min_t(s64, ttl, DEFAULT_TTL) * NSEC_PER_SEC, released, &done))
		return;
	while (!done && !h->signal)
		poll_once(h, U64_MAX);
}

static int run_locked(struct tool *t, const char *name, const char *value, char **command)
{
	const s64 ttl = t->ttl ?: DEFAULT_TTL;
	struct holder h = {
		.t = t, .supervisor = supervisor_new(min_t(s64, ttl, PBFT_MVCC_TTL_MAX) * (u64)NSEC_PER_SEC),
	};
	sigset_t set;
	int ret;

	sigemptyset(&set);
	for (const int *s = (const int[]){ SIGCHLD, SIGINT, SIGTERM, SIGHUP, 0 }; *s; s++)
		sigaddset(&set, *s);
	signal(SIGCHLD, SIG_DFL);
	sigprocmask(SIG_BLOCK, &set, &h.old_mask);
	h.signals = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
	ret = mvcc_exit_status(t, h.signals < 0 || !h.supervisor ? -errno :
			       pbft_mvcc_lock_open(&h.lock, t->mvcc, pbft_slice_of(name),
						   pbft_slice_of(value), ttl, lock_changed, &h));
	if (ret)
		return ret;
	ret = acquire(&h, command) ?: hold_lock(&h, command);
	release(&h, ttl);
	return ret;
}

int cmd_lock(struct tool *t, int argc, char **argv)
{
	return run_locked(t, argv[0], "", argv + 1);
}

int cmd_elect(struct tool *t, int argc, char **argv)
{
	return run_locked(t, argv[0], argv[1], argv + 2);
}

/* ---- leader ---------------------------------------------------------------------------- */

struct finding {
	struct tool *t;
	int status;		/* the exit status; -1: not known yet */
};

static void holder_found(void *arg, int err, struct pbft_mvcc_response *res)
{
	struct finding *f = arg;

	f->status = mvcc_exit_status(f->t, err) ?: res->n_kvs ? EXIT_DONE : EXIT_NO;
	if (!err && !res->n_kvs)
		report_error("there is no leader");
	else if (!err && wants_json)
		print_kv(res->kvs);
	else if (!err)
		print_value(f->t, "value", res->kvs->value.data, res->kvs->value.len);
	pbft_mvcc_response_free(res);
}

int cmd_leader(struct tool *t, int argc, char **argv)
{
	static struct finding f;
	int err;

	f = (struct finding){ t, -1 };
	err = pbft_mvcc_lock_holder(t->mvcc, pbft_slice_of(argv[0]), t->timeout, holder_found, &f);
	while (!err && f.status < 0)
		err = min(pbft_mvcc_poll(t->mvcc, U64_MAX), 0);
	return mvcc_exit_status(t, err) ?: f.status;
}
