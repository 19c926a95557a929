// SPDX-License-Identifier: GPL-2.0
/*
 * Chooses the number of a client's session.
 *
 * The number must exceed that of every earlier session. The client stores nothing, so it uses the
 * wall clock. If that clock has been set back, the replicas would refuse the client until the clock
 * had caught up. So if they report a higher session number before any of our requests can have
 * executed, the client retries with higher numbers, in growing steps.
 */
#include <errno.h>

#include "client_priv.h"

/* Session numbers taken from the clock stay below this, so that a higher one always exists. */
#define CLOCK_END	(1ull << 62)

/*
 * A session number is the wall clock plus one of these offsets. If the replicas already know a
 * higher number, the client retries with a fresh clock reading and the next offset. The first retry
 * still adds 0: if the higher number came from a clock that is only slightly ahead, ours has passed
 * it during the round trip.
 */
static const u64 ahead[] = {
	0, 0, 1ull << 36, 1ull << 40, 1ull << 44, 1ull << 48, 1ull << 52, 1ull << 56,
	1ull << 60, 1ull << 62, 1ull << 63, 3ull << 62,
};

bool pbft_client_next_session(struct pbft_client *c)
{
	u64 clock = clock_ns(CLOCK_REALTIME) % CLOCK_END;
	struct pbft_transport *t = c->transport;

	if (c->attempt == ARRAY_SIZE(ahead))
		return false;
	if (!ahead[c->attempt]) {
		/*
		 * Keep session numbers distinct even if several clients are opened before the clock
		 * advances.
		 */
		clock = max(clock, t->last_session + 1);
		t->last_session = clock;
	}
	c->session = max(clock + ahead[c->attempt++], c->hello_session + 1);
	return true;
}

/* Reset the slot as if its request had never been sent. */
static void reset_slot(struct pbft_client *c, struct slot *s)
{
	if (s->state == SLOT_FREE)
		return;
	if (s->state == SLOT_SENT)
		s->state = SLOT_QUEUED;
	request_of(s)->session = cpu_to_le64(c->session);
	request_of(s)->hdr.sender = cpu_to_le32(c->sender);
	request_of(s)->hdr.seq = cpu_to_le64(pbft_wire_number(c, s));
	s->sealed = false;
	s->body_asked = false;
	memset(s->votes, 0, c->n * sizeof(*s->votes));
}

void pbft_client_restart(struct pbft_client *c, u64 now)
{
	u32 i;

	/*
	 * Send the queued datagrams first, because they point into the slots that are reset below.
	 */
	pbft_transport_flush(c->transport);
	for (i = 0; i < PBFT_CLIENT_WINDOW; i++)
		reset_slot(c, &c->slots[i]);
	for (i = 0; i < PBFT_CLIENT_READS; i++)
		reset_slot(c, &c->reads[i]);
	c->first_unsent = c->oldest;
	c->flight = 0;
	c->resent = false;
	c->confirming = false;
	pbft_client_hold(c, now);
	pbft_client_hello(c, c->hello_wait);
}

void pbft_client_new_session(struct pbft_client *c, u64 now)
{
	c->t_offset = c->oldest - 1;
	c->last_sent_t = c->t_offset;
	c->begun = false;
	c->attempt = 0;
	pbft_client_next_session(c);
	pbft_client_restart(c, now);
	client_activate(c);
}

static void end(struct pbft_client *c)
{
	c->stats.stale += c->owed;
	pbft_client_end(c, -ESTALE);
}

void pbft_client_id_confirmed(struct pbft_client *c, u64 now)
{
	if (pbft_client_next_session(c))
		pbft_client_restart(c, now);
	else
		end(c);
}

/*
 * Handle the replicas' report that they know a newer session of this client. Retry with a higher
 * session number only if none of our requests can have executed.
 *
 * A request that was sent only once and was reported stale has not executed. A retransmitted one
 * may have executed before another program took over the client id. In that case first ask the
 * replicas, by a HELLO, whether another program is using the id.
 */
void pbft_client_replaced(struct pbft_client *c, u64 now)
{
	if (c->begun) {
		end(c);
	} else if (!c->resent) {
		pbft_client_id_confirmed(c, now);
	} else if (!c->confirming) {
		c->confirming = true;
		c->hello_wait = all_replicas(c);
		c->hello_interval = c->cluster->cfg.t_base;
		c->hello_at = now + c->hello_interval;
		pbft_client_hello(c, c->hello_wait);
	}
}
