// SPDX-License-Identifier: GPL-2.0
/* Brings each reply to the ballot of its slot, and acts on the ruling. */
#include <errno.h>
#include <stdlib.h>

#include "core/base/subclient.h"
#include "priv.h"

/* Check the authentic reply @m. @mixed: its fragments may stem from several replies. */
static bool is_valid(struct flow *f, const struct slot *s, const struct pbft_reply *m,
		     const struct pbft_head *head, bool mixed, u64 now)
{
	const enum reply_form form = pbft_ballot_check(&s->ballot, m);

	if (form == REPLY_VALID)
		pbft_accept_view(f->accept, head->sender, head->view, now);
	else if (form == REPLY_FALSE_DIGEST && !mixed)
		pbft_audit_false_digest(f->audit, head->sender, now);
	return form == REPLY_VALID;
}

/* Handle a reply to an operation that awaits none any more. Only the audit has a use for it. */
static bool handle_late_reply(struct flow *f, const struct pbft_reply *m,
			      const struct pbft_head *head, u64 now)
{
	if (pbft_audit_skims(f->audit, m, head->sender, now))
		return true;
	if (!pbft_channel_authentic(f->channel, m, head, now))
		return false;
	pbft_audit_late(f->audit, m, head->sender, true, now);
	return true;
}

/* ---- requests -------------------------------------------------------------------------- */

/*
 * Called when f + 1 replicas report that they skipped the request in @s, because an earlier request
 * of the session was missing. Retransmit the outstanding requests up to @s, in order. Omit any
 * request that was sent more recently than @s, because it has already been retransmitted for this
 * loss.
 */
static void out_of_order(struct flow *f, struct slot *s, u64 seq, bool full, u64 now,
			 struct outcome *o)
{
	u64 sent = s->last_sent, t;

	f->stats->out_of_order++;
	if (seq > slot_of(f, f->oldest)->executed &&
	    pbft_flow_check_session(f, seq, s->t == f->oldest, full, now, o))
		return;
	f->resent_at = now;
	for (t = f->oldest; t <= s->t; t++) {
		struct slot *u = slot_of(f, t);

		if (u->state != SLOT_SENT || u->last_sent > sent || u->paced.left)
			continue;
		/* This restarts the request's timer, which thus may never report the loss. */
		if (t == f->oldest && u != s && slot_is_fragmented(f, u)) {
			pbft_send_pace_lost(f, u, pbft_flow_timeout(f), now);
			u->to_all = true;
		}
		pbft_flow_transmit(f, u, now);
	}
}

static void decided(struct flow *f, struct slot *s, const struct ruling *r, u64 now, struct outcome *o)
{
	if (unlikely(r->dissenting))
		f->stats->replies_bad += hweight64(r->dissenting);
	pbft_audit_agreed(f->audit, &(struct agreement){
		request_of(s), &s->ballot, r->who, r->body, all_replicas(f->accept), false,
	}, now);
	if (r->body->sender == s->replier)
		f->peers[s->replier].avoid_until = 0;
	pbft_flow_decided(f, s, now);
	pbft_flow_release(f, s);
	set_result(o, s, r->status, r->body->bytes.data, r->body->bytes.len);
}

/* The reply of @sender has left the request in @s undecided. Decide when to repeat that. */
static void await_more(struct flow *f, struct slot *s, u32 sender, bool lacks_body, u64 now)
{
	pbft_flow_partly_answered(f, s, now);
	/* Only the full result is missing. Retransmit early if it does not come. */
	if (lacks_body && !s->body_asked_at)
		s->resend_at = min(s->resend_at, now + f->srtt + NSEC_PER_MSEC);
	/* The other replies may never come, and only a repetition gets the final one. */
	if (f->accept->trusted >> sender & 1 && s->ballot.votes[sender].tentative && !s->to_all)
		pbft_flow_repeat_soon(f, s, now);
}

/* Return the slot of the request that reply @m answers, or NULL if it no longer awaits replies. */
static struct slot *reply_slot(struct flow *f, const struct pbft_reply *m)
{
	u64 t = le64_to_cpu(m->t) + f->t_offset;
	struct slot *s = slot_of(f, t);

	if (le64_to_cpu(m->session) != f->session->number || t < f->oldest ||
	    t >= f->next_t || s->t != t || s->state != SLOT_SENT)
		return NULL;
	return s;
}

bool pbft_flow_reply(struct flow *f, const struct pbft_reply *m, const struct pbft_head *head,
		     bool full, u64 now, struct outcome *o)
{
	enum ruling_kind kind;
	struct ruling r;
	struct slot *s;

	f->stats->replies++;
	if (le32_to_cpu(m->client) != f->session->sender)
		return pbft_subclient_owner(le32_to_cpu(m->client)) == f->channel->id;
	s = reply_slot(f, m);
	if (!s)
		return handle_late_reply(f, m, head, now);
	if (!pbft_channel_authentic(f->channel, m, head, now) || !is_valid(f, s, m, head, false, now))
		return false;
	if (m->status != PBFT_ST_LOGGED)
		pbft_flow_expect(f, head->sender, m->flags);
	kind = pbft_ballot_rule(f->accept, &s->ballot, m, head->sender,
				request_of(s)->flags & PBFT_REQUEST_LOGGED, now, &r);
	switch (kind) {
	case RULING_IGNORED:
		break;
	case RULING_WAIT:
	case RULING_NO_BODY:
		await_more(f, s, head->sender, kind == RULING_NO_BODY, now);
		break;
	case RULING_RESULT:
		decided(f, s, &r, now, o);
		break;
	case RULING_LOGGED:
		s->logged_in = r.seq;
		pbft_flow_decided(f, s, now);
		pbft_flow_release(f, s);
		set_result(o, s, PBFT_ST_LOGGED, &s->logged_in, sizeof(s->logged_in));
		break;
	case RULING_OUT_OF_ORDER:
		pbft_flow_partly_answered(f, s, now);
		out_of_order(f, s, r.seq, full, now, o);
		break;
	case RULING_STALE:
		o->kind = OUTCOME_STALE;
		break;
	case RULING_DIFFERENT:
		f->differing = r.who;
		pbft_flow_give_up(f, s, -ENOTUNIQ, o);
	}
	return true;
}

/* A fragment does not name its request, so assume that it answers the oldest outstanding one. */
void pbft_flow_reply_begun(struct flow *f, u64 now)
{
	struct slot *oldest = slot_of(f, f->oldest);

	if (oldest->state == SLOT_SENT)
		pbft_flow_partly_answered(f, oldest, now);
}

/* ---- reads ----------------------------------------------------------------------------- */

static u64 resting_after(const struct flow *f, const struct pbft_reply *m, u32 sender)
{
	return (f->resting & ~BIT_ULL(sender)) | (u64)!!(m->flags & PBFT_READ_REPLY_RESTED) << sender;
}

/* Take an authentic reply to the read in @s. */
static bool take_read_reply(struct flow *f, struct slot *s, const struct pbft_reply *m,
			    const struct pbft_head *head, bool mixed, u64 now, struct outcome *o)
{
	if (!is_valid(f, s, m, head, mixed, now))
		return false;
	f->resting = resting_after(f, m, head->sender);
	pbft_ballot_add(f->accept, &s->ballot, m, head->sender, now);
	pbft_read_voted(f, s, now, o);
	return true;
}

static bool answers_read(const struct flow *f, const struct slot *s, const struct pbft_reply *m)
{
	return s->state == SLOT_SENT && s->t == le64_to_cpu(m->t) &&
	       le64_to_cpu(m->session) == f->session->number &&
	       le32_to_cpu(m->client) == f->session->sender;
}

bool pbft_flow_read_reply(struct flow *f, const struct pbft_reply *m, const struct pbft_head *head,
			  u64 now, struct outcome *o)
{
	f->stats->replies++;
	if (le32_to_cpu(m->client) != f->session->sender)
		return pbft_subclient_owner(le32_to_cpu(m->client)) == f->channel->id;
	for (struct slot *s = read_slot(f, 0), *end = s + f->reads_used; s < end; s++)
		if (answers_read(f, s, m))
			return pbft_channel_authentic(f->channel, m, head, now) &&
			       take_read_reply(f, s, m, head, false, now, o);
	/* The replica that rests longest is in no quorum, so its late replies count too. */
	if (resting_after(f, m, head->sender) != f->resting &&
	    pbft_channel_authentic(f->channel, m, head, now))
		f->resting ^= BIT_ULL(head->sender);
	return handle_late_reply(f, m, head, now);
}

/* The first fragment of a READ-REPLY that is no longer needed still shows the result's digest. */
static void handle_late_fragment(struct flow *f, const struct pbft_fragment *m, u32 sender, u64 now)
{
	const struct pbft_reply *reply = (const void *)m->data;

	if (!m->offset && le32_to_cpu(m->hdr.length) >= sizeof(*m) + sizeof(*reply) &&
	    reply->hdr.type == PBFT_READ_REPLY && le32_to_cpu(reply->client) == f->session->sender)
		pbft_audit_late(f->audit, reply, sender, false, now);
}

/*
 * Add an authentic fragment of a READ-REPLY to the slot of its read. The whole may mix several replies,
 * so its own MAC proves nothing. The fragments' MACs suffice, because none is older than the read.
 */
bool pbft_flow_read_fragment(struct flow *f, const struct pbft_fragment *m, u32 sender, u64 now,
			     struct outcome *o)
{
	struct slot *s = read_slot(f, 0), *end = s + f->reads_used;
	struct pbft_head head;
	enum pbft_drop drop;
	struct pbft_buf *buf;
	bool good;

	while (s < end &&
	       (s->state != SLOT_SENT || s->replier != sender ||
		pbft_frag_read_tag(f->session->sender, s->t) != (u16)le64_to_cpu(m->id)))
		s++;
	if (s == end) {
		handle_late_fragment(f, m, sender, now);
		return true;
	}
	s->reasm = s->reasm ?: calloc(1, sizeof(*s->reasm));
	if (!s->reasm)
		return false;
	pbft_read_fragment_arrived(f, s, DIV_ROUND_UP(le32_to_cpu(m->total), le32_to_cpu(m->size)), now);
	buf = pbft_reasm_add(s->reasm, m, REPLY_MAX, &drop);
	if (!buf)
		return drop == PBFT_OK;
	f->stats->replies++;
	good = pbft_wire_check(&f->channel->port->wire, buf->data, buf->len, &head) == PBFT_OK &&
	       head.sender == sender && head.type == PBFT_READ_REPLY &&
	       answers_read(f, s, (const void *)buf->data);
	good = good &&
	       take_read_reply(f, s, (const void *)buf->data, &head, s->read.repeats, now, o);
	pbft_buf_put(buf);
	return good;
}
