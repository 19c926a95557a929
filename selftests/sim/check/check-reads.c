// SPDX-License-Identifier: GPL-2.0
/*
 * Invariant 32: each READ-REPLY of a correct replica shows the committed state of all the batches
 * that it names, whether or not a client accepts it.
 *
 * A reply may leave before any daemon has reported its batch as final. So replies and executions
 * both state the bits of a register after a batch, and all statements must agree.
 */
#include "checker.h"

static void state_bits(struct sim_node *node, u64 seq, u32 key, u64 mask, u64 value, const char *how)
{
	struct checker_bits *b = &checker_slot(node->sim->checker, seq)->registers[key];

	if ((b->value ^ value) & b->known & mask)
		sim_violation(node->sim, "32 read: replica %u %s %llx for key %u after batch %llu, where %llx was seen before",
			      node->id, how, llu(value), key, llu(seq), llu(b->value & mask));
	b->known |= mask;
	b->value |= value & mask;
}

/*
 * Make a statement for the batches @first to @last. Successive replies name thousands of the same
 * batches, so leave out those for which the same statement has just been made.
 */
static void state_span(struct sim_node *node, u64 first, u64 last, u32 key, u64 mask, u64 value)
{
	struct checker_span *s = &node->sim->checker->answered[key];

	if (s->bits.known != mask || s->bits.value != value || first > s->end || last < s->first)
		*s = (struct checker_span){ .first = first, .end = first, .bits = { mask, value } };
	while (s->first > first)
		state_bits(node, --s->first, key, mask, value, "answers");
	while (s->end <= last)
		state_bits(node, s->end++, key, mask, value, "answers");
}

void check_registers(struct sim_node *node)
{
	const struct kv_state *s = &node->app.state;

	for (u32 key = 0; node->sim->plan.cfg.read_only && key < KV_KEYS - KV_WILD; key++)
		state_bits(node, s->head.seq, key, U64_MAX, s->values[key], "commits");
}

static const struct sim_read *read_of(const struct sim *sim, const struct pbft_reply *m)
{
	for (u32 i = sim->history->read_count; i--; ) {
		const struct sim_read *read = &sim->history->reads[i];

		if (read->client == le32_to_cpu(m->client) && read->number == le64_to_cpu(m->t) &&
		    read->session == le64_to_cpu(m->session))
			return read;
	}
	return NULL;
}

void check_read_reply(struct sim_node *node, const struct pbft_reply *m)
{
	const u64 last = le64_to_cpu(m->hdr.seq), first = last - min_t(u64, le16_to_cpu(m->same), last);
	struct sim *sim = node->sim;
	const struct checker_slot *s = checker_slot(sim->checker, last);
	const struct sim_read *read = read_of(sim, m);
	struct kv_result result;

	if (!read || m->status != PBFT_ST_OK || le32_to_cpu(m->result_len) != sizeof(result))
		return;
	/* Nobody has voted for the batches of an earlier epoch in this one. */
	if (s->pp_count && !s->committed)
		sim_violation(sim, "32 read: replica %u answers from batch %llu, which is not committed",
			      node->id, llu(last));
	if (sim->corrupt >> node->id & 1 || checker_maybe_corrupt(sim->checker, node->id, first))
		return;
	memcpy(&result, m->result, sizeof(result));
	state_span(node, first, last, read->key, read->mask, le64_to_cpu(result.value));
}
