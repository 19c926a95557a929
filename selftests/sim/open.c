// SPDX-License-Identifier: GPL-2.0
/*
 * pbft-sim-open: the clusters and faults of pbft-sim, with open (unregistered) clients. The rules
 * are those of userspace/lib/open, with smaller limits. Each voter has a relay, a client that
 * submits open clients' requests for ordering. The simulator's correct clients act as those relays:
 * a GET carries the index of a relayed request. The service is a counter, and each operation
 * returns its count.
 */
#include <stdio.h>
#include <stdlib.h>
#include "check/checker.h"
#include "lib/open/open.h"

#define KEPT		32
#define OPEN_CLIENTS	3
#define OPS		256	/* limit on the operations of open clients in one run */
/* Limit on the operations while faults are injected. The rest of OPS is for the later phases. */
#define OPS_CHAOS	(OPS - 2 * OPEN_CLIENTS)
#define FORGERY		OPS	/* number of an operation that has no valid signature */
#define QUEUE		16
/* A GET with op->b == RELAYED stands for an open client's request; op->a is its index. */
#define RELAYED		U64_MAX
#define LEN		(PBFT_OPEN_HEAD + sizeof(u32))

static const struct pbft_open_rule rule = {
	.kept = KEPT, .load = 8, .least = 2, .step = 300 * MS, .round = SEC,
};

/*
 * The replicated state for open clients. Each execution makes a new copy and none is modified
 * later, so that snapshots of a daemon's state can share it.
 */
struct open_state {
	struct pbft_open_table table;
	struct pbft_open_relay_quotas relay_quotas;
	struct pbft_digest ids[KEPT];
	u16 results[KEPT], count;
	u16 result_of[OPS];	/* @result_of and @tally serve only the invariant checks */
	struct tally {
		bool bounded;
		u32 epoch;
		/* Bitmap of the voters that have voted to refill the quotas of relayed requests. */
		u64 refill_votes;
		/* For each voter, how many requests it has relayed since its quota was refilled. */
		u8 places[PBFT_N_MAX];
	} tally;
	u64 time, made_at;
	struct open_state *older;
};

/* An operation that voter @voter's relay has submitted. It is valid only in @epoch. */
struct relayed {
	u32 epoch, voter, len;
	u8 bytes[LEN];
};

struct open_client {
	struct sim *sim;
	enum { IDLE, UNSIGNED, SIGNED, ENDED } state;
	u32 op;
	bool last;
	struct pbft_open_request request;
	struct pbft_digest id;
	struct pbft_open_challenge challenge;
	struct pbft_open_responses heard;
};

static struct {
	struct prng rng;
	struct open_state empty, *newest;
	struct open_client open_clients[OPEN_CLIENTS];
	struct relayed *sent;
	u64 refill_voted[PBFT_N_MAX], voted_at[PBFT_N_MAX];
	u32 n_sent, relayed, ops, flood;
	int accepted[OPS];
} run;

static struct {
	u64 accepted, lapsed, forgotten, worked, replayed, forged, refills, beyond;
} total;

static bool too_many;	/* more frontends are Byzantine than the cluster tolerates */

/* ---- signatures: only a key's owner can make a valid one --------------------------------- */

struct pbft_digest pbft_hash_labelled(const char *label, const void *data, size_t len)
{
	struct pbft_digest d;

	pbft_hash(&d, (struct pbft_iov[]){ { label, strlen(label) }, { data, len } }, 2);
	return d;
}

int pbft_signature_verify(const u8 signature[PBFT_SIGNATURE_LEN], const u8 key[32],
			  const struct pbft_digest *what)
{
	return !memcmp(signature, key, 32) && !memcmp(signature + 32, what, sizeof(*what));
}

static struct pbft_digest make(struct pbft_open_request *r, u32 op, __le64 since)
{
	const u64 salt = prng_u64(&run.rng);
	struct pbft_digest what;

	memset(r, 0, LEN);
	memcpy(r->magic, PBFT_OPEN_MAGIC, sizeof(r->magic));
	memcpy(r->salt, &salt, sizeof(salt));
	memcpy(r->op, &op, sizeof(op));
	r->since = since;
	what = pbft_open_to_sign(r, LEN);
	memcpy(r->signature + 32, &what, sizeof(what));
	return pbft_open_id(r, LEN);
}

/* ---- relays and the service ------------------------------------------------------------ */

static const void *id_at(struct pbft_open_table *b, u32 place)
{
	return &container_of(b, struct open_state, table)->ids[place];
}

static struct open_state *open_state_of(const struct kv_state *s)
{
	return s->aux ?: &run.empty;
}

static struct pbft_open_relay_quotas relay_quotas_of(const struct sim *sim,
						     const struct open_state *l)
{
	struct pbft_open_relay_quotas a = l->relay_quotas;

	pbft_open_relay_quotas_in(&a, sim->id.epoch);
	return a;
}

/* Queue @op, to be ordered as a request that @voter relays. Return: false if the queue is full. */
static bool relay(const struct sim *sim, u32 voter, const void *op, u32 len)
{
	struct relayed *m;

	if (run.n_sent - run.relayed == QUEUE)
		return false;
	for (u32 i = run.relayed; len == LEN && i < run.n_sent; i++)
		if (!memcmp(run.sent[i].bytes, op, LEN))
			return true;
	if (!(run.n_sent % 256))
		run.sent = realloc(run.sent, (run.n_sent + 256) * sizeof(*run.sent));
	m = &run.sent[run.n_sent++];
	*m = (struct relayed){ .epoch = sim->id.epoch, .voter = voter, .len = len };
	memcpy(m->bytes, op, len);
	return true;
}

static bool relay_refill_vote(const struct sim *sim, u32 voter, u64 refill)
{
	const struct pbft_open_refill_vote c = pbft_open_refill_vote(refill);

	return relay(sim, voter, &c, sizeof(c));
}

static void make_op(struct sim_op *op)
{
	if (run.relayed == run.n_sent || prng_chance(&run.rng, 250000))
		return;
	op->kind = KV_GET;
	op->a = run.relayed++;
	op->b = RELAYED;
}

static u16 serve(struct sim *sim, struct open_state *l, const struct pbft_open_request *r)
{
	u32 op;

	memcpy(&op, r->op, sizeof(op));
	if (op == FORGERY)
		sim_violation(sim, "28 forged: an operation executes that nobody has signed");
	else if (l->result_of[op])
		sim_violation(sim, "28 twice: operation %u of an open client executes again", op);
	else
		l->result_of[op] = ++l->count;
	return l->count;
}

/*
 * Check invariant 29 after executing @m: no relay exceeds its quota of requests, and the quotas are
 * refilled exactly when enough voters have voted for it. @refills is the number of refills before
 * @m.
 */
static void check_relay_quotas(struct sim *sim, struct open_state *l, const struct relayed *m, u64 refills, bool placed)
{
	const struct pbft_open_refill_vote due = pbft_open_refill_vote(refills);
	const bool refilled = l->relay_quotas.refills != refills;
	struct tally *t = &l->tally;
	bool enough;

	if (t->epoch != m->epoch)
		*t = (struct tally){ .bounded = t->bounded, .epoch = m->epoch };
	if (m->len == sizeof(due) && !memcmp(m->bytes, &due, sizeof(due)))
		t->refill_votes |= BIT_ULL(m->voter);
	if (t->bounded && placed && ++t->places[m->voter] > PBFT_OPEN_QUOTA)
		sim_violation(sim, "29 beyond: relay %u has more requests than its quota", m->voter);
	enough = t->bounded ? pbft_is_quorum(PBFT_VOTERS(&sim->plan.cfg), t->refill_votes) : t->refill_votes != 0;
	if (refilled != enough)
		sim_violation(sim, "29 %s: the voters 0x%llx have voted for refill %llu",
			      refilled ? "refilled" : "blocked", llu(t->refill_votes),
			      llu(refills));
	if (refilled)
		*t = (struct tally){ .bounded = true, .epoch = m->epoch };
}

static void enter(struct sim *sim, struct open_state *l, const struct relayed *m)
{
	enum pbft_open_entry entry = PBFT_OPEN_IGNORED;
	struct pbft_open_request r;
	struct pbft_digest id;
	u64 refills;
	u32 place;

	memcpy(&r, m->bytes, LEN);
	pbft_open_relay_quotas_in(&l->relay_quotas, m->epoch);
	refills = l->relay_quotas.refills;
	if (pbft_open_allows(&l->relay_quotas, PBFT_VOTERS(&sim->plan.cfg), m->voter, &r, m->len))
		entry = pbft_open_admit(&l->table, &r, m->len, l->time, &id, &place);
	else
		total.beyond++;
	total.refills += l->relay_quotas.refills - refills;
	check_relay_quotas(sim, l, m, refills, entry != PBFT_OPEN_IGNORED);
	if (entry != PBFT_OPEN_IGNORED) {
		l->ids[place] = id;
		l->results[place] = entry == PBFT_OPEN_ADMITTED ? serve(sim, l, &r) : 0;
	}
}

static void execute(struct sim *sim, struct kv_state *s, const struct kv_op *op)
{
	const u32 owner = sim_alloc.owner;
	struct open_state *l;

	if (op->kind != KV_GET || op->key >= KV_KEYS - KV_WILD || le64_to_cpu(op->b) != RELAYED ||
	    run.sent[le64_to_cpu(op->a)].epoch != sim->id.epoch)
		return;
	sim_alloc.owner = 0;	/* do not charge this memory to a running core */
	l = malloc(sizeof(*l));
	sim_alloc.owner = owner;
	*l = *open_state_of(s);
	l->older = run.newest;
	run.newest = l;
	l->time = s->head.time + 1;
	l->made_at = sim->now;
	enter(sim, l, &run.sent[le64_to_cpu(op->a)]);
	s->aux = l;
	s->aux_sum = sim_hash64(&l->table.is, sizeof(l->table.is)) ^ sim_hash64(l->ids, sizeof(l->ids)) ^
		       sim_hash64(&l->relay_quotas, sizeof(l->relay_quotas));
}

/* ---- frontends: the part of a daemon that answers open clients ---- */

static const struct kv_state *final_state(const struct sim_node *node)
{
	return node->app.tentative.type ? &node->app.before : &node->app.state;
}

static u64 time_of(const struct sim *sim, const struct open_state *l)
{
	return l->time + sim->now - l->made_at;
}

/*
 * The frontend answers open (unregistered) clients from the daemon's state. Check that this state
 * is at most one log window beyond the last durable checkpoint. Otherwise a READ after a restart
 * could see an older state than a client has already seen. check_reply_seq() does the same for the
 * core's replies.
 */
static void check_frontend(struct sim_node *node)
{
	const struct checker_node *gn = &node->sim->checker->nodes[node->id];

	if (node->disk.on &&
	    final_state(node)->head.seq > max(gn->h_persisted, gn->ck_persisted) + node->sim->plan.cfg.l)
		sim_violation(node->sim, "25 durable reply: the frontend of replica %u is beyond its durable window", node->id);
}

static bool is_byzantine(const struct sim_node *node)
{
	const struct sim_plan *p = &node->sim->plan;

	return node->byz ||
	       (too_many && !pbft_has_honest(PBFT_VOTERS(&p->cfg), p->byz | (BIT_ULL(node->id) - 1)));
}

/* Falsify a daemon's answer to an open client. All Byzantine daemons give the same one. */
static void falsify(const struct open_client *s, struct pbft_open_response *w)
{
	const u64 choice = prng_mix(s->sim->seed + s->sim->now / (200 * MS));

	w->request_status = choice % 4;
	w->outcome = (struct pbft_digest){ { w->request_status == PBFT_OPEN_DONE ? 0xff : 0 } };
	if (choice & 4)
		w->challenge.bits = 60;
	if (choice & 8)
		w->challenge.since = 0;
}

static void ask(struct open_client *s, struct sim_node *node)
{
	struct pbft_open_response *w = &s->heard.from[node->id];
	struct open_state *l = open_state_of(final_state(node));
	const struct pbft_open_relay_quotas a = relay_quotas_of(s->sim, l);
	const u64 time = time_of(s->sim, l);
	struct pbft_digest id;
	u32 place;

	s->heard.voters |= BIT_ULL(node->id);
	*w = (struct pbft_open_response){ .challenge = pbft_open_challenge(&l->table, time), .at = s->sim->now };
	if (is_byzantine(node)) {
		falsify(s, w);
		return;
	}
	if (s->state != SIGNED)
		return;
	w->request_status = pbft_open_status(&l->table, &s->id, le64_to_cpu(s->request.since), &place);
	if (w->request_status == PBFT_OPEN_DONE) {
		check_frontend(node);
		memcpy(&w->outcome, &l->results[place], sizeof(u16));
	}
	if (prng_chance(&run.rng, 300000 / s->sim->id.n) && pbft_open_may_send(&a, node->id, 0) &&
	    pbft_open_admissible(&l->table, &s->request, LEN, time, &id))
		relay(s->sim, node->id, &s->request, LEN);
}

static bool runs(const struct sim_node *node)
{
	return node->up && node->app.bound && node->sim->now >= node->paused_until;
}

/*
 * Each voter has a quota of requests that it may relay for open (unregistered) clients. Let the
 * correct voter @node vote to refill the quotas if its state, including tentative batches, shows
 * that a refill is due. While faults are being injected it sometimes abstains, to model a daemon
 * that has used up its time budget for open clients.
 */
static void refill_vote(struct sim_node *node)
{
	const struct sim *sim = node->sim;
	const struct pbft_open_relay_quotas a =
		relay_quotas_of(sim, open_state_of(&node->app.state));
	const bool in_debt = sim->phase == SIM_CHAOS && !(prng_mix(sim->seed + sim->now / SEC + node->id / 2) % 3);

	if ((a.refills && in_debt) || !pbft_open_wants_refill_vote(&a, node->id) ||
	    (run.refill_voted[node->id] > a.refills && sim->now < run.voted_at[node->id] + SEC) ||
	    !relay_refill_vote(sim, node->id, a.refills))
		return;
	run.refill_voted[node->id] = a.refills + 1;
	run.voted_at[node->id] = sim->now;
}

/* ---- open clients ---------------------------------------------------------------------- */

static void conclude(struct open_client *s, const struct pbft_open_response *w)
{
	u16 result;

	trace(s->sim, "open operation %u has status %u", s->op, w->request_status);
	memcpy(&result, &w->outcome, sizeof(result));
	if (w->request_status == PBFT_OPEN_DONE)
		run.accepted[s->op] = result;
	total.accepted += w->request_status == PBFT_OPEN_DONE;
	total.worked += w->request_status == PBFT_OPEN_DONE && s->challenge.bits;
	total.lapsed += w->request_status == PBFT_OPEN_EXPIRED;
	total.forgotten += w->request_status == PBFT_OPEN_FORGOTTEN;
	s->state = w->request_status == PBFT_OPEN_EXPIRED ? UNSIGNED : s->last ? ENDED : IDLE;
	s->heard.voters = 0;
}

static void accept_value(struct open_client *s)
{
	const struct pbft_config *cfg = &s->sim->plan.cfg;
	const int request_status = pbft_open_accept_status(cfg, &s->heard, s->sim->now);
	const int challenge = pbft_open_accept_challenge(cfg, &s->heard, s->sim->now);

	if (request_status >= 0) {
		conclude(s, &s->heard.from[request_status]);
		return;
	}
	if (challenge >= 0)
		s->challenge = s->heard.from[challenge].challenge;
	if (challenge >= 0 && s->state == UNSIGNED) {
		s->id = make(&s->request, s->op, s->challenge.since);
		s->state = SIGNED;
		s->heard.voters = 0;
	}
	if (s->state == SIGNED)
		pbft_open_solve(&s->request, &s->id, &s->challenge, 1024);
}

/*
 * Take one step of an open client. During the faults, clients with a higher index lose more of
 * their queries, which makes them slow.
 */
static void act(struct open_client *s, struct sim *sim)
{
	const bool chaos = sim->phase == SIM_CHAOS;

	if (s->sim != sim)
		s->heard.voters = 0;
	s->sim = sim;
	if (chaos && s->state == ENDED)
		s->state = IDLE;
	if (s->state == IDLE && run.ops < (chaos ? OPS_CHAOS : OPS) && (!chaos || prng_chance(&run.rng, 100000))) {
		s->op = run.ops++;
		s->last = !chaos;
		s->state = UNSIGNED;
	}
	if (s->state == IDLE || s->state == ENDED)
		return;
	for (struct sim_node *node = sim->nodes; node < sim->nodes + sim->id.n; node++)
		if (runs(node) &&
		    (!chaos || prng_chance(&run.rng, 900000 >> 2 * (s - run.open_clients))))
			ask(s, node);
	accept_value(s);
}

/*
 * Pick the voter that relays the attacker's next request, even if its relay quota is used up.
 * Usually this is a Byzantine voter.
 */
static u32 attacker(const struct sim *sim)
{
	u32 voter = prng_below(&run.rng, sim->id.n);

	if (!sim->plan.byz || prng_chance(&run.rng, 250000))
		return run.flood ? 0 : voter;
	while (!(sim->plan.byz & BIT_ULL(voter)))
		voter = (voter + 1) % sim->id.n;
	return voter;
}

/*
 * Occasionally let a Byzantine voter send an early, late or repeated vote to refill the quotas of
 * relayed requests. This stops when fault injection ends.
 */
static void vote_falsely(const struct sim *sim, const struct open_state *l)
{
	const u32 voter = attacker(sim);

	if (sim->plan.byz & BIT_ULL(voter) && prng_chance(&run.rng, 50000))
		relay_refill_vote(sim, voter, relay_quotas_of(sim, l).refills + prng_below(&run.rng, 3) - 1);
}

/* Flood the cluster, or act as a Byzantine relay that repeats or alters requests. */
static void attack(struct sim *sim)
{
	const struct open_state *l = run.newest ?: &run.empty;
	const struct pbft_open_challenge challenge = pbft_open_challenge(&l->table, time_of(sim, l));
	const u32 forgery = FORGERY, how = prng_below(&run.rng, 4);
	struct pbft_open_request r;
	struct pbft_digest id;

	vote_falsely(sim, l);
	if (prng_chance(&run.rng, 10000))
		run.flood = 2 * KEPT;
	if (run.flood && run.ops < OPS_CHAOS && run.n_sent - run.relayed < QUEUE) {
		run.flood--;
		make(&r, run.ops++, challenge.since);
	} else if (run.n_sent && prng_chance(&run.rng, 100000)) {
		const struct relayed *m = &run.sent[run.n_sent - 1 - prng_below(&run.rng, min(run.n_sent, 4u * KEPT))];

		if (m->len != LEN)
			return;
		memcpy(&r, m->bytes, LEN);
		if (how == 0)
			memcpy(r.op, &forgery, sizeof(forgery));
		if (how == 1)
			r.since = challenge.since;
		total.forged += how < 2;
		total.replayed += how >= 2;
	} else {
		return;
	}
	id = pbft_open_id(&r, LEN);
	pbft_open_solve(&r, &id, &challenge, 64);
	relay(sim, attacker(sim), &r, LEN);
}

/*
 * Step the relays, the attacker and the open clients. Return: true when all open clients are done.
 * No extra operations are needed to finalize a tentative batch, because heartbeats do that.
 */
static bool tick(struct sim *first)
{
	struct sim *sim = first->clients[0].sim;
	bool done = true;

	for (struct sim_node *node = sim->nodes; node < sim->nodes + sim->id.n; node++)
		if (runs(node) && !node->byz)
			refill_vote(node);
	if (sim->phase == SIM_CHAOS)
		attack(sim);
	for (struct open_client *s = run.open_clients; s < run.open_clients + OPEN_CLIENTS; s++) {
		act(s, sim);
		done &= s->state == ENDED;
	}
	for (u32 i = 0; !done && run.relayed < run.n_sent && i < first->client_count; i++)
		if (client_done(&first->clients[i]))
			client_more(&first->clients[i], run.n_sent - run.relayed);
	return done;
}

/* ---- runs ------------------------------------------------------------------------------ */

static void check_accepted(struct sim *sim)
{
	while (sim->next)
		sim = sim->next;
	for (u32 i = 0; i < sim->id.n; i++) {
		const struct open_state *l = open_state_of(&sim->nodes[i].app.state);

		for (u32 op = 0; !((sim->plan.byz | sim->plan.dead) & BIT_ULL(i)) && op < OPS; op++)
			if (run.accepted[op] >= 0 && run.accepted[op] != l->result_of[op])
				sim_violation(sim, "28 deceived: an open client accepts %d for operation %u, replica %u has %u",
					      run.accepted[op], op, i, l->result_of[op]);
	}
}

/*
 * Run one seed. Return: true if an invariant is violated. With --too-many, only invariant 28 counts
 * (open clients' operations are authentic, execute at most once and get the right result).
 */
static bool run_seed(u64 seed, bool tracing)
{
	static const struct sim_aux_service aux = { make_op, execute, tick };
	const struct sim_options opt = {
		.faults = SIM_F_ALL, .byzantine = true, .byz_clients = true, .short_run = seed % 3,
		.crash_only = seed % 8 == 0, .weights = seed % 7 == 0,
	};
	struct sim *sim = calloc(1, sizeof(*sim));
	struct sim_plan plan;
	bool failed;

	memset(&run, 0, sizeof(run));
	memset(run.accepted, -1, sizeof(run.accepted));
	prng_seed(&run.rng, seed, 28);
	run.empty.table = (struct pbft_open_table){ .rule = &rule, .id_at = id_at };
	sim_plan(&plan, seed, &opt);
	sim->aux = &aux;
	sim->tracing = tracing;
	sim->trace_now = tracing;
	sim_init(sim, seed, &plan);
	sim_run(sim);
	check_accepted(sim);
	for (struct open_state *l; (l = run.newest); free(l))
		run.newest = l->older;
	free(run.sent);
	sim_free(sim);
	failed = sim_failed(sim) && (!too_many || strstr(sim->violation, ": 28 "));
	if (failed)
		printf("seed %llu: %s\n", llu(seed), sim->violation);
	free(sim);
	return failed;
}

int main(int argc, char **argv)
{
	const bool tracing = argc == 4 && !strcmp(argv[3], "--trace");
	const u64 seeds = argc < 3 ? 0 : strtoull(argv[2], NULL, 0);
	u64 start, violations = 0;

	too_many = argc == 4 && !strcmp(argv[3], "--too-many");
	if (!seeds || argc != 3 + too_many + tracing) {
		fputs("usage: pbft-sim-open FIRST-SEED SEEDS [--trace | --too-many]\n"
		      "  --too-many  add one Byzantine frontend too many; fail unless that is detected\n", stderr);
		return 2;
	}
	start = strtoull(argv[1], NULL, 0);
	for (u64 i = 0; i < seeds; i++)
		violations += run_seed(start + i, tracing);
	printf("%llu results accepted (%llu with work), %llu requests lapsed, %llu forgotten; %llu replayed, %llu altered\n",
	       llu(total.accepted), llu(total.worked), llu(total.lapsed), llu(total.forgotten),
	       llu(total.replayed), llu(total.forged));
	printf("in all replicas together: %llu refills, %llu requests beyond a quota\n", llu(total.refills),
	       llu(total.beyond));
	printf("sim: %llu seeds from %llu, %llu violations\n", llu(seeds), llu(start), llu(violations));
	return !violations == too_many;
}
