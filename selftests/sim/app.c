// SPDX-License-Identifier: GPL-2.0
/*
 * The service behind a replica: registers with compare-and-swap, client
 * sessions beside them, snapshots at checkpoints, and state transfer between
 * daemons. It works off what the core hands it one item at a time, as slowly as
 * the plan says, and may die and come back with an older database.
 */
#include <stdlib.h>
#include "internal.h"
#include "members.h"

#define RESULT_MAX 2000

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
	iov[1 + i] = (struct pbft_iov){ &state->change, offsetof(struct kv_change, words) };
	iov[2 + i] = (struct pbft_iov){ &state->rider_sum, state->rider ? sizeof(u64) : 0 };
	pbft_hash(out, iov, ARRAY_SIZE(iov));
}

static struct app_item *queue_head(struct sim_app *app)
{
	return app->q_head == app->q_tail ? NULL : &app->queue[app->q_head % APP_QUEUE];
}

static void queue_pop(struct sim_app *app)
{
	pbft_batch_put(queue_head(app)->batch);
	app->q_head++;
}

static void schedule(struct sim_node *node)
{
	struct sim *sim = node->sim;
	struct sim_app *app = &node->app;
	u64 delay = prng_range(&sim->rng_app, 1000, sim->plan.app_delay);
	struct sim_event *ev;

	if (app->working || !queue_head(app))
		return;
	if (sim->now < app->slow_until)
		delay = prng_range(&sim->rng_app, 10 * MS, sim->plan.cfg.t_base / 2);
	app->working = true;
	ev = sim_event_add(sim, sim->now + delay, SIM_EV_APP, node->id);
	ev->gen = app->gen;
}

/* A paused daemon is behind with its reading: of such items only the last matters. */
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

	/* A shell loses READs that a slow daemon leaves waiting, as the module does. */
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
		it->read.op = NULL;	/* the message goes */
	}
	schedule(node);
}

/* ---- execution -------------------------------------------------------- */

void kv_result_bytes(const struct kv_answer *a, u8 *out)
{
	struct kv_result r = { cpu_to_le64(a->value), cpu_to_le64(a->done) };

	if (!a->len)
		return;
	memcpy(out, &r, sizeof(r));
	memset(out + sizeof(r), (u8)a->value, a->len - sizeof(r));
}

static void execute(struct sim *sim, struct kv_state *s, u32 client,
		    const struct pbft_batch_req *req, struct kv_answer *a)
{
	bool wild = client >= sim->plan.clients - sim->plan.byz_clients;
	struct kv_op op;

	memset(a, 0, sizeof(*a));
	a->status = PBFT_ST_APP_ERROR;
	if (req->op_len < sizeof(op))
		return;
	memcpy(&op, req->op, sizeof(op));
	if (op.kind >= KV_KINDS || op.key >= KV_KEYS ||
	    wild != (op.key >= KV_KEYS - KV_WILD) ||
	    le16_to_cpu(op.want) > RESULT_MAX)
		return;
	a->status = PBFT_ST_OK;
	a->value = s->values[op.key];
	a->len = max_t(u32, le16_to_cpu(op.want), sizeof(struct kv_result));
	members_execute(sim, s, &op);
	if (sim->first->rider)
		sim->first->rider->execute(sim, s, &op);
	if (op.kind != KV_GET)
		s->changed[op.key] = s->head.seq + 1;
	if (op.kind == KV_PUT) {
		s->values[op.key] = le64_to_cpu(op.a);
	} else if (op.kind == KV_CAS && a->value == le64_to_cpu(op.a)) {
		s->values[op.key] = le64_to_cpu(op.b);
		a->done = 1;
	}
}

static void one_request(struct sim_node *node, struct kv_state *s, u64 seq, u32 i,
			const struct pbft_batch_req *req, struct kv_answer *a, bool final)
{
	struct sim *sim = node->sim;
	u32 client = req->client - PBFT_CLIENT_ID_MIN;
	struct kv_client *c = &s->clients[client];
	u64 before = c->s.session;
	bool run = false;

	memset(a, 0, sizeof(*a));
	if (client >= sim->client_count) {
		sim_violation(sim, "batch %llu holds a request of unknown client %u",
			      (unsigned long long)seq, req->client);
		return;
	}
	c->hashed = false;
	switch (pbft_session_check(&c->s, req->session, req->t)) {
	case PBFT_SESSION_EXECUTE:
		if (c->s.session != before)
			memset(c->answers, 0, sizeof(c->answers));
		execute(sim, s, client, req, a);
		c->answers[req->t % PBFT_CLIENT_WINDOW] = *a;
		pbft_session_advance(&c->s);
		run = true;
		break;
	case PBFT_SESSION_REPEAT:
		*a = c->answers[req->t % PBFT_CLIENT_WINDOW];
		break;
	case PBFT_SESSION_STALE:
		a->status = PBFT_ST_STALE;
		break;
	case PBFT_SESSION_OUT_OF_ORDER:
		a->status = PBFT_ST_OUT_OF_ORDER;
		break;
	}
	if (final && !node->byz && !s->corrupt)
		ghost_request(node, seq, i, req, a, run);
}

/* Of a state that differs from what it should be, the faults are its own. */
static void judge_corrupt(struct sim_node *node)
{
	if (node->app.state.corrupt) {
		node->sim->corrupt |= 1ull << node->id;
		if (!node->byz)
			ghost_corrupted(node, node->app.state.head.seq);
	} else {
		node->sim->corrupt &= ~(1ull << node->id);
	}
}

/* One bit of a register; in the database, too, or only in what is in memory. */
void app_corrupt(struct sim_node *node)
{
	struct prng *r = &node->sim->rng_corrupt;
	struct sim_app *app = &node->app;
	u32 key = prng_below(r, node->sim->plan.keys);
	u64 bit = 1ull << prng_below(r, 64);

	app->state.values[key] ^= bit;
	app->state.corrupt = true;
	if (prng_chance(r, 500000)) {
		app->durable.values[key] ^= bit;
		app->durable.corrupt = true;
	}
	trace(node->sim, "%s daemon's state is corrupted at %llu", trace_end(node->id),
	      (unsigned long long)app->state.head.seq);
	judge_corrupt(node);
}

/* Only what is @final has happened. Return: the answers, valid until the next call. */
static const struct kv_answer *execute_batch(struct sim_node *node, const struct app_item *it,
					     bool final)
{
	static struct kv_answer answers[PBFT_BATCH_MAX];
	struct kv_state *s = &node->app.state;
	u32 i, count = pbft_batch_count(it->batch);

	if (it->head.seq != s->head.seq + 1)
		sim_violation(node->sim, "replica %u: application at %llu is to apply %llu",
			      node->id, (unsigned long long)s->head.seq,
			      (unsigned long long)it->head.seq);
	s->head.time = it->head.time;
	for (i = 0; i < count; i++) {
		struct pbft_batch_req req;

		pbft_batch_req(it->batch, i, &req);
		one_request(node, s, it->head.seq, i, &req, &answers[i], final);
	}
	s->head = it->head;
	judge_corrupt(node);
	if (final && !node->byz)
		ghost_executed(node, &s->head, count, answers);
	return answers;
}

static void write_through(struct sim_node *node)
{
	if (prng_chance(&node->sim->rng_app, node->sim->plan.durable_ppm))
		node->app.durable = node->app.state;
}

/* With the answer to batch @seq. */
static u64 promise_room(struct sim_node *node, u64 seq)
{
	struct sim *sim = node->sim;
	struct sim_app *app = &node->app;
	u64 room = seq + sim->plan.cfg.l;

	app->furthest = max(app->furthest, seq);
	if (app->full || sim->plan.old >> node->id & 1)
		return 0;
	if (prng_chance(&sim->rng_logged, sim->plan.full_ppm))
		room = seq - 1 + prng_below(&sim->rng_logged, 4);
	room = pbft_epoch_room(members_end(node), room);
	app->room = max(app->room, room);
	return room;
}

static void answer_batch(struct sim_node *node, const struct app_item *it,
			 const struct kv_answer *answers)
{
	static u8 bytes[PBFT_BATCH_MAX * RESULT_MAX];
	static struct pbft_result results[PBFT_BATCH_MAX];
	u32 i, count = pbft_batch_count(it->batch), used = 0;
	u64 now;
	int err;

	for (i = 0; i < count; i++) {
		kv_result_bytes(&answers[i], bytes + used);
		results[i].status = answers[i].status;
		results[i].len = answers[i].len;
		results[i].data = bytes + used;
		used += answers[i].len;
	}
	now = replica_enter(node);
	pbft_allow_logged(node->core, promise_room(node, it->head.seq));
	err = pbft_executed(node->core, now, it->head.seq, results, count);
	replica_leave(node);
	if (err)
		sim_violation(node->sim, "replica %u: executed(%llu) returns %d", node->id,
			      (unsigned long long)it->head.seq, err);
}

/* ---- tentatively --------------------------------------------------------- */

static void end_tentative(struct sim_app *app)
{
	if (app->tentative.type)
		pbft_batch_put(app->tentative.batch);
	app->tentative.type = 0;
}

static void undo(struct sim_node *node)
{
	if (!node->app.tentative.type)
		return;
	node->app.state = node->app.before;
	judge_corrupt(node);
	end_tentative(&node->app);
}

/* The core counts it as executed: so it is, although the application is yet to be told. */
void app_settled(struct sim_node *node)
{
	struct sim_app *app = &node->app;

	if (!app->tentative.type || app->settled ||
	    node->core->answered < app->tentative.head.seq)
		return;
	app->settled = true;
	app->state = app->before;
	execute_batch(node, &app->tentative, true);
}

/* Whatever follows a batch says that it stays. */
static void keep(struct sim_node *node)
{
	struct sim_app *app = &node->app;

	if (!app->tentative.type)
		return;
	if (!app->settled)
		sim_violation(node->sim, "2 execution: replica %u builds on batch %llu, which may be undone",
			      node->id, (unsigned long long)app->tentative.head.seq);
	end_tentative(app);
	write_through(node);
}

static void try_batch(struct sim_node *node, const struct app_item *it)
{
	struct sim_app *app = &node->app;

	app->before = app->state;
	app->tentative = *it;
	app->settled = false;
	pbft_batch_get(it->batch);
	answer_batch(node, it, execute_batch(node, it, false));
}

/* ---- reads -------------------------------------------------------------- */

/* What the session's record has for an operation that was executed, or nothing. */
static bool stored(struct kv_state *s, const struct pbft_read *read, struct kv_answer *a)
{
	struct kv_client *c = &s->clients[read->client - PBFT_CLIENT_ID_MIN];
	struct pbft_session copy = c->s;

	if (pbft_session_check(&copy, read->session, read->t) != PBFT_SESSION_REPEAT)
		return false;
	*a = c->answers[read->t % PBFT_CLIENT_WINDOW];
	return true;
}

static bool peek(const struct kv_state *s, const struct kv_op *op, struct kv_answer *a)
{
	if (op->kind != KV_PEEK || op->key >= KV_KEYS)
		return false;
	a->status = PBFT_ST_OK;
	a->value = s->values[op->key] & le64_to_cpu(op->a);
	a->len = sizeof(struct kv_result);
	return true;
}

static void answer_read(struct sim_node *node, const struct app_item *it)
{
	struct kv_state *s = &node->app.state;
	struct kv_answer a = { .status = 0 };
	static u8 bytes[RESULT_MAX];
	struct pbft_result res = { .data = bytes };
	bool have = it->read.owed ? stored(s, &it->read, &a) :
		    pbft_epoch_reads(members_end(node), s->head.seq) && peek(s, &it->op, &a);
	struct pbft_read_answer ans = {
		.seq = s->head.seq,
		.since = it->read.owed || !have ? 0 : s->changed[it->op.key],
		.res = have ? &res : NULL,
	};
	u64 now;
	int err;

	kv_result_bytes(&a, bytes);
	res.status = a.status;
	res.len = a.len;
	now = replica_enter(node);
	err = pbft_read_done(node->core, now, &it->read, &ans);
	replica_leave(node);
	if (err)
		sim_violation(node->sim, "replica %u: read_done() returns %d", node->id, err);
}

/* READs pass the batches that wait, as they may in the module. */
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
		answer_read(node, &read);
	}
}

/* ---- snapshots ---------------------------------------------------------- */

static void snapshot_drop(struct sim_app *app, u32 i)
{
	free(app->snapshots[i]);
	app->snapshots[i] = app->snapshots[--app->snapshot_count];
}

static void snapshots_drop(struct sim_app *app, u64 below, u64 above)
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

static void snapshot_keep(struct sim_node *node)
{
	struct sim_app *app = &node->app;
	struct kv_state *copy = snapshot_find(app, app->state.head.seq);

	if (!copy) {
		/* as pbftd does: only one that fetches state after state gets there */
		if (app->snapshot_count == APP_SNAPSHOTS)
			snapshot_drop(app, snapshot_oldest(app));
		copy = malloc(sizeof(*copy));
		app->snapshots[app->snapshot_count++] = copy;
	}
	*copy = app->state;
}

static void snapshot(struct sim_node *node, const struct app_item *it)
{
	struct sim *sim = node->sim;
	struct pbft_digest d;
	u64 now;
	int err;

	/* before it is said to be there; what lies below may be forgotten then */
	if (node->disk.on || sim->ends)
		node->app.durable = node->app.state;
	if (it->head.seq != node->app.state.head.seq)
		sim_violation(sim, "replica %u: snapshot of %llu asked at %llu", node->id,
			      (unsigned long long)it->head.seq,
			      (unsigned long long)node->app.state.head.seq);
	snapshot_keep(node);
	app_digest(&node->app.state, &d);
	/* what was damaged has been overwritten since */
	if (node->app.state.corrupt && ghost_same_state(node->sim, &node->app.state.head, &d)) {
		node->app.state.corrupt = false;
		node->app.durable = node->app.state;
		judge_corrupt(node);
	}
	now = replica_enter(node);
	err = pbft_checkpointed(node->core, now, it->head.seq, &d);
	replica_leave(node);
	if (err)
		sim_violation(sim, "replica %u: checkpointed(%llu) returns %d", node->id,
			      (unsigned long long)it->head.seq, err);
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

static void fetch_begin(struct sim_node *node, const struct app_item *it)
{
	struct sim_app *app = &node->app;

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
	/* another's word for its parts is not taken */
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
	snapshot_keep(node);
	sim->stats->state_transfers++;
	judge_corrupt(node);
	if (!node->byz)
		ghost_installed(node, &app->state.head, &d);
	now = replica_enter(node);
	err = pbft_state_installed(node->core, now, app->state.head.seq, &d);
	replica_leave(node);
	if (err)
		sim_violation(sim, "replica %u: state_installed(%llu) returns %d", node->id,
			      (unsigned long long)app->state.head.seq, err);
	schedule(node);
}

/* ---- the daemon's life ----------------------------------------------------- */

void app_work(struct sim_node *node)
{
	struct sim_app *app = &node->app;
	const struct kv_answer *answers;
	struct app_item *it, item;

	if (node->sim->plan.reads_first && !app->fetching)
		app_reads_first(node);
	while ((it = queue_head(app)) && !app->fetching && members_drops(node, it))
		queue_pop(app);
	app->working = false;
	if (!it || app->stands)
		return;
	if (app->fetching && it->type != PBFT_OUT_FETCH_STATE && it->type != PBFT_OUT_DISCARD)
		return;		/* goes on when the state is there */
	item = *it;
	it->batch = NULL;
	queue_pop(app);
	if (item.type != PBFT_OUT_UNDO && item.type != PBFT_OUT_READ &&
	    item.type != PBFT_OUT_DISCARD)
		keep(node);
	switch (item.type) {
	case PBFT_OUT_APPLY:
		answers = execute_batch(node, &item, true);
		write_through(node);
		answer_batch(node, &item, answers);
		break;
	case PBFT_OUT_TENTATIVE:
		try_batch(node, &item);
		break;
	case PBFT_OUT_UNDO:
		if (app->settled || app->tentative.head.seq != item.head.seq)
			sim_violation(node->sim, "2 execution: replica %u undoes %llu, which is not tentative",
				      node->id, (unsigned long long)item.head.seq);
		undo(node);
		break;
	case PBFT_OUT_SNAPSHOT:
		snapshot(node, &item);
		break;
	case PBFT_OUT_DISCARD:
		snapshots_drop(app, item.head.seq, U64_MAX);
		break;
	case PBFT_OUT_FETCH_STATE:
		fetch_begin(node, &item);
		break;
	case PBFT_OUT_READ:
		answer_read(node, &item);
		break;
	}
	pbft_batch_put(item.batch);
	schedule(node);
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
	if (!node->byz)
		ghost_bound(node, &app->state.head);
	now = replica_enter(node);
	err = pbft_bind(node->core, now, &app->state.head);
	if (node->sim->plan.tentative >> node->id & 1)
		pbft_allow_tentative(node->core);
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
		/* of pbftd's copies, those from before a fetched state live no longer */
		snapshots_drop(app, app->installed, U64_MAX);
		app->bound = false;
		app->gen++;
		app->working = false;
		app->fetching = false;
		while (queue_head(app))
			queue_pop(app);
		undo(node);
		if (node->up) {
			replica_enter(node);
			pbft_unbind(node->core);
			if (node->disk.on)
				pbft_gate_unbind(&node->disk.durable.gate);
			replica_leave(node);
		}
	}
	if (lose_tail) {
		app->state = app->durable;
		snapshots_drop(app, 0, app->state.head.seq);
		judge_corrupt(node);
	}
}

/* As a daemon does whose copies live as long as its process. */
void app_forget_copies(struct sim_node *node)
{
	snapshots_drop(&node->app, 1, 0);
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
	judge_corrupt(node);
}

void app_free(struct sim_node *node)
{
	struct sim_app *app = &node->app;

	while (queue_head(app))
		queue_pop(app);
	undo(node);
	app_forget_copies(node);
}
