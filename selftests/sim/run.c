// SPDX-License-Identifier: GPL-2.0
/*
 * Runs one seed: inject faults, end them, and then check that every operation completes, that
 * all replicas converge, and that the views stabilize.
 */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include "internal.h"
#include "members/members.h"

#define PHASE_STEP (20 * MS)
#define EVENTS_MAX 3000000ull

void sim_violation(struct sim *sim, const char *fmt, ...)
{
	va_list ap;
	int n;

	if (sim_failed(sim))
		return;
	sim = sim->first;
	n = snprintf(sim->violation, sizeof(sim->violation), "at %llu.%06llus: ",
		     llu(sim->now / SEC), llu(sim->now % SEC / 1000));
	va_start(ap, fmt);
	vsnprintf(sim->violation + n, sizeof(sim->violation) - n, fmt, ap);
	va_end(ap);
	trace(sim, "VIOLATION %s", sim->violation);
}

void sim_world(struct sim *sim, struct sim *first, u64 seed, const struct sim_plan *plan)
{
	u32 i;

	sim->first = first;
	sim->stats = &first->first_stats;
	sim->history = &first->first_history;
	sim->clients = first->clients;
	sim->tracing = first->tracing;
	sim->intercept = first->intercept;
	sim->now = first->now;
	sim->seed = seed;
	sim->plan = *plan;
	sim->id.cluster = plan->cfg.cluster;
	sim->id.epoch = plan->cfg.epoch;
	sim->id.n = plan->cfg.n;
	sim->client_count = plan->clients;
	prng_seed(&sim->rng_net, seed, 1);
	prng_seed(&sim->rng_app, seed, 2);
	prng_seed(&sim->rng_client, seed, 3);
	prng_seed(&sim->rng_chaos, seed, 4);
	prng_seed(&sim->rng_byz, seed, 5);
	prng_seed(&sim->rng_aim, seed, 6);
	prng_seed(&sim->rng_disk, seed, 9);
	prng_seed(&sim->rng_corrupt, seed, 10);
	prng_seed(&sim->rng_handover, seed, 51);
	prng_seed(&sim->rng_flush, seed, 41);
	prng_seed(&sim->rng_compact, seed, 43);
	prng_seed(&sim->rng_read, seed, 11);
	prng_seed(&sim->rng_turn, seed, 13);
	prng_seed(&sim->rng_logged, seed, 17);
	sim->nodes = calloc(sim->id.n, sizeof(*sim->nodes));
	sim->checker = checker_new(sim);
	sim->net.delay_min = plan->delay_min;
	sim->net.delay_max = plan->delay_max;
	for (i = 0; i < sim->id.n; i++) {
		sim->nodes[i].sim = sim;
		sim->nodes[i].id = i;
		sim->nodes[i].byz = plan->byz >> i & 1;
		disk_init(&sim->nodes[i]);
	}
}

void sim_init(struct sim *sim, u64 seed, const struct sim_plan *plan)
{
	u32 i;

	memset(&sim_alloc, 0, sizeof(sim_alloc));
	prng_seed(&sim_alloc.rng, seed, 7);
	sim_events_init(&sim->events);
	sim->clients = calloc(plan->clients, sizeof(*sim->clients));
	sim_world(sim, sim, seed, plan);
	for (i = 0; i < sim->client_count; i++) {
		sim->clients[i].sim = sim;
		client_init(&sim->clients[i], sim_client_id(&sim->plan, i),
			    i >= plan->clients - plan->byz_clients);
	}
	for (i = 0; i < sim->id.n; i++)
		replica_start(&sim->nodes[i], true);
	if (plan->changes && !plan->late)
		members_plan(sim);
}

static void free_worlds(struct sim *sim)
{
	struct sim_full *memory = &sim->stats->full[SIM_T_MEMORY];
	u32 i;

	if (sim->next) {
		free_worlds(sim->next);
		sim->hash ^= sim->next->hash;
	}
	for (i = 0; i < sim->id.n; i++) {
		replica_stop(&sim->nodes[i]);
		app_free(&sim->nodes[i]);
		disk_free(&sim->nodes[i]);
		if (!sim->nodes[i].byz)
			memory->high = max(memory->high, sim_alloc.high[i + 1]);
	}
	net_free(sim);
	checker_free(sim->checker);
	free(sim->nodes);
	free(sim->ends);
	free(sim->next);
	sim->next = NULL;
}

void sim_free(struct sim *sim)
{
	u32 i;

	free_worlds(sim);
	sim_events_free(&sim->events);
	for (i = 0; i < PBFT_N_MAX; i++) {
		sim->stats->memory = max(sim->stats->memory, sim_alloc.high[i + 1]);
		if (sim_alloc.live[i + 1])
			sim_violation(sim, "memory: %llu bytes of replica %u leaked",
				      llu(sim_alloc.live[i + 1]), i);
	}
	for (i = 0; i < sim->client_count; i++)
		free(sim->clients[i].ops);
	free(sim->clients);
	free(sim->history->ops);
	free(sim->history->reads);
	free(sim->ring);
	sim->ring = NULL;
}

/* ---- events ---------------------------------------------------------------- */

/* Postpone the events of a paused machine. */
static bool postponed(struct sim *sim, struct sim_event *ev)
{
	struct sim_node *node = &sim->nodes[ev->end];
	struct sim_event *later;

	if (sim->now >= node->paused_until)
		return false;
	later = sim_event_add(sim, node->paused_until, ev->type, ev->end);
	later->from = ev->from;
	later->gen = ev->gen;
	later->arg = ev->arg;
	later->ptr = ev->ptr;
	return true;
}

static void replica_event(struct sim *sim, struct sim_event *ev)
{
	struct sim_node *node = &sim->nodes[ev->end];

	if (postponed(sim, ev))
		return;
	switch (ev->type) {
	case SIM_EV_PACKET:
		replica_receive(node, ev->from, ev->buf);
		break;
	case SIM_EV_TIMER:
		if (node->up && ev->gen == node->incarnation)
			replica_timer(node);
		break;
	case SIM_EV_BURST:
		if (node->up && ev->gen == node->incarnation)
			replica_burst_ends(node);
		break;
	case SIM_EV_APP:
		if (node->up && ev->gen == node->app.gen)
			app_work(node);
		break;
	case SIM_EV_COMMITTED:
		if (node->up && ev->gen == node->app.gen && ev->arg == node->app.commits) {
			app_commit_end(node);
			app_schedule(node);
		}
		break;
	case SIM_EV_DISK:
		if (node->up && ev->gen == node->incarnation)
			disk_synced(node);
		break;
	case SIM_EV_STATE_REQ:
		app_state_req(node, ev->from, ev->arg);
		break;
	case SIM_EV_STATE_RESP:
		app_state_resp(node, ev->ptr);
		free(ev->ptr);
		break;
	case SIM_EV_STATE_RETRY:
		if (node->up && ev->gen == node->app.gen)
			app_state_retry(node, ev->arg);
		break;
	}
}

static void byz_event(struct sim *sim, u32 end)
{
	if (end < PBFT_CLIENT_ID_MIN && (!sim->nodes[end].byz || sim->nodes[end].absent))
		return;		/* the replica is correct again, or its epoch is over */
	if (end < PBFT_CLIENT_ID_MIN)
		byz_act(&sim->nodes[end]);
	else
		client_byz_act(&sim->clients[sim_client_index(end)]);
	sim_event_add(sim, sim->now + prng_range(&sim->rng_byz, 1, sim->plan.cfg.t_base / 4),
		      SIM_EV_BYZ, end);
}

static void phase_event(struct sim *sim);

void sim_dispatch(struct sim *sim, struct sim_event *ev)
{
	struct sim *each;

	for (each = sim->first; each; each = each->next)
		each->now = ev->at;
	sim->stats->events++;
	switch (ev->type) {
	case SIM_EV_PACKET:
		sim->net.delivered++;
		if (ev->end < PBFT_CLIENT_ID_MIN)
			replica_event(sim, ev);
		else
			client_receive(&sim->clients[sim_client_index(ev->end)], ev->buf);
		break;
	case SIM_EV_CLIENT:
		client_timer(&sim->clients[sim_client_index(ev->end)]);
		break;
	case SIM_EV_CHAOS:
		chaos_act(sim);
		break;
	case SIM_EV_HANDOVER:
		handover_act(sim);
		break;
	case SIM_EV_HANDOVER_STOP:
		handover_stop(&sim->nodes[ev->end]);
		break;
	case SIM_EV_CORRUPT:
		chaos_corrupt(sim);
		break;
	case SIM_EV_REPAIR:
		chaos_repair(sim, ev->end, ev->arg);
		break;
	case SIM_EV_BYZ:
		byz_event(sim, ev->end);
		break;
	case SIM_EV_TURN:
		turn_act(sim);
		break;
	case SIM_EV_MEMBERS:
		members_act(sim->ends);
		break;
	case SIM_EV_PHASE:
		phase_event(sim);
		break;
	default:
		replica_event(sim, ev);
		break;
	}
}

/* ---- phases ------------------------------------------------------------------ */

static void begin_world(struct sim *sim)
{
	sim->byz_ever = sim->plan.byz;
	chaos_begin(sim);
	turn_begin(sim);
	byz_init(sim);
}

static void enter(struct sim *sim, enum sim_phase phase, u64 bound)
{
	static const char * const names[] = { "chaos", "settle", "converge", "quiet", "done" };
	struct sim *each;

	for (each = sim->first; each; each = each->next)
		each->phase = phase;
	sim->phase_end = sim->now + bound;
	trace(sim, "phase: %s", names[phase]);
}

static bool all_done(struct sim *sim)
{
	u32 i;

	for (i = 0; i < sim->client_count; i++)
		if (!client_done(&sim->clients[i]))
			return false;
	return true;
}

static bool must_work(const struct sim *sim, u32 id)
{
	return !sim->nodes[id].byz && !(sim->plan.dead >> id & 1);
}

/*
 * Return why the cluster has not converged, or NULL. A quorum must be active in one view, and all
 * correct replicas must have executed up to the sequence number in sim->quiet_view. A replica that
 * has left the view on its own may stay in its view change, as long as it still executes the
 * batches.
 */
static const char *not_converged(struct sim *sim, u64 *who)
{
	u64 view = 0, active = sim->plan.byz;
	u32 i;

	for (i = 0; i < sim->id.n; i++)
		if (must_work(sim, i) && !sim->nodes[i].core->pending)
			view = max(view, sim->nodes[i].core->view);
	for (i = 0; i < sim->id.n; i++) {
		const struct pbft_core *c = sim->nodes[i].core;

		*who = i;
		if (!must_work(sim, i))
			continue;
		if (c->executed.seq < sim->quiet_view)
			return "has not caught up";
		if (c->fetching)
			return "is still fetching state";
		if (sim->votes_lost >> i & 1)
			return "may still not vote";
		if (sim->corrupt >> i & 1)
			return "has not noticed that its state is corrupt";
		active |= (u64)(!c->pending && c->view == view) << i;
	}
	*who = view;
	if (!mode_quorum(&sim->plan.cfg, active))
		return "misses a quorum in its view";
	/*
	 * Wait for the final execution of operations that clients have completed on tentative
	 * replies.
	 */
	for (*who = 0; *who < sim->history->op_count; ++*who)
		if (sim->history->ops[*who].done && !sim->history->ops[*who].exec_seq)
			return "has not executed what a client has an answer to";
	*who = view;
	return NULL;
}

/* The operations of client @c are stuck. Print the state that @node's core keeps for @c. */
static void stuck_client(struct sim *sim, const struct sim_node *node,
			 const struct sim_client *c)
{
	const struct pbft_client *cl = pbft_client_find(node->core, c->id);

	if (!cl)
		return;
	trace(sim, "  %s of %s: session %llu next %llu%s, pending %u of session %llu from %llu, proposed to %llu of %llu in %llu, queued %d, blamed %d, guarded %d",
	      trace_end(c->id), trace_end(node->id), llu(cl->session), llu(cl->next),
	      cl->next_stale ? "?" : "", cl->pend_count, llu(cl->pend_session),
	      llu(cl->pend_low), llu(cl->prop_next), llu(cl->prop_session),
	      llu(cl->prop_seq), !list_empty(&cl->prop_node), !list_empty(&cl->wait_node),
	      cl->suspected);
}

/* Print the first slot that blocks a replica's progress. */
static void stuck_slot(struct sim *sim, struct sim_node *node)
{
	u64 seq = node->core->last_committed + 1;
	const struct pbft_slot *s = pbft_slot(node->core, seq);

	if (!s)
		return;
	trace(sim, "  slot %llu:%s%s%s%s%s%s%s%s prepares %llx/%llx commits %llx/%llx proofs %llx",
	      llu(seq), s->pp ? " pre-prepared" : "", s->voted ? " voted" : "",
	      s->prepared ? " prepared" : "", s->committed ? " committed" : "",
	      s->cbatch ? " body" : "", s->held ? " held" : "", s->want ? " wanted" : "",
	      s->delivered ? " delivered" : "", llu(s->prep_ok), llu(s->prep_seen),
	      llu(s->commit_ok), llu(s->commit_seen), llu(s->proof_seen));
}

static void stuck_replicas(struct sim *sim)
{
	struct pbft_status st;
	u32 i, j;

	for (i = 0; i < sim->id.n; i++) {
		if (!sim->nodes[i].up)
			continue;
		pbft_status_get(sim->nodes[i].core, &st);
		trace(sim, "%s%s: view %llu%s%s%s h %llu committed %llu exec %llu pending requests %u fetch %llu recover %llu/%llu",
		      trace_end(i), sim->nodes[i].byz ? " (byz)" : "", llu(st.view),
		      st.pending ? " pending" : "", st.mute ? " mute" : "",
		      st.bound ? "" : " unbound", llu(st.h), llu(st.last_committed),
		      llu(st.last_exec), st.pending_requests, llu(st.fetch_target),
		      llu(st.recover_point), llu(st.recover_view));
		stuck_slot(sim, &sim->nodes[i]);
		for (j = 0; j < sim->client_count; j++)
			if (!client_done(&sim->clients[j]))
				stuck_client(sim, &sim->nodes[i], &sim->clients[j]);
	}
}

static void stuck(struct sim *sim, const char *what, u64 who)
{
	struct sim *each;

	if (sim->plan.twice) {
		/*
		 * Report no liveness violation, because with the option --twice replicas send more
		 * messages than real ones would.
		 */
		enter(sim, SIM_DONE, 0);
		return;
	}
	for (each = sim->first; each; each = each->next)
		stuck_replicas(each);
	sim_violation(sim, "20 liveness: %s (%llu)", what, llu(who));
}

/* Give each client @ops more operations, and enter the phase in which all must complete. */
static void demand(struct sim *sim, u32 ops)
{
	u32 i;

	for (i = 0; i < sim->client_count; i++)
		client_more(&sim->clients[i], ops);
	enter(sim, SIM_SETTLE, sim->plan.settle);
}

/* Record which share of its time limit this phase needed. */
static void took(struct sim *sim, enum sim_table t)
{
	struct sim_full *f = &sim->stats->full[t];

	f->bound = sim->plan.settle / MS;
	f->high = max(f->high, (sim->now + sim->plan.settle - sim->phase_end) / MS);
}

static void settle(struct sim *sim)
{
	u32 i;

	if (!members_done(sim)) {
		if (sim->now > sim->phase_end)
			stuck(sim, "a change of members does not end", sim->id.epoch);
	} else if (sim->aux_waits) {
		if (sim->now > sim->phase_end)
			stuck(sim, "open clients are not served", 0);
	} else if (all_done(sim)) {
		took(sim, SIM_T_SERVED);
		sim->quiet_view = checker_committed(sim);
		enter(sim, SIM_CONVERGE, sim->plan.settle);
	} else if (sim->now > sim->phase_end) {
		for (i = 0; client_done(&sim->clients[i]); i++)
			;
		stuck(sim, "operations of a correct client do not complete", i);
	}
}

static void count_replicas(struct sim *sim)
{
	u32 i;

	for (i = 0; i < sim->id.n; i++) {
		const struct sim_node *node = &sim->nodes[i];

		if (node->byz || !node->up)
			continue;
		sim->stats->view = max(sim->stats->view, node->core->view);
		sim->stats->nulls = max(sim->stats->nulls, node->core->cnt.batches_null);
		sim->stats->passed += node->core->cnt.turns;
		sim->stats->owed += node->core->cnt.owed;
		sim->stats->reads_held += node->core->cnt.reads_held;
	}
}

/*
 * The first epoch has passed all phases of the run. Start a second period of faults, during which a
 * membership change ends the epoch.
 */
static void change_late(struct sim *sim)
{
	struct sim_plan *p = &sim->plan;

	count_replicas(sim);
	p->chaos = sim->now + prng_below(&sim->rng_chaos, 3 * p->cfg.t_base);
	p->chaos_every = p->cfg.t_base / 2;
	p->think = min(p->think, 20 * MS);
	p->turns = false;
	p->rest = false;
	members_plan(sim);
	chaos_begin(sim);
	begin_world(sim->next);
	enter(sim, SIM_CHAOS, 0);
}

static void converge(struct sim *sim)
{
	const char *why;
	char text[100];
	u64 who;

	why = not_converged(sim, &who);
	if (!why && !sim->quiesced)
		took(sim, SIM_T_CAUGHT_UP);
	if (!why && (sim->quiesced || !sim->plan.rest)) {
		if (sim->plan.changes && !sim->began)
			change_late(sim);
		else
			enter(sim, SIM_DONE, 0);
	} else if (!why) {
		sim->quiet_since = sim->now;
		sim->quiet_view = who;
		enter(sim, SIM_QUIET, sim->plan.settle);
	} else if (sim->now > sim->phase_end) {
		snprintf(text, sizeof(text), "a replica %s", why);
		stuck(sim, text, who);
	}
}

/* Has the highest view stayed the same for longer than any view-change timer can run? */
static bool rests(const struct sim *sim)
{
	const struct pbft_config *c = &sim->plan.cfg;

	return sim->now > sim->quiet_since + c->t_max + 2 * c->t_base;
}

static void quiet(struct sim *sim)
{
	u64 top = 0;
	u32 i;

	for (i = 0; i < sim->id.n; i++) {
		const struct sim_node *node = &sim->nodes[i];

		if (must_work(sim, i))
			top = max(top, node->core->view);
	}
	if (top > sim->quiet_view) {
		sim->quiet_view = top;
		sim->quiet_since = sim->now;
	}
	if (rests(sim)) {
		/* The final view must serve requests too. */
		sim->quiesced = true;
		sim->stats->rests++;
		demand(sim, 1);
	} else if (sim->now > sim->phase_end) {
		stuck(sim, "views do not come to rest", sim->quiet_view);
	}
}

static void phase_event(struct sim *sim)
{
	struct sim *each;

	sim->aux_waits = sim->first->aux && !sim->first->aux->tick(sim->first);
	switch (sim->phase) {
	case SIM_CHAOS:
		if (sim->now >= sim->plan.chaos) {
			for (each = sim->first; each; each = each->next)
				chaos_heal(each);
			demand(sim, min_t(u32, sim->plan.ops, SIM_OPS_HEALED));
		}
		break;
	case SIM_SETTLE:
		settle(sim);
		break;
	case SIM_CONVERGE:
		converge(sim);
		break;
	case SIM_QUIET:
		quiet(sim);
		break;
	case SIM_DONE:
		return;
	}
	sim_event_add(sim->next ?: sim, sim->now + PHASE_STEP, SIM_EV_PHASE, 0);
}

static void count_up(struct sim *sim)
{
	u32 i;

	count_replicas(sim);
	for (i = 0; i < sim->client_count; i++)
		sim->stats->ops += sim->clients[i].completed;
	sim->stats->batches = checker_committed(sim);
	sim->stats->virtual_ns = sim->now;
}

void sim_run(struct sim *sim)
{
	struct sim *each, *last = sim;
	struct sim_event ev;
	u32 i, n = 0;

	for (each = sim; each; each = each->next) {
		begin_world(each);
		n = max(n, each->id.n);
		last = each;
	}
	for (i = 0; i < sim->id.n; i++)
		if (sim->nodes[i].byz)
			sim_event_add(sim, 1, SIM_EV_BYZ, i);
	for (i = 0; i < sim->client_count; i++)
		if (sim->clients[i].byz)
			sim_event_add(sim, 1, SIM_EV_BYZ, sim->clients[i].id);
	sim_event_add(last, PHASE_STEP, SIM_EV_PHASE, 0);
	while (!sim_failed(sim) && sim->phase != SIM_DONE && sim_event_next(sim, &ev)) {
		sim_dispatch(ev.sim, &ev);
		if (sim->stats->events > EVENTS_MAX * (1 + n * n / 16))
			sim_violation(sim, "run: %llu events without an end", llu(sim->stats->events));
	}
	logged_results(sim);
	if (!sim_failed(sim))
		linear_check(sim);
	if (!sim_failed(sim))
		reads_check(sim);
	count_up(last->next ?: last);
}
