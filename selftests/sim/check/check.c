// SPDX-License-Identifier: GPL-2.0
/*
 * Checks one correct replica: each of its outputs in order, and its state after every event.
 * This file reads the core's structures directly, because calling pbft_status_get() for each
 * event would cost more than the event.
 */
#include "../committed.h"
#include "../members/members.h"

static struct checker_node *checker_of(struct sim_node *node)
{
	return &node->sim->checker->nodes[node->id];
}

/* ---- checks of committed batches ---- */

/* Check the batch that the core holds as committed at @seq, if any. */
void check_committed(struct sim_node *node, u64 seq)
{
	struct checker *g = node->sim->checker;
	struct checker_slot *s;
	struct pbft_digest d;

	if (pbft_committed_digest(node->core, seq, &d))
		return;
	s = checker_slot(g, seq);
	if (!s->committed) {
		s->committed = true;
		s->d = d;
		s->first = node->id;
		g->highest = max(g->highest, seq);
		trace(g->sim, "%s commits %llu %08x first", trace_end(node->id),
		      llu(seq), short_digest(&d));
		fault_at(node, SIM_AT_COMMITTED);
	} else if (!pbft_digest_eq(&s->d, &d)) {
		sim_violation(g->sim, "1 agreement: %llu is %08x at replica %u and %08x at replica %u",
			      llu(seq), short_digest(&s->d), s->first,
			      short_digest(&d), node->id);
	}
	if (!s->locked)
		checker_certificate(g, seq, &d);
	if (!s->locked || !pbft_digest_eq(&s->lock_d, &d))
		sim_violation(g->sim, "1 agreement: replica %u commits %08x at %llu, which no quorum did",
			      node->id, short_digest(&d), llu(seq));
}

/* Add @seq to the batches that may have committed, which learn_committed() checks later. */
static void touched(struct checker_node *gn, u64 seq)
{
	if (gn->touched_count < CHECKER_TOUCHED)
		gn->touched[gn->touched_count] = seq;
	gn->touched_count++;
}

/*
 * Check the batches that the replica may have committed in this event. Usually gn->touched lists
 * their sequence numbers. But it misses commits by a proof from peers (cnt.proofs has changed) and
 * commits of a non-voting replica, so scan the whole window in those cases.
 */
static void learn_committed(struct sim_node *node)
{
	struct checker_node *gn = checker_of(node);
	const struct pbft_core *c = node->core;
	const struct pbft_counters *cnt = &c->cnt;
	bool all = gn->proofs != cnt->proofs || gn->touched_count > CHECKER_TOUCHED ||
		   node->sim->stats->events % 256 == 0 ||
		   (c->estimation.active && gn->touched_count);
	u64 seq;
	u32 i;

	for (i = 0; !all && i < gn->touched_count; i++)
		check_committed(node, gn->touched[i]);
	gn->touched_count = 0;
	gn->proofs = cnt->proofs;
	if (!all)
		return;
	seq = c->h > c->cfg.l ? c->h - c->cfg.l : 0;
	while (seq++ < pbft_high(c))
		check_committed(node, seq);
}

void checker_receives(struct sim_node *node, const struct pbft_head *head)
{
	if (head->type == PBFT_COMMIT || head->type == PBFT_PRE_PREPARE ||
	    head->type == PBFT_BATCH)
		touched(checker_of(node), head->seq);
}

/* ---- checks of sent messages ---- */

static void check_window(struct sim_node *node, u64 seq, const char *what)
{
	const struct pbft_core *c = node->core;
	struct checker_node *gn = checker_of(node);

	/*
	 * Compare with the stable checkpoint h from before this event, because h may have advanced
	 * after the message was built.
	 */
	if (seq <= gn->h || seq > pbft_high(c))
		sim_violation(node->sim, "10 window: replica %u sends %s for %llu, window (%llu, %llu]",
			      node->id, what, llu(seq), llu(gn->h), llu(pbft_high(c)));
}

/*
 * Check a vote that is sent before its journal record is durable. A crash may lose it, so a durable
 * EARLY record must cover its view and sequence number.
 */
static void sent_early(struct sim_node *node, const struct pbft_hdr *h,
		       const struct pbft_digest *d)
{
	const struct checker_node *gn = checker_of(node);
	u64 view = le64_to_cpu(h->view), seq = le64_to_cpu(h->seq);

	if (!node->sim->plan.cfg.early || checker_durable(node, view, seq, d))
		return;
	if (gn->early_view != view || seq > gn->early_to)
		sim_violation(node->sim, "7 journal: replica %u votes early for %llu in view %llu; its durable EARLY allows up to %llu in view %llu",
			      node->id, llu(seq), llu(view), llu(gn->early_to),
			      llu(gn->early_view));
	checker_voted(node, view, seq, d);
	node->sim->stats->early++;
}

static void sent_vote(struct sim_node *node, const struct pbft_hdr *h,
		      const struct pbft_digest *d, u8 kind, const char *what)
{
	struct checker *g = node->sim->checker;
	u64 view = le64_to_cpu(h->view), seq = le64_to_cpu(h->seq);
	struct checker_vote *v;

	if (h->type == PBFT_PRE_PREPARE || h->type == PBFT_PREPARE_EARLY)
		sent_early(node, h, d);
	v = checker_vote(g, node->id, kind, view, seq);
	if (!v->node || !pbft_digest_eq(&v->d, d))
		sim_violation(g->sim, "7 journal: replica %u sends %s %08x for %llu in view %llu that it did not record",
			      node->id, what, short_digest(d), llu(seq), llu(view));
	if (view < checker_of(node)->vc_sent)
		sim_violation(g->sim, "8 left view: replica %u sends %s for view %llu after VIEW-CHANGE for %llu",
			      node->id, what, llu(view), llu(checker_of(node)->vc_sent));
	check_window(node, seq, what);
}

static void checkpoint_taken(struct sim_node *node, u64 seq, const struct pbft_digest *d)
{
	struct checker *g = node->sim->checker;
	struct checker_slot *s = checker_slot(g, seq);

	if (checker_maybe_corrupt(g, node->id, seq) &&
	    (!s->checkpointed || !pbft_digest_eq(&s->ck, d)))
		return;
	if (!s->checkpointed) {
		s->checkpointed = true;
		s->ck = *d;
	} else if (!pbft_digest_eq(&s->ck, d)) {
		sim_violation(g->sim, "13 checkpoint: replica %u has another state at %llu",
			      node->id, llu(seq));
	}
	s->ck_by |= 1ull << node->id;
}

static void sent_checkpoint(struct sim_node *node, const struct pbft_checkpoint *m)
{
	struct sim *sim = node->sim;
	u64 seq = le64_to_cpu(m->hdr.seq);
	struct pbft_digest d;

	pbft_checkpoint_digest(&d, &sim->id, seq, &m->app, &m->chain,
			       le64_to_cpu(m->time));
	if (!pbft_digest_eq(&d, &m->digest))
		sim_violation(sim, "13 checkpoint: replica %u sends one for %llu whose digest is not of its parts",
			      node->id, llu(seq));
	if (!seq || checker_maybe_corrupt(sim->checker, node->id, seq))
		return;
	if (!(checker_slot(sim->checker, seq)->ck_by >> node->id & 1))
		sim_violation(sim, "7 journal: replica %u sends a CHECKPOINT for %llu it did not record",
			      node->id, llu(seq));
	checkpoint_taken(node, seq, &d);
}

/*
 * Check that a reply's batch is at most one log window beyond the replica's last durable
 * checkpoint. A restarted replica relies on this bound to find the highest batch that it may have
 * replied for, and refuses READs until its state has reached that batch.
 */
static void check_reply_seq(struct sim_node *node, const struct pbft_reply *m)
{
	const struct checker_node *gn = checker_of(node);
	u64 seq = le64_to_cpu(m->hdr.seq);

	members_on_reply(node, m);
	if (node->disk.on && m->status != PBFT_ST_ORDER &&
	    seq > max(gn->h_persisted, gn->ck_persisted) + node->sim->plan.cfg.l)
		sim_violation(node->sim, "25 durable reply: replica %u answers from batch %llu; durable are h = %llu and its checkpoint at %llu",
			      node->id, llu(seq), llu(gn->h_persisted), llu(gn->ck_persisted));
	/* The checker learns of a vote only when its record is durable. */
	if (m->flags & PBFT_REPLY_TENTATIVE) {
		if (!checker_vote(node->sim->checker, node->id, CHECKER_P, le64_to_cpu(m->hdr.view),
				  seq)->node)
			sim_violation(node->sim, "25 durable reply: replica %u answers from batch %llu without a durable PREPARED record",
				      node->id, llu(seq));
	} else if (seq && m->status != PBFT_ST_ORDER) {
		check_committed(node, seq);
	}
}

static void sent_reply(struct sim_node *node, const struct pbft_reply *m)
{
	struct sim *sim = node->sim;
	u32 client = le32_to_cpu(m->client);
	struct pbft_digest d;
	struct sim_op *op;
	u8 bytes[4096];

	if (!sim_is_client(sim, client) ||
	    sim->clients[sim_client_index(client)].byz ||
	    m->status == PBFT_ST_STALE || m->status == PBFT_ST_OUT_OF_ORDER ||
	    m->flags & PBFT_REPLY_TENTATIVE)
		return;
	op = client_op(sim, client, le64_to_cpu(m->session), le64_to_cpu(m->t));
	if (op && checker_maybe_corrupt(sim->checker, node->id, op->exec_seq))
		return;
	if (!op || !op->exec_seq) {
		sim_violation(sim, "4 reply: replica %u answers request %u %llu.%llu that did not execute",
			      node->id, client, llu(le64_to_cpu(m->session)),
			      llu(le64_to_cpu(m->t)));
		return;
	}
	kv_result_bytes(&op->exec, bytes);
	pbft_result_digest(&d, op->exec.status, bytes, op->exec.len);
	if (!pbft_digest_eq(&d, &m->result_digest) || m->status != op->exec.status)
		sim_violation(sim, "4 reply: replica %u sends a wrong reply to %u %llu.%llu",
			      node->id, client, llu(op->session), llu(op->t));
}

static void sent_committed(struct sim_node *node, const struct pbft_committed *m)
{
	struct checker *g = node->sim->checker;
	u64 seq = le64_to_cpu(m->hdr.seq);
	u32 i;

	for (i = 0; i < le32_to_cpu(m->count); i++) {
		struct checker_slot *s;

		check_committed(node, seq + i);
		s = checker_slot(g, seq + i);

		if (!s->committed || !pbft_digest_eq(&s->d, &m->digests[i]))
			sim_violation(g->sim, "1 agreement: replica %u certifies %08x at %llu",
				      node->id, short_digest(&m->digests[i]), llu(seq + i));
	}
}

void check_send(struct sim_node *node, const struct pbft_out *out)
{
	const struct pbft_hdr *h = (const void *)out->buf->data;
	struct checker_node *gn = checker_of(node);
	const struct pbft_vote *vote = (const void *)h;
	struct pbft_head head;
	u32 len = le32_to_cpu(h->length);
	enum pbft_drop drop;

	/*
	 * Check the wire format with the length that the message will have once the host has
	 * appended the MACs.
	 */
	if (out->auth != PBFT_AUTH_NONE &&
	    (out->buf->len != len || pbft_wire_auth(h->type) != out->auth))
		sim_violation(node->sim, "wire: replica %u sends %s of %u bytes, header says %u",
			      node->id, pbft_type_name(h->type), out->buf->len, len);
	drop = pbft_wire_check(&node->sim->id, h, len + pbft_wire_auth_len(h->type, node->sim->id.n),
			       &head);
	if (drop != PBFT_OK || head.sender != node->id)
		sim_violation(node->sim, "wire: replica %u sends a malformed %s (%s)",
			      node->id, pbft_type_name(h->type), pbft_drop_name(drop));
	switch (h->type) {
	case PBFT_PRE_PREPARE:
		sent_vote(node, h, &((const struct pbft_pre_prepare *)h)->digest,
			  CHECKER_Q, "PRE-PREPARE");
		break;
	case PBFT_PREPARE:
	case PBFT_PREPARE_EARLY:
		sent_vote(node, h, &vote->digest, CHECKER_Q, "PREPARE");
		break;
	case PBFT_COMMIT:
		sent_vote(node, h, &vote->digest, CHECKER_P, "COMMIT");
		break;
	case PBFT_CHECKPOINT:
		sent_checkpoint(node, (const void *)h);
		break;
	case PBFT_VIEW_CHANGE:
		if (gn->vc_persisted < head.view)
			sim_violation(node->sim, "7 journal: replica %u sends VIEW-CHANGE %llu unrecorded",
				      node->id, llu(head.view));
		break;
	case PBFT_NEW_VIEW:
		if (gn->nv_persisted < head.view)
			sim_violation(node->sim, "7 journal: replica %u sends NEW-VIEW %llu unrecorded",
				      node->id, llu(head.view));
		break;
	case PBFT_REPLY:
		check_reply_seq(node, (const void *)h);
		if (((const struct pbft_reply *)h)->status == PBFT_ST_LOGGED)
			logged_sent(node, (const void *)h);
		else
			sent_reply(node, (const void *)h);
		break;
	case PBFT_READ_REPLY:
		check_reply_seq(node, (const void *)h);
		check_read_reply(node, (const void *)h);
		break;
	case PBFT_COMMITTED:
		sent_committed(node, (const void *)h);
		break;
	}
}

/* ---- checks of batches that go to the daemon ---- */

/*
 * Check that a batch's timestamp is not too far in the future. A correct replica accepts a
 * timestamp that is at most ClockSkew ahead of its clock. At least one replica's clock must have
 * allowed this timestamp. Also, the replicas whose clocks allowed it and the Byzantine replicas
 * must together weigh more than f.
 */
static void check_time(struct sim *sim, const struct pbft_log_head *head)
{
	s64 ahead = head->time - (SIM_EPOCH + sim->now);
	u64 who = sim->byz_ever | sim->plan.byz, allow = 0;
	const struct pbft_config *cfg = &sim->plan.cfg;
	u32 i;

	for (i = 0; i < cfg->n; i++)
		allow |= (u64)(ahead <= sim->nodes[i].most_ahead + (s64)cfg->clock_skew) << i;
	if (cfg->clock_skew && (!allow || mode_weight(cfg, who | allow) <= cfg->f))
		sim_violation(sim, "30 time: batch %llu moves the agreed time %lld s ahead",
			      llu(head->seq), (long long)(ahead / (s64)SEC));
}

void check_apply(struct sim_node *node, const struct checker_apply *a)
{
	struct checker *g = node->sim->checker;
	struct checker_node *gn = checker_of(node);
	u64 seq = a->head.seq;
	struct checker_slot *s;

	if (seq != gn->apply_next) {
		sim_violation(g->sim, "2 execution: replica %u applies %llu, next is %llu",
			      node->id, llu(seq), llu(gn->apply_next));
		return;
	}
	check_committed(node, seq);
	s = checker_slot(g, seq);
	if (!s->committed) {
		sim_violation(g->sim, "2 execution: replica %u applies %llu, which it did not commit",
			      node->id, llu(seq));
		return;
	}
	pbft_chain_next(&gn->apply_chain, seq, &s->d);
	if (!pbft_digest_eq(&gn->apply_chain, &a->head.chain))
		sim_violation(g->sim, "2 execution: replica %u has another chain at %llu",
			      node->id, llu(seq));
	if (a->head.time < gn->apply_time)
		sim_violation(g->sim, "time runs backwards at replica %u, batch %llu",
			      node->id, llu(seq));
	if (!s->applied && a->head.time > gn->apply_time + 1)
		check_time(g->sim, &a->head);
	if (!s->applied) {
		s->applied = true;
		s->time = a->head.time;
		s->count = a->count;
	} else if (s->time != a->head.time || s->count != a->count) {
		sim_violation(g->sim, "2 execution: replica %u applies batch %llu with another time or size",
			      node->id, llu(seq));
	}
	gn->apply_next++;
	gn->apply_time = a->head.time;
}

/* The daemon's tentative batch has become final, so check it like a committed one. */
static void ahead_final(struct sim_node *node)
{
	struct checker_apply *a = &checker_of(node)->ahead;

	if (a->head.seq)
		check_apply(node, a);
	a->head.seq = 0;
}

static void handed_out(struct sim_node *node, const struct pbft_out *out)
{
	struct checker_apply a = {
		.head = out->head, .count = pbft_batch_count(out->batch),
	}, *ahead = &checker_of(node)->ahead;

	switch (out->type) {
	case PBFT_OUT_APPLY:
		ahead_final(node);
		check_apply(node, &a);
		break;
	case PBFT_OUT_CONFIRM:
	case PBFT_OUT_SNAPSHOT:
	case PBFT_OUT_FETCH_STATE:
		ahead_final(node);
		break;
	case PBFT_OUT_TENTATIVE:
		ahead_final(node);
		if (out->head.seq != checker_of(node)->apply_next)
			sim_violation(node->sim, "2 execution: replica %u tries %llu, next is %llu",
				      node->id, llu(out->head.seq),
				      llu(checker_of(node)->apply_next));
		*ahead = a;
		node->sim->stats->tentative++;
		break;
	case PBFT_OUT_UNDO:
		if (out->head.seq != ahead->head.seq)
			sim_violation(node->sim, "2 execution: replica %u undoes %llu, which is not tentative",
				      node->id, llu(out->head.seq));
		ahead->head.seq = 0;
		node->sim->stats->undone++;
		break;
	}
}

/* ---- dispatch of the core's outputs ---- */

/* Return the message inside @msg if that is a RELAY, in which a NEW-VIEW may have arrived. */
static const void *unwrap(const u8 *msg)
{
	const struct pbft_hdr *h = (const void *)msg;

	return h->type == PBFT_RELAY ? ((const struct pbft_relay *)msg)->inner : msg;
}

/*
 * Do the votes of @who suffice to prepare the batch in @out? In the crash model the proposer's vote
 * is enough. If the core has already left the view of @out, that proposer is unknown, so accept any
 * set of votes.
 */
static bool prepares(const struct sim_node *node, const struct pbft_out *out, u64 who)
{
	if (!node->sim->plan.cfg.crash_only)
		return mode_quorum(&node->sim->plan.cfg, who);
	return node->core->view != out->view || who >> pbft_proposer(node->core, out->head.seq) & 1;
}

/*
 * A prepared batch must have been pre-prepared by q distinct replicas in this view. Each counted
 * replica must really have voted, and the proposer must not be counted twice.
 */
static void check_certificate(struct sim_node *node, const struct pbft_out *out)
{
	struct sim *sim = node->sim;
	u64 seq = out->head.seq, highest_sent = 0;
	struct pbft_core *c = node->core;
	const struct pbft_slot *s = pbft_slot(c, seq);
	u64 counted = s && c->view == out->view ? s->prep_ok : 0;
	u32 primary = out->view % sim->id.n, i;

	for (i = 0; i < sim->id.n; i++) {
		struct checker_vote *v = checker_vote(sim->checker, i, CHECKER_Q, out->view, seq);

		if (sim_correct(sim, i) && v->node && pbft_digest_eq(&v->d, &out->digest))
			highest_sent |= 1ull << i;
	}
	/* The NEW-VIEW counts as its primary's vote. */
	if (c->nv_in.view == out->view && seq <= c->nv_max && sim_correct(sim, primary))
		highest_sent |= 1ull << primary;
	if (!prepares(node, out, highest_sent | sim->plan.byz))
		sim_violation(sim, "16 certificate: replica %u prepares %08x at %llu in view %llu with the votes of %u correct replicas",
			      node->id, short_digest(&out->digest), llu(seq), llu(out->view),
			      hweight64(highest_sent));
	if (counted & ~highest_sent & ~sim->plan.byz || counted >> pbft_proposer(c, seq) & 1)
		sim_violation(sim, "16 certificate: replica %u prepares %08x at %llu in view %llu by %llx, but the voters are %llx",
			      node->id, short_digest(&out->digest), llu(seq), llu(out->view),
			      llu(counted), llu(highest_sent));
}

/* Check that a replica pre-prepares only what the view's NEW-VIEW has decided for that number. */
static void check_decided(struct sim_node *node, const struct pbft_out *out)
{
	const struct pbft_core *c = node->core;
	const struct pbft_new_view *m = c->nv_in.nv;
	const struct pbft_digest *x;
	u64 base;

	if (!m || c->nv_in.view != out->view)
		return;
	base = le64_to_cpu(m->base);
	x = (const void *)(m->body + le32_to_cpu(m->v_count) * sizeof(struct pbft_nv_v));
	if (out->head.seq <= base)
		sim_violation(node->sim, "10 window: replica %u pre-prepares %llu in view %llu, whose base is %llu",
			      node->id, llu(out->head.seq), llu(out->view), llu(base));
	else if (out->head.seq <= base + le32_to_cpu(m->x_count) &&
		 !pbft_digest_eq(&x[out->head.seq - base - 1], &out->digest))
		sim_violation(node->sim, "12 NEW-VIEW: replica %u pre-prepares %08x at %llu in view %llu, whose NEW-VIEW has another there",
			      node->id, short_digest(&out->digest), llu(out->head.seq),
			      llu(out->view));
}

static void recorded(struct sim_node *node, const struct pbft_out *out)
{
	struct checker_node *gn = checker_of(node);
	struct pbft_digest d;

	if (out->again)
		return;
	switch (out->code) {
	case PBFT_REC_PRE_PREPARED:
		if (out->head.seq > pbft_high(node->core))
			check_window(node, out->head.seq, "(Q)");
		checker_preprepared(node, out->view, out->head.seq, &out->digest);
		check_decided(node, out);
		touched(gn, out->head.seq);
		break;
	case PBFT_REC_PREPARED:
		/*
		 * Count the COMMIT as sent from here on, even if the core had no memory to send it.
		 */
		checker_prepared(node, out->view, out->head.seq, &out->digest);
		checker_commit(node, out->view, out->head.seq, &out->digest);
		check_certificate(node, out);
		fault_at(node, SIM_AT_PREPARED);
		touched(gn, out->head.seq);
		break;
	case PBFT_REC_CHECKPOINT:
		pbft_checkpoint_digest(&d, &node->sim->id, out->head.seq, &out->digest,
				       &out->head.chain, out->head.time);
		checkpoint_taken(node, out->head.seq, &d);
		gn->ck_persisted = max(gn->ck_persisted, out->head.seq);
		break;
	case PBFT_REC_LOST:
		node->sim->stats->lost++;
		break;
	case PBFT_REC_EARLY:
		gn->early_view = out->view;
		gn->early_to = out->head.seq;
		break;
	case PBFT_REC_VIEW_CHANGE:
		if (out->view <= gn->vc_sent && gn->knows_votes)
			sim_violation(node->sim, "9 views: replica %u leaves for %llu after %llu",
				      node->id, llu(out->view), llu(gn->vc_sent));
		gn->vc_sent = max(gn->vc_sent, out->view);
		gn->vc_persisted = out->view;
		if (out->buf)
			oracle_view_change(node, (const void *)out->buf->data);
		break;
	case PBFT_REC_NEW_VIEW:
		if (out->buf)
			oracle_new_view(node, unwrap(out->buf->data));
		gn->nv_persisted = out->view;
		fault_at(node, SIM_AT_NEW_VIEW);
		break;
	case PBFT_REC_STABLE:
	case PBFT_REC_RAISED:
		gn->h_persisted = max(gn->h_persisted, out->head.seq);
		break;
	}
}

static void happened(struct sim_node *node, const struct pbft_out *out)
{
	struct sim *sim = node->sim;

	switch (out->code) {
	case PBFT_EV_STOPPED:
		sim_violation(sim, "replica %u stops: %s", node->id, node->core->reason);
		break;
	case PBFT_EV_EVIDENCE:
		/*
		 * Evidence may accuse only a replica that was Byzantine or had a corrupt state. The
		 * second case is allowed because a replica contradicts its own earlier CHECKPOINT
		 * once its state is repaired.
		 */
		if (out->client >= sim->id.n ||
		    (!((sim->byz_ever | sim->plan.byz) >> out->client & 1) &&
		     !sim->checker->nodes[out->client].corrupt_seq))
			sim_violation(sim, "replica %u accuses correct replica %u",
				      node->id, out->client);
		break;
	case PBFT_EV_VIEW_CHANGE:
		sim->stats->view_changes++;
		break;
	case PBFT_EV_FORGOT:
		if (!(sim->rolled_back >> node->id & 1))
			sim_violation(sim, "23 memory: replica %u wrongly detects a rollback",
				      node->id);
		sim->rolled_back &= ~(1ull << node->id);
		sim->stats->old_images++;
		break;
	}
}

void checker_survived(struct sim_node *node, const struct pbft_record *rec)
{
	struct pbft_out out = {
		.type = PBFT_OUT_PERSIST, .code = rec->code, .again = rec->again,
		.view = rec->view, .head = rec->head, .digest = rec->digest,
		.buf = rec->buf,
	};

	recorded(node, &out);
}

void checker_out(struct sim_node *node, const struct pbft_out *out)
{
	switch (out->type) {
	case PBFT_OUT_SEND:
		check_send(node, out);
		break;
	case PBFT_OUT_PERSIST:
		recorded(node, out);
		break;
	case PBFT_OUT_EVENT:
		happened(node, out);
		break;
	default:
		handed_out(node, out);
		break;
	}
}

/* ---- state after an event ---------------------------------------------------------- */

/*
 * Check that @h may be stable: a quorum, Byzantine replicas included, must have taken that
 * checkpoint or a later one. The replica itself need not hold the proof, because it may have
 * learned @h in a view change.
 */
static void check_stable(struct sim_node *node, u64 h)
{
	struct sim *sim = node->sim;
	bool there = false;
	u64 seq, by;
	u32 i;

	for (seq = h; seq && !there && seq <= sim->checker->highest; seq += sim->plan.cfg.k) {
		by = checker_slot(sim->checker, seq)->ck_by | sim->byz_ever | sim->plan.byz;
		for (i = 0; i < sim->id.n; i++)
			by |= (u64)checker_maybe_corrupt(sim->checker, i, seq) << i;
		there = mode_quorum(&sim->plan.cfg, by);
	}
	if (h && !there)
		sim_violation(sim, "10 stable: replica %u has h = %llu, only %u correct replicas were there",
			      node->id, llu(h), hweight64(checker_slot(sim->checker, h)->ck_by));
}

static void grows(struct sim_node *node, u64 *was, u64 is, const char *what)
{
	if (is < *was)
		sim_violation(node->sim, "9 monotone: %s of replica %u falls from %llu to %llu",
			      what, node->id, llu(*was), llu(is));
	*was = is;
}

void checker_check(struct sim_node *node)
{
	struct checker_node *gn = checker_of(node);
	struct pbft_core *c = node->core;

	/* Skip the check while outputs are still waiting for the journal. */
	if (node->disk.on && !pbft_output_queue_empty(&node->disk.durable.outq))
		return;
	if (!(node->sim->rolled_back >> node->id & 1) &&
	    (node->disk.on ? pbft_knows_own_votes(c) : pbft_may_vote(c)))
		node->sim->votes_lost &= ~(1ull << node->id);
	for (; gn->left_to < c->view; gn->left_to++)
		gn->left[gn->left_to % CHECKER_VIEWS] = node->sim->now;
	grows(node, &gn->view, c->view, "view");
	if (c->h != gn->h) {
		grows(node, &gn->h, c->h, "h");
		check_stable(node, c->h);
		if (c->cfg.crash_only && c->stable.seq != c->h)
			sim_violation(node->sim,
				      "10 stable: replica %u has h = %llu without its proof",
				      node->id, llu(c->h));
		fault_at(node, SIM_AT_STABLE);
	}
	grows(node, &gn->committed, c->last_committed, "last_committed");
	if (c->bound)
		grows(node, &gn->exec, c->executed.seq, "last_exec");
	learn_committed(node);
	if (c->executed.seq > c->last_committed && c->executed.seq > c->h + c->cfg.l)
		sim_violation(node->sim, "2 execution: replica %u executed %llu, committed %llu",
			      node->id, llu(c->executed.seq), llu(c->last_committed));
	if (node->sim->stats->events % 1024 == 0)
		tables_audit(node);
}
