// SPDX-License-Identifier: GPL-2.0
/*
 * Sends HELLOs, from which the replicas learn a client's address and session.
 *
 * A NAT or a firewall may drop everything from our port, for as long as we keep sending from it. So
 * the client takes another port while no quorum answers.
 */
#include <errno.h>
#include <stdlib.h>

#include "core/base/subclient.h"
#include "session.h"

/* In multiples of Timeout, which bounds the wait for a replaced primary. */
#define PORT_AFTER	5

/* ---- the table of sessions ------------------------------------------------------------- */

int pbft_session_pool_init(struct session_pool *pool, u32 size)
{
	*pool = (struct session_pool){
		.locks = -1, .hash_mask = size - 1, .by_hello = calloc(size, sizeof(struct session *)),
	};
	return pool->by_hello ? 0 : -ENOMEM;
}

void pbft_session_pool_free(struct session_pool *pool)
{
	if (pool->locks >= 0)
		close(pool->locks);
	free(pool->by_hello);
	free(pool->health_query);
}

static struct session **chain_of(const struct session_pool *pool, u64 number)
{
	return &pool->by_hello[number * 0x9e3779b97f4a7c15ull >> 32 & pool->hash_mask];
}

struct session *pbft_session_by_hello(const struct session_pool *pool, u64 number)
{
	struct session *s = *chain_of(pool, number);

	while (s && s->hello_session != number)
		s = s->next_by_hello;
	return s;
}

void pbft_session_unlink(struct session *s)
{
	struct session **at = chain_of(s->pool, s->hello_session);

	while (*at && *at != s)
		at = &(*at)->next_by_hello;
	if (*at)
		*at = s->next_by_hello;
}

/*
 * Choose the session number for the next HELLO. It is at least s->number, and unique in the pool,
 * so that a HELLO-ACK can be matched to its client.
 */
static void number_hello(struct session *s)
{
	const u64 least = max(s->number, s->hello_floor);
	u64 next = max(s->hello_session + 1, least);

	pbft_session_unlink(s);
	while (pbft_session_by_hello(s->pool, next))
		next++;
	s->hello_session = next;
	s->next_by_hello = *chain_of(s->pool, next);
	*chain_of(s->pool, next) = s;
}

/* ---- sending --------------------------------------------------------------------------- */

static void transmit(struct session *s, u64 to, u64 machine, u64 seq)
{
	struct pbft_hello *m = &s->pool->hello;
	struct port *port = s->channel->port;

	pbft_wire_header(&m->hdr, &port->wire, PBFT_HELLO, sizeof(*m), s->sender, machine, seq);
	m->session = cpu_to_le64(s->hello_session);
	pbft_channel_send(s->channel, to, m, sizeof(*m), true);
	pbft_port_flush(port);
}

/* The sequence number increases, so that a replayed HELLO cannot redirect replies to an old address. */
void pbft_session_resend_hello(struct session *s, u64 to)
{
	struct channel *ch = s->channel;

	pbft_port_flush(ch->port);
	pbft_port_resolve(ch->port, pbft_channel_silent(ch, now_ns()));
	s->hello_sent = now_ns();
	for (u32 i = 0; i < ch->n; i++)
		if (to >> i & 1 && !ch->peers[i].asked)
			ch->peers[i].asked = s->hello_sent;
	transmit(s, to, s->sub.enabled ? s->pool->machine : 0, ++s->hello_seq);
}

/*
 * The first HELLO carries the session number of the client's requests, and each later one a higher
 * number. A HELLO-ACK repeats that number, so that the client knows which HELLO it answers.
 */
void pbft_session_hello(struct session *s, u64 to)
{
	number_hello(s);
	/*
	 * At each new HELLO, clear the replicas' reports that a newer session has replaced ours.
	 * The client acts on f + 1 reports, so false reports from replicas that were faulty at
	 * different times must not accumulate.
	 */
	s->replaced = 0;
	s->busy = 0;
	s->accepted = 0;
	pbft_session_resend_hello(s, to);
	s->hello_first_sent = s->hello_sent;
	if (to == all_replicas(s->accept))
		s->sub.renewed_at = s->hello_sent;
}

void pbft_session_last_hello(struct session *s)
{
	transmit(s, all_replicas(s->accept), s->pool->machine, PBFT_HELLO_LAST);
}

/*
 * Hold back requests until the replicas have answered a HELLO. Their answers tell the client which
 * replica is the primary, and whether there is a newer session. Without them the first request
 * would go to the primary of view 0, and would be delayed by a timeout if that replica is down.
 */
void pbft_session_hold(struct session *s, u64 now)
{
	s->hello_wait = all_replicas(s->accept);
	s->hello_interval = session_config(s)->t_base;
	s->hello_at = now + s->hello_interval;
	s->newest = 0;
	s->held = true;
	s->held_since = now;
}

void pbft_session_check_port(struct session *s, u64 now)
{
	const u64 after = PORT_AFTER * session_config(s)->t_base;
	const struct channel *ch = s->channel;
	struct session_pool *pool = s->pool;
	u64 answering = 0;

	if (now < ch->port->renewed_at + after)
		return;
	for (u32 i = 0; i < ch->n; i++)
		answering |= (u64)(!ch->peers[i].asked || now < ch->peers[i].asked + after) << i;
	if (pbft_is_quorum(&s->accept->voters, vouched(s->accept, answering)))
		return;
	ch->port->renewed_at = now;
	if (pbft_port_rebind(ch->port, NULL, 0))
		return;
	for (u32 i = 0; i <= pool->hash_mask; i++) {
		for (s = pool->by_hello[i]; s; s = s->next_by_hello) {
			s->hello_wait = all_replicas(s->accept);
			s->hello_at = now;
		}
	}
	pool->all_due = true;
}
