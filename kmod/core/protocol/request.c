// SPDX-License-Identifier: GPL-2.0
/* Handles incoming requests, whether they come from clients or are relayed by other replicas. */
#include "core/internal.h"

/* Relay requests that have waited for half a timeout, because the primary may not have them. */
void pbft_clients_relay_overdue(struct pbft_core *c)
{
	struct pbft_client *cl;
	struct pbft_pending *p;

	list_for_each_entry(cl, &c->waiting, wait_node) {
		if (pbft_within(c, cl->wait_since, c->cfg.t_base / 2))
			break;
		if (pbft_within(c, cl->forwarded_at, c->cfg.t_base / 2))
			continue;
		cl->forwarded_at = c->now;
		p = pbft_client_owed(c, cl);
		if (p)
			pbft_relay_to_proposer(c, p);
	}
}

/*
 * If we have just handed the proposer role to another replica, forward request @p to the new
 * proposer. Clients keep sending only to us until a reply shows them the new view, so without
 * forwarding they would wait for their retransmission timeout.
 */
static void pass_to_successor(struct pbft_core *c, struct pbft_pending *p)
{
	if (pbft_within(c, c->stepped_down, c->cfg.t_base))
		pbft_relay_to_proposer(c, p);
}

/*
 * We gave up the proposer role, and the next view has begun. Send the new proposer the requests
 * that we have not ordered.
 */
void pbft_clients_hand_over(struct pbft_core *c)
{
	struct pbft_client *cl;
	struct pbft_pending *p;
	u64 t;

	list_for_each_entry(cl, &c->waiting, wait_node) {
		t = max(cl->pend_low, pbft_committed_next(cl, cl->pend_session));
		for (; t < cl->pend_low + PBFT_CLIENT_WINDOW; t++) {
			p = pbft_pending_find(cl, cl->pend_session, t);
			if (p)
				pass_to_successor(c, p);
		}
	}
}

/*
 * The client has retransmitted request @p to all replicas. Forward it, because the primary may lack
 * it. Also look for a stored result, because a state transfer may have skipped the batch that
 * executed the request.
 */
static void on_retransmit(struct pbft_core *c, struct pbft_client *cl,
			  struct pbft_pending *p)
{
	/*
	 * With the ReadOnly setting or in the crash-fault model, a client needs matching replies
	 * from a whole quorum, which may mean every live replica. It may thus need our reply even
	 * if we skipped the request's batch by a state transfer. So ask the application whether it
	 * has a stored result for this request. Always ask if we have dropped our cached reply.
	 */
	if (c->cfg.read_only || c->cfg.crash_only ||
	    (cl->pend_session == cl->session && p->t < cl->next))
		pbft_read_owed(c, cl, p);
	/* The proposer probably has the requests of a held key. If not, we relay overdue ones. */
	if (!pbft_key_may_be_held(c, cl->key))
		pbft_relay_to_proposer(c, p);
}

/*
 * May the primary order an executed request again? A backup that relays an executed request has
 * missed the execution, and stops waiting only when the request appears in the log. So the primary
 * orders the request again, but at a limited rate.
 */
static bool may_order_again(struct pbft_core *c, struct pbft_client *cl)
{
	if (c->pending || !pbft_proposes(c) ||
	    pbft_within(c, cl->repeated, c->cfg.t_base / 2))
		return false;
	cl->repeated = c->now;
	return true;
}

/* ---- deciding whether a request is queued for ordering -------------------- */

/* Is the request so old that no replica keeps its result? */
static bool outdated(const struct pbft_client *cl, u64 session, u64 t)
{
	return session < cl->session ||
	       (session == cl->session && t + PBFT_CLIENT_WINDOW < cl->next);
}

/*
 * Can the request be dropped without ordering it? That is so if it has been executed (its reply is
 * then resent), if it is committed and will execute, or if it is beyond the client's window.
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
			if (pbft_client_budget_take(c, cl, kept->len))
				pbft_reply_resend(c, cl->id, kept, msg->replier);
			return !relayed || !may_order_again(c, cl);
		}
		if (t >= next + PBFT_CLIENT_WINDOW && !cl->next_stale)
			return true;
		executed = cl->next;
	}
	if (t >= next || t < executed)
		return false;
	if (!relayed)
		pbft_logged_resend(c, cl, msg);
	return true;
}

/* Is request number @t less than PBFT_CLIENT_WINDOW away from the client's lowest pending one? */
static bool fits_window(const struct pbft_client *cl, u64 t)
{
	return !cl->pend_count || (t < cl->pend_low + PBFT_CLIENT_WINDOW &&
				   t + PBFT_CLIENT_WINDOW > cl->pend_low);
}

/*
 * Is @msg already pending, or can it be added to the client's pending requests without evicting
 * any?
 */
static bool has_slot(const struct pbft_client *cl, const struct pbft_request *msg)
{
	u64 t = le64_to_cpu(msg->hdr.seq);
	const struct pbft_pending *p = &cl->pending[t % PBFT_CLIENT_WINDOW];

	if (le64_to_cpu(msg->session) != cl->pend_session)
		return false;
	if (p->buf)
		return p->t == t && p->msg->op_len == msg->op_len &&
		       !memcmp(p->msg->op, msg->op, le32_to_cpu(msg->op_len));
	return fits_window(cl, t);
}

/*
 * Make space for @msg in the client's window of pending requests. Drop requests that have executed
 * and only wait for their reply to be resent.
 *
 * If we do not know which have executed, drop those that are a whole window older than @msg. The
 * client already has their results, so those requests can only be replays.
 */
static void drop_oldest(struct pbft_core *c, struct pbft_client *cl,
			const struct pbft_request *msg)
{
	u64 done = pbft_committed_next(cl, cl->pend_session);
	bool known = done;

	/*
	 * A client that is suspected of bad MACs may have sent @msg to us alone. So @msg may evict
	 * the client's other pending requests only once enough replicas report it as authentic.
	 */
	if (!known && cl->suspected && !pbft_endorsed(c, msg))
		return;
	if (!known)
		done = le64_to_cpu(msg->hdr.seq) - PBFT_CLIENT_WINDOW + 1;
	while (cl->pend_count && cl->pend_low < done)
		pbft_pending_remove(c, cl, &cl->pending[cl->pend_low % PBFT_CLIENT_WINDOW]);
	if (!cl->pend_count || cl->prop_next < done)
		list_del_init(&cl->prop_node);
	/* Stop the client's request timer, so that it starts anew for @msg. */
	if (!known)
		list_del_init(&cl->wait_node);
}

/*
 * Evict the pending requests that @msg supersedes. Return: true if there is a slot for @msg.
 *
 * Normally a request of a new session supersedes those of older sessions. Two further rules apply
 * to a client that is suspected of bad MACs (client_auth.c):
 *
 * 1. The client may have sent its pending requests to us alone, and they must not block a request
 *    that the other replicas have. So if f + 1 replicas report @msg as authentic, @msg also
 *    supersedes requests of a newer session, or a different request with the same number.
 *
 * 2. Nothing is superseded while the client has a pending request that enough replicas could
 *    authenticate, because the primary must order that request.
 */
static bool make_slot(struct pbft_core *c, struct pbft_client *cl,
		      const struct pbft_request *msg)
{
	u64 session = le64_to_cpu(msg->session), t = le64_to_cpu(msg->hdr.seq);
	bool turn = session > cl->pend_session;

	if (cl->suspected && !has_slot(cl, msg))
		turn = !pbft_client_owed(c, cl) && (turn || pbft_endorsed(c, msg));
	if (turn)
		pbft_client_switch(c, cl, session);
	if (session != cl->pend_session)
		return false;
	if (cl->pend_count && t >= cl->pend_low + PBFT_CLIENT_WINDOW)
		drop_oldest(c, cl, msg);
	return fits_window(cl, t);
}

/*
 * Handle a request that is so old that no replica keeps its result. A client or backup that still
 * waits for such a request must have lost its own state. The proposer orders the request again, so
 * that the client learns that its request is too old (PBFT_ST_STALE). Return: true if @msg should
 * be queued for ordering.
 */
static bool admit_outdated(struct pbft_core *c, struct pbft_client *cl,
			   const struct pbft_request *msg, bool relayed)
{
	if ((!relayed && msg->replier != PBFT_REPLIER_ALL) || cl->pend_count ||
	    !may_order_again(c, cl))
		return false;
	pbft_client_switch(c, cl, le64_to_cpu(msg->session));
	cl->prop_session = le64_to_cpu(msg->session);
	cl->prop_next = le64_to_cpu(msg->hdr.seq);
	return true;
}

static bool admit_request(struct pbft_core *c, struct pbft_client *cl,
			  const struct pbft_request *msg, bool relayed)
{
	if (outdated(cl, le64_to_cpu(msg->session), le64_to_cpu(msg->hdr.seq)))
		return admit_outdated(c, cl, msg, relayed);
	return !needs_no_order(c, cl, msg, relayed) && make_slot(c, cl, msg);
}

void pbft_request_add(struct pbft_core *c, const struct pbft_packet *pkt,
		      const struct pbft_request *msg, u32 msg_len, bool relayed, bool authentic)
{
	u64 session = le64_to_cpu(msg->session), t = le64_to_cpu(msg->hdr.seq);
	struct pbft_client *cl = pbft_client_get(c, le32_to_cpu(msg->hdr.sender));
	struct pbft_pending *p;

	if (!cl)
		return;
	if (unlikely(pbft_key_suspected(cl, c->now)))
		pbft_suspect_inherit(c, cl);
	if (!admit_request(c, cl, msg, relayed)) {
		if (relayed && session == cl->session && t < cl->next &&
		    pbft_reply_kept(cl, session, t))
			pbft_endorse_answered(c, msg);
		return;
	}
	if (unlikely(cl->pending == c->no_pending)) {
		p = pbft_client_table(c, cl, sizeof(c->no_pending));
		if (!p)
			return;
		cl->pending = p;
	}
	cl->used_at = c->now;
	p = &cl->pending[t % PBFT_CLIENT_WINDOW];
	if (p->buf) {
		/* a duplicate: keep the first request with this number, even if this one differs */
		c->cnt.requests_dup++;
		p->awaited |= relayed;
		/*
		 * The client's request timer may have been stopped, because its requests caused too
		 * many view changes (suspicion.c). If so, restart it.
		 */
		if (list_empty(&cl->wait_node))
			pbft_client_wait(c, cl);
		if (relayed)
			return;
		if (p->t == t && msg->replier == PBFT_REPLIER_ALL)
			on_retransmit(c, cl, p);
		pbft_endorse_suspected(c, cl, p, true);
		return;
	}
	p->buf = pbft_buf_get(pkt->buf);
	pbft_memory_charge(c, cl, pbft_buf_footprint(p->buf));
	p->awaited = relayed;
	p->msg = msg;
	p->msg_len = msg_len;
	p->t = t;
	p->arrived = c->now;
	p->relayed = 0;
	p->timing = (struct pbft_request_timing){ };
	p->endorsed = 0;
	p->authentic = authentic;
	if (pkt->digest)
		p->digest = *pkt->digest;
	else
		pbft_request_digest(&p->digest, cl->id, session, t, msg->op,
				    le32_to_cpu(msg->op_len));
	cl->pend_low = cl->pend_count ? min(cl->pend_low, t) : t;
	cl->pend_count++;
	c->pending_total++;
	c->cnt.requests++;
	if (list_empty(&cl->wait_node))
		pbft_client_wait(c, cl);
	pbft_endorse_suspected(c, cl, p, !relayed);
	pbft_client_proposable(c, cl);
	if (!relayed && msg->replier == PBFT_REPLIER_ALL)
		on_retransmit(c, cl, p);
	else if (unlikely(c->stepped_down) && !relayed)
		pass_to_successor(c, p);
	pbft_trigger_request(c);
}

void pbft_on_request(struct pbft_core *c, const struct pbft_packet *pkt)
{
	pbft_request_add(c, pkt, pkt->data, pkt->len, false, true);
}
