// SPDX-License-Identifier: GPL-2.0
/*
 * Ends a wait in which retransmitting never helps.
 *
 * A session's requests execute in order, so one that cannot complete blocks all later ones. The path
 * may lose its large datagrams, or all replicas may have gone back to a copy that lacks its
 * predecessors. So the client abandons the session if a working cluster keeps ignoring a request.
 */
#include <errno.h>

#include "priv.h"

/* In multiples of Timeout, which bounds the wait for a replaced primary. */
#define ABANDON_AFTER	10
#define IGNORED_MAX	5	/* retransmissions in a row, so that loss or one outage is no reason */
#define SMALL_REQUEST	400	/* with its MACs, this fits the 576 bytes that every path carries */

void pbft_flow_give_up(struct flow *f, struct slot *s, int err, struct outcome *o)
{
	pbft_flow_release(f, s);
	*o = (struct outcome){ .kind = OUTCOME_LOST, .err = err, .slot = s };
}

/* May the path have lost the request in @s for its size, and do others wait behind it? */
static bool may_block(const struct flow *f, const struct slot *s)
{
	return s->msg.len > SMALL_REQUEST && f->next_t > s->t + 1 &&
	       !pbft_has_survivor(&f->accept->voters, pbft_ballot_answered(f->accept, &s->ballot));
}

bool pbft_flow_is_blocked_by(const struct flow *f, const struct slot *s, bool full, u64 now)
{
	return s->t == f->oldest && (full || !has_free_slot(f)) &&
	       now - (s->body_asked_at ?: s->first_sent) >= ABANDON_AFTER * f->cluster->cfg.t_base;
}

bool pbft_flow_check_session(struct flow *f, u64 executed, bool skipped, bool full, u64 now,
			     struct outcome *o)
{
	struct slot *s = slot_of(f, f->oldest);

	/* The path may lose a large result. Give only that up, once nothing else can be sent. */
	if (pbft_flow_is_blocked_by(f, s, full, now)) {
		if (s->body_asked_at) {
			pbft_flow_give_up(f, s, -ENODATA, o);
			return true;
		}
		/*
		 * Matching digests must first prove the execution. Each reply to a retransmission
		 * has the whole result and may be lost too, so ask for the digests separately.
		 */
		if (!skipped)
			pbft_flow_ask_digests(f, s);
	}
	if (!skipped && !may_block(f, s))
		return false;
	if (!s->executed || executed <= s->executed) {
		s->ignored = 0;
		s->skipped = false;
		s->ignored_since = now;
	}
	s->executed = executed;
	s->skipped |= skipped;
	if (++s->ignored <= IGNORED_MAX ||
	    now - s->ignored_since < ABANDON_AFTER * f->cluster->cfg.t_base)
		return false;
	f->stats->reverted += s->skipped;
	f->stats->abandoned++;
	f->batch = 0;
	f->backoff = 0;
	o->kind = OUTCOME_ABANDON;
	return true;
}
