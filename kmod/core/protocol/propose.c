// SPDX-License-Identifier: GPL-2.0
/* The proposer's side: which requests form the next batch, and when it is proposed. */
#include "core/internal.h"

/* A batch of LOAD_REQUESTS is a sign of load, which lasts for the next LOAD_BATCHES. */
#define LOAD_REQUESTS	4u
#define LOAD_BATCHES	8u
/* Under load, requests gather for a batch until they reach one of these limits: see gathers(). */
#define GATHER_REQUESTS	16u
#define GATHER_BYTES	8192u
#define GATHER_TIME	4000000ull	/* 4 ms */

/*
 * Update c->proposer, for clusters whose replicas take turns to propose. The next replica's turn
 * begins once we have pre-prepared or committed all sequence numbers of the current turn.
 */
static void rotate_proposer(struct pbft_core *c)
{
	const struct pbft_slot *s;
	u32 was = c->proposer;

	if (c->pending || c->rollback.waits)
		return;
	c->next_seq = max(c->next_seq, c->last_committed + 1);
	while ((s = pbft_slot(c, c->next_seq)) && (s->pp || s->committed))
		c->next_seq++;
	c->proposer = pbft_proposer(c, c->next_seq);
	/*
	 * If the new proposer has already left this view, we must leave too. Schedule that check.
	 */
	if (c->proposer != was)
		pbft_trigger(c, PBFT_TRIGGER_VIEW_CHANGE);
	if (!pbft_proposes(c))
		return;
	if (was != c->self) {
		c->cnt.turns++;
		c->last_pp = c->now;
		pbft_clients_take_over(c);
	}
	/*
	 * We may have proposed at next_seq before a crash, without a journal record of it
	 * (early_vote.c). Change views rather than risk proposing a different batch there.
	 */
	if (pbft_vote_lost(c, c->next_seq) && pbft_may_vote(c))
		pbft_request_view(c, c->view + 1);
}

static bool may_propose(struct pbft_core *c)
{
	struct pbft_slot *s;

	if (c->pending || c->stopped || !pbft_proposes(c) || pbft_disks_hold(&c->disks, c->next_seq) ||
	    !pbft_may_vote(c) || pbft_vote_lost(c, c->next_seq) || c->next_seq > pbft_high(c))
		return false;
	/*
	 * If next_seq is already committed, a later view has begun without our knowledge, so do not
	 * propose.
	 */
	s = pbft_slot(c, c->next_seq);
	return !s || !s->committed;
}

static u64 in_flight(const struct pbft_core *c)
{
	u64 done = max(c->last_committed, c->h);

	return c->next_seq - 1 > done ? c->next_seq - 1 - done : 0;
}

bool pbft_batch_in_flight(const struct pbft_core *c)
{
	return in_flight(c);
}

/*
 * Return the bytes that request @p takes in a batch that carries it in full (inline). A BATCH
 * message always carries its requests in full.
 */
static u32 whole_size(const struct pbft_pending *p)
{
	return sizeof(struct pbft_entry) + ALIGN(p->msg_len, 8);
}

static bool is_inline(const struct pbft_core *c, const struct pbft_pending *p)
{
	return le32_to_cpu(p->msg->op_len) <= c->cfg.inline_max;
}

static u32 entry_size(const struct pbft_core *c, const struct pbft_pending *p)
{
	return is_inline(c, p) ? whole_size(p) : sizeof(struct pbft_entry);
}

/*
 * Pick as many requests as fit into a batch, in the order of schedule.c and in sequence for each
 * client. Return: the total size of their entries in bytes.
 */
static u32 pick(struct pbft_core *c)
{
	u32 most = pbft_batch_limit(&c->cfg) - sizeof(struct pbft_pre_prepare);
	u32 bytes = 0, total = 0;
	struct pbft_client *cl;

	c->picked = 0;
	while (c->picked < c->cfg.batch_max && (cl = pbft_schedule_next(c))) {
		struct pbft_pending *p = pbft_pending_find(cl, cl->prop_session,
							   cl->prop_next);

		/*
		 * Stop when the batch is full. The limit @most also counts the full size of
		 * requests that the PRE-PREPARE names only by digest, because the journal stores
		 * them in full.
		 */
		if (bytes && (bytes + entry_size(c, p) > c->cfg.batch_bytes ||
			      total + whole_size(p) > most))
			break;
		bytes += entry_size(c, p);
		total += whole_size(p);
		c->pick_client[c->picked] = cl;
		c->pick_req[c->picked] = p;
		c->pick_digest[c->picked++] = p->digest;
		cl->prop_next++;
		cl->prop_seq = c->next_seq;
		list_del_init(&cl->prop_node);
		pbft_schedule_picked(c, cl->key);
		pbft_client_proposable(c, cl);
	}
	return bytes;
}

/*
 * Building the batch failed, so make the requests that were picked for it available for the next
 * proposal.
 */
static void unpick(struct pbft_core *c)
{
	u32 i;

	for (i = 0; i < c->picked; i++) {
		struct pbft_client *cl = c->pick_client[i];

		cl->prop_next = min(cl->prop_next, c->pick_req[i]->t);
		cl->prop_seq = c->next_seq - 1;
		cl->key->proposed--;
		cl->key->in_batch--;
		pbft_client_proposable(c, cl);
	}
}

static void put_entry(struct pbft_entry *e, const struct pbft_client *cl,
		      const struct pbft_pending *p, bool inl)
{
	u32 len = inl ? p->msg_len : 0;

	e->len = cpu_to_le32(len);
	e->client = cpu_to_le32(cl->id);
	e->session = p->msg->session;
	e->t = cpu_to_le64(p->t);
	e->digest = p->digest;
	memcpy(e->request, p->msg, len);
	memset(e->request + len, 0, ALIGN(len, 8) - len);
}

/*
 * Parse and accept our own PRE-PREPARE like any other, but without recomputing its digests. Return:
 * false if out of memory, in which case nothing has changed.
 */
static bool pre_prepare(struct pbft_core *c, struct pbft_buf *buf, bool sealed)
{
	struct pbft_packet pkt = {
		.data = buf->data, .len = buf->len, .buf = buf,
		.head = { .type = PBFT_PRE_PREPARE, .len = buf->len,
			  .sender = c->self, .view = c->view,
			  .seq = c->next_seq },
	};
	struct pbft_slot *s = pbft_slot_get(c, c->next_seq);
	struct pbft_batch *b;

	if (!s)
		return false;
	b = pbft_batch_own(c, &pkt);
	if (!b)
		return false;
	pbft_batch_fill(c, b);
	b->sealed = sealed;
	c->next_seq++;
	c->last_pp = c->now;
	s->pp_received_at = c->now;
	pbft_accept(c, s, &b->digest, b->count ? b : NULL, buf);
	pbft_batch_put(b);
	if (c->cfg.turn)
		rotate_proposer(c);
	return true;
}

static struct pbft_buf *begin_pre_prepare(struct pbft_core *c, u32 room)
{
	struct pbft_buf *buf = pbft_msg(c, PBFT_PRE_PREPARE,
					sizeof(struct pbft_pre_prepare) + room,
					c->view, c->next_seq);
	struct pbft_pre_prepare *m;

	if (!buf)
		return NULL;
	m = (void *)buf->data;
	m->time = cpu_to_le64(pbft_clock(c));
	m->count = 0;
	m->reserved = 0;
	return buf;
}

static bool propose_one(struct pbft_core *c)
{
	u32 bytes = pick(c), i;
	struct pbft_buf *buf = begin_pre_prepare(c, bytes);
	struct pbft_pre_prepare *m;
	bool done, sealed = true;
	u8 *p;

	if (!buf) {
		unpick(c);
		return false;
	}
	m = (void *)buf->data;
	m->count = cpu_to_le32(c->picked);
	p = m->entries;
	for (i = 0; i < c->picked; i++) {
		put_entry((void *)p, c->pick_client[i], c->pick_req[i],
			  is_inline(c, c->pick_req[i]));
		p += entry_size(c, c->pick_req[i]);
		sealed &= is_inline(c, c->pick_req[i]) && c->pick_req[i]->authentic;
	}
	pbft_batch_digest(&m->digest, c->next_seq, le64_to_cpu(m->time),
			  c->pick_digest, c->picked);
	done = pre_prepare(c, buf, sealed);
	pbft_buf_put(buf);
	if (!done)
		unpick(c);
	else if (c->picked >= LOAD_REQUESTS)
		c->loaded_until = c->next_seq + LOAD_BATCHES;
	return done && c->picked > 0;
}

bool pbft_propose_null(struct pbft_core *c)
{
	struct pbft_buf *buf;
	bool done;

	if (!may_propose(c))
		return false;
	buf = begin_pre_prepare(c, 0);
	if (!buf)
		return false;
	((struct pbft_pre_prepare *)buf->data)->digest = c->null_d;
	done = pre_prepare(c, buf, true);
	pbft_buf_put(buf);
	return done;
}

/* Do enough requests wait to share the fixed cost of a batch among them? */
static bool enough_wait(const struct pbft_core *c)
{
	u32 count = 0, bytes = 0;
	struct pbft_client *cl;
	struct pbft_client_key *key;

	list_for_each_entry(key, &c->schedule.ready, turn_node) {
		list_for_each_entry(cl, &key->ready, prop_node) {
			const struct pbft_pending *p;
			u64 t = cl->prop_next;

			while (t - cl->prop_next < cl->pend_count &&
			       (p = pbft_pending_find(cl, cl->prop_session, t++))) {
				bytes += p->msg_len;
				if (++count >= min(GATHER_REQUESTS, c->cfg.batch_max) ||
				    bytes >= min(GATHER_BYTES, c->cfg.batch_bytes))
					return true;
			}
		}
	}
	return false;
}

static bool is_loaded(const struct pbft_core *c)
{
	return c->next_seq < c->loaded_until;
}

/*
 * Should the waiting requests be left for a later, larger batch? Only under load, and only while a
 * batch is in flight, whose commit ends the wait. On a slow link the commit is far off, so the wait
 * also ends with the first input after GATHER_TIME.
 */
static bool gathers(const struct pbft_core *c)
{
	return is_loaded(c) && in_flight(c) &&
	       pbft_within(c, c->last_pp, GATHER_TIME) && !enough_wait(c);
}

/*
 * Is the next batch to be an empty one? If only we have asked for it, leave the window's last
 * interval to the clients. The backups accuse a proposer that does not (wastes_window() in
 * pace.c).
 */
static bool pads(const struct pbft_core *c)
{
	return c->next_seq <= min(c->pad_until, max(c->disks.asked_until, c->h + c->cfg.k));
}

/*
 * Propose while fewer batches are in flight than the pipeline allows. Requests that arrive
 * meanwhile accumulate, so batches grow with the load and no timer is needed. If a batch is in
 * flight and the host has more input ready (pbft_burst_begin()), we also wait until that input is
 * processed. Under load we always do, or a burst's first request would get a batch of its own.
 */
void pbft_propose(struct pbft_core *c)
{
	if (c->cfg.turn)
		rotate_proposer(c);
	while (may_propose(c) && in_flight(c) < c->cfg.pipeline) {
		if (!list_empty(&c->schedule.ready) && pbft_schedule_next(c)) {
			c->burst_waits = c->burst && (in_flight(c) || is_loaded(c));
			if (c->burst_waits || gathers(c) ||
			    pbft_within(c, c->last_pp, pbft_batch_gap(c)) || !propose_one(c))
				break;
		} else if (pads(c)) {
			if (!pbft_propose_null(c))
				break;
		} else {
			break;
		}
	}
}
