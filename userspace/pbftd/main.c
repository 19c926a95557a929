// SPDX-License-Identifier: GPL-2.0
/*
 * pbftd: the daemon that owns the application's state.
 *
 * This file makes a store, a service and a backend of the options, and goes round
 * between them until it is told to stop.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/signalfd.h>
#include <sys/statvfs.h>
#include <unistd.h>
#include "app.h"
#include "control.h"
#include "dump.h"
#include "libpbft/clock.h"
#include "libpbft/control.h"
#include "libpbft/lock.h"
#include "tool/output.h"
#include "tool/secret.h"
#include "log.h"
#include "metrics.h"
#include "notify.h"
#include "options.h"
#include "service_exec.h"
#include "status.h"

#define STATUS_INTERVAL	(250 * NSEC_PER_MSEC)
#define BIND_INTERVAL	(200 * NSEC_PER_MSEC)	/* between two attempts */
#define SIGNAL_INTERVAL	(10 * NSEC_PER_MSEC)
#define BUSY		16	/* datagrams in one turn: look again at once */
#define STATUS_MIN	(50 * NSEC_PER_MSEC)	/* between two that events cause */

struct daemon {
	struct options o;
	struct pbft_store *store;
	struct pbft_backend *backend;
	struct pbft_app *app;
	struct pbft_control *control;	/* these two may be NULL */
	struct pbft_metrics *metrics;
	int sigfd;		/* of signals that end us */
	int hupfd;
	u64 usage_at;		/* when the backend is told next */
	int pidfd;		/* the locked file with our pid; -1: there is none */
	u64 status_at;		/* of the last status file */
	int status_rc;		/* ... and what became of it */
	bool ready;		/* the log says so */
	struct pbft_watchdog watchdog;
	char err[PBFT_ERR_MAX + 256];
};

/* ---- the surroundings ------------------------------------------------------------- */

/* Locked as long as we run: a second daemon neither overwrites nor removes it. */
static int write_pidfile(struct daemon *d)
{
	char text[16];
	int len = snprintf(text, sizeof(text), "%d\n", (int)getpid()), fd, rc;

	if (!d->o.pidfile)
		return 0;
again:
	fd = open(d->o.pidfile, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
	rc = fd < 0 ? 0 : pbft_lock(fd, d->o.pidfile);
	if (rc)
		close(fd);
	if (rc == -ESTALE)
		goto again;	/* a daemon that ended has removed it */
	if (rc) {
		snprintf(d->err, sizeof(d->err), "%s: %s", d->o.pidfile,
			 rc == -EWOULDBLOCK ? "a daemon that runs has this pidfile" :
					      strerror(-rc));
		return -EBUSY;
	}
	d->pidfd = fd;
	if (fd >= 0 && !ftruncate(fd, 0) && write(fd, text, len) == len)
		return 0;
	snprintf(d->err, sizeof(d->err), "%s: %s", d->o.pidfile, strerror(errno));
	return -EIO;
}

static void remove_pidfile(struct daemon *d)
{
	if (d->pidfd < 0)
		return;
	unlink(d->o.pidfile);
	close(d->pidfd);
}

static int signal_fd(const int *signals, u32 count)
{
	sigset_t set;

	sigemptyset(&set);
	while (count--)
		sigaddset(&set, signals[count]);
	sigprocmask(SIG_BLOCK, &set, NULL);
	return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

/* No signal that may be caught ends us without a word, and in mid-work. */
static int open_signals(struct daemon *d)
{
	static const int ends[] = { SIGTERM, SIGINT, SIGQUIT, SIGXCPU, SIGPWR }, hangup = SIGHUP;
	static const int nothing[] = {
		SIGPIPE, SIGUSR1, SIGUSR2, SIGALRM, SIGVTALRM, SIGPROF, SIGIO, SIGSTKFLT,
		SIGXFSZ,	/* the write fails, and says why */
	};
	u32 i;
	int sig;

	for (i = 0; i < ARRAY_SIZE(nothing); i++)
		signal(nothing[i], SIG_IGN);
	for (sig = SIGRTMIN; sig <= SIGRTMAX; sig++)
		signal(sig, SIG_IGN);
	d->sigfd = signal_fd(ends, ARRAY_SIZE(ends));
	d->hupfd = signal_fd(&hangup, 1);
	if (d->sigfd >= 0 && d->hupfd >= 0)
		return 0;
	snprintf(d->err, sizeof(d->err), "cannot receive signals: %s", strerror(errno));
	return -errno;
}

static void reload(struct daemon *d)
{
	struct signalfd_siginfo info;
	char err[PBFT_ERR_MAX];

	if (read(d->hupfd, &info, sizeof(info)) != sizeof(info))
		return;
	if (!d->backend->ops->reload)
		pbft_log(LOG_NOTICE, "SIGHUP has no effect, for the kernel has the configuration: see pbftctl reload");
	else if (d->backend->ops->reload(d->backend, err, sizeof(err)))
		pbft_log(LOG_WARNING, "the configuration stays as it was: %s", err);
}

/* Not every file system has sockets: the replica does without one that nobody has asked for. */
static int open_control(struct daemon *d)
{
	char path[PATH_MAX];

	if (d->o.control)
		return pbft_control_open(&d->control, d->o.control, d->backend, d->err, sizeof(d->err));
	if (!d->o.userspace || !d->o.db)
		return 0;
	snprintf(path, sizeof(path), "%s/" PBFT_CONTROL_FILE, d->o.db);
	if (pbft_control_open(&d->control, path, d->backend, d->err, sizeof(d->err)))
		pbft_log(LOG_WARNING, "%s; --control names another place", d->err);
	return 0;
}

static void say_stopped(const struct daemon *d)
{
	struct signalfd_siginfo info;

	if (read(d->sigfd, &info, sizeof(info)) != sizeof(info) ||
	    info.ssi_signo == SIGTERM || info.ssi_signo == SIGINT)
		pbft_log(LOG_INFO, "stopped");
	else
		pbft_log(LOG_NOTICE, "stopped by a signal: %s", strsignal(info.ssi_signo));
}

/* ---- the life of the daemon ----------------------------------------------------- */

static int skip_operations(struct daemon *d)
{
	int rc = 0;
	u32 i;

	for (i = 0; !rc && i < d->o.n_skip; i++)
		rc = pbft_store_skip(d->store, d->o.skip[i].seq, d->o.skip[i].number);
	if (rc)
		snprintf(d->err, sizeof(d->err), "%s", d->store->err);
	return rc;
}

static int start(struct daemon *d)
{
	struct options *o = &d->o;
	int rc = open_signals(d);

	if (rc)
		return rc;
	pbft_watchdog_begin(&d->watchdog);
	rc = o->userspace ?
		pbft_backend_user(&d->backend, &o->user, d->err, sizeof(d->err)) :
		pbft_backend_kernel(&d->backend, o->instance, d->err,
				    sizeof(d->err));
	if (rc)
		return rc;
	d->backend->tentative = o->tentative;
	d->backend->link = o->link;
	if (o->exec.service) {
		rc = pbft_service_exec(&o->store.service, &o->exec, d->err, sizeof(d->err));
		if (rc)
			return rc;
	}
	if (o->db) {
		o->store.cluster = d->backend->cluster;
		o->store.epoch = d->backend->epoch;
		o->store.self = d->backend->self;
		o->store.stop_fd = d->sigfd;
		rc = pbft_store_open(&d->store, &o->store, d->err, sizeof(d->err));
		if (rc)
			return rc;
		if (d->store->lost[0])
			pbft_log(LOG_WARNING, "%s", d->store->lost);
		rc = skip_operations(d);
		if (rc)
			return rc;
	}
	d->app = pbft_app_create(d->store, o->null_reply);
	if (!d->app) {
		snprintf(d->err, sizeof(d->err), "out of memory");
		return -ENOMEM;
	}
	if (o->metrics.ss_family)
		rc = pbft_metrics_open(&d->metrics, &o->metrics, d->backend, d->err, sizeof(d->err));
	return rc ?: write_pidfile(d) ?: open_control(d);
}

static void stop_failed(struct daemon *d, const char *why)
{
	pbft_log(LOG_ERR, "%s", why);
	snprintf(d->err, sizeof(d->err), "%s", why);
}

static void stop(struct daemon *d)
{
	pbft_notify("STOPPING=1");
	d->err[0] = 0;
	pbft_metrics_close(d->metrics);
	pbft_control_unlink(d->control);
	if (d->app)
		pbft_app_settle(d->app);
	/* What was executed since the checkpoint need not be executed again. */
	if (d->app && d->store && !pbft_app_error(d->app) && pbft_store_commit(d->store))
		stop_failed(d, d->store->err);
	if (d->backend && d->backend->ops->down && d->backend->ops->down(d->backend))
		stop_failed(d, d->backend->err);
	if (d->backend)
		d->backend->ops->close(d->backend);
	pbft_app_destroy(d->app);
	pbft_store_close(d->store);
	if (d->o.exec.service)
		pbft_service_exec_stop(d->o.store.service);
	if (d->sigfd >= 0)
		close(d->sigfd);
	if (d->hupfd >= 0)
		close(d->hupfd);
	remove_pidfile(d);
	pbft_control_close(d->control, d->err);
}

static void keep_status(struct daemon *d, u64 now)
{
	u64 since = now - d->status_at;
	int rc;

	if (!d->o.status ||
	    since < (d->backend->changed ? STATUS_MIN : STATUS_INTERVAL))
		return;
	d->status_at = now;
	d->backend->changed = false;
	rc = pbft_status_write(d->o.status, d->backend, d->app);
	/* a disk that is full is not to be filled with this */
	if (rc && rc != d->status_rc)
		pbft_log(LOG_WARNING, "%s: cannot write the status: %s",
			 d->o.status, strerror(-rc));
	d->status_rc = rc;
}

/* It also shows that this daemon is not stuck. */
static void tell_usage(struct daemon *d, u64 now)
{
	struct pbft_nl_usage usage = { 0 };
	struct statvfs fs;

	if (!d->backend->ops->usage || now < d->usage_at)
		return;
	d->usage_at = now + PBFT_USAGE_INTERVAL;
	if (d->store && !statvfs(d->o.db, &fs)) {
		usage.state_bytes = d->store->used;
		usage.state_limit = d->store->limit;
		/* a file system without a size has no limit of its own */
		usage.disk_free = fs.f_blocks ? (u64)fs.f_bavail * fs.f_frsize : usage.state_limit;
	}
	d->backend->ops->usage(d->backend, d->store ? d->store->head.seq : 0, &usage);
}

static u64 next_deadline(struct daemon *d, u64 now)
{
	u64 t = min(d->backend->ops->deadline(d->backend),
		    pbft_app_deadline(d->app));

	if (d->o.status)
		t = min(t, d->status_at + (d->backend->changed ? STATUS_MIN :
								 STATUS_INTERVAL));
	if (d->backend->ops->usage)
		t = min(t, d->usage_at);
	if (d->watchdog.interval)
		t = min(t, d->watchdog.at);
	return max(t, now);
}

/* Wait for @fd, and serve administrators. Return true when told to stop. */
static bool wait_for(struct daemon *d, int fd, u64 ns)
{
	enum { WORK, END, HANGUP, CONTROL, METRICS };
	struct pollfd p[] = {
		[WORK] = { .fd = fd, .events = POLLIN },
		[END] = { .fd = d->sigfd, .events = POLLIN },
		[HANGUP] = { .fd = d->hupfd, .events = POLLIN },
		[CONTROL] = { .fd = pbft_control_fd(d->control), .events = POLLIN },
		[METRICS] = { .fd = pbft_metrics_fd(d->metrics), .events = POLLIN },
	};
	struct timespec ts = { ns / NSEC_PER_SEC, ns % NSEC_PER_SEC };

	ppoll(p, ARRAY_SIZE(p), ns == U64_MAX ? NULL : &ts, NULL);
	if (p[HANGUP].revents)
		reload(d);
	if (p[METRICS].revents)
		pbft_metrics_poll(d->metrics);
	return p[END].revents || (p[CONTROL].revents && pbft_control_poll(d->control));
}

static bool votes(const struct daemon *d)
{
	return !d->backend->ops->votes || d->backend->ops->votes(d->backend);
}

/* Who says that it is ready votes. A service manager is content with less. */
static void say_ready(struct daemon *d)
{
	pbft_log(LOG_INFO, "replica %u of cluster 0x%llx: %s at batch %llu%s",
		 d->backend->self, (unsigned long long)d->backend->cluster,
		 d->ready ? "ready" : "begins",
		 (unsigned long long)(d->store ? d->store->head.seq : 0),
		 d->ready ? "" : ", and does not vote yet");
	pbft_notify_ready();
	pbft_notify(d->ready ? "STATUS=Takes part" : "STATUS=Does not vote yet");
}

/* Bind, for the first time or again. Return 0; 1: told to stop; -errno. */
static int bind_backend(struct daemon *d)
{
	bool told = false;
	int rc;

	while ((rc = pbft_app_bind(d->app, d->backend)) == -ENETDOWN) {
		if (!told)
			pbft_log(LOG_NOTICE, "%s: waiting for it", d->backend->err);
		told = true;
		if (wait_for(d, -1, BIND_INTERVAL))
			return 1;
		pbft_watchdog_tick(&d->watchdog, now_ns());
	}
	if (rc) {
		snprintf(d->err, sizeof(d->err), "%s", pbft_app_error(d->app));
		return rc;
	}
	d->ready = votes(d);
	say_ready(d);
	return 0;
}

static int go_round(struct daemon *d)
{
	u64 now, busy_until = 0, waited = 0, t;
	const char *err;
	int n;

	for (;;) {
		n = d->backend->ops->poll(d->backend);
		now = now_ns();
		pbft_app_tick(d->app, now);
		err = pbft_app_error(d->app);
		if (!err && n < 0)
			err = d->backend->err;
		if (err) {
			snprintf(d->err, sizeof(d->err), "%s", err);
			return -EIO;
		}
		if (d->backend->lost) {
			n = bind_backend(d);
			if (n)
				return min(n, 0);
			/*
			 * Tasks may have come with the answer: no descriptor tells of
			 * them, so poll before sleeping.
			 */
			now = now_ns();
			busy_until = now + 1;
		}
		if (!d->ready && votes(d)) {
			d->ready = true;
			say_ready(d);
		}
		tell_usage(d, now);
		keep_status(d, now);
		pbft_watchdog_tick(&d->watchdog, now);
		if (n > 0)
			busy_until = now + d->o.user.busy_poll;
		/* More is waiting, probably: but a signal must not wait for ever. */
		if ((n >= BUSY || now < busy_until) && now - waited < SIGNAL_INTERVAL)
			continue;
		t = next_deadline(d, now);
		t = t == U64_MAX ? t : t - now;
		if (wait_for(d, d->backend->ops->fd(d->backend), now < busy_until ? 0 : t))
			return 0;
		waited = now;
	}
}

/* Would another start end like this one, with -errno @rc? */
static bool is_final(int rc)
{
	static const int errors[] = {
		EINVAL, ENOENT, ENOTDIR, EISDIR, EACCES, EPERM, EFBIG, ENAMETOOLONG, EBADMSG, ESTALE,
		EKEYREJECTED, EOPNOTSUPP, EDESTADDRREQ, EMEDIUMTYPE,
	};
	u32 i;

	for (i = 0; i < ARRAY_SIZE(errors); i++)
		if (rc == -errors[i])
			return true;
	return false;
}

int main(int argc, char **argv)
{
	struct daemon d = { .sigfd = -1, .hupfd = -1, .pidfd = -1 };
	int rc;

	pbft_output_begin();
	pbft_keep_secrets();
	rc = pbft_options_parse(&d.o, argc, argv);
	if (rc >= 0)
		return rc;
	pbft_log_verbose(d.o.verbose);
	if (d.o.dump_head)
		return pbft_dump_head(&d.o);
	if (d.o.dump_records)
		return pbft_dump_records(&d.o);
	rc = start(&d);
	if (!rc)
		rc = bind_backend(&d);
	if (!rc)
		rc = go_round(&d);
	if (rc == -EINTR)
		rc = 0;		/* told to stop before all was open */
	if (rc < 0)
		pbft_log(LOG_ERR, "%s", d.err);
	else
		say_stopped(&d);
	stop(&d);
	if (rc >= 0)
		return EXIT_OK;
	return d.o.exit_final && is_final(rc) ? EXIT_FINAL : EXIT_FAILED;
}
