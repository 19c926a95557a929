// SPDX-License-Identifier: GPL-2.0
/*
 * The read-only path (protocol.rst, "Reads"). A READ is answered from the current state, without
 * being ordered. A client accepts a quorum of matching replies. While this path is enabled, clients
 * wait for a quorum of replies to ordered operations too, so that every quorum includes a correct
 * replica that knows everything a client has seen.
 *
 * That holds only if a correct replica never answers a READ from a state that is older than its
 * earlier replies. But an application's state can regress: its database may be older after a crash,
 * or be replaced by a fetched state. READs are then refused until it has executed everything that
 * earlier replies may have revealed.
 *
 * A LOGGED reply tells a client that its write is committed before the batch has executed
 * (logged.c). So READs are held until that batch has executed.
 *
 * The application's state may include a tentative batch (tentative.c). A result that this batch has
 * not changed is sent at once. Any other result is held until the batch commits.
 */
#include "core/internal.h"

/*
 * A session has a budget of REPEATS_MAX repeated READs, which suffices for all that it can have
 * outstanding. Each READ with a higher number refills the budget by REPEATS_EACH.
 */
#define REPEATS_EACH	4u
#define REPEATS_MAX	(REPEATS_EACH * PBFT_READINGS)
/* A counter that lags by more was not overtaken, but drawn anew, as after fork(). */
#define OVERTAKEN_MAX	65536u

/*
 * Is the pending-read slot @r unused or expired? It expires after the base timeout, because its
 * client waits no longer than that.
 */
static bool read_expired(const struct pbft_core *c, const struct pbft_pending_read *r)
{
	return !pbft_within(c, r->since, c->cfg.t_base);
}

static struct pbft_pending_read *pending_read_find(struct pbft_client *cl, u64 session, u64 t,
						   bool owed)
{
	u32 i;

	for (i = 0; i < cl->readings_used; i++) {
		struct pbft_pending_read *r = &cl->readings[i];

		if (r->since && r->session == session && r->t == t && r->owed == owed)
			return r;
	}
	return NULL;
}

/*
 * Allocate a slot for a read. Return NULL if no slot is free, or if the same read is already
 * outstanding.
 */
static struct pbft_pending_read *pending_read_add(struct pbft_core *c, struct pbft_client *cl,
						  u64 session, u64 t, bool owed)
{
	struct pbft_pending_read *r = pending_read_find(cl, session, t, owed);
	u32 i;

	if (r && !read_expired(c, r))
		return NULL;
	if (!cl->readings)
		cl->readings = pbft_client_table(c, cl, PBFT_READINGS * sizeof(*cl->readings));
	for (i = 0; !r && cl->readings && i < PBFT_READINGS; i++)
		if (read_expired(c, &cl->readings[i]))
			r = &cl->readings[i];
	if (!r)
		return NULL;
	cl->readings_used = max(cl->readings_used, i);
	pbft_read_unhold(c, r);
	r->since = c->now;
	r->session = session;
	r->t = t;
	r->owed = owed;
	cl->used_at = c->now;
	return r;
}

/*
 * Pass a read to the application. @buf is the client's READ. If it is NULL, ask instead for the
 * stored result of a request that has already executed: see pbft_read_owed().
 */
static void submit_read(struct pbft_core *c, struct pbft_client *cl, struct pbft_pending_read *r,
			struct pbft_buf *buf)
{
	struct pbft_out *out = pbft_out_has_space(c) ? pbft_emit(c, PBFT_OUT_READ) : NULL;

	if (!out) {
		c->cnt.reads_dropped++;
		r->since = 0;
		return;
	}
	out->client = cl->id;
	out->after = 0;
	out->view = r->session;
	out->head.seq = r->t;
	out->buf = buf ? pbft_buf_get(buf) : NULL;
}

void pbft_out_read(const struct pbft_out *out, struct pbft_read *read)
{
	const struct pbft_request *m = out->buf ? (const void *)out->buf->data : NULL;

	read->client = out->client;
	read->owed = !m;
	read->session = out->view;
	read->t = out->head.seq;
	read->op = m ? m->op : NULL;
	read->op_len = m ? le32_to_cpu(m->op_len) : 0;
}

/* ---- when READs may be answered ------------------------------------------- */

/*
 * READs are answered only once batch read_floor has executed. Raise read_floor to the last batch
 * whose results we may have sent to clients.
 *
 * After a restart we do not know that batch, so use an upper bound: one log window beyond the
 * journal's last checkpoint. If the replica has lost its votes, may_read() instead uses a bound
 * that is estimated from the peers' checkpoints.
 */
void pbft_read_floor_raise(struct pbft_core *c)
{
	u64 last = c->own_count ? c->own[c->own_count - 1].seq : 0;

	if (c->cfg.restore && !c->read_floor) {
		c->read_floor = max(c->h, last) + c->cfg.l;
		c->restart_floor = c->cfg.read_only ? c->read_floor : 0;
		c->status_soon |= c->cfg.read_only;
	}
	c->read_floor = max(c->read_floor, c->executed.seq);
}

/*
 * A quiet cluster would take minutes to pass that window, so ask for null batches. Ask for one
 * interval at a time, so that the next remains for the clients while a checkpoint is written.
 *
 * Only our own restart is a reason, because a faulty primary can raise read_floor by an undo. A
 * primary does not ask for itself, because the backups would withdraw their excuses for slow disks
 * (disks.c). They answer the READs meanwhile, or they have restarted too and ask.
 */
void pbft_read_floor_approach(struct pbft_core *c)
{
	const u64 next = c->h + c->cfg.k;

	if (next > c->restart_floor || c->last_committed >= next || c->estimation.active)
		return;
	if (c->cfg.turn || c->n == 1 || !pbft_is_primary(c))
		pbft_request_padding(c, next);
}

static bool may_read(const struct pbft_core *c)
{
	return c->bound && !c->fetching && !c->estimation.active &&
	       c->answered == c->executed.seq &&
	       c->executed.seq >= max(c->read_floor, c->estimation.point);
}

/*
 * May we answer a READ from the state after batch @seq? Only if may_read() allows READs at all, and
 * @seq is the last batch whose results we have sent to clients, even if that one is tentative.
 */
bool pbft_reads_from(const struct pbft_core *c, u64 seq)
{
	return may_read(c) && seq == c->executed.seq + c->tentative.answered;
}

/* ---- answering READs ------------------------------------------------------ */

/* Build a reply which says that @ans holds from batch ans->since to batch @seq. */
static struct pbft_buf *build_reply(struct pbft_core *c, const struct pbft_client *cl,
				    const struct pbft_pending_read *r,
				    const struct pbft_read_answer *ans, u64 seq)
{
	const struct pbft_result *res = ans->res;
	struct pbft_batch_item it = { .client = cl->id, .session = r->session, .t = r->t };
	struct pbft_buf *buf = pbft_reply_build(c, &it, seq, res, ans->digest);
	struct pbft_reply *m;

	if (!buf)
		return NULL;
	m = (void *)buf->data;
	m->hdr.type = PBFT_READ_REPLY;
	m->flags |= ans->rested ? PBFT_READ_REPLY_RESTED : 0;
	m->same = cpu_to_le16(min_t(u64, seq - ans->since, U16_MAX));
	if (pbft_reply_wanted(c, r->replier, res->len) < res->len) {
		m->flags |= PBFT_REPLY_DIGEST_ONLY;
		m->result_len = 0;
		buf->len = sizeof(*m);
		m->hdr.length = cpu_to_le32(buf->len);
	}
	return buf;
}

/* Tell the client to resubmit its READ as an ordered request, so that it need not time out. */
static void refuse(struct pbft_core *c, struct pbft_client *cl, u64 session, u64 t)
{
	static const struct pbft_result none = { .status = PBFT_ST_ORDER };
	const struct pbft_read_answer ans = { .since = c->executed.seq, .res = &none };
	const struct pbft_pending_read r = { .session = session, .t = t };

	c->cnt.reads_refused++;
	pbft_send_client(c, cl->id, build_reply(c, cl, &r, &ans, c->executed.seq));
}

/* Keep @buf, which is a READ or our reply to it, until batch @floor has executed and committed. */
static void hold(struct pbft_core *c, struct pbft_client *cl, struct pbft_pending_read *r,
		 struct pbft_buf *buf, u64 floor)
{
	r->client = cl->id;
	r->floor = floor;
	r->held = pbft_buf_get(buf);
	pbft_memory_charge(c, cl, pbft_buf_footprint(buf));
	c->cnt.reads_held++;
	list_add_tail(&r->node, &c->held_reads);
}

/*
 * Send the reply that waited for the tentative batch r->floor. If that batch was undone, read_floor
 * has risen to it, and another batch may have committed in its place.
 */
static void release_reply(struct pbft_core *c, struct pbft_pending_read *r)
{
	if (r->floor > c->read_floor)
		pbft_send_client(c, r->client, pbft_buf_get(r->held));
	else
		refuse(c, pbft_client_find(c, r->client), r->session, r->t);
	r->since = 0;
}

void pbft_reads_due(struct pbft_core *c)
{
	while (!list_empty(&c->held_reads)) {
		struct pbft_pending_read *r = list_first_entry(&c->held_reads, struct pbft_pending_read, node);

		if (r->floor > c->executed.seq)
			break;
		if (!may_read(c) || read_expired(c, r))
			r->since = 0;
		else if (((const struct pbft_hdr *)r->held->data)->type == PBFT_READ)
			submit_read(c, pbft_client_find(c, r->client), r, r->held);
		else
			release_reply(c, r);
		pbft_read_unhold(c, r);
	}
}

/*
 * Send the application's answer @ans. Its last batch may be tentative, or committed by a vote of
 * ours that is not durable yet. A result that this batch has not changed is sent at once, as valid
 * up to the batch before. An application also reports 0 in ans->since for results that can never
 * change once they exist, such as a log's entries. Those may stem from the last batch, so 0 proves
 * nothing.
 */
static void reply(struct pbft_core *c, struct pbft_client *cl, struct pbft_pending_read *r,
		  const struct pbft_read_answer *ans, u64 arrived)
{
	const bool tentative = ans->seq > c->executed.seq;
	const bool is_older = (tentative || c->executed_after > c->durable) &&
			      ans->since < ans->seq && ans->since;
	struct pbft_buf *buf = build_reply(c, cl, r, ans, ans->seq - is_older);

	c->cnt.reads++;
	if (is_older) {
		pbft_send_client_after(c, 0, cl->id, buf);
		return;
	}
	if (!tentative || !buf) {
		pbft_send_client(c, cl->id, buf);
		return;
	}
	if (!ans->stream)
		pbft_tentative_delays_read(c, arrived);
	r->since = c->now;
	hold(c, cl, r, buf, ans->seq);
	pbft_buf_put(buf);
}

/* Note that READ @t has arrived. Return true if that is certainly the first time. */
static bool is_first_arrival(struct pbft_client *cl, u64 t)
{
	const u64 seen = cl->reads_seen, window = 8 * sizeof(seen);

	if (t > cl->read_highest) {
		cl->reads_seen = t - cl->read_highest < window ? seen << (t - cl->read_highest) : 0;
		cl->reads_seen |= 1;
		cl->read_highest = t;
		cl->reads_repeated -= min(cl->reads_repeated, REPEATS_EACH);
		return true;
	}
	if (cl->read_highest - t < window)
		cl->reads_seen |= BIT_ULL(cl->read_highest - t);
	return cl->reads_seen != seen;
}

/*
 * Should the READ @pkt of @session be dropped as a replay? A client repeats a READ whose replies
 * are lost, possibly after thousands of later ones, so an old number alone proves nothing. But it
 * encrypts the repetition anew, with a later counter than all its READs before. Without encryption
 * the two are the same bytes, and only the budget limits replays.
 */
static bool is_replay(struct pbft_client *cl, u64 session, const struct pbft_packet *pkt)
{
	u32 lag;

	/* HELLOs prove nothing here, because a client raises their number within one session. */
	if (session < max(cl->read_session, cl->session))
		return true;
	if (session > cl->read_session) {
		cl->read_session = session;
		cl->read_highest = 0;
		cl->reads_seen = 0;
		cl->reads_repeated = 0;
		cl->read_counter = pkt->counter;
	}
	lag = cl->read_counter - pkt->counter;
	if (is_first_arrival(cl, pkt->head.seq)) {
		if ((s32)lag < 0 || (lag > OVERTAKEN_MAX && pkt->head.seq == cl->read_highest))
			cl->read_counter = pkt->counter;
		return false;
	}
	if ((pkt->counted && (s32)lag >= 0) || cl->reads_repeated == REPEATS_MAX)
		return true;
	cl->read_counter = pkt->counter;
	cl->reads_repeated++;
	return false;
}

void pbft_on_read(struct pbft_core *c, const struct pbft_packet *pkt)
{
	const struct pbft_request *m = pkt->data;
	struct pbft_client *cl = pbft_client_get(c, pkt->head.sender);
	u64 session = le64_to_cpu(m->session);
	struct pbft_pending_read *r;

	if (!cl)
		return;
	/* A copy of a READ that still waits, such as a long poll, counts as no repetition. */
	r = pending_read_find(cl, session, pkt->head.seq, false);
	if ((!r || read_expired(c, r)) && is_replay(cl, session, pkt)) {
		c->cnt.reads_dropped++;
		return;
	}
	if (!c->cfg.read_only || !may_read(c)) {
		refuse(c, cl, session, pkt->head.seq);
		return;
	}
	r = pending_read_add(c, cl, session, pkt->head.seq, false);
	if (!r) {
		c->cnt.reads_dropped++;
		return;
	}
	r->replier = m->replier;
	/* A client with a LOGGED reply expects to read its write. Later batches cause no delay. */
	if (c->logged.highest_sent > c->executed.seq)
		hold(c, cl, r, pkt->buf, c->logged.highest_sent);
	else
		submit_read(c, cl, r, pkt->buf);
}

/* ---- replies from stored results ------------------------------------------- */

/*
 * Ask the application for the stored result of request @p, because the client may need our reply
 * for its quorum. We may never execute this operation ourselves: it may be part of a fetched state,
 * or have executed before a restart.
 */
void pbft_read_owed(struct pbft_core *c, struct pbft_client *cl,
		    const struct pbft_pending *p)
{
	struct pbft_pending_read *r;

	if (cl->session == cl->pend_session && !cl->next_stale && p->t >= cl->next)
		return;		/* the request has not executed yet, so it has no stored result */
	if (!c->bound || c->fetching)
		return;
	r = pending_read_add(c, cl, cl->pend_session, p->t, true);
	if (r)
		submit_read(c, cl, r, NULL);
}

void pbft_read_session(struct pbft_core *c, struct pbft_client *cl)
{
	struct pbft_pending_read r = { 0 };

	submit_read(c, cl, &r, NULL);
}

static void reply_stored(struct pbft_core *c, struct pbft_client *cl, u64 session, u64 t,
			 const struct pbft_result *res)
{
	struct pbft_pending *p = pbft_pending_find(cl, session, t);
	struct pbft_batch_item it = { .client = cl->id, .session = session, .t = t };
	bool next_stale = cl->next_stale || cl->session != session;

	if (!p)
		return;		/* we have replied to the request in the meantime */
	c->cnt.owed++;
	it.msg = p->msg;
	pbft_reply_to(c, &it, c->executed.seq, res);
	/*
	 * Restore cl->next_stale, which pbft_reply_to() has cleared. We have only looked up one
	 * stored result, so later operations of this client may still have executed without our
	 * knowledge.
	 */
	if (cl->session == session)
		cl->next_stale = next_stale;
}

void pbft_read_answered(struct pbft_core *c, const struct pbft_read *read,
			const struct pbft_read_answer *ans)
{
	struct pbft_client *cl = pbft_client_find(c, read->client);
	struct pbft_pending_read *r =
		cl ? pending_read_find(cl, read->session, read->t, read->owed) : NULL;
	u64 arrived;

	if (!r || r->held)
		return;		/* this read has expired or has already been answered */
	arrived = r->since;
	r->since = 0;
	if (r->owed) {
		/* ignore results from a tentative batch or from a damaged state */
		if (ans->res && ans->seq <= c->executed.seq && !c->repairing)
			reply_stored(c, cl, r->session, r->t, ans->res);
	} else if (ans->res && pbft_reads_from(c, ans->seq)) {
		reply(c, cl, r, ans, arrived);
	} else {
		refuse(c, cl, r->session, r->t);
	}
}
