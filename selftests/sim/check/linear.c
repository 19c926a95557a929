// SPDX-License-Identifier: GPL-2.0
/*
 * Checks that the clients' history is linearizable. Each key is a register with get, put and
 * compare-and-swap, and is checked on its own, because linearizability is compositional.
 *
 * No search is needed, because no value is written twice and every result contains the previous
 * value. The write of a value and the operations that saw it form a group, and an answered write
 * names its predecessor group. The groups form chains: one from the initial value, and one from
 * each unanswered put whose value was seen. A chain is valid if no operation in it returned before
 * one in an earlier group was invoked. It then remains to order the few chains. Unanswered
 * operations whose value nobody saw are omitted, because omitting them rules out no valid order.
 */
#include <stdlib.h>
#include "checker.h"

struct group {			/* a value's write, and all operations that saw it */
	u64 value;
	const struct sim_op *by;	/* the write; NULL for the initial value */
	struct group *next;
	bool follows;		/* this group is another group's @next */
	bool needed;		/* the write is known to have executed */
	u64 asked;		/* latest invocation time of its operations */
	u64 answered;		/* earliest return time of its operations */
};

struct chain {
	u64 asked, answered;
	bool placed;
};

struct history {
	struct sim *sim;
	u8 key;
	struct group *groups;	/* sorted by value */
	u32 count;
	struct chain *chains;	/* the initial value's chain comes first */
	u32 chain_count;
};

static void not_linear(struct history *h, const struct sim_op *op, const char *why)
{
	sim_violation(h->sim, "18 history: key %u is not linearizable: request %u %llu.%llu %s",
		      h->key, op->client, llu(op->session), llu(op->t), why);
}

static bool writes(const struct sim_op *op)
{
	return op->kind == KV_PUT || (op->kind == KV_CAS && op->cas_done);
}

static u64 written(const struct sim_op *op)
{
	return op->kind == KV_PUT ? op->a : op->b;
}

static int cmp_group(const void *a, const void *b)
{
	const struct group *x = a, *y = b;

	return x->value < y->value ? -1 : x->value > y->value;
}

static struct group *find(struct history *h, u64 value)
{
	struct group want = { .value = value };

	return bsearch(&want, h->groups, h->count, sizeof(want), cmp_group);
}

/* Collect every value that may have been written. */
static void collect(struct history *h)
{
	struct sim *sim = h->sim;
	u32 i;

	h->groups[h->count++] = (struct group){ .needed = true, .answered = U64_MAX };
	for (i = 0; i < sim->history->op_count; i++) {
		const struct sim_op *op = &sim->history->ops[i];

		if (op->key != h->key || op->kind == KV_GET || (op->done && !writes(op)))
			continue;
		h->groups[h->count++] = (struct group){
			.value = written(op), .by = op, .needed = op->done,
			.asked = op->invoke,
			.answered = op->done ? op->done : U64_MAX,
		};
	}
	qsort(h->groups, h->count, sizeof(*h->groups), cmp_group);
	for (i = 1; i < h->count; i++)
		if (h->groups[i].value == h->groups[i - 1].value)
			not_linear(h, h->groups[i].by, "writes a value a second time");
}

/* Record that the write @op directly followed the value @before. */
static bool follow(struct history *h, u64 before, const struct sim_op *op)
{
	struct group *g = find(h, before), *mine = find(h, written(op));

	if (!g) {
		not_linear(h, op, "replaced a value that was never written");
		return false;
	}
	g->needed = true;
	if (g->next == mine)
		return false;
	if (g->next || mine->follows || g == mine) {
		not_linear(h, op, "replaced a value that was replaced already");
		return false;
	}
	g->next = mine;
	mine->follows = true;
	return true;
}

static void answered(struct history *h, const struct sim_op *op)
{
	struct group *g;

	if (op->kind == KV_CAS && op->cas_done != (op->value == op->a)) {
		not_linear(h, op, "compared wrongly");
		return;
	}
	if (writes(op)) {
		follow(h, op->value, op);
		return;
	}
	g = find(h, op->value);
	if (!g) {
		not_linear(h, op, "saw a value that was never written");
		return;
	}
	if (g->by && op->done < g->by->invoke)
		not_linear(h, op, "saw a value that was yet to be written");
	g->needed = true;
	g->asked = max(g->asked, op->invoke);
	g->answered = min(g->answered, op->done);
}

static void link_groups(struct history *h)
{
	struct sim *sim = h->sim;
	bool more = true;
	u32 i;

	for (i = 0; i < sim->history->op_count; i++)
		if (sim->history->ops[i].key == h->key && sim->history->ops[i].done)
			answered(h, &sim->history->ops[i]);
	/*
	 * If another operation saw the value that an unanswered compare-and-swap wrote, the CAS
	 * must have succeeded. Its write thus directly follows the value that it expected.
	 */
	while (more && !sim_failed(sim)) {
		more = false;
		for (i = 0; i < h->count; i++) {
			const struct group *g = &h->groups[i];

			if (g->needed && g->by && !g->by->done && g->by->kind == KV_CAS)
				more |= follow(h, g->by->a, g->by);
		}
	}
}

/* Return: the number of groups in the chain that begins with @g. */
static u32 walk(struct history *h, const struct group *g)
{
	struct chain *c = &h->chains[h->chain_count++];
	u32 length = 0;

	c->asked = 0;
	c->answered = U64_MAX;
	for (; g; g = g->next) {
		if (g->answered < c->asked)
			not_linear(h, g->by, "or one that saw its value was answered before one ahead of it was made");
		c->asked = max(c->asked, g->asked);
		c->answered = min(c->answered, g->answered);
		length++;
	}
	return length;
}

/* Can @c precede all chains that are not placed yet? */
static bool may_be_next(const struct history *h, const struct chain *c)
{
	u32 i;

	for (i = 0; i < h->chain_count; i++) {
		const struct chain *other = &h->chains[i];

		if (other != c && !other->placed && other->answered < c->asked)
			return false;
	}
	return true;
}

static bool place_chains(struct history *h)
{
	u32 i, left;

	if (!may_be_next(h, &h->chains[0]))
		return false;
	h->chains[0].placed = true;
	for (left = h->chain_count - 1; left; left--) {
		for (i = 1; i < h->chain_count; i++)
			if (!h->chains[i].placed && may_be_next(h, &h->chains[i]))
				break;
		if (i == h->chain_count)
			return false;
		h->chains[i].placed = true;
	}
	return true;
}

static void evaluate(struct history *h)
{
	u32 i, needed = 0, walked = 0;

	walked += walk(h, find(h, 0));
	for (i = 0; i < h->count; i++) {
		const struct group *g = &h->groups[i];

		needed += g->needed;
		if (g->needed && g->by && !g->follows)
			walked += walk(h, g);
	}
	if (sim_failed(h->sim))
		return;
	if (walked != needed)
		sim_violation(h->sim, "18 history: key %u is not linearizable: values follow one another in a circle",
			      h->key);
	else if (!place_chains(h))
		sim_violation(h->sim, "18 history: key %u is not linearizable: no order of its writes agrees with real time",
			      h->key);
}

static void check_key(struct sim *sim, u8 key)
{
	struct history h = { .sim = sim, .key = key };

	h.groups = calloc(sim->history->op_count + 1, sizeof(*h.groups));
	h.chains = calloc(sim->history->op_count + 1, sizeof(*h.chains));
	collect(&h);
	link_groups(&h);
	if (!sim_failed(sim))
		evaluate(&h);
	free(h.groups);
	free(h.chains);
}

static int cmp_exec(const void *a, const void *b)
{
	const struct sim_op *x = *(const struct sim_op *const *)a;
	const struct sim_op *y = *(const struct sim_op *const *)b;

	if (x->exec_seq != y->exec_seq)
		return x->exec_seq < y->exec_seq ? -1 : 1;
	return x->exec_index < y->exec_index ? -1 : x->exec_index > y->exec_index;
}

/*
 * Check that the order of execution agrees with real time, and that each client accepted the result
 * that was really executed.
 */
static void check_witness(struct sim *sim)
{
	const struct sim_op **order = calloc(sim->history->op_count + 1, sizeof(*order));
	u64 latest = 0;
	u32 i, n = 0;

	for (i = 0; i < sim->history->op_count; i++) {
		const struct sim_op *op = &sim->history->ops[i];

		if (op->exec_seq)
			order[n++] = op;
		else if (op->done)
			sim_violation(sim, "18 history: request %u %llu.%llu was answered, but not executed",
				      op->client, llu(op->session), llu(op->t));
	}
	qsort(order, n, sizeof(*order), cmp_exec);
	for (i = 0; i < n; i++) {
		const struct sim_op *op = order[i];

		if (op->done && op->done < latest)
			sim_violation(sim, "18 history: request %u %llu.%llu was answered before one executed ahead of it was made",
				      op->client, llu(op->session), llu(op->t));
		if (op->done && (op->value != op->exec.value || op->status != op->exec.status ||
				 op->cas_done != op->exec.done))
			sim_violation(sim, "18 history: client %u accepted another result for %llu.%llu than was executed",
				      op->client, llu(op->session), llu(op->t));
		latest = max(latest, op->invoke);
	}
	free(order);
}

void linear_check(struct sim *sim)
{
	u32 key;

	check_witness(sim);
	for (key = 0; key < sim->plan.keys && !sim_failed(sim); key++)
		check_key(sim, key);
}
