// SPDX-License-Identifier: GPL-2.0
/*
 * Checks invariant 24 (option --twice): whenever an input enables a protocol step, the core sets
 * the trigger bit that makes the step run.
 */
#include "core/entry.h"
#include "../members/members.h"

/*
 * May the core produce this output again when rerun_triggers() reruns all its protocol steps? That
 * is allowed for outputs that depend on the clock, and for messages about a batch whose requests
 * the core still lacks or cannot verify.
 */
static bool may_come_again(const struct pbft_out *out)
{
	const struct pbft_hdr *h = out->buf ? (const void *)out->buf->data : NULL;

	return out->type == PBFT_OUT_FETCH_STATE || out->type == PBFT_OUT_UNDO ||
	       (out->type == PBFT_OUT_EVENT && out->code == PBFT_EV_BEHIND) ||
	       (out->type == PBFT_OUT_SEND &&
		(h->type == PBFT_NACK || h->type == PBFT_ENDORSE || h->type == PBFT_RELAY ||
		 h->type == PBFT_FETCH));
}

static bool is_rejoin(const struct pbft_out *out)
{
	return out->type == PBFT_OUT_SEND &&
	       ((const struct pbft_hdr *)out->buf->data)->type == PBFT_REJOIN;
}

/*
 * When a call returns, the core must have run every step that its state enables. So setting all
 * triggers again must produce no output. If it does, some code has failed to set a trigger, and
 * only a timer would have made progress.
 */
void rerun_triggers(struct sim_node *node)
{
	struct pbft_core *c = node->core;
	u32 i, done = c->out_len;

	if (c->restoring || c->tentative.deferred || node->sim->now < node->nomem_until + 10 * SEC)
		return;
	c->triggers = BIT(PBFT_TRIGGER_MAX) - 1;
	if (!c->claimed)
		c->triggers &= ~BIT(PBFT_TRIGGER_CLAIM);
	c->held_from = 0;
	c->held_to = U64_MAX;
	pbft_finish_entry(c);
	for (i = done; i < c->out_len; i++) {
		const struct pbft_out *out = &c->outbox[(c->out_head + i) % c->out_cap];
		char text[200] = "";

		/*
		 * A REJOIN is legal here. In an idle cluster, a replica that has waited long for a
		 * state transfer sends a REJOIN to request a new checkpoint.
		 */
		if (is_rejoin(out))
			return;
		if (may_come_again(out))
			continue;
		if (out->type == PBFT_OUT_SEND)
			trace_message(out->buf->data, text, sizeof(text));
		sim_violation(node->sim, "24 triggers: replica %u failed to set a trigger: output %u, code %u, seq %llu %s",
			      node->id, out->type, out->code, llu(out->head.seq), text);
	}
}
