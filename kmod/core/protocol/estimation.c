// SPDX-License-Identifier: GPL-2.0
/*
 * The estimation protocol tells a replica that has lost its votes when it may vote again (Castro
 * and Liskov 2002, section 4.3.2). The replica has forgotten its earlier votes, but must not
 * contradict them. So it asks its peers for their checkpoints and views, and computes upper bounds
 * on the sequence numbers and views in which it may have voted.
 *
 * Documentation/internals/protocol.rst derives the bound on views. Below, q is the quorum size, and
 * L is the size of the log window.
 *
 *	c_M	a checkpoint reported by a peer, such that n - q + f + 1 peers report
 *		none higher and f + 1 report having prepared that far
 *	H_M	= c_M + L: the replica has voted for no sequence number above H_M
 *	V_M	the least view such that n - q + f + 1 peers report none higher: the
 *		replica has sent no VIEW-CHANGE for a view above V_M + 1
 *
 * The replica votes above H_M in views above V_M + 1, once H_M is stable. Until then it still
 * learns which batches commit, executes them, replies to clients and takes checkpoints, because
 * none of these actions is a vote. Its peers help: the primary pads the log to H_M with null
 * batches, and replicas in a lower view change to the next one. This help is limited in extent and
 * rate, which bounds the harm that a faulty replica can do by asking for it.
 */
#include "core/internal.h"

/*
 * The most view changes that we start on behalf of one peer in each rate-limit interval (see
 * renew_quota()). That is enough for a peer that has lost its votes to reach a view in which it may
 * vote again.
 */
#define REJOIN_VIEWS	3
#define REJOIN_SLOWEST	360
/*
 * A peer that has lost its votes may ask (by REJOIN) for a view at most this far ahead of ours. The
 * peer asks for its estimate of the current view plus 2, and that estimate may be one above the
 * view of a quorum's correct replicas.
 */
#define REJOIN_AHEAD	3

/* A replica that has lost its votes may not vote while it could contradict a forgotten vote. */
bool pbft_may_vote_in(const struct pbft_core *c, u64 view)
{
	return !c->rollback.waits &&
	       (!c->estimation.active ||
		(c->estimation.estimated && c->h >= c->estimation.point &&
		 view >= c->estimation.min_view));
}

bool pbft_may_vote(const struct pbft_core *c)
{
	return pbft_may_vote_in(c, c->view);
}

void pbft_estimation_discard(struct pbft_core *c, u64 who)
{
	u32 i;

	c->estimation.heard &= ~who;
	for (i = 0; i < c->n; i++) {
		if (!(who & BIT_ULL(i)))
			continue;
		c->estimation.c[i] = U64_MAX;
		c->estimation.v[i] = U64_MAX;
		c->estimation.p[i] = 0;
	}
}

void pbft_estimation_start(struct pbft_core *c)
{
	memset(&c->estimation, 0, sizeof(c->estimation));
	c->estimation.active = true;
	c->estimation.nonce = pbft_nonce(c);
	pbft_estimation_discard(c, ~0ULL);
}

static void send_query(struct pbft_core *c)
{
	struct pbft_buf *buf = pbft_msg(c, PBFT_QUERY_STABLE,
					sizeof(struct pbft_query_stable), c->view, 0);

	if (buf)
		((struct pbft_query_stable *)buf->data)->nonce =
			cpu_to_le64(c->estimation.nonce);
	pbft_send(c, pbft_others(c), PBFT_AUTH_MAC, buf);
}

static void send_rejoin(struct pbft_core *c, u64 point, u64 view)
{
	struct pbft_buf *buf = pbft_msg(c, PBFT_REJOIN, sizeof(struct pbft_rejoin),
					view, point);

	if (buf)
		((struct pbft_rejoin *)buf->data)->h = cpu_to_le64(c->h);
	pbft_send(c, pbft_others(c), PBFT_AUTH_MAC, buf);
}

/* The proposer is not to blame for null batches that another replica has asked for. */
static void note_asked(struct pbft_core *c, u32 by, u64 point)
{
	if (by != c->proposer)
		c->disks.asked_until = max(c->disks.asked_until, point);
}

/*
 * Ask the proposer to fill the log with null batches up to checkpoint @point. This reuses the
 * REJOIN message, by which a recovering replica asks for null batches or a view change. It causes
 * no view change here, because peers start one only if the sender has already reached the
 * checkpoint that the REJOIN names.
 */
void pbft_request_padding(struct pbft_core *c, u64 point)
{
	if (c->has_turns)
		c->pad_until = max(c->pad_until, point);
	note_asked(c, c->self, point);
	send_rejoin(c, point, c->view);
}

void pbft_request_checkpoint(struct pbft_core *c)
{
	u64 seen = max(c->max_seen, c->h);

	seen = max(seen, c->fetch.seq);
	pbft_request_padding(c, (seen / c->cfg.k + 1) * c->cfg.k);
}

void pbft_estimation_tick(struct pbft_core *c)
{
	if (!c->estimation.active || pbft_within(c, c->estimation.asked, c->cfg.t_status))
		return;
	c->estimation.asked = c->now;
	if (!c->estimation.estimated || c->estimation.heard != pbft_others(c))
		send_query(c);
	if (c->estimation.estimated)
		send_rejoin(c, c->estimation.point, c->estimation.min_view);
}

/*
 * End the recovery from lost votes, and vote again, once no new vote can contradict a lost one.
 */
void pbft_estimation_check(struct pbft_core *c)
{
	if (!c->estimation.active || !c->estimation.estimated || c->h < c->estimation.point ||
	    c->view < c->estimation.min_view || c->pending)
		return;
	c->estimation.active = false;
	pbft_persist(c, PBFT_REC_REMEMBERS, 0, 0, NULL, NULL, NULL);
	pbft_event(c, PBFT_EV_RECOVERED, c->h, 0);
}

/* ---- estimating how far we may have voted before we lost our votes -------- */

static bool checkpoint_estimate(const struct pbft_core *c, u64 *out)
{
	bool found = false;
	u32 i, j;

	for (i = 0; i < c->n; i++) {
		u64 below = 0, prepared = 0;

		if (!(c->estimation.heard & BIT_ULL(i)))
			continue;
		for (j = 0; j < c->n; j++) {
			if (!(c->estimation.heard & BIT_ULL(j)))
				continue;
			below |= (u64)(c->estimation.c[j] <= c->estimation.c[i]) << j;
			prepared |= (u64)(c->estimation.p[j] >= c->estimation.c[i]) << j;
		}
		if (pbft_intersects_quorums(&c->voters, below) &&
		    pbft_has_honest(&c->voters, prepared) &&
		    (!found || c->estimation.c[i] < *out)) {
			*out = c->estimation.c[i];
			found = true;
		}
	}
	return found;
}

static bool view_estimate(const struct pbft_core *c, u64 *out)
{
	bool found = false;
	u32 i, j;

	for (i = 0; i < c->n; i++) {
		u64 below = 0;

		if (!(c->estimation.heard & BIT_ULL(i)))
			continue;
		for (j = 0; j < c->n; j++)
			below |= (u64)(c->estimation.v[j] <= c->estimation.v[i]) << j;
		if (pbft_intersects_quorums(&c->voters, below & c->estimation.heard) &&
		    (!found || c->estimation.v[i] < *out)) {
			*out = c->estimation.v[i];
			found = true;
		}
	}
	return found;
}

void pbft_on_reply_stable(struct pbft_core *c, const struct pbft_packet *pkt)
{
	const struct pbft_reply_stable *m = pkt->data;
	u32 i = pkt->head.sender;
	u64 ck, view;

	if (!c->estimation.active || le64_to_cpu(m->nonce) != c->estimation.nonce ||
	    pkt->head.seq % c->cfg.k || pkt->head.seq > U64_MAX / 2 ||
	    pkt->head.view > S64_MAX - 2)
		return;
	c->estimation.heard |= BIT_ULL(i);
	c->estimation.c[i] = min(c->estimation.c[i], pkt->head.seq);
	c->estimation.v[i] = min(c->estimation.v[i], pkt->head.view);
	c->estimation.p[i] = max(c->estimation.p[i], le64_to_cpu(m->prepared));
	if (!checkpoint_estimate(c, &ck) || !view_estimate(c, &view))
		return;
	/*
	 * @ck and @view estimate how far we may have voted before we lost our votes. Every such
	 * estimate is a safe bound, so keep the lowest. An early one may have been inflated by a
	 * Byzantine replica's answer.
	 */
	if (!c->estimation.estimated) {
		c->estimation.estimated = true;
		c->estimation.point = ck + c->cfg.l;
		c->estimation.min_view = view + 2;
		c->status_soon = true;
	}
	c->estimation.point = min(c->estimation.point, ck + c->cfg.l);
	c->estimation.min_view = min(c->estimation.min_view, view + 2);
	pbft_trigger(c, PBFT_TRIGGER_ESTIMATE);
}

static u64 last_prepared(struct pbft_core *c)
{
	u64 seq;

	for (seq = pbft_high(c); seq > c->h; seq--) {
		struct pbft_slot *s = pbft_slot(c, seq);

		if (s && s->p_set)
			return seq;
	}
	return max(c->h, c->last_committed);
}

/*
 * Report our checkpoint and view to a peer that has lost its votes, unless we have lost ours too.
 */
void pbft_on_query_stable(struct pbft_core *c, const struct pbft_packet *pkt)
{
	const struct pbft_query_stable *q = pkt->data;
	struct pbft_reply_stable *m;
	struct pbft_buf *buf;
	u64 ck = c->h;

	if (!pbft_may_vote(c))
		return;
	if (c->own_count && c->own[c->own_count - 1].held)
		ck = max(ck, c->own[c->own_count - 1].seq);
	buf = pbft_msg(c, PBFT_REPLY_STABLE, sizeof(*m), c->view, ck);
	if (buf) {
		m = (void *)buf->data;
		m->nonce = q->nonce;
		m->prepared = cpu_to_le64(last_prepared(c));
	}
	pbft_send_limited(c, pkt->head.sender, PBFT_AUTH_MAC, buf);
}

/* ---- helping a recovering peer -------------------------------------------- */

/*
 * Return the maximum length of a peer's rate-limit interval. A peer that has lost its votes may
 * request only a few view changes per interval, and the interval grows while it keeps asking. The
 * maximum is long enough for some view to make progress even if all other replicas use up their
 * view changes one after another.
 */
static u64 slowest(const struct pbft_core *c)
{
	return max(REJOIN_SLOWEST * c->cfg.t_rejoin,
		   4ull * REJOIN_VIEWS * c->n * c->cfg.t_max);
}

/*
 * Begin a new interval of the rate limit @q if one is due, and return true if so. In each interval,
 * a peer that has lost its votes gets a limited number of view changes or null batches.
 *
 * While the peer keeps asking, each interval is twice as long as the one before, up to slowest().
 * So a faulty replica causes less and less disruption, while a correct one immediately gets all
 * that it needs to vote again.
 *
 * The interval is reset once the peer has stopped asking for long enough. That is two intervals, or
 * twice the time that f + 1 views take to time out, whichever is longer. That many views can fail
 * in a row: f with a faulty primary, and one whose primary is the peer.
 */
static bool renew_quota(const struct pbft_core *c, struct pbft_quota *q)
{
	u64 content = 2 * max(q->interval, (c->most_faulty + 1) * c->cfg.t_max);
	bool fresh = !q->interval || !pbft_within(c, q->asked, content);

	q->asked = c->now;
	if (!fresh && pbft_within(c, q->from, q->interval))
		return false;
	q->interval = fresh ? c->cfg.t_rejoin : min(2 * q->interval, slowest(c));
	q->from = c->now;
	return true;
}

/*
 * Peer @p has lost its votes and may vote again only once the log reaches @point. Fill the log with
 * null batches up to there, unless @point is beyond the peer's limit, p->pad_limit. Once in each
 * rate-limit interval (renew_quota()), a request beyond the limit moves the limit to two log
 * windows above our low water mark. That is enough for one recovery, because the peer keeps asking
 * for the same @point.
 */
static void pad(struct pbft_core *c, struct pbft_known_peer *p, u64 point)
{
	if (point > p->pad_limit && renew_quota(c, &p->padding))
		p->pad_limit = c->h + 2 * c->cfg.l;
	if (point <= p->pad_limit)
		c->pad_until = max(c->pad_until, point);
}

/* Peer @p needs a view change. Charge it to the peer's rate limit, REJOIN_VIEWS. */
static void charge_rejoin(struct pbft_core *c, struct pbft_known_peer *p)
{
	if (renew_quota(c, &p->rejoin)) {
		p->rejoin_views = 0;
		p->rejoin_view = U64_MAX;
	}
	/*
	 * The peer may retransmit its request for a view change, so charge its rate limit at most
	 * once in each of our views. Charge it even if another replica ends up causing the view
	 * change.
	 */
	if (p->rejoin_view != c->view) {
		p->rejoin_view = c->view;
		p->rejoin_views++;
	}
}

/*
 * Start a view change for peer @p, which cannot vote in our view, unless the peer has exceeded its
 * rate limit. We move by only one view, and only from a view that we have entered, which a quorum
 * must have reached too. So if a correct replica is in view w, the correct members of some quorum
 * are in view w - 1 or later. view_estimate() relies on that.
 */
static void grant(struct pbft_core *c, struct pbft_known_peer *p)
{
	if (p->rejoin_views <= REJOIN_VIEWS)
		pbft_request_view(c, c->view + 1);
}

void pbft_view_change_for(struct pbft_core *c, u32 id)
{
	charge_rejoin(c, &c->peers[id]);
	grant(c, &c->peers[id]);
}

void pbft_on_rejoin(struct pbft_core *c, const struct pbft_packet *pkt)
{
	struct pbft_known_peer *p = &c->peers[pkt->head.sender];
	u64 point = pkt->head.seq, view = pkt->head.view;

	if (point <= c->h + 2 * c->cfg.l)
		note_asked(c, pkt->head.sender, point);
	if (c->pending || !pbft_may_vote(c))
		return;
	if (c->has_turns && point > c->h && point <= c->h + 2 * c->cfg.l)
		pad(c, p, point);
	if (le64_to_cpu(((const struct pbft_rejoin *)pkt->data)->h) < point ||
	    view <= c->view || view > c->view + REJOIN_AHEAD)
		return;
	pbft_view_change_for(c, pkt->head.sender);
}

/*
 * Handle a peer that waits to enter a later view than ours. Having sent its VIEW-CHANGE, the peer
 * cannot return to our view, even if no other replica joins the view change. The peer is not
 * necessarily faulty, so after a while we change views too, to let it take part again.
 */
void pbft_follow_peer_view(struct pbft_core *c, u32 from, u64 view, bool pending)
{
	struct pbft_known_peer *p = &c->peers[from];

	if (!pending || view <= c->view || c->pending || !pbft_may_vote(c)) {
		p->ahead_view = 0;
		return;
	}
	charge_rejoin(c, p);
	if (p->ahead_view != view) {
		p->ahead_view = view;
		p->ahead_since = c->now;
		return;
	}
	if (!pbft_within(c, p->ahead_since, c->cfg.t_rejoin))
		grant(c, p);
}
