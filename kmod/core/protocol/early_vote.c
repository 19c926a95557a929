// SPDX-License-Identifier: GPL-2.0
/*
 * Early votes are PRE-PREPAREs and PREPAREs that are sent before their journal records are durable.
 * An operation then waits for one journal flush, before the COMMIT, instead of three.
 * Documentation/internals/protocol.rst, "One flush", shows why this is safe and live.
 *
 * A crash may lose the records of such votes. So a replica first records up to which sequence
 * number it may vote early (PBFT_REC_EARLY). If it finds that record after a crash, it casts no
 * further votes in that range for the rest of the view, and if it is the primary it leaves the
 * view. Its VIEW-CHANGEs list the range (struct pbft_vc_lost) until a stable checkpoint covers it.
 *
 * Suppose that replica A holds a prepared certificate with an early PREPARE from B, and that B then
 * loses its vote in a crash. To vote for the batch in the next view, B must fetch A's copy and
 * verify the clients' MACs again. A batch's digest does not cover those MACs, so A's copy could
 * have MACs that B rejects. To prevent that, an early PREPARE includes a hash of the MACs, and A
 * counts the vote only if its own copy has the same MACs.
 */
#include "core/internal.h"

/*
 * An EARLY journal record permits us to send votes before they are durable, for a range of sequence
 * numbers. This is the minimum length of that range.
 */
#define AHEAD	64

/* ---- sending votes before they are durable -------------------------------- */

/*
 * May our vote for batch @b be sent early, that is, before its journal record is durable? Not if
 * early votes are disabled, if more than f peers do not support them, or if the NEW-VIEW lists a
 * batch for @seq. In the Byzantine model, we must also have authenticated every request of @b
 * ourselves.
 *
 * Finally, c->early.lost[] must have a free entry. It lists the ranges of votes that crashes may
 * have lost, and another crash would add a range.
 */
bool pbft_vote_early(struct pbft_core *c, u64 seq, const struct pbft_batch *b)
{
	if (!c->cfg.early || c->early.unsupported > c->voters.faults || seq <= c->nv_max)
		return false;
	/*
	 * In the crash-fault model only the proposer votes early (before the vote is durable),
	 * because backups usually skip the PREPARE. In the Byzantine model the batch must carry all
	 * its requests with MACs that are valid for us, so that we can authenticate the batch again
	 * if a crash loses our vote.
	 */
	if (c->cfg.crash_only ? pbft_proposer(c, seq) != c->self : b && !b->sealed)
		return false;
	pbft_lost_prune(c);
	return c->early.lost_count < PBFT_LOST_MAX;
}

/*
 * Return how many journal records must be durable before we may send our vote at @seq early, that
 * is, before the vote's own record is durable. An EARLY record permits early votes for a range of
 * sequence numbers, and the record that covers @seq must be durable. Emit the next EARLY record
 * before the range is used up, so that this record needs no flush of its own.
 */
static u64 allowed_after(struct pbft_core *c, u64 seq)
{
	struct pbft_early *e = &c->early;

	if (seq + AHEAD / 2 > e->to) {
		e->was_to = e->to;
		e->was_at = e->at;
		e->to = seq + max_t(u32, AHEAD, 2 * c->cfg.pipeline);
		pbft_persist(c, PBFT_REC_EARLY, e->to, c->view, NULL, NULL, NULL);
		e->at = c->persists;
	}
	return max(e->base_persist, seq <= e->was_to ? e->was_at : e->at);
}

/*
 * Return how many journal records must be durable before we send a vote at @seq early, that is,
 * before its own record is durable.
 *
 * A vote in the last checkpoint interval of our log window also waits for the journal record that
 * advanced the window. Otherwise the vote could overtake our CHECKPOINT message, which waits for
 * the journal too. A peer that needs that CHECKPOINT to move its own window would then drop the
 * vote as beyond its window.
 */
u64 pbft_early_after(struct pbft_core *c, u64 seq)
{
	u64 after = allowed_after(c, seq);

	return seq + c->cfg.k > pbft_high(c) ? max(after, c->window_at) : after;
}

void pbft_early_set_support(struct pbft_core *c, u32 peer, bool knows)
{
	struct pbft_known_peer *p = &c->peers[peer];

	/*
	 * The peer has just started and supports early votes (sent before they are durable). Send
	 * our STATUS soon, to tell it that we support them too.
	 */
	if (c->cfg.early && knows && !p->early)
		c->status_soon = true;
	c->early.unsupported += (p->early - knows) * c->voters.weight[peer];
	p->early = knows;
}

/* ---- votes that a crash may have lost ------------------------------------- */

bool pbft_vote_lost(const struct pbft_core *c, u64 seq)
{
	return seq <= c->early.lost_up_to && seq > c->nv_max;
}

void pbft_lost_prune(struct pbft_core *c)
{
	struct pbft_early *e = &c->early;
	u32 i, kept = 0;

	for (i = 0; i < e->lost_count; i++)
		if (e->lost[i].to > c->h)
			e->lost[kept++] = e->lost[i];
	e->lost_count = kept;
}

/*
 * Record a range of sequence numbers in which a crash may have lost our votes. lost[] must stay
 * sorted by both start and view, so keep only the ranges that have a lower start and an earlier
 * view than the new range. Remove the other ranges, and extend the new range to the highest end
 * among them.
 */
static void add_lost(struct pbft_core *c, struct pbft_lost lost)
{
	struct pbft_early *e = &c->early;
	u32 i = 0, j;

	pbft_lost_prune(c);
	while (i < e->lost_count && e->lost[i].from < lost.from && e->lost[i].view < lost.view)
		i++;
	for (j = i; j < e->lost_count; j++)
		lost.to = max(lost.to, e->lost[j].to);
	/*
	 * This clamp is only a safeguard. lost[] should not overflow, because once it is full, all
	 * our votes wait for the journal and none can be lost.
	 */
	i = min_t(u32, i, PBFT_LOST_MAX - 1);
	e->lost[i] = lost;
	e->lost_count = i + 1;
}

static void persist_lost(struct pbft_core *c, const struct pbft_lost *lost)
{
	struct pbft_out *out = pbft_emit(c, PBFT_OUT_PERSIST);

	if (!out)
		return;
	if (!c->again)
		c->early.base_persist = c->persists;
	out->code = PBFT_REC_LOST;
	out->view = lost->view;
	out->again = c->again;
	out->head.seq = lost->to;
	out->head.time = lost->from;
}

void pbft_early_ended(struct pbft_core *c)
{
	struct pbft_lost lost = { .from = c->nv_max + 1, .to = c->early.to, .view = c->view };

	c->early.to = 0;
	if (!lost.to || c->pending)
		return;
	add_lost(c, lost);
	c->early.lost_up_to = max(c->early.lost_up_to, lost.to);
	persist_lost(c, &lost);
}

/* ---- journal records ------------------------------------------------------ */

int pbft_early_restore(struct pbft_core *c, const struct pbft_record *rec)
{
	struct pbft_lost lost = { .from = rec->head.time, .to = rec->head.seq, .view = rec->view };

	if (rec->view > c->view || rec->head.seq > S64_MAX)
		return -EBADMSG;
	if (rec->code == PBFT_REC_EARLY) {
		/*
		 * An EARLY journal record with sequence number 0 marks a clean shutdown, in which
		 * no votes were lost.
		 */
		if (!lost.to)
			c->early.to = 0;
		else if (lost.view == c->view)
			c->early.to = max(c->early.to, lost.to);
		return 0;
	}
	if (!lost.from || !lost.to)
		return -EBADMSG;
	add_lost(c, lost);
	if (lost.view == c->view) {
		c->early.lost_up_to = max(c->early.lost_up_to, lost.to);
		c->early.to = 0;
	}
	return 0;
}

void pbft_early_persist(struct pbft_core *c)
{
	u32 i;

	pbft_lost_prune(c);
	for (i = 0; i < c->early.lost_count; i++)
		persist_lost(c, &c->early.lost[i]);
	if (c->early.to)
		pbft_persist(c, PBFT_REC_EARLY, c->early.to, c->view, NULL, NULL, NULL);
}
