// SPDX-License-Identifier: GPL-2.0
/*
 * Rate limits on responses. A short message can cause a long response: a STATUS can make us resend
 * a window of batches, and a repeated request its whole result. So all responses to one peer share
 * one byte budget in each resend interval, and each client has a budget for resent replies. A node
 * that needs more asks again.
 */
#include "core/internal.h"

/* Bytes of responses to one peer per resend interval. This limits how fast it can catch up. */
#define PEER_BYTES	(2 * PBFT_MSG_MAX)
/* Bytes of replies resent to one client per half of the base timeout. */
#define CLIENT_BYTES	PBFT_MSG_MAX

static bool spend(struct pbft_core *c, struct pbft_budget *b, u64 interval, u32 most, u32 bytes)
{
	if (!pbft_within(c, b->from, interval)) {
		b->from = c->now;
		b->bytes = 0;
	}
	if (b->bytes > most)
		return false;
	b->bytes += bytes;
	return true;
}

bool pbft_peer_budget_take(struct pbft_core *c, u32 to, u32 bytes)
{
	return spend(c, &c->peers[to].answers, c->cfg.t_resend, PEER_BYTES, bytes);
}

/* Send @buf to peer @to if its budget allows. Takes over the reference; @buf may be NULL. */
void pbft_send_limited(struct pbft_core *c, u32 to, u8 auth, struct pbft_buf *buf)
{
	if (buf && !pbft_peer_budget_take(c, to, buf->len)) {
		pbft_buf_put(buf);
		return;
	}
	pbft_send(c, BIT_ULL(to), auth, buf);
}

bool pbft_client_budget_take(struct pbft_core *c, struct pbft_client *cl, u32 bytes)
{
	return spend(c, &cl->repeats, c->cfg.t_base / 2, CLIENT_BYTES, bytes);
}
