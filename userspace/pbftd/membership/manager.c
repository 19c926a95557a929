// SPDX-License-Identifier: GPL-2.0
#include "apply/service.h"
#include "lib/log/log.h"
#include "manager.h"

#define TICK		(100 * NSEC_PER_MSEC)
/*
 * Intervals between our requests for the certificate that ends the epoch. cert_poll_interval()
 * chooses among them.
 */
#define ASK_ENDING	(50 * NSEC_PER_MSEC)
#define ASK_WAITING	(200 * NSEC_PER_MSEC)
#define ASK_AGAIN	NSEC_PER_SEC
#define ASK_MOVING	(600 * NSEC_PER_SEC)
/*
 * We publish the state's size for machines that are to become voters, and publish it again whenever
 * it has changed by about this many bytes.
 */
#define SIZE_STEP	(1u << 20)

static int begin(struct pbft_task *t)
{
	struct pbft_manager *s = t->d->manager;

	s->task = t;
	s->st = t->d->store;
	s->backend = t->d->backend;
	t->client = &s->member_client.client;
	if (s->config.cluster && pbft_has_admins(&s->config))
		s->st->opts.file = s->config.cluster;
	else
		t->due = U64_MAX;
	return 0;
}

void pbft_manager_end(struct pbft_manager *s)
{
	pbft_notary_end(&s->listeners.notary);
	pbft_member_client_end(&s->member_client);
	pbft_signatures_end(&s->bootstrap);
	pbft_signatures_end(&s->epoch_cert);
	pbft_members_free(&s->members);
	if (s->st)
		s->st->opts.file = NULL;
	memset((char *)s + offsetof(struct pbft_manager, st), 0,
	       sizeof(*s) - offsetof(struct pbft_manager, st));
}

/* ---- tracking the agreed membership ---------------------------------------------------- */

static int store_failed(struct pbft_manager *s, int rc)
{
	if (rc)
		snprintf(s->config.err, sizeof(s->config.err), "%s", rc == -ENOMEM ? "out of memory" : s->st->err);
	return rc;
}

/*
 * Has the membership in the store changed since we copied it? Return false if the store still has
 * the membership of an earlier epoch, or while our copy waits, which later changes must not prolong.
 */
static bool state_changed(const struct pbft_manager *s)
{
	const struct pbft_members *m = &s->st->members;

	return s->backend && !s->changed && m->bytes &&
	       m->now->cfg.epoch == s->config.cluster->cfg.epoch && !pbft_members_match(&s->members, m->bytes);
}

static int read_state(struct pbft_manager *s)
{
	struct pbft_store *st = s->st;
	int rc = pbft_apply_members(st);

	/*
	 * Only committed batches may change the membership. So if it has changed, set aside the
	 * writes of any tentatively executed batch, and read the membership again.
	 */
	if (!rc && state_changed(s))
		rc = pbft_tentative_suspend(st) ?: pbft_apply_members(st);
	if (!rc && state_changed(s)) {
		rc = pbft_members_decode(&s->members, st->members.bytes, st->members.len);
		s->changed = !rc;
		s->changed_by = st->head.seq;
	}
	return store_failed(s, rc);
}

/*
 * Is the cluster file @c newer than the file in use? Compare the sequence numbers of their last
 * membership changes. On a tie, the file with fewer clients is newer, because the entries of
 * revoked clients are deleted some time after the change. The fingerprint needs no change either.
 */
static bool is_later(const struct pbft_cluster *c, const struct pbft_node_config *p)
{
	if (c->change != p->cluster->change)
		return c->change > p->cluster->change;
	return !p->own || c->n_clients < p->cluster->n_clients ||
	       pbft_cluster_precedes(p->cluster, c);
}

/*
 * Update the replica's client list. If that fails, restart the replica, because a running one
 * cannot add client slots.
 */
static int update_replica(struct pbft_manager *s)
{
	struct pbft_node_config *p = &s->config;
	struct pbft_backend *b = s->backend;

	if (!b || !(p->o->instance ? pbft_instance_up(p) :
				     b->ops->set(b, p->cluster, p->err, sizeof(p->err))))
		return 0;
	pbft_log(LOG_NOTICE, "%s; restarting the replica", p->err);
	return pbft_instance_down(p, false) ?: PBFT_RESTART_REPLICA;
}

/*
 * Switch to the cluster file that the replicas have agreed on. Commit the database first, so that a
 * crash cannot make us execute the bootstrap operation again. That operation records the initial
 * cluster file and requires it to match the file in use, so it would fail after the switch.
 */
static int apply_changes(struct pbft_manager *s)
{
	const struct pbft_cluster *c = s->members.now;
	struct pbft_node_config *p = &s->config;
	const bool later = is_later(c, p);
	int rc = later ? pbft_store_commit_when_idle(s->st, s->changed_by) : 0;

	s->changed = rc > 0;
	if (rc || !later)
		return store_failed(s, min(rc, 0));
	if (!p->own || c->change != p->cluster->change)
		pbft_log(LOG_NOTICE,
			 "switching to the cluster file that the replicas have agreed on (epoch %u, change %u); the daemon saves its own copy, and uses that instead of the file given with -c",
			 c->cfg.epoch, c->change);
	rc = pbft_node_adopt(p, c);
	s->st->opts.file = p->cluster;
	if (rc || !p->self)
		return rc ?: PBFT_RESTART_REPLICA;
	rc = pbft_node_keep_key(p);
	if (rc || p->no_endpoint)
		return rc;
	return pbft_listener_open(&s->listeners, p, p->cluster) ?: update_replica(s);
}

/* ---- signing the certificates that begin and end epochs --------------------------------- */

static int collect_bootstrap_cert(struct pbft_manager *s, u64 now)
{
	struct pbft_signatures *g = &s->bootstrap;
	struct pbft_node_config *p = &s->config;
	int rc;

	if (p->own || s->st->members.now) {
		pbft_signatures_end(g);
		return 0;
	}
	rc = g->have ? 0 : pbft_signatures_sign(g, p, pbft_bootstrap_cert(p->cluster), now);
	rc = rc ?: pbft_signatures_tick(g, p, pbft_cert_id(p->cluster, PBFT_CERT_BOOTSTRAP),
					ASK_AGAIN, now);
	s->task->due = min(s->task->due, g->poll_at);
	return rc;
}

/*
 * Publish our clock reading, the state's size and the other values that a prospective voter needs
 * for its readiness checks (readiness.h). Republish them, at most once a second, when the size
 * crosses a multiple of SIZE_STEP or the service's version changes. Also republish while a
 * membership change is pending, because new voters then need a current clock reading.
 */
static int publish_requirements(struct pbft_manager *s, u64 now)
{
	const u64 size = s->st->used / SIZE_STEP;
	const u32 version = pbft_service_of(s->st)->version;
	const bool outdated = s->members.next || s->published_size != size ||
			      s->published_version != version;

	if (s->published_at && !(outdated && now - s->published_at >= NSEC_PER_SEC))
		return 0;
	s->published_at = now;
	s->published_size = size;
	s->published_version = version;
	return pbft_requirements_publish(&s->config, s->st);
}

/*
 * Return the digest of the epoch's final state if we still have to sign it, or else NULL. If our
 * state turns out to be wrong after we have signed, and a state transfer replaces it, we sign the
 * new digest too.
 */
static const struct pbft_digest *root_to_sign(const struct pbft_manager *s)
{
	const struct pbft_store *st = s->st;
	const struct pbft_snapshot *copy = st->n_snapshots ? st->snapshots[st->n_snapshots - 1] : NULL;
	const u64 end = s->members.is.next.end;

	if (!s->backend || !end || st->head.seq != end || !copy || copy->seq != end)
		return NULL;
	if (s->epoch_cert.have &&
	    !memcmp(s->epoch_cert.have->digest, &copy->tree.root.digest, PBFT_DIGEST_LEN))
		return NULL;
	return &copy->tree.root.digest;
}

/*
 * Return the interval at which to ask the peers for the certificate that ends this epoch. The
 * interval is long while we keep executing batches, because we will then reach the epoch's last
 * batch and ask at that point. It is shorter if we are stalled or a membership change is pending.
 */
static u64 cert_poll_interval(struct pbft_manager *s, u64 now)
{
	if (s->seq != s->st->head.seq) {
		s->seq = s->st->head.seq;
		s->moved_at = now;
	}
	if (s->members.next)
		return s->members.is.next.end && now - s->moved_at > ASK_WAITING ? ASK_ENDING :
										   ASK_WAITING;
	return now - s->moved_at > ASK_AGAIN ? ASK_AGAIN : ASK_MOVING;
}

static int close_epoch(struct pbft_manager *s, u64 now)
{
	const struct pbft_cert_id cert_id = pbft_cert_id(s->config.cluster, PBFT_CERT_EPOCH);
	const struct pbft_digest *state = root_to_sign(s);
	struct pbft_signatures *g = &s->epoch_cert;
	int rc = 0;

	if (state) {
		char *text = pbft_cluster_text(s->members.next);

		rc = pbft_signatures_sign(
			g, &s->config,
			text ? pbft_cert_new(cert_id, &s->st->head, state, text) : NULL, now);
		free(text);
	}
	rc = rc ?: pbft_signatures_tick(g, &s->config, cert_id, cert_poll_interval(s, now), now);
	s->task->due = min(s->task->due, g->poll_at);
	return rc ?: g->complete ? PBFT_RESTART_REPLICA : 0;
}

/*
 * Can this machine be shut down without harming the cluster? Yes if it is no longer a member. Also
 * yes if it is a standby, no membership change is pending, and it has read the membership from the
 * voters. That read is an ordered request, so it proves that the voters work without this machine.
 */
static bool is_released(const struct pbft_manager *s)
{
	if (!s->config.self)
		return s->config.own;
	return !pbft_is_voter(&s->config) && s->members.now && !s->members.next;
}

static int without_config(struct pbft_manager *s)
{
	if (!s->st || !s->st->members.now)
		return 0;
	pbft_log(LOG_WARNING, "the cluster has administrators, but this replica cannot apply their membership changes: start pbftd with the cluster file (-c), the key (-k) and a journal");
	s->st = NULL;
	return 0;
}

/* Apply agreed membership changes, and collect the signatures for certificates. */
static int manage(struct pbft_manager *s, u64 now)
{
	int rc;

	s->task->due = now + TICK;
	rc = s->backend ? read_state(s) : 0;
	if (!rc && s->changed)
		rc = apply_changes(s);
	if (rc || !pbft_has_admins(&s->config))
		return rc;
	rc = store_failed(s, pbft_notary_tick(&s->listeners.notary, &s->config, &s->members)) ?:
	     pbft_node_release(&s->config, is_released(s)) ?: close_epoch(s, now) ?:
	     (s->backend ? collect_bootstrap_cert(s, now) ?: publish_requirements(s, now) : 0);
	if (rc || !s->config.self)
		return rc;
	s->task->due = min(s->task->due, pbft_clone_tick(&s->listeners.clone, &s->config, now));
	pbft_detect_failures(s, now);
	s->task->due = min(s->task->due, pbft_member_client_tick(s, now));
	if (s->changed && !s->backend)
		s->task->due = now;
	return 0;
}

static int run(struct pbft_task *t, u64 now)
{
	struct pbft_manager *s = t->d->manager;

	if (!s->config.cluster)
		return without_config(s);
	if (s->backend && s->members.next)
		pbft_readiness_batch(&s->member_client.readiness, s->st->head.seq, s->st->apply->time);
	if (!s->st || (now < t->due && !s->changed && !state_changed(s) && !root_to_sign(s)))
		return 0;
	return pbft_daemon_error(t->d, manage(s, now), s->config.err);
}

const struct pbft_task_ops pbft_manager_task = { .eager = true, .begin = begin, .run = run };
