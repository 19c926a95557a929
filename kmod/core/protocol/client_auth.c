// SPDX-License-Identifier: GPL-2.0
/*
 * Defence against clients whose MACs are valid at some replicas only.
 *
 * A faulty client can give valid MACs to the primary only. Then no backup can accept the batch, and
 * the correct primary is blamed (the "big MAC attack", Clement et al., NSDI 2009). Or it gives them
 * to one backup only. Then the primary cannot order the request that this backup waits for, and is
 * blamed again. So a backup that cannot authenticate a batch names the responsible clients in a
 * NACK, and so does a proposer that cannot order a relayed request.
 *
 * The client's key then becomes suspected. The primary proposes a request of such a key, and
 * backups start their timers for it, only once 2f + 1 replicas have reported (ENDORSE) that they
 * could authenticate it. A replica whose own MAC in the request is invalid accepts f + 1 ENDORSEs
 * instead.
 *
 * state/suspicion.c decides for how long a key is suspected.
 */
#include "core/internal.h"

#define REFUSALS_MAX	3	/* how often a refused request is relayed again without a pause */

/*
 * Find the client that an ENDORSE names. If it is an unknown sub-client (subclient.h), create it
 * only if its key is suspected. Otherwise a Byzantine replica could make us allocate all
 * sub-clients.
 */
static struct pbft_client *endorsed_client(struct pbft_core *c, u32 id)
{
	struct pbft_client *cl = pbft_client_find(c, id);

	if (!cl) {
		cl = pbft_client_find(c, pbft_subclient_owner(id));
		cl = cl && pbft_key_suspected(cl, c->now) ? pbft_client_get(c, id) : NULL;
	}
	if (cl && pbft_key_suspected(cl, c->now))
		pbft_suspect_inherit(c, cl);
	return cl;
}

/*
 * Replica @from has relayed @msg. If we are the proposer and cannot order it, say so by a NACK, so
 * that @from collects ENDORSEs instead of holding the delay against us.
 */
void pbft_check_relayed(struct pbft_core *c, const struct pbft_request *msg, u32 from)
{
	u64 session = le64_to_cpu(msg->session), t = le64_to_cpu(msg->hdr.seq);
	u32 id = le32_to_cpu(msg->hdr.sender);
	struct pbft_client *cl = pbft_client_or_owner(c, id);
	struct pbft_pending *p = NULL;
	struct pbft_buf *buf;
	struct pbft_nack *m;

	if (c->pending || !pbft_proposes(c) || !cl)
		return;
	if (cl->id == id) {
		p = pbft_pending_find(cl, session, t);
		if (session < cl->session || t < pbft_committed_next(cl, session) ||
		    (p && pbft_pending_eligible(c, cl, p)))
			return;
	}
	/* A request that we have only waits for ENDORSEs, which must not prolong the suspicion. */
	if (!p)
		pbft_suspect_disputed(c, cl, BIT_ULL(from));
	buf = pbft_msg(c, PBFT_NACK, sizeof(*m) + 8, c->view, 0);
	if (buf) {
		m = (void *)buf->data;
		memset(buf->data + sizeof(m->hdr), 0, buf->len - sizeof(m->hdr));
		m->count = cpu_to_le32(1);
		m->clients[0] = msg->hdr.sender;
	}
	pbft_send_limited(c, from, PBFT_AUTH_MAC, buf);
}

/*
 * The proposer has refused a request that we relayed. If the client is suspected already, the
 * proposer may have missed our ENDORSE.
 */
static void on_refused(struct pbft_core *c, u32 id)
{
	struct pbft_client *cl = pbft_client_find(c, id);
	struct pbft_pending *p = cl ? pbft_client_owed(c, cl) : NULL;

	if (!p || !p->relayed)
		return;
	if (!cl->suspected) {
		pbft_suspect_briefly(c, cl);
		return;
	}
	if (p->timing.refusals < REFUSALS_MAX) {
		p->timing.refusals++;
		p->endorsed = 0;
		p->relayed = 0;
	}
	pbft_endorse_suspected(c, cl, p, false);
	pbft_relay_to_proposer(c, p);
}

/*
 * Peer @from has asked for the batch in @s. If that is our proposal and no quorum has its requests,
 * a client may have sent a large one to us alone. We pass on the requests of a suspected key before
 * we propose them.
 */
void pbft_suspect_withheld(struct pbft_core *c, const struct pbft_slot *s, u32 from)
{
	u64 lacking = BIT_ULL(from) | (pbft_others(c) & ~pbft_peers_present(c));
	u32 i;

	if (!s->pp || s->prepared || s->committed || s->seq <= c->nv_max ||
	    pbft_proposer(c, s->seq) != c->self ||
	    pbft_within(c, s->pp_received_at, c->cfg.t_resend / 2))
		return;
	for (i = 0; i < pbft_batch_count(s->batch); i++) {
		const struct pbft_batch_item *it = &s->batch->items[i];
		struct pbft_client *cl = pbft_client_find(c, it->client);

		if (cl && le32_to_cpu(it->msg->op_len) > c->cfg.inline_max)
			pbft_suspect_disputed(c, cl, lacking);
	}
}

/*
 * We cannot accept the proposed batch in @s yet, so send a NACK that lists the clients whose MACs
 * we could not verify. We repeat the NACK whenever the primary retransmits the batch. Replicas that
 * can authenticate the requests answer with an ENDORSE.
 */
void pbft_send_nack(struct pbft_core *c, struct pbft_slot *s)
{
	const struct pbft_batch *b = s->held_batch;
	u32 i, n = 0, size;
	struct pbft_nack *m;
	struct pbft_buf *buf;

	if (pbft_within(c, s->nacked, c->cfg.t_resend) || !pbft_may_vote(c))
		return;
	size = sizeof(*m) + ALIGN(b->count * sizeof(__le32), 8);
	buf = pbft_msg(c, PBFT_NACK, size, c->view, s->seq);
	if (!buf)
		return;
	s->nacked = c->now;
	m = (void *)buf->data;
	memset(m->clients, 0, size - sizeof(*m));
	for (i = 0; i < b->count; i++) {
		if (b->items[i].authentic)
			continue;
		m->clients[n++] = cpu_to_le32(b->items[i].client);
		pbft_suspect_nacked(c, b->items[i].client, c->self);
	}
	size = sizeof(*m) + ALIGN(n * sizeof(__le32), 8);
	m->digest = b->digest;
	m->count = cpu_to_le32(n);
	m->reserved = 0;
	m->hdr.length = cpu_to_le32(size);
	buf->len = size;
	pbft_send(c, pbft_others(c), PBFT_AUTH_MAC, buf);
}

/*
 * A peer reports in a NACK that it cannot authenticate some requests of a batch. Send it an ENDORSE
 * for each of those requests that we could authenticate. Do so even if we have sent that ENDORSE
 * before, because the peer may have lost it, or matched it to another request with the same number.
 */
static void answer_nack(struct pbft_core *c, const struct pbft_packet *pkt)
{
	const struct pbft_nack *m = pkt->data;
	const struct pbft_slot *s = pbft_slot(c, pkt->head.seq);
	const struct pbft_batch *b = s ? pbft_slot_body(s, &m->digest) : NULL;
	u32 i, n = 0, count = le32_to_cpu(m->count);

	if (!b || !pbft_peer_budget_take(c, pkt->head.sender, count * sizeof(struct pbft_endorse)))
		return;
	/* the NACK lists the clients in the order of the batch */
	for (i = 0; i < b->count && n < count; i++) {
		const struct pbft_batch_item *it = &b->items[i];

		if (it->client != le32_to_cpu(m->clients[n]))
			continue;
		n++;
		if (it->authentic)
			pbft_send_endorse(c, it->client, it->session, it->t, &b->digests[i],
					  BIT_ULL(pkt->head.sender), 0);
	}
}

void pbft_on_nack(struct pbft_core *c, const struct pbft_packet *pkt)
{
	const struct pbft_nack *m = pkt->data;
	u32 i;

	if (!pkt->head.seq) {
		if (m->count && !c->pending && pkt->head.view == c->view && pkt->head.sender == c->proposer)
			on_refused(c, le32_to_cpu(m->clients[0]));
		return;
	}
	for (i = 0; i < le32_to_cpu(m->count); i++)
		pbft_suspect_nacked(c, le32_to_cpu(m->clients[i]), pkt->head.sender);
	answer_nack(c, pkt);
}

/*
 * A peer has relayed request @msg, which we have already executed and answered. Replicas that lack
 * the result may need the request to be ordered again. The proposer may require our confirmation
 * that the request is authentic, so send it an ENDORSE.
 */
void pbft_endorse_answered(struct pbft_core *c, const struct pbft_request *msg)
{
	u64 session = le64_to_cpu(msg->session), t = le64_to_cpu(msg->hdr.seq);
	u32 client = le32_to_cpu(msg->hdr.sender);
	struct pbft_digest d;

	if (c->pending || pbft_proposes(c))
		return;
	pbft_request_digest_of(&d, msg);
	pbft_send_endorse(c, client, session, t, &d, BIT_ULL(c->proposer), 0);
}

/*
 * Replica @by attests that a request has a valid MAC. Record the endorsement in every held (not yet
 * accepted) batch that contains the request. Recording it only in the per-client table is not
 * enough, because a different request with the same number can overwrite the entry there.
 */
static void endorse_held(struct pbft_core *c, const struct pbft_endorse *m, u32 by)
{
	u64 seq;
	u32 i;

	for (seq = c->h + 1; c->held_count && seq <= pbft_high(c); seq++) {
		struct pbft_slot *s = pbft_slot(c, seq);
		struct pbft_batch *b = s && s->held ? s->held_batch : NULL;

		for (i = 0; i < pbft_batch_count(b); i++)
			if (b->items[i].client == le32_to_cpu(m->client) &&
			    pbft_digest_eq(&b->digests[i], &m->digest))
				b->items[i].endorsers |= BIT_ULL(by);
	}
}

static void on_endorsement(struct pbft_core *c, const struct pbft_packet *pkt)
{
	const struct pbft_endorse *m = pkt->data;
	struct pbft_client *cl = endorsed_client(c, le32_to_cpu(m->client));
	u64 session = le64_to_cpu(m->session), t = le64_to_cpu(m->t);
	struct pbft_pending *p;

	if (!cl)
		return;
	p = pbft_pending_find(cl, session, t);
	if (p && le32_to_cpu(m->flags) & PBFT_ENDORSE_ASK &&
	    pbft_digest_eq(&p->digest, &m->digest))
		pbft_send_endorse(c, cl->id, session, t, &p->digest, BIT_ULL(pkt->head.sender), 0);
	if (cl->suspected) {
		pbft_endorse_request(c, cl, session, t, &m->digest, pkt->head.sender);
		/*
		 * This client is suspected of bad MACs, so its request timer runs only while one of
		 * its requests has enough ENDORSEs (reports that its MAC is valid). We have just
		 * recorded an ENDORSE, so update the timer.
		 */
		if (list_empty(&cl->wait_node) || !pbft_client_owed(c, cl))
			pbft_client_wait(c, cl);
		pbft_client_proposable(c, cl);
	}
	endorse_held(c, m, pkt->head.sender);
	pbft_trigger_request(c);
}

void pbft_on_endorse(struct pbft_core *c, const struct pbft_packet *pkt)
{
	u32 flags = le32_to_cpu(((const struct pbft_endorse *)pkt->data)->flags);
	struct pbft_pending *p;

	if (flags & PBFT_ENDORSE_WANT) {
		pbft_on_want(c, pkt);
	} else if (flags & PBFT_ENDORSE_OFFER) {
		p = pbft_on_offer(c, pkt);
		if (p)
			pbft_check_relayed(c, p->msg, pkt->head.sender);
	} else {
		on_endorsement(c, pkt);
	}
}
