// SPDX-License-Identifier: GPL-2.0
/*
 * The task that submits this daemon's votes (vote.h). For that, each voter's daemon acts as a
 * client, with a reserved client id and its replica's key.
 */
#include "lib/log/log.h"
#include "lib/util/clock.h"
#include "pbftd/config/own_client.h"
#include "vote.h"

#define IDLE		NSEC_PER_SEC
#define BUSY		(100 * NSEC_PER_MSEC)
/*
 * Voters vote on the store's size limit through reserved clients. Reinstall these clients' keys at
 * this interval, because pbftctl syncconf removes them from the module.
 */
#define REINSTALL	(10 * NSEC_PER_SEC)

struct voter {
	struct pbft_announce *announce;
	struct pbft_self_client client;
	struct pbft_proposal proposals[PBFT_VOTES_MAX];
	u32 count;
	/*
	 * Voters submit their votes on the store's size limit under reserved client ids. This is
	 * when we last installed the keys of those clients in our replica.
	 */
	u64 installed_at;
	/*
	 * Since when a quorum, including us, has had the keys needed to verify votes on the store's
	 * size limit; 0 while there is no such quorum.
	 */
	u64 quorum_since;
	u64 began;
};

#define for_each_proposal(p, v) \
	for (struct pbft_proposal *p = (v)->proposals; p < (v)->proposals + (v)->count; p++)

/* ---- the keys of the reserved client ids ----------------------------------------------- */

static void install_keys(struct voter *v, u64 now)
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
static bool peers_have_keys(struct voter *v, u64 now)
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

/* ---- submitting ------------------------------------------------------------------------ */

static void answered(void *arg, int err, u8 status, const void *data, u32 len)
{
	const struct pbft_result result = { .status = status, .data = data, .len = len };
	struct pbft_proposal *p = arg;

	p->in_flight = false;
	p->task->client->failed |= err;
	if (p->kind->answered)
		p->kind->answered(p, err ? NULL : &result);
}

static void submit(struct voter *v, struct pbft_proposal *p, u64 now)
{
	struct pbft_voter_op op;
	int err;

	if (p->kind->submitting)
		p->kind->submitting(p, now);
	memcpy(op.magic, p->kind->magic, sizeof(op.magic));
	op.value = cpu_to_le64(p->value);
	p->in_flight = true;
	err = pbft_self_client_open_voter(&v->client, p->task->d->config, p->backend) ?:
	      pbft_client_submit(v->client.session, &op, sizeof(op), p->timeout, answered, p);
	if (err) {
		answered(p, err, 0, NULL, 0);
		pbft_self_client_close(&v->client);
	}
}

/* Is a vote in flight that other votes must wait for? */
static bool is_voting(struct voter *v)
{
	for_each_proposal(p, v)
		if (p->in_flight && !(p->flags & PBFT_VOTE_FREQUENT))
			return true;
	return false;
}

static bool is_due(struct voter *v, const struct pbft_proposal *p)
{
	return p->flags & PBFT_VOTE_DUE && !p->in_flight &&
	       (p->flags & PBFT_VOTE_FREQUENT || !is_voting(v));
}

/* @flags has the flags of all proposals. */
static void submit_due(struct pbft_task *t, struct voter *v, int flags, u64 now)
{
	const bool have_keys = peers_have_keys(v, now);
	bool due = false;

	for_each_proposal(p, v) {
		if (!is_due(v, p))
			continue;
		due = true;
		if (have_keys)
			submit(v, p, now);
	}
	if (due && have_keys) {
		pbft_client_poll(v->client.session, 0);
	} else if (due) {
		pbft_announce_ask(v->announce, now);
		t->due = min(t->due, now + BUSY);
	} else if (!is_voting(v) && !(flags & PBFT_VOTE_FREQUENT)) {
		pbft_self_client_close(&v->client);
	}
	t->due = min(t->due, pbft_client_deadline(v->client.session));
}

static int vote(struct pbft_task *t, struct voter *v, u64 now)
{
	int flags = 0;

	/*
	 * Poll faster just after startup, so that the vote on the store's size limit begins as soon
	 * as the peers have announced that they support it.
	 */
	t->due = now + (now - v->began < IDLE ? BUSY : IDLE);
	pbft_self_client_poll(&v->client);
	for_each_proposal(p, v) {
		p->flags = p->kind->propose(p, now);
		if (p->flags < 0)
			return p->flags;
		flags |= p->flags;
	}
	install_keys(v, now);
	submit_due(t, v, flags, now);
	return 0;
}

static int run(struct pbft_task *t, u64 now)
{
	struct daemon *d = t->d;

	if (d->store->awaits_repair) {
		t->due = now + IDLE;
		return 0;
	}
	if (now < t->due && !d->store->apply->wakes_voter && !d->announce->changed)
		return 0;
	d->store->apply->wakes_voter = false;
	d->announce->changed = false;
	return pbft_daemon_error(d, vote(t, t->state, now), d->store->err);
}

static void end(struct pbft_task *t)
{
	struct voter *v = t->state;

	for_each_proposal(p, v) {
		if (p->kind->end)
			p->kind->end(p);
		free(p->state);
	}
}

static int begin(struct pbft_task *t)
{
	struct voter *v = t->state;
	struct daemon *d = t->d;

	if (d->store && !d->backend->can_vote && pbft_service_of(d->store)->tick)
		pbft_log(LOG_WARNING, "this daemon cannot report the time to the cluster, because %s; leases expire and compaction frees space only while a quorum of the voters reports it",
			 d->backend->why_no_client);
	if (!d->store || !d->backend->can_vote)
		return PBFT_TASK_UNUSED;
	v->announce = d->announce;
	v->began = now_ns();
	t->client = &v->client;
	for (; pbft_votes[v->count]; v->count++) {
		struct pbft_proposal *p = &v->proposals[v->count];

		*p = (struct pbft_proposal){
			.kind = pbft_votes[v->count], .task = t, .st = d->store, .backend = d->backend,
			.announce = d->announce, .began = v->began,
		};
		p->state = calloc(1, p->kind->size ?: 1);
		if (!p->state) {
			end(t);
			return pbft_daemon_error(d, -ENOMEM, "out of memory");
		}
		if (p->kind->begin)
			p->kind->begin(p);
	}
	return 0;
}

const struct pbft_task_ops pbft_voter_task = {
	.size = sizeof(struct voter), .eager = true, .begin = begin, .run = run, .end = end,
};
