// SPDX-License-Identifier: GPL-2.0
/* Chooses the batch to execute at each number, among those that the journals have prepared. */
#include "convert.h"
#include "core/base/newview_decide.h"
#include "core/internal.h"
#include "lib/health/query.h"

#define OR_RESCUE	"If they are lost, --rescue saves the data for a new cluster"

static const struct pbft_claim *find_claim(const struct pbft_number *n, const struct pbft_digest *d)
{
	const struct pbft_claim *c = n ? n->claims : NULL;

	while (c && !pbft_digest_eq(&c->digest, d))
		c = c->next;
	return c;
}

const struct pbft_batch *pbft_log_next(const struct pbft_replay *r, struct pbft_log_head *head)
{
	const struct pbft_number *n = pbft_number_of(r, head->seq + 1);
	struct pbft_claim null = { 0 };
	const struct pbft_claim *c = n && n->chosen ? n->chosen : &null;

	pbft_null_digest(&null.digest);
	pbft_head_next(head, &c->digest, c->batch);
	return c->batch;
}

/* ---- by the highest view --------------------------------------------------------------- */

/*
 * Once a batch is prepared at a quorum, no later view prepares another. So among correct journals
 * that meet every quorum, this finds each batch whose clients may have got a result.
 */
static const struct pbft_claim *latest_claim(const struct pbft_number *n)
{
	const struct pbft_claim *latest = NULL;
	bool tie = false;

	for (const struct pbft_claim *c = n->claims; c; c = c->next) {
		if (latest && c->view < latest->view)
			continue;
		tie = latest && c->view == latest->view;
		latest = c;
	}
	return tie ? NULL : latest;
}

u64 pbft_log_extend(struct pbft_replay *r, u64 from, u64 to)
{
	for (; from < to; from++) {
		struct pbft_number *n = pbft_number_of(r, from + 1);

		if (!n || !latest_claim(n))
			break;
		n->chosen = latest_claim(n);
	}
	return from;
}

bool pbft_log_connects(struct pbft_replay *r, struct pbft_log_head from,
		       const struct pbft_log_head *to)
{
	if (pbft_log_extend(r, from.seq, to->seq) != to->seq)
		return false;
	while (from.seq < to->seq)
		pbft_log_next(r, &from);
	return pbft_same_head(&from, to);
}

/* ---- by a view change ------------------------------------------------------------------ */

/*
 * Condition A3. Nobody can verify the clients' MACs here, so a batch needs the word of a correct
 * replica that has. Otherwise one journal could insert requests where a crash has lost the others'
 * early votes.
 */
static bool is_authentic(void *unused, u64 seq, const struct pbft_digest *d, bool endorsed)
{
	struct pbft_digest null;

	pbft_null_digest(&null);
	return endorsed || pbft_digest_eq(d, &null);
}

/* Find the log head that the checkpoint digest @d stands for. */
static void complete_base(const struct pbft_replay *r, struct pbft_log_head *base,
			  const struct pbft_digest *d)
{
	const struct pbft_config *cfg = &r->cluster->cfg;
	const struct pbft_wire_id id = { .cluster = cfg->cluster, .epoch = cfg->epoch, .n = cfg->n };
	const struct pbft_number *n = pbft_number_of(r, base->seq);
	struct pbft_digest theirs;

	for (u32 i = 0; n && n->checkpoints && i < cfg->n; i++) {
		const struct pbft_replayed *c = &n->checkpoints[i];

		pbft_checkpoint_digest(&theirs, &id, c->head.seq, &c->root, &c->head.chain,
				       c->head.time);
		if (pbft_digest_eq(&theirs, d))
			*base = c->head;
	}
}

static int undecided(const struct pbft_replay *r, u64 present, const char *what)
{
	const u64 missing = pbft_all_voters(&r->voters) & ~present;

	if (!missing)
		return pbft_report(-ENODATA, "the journals do not decide %s, so more replicas are faulty than the cluster tolerates; --rescue saves the data for a new cluster",
				   what);
	return pbft_report(-ENODATA, "the journals do not decide %s: that needs the votes of %s too. " OR_RESCUE,
			   what, REPLICAS(missing));
}

int pbft_log_decide(struct pbft_replay *r, struct pbft_log_head *base)
{
	struct pbft_vcset set = {
		.voters = &r->voters, .k = r->cluster->cfg.k, .l = r->cluster->cfg.l,
	};
	struct pbft_digest d;
	u64 present = 0;
	char what[32];

	for_each_stopped(s, r) {
		if (!s->view_change)
			continue;
		set.vc[set.count++] = (const void *)s->view_change->data;
		present |= BIT_ULL(s->id);
	}
	if (!pbft_is_quorum(&r->voters, present))
		return pbft_report(-ENODATA, "a conversion needs the journals of a quorum, and lacks the votes of %s. " OR_RESCUE,
				   REPLICAS(pbft_all_voters(&r->voters) & ~present));
	*base = (struct pbft_log_head){ 0 };
	if (!pbft_decide_base(&set, &base->seq, &d))
		return undecided(r, present, "the last checkpoint");
	complete_base(r, base, &d);
	for (u64 seq = base->seq + 1; seq <= base->seq + set.l; seq++) {
		const enum pbft_decision decision = pbft_decide(&set, seq, is_authentic, NULL, &d);
		struct pbft_number *n = pbft_number_of(r, seq);

		snprintf(what, sizeof(what), "batch %llu", (unsigned long long)seq);
		if (decision == PBFT_UNDECIDED)
			return undecided(r, present, what);
		/* A batch that no database needs was not kept. */
		if (n && decision == PBFT_DECIDE_BATCH)
			n->chosen = find_claim(n, &d);
	}
	return 0;
}
