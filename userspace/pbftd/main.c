// SPDX-License-Identifier: GPL-2.0
/*
 * pbftd: the daemon that owns the application's state.
 *
 * This file has the event loop, which runs until the daemon is told to stop.
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/signalfd.h>
#include <unistd.h>
#include "daemon.h"
#include "dump.h"
#include "pbftd/membership/failure_vote.h"
#include "lib/util/clock.h"
#include "lib/cli/output.h"
#include "lib/cli/no_coredump.h"
#include "lib/crypto/algorithms.h"
#include "lib/log/log.h"
#include "pbftd/monitor/sd_notify.h"
#include "pbftd/monitor/self_check.h"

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

static void log_stopped(const struct daemon *d)
{
	struct signalfd_siginfo info;

	if (read(d->sigfd, &info, sizeof(info)) != sizeof(info) ||
	    info.ssi_signo == SIGTERM || info.ssi_signo == SIGINT)
		pbft_log(LOG_INFO, "stopped");
	else
		pbft_log(LOG_NOTICE, "stopped by a signal: %s", strsignal(info.ssi_signo));
}

/* Return the time from @now until the next timer of the replica, the application or a task. */
static u64 time_left(struct daemon *d, u64 now)
{
	u64 t = min(d->backend->ops->deadline(d->backend), pbft_app_deadline(d->app));

	t = min(t, d->due);
	return t == U64_MAX ? t : max(t, now) - now;
}

/*
 * Wait briefly for more work from the replica. To keep the wait cheap, do not poll for signals or
 * administrators' commands. The next timer is due in @ns. Return false if the caller must wait on
 * all descriptors instead.
 */
static bool idle_wait(struct daemon *d, u64 ns)
{
	struct pbft_backend *b = d->backend;

	/* The backend's own wait would not notice the end of a checkpoint. */
	if (b->ops->idle_wait && !(d->store && pbft_store_checkpoint_pending(d->store)))
		return ns >= SIGNAL_INTERVAL &&
		       b->ops->idle_wait(b, SIGNAL_INTERVAL / NSEC_PER_MSEC);
	pbft_tasks_wait(d, b->ops->fd(b), min(ns, SIGNAL_INTERVAL), true);
	return true;
}

static bool votes(const struct daemon *d)
{
	return !d->backend->ops->votes || d->backend->ops->votes(d->backend);
}

/* Log whether the replica votes yet. Tell systemd that we are ready even if it does not. */
static void report_ready(struct daemon *d, bool ready)
{
	pbft_log(LOG_INFO, "replica %u of cluster 0x%llx: %s at batch %llu%s",
		 d->backend->self, (unsigned long long)d->backend->cluster,
		 ready ? "ready" : "running",
		 (unsigned long long)(d->store ? d->store->head.seq : 0),
		 ready ? "" : "; it does not vote yet");
	pbft_notify_ready();
	pbft_notify(ready ? "STATUS=Takes part" : "STATUS=Does not vote yet");
}

/*
 * Bind the application to its replica, and retry as long as the replica is down. Set *@ready if
 * the replica votes. Return 0, 1 if the daemon was told to stop, or -errno.
 */
static int bind_backend(struct daemon *d, bool *ready)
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
		pbft_activity_set(d->activity, PBFT_AWAITS_INSTANCE,
				  "the daemon waits for its replica: %s.\n%s.",
				  d->backend->err, d->o->user.cluster_path && d->o->user.journal ?
				  "Restart the daemon, which starts the instance with its journal" :
				  "Start the instance with pbftctl up, and give it the --journal that it had before");
		if (pbft_tasks_pause(d, BIND_INTERVAL))
			return 1;
	}
	rc = pbft_daemon_error(d, rc, pbft_app_error(d->app)) ?: pbft_daemon_bound(d);
	if (rc)
		return rc;
	pbft_activity_set(d->activity, PBFT_RUNS_REPLICA, "the daemon runs its replica.");
	*ready = votes(d);
	report_ready(d, *ready);
	return 0;
}

/*
 * run_event_loop(), run_standby() and run_failure_vote() return 0 if the daemon was told to stop,
 * PBFT_RESTART_REPLICA, or -errno with d->err.
 */
static int run_event_loop(struct daemon *d, bool ready)
{
	u64 now, busy_until = 0, waited = 0, t;
	const char *err;
	int n, rc;

	for (;;) {
		d->backend->wait_until = d->o->user.busy_poll ? 0 : min(d->due, waited + 2 * SIGNAL_INTERVAL);
		n = d->backend->ops->poll(d->backend);
		d->backend->wait_until = 0;
		now = now_ns();
		if (n >= 0 && !d->backend->lost)
			d->backend->ops->tick(d->backend, now);
		d->backend->backlog = n >= BUSY;
		pbft_app_tick(d->app, now);
		err = pbft_app_error(d->app);
		if (!err && n < 0)
			err = d->backend->err;
		if (err)
			return pbft_daemon_error(d, -EIO, err);
		if (d->backend->lost) {
			n = bind_backend(d, &ready);
			if (n)
				return min(n, 0);
			/*
			 * The kernel may have delivered batches along with its reply to BIND. They
			 * do not make the descriptor readable, so poll once more before sleeping.
			 */
			now = now_ns();
			busy_until = now + 1;
		}
		if (!ready && votes(d)) {
			ready = true;
			report_ready(d, ready);
		}
		rc = pbft_tasks_run(d, now);
		if (rc)
			return rc;
		if (n > 0)
			busy_until = now + d->o->user.busy_poll;
		/*
		 * Poll again without sleeping while busy, but check for signals every
		 * SIGNAL_INTERVAL.
		 */
		if ((n >= BUSY || now < busy_until) && now - waited < SIGNAL_INTERVAL)
			continue;
		t = time_left(d, now);
		if (n > 0 && now - waited < SIGNAL_INTERVAL && idle_wait(d, t))
			continue;
		if (pbft_tasks_wait(d, d->backend->ops->fd(d->backend), now < busy_until ? 0 : t,
				    false))
			return 0;
		waited = now;
	}
}

static void report_standby(struct daemon *d, const struct pbft_node_config *p)
{
	pbft_log(LOG_INFO,
		 "replica %u stands by in epoch %u: a standby does not vote until a membership change makes it a voter",
		 p->self->id, p->cluster->cfg.epoch);
	pbft_activity_set(d->activity, PBFT_STANDS_BY,
			  "replica %u is a standby in epoch %u, and runs no replica until it becomes a voter.\nRun pbftctl doctor on a voter's machine to examine the cluster.",
			  p->self->id, p->cluster->cfg.epoch);
}

static void report_no_member(struct daemon *d, const struct pbft_node_config *p)
{
	pbft_log(LOG_WARNING, "%s is not the key of any member in epoch %u: waiting for a later epoch; if this machine has lost its disk or was restored from an image, replace it with \"pbftctl invite MACHINE --replace ID\", and only when that has succeeded stop pbftd, move its files away, and join again; if it is new, restart pbftd with a cluster file (-c) that lists its public key",
		 d->o->user.key_path, p->cluster->cfg.epoch);
	pbft_activity_set(d->activity, PBFT_IS_NO_MEMBER,
			  "this machine's key is not the key of any member in epoch %u. Each epoch has new keys, so a bundle or an image of an earlier one is obsolete.\nUnless the machine was removed on purpose, replace it: run \"pbftctl invite MACHINE --replace ID\". Its success shows that the cluster works without this machine. Only then stop this daemon, move its files away, and join with the new bundle.",
			  p->cluster->cfg.epoch);
}

static int run_standby(struct daemon *d)
{
	const struct pbft_node_config *p = d->config;
	u64 now;
	int rc;

	if (p->self && !p->no_endpoint)
		report_standby(d, p);
	else if (!p->self)
		report_no_member(d, p);
	pbft_notify_ready();
	pbft_notify(p->no_endpoint ? "STATUS=Cannot listen on its endpoint" : "STATUS=Stands by");
	if (d->o->status)
		unlink(d->o->status);
	do {
		now = now_ns();
		rc = pbft_tasks_run(d, now);
		if (!rc && pbft_daemon_endpoint_is_back(d))
			rc = PBFT_RESTART_REPLICA;
	} while (!rc && !pbft_tasks_wait(d, -1, max(d->due, now) - now, false));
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
	const struct pbft_failed *at = &d->store->apply->failed;
	struct pbft_node_config *p = d->config;
	const u64 until = now_ns() + 2 * d->o->exec.timeout + FAILURE_TIMEOUTS * p->cluster->cfg.t_base;
	struct pbft_signatures *epoch_cert = &d->manager->epoch_cert;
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
		rc = pbft_signatures_tick(epoch_cert, p, pbft_cert_id(p->cluster, PBFT_CERT_EPOCH), NSEC_PER_SEC, now) ?:
			     pbft_failure_vote_tick(&vote, now);
		stop = pbft_tasks_pause(d, SIGNAL_INTERVAL);
	}
	pbft_failure_vote_end(&vote);
	if (rc == PBFT_FAILURE_REFUSE) {
		pbft_log(LOG_NOTICE, "the service fails on a quorum of replicas at operation %u of batch %llu: the replicas skip the operation, its client gets an error, and execution continues",
			 at->number, (unsigned long long)at->head.seq);
		d->o->skips.op[0] = (struct pbft_skip){ at->head.seq, at->number };
		/*
		 * Make the failed operation the only entry in the list of operations to skip. That
		 * loses nothing, because the database records the operations that were skipped
		 * earlier.
		 */
		d->o->skips.count = 1;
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
	bool ready;
	int rc = bind_backend(d, &ready);

	if (rc > 0)
		return 0;
	rc = rc ?: pbft_tasks_begin(d, PBFT_SCOPE_VOTER) ?: run_event_loop(d, ready);
	if (!rc) {
		pbft_daemon_hand_over(d);
		pbft_daemon_await_commit(d);
	}
	if (rc < 0 && d->manager->listeners.first && pbft_has_admins(d->config) &&
	    d->store->apply->failed.number)
		return run_failure_vote(d);
	return rc;
}

static int run_daemon(struct daemon *d)
{
	if (pbft_crypto_require(PBFT_NEED_ALL) == -ENOPKG)
		return pbft_daemon_error(d, -ENOPKG, pbft_crypto_missing_text());
	for (;;) {
		int rc = pbft_daemon_open(d) ?: d->backend ? run_voter(d) : run_standby(d);

		if (rc < 0 && d->store)
			rc = pbft_daemon_store_failed(d, rc);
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

	if (d->activity->fd < 0)
		return false;
	snprintf(path, sizeof(path), "%s/data.mdb", d->o->db);
	return !access(path, F_OK) || !access(d->config->dir, F_OK);
}

int main(int argc, char **argv)
{
	struct options o = { 0 };
	struct pbft_manager manager = {
		.listeners.frontend.lock = PTHREAD_MUTEX_INITIALIZER,
		.listeners.clone.lock = PTHREAD_MUTEX_INITIALIZER,
		.listeners.notary.lock = PTHREAD_MUTEX_INITIALIZER,
	};
	struct pbft_activity_file activity = { .o = &o, .config = &manager.config, .fd = -1 };
	struct pbft_self_check check;
	struct daemon d = {
		.o = &o, .config = &manager.config, .manager = &manager, .activity = &activity,
		.check = &check, .sigfd = -1, .pidfd = -1,
	};
	int rc;

	pbft_output_begin();
	pbft_disable_coredump();
	if (argc == 2 && !strcmp(argv[1], PBFT_SENDER_OPTION))
		return pbft_sender_main();
	pbft_options_parse(&o, argc, argv);
	pbft_log_verbose(o.verbose);
	if (o.dump_head)
		return pbft_dump_head(&o);
	if (o.dump_records)
		return pbft_dump_records(&o);
	if (pbft_daemon_needs_conversion(&d))
		return o.exit_final ? EXIT_FINAL : EXIT_FAILED;
	pbft_self_check_begin(&check, &o, &manager);
	rc = pbft_daemon_begin(&d) ?: run_daemon(&d);
	if (rc == -EINTR)
		rc = 0;		/* told to stop during startup */
	if (rc < 0)
		pbft_log(LOG_ERR, "%s", d.err);
	else
		log_stopped(&d);
	if (d.store || (rc < 0 && owns_database(&d)))
		pbft_self_check_exit(&check, rc < 0 ? d.err : NULL);
	pbft_notify("STOPPING=1");
	pbft_daemon_close(&d);
	if (rc >= 0)
		return EXIT_OK;
	return o.exit_final && is_final(rc) ? EXIT_FINAL : EXIT_FAILED;
}
