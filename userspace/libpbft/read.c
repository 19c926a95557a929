// SPDX-License-Identifier: GPL-2.0
/*
 * Reads without an order (protocol.rst, "Reads"): every replica answers from its
 * own state, and a quorum that agrees is believed. One that cannot agree, or does
 * not in time, is an operation like others and is ordered.
 */
#include <errno.h>
#include <stdlib.h>

#include "client_priv.h"

/* After a read that some replica did not answer, or was not fit to. */
#define SILENT_NS	(5 * NSEC_PER_SEC)
#define REFUSED_NS	NSEC_PER_SEC

static struct slot *free_read(struct pbft_client *c)
{
	u32 i;

	for (i = 0; i < PBFT_CLIENT_READS; i++)
		if (c->reads[i].state == SLOT_FREE)
			return &c->reads[i];
	return NULL;
}

int pbft_client_read(struct pbft_client *c, const void *op, u32 len, u64 timeout,
		     pbft_done_fn done, void *arg)
{
	u32 size = sizeof(struct pbft_request) + len + PBFT_MAC_LEN;
	u64 now = now_ns();
	struct slot *s;

	if (!c || !done || (len && !op))
		return -EINVAL;
	if (!pbft_fork_guard_claim(&c->transport->guard))
		return -ESTALE;
	s = free_read(c);
	if (!c->cluster->cfg.read_only || c->stale || !s || len > PBFT_OP_MAX ||
	    size > c->cluster->mtu || now < c->order_until)
		return pbft_client_submit(c, op, len, timeout, done, arg);
	pbft_client_settle(c, s);
	if (!bytes_reserve(&s->msg, size))
		return -ENOMEM;
	s->t = ++c->last_read;
	s->expires = expires_at(now, timeout);
	s->done = done;
	s->arg = arg;
	pbft_client_begin(c, s, op, len);
	((struct pbft_hdr *)s->msg.data)->type = PBFT_READ;
	c->reading++;
	c->owed++;
	c->stats.submitted++;
	client_activate(c);
	return 0;
}

/* The place is free before the callback runs, which may read again. */
static void finish(struct pbft_client *c, struct slot *s, int err, u8 status,
		   const struct body *body)
{
	s->state = SLOT_FREE;
	c->reading--;
	if (!err) {
		c->stats.completed++;
		c->stats.reads++;
	}
	pbft_client_call_back(c, s, err, status,
			      body && body->bytes.len ? body->bytes.data : NULL,
			      body ? body->bytes.len : 0);
}

/* Have it ordered, if there is room; it counts as one operation all the same. */
static void order(struct pbft_client *c, struct slot *s, u64 now)
{
	const struct pbft_request *m = (const void *)s->msg.data;
	u64 left = !s->expires ? 0 : s->expires > now ? s->expires - now : 1;
	int err = pbft_client_submit(c, m->op, le32_to_cpu(m->op_len), left, s->done,
				     s->arg);

	if (err == -EAGAIN)
		return;
	if (err) {
		finish(c, s, err, 0, NULL);
		return;
	}
	s->state = SLOT_FREE;
	s->owed = false;
	c->reading--;
	c->owed--;
	c->stats.submitted--;
}

/* ---- believing ------------------------------------------------------------ */

/*
 * How much weight says the same as @v, and that it was so in the state of @at? Results that
 * are equal are not enough: a value may have gone and come back between them, and
 * another client may have seen what was there meanwhile.
 */
static u32 agreeing(const struct pbft_client *c, const struct slot *s,
		    const struct vote *v, const struct vote *at)
{
	u32 i, count = 0;

	for (i = 0; i < c->n; i++) {
		const struct vote *w = &s->votes[i];

		if (w->given && w->status == v->status && pbft_digest_eq(&w->digest, &v->digest) &&
		    w->since <= at->seq && at->seq <= w->seq)
			count += c->voters.weight[i];
	}
	return count;
}

/* The most weight that agrees; *@which: with whom. */
static u32 most(const struct pbft_client *c, const struct slot *s,
		const struct vote **which, u32 *silent, u32 *refused)
{
	u32 i, count, best = 0;

	*silent = 0;
	*refused = 0;
	*which = NULL;
	for (i = 0; i < c->n; i++) {
		const struct vote *v = &s->votes[i];

		*silent += v->given ? 0 : c->voters.weight[i];
		*refused += v->given && v->status == PBFT_ST_ORDER;
		if (!v->given || v->status == PBFT_ST_ORDER)
			continue;
		/* what all have in common includes where the last of them stands */
		count = agreeing(c, s, v, v);
		if (count > best) {
			best = count;
			*which = v;
		}
	}
	return best;
}

/* If only the result is missing, that is the replier's failure and nobody else's. */
static void give_up(struct pbft_client *c, struct slot *s, u64 now)
{
	u32 silent, refused;
	const struct vote *v;

	s->state = SLOT_ORDER;
	pbft_client_forget(c, s, now);
	if (most(c, s, &v, &silent, &refused) >= c->voters.quorum)
		c->peers[s->replier].avoid_until = now + AVOID_NS;
	else
		c->order_until = now + SILENT_NS;
}

void pbft_client_read_voted(struct pbft_client *c, struct slot *s, u64 now)
{
	u32 silent, refused, best;
	const struct vote *v;
	struct body *body;

	best = most(c, s, &v, &silent, &refused);
	if (best >= c->voters.quorum) {
		body = pbft_client_find_body(s, &v->digest);
		/* a replier that stands elsewhere than the others will not answer again */
		if (!body && s->votes[s->replier].given)
			give_up(c, s, now);
		if (!body)
			return;
		if (body->sender == s->replier)
			c->peers[s->replier].avoid_until = 0;
		finish(c, s, 0, v->status, body);
		return;
	}
	if (best + silent >= c->voters.quorum)
		return;
	s->state = SLOT_ORDER;
	if (refused)
		c->order_until = now + REFUSED_NS;
}

/* ---- time ------------------------------------------------------------------- */

static bool room(const struct pbft_client *c)
{
	return c->next_t < c->oldest + PBFT_CLIENT_WINDOW;
}

void pbft_client_read_pump(struct pbft_client *c, u64 now)
{
	u32 i;

	for (i = 0; i < PBFT_CLIENT_READS; i++) {
		struct slot *s = &c->reads[i];

		if (s->state == SLOT_ORDER) {
			order(c, s, now);
		} else if (s->state == SLOT_QUEUED) {
			s->state = SLOT_SENT;
			pbft_client_transmit_read(c, s, now);
		}
	}
}

void pbft_client_read_expire(struct pbft_client *c, u64 now)
{
	u32 i;

	for (i = 0; i < PBFT_CLIENT_READS; i++) {
		struct slot *s = &c->reads[i];

		if (s->state == SLOT_SENT && now >= s->resend_at)
			give_up(c, s, now);
		if (s->state != SLOT_FREE && s->expires && now >= s->expires)
			finish(c, s, -ETIMEDOUT, 0, NULL);
	}
}

u64 pbft_client_read_deadline(const struct pbft_client *c)
{
	u64 at = U64_MAX;
	u32 i;

	for (i = 0; i < PBFT_CLIENT_READS; i++) {
		const struct slot *s = &c->reads[i];

		if (s->state == SLOT_FREE)
			continue;
		if (!c->held && (s->state == SLOT_QUEUED ||
				 (s->state == SLOT_ORDER && room(c))))
			return 0;
		if (s->state == SLOT_SENT)
			at = min(at, s->resend_at);
		if (s->expires)
			at = min(at, s->expires);
	}
	return at;
}

void pbft_client_read_end(struct pbft_client *c, int err)
{
	u32 i;

	for (i = 0; i < PBFT_CLIENT_READS; i++)
		if (c->reads[i].state != SLOT_FREE)
			finish(c, &c->reads[i], err, 0, NULL);
}
