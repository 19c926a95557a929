// SPDX-License-Identifier: GPL-2.0
/*
 * The simulated daemon of a replica. It processes the core's outputs one at a time, at the speed
 * that the plan sets. It may die, and restart with an older database.
 */
#include "../members/members.h"

static struct app_item *queue_head(struct sim_app *app)
{
	return app->q_head == app->q_tail ? NULL : &app->queue[app->q_head % APP_QUEUE];
}

static void queue_pop(struct sim_app *app)
{
	pbft_batch_put(queue_head(app)->batch);
	app->q_head++;
}

static u64 execution_time(const struct sim_node *node, const struct app_item *it)
{
	const bool executes = it->type == PBFT_OUT_APPLY || it->type == PBFT_OUT_TENTATIVE;
	u64 us = 0;

	for (u32 i = 0; executes && i < pbft_batch_count(it->batch); i++) {
		struct pbft_batch_req req;

		pbft_batch_req(it->batch, i, &req);
		us += node->sim->plan.work(node->id, req.client, req.t);
	}
	return us * 1000;
}

void app_schedule(struct sim_node *node)
{
	struct sim *sim = node->sim;
	struct sim_app *app = &node->app;
	u64 delay = prng_range(&sim->rng_app, 1000, sim->plan.app_delay);
	struct sim_event *ev;

	if (app->working || !queue_head(app))
		return;
	if (sim->now < app->slow_until)
		delay = prng_range(&sim->rng_app, 10 * MS, sim->plan.cfg.t_base / 2);
	if (sim->plan.work)
		delay += execution_time(node, queue_head(app));
	if (sim->plan.one_thread)
		node->paused_until = max(node->paused_until, sim->now + delay);
	app->working = true;
	ev = sim_event_add(sim, sim->now + delay, SIM_EV_APP, node->id);
	ev->gen = app->gen;
}

/*
 * A new FETCH_STATE or DISCARD supersedes queued entries of the same type. Remove those entries
 * once the queue is half full, so that the queue does not overflow while the daemon is paused.
 */
static void supersede(struct sim_app *app, u8 type)
{
	u32 i, to = app->q_head;

	if ((type != PBFT_OUT_FETCH_STATE && type != PBFT_OUT_DISCARD) ||
	    app->q_tail - app->q_head < APP_QUEUE / 2)
		return;
	for (i = app->q_head; i != app->q_tail; i++)
		if (app->queue[i % APP_QUEUE].type != type)
			app->queue[to++ % APP_QUEUE] = app->queue[i % APP_QUEUE];
	app->q_tail = to;
}

void app_take(struct sim_node *node, struct pbft_out *out)
{
	struct sim_app *app = &node->app;
	struct app_item *it;

	if (app->bound && out->type == PBFT_OUT_READ && app_cache_answers(node, out))
		return;
	/* Like the module, drop READs that a slow daemon leaves waiting. */
	if (!app->bound ||
	    (out->type == PBFT_OUT_READ && app->q_tail - app->q_head >= APP_QUEUE / 2))
		return;
	supersede(app, out->type);
	it = &app->queue[app->q_tail % APP_QUEUE];
	if (app->q_tail - app->q_head == APP_QUEUE) {
		sim_violation(node->sim, "application queue of replica %u overflows", node->id);
		return;
	}
	app->q_tail++;
	it->type = out->type;
	it->head = out->head;
	it->digest = out->digest;
	it->to = out->to;
	it->batch = out->batch;
	out->batch = NULL;
	if (out->type == PBFT_OUT_READ) {
		pbft_out_read(out, &it->read);
		memset(&it->op, 0, sizeof(it->op));
		if (it->read.op_len >= sizeof(it->op))
			memcpy(&it->op, it->read.op, sizeof(it->op));
		it->read.op = NULL;	/* the message is about to be freed */
	}
	app_schedule(node);
}

/* Let READs overtake queued batches, as they may in the module. */
void app_reads_first(struct sim_node *node)
{
	struct sim_app *app = &node->app;
	struct app_item read;
	u32 i, j;

	for (i = app->q_head; i != app->q_tail; i++) {
		read = app->queue[i % APP_QUEUE];
		if (read.type != PBFT_OUT_READ)
			continue;
		for (j = i; j != app->q_head; j--)
			app->queue[j % APP_QUEUE] = app->queue[(j - 1) % APP_QUEUE];
		app->q_head++;
		app_answer_read(node, &read);
	}
}

void app_work(struct sim_node *node)
{
	struct sim_app *app = &node->app;
	struct app_item *it, item;

	if (node->sim->plan.reads_first && !app->fetching)
		app_reads_first(node);
	while ((it = queue_head(app)) && !app->fetching && members_drops(node, it))
		queue_pop(app);
	app->working = false;
	if (!it || app->is_stalled)
		return;
	if (app->fetching && it->type != PBFT_OUT_FETCH_STATE && it->type != PBFT_OUT_DISCARD)
		return;		/* continue when the fetched state has arrived */
	if (app->checkpoint_waits && (it->type == PBFT_OUT_APPLY || it->type == PBFT_OUT_TENTATIVE))
		sim_violation(node->sim, "replica %u: a batch would have to wait for a commit", node->id);
	item = *it;
	it->batch = NULL;
	queue_pop(app);
	if (item.type != PBFT_OUT_UNDO && item.type != PBFT_OUT_READ &&
	    item.type != PBFT_OUT_DISCARD)
		app_keep(node);
	switch (item.type) {
	case PBFT_OUT_APPLY:
		app_apply(node, &item);
		break;
	case PBFT_OUT_TENTATIVE:
		app_try(node, &item);
		break;
	case PBFT_OUT_UNDO:
		if (app->settled || app->tentative.head.seq != item.head.seq)
			sim_violation(node->sim, "2 execution: replica %u undoes %llu, which is not tentative",
				      node->id, (unsigned long long)item.head.seq);
		app_undo(node);
		break;
	case PBFT_OUT_SNAPSHOT:
		app_snapshot(node, &item);
		break;
	case PBFT_OUT_DISCARD:
		app_drop_copies(app, item.head.seq, U64_MAX);
		break;
	case PBFT_OUT_FETCH_STATE:
		while (app->committing)
			app_commit_end(node);
		app_fetch(node, &item);
		break;
	case PBFT_OUT_READ:
		app_answer_read(node, &item);
		break;
	}
	pbft_batch_put(item.batch);
	app_schedule(node);
}

void app_bind(struct sim_node *node)
{
	struct sim_app *app = &node->app;
	u64 now;
	int err;

	if (app->bound || !node->up)
		return;
	trace(node->sim, "%s daemon binds at %llu", trace_end(node->id),
	      (unsigned long long)app->state.head.seq);
	app->bound = true;
	app_cache_bind(node);
	if (!node->byz)
		checker_bound(node, &app->state.head);
	now = replica_enter(node);
	err = pbft_bind(node->core, now, &app->state.head);
	if (node->sim->plan.tentative >> node->id & 1)
		pbft_allow_tentative(node->core, !(node->sim->plan.when_prepared >> node->id & 1));
	replica_leave(node);
	if (err)
		sim_violation(node->sim, "replica %u: bind at %llu returns %d", node->id,
			      (unsigned long long)app->state.head.seq, err);
}

void app_unbind(struct sim_node *node, bool lose_tail)
{
	struct sim_app *app = &node->app;

	if (app->bound) {
		trace(node->sim, "%s daemon dies", trace_end(node->id));
		/* Like pbftd, drop the snapshots from before the last fetched state. */
		app_drop_copies(app, app->installed, U64_MAX);
		app->bound = false;
		app->gen++;
		app_commit_abort(app);
		app->working = false;
		app->fetching = false;
		while (queue_head(app))
			queue_pop(app);
		app_undo(node);
		if (node->up) {
			replica_enter(node);
			pbft_unbind(node->core);
			if (node->disk.on)
				pbft_output_queue_unbind(&node->disk.durable.outq);
			replica_leave(node);
		}
	}
	if (lose_tail) {
		app->state = app->durable;
		app_drop_copies(app, 0, app->state.head.seq);
		app_check_corrupt(node);
	}
}

/* Drop all snapshots, like a daemon that keeps them only in memory. */
void app_forget_copies(struct sim_node *node)
{
	app_drop_copies(&node->app, 1, 0);
}

void app_reset(struct sim_node *node, bool wipe)
{
	struct sim_app *app = &node->app;

	if (!wipe)
		return;
	memset(&app->state, 0, sizeof(app->state));
	memset(&app->durable, 0, sizeof(app->durable));
	app->installed = 0;
	app_forget_copies(node);
	app_check_corrupt(node);
}

void app_free(struct sim_node *node)
{
	struct sim_app *app = &node->app;

	while (queue_head(app))
		queue_pop(app);
	app_undo(node);
	app_commit_abort(app);
	app_forget_copies(node);
	pbft_cache_free(app->cache);
	app->cache = NULL;
}
