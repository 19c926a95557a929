// SPDX-License-Identifier: GPL-2.0
/*
 * Keeps the replica's calls in order while one of them needs the commit thread or the peers' origin
 * (origin_check.h), so that the event loop need not wait. The core bounds the queue, because it
 * delivers at most two checkpoint intervals beyond our last checkpoint. It does not blame the
 * primary while we lag.
 */
#include "app_internal.h"
#include "store/cache.h"

static bool must_wait(struct pbft_app *app, const struct app_call *c)
{
	const bool fetches = c->type == PBFT_OUT_FETCH_STATE;
	int ret;

	if (!app->st || failed(app) || (c->type != PBFT_OUT_APPLY && !fetches))
		return false;
	if (app->origin.waits)
		return true;
	/* A checkpoint that waits must get the present state, because none may be left out. */
	if (app->checkpoint_waits || (fetches && pbft_store_checkpoint_pending(app->st)))
		return true;
	ret = fetches ? pbft_store_commit_soon(app->st, app->st->head.seq) :
			pbft_wcache_make_room(app->st);
	check_store(app, min(ret, 0));
	return ret > 0;
}

bool pbft_app_defer(struct pbft_app *app, struct app_call call)
{
	const bool resumed = app->resumes;
	struct pbft_store_req *reqs;
	struct app_call *c;
	size_t len = 0;
	u8 *op;

	app->resumes = false;
	if (resumed || (list_empty(&app->deferred) && !must_wait(app, &call)))
		return false;
	for (u32 i = 0; i < call.count; i++)
		len += sizeof(*reqs) + call.reqs[i].op_len;
	c = malloc(sizeof(*c) + len);
	if (!c) {
		fail(app, "out of memory for a batch that waits for a commit");
		return true;
	}
	*c = call;
	c->proposed_time = app->backend->proposed_time;
	/* The allocation holds the call, then its requests, and then their operations. */
	reqs = (void *)(c + 1);
	c->reqs = reqs;
	op = (u8 *)(reqs + call.count);
	for (u32 i = 0; i < call.count; i++) {
		reqs[i] = call.reqs[i];
		memcpy(op, call.reqs[i].op, call.reqs[i].op_len);
		reqs[i].op = op;
		op += reqs[i].op_len;
	}
	list_add_tail(&c->node, &app->deferred);
	return true;
}

static void resume(struct pbft_app *app, const struct app_call *c)
{
	app->resumes = true;
	app->backend->proposed_time = c->proposed_time;
	if (c->type == PBFT_OUT_APPLY)
		pbft_app_apply(app, &c->head, c->reqs, c->count, c->tentative);
	else if (c->type == PBFT_OUT_UNDO)
		pbft_app_undo(app, c->head.seq);
	else if (c->type == PBFT_OUT_CONFIRM)
		pbft_app_confirm(app);
	else if (c->type == PBFT_OUT_SNAPSHOT)
		pbft_app_snapshot(app, c->head.seq);
	else
		pbft_app_fetch_state(app, &c->head, &c->root, c->peers);
}

/* A call stays queued while it runs, because its results may make the backend deliver more. */
bool pbft_app_run_deferred(struct pbft_app *app)
{
	const bool any = !list_empty(&app->deferred);

	while (!list_empty(&app->deferred)) {
		struct app_call *c = list_first_entry(&app->deferred, struct app_call, node);

		if (must_wait(app, c))
			break;
		resume(app, c);
		list_del(&c->node);
		free(c);
	}
	return any;
}

void pbft_app_drop_deferred(struct pbft_app *app)
{
	struct app_call *c, *next;

	list_for_each_entry_safe(c, next, &app->deferred, node)
		free(c);
	INIT_LIST_HEAD(&app->deferred);
}
