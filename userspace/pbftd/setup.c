// SPDX-License-Identifier: GPL-2.0
/* Creates the store, service and backend from the options. Each epoch gets a new backend. */
#include <fcntl.h>
#include <unistd.h>

#include "apply/service_version.h"
#include "daemon.h"
#include "store/verify/scrub.h"
#include "pbftd/backend/control.h"
#include "pbftd/membership/failure_vote.h"
#include "pbftd/first_start.h"
#include "pbftd/genesis.h"
#include "pbftd/votes/vote.h"
#include "lib/config/resolve.h"
#include "lib/journal/epoch.h"
#include "lib/netlink/control_socket.h"
#include "lib/util/lock.h"
#include "lib/log/log.h"
#include "services/exec/exec.h"

/* The pidfile stays locked while we run, so that a second daemon cannot overwrite or remove it. */
static int write_pidfile(struct daemon *d)
{
	char text[16];
	int len = snprintf(text, sizeof(text), "%d\n", (int)getpid()), fd, rc;

	if (!d->o->pidfile || d->pidfd >= 0)
		return 0;
again:
	fd = open(d->o->pidfile, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
	rc = fd < 0 ? 0 : pbft_lock(fd, d->o->pidfile);
	if (rc)
		close(fd);
	if (rc == -ESTALE)
		goto again;	/* an exiting daemon has just unlinked the file */
	if (rc) {
		snprintf(d->err, sizeof(d->err), "%s: %s", d->o->pidfile,
			 rc == -EWOULDBLOCK ? "another running daemon has this pidfile" :
					      strerror(-rc));
		return -EBUSY;
	}
	d->pidfd = fd;
	if (fd >= 0 && !ftruncate(fd, 0) && write(fd, text, len) == len)
		return 0;
	snprintf(d->err, sizeof(d->err), "%s: %s", d->o->pidfile, strerror(errno));
	return -EIO;
}

static void remove_pidfile(struct daemon *d)
{
	if (d->pidfd < 0)
		return;
	unlink(d->o->pidfile);
	close(d->pidfd);
}

/* ---- opening ---------------------------------------------------------------------- */

/*
 * Open the control socket for pbftctl. Failing to create it at the default path is not fatal,
 * because some file systems do not support sockets.
 */
static int open_control(struct daemon *d)
{
	char path[PATH_MAX];

	if (d->o->control)
		return pbft_control_open(&d->control, d->o->control, d->backend, d->err, sizeof(d->err));
	if (!d->o->userspace || !d->o->db)
		return 0;
	snprintf(path, sizeof(path), "%s/" PBFT_CONTROL_FILE, d->o->db);
	if (pbft_control_open(&d->control, path, d->backend, d->err, sizeof(d->err)))
		pbft_log(LOG_WARNING, "%s; use --control to choose another path", d->err);
	return 0;
}

static void starts(struct daemon *d, const char *step)
{
	pbft_activity_set(d->activity, PBFT_STARTS,
			  "the daemon is starting, and %s.\nWait for it. If this takes minutes, read its log and check its disk.",
			  step);
}

static int skip_operations(struct daemon *d)
{
	int rc = 0;
	u32 i;

	for (i = 0; !rc && i < d->o->skips.count; i++)
		rc = pbft_apply_skip(d->store, d->o->skips.op[i].seq, d->o->skips.op[i].number);
	return pbft_daemon_error(d, rc, d->store->err);
}

/*
 * Check that this daemon has the service version that its stored state requires. Without the check
 * it would seem to start, and then exit at its first batch.
 *
 * Tolerate a mismatch if the state's last batch is more than 30 seconds old. The cluster may since
 * have switched to our version, and a state transfer will then bring a state that we can use.
 */
static int check_version(struct daemon *d)
{
	const u64 now = clock_ns(CLOCK_REALTIME), time = d->store->head.time;
	const int rc = d->store->head.seq ? pbft_service_version_select(d->store) : 0;

	if (!rc || (rc == -EINVAL && max(now, time) - min(now, time) > 30 * NSEC_PER_SEC))
		return 0;
	return pbft_daemon_error(d, rc, d->store->err);
}

#define DAMAGE_RECURS	(3600 * NSEC_PER_SEC)	/* a later error is taken for another one */

static bool must_stop(void *d)
{
	return pbft_tasks_pause(d, 0);
}

/*
 * Find the pages that must be fetched if damage has stopped the replica, if an installation has left
 * some, or if the members cannot be read. All may match their digests, because wrong records may stem
 * from damage that is gone. So fetch a certified state in any case. If the error then recurs, the
 * peers have the same records.
 */
static int find_damage(struct daemon *d)
{
	struct pbft_store *st = d->store;
	int found;

	if (!d->damage[0] && !st->awaits_repair && pbft_apply_members(st) != -EIO)
		return 0;
	starts(d, "verifies its damaged database");
	found = pbft_store_find_damage(st, must_stop, d);
	if (found < 0 && found != -EIO)
		return pbft_daemon_error(d, found, st->err);
	if (found <= 0 && d->damage[0] && now_ns() < d->no_damage_until)
		return pbft_daemon_error(d, -EIO, d->damage);
	d->no_damage_until = found <= 0 ? now_ns() + DAMAGE_RECURS : 0;
	d->damage[0] = 0;
	st->met_damage = false;
	st->awaits_repair = true;
	pbft_log(LOG_WARNING, "%d of the database's pages are damaged: the replica executes nothing until it has fetched a certified state from its peers",
		 max(found, 0));
	return 0;
}

static int open_state(struct daemon *d, u64 cluster, u32 epoch, u32 self, bool has_peers)
{
	struct options *o = d->o;
	int rc = 0;

	if (d->store || !o->db)
		return 0;
	o->store.cluster = cluster;
	o->store.epoch = epoch;
	o->store.self = self;
	o->store.stop_fd = d->sigfd;
	o->store.background = true;
	/* With --genesis, an empty database would begin the cluster anew. */
	o->store.replaceable = has_peers && !o->user.genesis && !o->store.check;
	pbft_store_note_crashes(o->db);
	if (o->exec.service)
		rc = pbft_services_exec(&o->store, &o->exec, &o->next_exec, d->err, sizeof(d->err));
	rc = rc ?: pbft_apply_open(&d->store, &o->store, d->err, sizeof(d->err));
	if (rc)
		return rc;
	d->store->apply->execute_vote = pbft_vote_execute;
	if (d->store->lost[0])
		pbft_log(LOG_WARNING, "%s", d->store->lost);
	return find_damage(d) ?: check_version(d) ?: skip_operations(d);
}

/*
 * Enter the latest known epoch. Open the database first, because its lock also protects the files
 * of the node configuration.
 */
static int enter_epoch(struct daemon *d, struct pbft_node_config *p)
{
	const u32 epoch = p->cluster->cfg.epoch;
	struct pbft_user_opts *u = &d->o->user;
	int rc;

	d->o->store.follows = p->founded;
	/* A file that states no fingerprint may be that of a cluster which an earlier release began. */
	d->o->store.founding = pbft_cluster_is_founding(p->cluster) &&
			       pbft_digest_is_set(&p->cluster->fingerprint) ? p->cluster : NULL;
	rc = open_state(d, p->cluster->cfg.cluster, epoch, pbft_is_voter(p) ? p->self->id : PBFT_N_MAX,
			p->cluster->n_replicas > 1) ?:
	     pbft_config_error(d, pbft_epoch_switch(p, d->store));
	if (!rc)
		rc = pbft_config_error(d, pbft_failure_votes_load(p, d->store));
	if (!rc && !d->executed && !(u->genesis && !d->store->head.seq))
		/*
		 * The previous run of this daemon may have executed batches that the stored state
		 * lacks. That run made every checkpoint durable, so it got at most one checkpoint
		 * interval further.
		 */
		d->executed = d->store->head.seq + p->cluster->cfg.k;
	if (!rc && p->self)
		rc = pbft_config_error(d, pbft_listener_open(&d->manager->listeners, p, p->cluster));
	if (!rc)
		rc = pbft_config_error(d, pbft_first_start(d, &u->genesis));
	starts(d, "opens its journal");
	if (!rc && u->genesis && !p->own && !d->store->head.seq)
		d->executed = 0;
	/*
	 * --self, --genesis and --generation describe the replica's first start. Reset them, so
	 * that they are not applied again when the replica restarts in a later epoch.
	 */
	u->self = -1;
	u->genesis &= !p->own;
	if (epoch != p->cluster->cfg.epoch)
		u->generation = 0;
	return rc;
}

/*
 * Is tentative execution a pure gain? Clients of a cluster with ReadOnly wait for a quorum of replies
 * anyway, as they must for tentative ones. But a failure of the user's own service at a tentative
 * batch restarts the replica, and the requests of open clients would need a further batch.
 */
static bool is_tentative_by_default(const struct options *o, const struct pbft_backend *b)
{
	return b->read_only && o->db && !o->exec.service &&
	       !b->open_clients && o->store.sync != PBFT_SYNC_ALWAYS;
}

static int open_backend(struct daemon *d, struct pbft_node_config *p)
{
	struct options *o = d->o;
	int rc;

	if (p->cluster && o->user.self < 0)
		o->user.self = p->self->id;
	/* Skip an out-of-range replica id here, because the backend reports that error. */
	if (p->cluster && (u32)o->user.self < p->cluster->n_replicas) {
		rc = pbft_node_listen(p, p->cluster, &p->cluster->replicas[o->user.self],
				      &p->listen);
		if (rc)
			return pbft_config_error(d, rc);
	}
	if (o->userspace)
		rc = pbft_backend_user(&d->backend, &o->user, p->cluster, p->key, &p->listen,
				       d->err, sizeof(d->err));
	else
		rc = pbft_config_error(d, p->cluster ? pbft_instance_up(p) : 0) ?:
		     pbft_backend_kernel(&d->backend, o->instance, d->err, sizeof(d->err));
	if (rc == -EXDEV && o->user.journal)
		pbft_journal_file_name_owner(o->user.journal, p->cluster->cfg.cluster, d->err,
					     sizeof(d->err));
	if (rc)
		return rc;
	d->backend->daemon = d;
	d->backend->tentative = (o->tentative || is_tentative_by_default(o, d->backend)) &&
				!d->no_tentative;
	/* Otherwise one PRE-PREPARE with a request that crashes the service would stop a backup. */
	d->backend->at_vote = d->backend->tentative && !o->exec.service;
	d->backend->why_no_client = p->cluster ? pbft_cluster_check_limit_clients(p->cluster) :
				    "it was started without --cluster and --key";
	d->backend->can_vote = !d->backend->why_no_client;
	d->backend->link = o->link;
	d->backend->link.no_offload = o->user.no_offload;
	return 0;
}

/* The default journal is in the database's directory, which the store creates, checks and locks. */
static int open_state_for_journal(struct daemon *d, const struct pbft_node_config *p)
{
	const int self = d->o->user.self;

	if (!d->o->default_journal[0])
		return 0;
	if (!pbft_is_voter(p) || (self >= 0 && (u32)self != p->self->id)) {
		snprintf(d->err, sizeof(d->err),
			 "the private key is not the one of replica %d in the cluster file", self);
		return -EKEYREJECTED;
	}
	return open_state(d, p->cluster->cfg.cluster, p->cluster->cfg.epoch, p->self->id,
			  p->cluster->n_replicas > 1);
}

static int open_replica(struct daemon *d)
{
	const struct options *o = d->o;
	int rc = open_state_for_journal(d, d->config) ?: open_backend(d, d->config) ?:
		 open_state(d, d->backend->cluster, d->backend->epoch, d->backend->self,
			    pbft_peers(d->backend));

	if (rc)
		return rc;
	d->app = pbft_app_create(d->store, o->null_reply);
	if (!d->app)
		return pbft_daemon_error(d, -ENOMEM, "out of memory");
	return write_pidfile(d) ?: open_control(d);
}

/*
 * Start as a member of a cluster that has administrators. If we are a voter but cannot listen on
 * our address, keep running without a replica, and query the voters for membership changes. We can
 * then still confirm the change that gives us a new address.
 */
static int open_member(struct daemon *d, struct pbft_node_config *p)
{
	int rc = enter_epoch(d, p) ?: pbft_is_voter(p) ? open_replica(d) : write_pidfile(d);

	p->no_endpoint = (rc == -EADDRINUSE || rc == -EADDRNOTAVAIL) && p->own &&
			 pbft_is_voter(p) && !d->backend;
	if (!p->no_endpoint)
		return rc;
	pbft_log(LOG_ERR, "%s; this replica does not vote until it can listen there. To give it another address, run \"pbftctl apply move MACHINE ENDPOINT\"",
		 d->err);
	pbft_activity_set(d->activity, PBFT_AWAITS_ENDPOINT,
			  "replica %u does not run: %s.\n%s. To give it another address, run \"pbftctl apply move %u ENDPOINT\".",
			  p->self->id, d->err, rc == -EADDRINUSE ?
			  "Stop the program that has this port, or this daemon if it is a second one with the same key" :
			  "Give this machine its address back, or stop this daemon if the machine is a clone",
			  p->self->id);
	return write_pidfile(d);
}

bool pbft_daemon_endpoint_is_back(struct daemon *d)
{
	struct pbft_node_config *p = d->config;

	return p->no_endpoint && !pbft_node_check_listen(p, p->cluster) &&
	       !pbft_listener_open(&d->manager->listeners, p, p->cluster);
}

/* Return the other options without which pbft-convert would not repeat this daemon's results. */
static const char *conversion_options(const struct options *o)
{
	static char text[PBFT_ERR_MAX];
	const struct pbft_run_opts usual = PBFT_RUN_DEFAULTS;
	FILE *f = fmemopen(text, sizeof(text) - 1, "w");

	if (!f)
		return NULL;
	if (o->next_exec.service)
		fprintf(f, "--next-service '%s' ", o->next_exec.service);
	if (o->exec.readable)
		fprintf(f, "--service-read '%s' ", o->exec.readable);
	if (o->exec.memory != usual.memory)
		fprintf(f, "--service-memory %llu ", (unsigned long long)o->exec.memory);
	if (o->exec.timeout != usual.timeout)
		fprintf(f, "--service-time %lluns ", (unsigned long long)o->exec.timeout);
	if (o->store.map_size)
		fprintf(f, "--map-size %llu ", (unsigned long long)o->store.map_size);
	for (u32 i = 0; i < o->skips.count; i++)
		fprintf(f, "--skip %llu.%u ", (unsigned long long)o->skips.op[i].seq,
			o->skips.op[i].number);
	fclose(f);
	return text;
}

bool pbft_daemon_needs_conversion(struct daemon *d)
{
	struct options *o = d->o;
	char err[PBFT_ERR_MAX], joining[PATH_MAX];

	o->store.advice.cluster_file = o->user.cluster_path;
	o->store.advice.journal = o->user.journal;
	o->store.advice.command = o->exec.service;
	o->store.advice.options = conversion_options(o);
	if (!o->db || !pbft_store_needs_conversion(&o->store, err, sizeof(err)))
		return false;
	snprintf(joining, sizeof(joining), "%s/" PBFT_MEMBERS_DIR "/" PBFT_JOIN_FILE, o->db);
	o->store.log_is_empty = access(o->user.journal ?: "", F_OK) ? !access(joining, F_OK) :
				pbft_journal_file_has_no_batch(o->user.journal);
	if (o->store.log_is_empty && !pbft_store_needs_conversion(&o->store, err, sizeof(err)))
		return false;
	pbft_log(LOG_ERR, "%s", err);
	return true;
}

int pbft_daemon_open(struct daemon *d)
{
	struct pbft_node_config *p = d->config;
	int rc = 0;

	starts(d, "opens its database and its service");
	if (d->o->user.cluster_path && !p->cluster)
		rc = pbft_config_error(d, pbft_node_open(p, d->o));
	if (rc)
		return rc;
	if (p->cluster)
		pbft_cluster_resolve(p->cluster);
	rc = pbft_genesis_check(d);
	if (rc)
		return rc;
	if (p->cluster && pbft_has_admins(p))
		rc = open_member(d, p);
	else
		rc = open_replica(d);
	if (!rc && p->own && p->self)
		rc = pbft_config_error(d, pbft_node_keep_key(p));
	return rc ?: pbft_tasks_begin(d, PBFT_SCOPE_MEMBER);
}

static int serve_open_clients(struct daemon *d)
{
	struct pbft_listeners *listeners = &d->manager->listeners;
	struct pbft_node_config *p = d->config;

	if (!d->backend->open_clients)
		return 0;
	if (!d->store || !pbft_is_voter(p) || !p->cluster->open_clients) {
		pbft_log(LOG_WARNING, "the cluster file sets OpenClients, but this replica cannot serve open (unregistered) clients: start pbftd with the cluster file (-c), the key (-k) and --db");
		return 0;
	}
	d->frontend = &listeners->frontend;
	return pbft_config_error(d, pbft_listener_open(listeners, p, p->cluster));
}

int pbft_daemon_bound(struct daemon *d)
{
	d->announce = pbft_app_limit(d->app);
	if (d->config->cluster)
		pbft_used_files_note(d->config);
	return pbft_config_error(d, pbft_first_start_done(d->config)) ?: serve_open_clients(d) ?:
	       pbft_tasks_begin(d, PBFT_SCOPE_BOUND);
}

/* ---- restarting after a failure of the store ---------------------------------------- */

/*
 * A failed commit cannot be repeated, so the store is opened again. That returns all its free pages,
 * also those that snapshots have held. Give up if no batch has become durable since the last time.
 */
static int retry_after_pass(struct daemon *d, int rc)
{
	const u64 durable = pbft_store_durable(d->store);

	if (d->o->store.full_at && durable <= d->full_seq)
		return rc;
	/* A new database has nothing to return to a journal that does not fit. */
	if (!durable && !d->backend && !d->store->met_full_disk)
		return rc;
	pbft_log(LOG_ERR, "%s; the replica restarts, and returns the database's free pages", d->err);
	d->o->store.full_at = now_ns();
	d->full_seq = durable;
	return PBFT_RESTART_REPLICA;
}

/* Damage is repaired by fetching its pages. If that meets damage too, the whole state is fetched. */
static int retry_after_damage(struct daemon *d, int rc)
{
	if (d->damage[0])
		return rc;	/* find_damage() has given up */
	if (!d->store->awaits_repair) {
		pbft_store_set_suspect(d->o->db, true);
		pbft_log(LOG_ERR, "%s; the replica restarts, and verifies its database", d->err);
		snprintf(d->damage, sizeof(d->damage), "%.*s", PBFT_ERR_MAX - 1, d->err);
		return PBFT_RESTART_REPLICA;
	}
	if (!d->store->opts.replaceable)
		return rc;
	return pbft_daemon_error(d, pbft_store_set_aside(d->store, d->err), d->store->err) ?:
	       PBFT_RESTART_REPLICA;
}

int pbft_daemon_store_failed(struct daemon *d, int rc)
{
	if (d->store->met_full_disk || rc == -ENOSPC || rc == -EDQUOT)
		rc = retry_after_pass(d, rc);
	else if (rc == -EIO && d->store->met_damage)
		rc = retry_after_damage(d, rc);
	d->reopen = rc == PBFT_RESTART_REPLICA;
	/* A replica that has run may have voted, so it does not begin the cluster again. */
	d->o->user.genesis &= !d->backend;
	return rc;
}

/* ---- closing: afterwards d->err is empty or has the error message ------------------- */

static void stop_failed(struct daemon *d, const char *why)
{
	pbft_log(LOG_ERR, "%s", why);
	snprintf(d->err, sizeof(d->err), "%s", why);
}

void pbft_daemon_close_clients(struct daemon *d)
{
	pbft_member_client_end(&d->manager->member_client);
	pbft_tasks_end(d, PBFT_SCOPE_BOUND);
	d->frontend = NULL;
}

static void close_replica(struct daemon *d)
{
	d->err[0] = 0;
	pbft_daemon_close_clients(d);
	pbft_tasks_end(d, PBFT_SCOPE_MEMBER);
	pbft_control_unlink(d->control);
	if (d->app)
		pbft_app_finish(d->app);
	/* Commit, so that the batches since the last checkpoint need not be executed again. */
	if (d->app && d->store && !pbft_app_error(d->app) && pbft_store_commit(d->store))
		stop_failed(d, d->store->err);
	if (d->backend && d->backend->ops->down && d->backend->ops->down(d->backend))
		stop_failed(d, d->backend->err);
	if (d->backend)
		d->backend->ops->close(d->backend);
	pbft_app_destroy(d->app);
	pbft_manager_end(d->manager);
	d->announce = NULL;
	d->backend = NULL;
	d->app = NULL;
}

static void close_state(struct daemon *d)
{
	pbft_store_close(d->store);
	d->store = NULL;
	d->reopen = false;
	if (!d->o->exec.service)
		return;
	pbft_service_exec_stop(d->o->store.service);
	pbft_service_exec_stop(d->o->store.next_service);
	d->o->store.service = NULL;
	d->o->store.next_service = NULL;
	/*
	 * Turn off --record for any restart of the service. A restart happens only after a failure,
	 * and the recording of the service's input should end at the failure.
	 */
	d->o->exec.record = NULL;
}

void pbft_daemon_stop_replica(struct daemon *d)
{
	bool failed;

	if (d->app)
		pbft_app_finish(d->app);
	failed = d->app && pbft_app_error(d->app);
	close_replica(d);
	if (failed || d->err[0] || d->reopen)
		close_state(d);
	pbft_control_close(d->control, d->err);
	d->control = NULL;
}

void pbft_daemon_close(struct daemon *d)
{
	close_replica(d);
	pbft_tasks_end(d, PBFT_SCOPE_PROCESS);
	pbft_listeners_close(&d->manager->listeners);
	pbft_node_close(d->config);
	close_state(d);
	pbft_activity_end(d->activity);
	remove_pidfile(d);
	pbft_control_close(d->control, d->err);
}
