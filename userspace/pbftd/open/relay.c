// SPDX-License-Identifier: GPL-2.0
/*
 * The relay submits requests to the cluster on behalf of open (unregistered) clients. Each voter
 * runs one, which takes the requests from the queue of that voter's TCP listener. The relay does
 * not share the daemon's client for membership operations, so those never wait behind open clients.
 */
#include <sys/eventfd.h>

#include "frontend.h"
#include "pbftd/app/app.h"
#include "pbftd/config/own_client.h"
#include "pbftd/loop/task.h"

#define WINDOW	16			/* max. operations in flight */
#define GAP	(4 * NSEC_PER_MSEC)	/* rate limit: average time between our submissions */
/* Retry after this long if the listener thread holds the frontend's lock. */
#define LOCKED	NSEC_PER_MSEC
#define TICK	NSEC_PER_SEC

struct pbft_relay_client {
	struct pbft_task *task;
	struct pbft_node_config *config;
	struct pbft_store *st;
	/* Limits the time that this daemon spends on executing open clients' operations. */
	const struct pbft_time_budget *share;
	struct pbft_self_client client;
	u32 id;
	u32 window;		/* current limit on operations in flight */
	/* The value of st->head.seq when the task last ran, to detect new batches. */
	u64 seq;
	u64 first_seq;		/* the last executed batch when the task began */
	/*
	 * How many requests of open (unregistered) clients we have submitted against this voter's
	 * quota, including those in flight.
	 */
	u64 sent;
	/*
	 * Each voter may submit only a quota of open clients' requests, until the voters vote to
	 * refill all quotas. Refills are numbered; this is the first that we have not voted for.
	 */
	u64 refill_voted;
	/*
	 * When we last submitted an open client's request, or a vote to refill the voters' quotas
	 * of such requests.
	 */
	u64 submitted_at;
	u64 paced;		/* earliest time at which the rate limit lets us submit */
};

/* Ignore the result, because open clients fetch their results from each voter themselves. */
static void answered(void *arg, int err, u8 status, const void *result, u32 len)
{
	struct pbft_relay_client *r = arg;

	r->client.failed |= !!err;
}

static void request_answered(void *arg, int err, u8 status, const void *result, u32 len)
{
	struct pbft_relay_client *r = arg;

	r->client.failed |= !!err;
	r->window += r->window < WINDOW;
}

/*
 * Submit an operation as this voter's relay client. If an open client's request is lost here, we
 * need not retry it, because the open client sends it again.
 */
static bool submit(struct pbft_relay_client *r, const void *op, u32 len, pbft_done_fn done, u64 now)
{
	int rc = pbft_self_client_open(&r->client, r->config, r->id);

	r->paced = max(r->paced + WINDOW * GAP, now) - (WINDOW - 1) * GAP;
	rc = rc ?: pbft_client_submit(r->client.session, op, len, 0, done, r);
	r->client.failed |= rc == -ESTALE;
	return !rc;
}

static bool may_submit(struct pbft_relay_client *r, u32 window, u64 at, u64 now)
{
	if (pbft_client_outstanding(r->client.session) >= window)
		return false;
	if (now < at)
		r->task->due = min(r->task->due, at);
	return now >= at;
}

/*
 * Submit the queued requests of open (unregistered) clients, up to this voter's quota and with at
 * most r->window in flight.
 *
 * Open clients may use only a share of our execution time. While they are over that share, submit
 * one request at a time. A request's cost is known only after it has executed, so several
 * concurrent requests could exceed the share much further.
 */
static void empty_queue(struct pbft_relay_client *r, struct pbft_frontend_state *h,
			const struct pbft_open_relay_quotas *a, u64 now)
{
	const u64 paid = pbft_time_budget_due(r->share);
	const struct pbft_queued *q;

	if (now < paid)
		r->window = 1;
	while (h->head != h->tail && pbft_open_may_send(a, h->self, r->sent) &&
	       may_submit(r, r->window, max(r->paced, paid), now) && (q = pbft_frontend_next(h, now))) {
		r->sent += submit(r, &q->request, q->len, request_answered, now);
		r->submitted_at = now;
	}
}

/*
 * Vote to refill the quotas that limit how many open clients' requests each voter may submit. One
 * refill applies to all voters. Do not vote while we still have both queued requests and quota for
 * them. Otherwise a Byzantine replica could use up every refill before we get our share.
 */
static void refill_vote(struct pbft_relay_client *r, struct pbft_frontend_state *h,
			const struct pbft_open_relay_quotas *a, u64 now)
{
	const struct pbft_open_refill_vote c = pbft_open_refill_vote(a->refills);
	const u64 paid = a->refills ? pbft_time_budget_due(r->share) : 0;

	if (r->refill_voted > a->refills || !pbft_open_wants_refill_vote(a, h->self) ||
	    (h->head != h->tail && pbft_open_may_send(a, h->self, r->sent)))
		return;
	if (may_submit(r, WINDOW, max(r->paced, paid), now) &&
	    submit(r, &c, sizeof(c), answered, now)) {
		r->refill_voted = a->refills + 1;
		r->submitted_at = now;
	}
}

/*
 * May this voter submit operations for open (unregistered) clients yet? Replicas without the
 * setting OpenClients reject these operations. A replica that has the setting may then accept an
 * operation, wait in vain for its execution, and start a view change. So wait until an open client
 * actually contacts us, or until the other replicas are known to have the setting: either an open
 * client's request has executed since we started, or the replicated membership has OpenClients.
 */
static bool relay_enabled(const struct pbft_relay_client *r, const struct pbft_frontend_state *h,
			  const struct pbft_relayed_table *b)
{
	const struct pbft_cluster *members = r->st->members.now;

	return h->asked || b->seq > r->first_seq || (members && members->open_clients);
}

/*
 * Update r->sent, the number of requests charged to this voter's quota for open (unregistered)
 * clients. It is at least @taken, the count in the replicated state.
 *
 * The rollback of a batch can leave r->sent and r->refill_voted (our last vote to refill the
 * quotas) ahead of the replicated state. So reset both once nothing is outstanding and we have
 * submitted nothing for TICK ns.
 */
static void sync_quota(struct pbft_relay_client *r, u64 taken, u64 now)
{
	if (!pbft_client_outstanding(r->client.session) && now >= r->submitted_at + TICK) {
		r->sent = 0;
		r->refill_voted = 0;
	}
	r->sent = max(r->sent, taken);
}

/*
 * Update the TCP listener's copy of the open (unregistered) clients' request table, and submit
 * their queued requests. If some of their results are still tentative, also submit an empty
 * operation, because the batch that orders it makes the earlier results final.
 */
static int service_frontend(struct pbft_relay_client *r, struct pbft_frontend_state *h, u64 now)
{
	const int tentative = pbft_frontend_copy(h, r->st, now);
	struct pbft_open_relay_quotas a;
	struct pbft_relayed_table b;
	const int err = min(tentative, 0) ?: pbft_relayed_table(r->st, &b) ?:
			pbft_apply_relay_quotas(r->st, &a);

	if (err)
		return pbft_daemon_error(r->task->d, err, r->st->err);
	r->task->due = now + TICK;
	if (!relay_enabled(r, h, &b))
		return 0;
	pbft_open_relay_quotas_in(&a, h->epoch);
	sync_quota(r, a.relay[h->self].taken, now);
	empty_queue(r, h, &a, now);
	refill_vote(r, h, &a, now);
	if (tentative && may_submit(r, 1, r->paced, now))
		submit(r, PBFT_OPEN_MAGIC, PBFT_OPEN_EMPTY, answered, now);
	return 0;
}

static int run(struct pbft_task *t, u64 now)
{
	struct pbft_frontend *frontend = t->d->frontend;
	struct pbft_relay_client *r = t->state;
	eventfd_t rings;
	int rc = 0;

	if (now < t->due && r->seq == r->st->head.seq)
		return 0;
	r->seq = r->st->head.seq;
	if (now >= t->due || r->client.failed) {
		eventfd_read(t->fd, &rings);
		if (pbft_self_client_poll(&r->client)) {
			r->sent = 0;
			r->refill_voted = 0;
		}
	}
	t->due = now + LOCKED;
	if (!pthread_mutex_trylock(&frontend->lock)) {
		rc = service_frontend(r, frontend->state, now);
		pthread_mutex_unlock(&frontend->lock);
	}
	t->due = min(t->due, pbft_client_deadline(r->client.session));
	return rc;
}

static int begin(struct pbft_task *t)
{
	struct pbft_relay_client *r = t->state;
	struct daemon *d = t->d;
	struct pbft_node_config *p = d->config;
	int rc;

	if (!d->frontend)
		return PBFT_TASK_UNUSED;
	rc = pbft_frontend_open(d->frontend, p->cluster, p->self->id, p->key);
	if (rc) {
		snprintf(d->err, sizeof(d->err), "cannot serve open clients: %s", strerror(-rc));
		return rc;
	}
	*r = (struct pbft_relay_client){
		.task = t, .config = p, .st = d->store, .share = pbft_app_open_share(d->app),
		.id = pbft_cluster_relay(p->cluster, p->self->id), .window = 1,
		.first_seq = d->store->head.seq,
	};
	t->client = &r->client;
	t->fd = d->frontend->state->doorbell;
	return 0;
}

static void end(struct pbft_task *t)
{
	pbft_frontend_close(t->d->frontend);
}

const struct pbft_task_ops pbft_relay_task = {
	.size = sizeof(struct pbft_relay_client), .eager = true, .begin = begin, .run = run, .end = end,
};
