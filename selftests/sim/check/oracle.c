// SPDX-License-Identifier: GPL-2.0
/*
 * An independent, unoptimized implementation of the view-change rules. It checks that a correct
 * replica's VIEW-CHANGE is truthful, and that each NEW-VIEW that it enters follows from the
 * VIEW-CHANGEs that were really sent.
 */
#include "../members/members.h"

struct parsed {			/* a parsed VIEW-CHANGE */
	u64 who, h;		/* @who is the sender's bit in a replica mask */
	u32 cs, ps, qs, n_lost;
	const struct pbft_vc_c *c;
	const struct pbft_vc_pq *p, *q;
	const struct pbft_vc_lost *lost;
};

static void parse_view_change(const struct pbft_view_change *m, struct parsed *s)
{
	s->h = le64_to_cpu(m->h);
	s->cs = le32_to_cpu(m->c_count);
	s->ps = le32_to_cpu(m->p_count);
	s->qs = le32_to_cpu(m->q_count);
	s->c = (const void *)m->body;
	s->p = (const void *)(s->c + s->cs);
	s->q = s->p + s->ps;
	s->n_lost = le32_to_cpu(m->lost_count);
	s->lost = (const void *)(s->q + s->qs);
}

static const struct pbft_vc_pq *claims_p(const struct parsed *s, u64 n)
{
	u32 i;

	for (i = 0; i < s->ps; i++)
		if (le64_to_cpu(s->p[i].seq) == n)
			return &s->p[i];
	return NULL;
}

/* Latest view in which @d is claimed to be pre-prepared at @n, or -1. */
static s64 claims_q(const struct parsed *s, u64 n, const struct pbft_digest *d)
{
	s64 view = -1;
	u32 i;

	for (i = 0; i < s->qs; i++)
		if (le64_to_cpu(s->q[i].seq) == n && pbft_digest_eq(&s->q[i].digest, d))
			view = max(view, (s64)le64_to_cpu(s->q[i].view));
	return view;
}

/*
 * Return the second highest view among the Q entries for @n, and in *@top the highest; -1 if none.
 */
static s64 claims_alt(const struct parsed *s, u64 n, s64 *top)
{
	s64 first = -1, second = -1, v;
	u32 i;

	for (i = 0; i < s->qs; i++) {
		if (le64_to_cpu(s->q[i].seq) != n)
			continue;
		v = le64_to_cpu(s->q[i].view);
		if (v > first) {
			second = first;
			first = v;
		} else if (v > second) {
			second = v;
		}
	}
	*top = first;
	return second;
}

/* Return the latest view in which the sender says that it may have lost votes at @n, or -1. */
static s64 claims_lost(const struct parsed *s, u64 n)
{
	s64 view = -1;
	u32 i;

	for (i = 0; i < s->n_lost; i++)
		if (le64_to_cpu(s->lost[i].from) <= n)
			view = max(view, (s64)le64_to_cpu(s->lost[i].view));
	return view;
}

/*
 * Return a view v such that, according to this VIEW-CHANGE, no batch committed at sequence number
 * @n before v.
 */
static s64 claims_free(const struct parsed *s, u64 n)
{
	s64 top;

	return max(claims_alt(s, n, &top), claims_lost(s, n));
}

/* ---- is a correct replica's VIEW-CHANGE truthful? ------------------------- */

static void true_p(struct sim_node *node, const struct parsed *s, const struct checker_pq *pq)
{
	const struct pbft_vc_pq *p = claims_p(s, pq->seq);

	if (!p) {
		if (pq->has_p && !pq->p_pruned)
			sim_violation(node->sim, "14 P: VIEW-CHANGE of replica %u hides %08x prepared at %llu in view %llu",
				      node->id, short_digest(&pq->p.d), llu(pq->seq),
				      llu(pq->p.view));
		return;
	}
	if (!pq->has_p || le64_to_cpu(p->view) != pq->p.view ||
	    !pbft_digest_eq(&p->digest, &pq->p.d))
		sim_violation(node->sim, "14 P: VIEW-CHANGE of replica %u claims %08x prepared at %llu in view %llu",
			      node->id, short_digest(&p->digest), llu(pq->seq),
			      llu(le64_to_cpu(p->view)));
	if (claims_q(s, pq->seq, &p->digest) < (s64)le64_to_cpu(p->view))
		sim_violation(node->sim, "14 P in Q: VIEW-CHANGE of replica %u at %llu",
			      node->id, llu(pq->seq));
}

static void true_q(struct sim_node *node, const struct parsed *s, const struct checker_pq *pq)
{
	s64 top, first = -1, second = -1, alt = claims_alt(s, pq->seq, &top);
	u32 i;

	for (i = 0; i < pq->q_count; i++) {
		s64 v = pq->q[i].view;

		if (v > first) {
			second = first;
			first = v;
		} else if (v > second) {
			second = v;
		}
	}
	if (top != first || alt != second)
		sim_violation(node->sim, "14 Q: VIEW-CHANGE of replica %u at %llu: highest views %lld, %lld; true are %lld, %lld",
			      node->id, llu(pq->seq), (long long)top, (long long)alt,
			      (long long)first, (long long)second);
	for (i = 0; i < s->qs; i++) {
		u32 j;

		if (le64_to_cpu(s->q[i].seq) != pq->seq)
			continue;
		for (j = 0; j < pq->q_count; j++)
			if (pbft_digest_eq(&pq->q[j].d, &s->q[i].digest) &&
			    pq->q[j].view == le64_to_cpu(s->q[i].view))
				break;
		if (j == pq->q_count)
			sim_violation(node->sim, "14 Q: VIEW-CHANGE of replica %u claims %08x pre-prepared at %llu in view %llu",
				      node->id, short_digest(&s->q[i].digest), llu(pq->seq),
				      llu(le64_to_cpu(s->q[i].view)));
	}
}

/*
 * If the replica has sent a vote, and a crash has then erased that vote from its Q set, its
 * VIEW-CHANGE must report that it may have lost votes at that sequence number.
 */
static void true_votes(struct sim_node *node, const struct parsed *s, const struct checker_pq *pq)
{
	u32 i;

	for (i = 0; i < pq->q_count; i++)
		if (pq->q[i].view >= pq->voted_view)
			return;
	if (pq->voted && claims_lost(s, pq->seq) < (s64)pq->voted_view)
		sim_violation(node->sim, "14 LOST: VIEW-CHANGE of replica %u hides that it voted at %llu in view %llu",
			      node->id, llu(pq->seq), llu(pq->voted_view));
}

static void true_lost(struct sim_node *node, const struct pbft_vc_lost *lost)
{
	struct checker *g = node->sim->checker;
	u64 n;

	for (n = le64_to_cpu(lost->from); n <= g->highest; n++)
		if (checker_slot(g, n)->locked && checker_slot(g, n)->lock_view < le64_to_cpu(lost->view))
			sim_violation(g->sim, "14 LOST: replica %u says that nothing committed at %llu below view %llu, but something could in view %llu",
				      node->id, llu(n), llu(le64_to_cpu(lost->view)),
				      llu(checker_slot(g, n)->lock_view));
}

void oracle_view_change(struct sim_node *node, const struct pbft_view_change *m)
{
	struct checker *g = node->sim->checker;
	struct parsed s;
	u64 n;
	u32 i;

	checker_vc_seen(g, node->id, m);
	parse_view_change(m, &s);
	for (n = s.h + 1; n <= s.h + g->sim->plan.cfg.l; n++) {
		const struct checker_pq *pq = checker_pq(g, node, n);

		true_p(node, &s, pq);
		true_q(node, &s, pq);
		true_votes(node, &s, pq);
	}
	/*
	 * While the stable checkpoint is still the epoch's first checkpoint, the VIEW-CHANGE must
	 * list it in C, because a NEW-VIEW has no other checkpoint to start from.
	 */
	if (g->sim->began && s.h == g->sim->began->end && (!s.cs || le64_to_cpu(s.c[0].seq) != s.h))
		sim_violation(g->sim, "14 C: VIEW-CHANGE of replica %u does not name the beginning of its epoch",
			      node->id);
	for (i = 0; i < s.n_lost; i++)
		true_lost(node, &s.lost[i]);
	for (i = 0; i < s.cs; i++) {
		struct checker_slot *slot = checker_slot(g, le64_to_cpu(s.c[i].seq));
		bool zero = !le64_to_cpu(s.c[i].seq);

		if (checker_maybe_corrupt(g, node->id, le64_to_cpu(s.c[i].seq)))
			continue;
		if (!zero && (!slot->checkpointed || !pbft_digest_eq(&slot->ck, &s.c[i].digest)))
			sim_violation(g->sim, "13 C: VIEW-CHANGE of replica %u names a checkpoint at %llu that no correct replica had",
				      node->id, llu(le64_to_cpu(s.c[i].seq)));
	}
}

/* ---- does a NEW-VIEW follow from its VIEW-CHANGEs? ---- */

struct decision_input {
	struct sim *sim;
	const struct pbft_config *cfg;
	u32 count;
	struct parsed s[PBFT_N_MAX];
};

static bool true_of(const struct decision_input *o, u64 who)
{
	return mode_weight(o->cfg, who) > mode_byzantine(o->cfg);
}

static bool a1(const struct decision_input *o, u64 n, const struct pbft_digest *d, s64 v)
{
	u64 ok = 0;
	u32 i;

	for (i = 0; i < o->count; i++) {
		const struct pbft_vc_pq *p = claims_p(&o->s[i], n);
		s64 pv = p ? (s64)le64_to_cpu(p->view) : -1;

		if (o->s[i].h < n &&
		    (pv < v || (pv == v && pbft_digest_eq(&p->digest, d))))
			ok |= o->s[i].who;
	}
	return mode_quorum(o->cfg, ok);
}

static bool a2(const struct decision_input *o, u64 n, const struct pbft_digest *d, s64 v)
{
	u64 ok = 0;
	u32 i;

	for (i = 0; i < o->count; i++)
		if (o->s[i].h < n && (claims_q(&o->s[i], n, d) >= v ||
				      claims_free(&o->s[i], n) >= v))
			ok |= o->s[i].who;
	return true_of(o, ok);
}

static bool supported(const struct decision_input *o, u64 n, const struct pbft_digest *d)
{
	u32 i;

	for (i = 0; i < o->count; i++) {
		const struct pbft_vc_pq *p = claims_p(&o->s[i], n);
		s64 v;

		if (!p || o->s[i].h >= n || !pbft_digest_eq(&p->digest, d))
			continue;
		v = le64_to_cpu(p->view);
		if (a1(o, n, d, v) && a2(o, n, d, v))
			return true;
	}
	return false;
}

static bool may_be_null(const struct decision_input *o, u64 n)
{
	u64 ok = 0, above;
	s64 u = -1;
	u32 i, j;

	/*
	 * Find the highest view u such that, according to f + 1 VIEW-CHANGEs, no batch committed at
	 * sequence number @n before u.
	 */
	for (i = 0; i < o->count; i++) {
		s64 a = claims_free(&o->s[i], n);

		for (j = above = 0; j < o->count; j++)
			if (o->s[j].h < n && claims_free(&o->s[j], n) >= a)
				above |= o->s[j].who;
		if (o->s[i].h < n && true_of(o, above))
			u = max(u, a);
	}
	for (i = 0; i < o->count; i++) {
		const struct pbft_vc_pq *p = claims_p(&o->s[i], n);

		if (o->s[i].h < n && (!p || (s64)le64_to_cpu(p->view) < u))
			ok |= o->s[i].who;
	}
	return mode_quorum(o->cfg, ok);
}

static bool base_follows(const struct decision_input *o, u64 k, const struct pbft_digest *d)
{
	u64 reach = 0, hold = 0;
	bool stable = false;
	u32 i, j;

	for (i = 0; i < o->count; i++) {
		reach |= o->s[i].h <= k ? o->s[i].who : 0;
		stable |= o->s[i].h >= k;
		for (j = 0; j < o->s[i].cs; j++)
			if (le64_to_cpu(o->s[i].c[j].seq) == k &&
			    pbft_digest_eq(&o->s[i].c[j].digest, d)) {
				hold |= o->s[i].who;
				break;
			}
	}
	return mode_quorum(o->cfg, reach) &&
	       (mode_weight(o->cfg, hold) > o->cfg->f || (o->cfg->crash_only && hold && stable));
}

static bool gather(struct sim_node *node, const struct pbft_new_view *m, struct decision_input *o)
{
	struct checker *g = node->sim->checker;
	const struct pbft_nv_v *v = (const void *)m->body;
	u64 seen = 0;
	u32 i, k;

	o->sim = node->sim;
	o->cfg = &g->sim->plan.cfg;
	for (i = 0; i < le32_to_cpu(m->v_count); i++) {
		u32 origin = le32_to_cpu(v[i].origin);

		for (k = g->vc_count; k--; )
			if (g->vcs[k].from == origin &&
			    pbft_digest_eq(&g->vcs[k].dv, &v[i].digest) &&
			    g->vcs[k].m->hdr.view == m->hdr.view)
				break;
		if (k > g->vc_count || seen >> origin & 1) {
			sim_violation(g->sim, "12 NEW-VIEW: view %llu, entered by replica %u, is based on a VIEW-CHANGE that %u never sent",
				      llu(le64_to_cpu(m->hdr.view)), node->id, origin);
			return false;
		}
		seen |= 1ull << origin;
		o->s[o->count].who = 1ull << origin;
		parse_view_change(g->vcs[k].m, &o->s[o->count++]);
	}
	if (!mode_quorum(o->cfg, seen))
		sim_violation(g->sim, "12 NEW-VIEW: view %llu, entered by replica %u, is based on %u VIEW-CHANGEs",
			      llu(le64_to_cpu(m->hdr.view)), node->id, o->count);
	return true;
}

/*
 * Check invariant 11: each batch that may have committed in an earlier view is either listed in the
 * NEW-VIEW, or at or below the new view's starting checkpoint @base.
 */
static void keeps_committed(struct sim_node *node, u64 view, u64 base,
			    const struct pbft_digest *x, u32 count)
{
	struct checker *g = node->sim->checker;
	struct pbft_digest null_d;
	u64 n;

	pbft_null_digest(&null_d);
	for (n = base + 1; n <= base + g->sim->plan.cfg.l && n < g->slot_count; n++) {
		const struct pbft_digest *d = n - base <= count ? &x[n - base - 1] : &null_d;
		struct checker_slot *s = checker_slot(g, n);

		if (s->locked && s->lock_view < view && !pbft_digest_eq(d, &s->lock_d))
			sim_violation(g->sim, "11 post-commit: NEW-VIEW %llu, entered by replica %u, has %08x at %llu, where %08x may have committed in view %llu",
				      llu(view), node->id, short_digest(d), llu(n),
				      short_digest(&s->lock_d), llu(s->lock_view));
	}
}

static void prune(struct sim_node *node, u64 view, u64 base,
		  const struct pbft_digest *x, u32 count)
{
	struct checker *g = node->sim->checker;
	struct pbft_digest null_d;
	u64 n;

	pbft_null_digest(&null_d);
	for (n = base + 1; n <= base + g->sim->plan.cfg.l; n++) {
		const struct pbft_digest *d = n - base <= count ? &x[n - base - 1] : &null_d;
		struct checker_pq *pq = checker_pq(g, node, n);

		if (pq->has_p && pq->p.view < view && !pbft_digest_eq(d, &pq->p.d))
			pq->p_pruned = true;
	}
}

void oracle_new_view(struct sim_node *node, const struct pbft_new_view *m)
{
	struct sim *sim = node->sim;
	struct decision_input o = { .count = 0 };
	u64 view = le64_to_cpu(m->hdr.view), base = le64_to_cpu(m->base), n;
	u32 vs = le32_to_cpu(m->v_count), xs = le32_to_cpu(m->x_count);
	const struct pbft_digest *x = (const void *)(m->body + vs * sizeof(struct pbft_nv_v));
	struct pbft_digest null_d;

	pbft_null_digest(&null_d);
	keeps_committed(node, view, base, x, xs);
	prune(node, view, base, x, xs);
	if (!gather(node, m, &o))
		return;
	if (xs > sim->plan.cfg.l || !base_follows(&o, base, &m->base_digest)) {
		sim_violation(sim, "12 NEW-VIEW: base %llu of view %llu, entered by replica %u, does not follow",
			      llu(base), llu(view), node->id);
		return;
	}
	if (base && checker_slot(sim->checker, base)->checkpointed &&
	    !pbft_digest_eq(&checker_slot(sim->checker, base)->ck, &m->base_digest))
		sim_violation(sim,
			      "13 base: view %llu, entered by replica %u, begins from a damaged state at %llu",
			      llu(view), node->id, llu(base));
	for (n = base + 1; n <= base + sim->plan.cfg.l; n++) {
		const struct pbft_digest *d = n - base <= xs ? &x[n - base - 1] : &null_d;
		bool is_null = pbft_digest_eq(d, &null_d);

		if (!supported(&o, n, d) && !(is_null && may_be_null(&o, n)))
			sim_violation(sim, "12 NEW-VIEW: %08x at %llu in view %llu, entered by replica %u, does not follow",
				      short_digest(d), llu(n), llu(view), node->id);
	}
}
