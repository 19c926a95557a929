// SPDX-License-Identifier: GPL-2.0
/*
 * Is that all we ever promised? A journal that is whole may still be an old one: a copy was put
 * back, or a disk went back to a snapshot. Only those who have heard us speak since can tell
 * what is missing (Documentation/internals/protocol.rst, "An old memory").
 *
 * Every promise is a record, and records are counted. A STATUS says how many there are, and in
 * which view. Peers keep the highest of that. It never falls while a memory lasts. It does not
 * fall when one is lost either: who has forgotten votes again in higher views than before. So
 * if a peer has heard of more than is on record here, it lies or we have forgotten. If f + 1
 * have, they do not all lie.
 *
 * A replica that resumes asks first. Until a quorum, itself included, has answered it is as if
 * it were not up yet. It misses nothing by that which others would not send again. All answer,
 * also those that wait for answers themselves. So replicas that come up together do not wait
 * for one another. If a peer hears of more later, the replica asks all again, but is not silent
 * meanwhile: f liars could silence it for ever.
 */
#include "core/internal.h"

/* ---- what we say, and what others said ------------------------------------- */

/*
 * 0: our view is not on record, and must not be held against us. Or we have forgotten, and
 * nobody need remind us.
 */
u64 pbft_rollback_check_records(const struct pbft_core *c)
{
	if (!pbft_may_vote(c) || (c->pending && c->vc[c->self].view != c->view))
		return 0;
	return c->records;
}

static bool beyond(u64 view, u64 records, u64 than_view, u64 than_records)
{
	return view > than_view || (view == than_view && records > than_records);
}

static void tell(struct pbft_core *c, u32 to, u64 nonce)
{
	const struct pbft_known_peer *p = &c->peers[to];
	struct pbft_heard *m;
	struct pbft_buf *buf = pbft_msg(c, PBFT_HEARD, sizeof(*m), p->said_view, 0);

	if (buf) {
		m = (void *)buf->data;
		m->nonce = cpu_to_le64(nonce);
		m->records = cpu_to_le64(p->said_records);
	}
	pbft_answer(c, to, PBFT_AUTH_MAC, buf);
}

/*
 * Old STATUSes are as true as new ones. Of a sender ahead of us we remember our own view: that is
 * true as well. If it lied, it votes in views beyond that after its next recovery. Else it would
 * be told for ever that it has forgotten.
 */
void pbft_rollback_check_note(struct pbft_core *c, u32 from, u64 view, u64 records)
{
	struct pbft_known_peer *p = &c->peers[from];

	view = min(view, c->view);
	if (records && beyond(view, records, p->said_view, p->said_records)) {
		p->said_view = view;
		p->said_records = records;
	}
}

/* It says less than it did: it may not know that it has forgotten. */
void pbft_rollback_check_remind(struct pbft_core *c, u32 to, u64 view, u64 records)
{
	const struct pbft_known_peer *p = &c->peers[to];

	if (records && beyond(p->said_view, p->said_records, view, records))
		tell(c, to, 0);
}

/* ---- asking ---------------------------------------------------------------- */

static void question(struct pbft_core *c, u64 to)
{
	struct pbft_buf *buf = pbft_msg(c, PBFT_QUERY_STABLE,
					sizeof(struct pbft_query_stable), c->view,
					PBFT_QUERY_HEARD);

	if (buf)
		((struct pbft_query_stable *)buf->data)->nonce =
			cpu_to_le64(c->witnesses.nonce);
	pbft_send(c, to, PBFT_AUTH_MAC, buf);
}

static void ask(struct pbft_core *c)
{
	c->witnesses.asked = c->now;
	c->witnesses.greeted = 0;
	question(c, pbft_others(c));
}

void pbft_on_query_heard(struct pbft_core *c, const struct pbft_packet *pkt)
{
	const struct pbft_query_stable *q = pkt->data;
	u64 from = BIT_ULL(pkt->head.sender);

	tell(c, pkt->head.sender, le64_to_cpu(q->nonce));
	/* it has come up after us, and has missed our question */
	if (c->witnesses.waits && !((c->witnesses.answered | c->witnesses.greeted) & from)) {
		c->witnesses.greeted |= from;
		question(c, from);
	}
}

static void begin(struct pbft_core *c, bool wait)
{
	c->witnesses.waits = wait;
	c->witnesses.nonce = pbft_nonce(c);
	c->witnesses.answered = 0;
	c->witnesses.denied = 0;
	c->witnesses.since = c->now;
	c->witnesses.records = c->records;
	ask(c);
}

void pbft_rollback_check_start(struct pbft_core *c)
{
	begin(c, true);
}

void pbft_doubt(struct pbft_core *c, u64 now)
{
	c->now = max(c->now, now);
	if (c->stopped)
		return;
	/* if it came back with this memory before, that question had another nonce */
	c->nonce += c->now + c->wall_offset;
	if (c->estimation.active)
		pbft_estimation_start(c);
	else
		begin(c, true);
}

void pbft_rollback_check_tick(struct pbft_core *c)
{
	if (!pbft_within(c, c->witnesses.asked, c->cfg.t_status))
		ask(c);
}

/* ---- resuming -------------------------------------------------------------- */

/* Our votes in this view stand as we cast them. */
static void resume_slot(struct pbft_core *c, struct pbft_slot *s)
{
	struct pbft_qent *e = NULL;
	u32 i;

	if (s->pp)
		return;		/* it has only slept */
	for (i = 0; i < PBFT_Q_RING; i++)
		if (s->q[i].used && s->q[i].view == c->view)
			e = &s->q[i];
	if (!e || s->seq <= c->low)
		return;
	s->pp = true;
	s->voted = true;
	s->d = e->d;
	s->batch = e->batch ? pbft_batch_get(e->batch) : NULL;
	if (pbft_proposer(c, s->seq) == c->self) {
		c->next_seq = max(c->next_seq, s->seq + 1);
	} else {
		s->prep[c->self] = s->d;
		s->prep_seen = BIT_ULL(c->self);
		s->prep_ok = BIT_ULL(c->self);
	}
	if (s->p_set && s->p_view == c->view) {
		s->prepared = true;
		s->p_at = 0;
		s->commit[c->self] = s->d;
		s->commit_seen = BIT_ULL(c->self);
		s->commit_ok = BIT_ULL(c->self);
	}
}

/* No timer has run while we were away. */
void pbft_wake(struct pbft_core *c)
{
	c->primary_life = c->now;
	c->commit_progress = c->now;
	c->last_pp = c->now;
	c->v_progress = c->view;
	c->status_soon = true;
	pbft_timers_bound(c);
	if (c->vc_timer)
		c->vc_timer = c->now;
}

/* The records are complete. */
static void resume(struct pbft_core *c)
{
	u64 seq;

	pbft_wake(c);
	for (seq = c->h + 1; !c->pending && seq <= pbft_high(c); seq++) {
		struct pbft_slot *s = pbft_slot(c, seq);

		if (s)
			resume_slot(c, s);
	}
	c->next_seq = max(c->next_seq, c->nv_max + 1);
	c->next_seq = max(c->next_seq, c->h + 1);
	/* it may have proposed what it does not know of; for turns see propose.c */
	if (!c->cfg.turn && !c->pending && pbft_is_primary(c) && pbft_vote_lost(c, c->early.silent))
		pbft_wish(c, c->view + 1);
	pbft_trigger(c, PBFT_TRIGGER_PREPARED);
	pbft_trigger(c, PBFT_TRIGGER_ENTERED);
}

/* ---- answers --------------------------------------------------------------- */

/* From here on as after the loss of all memory: see amnesia.c. */
static void forget(struct pbft_core *c)
{
	u32 i;

	/* the question is answered; more answers may come, also when we vote again */
	memset(&c->witnesses, 0, sizeof(c->witnesses));
	pbft_persist(c, PBFT_REC_FORGOT, 0, 0, NULL, NULL, NULL);
	pbft_event(c, PBFT_EV_FORGOT, c->h, 0);
	/* votes of this view, which others may have seen us leave */
	for (i = 0; i < c->ring; i++)
		if (c->slots[i].seq)
			pbft_slot_leave_view(c, &c->slots[i]);
	c->prepared = 0;
	c->nv_done = c->low;
	c->status_soon = true;
	pbft_estimation_start(c);
	pbft_trigger(c, PBFT_TRIGGER_ENTERED);
}

/*
 * Has a peer heard of more than we know? While we wait we promise nothing, but we may take a
 * checkpoint. That is a record too, and none of those that we ask for.
 */
static bool more(const struct pbft_core *c, const struct pbft_packet *pkt)
{
	const struct pbft_heard *m = pkt->data;

	return beyond(pkt->head.view, le64_to_cpu(m->records), c->view,
		      c->witnesses.waits ? c->witnesses.records : c->records);
}

/*
 * A quorum, itself included, has answered, and not f + 1 of them say that we have forgotten.
 * Those who say so may lie, or be the few that still know. So we hear the rest too, for a
 * while.
 */
static bool confirmed(const struct pbft_core *c)
{
	return pbft_is_quorum(&c->voters, c->witnesses.answered | BIT_ULL(c->self)) &&
	       (!c->witnesses.denied || c->witnesses.answered == pbft_others(c) ||
		!pbft_within(c, c->witnesses.since, c->cfg.t_base));
}

void pbft_on_heard(struct pbft_core *c, const struct pbft_packet *pkt)
{
	const struct pbft_heard *m = pkt->data;
	u64 from = BIT_ULL(pkt->head.sender);

	if (c->estimation.active)
		return;
	if (!m->nonce || le64_to_cpu(m->nonce) != c->witnesses.nonce ||
	    (!c->witnesses.waits && !pbft_within(c, c->witnesses.since, c->cfg.t_base))) {
		if (more(c, pkt) && !c->witnesses.waits &&
		    !pbft_within(c, c->witnesses.asked, c->cfg.t_base))
			begin(c, false);
		return;
	}
	c->witnesses.answered |= from;
	/* the last answer counts, if we wait long */
	c->witnesses.denied &= ~from;
	if (more(c, pkt))
		c->witnesses.denied |= from;
	if (pbft_has_honest(&c->voters, c->witnesses.denied)) {
		forget(c);
	} else if (c->witnesses.waits && confirmed(c)) {
		c->witnesses.waits = false;
		resume(c);
	}
}
