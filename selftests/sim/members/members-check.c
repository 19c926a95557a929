// SPDX-License-Identifier: GPL-2.0
/* Invariant 27: an epoch has one end, and the next one includes all acknowledged operations. */
#include "members.h"

static bool quorum(const struct sim *sim, u64 set)
{
	return mode_quorum(&sim->plan.cfg, set);
}

static void check_reply_seq(const struct change *ch)
{
	if (ch->end && ch->replied > ch->end)
		sim_violation(ch->old, "27 lost: a client gets a reply for batch %llu, and the epoch ends with %llu",
			      llu(ch->replied), llu(ch->end));
	if (ch->end && ch->read >= ch->end)
		sim_violation(ch->old, "27 stale: a READ is answered at the end, %llu", llu(ch->end));
}

void members_on_reply(struct sim_node *node, const struct pbft_reply *m)
{
	struct change *ch = node->sim->ends;
	u64 seq = le64_to_cpu(m->hdr.seq);

	if (!ch)
		return;
	ch->replied = max(ch->replied, seq);
	if (m->hdr.type == PBFT_READ_REPLY && m->status == PBFT_ST_OK)
		ch->read = max(ch->read, seq);
	check_reply_seq(ch);
}

static bool counts(const struct change *ch, const struct kv_votes *w, u64 cast_at)
{
	return cast_at && w->time - cast_at < ch->vote_ttl;
}

static void check_missed(const struct change *ch, const struct kv_votes *w)
{
	u64 by = 0;
	u32 i;

	for (i = 0; i < ch->old->id.n; i++)
		if (w->misses[i] & ch->dead && counts(ch, w, w->missed_at[i]))
			by |= BIT_ULL(i);
	if (ch->dead && !quorum(ch->old, by))
		sim_violation(ch->old, "27 ousted: a voter is replaced, and only %u miss the dead one",
			      hweight64(by));
}

/*
 * The change has just become final. Check that all joining machines, and a quorum of each epoch,
 * have an unexpired READY vote.
 */
static void check_ready(struct change *ch, const struct kv_votes *w)
{
	u64 old = 0, next = 0;
	u32 i, missing = 0;

	for (i = 0; i < ch->count; i++) {
		const struct party *p = &ch->parties[i];
		const bool ready = counts(ch, w, w->ready_at[i]);

		ch->ready |= (u64)!!w->ready_at[i] << i;
		ch->old->stats->lapsed += w->ready_at[i] && !ready;
		old |= ready && p->old ? BIT_ULL(p->old->id) : 0;
		next |= ready && p->next ? BIT_ULL(p->next->id) : 0;
		missing += !ready && !p->old;
	}
	if (missing || !quorum(ch->old, old) || !quorum(ch->next, next))
		sim_violation(ch->old, "27 unready: a change is final with %u old and %u next voters, and without %u new ones",
			      hweight64(old), hweight64(next), missing);
}

void members_executed(struct sim_node *node)
{
	struct change *ch = node->sim->ends;

	if (!ch || ch->end || !members_end(node))
		return;
	ch->end = members_end(node);
	trace(ch->old, "members: the epoch ends with %llu", llu(ch->end));
	check_ready(ch, &node->app.state.change.votes);
	check_missed(ch, &node->app.state.change.votes);
	members_aim(ch);
	check_reply_seq(ch);
}

static void check_signers(const struct change *ch, u64 signers)
{
	u32 i, stay = 0;
	u64 there = 0;

	for (i = 0; i < ch->old->id.n; i++) {
		const struct party *p = &ch->parties[i];

		if (!(signers >> i & 1) || p->byz || p->wipeable ||
		    (!p->old->absent && p->old->app.durable.head.seq != ch->end))
			continue;
		there |= BIT_ULL(i);
		stay += !!p->next;
	}
	if (quorum(ch->old, ~there))
		sim_violation(ch->old, "27 stale: the epoch is closed, and a quorum could still answer READs");
	if (!stay)
		sim_violation(ch->old, "27 state: no remaining correct signer has the state durably");
}

/* Initialize the next epoch's checker with the old epoch's last checkpoint. */
static void hand_over(const struct change *ch)
{
	const struct pbft_log_head *head = &ch->epoch_cert.head;
	struct checker *g = ch->next->checker;
	struct checker_slot *s = checker_slot(g, head->seq);
	u32 i;

	pbft_checkpoint_digest(&s->ck, &ch->next->id, head->seq, &ch->epoch_cert.app, &head->chain,
			       head->time);
	s->checkpointed = true;
	s->applied = true;
	s->ck_by = U64_MAX;
	g->highest = head->seq;
	for (i = 0; i < ch->next->id.n; i++)
		g->nodes[i].ck_persisted = head->seq;
}

void members_closed(struct change *ch, const struct pbft_epoch_start *epoch_cert, u64 signers)
{
	if (!ch->epoch_cert.head.seq) {
		ch->epoch_cert = *epoch_cert;
		check_signers(ch, signers);
		hand_over(ch);
	}
	if (epoch_cert->head.seq != ch->end || !epoch_cert_eq(epoch_cert, &ch->epoch_cert))
		sim_violation(ch->old, "27 differ: the epoch has two different certificates");
}
