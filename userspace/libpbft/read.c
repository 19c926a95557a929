// SPDX-License-Identifier: GPL-2.0
/*
 * Read-only operations (protocol.rst, "Reads"). Every replica answers from its own state, and the
 * client accepts the result on which a quorum agrees. If no quorum can agree, or none does in time,
 * the client submits the read as an ordered operation.
 *
 * A client that reads often asks only the quorum that answered first the last time. It asks the
 * other replicas as soon as that quorum disagrees or is slow. It also sends an occasional read to
 * all, so that it finds faster replicas and keeps measuring the round-trip time.
 */
#include <errno.h>
#include <stdlib.h>

#include "pack.h"

/*
 * How long all reads are sent as ordered requests after an unordered read has timed out
 * (TIMED_OUT_NS) or has been refused (REFUSED_NS).
 */
#define TIMED_OUT_NS	(5 * NSEC_PER_SEC)
#define REFUSED_NS	NSEC_PER_SEC
/* A client sends this many reads to all replicas before it starts to ask only a quorum. */
#define READS_TO_ALL	256
/*
 * A read first goes to one quorum only. The client waits at least this long before it asks the
 * other replicas too. A shorter timer would make the kernel reprogram the hardware timer at each
 * sleep, which costs more than sending a datagram.
 */
#define QUORUM_WAIT	(10 * NSEC_PER_MSEC)
/*
 * Reads go first to one quorum of replicas. That quorum counts as slow if a read takes longer than
 * twice the usual round-trip time plus QUORUM_SLACK.
 */
#define QUORUM_SLACK	NSEC_PER_MSEC
/*
 * Once a quorum agrees on a digest, the client waits for the full result for twice as long as that
 * took, but at least this long. The replica that is to send it may have stopped.
 */
#define BODY_WAIT	(30 * NSEC_PER_MSEC)

struct slot *pbft_client_free_read(struct pbft_client *c)
{
	u32 i;

	for (i = 0; i < PBFT_CLIENT_READS; i++)
		if (c->reads[i].state == SLOT_FREE)
			return &c->reads[i];
	return NULL;
}

bool pbft_client_new_read(struct pbft_client *c, struct slot *s, enum slot_kind kind,
			  const void *op, u32 len)
{
	pbft_client_flush_slot(c, s);
	if (!buf_reserve(&s->msg, sizeof(struct pbft_request) + len + PBFT_MAC_LEN))
		return false;
	s->t = ++c->last_read;
	s->kind = kind;
	s->waits = false;
	s->unordered = false;
	pbft_client_begin(c, s, op, len);
	((struct pbft_hdr *)s->msg.data)->type = PBFT_READ;
	c->reading++;
	return true;
}

/* Queue an unordered read. Return 0, -ENOMEM, or -ENOSPC if there is no free slot for it. */
static int enqueue(struct pbft_client *c, const void *op, u32 len, bool waits,
		   const struct callback *callback, u64 now)
{
	const bool packs = !waits && (c->reading ? pbft_packer_needed(c) : c->packer);
	const int err = packs ? pbft_pack_read(c, op, len, callback, now) : -ENOSPC;
	struct slot *s = err == -ENOSPC ? pbft_client_free_read(c) : NULL;

	if (!s)
		return err;
	if (!pbft_client_new_read(c, s, SLOT_OPERATION, op, len))
		return -ENOMEM;
	s->waits = waits;
	s->callback = *callback;
	return 0;
}

static bool may_read(const struct pbft_client *c, u32 len, bool waits, u64 now)
{
	return c->cluster->cfg.read_only && !c->stale && len <= pbft_read_op_max(c) &&
	       (now >= c->order_until || waits) && c->owed < PBFT_CLIENT_OWED;
}

static int start(struct pbft_client *c, const void *op, u32 len, u64 timeout, bool waits,
		 pbft_done_fn done, void *arg)
{
	const u64 now = now_ns();
	const struct callback callback = { true, expires_at(now, timeout), done, arg };
	int err = -ENOSPC;

	if (!c || !done || (len && !op))
		return -EINVAL;
	if (!pbft_transport_claim(c->transport))
		return -ESTALE;
	if (may_read(c, len, waits, now))
		err = enqueue(c, op, len, waits, &callback, now);
	if (err == -ENOSPC)
		return pbft_client_submit(c, op, len, timeout, done, arg);
	if (!err)
		pbft_client_submitted(c);
	return err;
}

int pbft_client_read(struct pbft_client *c, const void *op, u32 len, u64 timeout,
		     pbft_done_fn done, void *arg)
{
	return start(c, op, len, timeout, false, done, arg);
}

int pbft_client_long_poll(struct pbft_client *c, const void *op, u32 len, u64 timeout,
			  pbft_done_fn done, void *arg)
{
	return start(c, op, len, timeout, true, done, arg);
}

int pbft_client_read_packed(struct pbft_client *c, const void *op, u32 len, pbft_done_fn done,
			    void *arg)
{
	struct slot *s = pbft_transport_claim(c->transport) ? pbft_client_free_read(c) : NULL;

	if (!s || c->audit || !may_read(c, len, false, now_ns()) ||
	    !pbft_client_new_read(c, s, SLOT_OPERATION, op, len))
		return -EAGAIN;
	s->unordered = true;
	s->callback = (struct callback){ true, 0, done, arg };
	pbft_client_submitted(c);
	return 0;
}

static void release(struct pbft_client *c, struct slot *s)
{
	s->state = SLOT_FREE;
	c->reading--;
}

/* Complete a read. Its slot is freed first, so that the callback can submit another read. */
static void finish(struct pbft_client *c, struct slot *s, int err, u8 status,
		   const struct body *body)
{
	release(c, s);
	if (s->kind == SLOT_PACKED) {
		if (!err)
			pbft_pack_read_done(c, s->parts, status, body);
		return;
	}
	if (!err) {
		c->stats.completed++;
		c->stats.reads++;
	}
	pbft_client_call_back(c, &s->callback, err, status,
			      body && body->bytes.len ? body->bytes.data : NULL,
			      body ? body->bytes.len : 0);
}

/*
 * Resubmit the read in @s as an ordered operation. If the client's window is full, do nothing, and
 * a later poll tries again.
 */
static void order(struct pbft_client *c, struct slot *s)
{
	const struct pbft_request *m = (const void *)s->msg.data;
	int err = 0;

	if (s->kind == SLOT_PACKED)
		pbft_pack_read_failed(c, s->parts);
	else if (s->unordered)
		err = -EAGAIN;
	else if (!has_free_index(c))
		return;
	else if (s->callback.owed)
		err = pbft_client_enqueue(c, m->op, le32_to_cpu(m->op_len), &s->callback);
	if (err)
		finish(c, s, err, 0, NULL);
	else
		release(c, s);
}

/* ---- choosing the replicas ------------------------------------------------ */

static void send_read(struct pbft_client *c, struct slot *s, u64 now)
{
	const u64 t_base = c->cluster->cfg.t_base;
	const bool to_all = !c->read_quorum || s->waits || c->audit || s->t <= READS_TO_ALL ||
			    now - c->read_all_at >= t_base / 40 || now < c->read_all_until;

	s->state = SLOT_SENT;
	s->asked = 0;
	s->first_sent = now;
	s->measures = to_all && !s->waits;
	pbft_client_transmit_read(c, s, to_all ? all_replicas(c) : c->read_quorum, now);
	if (s->waits)
		s->resend_at += t_base * 3 / 4;
	else if (to_all)
		c->read_all_at = now;
	else
		s->resend_at = min(s->resend_at, now + max_t(u64, 2 * c->read_rtt, QUORUM_WAIT));
}

/* Send the read to the replicas that have not been asked yet. Return false if there are none. */
static bool send_to_others(struct pbft_client *c, struct slot *s, u64 now)
{
	if (s->asked == all_replicas(c))
		return false;
	c->read_quorum = 0;
	pbft_client_transmit_read(c, s, all_replicas(c) & ~s->asked, now);
	return true;
}

/*
 * Record which @quorum answered a read first, and how long it took. Only reads that were sent to
 * all replicas update the estimated round-trip time, so that a slow quorum cannot raise it.
 */
static void record_quorum(struct pbft_client *c, const struct slot *s, u64 quorum, u64 now)
{
	if (!s->measures) {
		if (!s->waits && now - s->first_sent > 2 * c->read_rtt + QUORUM_SLACK)
			c->read_all_until = now + 10 * QUORUM_WAIT;
		return;
	}
	c->read_quorum = quorum;
	c->read_rtt = c->read_rtt ? (7 * c->read_rtt + now - s->first_sent) / 8 : now - s->first_sent;
}

/* ---- accepting a result --------------------------------------------------- */

/*
 * Return the replicas whose result equals that of @v and was valid just after batch at->seq. Equal
 * results alone do not suffice, because they may stem from different points in the log: a value may
 * change and change back between two replies, and another client may see it in between.
 */
static u64 agreeing(const struct pbft_client *c, const struct slot *s,
		    const struct vote *v, const struct vote *at)
{
	u64 who = 0;

	for (u32 i = 0; i < c->n; i++) {
		const struct vote *w = &s->votes[i];

		if (w->given && w->status == v->status && pbft_digest_eq(&w->digest, &v->digest) &&
		    w->since <= at->seq && at->seq <= w->seq)
			who |= BIT_ULL(i);
	}
	return who;
}

/*
 * Return the largest weight of replicas that agree on a result, and set *@which to one of their
 * replies. *@silent is the weight of those yet to answer, and *@refused the number that refused.
 */
static u32 best_agreement(const struct pbft_client *c, const struct slot *s,
			  const struct vote **which, u32 *silent, u32 *refused)
{
	u32 i, count, best = 0;

	*silent = 0;
	*refused = 0;
	*which = NULL;
	for (i = 0; i < c->n; i++) {
		const struct vote *v = &s->votes[i];

		*silent += v->given || !(s->asked & BIT_ULL(i)) ? 0 : c->voters.weight[i];
		*refused += v->given && v->status == PBFT_ST_ORDER;
		if (!v->given || v->status == PBFT_ST_ORDER)
			continue;
		/*
		 * Each reply is valid for a range of batches, and we look for the batch at which
		 * the most replies agree. It suffices to try the last batch of each reply, because
		 * an intersection of ranges ends where one of them ends.
		 */
		count = pbft_weight(&c->voters, agreeing(c, s, v, v));
		if (count > best) {
			best = count;
			*which = v;
		}
	}
	return best;
}

/*
 * Give up on an unordered read, and resubmit it as an ordered request.
 *
 * If a quorum agrees on the result's digest, then only the replica chosen to send the full result
 * has failed, so do not choose that replica for a while. Otherwise send all reads as ordered
 * requests for a while, unless this read is a long poll (s->waits), whose replies the replicas may
 * delay on purpose.
 */
static void fall_back_to_order(struct pbft_client *c, struct slot *s, u64 now)
{
	u32 silent, refused;
	const struct vote *v;

	s->state = SLOT_ORDER;
	pbft_client_expire_votes(c, s, now);
	if (best_agreement(c, s, &v, &silent, &refused) >= c->voters.quorum) {
		c->peers[s->replier].avoid_until = now + AVOID_NS;
	} else if (!s->waits) {
		/*
		 * A silent replica may be the primary, or may have lost our address in a restart.
		 * The ordered request would then wait for a second timeout.
		 */
		c->overdue = true;
		if (now >= c->order_until)
			pbft_client_hello(c, all_replicas(c));
		c->order_until = now + TIMED_OUT_NS;
	}
}

/*
 * Handle a reply to a long poll, a read that replicas may leave unanswered for up to half of the
 * setting Timeout. Once a correct replica has answered, the others should follow soon, so shorten
 * the read's timeout. Also update c->batch, the last batch known to be committed. Both steps need
 * f + 1 replies, so that Byzantine replicas alone cannot cause them.
 */
static void waiting_read_voted(struct pbft_client *c, struct slot *s, bool agreed, u64 now)
{
	const u64 spread = agreed ? 0 : c->cluster->cfg.t_base / 4;
	u64 seq[PBFT_N_MAX], given = 0, answered = 0;

	for (u32 i = 0; i < c->n; i++) {
		seq[i] = s->votes[i].seq;
		given |= (u64)s->votes[i].given << i;
		answered |= (u64)(s->votes[i].given && s->votes[i].status != PBFT_ST_ORDER) << i;
	}
	if (pbft_has_honest(&c->voters, given))
		c->batch = pbft_honest_bound(&c->voters, given, seq);
	if (pbft_has_honest(&c->voters, answered))
		s->resend_at = min(s->resend_at, now + spread + pbft_client_timeout(c));
}

void pbft_client_read_voted(struct pbft_client *c, struct slot *s, u64 now)
{
	u32 silent, refused, best;
	const struct vote *v;
	struct body *body;

	best = best_agreement(c, s, &v, &silent, &refused);
	if (s->waits)
		waiting_read_voted(c, s, best >= c->voters.quorum, now);
	if (best >= c->voters.quorum) {
		body = pbft_client_find_body(s, &v->digest);
		/*
		 * A quorum agrees on a digest, but the replica chosen to send the full result has
		 * answered differently. It will not answer again, so resubmit the read as an
		 * ordered request.
		 */
		if (!body && s->votes[s->replier].given)
			fall_back_to_order(c, s, now);
		if (!body) {
			pbft_client_await_body(c, s, now);
			s->resend_at = min(s->resend_at,
					   now + max_t(u64, 2 * (now - s->first_sent), BODY_WAIT));
			return;
		}
		if (body->sender == s->replier)
			c->peers[s->replier].avoid_until = 0;
		record_quorum(c, s, agreeing(c, s, v, v), now);
		finish(c, s, 0, v->status, body);
		return;
	}
	if (best + silent >= c->voters.quorum || send_to_others(c, s, now))
		return;
	if (refused && s->kind == SLOT_PACKED) {
		release(c, s);
		pbft_pack_read_refused(c, s->parts);
		return;
	}
	s->state = SLOT_ORDER;
	if (refused && !s->waits)
		c->order_until = now + REFUSED_NS;
}

/* ---- timers ----------------------------------------------------------------- */

void pbft_client_read_pump(struct pbft_client *c, u64 now)
{
	u32 i;

	for (i = 0; i < PBFT_CLIENT_READS; i++)
		if (c->reads[i].state == SLOT_ORDER)
			order(c, &c->reads[i]);
	if (c->parts)
		pbft_pack_read_pump(c, now);
	for (i = 0; i < PBFT_CLIENT_READS; i++) {
		struct slot *s = &c->reads[i];

		if (s->state == SLOT_QUEUED)
			send_read(c, s, now);
	}
}

void pbft_client_read_expire(struct pbft_client *c, u64 now)
{
	u32 i;

	for (i = 0; i < PBFT_CLIENT_READS; i++) {
		struct slot *s = &c->reads[i];

		if (s->state == SLOT_SENT && now >= s->resend_at && !send_to_others(c, s, now))
			fall_back_to_order(c, s, now);
		if (s->state != SLOT_FREE && has_expired(&s->callback, now))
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
				 (s->state == SLOT_ORDER &&
				  (s->kind == SLOT_PACKED || s->unordered || has_free_index(c)))))
			return 0;
		if (s->state == SLOT_SENT)
			at = min(at, s->resend_at);
		if (s->callback.owed && s->callback.expires)
			at = min(at, s->callback.expires);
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
