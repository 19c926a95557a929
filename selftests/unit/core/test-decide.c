// SPDX-License-Identifier: GPL-2.0
/*
 * The view change's decision procedure: cases that other implementations got wrong, and random
 * sets compared with an unoptimized reference. Digests are single letters, and views and
 * sequence numbers are small.
 */
#include <stdlib.h>
#include "core/base/newview_decide.h"
#include "core/base/quorum.h"
#include "../tap.h"

#define K 8
#define L 16

struct claim {			/* one entry of a VIEW-CHANGE to build */
	char kind;		/* the set: 'C', 'P' or 'Q'; 0 ends the list */
	u64 seq, view;
	char d;			/* the digest as a letter; '0' is the null batch */
};

static struct pbft_digest digest(char name)
{
	struct pbft_digest d;

	if (name == '0')
		pbft_null_digest(&d);
	else
		memset(&d, name, sizeof(d));
	return d;
}

/* Build a VIEW-CHANGE from the entries @c, which must be in the order C, P, Q, as on the wire. */
static struct pbft_view_change *vc(u32 sender, u64 view, u64 h, const struct claim *c)
{
	struct pbft_view_change *m = calloc(1, 4096);
	u8 *p = m->body;

	m->hdr.sender = cpu_to_le32(sender);
	m->hdr.view = cpu_to_le64(view);
	m->h = cpu_to_le64(h);
	for (; c->kind; c++) {
		struct pbft_vc_c e = { cpu_to_le64(c->seq), digest(c->d) };
		struct pbft_vc_pq pq = { cpu_to_le64(c->seq), cpu_to_le64(c->view),
					 digest(c->d) };

		if (c->kind == 'C') {
			memcpy(p, &e, sizeof(e));
			p += sizeof(e);
			m->c_count = cpu_to_le32(le32_to_cpu(m->c_count) + 1);
			continue;
		}
		memcpy(p, &pq, sizeof(pq));
		p += sizeof(pq);
		if (c->kind == 'P')
			m->p_count = cpu_to_le32(le32_to_cpu(m->p_count) + 1);
		else
			m->q_count = cpu_to_le32(le32_to_cpu(m->q_count) + 1);
	}
	m->hdr.length = cpu_to_le32(p - (u8 *)m);
	return m;
}

#define VC(sender, view, h, ...) \
	vc(sender, view, h, (const struct claim[]){ __VA_ARGS__, { 0 } })
#define C0 { 'C', 0, 0, 'z' }

static struct pbft_vcset set_of(u32 n, u32 f)
{
	static struct pbft_voters voters;

	pbft_voters_init(&voters, &(struct pbft_config){ .n = n, .f = f });
	return (struct pbft_vcset){ .voters = &voters, .k = K, .l = L };
}

static void put(struct pbft_vcset *s, struct pbft_view_change *m)
{
	s->vc[s->count++] = m;
}

static void empty(struct pbft_vcset *s)
{
	while (s->count)
		free((void *)s->vc[--s->count]);
}

/* Return the digest that is decided for @seq as a letter, '0' for null, or '?' if undecided. */
static char decided(const struct pbft_vcset *s, u64 seq)
{
	struct pbft_digest d, null_d = digest('0');

	switch (pbft_decide(s, seq, NULL, NULL, &d)) {
	case PBFT_DECIDE_NULL:
		return '0';
	case PBFT_DECIDE_BATCH:
		return pbft_digest_eq(&d, &null_d) ? '0' : d.b[0];
	default:
		return '?';
	}
}

/* ---- which VIEW-CHANGEs are valid -------------------------------------------------- */

static bool valid(struct pbft_view_change *m)
{
	bool v = pbft_vc_valid(m, K, L);

	free(m);
	return v;
}

/* Build a VIEW-CHANGE with @count P entries that are individually well-formed. */
static struct pbft_view_change *many_p(u32 count)
{
	struct claim c[L + 3] = { { 'C', 0, 0, 'z' } };
	u32 i;

	for (i = 1; i <= count; i++)
		c[i] = (struct claim){ 'P', i, 2, 'a' };
	return vc(1, 3, 0, c);
}

static struct pbft_view_change *many_q(void)
{
	struct claim c[4 * L + 3] = { { 'C', 0, 0, 'z' } };
	u32 i;

	for (i = 0; i <= 4 * L; i++)
		c[i + 1] = (struct claim){ 'Q', i / 4 + 1, 8 - i % 4, 'a' + i % 4 };
	return vc(1, 9, 0, c);
}

static void test_valid(void)
{
	ok(valid(VC(1, 3, 0, C0, { 'P', 1, 2, 'a' }, { 'Q', 1, 2, 'a' }, { 'Q', 1, 1, 'b' })),
	   "a well-formed VIEW-CHANGE is valid");
	ok(!valid(VC(1, 0, 0, C0)), "a VIEW-CHANGE for view 0 is invalid");
	ok(!valid(VC(1, 3, 0, C0, { 'P', 1, 3, 'a' }, { 'Q', 1, 3, 'a' })),
	   "a VIEW-CHANGE with a P entry from its own view is invalid");
	ok(!valid(VC(1, 3, 0, C0, { 'Q', 1, 3, 'a' })),
	   "a VIEW-CHANGE with a Q entry from its own view is invalid");
	ok(!valid(VC(1, 3, 0, C0, { 'P', 1, 2, 'a' })),
	   "a VIEW-CHANGE with a P entry that is not in Q is invalid");
	ok(!valid(VC(1, 3, 0, C0, { 'P', 1, 2, 'a' }, { 'Q', 1, 1, 'a' })),
	   "a VIEW-CHANGE with a P entry later than its Q entry is invalid");
	ok(!valid(VC(1, 3, 0, C0, { 'P', L + 1, 2, 'a' }, { 'Q', L + 1, 2, 'a' })),
	   "a VIEW-CHANGE with a P entry above the window is invalid");
	ok(!valid(VC(1, 3, 8, { 'C', 8, 0, 'z' }, { 'P', 8, 2, 'a' }, { 'Q', 8, 2, 'a' })),
	   "a VIEW-CHANGE with a P entry at the stable checkpoint h is invalid");
	ok(!valid(VC(1, 3, 0, C0, { 'P', 1, 2, 'a' }, { 'P', 1, 1, 'b' }, { 'Q', 1, 2, 'a' },
		     { 'Q', 1, 1, 'b' })),
	   "a VIEW-CHANGE with two P entries for one sequence number is invalid");
	ok(!valid(VC(1, 3, 0, C0, { 'Q', 1, 2, 'a' }, { 'Q', 1, 1, 'a' })),
	   "a VIEW-CHANGE with one digest twice in Q is invalid");
	ok(!valid(VC(1, 9, 0, C0, { 'Q', 1, 7, 'a' }, { 'Q', 1, 6, 'b' }, { 'Q', 1, 5, 'c' },
		     { 'Q', 1, 4, 'd' }, { 'Q', 1, 3, 'e' })),
	   "a VIEW-CHANGE with five Q entries for one sequence number is invalid");
	ok(!valid(VC(1, 3, 0, C0, { 'C', 8, 0, 'z' }, { 'C', 16, 0, 'z' }, { 'C', 24, 0, 'z' },
		     { 'C', 32, 0, 'z' })),
	   "a VIEW-CHANGE with more C entries than the window has checkpoints is invalid");
	ok(!valid(many_p(L + 1)),
	   "a VIEW-CHANGE with more P entries than the window has numbers is invalid");
	ok(!valid(many_q()),
	   "a VIEW-CHANGE with more Q entries than four times the window is invalid");
	ok(!valid(VC(1, 3, 0, C0, { 'Q', 2, 1, 'a' }, { 'Q', 1, 1, 'a' })),
	   "a VIEW-CHANGE with unsorted Q entries is invalid");
	ok(!valid(VC(1, 3, 4, { 'C', 8, 0, 'z' })),
	   "a VIEW-CHANGE whose h is between checkpoints is invalid");
	ok(!valid(VC(1, 3, 0, { 'C', 3, 0, 'z' })),
	   "a VIEW-CHANGE with a C entry between checkpoints is invalid");
	ok(!valid(VC(1, 3, 16, { 'C', 8, 0, 'z' })),
	   "a VIEW-CHANGE with a C entry below h is invalid");
	ok(!valid(VC(1, 3, 1ull << 63, C0)), "a VIEW-CHANGE whose h is out of range is invalid");
}

/* ---- choosing the checkpoint from which the new view starts ------------------------ */

static s64 base_of(const struct pbft_vcset *s)
{
	struct pbft_digest d;
	u64 seq;

	return pbft_decide_base(s, &seq, &d) ? (s64)seq : -1;
}

static void test_base(void)
{
	struct pbft_vcset s = set_of(4, 1);

	put(&s, VC(0, 1, 0, C0));
	put(&s, VC(1, 1, 0, C0));
	ok(base_of(&s) == -1, "two VIEW-CHANGEs are too few to choose a starting checkpoint");
	put(&s, VC(2, 1, 0, C0));
	ok(base_of(&s) == 0, "a quorum without later checkpoints starts from checkpoint 0");
	empty(&s);

	put(&s, VC(0, 1, 0, C0, { 'C', 8, 0, 'x' }));
	put(&s, VC(1, 1, 0, C0, { 'C', 8, 0, 'x' }));
	put(&s, VC(2, 1, 0, C0));
	ok(base_of(&s) == 8,
	   "a checkpoint is chosen if f + 1 replicas have it and a quorum's h is not above it");
	empty(&s);

	put(&s, VC(0, 1, 0, C0, { 'C', 8, 0, 'x' }));
	put(&s, VC(1, 1, 0, C0, { 'C', 8, 0, 'y' }));
	put(&s, VC(2, 1, 0, C0));
	ok(base_of(&s) == 0, "a checkpoint with two conflicting digests is not chosen");
	empty(&s);

	put(&s, VC(0, 1, 8, { 'C', 8, 0, 'x' }));
	put(&s, VC(1, 1, 0, C0, { 'C', 8, 0, 'x' }));
	put(&s, VC(2, 1, 16, { 'C', 16, 0, 'q' }));
	ok(base_of(&s) == -1,
	   "an inflated h in one of three VIEW-CHANGEs blocks the choice of a checkpoint");
	put(&s, VC(3, 1, 0, C0, { 'C', 8, 0, 'x' }));
	ok(base_of(&s) == 8, "a fourth VIEW-CHANGE allows the choice despite an inflated h");
	empty(&s);
}

/*
 * Decide the new view's starting checkpoint in the crash model, and return its digest as a letter.
 * Empties @s.
 */
static char crash_base(struct pbft_vcset *s)
{
	const struct pbft_config cfg = { .n = 3, .f = 1, .crash_only = 1 };
	struct pbft_digest d = digest('?');
	u64 seq;

	s->voters = PBFT_VOTERS(&cfg);
	pbft_decide_base(s, &seq, &d);
	empty(s);
	return d.b[0];
}

static void test_crash_base(void)
{
	struct pbft_vcset s = set_of(3, 1);

	put(&s, VC(0, 1, 0, C0, { 'C', 8, 0, 'y' }));
	put(&s, VC(1, 1, 8, { 'C', 8, 0, 'x' }));
	ok(crash_base(&s) == 'x', "crash model: the stable digest wins over a damaged one");
	put(&s, VC(0, 1, 0, C0, { 'C', 8, 0, 'x' }));
	put(&s, VC(1, 1, 8, { 0 }));
	ok(crash_base(&s) == 'x', "an older release need not list the digest at its h");
}

/* ---- choosing the batch for each sequence number ----------------------------------- */

static void test_equivocation(void)
{
	struct pbft_vcset s = set_of(4, 1);

	/*
	 * Primary 0 proposed batch a to replicas 1 and 2, and batch b to replica 3. Replica 2
	 * committed a, and its VIEW-CHANGE arrives last.
	 */
	put(&s, VC(1, 1, 0, C0, { 'P', 1, 0, 'a' }, { 'Q', 1, 0, 'a' }));
	put(&s, VC(3, 1, 0, C0, { 'Q', 1, 0, 'b' }));
	put(&s, VC(0, 1, 0, C0, { 'Q', 1, 0, 'b' }));
	ok(decided(&s, 1) == '?',
	   "B1: equivocation and a false claim leave three VIEW-CHANGEs undecided");
	put(&s, VC(2, 1, 0, C0, { 'P', 1, 0, 'a' }, { 'Q', 1, 0, 'a' }));
	ok(decided(&s, 1) == 'a', "B1: the fourth VIEW-CHANGE decides for the committed batch");
	empty(&s);

	/*
	 * Batch a committed in view 0. Replica 3 falsely claims to have prepared b in view 4, and
	 * lists b twice in Q in the hope of being counted twice.
	 */
	put(&s, VC(1, 5, 0, C0, { 'P', 1, 0, 'a' }, { 'Q', 1, 0, 'a' }));
	put(&s, VC(2, 5, 0, C0, { 'P', 1, 0, 'a' }, { 'Q', 1, 0, 'a' }));
	put(&s, VC(3, 5, 0, C0, { 'P', 1, 4, 'b' }, { 'Q', 1, 4, 'b' }, { 'Q', 1, 4, 'b' }));
	ok(decided(&s, 1) == '?',
	   "B2: an invented P entry is not chosen, even if its sender lists it twice in Q");
	put(&s, VC(0, 5, 0, C0, { 'P', 1, 0, 'a' }, { 'Q', 1, 0, 'a' }));
	ok(decided(&s, 1) == 'a',
	   "B2: an invented P entry does not block the choice of the committed batch");
	empty(&s);
}

static void test_null(void)
{
	struct pbft_vcset s = set_of(4, 1);

	/*
	 * Only replica 0 prepared batch a, in view 0. View 1 chose a null batch, which replica 2
	 * committed.
	 */
	put(&s, VC(0, 2, 0, C0, { 'P', 1, 0, 'a' }, { 'Q', 1, 0, 'a' }));
	put(&s, VC(1, 2, 0, C0, { 'P', 1, 1, '0' }, { 'Q', 1, 1, '0' }, { 'Q', 1, 0, 'a' }));
	put(&s, VC(3, 2, 0, C0, { 'Q', 1, 0, 'a' }));
	ok(decided(&s, 1) == '?',
	   "B3: an old batch and a later null batch with one supporter are both undecided");
	put(&s, VC(2, 2, 0, C0, { 'P', 1, 1, '0' }, { 'Q', 1, 1, '0' }));
	ok(decided(&s, 1) == '0',
	   "B3: the later null batch is chosen once a second replica reports it");
	empty(&s);

	put(&s, VC(0, 1, 0, C0));
	put(&s, VC(1, 1, 0, C0));
	put(&s, VC(2, 1, 0, C0));
	ok(decided(&s, 1) == '0', "a null batch is chosen if no replica has prepared anything");
	ok(pbft_decide_null(&s, 1) && pbft_decide_null(&s, L),
	   "null is valid at both ends of the window if no replica has prepared anything");
	empty(&s);

	/*
	 * With n = 7, replica 4 has a stable checkpoint above sequence number 3, so it must not
	 * count towards the quorum for a null batch there.
	 */
	s = set_of(7, 2);
	put(&s, VC(0, 1, 0, C0));
	put(&s, VC(2, 1, 0, C0));
	put(&s, VC(4, 1, 8, { 'C', 8, 0, 'x' }));
	put(&s, VC(5, 1, 0, C0));
	put(&s, VC(6, 1, 0, C0));
	ok(decided(&s, 3) == '?',
	   "B5: a replica whose h is above a sequence number does not support null there");
	empty(&s);
}

/*
 * After many failed views, two replicas have evicted batch a from Q in favour of later batches. The
 * view change must still reach a decision.
 */
static void test_churn(void)
{
	struct pbft_vcset s = set_of(4, 1);

	put(&s, VC(0, 9, 0, C0, { 'P', 1, 1, 'a' }, { 'Q', 1, 1, 'a' }));
	put(&s, VC(1, 9, 0, C0, { 'Q', 1, 8, 'h' }, { 'Q', 1, 7, 'g' }, { 'Q', 1, 6, 'f' },
		   { 'Q', 1, 5, 'e' }));
	put(&s, VC(2, 9, 0, C0, { 'Q', 1, 8, 'h' }, { 'Q', 1, 7, 'g' }, { 'Q', 1, 6, 'f' },
		   { 'Q', 1, 5, 'e' }));
	ok(decided(&s, 1) != '?',
	   "B4: a decision is reached although two replicas evicted the batch from Q");
	empty(&s);
}

/* ---- against a reference implementation ---------------------------------------------- */

static const struct pbft_vc_pq *p_at(const struct pbft_view_change *m, u64 n)
{
	u32 i;

	for (i = 0; i < le32_to_cpu(m->p_count); i++)
		if (le64_to_cpu(pbft_vc_ps(m)[i].seq) == n)
			return &pbft_vc_ps(m)[i];
	return NULL;
}

static s64 nth_view(const struct pbft_view_change *m, u64 n, u32 nth)
{
	u32 i;

	for (i = 0; i < le32_to_cpu(m->q_count); i++)
		if (le64_to_cpu(pbft_vc_qs(m)[i].seq) == n && !nth--)
			return le64_to_cpu(pbft_vc_qs(m)[i].view);
	return -1;
}

static bool q_has(const struct pbft_view_change *m, u64 n, const struct pbft_digest *d, s64 v)
{
	u32 i;

	for (i = 0; i < le32_to_cpu(m->q_count); i++) {
		const struct pbft_vc_pq *q = &pbft_vc_qs(m)[i];

		if (le64_to_cpu(q->seq) == n && pbft_digest_eq(&q->digest, d) &&
		    (s64)le64_to_cpu(q->view) >= v)
			return true;
	}
	return false;
}

static bool plain_supports(const struct pbft_vcset *s, u64 n, const struct pbft_digest *d)
{
	u32 i, j;

	for (i = 0; i < s->count; i++) {
		const struct pbft_vc_pq *c = p_at(s->vc[i], n);
		u32 a1 = 0, a2 = 0;
		s64 v;

		if (!c || le64_to_cpu(s->vc[i]->h) >= n || !pbft_digest_eq(&c->digest, d))
			continue;
		v = le64_to_cpu(c->view);
		for (j = 0; j < s->count; j++) {
			const struct pbft_vc_pq *p = p_at(s->vc[j], n);

			if (le64_to_cpu(s->vc[j]->h) >= n)
				continue;
			a1 += !p || (s64)le64_to_cpu(p->view) < v ||
			      ((s64)le64_to_cpu(p->view) == v && pbft_digest_eq(&p->digest, d));
			a2 += q_has(s->vc[j], n, d, v) || nth_view(s->vc[j], n, 1) >= v;
		}
		if (a1 >= s->voters->quorum && a2 >= s->voters->byzantine + 1)
			return true;
	}
	return false;
}

static bool plain_null(const struct pbft_vcset *s, u64 n)
{
	u32 count = 0, j;
	s64 u;

	/*
	 * Find the largest view u such that f + 1 replicas have each pre-prepared two digests at @n
	 * in view u or later.
	 */
	for (u = 20; u >= 0; u--) {
		u32 reach = 0;

		for (j = 0; j < s->count; j++)
			reach += le64_to_cpu(s->vc[j]->h) < n && nth_view(s->vc[j], n, 1) >= u;
		if (reach > s->voters->byzantine)
			break;
	}
	for (j = 0; j < s->count; j++) {
		const struct pbft_vc_pq *p = p_at(s->vc[j], n);

		count += le64_to_cpu(s->vc[j]->h) < n && (!p || (s64)le64_to_cpu(p->view) < u);
	}
	return count >= s->voters->quorum;
}

static struct pbft_view_change *random_vc(u32 sender)
{
	struct claim c[16] = { C0 };
	u32 n = 1, i, q = rand() % 5;
	u64 view = 12, p_view = 0;
	char pd = 0, last = 'a';
	struct claim qs[4];

	/*
	 * Fill the pre-prepared set Q with up to four digests, in descending views. The prepared
	 * set P may get one of these digests, with a view no higher than its view in Q.
	 */
	for (i = 0; i < q && i < 4; i++) {
		view -= 1 + rand() % 3;
		qs[i] = (struct claim){ 'Q', 5, view, last };
		last += 1 + rand() % 2;
	}
	q = i;
	if (q && rand() % 3) {
		i = rand() % q;
		pd = rand() % 4 ? qs[i].d : '0';
		if (pd == '0')
			qs[i].d = '0';
		p_view = qs[i].view - rand() % (qs[i].view + 1) % 2;
	}
	if (pd)
		c[n++] = (struct claim){ 'P', 5, p_view, pd };
	for (i = 0; i < q; i++)
		c[n++] = qs[i];
	c[n].kind = 0;
	return vc(sender, 13, rand() % 6 ? 0 : 8, c);
}

static void test_random(void)
{
	static const struct { u8 n, f; } sizes[] = { { 4, 1 }, { 5, 1 }, { 6, 1 }, { 7, 2 } };
	u32 round, i, bad = 0, yes = 0, none = 0, invalid = 0;
	char name;

	srand(1);
	for (round = 0; round < 40000; round++) {
		u32 at = round % ARRAY_SIZE(sizes);
		struct pbft_vcset s = set_of(sizes[at].n, sizes[at].f);
		u32 count = s.voters->quorum + rand() % (s.voters->n - s.voters->quorum + 1);

		for (i = 0; i < count; i++) {
			put(&s, random_vc(i));
			invalid += le64_to_cpu(s.vc[i]->h) == 0 &&
				   !pbft_vc_valid(s.vc[i], K, L);
		}
		for (name = 'a'; name <= 'j'; name++) {
			struct pbft_digest d = digest(name == 'j' ? '0' : name);
			bool want = plain_supports(&s, 5, &d);

			yes += want;
			bad += want != pbft_decide_supports(&s, 5, &d);
		}
		bad += plain_null(&s, 5) != pbft_decide_null(&s, 5);
		none += decided(&s, 5) == '?';
		empty(&s);
	}
	ok(!bad, "conditions A1, A2 and B match a reference implementation on 40000 random sets");
	ok(!invalid, "the random sets consist of valid VIEW-CHANGEs");
	ok(yes > 1000 && none > 1000,
	   "the random sets cover different outcomes (%u supported, %u undecided)",
	   yes, none);
}

/* ---- the stable checkpoint that a set of VIEW-CHANGEs proves ----------------------- */

/*
 * Return the stable checkpoint that @count VIEW-CHANGEs prove if they report the checkpoints @h[].
 */
static u64 h_of(u32 n, u32 f, u32 count, const u64 *h)
{
	struct pbft_vcset s = set_of(n, f);
	u64 result;
	u32 i;

	for (i = 0; i < count; i++)
		put(&s, VC(i, 1, h[i], C0));
	result = pbft_decide_h(&s);
	empty(&s);
	return result;
}

static void test_h(void)
{
	static const u64 rising[] = { 0, 8, 16, 24 }, mixed[] = { 8, 24, 0, 16 };
	static const u64 inflated[] = { 8, 8, 8000, 0 }, seven[] = { 40, 8, 32, 16, 24, 0, 8 };

	ok(h_of(4, 1, 4, rising) == 16 && h_of(4, 1, 4, mixed) == 16,
	   "the proven stable checkpoint is the (f + 1)-th largest h, in any order");
	ok(h_of(4, 1, 3, inflated) == 8,
	   "one Byzantine replica cannot raise the proven stable checkpoint");
	ok(h_of(7, 2, 7, seven) == 24 && h_of(7, 2, 5, seven) == 24,
	   "two of seven replicas cannot raise the proven stable checkpoint");
	ok(h_of(4, 1, 1, rising + 3) == 0 && h_of(4, 1, 2, rising + 2) == 16,
	   "f VIEW-CHANGEs prove no stable checkpoint, and f + 1 prove their lowest");
}

static bool not_here(void *arg, u64 seq, const struct pbft_digest *d, bool endorsed)
{
	++*(u32 *)arg;
	return false;
}

/*
 * A prepared (P) entry that appears in all VIEW-CHANGEs must be evaluated only once. With 64
 * replicas, evaluating it once per VIEW-CHANGE would occupy a whole CPU for as long as the entry's
 * batch is missing.
 */
static void test_judged_once(void)
{
	struct pbft_vcset s = set_of(64, 21);
	struct pbft_digest d;
	u32 i, judged = 0;

	for (i = 0; i < s.voters->n; i++)
		put(&s, VC(i, 3, 0, C0, { 'P', 1, 2, 'A' }, { 'Q', 1, 2, 'A' }));
	ok(pbft_decide(&s, 1, not_here, &judged, &d) == PBFT_UNDECIDED && judged == 1,
	   "a P entry that all replicas share is evaluated once, not %u times", s.voters->n);
	empty(&s);
}

/*
 * Build a VIEW-CHANGE with two ranges of lost votes, and return whether it is valid. The first
 * range starts at sequence number 5 in view 1, and the second at @from in @view.
 */
static bool valid_lost(u64 from, u64 view)
{
	struct pbft_view_change *m = VC(1, 3, 0, C0);
	const struct pbft_vc_lost lost[] = {
		{ cpu_to_le64(5), cpu_to_le64(1) }, { cpu_to_le64(from), cpu_to_le64(view) },
	};
	u32 len = le32_to_cpu(m->hdr.length);

	memcpy((u8 *)m + len, lost, sizeof(lost));
	m->lost_count = cpu_to_le32(ARRAY_SIZE(lost));
	m->hdr.length = cpu_to_le32(len + sizeof(lost));
	return valid(m);
}

static void test_lost(void)
{
	ok(valid_lost(6, 2) && !valid_lost(5, 2) && !valid_lost(6, 1),
	   "ranges of lost votes must ascend in sequence number and view");
	ok(!valid_lost(6, 3), "a range of lost votes must be from a view before the VIEW-CHANGE's");
}

int main(void)
{
	test_valid();
	test_lost();
	test_base();
	test_crash_base();
	test_equivocation();
	test_null();
	test_churn();
	test_random();
	test_judged_once();
	test_h();
	return done_testing();
}
