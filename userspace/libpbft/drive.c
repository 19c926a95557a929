// SPDX-License-Identifier: GPL-2.0
/*
 * Drives one client. Its layers answer upwards only by what they return, so this file takes each
 * event or outcome to the layers that it concerns.
 */
#include <errno.h>

#include "client_priv.h"

int pbft_client_reserve(struct pbft_client *c, u32 n)
{
	return pbft_channel_reserve(&c->channel, n) ?: pbft_flow_reserve(&c->flow, n) ?:
	       pbft_audit_reserve(&c->audit, max(n, c->audit.known));
}

int pbft_client_follow(struct pbft_client *c, const u8 private_key[32])
{
	const int ret = pbft_channel_follow(&c->channel, private_key);

	pbft_accept_follow(&c->accept, &c->channel.cluster->cfg);
	pbft_audit_follow(&c->audit, c->channel.cluster);
	pbft_flow_follow(&c->flow);
	return ret;
}

void pbft_client_restart(struct pbft_client *c, u64 now)
{
	pbft_session_restart(&c->session, now);
	pbft_client_session_event(c, SESSION_RESTARTED, now);
}

void pbft_client_new_session(struct pbft_client *c, u64 now)
{
	pbft_session_renew(&c->session, now);
	pbft_client_session_event(c, SESSION_RENEWED, now);
}

struct activity pbft_client_activity(const struct pbft_client *c)
{
	const struct flow *f = &c->flow;

	return (struct activity){
		.waits = queue_waits(&c->queue),
		.has_sent = f->last_sent_t > f->t_offset,
		.in_flight = f->last_sent_t >= f->oldest,
		.in_flight_since = f->slots[f->oldest % PBFT_CLIENT_WINDOW].first_sent,
		.srtt = f->srtt,
	};
}

static void end_stale(struct pbft_client *c)
{
	c->stats.stale += c->queue.owed;
	pbft_queue_end(&c->queue, -ESTALE);
}

void pbft_client_session_event(struct pbft_client *c, enum session_event event, u64 now)
{
	struct flow *f = &c->flow;

	switch (event) {
	case SESSION_GOES_ON:
		break;
	case SESSION_UNANSWERED:
		if (f->oldest != f->next_t)
			pbft_flow_query_health(f, slot_of(f, f->oldest), now);
		else if (read_slot(f, 0)->state != SLOT_FREE)
			pbft_flow_query_health(f, read_slot(f, 0), now);
		break;
	case SESSION_RESTARTED:
	case SESSION_RENEWED:
		pbft_flow_restart(f, event == SESSION_RENEWED);
		client_activate(c);
		break;
	case SESSION_STALE:
		end_stale(c);
		break;
	case SESSION_NO_ID:
		c->left_behind = -EUSERS;
		pbft_queue_end(&c->queue, -EUSERS);
	}
}

void pbft_client_settle(struct pbft_client *c, const struct outcome *o, u64 now)
{
	if (o->kind == OUTCOME_STALE) {
		end_stale(c);
	} else if (o->kind == OUTCOME_ABANDON) {
		/* A request of the old session executes before those of the new one, or never. */
		pbft_queue_abandon(&c->queue);
		if (!c->queue.stale)
			pbft_client_new_session(c, now);
	} else {
		pbft_queue_settle(&c->queue, o);
	}
}

void pbft_client_pump(struct pbft_client *c, u64 now)
{
	struct activity act;
	enum session_event event;

	/*
	 * Send nothing before the socket has been read once, because HELLO-ACKs may be waiting
	 * there if the program has not polled since it opened the client.
	 */
	if (!c->listened || (!queue_waits(&c->queue) && !c->session.held))
		return;
	act = pbft_client_activity(c);
	event = pbft_session_pump(&c->session, &act, now);
	if (unlikely(event))
		pbft_client_session_event(c, event, now);
	if (c->session.held || !act.waits)
		return;
	if (c->queue.parts || c->flow.to_order)
		pbft_queue_pump(&c->queue, now);
	pbft_flow_pump(&c->flow, now);
}

void pbft_client_expire(struct pbft_client *c, u64 now)
{
	struct outcome o;

	c->listened = true;
	while (flow_waits(&c->flow)) {
		o.kind = OUTCOME_NONE;
		pbft_flow_expire(&c->flow, !has_free_index(&c->queue), now, &o);
		if (!o.kind)
			break;
		pbft_client_settle(c, &o, now);
	}
	if (now >= c->queue.expires)
		pbft_queue_expire(&c->queue, now);
}

u64 pbft_client_deadline(const struct pbft_client *c)
{
	const struct queue *q = c ? &c->queue : NULL;
	struct activity act;
	u64 at;

	if (c && (q->n_orphans || port_is_forked(&c->transport->port)))
		return 0;
	if (!c || !queue_waits(q))
		return U64_MAX;
	if (!c->session.held && (q->parts || c->flow.to_order) && pbft_queue_is_due(q))
		return 0;
	act = pbft_client_activity(c);
	at = min(pbft_session_deadline(&c->session, &act), pbft_flow_deadline(&c->flow));
	if (c->transport->follow)
		at = min(at, c->transport->follow->check_at);
	return min(at, q->expires);
}
