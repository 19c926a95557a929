// SPDX-License-Identifier: GPL-2.0
/*
 * Defence against clients whose MACs are valid at some replicas only.
 *
 * A faulty client can give valid MACs to the primary only. Then no backup can accept the batch, and
 * the correct primary is blamed (the "big MAC attack", Clement et al., NSDI 2009). Or it gives them
 * to one backup only. Then the primary cannot order the request that this backup waits for, and is
 * blamed again. So a backup that cannot authenticate a batch names the responsible clients in a
 * NACK. A client becomes suspected of sending bad MACs if f + 1 replicas have named it, or if two
 * views have ended while its request was waiting.
 *
 * The primary proposes a request of such a client, and backups start their timers for it, only once
 * 2f + 1 replicas have reported (ENDORSE) that they could authenticate it. A replica whose own MAC
 * in the request is invalid accepts f + 1 ENDORSEs instead. The client is trusted again after a
 * number of operations, which doubles with each new suspicion. As long as the primaries are
 * correct, a correct client is never suspected.
 */
#include "core/internal.h"

/*
 * When a client is suspected of bad MACs for the first time, it is trusted again after this many
 * operations.
 */
#define PROBATION_FIRST	8
#define PROBATION_MAX	65536
#define VIEWS_WAITED_MAX	2
/*
 * The count of the view changes that a client has caused is reset once the client has caused none
 * for EXPIRY_WINDOW * t_max (the setting TimeoutMax).
 */
#define EXPIRY_WINDOW	60

static void begin_probation(struct pbft_core *c, struct pbft_client *cl)
{
	u32 i;

	if (cl->suspected)
		return;
	cl->endorsements = kzalloc(c->n * sizeof(*cl->endorsements), GFP_ATOMIC | __GFP_NOWARN);
	if (!cl->endorsements)
		return;
	cl->suspected = true;
	cl->probation = min_t(u32, max_t(u32, 2 * cl->probation, PROBATION_FIRST),
			      PROBATION_MAX);
	cl->probation_left = cl->probation;
	list_del_init(&cl->prop_node);
	for (i = 0; i < PBFT_CLIENT_WINDOW; i++)
		if (cl->pending[i].buf)
			pbft_endorse_suspected(c, cl, &cl->pending[i], true);
	pbft_client_wait(c, cl);
}

/*
 * Suspect @cl of sending bad MACs, because a client that shares its key has become suspected. All
 * users of a key share the blame, or a faulty client could repeat its attack under each of its
 * sub-client ids. Each of those ids becomes suspected when its next request arrives.
 */
void pbft_suspect_inherit(struct pbft_core *c, struct pbft_client *cl)
{
	cl->suspicions = cl->owner->key_suspicions;
	begin_probation(c, cl);
}

static void suspect_client(struct pbft_core *c, struct pbft_client *cl)
{
	if (cl->suspected)
		return;
	cl->owner->key_suspicions++;
	pbft_suspect_inherit(c, cl);
}

/*
 * Find the client that an ENDORSE names. If it is an unknown sub-client (subclient.h), create it
 * only if a client with the same key has been suspected of bad MACs. Otherwise a Byzantine replica
 * could make us allocate all sub-clients.
 */
static struct pbft_client *endorsed_client(struct pbft_core *c, u32 id)
{
	struct pbft_client *cl = pbft_client_find(c, id);

	if (!cl) {
		cl = pbft_client_find(c, pbft_subclient_owner(id));
		cl = cl && cl->key_suspicions ? pbft_client_get(c, id) : NULL;
	}
	if (cl && cl->suspicions != cl->owner->key_suspicions)
		pbft_suspect_inherit(c, cl);
	return cl;
}

/*
 * A request of @cl has timed out and caused a view change. If that keeps happening, suspect the
 * client of sending MACs that are valid only at some replicas.
 */
static void on_expired(struct pbft_core *c, struct pbft_client *cl)
{
	/*
	 * Reset the count of view changes that this client has caused, but only after a long time
	 * without a timeout. An executed request must not reset it, because a faulty client can mix
	 * valid requests with its bad ones.
	 */
	if (!pbft_within(c, cl->expired, EXPIRY_WINDOW * c->cfg.t_max))
		cl->views_waited = 0;
	cl->expired = c->now;
	cl->expired_view = c->view;
	cl->suspect = BIT_ULL(c->proposer) & pbft_others(c);
	if (++cl->views_waited >= VIEWS_WAITED_MAX)
		suspect_client(c, cl);
}

/*
 * The view is ending. Count this view change against each client whose request has waited for
 * @timeout or longer, because that request may have caused it.
 */
void pbft_clients_expired(struct pbft_core *c, u64 timeout)
{
	struct pbft_client *cl, *next;

	list_for_each_entry_safe(cl, next, &c->waiting, wait_node) {
		if (cl->wait_since + timeout > c->now)
			break;
		on_expired(c, cl);
	}
}

static void nacked(struct pbft_core *c, u32 client, u32 by)
{
	struct pbft_client *cl = pbft_client_find(c, client) ?:
				 pbft_client_find(c, pbft_subclient_owner(client));

	if (!cl)
		return;
	if (!pbft_vote_fresh(c, cl->nacked_since)) {
		cl->nacked_by = 0;
		cl->nacked_since = c->now;
	}
	cl->nacked_by |= BIT_ULL(by);
	if (pbft_has_honest(&c->voters, cl->nacked_by))
		suspect_client(c, cl);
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
		nacked(c, b->items[i].client, c->self);
	}
	size = sizeof(*m) + ALIGN(n * sizeof(__le32), 8);
	m->digest = b->digest;
	m->count = cpu_to_le32(n);
	m->reserved = 0;
	m->hdr.length = cpu_to_le32(size);
	buf->len = size;
	pbft_send(c, pbft_others(c), PBFT_AUTH_MAC, buf);
}

static void send_endorse(struct pbft_core *c, u32 client, u64 session, u64 t,
			 const struct pbft_digest *d, u64 to, u32 flags)
{
	struct pbft_buf *buf = pbft_msg(c, PBFT_ENDORSE, sizeof(struct pbft_endorse),
					c->view, 0);
	struct pbft_endorse *m;

	if (buf) {
		m = (void *)buf->data;
		m->client = cpu_to_le32(client);
		m->flags = cpu_to_le32(flags);
		m->session = cpu_to_le64(session);
		m->t = cpu_to_le64(t);
		m->digest = *d;
	}
	pbft_send(c, to, PBFT_AUTH_MAC, buf);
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
			send_endorse(c, it->client, it->session, it->t, &b->digests[i],
				     BIT_ULL(pkt->head.sender), 0);
	}
}

void pbft_on_nack(struct pbft_core *c, const struct pbft_packet *pkt)
{
	const struct pbft_nack *m = pkt->data;
	u32 i;

	for (i = 0; i < le32_to_cpu(m->count); i++)
		nacked(c, le32_to_cpu(m->clients[i]), pkt->head.sender);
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
	send_endorse(c, client, session, t, &d, BIT_ULL(c->proposer), 0);
}

/*
 * If client @cl is suspected of bad MACs, broadcast an ENDORSE, which reports that we could
 * authenticate its request @p, and ask the other replicas for their ENDORSEs. If @pass_on is set,
 * the request came straight from the client, so relay it too, in case the others lack it. A relayed
 * request is not relayed again, or it would circulate forever.
 */
void pbft_endorse_suspected(struct pbft_core *c, struct pbft_client *cl,
			    struct pbft_pending *p, bool pass_on)
{
	struct pbft_buf *buf;

	if (!cl->suspected || pbft_within(c, p->endorsed, c->cfg.t_resend))
		return;
	p->endorsed = c->now;
	pbft_endorse_request(c, cl, cl->pend_session, p->t, &p->digest, c->self);
	if (pass_on) {
		p->relayed = c->now;
		buf = pbft_msg(c, PBFT_RELAY, sizeof(struct pbft_relay) + p->msg_len,
			       c->view, 0);
		if (buf)
			memcpy(((struct pbft_relay *)buf->data)->inner, p->msg,
			       p->msg_len);
		pbft_send(c, pbft_others(c), PBFT_AUTH_MAC, buf);
	}
	send_endorse(c, cl->id, cl->pend_session, p->t, &p->digest, pbft_others(c),
		     PBFT_ENDORSE_ASK);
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

void pbft_on_endorse(struct pbft_core *c, const struct pbft_packet *pkt)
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
		send_endorse(c, cl->id, session, t, &p->digest, BIT_ULL(pkt->head.sender), 0);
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
