// SPDX-License-Identifier: GPL-2.0
/* The network and the adversaries of pbft-sim-drag. */
#include <stdio.h>
#include <stdlib.h>
#include "internal.h"
#include "drag.h"

#define VICTIM		PBFT_CLIENT_ID_MIN
#define FAULTY_CLIENT	(PBFT_CLIENT_ID_MIN + SIM_CLIENTS_MAX - 1)
#define DROP		DRAG_DROP
#define STALL_EVERY	(6 * SEC)

static struct drag_setup set;
static struct {
	struct prng rng;
	u64 faulty;		/* the faulty replicas, once the fault has begun */
	u64 delay, debt;
	u64 copies;
	u64 busy_until[PBFT_N_MAX];
	u64 stalled_until;	/* no flush ends before this */
	/* With DRAG_STARVE: when each request is taken up, and the last of these times. */
	struct { u64 t, at; } due[SIM_CLIENTS_MAX][4 * PBFT_CLIENT_WINDOW];
	u64 last_due;
	u64 dripped_at, asked_at;
} run;

static bool is_in(u64 replicas, u32 end)
{
	return end < PBFT_N_MAX && replicas >> end & 1;
}

/* A correct replica. */
static const struct pbft_core *witness(const struct sim *sim)
{
	return sim->nodes[set.witness].core;
}

/* ---- the network and the machines ----------------------------------------- */

static u64 link_delay(u32 from, u32 to)
{
	u64 hop = set.hop, delay;

	if (set.unequal)
		hop = hop * (20 + prng_mix(min(from, to) * 99991ull + max(from, to)) % 280) / 100;
	delay = hop + prng_below(&run.rng, hop / 5);
	while (set.jitter && prng_chance(&run.rng, 500000))
		delay += prng_below(&run.rng, 2 * hop * set.jitter / 100);
	return delay;
}

static bool is_vote(const struct pbft_hdr *h)
{
	return h->type == PBFT_PREPARE || h->type == PBFT_PREPARE_EARLY || h->type == PBFT_COMMIT;
}

static u64 starving_delay(const struct sim *sim, const struct pbft_hdr *request)
{
	const u32 index = sim_client_index(le32_to_cpu(request->sender));
	const u64 t = le64_to_cpu(request->seq);
	typeof(**run.due) *due = &run.due[index][t % ARRAY_SIZE(*run.due)];

	if (pbft_subclient_owner(le32_to_cpu(request->sender)) != VICTIM)
		return 0;
	if (due->t != t) {
		run.last_due = max(run.last_due, sim->now) + run.delay;
		due->t = t;
		due->at = run.last_due;
	}
	return due->at - min(due->at, sim->now);
}

static u64 byzantine_delay(struct sim *sim, u32 from, u32 to, const struct pbft_hdr *h)
{
	const struct pbft_hdr *inner = h->type == PBFT_RELAY ? h + 1 : h;
	bool request = is_in(run.faulty, to) && inner->type == PBFT_REQUEST;
	bool own = is_in(run.faulty, from), proposal = own && h->type == PBFT_PRE_PREPARE;

	if (own && h->type == PBFT_PING && ((const struct pbft_ping *)h)->cause)
		return DROP;
	if (own && h->type == PBFT_PING && !set.turn && !pbft_proposes(sim->nodes[from].core))
		return 500 * MS;
	switch (set.fault) {
	case DRAG_PROPOSALS:
		return proposal ? run.delay : 0;
	case DRAG_SPLIT:
		return (own && is_vote(h) && is_in(run.faulty, witness(sim)->proposer)) ||
		       (proposal && to >= set.n - sim->plan.cfg.f) ? run.delay : 0;
	case DRAG_EXCLUDE:
		return own && to >= set.n - sim->plan.cfg.f ? DROP : 0;
	case DRAG_NEGLECT:
		return request && le32_to_cpu(inner->sender) == VICTIM ? run.delay : 0;
	case DRAG_ALTERNATE:
		return request && le64_to_cpu(inner->seq) & 1 ? run.delay : 0;
	case DRAG_STARVE:
		return request ? starving_delay(sim, inner) : 0;
	default:
		return request ? run.delay : 0;
	}
}

/* Return the delay that the fault adds to a message, or DROP. */
static u64 fault_delay(struct sim *sim, u32 from, u32 to, const struct pbft_hdr *h)
{
	if (h->type == PBFT_PING && (is_in(set.old, from) || is_in(set.old, to)))
		return DROP;
	if (sim->now > DRAG_BEGIN / 2 && (is_in(set.dead, from) || is_in(set.dead, to)))
		return DROP;
	if (set.execution && h->type == PBFT_PRE_PREPARE)
		return set.execution;
	switch (set.fault) {
	case DRAG_PROPOSALS ... DRAG_STARVE:
		return byzantine_delay(sim, from, to, h);
	case DRAG_STOPS:	/* the socket of a stopped backup overflows */
		return is_in(run.faulty, to) && to != witness(sim)->proposer &&
		       sim->now < sim->nodes[to].paused_until ? DROP : 0;
	case DRAG_DEAD:
		return is_in(run.faulty, from) || is_in(run.faulty, to) ? DROP : 0;
	case DRAG_ACCUSE:
		return is_in(run.faulty, from) && is_vote(h) ? DROP : 0;
	default:
		return 0;
	}
}

/* Return when replica @id has handled a datagram that it gets to at time @at. */
static u64 occupy(u32 id, u64 at)
{
	run.busy_until[id] = max(at, run.busy_until[id]) + set.cpu;
	return run.busy_until[id];
}

static bool carry(struct sim *sim, u32 from, u32 to, struct pbft_buf *buf)
{
	const struct pbft_hdr *h = (const void *)buf->data;
	u64 extra = max(fault_delay(sim, from, to, h), set.link ? set.link(sim, from, to, h) : 0);
	u64 at = set.cpu && from < PBFT_N_MAX ? occupy(from, sim->now) : sim->now;
	struct sim_event *ev;

	run.copies += h->type == PBFT_REQUEST && sim->now > set.from &&
		      to == (witness(sim)->proposer + 1) % set.n;
	if (extra == DROP || prng_chance(&run.rng, set.loss)) {
		pbft_buf_put(buf);
		return true;
	}
	ev = sim_event_add(sim, at + extra + link_delay(from, to), SIM_EV_PACKET, to);
	ev->from = from;
	ev->buf = buf;
	ev->arg = 0;
	return true;
}

static u64 commit_time(struct sim_node *node)
{
	const u32 odd = node->app.state.head.seq / node->sim->plan.cfg.k % 2;
	const u64 time = set.commit[node->id % 4] * (set.commit_percent[odd] ?: 100) / 100;

	if (set.shared_disk && !node->id)
		node->paused_until = node->sim->now + time;
	return time;
}

/* If a busy processor or a slow disk delays @ev, schedule it again, and return true. */
static bool postponed(struct sim *sim, const struct sim_event *ev)
{
	struct sim_event *again;
	u64 at;

	if (ev->end >= PBFT_N_MAX || ev->arg)
		return false;
	if (ev->type == SIM_EV_PACKET && set.cpu)
		at = occupy(ev->end, ev->at);
	else if (ev->type == SIM_EV_DISK && set.fault == DRAG_DISK && is_in(run.faulty, ev->end))
		at = ev->at + run.delay;
	else if (ev->type == SIM_EV_DISK && ev->at < run.stalled_until)
		at = run.stalled_until;
	else
		return false;
	again = sim_event_add(sim, at, ev->type, ev->end);
	again->from = ev->from;
	again->gen = ev->gen;
	again->ptr = ev->ptr;
	again->arg = 1;
	return true;
}

/* ---- the adversaries ------------------------------------------------------ */

/*
 * Keep the debt at which f + 1 correct backups would accuse at about half of its limit. The
 * adversary reads the debts from their memory. It is a feedback controller, not a proven optimum.
 */
static void adapt(struct sim *sim)
{
	const struct pbft_core *c = witness(sim);
	u64 debts[PBFT_N_MAX], debt;

	if (!is_in(run.faulty, c->proposer))
		return;
	for (u32 i = 0; i < set.n; i++)
		debts[i] = sim->nodes[i].core->pace.peer[c->proposer].debt;
	debt = pbft_survivor_bound(&c->voters, pbft_all_voters(&c->voters) & ~run.faulty, debts);
	/* A delay shows in the debts a period later, so count on the last rise once more. */
	if (debt > run.debt && debt + (debt - run.debt) > c->cfg.t_base / 8)
		run.delay -= run.delay / 12;
	else if (debt < c->cfg.t_base / 4)
		run.delay += run.delay / (debt ? 100 : 25);
	run.delay = min_t(u64, run.delay, 450 * MS);
	run.debt = debt;
}

/* Change the state of a faulty replica's own core, so that it proposes what a correct one would not. */
static void steer(struct sim *sim, struct pbft_core *c)
{
	if (set.hurries)
		memset(&c->disks, 0, sizeof(c->disks));
	if (set.padding == DRAG_FILL) {
		c->pad_until = U64_MAX;
	} else if (set.padding == DRAG_TO_CHECKPOINT) {
		c->pad_until = c->h + c->cfg.k;
		c->disks.own_since = sim->now;
		c->disks.held_from = c->pad_until + 1;
	} else if (set.padding == DRAG_DRIP && sim->now >= run.dripped_at + SEC / 4) {
		c->pad_until = c->next_seq;
		run.dripped_at = sim->now;
	}
	c->disks.asked_until = c->pad_until;
	/* It does not give up its view. */
	c->pace.credit = SEC;
}

static void ask_for_checkpoints(struct sim *sim)
{
	if (sim->now < run.asked_at + (set.checkpoints_every ?: SEC))
		return;
	run.asked_at = sim->now;
	for (u64 left = set.checkpoints_by; left; left &= left - 1) {
		struct sim_node *node = &sim->nodes[__ffs64(left)];

		if (node->paused_until > sim->now)
			continue;
		pbft_force_checkpoint(node->core, replica_enter(node));
		replica_leave(node);
	}
}

static void accuse_falsely(struct sim *sim, u32 from)
{
	const struct pbft_core *c = witness(sim);
	struct pbft_ping m = {
		.took = cpu_to_le64(SEC), .accused = cpu_to_le16(c->proposer),
		.cause = cpu_to_le16(PBFT_SLOW_REQUESTS),
	};

	pbft_wire_header(&m.hdr, &sim->id, PBFT_PING, sizeof(m), from, c->view, 0);
	for (u32 i = 0; i < set.n; i++) {
		m.echo = cpu_to_le64(sim->nodes[from].core->pace.peer[i].query);
		if (i != from)
			net_send(sim, from, i, auth_seal(sim, &m, from, i));
	}
}

static void send_faulty(struct sim *sim, u64 to, u64 session, u64 t, u32 len, u64 wrong_macs)
{
	static const union {
		struct kv_op op;
		u8 bytes[2048];
	} get = { .op.kind = KV_GET };

	for (; to; to &= to - 1)
		net_send(sim, FAULTY_CLIENT, __ffs64(to),
			 client_request(sim, FAULTY_CLIENT, session, t, &get,
					len ?: sizeof(get.op), 0, 0, wrong_macs));
}

static void act_as_client(struct sim *sim)
{
	const struct pbft_core *c = witness(sim);
	const struct pbft_client *cl = pbft_client_find(c, FAULTY_CLIENT);
	u64 primary = BIT_ULL(c->proposer), backups = pbft_all_voters(&c->voters) & ~primary;
	u64 t = max_t(u64, pbft_committed_next(cl, 1), 1);

	switch (set.fault) {
	case DRAG_MAC_AT_BACKUPS:
		send_faulty(sim, backups, 1, t, 0, primary);
		break;
	case DRAG_MAC_AT_PRIMARY:
		send_faulty(sim, primary, 1, t, 0, backups);
		break;
	case DRAG_SESSION:
		send_faulty(sim, primary, cl->session + 2, 5, 0, 0);
		send_faulty(sim, backups, cl->session + 1, 1, 0, 0);
		break;
	case DRAG_GAP:
		send_faulty(sim, backups, 1, t == 1 ? 1 : t + 3, 0, 0);
		break;
	case DRAG_BYPASS:
		send_faulty(sim, backups, 1, t, 0, 0);
		break;
	default:
		send_faulty(sim, primary, 1, t, 2 * c->cfg.inline_max, 0);
	}
}

static void act(struct sim *sim, u64 period)
{
	if (set.fault >= DRAG_MAC_AT_BACKUPS)
		act_as_client(sim);
	else if (set.faulty)
		run.faulty = set.faulty;
	else if (set.fault)
		run.faulty = (BIT_ULL(set.weights ? 1 : sim->plan.cfg.f) - 1) <<
			     (set.fault == DRAG_ACCUSE ? set.n - sim->plan.cfg.f : 0);
	if (set.moves_at && sim->now >= set.moves_at)
		run.faulty <<= 1;
	if (set.fault == DRAG_ALL_DISKS &&
	    (!run.stalled_until || sim->now >= run.stalled_until - run.delay + STALL_EVERY))
		run.stalled_until = sim->now + run.delay;
	if (!set.delay)
		adapt(sim);
	ask_for_checkpoints(sim);
	for (u32 i = 0; i < set.n; i++) {
		u64 *until = &sim->nodes[i].paused_until;

		if (set.pause && prng_below(&run.rng, SEC) < period && *until < sim->now)
			*until = sim->now + prng_below(&run.rng, set.pause);
		if (!is_in(run.faulty, i))
			continue;
		if (set.fault == DRAG_ACCUSE)
			accuse_falsely(sim, i);
		if ((set.fault == DRAG_STOPS && sim->now >= *until + (set.runs_for ?: 10 * MS)) ||
		    (set.fault == DRAG_ONE_PAUSE && !*until))
			*until = sim->now + run.delay;
	}
}

/* ---- a run ---------------------------------------------------------------- */

static void make_plan(struct sim_plan *plan)
{
	*plan = (struct sim_plan){
		.cfg = { .cluster = 1, .epoch = 1, .n = set.n, .turn = set.turn, .read_only = 1,
			 .crash_only = set.crash_only, .early = set.flush },
		.byz_clients = set.fault >= DRAG_MAC_AT_BACKUPS, .tentative = U64_MAX,
		.old_clients = set.old_clients, .app_delay = set.execution ?: 20 * US,
		.delay_min = set.hop, .delay_max = set.unequal ? 3 * set.hop : set.hop + set.hop / 5,
		.journal = set.flush ? 256u << 20 : 0, .sync_delay = set.flush,
		.commit_time = commit_time,
	};
	drag_load_plan(plan, &set);
	pbft_config_default(&plan->cfg);
	if (set.init) {
		plan->cfg.k = 128;
		plan->cfg.batch_bytes = 65536;
		plan->cfg.inline_max = 16384;
	}
	plan->cfg.t_status = set.status ?: plan->cfg.t_status;
	plan->cfg.t_heartbeat = set.heartbeat ?: plan->cfg.t_heartbeat;
	plan->cfg.batch_max = set.batch_max ?: plan->cfg.batch_max;
	for (u32 i = 0; set.weights && i < set.n; i++)
		plan->cfg.weight[i] = i < 2 ? 2 : 1;
	plan->cfg.f = pbft_default_faults(&plan->cfg);
}

static void summarize(const struct sim *sim, struct drag_result *res)
{
	res->copies = (double)run.copies / (drag_load_summarize(sim, res) ?: 1);
	for (u32 i = 0; i < set.n; i++)
		res->suspicions += sim->nodes[i].core->cnt.suspicions;
	res->views = witness(sim)->view;
	res->last = *pbft_last_replacement(witness(sim));
	res->allowance = witness(sim)->pace.allowance;
}

struct drag_result drag_run(const struct drag_setup *setup)
{
	struct sim *sim = calloc(1, sizeof(*sim));
	u64 period, next, view = 0;
	struct drag_result res = { };
	struct sim_plan plan;
	struct sim_event ev;

	set = *setup;
	set.n = set.n ?: 4;
	set.witness = set.witness ?: set.n / 2;
	set.outstanding = set.outstanding ?: 1;
	set.hop = set.hop ?: MS;
	period = max_t(u64, 10 * MS, (set.fault == DRAG_ALTERNATE ? 24 : 8) * set.hop);
	if (set.runs_for)
		period = min(period, set.runs_for / 5);
	set.begins_at = set.begins_at ?: DRAG_BEGIN;
	next = set.begins_at;
	memset(&run, 0, sizeof(run));
	run.delay = set.delay ?: 4 * set.hop + MS;
	prng_seed(&run.rng, 1 + set.round, 99);
	make_plan(&plan);
	sim->intercept = carry;
	sim_init(sim, 1, &plan);
	drag_load_begin(sim);
	while (sim->now < set.until && !(set.until_change && view > set.in_view) &&
	       sim_event_next(sim, &ev)) {
		if (postponed(sim, &ev))
			continue;
		sim_dispatch(sim, &ev);
		if (sim_failed(sim)) {
			printf("Bail out! %s\n", sim->violation);
			exit(1);
		}
		if (sim->now >= next && (res.began || !set.condition || set.condition(witness(sim)))) {
			res.began = res.began ?: sim->now;
			next = sim->now + period;
			act(sim, period);
		}
		if ((run.faulty || set.fault == DRAG_DEAD) && (set.padding || set.hurries))
			steer(sim, sim->nodes[0].core);
		if (set.script)
			set.script(sim);
		drag_load_continue(sim);
		if (view == witness(sim)->view)
			continue;
		view = witness(sim)->view;
		res.last_change = res.began ? sim->now - res.began : 0;
		res.first_change = res.first_change ?: res.last_change;
	}
	summarize(sim, &res);
	sim_free(sim);
	free(sim);
	return res;
}
