// SPDX-License-Identifier: GPL-2.0
/* Creation and destruction of a core, message dispatch, and status queries. */
#include "entry.h"

static bool alloc_tables(struct pbft_core *c)
{
	u32 n = c->n, i;

	c->ring = 2 * c->cfg.l;
	c->ck_ring = c->cfg.l / c->cfg.k + 1;
	c->own_cap = c->ck_ring + 1;	/* max. checkpoints that a VIEW-CHANGE may list */
	c->slots = kvcalloc(c->ring, sizeof(*c->slots), GFP_KERNEL_ACCOUNT);
	c->votes = kvcalloc((size_t)c->ring * n * 3, sizeof(*c->votes), GFP_KERNEL_ACCOUNT);
	c->copies = kvcalloc((size_t)c->ring * n, sizeof(*c->copies), GFP_KERNEL_ACCOUNT);
	c->claims = kvcalloc(c->ck_ring * n, sizeof(*c->claims), GFP_KERNEL_ACCOUNT);
	c->claims_high = kvcalloc(2 * n, sizeof(*c->claims_high), GFP_KERNEL_ACCOUNT);
	c->own = kvcalloc(c->own_cap, sizeof(*c->own), GFP_KERNEL_ACCOUNT);
	c->vc = kvcalloc(n, sizeof(*c->vc), GFP_KERNEL_ACCOUNT);
	c->vc_kept = kvcalloc(n, sizeof(*c->vc_kept), GFP_KERNEL_ACCOUNT);
	c->acks = kvcalloc(n * n, sizeof(*c->acks), GFP_KERNEL_ACCOUNT);
	c->peers = kvcalloc(n, sizeof(*c->peers), GFP_KERNEL_ACCOUNT);
	if (!c->slots || !c->votes || !c->copies || !c->claims || !c->claims_high || !c->own ||
	    !c->vc || !c->vc_kept || !c->acks || !c->peers || pbft_outbox_init(c))
		return false;
	for (i = 0; i < c->ring; i++) {
		struct pbft_slot *s = &c->slots[i];

		s->prep = c->votes + (size_t)i * n * 3;
		s->commit = s->prep + n;
		s->proof = s->commit + n;
		s->prep_copy = c->copies + (size_t)i * n;
	}
	return true;
}

/* The checkpoint at sequence number 0, which all replicas of a new cluster share. */
static void genesis_checkpoint(struct pbft_core *c)
{
	struct pbft_ck_own *own = &c->own[0];

	memset(own, 0, sizeof(*own));
	pbft_checkpoint_digest(&own->d, &c->wire, 0, &own->app, &own->chain, 0);
	own->held = true;
	c->own_count = 1;
}

struct pbft_core *pbft_core_create(const struct pbft_config *cfg, u64 now)
{
	struct pbft_core *c = kvzalloc(sizeof(*c), GFP_KERNEL_ACCOUNT);

	if (!c)
		return NULL;
	c->cfg = *cfg;
	c->wire.cluster = cfg->cluster;
	c->wire.epoch = cfg->epoch;
	c->wire.n = cfg->n;
	c->n = cfg->n;
	pbft_voters_init(&c->voters, cfg);
	c->most_faulty = pbft_most_within(&c->voters, pbft_all_voters(&c->voters), cfg->f);
	c->self = cfg->self;
	c->now = now;
	c->nonce = cfg->random;
	INIT_LIST_HEAD(&c->waiting);
	INIT_LIST_HEAD(&c->schedule.ready);
	pbft_memory_init(c);
	INIT_LIST_HEAD(&c->held_reads);
	if (!alloc_tables(c)) {
		pbft_core_destroy(c);
		return NULL;
	}
	pbft_null_digest(&c->null_d);
	pbft_proposers_set(c, U64_MAX);
	c->next_seq = 1;
	c->primary_seen_at = now;
	c->commit_progress = now;
	c->last_pp = now;
	c->expired_at = now;
	c->held_from = U64_MAX;
	c->cfg.early = cfg->early && cfg->journal;
	c->early.unsupported = pbft_weight(&c->voters, pbft_others(c));
	/*
	 * Send a STATUS soon, to announce that we support PREPARE-EARLY, a PREPARE that is sent
	 * before its journal record is durable.
	 */
	c->status_soon = c->cfg.early;
	/* stagger the replicas' STATUS messages over the interval, deterministically */
	c->status_at = now + cfg->t_status * cfg->self / cfg->n;
	if (cfg->restore) {
		c->restoring = true;
		c->estimation.active = true;
	} else if (cfg->genesis) {
		genesis_checkpoint(c);
		pbft_persist_all(c);
		c->early.base_persist = c->persists;
	} else {
		pbft_estimation_start(c);
		pbft_persist(c, PBFT_REC_FORGOT, 0, 0, NULL, NULL, NULL);
	}
	return c;
}

void pbft_core_destroy(struct pbft_core *c)
{
	u32 i;

	if (!c)
		return;
	pbft_outbox_exit(c);
	pbft_tentative_discard(c);
	for (i = 0; i < PBFT_CLIENT_BUCKETS; i++)
		while (c->clients[i])
			pbft_client_del(c, c->clients[i]->id);
	for (i = 0; c->slots && c->votes && i < c->ring; i++)
		pbft_slot_clear(c, &c->slots[i]);
	for (i = 0; c->vc && i < c->n; i++)
		pbft_buf_put(c->vc[i].body.buf);
	for (i = 0; c->vc_kept && i < c->n; i++)
		pbft_buf_put(c->vc_kept[i].body.buf);
	pbft_nv_release(&c->nv);
	pbft_nv_release(&c->nv_in);
	kvfree(c->slots);
	kvfree(c->votes);
	kvfree(c->copies);
	kvfree(c->claims);
	kvfree(c->claims_high);
	kvfree(c->own);
	kvfree(c->vc);
	kvfree(c->vc_kept);
	kvfree(c->acks);
	kvfree(c->peers);
	kvfree(c);
}

/* ---- dispatching messages ------------------------------------------------- */

static void on_relay(struct pbft_core *c, const struct pbft_packet *pkt,
		     const struct pbft_verdict *verdict)
{
	bool authentic = verdict && test_bit(0, verdict->inner_ok);
	struct pbft_vc_body body = { .buf = pkt->buf };
	struct pbft_inner in;

	if (!pbft_inner_first(pkt->data, pkt->len, c->n, &in))
		return;
	switch (in.head.type) {
	case PBFT_REQUEST:
		if (authentic || pbft_endorsed(c, (const void *)in.data))
			pbft_request_add(c, pkt, (const void *)in.data, in.len, true, authentic);
		pbft_check_relayed(c, (const void *)in.data, pkt->head.sender);
		break;
	case PBFT_VIEW_CHANGE:
		body.vc = (const void *)in.data;
		body.len = in.len;
		pbft_on_view_change(c, &body, authentic, pkt->head.sender);
		break;
	case PBFT_NEW_VIEW:
		if (authentic)
			pbft_on_new_view(c, pkt->buf, (const void *)in.data,
					 in.len);
		break;
	}
}

static void dispatch(struct pbft_core *c, const struct pbft_packet *pkt,
		     const struct pbft_verdict *verdict)
{
	struct pbft_vc_body body = { .buf = pkt->buf };

	switch (pkt->head.type) {
	case PBFT_REQUEST:
		pbft_on_request(c, pkt);
		break;
	case PBFT_PRE_PREPARE:
		pbft_on_pre_prepare(c, pkt, verdict);
		break;
	case PBFT_PREPARE:
		pbft_on_prepare(c, pkt);
		break;
	case PBFT_COMMIT:
		pbft_on_commit(c, pkt);
		break;
	case PBFT_CHECKPOINT:
		pbft_on_checkpoint(c, pkt);
		break;
	case PBFT_VIEW_CHANGE:
		body.vc = pkt->data;
		body.len = pkt->len;
		pbft_on_view_change(c, &body, true, pkt->head.sender);
		break;
	case PBFT_VIEW_CHANGE_ACK:
		pbft_on_vc_ack(c, pkt);
		break;
	case PBFT_NEW_VIEW:
		pbft_on_new_view(c, pkt->buf, pkt->data, pkt->len);
		break;
	case PBFT_STATUS:
		pbft_on_status(c, pkt);
		break;
	case PBFT_COMMITTED:
		pbft_on_committed(c, pkt);
		break;
	case PBFT_FETCH:
		pbft_on_fetch(c, pkt);
		break;
	case PBFT_BATCH:
		pbft_on_batch(c, pkt, verdict);
		break;
	case PBFT_RELAY:
		on_relay(c, pkt, verdict);
		break;
	case PBFT_QUERY_STABLE:
		if (pkt->head.seq == PBFT_QUERY_HEARD)
			pbft_on_query_heard(c, pkt);
		else
			pbft_on_query_stable(c, pkt);
		break;
	case PBFT_REPLY_STABLE:
		pbft_on_reply_stable(c, pkt);
		break;
	case PBFT_REJOIN:
		pbft_on_rejoin(c, pkt);
		break;
	case PBFT_HEARD:
		pbft_on_heard(c, pkt);
		break;
	case PBFT_NACK:
		pbft_on_nack(c, pkt);
		break;
	case PBFT_PING:
		pbft_on_ping(c, pkt);
		break;
	case PBFT_ENDORSE:
		pbft_on_endorse(c, pkt);
		break;
	case PBFT_PREPARE_EARLY:
		pbft_on_prepare_early(c, pkt);
		break;
	case PBFT_HELLO:
		pbft_on_hello(c, pkt);
		break;
	case PBFT_READ:
		pbft_on_read(c, pkt);
		break;
	}
}

static inline void heard(struct pbft_core *c, const struct pbft_head *head)
{
	struct pbft_known_peer *p = &c->peers[head->sender];

	p->heard = c->now;
	if (unlikely(head->key_id > p->key_id)) {
		p->key_id = head->key_id;
		pbft_votes_expire(c, head->sender);
	}
}

void pbft_step(struct pbft_core *c, u64 now, const struct pbft_packet *pkt,
	       const struct pbft_verdict *verdict)
{
	pbft_set_now(c, now);
	if (c->stopped || pkt->head.sender == c->self)
		return;
	pbft_votes_due(c);
	if (pkt->head.sender < c->n)
		heard(c, &pkt->head);
	if (c->rollback.waits && pkt->head.type != PBFT_HEARD &&
	    pkt->head.type != PBFT_QUERY_STABLE)
		return;
	dispatch(c, pkt, verdict);
	pbft_finish_entry(c);
}

void pbft_burst_begin(struct pbft_core *c)
{
	c->burst = true;
}

bool pbft_burst_waits(const struct pbft_core *c)
{
	return c->burst_waits;
}

void pbft_burst_end(struct pbft_core *c, u64 now)
{
	c->burst = false;
	if (!c->burst_waits)
		return;
	c->burst_waits = false;
	pbft_set_now(c, now);
	pbft_finish_entry(c);
}

bool pbft_resume(struct pbft_core *c)
{
	if (!c->tentative.deferred)
		return false;
	c->tentative.deferred = false;
	pbft_trigger(c, PBFT_TRIGGER_VOTED);
	pbft_finish_entry(c);
	return true;
}

int pbft_step_down(struct pbft_core *c, u64 now, bool leaving)
{
	int err = -EBUSY;

	pbft_set_now(c, now);
	pbft_votes_due(c);
	if (!c->stopped && pbft_may_vote(c)) {
		if (leaving) {
			c->leaving_at = c->now;
			pbft_send_status(c);
		}
		err = pbft_hand_over(c, leaving);
	}
	pbft_finish_entry(c);
	return err;
}

void pbft_force_checkpoint(struct pbft_core *c, u64 now)
{
	pbft_set_now(c, now);
	if (c->stopped || c->rollback.waits)
		return;
	pbft_votes_due(c);
	pbft_request_checkpoint(c);
	pbft_finish_entry(c);
}

/* ---- status queries ------------------------------------------------------- */

static u64 memory_held(const struct pbft_core *c)
{
	u64 sum = c->memory.bytes;
	u32 i, j;

	for (i = 0; i < c->ring; i++) {
		const struct pbft_slot *s = &c->slots[i];

		if (s->cbatch)
			sum += pbft_batch_memory(s->cbatch);
		if (s->held_batch)
			sum += pbft_batch_memory(s->held_batch);
		if (s->spare)
			sum += pbft_batch_memory(s->spare);
		for (j = 0; j < PBFT_Q_RING; j++)
			if (s->q[j].batch && s->q[j].batch != s->cbatch)
				sum += pbft_batch_memory(s->q[j].batch);
	}
	return sum;
}

void pbft_status_get(const struct pbft_core *c, struct pbft_status *st)
{
	memset(st, 0, sizeof(*st));
	st->view = c->view;
	st->pending = c->pending;
	st->asking = c->rollback.waits;
	st->mute = !st->asking && !pbft_may_vote(c);
	st->bound = c->bound;
	st->stopped = c->stopped;
	st->fetching = c->fetching;
	st->reason = c->reason;
	st->primary = pbft_primary(c, c->view);
	st->h = c->h;
	st->high = pbft_high(c);
	st->last_committed = c->last_committed;
	st->last_exec = c->executed.seq;
	st->head = c->executed;
	if (c->own_count) {
		u32 i = c->own_count;

		while (i && !c->own[i - 1].held)
			i--;
		if (i) {
			st->checkpoint = c->own[i - 1].seq;
			st->checkpoint_app = c->own[i - 1].app;
		}
	}
	st->fetch_target = c->fetching ? c->fetch.seq : 0;
	st->recover_point = c->estimation.point;
	st->recover_view = c->estimation.min_view;
	st->pending_requests = c->pending_total;
	st->memory = memory_held(c);
}

const struct pbft_counters *pbft_counters_get(const struct pbft_core *c)
{
	return &c->cnt;
}
