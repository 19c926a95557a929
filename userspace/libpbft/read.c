// SPDX-License-Identifier: GPL-2.0
/*
 * Read-only operations (protocol.rst, "Reads"). Every replica answers from its own state, and the
 * client accepts the result on which a quorum agrees. If no quorum can agree, the client submits the
 * read as an ordered operation. If replies are only missing, it repeats the read (read_repeat.c).
 *
 * A client that reads often asks only the quorum that answered first the last time. It asks the
 * other replicas as soon as that quorum disagrees or is slow. It also sends an occasional read to
 * all, so that it finds faster replicas and keeps measuring the round-trip time.
 */
#include <errno.h>
#include <stdlib.h>

#include "pack.h"

/* How long small reads are sent as ordered requests after replicas have refused one. */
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
	c->reading_bulk += is_bulk(c, s);
	c->reads_used = max_t(u32, c->reads_used, s - c->reads + 1);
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
	       (now >= c->order_until || waits) && may_owe_more(c);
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

/* Bulk reads are not ordered because small ones are, unless an audit asks for that. */
int pbft_client_read_bulk(struct pbft_client *c, const void *op, u32 len, u64 timeout,
			  pbft_done_fn done, void *arg)
{
	struct slot *s = c->reads + PBFT_CLIENT_READS;

	if (c->reading_bulk == PBFT_BULK_READS || !pbft_transport_claim(c->transport) ||
	    !may_read(c, len, !c->audit.thorough, now_ns()))
		return pbft_client_read(c, op, len, timeout, done, arg);
	while (s->state != SLOT_FREE)
		s++;
	if (!pbft_client_new_read(c, s, SLOT_OPERATION, op, len))
		return -ENOMEM;
	s->callback = (struct callback){ true, expires_at(now_ns(), timeout), done, arg };
	s->read.beside = c->reading_bulk - 1;
	pbft_client_submitted(c);
	return 0;
}

int pbft_client_read_packed(struct pbft_client *c, const void *op, u32 len, pbft_done_fn done,
			    void *arg)
{
	struct slot *s = pbft_transport_claim(c->transport) ? pbft_client_free_read(c) : NULL;

	if (!s || c->audit.thorough || !may_read(c, len, false, now_ns()) ||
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
	c->reading_bulk -= is_bulk(c, s);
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

/* A bulk read goes to all replicas, so that no single one can delay its quorum. */
static void send_read(struct pbft_client *c, struct slot *s, u64 now)
{
	const u64 t_base = c->cluster->cfg.t_base;
	const bool to_all = !c->read_quorum || s->waits || c->audit.thorough || s->t <= READS_TO_ALL ||
			    is_bulk(c, s) || now - c->read_all_at >= t_base / 40 ||
			    now < c->read_all_until;

	s->state = SLOT_SENT;
	s->first_sent = now;
	s->measures = to_all && !s->waits;
	s->read = (struct read_progress){ .beside = s->read.beside };
	pbft_read_begin(c, s, to_all ? all_replicas(c) : c->read_quorum, now);
	if (s->waits)
		s->resend_at += t_base * 3 / 4;
	else if (to_all)
		c->read_all_at = now;
	else
		s->resend_at = min(s->resend_at, now + max_t(u64, 2 * c->read_rtt, QUORUM_WAIT));
}

/*
 * Record which @quorum answered a read first, and how long it took. Only reads that were sent to
 * all replicas update the estimated round-trip time, so that a slow quorum cannot raise it.
 */
static void record_quorum(struct pbft_client *c, const struct slot *s, u64 quorum, u64 now)
{
	/* The time of a repeated read may be due to loss, and would raise its own timeout without end. */
	const u64 took = min(now - s->first_sent, s->read.repeats ? pbft_read_timeout(c) : U64_MAX);

	if (!s->measures) {
		if (!s->waits && took > 2 * c->read_rtt + QUORUM_SLACK)
			c->read_all_until = now + 10 * QUORUM_WAIT;
		return;
	}
	c->read_quorum = quorum;
	c->read_rtt = c->read_rtt || s->read.repeats ? (7 * read_round_trip(c) + took) / 8 : took;
}

/* ---- accepting a result --------------------------------------------------- */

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
		s->resend_at = min(s->resend_at, now + spread + pbft_read_timeout(c));
}

/* Once replies differ, do not wait for a replica that has lately left such a read unanswered. */
static u64 awaited(const struct pbft_client *c, const struct slot *s, const struct read_tally *t,
		   u64 now)
{
	u64 who = t->missing;

	for (u32 i = 0; t->differing && !is_bulk(c, s) && i < c->n; i++)
		who &= ~((u64)(now < c->peers[i].absent_until) << i);
	return who;
}

void pbft_client_read_voted(struct pbft_client *c, struct slot *s, u64 now)
{
	const struct read_tally t = pbft_read_tally(c, s);
	const struct body *body = t.agreed ? pbft_client_find_body(s, &t.best->digest) : NULL;

	if (s->waits)
		waiting_read_voted(c, s, t.agreed, now);
	if (t.agreed)
		pbft_audit_agreed(c, s, t.agreeing, body, now);
	if (t.agreed && !s->read.agreed_at) {
		if (s->read.repeats == s->read.unanswered)
			record_quorum(c, s, t.agreeing, now);
		s->read.agreed_at = now;
	}
	if (body) {
		pbft_read_delivered(c, s, body, now);
		finish(c, s, 0, t.best->status, body);
		return;
	}
	if (!pbft_read_await_body(c, s, &t, now))
		s->state = SLOT_ORDER;
	if (t.agreed || pbft_is_quorum(&c->voters, t.agreeing | awaited(c, s, &t, now)) ||
	    pbft_read_ask_others(c, s, now) || pbft_read_disputed(c, s, &t, now))
		return;
	if (t.refusing && s->kind == SLOT_PACKED) {
		release(c, s);
		pbft_pack_read_refused(c, s->parts);
		return;
	}
	s->state = SLOT_ORDER;
	if (t.refusing && !s->waits && !is_bulk(c, s))
		c->order_until = now + REFUSED_NS;
}

/* ---- timers ----------------------------------------------------------------- */

void pbft_client_read_pump(struct pbft_client *c, u64 now)
{
	u32 i;

	for (i = 0; i < c->reads_used; i++)
		if (c->reads[i].state == SLOT_ORDER)
			order(c, &c->reads[i]);
	if (c->parts)
		pbft_pack_read_pump(c, now);
	for (i = 0; i < c->reads_used; i++) {
		struct slot *s = &c->reads[i];

		if (s->state == SLOT_QUEUED)
			send_read(c, s, now);
	}
}

void pbft_client_read_expire(struct pbft_client *c, u64 now)
{
	u32 i;

	for (i = 0; i < c->reads_used; i++) {
		struct slot *s = &c->reads[i];

		if (s->state == SLOT_SENT && now >= slot_resend_due(s) && !pbft_read_overdue(c, s, now))
			s->state = SLOT_ORDER;
		if (s->state != SLOT_FREE && has_expired(&s->callback, now))
			finish(c, s, -ETIMEDOUT, 0, NULL);
	}
}

u64 pbft_client_read_deadline(const struct pbft_client *c)
{
	u64 at = U64_MAX;
	u32 i;

	for (i = 0; i < c->reads_used; i++) {
		const struct slot *s = &c->reads[i];

		if (s->state == SLOT_FREE)
			continue;
		if (!c->held && (s->state == SLOT_QUEUED ||
				 (s->state == SLOT_ORDER &&
				  (s->kind == SLOT_PACKED || s->unordered || has_free_index(c)))))
			return 0;
		if (s->state == SLOT_SENT)
			at = min(at, slot_resend_due(s));
		if (s->callback.owed && s->callback.expires)
			at = min(at, s->callback.expires);
	}
	return at;
}

void pbft_client_read_end(struct pbft_client *c, int err)
{
	u32 i;

	for (i = 0; i < c->reads_used; i++)
		if (c->reads[i].state != SLOT_FREE)
			finish(c, &c->reads[i], err, 0, NULL);
}
