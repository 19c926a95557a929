// SPDX-License-Identifier: GPL-2.0
/*
 * pbftd: the daemon that owns the application's state.
 *
 * This file has the event loop, which runs until the daemon is told to stop.
 */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/signalfd.h>
#include <sys/statvfs.h>
#include <unistd.h>
#include "daemon.h"
#include "dump.h"
#include "pbftd/membership/failure_vote.h"
#include "lib/util/clock.h"
#include "lib/cli/output.h"
#include "lib/cli/no_coredump.h"
#include "lib/crypto/algorithms.h"
#include "lib/log/log.h"
#include "pbftd/monitor/status_file.h"

#define STATUS_INTERVAL	(250 * NSEC_PER_MSEC)
/* The pause between attempts to attach to a kernel instance that is not up. */
#define BIND_INTERVAL	(200 * NSEC_PER_MSEC)
#define SIGNAL_INTERVAL	(10 * NSEC_PER_MSEC)
/* After this many messages in one poll, poll again without sleeping. */
#define BUSY		16
/*
 * When the service fails at a batch, wait this many times the cluster's Timeout for the peers to
 * reach that batch too.
 */
#define FAILURE_TIMEOUTS 30
#define STATUS_MIN	(50 * NSEC_PER_MSEC)	/* least time between status file writes */

/* ---- signals ---------------------------------------------------------------------- */

static int signal_fd(const int *signals, u32 count)
{
	sigset_t set;

	sigemptyset(&set);
	while (count--)
		sigaddset(&set, signals[count]);
	sigprocmask(SIG_BLOCK, &set, NULL);
	return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

/* Handle or ignore these signals, so that none kills the daemon silently in mid-operation. */
static int open_signals(struct daemon *d)
{
	static const int ends[] = { SIGTERM, SIGINT, SIGQUIT, SIGXCPU, SIGPWR }, hangup = SIGHUP;
	static const int nothing[] = {
		SIGPIPE, SIGUSR1, SIGUSR2, SIGALRM, SIGVTALRM, SIGPROF, SIGIO, SIGSTKFLT,
		/* Ignored, so that a write beyond the file size limit fails and is logged. */
		SIGXFSZ,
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
	if (!d->backend)
		pbft_log(LOG_NOTICE, "SIGHUP has no effect: " PBFT_LIVE_TEXT);
	else if (!d->backend->ops->reload)
		pbft_log(LOG_NOTICE, "SIGHUP has no effect, because the replica is configured in the kernel: use pbftctl reload to reread the cluster file");
	else if (d->backend->ops->reload(d->backend, err, sizeof(err)))
		pbft_log(LOG_WARNING, "cannot reload the cluster file, the configuration stays as it was: %s", err);
}

static void log_stopped(const struct daemon *d)
{
	struct signalfd_siginfo info;

	if (read(d->sigfd, &info, sizeof(info)) != sizeof(info) ||
	    info.ssi_signo == SIGTERM || info.ssi_signo == SIGINT)
		pbft_log(LOG_INFO, "stopped");
	else
		pbft_log(LOG_NOTICE, "stopped by a signal: %s", strsignal(info.ssi_signo));
}

/* ---- the event loop ------------------------------------------------------------- */

static void update_status(struct daemon *d, u64 now)
{
	u64 since = now - d->status_at;
	int rc;

	if (!d->o.status ||
	    since < (d->backend->changed ? STATUS_MIN : STATUS_INTERVAL))
		return;
	d->status_at = now;
	d->backend->changed = false;
	rc = pbft_status_write(d->o.status, d->backend, d->app);
	/* Log each error only once, so that the log does not fill a disk that is nearly full. */
	if (rc && rc != d->status_rc)
		pbft_log(LOG_WARNING, "%s: cannot write the status: %s",
			 d->o.status, strerror(-rc));
	d->status_rc = rc;
}

/*
 * Report the store's size and the free disk space to the backend. The report also serves as a
 * heartbeat, which shows that this daemon is not stuck.
 */
static void report_usage(struct daemon *d, u64 now)
{
	struct pbft_nl_usage usage = { 0 };
	struct statvfs fs;

	if (!d->backend->ops->usage || now < d->usage_at)
		return;
	d->usage_at = now + PBFT_USAGE_INTERVAL;
	if (d->store && !statvfs(d->o.db, &fs)) {
		usage.state_bytes = d->store->used;
		usage.state_limit = d->store->limit;
		/* A file system that reports no size imposes no limit, so report ample space. */
		usage.disk_free = fs.f_blocks ? (u64)fs.f_bavail * fs.f_frsize :
						max_t(u64, usage.state_limit, 1u << 30);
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
	t = min(t, pbft_relay_deadline(&d->relay));
	t = min(t, d->files.due);
	t = min(t, d->reclaim.due);
	t = min(t, d->reporter.due);
	t = min(t, d->addresses.due);
	t = min(t, pbft_limit_voter_deadline(&d->limit_voter));
	return max(min(t, d->manager.due), now);
}

/*
 * Wait up to @ns for input on @fd or on the sockets of the daemon's own clients. Unless @busy, also
 * handle signals, pbftctl commands and metrics requests. A busy daemon skips those, because polling
 * more descriptors costs more. Return true if the daemon was told to stop.
 */
static bool wait_on(struct daemon *d, int fd, u64 ns, bool busy)
{
	enum { WORK, MEMBER_CLIENT, RELAY, DOORBELL, LIMIT, END, HANGUP, CONTROL, METRICS, DOCTOR };
	struct pollfd p[] = {
		[WORK] = { .fd = fd, .events = POLLIN },
		[END] = { .fd = d->sigfd, .events = POLLIN },
		[HANGUP] = { .fd = d->hupfd, .events = POLLIN },
		[CONTROL] = { .fd = pbft_control_fd(d->control), .events = POLLIN },
		[METRICS] = { .fd = pbft_metrics_fd(d->metrics), .events = POLLIN },
		[MEMBER_CLIENT] = { .fd = pbft_member_client_fd(&d->manager.member_client),
				    .events = POLLIN },
		[RELAY] = { .fd = pbft_relay_fd(&d->relay), .events = POLLIN },
		[DOCTOR] = { .fd = d->reporter.fd, .events = POLLIN },
		[DOORBELL] = { .fd = pbft_relay_eventfd(&d->relay), .events = POLLIN },
		[LIMIT] = { .fd = pbft_limit_voter_fd(&d->limit_voter), .events = POLLIN },
	};
	struct timespec ts = { ns / NSEC_PER_SEC, ns % NSEC_PER_SEC };

	ppoll(p, busy ? END : ARRAY_SIZE(p), ns == U64_MAX ? NULL : &ts, NULL);
	if (p[HANGUP].revents)
		reload(d);
	if (p[MEMBER_CLIENT].revents)
		d->manager.due = 0;
	if (p[RELAY].revents || p[DOORBELL].revents)
		d->relay.due = 0;
	if (p[LIMIT].revents)
		d->limit_voter.due = 0;
	if (p[DOCTOR].revents)
		pbft_reporter_serve(&d->reporter);
	if (p[METRICS].revents)
		pbft_metrics_poll(d->metrics);
	return p[END].revents || (p[CONTROL].revents && pbft_control_poll(d->control));
}

static bool wait_for(struct daemon *d, int fd, u64 ns)
{
	return wait_on(d, fd, ns, false);
}

/*
 * Wait briefly for more work from the replica. To keep the wait cheap, do not poll for signals or
 * administrators' commands. The next timer is due in @ns. Return false if the caller must wait on
 * all descriptors instead.
 */
static bool idle_wait(struct daemon *d, u64 ns)
{
	struct pbft_backend *b = d->backend;

	if (b->ops->idle_wait)
		return ns >= SIGNAL_INTERVAL &&
		       b->ops->idle_wait(b, SIGNAL_INTERVAL / NSEC_PER_MSEC);
	wait_on(d, b->ops->fd(b), min(ns, SIGNAL_INTERVAL), true);
	return true;
}

static bool votes(const struct daemon *d)
{
	return !d->backend->ops->votes || d->backend->ops->votes(d->backend);
}

/* Log whether the replica votes yet. Tell systemd that we are ready even if it does not. */
static void report_ready(struct daemon *d)
{
	pbft_log(LOG_INFO, "replica %u of cluster 0x%llx: %s at batch %llu%s",
		 d->backend->self, (unsigned long long)d->backend->cluster,
		 d->ready ? "ready" : "running",
		 (unsigned long long)(d->store ? d->store->head.seq : 0),
		 d->ready ? "" : "; it does not vote yet");
	pbft_notify_ready();
	pbft_notify(d->ready ? "STATUS=Takes part" : "STATUS=Does not vote yet");
}

/*
 * Bind the application to its replica, and retry as long as the replica is down. Return 0, 1 if
 * the daemon was told to stop, or -errno.
 */
static int bind_backend(struct daemon *d)
{
	bool logged = false;
	int rc;

	pbft_daemon_close_clients(d);
	while ((rc = pbft_app_bind(d->app, d->backend)) == -ENETDOWN) {
		if (!logged)
			pbft_log(LOG_NOTICE,
				 "%s; the daemon retries until the instance is up",
				 d->backend->err);
		logged = true;
		pbft_activity_set(&d->activity, PBFT_AWAITS_INSTANCE,
				  "the daemon waits for its replica: %s.\n%s.",
				  d->backend->err, d->o.user.cluster_path && d->o.user.journal ?
				  "Restart the daemon, which starts the instance with its journal" :
				  "Start the instance with pbftctl up, and give it the --journal that it had before");
		if (wait_for(d, -1, BIND_INTERVAL))
			return 1;
		pbft_watchdog_tick(&d->watchdog, now_ns());
	}
	if (rc) {
		snprintf(d->err, sizeof(d->err), "%s", pbft_app_error(d->app));
		return rc;
	}
	rc = pbft_daemon_bound(d);
	if (rc)
		return rc;
	pbft_activity_set(&d->activity, PBFT_RUNS_REPLICA, "the daemon runs its replica.");
	d->ready = votes(d);
	report_ready(d);
	return 0;
}

/*
 * run_event_loop(), run_standby() and run_failure_vote() return 0 if the daemon was told to stop,
 * PBFT_RESTART_REPLICA, or -errno with d->err.
 */
static int run_event_loop(struct daemon *d)
{
	u64 now, busy_until = 0, waited = 0, t;
	const char *err;
	int n, rc;

	for (;;) {
		n = d->backend->ops->poll(d->backend);
		now = now_ns();
		if (n >= 0 && !d->backend->lost)
			d->backend->ops->tick(d->backend, now);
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
			 * The kernel may have delivered batches along with its reply to BIND. They
			 * do not make the descriptor readable, so poll once more before sleeping.
			 */
			now = now_ns();
			busy_until = now + 1;
		}
		rc = pbft_config_error(d, pbft_relay_tick(&d->relay, now) ?:
					  pbft_manager_tick(&d->manager, now));
		if (rc)
			return rc;
		rc = pbft_limit_voter_tick(&d->limit_voter, now) ?:
		     pbft_reclaim_tick(&d->reclaim, d->store, now);
		if (rc) {
			snprintf(d->err, sizeof(d->err), "%s", d->store->err);
			return rc;
		}
		if (!d->ready && votes(d)) {
			d->ready = true;
			report_ready(d);
		}
		report_usage(d, now);
		update_status(d, now);
		pbft_addresses_tick(&d->addresses, &d->manager.config, d->backend, now);
		pbft_file_watch_tick(&d->files, now);
		pbft_reporter_tick(&d->reporter, now);
		pbft_watchdog_tick(&d->watchdog, now);
		if (n > 0)
			busy_until = now + d->o.user.busy_poll;
		/*
		 * Poll again without sleeping while busy, but check for signals every
		 * SIGNAL_INTERVAL.
		 */
		if ((n >= BUSY || now < busy_until) && now - waited < SIGNAL_INTERVAL)
			continue;
		t = next_deadline(d, now);
		t = t == U64_MAX ? t : t - now;
		if (n > 0 && now - waited < SIGNAL_INTERVAL && idle_wait(d, t))
			continue;
		if (wait_for(d, d->backend->ops->fd(d->backend), now < busy_until ? 0 : t))
			return 0;
		waited = now;
	}
}

static void report_standby(struct daemon *d, const struct pbft_node_config *p)
{
	pbft_log(LOG_INFO,
		 "replica %u stands by in epoch %u: a standby does not vote until a membership change makes it a voter",
		 p->self->id, p->cluster->cfg.epoch);
	pbft_activity_set(&d->activity, PBFT_STANDS_BY,
			  "replica %u is a standby in epoch %u, and runs no replica until it becomes a voter.\nRun pbftctl doctor on a voter's machine to examine the cluster.",
			  p->self->id, p->cluster->cfg.epoch);
}

static void report_no_member(struct daemon *d, const struct pbft_node_config *p)
{
	pbft_log(LOG_WARNING, "%s is not the key of any member in epoch %u: waiting for a later epoch; if this machine has lost its disk or was restored from an image, replace it with \"pbftctl invite MACHINE --replace ID\"; if it is new, restart pbftd with a cluster file (-c) that lists its public key",
		 d->o.user.key_path, p->cluster->cfg.epoch);
	pbft_activity_set(&d->activity, PBFT_IS_NO_MEMBER,
			  "this machine's key is not the key of any member in epoch %u. Each epoch has new keys, so a bundle or an image of an earlier one is obsolete.\nStop this daemon and move its files away. Unless the machine was removed on purpose, replace it: run \"pbftctl invite MACHINE --replace ID\" with another port for MACHINE, and join with the new bundle.",
			  p->cluster->cfg.epoch);
}

static int run_standby(struct daemon *d)
{
	const struct pbft_node_config *p = &d->manager.config;
	u64 now;
	int rc;

	if (p->self && !p->no_endpoint)
		report_standby(d, p);
	else if (!p->self)
		report_no_member(d, p);
	pbft_notify_ready();
	pbft_notify(p->no_endpoint ? "STATUS=Cannot listen on its endpoint" : "STATUS=Stands by");
	if (d->o.status)
		unlink(d->o.status);
	do {
		now = now_ns();
		pbft_watchdog_tick(&d->watchdog, now);
		rc = pbft_config_error(d, pbft_manager_tick(&d->manager, now));
		pbft_reporter_tick(&d->reporter, now);
		if (!rc && pbft_daemon_endpoint_is_back(d))
			rc = PBFT_RESTART_REPLICA;
	} while (!rc && !wait_for(d, -1, max(d->manager.due, now) - now));
	return rc;
}

/*
 * Our service has failed at an operation. Wait for the voters to agree to skip it. Keep the replica
 * running meanwhile, because the peers may need it in order to reach that batch. The deadline
 * includes two service timeouts, because a peer retries a hanging service once before it reports
 * the failure. Also stop waiting if the others begin a later epoch.
 */
static int run_failure_vote(struct daemon *d)
{
	const struct pbft_failed *at = &d->store->failed;
	struct pbft_node_config *p = &d->manager.config;
	const u64 until = now_ns() + 2 * d->o.exec.timeout + FAILURE_TIMEOUTS * p->cluster->cfg.t_base;
	struct pbft_signatures *epoch_cert = &d->manager.epoch_cert;
	struct pbft_failure_vote vote;
	bool stop = false;
	int rc;

	pbft_log(LOG_WARNING, "the service cannot execute an operation. This replica will exit unless a quorum (or all voters, if the service ran out of time or memory) votes to skip that operation. The error was: %s",
		 d->err);
	/*
	 * If the replica executes batches tentatively (before they commit), do not vote to skip the
	 * operation yet. Restart the replica with tentative execution turned off instead, because
	 * the failed batch may never commit, and then need not be executed at all.
	 */
	d->no_tentative = d->backend->tentative;
	d->executed = max(d->executed, at->head.seq - 1);
	if (d->no_tentative)
		return PBFT_RESTART_REPLICA;
	pbft_daemon_close_clients(d);
	rc = pbft_failure_vote_begin(&vote, p, d->backend, at, d->executed);
	for (u64 now; !rc && !epoch_cert->complete && !stop && (now = now_ns()) < until;) {
		d->backend->ops->poll(d->backend);
		pbft_watchdog_tick(&d->watchdog, now);
		rc = pbft_signatures_tick(epoch_cert, p, pbft_cert_id(p->cluster, PBFT_CERT_EPOCH), NSEC_PER_SEC, now) ?:
			     pbft_failure_vote_tick(&vote, now);
		stop = wait_for(d, -1, SIGNAL_INTERVAL);
	}
	pbft_failure_vote_end(&vote);
	if (rc == PBFT_FAILURE_REFUSE) {
		pbft_log(LOG_NOTICE, "the service fails on a quorum of replicas at operation %u of batch %llu: the replicas skip the operation, its client gets an error, and execution continues",
			 at->number, (unsigned long long)at->head.seq);
		d->o.skip[0] = (struct pbft_skip){ at->head.seq, at->number };
		/*
		 * Make the failed operation the only entry in the list of operations to skip. That
		 * loses nothing, because the database records the operations that were skipped
		 * earlier.
		 */
		d->o.n_skip = 1;
	} else if (rc == PBFT_FAILURE_EXECUTE) {
		pbft_log(LOG_NOTICE, "the other replicas have executed operation %u of batch %llu, at which the service failed here: this replica withdraws its vote to skip the operation, and executes it again",
			 at->number, (unsigned long long)at->head.seq);
	}
	if (stop)
		return 0;
	if (rc > 0 || epoch_cert->complete)
		return PBFT_RESTART_REPLICA;
	return pbft_config_error(d, rc) ?: -EIO;
}

static int run_voter(struct daemon *d)
{
	int rc = bind_backend(d);

	if (rc > 0)
		return 0;
	pbft_file_watch_begin(&d->files, d->store, d->o.user.journal);
	rc = rc ?: run_event_loop(d);
	if (!rc)
		pbft_daemon_hand_over(d);
	if (rc < 0 && d->manager.listeners.first && pbft_has_admins(&d->manager.config) &&
	    d->store->failed.number)
		return run_failure_vote(d);
	return rc;
}

static int run_daemon(struct daemon *d)
{
	if (pbft_crypto_require(PBFT_NEED_ALL) == -ENOPKG) {
		snprintf(d->err, sizeof(d->err), "%s", pbft_crypto_missing_text());
		return -ENOPKG;
	}
	for (;;) {
		int rc = pbft_daemon_open(d) ?: d->backend ? run_voter(d) : run_standby(d);

		if (rc != PBFT_RESTART_REPLICA)
			return rc;
		pbft_daemon_stop_replica(d);
	}
}

/* Would a restart fail again with the same error, the -errno @rc? */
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

/* Is --db the directory of a replica, in which no other daemon runs? */
static bool owns_database(const struct daemon *d)
{
	char path[PATH_MAX];

	if (d->activity.fd < 0)
		return false;
	snprintf(path, sizeof(path), "%s/data.mdb", d->o.db);
	return !access(path, F_OK) || !access(d->manager.config.dir, F_OK);
}

int main(int argc, char **argv)
{
	struct daemon d = {
		.sigfd = -1, .hupfd = -1, .pidfd = -1, .reporter.fd = -1,
		.activity = { .o = &d.o, .config = &d.manager.config, .fd = -1 },
		.manager.listeners.frontend.lock = PTHREAD_MUTEX_INITIALIZER,
		.manager.listeners.clone.lock = PTHREAD_MUTEX_INITIALIZER,
	};
	int rc;

	pbft_output_begin();
	pbft_disable_coredump();
	rc = pbft_options_parse(&d.o, argc, argv);
	if (rc >= 0)
		return rc;
	pbft_log_verbose(d.o.verbose);
	if (d.o.dump_head)
		return pbft_dump_head(&d.o);
	if (d.o.dump_records)
		return pbft_dump_records(&d.o);
	pbft_watchdog_begin(&d.watchdog);
	pbft_self_check_begin(&d.reporter.check, &d.o, &d.manager, &d.files);
	rc = open_signals(&d) ?: run_daemon(&d);
	if (rc == -EINTR)
		rc = 0;		/* told to stop during startup */
	if (rc < 0)
		pbft_log(LOG_ERR, "%s", d.err);
	else
		log_stopped(&d);
	if (d.store || (rc < 0 && owns_database(&d)))
		pbft_self_check_exit(&d.reporter.check, rc < 0 ? d.err : NULL);
	pbft_notify("STOPPING=1");
	pbft_daemon_close(&d);
	if (rc >= 0)
		return EXIT_OK;
	return d.o.exit_final && is_final(rc) ? EXIT_FINAL : EXIT_FAILED;
}
