// SPDX-License-Identifier: GPL-2.0
/*
 * The log: a ring of 2L slots, one for each sequence number in (h - L, h + L]. Here h is the low
 * water mark, and L is the size of the log window. Votes are cast only above h. The slots up to h
 * are kept in case a peer or our own application lags by less than L.
 *
 * Each slot holds its part of the paper's sets P and Q (protocol.rst, "What a replica remembers").
 * P is the digest that was prepared in the latest view. Q holds up to PBFT_Q_RING pre-prepared
 * digests, each with the latest view in which it was pre-prepared.
 *
 * When Q is full, a new digest replaces the one with the lowest view, but never the digest in P.
 * This eviction rule preserves the second highest view in Q, on which the choice of a new view's
 * batches relies.
 */
#include "core/internal.h"

struct pbft_slot *pbft_slot(struct pbft_core *c, u64 seq)
{
	struct pbft_slot *s = &c->slots[seq % c->ring];

	return seq && s->seq == seq ? s : NULL;
}

struct pbft_slot *pbft_slot_get(struct pbft_core *c, u64 seq)
{
	struct pbft_slot *s = &c->slots[seq % c->ring];

	if (s->seq == seq)
		return s;
	if (!seq || seq < s->seq || seq > pbft_high(c) ||
	    seq + c->cfg.l <= c->h)
		return NULL;
	pbft_slot_clear(c, s);
	s->seq = seq;
	return s;
}

/*
 * Is the proposed digest @d compatible with what has committed in this slot? A conflict does not
 * prove a fault, because the proposer may have missed the view in which the other batch committed.
 */
bool pbft_slot_agrees(const struct pbft_slot *s, const struct pbft_digest *d)
{
	return !s->committed || pbft_digest_eq(d, &s->cd);
}

void pbft_slot_unhold(struct pbft_core *c, struct pbft_slot *s)
{
	if (!s->held)
		return;
	s->held = false;
	pbft_batch_put(s->held_batch);
	s->held_batch = NULL;
	c->held_count--;
}

/*
 * Drop the slot's votes, which count in one view only. Keep what we have prepared and pre-prepared
 * (the paper's P and Q), and the committed batch.
 */
void pbft_slot_leave_view(struct pbft_core *c, struct pbft_slot *s)
{
	pbft_slot_unhold(c, s);
	if (s->pp)
		pbft_batch_put(s->batch);
	s->batch = NULL;
	s->pp = false;
	s->voted = false;
	s->prepared = false;
	s->nacked = 0;
	s->prep_seen = 0;
	s->prep_ok = 0;
	s->prep_old = 0;
	s->prep_early = 0;
	s->commit_seen = 0;
	s->commit_ok = 0;
	s->commit_old = 0;
	pbft_batch_put(s->spare);
	s->spare = NULL;
	if (s->want && !s->committed)
		pbft_unwant(c, s);
}

void pbft_slot_drop_pq(struct pbft_slot *s)
{
	u32 i;

	s->p_set = false;
	for (i = 0; i < PBFT_Q_RING; i++) {
		pbft_batch_put(s->q[i].batch);
		s->q[i].batch = NULL;
		s->q[i].used = false;
	}
}

/* Make the slot unused. Fields not reset here are only read while a flag or vote bit is set. */
void pbft_slot_clear(struct pbft_core *c, struct pbft_slot *s)
{
	pbft_slot_leave_view(c, s);
	pbft_slot_drop_pq(s);
	if (s->want)
		pbft_unwant(c, s);
	pbft_batch_put(s->cbatch);
	s->cbatch = NULL;
	s->seq = 0;
	s->committed = false;
	s->delivered = false;
	s->proof_seen = 0;
	s->pp_received_at = 0;
	s->active = 0;
}

/* ---- Q: the digests that we have pre-prepared in a slot ------------------- */

struct pbft_qent *pbft_q_find(struct pbft_slot *s, const struct pbft_digest *d)
{
	u32 i;

	for (i = 0; i < PBFT_Q_RING; i++)
		if (s->q[i].used && pbft_digest_eq(&s->q[i].d, d))
			return &s->q[i];
	return NULL;
}

static struct pbft_qent *q_victim(struct pbft_slot *s)
{
	struct pbft_qent *victim = NULL;
	u32 i;

	for (i = 0; i < PBFT_Q_RING; i++) {
		struct pbft_qent *e = &s->q[i];

		if (!e->used)
			return e;
		if (s->p_set && pbft_digest_eq(&e->d, &s->p_d))
			continue;
		if (!victim || e->view < victim->view)
			victim = e;
	}
	return victim;
}

void pbft_q_add(struct pbft_slot *s, const struct pbft_digest *d, u64 view,
		struct pbft_batch *batch)
{
	struct pbft_qent *e;
	u32 i;

	for (i = 0; i < PBFT_Q_RING; i++) {
		if (s->q[i].used && pbft_digest_eq(&s->q[i].d, d)) {
			s->q[i].view = view;
			return;
		}
	}
	e = q_victim(s);
	pbft_batch_put(e->batch);
	e->used = true;
	e->view = view;
	e->d = *d;
	e->batch = batch ? pbft_batch_get(batch) : NULL;
}

const struct pbft_copy *pbft_slot_copy(struct pbft_slot *s)
{
	const struct pbft_qent *e = pbft_q_find(s, &s->d);

	return pbft_batch_copy(e ? e->batch : s->batch);
}

/* ---- finding and fetching a slot's batch ---------------------------------- */

static bool body_is(const struct pbft_batch *b, const struct pbft_digest *d)
{
	return b && !b->missing && pbft_digest_eq(&b->digest, d);
}

struct pbft_batch *pbft_slot_body(const struct pbft_slot *s,
				  const struct pbft_digest *d)
{
	u32 i;

	if (s->pp && body_is(s->batch, d))
		return s->batch;
	if (body_is(s->cbatch, d))
		return s->cbatch;
	if (body_is(s->spare, d))
		return s->spare;
	if (s->held && body_is(s->held_batch, d))
		return s->held_batch;
	for (i = 0; i < PBFT_Q_RING; i++)
		if (s->q[i].used && body_is(s->q[i].batch, d))
			return s->q[i].batch;
	return NULL;
}

void pbft_want(struct pbft_core *c, struct pbft_slot *s, const struct pbft_digest *d,
	       bool at_once)
{
	if (s->want && pbft_digest_eq(&s->want_d, d))
		return;
	/* fetching the committed batch takes priority over one that is only proposed */
	if (s->want && s->committed && pbft_digest_eq(&s->want_d, &s->cd))
		return;
	if (!s->want)
		c->want_count++;
	/*
	 * want_turn selects the peer to ask. Reset it only for a new digest, so that a retry for
	 * the same batch asks a different peer.
	 */
	if (!pbft_digest_eq(&s->want_d, d))
		s->want_turn = 0;
	s->want = true;
	s->want_d = *d;
	s->want_asked = at_once ? 0 : c->now;
	if (at_once)
		pbft_trigger(c, PBFT_TRIGGER_WANT);
}

void pbft_unwant(struct pbft_core *c, struct pbft_slot *s)
{
	if (!s->want)
		return;
	s->want = false;
	c->want_count--;
}

void pbft_slot_fill(struct pbft_core *c, struct pbft_slot *s)
{
	struct pbft_batch *b;

	if (!s->committed || s->cbatch || pbft_digest_eq(&s->cd, &c->null_d))
		return;
	b = pbft_slot_body(s, &s->cd);
	if (!b)
		return;
	s->cbatch = pbft_batch_get(b);
	if (s->want && pbft_digest_eq(&s->want_d, &s->cd))
		pbft_unwant(c, s);
	pbft_trigger(c, PBFT_TRIGGER_COMMITTED);
}

void pbft_slot_commit(struct pbft_core *c, struct pbft_slot *s, const struct pbft_digest *d,
		      u64 view)
{
	struct pbft_batch *b;

	if (s->committed) {
		if (!pbft_digest_eq(&s->cd, d))
			pbft_invariant_failed(c, "two different batches committed at one sequence number: more than f faulty replicas");
		return;
	}
	s->committed = true;
	s->c_view = view;
	s->active = c->now;
	s->cd = *d;
	c->max_seen = max(c->max_seen, s->seq);
	b = pbft_slot_body(s, d);
	if (b)
		s->cbatch = pbft_batch_get(b);
	else if (!pbft_digest_eq(d, &c->null_d))
		pbft_want(c, s, d, true);
	pbft_trigger(c, PBFT_TRIGGER_COMMITTED);
}

u64 pbft_slot_after(const struct pbft_core *c, const struct pbft_slot *s)
{
	return s->prepared ? s->p_at : c->persists;
}

bool pbft_slot_done(const struct pbft_core *c, const struct pbft_slot *s)
{
	return s && s->committed &&
	       (s->cbatch || pbft_digest_eq(&s->cd, &c->null_d));
}

/*
 * Recompute last_committed for an application whose state ends with batch @seq.
 *
 * The value can decrease. After a restart of the replica, the batches that the application had
 * already executed count as committed, although our log lacks them. If an application with an older
 * state binds later, it needs those batches, so we must fetch them from peers. If no peer has them
 * any more, a state transfer follows: see fetch_state.c.
 */
void pbft_committed_from(struct pbft_core *c, u64 seq)
{
	u64 n;

	for (n = seq + 1; n <= c->last_committed; n++) {
		struct pbft_slot *s = pbft_slot_get(c, n);

		if (!s)
			break;
		if (!pbft_slot_done(c, s)) {
			c->last_committed = n - 1;
			break;
		}
	}
	c->last_committed = max(c->last_committed, seq);
}

/*
 * Does the slot's PRE-PREPARE still count as a vote? Another replica's PRE-PREPARE expires after a
 * while, like any vote (vote_expiry.c), but our own never does. A batch that the NEW-VIEW lists
 * does not expire either, because a quorum of VIEW-CHANGEs justifies it.
 */
bool pbft_pp_fresh(const struct pbft_core *c, const struct pbft_slot *s)
{
	return pbft_proposer(c, s->seq) == c->self || s->seq <= c->nv_max ||
	       pbft_vote_fresh(c, s->pp_received_at);
}
