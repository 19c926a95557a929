// SPDX-License-Identifier: GPL-2.0
/*
 * The limit on the memory that clients hold in the core (Documentation/internals/fairness.rst).
 *
 * Memory is charged to the key, and never refused. If the keys together exceed their reserves by
 * more than cfg.client_memory, a trigger takes the excess back before the core returns to its host.
 * All of it can be dropped like a lost message: clients retransmit, and the application stores the
 * results. A client's record stays, because it knows the client's position in its session.
 */
#include "core/base/frag_pool.h"
#include "core/internal.h"

/* A client that has not used its memory for so long is idle. */
#define IDLE_NS		10000000000ULL

/* A key's reserve holds the largest request, with all tables of one client. */
static u32 reserve_of(const struct pbft_config *cfg)
{
	return cfg->key_reserve + cfg->n * PBFT_ENDORSEMENTS_BYTES +
	       pbft_footprint(PBFT_READINGS * sizeof(struct pbft_pending_read));
}

void pbft_memory_init(struct pbft_core *c)
{
	INIT_LIST_HEAD(&c->memory.large);
	c->memory.reserve = reserve_of(&c->cfg);
}

/* ---- taking memory back --------------------------------------------------- */

/* What a key loses, in this order. */
enum loss { LOSE_REPLIES, LOSE_READS, LOSE_NEWEST, LOSE_UNRELAYED, LOSE_ALL, LOSSES };

static void drop_held_reads(struct pbft_core *c, struct pbft_client *cl)
{
	for (u32 i = 0; i < cl->readings_used; i++) {
		if (!cl->readings[i].held)
			continue;
		pbft_read_unhold(c, &cl->readings[i]);
		cl->readings[i].since = 0;
		c->cnt.reads_dropped++;
	}
}

/* An executed request that nobody orders again would keep the place of a later one for ever. */
static void drop_replies(struct pbft_core *c, struct pbft_client *cl)
{
	struct pbft_pending *p;

	pbft_replies_free(c, cl);
	while ((p = pbft_pending_find(cl, cl->pend_session, cl->pend_low)) &&
	       p->t < pbft_committed_next(cl, cl->pend_session) &&
	       !pbft_within(c, p->arrived, c->cfg.t_base))
		pbft_pending_remove(c, cl, p);
}

/* Drop the newer half of the client's requests, but not the one that the proposer must order. */
static void drop_newest(struct pbft_core *c, struct pbft_client *cl)
{
	const struct pbft_pending *owed = pbft_client_owed(c, cl);
	const u32 keep = DIV_ROUND_UP(cl->pend_count, 2);

	for (u64 t = cl->pend_low - 1; cl->pend_count > keep; t--) {
		struct pbft_pending *p = &cl->pending[t % PBFT_CLIENT_WINDOW];

		if (p->buf && p != owed)
			pbft_pending_remove(c, cl, p);
	}
}

/* A backup that has relayed a request blames the proposer unless it is ordered. */
static bool is_awaited(struct pbft_core *c, struct pbft_client *cl)
{
	const struct pbft_pending *owed = pbft_client_owed(c, cl);

	return owed && owed->awaited;
}

/*
 * A suspected key's request is ordered only if 2f + 1 replicas hold it together. If its ids lost
 * their requests in turn, that might never happen. So all replicas spare the same id, the lowest.
 */
static const struct pbft_client *spared(const struct pbft_client_key *key)
{
	const struct pbft_client *cl, *lowest = NULL;

	list_for_each_entry(cl, &key->users, user_node)
		if (cl->suspected && cl->pend_count && (!lowest || cl->id < lowest->id))
			lowest = cl;
	return lowest;
}

static void lose(struct pbft_core *c, struct pbft_client *cl, enum loss what)
{
	if (what == LOSE_REPLIES)
		drop_replies(c, cl);
	else if (what == LOSE_READS)
		drop_held_reads(c, cl);
	else if (what == LOSE_NEWEST)
		drop_newest(c, cl);
	else if (what == LOSE_ALL || !is_awaited(c, cl))
		pbft_client_release(c, cl);
}

/* Take something from one of the key's clients, which lose in turn. */
static bool shrink(struct pbft_core *c, struct pbft_client_key *key)
{
	const u32 before = key->bytes;
	struct pbft_client *cl;

	for (enum loss what = 0; what < LOSSES; what++) {
		const struct pbft_client *kept = what == LOSE_UNRELAYED ? spared(key) : NULL;

		list_for_each_entry(cl, &key->users, user_node) {
			if (cl != kept)
				lose(c, cl, what);
			if (key->bytes == before)
				continue;
			list_move_tail(&cl->user_node, &key->users);
			return true;
		}
	}
	return false;
}

void pbft_memory_trim(struct pbft_core *c)
{
	while (c->memory.excess > c->cfg.client_memory) {
		struct pbft_client_key *key, *largest = NULL;

		list_for_each_entry(key, &c->memory.large, large_node)
			if (!largest || key->bytes > largest->bytes)
				largest = key;
		if (!largest || !shrink(c, largest))
			return;
	}
}

/* Requests that nobody has to order, and ENDORSEs, are kept until they can no longer count. */
static bool is_idle(struct pbft_core *c, struct pbft_client *cl)
{
	if (!cl->pend_count && !cl->suspected)
		return !pbft_within(c, cl->used_at, max(IDLE_NS, cl->readings ? c->cfg.t_base : 0));
	return !pbft_within(c, cl->used_at, IDLE_NS + 2 * c->cfg.t_max) && !pbft_client_owed(c, cl);
}

void pbft_memory_sweep(struct pbft_core *c)
{
	struct pbft_client *cl;

	if (pbft_within(c, c->memory.swept_at, IDLE_NS))
		return;
	c->memory.swept_at = c->now;
	for (u32 i = 0; i < PBFT_CLIENT_BUCKETS; i++) {
		for (cl = c->clients[i]; cl; cl = cl->hash_next) {
			if (!cl->key->bytes || pbft_within(c, cl->replied_at, IDLE_NS))
				continue;
			pbft_replies_free(c, cl);
			if (is_idle(c, cl))
				pbft_client_release(c, cl);
		}
	}
}

/* ---- the totals ----------------------------------------------------------- */

u64 pbft_config_client_memory(const struct pbft_config *cfg)
{
	const u64 record = pbft_footprint(sizeof(struct pbft_client)) +
			   pbft_footprint(cfg->n * sizeof(void *)) + PBFT_HOST_RECORD_MAX;
	/* One more record covers the key itself, and the host's table of its sub-clients. */
	const u64 key = reserve_of(cfg) + PBFT_FRAG_RESERVE + (PBFT_KEY_USERS + 1) * record;

	return (u64)cfg->client_memory + PBFT_FRAG_SHARED + cfg->clients_max * key;
}
