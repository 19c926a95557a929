// SPDX-License-Identifier: GPL-2.0
/*
 * Gets a client out of the two situations in which retransmitting never helps.
 *
 * A NAT or a firewall may drop everything from our port, for as long as we keep sending from it. So
 * the transport takes another port while no quorum answers.
 *
 * A session's requests execute in order, so one that cannot complete blocks all later ones. The path
 * may lose its large datagrams, or all replicas may have gone back to a copy that lacks its
 * predecessors. So the client abandons the session if a working cluster keeps ignoring a request.
 */
#include <errno.h>

#include "pack.h"

/* Both are in multiples of Timeout, which bounds the wait for a replaced primary. */
#define PORT_AFTER	5
#define ABANDON_AFTER	10
#define IGNORED_MAX	5	/* retransmissions in a row, so that loss or one outage is no reason */
#define SMALL_REQUEST	400	/* with its MACs, this fits the 576 bytes that every path carries */

void pbft_client_check_port(struct pbft_client *c, u64 now)
{
	const struct sockaddr nowhere = { .sa_family = AF_UNSPEC };
	const u64 after = PORT_AFTER * c->cluster->cfg.t_base;
	struct pbft_transport *t = c->transport;
	u64 answering = 0;

	if (now < t->new_port_at + after)
		return;
	for (u32 i = 0; i < c->n; i++)
		answering |= (u64)(!c->peers[i].asked || now < c->peers[i].asked + after) << i;
	if (pbft_is_quorum(&c->voters, vouched(c, answering)))
		return;
	/* This releases the port, but keeps the socket, which programs have given to epoll. */
	pbft_transport_flush(t);
	t->new_port_at = now;
	if (connect(t->fd, &nowhere, sizeof(nowhere)))
		return;
	list_for_each_entry(c, &t->clients, entry) {
		c->hello_wait = all_replicas(c);
		c->hello_at = now;
	}
	t->check_at = now;
}

void pbft_client_give_up(struct pbft_client *c, struct slot *s, int err)
{
	const u64 t = s->t;

	if (s->kind == SLOT_OPERATION)
		pbft_slot_finish(c, s, err, 0, NULL, 0);
	else if (s->kind == SLOT_DEFERRED)
		pbft_part_finish(c, &c->packer->ordered, s->op, -ENODATA, 0, NULL, 0);
	else if (s->kind == SLOT_QUERY)
		c->packer->asking = false;
	for (u32 i = 0; s->kind == SLOT_PACKED && i < hweight64(s->parts); i++)
		pbft_part_finish(c, &c->packer->ordered, (s->op + i) % PBFT_PACKED_MAX, err, 0, NULL, 0);
	/* A callback may have closed the client. */
	if (s->t == t && s->state != SLOT_FREE)
		pbft_slot_finish(c, s, -ECANCELED, 0, NULL, 0);
}

/* A request of the old session executes before those of the new one, or never. */
static void abandon_session(struct pbft_client *c, u64 now)
{
	c->stats.abandoned++;
	c->batch = 0;
	for (const u64 end = c->next_t; c->oldest < end;)
		pbft_client_give_up(c, slot_of(c, c->oldest), -ETIMEDOUT);
	while (c->packer && c->packer->to_fetch) {
		const u32 index = __ffs64(c->packer->to_fetch);

		c->packer->to_fetch &= ~BIT_ULL(index);
		pbft_part_finish(c, &c->packer->ordered, index, -ENODATA, 0, NULL, 0);
	}
	c->backoff = 0;
	if (!c->stale)
		pbft_client_new_session(c, now);
}

/* May the path have lost the request in @s for its size, and do others wait behind it? */
static bool may_block(const struct pbft_client *c, const struct slot *s)
{
	u64 answered = 0;

	for (u32 i = 0; i < c->n; i++)
		answered |= (u64)s->votes[i].given << i;
	return s->msg.len > SMALL_REQUEST && c->next_t > s->t + 1 &&
	       !pbft_has_survivor(&c->voters, answered);
}

bool pbft_client_is_blocked_by(const struct pbft_client *c, const struct slot *s, u64 now)
{
	return s->t == c->oldest && !(has_free_slot(c) && has_free_index(c)) &&
	       now - (s->body_asked_at ?: s->first_sent) >= ABANDON_AFTER * c->cluster->cfg.t_base;
}

bool pbft_client_check_session(struct pbft_client *c, u64 executed, bool skipped, u64 now)
{
	struct slot *s = slot_of(c, c->oldest);

	/* The path may lose a large result. Give only that up, once nothing else can be sent. */
	if (pbft_client_is_blocked_by(c, s, now)) {
		if (s->body_asked_at) {
			pbft_client_give_up(c, s, -ENODATA);
			return true;
		}
		/*
		 * Matching digests must first prove the execution. Each reply to a retransmission
		 * has the whole result and may be lost too, so ask for the digests separately.
		 */
		if (!skipped)
			pbft_client_ask_digests(c, s);
	}
	if (!skipped && !may_block(c, s))
		return false;
	if (!s->executed || executed <= s->executed) {
		s->ignored = 0;
		s->skipped = false;
		s->ignored_since = now;
	}
	s->executed = executed;
	s->skipped |= skipped;
	if (++s->ignored <= IGNORED_MAX ||
	    now - s->ignored_since < ABANDON_AFTER * c->cluster->cfg.t_base)
		return false;
	c->stats.reverted += s->skipped;
	abandon_session(c, now);
	return true;
}
