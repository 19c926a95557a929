// SPDX-License-Identifier: GPL-2.0
/*
 * The simulated host of one core, in the role of the kernel module or the userspace replica: it
 * verifies incoming messages, passes them to the core, and executes its outputs. A Byzantine
 * replica has the same host, but its SENDs go through byz.c.
 */
#include <stdlib.h>
#include "core/send_order.h"
#include "shared/inner.h"
#include "../members/members.h"


u64 replica_now(const struct sim_node *node)
{
	return node->sim->now + node->mono;
}

u64 replica_enter(struct sim_node *node)
{
	sim_alloc.owner = node->id + 1;
	sim_alloc.fail_ppm = node->sim->now < node->nomem_until ? 100000 : 0;
	return replica_now(node);
}

static void set_timer(struct sim_node *node)
{
	struct sim *sim = node->sim;
	u64 deadline = pbft_next_deadline(node->core), at;

	if (deadline == U64_MAX || deadline > replica_now(node) + 3600 * SEC)
		return;
	at = deadline > node->mono ? deadline - node->mono : 0;
	at = max(at, sim->now + 1000);
	if (node->timer_at > sim->now && node->timer_at <= at)
		return;
	/* A timer that has expired during an execution is still to be handled. */
	if (sim->plan.one_thread && node->timer_at && node->timer_at <= sim->now)
		return;
	node->timer_at = at;
	sim_event_add(sim, at, SIM_EV_TIMER, node->id)->gen = node->incarnation;
}

/*
 * The core may defer work until a burst of received packets ends. Like the kernel module, schedule
 * the end-of-burst event only if there is deferred work.
 */
static void set_burst_end(struct sim_node *node)
{
	struct sim *sim = node->sim;
	u64 at;

	if (node->burst_due || !pbft_burst_waits(node->core))
		return;
	node->burst_due = true;
	at = sim->now + prng_range(&sim->rng_app, 1, sim->plan.burst);
	sim_event_add(sim, at, SIM_EV_BURST, node->id)->gen = node->incarnation;
}

/* Is the queue of outputs that wait for the journal full? Then no input may enter the core. */
static bool journal_behind(struct sim_node *node)
{
	return node->disk.on && !pbft_output_queue_open(&node->disk.durable.outq);
}

static void send_fragments(struct sim_node *node, u32 to, const struct pbft_buf *whole)
{
	struct sim *sim = node->sim;
	u32 i, mtu = sim->plan.mtu, count = pbft_frag_count(mtu, whole->len);
	u64 frag_id = pbft_frag_id(whole->data, whole->len);

	for (i = 0; i < count; i++) {
		struct pbft_buf *part = sim_buf(mtu);

		part->len = pbft_frag_build(part->data, mtu, &sim->id, node->id,
					    whole->data, whole->len, frag_id, i);
		net_send(sim, node->id, to, auth_seal(sim, part->data, node->id, to));
		pbft_buf_put(part);
	}
}

/* Send an authenticated message, in fragments if needed. This consumes the reference to @sealed. */
void replica_send(struct sim_node *node, u32 to, struct pbft_buf *sealed)
{
	struct sim *sim = node->sim;

	sim->hash = prng_mix(sim->hash ^ sim_hash64(sealed->data + sealed->len - PBFT_MAC_LEN,
						    PBFT_MAC_LEN) ^ to);
	checker_sent(sim, node->id, to, sealed->data, sealed->len);
	if (sim->tracing) {
		char text[200];

		trace_message(sealed->data, text, sizeof(text));
		trace(sim, "%s -> %s %s", trace_end(node->id), trace_end(to), text);
	}
	if (sim->plan.mtu && sealed->len > sim->plan.mtu && to < PBFT_N_MAX &&
	    !sim->intercept) {
		send_fragments(node, to, sealed);
		pbft_buf_put(sealed);
		return;
	}
	net_send(sim, node->id, to, sealed);
}

static void send_one(struct sim_node *node, const struct pbft_out *out, u32 to)
{
	struct sim *sim = node->sim;

	/* A scenario holds packets for any time, so its replicas must not judge each other's speed. */
	if (sim->plan.scripted && ((const struct pbft_hdr *)out->buf->data)->type == PBFT_PING)
		return;
	if (out->auth == PBFT_AUTH_NONE)
		replica_send(node, to, pbft_buf_get(out->buf));
	else
		replica_send(node, to, auth_seal(sim, out->buf->data, node->id, to));
}

static void do_send(struct sim_node *node, struct pbft_out *out)
{
	u64 to = out->to;

	if (node->byz) {
		byz_send(node, out);
		return;
	}
	if (out->client) {
		send_one(node, out, out->client);
		return;
	}
	/* A scenario orders its packets itself, and lists their receivers by id. */
	while (to)
		send_one(node, out, pbft_next_receiver(&to, node->sim->plan.scripted ?
							    PBFT_N_MAX - 1 : out->last));
}

static void send_gathered(struct sim_node *node)
{
	for (u32 i = 0; i < node->n_gathered; i++) {
		do_send(node, &node->gathered[i]);
		pbft_out_release(&node->gathered[i]);
	}
	node->n_gathered = 0;
}

/* Keep @out if it is a vote that the hosts let other messages overtake. */
static bool gather(struct sim_node *node, const struct pbft_out *out)
{
	struct pbft_vote_marks marks;

	if (node->byz || node->sim->plan.scripted || !pbft_is_vote(out))
		return false;
	pbft_vote_marks_get(node->core, &marks);
	if (!pbft_vote_gathers(out, &marks, &node->gather_until))
		return false;
	if (node->n_gathered == OUT_MAX)
		send_gathered(node);
	node->gathered[node->n_gathered++] = *out;
	return true;
}

static const char * const event_names[] = {
	[PBFT_EV_VIEW_CHANGE] = "VIEW-CHANGE",
	[PBFT_EV_NEW_VIEW] = "NEW-VIEW",
	[PBFT_EV_STABLE] = "STABLE",
	[PBFT_EV_QUORUM_LOST] = "QUORUM-LOST",
	[PBFT_EV_BEHIND] = "BEHIND",
	[PBFT_EV_SYNCED] = "SYNCED",
	[PBFT_EV_RECOVERED] = "RECOVERED",
	[PBFT_EV_EVIDENCE] = "EVIDENCE",
	[PBFT_EV_FORGOT] = "FORGOT",
	[PBFT_EV_STOPPED] = "STOPPED",
	[PBFT_EV_DIFFERS] = "DIFFERS",
	[PBFT_EV_SLOW] = "SLOW",
};

static void do_event(struct sim_node *node, const struct pbft_out *out)
{
	struct sim *sim = node->sim;

	trace(sim, "%s event %s view %llu seq %llu", trace_end(node->id),
	      event_names[out->code], (unsigned long long)out->view,
	      (unsigned long long)out->head.seq);
	if (out->code == PBFT_EV_RECOVERED)
		sim->stats->recovered++;
}

static void do_out(struct sim_node *node, struct pbft_out *out)
{
	if (!node->byz)
		checker_out(node, out);
	switch (out->type) {
	case PBFT_OUT_SEND:
		if (gather(node, out))
			return;
		do_send(node, out);
		break;
	case PBFT_OUT_PERSIST:
		break;
	case PBFT_OUT_EVENT:
		do_event(node, out);
		break;
	default:
		app_take(node, out);
		break;
	}
	pbft_out_release(out);
}

void replica_pass(struct sim_node *node)
{
	const u64 cached = node->sim->stats->reads_cached;
	struct pbft_out out;

	app_settled(node);
	while (pbft_durable_next(&node->disk.durable, &out))
		do_out(node, &out);
	send_gathered(node);
	/* A cache hit has put a reply into the core's outbox, so execute the outputs again. */
	if (node->sim->stats->reads_cached != cached) {
		replica_enter(node);
		replica_leave(node);
	}
}

static void take_out(struct sim_node *node, struct pbft_out *out)
{
	if (!node->disk.on || !pbft_durable_enqueue(&node->disk.durable, node->core, out))
		do_out(node, out);
}

void replica_leave(struct sim_node *node)
{
	struct pbft_out outs[OUT_MAX];
	unsigned int i, count;

	app_settled(node);
	if (!node->byz)
		tables_look(node);
	do {
		if (node->sim->plan.twice && !node->byz)
			rerun_triggers(node);
		while ((count = pbft_ready(node->core, outs, OUT_MAX))) {
			for (i = 0; i < count; i++) {
				sim_alloc.owner = 0;
				take_out(node, &outs[i]);
			}
			replica_enter(node);
		}
	} while (pbft_resume(node->core));
	sim_alloc.owner = 0;
	send_gathered(node);
	if (node->disk.on) {
		replica_pass(node);
		disk_kick(node);
	}
	set_timer(node);
	set_burst_end(node);
	if (!node->byz)
		checker_check(node);
}

/*
 * The simulator's pbft_inner_verify_fn. It marks @hash as invalid, because verifying a simulated
 * MAC does not compute the request's digest.
 */
static bool verify_embedded(void *ctx, const struct pbft_inner *it, struct pbft_request_hash *hash)
{
	struct sim_node *node = ctx;

	hash->valid = false;
	if (it->head.type == PBFT_REQUEST &&
	    !sim_is_client(node->sim, it->head.sender))
		return false;
	return auth_check(node->sim, it->data, it->len, node->id);
}

static void receive_fragment(struct sim_node *node, const struct pbft_head *head,
			     const struct pbft_buf *buf)
{
	struct pbft_buf *whole;
	enum pbft_drop drop;
	struct pbft_head inner;

	whole = pbft_reasm_add(&node->reasm[head->sender], (const void *)buf->data,
			       PBFT_MSG_MAX, &drop);
	if (!whole)
		return;
	if (pbft_wire_check(&node->sim->id, whole->data, whole->len, &inner) == PBFT_OK &&
	    inner.sender == head->sender && inner.type != PBFT_FRAGMENT)
		replica_receive(node, head->sender, whole);
	else
		pbft_buf_put(whole);
}

static void step(struct sim_node *node, const struct pbft_head *head, struct pbft_buf *buf)
{
	struct pbft_packet pkt = {
		.data = buf->data, .len = buf->len, .head = *head, .buf = buf,
	};
	struct pbft_vote_marks settled;
	struct pbft_verdict verdict;
	u64 now;

	pbft_vote_marks_get(node->core, &settled);
	if (pbft_vote_late(&settled, head))
		return;
	if (journal_behind(node))
		return;
	pbft_verify_inner(buf->data, buf->len, node->sim->id.n, verify_embedded, node, &verdict);
	if (!node->byz)
		checker_receives(node, head);
	now = replica_enter(node);
	if (node->sim->plan.burst)
		pbft_burst_begin(node->core);
	pbft_step(node->core, now, &pkt, &verdict);
	replica_leave(node);
}

/* Verify a packet and pass it to the core. This consumes the caller's reference to @buf. */
void replica_receive(struct sim_node *node, u32 from, struct pbft_buf *buf)
{
	struct sim *sim = node->sim;
	struct pbft_head head;

	if (!node->up ||
	    pbft_wire_check(&sim->id, buf->data, buf->len, &head) != PBFT_OK ||
	    (head.sender >= PBFT_CLIENT_ID_MIN &&
	     !sim_is_client(sim, head.sender)) ||
	    !auth_check(sim, buf->data, buf->len, node->id))
		goto out;
	sim->hash = prng_mix(sim->hash ^ sim->now ^ ((u64)node->id << 56));
	if (node->byz && byz_ignores(node, from, &head, buf))
		goto out;
	if (node->byz && head.type == PBFT_FETCH)
		byz_serve_invented(node, (const void *)buf->data);
	switch (head.type) {
	case PBFT_FRAGMENT:
		receive_fragment(node, &head, buf);
		break;
	case PBFT_REPLY:
	case PBFT_READ_REPLY:
	case PBFT_PEER_DATA:
	case PBFT_REPORT:
	case PBFT_HELLO:
	case PBFT_HELLO_ACK:
		break;
	default:
		step(node, &head, buf);
		break;
	}
out:
	pbft_buf_put(buf);
}

void replica_timer(struct sim_node *node)
{
	struct sim *sim = node->sim;
	u64 now;

	if (sim->now < node->timer_at)
		return;
	node->timer_at = 0;
	if (!sim->plan.scripted || pbft_next_deadline(node->core) <= replica_now(node)) {
		node->storm = sim->now < node->storm_at + MS ? node->storm + 1 : 0;
		if (!node->storm)
			node->storm_at = sim->now;
		if (node->storm > 200 && !node->byz)
			sim_violation(sim, "timer: replica %u wants 200 ticks in a millisecond",
				      node->id);
		if (journal_behind(node))
			return;	/* retried after the journal's next sync */
		now = replica_enter(node);
		if (node->disk.on && node->disk.busy)
			pbft_flush_took(node->core, now, sim->now - node->disk.busy_since);
		pbft_tick(node->core, now);
		replica_leave(node);
	} else {
		set_timer(node);
	}
}

void replica_burst_ends(struct sim_node *node)
{
	node->burst_due = false;
	if (journal_behind(node))
		return;		/* retried after the journal's next sync */
	node->sim->stats->bursts += pbft_burst_waits(node->core);
	pbft_burst_end(node->core, replica_enter(node));
	replica_leave(node);
}

static void report_clock(struct sim_node *node)
{
	node->most_ahead = max(node->most_ahead, node->wall_skew);
	pbft_set_wall_offset(node->core, (s64)(SIM_EPOCH - node->mono) + node->wall_skew);
}

void replica_set_clock(struct sim_node *node, s64 skew)
{
	node->wall_skew = skew;
	if (!node->up)
		return;
	replica_enter(node);
	report_clock(node);
	replica_leave(node);
}

/* Create a core that knows the clients, but has not replayed its journal yet. */
void replica_make(struct sim_node *node, const struct pbft_config *cfg)
{
	struct pbft_config own = *cfg;
	struct sim *sim = node->sim;
	u32 i;

	own.random = sim->now;	/* only needs to differ between restarts */
	node->core = NULL;
	node->gather_until = 0;
	sim_alloc.owner = node->id + 1;
	sim_alloc.fail_ppm = 0;
	node->core = pbft_core_create(&own, replica_now(node));
	if (!node->core)
		abort();
	for (i = 0; i < sim->client_count; i++)
		if (pbft_client_add(node->core, PBFT_CLIENT_ID_MIN + i))
			sim_violation(sim, "replica %u refuses client %u", node->id, i);
	report_clock(node);
	sim_alloc.owner = 0;
}

void replica_start(struct sim_node *node, bool genesis)
{
	struct sim *sim = node->sim;
	struct pbft_config cfg = sim->plan.cfg;
	bool knows_votes = genesis;
	const char *why;

	if (node->absent)
		return;
	if (sim->began && node->disk.on)
		members_restart(node);
	cfg.self = node->id;
	cfg.genesis = genesis;
	node->incarnation++;
	node->up = true;
	node->timer_at = 0;
	node->burst_due = false;
	node->nomem_until = 0;
	node->mono = prng_below(&sim->rng_app, 1000000 * SEC);
	node->reasm = calloc(sim->id.n, sizeof(*node->reasm));
	if (node->disk.on && genesis)
		disk_on_boot(node);
	if (node->disk.on && !genesis)
		knows_votes = disk_start(node, &cfg);
	else if (sim->began && (node->byz || !(sim->votes_lost >> node->id & 1)))
		knows_votes = members_make(node, &cfg);
	else
		replica_make(node, &cfg);
	node->disk.durable.readable = node->id % 4 == 3 ? 0 : PBFT_JOURNAL_LATEST;
	if (node->disk.on && pbft_durable_start(&node->disk.durable, node->core, &why))
		abort();
	node->memory += !knows_votes;
	if (!node->byz)
		checker_on_boot(node, knows_votes);
	trace(sim, "%s starts%s, incarnation %u", trace_end(node->id),
	      genesis ? ", genesis" : knows_votes ? " and remembers" : " without memory",
	      node->incarnation);
	replica_leave(node);
	/*
	 * Complete the sync now, because a new replica counts as up, and may send, only once its
	 * first journal record is durable.
	 */
	if (node->disk.on && genesis)
		disk_synced(node);
	app_bind(node);
}

void replica_stop(struct sim_node *node)
{
	struct sim *sim = node->sim;
	u32 i;

	if (!node->up)
		return;
	trace(sim, "%s crashes", trace_end(node->id));
	node->up = false;
	app_unbind(node, false);
	disk_stop(node);
	pbft_core_destroy(node->core);
	node->core = NULL;
	for (i = 0; i < sim->id.n; i++)
		pbft_reasm_free(&node->reasm[i]);
	free(node->reasm);
	node->reasm = NULL;
}
