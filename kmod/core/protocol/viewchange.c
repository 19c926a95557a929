// SPDX-License-Identifier: GPL-2.0
/*
 * The start of a view change (section 4.5 of the paper): deciding to leave a view, sending the
 * VIEW-CHANGE, and the acknowledgements that let the new primary prove other replicas' VIEW-CHANGEs
 * without signatures.
 *
 * A view change passes these functions, in this order. They are in this file unless another is
 * named.
 *
 *   tick_view()             finds that the view's timer has expired (../timer.c)
 *   pbft_request_view()     asks for the next view, for that or another reason (../state/views.c)
 *   pbft_try_view_change()  decides to leave, also if f + 1 other replicas want a later view
 *   pbft_leave_view()       stops voting in the old view (../state/views.c)
 *   send_view_change()      journals and sends our VIEW-CHANGE
 *   pbft_on_view_change()   stores another replica's VIEW-CHANGE
 *   pbft_send_ack()         acknowledges it to the new primary
 *   pbft_on_vc_ack()        records that acknowledgement there
 *   try_build()             builds the NEW-VIEW at the new primary (newview.c)
 *   enter()                 enters the view (newview.c)
 *   pbft_accept_entries()   pre-prepares its batches, and sends the NEW-VIEW (newview_entries.c)
 *   pbft_on_new_view()      stores the NEW-VIEW at a backup (newview.c)
 *   try_check()             validates it against the VIEW-CHANGEs that it names (newview.c)
 *
 * The backup then passes enter() and pbft_accept_entries() too. From pbft_accept() on, the batches
 * of the NEW-VIEW take the same path as any other: see normal_case.c.
 */
#include "core/internal.h"

/* As in the paper, the view-change timer starts with a quorum of VIEW-CHANGEs, not with our own. */
static void start_timer(struct pbft_core *c)
{
	if (c->pending && !c->vc_timer && pbft_quorum_has_left(c))
		c->vc_timer = c->now;
}

/* ---- our own VIEW-CHANGE --------------------------------------------------- */

static void count_pq(struct pbft_core *c, u32 *np, u32 *nq)
{
	u64 seq;
	u32 i;

	*np = 0;
	*nq = 0;
	for (seq = c->h + 1; seq <= pbft_high(c); seq++) {
		struct pbft_slot *s = pbft_slot(c, seq);

		if (!s)
			continue;
		*np += s->p_set;
		for (i = 0; i < PBFT_Q_RING; i++)
			*nq += s->q[i].used;
	}
}

static void put_pq(struct pbft_vc_pq *e, u64 seq, u64 view,
		   const struct pbft_digest *d)
{
	e->seq = cpu_to_le64(seq);
	e->view = cpu_to_le64(view);
	e->digest = *d;
}

/*
 * Write the slot's pre-prepared (Q) entries to @out, latest view first. Return the next free entry.
 */
static struct pbft_vc_pq *put_q(struct pbft_vc_pq *out, const struct pbft_slot *s)
{
	const struct pbft_qent *sorted[PBFT_Q_RING];
	u32 i, j, n = 0;

	for (i = 0; i < PBFT_Q_RING; i++) {
		if (!s->q[i].used)
			continue;
		for (j = n++; j > 0 && sorted[j - 1]->view < s->q[i].view; j--)
			sorted[j] = sorted[j - 1];
		sorted[j] = &s->q[i];
	}
	for (i = 0; i < n; i++)
		put_pq(out++, s->seq, sorted[i]->view, &sorted[i]->d);
	return out;
}

/*
 * Must our VIEW-CHANGE list the stable checkpoint although we do not have its state? Only in the
 * crash-fault model. There, another replica may list the digest of a damaged state for that
 * checkpoint, and our entry identifies the correct digest: see base_stable() in newview_decide.c.
 */
static bool lists_proof(const struct pbft_core *c)
{
	return c->cfg.crash_only && c->h && c->stable.seq == c->h && c->own_count < c->own_cap &&
	       (!c->own_count || c->own[0].seq != c->h);
}

struct pbft_buf *pbft_build_view_change(struct pbft_core *c)
{
	u32 nc = c->own_count + lists_proof(c);
	struct pbft_view_change *m;
	struct pbft_vc_lost *lost;
	struct pbft_vc_pq *p, *q;
	struct pbft_vc_c *cs;
	struct pbft_buf *buf;
	u32 np, nq, i;
	u64 seq;

	count_pq(c, &np, &nq);
	pbft_lost_prune(c);
	buf = pbft_msg(c, PBFT_VIEW_CHANGE,
		       sizeof(*m) + nc * sizeof(*cs) +
		       (np + nq) * sizeof(*p) + c->early.lost_count * sizeof(*lost), c->view, 0);
	if (!buf)
		return NULL;
	m = (void *)buf->data;
	m->h = cpu_to_le64(c->h);
	m->c_count = cpu_to_le32(nc);
	m->p_count = cpu_to_le32(np);
	m->q_count = cpu_to_le32(nq);
	m->lost_count = cpu_to_le32(c->early.lost_count);
	cs = (void *)m->body;
	if (nc > c->own_count)
		*cs++ = (struct pbft_vc_c){ .seq = m->h, .digest = c->stable.d };
	for (i = 0; i < c->own_count; i++) {
		cs[i].seq = cpu_to_le64(c->own[i].seq);
		cs[i].digest = c->own[i].d;
	}
	p = (void *)&cs[i];
	q = p + np;
	for (seq = c->h + 1; seq <= pbft_high(c); seq++) {
		struct pbft_slot *s = pbft_slot(c, seq);

		if (!s)
			continue;
		if (s->p_set)
			put_pq(p++, seq, s->p_view, &s->p_d);
		q = put_q(q, s);
	}
	lost = (void *)q;
	for (i = 0; i < c->early.lost_count; i++) {
		lost[i].from = cpu_to_le64(c->early.lost[i].from);
		lost[i].view = cpu_to_le64(c->early.lost[i].view);
	}
	return buf;
}

/* Persist and send our VIEW-CHANGE. After this we never vote in a lower view. */
static void send_view_change(struct pbft_core *c)
{
	struct pbft_vc_rec *rec = &c->vc[c->self];
	struct pbft_vc_body body = { .buf = pbft_build_view_change(c) };

	if (!body.buf)
		return;	/* out of memory; the next pbft_tick() tries again */
	body.vc = (void *)body.buf->data;
	body.len = body.buf->len;
	pbft_vc_body_set(&rec->body, &body);
	rec->view = c->view;
	pbft_vc_digest(&rec->dv, body.vc);
	pbft_persist(c, PBFT_REC_VIEW_CHANGE, 0, c->view, NULL, NULL, body.buf);
	pbft_send(c, pbft_others(c), PBFT_AUTH_VECTOR, body.buf);
	c->vc_resend = c->now;
}

/*
 * Send a VIEW-CHANGE-ACK to the replicas in @to. It confirms that replica @origin has sent a
 * VIEW-CHANGE for c->view, whether or not we have entered that view yet.
 */
void pbft_send_ack(struct pbft_core *c, u32 origin, u64 to)
{
	const struct pbft_vc_rec *rec = pbft_vc_of(c, origin, c->view);
	struct pbft_vc_ack *m;
	struct pbft_buf *buf;

	/* Send no ack for our own VIEW-CHANGE, nor for the new primary's, which needs none. */
	if (!rec || origin == c->self || origin == pbft_primary(c, rec->view) ||
	    !pbft_may_vote_in(c, rec->view) || !(to & pbft_others(c)))
		return;
	buf = pbft_msg(c, PBFT_VIEW_CHANGE_ACK, sizeof(*m), rec->view, 0);
	if (buf) {
		m = (void *)buf->data;
		m->origin = cpu_to_le32(origin);
		m->reserved = 0;
		m->digest = rec->dv;
	}
	pbft_send(c, to, PBFT_AUTH_MAC, buf);
}

/*
 * Return the (f + 1)-th largest view in the other replicas' VIEW-CHANGEs. At least one correct
 * replica wants that view or a later one. If we instead picked any f + 1 VIEW-CHANGEs ahead of our
 * view and took the smallest, a single faulty replica could lower the result.
 */
static u64 wanted_by_others(const struct pbft_core *c)
{
	u64 view[PBFT_N_MAX];
	u32 i;

	for (i = 0; i < c->n; i++)
		view[i] = c->vc[i].body.buf ? c->vc[i].view : 0;
	return pbft_honest_bound(&c->voters, pbft_others(c), view);
}

void pbft_try_view_change(struct pbft_core *c)
{
	u64 view = max(c->wanted_view, wanted_by_others(c));
	u32 i;

	if (view <= c->view) {
		pbft_follow_departed(c);
		view = c->wanted_view;
	}
	c->wanted_view = 0;
	if (view > c->view) {
		pbft_accusations_end(c);
		pbft_leave_view(c, view);
		c->cnt.view_changes++;
		pbft_event(c, PBFT_EV_VIEW_CHANGE, 0, 0);
	}
	if (!c->pending)
		return;
	/*
	 * Send our VIEW-CHANGE if we have not yet. An earlier attempt may have run out of memory,
	 * or we may not have been allowed to vote then.
	 */
	if (c->vc[c->self].view != c->view && pbft_may_vote_in(c, c->view)) {
		send_view_change(c);
		for (i = 0; i < c->n; i++)
			pbft_send_ack(c, i, BIT_ULL(pbft_primary(c, c->view)));
	}
	start_timer(c);
}

/* ---- others' VIEW-CHANGEs -------------------------------------------------- */

/*
 * Handle a second VIEW-CHANGE of replica @origin for the same view, and keep the first (@known). If
 * the two differ, @origin is provably faulty. An identical copy postpones the expiry of @known, but
 * only if @origin sent it directly.
 */
static void on_duplicate_vc(struct pbft_core *c, struct pbft_vc_rec *known, u32 origin,
			    const struct pbft_digest *dv, bool by_itself)
{
	if (!pbft_digest_eq(dv, &known->dv))
		pbft_evidence(c, origin);
	else if (by_itself)
		known->old = false;
}

/*
 * Did a recent STATUS of replica @origin report a view before @view? If so, @origin is not
 * requesting @view now. We then ignore relayed copies of its VIEW-CHANGE for @view, because they
 * may date from a time when @origin was faulty.
 */
static bool denied(const struct pbft_core *c, u32 origin, u64 view)
{
	const struct pbft_known_peer *p = &c->peers[origin];

	return p->view < view && pbft_within(c, p->status_at, 16 * c->cfg.t_status);
}

/*
 * Handle a VIEW-CHANGE that replica @from has sent or relayed. @authentic is set if we could verify
 * the MAC of its original sender. A relayed message without a valid MAC is still stored if a
 * NEW-VIEW names it.
 */
void pbft_on_view_change(struct pbft_core *c, const struct pbft_vc_body *body,
			 bool authentic, u32 from)
{
	u32 origin = le32_to_cpu(body->vc->hdr.sender);
	u64 view = le64_to_cpu(body->vc->hdr.view);
	struct pbft_vc_rec *known;
	struct pbft_digest dv;

	if (origin == c->self)
		return;
	if (!pbft_vc_valid(body->vc, c->cfg.k, c->cfg.l)) {
		if (authentic)
			pbft_evidence(c, origin);
		return;
	}
	pbft_vc_digest(&dv, body->vc);
	pbft_nv_offer(c, body, &dv);
	if (!authentic || (from != origin && denied(c, origin, view)))
		return;
	known = pbft_vc_of(c, origin, view);
	if (!known)
		pbft_vc_store(c, origin, body, &dv);
	/* acknowledge duplicates too, because our previous ack may have been lost */
	if (c->pending && view == c->view)
		pbft_send_ack(c, origin, BIT_ULL(pbft_primary(c, view)));
	if (known)
		on_duplicate_vc(c, known, origin, &dv, from == origin);
	if (from == origin && c->vc[origin].view == view && !c->vc[origin].direct) {
		c->vc[origin].direct = true;
		pbft_trigger(c, PBFT_TRIGGER_VIEW_CHANGE);
	}
}

void pbft_on_vc_ack(struct pbft_core *c, const struct pbft_packet *pkt)
{
	const struct pbft_vc_ack *m = pkt->data;
	u32 origin = le32_to_cpu(m->origin);
	struct pbft_ack_rec *a = &c->acks[origin * c->n + pkt->head.sender];

	/*
	 * Only a replica's first ack for a VIEW-CHANGE counts. A second, different ack does not
	 * prove that replica faulty: it may have crashed, and then have received a different
	 * VIEW-CHANGE from a faulty @origin.
	 */
	if (pkt->head.view == a->view && pbft_digest_eq(&a->dv, &m->digest))
		a->old = false;
	if (pkt->head.view <= a->view || pkt->head.view < c->view)
		return;
	a->view = pkt->head.view;
	a->old = false;
	a->dv = m->digest;
	if (c->pending && pkt->head.view == c->view)
		pbft_trigger(c, PBFT_TRIGGER_NEW_VIEW);
}
