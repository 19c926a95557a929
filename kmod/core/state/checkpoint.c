// SPDX-License-Identifier: GPL-2.0
/*
 * Checkpoints (section 4.3 of the paper): our own, the low water mark h, and the CHECKPOINT
 * messages of all replicas, which the code calls claims. A checkpoint is stable if a quorum of
 * CHECKPOINTs match, or if f + 1 replicas report it as stable. f + 1 matching CHECKPOINTs are
 * enough to fetch the state, because one of them is from a correct replica.
 *
 * Within the window there is one slot for each sender and checkpoint. Above the window each sender
 * has only two slots, which bounds what it can make us store. One holds the highest checkpoint that
 * it reports as stable, which can move our window. The other holds its highest CHECKPOINT, stable
 * or not, because the quorum for that checkpoint may need us to fetch its state first.
 */
#include "core/internal.h"

static struct pbft_ck_claim *claim_at(const struct pbft_core *c, u64 seq, u32 from)
{
	return &c->claims[seq / c->cfg.k % c->ck_ring * c->n + from];
}

static struct pbft_ck_claim *claim_high(const struct pbft_core *c, u32 from, bool stable)
{
	return &c->claims_high[stable ? c->n + from : from];
}

/*
 * Return the CHECKPOINT that replica @from sent for @seq, or NULL if there is none or it expired.
 */
static struct pbft_ck_claim *claim_of(const struct pbft_core *c, u64 seq, u32 from)
{
	struct pbft_ck_claim *cl;

	if (seq <= pbft_high(c)) {
		cl = claim_at(c, seq, from);
	} else {
		cl = claim_high(c, from, true);
		if (cl->seq != seq)
			cl = claim_high(c, from, false);
	}
	if (cl->seq != seq || !seq)
		return NULL;
	return from == c->self || pbft_vote_fresh(c, cl->heard) ? cl : NULL;
}

/* Have we accepted a NEW-VIEW that starts from checkpoint (@seq, @d), whose state we lack? */
static bool is_base(const struct pbft_core *c, u64 seq, const struct pbft_digest *d)
{
	u32 i;

	for (i = 0; i < c->own_count; i++)
		if (c->own[i].seq == seq && !c->own[i].held &&
		    pbft_digest_eq(&c->own[i].d, d))
			return true;
	return false;
}

/*
 * Return the replicas that sent a CHECKPOINT for (@seq, @d). *@stable is set to those of them that
 * report it as stable.
 */
static u64 claimers(const struct pbft_core *c, u64 seq, const struct pbft_digest *d, u64 *stable)
{
	u64 who = 0;
	u32 i;

	*stable = 0;
	for (i = 0; i < c->n; i++) {
		const struct pbft_ck_claim *cl = claim_of(c, seq, i);

		if (!cl || !pbft_digest_eq(&cl->d, d))
			continue;
		who |= BIT_ULL(i);
		*stable |= (u64)cl->stable << i;
	}
	return who;
}

/*
 * May we fetch the state of checkpoint @cl? That state must be correct, and some replica must be
 * able to serve it. Both hold if @cl is stable, or if f + 1 replicas sent matching CHECKPOINTs.
 *
 * If the NEW-VIEW that we accepted starts from @cl, the NEW-VIEW proves @cl correct, and one
 * CHECKPOINT is enough. We cannot wait for more CHECKPOINTs, because the other replicas may have
 * lost the state of @cl. Nor can we catch up without that state, because no replica votes on the
 * batches before @cl any more.
 */
static bool certified(const struct pbft_core *c, const struct pbft_ck_claim *cl)
{
	u64 stable, who = claimers(c, cl->seq, &cl->d, &stable);

	return pbft_has_survivor(&c->voters, who) || pbft_has_honest(&c->voters, stable) ||
	       (who && is_base(c, cl->seq, &cl->d));
}

/*
 * Find the highest checkpoint whose state we may safely fetch. If no checkpoint has enough
 * CHECKPOINT messages, fall back to our last stable checkpoint, because peers no longer resend
 * their CHECKPOINTs for it.
 */
bool pbft_claim_best(const struct pbft_core *c, struct pbft_ck_claim *best)
{
	bool found = false;
	u64 seq;
	u32 i;

	for (i = 0; i < 2 * c->n; i++) {
		const struct pbft_ck_claim *cl = &c->claims_high[i];

		if (cl->seq > c->executed.seq && (!found || cl->seq > best->seq) &&
		    certified(c, cl)) {
			*best = *cl;
			found = true;
		}
	}
	for (seq = pbft_high(c); !found && seq >= c->h && seq > c->executed.seq;
	     seq -= c->cfg.k) {
		for (i = 0; i < c->n && !found; i++) {
			const struct pbft_ck_claim *cl = claim_of(c, seq, i);

			found = cl && certified(c, cl);
			if (found)
				*best = *cl;
		}
	}
	if (!found && c->stable.seq > c->executed.seq) {
		*best = c->stable;
		found = true;
	}
	return found;
}

struct pbft_ck_own *pbft_own_find(struct pbft_core *c, u64 seq)
{
	u32 i;

	for (i = 0; i < c->own_count; i++)
		if (c->own[i].seq == seq && c->own[i].held)
			return &c->own[i];
	return NULL;
}

/*
 * Insert @e into our sorted list of checkpoints. At the same sequence number, an entry whose state
 * we hold takes precedence over an entry with only a digest.
 */
static void own_add(struct pbft_core *c, const struct pbft_ck_own *e)
{
	u32 i = 0;

	while (i < c->own_count && c->own[i].seq < e->seq)
		i++;
	if (i < c->own_count && c->own[i].seq == e->seq) {
		if (e->held || !c->own[i].held)
			c->own[i] = *e;
		return;
	}
	if (c->own_count == c->own_cap) {
		if (!e->held || c->own[c->own_count - 1].held || i == c->own_count)
			return;
		c->own_count--;
	}
	memmove(&c->own[i + 1], &c->own[i], (c->own_count - i) * sizeof(*e));
	c->own[i] = *e;
	c->own_count++;
}

static void own_prune(struct pbft_core *c)
{
	u32 i = 0;

	while (i < c->own_count && c->own[i].seq < c->h)
		i++;
	c->own_count -= i;
	memmove(&c->own[0], &c->own[i], c->own_count * sizeof(c->own[0]));
}

void pbft_add_base(struct pbft_core *c, u64 seq, const struct pbft_digest *d)
{
	struct pbft_ck_own e = { .seq = seq, .d = *d };

	if (seq >= c->h)
		own_add(c, &e);
}

struct pbft_buf *pbft_checkpoint_message(struct pbft_core *c,
					 const struct pbft_ck_own *own)
{
	struct pbft_buf *buf = pbft_msg(c, PBFT_CHECKPOINT,
					sizeof(struct pbft_checkpoint), c->view,
					own->seq);
	struct pbft_checkpoint *m;
	bool stable = own->seq == c->h && c->stable.seq == c->h &&
		      pbft_digest_eq(&c->stable.d, &own->d);

	if (!buf)
		return NULL;
	m = (void *)buf->data;
	m->digest = own->d;
	m->app = own->app;
	m->chain = own->chain;
	m->time = cpu_to_le64(own->time);
	m->flags = cpu_to_le32(stable ? PBFT_CK_STABLE : 0);
	m->reserved = 0;
	return buf;
}

/* ---- journal records ------------------------------------------------------ */

/* Emit the journal record of a checkpoint with state digest @app. This allocates no memory. */
static void persist_claim(struct pbft_core *c, u8 code, u64 seq, u64 time,
			  const struct pbft_digest *chain, const struct pbft_digest *app)
{
	struct pbft_out *out = pbft_emit(c, PBFT_OUT_PERSIST);

	if (!out)
		return;
	out->code = code;
	out->view = c->view;
	out->again = c->again;
	out->digest = *app;
	out->head.seq = seq;
	out->head.time = time;
	out->head.chain = *chain;
}

static void persist_h(struct pbft_core *c)
{
	if (c->stable.seq == c->h)
		persist_claim(c, PBFT_REC_STABLE, c->h, c->stable.time,
			      &c->stable.chain, &c->stable.app);
	else
		pbft_persist(c, PBFT_REC_RAISED, c->h, c->view, NULL, NULL, NULL);
	if (!c->again)
		c->window_at = c->persists;
}

static void persist_own(struct pbft_core *c, const struct pbft_ck_own *own)
{
	if (own->held)
		persist_claim(c, PBFT_REC_CHECKPOINT, own->seq, own->time, &own->chain,
			      &own->app);
	else
		pbft_persist(c, PBFT_REC_BASE, own->seq, c->view, &own->d, NULL, NULL);
}

/*
 * Record in the journal that our state differs from the stable checkpoint. We write a checkpoint of
 * our own with a deliberately wrong digest, followed by the stable one. After a restart, replay
 * then detects the mismatch again and resumes fetching a correct state.
 */
static void persist_repair(struct pbft_core *c)
{
	static const struct pbft_digest wrong;

	persist_claim(c, PBFT_REC_CHECKPOINT, c->stable.seq, c->stable.time, &c->stable.chain,
		      &wrong);
	persist_claim(c, PBFT_REC_STABLE, c->stable.seq, c->stable.time, &c->stable.chain,
		      &c->stable.app);
}

void pbft_persist_checkpoints(struct pbft_core *c)
{
	u32 i;

	if (c->repairing)
		persist_repair(c);
	if (c->h)
		persist_h(c);
	for (i = 0; i < c->own_count; i++)
		persist_own(c, &c->own[i]);
}

void pbft_own_restore(struct pbft_core *c, const struct pbft_ck_claim *claim)
{
	struct pbft_ck_own e = {
		.seq = claim->seq, .held = true, .d = claim->d, .app = claim->app,
		.chain = claim->chain, .time = claim->time,
	};

	if (e.seq < c->h)
		return;
	/*
	 * An earlier journal record may have begun the repair of a damaged state. We took this
	 * checkpoint after that record, so the repair had finished before the restart.
	 */
	if (c->repairing) {
		c->repairing = false;
		c->fetching = false;
	}
	own_add(c, &e);
	if (e.seq && e.seq <= pbft_high(c))
		*claim_at(c, e.seq, c->self) = *claim;
}

/* ---- stable checkpoints and the low water mark ---------------------------- */

/*
 * The low water mark has risen. Move the CHECKPOINT messages that the log window now covers from
 * claims_high[] to their regular slots.
 */
static void move_high_claims(struct pbft_core *c)
{
	u32 i;

	for (i = 0; i < 2 * c->n; i++) {
		struct pbft_ck_claim *hi = &c->claims_high[i];

		if (!hi->seq || hi->seq > pbft_high(c))
			continue;
		if (hi->seq >= c->h)
			*claim_at(c, hi->seq, i % c->n) = *hi;
		hi->seq = 0;
	}
}

/*
 * Our application's state differs from the stable checkpoint @proof, so stop using it and fetch a
 * correct one. Also discard our later checkpoints and cached replies. They come from the wrong
 * state, so sending them would make us one more faulty replica.
 */
static void discard_diverged(struct pbft_core *c, const struct pbft_ck_claim *proof)
{
	u32 i, kept = 0;

	for (i = 0; i < c->own_count; i++) {
		struct pbft_ck_own *own = &c->own[i];

		if (own->held && own->seq > proof->seq) {
			claim_at(c, own->seq, c->self)->seq = 0;
			continue;
		}
		if (own->seq == proof->seq) {
			own->held = false;
			own->d = proof->d;
		}
		c->own[kept++] = *own;
	}
	c->own_count = kept;
	pbft_replies_drop(c);
	c->repairing = true;
	pbft_set_fetch_target(c, proof);
}

static void check_own(struct pbft_core *c, const struct pbft_ck_claim *proof)
{
	const struct pbft_ck_own *own = pbft_own_find(c, proof->seq);

	if (own && !pbft_digest_eq(&own->d, &proof->d))
		discard_diverged(c, proof);
}

void pbft_raise_h(struct pbft_core *c, u64 seq, const struct pbft_ck_claim *proof)
{
	u64 old = c->h, n;

	if (seq <= old) {
		if (seq < old || !proof)
			return;
		/*
		 * A NEW-VIEW had already raised our low water mark to here. Only now do we have
		 * proof that this checkpoint is stable.
		 */
		if (c->stable.seq != seq) {
			c->stable = *proof;
			persist_h(c);
		}
		check_own(c, proof);
		return;
	}
	pbft_disks_stable(c);
	c->h = seq;
	if (proof)
		c->stable = *proof;
	for (n = old + 1; n <= min(seq, old + c->cfg.l); n++) {
		struct pbft_slot *s = pbft_slot(c, n);

		if (!s)
			continue;
		pbft_slot_leave_view(c, s);
		pbft_slot_drop_pq(s);
	}
	own_prune(c);
	move_high_claims(c);
	c->next_seq = max(c->next_seq, seq + 1);
	c->quorum_lost = false;
	c->status_soon |= seq < c->restart_floor;	/* for pbft_read_floor_approach() */
	c->cnt.stable++;
	persist_h(c);
	/*
	 * Let the application discard old snapshots. It keeps those of the last L sequence numbers,
	 * because a peer may still be fetching one.
	 */
	if (seq > c->cfg.l)
		pbft_emit_task(c, PBFT_OUT_DISCARD, seq - c->cfg.l);
	pbft_event(c, PBFT_EV_STABLE, seq, 0);
	if (proof)
		check_own(c, proof);
	pbft_trigger(c, PBFT_TRIGGER_H);
}

static void report_wrong(struct pbft_core *c, u32 from, u64 seq)
{
	if (from == c->self)
		return;
	c->cnt.evidence++;
	pbft_event(c, PBFT_EV_EVIDENCE, seq, from);
}

/*
 * Report the replicas whose CHECKPOINT contradicts @proof, which is about to become stable. Our own
 * state may be the damaged one, so it plays no part in this.
 */
static void report_dissent(struct pbft_core *c, const struct pbft_ck_claim *proof)
{
	u32 i;

	for (i = 0; i < c->n; i++) {
		const struct pbft_ck_claim *cl = claim_of(c, proof->seq, i);

		if (cl && !pbft_digest_eq(&cl->d, &proof->d))
			report_wrong(c, i, proof->seq);
	}
}

void pbft_claim_count(struct pbft_core *c)
{
	const struct pbft_ck_claim *claim = c->claimed;
	u64 stable, who = claimers(c, claim->seq, &claim->d, &stable);

	if (pbft_is_quorum(&c->voters, who) || pbft_has_honest(&c->voters, stable)) {
		struct pbft_ck_claim proof = *claim;

		if (proof.seq != c->stable.seq)
			report_dissent(c, &proof);
		pbft_raise_h(c, proof.seq, &proof);
	}
}

/* ---- storing CHECKPOINT messages ------------------------------------------ */

/*
 * Store a CHECKPOINT from replica @from. It replaces an earlier one even if the digests differ,
 * because the replica may have repaired its state.
 *
 * This is safe, because every quorum still contains f + 1 correct replicas. A Byzantine replica
 * that changes its CHECKPOINT gains no more than by sending different ones to different replicas.
 */
static void add_claim(struct pbft_core *c, u32 from, const struct pbft_ck_claim *claim)
{
	struct pbft_ck_claim *at;

	if (claim->seq < c->h || !claim->seq)
		return;
	if (claim->seq > pbft_high(c)) {
		at = claim_high(c, from, claim->stable);
		if (claim->seq < at->seq)
			return;
	} else {
		at = claim_at(c, claim->seq, from);
	}
	if (at->seq == claim->seq && pbft_digest_eq(&at->d, &claim->d)) {
		at->stable = claim->stable || (at->stable && pbft_vote_fresh(c, at->heard));
	} else {
		/* Of two digests for one checkpoint, at least one is wrong. */
		if (at->seq == claim->seq ||
		    (claim->seq == c->stable.seq && !pbft_digest_eq(&claim->d, &c->stable.d)))
			report_wrong(c, from, claim->seq);
		*at = *claim;
	}
	at->heard = c->now;
	c->claimed = at;
	pbft_trigger(c, PBFT_TRIGGER_CLAIM);
}

void pbft_claims_limit(struct pbft_core *c, u32 from, u64 done, u64 h)
{
	struct pbft_ck_claim *high = claim_high(c, from, false);
	struct pbft_ck_claim *stable = claim_high(c, from, true);
	u64 seq;

	if (high->seq > done || !pbft_vote_fresh(c, high->heard))
		high->seq = 0;
	if (stable->seq > h || !pbft_vote_fresh(c, stable->heard))
		stable->seq = 0;
	for (seq = c->h; seq <= pbft_high(c); seq += c->cfg.k) {
		struct pbft_ck_claim *cl = claim_at(c, seq, from);

		if (cl->seq > done)
			cl->seq = 0;
		else if (cl->seq > h)
			cl->stable = false;
	}
}

void pbft_claims_end(struct pbft_core *c, u32 from)
{
	u64 seq;

	claim_high(c, from, false)->seq = 0;
	claim_high(c, from, true)->seq = 0;
	for (seq = c->h + c->cfg.k; seq <= pbft_high(c); seq += c->cfg.k)
		claim_at(c, seq, from)->seq = 0;
}

void pbft_own_checkpoint(struct pbft_core *c, u64 seq,
			 const struct pbft_digest *app,
			 const struct pbft_log_head *head)
{
	struct pbft_ck_own e = {
		.seq = seq, .held = true, .app = *app, .chain = head->chain,
		.time = head->time,
	};
	struct pbft_ck_claim claim = {
		.seq = seq, .app = *app, .chain = head->chain, .time = head->time,
	}, *mine;

	pbft_checkpoint_digest(&e.d, &c->wire, seq, app, &head->chain, head->time);
	claim.d = e.d;
	if (seq < c->h)
		return;
	if (seq == c->h && c->stable.seq == seq &&
	    !pbft_digest_eq(&c->stable.d, &e.d)) {
		discard_diverged(c, &c->stable);
		return;
	}
	c->cnt.checkpoints++;
	own_add(c, &e);
	persist_own(c, &e);
	pbft_send(c, pbft_others(c), PBFT_AUTH_MAC, pbft_checkpoint_message(c, &e));
	/*
	 * Drop any CHECKPOINT that we recorded for @seq earlier, so that the new one replaces it.
	 * The earlier one may have been computed from a damaged state.
	 */
	mine = claim_of(c, seq, c->self);
	if (mine)
		mine->seq = 0;
	add_claim(c, c->self, &claim);
}

void pbft_on_checkpoint(struct pbft_core *c, const struct pbft_packet *pkt)
{
	const struct pbft_checkpoint *m = pkt->data;
	struct pbft_ck_claim claim = {
		.seq = pkt->head.seq,
		.stable = le32_to_cpu(m->flags) & PBFT_CK_STABLE,
		.d = m->digest, .app = m->app, .chain = m->chain,
		.time = le64_to_cpu(m->time),
	};
	struct pbft_digest d;

	if (claim.seq % c->cfg.k)
		return;
	pbft_checkpoint_digest(&d, &c->wire, claim.seq, &claim.app, &claim.chain,
			       claim.time);
	if (!pbft_digest_eq(&d, &m->digest))
		return;
	add_claim(c, pkt->head.sender, &claim);
}
