// SPDX-License-Identifier: GPL-2.0
/*
 * The three phases (Castro and Liskov 2002, section 4.3): PRE-PREPARE, PREPARE, COMMIT, in the
 * current view. Votes count in one view only. Only their outcome survives a view change: the
 * prepared (P) and pre-prepared (Q) digests, and the committed batches.
 *
 * A batch passes these functions, in this order. They are in this file unless another is named.
 *
 *   pbft_on_request()         queues a client's request (request.c)
 *   pbft_propose()            builds the batch and its PRE-PREPARE at the proposer (propose.c)
 *   pbft_on_pre_prepare()     checks that message at a backup
 *   hold(), try_held()        keep the batch there until its requests are present and authentic
 *   pbft_accept()             enters it into the log, at the proposer and at each backup
 *   vote()                    sends the proposer's PRE-PREPARE, or a backup's PREPARE
 *   pbft_on_prepare()         counts a PREPARE; pbft_on_prepare_early() counts a PREPARE-EARLY
 *   check_prepared()          sends our COMMIT once the batch is prepared
 *   pbft_on_commit()          counts a COMMIT
 *   check_committed()         commits the batch once a quorum of COMMITs match
 *   pbft_advance_committed()  takes the committed batches in sequence (deliver.c)
 *   pbft_deliver()            passes the batch to the application (deliver.c)
 *   pbft_executed()           takes the results, and replies to the clients (../app_api.c)
 *
 * With tentative execution, the last two can also run before the batch commits: see tentative.c.
 */
#include "core/internal.h"

/* ---- sending and counting PREPAREs and COMMITs ---------------------------- */

/*
 * Send a PREPARE before its journal record is durable. It includes a hash of the client MACs in our
 * copy of the batch: see early_vote.c.
 */
static void prepare_early(struct pbft_core *c, struct pbft_slot *s, u64 after)
{
	struct pbft_buf *buf = pbft_msg(c, PBFT_PREPARE_EARLY, sizeof(struct pbft_early_vote),
					c->view, s->seq);
	struct pbft_early_vote *m;

	if (buf) {
		m = (void *)buf->data;
		m->digest = s->d;
		m->copy = *pbft_slot_copy(s);
	}
	pbft_send_after(c, after, pbft_others(c), PBFT_AUTH_MAC, buf);
}

static void send_vote(struct pbft_core *c, u8 type, struct pbft_slot *s)
{
	struct pbft_buf *buf = pbft_msg(c, type, sizeof(struct pbft_vote),
					c->view, s->seq);

	if (buf)
		((struct pbft_vote *)buf->data)->digest = s->d;
	s->active = c->now;
	pbft_send(c, pbft_others(c), PBFT_AUTH_MAC, buf);
}

/* Return those replicas in @seen whose entry in @votes is digest @d. */
static u64 matching(u64 seen, const struct pbft_digest *votes, const struct pbft_digest *d)
{
	u64 ok = 0;

	for (; seen; seen &= seen - 1)
		if (pbft_digest_eq(&votes[__ffs64(seen)], d))
			ok |= seen & -seen;
	return ok;
}

/*
 * Replica @from has sent a PREPARE-EARLY (a PREPARE that is not yet durable), which includes a hash
 * of the client MACs in its copy of the batch. Does our copy have the same MACs?
 */
static bool same_copy(struct pbft_slot *s, u32 from)
{
	return !memcmp(&s->prep_copy[from], pbft_slot_copy(s), sizeof(struct pbft_copy));
}

static void count_prepares(struct pbft_slot *s)
{
	u64 early;

	s->prep_ok = matching(s->prep_seen, s->prep, &s->d);
	for (early = s->prep_ok & s->prep_early; early; early &= early - 1)
		if (!same_copy(s, __ffs64(early)))
			s->prep_ok &= ~(early & -early);
}

static void check_committed(struct pbft_core *c, struct pbft_slot *s)
{
	u64 left = s->commit_seen;

	if (s->committed)
		return;
	if (s->pp && pbft_is_quorum(&c->voters, s->commit_ok)) {
		pbft_slot_commit(c, s, &s->d, c->view);
		return;
	}
	/*
	 * A quorum of matching COMMITs commits the batch even if we have not prepared it, because f
	 * + 1 of the senders are correct and have prepared it.
	 */
	while (!s->pp && pbft_is_quorum(&c->voters, left)) {
		u32 i = __ffs64(left);
		u64 same = matching(left, s->commit, &s->commit[i]);

		if (pbft_is_quorum(&c->voters, same)) {
			struct pbft_digest d = s->commit[i];

			pbft_slot_commit(c, s, &d, c->view);
			return;
		}
		left &= ~same;
	}
}

static void advance_prepared(struct pbft_core *c)
{
	u64 base = max(c->h, c->low);
	const struct pbft_slot *s;

	c->prepared = max(c->prepared, base);
	while ((s = pbft_slot(c, c->prepared + 1)) && s->prepared)
		c->prepared++;
}

/*
 * Does a quorum accept the timestamp of the slot's batch? In the crash-fault model that suffices to
 * prepare the batch. In that model a proposer never sends two batches for one sequence number, so
 * PREPAREs serve only to confirm the timestamp. The timestamp must be confirmed before the batch is
 * prepared, because later views do not check it again.
 *
 * A peer counts towards that quorum even without a vote, if its last reported clock shows that it
 * would accept the timestamp. Batches from a NEW-VIEW need no check, because they were prepared
 * before.
 */
static bool time_confirmed(const struct pbft_core *c, const struct pbft_slot *s)
{
	u64 who = s->prep_ok | s->commit_ok | BIT_ULL(c->self) | BIT_ULL(pbft_proposer(c, s->seq));

	return s->seq <= c->nv_max || pbft_is_quorum(&c->voters, who) ||
	       pbft_is_quorum(&c->voters, who | pbft_clocks_allow(c, s->batch));
}

static inline bool has_certificate(const struct pbft_core *c, const struct pbft_slot *s)
{
	return pbft_is_quorum(&c->voters, s->prep_ok | BIT_ULL(pbft_proposer(c, s->seq))) ||
	       (c->cfg.crash_only && time_confirmed(c, s));
}

static void check_prepared(struct pbft_core *c, struct pbft_slot *s)
{
	if (s->prepared || !s->voted || !has_certificate(c, s) || !pbft_pp_fresh(c, s))
		return;
	s->prepared = true;
	advance_prepared(c);
	s->p_set = true;
	s->p_view = c->view;
	s->p_d = s->d;
	pbft_persist(c, PBFT_REC_PREPARED, s->seq, c->view, &s->d, NULL, NULL);
	s->p_at = c->persists;
	if (s->seq == c->tentative.seq)
		pbft_tentative_reply(c, s);	/* first, because a client waits for it */
	send_vote(c, PBFT_COMMIT, s);
	s->commit[c->self] = s->d;
	s->commit_seen |= BIT_ULL(c->self);
	s->commit_ok |= BIT_ULL(c->self);
	check_committed(c, s);
	if (c->tentative.allowed && !c->tentative.at_vote)
		pbft_trigger(c, PBFT_TRIGGER_VOTED);
}

void pbft_vote_marks_get(const struct pbft_core *c, struct pbft_vote_marks *at)
{
	WRITE_ONCE(at->view, c->view);
	WRITE_ONCE(at->prepared, c->prepared);
	WRITE_ONCE(at->committed, c->last_committed);
}

bool pbft_vote_late(const struct pbft_vote_marks *at, const struct pbft_head *head)
{
	u64 view = READ_ONCE(at->view);

	if (head->type != PBFT_COMMIT && head->type != PBFT_PREPARE &&
	    head->type != PBFT_PREPARE_EARLY)
		return false;
	if (head->view != view)
		return head->view < view;
	return head->seq <= (head->type == PBFT_COMMIT ? READ_ONCE(at->committed) :
							 READ_ONCE(at->prepared));
}

/*
 * Is the sender the proposer for this view and sequence number? With proposer rotation, the
 * proposers of a view are unknown until we have entered it.
 */
static inline bool from_proposer(const struct pbft_core *c, const struct pbft_packet *pkt)
{
	if (likely(!c->cfg.turn) || pkt->head.view != c->view)
		return pkt->head.sender == pbft_primary(c, pkt->head.view);
	return !c->pending && pkt->head.sender == pbft_proposer(c, pkt->head.seq);
}

/*
 * Return the log slot for the PREPARE or COMMIT in @pkt, or NULL if the message is for another view
 * or outside the log window.
 */
static struct pbft_slot *vote_slot(struct pbft_core *c,
				   const struct pbft_packet *pkt)
{
	if (pkt->head.view != c->view || pkt->head.seq <= c->low ||
	    !pbft_in_window(c, pkt->head.seq)) {
		c->cnt.votes_ignored++;
		if (pkt->head.view > c->view || pkt->head.seq > pbft_high(c))
			c->dropped_at = c->now;
		return NULL;
	}
	return pbft_slot_get(c, pkt->head.seq);
}

/*
 * Record the vote of replica @from, and return true if it is new. A replica's first vote counts
 * until it expires (vote_expiry.c). Repeating the vote postpones that, by clearing the replica's
 * bit in *@old. A second vote with a different digest is evidence that the replica is faulty.
 */
static inline bool record_vote(struct pbft_core *c, u32 from, u64 *seen, u64 *old,
			       struct pbft_digest *votes, const struct pbft_digest *d)
{
	if (*seen & BIT_ULL(from)) {
		c->cnt.votes_ignored++;
		if (pbft_digest_eq(&votes[from], d))
			*old &= ~BIT_ULL(from);
		else
			pbft_evidence(c, from);
		return false;
	}
	*seen |= BIT_ULL(from);
	votes[from] = *d;
	return true;
}

/*
 * Record a PREPARE, and return true if it is new. It also counts as new if it replaces the sender's
 * PREPARE-EARLY (sent before it was durable). The PREPARE-EARLY counted only if the sender's copy
 * of the batch had the same client MACs as ours, whereas a PREPARE has no such condition.
 */
static bool record_prepare(struct pbft_core *c, struct pbft_slot *s, u32 from,
			   const struct pbft_digest *d)
{
	if (s->prep_early & BIT_ULL(from) && pbft_digest_eq(&s->prep[from], d)) {
		s->prep_early &= ~BIT_ULL(from);
		s->prep_old &= ~BIT_ULL(from);
		return true;
	}
	return record_vote(c, from, &s->prep_seen, &s->prep_old, s->prep, d);
}

/*
 * A PREPARE has arrived that matches no batch accepted in slot @s. If a batch is waiting to be
 * accepted there, check it again, because the PREPARE may show that its requests are authentic.
 */
static void note_deferred_prepare(struct pbft_core *c, const struct pbft_slot *s)
{
	if (s->held)
		pbft_trigger_held(c, s->seq);
	else if (s->seq <= c->nv_max)
		pbft_trigger(c, PBFT_TRIGGER_ENTRY);
}

void pbft_on_prepare(struct pbft_core *c, const struct pbft_packet *pkt)
{
	const struct pbft_digest *d = &((const struct pbft_vote *)pkt->data)->digest;
	u32 from = pkt->head.sender;
	struct pbft_slot *s;

	/* ignore a PREPARE from the proposer, because its PRE-PREPARE already counts as its vote */
	if (from_proposer(c, pkt))
		return;
	s = vote_slot(c, pkt);
	if (!s || !record_prepare(c, s, from, d))
		return;
	c->cnt.prepares++;
	if (s->pp && pbft_digest_eq(d, &s->d)) {
		s->prep_ok |= BIT_ULL(from);
		check_prepared(c, s);
	} else {
		note_deferred_prepare(c, s);
	}
}

void pbft_on_prepare_early(struct pbft_core *c, const struct pbft_packet *pkt)
{
	const struct pbft_early_vote *m = pkt->data;
	u32 from = pkt->head.sender;
	struct pbft_slot *s;

	if (from_proposer(c, pkt))
		return;
	s = vote_slot(c, pkt);
	if (!s || !record_vote(c, from, &s->prep_seen, &s->prep_old, s->prep, &m->digest))
		return;
	c->cnt.prepares++;
	s->prep_early |= BIT_ULL(from);
	s->prep_copy[from] = m->copy;
	if (s->pp && pbft_digest_eq(&m->digest, &s->d) && same_copy(s, from)) {
		s->prep_ok |= BIT_ULL(from);
		check_prepared(c, s);
	} else {
		note_deferred_prepare(c, s);
	}
}

void pbft_on_commit(struct pbft_core *c, const struct pbft_packet *pkt)
{
	const struct pbft_digest *d = &((const struct pbft_vote *)pkt->data)->digest;
	u32 from = pkt->head.sender;
	struct pbft_slot *s = vote_slot(c, pkt);

	if (!s || !record_vote(c, from, &s->commit_seen, &s->commit_old, s->commit, d))
		return;
	c->cnt.commits++;
	if (s->pp && pbft_digest_eq(d, &s->d))
		s->commit_ok |= BIT_ULL(from);
	/* in the crash-fault model a COMMIT also counts as a PREPARE: see time_confirmed() */
	if (unlikely(c->cfg.crash_only))
		check_prepared(c, s);
	check_committed(c, s);
}

/* ---- accepting a PRE-PREPARE ---------------------------------------------- */

/*
 * Vote for the batch, and journal the vote. The vote is usually sent without waiting for that
 * record: see early_vote.c.
 */
static void vote(struct pbft_core *c, struct pbft_slot *s, struct pbft_buf *pre_prepare)
{
	bool early = pbft_vote_early(c, s->seq, s->batch);
	u64 after = early ? pbft_early_after(c, s->seq) : 0;

	c->cnt.early += early;
	pbft_q_add(s, &s->d, c->view, s->batch);
	s->voted = true;
	c->tentative.deferred |= c->tentative.allowed;
	pbft_persist(c, PBFT_REC_PRE_PREPARED, s->seq, c->view, &s->d, s->batch, NULL);
	s->active = c->now;
	if (pre_prepare)
		pbft_send_after(c, early ? after : c->persists, pbft_others(c), PBFT_AUTH_MAC,
				pbft_buf_get(pre_prepare));
	if (pbft_proposer(c, s->seq) == c->self) {
		pbft_clients_proposed(c, s->batch, s->seq);
		return;
	}
	/*
	 * In the crash-fault model a COMMIT also counts as a PREPARE. If the batch's timestamp is
	 * already confirmed, we can send our COMMIT at once, so skip the PREPARE.
	 */
	if (c->cfg.crash_only && time_confirmed(c, s))
		return;
	if (early)
		prepare_early(c, s, after);
	else
		send_vote(c, PBFT_PREPARE, s);
	s->prep[c->self] = s->d;
	s->prep_seen |= BIT_ULL(c->self);
	s->prep_ok |= BIT_ULL(c->self);
}

void pbft_accept(struct pbft_core *c, struct pbft_slot *s,
		 const struct pbft_digest *d, struct pbft_batch *batch,
		 struct pbft_buf *pre_prepare)
{
	s->d = *d;
	s->batch = batch ? pbft_batch_get(batch) : NULL;
	s->pp = true;
	/* An accepted proposal shows that the primary is alive; a rejected one does not. */
	c->primary_seen_at = c->now;
	pbft_slot_unhold(c, s);
	c->max_seen = max(c->max_seen, s->seq);
	s->commit_ok = matching(s->commit_seen, s->commit, d);
	if (pbft_may_vote(c) && !pbft_vote_lost(c, s->seq))
		vote(c, s, pre_prepare);
	count_prepares(s);
	check_prepared(c, s);
	check_committed(c, s);
	pbft_slot_fill(c, s);
}

static bool time_ok(const struct pbft_core *c, const struct pbft_batch *b)
{
	u64 local = pbft_clock(c);

	if (!c->cfg.clock_skew || !b->count)
		return true;
	return b->time - local <= c->cfg.clock_skew ||
	       local - b->time <= c->cfg.clock_skew;
}

/*
 * Have f other backups sent a PREPARE for @d? Together with the proposer they are f + 1 replicas,
 * so at least one correct replica has authenticated the batch's requests.
 */
static bool others_prepared(const struct pbft_core *c, const struct pbft_slot *s,
			    const struct pbft_digest *d)
{
	u64 ok = matching(s->prep_seen, s->prep, d) & pbft_others(c);

	return pbft_has_honest(&c->voters, ok | BIT_ULL(pbft_proposer(c, s->seq)));
}

bool pbft_authentic(struct pbft_core *c, const struct pbft_slot *s,
		    const struct pbft_batch *b)
{
	u32 i;

	for (i = 0; i < b->count; i++)
		if (!b->items[i].authentic &&
		    !pbft_item_endorsed(c, &b->items[i], &b->digests[i]))
			return others_prepared(c, s, &b->digest);
	return true;
}

static void try_held(struct pbft_core *c, struct pbft_slot *s)
{
	struct pbft_batch *b = s->held_batch;

	if (!s->held || c->pending || c->stopped)
		return;
	/* drop the waiting PRE-PREPARE if a different batch has committed in this slot meanwhile */
	if (!pbft_slot_agrees(s, &s->held_d)) {
		pbft_slot_unhold(c, s);
		return;
	}
	pbft_batch_fill(c, b);
	if (b->missing)
		return;
	if (pbft_batch_wire_size(b) > pbft_batch_limit(&c->cfg)) {
		pbft_slot_unhold(c, s);
		return;
	}
	if (!pbft_authentic(c, s, b)) {
		pbft_send_nack(c, s);
		return;
	}
	if (s->want && pbft_digest_eq(&s->want_d, &b->digest))
		pbft_unwant(c, s);
	pbft_accept(c, s, &b->digest, b, NULL);
}

void pbft_try_held(struct pbft_core *c)
{
	u64 seq = max(c->held_from, c->h + 1), last = min(c->held_to, pbft_high(c));

	c->held_from = U64_MAX;
	c->held_to = 0;
	for (; c->held_count && seq <= last; seq++) {
		struct pbft_slot *s = pbft_slot(c, seq);

		if (s && s->held)
			try_held(c, s);
	}
}

/*
 * Keep a PRE-PREPARE that cannot be accepted yet, one for each sequence number. A retransmission
 * may carry requests that the first message lacked. If a request's MAC was valid in one of the two
 * messages, it counts as valid in the message that we keep.
 */
static void hold(struct pbft_core *c, struct pbft_slot *s, struct pbft_batch *b)
{
	struct pbft_batch *old = NULL;

	if (s->held && pbft_digest_eq(&s->held_d, &b->digest)) {
		old = s->held_batch;
		pbft_batch_inherit(b, old);
		pbft_batch_inherit(old, b);
	}
	if (old && old->missing <= b->missing) {
		pbft_batch_put(b);
	} else {
		pbft_slot_unhold(c, s);
		s->held = true;
		s->held_d = b->digest;
		s->held_batch = b;
		c->held_count++;
		c->cnt.held++;
	}
	/* fetch the batch only after a delay, because its large requests may still be in transit */
	if (s->held_batch->missing)
		pbft_want(c, s, &s->held_d, false);
}

static void on_duplicate_pp(struct pbft_core *c, struct pbft_slot *s,
			    const struct pbft_digest *d)
{
	if (!pbft_digest_eq(d, &s->d)) {
		pbft_evidence(c, pbft_proposer(c, s->seq));
		return;
	}
	s->pp_received_at = c->now;
	check_prepared(c, s);
}

void pbft_on_pre_prepare(struct pbft_core *c, const struct pbft_packet *pkt,
			 const struct pbft_verdict *verdict)
{
	const struct pbft_digest *digest =
		&((const struct pbft_pre_prepare *)pkt->data)->digest;
	u64 seq = pkt->head.seq;
	struct pbft_batch *b;
	struct pbft_slot *s;

	if (c->pending && pkt->head.view >= c->view)
		c->dropped_at = c->now;
	if (!from_proposer(c, pkt))
		return;
	if (c->pending) {
		c->cnt.votes_ignored++;
		return;
	}
	s = vote_slot(c, pkt);
	if (!s)
		return;
	/*
	 * Ignore the PRE-PREPARE if we have accepted one for this sequence number already, or if
	 * the NEW-VIEW has decided its batch.
	 */
	if (s->pp || seq <= c->nv_max) {
		if (s->pp)
			on_duplicate_pp(c, s, digest);
		return;
	}
	if (!pbft_slot_agrees(s, digest)) {
		c->cnt.votes_ignored++;
		return;
	}
	b = pbft_batch_parse(c, pkt, verdict);
	if (!b)
		return;
	pbft_batch_fill(c, b);
	if (!time_ok(c, b))
		c->cnt.clock_refused++;
	if (!pbft_batch_valid(b) || !time_ok(c, b)) {
		pbft_batch_put(b);
		return;
	}
	c->cnt.pre_prepares++;
	s->pp_received_at = c->now;
	if (!b->count) {
		pbft_batch_put(b);
		pbft_accept(c, s, &c->null_d, NULL, NULL);
		return;
	}
	hold(c, s, b);
	try_held(c, s);
	pbft_slot_fill(c, s);
}
