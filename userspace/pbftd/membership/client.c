// SPDX-License-Identifier: GPL-2.0
/*
 * The client through which this daemon submits its membership operations to the cluster. A standby
 * (a member that does not vote) also queries the membership through it, because it has no current
 * copy of the replicated state.
 */
#include "core/base/epoch.h"
#include "lib/crypto/crypto.h"
#include "lib/log/log.h"
#include "apply/cluster_version.h"
#include "pbftd/config/own_client.h"
#include "manager.h"

#define RESEND_INTERVAL		(PBFT_MEMBER_VOTE_TTL / 3)
#define RETRY_INTERVAL	NSEC_PER_SEC
#define CHECK_INTERVAL	(20 * NSEC_PER_MSEC)
#define SHOW_WAITING	(200 * NSEC_PER_MSEC)

/* ---- building operations: each function returns the length of @op, or 0 if none is due ---- */

/*
 * Build the operation that records the initial cluster file in the log as the first membership.
 * Wait until every running voter has signed that file, because a voter that was started without the
 * file would execute the operation differently.
 */
static u32 make_bootstrap(struct pbft_manager *s, struct pbft_members_op *op, u64 now, u64 *due)
{
	const struct pbft_signatures *g = &s->bootstrap;
	const u64 others = ~g->signers & (U64_MAX >> (64 - s->config.cluster->n_replicas));

	if (!g->complete || !g->signers)
		return 0;
	*due = now + RETRY_INTERVAL;
	if (others && pbft_backend_any_alive(s->backend, others))
		return 0;
	return pbft_members_op(op, PBFT_MEMBERS_BOOTSTRAP, g->have, le32_to_cpu(g->have->len));
}

static u32 not_ready(struct pbft_manager *s, const char *why)
{
	if (strcmp(s->member_client.not_ready, why))
		pbft_log(LOG_WARNING, "not ready for epoch %u: %s", s->members.next->cfg.epoch, why);
	snprintf(s->member_client.not_ready, sizeof(s->member_client.not_ready), "%s", why);
	return 0;
}

/*
 * Handle the case that our checks of the next epoch (readiness.h) have not passed yet. Log the
 * reason only after PBFT_OVERDUE, because replies from peers may still be on their way.
 *
 * If the next epoch shortens a timeout or ClockSkew, the checks need the latency of an operation.
 * In that case build a no-op (PAD) in @op to measure it, and return its length. Otherwise return 0.
 */
static u32 not_ready_yet(struct pbft_manager *s, struct pbft_members_op *op, u64 now, u64 *due)
{
	if (now - s->member_client.asked_at < PBFT_OVERDUE)
		*due = now + CHECK_INTERVAL;
	else
		not_ready(s, s->config.err);
	if (!pbft_readiness_needs_probe(s->config.cluster, s->members.next))
		return 0;
	return pbft_members_op(op, PBFT_MEMBERS_PAD, NULL, 0);
}

static u32 make_ready(struct pbft_manager *s, struct pbft_members_op *op, u64 now, u64 *due)
{
	const struct pbft_members *m = &s->members;
	struct pbft_node_config *p = &s->config;
	struct pbft_members_ready r = {
		.since = cpu_to_le64(m->is.next.since), .serial = cpu_to_le32(p->self->serial),
	};
	const u64 self = pbft_is_voter(p) ? BIT_ULL(p->self->id) : 0;
	struct pbft_digest d;

	if (!(pbft_members_awaited(m) & BIT_ULL(p->self->id)) || !p->own ||
	    m->now->change != p->cluster->change)
		return 0;
	if (!pbft_epoch_closed(&m->now->cfg, s->epoch_cert.ask.reached | self))
		return now - s->member_client.asked_at < PBFT_OVERDUE ? 0 :
		       not_ready(s, "too few daemons answer by TCP at their replicas' ports: is there a firewall?");
	*due = now + RETRY_INTERVAL;
	if (pbft_epoch_switch_prepare(p, m->next) ||
	    pbft_listener_open(&s->listeners, p, m->next))
		return not_ready(s, p->err);
	if (pbft_readiness_check(&s->member_client.readiness, p, s->st, m->next, now))
		return not_ready_yet(s, op, now, due);
	if (pbft_pubkey(r.public_key, p->next_key))
		return not_ready(s, "out of memory");
	memcpy(r.sign_key, p->next_sign_key, sizeof(r.sign_key));
	d = pbft_ready_digest(&r);
	if (pbft_sign(r.proof, p->next_key, &d))
		return not_ready(s, "out of memory");
	*due = now + RESEND_INTERVAL;
	op->body[sizeof(r)] = PBFT_CLUSTER_VERSION_MAX;
	return pbft_members_op(op, PBFT_MEMBERS_READY, &r, sizeof(r)) + 1;
}

static u32 make_endorsement(struct pbft_manager *s, struct pbft_members_op *op, u64 now, u64 *due)
{
	const struct pbft_members *m = &s->members;
	u8 signature[PBFT_SIGNATURE_LEN];
	struct buf roster = {};
	bool good;

	if (!m->ledger.signing || m->is.next.end || !pbft_is_voter(&s->config) ||
	    m->ledger.next.signers & BIT_ULL(s->config.self->id))
		return 0;
	*due = now + RETRY_INTERVAL;
	pbft_members_next_roster(m, &roster);
	good = !roster.lost && !pbft_sign_bytes(signature, s->config.key, roster.data, roster.len);
	buf_free(&roster);
	return good ? pbft_members_op(op, PBFT_MEMBERS_ENDORSE, signature, sizeof(signature)) : 0;
}

static u32 make_missing(struct pbft_manager *s, struct pbft_members_op *op, u64 now, u64 *due)
{
	const struct pbft_members_missing w = {
		cpu_to_le32(s->config.cluster->cfg.epoch), cpu_to_le64(s->detector.missing),
	};

	if (!s->members.now || (!s->detector.missing && !s->members.is.misses[s->config.self->id]))
		return 0;
	s->member_client.missing = s->detector.missing;
	*due = now + RESEND_INTERVAL;
	return pbft_members_op(op, PBFT_MEMBERS_MISSING, &w, sizeof(w));
}

/*
 * Submit no-op operations (PAD) to fill the log up to the epoch's last batch. An idle cluster would
 * get there only slowly, with its empty heartbeat batches.
 */
static u32 make_pad(struct pbft_manager *s, struct pbft_members_op *op, u64 now, u64 *due)
{
	return s->backend && s->st->head.seq < s->members.is.next.end ?
	       pbft_members_op(op, PBFT_MEMBERS_PAD, NULL, 0) : 0;
}

static u32 make_show(struct pbft_manager *s, struct pbft_members_op *op, u64 now, u64 *due)
{
	*due = now + (s->members.next ? SHOW_WAITING : RETRY_INTERVAL);
	return s->backend ? 0 : pbft_members_fetch_op(&s->member_client.fetch, &s->members, op);
}

static u32 (*const op_builders[])(struct pbft_manager *s, struct pbft_members_op *op, u64 now,
				  u64 *due) = {
	[PBFT_MEMBERS_PAD] = make_pad,	   [PBFT_MEMBERS_BOOTSTRAP] = make_bootstrap,
	[PBFT_MEMBERS_READY] = make_ready, [PBFT_MEMBERS_MISSING] = make_missing,
	[PBFT_MEMBERS_SHOW] = make_show,   [PBFT_MEMBERS_ENDORSE] = make_endorsement,
};

/* ---- submitting the operations --------------------------------------------------------- */

static void answered(void *arg, int err, u8 status, const void *result, u32 len)
{
	struct pbft_manager *s = arg;
	struct pbft_member_client *sp = &s->member_client;
	const bool first = !s->members.now;

	sp->busy = false;
	sp->client.failed = err;
	if (!err)
		pbft_readiness_round_trip(&sp->readiness, now_ns() - sp->sent_at);
	if (!err && pbft_is_members_op(result, len) && ((const struct pbft_members_op *)result)->code)
		sp->due[sp->type] = now_ns() + RETRY_INTERVAL;
	if (err || sp->type != PBFT_MEMBERS_SHOW)
		return;
	err = pbft_members_fetch_result(&sp->fetch, &s->members, result, len);
	s->changed |= !err;
	if (err == -EAGAIN)
		sp->due[PBFT_MEMBERS_SHOW] = 0;
	if (!err && first)
		pbft_log(LOG_INFO,
			 "fetched the current membership from the voters of epoch %u; this machine is not voting: it is in standby mode, and watches for membership changes",
			 s->members.now->cfg.epoch);
}

/*
 * If the set of stalled voters or the pending membership change is not what we last saw, submit our
 * membership operations at once instead of at their next periodic retry.
 */
static void reschedule_on_change(struct pbft_manager *s, u64 now)
{
	struct pbft_member_client *sp = &s->member_client;

	if (sp->missing != s->detector.missing)
		sp->due[PBFT_MEMBERS_MISSING] = 0;
	if (sp->change == s->members.is.next.since)
		return;
	sp->change = s->members.is.next.since;
	sp->asked_at = now;
	sp->not_ready[0] = 0;
	pbft_readiness_end(&sp->readiness);
	sp->due[PBFT_MEMBERS_READY] = 0;
	sp->due[PBFT_MEMBERS_SHOW] = 0;
}

static void submit_due_op(struct pbft_manager *s, u64 now)
{
	struct pbft_member_client *sp = &s->member_client;
	struct pbft_members_op op;
	u32 len = 0;

	reschedule_on_change(s, now);
	for (u32 type = 0; !len && type < ARRAY_SIZE(op_builders); type++)
		if (op_builders[type] && now >= sp->due[type])
			len = op_builders[type](s, &op, now, &sp->due[type]);
	if (!len || pbft_self_client_open(&sp->client, &s->config,
					  PBFT_MEMBER_IDS + s->config.self->serial))
		return;
	sp->type = op.code;
	sp->sent_at = now_ns();
	sp->busy = !pbft_client_submit(sp->client.session, &op, len, 0, answered, s);
	sp->client.failed = !sp->busy;
	pbft_client_poll(sp->client.session, 0);
}

u64 pbft_member_client_tick(struct pbft_manager *s, u64 now)
{
	struct pbft_member_client *sp = &s->member_client;

	if (pbft_self_client_poll(&sp->client))
		pbft_member_client_end(sp);
	else if (!sp->busy && !s->changed)
		submit_due_op(s, now);
	if (sp->due[PBFT_MEMBERS_READY] > now)
		return min(pbft_client_deadline(sp->client.session), sp->due[PBFT_MEMBERS_READY]);
	return pbft_client_deadline(sp->client.session);
}

void pbft_member_client_end(struct pbft_member_client *sp)
{
	pbft_readiness_end(&sp->readiness);
	pbft_self_client_close(&sp->client);
	free(sp->fetch.bytes);
	memset(sp, 0, sizeof(*sp));
}
