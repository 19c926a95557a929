// SPDX-License-Identifier: GPL-2.0
/*
 * The module's read cache (kmod/shared/read_cache.c) between a replica and its daemon. A register's
 * number serves as its invalidation tag. Like pbftd, the daemon fills the cache with the values
 * that it has just written. The value of register 0 is the stamp, so the entry for that register
 * itself never becomes stale.
 */
#include "../members/members.h"

/*
 * Create the cache, or invalidate it, when the daemon binds. Only the replicas in plan.caches have
 * one; the others behave like userspace replicas.
 */
void app_cache_bind(struct sim_node *node)
{
	static const u8 secret[PBFT_SIPHASH_KEY_LEN];
	const struct sim_plan *plan = &node->sim->plan;
	struct sim_app *app = &node->app;

	if (!app->cache && plan->cfg.read_only && plan->caches >> node->id & 1)
		app->cache = pbft_cache_new(secret);
	pbft_cache_advance(app->cache, app->state.head.seq, NULL);
}

/* Put into the cache what a read of register @key with @mask returns in the present state. */
static void offer(struct sim_node *node, u32 client, u8 key, u64 mask)
{
	const struct kv_state *s = &node->app.state;
	const struct kv_op op = { .kind = KV_PEEK, .key = key, .a = cpu_to_le64(mask) };
	const struct kv_result result = { .value = cpu_to_le64(s->values[key] & mask) };
	const struct pbft_nl_entry e = {
		.since = s->changed[key], .client = client, .op_len = sizeof(op),
		.result_len = sizeof(result), .topic = { key }, .topics = key || ~mask,
		.status = key || ~mask ? 0 : PBFT_ENTRY_STAMPED,
	};
	u8 bytes[sizeof(e) + sizeof(op) + sizeof(result)];

	memcpy(bytes, &e, sizeof(e));
	memcpy(bytes + sizeof(e), &op, sizeof(op));
	memcpy(bytes + sizeof(e) + sizeof(op), &result, sizeof(result));
	pbft_cache_fill(node->app.cache, s->head.seq,
			&(struct pbft_entries){ bytes, sizeof(bytes) });
}

static void offer_stamp(struct sim_node *node)
{
	const struct kv_state *s = &node->app.state;
	const __le64 stamp[2] = { cpu_to_le64(s->values[0]), cpu_to_le64(s->values[0]) };
	const struct pbft_nl_entry e = {
		.since = s->changed[0], .result_len = sizeof(stamp), .topics = 1,
		.status = PBFT_ENTRY_STAMP,
	};
	u8 bytes[sizeof(e) + sizeof(stamp)];

	memcpy(mempcpy(bytes, &e, sizeof(e)), stamp, sizeof(stamp));
	pbft_cache_fill(node->app.cache, s->head.seq,
			&(struct pbft_entries){ bytes, sizeof(bytes) });
}

/*
 * Invalidate and refill the read cache after the daemon has executed @batch. Caching stops once a
 * membership change has fixed the epoch's last batch.
 */
void app_cache_executed(struct sim_node *node, const struct pbft_batch *batch)
{
	const struct kv_state *s = &node->app.state;
	u16 keys[KV_KEYS];
	struct pbft_tags changed = { keys, 0 };
	struct pbft_batch_req req;
	u32 i;

	if (!node->app.cache)
		return;
	for (i = 0; i < KV_KEYS; i++)
		if (s->changed[i] == s->head.seq)
			keys[changed.count++] = i;
	pbft_cache_advance(node->app.cache, s->head.seq, members_end(node) ? NULL : &changed);
	if (members_end(node) || !pbft_batch_count(batch))
		return;
	/* Leave the stamp out now and then, as pbftd does when it is ahead of its answers. */
	if (s->head.seq % 4)
		offer_stamp(node);
	pbft_batch_req(batch, 0, &req);
	for (i = 0; i < changed.count; i++) {
		offer(node, req.client, keys[i], U64_MAX);
		offer(node, req.client, keys[i], 1);
	}
}

void app_cache_keep(struct sim_node *node, const struct app_item *it,
		    const struct pbft_read_answer *ans)
{
	struct pbft_read read = it->read;
	const u16 key = it->op.key;

	read.op = &it->op;
	if (read.op_len == sizeof(it->op) && !members_end(node))
		pbft_cache_insert(node->app.cache, &read, ans, &(struct pbft_tags){ &key, 1 });
}

/*
 * Try to answer a READ from the cache. As in the module, this calls into the core while the host is
 * still processing the core's outputs.
 */
bool app_cache_answers(struct sim_node *node, const struct pbft_out *out)
{
	struct pbft_read read;
	bool hit;

	if (!node->app.cache || !node->up)
		return false;
	pbft_out_read(out, &read);
	hit = pbft_cache_answer(node->app.cache, node->core, replica_enter(node), &read);
	sim_alloc.owner = 0;
	node->sim->stats->reads_cached += hit;
	return hit;
}
