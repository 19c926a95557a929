// SPDX-License-Identifier: GPL-2.0
/*
 * Expiry of other replicas' votes (see Documentation/internals/protocol.rst).
 *
 * At most f replicas are faulty at a time, but not always the same ones. A vote expires T_max (the
 * maximum timeout) after receipt unless it is retransmitted, so that votes from replicas that were
 * faulty at different times cannot add up to f + 1. It also expires with the keys that
 * authenticated it. Correct replicas retransmit a vote for as long as our STATUS shows that we lack
 * it.
 *
 * Votes that have their own timestamp are checked when they are counted, by pbft_vote_fresh(). For
 * all other votes this file runs a scan every T_max / 2, and drops each vote that the previous scan
 * has already seen.
 */
#include "core/internal.h"

/* Drop the votes of the replicas in @prep and @commit. Our own votes never expire. */
static void end_votes(const struct pbft_core *c, struct pbft_slot *s, u64 prep, u64 commit)
{
	prep &= pbft_others(c);
	commit &= pbft_others(c);
	s->prep_seen &= ~prep;
	s->prep_ok &= ~prep;
	s->prep_old &= ~prep;
	s->prep_early &= ~prep;
	s->commit_seen &= ~commit;
	s->commit_ok &= ~commit;
	s->commit_old &= ~commit;
}

/*
 * Discard the ENDORSEs that the replicas in @who have sent for the batch in slot @s. An ENDORSE
 * vouches for a request whose MAC we could not verify. The replicas resend their ENDORSEs when our
 * next NACK lists the requests that we still cannot verify.
 */
static void end_endorsed(struct pbft_slot *s, u64 who)
{
	u32 i;

	for (i = 0; s->held && i < s->held_batch->count; i++)
		s->held_batch->items[i].endorsers &= ~who;
}

/*
 * Is this one of the VIEW-CHANGEs on which our view's NEW-VIEW is based? Then it never expires. We
 * accepted it while it was fresh, and replicas that enter the view later need our ack for it.
 */
static bool is_in_new_view(const struct pbft_core *c, u32 origin, const struct pbft_vc_rec *rec)
{
	return !c->pending && rec->view == c->view && c->nv_in.vc[origin].buf;
}

static void end_vc(const struct pbft_core *c, u32 origin, struct pbft_vc_rec *rec)
{
	if (!rec->body.buf || is_in_new_view(c, origin, rec))
		return;
	pbft_buf_put(rec->body.buf);
	memset(rec, 0, sizeof(*rec));
}

/*
 * If the latest VIEW-CHANGE of replica @origin has expired, fall back to the earlier one that it
 * sent for our current view, which c->vc_kept[] holds.
 */
static void restore_kept(struct pbft_core *c, u32 origin)
{
	if (c->vc[origin].body.buf)
		return;
	c->vc[origin] = c->vc_kept[origin];
	memset(&c->vc_kept[origin], 0, sizeof(c->vc_kept[origin]));
}

static void age_view_changes(struct pbft_core *c, bool all)
{
	u32 i, j;

	for (i = 0; i < c->n; i++) {
		struct pbft_vc_rec *rec[2] = { &c->vc[i], &c->vc_kept[i] };

		for (j = 0; i != c->self && j < 2; j++) {
			if (all || rec[j]->old)
				end_vc(c, i, rec[j]);
			rec[j]->old = true;
		}
		restore_kept(c, i);
		for (j = 0; j < c->n; j++) {
			struct pbft_ack_rec *a = &c->acks[i * c->n + j];

			if (all || a->old)
				a->view = 0;
			a->old = true;
		}
	}
}

/*
 * Expire the NEW-VIEW that we have received but not verified yet. It must expire like any vote,
 * because it counts as the new primary's vote and relies on other replicas' VIEW-CHANGEs. If @whole
 * is set, drop the NEW-VIEW. If not, only forget which of its VIEW-CHANGEs we have verified. Peers
 * retransmit whatever we then lack.
 */
static void end_new_view(struct pbft_core *c, bool whole)
{
	if (whole)
		pbft_nv_release(&c->nv);
	c->nv.proven = 0;
}

void pbft_votes_age(struct pbft_core *c)
{
	bool all = !pbft_within(c, c->expired_at, c->cfg.t_max);
	u64 seq;

	c->expired_at = c->now;
	for (seq = c->h + 1; seq <= pbft_high(c); seq++) {
		struct pbft_slot *s = pbft_slot(c, seq);

		if (!s || s->committed)
			continue;
		end_votes(c, s, all ? ~0ULL : s->prep_old, all ? ~0ULL : s->commit_old);
		s->prep_old = s->prep_seen;
		s->commit_old = s->commit_seen;
		s->proof_seen = 0;
		end_endorsed(s, ~0ULL);
	}
	age_view_changes(c, all);
	end_new_view(c, all || c->nv.old);
	c->nv.old = true;
	/*
	 * After a restart we ask the peers how far the log has advanced (estimation.c), or whether
	 * our journal is outdated (rollback_check.c). Their answers expire like votes. We repeat
	 * the queries until we have enough answers.
	 */
	pbft_estimation_discard(c, ~0ULL);
	c->rollback.answered = 0;
	c->rollback.denied = 0;
}

/* @from has new keys. Drop its votes, because an attacker may have had the old keys. */
void pbft_votes_expire(struct pbft_core *c, u32 from)
{
	u64 bit = BIT_ULL(from), seq;
	u32 i;

	for (seq = c->h + 1; seq <= pbft_high(c); seq++) {
		struct pbft_slot *s = pbft_slot(c, seq);

		if (!s || s->committed)
			continue;
		end_votes(c, s, bit, bit);
		s->proof_seen &= ~bit;
		end_endorsed(s, bit);
		if (from == pbft_proposer(c, seq))
			s->pp_received_at = 0;
	}
	pbft_endorse_end(c, from);
	end_vc(c, from, &c->vc[from]);
	end_vc(c, from, &c->vc_kept[from]);
	restore_kept(c, from);
	end_new_view(c, from == pbft_primary(c, c->nv.view));
	for (i = 0; i < c->n; i++)
		c->acks[i * c->n + from].view = 0;
	pbft_claims_end(c, from);
	pbft_estimation_discard(c, bit);
	c->rollback.answered &= ~bit;
	c->rollback.denied &= ~bit;
}
