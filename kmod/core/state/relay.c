// SPDX-License-Identifier: GPL-2.0
/*
 * Passes pending requests to replicas that may lack them.
 *
 * A client sends a large request to all replicas, so a peer usually has it. Copies would multiply
 * the traffic just when the cluster is overloaded. So we only offer such a request by its digest,
 * and send it to those that ask. Both steps have the layout of an ENDORSE, but endorse nothing.
 */
#include "core/internal.h"

void pbft_send_endorse(struct pbft_core *c, u32 client, u64 session, u64 t,
		       const struct pbft_digest *d, u64 to, u32 flags)
{
	struct pbft_buf *buf = pbft_msg(c, PBFT_ENDORSE, sizeof(struct pbft_endorse), c->view,
					flags & PBFT_ENDORSE_OFFER ? c->last_committed : 0);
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

static void send_whole(struct pbft_core *c, const struct pbft_pending *p, u64 to)
{
	struct pbft_buf *buf = pbft_msg(c, PBFT_RELAY, sizeof(struct pbft_relay) + p->msg_len,
					c->view, 0);

	if (buf)
		memcpy(((struct pbft_relay *)buf->data)->inner, p->msg, p->msg_len);
	pbft_send(c, to, PBFT_AUTH_MAC, buf);
}

void pbft_relay_to(struct pbft_core *c, struct pbft_pending *p, u64 to)
{
	/* Releases without PINGs know no offers either. */
	u64 offered = le32_to_cpu(p->msg->op_len) > c->cfg.inline_max ? to & c->pace.pinging : 0;

	p->relayed = c->now;
	if (offered)
		pbft_send_endorse(c, le32_to_cpu(p->msg->hdr.sender), le64_to_cpu(p->msg->session),
				  p->t, &p->digest, offered, PBFT_ENDORSE_OFFER);
	if (to != offered)
		send_whole(c, p, to & ~offered);
}

void pbft_relay_to_proposer(struct pbft_core *c, struct pbft_pending *p)
{
	if (!pbft_proposes(c) && !c->pending && !pbft_within(c, p->relayed, c->cfg.t_resend))
		pbft_relay_to(c, p, BIT_ULL(c->proposer));
}

struct pbft_pending *pbft_on_offer(struct pbft_core *c, const struct pbft_packet *pkt)
{
	const struct pbft_endorse *m = pkt->data;
	u64 session = le64_to_cpu(m->session), t = le64_to_cpu(m->t);
	struct pbft_client *cl = pbft_client_find(c, le32_to_cpu(m->client));
	struct pbft_pending *p = cl ? pbft_pending_find(cl, session, t) : NULL;

	if (p && pbft_digest_eq(&p->digest, &m->digest)) {
		p->awaited = true;
		return p;
	}
	/* Do not ask for a request that is committed in a batch that the peer has yet to reach. */
	if (!cl || t >= pbft_committed_next(cl, session) || cl->prop_seq <= pkt->head.seq)
		pbft_send_endorse(c, le32_to_cpu(m->client), session, t, &c->null_d,
				  BIT_ULL(pkt->head.sender), PBFT_ENDORSE_WANT);
	return NULL;
}

void pbft_on_want(struct pbft_core *c, const struct pbft_packet *pkt)
{
	const struct pbft_endorse *m = pkt->data;
	struct pbft_client *cl = pbft_client_find(c, le32_to_cpu(m->client));
	struct pbft_pending *p =
		cl ? pbft_pending_find(cl, le64_to_cpu(m->session), le64_to_cpu(m->t)) : NULL;

	if (!p || !p->relayed || !pbft_peer_budget_take(c, pkt->head.sender, p->msg_len))
		return;
	send_whole(c, p, BIT_ULL(pkt->head.sender));
	/* The peer could not answer our ENDORSE without the request, so ask again. */
	if (cl->suspected)
		pbft_send_endorse(c, cl->id, cl->pend_session, p->t, &p->digest,
				  BIT_ULL(pkt->head.sender), PBFT_ENDORSE_ASK);
	/* The proposer gets this round trip once, beyond its grace period. */
	if (pkt->head.sender == c->proposer && p->timing.known > c->pace.began && !p->timing.wanted) {
		p->timing.wanted = true;
		p->timing.known += c->pace.allowance / 2;
	}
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
	if (!cl->suspected || pbft_within(c, p->endorsed, c->cfg.t_resend))
		return;
	p->endorsed = c->now;
	pbft_endorse_request(c, cl, cl->pend_session, p->t, &p->digest, c->self);
	if (pass_on)
		pbft_relay_to(c, p, pbft_others(c));
	pbft_send_endorse(c, cl->id, cl->pend_session, p->t, &p->digest, pbft_others(c),
			  PBFT_ENDORSE_ASK);
}
