// SPDX-License-Identifier: GPL-2.0
/*
 * Simulated clients. Each keeps several operations outstanding, accepts a result on f + 1
 * matching replies (a quorum if the read-only path is on), retransmits to all replicas with
 * back-off, and follows the view. The operations of correct clients form the history for the
 * linearizability check.
 */
#include <stdlib.h>
#include "core/base/logged_cert.h"
#include "core/base/pace.h"
#include "../members/members.h"

/* Correct clients share the key of the first correct one, and faulty ones that of the first faulty. */
u32 sim_client_id(const struct sim_plan *plan, u32 index)
{
	const u32 correct = plan->clients - plan->byz_clients, owner = index < correct ? 0 : correct;

	if (index == owner || !(plan->subclients >> index & 1))
		return PBFT_CLIENT_ID_MIN + index;
	return pbft_subclient(PBFT_CLIENT_ID_MIN + owner, index);
}

bool sim_is_client(const struct sim *sim, u32 id)
{
	return sim_client_index(id) < sim->client_count && sim->clients[sim_client_index(id)].id == id;
}

/* Like pbft_flow_overdue_after(). In a scenario only the commands decide who gets a request. */
static u64 overdue_after(const struct sim_client *c)
{
	const struct sim_plan *plan = &c->sim->plan;

	if (plan->scripted || plan->old_clients)
		return S64_MAX;
	return plan->delay_min + plan->delay_max +
	       (pbft_expected_by(PBFT_VOTERS(&plan->cfg), c->reply_flags) ?:
		pbft_expected_default(&plan->cfg));
}

void client_wake_at(struct sim_client *c, u64 at)
{
	if (c->timer_at > c->sim->now && c->timer_at <= at)
		return;
	c->timer_at = at;
	sim_event_add(c->sim, at, SIM_EV_CLIENT, c->id);
}

void client_init(struct sim_client *c, u32 id, bool byz)
{
	c->id = id;
	c->byz = byz;
	c->session = 1;
	c->next_t = 1;
	c->quota = c->sim->plan.ops;
	c->next_issue = prng_below(&c->sim->rng_client, 100 * MS);
	if (!byz)
		client_wake_at(c, c->next_issue);
}

bool client_done(const struct sim_client *c)
{
	return c->byz || (!c->outstanding && c->issued >= c->quota);
}

struct sim_op *client_op(struct sim *sim, u32 client, u64 session, u64 t)
{
	struct sim_client *c = &sim->clients[sim_client_index(client)];
	u32 i;

	for (i = c->op_count; i--; ) {
		struct sim_op *op = &sim->history->ops[c->ops[i]];

		if (op->session < session)
			return NULL;
		if (op->session == session && op->t <= t)
			return op->t == t ? op : NULL;
	}
	return NULL;
}

/* ---- requests ----------------------------------------------------------- */

/*
 * Invert the whole MAC. If only one bit were wrong, a Byzantine replica's random bit flip could
 * make the MAC valid again.
 */
static void corrupt_mac(u8 *mac)
{
	u32 i;

	for (i = 0; i < PBFT_MAC_LEN; i++)
		mac[i] ^= 0xff;
}

struct pbft_buf *client_request(struct sim *sim, u32 client, u64 session, u64 t,
				const void *op, u32 len, u8 flags, u8 replier, u64 bad)
{
	struct pbft_buf *raw = sim_buf(sizeof(struct pbft_request) + len), *sealed;
	struct pbft_request *m = (void *)raw->data;

	memset(m, 0, sizeof(*m));
	pbft_wire_header(&m->hdr, &sim->id, PBFT_REQUEST, sizeof(*m) + len, client, 0, t);
	m->session = cpu_to_le64(session);
	m->flags = flags;
	m->replier = replier;
	m->op_len = cpu_to_le32(len);
	memcpy(m->op, op, len);
	sealed = auth_seal(sim, m, client, 0);
	pbft_buf_put(raw);
	for (; bad; bad &= bad - 1)
		corrupt_mac(sealed->data + sealed->len -
			    (sim->id.n - __ffs64(bad)) * PBFT_MAC_LEN);
	return sealed;
}

static void op_bytes(const struct sim_op *op, u8 *out)
{
	struct kv_op k = {
		.kind = op->kind, .key = op->key, .want = cpu_to_le16(op->want),
		.a = cpu_to_le64(op->a), .b = cpu_to_le64(op->b),
	};

	memcpy(out, &k, sizeof(k));
	memset(out + sizeof(k), 0x5a, op->len - sizeof(k));
}

static void transmit(struct sim_client *c, struct client_slot *s, bool to_all)
{
	struct sim *sim = c->sim;
	struct sim_op *op = &sim->history->ops[s->op];
	static u8 bytes[PBFT_OP_MAX];
	u8 replier = to_all ? PBFT_REPLIER_ALL : (op->t + c->id) % sim->id.n;
	struct pbft_buf *buf;
	u32 i;

	s->sent_at = sim->now;
	op_bytes(op, bytes);
	buf = client_request(sim, c->id, op->session, op->t, bytes, op->len, s->flags, replier, 0);
	trace(sim, "%s sends request %llu.%llu %s key %u%s", trace_end(c->id),
	      (unsigned long long)op->session, (unsigned long long)op->t,
	      op->kind == KV_GET ? "get" : op->kind == KV_PUT ? "put" : "cas", op->key,
	      to_all ? " to all" : "");
	if (to_all || s->copy_at || c->overdue || sim->plan.cfg.turn ||
	    op->len > sim->plan.cfg.inline_max) {
		for (i = 0; i < sim->id.n; i++)
			net_send(sim, c->id, i, pbft_buf_get(buf));
		s->copy_at = 0;
	} else {
		net_send(sim, c->id, c->view % sim->id.n, pbft_buf_get(buf));
		s->copy_at = sim->now + overdue_after(c);
	}
	pbft_buf_put(buf);
}

/*
 * Pick a random operation. No value is written twice, which keeps the linearizability check cheap.
 */
static void choose_op(struct sim_client *c, struct sim_op *op)
{
	struct sim *sim = c->sim;
	struct prng *r = &sim->rng_client;
	u32 i;

	if (c->scripted) {
		op->kind = c->scripted->kind;
		op->key = c->scripted->key;
		op->a = le64_to_cpu(c->scripted->a);
		op->b = le64_to_cpu(c->scripted->b);
		op->len = sizeof(struct kv_op);
		return;
	}
	op->key = prng_below(r, sim->plan.keys);
	op->kind = prng_below(r, 10) < 3 ? KV_GET : prng_below(r, 10) < 5 ? KV_PUT : KV_CAS;
	op->want = prng_chance(r, 200000) ? prng_below(r, 500) : 0;
	op->a = (u64)c->id << 32 | (c->issued + 1);
	if (op->kind == KV_CAS) {
		op->b = op->a;
		op->a = 0;
		for (i = c->op_count; i-- && !op->a; ) {
			const struct sim_op *old = &sim->history->ops[c->ops[i]];

			if (old->key == op->key && old->done)
				op->a = old->kind == KV_PUT ? old->a : old->value;
		}
	}
	op->len = sizeof(struct kv_op) + prng_below(r, 40);
	if (prng_chance(r, sim->plan.big_ppm))
		op->len += sim->plan.cfg.inline_max + prng_below(r, 2000);
}

static void begin(struct sim_client *c, struct client_slot *s, u32 index, u8 flags)
{
	struct sim *sim = c->sim;

	memset(s, 0, sizeof(*s));
	s->busy = true;
	s->t = sim->history->ops[index].t;
	s->op = index;
	s->flags = flags;
	s->resend_after = client_timeout(c);
	s->resend_at = sim->now + s->resend_after;
	c->outstanding |= BIT_ULL(s - c->slots);
}

bool client_result(struct sim_client *c, u64 t)
{
	struct client_slot *s = &c->slots[t % PBFT_CLIENT_WINDOW];

	if (!t || s->t != t || s->busy)
		return false;
	begin(c, s, s->op, 0);
	transmit(c, s, true);
	client_wake_at(c, s->resend_at);
	return true;
}

static void issue(struct sim_client *c)
{
	struct sim *sim = c->sim;
	struct client_slot *s = &c->slots[c->next_t % PBFT_CLIENT_WINDOW];
	static u8 bytes[PBFT_OP_MAX];
	struct sim_op *op;

	if (sim->history->op_count == sim->history->op_cap) {
		sim->history->op_cap = sim->history->op_cap ? 2 * sim->history->op_cap : 256;
		sim->history->ops = realloc(sim->history->ops, sim->history->op_cap * sizeof(*sim->history->ops));
	}
	op = &sim->history->ops[sim->history->op_count];
	memset(op, 0, sizeof(*op));
	choose_op(c, op);
	members_make_op(c, op);
	if (sim->first->aux)
		sim->first->aux->make_op(op);
	op->client = c->id;
	op->session = c->session;
	op->t = c->next_t++;
	op->invoke = sim->now;
	op_bytes(op, bytes);
	pbft_request_digest(&op->digest, c->id, op->session, op->t, bytes, op->len);
	c->ops = realloc(c->ops, (c->op_count + 1) * sizeof(*c->ops));
	c->ops[c->op_count++] = sim->history->op_count;
	if (prng_chance(&sim->rng_logged, sim->plan.logged_ppm))
		op->flags = PBFT_REQUEST_LOGGED;
	begin(c, s, sim->history->op_count++, op->flags);
	c->issued++;
	transmit(c, s, false);
}

/* Can another operation be issued, given the window and the oldest outstanding one? */
static bool may_issue(const struct sim_client *c)
{
	return c->issued < c->quota && hweight64(c->outstanding) < c->sim->plan.window &&
	       !c->slots[c->next_t % PBFT_CLIENT_WINDOW].busy;
}

void client_timer(struct sim_client *c)
{
	struct sim *sim = c->sim;
	u64 next = U64_MAX, busy;

	if (c->byz || sim->now < c->timer_at)
		return;
	c->timer_at = 0;
	if (sim->now >= c->next_issue && may_issue(c)) {
		issue(c);
		c->next_issue = sim->now + prng_below(&sim->rng_client, 2 * sim->plan.think + 1);
	}
	if (may_issue(c))
		next = c->next_issue;
	for (busy = c->outstanding; busy; busy &= busy - 1) {
		struct client_slot *s = &c->slots[__ffs64(busy)];

		if (sim->now >= s->resend_at) {
			s->resend_after = client_back_off(c, s->resend_after);
			s->resend_at = sim->now + s->resend_after +
				       prng_below(&sim->rng_client, s->resend_after / 4);
			transmit(c, s, true);
		} else if (s->copy_at && sim->now >= s->copy_at) {
			transmit(c, s, false);
		}
		next = min(next, s->resend_at);
		next = min(next, s->copy_at ?: U64_MAX);
	}
	next = min(next, client_read_timer(c));
	if (next != U64_MAX)
		client_wake_at(c, max(next, sim->now + 1));
}

/* Make the client issue @count more operations. */
void client_more(struct sim_client *c, u32 count)
{
	c->quota = c->issued + count;
	if (!c->byz)
		client_wake_at(c, c->sim->now + 1);
}

void client_busy(struct sim_client *c)
{
	client_more(c, min(c->sim->plan.window, 8u));
	c->reads_extra += 4;
}

/*
 * Move the client to the next epoch. Discard the replies received so far: replica ids and views
 * start anew in each epoch, so replies from different epochs must not be counted together.
 */
void client_follow(struct sim_client *c)
{
	u32 i;

	c->sim = c->sim->next;
	trace(c->sim, "%s follows", trace_end(c->id));
	c->view = 0;
	memset(c->reads, 0, sizeof(c->reads));
	for (i = 0; i < PBFT_CLIENT_WINDOW; i++) {
		struct client_slot *s = &c->slots[i];

		memset(s->votes, 0, sizeof(s->votes));
		s->resend_after = client_timeout(c) / 2;
		s->resend_at = c->sim->now;
	}
	client_wake_at(c, c->sim->now + 1);
}

/* Reboot the client: it abandons its outstanding operations and opens a new session. */
void client_reboot(struct sim_client *c)
{
	if (c->byz)
		return;
	trace(c->sim, "%s reboots", trace_end(c->id));
	memset(c->slots, 0, sizeof(c->slots));
	memset(c->reads, 0, sizeof(c->reads));
	c->abandoned += hweight64(c->outstanding);
	c->outstanding = 0;
	c->session++;
	c->next_t = 1;
	c->view = 0;
	client_wake_at(c, c->sim->now + 1);
}

/* ---- replies --------------------------------------------------------------- */

/* Complete an operation. Fetching its result later does not change its completion time. */
static struct sim_op *finish(struct sim_client *c, struct client_slot *s)
{
	struct sim *sim = c->sim;
	struct sim_op *op = &sim->history->ops[s->op];

	if (op->done) {
		sim->stats->results++;
	} else {
		op->done = sim->now;
		c->completed++;
		client_measure(c, op->invoke);
		c->overdue = op->done - op->invoke > overdue_after(c);
	}
	s->busy = false;
	c->outstanding &= ~BIT_ULL(s - c->slots);
	client_wake_at(c, max(c->next_issue, sim->now + 1));
	return op;
}

static void complete(struct sim_client *c, struct client_slot *s, u8 status)
{
	struct sim_op *op = finish(c, s);
	struct sim *sim = c->sim;

	op->no_result = false;
	op->status = status;
	op->value = s->full.value;
	op->cas_done = s->full.done;
	trace(sim, "%s completes %llu.%llu status %u value %llx", trace_end(c->id),
	      (unsigned long long)op->session, (unsigned long long)op->t, status,
	      (unsigned long long)op->value);
	if (status != PBFT_ST_OK)
		sim_violation(sim, "client %u: operation %llu.%llu ends with status %u",
			      c->id, (unsigned long long)op->session,
			      (unsigned long long)op->t, status);
}

static int cmp_u64(const void *a, const void *b)
{
	u64 x = *(const u64 *)a, y = *(const u64 *)b;

	return x < y ? -1 : x > y;
}

/*
 * Do matching replies from the replicas in @who suffice? With the read-only optimization they must
 * form a quorum, so that every read quorum contains a correct replica that has executed the
 * operation.
 */
static bool enough(const struct sim *sim, u64 who, u8 status)
{
	const struct pbft_config *cfg = &sim->plan.cfg;

	if (status == PBFT_ST_OUT_OF_ORDER)
		return mode_weight(cfg, who) > mode_byzantine(cfg);
	return cfg->read_only ? mode_quorum(cfg, who) : mode_weight(cfg, who) > cfg->f;
}

/* Like out_of_order() of libpbft: send the requests up to @s again, unless they left after it. */
static void resend_up_to(struct sim_client *c, struct client_slot *s)
{
	const u64 sent = s->sent_at;

	for (u64 t = s->t - min_t(u64, s->t, PBFT_CLIENT_WINDOW) + 1; t <= s->t; t++) {
		struct client_slot *u = &c->slots[t % PBFT_CLIENT_WINDOW];

		if (u->busy && u->t == t && u->sent_at <= sent)
			transmit(c, u, true);
	}
}

/* Accept a result once enough replies match and some replica has sent it in full. */
static void count_votes(struct sim_client *c, struct client_slot *s,
			const struct client_vote *v)
{
	struct sim *sim = c->sim;
	u64 views[PBFT_N_MAX], final = 0, in_view = 0;
	u32 i, same = 0;

	for (i = 0; i < sim->id.n; i++) {
		const struct client_vote *w = &s->votes[i];

		if (!w->have || w->status != v->status || !pbft_digest_eq(&w->digest, &v->digest) ||
		    sim->now - w->heard >= sim->plan.cfg.t_max)
			continue;
		views[same++] = w->view;
		final |= (u64)!w->tentative << i;
		in_view |= (u64)(w->view == v->view) << i;
	}
	/* Tentative replies suffice only if they form a quorum and are all from the same view. */
	if (!enough(sim, final, v->status) && !mode_quorum(&sim->plan.cfg, in_view))
		return;
	qsort(views, same, sizeof(views[0]), cmp_u64);
	c->view = views[same / 2];
	if (v->status == PBFT_ST_OUT_OF_ORDER) {
		memset(s->votes, 0, sizeof(s->votes));
		resend_up_to(c, s);
		return;
	}
	if (s->full_mask && pbft_digest_eq(&s->full_digest, &v->digest))
		complete(c, s, v->status);
}

/*
 * Complete the operation if it has as many LOGGED replies (committed, but no result yet) as libpbft
 * requires. Then sometimes fetch the result of this operation or of an earlier one.
 */
static void count_logged(struct sim_client *c, struct client_slot *s)
{
	struct pbft_timed_vote timed[PBFT_N_MAX];
	struct sim *sim = c->sim;
	struct prng *r = &sim->rng_logged;
	u64 views[PBFT_N_MAX], seq;
	struct sim_op *op;
	u32 i, count = 0;

	for (i = 0; i < sim->id.n; i++) {
		const struct client_vote *v = &s->votes[i];

		if (!v->have || sim->now - v->heard >= sim->plan.cfg.t_max)
			continue;
		views[count] = v->view;
		timed[count++] = (struct pbft_timed_vote){ v->view, v->seq, v->status, v->tentative, i };
	}
	seq = count ? pbft_accept_logged(PBFT_VOTERS(&sim->plan.cfg), sim->plan.cfg.read_only,
					 timed, count) : 0;
	if (!seq)
		return;
	qsort(views, count, sizeof(views[0]), cmp_u64);
	c->view = views[count / 2];
	op = finish(c, s);
	op->no_result = true;
	sim->stats->logged++;
	trace(sim, "%s completes %llu.%llu logged at %llu", trace_end(c->id),
	      (unsigned long long)op->session, (unsigned long long)op->t, (unsigned long long)seq);
	logged_certified(sim, op, seq);
	if (prng_chance(r, sim->plan.result_ppm))
		client_result(c, op->t - (prng_chance(r, 500000) ? 0 : prng_below(r, op->t)));
}

static bool take_full(struct client_slot *s, const struct pbft_reply *m, u32 from)
{
	u32 len = le32_to_cpu(m->result_len);
	struct kv_result r;
	struct pbft_digest d;

	if (m->flags & PBFT_REPLY_DIGEST_ONLY)
		return true;
	pbft_result_digest(&d, m->status, m->result, len);
	if (!pbft_digest_eq(&d, &m->result_digest))
		return false;
	if (s->full_mask && pbft_digest_eq(&s->full_digest, &d))
		return true;
	memset(&r, 0, sizeof(r));
	memcpy(&r, m->result, min_t(u32, len, sizeof(r)));
	s->full_mask = 1ull << from;
	s->full_digest = d;
	s->full.value = le64_to_cpu(r.value);
	s->full.done = le64_to_cpu(r.done);
	return true;
}

static void take_reply(struct sim_client *c, const struct pbft_head *head,
		       const struct pbft_reply *m)
{
	struct client_slot *s = &c->slots[le64_to_cpu(m->t) % PBFT_CLIENT_WINDOW];
	struct client_vote *v = &s->votes[head->sender];

	if (le32_to_cpu(m->client) != c->id || le64_to_cpu(m->session) != c->session ||
	    !s->busy || s->t != le64_to_cpu(m->t))
		return;
	/* A late tentative reply must not replace a final one. */
	if (v->have && !v->tentative && m->flags & PBFT_REPLY_TENTATIVE)
		return;
	if (v->have && v->status != PBFT_ST_OUT_OF_ORDER &&
	    m->status == PBFT_ST_OUT_OF_ORDER)
		return;
	if (m->status == PBFT_ST_LOGGED) {
		if (!s->flags || (v->have && !v->tentative && v->status == PBFT_ST_OK))
			return;
	} else if (!take_full(s, m, head->sender)) {
		return;
	}
	v->have = true;
	v->heard = c->sim->now;
	v->status = m->status;
	v->view = head->view;
	v->tentative = m->flags & PBFT_REPLY_TENTATIVE;
	v->digest = m->result_digest;
	v->seq = head->seq;
	if (v->status != PBFT_ST_LOGGED) {
		c->reply_flags[head->sender] = m->flags;
		count_votes(c, s, v);
	}
	if (s->busy && s->flags)
		count_logged(c, s);
}

/* Handle a packet for a client. This consumes the caller's reference to @buf. */
void client_receive(struct sim_client *c, struct pbft_buf *buf)
{
	struct pbft_head head;

	if (!c->byz &&
	    pbft_wire_check(&c->sim->id, buf->data, buf->len, &head) == PBFT_OK &&
	    auth_check(c->sim, buf->data, buf->len, c->id)) {
		if (head.type == PBFT_REPLY)
			take_reply(c, &head, (const void *)buf->data);
		else if (head.type == PBFT_READ_REPLY)
			client_read_reply(c, &head, (const void *)buf->data);
	}
	pbft_buf_put(buf);
}
