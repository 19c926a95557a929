// SPDX-License-Identifier: GPL-2.0
/*
 * Chooses the number of a client's session.
 *
 * The number must exceed that of every earlier session. The client stores nothing, so it uses the
 * wall clock. If that clock has been set back, the replicas would refuse the client until the clock
 * had caught up. So if they refuse a HELLO because they know a higher number, the client retries
 * with a number above that one.
 *
 * A request that has been sent is never sent again in another session or under another id. The
 * replicas store only a client's newest session, so nothing that they say later can prove that the
 * request has not executed. The client therefore sends no request until they have accepted a HELLO.
 */
#include <errno.h>

#include "client_priv.h"

/* Session numbers taken from the clock stay below this, so that a higher one always exists. */
#define CLOCK_END	(1ull << 62)
/*
 * A session that begins above a number that the replicas have named adds a random amount below this
 * to it. Two clients that are told the same number must not choose the same session. The amount is
 * less than a job takes, so that the clock catches up with the sessions.
 */
#define SPREAD		(1ull << 22)
/* A single replica is believed if the session that it names is at most this far ahead. */
#define OUTBID_MAX	(24 * 3600 * NSEC_PER_SEC)

/*
 * A session number is at least the wall clock plus one of these offsets, and each retry takes the
 * next one. They are for replicas that do not name the number that they know, as those of earlier
 * releases. The first retry still adds 0: if the higher number came from a clock that is only
 * slightly ahead, ours has passed it during the round trip.
 */
static const u64 ahead[] = {
	0, 0, 1ull << 36, 1ull << 40, 1ull << 44, 1ull << 48, 1ull << 52, 1ull << 56,
	1ull << 60, 1ull << 62, 1ull << 63, 3ull << 62,
};

bool pbft_client_next_session(struct pbft_client *c, u64 known)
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
	if (c->session <= known)
		c->session = known + 1 + pbft_client_random(c, SPREAD);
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
	s->body_asked_at = 0;
	s->retracted.given = false;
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
	for (i = 0; i < c->reads_used; i++)
		reset_slot(c, &c->reads[i]);
	c->first_unsent = c->oldest;
	c->flight = 0;
	c->hello_floor = 0;
	pbft_client_hold(c, now);
	pbft_client_hello(c, c->hello_wait);
}

void pbft_client_new_session(struct pbft_client *c, u64 now)
{
	c->t_offset = c->oldest - 1;
	c->last_sent_t = c->t_offset;
	c->begun = false;
	c->attempt = 0;
	pbft_client_next_session(c, 0);
	pbft_client_restart(c, now);
	client_activate(c);
}

void pbft_client_end_stale(struct pbft_client *c)
{
	c->stats.stale += c->owed;
	pbft_client_end(c, -ESTALE);
}

/* Return the highest session number that a correct replica has named in its refusal. */
static u64 known_session(const struct pbft_client *c)
{
	u64 known[PBFT_N_MAX];

	for (u32 i = 0; i < c->n; i++)
		known[i] = c->peers[i].known_session;
	if (c->replaced & c->trusted)
		return known[__ffs64(c->trusted)];
	return pbft_honest_bound(&c->voters, c->replaced, known);
}

/*
 * Another user of the key may have tried our id, reached only a few replicas, and moved on. Those
 * send us no replies, which stalls us as soon as one more replica fails. If f + 1 replicas accept
 * the same HELLO, no quorum has accepted that user, so let our next HELLO be newer than its one.
 * The session of our requests does not change.
 *
 * That user's clock may have been ahead, so exceed the number that a replica names. The replica may
 * be Byzantine, and could use up all numbers if we believed any.
 */
void pbft_client_outbid(struct pbft_client *c)
{
	u64 clock;

	if (!c->sub.enabled || !c->replaced || !pbft_has_survivor(&c->voters, c->accepted))
		return;
	clock = clock_ns(CLOCK_REALTIME) % CLOCK_END;
	c->hello_floor = clock;
	for (u32 i = 0; i < c->n; i++)
		if (c->replaced & BIT_ULL(i) && c->peers[i].known_session < clock + OUTBID_MAX)
			c->hello_floor = max(c->hello_floor, c->peers[i].known_session + 1);
}

void pbft_client_refused(struct pbft_client *c, u64 now)
{
	/*
	 * If our session has been in use, or if the replicas have accepted an earlier HELLO of it,
	 * then the newer session belongs to another program that has since taken over the client
	 * id. Do not take the id back.
	 */
	c->begun |= c->last_sent_t > c->t_offset || (c->newest && c->newest < c->hello_session);
	if ((c->begun || c->busy) && pbft_subclient_move(c, now))
		return;
	if (!c->begun && pbft_client_next_session(c, known_session(c)))
		pbft_client_restart(c, now);
	else if (!pbft_subclient_move(c, now))
		pbft_client_end_stale(c);
}
