// SPDX-License-Identifier: GPL-2.0
/*
 * STATUS: every replica periodically reports its progress, and peers respond with the messages that
 * it lacks. There is no other retransmission and no acknowledgement (section 5.2 of Castro's
 * thesis). Responses are limited in number, and a peer gets one set of them per resend interval.
 */
#include "core/internal.h"

/* One response to a STATUS retransmits the votes for at most this many sequence numbers. */
#define ANSWER_MAX	64

static u8 slot_state(struct pbft_core *c, u64 seq)
{
	const struct pbft_slot *s = pbft_slot(c, seq);

	if (!s)
		return PBFT_STB_NONE;
	if (s->committed && (s->cbatch || pbft_digest_eq(&s->cd, &c->null_d)))
		return PBFT_STB_COMMITTED;
	if (s->prepared)
		return PBFT_STB_PREPARED;
	return s->pp && pbft_pp_fresh(c, s) ? PBFT_STB_PRE_PREPARED : PBFT_STB_NONE;
}

static u64 status_seq(const struct pbft_core *c)
{
	/* during a state transfer report its target, so that peers do not resend earlier batches */
	return c->fetching ? max(c->last_committed, c->fetch.seq) : c->last_committed;
}

static u64 vcs_held(const struct pbft_core *c)
{
	u64 have = 0;
	u32 i;

	for (i = 0; i < c->n; i++)
		if (pbft_vc_of(c, i, c->view))
			have |= BIT_ULL(i);
	return have;
}

/*
 * Return the nonce for our next STATUS. It is our wall clock, and peers ignore a STATUS whose nonce
 * is not higher than the last. Losing an ordinary STATUS is harmless. But a STATUS that announces
 * our shutdown (PBFT_STF_LEAVING) may be our last message, so its nonce exceeds all our earlier
 * ones even if the clock has been set back.
 */
static u64 next_nonce(struct pbft_core *c)
{
	const u64 clock = pbft_clock(c);

	c->status_nonce = max(clock, c->status_nonce + pbft_is_leaving(c, c->self));
	return pbft_is_leaving(c, c->self) ? c->status_nonce : clock;
}

void pbft_send_status(struct pbft_core *c)
{
	u64 from = status_seq(c), to = max(from, c->max_seen), i;
	struct pbft_status_msg *m;
	struct pbft_buf *buf;
	u32 bits, flags = pbft_settings_flags(c) | PBFT_STF_EARLY;

	bits = min_t(u64, to - from, 2 * c->cfg.l);
	buf = pbft_msg(c, PBFT_STATUS, sizeof(*m) + ALIGN(DIV_ROUND_UP(bits, 4), 8),
		       c->view, from);
	if (!buf)
		return;
	if (c->pending)
		flags |= PBFT_STF_PENDING;
	if (c->nv.buf && c->nv.view == c->view)
		flags |= PBFT_STF_HAVE_NEW_VIEW;
	if (!pbft_may_vote(c))
		flags |= PBFT_STF_MUTE;
	if (c->stable.seq == c->h)
		flags |= PBFT_STF_PROVEN;
	if (pbft_is_leaving(c, c->self))
		flags |= PBFT_STF_LEAVING;
	m = (void *)buf->data;
	m->h = cpu_to_le64(c->h);
	m->nonce = cpu_to_le64(next_nonce(c));
	m->records = cpu_to_le64(pbft_rollback_check_records(c));
	m->vc_have = cpu_to_le64(vcs_held(c));
	m->vc_need = cpu_to_le64(c->nv.view == c->view ? pbft_nv_need(c) : 0);
	m->flags = cpu_to_le32(flags);
	m->bits = cpu_to_le32(bits);
	memset(m->map, 0, ALIGN(DIV_ROUND_UP(bits, 4), 8));
	for (i = 0; i < bits; i++)
		m->map[i / 4] |= slot_state(c, from + 1 + i) << (i % 4 * 2);
	pbft_send(c, pbft_others(c), PBFT_AUTH_MAC, buf);
}

/* ---- answering a peer's STATUS -------------------------------------------- */

struct requester {
	u32 id;
	u64 view, seq, h;
	bool pending;
	const struct pbft_status_msg *m;
};

static u8 requester_state(const struct requester *a, u64 seq)
{
	u64 i;

	if (seq <= a->seq)
		return PBFT_STB_COMMITTED;
	i = seq - a->seq - 1;
	if (i >= le32_to_cpu(a->m->bits))
		return PBFT_STB_NONE;
	return a->m->map[i / 4] >> (i % 4 * 2) & 3;
}

/* Send @msg, with its authenticator, inside a RELAY. */
static void send_relay(struct pbft_core *c, u32 to, const void *msg, u32 len)
{
	struct pbft_buf *buf = pbft_msg(c, PBFT_RELAY,
					sizeof(struct pbft_relay) + len, c->view, 0);

	if (buf)
		memcpy(((struct pbft_relay *)buf->data)->inner, msg, len);
	pbft_send_limited(c, to, PBFT_AUTH_MAC, buf);
}

static void send_own_vc(struct pbft_core *c, u32 to)
{
	struct pbft_vc_rec *rec = &c->vc[c->self];

	if (rec->body.buf && rec->view == c->view)
		pbft_send_limited(c, to, PBFT_AUTH_VECTOR, pbft_buf_get(rec->body.buf));
}

/*
 * Relay to the requester the VIEW-CHANGEs of the replicas in @set, each with our ack. If we have
 * two from one replica, send the one on which the NEW-VIEW is based.
 */
static void send_vcs(struct pbft_core *c, const struct requester *a, u64 set)
{
	u32 i;

	for (i = 0; i < c->n; i++) {
		const struct pbft_vc_rec *rec = pbft_vc_of(c, i, c->view);
		const struct pbft_vc_body *body = &c->nv_in.vc[i];

		if (!(set & BIT_ULL(i)) || i == c->self || i == a->id)
			continue;
		if (!body->buf || c->nv_in.view != c->view)
			body = rec ? &rec->body : NULL;
		if (body)
			send_relay(c, a->id, body->vc, body->len);
		pbft_send_ack(c, i, BIT_ULL(a->id));
	}
}

/* Resend the NEW-VIEW of our view, with the VIEW-CHANGEs and acks that prove it. */
static void send_new_view(struct pbft_core *c, const struct requester *a, u64 vcs)
{
	struct pbft_known_peer *p = &c->peers[a->id];
	const struct pbft_nv_rec *nv = &c->nv_in;

	if (!nv->buf || nv->view != c->view || c->nv_unsent ||
	    pbft_within(c, p->nv_sent, c->cfg.t_resend))
		return;
	p->nv_sent = c->now;
	if (pbft_is_primary(c))
		pbft_send_limited(c, a->id, PBFT_AUTH_VECTOR, pbft_buf_get(nv->buf));
	else
		send_relay(c, a->id, nv->nv, nv->len);
	send_vcs(c, a, vcs);
}

static void answer_view(struct pbft_core *c, const struct requester *a)
{
	u64 have = le64_to_cpu(a->m->vc_have), need = le64_to_cpu(a->m->vc_need);
	u64 in_v = 0;
	u32 i;

	for (i = 0; i < c->n; i++)
		if (c->nv_in.buf && c->nv_in.vc[i].buf)
			in_v |= BIT_ULL(i);
	if (a->view < c->view) {
		send_own_vc(c, a->id);
		if (!c->pending)
			send_new_view(c, a, in_v);
		return;
	}
	if (a->view > c->view || !a->pending)
		return;
	if (!(have & BIT_ULL(c->self)))
		send_own_vc(c, a->id);
	if (!c->pending) {
		send_new_view(c, a, in_v & (need | ~have));
		return;
	}
	if (need)
		send_vcs(c, a, need);
	else if (a->id == pbft_primary(c, c->view))
		/* the new primary may lack VIEW-CHANGEs or their acknowledgements */
		send_vcs(c, a, vcs_held(c));
}

/* Retransmit our own PRE-PREPARE for this slot. */
static void resend_pre_prepare(struct pbft_core *c, u32 to, const struct pbft_slot *s)
{
	const struct pbft_hdr *hdr;
	struct pbft_buf *buf;

	if (!s->batch) {
		buf = pbft_msg(c, PBFT_PRE_PREPARE, sizeof(struct pbft_pre_prepare),
			       c->view, s->seq);
		if (buf) {
			struct pbft_pre_prepare *null = (void *)buf->data;

			null->digest = c->null_d;
			null->time = 0;
			null->count = 0;
			null->reserved = 0;
		}
		pbft_send_limited(c, to, PBFT_AUTH_MAC, buf);
		return;
	}
	hdr = (const void *)s->batch->buf->data;
	/*
	 * Resend the stored message if it is our PRE-PREPARE for this view. Otherwise, as after a
	 * restart, build a PRE-PREPARE from the batch.
	 */
	if (hdr->type == PBFT_PRE_PREPARE && le32_to_cpu(hdr->sender) == c->self &&
	    le64_to_cpu(hdr->view) == c->view)
		buf = pbft_buf_get(s->batch->buf);
	else
		buf = pbft_batch_message(c, PBFT_PRE_PREPARE, c->view, s->batch);
	pbft_send_limited(c, to, PBFT_AUTH_MAC, buf);
}

static void resend_vote(struct pbft_core *c, u32 to, u8 type, const struct pbft_slot *s)
{
	struct pbft_buf *buf = pbft_msg(c, type, sizeof(struct pbft_vote), c->view,
					s->seq);

	if (buf)
		((struct pbft_vote *)buf->data)->digest = s->d;
	pbft_send_limited(c, to, PBFT_AUTH_MAC, buf);
}

static void answer_votes(struct pbft_core *c, const struct requester *a)
{
	u64 seq, sent = 0;

	for (seq = max(c->h, a->h) + 1;
	     seq <= pbft_high(c) && sent < ANSWER_MAX && pbft_peer_budget_take(c, a->id, 0);
	     seq++) {
		const struct pbft_slot *s = pbft_slot(c, seq);
		u8 state = requester_state(a, seq);

		/*
		 * A peer that has committed the batch in an earlier view asks for no votes. But we
		 * may need its COMMIT in this view, for which it needs our PREPARE. After a
		 * restart, the slots up to last_committed need none, but are not marked so.
		 */
		if (s && state == PBFT_STB_COMMITTED && seq <= c->nv_max && !s->committed &&
		    seq > c->last_committed && !(s->commit_seen & BIT_ULL(a->id)))
			state = PBFT_STB_NONE;
		if (!s || !s->voted || state == PBFT_STB_COMMITTED ||
		    pbft_within(c, s->active, c->cfg.t_resend))
			continue;
		sent++;
		if (pbft_proposer(c, seq) == c->self) {
			if (state == PBFT_STB_NONE && seq > c->nv_max)
				resend_pre_prepare(c, a->id, s);
		} else if (state < PBFT_STB_PREPARED) {
			resend_vote(c, a->id, PBFT_PREPARE, s);
		}
		if (s->prepared)
			resend_vote(c, a->id, PBFT_COMMIT, s);
	}
}

static struct pbft_buf *build_committed(struct pbft_core *c, u64 first, u32 count)
{
	struct pbft_committed *m;
	struct pbft_buf *buf = pbft_msg(c, PBFT_COMMITTED, sizeof(*m) + count * sizeof(m->digests[0]),
					c->view, first);
	u32 i;

	if (!buf)
		return NULL;
	m = (void *)buf->data;
	m->count = cpu_to_le32(count);
	m->reserved = 0;
	for (i = 0; i < count; i++)
		m->digests[i] = pbft_slot(c, first + i)->cd;
	return buf;
}

/*
 * Send the peer a COMMITTED message with the digests of the batches that we have committed and it
 * has not, if our log still holds them.
 */
static void answer_committed(struct pbft_core *c, const struct requester *a)
{
	const struct pbft_slot *first = pbft_slot(c, a->seq + 1);
	u32 count, i;

	if (a->seq >= c->last_committed || !first ||
	    pbft_within(c, first->active, c->cfg.t_resend))
		return;
	count = min_t(u64, c->last_committed - a->seq, PBFT_COMMITTED_MAX);
	for (i = 0; i < count; i++) {
		const struct pbft_slot *s = pbft_slot(c, a->seq + 1 + i);

		if (!s || !s->committed)
			break;
	}
	count = i;
	if (count)
		pbft_send_limited(c, a->id, PBFT_AUTH_MAC, build_committed(c, a->seq + 1, count));
}

/*
 * A faulty proposer can leave f correct backups out and withhold its own replies. These are too few
 * to replace it, but with ReadOnly clients need their replies. So do not wait for their STATUS.
 */
void pbft_forward_committed(struct pbft_core *c)
{
	pbft_send_after(c, c->committed_after, c->pace.left_out, PBFT_AUTH_MAC,
			build_committed(c, c->last_committed, 1));
}

/*
 * Should we resend our CHECKPOINT for the peer's low water mark? A peer that took that mark from a
 * NEW-VIEW has no proof that the checkpoint is stable. It needs CHECKPOINTs to fetch that state, or
 * to detect that its own state is damaged. A peer that has the proof sets PBFT_STF_PROVEN in its
 * STATUS. Peers of older releases never set it, so they always get our CHECKPOINT.
 */
static bool needs_claim_at_h(const struct pbft_core *c, const struct requester *a)
{
	return a->seq < a->h ||
	       (a->h && c->stable.seq == a->h && !(le32_to_cpu(a->m->flags) & PBFT_STF_PROVEN));
}

static void answer_checkpoints(struct pbft_core *c, const struct requester *a)
{
	struct pbft_ck_own *own = pbft_own_find(c, c->h);
	u32 i;

	if (a->h < c->h) {
		if (own)
			pbft_send_limited(c, a->id, PBFT_AUTH_MAC, pbft_checkpoint_message(c, own));
		return;
	}
	/* resend our CHECKPOINTs that are not stable at the peer yet */
	for (i = 0; i < c->own_count; i++) {
		own = &c->own[i];
		if (own->held && (own->seq > a->h || (own->seq == a->h && needs_claim_at_h(c, a))))
			pbft_send_limited(c, a->id, PBFT_AUTH_MAC, pbft_checkpoint_message(c, own));
	}
}

/*
 * Should this STATUS be answered? Each peer gets one response per resend interval. Ignore a
 * replayed STATUS, so that it cannot use up the response that the peer's genuine STATUS needs.
 */
static bool may_answer(struct pbft_core *c, u32 from, u64 nonce)
{
	struct pbft_known_peer *p = &c->peers[from];

	if (pbft_within(c, p->status_at, c->cfg.t_resend))
		return false;
	/*
	 * Reject a replayed STATUS, whose nonce is not higher than the last. But do so for a
	 * limited time only, because the nonce is the peer's clock, which may have been set back.
	 */
	if (nonce <= p->status_nonce &&
	    pbft_within(c, p->status_at, 8 * c->cfg.t_status))
		return false;
	p->status_at = c->now;
	p->status_nonce = nonce;
	return true;
}

/*
 * Forget which batches replica @from has reported as committed (COMMITTED messages). It reports
 * them again in response to our next STATUS.
 */
static void proofs_end(struct pbft_core *c, u32 from)
{
	struct pbft_slot *s;
	u64 seq = c->last_committed;

	/*
	 * Start no lower than the log's first slot, because last_committed may be below that during
	 * a state transfer.
	 */
	if (seq + c->cfg.l < c->h)
		seq = c->h - c->cfg.l;
	while (++seq <= pbft_high(c)) {
		s = pbft_slot(c, seq);
		if (s)
			s->proof_seen &= ~BIT_ULL(from);
	}
}

/* Record whether peer @id is about to stop, which may end the view: see pbft_follow_departed(). */
static void set_leaving(struct pbft_core *c, u32 id, bool leaving)
{
	if (c->peers[id].leaving != leaving)
		pbft_trigger(c, PBFT_TRIGGER_VIEW_CHANGE);
	c->peers[id].leaving = leaving;
}

/*
 * Is @nonce that of a STATUS that the peer has just sent? may_answer() lets a replay through from
 * time to time, which is too weak for a shutdown announcement, because that can end a view. So
 * compare with the highest nonce that we have ever seen. Our restart forgets that one, so also
 * reject a nonce that is older than a correct clock and the announcement's lifetime can explain.
 * A genuine announcement that is rejected costs at most a timeout.
 */
static bool is_newest(struct pbft_core *c, u32 from, u64 nonce)
{
	const u64 age = pbft_clock(c) - min(nonce, pbft_clock(c));

	if (nonce <= c->peers[from].max_nonce)
		return false;
	c->peers[from].max_nonce = nonce;
	return !c->cfg.clock_skew || age <= c->cfg.clock_skew + c->cfg.t_base;
}

void pbft_on_status(struct pbft_core *c, const struct pbft_packet *pkt)
{
	const struct pbft_status_msg *m = pkt->data;
	struct requester a = {
		.id = pkt->head.sender, .view = pkt->head.view, .seq = pkt->head.seq,
		.h = le64_to_cpu(m->h), .m = m,
		.pending = le32_to_cpu(m->flags) & PBFT_STF_PENDING,
	};
	bool leaving = le32_to_cpu(m->flags) & PBFT_STF_LEAVING;

	pbft_rollback_check_update(c, a.id, a.view, le64_to_cpu(m->records));
	pbft_clock_record(c, a.id, le64_to_cpu(m->nonce));
	/*
	 * Record a shutdown announcement even if the rate limit drops this STATUS, because the peer
	 * may never send another.
	 */
	if (is_newest(c, a.id, le64_to_cpu(m->nonce)))
		set_leaving(c, a.id, leaving);
	if (a.seq > U64_MAX / 2 || a.h > U64_MAX / 2 || !may_answer(c, a.id, le64_to_cpu(m->nonce)))
		return;
	c->peers[a.id].mute = le32_to_cpu(m->flags) & PBFT_STF_MUTE;
	c->peers[a.id].view = a.view;
	/*
	 * If this STATUS no longer announces a shutdown, clear the peer's leaving flag even if the
	 * nonce has not increased. The nonce is the peer's clock, which may have been set back.
	 */
	if (!leaving)
		set_leaving(c, a.id, false);
	pbft_early_set_support(c, a.id, le32_to_cpu(m->flags) & PBFT_STF_EARLY);
	pbft_settings_note(c, a.id, le32_to_cpu(m->flags));
	pbft_rollback_check_notify(c, a.id, a.view, le64_to_cpu(m->records));
	/*
	 * Discard the sender's earlier CHECKPOINT, VIEW-CHANGE and COMMITTED messages, unless this
	 * STATUS confirms them. The sender may have been faulty and since repaired. Otherwise false
	 * messages from replicas that were faulty at different times could add up to f + 1.
	 */
	pbft_claims_limit(c, a.id, max(a.seq, a.h), a.h);
	pbft_vc_limit(c, a.id, a.view);
	proofs_end(c, a.id);
	pbft_follow_peer_view(c, a.id, a.view, a.pending);
	/* the peer is ahead of us, so send our STATUS soon to get what we lack */
	if (a.view > c->view || a.seq > c->last_committed || a.h > c->h)
		c->status_soon = true;
	answer_checkpoints(c, &a);
	answer_view(c, &a);
	if (a.view == c->view && !a.pending && !c->pending)
		answer_votes(c, &a);
	answer_committed(c, &a);
}

/* ---- catching up from peers' COMMITTED messages --------------------------- */

/*
 * Commit digest @d at @seq once f + 1 replicas report it as committed, because one of them is
 * correct. This is how a replica left out of the votes catches up without waiting for the next
 * checkpoint (Berger, Reiser and Bessani, SRDS 2021).
 */
static void committed_proof(struct pbft_core *c, u64 seq, u32 from,
			    const struct pbft_digest *d)
{
	struct pbft_slot *s = pbft_slot_get(c, seq);
	u64 who = 0;
	u32 i;

	if (!s || s->committed)
		return;
	s->proof[from] = *d;
	s->proof_seen |= BIT_ULL(from);
	for (i = 0; i < c->n; i++)
		if (s->proof_seen & BIT_ULL(i) && pbft_digest_eq(&s->proof[i], d))
			who |= BIT_ULL(i);
	if (!pbft_has_honest(&c->voters, who))
		return;
	c->cnt.proofs++;
	pbft_slot_commit(c, s, d, PBFT_VIEW_UNKNOWN);
	c->pace.proved_at = c->now;
	c->status_soon = true;
}

void pbft_on_committed(struct pbft_core *c, const struct pbft_packet *pkt)
{
	const struct pbft_committed *m = pkt->data;
	u32 i;

	for (i = 0; i < le32_to_cpu(m->count) && !c->stopped; i++)
		if (pkt->head.seq + i > c->last_committed)
			committed_proof(c, pkt->head.seq + i, pkt->head.sender,
					&m->digests[i]);
}
