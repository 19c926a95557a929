// SPDX-License-Identifier: GPL-2.0
/*
 * The number of a client's session.
 *
 * It has to be higher than that of any earlier session, and the client remembers none:
 * its clock says it. A clock that was ahead once, or is back in 1970, would shut the client
 * out until it is later than it was then. So a client that finds a newer session before
 * it has begun its own takes a number further ahead, by steps that grow.
 */
#include <errno.h>

#include "client_priv.h"

/* All clocks count below this; there is room above for whatever one of them once said. */
#define CLOCK_END	(1ull << 62)

/* First the clock again: another machine's may be ahead by less than an answer takes. */
static const u64 ahead[] = {
	0, 0, 1ull << 36, 1ull << 40, 1ull << 44, 1ull << 48, 1ull << 52, 1ull << 56,
	1ull << 60, 1ull << 62, 1ull << 63, 3ull << 62,
};

bool pbft_client_next_session(struct pbft_client *c)
{
	u64 clock = clock_ns(CLOCK_REALTIME) % CLOCK_END;
	struct pbft_transport *t = c->transport;

	if (c->rung == ARRAY_SIZE(ahead))
		return false;
	if (!ahead[c->rung]) {
		/* a client may come and go faster than the clock */
		clock = max(clock, t->last_session + 1);
		t->last_session = clock;
	}
	c->session = max(clock + ahead[c->rung++], c->greeting + 1);
	return true;
}

/* As if it had never been sent. */
static void take_back(struct pbft_client *c, struct slot *s)
{
	if (s->state == SLOT_FREE)
		return;
	if (s->state == SLOT_SENT)
		s->state = SLOT_QUEUED;
	((struct pbft_request *)s->msg.data)->session = cpu_to_le64(c->session);
	s->sealed = false;
	memset(s->votes, 0, c->n * sizeof(*s->votes));
}

void pbft_client_begin_again(struct pbft_client *c, u64 now)
{
	u32 i;

	/* what is queued lies in the slots */
	pbft_transport_flush(c->transport);
	for (i = 0; i < PBFT_CLIENT_WINDOW; i++)
		take_back(c, &c->slots[i]);
	for (i = 0; i < PBFT_CLIENT_READS; i++)
		take_back(c, &c->reads[i]);
	c->first_unsent = c->oldest;
	c->flight = 0;
	c->resent = false;
	c->doubt = false;
	pbft_client_hold(c, now);
	pbft_client_hello(c, c->hello_wait);
}

static void end(struct pbft_client *c)
{
	c->stats.stale += c->owed;
	pbft_client_end(c, -ESTALE);
}

void pbft_client_alone(struct pbft_client *c, u64 now)
{
	if (pbft_client_next_session(c))
		pbft_client_begin_again(c, now);
	else
		end(c);
}

/*
 * What was sent once and is stale was never executed. What was sent twice may have been, the
 * first time, and another program have become this client before the second. Then
 * replicas know it by its HELLO.
 */
void pbft_client_replaced(struct pbft_client *c, u64 now)
{
	if (c->begun) {
		end(c);
	} else if (!c->resent) {
		pbft_client_alone(c, now);
	} else if (!c->doubt) {
		c->doubt = true;
		c->hello_wait = all_replicas(c);
		c->hello_interval = c->cluster->cfg.t_base;
		c->hello_at = now + c->hello_interval;
		pbft_client_hello(c, c->hello_wait);
	}
}
