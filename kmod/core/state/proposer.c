// SPDX-License-Identifier: GPL-2.0
/*
 * Proposer rotation: replicas take turns to send the PRE-PREPAREs of a view (see
 * Documentation/internals/protocol.rst). A turn lasts cfg.turn checkpoint intervals. If cfg.turn is
 * 0, only the primary proposes.
 *
 * The primary has the first turn in its view. The replicas whose VIEW-CHANGEs the NEW-VIEW names
 * follow in round-robin order. A dead replica has sent no VIEW-CHANGE, so it gets no turn in the
 * new view and does not cause another view change.
 */
#include "core/internal.h"

void pbft_proposers_set(struct pbft_core *c, u64 members)
{
	u32 i;

	c->proposer = c->primary;
	c->has_turns = c->cfg.turn || pbft_is_primary(c);
	c->proposers[0] = c->primary;
	c->proposers_len = 1;
	for (i = (c->primary + 1) % c->n; i != c->primary; i = (i + 1) % c->n)
		if (members & BIT_ULL(i))
			c->proposers[c->proposers_len++] = i;
}

void pbft_proposers_enter(struct pbft_core *c, const struct pbft_new_view *m)
{
	u64 members = 0;
	u32 i;

	for (i = 0; i < le32_to_cpu(m->v_count); i++)
		members |= BIT_ULL(le32_to_cpu(pbft_nv_vs(m)[i].origin));
	pbft_proposers_set(c, members);
	/*
	 * A proposer votes with its PRE-PREPARE, so a PREPARE from it would be a second vote. We
	 * may have stored such PREPAREs while we did not know this view's proposers. Drop them now.
	 */
	for (i = 0; i < c->ring; i++) {
		struct pbft_slot *s = &c->slots[i];
		u64 others = ~BIT_ULL(pbft_proposer(c, s->seq));

		s->prep_seen &= others;
		s->prep_early &= others;
		s->prep_old &= others;
	}
}
