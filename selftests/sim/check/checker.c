// SPDX-License-Identifier: GPL-2.0
/*
 * The invariant checker. It records what every correct replica has committed and voted for,
 * across crashes, and checks the invariants that compare replicas. The numbers in its messages
 * refer to the list of invariants in Documentation/internals/protocol.rst.
 */
#include <stdlib.h>
#include "../members/members.h"

struct checker *checker_new(struct sim *sim)
{
	struct checker *g = calloc(1, sizeof(*g));

	g->sim = sim;
	g->nodes = calloc(sim->id.n, sizeof(*g->nodes));
	g->vote_cap = 1 << 12;
	g->votes = calloc(g->vote_cap, sizeof(*g->votes));
	return g;
}

void checker_free(struct checker *g)
{
	u32 i;

	if (!g)
		return;
	for (i = 0; i < g->vc_count; i++)
		free(g->vcs[i].m);
	for (i = 0; i < g->sim->id.n * CHECKER_RING; i++)
		free(g->nodes[i / CHECKER_RING].pq[i % CHECKER_RING]);
	free(g->vcs);
	free(g->slots);
	free(g->votes);
	free(g->nodes);
	free(g);
}

u64 checker_committed(const struct sim *sim)
{
	return sim->checker->highest;
}

struct checker_slot *checker_slot(struct checker *g, u64 seq)
{
	u64 count = g->slot_count;

	if (seq > 10000000) {
		sim_violation(g->sim, "sequence number %llu in a correct replica", llu(seq));
		seq = 0;
	}
	if (seq >= count) {
		while (count <= seq)
			count = count ? 2 * count : 256;
		g->slots = realloc(g->slots, count * sizeof(*g->slots));
		memset(g->slots + g->slot_count, 0,
		       (count - g->slot_count) * sizeof(*g->slots));
		g->slot_count = count;
	}
	return &g->slots[seq];
}

static struct checker_vote *vote_place(struct checker_vote *t, u32 cap, u32 node,
				       u8 kind, u64 view, u64 seq)
{
	u64 at = prng_mix(view * 0x9e3779b97f4a7c15ull ^ (seq << 16 | kind << 8 | node));
	struct checker_vote *v;

	for (;; at++) {
		v = &t[at & (cap - 1)];
		if (!v->node || (v->node == node + 1 && v->kind == kind &&
				 v->view == view && v->seq == seq))
			return v;
	}
}

static void votes_grow(struct checker *g)
{
	struct checker_vote *old = g->votes, *v;
	u32 i, cap = g->vote_cap;

	g->vote_cap *= 2;
	g->votes = calloc(g->vote_cap, sizeof(*g->votes));
	for (i = 0; i < cap; i++) {
		v = &old[i];
		if (v->node)
			*vote_place(g->votes, g->vote_cap, v->node - 1, v->kind,
				    v->view, v->seq) = *v;
	}
	free(old);
}

/* Find a vote, or a free entry (node == 0) for the caller to fill in. Valid until the next call. */
struct checker_vote *checker_vote(struct checker *g, u32 node, u8 kind, u64 view, u64 seq)
{
	if (2 * g->vote_count > g->vote_cap)
		votes_grow(g);
	return vote_place(g->votes, g->vote_cap, node, kind, view, seq);
}

static void vote_set(struct checker *g, struct checker_vote *v, u32 node, u8 kind,
		     u64 view, u64 seq, const struct pbft_digest *d)
{
	v->node = node + 1;
	v->kind = kind;
	v->view = view;
	v->seq = seq;
	v->d = *d;
	g->vote_count++;
}

struct checker_pq *checker_pq(struct checker *g, struct sim_node *node, u64 seq)
{
	struct checker_pq **at = &g->nodes[node->id].pq[seq % CHECKER_RING], *pq;

	*at = *at ?: calloc(1, sizeof(**at));
	pq = *at;
	if (pq->seq != seq || pq->memory != node->memory) {
		memset(pq, 0, sizeof(*pq));
		pq->seq = seq;
		pq->memory = node->memory;
	}
	return pq;
}

/* ---- votes ------------------------------------------------------------- */

/*
 * A batch may have committed at @seq in s->lock_view. Check that no correct replica has
 * pre-prepared a different batch there in a later view.
 */
static void check_lock(struct checker *g, const struct checker_slot *s, u64 seq)
{
	u32 i;

	if (!s->locked)
		return;
	for (i = 0; i < s->pp_count; i++)
		if (s->pp[i].view > s->lock_view &&
		    !pbft_digest_eq(&s->pp[i].d, &s->lock_d))
			sim_violation(g->sim, "11 post-commit: %llu could commit as %08x in view %llu, but %08x is pre-prepared in view %llu",
				      llu(seq), short_digest(&s->lock_d),
				      llu(s->lock_view), short_digest(&s->pp[i].d),
				      llu(s->pp[i].view));
}

static void note_pp(struct checker_pp *pp, u32 *count, u64 view,
		    const struct pbft_digest *d)
{
	u32 i, low = 0;

	for (i = 0; i < *count; i++) {
		if (pbft_digest_eq(&pp[i].d, d)) {
			pp[i].view = max(pp[i].view, view);
			return;
		}
		if (pp[i].view < pp[low].view)
			low = i;
	}
	i = *count < CHECKER_DIGESTS ? (*count)++ : low;
	pp[i].d = *d;
	pp[i].view = view;
}

/* Check that this replica is allowed to vote in this view and slot. */
static void check_may_vote(struct sim_node *node, u64 view, u64 seq, const char *what)
{
	struct checker_node *gn = &node->sim->checker->nodes[node->id];

	if (view < gn->vc_sent)
		sim_violation(node->sim, "8 left view: replica %u %s in view %llu after VIEW-CHANGE for %llu",
			      node->id, what, llu(view), llu(gn->vc_sent));
	if (!gn->knows_votes && (seq <= gn->restart_voted || view <= gn->restart_view))
		sim_violation(node->sim, "19 estimation: replica %u %s %llu in view %llu; before it lost its votes it had voted up to %llu, in views up to %llu",
			      node->id, what, llu(seq), llu(view),
			      llu(gn->restart_voted), llu(gn->restart_view));
	gn->voted_max = max(gn->voted_max, seq);
}

void checker_voted(struct sim_node *node, u64 view, u64 seq, const struct pbft_digest *d)
{
	struct checker *g = node->sim->checker;
	struct checker_vote *v = checker_vote(g, node->id, CHECKER_Q, view, seq);
	struct checker_slot *s;
	struct checker_pq *pq;

	if (v->node) {
		if (!pbft_digest_eq(&v->d, d))
			sim_violation(g->sim, "5 equivocation: replica %u pre-prepares %08x and %08x at %llu in view %llu",
				      node->id, short_digest(&v->d), short_digest(d),
				      llu(seq), llu(view));
		return;
	}
	vote_set(g, v, node->id, CHECKER_Q, view, seq, d);
	check_may_vote(node, view, seq, "pre-prepares");
	pq = checker_pq(g, node, seq);
	pq->voted_view = pq->voted ? max(pq->voted_view, view) : view;
	pq->voted = true;
	s = checker_slot(g, seq);
	note_pp(s->pp, &s->pp_count, view, d);
	check_lock(g, s, seq);
}

void checker_preprepared(struct sim_node *node, u64 view, u64 seq,
			 const struct pbft_digest *d)
{
	struct checker_pq *pq;

	checker_voted(node, view, seq, d);
	pq = checker_pq(node->sim->checker, node, seq);
	note_pp(pq->q, &pq->q_count, view, d);
}

bool checker_durable(struct sim_node *node, u64 view, u64 seq, const struct pbft_digest *d)
{
	const struct checker_pq *pq = checker_pq(node->sim->checker, node, seq);
	u32 i;

	for (i = 0; i < pq->q_count; i++)
		if (pq->q[i].view >= view && pbft_digest_eq(&pq->q[i].d, d))
			return true;
	return false;
}

void checker_prepared(struct sim_node *node, u64 view, u64 seq,
		      const struct pbft_digest *d)
{
	struct checker *g = node->sim->checker;
	struct checker_vote *v = checker_vote(g, node->id, CHECKER_P, view, seq);
	struct checker_vote *all;
	struct checker_pq *pq;

	if (v->node) {
		if (!pbft_digest_eq(&v->d, d))
			sim_violation(g->sim, "5 equivocation: replica %u prepares %08x and %08x at %llu in view %llu",
				      node->id, short_digest(&v->d), short_digest(d),
				      llu(seq), llu(view));
		return;
	}
	vote_set(g, v, node->id, CHECKER_P, view, seq, d);
	check_may_vote(node, view, seq, "prepares");
	v = checker_vote(g, node->id, CHECKER_Q, view, seq);
	if (!v->node || !pbft_digest_eq(&v->d, d))
		sim_violation(g->sim, "14 P in Q: replica %u prepared %08x at %llu in view %llu without having pre-prepared it",
			      node->id, short_digest(d), llu(seq), llu(view));
	all = checker_vote(g, 0, CHECKER_PREPARED, view, seq);
	if (!all->node)
		vote_set(g, all, 0, CHECKER_PREPARED, view, seq, d);
	else if (!pbft_digest_eq(&all->d, d))
		sim_violation(g->sim, "6 prepared: %08x and %08x are both prepared at %llu in view %llu",
			      short_digest(&all->d), short_digest(d), llu(seq), llu(view));
	pq = checker_pq(g, node, seq);
	if (!pq->has_p || view >= pq->p.view) {
		pq->has_p = true;
		pq->p_pruned = false;
		pq->p.view = view;
		pq->p.d = *d;
	}
}

static void lock(struct checker *g, const struct checker_vote *v)
{
	struct checker_slot *s = checker_slot(g, v->seq);

	if (s->locked && !pbft_digest_eq(&s->lock_d, &v->d))
		sim_violation(g->sim, "1 agreement: %llu could commit as %08x in view %llu and as %08x in view %llu",
			      llu(v->seq), short_digest(&s->lock_d), llu(s->lock_view),
			      short_digest(&v->d), llu(v->view));
	if (!s->locked || v->view < s->lock_view) {
		s->locked = true;
		s->lock_view = v->view;
		s->lock_d = v->d;
		check_lock(g, s, v->seq);
	}
}

/*
 * Could batch v->d have committed? If the COMMITs in @v form a quorum together with the currently
 * Byzantine replicas, lock the sequence number to v->d: no other batch may commit there. If the
 * quorum also needs old votes of a formerly Byzantine replica, only set v->could.
 * checker_certificate() then takes the lock when a replica really commits v->d.
 */
static void consider(struct checker *g, struct checker_vote *v)
{
	u64 by = v->by;
	u32 i;

	v->could = v->could || mode_quorum(&g->sim->plan.cfg, by | g->sim->plan.byz);
	for (i = 0; i < g->sim->id.n; i++)
		by |= (u64)g->sim->nodes[i].byz << i;
	if (mode_quorum(&g->sim->plan.cfg, by))
		lock(g, v);
}

void checker_certificate(struct checker *g, u64 seq, const struct pbft_digest *d)
{
	u32 i;

	for (i = 0; i < g->vote_cap; i++) {
		const struct checker_vote *v = &g->votes[i];

		if (v->node && v->kind == CHECKER_COMMITS && v->could && v->seq == seq &&
		    pbft_digest_eq(&v->d, d))
			lock(g, v);
	}
}

/* Record that a COMMIT is sent. */
void checker_commit(struct sim_node *node, u64 view, u64 seq,
		    const struct pbft_digest *d)
{
	struct checker *g = node->sim->checker;
	struct checker_vote *v = checker_vote(g, 0, CHECKER_COMMITS, view, seq);

	if (!v->node)
		vote_set(g, v, 0, CHECKER_COMMITS, view, seq, d);
	v->by |= 1ull << node->id;
	consider(g, v);
}

/* Has the replica left @view so long ago that its votes in that view have expired everywhere? */
static bool left_long_ago(const struct checker *g, const struct checker_node *gn, u64 view)
{
	const struct pbft_config *cfg = &g->sim->plan.cfg;

	if (gn->left_to <= view)
		return false;
	return gn->left_to - view > CHECKER_VIEWS ||
	       g->sim->now > gn->left[view % CHECKER_VIEWS] + cfg->t_max + 4 * cfg->t_base;
}

/*
 * Another replica has turned Byzantine, so it could send a COMMIT for any batch. Check again which
 * batches could get a quorum of unexpired COMMITs with its help.
 */
void checker_turned(struct sim *sim)
{
	struct checker *g = sim->checker;
	u32 i, j;

	for (i = 0; i < g->vote_cap; i++) {
		struct checker_vote v = g->votes[i];

		if (!v.node || v.kind != CHECKER_COMMITS)
			continue;
		for (j = 0; j < sim->id.n; j++)
			if (left_long_ago(g, &g->nodes[j], v.view))
				v.by &= ~(1ull << j);
		consider(g, &v);
		g->votes[i].could = v.could;
	}
}

void checker_vc_seen(struct checker *g, u32 from, const struct pbft_view_change *m)
{
	u32 len = le32_to_cpu(m->hdr.length), i;
	struct checker_vc *vc;
	struct pbft_digest dv;

	pbft_vc_digest(&dv, m);
	for (i = g->vc_count; i--; )
		if (g->vcs[i].from == from && pbft_digest_eq(&g->vcs[i].dv, &dv))
			return;
	if (g->vc_count == g->vc_cap) {
		g->vc_cap = g->vc_cap ? 2 * g->vc_cap : 64;
		g->vcs = realloc(g->vcs, g->vc_cap * sizeof(*g->vcs));
	}
	vc = &g->vcs[g->vc_count++];
	vc->from = from;
	vc->dv = dv;
	vc->m = malloc(len);
	memcpy(vc->m, m, len);
}

void checker_sent(struct sim *sim, u32 from, u32 to, const void *msg, u32 len)
{
	const struct pbft_hdr *h = msg;
	struct pbft_head head;

	if (h->type == PBFT_VIEW_CHANGE &&
	    pbft_wire_check(&sim->id, msg, len, &head) == PBFT_OK)
		checker_vc_seen(sim->checker, from, msg);
}

/* ---- execution ------------------------------------------------------------ */

void checker_request(struct sim_node *node, u64 seq, u32 index,
		     const struct pbft_batch_req *req, const struct kv_answer *a,
		     bool executed)
{
	struct sim *sim = node->sim;
	struct sim_op *op;

	if (sim->clients[sim_client_index(req->client)].byz)
		return;
	op = client_op(sim, req->client, req->session, req->t);
	if (!op || !pbft_digest_eq(&op->digest, &req->digest)) {
		sim_violation(sim, "3 validity: replica %u executes a request of client %u (%llu.%llu) at %llu that it never made",
			      node->id, req->client, llu(req->session), llu(req->t),
			      llu(seq));
		return;
	}
	if (!executed)
		return;
	if (!op->exec_seq) {
		op->exec_seq = seq;
		op->exec_index = index;
		op->exec = *a;
		return;
	}
	if (op->exec_seq != seq || op->exec_index != index)
		sim_violation(sim, "4 exactly once: request %u %llu.%llu executes at %llu and at %llu",
			      req->client, llu(req->session), llu(req->t),
			      llu(op->exec_seq), llu(seq));
	if (memcmp(&op->exec, a, sizeof(*a)))
		sim_violation(sim, "4 results: replica %u answers request %u %llu.%llu differently",
			      node->id, req->client, llu(req->session), llu(req->t));
}

void checker_executed(struct sim_node *node, const struct pbft_log_head *head,
		      u32 count, const struct kv_answer *answers)
{
	struct checker_slot *s = checker_slot(node->sim->checker, head->seq);
	u64 results = count ? sim_hash64(answers, count * sizeof(*answers)) : 0;

	if (node->app.state.corrupt)
		return;
	members_executed(node);
	check_registers(node);
	if (!s->executed) {
		s->executed = true;
		s->results = results;
		if (count)
			logged_executed(node->sim, head->seq);
	} else if (s->results != results) {
		sim_violation(node->sim, "2 execution: replica %u gets other results for batch %llu",
			      node->id, llu(head->seq));
	}
}

void checker_corrupted(struct sim_node *node, u64 seq)
{
	struct checker_node *gn = &node->sim->checker->nodes[node->id];

	gn->corrupt_seq = max(gn->corrupt_seq, seq);
	node->sim->checker->corrupt_ever = true;
}

bool checker_same_state(struct sim *sim, const struct pbft_log_head *head,
			const struct pbft_digest *app)
{
	struct checker_slot *s = checker_slot(sim->checker, head->seq);
	struct pbft_digest d;

	pbft_checkpoint_digest(&d, &sim->id, head->seq, app, &head->chain, head->time);
	return s->checkpointed && pbft_digest_eq(&d, &s->ck);
}

void checker_installed(struct sim_node *node, const struct pbft_log_head *head,
		       const struct pbft_digest *app)
{
	struct checker *g = node->sim->checker;
	struct checker_node *gn = &g->nodes[node->id];
	struct checker_slot *s = checker_slot(g, head->seq);
	struct pbft_digest d;

	pbft_checkpoint_digest(&d, &node->sim->id, head->seq, app, &head->chain,
			       head->time);
	if (s->checkpointed ? !pbft_digest_eq(&d, &s->ck) : !g->corrupt_ever)
		sim_violation(g->sim, "13 checkpoint: replica %u installs a state at %llu that no correct replica had",
			      node->id, llu(head->seq));
	gn->apply_next = head->seq + 1;
	gn->apply_chain = head->chain;
	gn->apply_time = head->time;
	/*
	 * After a state is installed, the core may commit the batches above it again. If the old
	 * state was corrupt, it also executes them again.
	 */
	gn->committed = min(gn->committed, head->seq);
	if (checker_maybe_corrupt(g, node->id, head->seq))
		gn->exec = min(gn->exec, head->seq);
}

void checker_on_boot(struct sim_node *node, bool knows_votes)
{
	struct checker_node *gn = &node->sim->checker->nodes[node->id];
	struct pbft_status st;

	gn->knows_votes = knows_votes;
	pbft_status_get(node->core, &st);
	if (knows_votes && st.view < gn->vc_persisted)
		sim_violation(node->sim, "7 journal: replica %u comes back in view %llu; it had sent a VIEW-CHANGE for view %llu",
			      node->id, llu(st.view), llu(gn->vc_persisted));
	if (knows_votes && st.h < gn->h_persisted)
		sim_violation(node->sim, "9 monotone: replica %u comes back with h = %llu, it was %llu",
			      node->id, llu(st.h), llu(gn->h_persisted));
	gn->restart_view = gn->vc_sent;
	gn->restart_voted = gn->voted_max;
	gn->view = 0;
	gn->h = 0;
	gn->exec = 0;
	gn->committed = 0;
	gn->checkpoint = 0;
	gn->pending = false;
	gn->proofs = 0;
	/*
	 * Keep the *_persisted fields if the replica has a journal, even an incomplete one, because
	 * the replica still retransmits the messages in that journal.
	 */
	if (knows_votes || node->disk.on)
		return;
	gn->vc_persisted = 0;
	gn->nv_persisted = 0;
	gn->h_persisted = 0;
}

void checker_bound(struct sim_node *node, const struct pbft_log_head *head)
{
	struct checker_node *gn = &node->sim->checker->nodes[node->id];

	gn->ahead.head.seq = 0;
	gn->apply_next = head->seq + 1;
	gn->apply_chain = head->chain;
	gn->apply_time = head->time;
	gn->exec = head->seq;
	/* The core may report a batch as committed again if the daemon has lost it. */
	gn->committed = 0;
}
