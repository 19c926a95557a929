// SPDX-License-Identifier: GPL-2.0
/* Requests as they arrive, from their clients or passed on by other replicas. */
#include "core/internal.h"

static void relay_to_primary(struct pbft_core *c, struct pbft_pending *p)
{
	struct pbft_buf *buf;

	if (pbft_proposes(c) || c->pending ||
	    pbft_within(c, p->relayed, c->cfg.t_resend))
		return;
	p->relayed = c->now;
	buf = pbft_msg(c, PBFT_RELAY, sizeof(struct pbft_relay) + p->msg_len,
		       c->view, 0);
	if (buf)
		memcpy(((struct pbft_relay *)buf->data)->inner, p->msg, p->msg_len);
	pbft_send(c, BIT_ULL(c->proposer), PBFT_AUTH_MAC, buf);
}

/* Requests that have waited long may never have reached the primary. */
void pbft_clients_remind(struct pbft_core *c)
{
	struct pbft_client *cl;
	struct pbft_pending *p;

	list_for_each_entry(cl, &c->waiting, wait_node) {
		if (pbft_within(c, cl->wait_since, c->cfg.t_base / 2))
			break;
		if (pbft_within(c, cl->reminded, c->cfg.t_base / 2))
			continue;
		cl->reminded = c->now;
		p = pbft_client_owed(c, cl);
		if (p)
			relay_to_primary(c, p);
	}
}

/* The client asks everybody: the primary may not know of it, nor we its result. */
static void asked_again(struct pbft_core *c, struct pbft_client *cl,
			struct pbft_pending *p)
{
	/* in these clusters it may need the result from each replica that is left */
	if (c->cfg.read_only || c->cfg.crash_only)
		pbft_read_owed(c, cl, p);
	relay_to_primary(c, p);
}

/*
 * A backup asks for an order that was executed: it missed that, and learns it
 * only from the log. Now and then the primary repeats one for it.
 */
static bool repeat_for(struct pbft_core *c, struct pbft_client *cl)
{
	if (c->pending || !pbft_proposes(c) ||
	    pbft_within(c, cl->repeated, c->cfg.t_base / 2))
		return false;
	cl->repeated = c->now;
	return true;
}

/* ---- does it wait here? ----------------------------------------------------- */

/* So old that nobody keeps an answer to it. */
static bool outdated(const struct pbft_client *cl, u64 session, u64 t)
{
	return session < cl->session ||
	       (session == cl->session && t + PBFT_CLIENT_WINDOW < cl->next);
}

/*
 * Does nobody wait for its order? It has been executed and is answered once more; or it has
 * been ordered, and will be; or the client may not have sent it yet.
 */
static bool needs_no_order(struct pbft_core *c, struct pbft_client *cl,
			   const struct pbft_request *msg, bool relayed)
{
	u64 session = le64_to_cpu(msg->session), t = le64_to_cpu(msg->hdr.seq);
	u64 next = pbft_committed_next(cl, session), executed = 1;

	if (session == cl->session) {
		const struct pbft_buf *kept = t < cl->next ? pbft_reply_kept(cl, session, t) : NULL;

		if (kept) {
			c->cnt.requests_dup++;
			if (pbft_repeat_room(c, cl, kept->len))
				pbft_reply_again(c, cl->id, kept, msg->replier);
			return !relayed || !repeat_for(c, cl);
		}
		if (t >= next + PBFT_CLIENT_WINDOW && !cl->unsure)
			return true;
		executed = cl->next;
	}
	if (t >= next || t < executed)
		return false;
	if (!relayed)
		pbft_logged_again(c, cl, msg);
	return true;
}

/* Is there room for number @t beside those that wait? */
static bool in_reach(const struct pbft_client *cl, u64 t)
{
	return !cl->pend_count || (t < cl->pend_low + PBFT_CLIENT_WINDOW &&
				   t + PBFT_CLIENT_WINDOW > cl->pend_low);
}

/* Do we have this very request, or room for it beside those of its session that wait? */
static bool has_place(const struct pbft_client *cl, const struct pbft_request *msg)
{
	u64 t = le64_to_cpu(msg->hdr.seq);
	const struct pbft_pending *p = &cl->pending[t % PBFT_CLIENT_WINDOW];

	if (le64_to_cpu(msg->session) != cl->pend_session)
		return false;
	if (p->buf)
		return p->t == t && p->msg->op_len == msg->op_len &&
		       !memcmp(p->msg->op, msg->op, le32_to_cpu(msg->op_len));
	return in_reach(cl, t);
}

/*
 * The oldest requests go that are executed, and wait only to be answered once more. If we do not
 * know the session, those go that can only have been played back: a client has all answers
 * but those to its last requests.
 */
static void drop_oldest(struct pbft_core *c, struct pbft_client *cl,
			const struct pbft_request *msg)
{
	u64 done = pbft_committed_next(cl, cl->pend_session);
	bool known = done;

	/* one under guard may tell that to us alone */
	if (!known && cl->guarded && !pbft_vouched(c, msg))
		return;
	if (!known)
		done = le64_to_cpu(msg->hdr.seq) - PBFT_CLIENT_WINDOW + 1;
	while (cl->pend_count && cl->pend_low < done)
		pbft_pending_remove(c, cl, &cl->pending[cl->pend_low % PBFT_CLIENT_WINDOW]);
	if (!cl->pend_count || cl->prop_next < done)
		list_del_init(&cl->prop_node);
	if (!known)
		list_del_init(&cl->wait_node);	/* the timer begins anew */
}

/*
 * What is in the way of @msg goes, if it is worth less. Return: is there a place for @msg?
 *
 * A client that begins a new session waits for nothing of an older one. But one under guard may
 * have told us alone of what waits here: of a newer session, or of another request with the same
 * number. Then the word of f + 1 replicas for @msg is worth more than the client's; and what the
 * primary owes the client stays.
 */
static bool make_place(struct pbft_core *c, struct pbft_client *cl,
		       const struct pbft_request *msg)
{
	u64 session = le64_to_cpu(msg->session), t = le64_to_cpu(msg->hdr.seq);
	bool turn = session > cl->pend_session;

	if (cl->guarded && !has_place(cl, msg))
		turn = !pbft_client_owed(c, cl) && (turn || pbft_vouched(c, msg));
	if (turn)
		pbft_client_switch(c, cl, session);
	if (session != cl->pend_session)
		return false;
	if (cl->pend_count && t >= cl->pend_low + PBFT_CLIENT_WINDOW)
		drop_oldest(c, cl, msg);
	return in_reach(cl, t);
}

/*
 * Who waits for something that old has lost its memory. Ordered once more, it is answered as
 * old. Return: does it wait here for that?
 */
static bool take_outdated(struct pbft_core *c, struct pbft_client *cl,
			  const struct pbft_request *msg, bool relayed)
{
	if ((!relayed && msg->replier != PBFT_REPLIER_ALL) || cl->pend_count ||
	    !repeat_for(c, cl))
		return false;
	pbft_client_switch(c, cl, le64_to_cpu(msg->session));
	cl->prop_session = le64_to_cpu(msg->session);
	cl->prop_next = le64_to_cpu(msg->hdr.seq);
	return true;
}

static bool waits(struct pbft_core *c, struct pbft_client *cl, const struct pbft_request *msg,
		  bool relayed)
{
	if (outdated(cl, le64_to_cpu(msg->session), le64_to_cpu(msg->hdr.seq)))
		return take_outdated(c, cl, msg, relayed);
	return !needs_no_order(c, cl, msg, relayed) && make_place(c, cl, msg);
}

/* ---- taken ----------------------------------------------------------------- */

void pbft_request_add(struct pbft_core *c, struct pbft_buf *buf,
		      const struct pbft_request *msg, u32 msg_len, bool relayed, bool authentic)
{
	u64 session = le64_to_cpu(msg->session), t = le64_to_cpu(msg->hdr.seq);
	struct pbft_client *cl = pbft_client_find(c, le32_to_cpu(msg->hdr.sender));
	struct pbft_pending *p;

	if (!cl)
		return;
	if (!waits(c, cl, msg, relayed)) {
		if (relayed && session == cl->session && t < cl->next &&
		    pbft_reply_kept(cl, session, t))
			pbft_guard_answered(c, msg);
		return;
	}
	p = &cl->pending[t % PBFT_CLIENT_WINDOW];
	if (p->buf) {
		/* the first one stays, whatever else the client says */
		c->cnt.requests_dup++;
		/* it may have had to wait for its timer */
		if (list_empty(&cl->wait_node))
			pbft_client_wait(c, cl);
		if (relayed)
			return;
		if (p->t == t && msg->replier == PBFT_REPLIER_ALL)
			asked_again(c, cl, p);
		pbft_guard_request(c, cl, p, true);
		return;
	}
	p->buf = pbft_buf_get(buf);
	c->client_memory += buf->cap;
	p->msg = msg;
	p->msg_len = msg_len;
	p->t = t;
	p->arrived = c->now;
	p->relayed = 0;
	p->endorsed = 0;
	p->authentic = authentic;
	pbft_request_digest(&p->digest, cl->id, session, t, msg->op,
			    le32_to_cpu(msg->op_len));
	cl->pend_low = cl->pend_count ? min(cl->pend_low, t) : t;
	cl->pend_count++;
	c->pending_total++;
	c->cnt.requests++;
	if (list_empty(&cl->wait_node))
		pbft_client_wait(c, cl);
	pbft_guard_request(c, cl, p, !relayed);
	pbft_client_proposable(c, cl);
	if (!relayed && msg->replier == PBFT_REPLIER_ALL)
		asked_again(c, cl, p);
	pbft_trigger_request(c);
}

void pbft_on_request(struct pbft_core *c, const struct pbft_packet *pkt)
{
	pbft_request_add(c, pkt->buf, pkt->data, pkt->len, false, true);
}
