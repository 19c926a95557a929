// SPDX-License-Identifier: GPL-2.0
/* Snapshots at checkpoints, and their transfer between daemons. */
#include <stdlib.h>
#include "../members/members.h"

void app_digest(struct kv_state *state, struct pbft_digest *out)
{
	struct pbft_iov iov[3 + SIM_CLIENTS_MAX] = { { state->values, sizeof(state->values) } };
	u32 i;

	for (i = 0; i < SIM_CLIENTS_MAX; i++) {
		struct kv_client *c = &state->clients[i];
		struct pbft_iov all = { c, offsetof(struct kv_client, hashed) };

		if (!c->hashed)
			pbft_hash(&c->digest, &all, 1);
		c->hashed = true;
		iov[1 + i] = (struct pbft_iov){ &c->digest, sizeof(c->digest) };
	}
	iov[1 + i] = (struct pbft_iov){ &state->change, offsetof(struct kv_change, votes) };
	iov[2 + i] = (struct pbft_iov){ &state->aux_sum, state->aux ? sizeof(u64) : 0 };
	pbft_hash(out, iov, ARRAY_SIZE(iov));
}

static void snapshot_drop(struct sim_app *app, u32 i)
{
	free(app->snapshots[i]);
	app->snapshots[i] = app->snapshots[--app->snapshot_count];
}

void app_drop_copies(struct sim_app *app, u64 below, u64 above)
{
	u32 i;

	for (i = app->snapshot_count; i--; )
		if (app->snapshots[i]->head.seq < below || app->snapshots[i]->head.seq > above)
			snapshot_drop(app, i);
}

static u32 snapshot_oldest(const struct sim_app *app)
{
	u32 i, oldest = 0;

	for (i = 1; i < app->snapshot_count; i++)
		if (app->snapshots[i]->head.seq < app->snapshots[oldest]->head.seq)
			oldest = i;
	return oldest;
}

static struct kv_state *snapshot_find(struct sim_app *app, u64 seq)
{
	u32 i;

	for (i = 0; i < app->snapshot_count; i++)
		if (app->snapshots[i]->head.seq == seq)
			return app->snapshots[i];
	return NULL;
}

static void snapshot_keep(struct sim_node *node, const struct kv_state *state)
{
	struct sim_app *app = &node->app;
	struct kv_state *copy = snapshot_find(app, state->head.seq);

	if (!copy) {
		/*
		 * Limit the number of snapshots, as pbftd does. Only repeated state transfers reach
		 * the limit.
		 */
		if (app->snapshot_count == APP_SNAPSHOTS)
			snapshot_drop(app, snapshot_oldest(app));
		copy = malloc(sizeof(*copy));
		app->snapshots[app->snapshot_count++] = copy;
	}
	*copy = *state;
}

static void report_checkpoint(struct sim_node *node, struct kv_state *state)
{
	struct sim *sim = node->sim;
	const u64 seq = state->head.seq;
	struct pbft_digest d;
	u64 now;
	int err;

	/*
	 * Make the state durable before reporting the checkpoint, because the core may then discard
	 * the log below it.
	 */
	if (node->disk.on || sim->ends || sim->plan.dead)
		node->app.durable = *state;
	snapshot_keep(node, state);
	app_digest(state, &d);
	/* A corrupt state is correct again if the corrupted value has since been overwritten. */
	if (state->corrupt && checker_same_state(node->sim, &state->head, &d)) {
		state->corrupt = false;
		node->app.durable = *state;
		app_check_corrupt(node);
	}
	now = replica_enter(node);
	err = pbft_checkpointed(node->core, now, seq, &d);
	replica_leave(node);
	if (err)
		sim_violation(sim, "replica %u: checkpointed(%llu) returns %d", node->id,
			      (unsigned long long)seq, err);
}

/* While faults last, one checkpoint in eight is slow. */
u64 app_commit_time(struct sim_node *node)
{
	struct sim *sim = node->sim;

	if (sim->now >= sim->plan.chaos || prng_below(&sim->rng_app, 8))
		return 0;
	return prng_range(&sim->rng_app, 1, 2 * sim->plan.cfg.t_base);
}

/* Like pbftd, wait for the checkpoints near the end of an epoch. */
static void begin_commit(struct sim_node *node)
{
	struct sim *sim = node->sim;
	struct sim_app *app = &node->app;
	const u64 time = sim->plan.commit_time && !members_end(node) ? sim->plan.commit_time(node) : 0;
	struct sim_event *ev;

	app->checkpoint_waits = false;
	if (!time) {
		report_checkpoint(node, &app->state);
		return;
	}
	app->committing = malloc(sizeof(*app->committing));
	*app->committing = app->state;
	ev = sim_event_add(sim, sim->now + time, SIM_EV_COMMITTED, node->id);
	ev->gen = app->gen;
	ev->arg = ++app->commits;
}

void app_commit_end(struct sim_node *node)
{
	struct kv_state *state = node->app.committing;

	node->app.committing = NULL;
	if (state)
		report_checkpoint(node, state);
	free(state);
	if (node->app.checkpoint_waits)
		begin_commit(node);
}

void app_commit_abort(struct sim_app *app)
{
	free(app->committing);
	app->committing = NULL;
	app->checkpoint_waits = false;
}

void app_snapshot(struct sim_node *node, const struct app_item *it)
{
	if (it->head.seq != node->app.state.head.seq)
		sim_violation(node->sim, "replica %u: snapshot of %llu asked at %llu", node->id,
			      (unsigned long long)it->head.seq,
			      (unsigned long long)node->app.state.head.seq);
	node->app.checkpoint_waits = true;
	if (!node->app.committing || members_end(node))
		app_commit_end(node);
}

/* ---- state transfer ------------------------------------------------------ */

static void fetch_ask(struct sim_node *node)
{
	struct sim *sim = node->sim;
	struct sim_app *app = &node->app;
	u32 k = app->fetch.to ? app->fetch_try++ % hweight64(app->fetch.to) : 0;
	u64 to = app->fetch.to, delay;
	struct sim_event *ev;

	while (k--)
		to &= to - 1;
	if (to && net_pass(sim, node->id, __ffs64(to), 100, &delay)) {
		ev = sim_event_add(sim, sim->now + delay, SIM_EV_STATE_REQ, __ffs64(to));
		ev->from = node->id;
		ev->arg = app->fetch.head.seq;
	}
	ev = sim_event_add(sim, sim->now + 4 * sim->plan.delay_max + 20 * MS,
			   SIM_EV_STATE_RETRY, node->id);
	ev->gen = app->gen;
	ev->arg = app->fetch.head.seq;
}

void app_fetch(struct sim_node *node, const struct app_item *it)
{
	struct sim_app *app = &node->app;

	if (!app->state.corrupt &&
	    !pbft_epoch_fetches(members_end(node), app->state.head.seq, it->head.seq))
		return;
	trace(node->sim, "%s fetches state %llu", trace_end(node->id),
	      (unsigned long long)it->head.seq);
	app->fetch = *it;
	app->fetch.batch = NULL;
	app->fetching = true;
	app->fetch_try = node->id;
	fetch_ask(node);
}

void app_state_retry(struct sim_node *node, u64 seq)
{
	if (node->app.fetching && node->app.fetch.head.seq == seq)
		fetch_ask(node);
}

void app_state_req(struct sim_node *node, u32 from, u64 seq)
{
	struct sim *sim = node->sim;
	struct kv_state *s = node->up ? snapshot_find(&node->app, seq) : NULL, *copy;
	struct sim_event *ev;
	u64 delay;

	if (!s || members_withholds(sim, seq) || !net_pass(sim, node->id, from, sizeof(*s), &delay))
		return;
	copy = malloc(sizeof(*copy));
	*copy = *s;
	if (node->byz && prng_chance(&sim->rng_byz, 500000))
		copy->values[prng_below(&sim->rng_byz, KV_KEYS)] ^= 1;
	ev = sim_event_add(sim, sim->now + delay, SIM_EV_STATE_RESP, from);
	ev->from = node->id;
	ev->ptr = copy;
}

void app_state_resp(struct sim_node *node, struct kv_state *state)
{
	struct sim_app *app = &node->app;
	struct sim *sim = node->sim;
	struct pbft_digest d;
	u64 now;
	u32 i;
	int err;

	if (!node->up || !app->bound || !app->fetching ||
	    state->head.seq != app->fetch.head.seq)
		return;
	/* Recompute the digests of the client records instead of trusting the sender's. */
	for (i = 0; i < SIM_CLIENTS_MAX; i++)
		state->clients[i].hashed = false;
	app_digest(state, &d);
	if (!pbft_digest_eq(&d, &app->fetch.digest))
		return;
	app->state = *state;
	app->state.corrupt = false;
	app->state.head = app->fetch.head;
	for (i = 0; i < KV_KEYS; i++)
		app->state.changed[i] = app->state.head.seq;
	app->durable = app->state;
	app->installed = app->state.head.seq;
	app->fetching = false;
	snapshot_keep(node, &node->app.state);
	sim->stats->state_transfers++;
	app_check_corrupt(node);
	if (!node->byz)
		checker_installed(node, &app->state.head, &d);
	pbft_cache_advance(app->cache, app->state.head.seq, NULL);
	now = replica_enter(node);
	err = pbft_state_installed(node->core, now, app->state.head.seq, &d);
	replica_leave(node);
	if (err)
		sim_violation(sim, "replica %u: state_installed(%llu) returns %d", node->id,
			      (unsigned long long)app->state.head.seq, err);
	app_schedule(node);
}
