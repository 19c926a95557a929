// SPDX-License-Identifier: GPL-2.0
/* Sends a REQUEST, whole or in fragments, or a READ, and chooses who gets it and who replies in full. */
#include "priv.h"

#define REPLIER_NONE	PBFT_N_MAX	/* the id of no replica */
/* A client that wakes up late makes up for at most this time, which is the resolution of poll(). */
#define CATCH_UP	NSEC_PER_MSEC
#define KEPT_TIMEOUTS	10	/* more than the longest time between two retransmissions */

/*
 * Choose the replica in @among that is to send the full result. The choice rotates, so that large
 * results load all replicas equally. A replica that has failed to send a full result is skipped,
 * except for an occasional request that tests whether it is back.
 */
static u8 choose_replier(struct flow *f, const struct slot *s, u64 among, u64 now)
{
	u32 first = (s->t + f->channel->id) % f->n, i;

	if (s->to_all)
		return PBFT_REPLIER_ALL;
	for (i = 0; i < f->n; i++) {
		struct replier *p = &f->peers[(first + i) % f->n];

		if (p->avoid_until > now || !(among & BIT_ULL((first + i) % f->n)))
			continue;
		if (p->avoid_until)
			p->avoid_until = now + AVOID_NS;
		return (first + i) % f->n;
	}
	return among & BIT_ULL(first) ? first : __ffs64(among);
}

/* Name the replica that sends the full result, and compute the request's MAC for each replica. */
static void seal(struct flow *f, struct slot *s, u8 replier)
{
	flush_slot(f, s);
	request_of(s)->replier = replier;
	pbft_channel_seal(f->channel, request_of(s), s->msg.len);
}

static u64 destinations(const struct flow *f, const struct slot *s, u64 now)
{
	u32 op_len = s->msg.len - sizeof(struct pbft_request), primary = f->accept->view % f->n;

	/* Large operations are not inlined in the batch, so every replica needs the request. */
	if (s->to_all || op_len > f->cluster->cfg.inline_max)
		return all_replicas(f->accept);
	/* With the setting Turn, the replicas propose in rotation, so any of them may be next. */
	if (f->cluster->cfg.turn)
		return all_replicas(f->accept);
	/* If the last request was overdue, let the backups time this one from its start. */
	if (f->overdue)
		return all_replicas(f->accept);
	/*
	 * If the primary does not answer us, send to the backups too, so that they can forward the
	 * request or replace the primary.
	 */
	if (channel_is_silent(f->channel, primary, now))
		return all_replicas(f->accept);
	/*
	 * Send to all replicas if we have no round-trip estimate yet and the primary may have
	 * changed. Without an estimate the retransmission timeout is long, so sending only to a
	 * stopped primary would be costly. We know the primary from the answers to our HELLO, and
	 * consider those outdated after half the cluster's Timeout.
	 */
	if (!f->srtt && !f->resent_at &&
	    now > f->session->hello_first_sent + f->cluster->cfg.t_base / 2)
		return all_replicas(f->accept);
	return 1ull << primary;
}

static void send_next_fragment(struct flow *f, struct slot *s)
{
	const u32 len = slot_bytes(f, s), count = pbft_frag_count(pbft_cluster_msg_max(f->cluster), len);

	pbft_channel_send_fragment(f->channel, s->paced.to, f->session->sender, s->msg.data, len,
				   pbft_frag_order(s->paced.burst, count, s->paced.next++ % count));
}

/* Send the request in @s at once, or if @gap is not 0, leave its fragments to pbft_flow_send_paced(). */
static void transmit_sealed(struct flow *f, struct slot *s, u64 to, u64 gap)
{
	const u32 len = slot_bytes(f, s), count = pbft_frag_count(pbft_cluster_msg_max(f->cluster), len);

	s->paced = (struct paced){ .to = to, .gap = gap };
	if (!slot_is_fragmented(f, s)) {
		pbft_channel_send(f->channel, to, s->msg.data, len, false);
		s->batch = f->channel->port->batch;
		return;
	}
	pbft_channel_count_fragmented(f->channel);
	/* A full queue drops the last fragments, so each repetition begins elsewhere. */
	if (s->to_all)
		s->paced.burst = ++f->pace.bursts;
	if (gap) {
		s->paced.left = count;
		f->pace.busy = true;
		return;
	}
	for (u32 i = 0; i < count; i++)
		send_next_fragment(f, s);
}

static void transmit_to(struct flow *f, struct slot *s, u64 to, u64 now)
{
	if (!s->sealed) {
		s->replier = choose_replier(f, s, f->accept->trusted ?: all_replicas(f->accept), now);
		seal(f, s, s->replier);
		s->sealed = true;
	}
	transmit_sealed(f, s, to, pbft_send_pace_gap(f, now));
}

void pbft_flow_ask_digests(struct flow *f, struct slot *s)
{
	seal(f, s, REPLIER_NONE);
	transmit_sealed(f, s, all_replicas(f->accept), 0);
	s->sealed = false;
}

/* Start the timers of the request in @s, whose last datagram has just left. */
static void start_timers(struct flow *f, struct slot *s, u64 now)
{
	s->last_sent = now;
	s->copy_at = s->asked == all_replicas(f->accept) ? 0 : now + pbft_flow_overdue_after(f);
	pbft_flow_restart_timer(f, s, now);
}

void pbft_flow_transmit(struct flow *f, struct slot *s, u64 now)
{
	s->asked = destinations(f, s, now);
	transmit_to(f, s, s->asked, now);
	start_timers(f, s, now);
}

void pbft_flow_copy(struct flow *f, struct slot *s, u64 now)
{
	transmit_to(f, s, all_replicas(f->accept) & ~s->asked, now);
	s->asked = all_replicas(f->accept);
	s->copy_at = 0;
}

void pbft_read_set_replier(struct flow *f, struct slot *s, u64 among, u64 now)
{
	flush_slot(f, s);
	s->to_all = false;
	s->replier = choose_replier(f, s, among, now);
	request_of(s)->replier = s->replier;
}

/* Replicas never forward a READ, so each copy carries one MAC instead of an authenticator. */
void pbft_read_transmit(struct flow *f, struct slot *s, u64 to)
{
	s->asked |= to;
	pbft_channel_send(f->channel, to, s->msg.data, s->msg.len, true);
	s->batch = f->channel->port->batch;
}

/* Return the number of the oldest request that has fragments left to send, or 0. */
static u64 first_unfinished(const struct flow *f)
{
	for (u64 t = f->oldest; f->pace.busy && t < f->next_t; t++) {
		const struct slot *s = &f->slots[t % PBFT_CLIENT_WINDOW];

		if (s->state == SLOT_SENT && s->paced.left)
			return t;
	}
	return 0;
}

void pbft_flow_send_paced(struct flow *f, u64 now)
{
	struct send_pace *p = &f->pace;
	u64 t;

	while ((t = first_unfinished(f)) && p->next_at <= now) {
		struct slot *s = slot_of(f, t);

		p->next_at = max(p->next_at + CATCH_UP, now) - CATCH_UP + hweight64(s->paced.to) * p->gap;
		send_next_fragment(f, s);
		if (--s->paced.left)
			continue;
		/* The time of sending is no part of the request's latency. */
		if (s->first_sent == s->last_sent && s->paced.to == s->asked)
			s->first_sent = now;
		start_timers(f, s, now);
	}
	p->busy = t;
}

void pbft_flow_query_health(struct flow *f, const struct slot *s, u64 now)
{
	const u64 t_base = f->cluster->cfg.t_base, waited = now - s->first_sent;

	if (s == slot_of(f, f->oldest) && s->state == SLOT_SENT && waited >= t_base)
		pbft_session_ask_reports(f->session, max(s->expires, now + KEPT_TIMEOUTS * t_base), now);
	else if (s->expires > now && waited >= (s->expires - s->first_sent) / 4)
		pbft_session_ask_reports(f->session, s->expires, now);
}
