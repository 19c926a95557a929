// SPDX-License-Identifier: GPL-2.0
/*
 * Submits this daemon's vote on the store's size limit, and the other operations listed in
 * limit_voter.h. For that, each voter's daemon acts as a client, with a reserved client id and its
 * replica's key.
 *
 * Replicas of earlier releases would pass such a vote to the service as an ordinary operation. So a
 * daemon gives its replica the keys of the reserved ids only when it assumes that no running voter
 * has an earlier release (see all_can_vote()). Until then the replica rejects all requests under
 * those ids, including those that a Byzantine replica sends.
 */
#include <unistd.h>

#include "lib/log/log.h"
#include "lib/util/clock.h"
#include "limit_voter.h"
#include "pbftd/config/node_config.h"
#include "pbftd/loop/task.h"
#include "apply/cluster_version.h"
#include "apply/limit.h"
#include "store/format.h"

#define IDLE		NSEC_PER_SEC
#define BUSY		(100 * NSEC_PER_MSEC)
/*
 * Voters vote on the store's size limit through reserved clients. Reinstall these clients' keys at
 * this interval, because pbftctl syncconf removes them from the module.
 */
#define REINSTALL	(10 * NSEC_PER_SEC)
/* After this much silence, a voter is considered down and is no longer waited for. */
#define DOWN_AFTER	(30 * NSEC_PER_SEC)
/*
 * The page hashes for the switch to state format 2 (store/format.h) are computed in steps of this
 * duration. An equally long pause follows each step.
 */
#define PREPARE_STEP	(2 * NSEC_PER_MSEC)
/*
 * Timeout for a tick, our operation that advances the lease clock, in multiples of the cluster's
 * Timeout setting. After a tick times out, we submit the next tick in a new client session.
 */
#define TICK_TIMEOUTS	20

static void close_client(struct pbft_limit_voter *v)
{
	pbft_self_client_close(&v->client);
	v->voting = false;
	v->ticker.sent_at = 0;
}

void pbft_limit_voter_begin(struct pbft_limit_voter *v, struct pbft_announce *announce,
			    const u8 key[32])
{
	*v = (struct pbft_limit_voter){
		.announce = announce, .key = key, .last_batch_at = announce->st->head.time,
	};
}

void pbft_limit_voter_end(struct pbft_limit_voter *v)
{
	close_client(v);
	if (v->ticker.timeout && v->ticker_fd >= 0) {
		pbft_ticker_save(&v->ticker, v->ticker_fd);
		close(v->ticker_fd);
	}
	memset(v, 0, sizeof(*v));
}

/*
 * Must the voters vote on the store's size limit? There is no need while all of them use the
 * default --map-size and the store is far from full.
 */
static bool needs_votes(const struct pbft_announce *r, const struct pbft_limit *l)
{
	for (u32 id = 0; id < r->backend->voters.n; id++)
		if (r->allowed[id] && r->allowed[id] != PBFT_STORE_MAP_DEFAULT)
			return true;
	return l->epoch || r->offering || r->resizing || r->st->used > PBFT_STORE_MAP_DEFAULT / 4;
}

static bool all_can_vote(struct pbft_limit_voter *v, const struct pbft_limit *l, u64 now)
{
	const struct pbft_announce *r = v->announce;
	const struct pbft_voters *voters = &r->backend->voters;
	const u64 others = pbft_all_voters(voters) & ~r->can_vote;

	/*
	 * @others have not announced support for voting on the store's size limit, so they may run
	 * an earlier release. We need not wait for them if another daemon has already passed this
	 * check. That is proven if the log has size limit votes from the current epoch, or if a
	 * correct voter has installed the keys that verify these votes. Votes from an earlier epoch
	 * prove nothing, because each new epoch may add voters.
	 */
	if (!others || l->epoch == r->backend->epoch || pbft_has_honest(voters, r->has_keys))
		return true;
	/*
	 * There are two more cases in which we vote on the size limit without waiting for @others.
	 * If the state has format 2 (store/format.h), no voter can be running an earlier release,
	 * because those releases do not support that format. And the vote cannot wait if the store
	 * may soon reach the smallest of the voters' --map-size values.
	 */
	if (r->st->summed || pbft_announce_urgent_voters(r))
		return true;
	if (pbft_backend_any_alive(r->backend, others))
		v->silent_since = 0;
	else if (!v->silent_since)
		v->silent_since = now;
	return v->silent_since && now - v->silent_since >= DOWN_AFTER;
}

/*
 * A new --map-size takes effect only after a vote on the store's size limit. If our --map-size has
 * changed, log the voters that block this vote because they cannot take part.
 */
static void log_pending_size(struct pbft_limit_voter *v, const struct pbft_limit *l, u64 now)
{
	const struct pbft_announce *r = v->announce;
	const u64 unable = pbft_all_voters(&r->backend->voters) & ~r->can_vote;

	if (l->bytes || !(r->resizing & BIT_ULL(r->backend->self)) || now - v->began < IDLE)
		return;
	if (unable && unable != v->logged_unable)
		pbft_log(LOG_WARNING, "the new --map-size has no effect yet: the vote on the store limit waits for %s; every voter must run this release of pbftd, started with the cluster file (-c) and its key (-k)",
			 REPLICAS(unable));
	v->logged_unable = unable;
}

static void install_keys(struct pbft_limit_voter *v, u64 now)
{
	struct pbft_backend *b = v->announce->backend;

	if (v->installed_at && now - v->installed_at < REINSTALL)
		return;
	v->installed_at = now;
	pbft_announce_set_has_keys(v->announce, !b->ops->add_limit_clients(b));
}

/*
 * We submit our vote on the store's size limit as a client request, under a reserved client id.
 * Have enough replicas installed the keys of the reserved ids? Once a quorum has the keys, still
 * wait briefly for the other replicas, because a primary without the keys would not order the vote.
 */
static bool peers_have_keys(struct pbft_limit_voter *v, u64 now)
{
	const struct pbft_announce *r = v->announce;
	const struct pbft_backend *b = r->backend;
	const u64 awaited = pbft_announce_urgent_voters(r) ?: pbft_all_voters(&b->voters);

	if (!(r->has_keys & BIT_ULL(b->self)) || !pbft_is_quorum(&b->voters, r->has_keys))
		v->quorum_since = 0;
	else if (!v->quorum_since)
		v->quorum_since = now;
	return v->quorum_since && (!(awaited & ~r->has_keys) || now - v->quorum_since >= IDLE / 2);
}

static void answered(void *arg, int err, u8 status, const void *result, u32 len)
{
	struct pbft_limit_voter *v = arg;

	v->voting = false;
	v->client.failed |= err;
	v->voted |= !err;
}

static int submit(struct pbft_limit_voter *v, const void *op, u32 len, u64 timeout,
		  pbft_done_fn done)
{
	const int err = pbft_self_client_open_voter(&v->client, v->announce->backend, v->key) ?:
			pbft_client_submit(v->client.session, op, len, timeout, done, v);

	if (err)
		close_client(v);
	return err;
}

static void vote(struct pbft_limit_voter *v)
{
	const struct pbft_limit_vote op = {
		.magic = PBFT_LIMIT_MAGIC, .bytes = cpu_to_le64(v->announce->st->opts.map_size),
	};

	v->voting = !submit(v, &op, sizeof(op), 0, answered);
}

/*
 * Must we vote on the store's size limit? Yes if the replicated state does not record our
 * --map-size yet. Also vote repeatedly while a lower limit is pending, because the votes advance an
 * idle cluster's log to the batch from which that limit applies.
 */
static bool has_to_vote(const struct pbft_limit_voter *v, const struct pbft_limit *l)
{
	const struct pbft_backend *b = v->announce->backend;

	return l->lower_at || (!v->voted && (l->epoch != b->epoch ||
					     l->vote[b->self] != v->announce->st->opts.map_size));
}

/* ---- proposing the service's next version ---------------------------------------------- */

static void offer_answered(void *arg, int err, u8 status, const void *result, u32 len)
{
	struct pbft_limit_voter *v = arg;

	v->voting = false;
	v->client.failed |= err;
}

static void offer(struct pbft_limit_voter *v)
{
	const struct pbft_version_offer op = {
		.magic = PBFT_VERSION_MAGIC, .offer = cpu_to_le64(v->upgrade.offer),
	};

	v->voting = !submit(v, &op, sizeof(op), 0, offer_answered);
}

static int update_offer(struct pbft_limit_voter *v, u64 now)
{
	struct pbft_store *st = v->announce->st;
	const int err = pbft_upgrade_update(&v->upgrade, st, v->announce->backend, now);

	pbft_announce_set_offering(v->announce, v->upgrade.pending ||
				   (st->opts.migrate && !st->summed));
	return err;
}

/* ---- proposing the next cluster version ------------------------------------------------ */

static void offer_cluster_version(struct pbft_limit_voter *v)
{
	const struct pbft_cluster_version_offer op = {
		.magic = PBFT_CLUSTER_VERSION_MAGIC, .version = cpu_to_le64(v->raising),
	};

	v->voting = !submit(v, &op, sizeof(op), 0, offer_answered);
}

/*
 * Prepare the switch to state format 2 (store/format.h), which hashes pages differently. Start
 * computing the new hashes as soon as any voter proposes the switch, because a quorum may decide it
 * without us. Return 1 if we propose it too, 0 if not, or -errno.
 */
static int offers_migration(struct pbft_limit_voter *v, const struct pbft_cluster_version *is,
			    u64 now)
{
	struct pbft_store *st = v->announce->st;
	bool expected = st->opts.migrate;
	int ready;

	if (st->summed)
		return 0;
	/*
	 * The voters have agreed on state format 2, and the store switches to it at its next
	 * commit. Commit now, because an idle cluster may not reach a checkpoint for a long time.
	 */
	if (is->active >= PBFT_VERSION_SUMMED)
		return pbft_store_commit(st);
	for (u32 id = 0; id < v->announce->backend->voters.n; id++)
		expected |= is->offer[id] >= PBFT_VERSION_SUMMED;
	ready = expected ? pbft_format_prepare(st, PREPARE_STEP) : 0;
	if (expected && !ready)
		v->due = now + 2 * PREPARE_STEP;
	return ready > 0 ? st->opts.migrate : ready;
}

static void log_migration(struct pbft_limit_voter *v, u64 lacking)
{
	if (lacking && lacking != v->logged_lacking)
		pbft_log(LOG_INFO, "the migration to state format 2 waits for %s: every voter must run this release of pbftd, started with the cluster file (-c) and its key (-k)",
			 REPLICAS(lacking));
	v->logged_lacking = lacking;
}

/*
 * Decide which cluster version, that is, which set of cluster-wide features, to propose.
 *
 * Version 1 allows several operations in one request, and every voter must support it. A voter
 * proves its support by announcing that it can vote on the store's size limit. Wait even for a
 * voter that is down, because it may run an earlier release, and would then compute a wrong state
 * after the switch.
 */
static int update_cluster_version(struct pbft_limit_voter *v, u64 now)
{
	const struct pbft_backend *b = v->announce->backend;
	const u64 lacking = pbft_all_voters(&b->voters) & ~v->announce->can_vote;
	struct pbft_store *st = v->announce->st;
	struct pbft_cluster_version is;
	int ret = pbft_store_cluster_version(st, &is);

	v->raising = 0;
	v->wanted = st->wants_cluster_version;
	if (ret)
		return ret;
	if (is.active < PBFT_CLUSTER_VERSION) {
		if (st->opts.migrate && now - v->began >= IDLE)
			log_migration(v, lacking);
		if (!lacking && (v->wanted || st->opts.migrate))
			v->raising = PBFT_CLUSTER_VERSION;
	} else {
		ret = offers_migration(v, &is, now);
		v->raising = ret > 0 ? PBFT_VERSION_SUMMED : 0;
	}
	v->offered = is.epoch == b->epoch && is.offer[b->self] >= v->raising;
	return min(ret, 0);
}

/* ---- advancing the lease clock --------------------------------------------------------- */

/* Pass the lease clock's value from this reply to v->ticker, which estimates that clock. */
static void tick_answered(void *arg, int err, u8 status, const void *result, u32 len)
{
	struct pbft_limit_voter *v = arg;
	__le64 clock;

	v->client.failed |= err;
	v->ticker.sent_at = 0;
	if (err || status != PBFT_DONE || len != sizeof(clock))
		return;
	memcpy(&clock, result, len);
	pbft_ticker_answered(&v->ticker, now_ns(), le64_to_cpu(clock));
	v->ticked = true;
}

static void send_tick(struct pbft_limit_voter *v, u64 now)
{
	const struct pbft_tick_op op = {
		.magic = PBFT_TICK_MAGIC, .time = cpu_to_le64(pbft_ticker_send(&v->ticker, now)),
	};

	submit(v, &op, sizeof(op), TICK_TIMEOUTS * v->ticker.timeout, tick_answered);
}

/*
 * Return 1 if we must now submit our estimate of the lease clock, 0 if not, or -errno. A tick
 * revokes a bounded number of leases, so while some are overdue, the next follows each answer.
 */
static int has_to_tick(struct pbft_limit_voter *v, u64 now)
{
	struct pbft_store *st = v->announce->st;
	struct pbft_ticker *t = &v->ticker;
	const bool was_needed = t->needed, ticked = v->ticked;
	int need;

	if (!pbft_service_of(st)->tick || t->sent_at || (now < t->due && !ticked))
		return 0;
	v->ticked = false;
	need = st->service->needs_ticks(st);
	if (need < 0)
		return need;
	if (!t->timeout) {
		v->ticker_fd = pbft_ticker_load(t, st->opts.dir, v->last_batch_at);
		pbft_ticker_begin(t, now, v->announce->backend->timeout, need);
	}
	if (now < t->due)
		return need == PBFT_TICKS_OVERDUE;
	t->due = now + PBFT_TICK_PERIOD;
	if (pbft_ticker_wanted(t, now, need) || was_needed)
		pbft_ticker_save(t, v->ticker_fd);
	return t->needed;
}

/* ---- deciding what to submit ----------------------------------------------------------- */

int pbft_limit_voter_tick(struct pbft_limit_voter *v, u64 now)
{
	struct pbft_announce *r = v->announce;
	bool has_clock, votes, raises;
	struct pbft_limit l;
	int ticks;

	if (!r || (now < v->due && v->wanted == r->st->wants_cluster_version && !r->changed))
		return 0;
	r->changed = false;
	/*
	 * Poll faster just after startup, so that the vote on the store's size limit begins as soon
	 * as the peers have announced that they support it.
	 */
	v->began = v->began ?: now;
	v->due = now + (now - v->began < IDLE ? BUSY : IDLE);
	pbft_self_client_poll(&v->client);
	/* An answer has just recorded a later time than @now in the ticker. */
	now = max(now, v->ticker.at);
	/*
	 * Submit nothing while a voter may be running an earlier release, which would pass our
	 * operations to the service. all_can_vote() checks that. The check is unnecessary in three
	 * cases:
	 * - has_clock: the service has leases, and earlier releases cannot run such a service.
	 * - v->raising: we propose a cluster version, so all voters are known to be new enough.
	 * - v->client: our client is open, so we have passed this point before.
	 */
	has_clock = pbft_service_of(r->st)->tick;
	ticks = pbft_store_limit(r->st, &l) ?: update_offer(v, now) ?:
		update_cluster_version(v, now) ?: has_to_tick(v, now);
	if (ticks < 0)
		return ticks;
	if (!(has_clock || v->raising || v->client.session ||
	      (needs_votes(r, &l) && all_can_vote(v, &l, now)))) {
		log_pending_size(v, &l, now);
		return 0;
	}
	install_keys(v, now);
	votes = !v->voting && needs_votes(r, &l) && (has_to_vote(v, &l) || v->upgrade.differs);
	raises = !v->voting && v->raising && !v->offered;
	if (!peers_have_keys(v, now) && (votes || raises || ticks)) {
		pbft_announce_ask(r, now);
		v->due = now + BUSY;
	} else if (votes || raises || ticks) {
		if (votes && v->upgrade.differs)
			offer(v);
		else if (votes)
			vote(v);
		else if (raises)
			offer_cluster_version(v);
		if (ticks)
			send_tick(v, now);
		pbft_client_poll(v->client.session, 0);
	} else if (!v->voting && !has_clock) {
		close_client(v);
	}
	v->due = min(v->due, pbft_client_deadline(v->client.session));
	if (has_clock && !v->ticker.sent_at)
		v->due = min(v->due, v->ticker.due);
	return 0;
}

static int begin(struct pbft_task *t)
{
	struct pbft_limit_voter *v = t->state;
	struct daemon *d = t->d;
	const bool has_clock = d->store && d->store->service && d->store->service->tick;

	if (has_clock && !d->backend->can_vote)
		pbft_log(LOG_WARNING, "this daemon cannot report the time to the cluster, because %s; leases expire and compaction frees space only while at least f + 1 voters report it",
			 d->backend->why_no_client);
	if (!d->store || !d->backend->can_vote)
		return PBFT_TASK_UNUSED;
	/* The other daemons report the time already, so accept their clients from the start. */
	if (has_clock)
		d->backend->ops->add_limit_clients(d->backend);
	pbft_limit_voter_begin(v, d->announce, d->config->key);
	t->client = &v->client;
	return 0;
}

static int run(struct pbft_task *t, u64 now)
{
	struct pbft_limit_voter *v = t->state;
	int rc;

	v->due = t->due;
	rc = pbft_limit_voter_tick(v, now);
	t->due = v->due;
	return pbft_daemon_error(t->d, rc, t->d->store->err);
}

static void end(struct pbft_task *t)
{
	pbft_limit_voter_end(t->state);
}

const struct pbft_task_ops pbft_voter_task = {
	.size = sizeof(struct pbft_limit_voter), .eager = true, .begin = begin, .run = run, .end = end,
};
