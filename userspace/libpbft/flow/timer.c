// SPDX-License-Identifier: GPL-2.0
/* Sends requests for the first time, and again when their timers expire. */
#include "core/base/report.h"
#include "priv.h"

/*
 * How many times a fragmented request is retransmitted unchanged, so that a replica can reassemble
 * it from the fragments of different copies. See retransmit().
 */
#define UNCHANGED_MAX	2

/*
 * Retransmit a request to all replicas, and ask each for the full result. Do not back off if only
 * the full result is missing, because then only the replica that was to send it has failed.
 *
 * Asking every replica for the full result (PBFT_REPLIER_ALL) changes the request's bytes, and
 * fragments of different versions of a request cannot be combined. An unanswered fragmented request
 * therefore stays unchanged for UNCHANGED_MAX retransmissions, so that its fragments complete those
 * of the earlier copies. It must change after that, because replicas recognize a retransmission by
 * PBFT_REPLIER_ALL, and only then relay it to the primary at once.
 */
static void retransmit(struct flow *f, struct slot *s, bool full, u64 now, struct outcome *o)
{
	pbft_ballot_expire(f->accept, &s->ballot, now);
	if (!s->body_asked_at && pbft_ballot_lacks_body(f->accept, &s->ballot)) {
		s->body_asked_at = now;
		if (slot_has_replier(s))
			f->peers[s->replier].avoid_until = now + AVOID_NS;
	} else {
		const u64 executed = pbft_session_reported_by_quorum(f->session,
							     offsetof(struct pbft_report, executed));

		if (s->t == f->oldest && !s->resend_early_at &&
		    pbft_flow_check_session(f, executed, false, full, now, o))
			return;
		pbft_flow_back_off(f, now);
		if (s->t == f->oldest && slot_is_fragmented(f, s))
			pbft_send_pace_lost(f, s, pbft_flow_timeout_now(f), now);
		pbft_flow_query_health(f, s, now);
		f->resent_at = now;
	}
	f->stats->retransmits++;
	s->to_all = true;
	if (slot_has_replier(s) &&
	    (!slot_is_fragmented(f, s) || pbft_ballot_answered(f->accept, &s->ballot) ||
	     ++s->unchanged_resends > UNCHANGED_MAX))
		s->sealed = false;
	pbft_flow_transmit(f, s, now);
}

/*
 * Must the retransmission of @s be postponed? A replica reassembles at most PBFT_REASM_SLOTS of our
 * fragmented requests at a time. If we kept retransmitting more requests, they would evict each
 * other before their lost fragments arrived. So only the oldest PBFT_REASM_SLOTS fragmented
 * requests are retransmitted more than once. Call this for each sent request in order; *@fragmented
 * counts the fragmented requests so far.
 */
static bool must_wait_for_reassembly(const struct flow *f, const struct slot *s, u32 *fragmented,
				     bool full, u64 now)
{
	if (!slot_is_fragmented(f, s))
		return false;
	/* A request that blocks the client is also sent in a version that asks for digests. */
	*fragmented += pbft_flow_is_blocked_by(f, s, full, now) ? 2 : 1;
	return *fragmented > PBFT_REASM_SLOTS && s->to_all;
}

void pbft_flow_expire(struct flow *f, bool full, u64 now, struct outcome *o)
{
	u32 fragmented = 0;

	if (f->reading)
		pbft_read_expire(f, now);
	for (u64 t = f->oldest; t < f->next_t && !o->kind; t++) {
		struct slot *s = slot_of(f, t);
		bool must_wait;

		if (s->state != SLOT_SENT)
			continue;
		if (s->paced.left) {
			fragmented++;
			continue;
		}
		must_wait = must_wait_for_reassembly(f, s, &fragmented, full, now);
		if (now >= slot_resend_due(s) && must_wait)
			pbft_flow_restart_timer(f, s, now);
		else if (now >= slot_resend_due(s))
			retransmit(f, s, full, now, o);
		else if (s->copy_at && now >= s->copy_at)
			pbft_flow_copy(f, s, now);
	}
}

static bool may_send(const struct flow *f, const struct slot *s)
{
	/* No request overtakes the fragments of an earlier one. */
	return !f->pace.busy && (!f->flight || f->flight + slot_bytes(f, s) <= f->window);
}

void pbft_flow_pump(struct flow *f, u64 now)
{
	if (f->reading)
		pbft_read_pump(f, now);
	if (f->pace.busy)
		pbft_flow_send_paced(f, now);
	for (; f->first_unsent < f->next_t; f->first_unsent++) {
		struct slot *s = slot_of(f, f->first_unsent);

		if (s->state != SLOT_QUEUED)
			continue;
		if (!may_send(f, s))
			break;
		s->state = SLOT_SENT;
		s->first_sent = now;
		f->last_sent_t = max(f->last_sent_t, s->t);
		f->flight += slot_bytes(f, s);
		pbft_flow_transmit(f, s, now);
		if (f->pace.busy)
			pbft_flow_send_paced(f, now);
	}
}

u64 pbft_flow_deadline(const struct flow *f)
{
	u64 at = f->reading ? pbft_read_deadline(f) : U64_MAX;

	if (!f->session->held && f->first_unsent < f->next_t &&
	    may_send(f, &f->slots[f->first_unsent % PBFT_CLIENT_WINDOW]))
		return 0;
	if (f->pace.busy && !f->session->held)
		at = min(at, f->pace.next_at);
	for (u64 t = f->oldest; t < f->next_t; t++) {
		const struct slot *s = &f->slots[t % PBFT_CLIENT_WINDOW];

		if (s->state != SLOT_SENT || s->paced.left)
			continue;
		at = min(at, slot_resend_due(s));
		if (s->copy_at)
			at = min(at, s->copy_at);
	}
	return at;
}
