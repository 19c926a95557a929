// SPDX-License-Identifier: GPL-2.0
/*
 * Measures how full the core's bounded tables become. Exceeding a bound is a violation, and the
 * highest use is printed at the end.
 */
#include "../memory-bound.h"
#include "checker.h"
#include "internal.h"

static const char * const names[SIM_TABLES] = {
	[SIM_T_MEMORY] = "bytes allocated",
	[SIM_T_BATCHES] = "bytes of requests and batches",
	[SIM_T_OUTBOX] = "out queue",
	[SIM_T_PENDING] = "requests pending",
	[SIM_T_HELD] = "PRE-PREPAREs held",
	[SIM_T_WANTED] = "batches wanted",
	[SIM_T_SLOTS] = "slots in use",
	[SIM_T_Q] = "Q entries",
	[SIM_T_CLAIMS] = "checkpoint claims",
	[SIM_T_OWN] = "own checkpoints",
	[SIM_T_CLIENTS] = "clients",
	[SIM_T_REPLIES] = "replies kept",
	[SIM_T_EXCESS] = "bytes beyond keys' reserves",
	[SIM_T_SUSPECTED] = "clients guarded",
	[SIM_T_SERVED] = "ms until clients are served",
	[SIM_T_CAUGHT_UP] = "ms until replicas catch up",
};

const char *table_name(enum sim_table t)
{
	return names[t];
}

static void note(struct sim_node *node, enum sim_table t, u64 value, u64 bound)
{
	struct sim_full *f = &node->sim->stats->full[t];

	if (value > bound)
		sim_violation(node->sim, "15 bounds: replica %u has %llu %s, the bound is %llu",
			      node->id, llu(value), names[t], llu(bound));
	f->bound = max(f->bound, bound);
	f->high = max(f->high, value);
}

void tables_look(struct sim_node *node)
{
	const struct pbft_core *c = node->core;

	note(node, SIM_T_OUTBOX, c->out_len, c->out_cap);
	note(node, SIM_T_PENDING, c->pending_total, c->client_count * PBFT_CLIENT_WINDOW);
	note(node, SIM_T_HELD, c->held_count, c->cfg.l);
	note(node, SIM_T_WANTED, c->want_count, c->ring);
	note(node, SIM_T_OWN, c->own_count, c->own_cap);
	note(node, SIM_T_EXCESS, c->stopped ? 0 : c->memory.excess, c->cfg.client_memory);
}

static void look_at_slots(struct sim_node *node)
{
	const struct pbft_core *c = node->core;
	u32 i, j, used = 0, q = 0, held = 0, want = 0;

	for (i = 0; i < c->ring; i++) {
		const struct pbft_slot *s = &c->slots[i];

		used += s->seq != 0;
		held += s->held;
		want += s->want;
		for (j = 0; j < PBFT_Q_RING; j++)
			q += s->q[j].used;
	}
	note(node, SIM_T_SLOTS, used, c->ring);
	note(node, SIM_T_Q, q, (u64)c->cfg.l * PBFT_Q_RING);
	if (held != c->held_count || want != c->want_count)
		sim_violation(node->sim, "15 bounds: replica %u holds %u PRE-PREPAREs and wants %u batches, it counts %u and %u",
			      node->id, held, want, c->held_count, c->want_count);
}

static void look_at_clients(struct sim_node *node)
{
	struct pbft_core *c = node->core;
	u32 i, j, replies = 0, suspected = 0, pending = 0;

	for (i = 0; i < node->sim->client_count; i++) {
		const struct pbft_client *cl = pbft_client_find(c, node->sim->clients[i].id);

		if (!cl)
			continue;
		suspected += cl->suspected;
		for (j = 0; j < PBFT_CLIENT_WINDOW; j++) {
			replies += cl->replies && cl->replies[j].buf;
			pending += cl->pending[j].buf ? 1 : 0;
		}
	}
	note(node, SIM_T_CLIENTS, c->client_count, c->cfg.clients_max);
	note(node, SIM_T_REPLIES, replies, c->client_count * PBFT_CLIENT_WINDOW);
	note(node, SIM_T_SUSPECTED, suspected, c->client_count);
	if (pending != c->pending_total)
		sim_violation(node->sim, "15 bounds: replica %u has %u requests pending, it counts %u",
			      node->id, pending, c->pending_total);
}

static u32 footprint(const struct pbft_buf *buf)
{
	return buf ? pbft_buf_footprint(buf) : 0;
}

static u32 bytes_of(const struct pbft_core *c, const struct pbft_client *cl)
{
	u32 i, sum = cl->pending == c->no_pending ? 0 : pbft_footprint(sizeof(c->no_pending));

	sum += cl->replies ? pbft_footprint(PBFT_CLIENT_WINDOW * sizeof(*cl->replies)) : 0;
	sum += cl->readings ? pbft_footprint(PBFT_READINGS * sizeof(*cl->readings)) : 0;
	for (i = 0; i < PBFT_CLIENT_WINDOW; i++)
		sum += footprint(cl->pending[i].buf) + (cl->replies ? footprint(cl->replies[i].buf) : 0);
	for (i = 0; cl->readings && i < PBFT_READINGS; i++)
		sum += footprint(cl->readings[i].held);
	for (i = 0; cl->endorsements && i < c->n; i++)
		sum += cl->endorsements[i] ? PBFT_ENDORSEMENTS_BYTES : 0;
	return sum;
}

/* Each key must be charged exactly what its clients hold. */
static void look_at_keys(struct sim_node *node)
{
	const struct pbft_core *c = node->core;
	u64 total = 0, excess = 0;

	for (u32 i = 0; i < node->sim->client_count; i++) {
		struct pbft_client_key *key = pbft_client_find(c, PBFT_CLIENT_ID_MIN + i)->key;
		u32 bytes = 0, users = 0;
		struct pbft_client *cl;

		list_for_each_entry(cl, &key->users, user_node) {
			bytes += bytes_of(c, cl);
			users++;
		}
		if (bytes != key->bytes || users != key->user_count)
			sim_violation(node->sim, "15 bounds: replica %u has %u bytes and %u ids of key %u, it counts %u and %u",
				      node->id, bytes, users, i, key->bytes, key->user_count);
		total += bytes;
		excess += bytes - min(bytes, c->memory.reserve);
	}
	if (total != c->memory.bytes || excess != c->memory.excess)
		sim_violation(node->sim, "15 bounds: replica %u has %llu bytes of clients and an excess of %llu, it counts %llu and %llu",
			      node->id, llu(total), llu(excess), llu(c->memory.bytes), llu(c->memory.excess));
}

/* Check the tables that are slow to measure. The checker calls this only every 1024 events. */
void tables_audit(struct sim_node *node)
{
	const struct pbft_core *c = node->core;
	u32 i, claims = 0, places = (c->ck_ring + 2) * c->n;
	struct pbft_status st;

	pbft_status_get(c, &st);
	note(node, SIM_T_MEMORY, sim_alloc.live[node->id + 1], pbft_config_memory(&c->cfg));
	note(node, SIM_T_BATCHES, st.memory, pbft_config_memory(&c->cfg));
	for (i = 0; i < 2 * c->n; i++)
		claims += c->claims_high[i].seq != 0;
	for (i = 0; i < c->ck_ring * c->n; i++)
		claims += c->claims[i].seq != 0;
	note(node, SIM_T_CLAIMS, claims, places);
	look_at_slots(node);
	look_at_clients(node);
	look_at_keys(node);
}
