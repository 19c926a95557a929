// SPDX-License-Identifier: GPL-2.0
/*
 * Sends LOGGED replies, which tell a client that its request is committed and will execute (see
 * Documentation/internals/protocol.rst). A client that needs no result is answered as soon as its
 * request commits, before the application has seen it. The core can tell that the request will
 * execute, because it tracks which request number is next in each client's session
 * (committed_sessions.c).
 *
 * A replica may always omit a LOGGED reply. It then sends the normal reply after execution, which
 * the client counts towards the same quorum.
 */
#include "core/internal.h"

/*
 * The application is woken at the latest when this many batches wait to be executed.
 *
 * The wake-up may be delayed if the batches' clients need no results, and we have already confirmed
 * the commit to them (by LOGGED replies). The delay is limited because READs may be blocked until
 * those batches have executed.
 */
#define GATHER_MAX	8u

/*
 * Return the last batch for which we may now send LOGGED replies, which confirm a commit before
 * execution. The limit is only a few batches ahead of execution, because READs must wait until
 * every confirmed batch has executed.
 */
static u64 logged_limit(const struct pbft_core *c)
{
	if (c->fetching || c->answered != c->executed.seq)
		return 0;
	return min(c->executed.seq + pbft_logged_lead(c->cfg.l), c->logged.space_until);
}

/*
 * Tell the client that request @it is committed in batch @seq. Our own COMMIT may be part of the
 * quorum that committed this batch or an earlier one. So the reply waits until that COMMIT is
 * durable, because a crash would otherwise revoke it.
 */
static void send_logged(struct pbft_core *c, const struct pbft_batch_item *it, u64 seq)
{
	__le64 number = cpu_to_le64(seq);
	struct pbft_result res = { .status = PBFT_ST_LOGGED, .len = sizeof(number), .data = &number };

	c->logged.highest_sent = max(c->logged.highest_sent, seq);
	c->cnt.logged++;
	c->cnt.replies++;
	pbft_send_client_after(c, c->committed_after, it->client,
			       pbft_reply_build(c, it, seq, &res, NULL));
}

static u64 replied_bit(const struct pbft_batch_item *it)
{
	return BIT_ULL(it->t % PBFT_CLIENT_WINDOW);
}

static void send_for_batch(struct pbft_core *c, const struct pbft_batch *b, u64 seq)
{
	u32 i, sent = 0, count = pbft_batch_count(b);

	/*
	 * If the outbox is full, the remaining clients get no LOGGED reply. They get the usual
	 * reply after the batch has executed.
	 */
	for (i = 0; i < count && pbft_out_has_space(c); i++) {
		const struct pbft_batch_item *it = &b->items[i];
		struct pbft_client *cl = pbft_client_find(c, it->client);

		if (!cl || pbft_committed_batch_of(cl, it->session, it->t) != seq || cl->sent & replied_bit(it))
			continue;
		cl->sent |= replied_bit(it);
		send_logged(c, it, seq);
		sent++;
	}
	if (sent == count && seq == max(c->logged.all_replied, c->executed.seq) + 1)
		c->logged.all_replied = seq;
}

void pbft_send_logged(struct pbft_core *c)
{
	u64 last = min(c->logged.asked, logged_limit(c));

	c->logged.scanned = max(c->logged.scanned, c->executed.seq);
	while (c->logged.scanned < last) {
		const struct pbft_slot *s = pbft_slot(c, ++c->logged.scanned);

		if (s)
			send_for_batch(c, s->cbatch, s->seq);
	}
}

bool pbft_app_awaited(const struct pbft_core *c)
{
	return max(c->logged.all_replied, c->executed.seq) < c->delivered.seq ||
	       !list_empty(&c->held_reads) ||
	       c->last_committed - c->executed.seq >= min(pbft_logged_lead(c->cfg.l) / 2, GATHER_MAX);
}

/*
 * Handle the retransmission of a request that is committed but not yet executed. If it has
 * PBFT_REQUEST_LOGGED set, the client has missed our LOGGED reply, so resend that. Otherwise the
 * client now wants the result.
 */
void pbft_logged_resend(struct pbft_core *c, struct pbft_client *cl,
			const struct pbft_request *msg)
{
	struct pbft_batch_item it = {
		.client = cl->id, .session = le64_to_cpu(msg->session), .t = le64_to_cpu(msg->hdr.seq),
	};
	u64 seq = pbft_committed_batch_of(cl, it.session, it.t);

	if (!seq)
		return;
	if (!(msg->flags & PBFT_REQUEST_LOGGED)) {
		cl->logged_at[it.t % PBFT_CLIENT_WINDOW] = 0;
		c->logged.all_replied = 0;
	} else if (cl->sent & replied_bit(&it) && !c->repairing &&
		   pbft_client_budget_take(c, cl, sizeof(struct pbft_reply))) {
		send_logged(c, &it, seq);
	}
}

/*
 * May we skip sending the result of request @it? We may if we have already confirmed its commit
 * with a LOGGED reply. We also may if the client's committed requests are more than
 * PBFT_CLIENT_WINDOW ahead of @it. A client has at most that many requests outstanding, so it must
 * already have accepted other replicas' replies to @it.
 */
static bool needs_no_result(const struct pbft_client *cl, const struct pbft_batch_item *it, u64 seq)
{
	if (pbft_committed_batch_of(cl, it->session, it->t) == seq)
		return cl->sent & replied_bit(it);
	return it->t + PBFT_CLIENT_WINDOW < pbft_committed_next(cl, it->session);
}

/*
 * Send the results of the executed batch @b. Skip clients that asked only for confirmation of the
 * commit and already have it (a LOGGED reply). Errors are always sent, because a client cannot
 * count an error and a LOGGED reply towards the same quorum. It may therefore need our error to
 * match those of other replicas.
 */
void pbft_logged_executed(struct pbft_core *c, const struct pbft_batch *b,
			  const struct pbft_result *res)
{
	u32 i, count = pbft_batch_count(b);

	for (i = 0; i < count; i++, res++) {
		const struct pbft_batch_item *it = &b->items[i];
		const struct pbft_client *cl = pbft_client_find(c, it->client);

		if (cl && res->status == PBFT_ST_OK && needs_no_result(cl, it, b->seq))
			pbft_replied(c, it, b->seq, res->status,
				     pbft_reply_build(c, it, b->seq, res, NULL));
		else
			pbft_reply_to(c, it, b->seq, res);
	}
}
