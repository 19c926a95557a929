// SPDX-License-Identifier: GPL-2.0
/*
 * Decides when a client key is suspected, so that its requests need ENDORSEs (client_auth.c).
 *
 * Suspicion ends by time. What may have cost a view change is an offence, and its probation grows
 * with each repetition. What has cost only a short delay, and can also happen to a correct client,
 * makes the key suspected for two base timeouts.
 */
#include "core/internal.h"

/* The probation is t_max after the first offence, and four times longer after each further one. */
#define OFFENCES_MAX	4
/* One offence is forgotten after so many times t_max, which is a day by default. */
#define FORGET_AFTER	1440
#define VIEWS_WAITED_MAX	2
/*
 * The count of the view changes that a client has caused is reset once the client has caused none
 * for EXPIRY_WINDOW * t_max (the setting TimeoutMax).
 */
#define EXPIRY_WINDOW	60

/*
 * The key of @cl is suspected. All users of a key share the blame, or a faulty client could repeat
 * its attack under each of its sub-client ids.
 */
void pbft_suspect_inherit(struct pbft_core *c, struct pbft_client *cl)
{
	u32 i;

	if (cl->suspected)
		return;
	cl->endorsements = kzalloc(c->n * sizeof(*cl->endorsements), PBFT_GFP_CLIENT);
	if (!cl->endorsements)
		return;
	cl->suspected = true;
	list_del_init(&cl->prop_node);
	for (i = 0; i < PBFT_CLIENT_WINDOW; i++) {
		if (!cl->pending[i].buf)
			continue;
		cl->pending[i].timing = (struct pbft_request_timing){ };
		cl->pending[i].endorsed = 0;
		pbft_endorse_suspected(c, cl, &cl->pending[i], true);
	}
	pbft_client_wait(c, cl);
}

/* Ids without a pending request become suspected when their next request or ENDORSE arrives. */
static void suspect_key(struct pbft_core *c, struct pbft_client *cl, u64 duration)
{
	struct pbft_client *owner = cl->owner, *user;
	bool known = pbft_key_suspected(cl, c->now);

	owner->suspicion.until = max(owner->suspicion.until, c->now + duration);
	pbft_suspect_inherit(c, cl);
	if (known)
		return;
	c->cnt.suspicions++;
	list_for_each_entry(user, &cl->key->users, user_node)
		if (user->pend_count)
			pbft_suspect_inherit(c, user);
}

void pbft_suspect_briefly(struct pbft_core *c, struct pbft_client *cl)
{
	suspect_key(c, cl, 2 * c->cfg.t_base);
}

static void count_offence(struct pbft_core *c, struct pbft_client *cl)
{
	struct pbft_suspicion *key = &cl->owner->suspicion;
	u64 forgotten;

	if (c->now >= key->probation_until) {
		forgotten = (c->now - key->probation_until) / c->cfg.t_max / FORGET_AFTER;
		key->offences -= min_t(u64, key->offences, forgotten);
		key->offences += key->offences < OFFENCES_MAX;
		key->probation_until = c->now + (c->cfg.t_max << 2 * (key->offences - 1));
	}
	suspect_key(c, cl, key->probation_until - c->now);
}

/*
 * A request of @cl has timed out and caused a view change. If that keeps happening, suspect its key
 * of sending MACs that are valid only at some replicas. Return: true if it is suspected for that.
 */
static bool on_expired(struct pbft_core *c, struct pbft_client *cl)
{
	struct pbft_suspicion *key = &cl->owner->suspicion;

	if (key->expired && key->expired_view == c->view)
		return false;
	/*
	 * Reset the count of view changes that this key has caused, but only after a long time
	 * without a timeout. An executed request must not reset it, because a faulty client can mix
	 * valid requests with its bad ones.
	 */
	if (!pbft_within(c, key->expired, EXPIRY_WINDOW * c->cfg.t_max)) {
		key->views_waited = 0;
		key->outlasted = 0;
	}
	key->outlasted |= BIT_ULL(c->proposer);
	key->expired = c->now;
	key->expired_view = c->view;
	key->proposer = BIT_ULL(c->proposer) & pbft_others(c);
	if (++key->views_waited < VIEWS_WAITED_MAX)
		return false;
	count_offence(c, cl);
	return true;
}

/*
 * Could the replicas have ordered a valid request? No client can silence a replica or stall its
 * disk. PINGs prove nothing, because they do not wait for the disk. Neither do early votes, so
 * while a batch is stuck we need a quorum's STATUS messages, which are then frequent.
 */
static bool replicas_work(const struct pbft_core *c, u64 timeout)
{
	const u64 seen = max(c->primary_seen_at, c->peers[c->proposer].status_at);
	u64 working = BIT_ULL(c->self);

	if (!pbft_proposes(c) && !pbft_within(c, seen, 3 * c->cfg.t_heartbeat / 2))
		return false;
	if (c->max_seen <= c->last_committed || pbft_within(c, c->commit_progress, timeout / 2))
		return true;
	for (u32 i = 0; i < c->n; i++)
		if (pbft_within(c, c->peers[i].status_at, timeout / 2 + c->cfg.t_status))
			working |= BIT_ULL(i);
	return pbft_is_quorum(&c->voters, working);
}

/*
 * The view is ending. Count this view change against each key with a request that has waited for
 * @timeout or longer, because that request may have caused it. But if NACKs have named the key that
 * stalled the view, the others have only waited behind it.
 */
void pbft_clients_expired(struct pbft_core *c, u64 timeout)
{
	bool stalled_by_macs = c->wrong_macs_at > c->entered &&
			       c->max_seen + c->held_count > c->last_committed;
	struct pbft_client *cl;

	if (!replicas_work(c, timeout))
		return;
restart:
	list_for_each_entry(cl, &c->waiting, wait_node) {
		if (cl->wait_since + timeout > c->now)
			break;
		if (stalled_by_macs && c->now >= cl->owner->suspicion.probation_until)
			continue;
		/* A suspicion moves all clients of the key on this list. */
		if (on_expired(c, cl))
			goto restart;
	}
}

/* Add the replicas @by to @r. Return true if they include a correct one, and then start anew. */
static bool confirmed_by(const struct pbft_core *c, struct pbft_reporters *r, u64 by)
{
	if (!r->who || !pbft_vote_fresh(c, r->since))
		*r = (struct pbft_reporters){ .since = c->now };
	r->who |= by;
	if (!pbft_has_honest(&c->voters, r->who))
		return false;
	r->who = 0;
	return true;
}

/* Replica @by could not authenticate a proposed request of @client. */
void pbft_suspect_nacked(struct pbft_core *c, u32 client, u32 by)
{
	struct pbft_client *cl = pbft_client_or_owner(c, client);

	if (!cl || !confirmed_by(c, &cl->owner->suspicion.nacked, BIT_ULL(by)))
		return;
	c->wrong_macs_at = c->now;
	count_offence(c, cl);
}

/* The replicas @by have a request of @cl that we cannot order, or lack one that we proposed. */
void pbft_suspect_disputed(struct pbft_core *c, struct pbft_client *cl, u64 by)
{
	if (confirmed_by(c, &cl->owner->suspicion.refused, by))
		pbft_suspect_briefly(c, cl);
}
