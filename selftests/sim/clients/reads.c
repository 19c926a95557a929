// SPDX-License-Identifier: GPL-2.0
/*
 * Clients of the read-only path (protocol.rst, "Reads"), and the check that their results are
 * consistent with the order of all writes.
 *
 * Half of the reads return only a register's lowest bit. That tests results that change and later
 * change back, which whole registers never do, because no value is written twice.
 */
#include <stdlib.h>
#include "../check/checker.h"

#define GIVE_UP (500 * MS)

/* ---- sending READs ---- */

static void transmit(struct sim_client *c, const struct sim_read *read, u64 number)
{
	struct sim *sim = c->sim;
	struct {
		struct pbft_request m;
		struct kv_op op;
	} __packed __aligned(8) msg;
	u32 i;

	memset(&msg, 0, sizeof(msg));
	pbft_wire_header(&msg.m.hdr, &sim->id, PBFT_READ, sizeof(msg), c->id, 0, number);
	msg.m.session = cpu_to_le64(c->session);
	msg.m.replier = PBFT_REPLIER_ALL;
	msg.m.op_len = cpu_to_le32(sizeof(msg.op));
	msg.op.kind = KV_PEEK;
	msg.op.key = read->key;
	msg.op.a = cpu_to_le64(read->mask);
	trace(sim, "%s reads key %u%s, number %llu", trace_end(c->id), read->key,
	      read->mask == 1 ? ", a bit" : "", llu(number));
	for (i = 0; i < sim->id.n; i++)
		net_send(sim, c->id, i, auth_seal(sim, &msg.m, c->id, i));
}

static void begin(struct sim_client *c, struct client_read *r, u8 key, u64 mask)
{
	struct sim *sim = c->sim;
	struct sim_read *read;

	if (sim->history->read_count == sim->history->read_cap) {
		sim->history->read_cap = sim->history->read_cap ? 2 * sim->history->read_cap : 256;
		sim->history->reads = realloc(sim->history->reads, sim->history->read_cap * sizeof(*sim->history->reads));
	}
	memset(r, 0, sizeof(*r));
	r->busy = true;
	r->number = ++c->reads_issued;
	r->index = sim->history->read_count++;
	r->until = sim->now + GIVE_UP;
	read = &sim->history->reads[r->index];
	memset(read, 0, sizeof(*read));
	read->client = c->id;
	read->session = c->session;
	read->number = r->number;
	read->key = key;
	read->mask = mask;
	read->invoke = sim->now;
	transmit(c, read, r->number);
}

void client_read(struct sim_client *c, u8 key, u64 mask)
{
	begin(c, &c->reads[c->reads_issued % SIM_READS], key, mask);
}

u64 client_read_timer(struct sim_client *c)
{
	struct sim *sim = c->sim;
	u32 i, quota = 3 * sim->plan.ops + c->reads_extra;
	u64 next = U64_MAX;

	if (!sim->plan.cfg.read_only || sim->phase > SIM_SETTLE)
		return next;
	for (i = 0; i < SIM_READS; i++) {
		struct client_read *r = &c->reads[i];

		if (r->busy && sim->now >= r->until)
			r->busy = false;
		if (!r->busy && sim->now >= c->next_read && c->reads_issued < quota) {
			begin(c, r, prng_below(&sim->rng_read, sim->plan.keys),
			      prng_chance(&sim->rng_read, 500000) ? 1 : U64_MAX);
			c->next_read = sim->now +
				       prng_below(&sim->rng_read, sim->plan.read_every);
		}
		if (r->busy)
			next = min(next, r->until);
		else if (c->reads_issued < quota)
			next = min(next, max(c->next_read, sim->now + MS));
	}
	return next;
}

/* ---- accepting replies ---- */

/*
 * Has a quorum returned @v's value for the same state? Each reply names a range of batches
 * throughout which its value was current, so the quorum's ranges must have a batch in common.
 */
static bool agreed(const struct sim *sim, const struct client_read *r,
		   const struct read_vote *v)
{
	u64 same;
	u32 i, j;

	for (i = 0; i < sim->id.n; i++) {
		for (j = same = 0; j < sim->id.n; j++) {
			const struct read_vote *w = &r->votes[j];

			if (w->have && w->value == v->value &&
			    w->from <= r->votes[i].to && r->votes[i].to <= w->to)
				same |= BIT_ULL(j);
		}
		if (r->votes[i].have && mode_quorum(&sim->plan.cfg, same))
			return true;
	}
	return false;
}

void client_read_reply(struct sim_client *c, const struct pbft_head *head,
		       const struct pbft_reply *m)
{
	u64 number = le64_to_cpu(m->t), same = le16_to_cpu(m->same);
	struct sim *sim = c->sim;
	struct client_read *r = NULL;
	struct kv_result result;
	struct read_vote *v;
	struct sim_read *read;
	u32 i;

	for (i = 0; i < SIM_READS; i++)
		if (c->reads[i].busy && c->reads[i].number == number)
			r = &c->reads[i];
	if (!r || le64_to_cpu(m->session) != c->session || m->status != PBFT_ST_OK ||
	    le32_to_cpu(m->result_len) != sizeof(result))
		return;
	memcpy(&result, m->result, sizeof(result));
	v = &r->votes[head->sender];
	v->have = true;
	v->value = le64_to_cpu(result.value);
	v->to = head->seq;
	v->from = head->seq - min(same, head->seq);
	if (!agreed(sim, r, v))
		return;
	read = &sim->history->reads[r->index];
	read->done = sim->now;
	read->value = v->value;
	r->busy = false;
	if (!sim->plan.scripted)
		client_wake_at(c, max(c->next_read, sim->now + 1));
	sim->stats->reads++;
	trace(sim, "%s has read key %u: %llx", trace_end(c->id), read->key, llu(v->value));
}

/* ---- checking the READs against the writes ---- */

static bool writes(const struct sim_op *op)
{
	return op->kind == KV_PUT || (op->kind == KV_CAS && op->exec.done);
}

/*
 * Return the value of register @key after batch @seq. Set *@next to the first later batch that
 * writes the register.
 */
static u64 value_at(const struct sim *sim, u8 key, u64 seq, u64 *next)
{
	const struct sim_op *last = NULL;
	u32 i;

	*next = U64_MAX;
	for (i = 0; i < sim->history->op_count; i++) {
		const struct sim_op *op = &sim->history->ops[i];

		if (op->key != key || !op->exec_seq || !writes(op))
			continue;
		if (op->exec_seq > seq)
			*next = min(*next, op->exec_seq);
		else if (!last || op->exec_seq > last->exec_seq ||
			 (op->exec_seq == last->exec_seq && op->exec_index > last->exec_index))
			last = op;
	}
	return !last ? 0 : last->kind == KV_PUT ? last->a : last->b;
}

/*
 * Find the batch after which @read took effect. It must follow every operation that returned before
 * the read began, and precede every one that began after the read returned. Choosing the earliest
 * batch that fits leaves the most choices for later reads.
 */
static void place(struct sim *sim, struct sim_read *read, u64 least)
{
	u64 before = U64_MAX, next;
	u32 i;

	for (i = 0; i < sim->history->op_count; i++) {
		const struct sim_op *op = &sim->history->ops[i];

		if (!op->exec_seq)
			continue;
		if (op->done && op->done < read->invoke)
			least = max(least, op->exec_seq);
		if (op->invoke > read->done)
			before = min(before, op->exec_seq);
	}
	while ((value_at(sim, read->key, least, &next) & read->mask) != read->value) {
		if (next == U64_MAX)
			break;
		least = next;
	}
	if (next == U64_MAX &&
	    (value_at(sim, read->key, least, &next) & read->mask) != read->value)
		sim_violation(sim, "18 history: client %u read %llx of key %u at %llu ns, which was never so again",
			      read->client, llu(read->value), read->key, llu(read->invoke));
	else if (least >= before)
		sim_violation(sim, "18 history: client %u read %llx of key %u at %llu ns, which was yet to come",
			      read->client, llu(read->value), read->key, llu(read->invoke));
	read->at = least;
}

/* Check all answered READs. The history holds them in the order of their invocation. */
void reads_check(struct sim *sim)
{
	u32 i, j;

	for (i = 0; i < sim->history->read_count && !sim_failed(sim); i++) {
		struct sim_read *read = &sim->history->reads[i];
		u64 least = 0;

		if (!read->done)
			continue;
		for (j = 0; j < i; j++)
			if (sim->history->reads[j].done && sim->history->reads[j].done < read->invoke)
				least = max(least, sim->history->reads[j].at);
		place(sim, read, least);
	}
}
