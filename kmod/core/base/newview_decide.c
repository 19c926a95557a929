// SPDX-License-Identifier: GPL-2.0
#include "newview_decide.h"
#include "quorum.h"

/* ---- looking up and validating the entries of one VIEW-CHANGE ------------- */

/* Return the index of the first entry of the sorted array @pq that is at or above @seq. */
static u32 lower_bound(const struct pbft_vc_pq *pq, u32 count, u64 seq)
{
	u32 lo = 0, hi = count;

	while (lo < hi) {
		u32 mid = lo + (hi - lo) / 2;

		if (le64_to_cpu(pq[mid].seq) < seq)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo;
}

static const struct pbft_vc_pq *find_p(const struct pbft_view_change *vc, u64 seq)
{
	const struct pbft_vc_pq *p = pbft_vc_ps(vc);
	u32 count = le32_to_cpu(vc->p_count), i = lower_bound(p, count, seq);

	return i < count && le64_to_cpu(p[i].seq) == seq ? &p[i] : NULL;
}

/* Return the pre-prepared (Q) entries of @vc for @seq, latest view first; *@n is their number. */
static const struct pbft_vc_pq *find_q(const struct pbft_view_change *vc,
				       u64 seq, u32 *n)
{
	const struct pbft_vc_pq *q = pbft_vc_qs(vc);
	u32 count = le32_to_cpu(vc->q_count), i = lower_bound(q, count, seq);

	for (*n = 0; i + *n < count && le64_to_cpu(q[i + *n].seq) == seq;)
		(*n)++;
	return &q[i];
}

/*
 * Return a view v such that, according to this VIEW-CHANGE, nothing committed at @seq before v.
 * Return -1 if it implies no such view.
 *
 * If its sender has pre-prepared different digests at @seq, v is the view of the second newest
 * digest. Had a batch committed before v, view v and all later views would have proposed that same
 * batch, so the two newest digests could not differ.
 *
 * If its sender lost its votes of some view in a crash (struct pbft_vc_lost), v is that view. If
 * both apply, the later view is returned. See protocol.rst, "What a replica remembers".
 */
static s64 alt_view(const struct pbft_view_change *vc, u64 seq)
{
	const struct pbft_vc_lost *lost = pbft_vc_lost_ranges(vc);
	const struct pbft_vc_pq *q;
	s64 view;
	u32 n, i;

	q = find_q(vc, seq, &n);
	view = n < 2 ? -1 : (s64)le64_to_cpu(q[1].view);
	for (i = 0; i < le32_to_cpu(vc->lost_count) && le64_to_cpu(lost[i].from) <= seq; i++)
		view = max_t(s64, view, le64_to_cpu(lost[i].view));
	return view;
}

static bool c_set_valid(const struct pbft_view_change *vc, u32 k, u32 l)
{
	const struct pbft_vc_c *cs = pbft_vc_cs(vc);
	u32 count = le32_to_cpu(vc->c_count), i;
	u64 h = le64_to_cpu(vc->h);

	if (count > l / k + 2)
		return false;
	for (i = 0; i < count; i++) {
		u64 seq = le64_to_cpu(cs[i].seq);

		if (seq < h || seq > U64_MAX / 2 || seq % k ||
		    (i && seq <= le64_to_cpu(cs[i - 1].seq)))
			return false;
	}
	return true;
}

static bool p_set_valid(const struct pbft_view_change *vc, u32 l)
{
	const struct pbft_vc_pq *p = pbft_vc_ps(vc), *q;
	u32 count = le32_to_cpu(vc->p_count), i, j, nq;
	u64 h = le64_to_cpu(vc->h);

	if (count > l)
		return false;
	for (i = 0; i < count; i++) {
		u64 seq = le64_to_cpu(p[i].seq);

		if (seq <= h || seq > h + l ||
		    le64_to_cpu(p[i].view) >= le64_to_cpu(vc->hdr.view) ||
		    (i && seq <= le64_to_cpu(p[i - 1].seq)))
			return false;
		q = find_q(vc, seq, &nq);
		for (j = 0; j < nq; j++)
			if (pbft_digest_eq(&q[j].digest, &p[i].digest) &&
			    le64_to_cpu(q[j].view) >= le64_to_cpu(p[i].view))
				break;
		if (j == nq)
			return false;
	}
	return true;
}

static bool q_set_valid(const struct pbft_view_change *vc, u32 l)
{
	const struct pbft_vc_pq *q = pbft_vc_qs(vc);
	u32 count = le32_to_cpu(vc->q_count), i, j, run = 0;
	u64 h = le64_to_cpu(vc->h);

	if (count > l * PBFT_Q_RING)
		return false;
	for (i = 0; i < count; i++) {
		u64 seq = le64_to_cpu(q[i].seq), view = le64_to_cpu(q[i].view);

		if (seq <= h || seq > h + l ||
		    view >= le64_to_cpu(vc->hdr.view))
			return false;
		if (!i || seq > le64_to_cpu(q[i - 1].seq)) {
			run = 1;
			continue;
		}
		/*
		 * A replica pre-prepares one digest per view, so within one sequence number the
		 * views must strictly decrease and the digests must differ.
		 */
		if (seq < le64_to_cpu(q[i - 1].seq) || ++run > PBFT_Q_RING ||
		    view >= le64_to_cpu(q[i - 1].view))
			return false;
		for (j = i + 1 - run; j < i; j++)
			if (pbft_digest_eq(&q[j].digest, &q[i].digest))
				return false;
	}
	return true;
}

static bool lost_ranges_valid(const struct pbft_view_change *vc)
{
	const struct pbft_vc_lost *lost = pbft_vc_lost_ranges(vc);
	u32 i;

	for (i = 0; i < le32_to_cpu(vc->lost_count); i++) {
		if (!lost[i].from || le64_to_cpu(lost[i].view) >= le64_to_cpu(vc->hdr.view))
			return false;
		if (i && (le64_to_cpu(lost[i].from) <= le64_to_cpu(lost[i - 1].from) ||
			  le64_to_cpu(lost[i].view) <= le64_to_cpu(lost[i - 1].view)))
			return false;
	}
	return i <= PBFT_LOST_MAX;
}

bool pbft_vc_valid(const struct pbft_view_change *vc, u32 k, u32 l)
{
	u64 view = le64_to_cpu(vc->hdr.view), h = le64_to_cpu(vc->h);

	/* limit the view to S64_MAX, because views are compared as s64 with -1 for "none" */
	return view && view <= S64_MAX && h % k == 0 && h <= U64_MAX / 2 && c_set_valid(vc, k, l) &&
	       q_set_valid(vc, l) && p_set_valid(vc, l) && lost_ranges_valid(vc);
}

/* ---- choosing the checkpoint from which the new view starts --------------- */

static u32 origin(const struct pbft_vcset *s, u32 i)
{
	return le32_to_cpu(s->vc[i]->hdr.sender);
}

static u64 member(const struct pbft_vcset *s, u32 i)
{
	return BIT_ULL(origin(s, i));
}

/*
 * The replicas in @hold list the same digest for checkpoint @seq. Do the VIEW-CHANGEs in @s prove
 * that this digest is the stable one?
 *
 * Only senders whose low water mark equals @seq know the stable digest, whereas a sender with a
 * lower mark may list the digest of a damaged state. So f + 1 replicas in @hold must have their
 * mark at @seq.
 *
 * Older releases may omit the digest at their own mark. So if no sender with its mark at @seq lists
 * a digest for @seq, it is enough that the marks of f + 1 senders have reached @seq.
 */
static bool base_stable(const struct pbft_vcset *s, u64 seq, u64 hold)
{
	u64 stable = 0, named = 0;
	u32 i;

	for (i = 0; i < s->count; i++) {
		const struct pbft_view_change *vc = s->vc[i];

		if (le64_to_cpu(vc->h) >= seq)
			stable |= member(s, i);
		if (le64_to_cpu(vc->h) == seq && vc->c_count && pbft_vc_cs(vc)->seq == vc->h)
			named |= member(s, i);
	}
	return pbft_has_honest(s->voters, named ? named & hold : stable);
}

/*
 * May the new view start from checkpoint (@seq, @d)? As in the paper, a quorum must have its low
 * water mark at or below @seq, and at least one replica that is not Byzantine must list the
 * checkpoint.
 *
 * No replica votes below the checkpoint again, so its state must also survive any f faults,
 * including crashes. So f + 1 replicas must list it, unless it is stable. If all f faults may be
 * Byzantine, the paper's rule already requires that many.
 */
static bool base_ok(const struct pbft_vcset *s, u64 seq,
		    const struct pbft_digest *d)
{
	u64 reach = 0, hold = 0;
	u32 i, j;

	for (i = 0; i < s->count; i++) {
		const struct pbft_vc_c *cs = pbft_vc_cs(s->vc[i]);

		/*
		 * count each sender whose low water mark is at most @seq, even if it does not list
		 * this checkpoint
		 */
		if (le64_to_cpu(s->vc[i]->h) <= seq)
			reach |= member(s, i);
		for (j = 0; j < le32_to_cpu(s->vc[i]->c_count); j++)
			if (le64_to_cpu(cs[j].seq) == seq &&
			    pbft_digest_eq(&cs[j].digest, d))
				hold |= member(s, i);
	}
	return pbft_is_quorum(s->voters, reach) && pbft_has_honest(s->voters, hold) &&
	       (pbft_has_survivor(s->voters, hold) || base_stable(s, seq, hold));
}

bool pbft_decide_base(const struct pbft_vcset *s, u64 *seq,
		      struct pbft_digest *d)
{
	bool found = false;
	u32 i, j;

	for (i = 0; i < s->count; i++) {
		const struct pbft_vc_c *cs = pbft_vc_cs(s->vc[i]);

		for (j = 0; j < le32_to_cpu(s->vc[i]->c_count); j++) {
			u64 n = le64_to_cpu(cs[j].seq);

			if ((found && n <= *seq) || !base_ok(s, n, &cs[j].digest))
				continue;
			found = true;
			*seq = n;
			*d = cs[j].digest;
		}
	}
	return found;
}

/* ---- deciding the batch at one sequence number ---------------------------- */

/* Can this VIEW-CHANGE list batches at @seq? Only if its sender's low water mark is below @seq. */
static bool in_sn(const struct pbft_view_change *vc, u64 seq)
{
	return le64_to_cpu(vc->h) < seq;
}

/*
 * Condition A1 of the paper: there is a quorum in which no replica has prepared anything that
 * conflicts with (@d, @view) at @seq, that is, any batch in a later view or another digest in
 * @view.
 */
static bool cond_a1(const struct pbft_vcset *s, u64 seq,
		    const struct pbft_digest *d, u64 view)
{
	u64 who = 0;
	u32 i;

	for (i = 0; i < s->count; i++) {
		const struct pbft_vc_pq *p;
		u64 v;

		if (!in_sn(s->vc[i], seq))
			continue;
		p = find_p(s->vc[i], seq);
		v = p ? le64_to_cpu(p->view) : 0;
		if (!p || v < view ||
		    (v == view && pbft_digest_eq(&p->digest, d)))
			who |= member(s, i);
	}
	return pbft_is_quorum(s->voters, who);
}

/*
 * Condition A2 of the paper: f + 1 VIEW-CHANGEs support digest @d at @seq. A VIEW-CHANGE does so if
 * it lists @d as pre-prepared in @view or later. It also does if it shows that nothing committed at
 * @seq before @view (see alt_view()).
 */
static bool cond_a2(const struct pbft_vcset *s, u64 seq,
		    const struct pbft_digest *d, u64 view)
{
	u64 who = 0;
	u32 i, j, n;

	for (i = 0; i < s->count; i++) {
		const struct pbft_vc_pq *q;
		bool claimed = false;

		if (!in_sn(s->vc[i], seq))
			continue;
		q = find_q(s->vc[i], seq, &n);
		for (j = 0; j < n && !claimed; j++)
			claimed = le64_to_cpu(q[j].view) >= view &&
			       pbft_digest_eq(&q[j].digest, d);
		if (claimed || alt_view(s->vc[i], seq) >= (s64)view)
			who |= member(s, i);
	}
	return pbft_has_honest(s->voters, who);
}

/*
 * Return a view before which no batch can have committed at @seq. Each VIEW-CHANGE in @s implies
 * such a view (alt_view()). Take the (f + 1)-th largest, so that a correct replica backs it.
 */
static s64 alt_bound(const struct pbft_vcset *s, u64 seq)
{
	u64 above[PBFT_N_MAX], sn = 0;
	u32 i;

	for (i = 0; i < s->count; i++) {
		if (!in_sn(s->vc[i], seq))
			continue;
		above[origin(s, i)] = alt_view(s->vc[i], seq) + 1;
		sn |= member(s, i);
	}
	return (s64)pbft_honest_bound(s->voters, sn, above) - 1;
}

bool pbft_decide_null(const struct pbft_vcset *s, u64 seq)
{
	s64 u = alt_bound(s, seq);
	u64 who = 0;
	u32 i;

	for (i = 0; i < s->count; i++) {
		const struct pbft_vc_pq *p;

		if (!in_sn(s->vc[i], seq))
			continue;
		p = find_p(s->vc[i], seq);
		if (!p || (s64)le64_to_cpu(p->view) < u)
			who |= member(s, i);
	}
	return pbft_is_quorum(s->voters, who);
}

bool pbft_decide_endorsed(const struct pbft_vcset *s, u64 seq,
			  const struct pbft_digest *d)
{
	u64 who = 0;
	u32 i, j, n;

	for (i = 0; i < s->count; i++) {
		const struct pbft_vc_pq *q;

		if (!in_sn(s->vc[i], seq))
			continue;
		q = find_q(s->vc[i], seq, &n);
		for (j = 0; j < n; j++)
			if (pbft_digest_eq(&q[j].digest, d))
				who |= member(s, i);
	}
	return pbft_has_honest(s->voters, who);
}

static bool same_claim(const struct pbft_vc_pq *a, const struct pbft_vc_pq *b)
{
	return a->view == b->view && pbft_digest_eq(&a->digest, &b->digest);
}

/*
 * Collect in @out the distinct prepared (P) entries that the VIEW-CHANGEs have for @seq, highest
 * view first. Duplicates are dropped, because most entries are equal and evaluating one is slow
 * with many replicas. Return: the number of entries.
 */
static u32 claims_of(const struct pbft_vcset *s, u64 seq, const struct pbft_vc_pq **out)
{
	u32 i, j, n = 0;

	for (i = 0; i < s->count; i++) {
		const struct pbft_vc_pq *p = in_sn(s->vc[i], seq) ? find_p(s->vc[i], seq) : NULL;

		for (j = 0; p && j < n; j++)
			if (same_claim(p, out[j]))
				p = NULL;
		if (!p)
			continue;
		for (j = n++; j > 0 && le64_to_cpu(out[j - 1]->view) < le64_to_cpu(p->view); j--)
			out[j] = out[j - 1];
		out[j] = p;
	}
	return n;
}

bool pbft_decide_supports(const struct pbft_vcset *s, u64 seq,
			  const struct pbft_digest *d)
{
	const struct pbft_vc_pq *claims[PBFT_N_MAX];
	u32 n = claims_of(s, seq, claims), i;

	for (i = 0; i < n; i++) {
		u64 view = le64_to_cpu(claims[i]->view);

		if (pbft_digest_eq(&claims[i]->digest, d) &&
		    cond_a1(s, seq, d, view) && cond_a2(s, seq, d, view))
			return true;
	}
	return false;
}

enum pbft_decision pbft_decide(const struct pbft_vcset *s, u64 seq,
			       bool (*body)(void *arg, u64 seq,
					    const struct pbft_digest *d,
					    bool endorsed),
			       void *arg, struct pbft_digest *out)
{
	const struct pbft_vc_pq *claims[PBFT_N_MAX];
	u32 n = claims_of(s, seq, claims), i;

	for (i = 0; i < n; i++) {
		const struct pbft_vc_pq *p = claims[i];
		u64 view = le64_to_cpu(p->view);

		if (!cond_a1(s, seq, &p->digest, view) ||
		    !cond_a2(s, seq, &p->digest, view))
			continue;
		if (body && !body(arg, seq, &p->digest,
				  pbft_decide_endorsed(s, seq, &p->digest)))
			continue;
		*out = p->digest;
		return PBFT_DECIDE_BATCH;
	}
	return pbft_decide_null(s, seq) ? PBFT_DECIDE_NULL : PBFT_UNDECIDED;
}

u64 pbft_decide_h(const struct pbft_vcset *s)
{
	u64 h[PBFT_N_MAX], all = 0;
	u32 i;

	for (i = 0; i < s->count; i++) {
		h[origin(s, i)] = le64_to_cpu(s->vc[i]->h);
		all |= member(s, i);
	}
	return pbft_honest_bound(s->voters, all, h);
}
