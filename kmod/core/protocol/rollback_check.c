// SPDX-License-Identifier: GPL-2.0
/*
 * The rollback check asks the peers whether our journal is outdated. An intact journal is outdated
 * if an old copy was restored or the disk was reverted to a snapshot. Only peers that have received
 * our messages since that copy was made can detect this (Documentation/internals/protocol.rst).
 *
 * Every vote is a journal record, and records are counted. Each STATUS carries the sender's view
 * and record count, and peers keep the highest such pair. The pair never decreases while a replica
 * keeps its votes. Nor does it decrease when they are lost, because the replica then votes
 * again only in higher views. So if a peer has seen a higher pair than ours, either it is Byzantine
 * or we have lost records. If f + 1 peers have seen one, we have lost records, because one of those
 * peers is correct.
 *
 * A restarted replica queries its peers first. Until a quorum, itself included, has answered, it
 * behaves as if it were not up yet. Peers retransmit everything that it misses meanwhile. All
 * replicas answer, even during their own check, so that replicas that start together do not wait
 * for one another. If a peer reports a higher pair later, the replica queries all peers again but
 * keeps voting, because f Byzantine replicas could otherwise silence it forever.
 */
#include "core/internal.h"

/* ---- record counts in STATUS ---------------------------------------------- */

/*
 * Return the journal record count to put in our STATUS, or 0 to report none. Report none until the
 * journal has recorded our current view. Otherwise a restart could put us in a lower view than we
 * reported, and peers would conclude that our journal was rolled back. Also report none if we know
 * that we have lost our votes.
 */
u64 pbft_rollback_check_records(const struct pbft_core *c)
{
	if (!pbft_may_vote(c) || (c->pending && c->vc[c->self].view != c->view))
		return 0;
	return c->records;
}

static bool is_ahead(u64 view, u64 records, u64 than_view, u64 than_records)
{
	return view > than_view || (view == than_view && records > than_records);
}

static void send_heard(struct pbft_core *c, u32 to, u64 nonce)
{
	const struct pbft_known_peer *p = &c->peers[to];
	struct pbft_heard *m;
	struct pbft_buf *buf = pbft_msg(c, PBFT_HEARD, sizeof(*m), p->max_view, 0);

	if (buf) {
		m = (void *)buf->data;
		m->nonce = cpu_to_le64(nonce);
		m->records = cpu_to_le64(p->max_records);
	}
	pbft_send_limited(c, to, PBFT_AUTH_MAC, buf);
}

/*
 * Remember the highest view and journal record count that peer @from has ever reported. The peer
 * compares its journal with them to detect a rollback.
 *
 * Cap the view at our own; the result is still a lower bound on the peer's progress. Without the
 * cap, a peer that once reported a falsely high view would seem to have lost journal records
 * forever, even after it has recovered.
 */
void pbft_rollback_check_update(struct pbft_core *c, u32 from, u64 view, u64 records)
{
	struct pbft_known_peer *p = &c->peers[from];

	view = min(view, c->view);
	if (records && is_ahead(view, records, p->max_view, p->max_records)) {
		p->max_view = view;
		p->max_records = records;
	}
}

/*
 * If peer @to reports a lower view or journal record count than before, tell it so. Its journal has
 * been rolled back, and it may not know.
 */
void pbft_rollback_check_notify(struct pbft_core *c, u32 to, u64 view, u64 records)
{
	const struct pbft_known_peer *p = &c->peers[to];

	if (records && is_ahead(p->max_view, p->max_records, view, records))
		send_heard(c, to, 0);
}

/* ---- querying peers ------------------------------------------------------- */

static void send_query(struct pbft_core *c, u64 to)
{
	struct pbft_buf *buf = pbft_msg(c, PBFT_QUERY_STABLE,
					sizeof(struct pbft_query_stable), c->view,
					PBFT_QUERY_HEARD);

	if (buf)
		((struct pbft_query_stable *)buf->data)->nonce =
			cpu_to_le64(c->rollback.nonce);
	pbft_send(c, to, PBFT_AUTH_MAC, buf);
}

static void query_all(struct pbft_core *c)
{
	c->rollback.asked = c->now;
	c->rollback.queried = 0;
	send_query(c, pbft_others(c));
}

void pbft_on_query_heard(struct pbft_core *c, const struct pbft_packet *pkt)
{
	const struct pbft_query_stable *q = pkt->data;
	u64 from = BIT_ULL(pkt->head.sender);

	send_heard(c, pkt->head.sender, le64_to_cpu(q->nonce));
	/*
	 * If the querying peer has not answered our own query, it has probably only just started
	 * and missed the query. Resend our query to this peer, but only once.
	 */
	if (c->rollback.waits && !((c->rollback.answered | c->rollback.queried) & from)) {
		c->rollback.queried |= from;
		send_query(c, from);
	}
}

static void begin(struct pbft_core *c, bool wait)
{
	c->rollback.waits = wait;
	c->rollback.nonce = pbft_nonce(c);
	c->rollback.answered = 0;
	c->rollback.denied = 0;
	c->rollback.since = c->now;
	c->rollback.records = c->records;
	query_all(c);
}

void pbft_rollback_check_start(struct pbft_core *c)
{
	begin(c, true);
}

void pbft_suspect_rollback(struct pbft_core *c, u64 now)
{
	c->now = max(c->now, now);
	if (c->stopped)
		return;
	/*
	 * If the machine has resumed from the same hibernation image before, that run has already
	 * sent a query with the next nonce. Mix the time into the nonce, so that the answers to the
	 * earlier query cannot be replayed.
	 */
	c->nonce += c->now + c->wall_offset;
	if (c->estimation.active)
		pbft_estimation_start(c);
	else
		begin(c, true);
}

void pbft_rollback_check_tick(struct pbft_core *c)
{
	if (!pbft_within(c, c->rollback.asked, c->cfg.t_status))
		query_all(c);
}

/* ---- resuming after the check has passed ---------------------------------- */

/*
 * Rebuild our votes of the current view in slot @s, from the prepared and pre-prepared entries that
 * journal replay has restored.
 */
static void resume_slot(struct pbft_core *c, struct pbft_slot *s)
{
	struct pbft_qent *e = NULL;
	u32 i;

	if (s->pp)
		return;		/* nothing to rebuild: the replica was suspended, not restarted */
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

/* Restart all timers, so that the time in which this replica was inactive causes no timeout. */
void pbft_timers_restart(struct pbft_core *c)
{
	c->primary_seen_at = c->now;
	c->commit_progress = c->now;
	c->last_pp = c->now;
	c->v_progress = c->view;
	c->status_soon = true;
	pbft_timers_on_bind(c);
	if (c->vc_timer)
		c->vc_timer = c->now;
}

/* Peers have confirmed that our journal lacks no votes, so resume with the votes in it. */
static void resume(struct pbft_core *c)
{
	u64 seq;

	pbft_timers_restart(c);
	for (seq = c->h + 1; !c->pending && seq <= pbft_high(c); seq++) {
		struct pbft_slot *s = pbft_slot(c, seq);

		if (s)
			resume_slot(c, s);
	}
	c->next_seq = max(c->next_seq, c->nv_max + 1);
	c->next_seq = max(c->next_seq, c->h + 1);
	/*
	 * A primary sends PRE-PREPAREs before they are durable (early_vote.c). If it may have lost
	 * some in a crash, it no longer knows what it has proposed and must leave the view. With
	 * proposer rotation, rotate_proposer() makes this check instead.
	 */
	if (!c->cfg.turn && !c->pending && pbft_is_primary(c) &&
	    pbft_vote_lost(c, c->early.lost_up_to))
		pbft_request_view(c, c->view + 1);
	pbft_trigger(c, PBFT_TRIGGER_VOTED);
	pbft_trigger(c, PBFT_TRIGGER_ENTERED);
}

/* ---- evaluating the peers' answers (HEARD) -------------------------------- */

/* A rollback was detected. Continue as a replica that has lost its votes: see estimation.c. */
static void on_rollback(struct pbft_core *c)
{
	u32 i;

	/* end the rollback check, so that a late answer cannot count after we have recovered */
	memset(&c->rollback, 0, sizeof(c->rollback));
	pbft_persist(c, PBFT_REC_FORGOT, 0, 0, NULL, NULL, NULL);
	pbft_event(c, PBFT_EV_FORGOT, c->h, 0);
	/*
	 * Drop our votes of this view. The lost records may include a VIEW-CHANGE, in which case
	 * peers have seen us leave the view.
	 */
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
 * Does the peer's answer show that we once had a later view, or more journal records in this view,
 * than we have now? While the rollback check runs, use our record count from the start of the
 * check, because a checkpoint may have added a record since.
 */
static bool peer_saw_more(const struct pbft_core *c, const struct pbft_packet *pkt)
{
	const struct pbft_heard *m = pkt->data;

	return is_ahead(pkt->head.view, le64_to_cpu(m->records), c->view,
			c->rollback.waits ? c->rollback.records : c->records);
}

/*
 * Have peers confirmed that our journal is up to date? The caller has checked that fewer than f + 1
 * peers report it as outdated, so answers from a quorum, including us, suffice. But if even one
 * peer reports it as outdated, wait up to the base timeout for the remaining answers. That peer may
 * be Byzantine, but it may also be the only one that received our lost votes.
 */
static bool confirmed(const struct pbft_core *c)
{
	return pbft_is_quorum(&c->voters, c->rollback.answered | BIT_ULL(c->self)) &&
	       (!c->rollback.denied || c->rollback.answered == pbft_others(c) ||
		!pbft_within(c, c->rollback.since, c->cfg.t_base));
}

void pbft_on_heard(struct pbft_core *c, const struct pbft_packet *pkt)
{
	const struct pbft_heard *m = pkt->data;
	u64 from = BIT_ULL(pkt->head.sender);

	if (c->estimation.active)
		return;
	if (!m->nonce || le64_to_cpu(m->nonce) != c->rollback.nonce ||
	    (!c->rollback.waits && !pbft_within(c, c->rollback.since, c->cfg.t_base))) {
		if (peer_saw_more(c, pkt) && !c->rollback.waits &&
		    !pbft_within(c, c->rollback.asked, c->cfg.t_base))
			begin(c, false);
		return;
	}
	c->rollback.answered |= from;
	/* a peer's answer replaces its earlier one */
	c->rollback.denied &= ~from;
	if (peer_saw_more(c, pkt))
		c->rollback.denied |= from;
	if (pbft_has_honest(&c->voters, c->rollback.denied)) {
		on_rollback(c);
	} else if (c->rollback.waits && confirmed(c)) {
		c->rollback.waits = false;
		resume(c);
	}
}
