// SPDX-License-Identifier: GPL-2.0
/* REPLYs are built once, cached in the client's record, and resent on request. */
#include "core/internal.h"

/*
 * Compute the digest of @res. Most writes return the same result, so the last small result is
 * cached with its digest.
 */
static void result_digest(struct pbft_core *c, struct pbft_digest *out,
			  const struct pbft_result *res)
{
	struct pbft_known_result *last = &c->last_result;

	if (last->known && last->status == res->status && last->len == res->len &&
	    (!res->len || !memcmp(last->data, res->data, res->len))) {
		*out = last->digest;
		return;
	}
	pbft_result_digest(out, res->status, res->data, res->len);
	if (res->len > sizeof(last->data))
		return;
	last->known = true;
	last->status = res->status;
	last->len = res->len;
	if (res->len)
		memcpy(last->data, res->data, res->len);
	last->digest = *out;
}

struct pbft_buf *pbft_reply_build(struct pbft_core *c, const struct pbft_batch_item *it,
				  u64 seq, const struct pbft_result *res,
				  const struct pbft_digest *digest)
{
	struct pbft_buf *buf = pbft_msg(c, PBFT_REPLY, sizeof(struct pbft_reply) + res->len,
					c->view, seq);
	struct pbft_reply *m;

	if (!buf)
		return NULL;
	m = (void *)buf->data;
	m->client = cpu_to_le32(it->client);
	m->status = res->status;
	/* Released clients reject a LOGGED reply that has any flag. */
	m->flags = res->status == PBFT_ST_LOGGED ? 0 : c->pace.reply_flags;
	m->same = 0;
	m->session = cpu_to_le64(it->session);
	m->t = cpu_to_le64(it->t);
	if (digest)
		m->result_digest = *digest;
	else
		result_digest(c, &m->result_digest, res);
	m->result_len = cpu_to_le32(res->len);
	m->full_len = cpu_to_le32(res->len);
	if (res->len)
		memcpy(m->result, res->data, res->len);
	return buf;
}

u32 pbft_reply_wanted(const struct pbft_core *c, u8 replier, u32 len)
{
	return len <= PBFT_REPLY_INLINE || replier == c->self ||
	       replier == PBFT_REPLIER_ALL ? len : 0;
}

/* Copy the cached REPLY @kept, with our current view and only @len bytes of its result. */
static struct pbft_buf *reply_copy(struct pbft_core *c, const struct pbft_buf *kept,
				   u32 len)
{
	const struct pbft_reply *from = (const void *)kept->data;
	struct pbft_buf *buf = pbft_msg(c, PBFT_REPLY, sizeof(*from) + len, c->view,
					le64_to_cpu(from->hdr.seq));
	struct pbft_reply *m;

	if (!buf)
		return NULL;
	m = (void *)buf->data;
	memcpy((u8 *)m + sizeof(m->hdr), (const u8 *)from + sizeof(m->hdr),
	       sizeof(*m) - sizeof(m->hdr) + len);
	m->result_len = cpu_to_le32(len);
	if (len < le32_to_cpu(from->full_len))
		m->flags |= PBFT_REPLY_DIGEST_ONLY;
	return buf;
}

void pbft_reply_send(struct pbft_core *c, u64 after, const struct pbft_batch_item *it,
		     struct pbft_buf *reply)
{
	u32 len = le32_to_cpu(((const struct pbft_reply *)reply->data)->full_len);

	if (pbft_reply_wanted(c, it->msg->replier, len) == len)
		pbft_send_client_after(c, after, it->client, pbft_buf_get(reply));
	else
		pbft_send_client_after(c, after, it->client, reply_copy(c, reply, 0));
}

/* Resend the cached REPLY @kept. Its batch has committed, so clear PBFT_REPLY_TENTATIVE. */
void pbft_reply_resend(struct pbft_core *c, u32 client, const struct pbft_buf *kept,
		       u8 replier)
{
	u32 len = le32_to_cpu(((const struct pbft_reply *)kept->data)->full_len);
	struct pbft_buf *buf = reply_copy(c, kept, pbft_reply_wanted(c, replier, len));

	if (buf)
		((struct pbft_reply *)buf->data)->flags &= ~PBFT_REPLY_TENTATIVE;
	pbft_send_client(c, client, buf);
	c->cnt.replies++;
}

/* ---- completing an operation ---------------------------------------------- */

/* Record that operation @t of @session has executed. Return: false if we knew that already. */
static bool advance(struct pbft_client *cl, u64 session, u64 t)
{
	if (session < cl->session || (session == cl->session && t < cl->next))
		return false;
	cl->session = session;
	cl->next = t + 1;
	cl->next_stale = false;
	return true;
}

void pbft_replied(struct pbft_core *c, const struct pbft_batch_item *it, u64 seq, u8 status,
		  struct pbft_buf *reply)
{
	struct pbft_client *cl = pbft_client_find(c, it->client);
	bool executed = pbft_status_executed(status), served, triggers;
	struct pbft_pending *p;

	if (cl && executed && reply)
		pbft_reply_keep(c, cl, it, reply);
	else
		pbft_buf_put(reply);
	if (!cl)
		return;
	pbft_client_renewed(c, cl, it->session);
	triggers = executed && pbft_committed_behind(cl, it->session, it->t);
	served = executed && advance(cl, it->session, it->t) && triggers;
	/* remove the request from the pending table; usually its commit has done that already */
	p = cl->pend_count ? pbft_pending_find(cl, it->session, it->t) : NULL;
	if (p) {
		served = served || p == pbft_client_owed(c, cl);
		pbft_pending_remove(c, cl, p);
	}
	/*
	 * Restart the client's request timer only if the client has made progress. Repeated or
	 * out-of-order requests do not count, because a faulty primary could order those forever
	 * and never the one that is waiting.
	 */
	if (served)
		pbft_client_served(c, cl);
	if (triggers)
		pbft_committed_learn(c, cl, it->session, it->t, seq);
	if (cl->prop_session == cl->session &&
	    (seq >= cl->prop_seq || cl->prop_next < cl->next)) {
		cl->prop_next = cl->next;
		list_del_init(&cl->prop_node);
	}
	pbft_client_proposable(c, cl);
}

void pbft_reply_to(struct pbft_core *c, const struct pbft_batch_item *it, u64 seq,
		   const struct pbft_result *res)
{
	struct pbft_buf *reply;

	if (!pbft_client_find(c, it->client))
		return;
	reply = pbft_reply_build(c, it, seq, res, NULL);
	c->cnt.replies++;
	if (reply)
		pbft_reply_send(c, c->executed_after, it, reply);
	else
		c->cnt.out_dropped++;
	pbft_replied(c, it, seq, res->status, reply);
}
