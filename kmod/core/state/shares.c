// SPDX-License-Identifier: GPL-2.0
/*
 * Limits the time of the roles to which an administrator has given a share
 * (Documentation/internals/fairness.rst). The keys of such a role are together in one short batch
 * at a time, and rest after it, even if the applications are idle.
 *
 * The application says which share a key has, and how long a rest each request has earned. It
 * derives both from the log and the state, so a backup needs no word of the proposer to know them.
 */
#include "core/internal.h"

/* A batch holds this part of the timeout as a share's expected work, or one request. */
#define BATCH_PART	1024
/* Timers that have run for this part of the timeout are restarted if they cover a rest. */
#define EXCUSE_PART	4

void pbft_share_executed(struct pbft_core *c, struct pbft_client_key *key, u32 number, u64 rest)
{
	struct pbft_share *s = number ? &c->schedule.shares[number] : NULL;

	if (key->share != s)
		key->share_round = 0;
	key->share = s;
	if (!s)
		return;
	c->cnt.rests++;
	s->rests_until = max(s->rests_until, c->now) + rest;
	s->rests_until = min(s->rests_until, c->now + c->cfg.t_base / PBFT_REST_PART);
	c->schedule.last_rest_ends = max(c->schedule.last_rest_ends, s->rests_until);
}

void pbft_share_committed(struct pbft_client_key *key, u64 seq, u32 requests)
{
	struct pbft_share *s = key->share;

	if (s->committed_seq != seq) {
		s->previous_seq = s->committed_seq;
		s->committed_seq = seq;
		s->round += s->repeated;
		s->repeated = false;
	}
	s->repeated |= requests > 1 || key->share_round == s->round + 1;
	key->share_round = s->round + 1;
}

/* If the role's requests have not executed lately, something other than the share holds them. */
bool pbft_share_holds_back(const struct pbft_core *c, u32 client, u64 now)
{
	const struct pbft_client *owner = pbft_client_or_owner(c, client), *cl;

	if (!owner || !owner->key->share || now >= owner->key->share->rests_until + c->cfg.t_base)
		return false;
	list_for_each_entry(cl, &owner->key->users, user_node)
		if (!list_empty(&cl->wait_node))
			return true;
	return false;
}

/* ---- the proposer --------------------------------------------------------- */

bool pbft_share_has_room(const struct pbft_core *c, const struct pbft_share *s)
{
	/* A view change may have dropped our batch. */
	const u64 proposed = s->proposed_view == c->view ? s->proposed_seq : 0;

	if (proposed == c->next_seq)
		return s->in_batch < c->cfg.t_base / BATCH_PART;
	return c->now >= s->rests_until &&
	       (c->fetching || (proposed <= c->last_committed && s->committed_seq <= c->schedule.released));
}

void pbft_share_picked(struct pbft_core *c, const struct pbft_client_key *key)
{
	struct pbft_share *s = key->share;

	if (s->proposed_view != c->view || s->proposed_seq != c->next_seq)
		s->in_batch = 0;
	s->in_batch += key->cost;
	s->proposed_view = c->view;
	s->proposed_seq = c->next_seq;
}

/* ---- the backups ---------------------------------------------------------- */

/*
 * A rest is no excuse for a request that round robin has passed over, or the proposer could serve
 * the role's other requests for ever. That evidence (pace.c) must outlast the timer's restarts.
 */
void pbft_shares_excuse(struct pbft_core *c)
{
	struct pbft_client *cl, *next;

	list_for_each_entry_safe(cl, next, &c->waiting, wait_node) {
		const bool timed = cl->timing.since >= cl->wait_since;

		if (cl->wait_since >= c->schedule.last_rest_ends ||
		    pbft_within(c, cl->wait_since, c->cfg.t_base / EXCUSE_PART))
			break;
		if (!cl->key->share || cl->wait_since >= cl->key->share->rests_until ||
		    (timed && cl->timing.passed_over))
			continue;
		pbft_client_wait(c, cl);
		if (timed)
			cl->timing.since = c->now;
	}
}
