// SPDX-License-Identifier: GPL-2.0
/*
 * Stores and counts ENDORSE messages. By an ENDORSE, a replica reports that a client's request has
 * a valid MAC for that replica.
 *
 * A faulty client can send requests whose MACs are valid at some replicas only. Replicas send
 * ENDORSEs for a client's requests once they suspect the client of this attack: see
 * protocol/client_auth.c.
 */
#include "core/internal.h"

/* Return the entry for the ENDORSE of request @t by replica @by, or NULL if @by has sent none. */
static struct pbft_endorsement *endorsement_of(const struct pbft_client *cl, u64 t, u32 by)
{
	return cl->endorsements[by] ? &cl->endorsements[by][t % PBFT_CLIENT_WINDOW] : NULL;
}

/*
 * Record that replica @by has reported a valid MAC (ENDORSE) for request @t of client @cl. If out
 * of memory, drop the report like a lost message.
 *
 * Each replica has its own entry for each request number. So one replica's report never displaces
 * another's, even if the client has sent them different requests with the same number.
 */
void pbft_endorse_request(struct pbft_core *c, struct pbft_client *cl, u64 session, u64 t,
			  const struct pbft_digest *d, u32 by)
{
	struct pbft_endorsement *e;

	if (!cl->endorsements[by])
		cl->endorsements[by] = pbft_client_table(c, cl, PBFT_CLIENT_WINDOW * sizeof(*e));
	if (!cl->endorsements[by])
		return;
	e = endorsement_of(cl, t, by);
	e->session = session;
	e->t = t;
	e->digest = *d;
	e->heard = c->now;
}

/* Return the replicas that have reported a valid MAC (ENDORSE) for this request of @cl. */
static u64 endorsements(const struct pbft_core *c, const struct pbft_client *cl, u64 session,
			u64 t, const struct pbft_digest *d)
{
	u64 who = 0;
	u32 i;

	for (i = 0; i < c->n; i++) {
		const struct pbft_endorsement *e = endorsement_of(cl, t, i);

		if (e && e->t == t && e->session == session && pbft_digest_eq(&e->digest, d) &&
		    (i == c->self || pbft_vote_fresh(c, e->heard)))
			who |= BIT_ULL(i);
	}
	return who;
}

void pbft_endorse_end(struct pbft_core *c, u32 by)
{
	struct pbft_client *cl;
	u32 i, t;

	for (i = 0; i < PBFT_CLIENT_BUCKETS; i++) {
		for (cl = c->clients[i]; cl; cl = cl->hash_next) {
			cl->suspicion.nacked.who &= ~BIT_ULL(by);
			cl->suspicion.refused.who &= ~BIT_ULL(by);
			for (t = 0; cl->suspected && cl->endorsements[by] && t < PBFT_CLIENT_WINDOW; t++)
				cl->endorsements[by][t].heard = 0;
		}
	}
}

void pbft_request_digest_of(struct pbft_digest *d, const struct pbft_request *msg)
{
	pbft_request_digest(d, le32_to_cpu(msg->hdr.sender), le64_to_cpu(msg->session),
			    le64_to_cpu(msg->hdr.seq), msg->op, le32_to_cpu(msg->op_len));
}

bool pbft_endorsed(struct pbft_core *c, const struct pbft_request *msg)
{
	struct pbft_client *cl = pbft_client_find(c, le32_to_cpu(msg->hdr.sender));
	struct pbft_digest d;

	if (!cl || !cl->suspected)
		return false;
	pbft_request_digest_of(&d, msg);
	return pbft_has_honest(&c->voters, endorsements(c, cl, le64_to_cpu(msg->session),
							le64_to_cpu(msg->hdr.seq), &d));
}

/*
 * May request @p be proposed? If the client is suspected of sending MACs that only some replicas
 * can verify, 2f + 1 replicas must first have reported a valid MAC (ENDORSE). Even if f of these
 * replicas fail, every replica can then collect f + 1 ENDORSEs, which let it accept the request
 * without a valid MAC.
 */
bool pbft_pending_eligible(struct pbft_core *c, struct pbft_client *cl,
			   const struct pbft_pending *p)
{
	return !cl->suspected ||
	       pbft_weight(&c->voters, endorsements(c, cl, cl->pend_session, p->t, &p->digest)) >
	       c->voters.faults + c->voters.byzantine;
}

bool pbft_item_endorsed(struct pbft_core *c, const struct pbft_batch_item *it,
			const struct pbft_digest *d)
{
	struct pbft_client *cl = pbft_client_find(c, it->client);

	return pbft_has_honest(&c->voters, it->endorsers) ||
	       (cl && cl->suspected &&
		pbft_has_honest(&c->voters, endorsements(c, cl, it->session, it->t, d)));
}

/*
 * May a timeout of this client's request cause a view change now? A correct client needs at most f
 * view changes in a row, because only faulty primaries ignore it. Once its key has caused more
 * than f, each further view change must wait for a delay. The delay starts at the maximum timeout
 * and doubles each time, up to 16 times that timeout.
 */
bool pbft_client_may_blame(const struct pbft_core *c, const struct pbft_client *cl)
{
	const struct pbft_suspicion *key = &cl->owner->suspicion;

	/* With Turn, one faulty replica proposes in every view, so views alone prove nothing. */
	return key->views_waited <= c->most_faulty || !pbft_has_survivor(&c->voters, key->outlasted) ||
	       !pbft_within(c, key->expired,
			    c->cfg.t_max << min(key->views_waited - c->most_faulty - 1, 4u));
}

void pbft_suspicion_expire(struct pbft_core *c, struct pbft_client *cl)
{
	if (pbft_key_suspected(cl, c->now))
		return;
	cl->suspected = false;
	pbft_endorsements_free(c, cl);
}
