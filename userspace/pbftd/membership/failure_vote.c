// SPDX-License-Identifier: GPL-2.0
/*
 * Lets the replicas agree to skip an operation at which the service fails. This takes two rounds.
 * First, each replica publishes a non-binding report that its service has failed. Second, it votes
 * to skip the operation, but only once there are as many reports as the decision needs votes.
 *
 * A vote is binding. The replica stores it durably, and does not execute the operation as long as
 * that vote can still count.
 */
#include <dirent.h>

#include "failure_vote.h"
#include "lib/log/log.h"

#define ROUND	(250 * NSEC_PER_MSEC)

static struct pbft_failure_tally *tally(struct pbft_failure_vote *v, enum pbft_cert_kind kind)
{
	return &v->tally[kind - PBFT_FAILURE];
}

static bool is_vote(enum pbft_cert_kind kind)
{
	return kind == PBFT_FAILURE || kind == PBFT_FAILURE_UNANIMOUS;
}

#define for_each_kind(kind) \
	for (enum pbft_cert_kind kind = PBFT_FAILURE; kind < PBFT_FAILURE + PBFT_FAILURE_KINDS; kind++)

static struct pbft_cert_id cert_id_of(const struct pbft_node_config *p, enum pbft_cert_kind kind,
				      u64 seq, u32 number)
{
	struct pbft_cert_id cert_id = pbft_cert_id(p->cluster, kind);

	cert_id.batch = cpu_to_le64(seq);
	cert_id.operation = cpu_to_le16(number);
	return cert_id;
}

static int no_memory(struct pbft_node_config *p)
{
	snprintf(p->err, sizeof(p->err), "out of memory for a vote on a service failure");
	return -ENOMEM;
}

/* ---- votes of earlier runs ------------------------------------------------------------- */

/*
 * If the file @name holds our vote to skip an operation, record that operation as withheld, so
 * that we do not execute it. Keep only the latest such operation. Earlier votes are all decided,
 * because a replica does not execute past an operation whose vote is undecided.
 */
static int load_vote(struct pbft_node_config *p, struct pbft_store *st, const char *name)
{
	struct pbft_withheld *w = &st->apply->withheld;
	struct pbft_cert *s;
	struct pbft_cert_id cert_id;
	u64 seq;
	int rc;

	if (!pbft_node_cert_id_of(p, name, &cert_id) || !is_vote(le16_to_cpu(cert_id.kind)))
		return 0;
	seq = le64_to_cpu(cert_id.batch);
	rc = pbft_node_load_cert(p, cert_id, &s);
	if (s && (seq > w->seq || (seq == w->seq && le16_to_cpu(cert_id.operation) > w->number)))
		*w = (struct pbft_withheld){ seq, le16_to_cpu(cert_id.operation) };
	free(s);
	return rc;
}

int pbft_failure_votes_load(struct pbft_node_config *p, struct pbft_store *st)
{
	DIR *dir = opendir(p->dir);
	const struct dirent *e;
	int rc = dir || errno == ENOENT ? 0 : -errno;

	st->apply->withheld = (struct pbft_withheld){ 0 };
	if (rc)
		snprintf(p->err, sizeof(p->err), "%.300s cannot be read: %s", p->dir, strerror(-rc));
	while (dir && !rc && (e = readdir(dir)))
		rc = load_vote(p, st, e->d_name);
	if (dir)
		closedir(dir);
	return rc;
}

/* ---- signing ---------------------------------------------------------------------------- */

static int sign(struct pbft_failure_vote *v, enum pbft_cert_kind kind)
{
	struct pbft_failure_tally *t = tally(v, kind);
	const u32 self = v->p->self->id;

	if (!(t->signers & BIT_ULL(self)) && pbft_cert_sign(t->cert, self, v->p->key))
		return no_memory(v->p);
	t->signers |= BIT_ULL(self);
	return (is_vote(kind) ? pbft_node_store_cert : pbft_node_publish)(v->p, t->cert);
}

static int vote(struct pbft_failure_vote *v, enum pbft_cert_kind kind)
{
	if (v->bound && (tally(v, kind)->signers & BIT_ULL(v->p->self->id)))
		return 0;
	v->bound = true;
	return sign(v, kind);
}

static int begin_tally(struct pbft_failure_vote *v, enum pbft_cert_kind kind,
		       const struct pbft_failed *at)
{
	const struct pbft_cert_id cert_id = cert_id_of(v->p, kind, at->head.seq, at->number);
	struct pbft_failure_tally *t = tally(v, kind);
	struct pbft_cert *earlier;
	int rc;

	t->cert = pbft_cert_new(cert_id, NULL, &at->head.chain, "");
	if (!t->cert)
		return no_memory(v->p);
	if (!is_vote(kind)) {
		/* Remove any failure report left by an earlier run that was killed. */
		pbft_node_withdraw(v->p, cert_id);
		return 0;
	}
	rc = pbft_node_load_cert(v->p, cert_id, &earlier);
	if (earlier) {
		t->signers = pbft_cert_merge(t->cert, earlier, v->p->cluster);
		v->bound = true;
		v->crashed |= kind == PBFT_FAILURE;
	}
	free(earlier);
	return rc;
}

int pbft_failure_vote_begin(struct pbft_failure_vote *v, struct pbft_node_config *p,
			    struct pbft_backend *b, const struct pbft_failed *at, u64 executed)
{
	int rc = 0;

	*v = (struct pbft_failure_vote){ .p = p, .backend = b, .crashed = at->crashed };
	for_each_kind(kind)
		rc = rc ?: begin_tally(v, kind, at);
	if (rc)
		return rc;
	/*
	 * Report the failure to the peers, so that the replicas can vote to skip the operation. A
	 * crash is always reported, and so is an operation that we have already voted to skip
	 * (v->bound).
	 *
	 * If the service has only run out of time or memory, report that only for a batch after
	 * @executed. We may have executed the earlier batches successfully before our restart, so a
	 * client may already have the operation's result.
	 */
	v->reported = v->crashed || v->bound || at->head.seq > executed;
	if (v->reported)
		return sign(v, v->crashed ? PBFT_CRASH_REPORT : PBFT_RESOURCE_REPORT);
	pbft_log(LOG_WARNING, "the service has failed on an operation in batch %llu, but this replica does not vote to skip the operation: the replica may have executed that batch before the daemon restarted, so a client may already have the result",
		 (unsigned long long)at->head.seq);
	return 0;
}

/* ---- deciding whether to skip the operation --------------------------------------------- */

/*
 * Ask all peers again for their failure reports and votes. A peer may withdraw its report, so the
 * reports of the previous round no longer count.
 */
static void begin_round(struct pbft_failure_vote *v, u64 now)
{
	const u64 self = BIT_ULL(v->p->self->id);

	v->round_at = now;
	for_each_kind(kind) {
		struct pbft_failure_tally *t = tally(v, kind);

		if (!is_vote(kind))
			t->signers &= self;
		pbft_cert_fetch_from(&t->ask, v->p->cluster, ~self, t->cert->cert_id, now);
	}
}

static void receive(struct pbft_failure_vote *v, enum pbft_cert_kind kind, u64 now)
{
	struct pbft_failure_tally *t = tally(v, kind);
	struct pbft_cert *s;
	u64 signers;

	while ((s = pbft_cert_fetch_next(&t->ask, now))) {
		if (is_vote(kind))
			t->signers = pbft_cert_merge(t->cert, s, v->p->cluster);
		else if (!memcmp(s->digest, t->cert->digest, sizeof(s->digest)) &&
			 !pbft_cert_signers(s, v->p->cluster, &signers))
			t->signers |= signers;
		free(s);
	}
}

/* Does a correct peer report a stable checkpoint at or after the batch at which we failed? */
static bool peers_have_passed(struct pbft_failure_vote *v)
{
	const u64 seq = le64_to_cpu(tally(v, PBFT_FAILURE)->cert->cert_id.batch);
	struct pbft_health_query *s = pbft_backend_query_health(v->backend);
	u64 past = 0;

	for_each_replica(id, s ? pbft_health_answered(s) : 0)
		past |= (u64)(REPORTED(s, id, h) >= seq) << id;
	free(s);
	return pbft_has_honest(&v->backend->voters, past);
}

/*
 * Have the other replicas executed the operation that failed here? Yes if a later checkpoint is
 * stable, and a quorum has answered us since then without sending a certificate to skip the
 * operation. Had they skipped it, more than f correct peers would have that certificate, and one of
 * them would be in the quorum.
 */
static bool others_have_executed(struct pbft_failure_vote *v)
{
	const struct pbft_voters *voters = &v->backend->voters;
	const u64 answered = tally(v, PBFT_FAILURE)->ask.reached &
			     tally(v, PBFT_FAILURE_UNANIMOUS)->ask.reached;

	return v->passed && pbft_is_quorum(voters, pbft_all_voters(voters) &
					   (answered | BIT_ULL(v->p->self->id)));
}

static int withdraw_votes(struct pbft_failure_vote *v)
{
	for_each_kind(kind)
		pbft_node_withdraw(v->p, tally(v, kind)->cert->cert_id);
	return PBFT_FAILURE_EXECUTE;
}

static int decide(struct pbft_failure_vote *v)
{
	const struct pbft_voters *voters = &v->backend->voters;
	const struct pbft_failure_tally *quorum = tally(v, PBFT_FAILURE);
	const struct pbft_failure_tally *all = tally(v, PBFT_FAILURE_UNANIMOUS);
	/*
	 * A vote to skip the operation also counts as a report that the service fails at the
	 * operation, because earlier releases vote without reporting first.
	 */
	const u64 crashed = tally(v, PBFT_CRASH_REPORT)->signers | quorum->signers;
	const u64 failed = crashed | tally(v, PBFT_RESOURCE_REPORT)->signers | all->signers;
	int rc = 0;

	if (pbft_is_quorum(voters, quorum->signers))
		return pbft_node_store_cert(v->p, quorum->cert) ?: PBFT_FAILURE_REFUSE;
	if (all->signers == pbft_all_voters(voters))
		return pbft_node_store_cert(v->p, all->cert) ?: PBFT_FAILURE_REFUSE;
	if (v->bound && others_have_executed(v))
		return withdraw_votes(v);
	if (v->crashed && pbft_is_quorum(voters, crashed))
		rc = vote(v, PBFT_FAILURE);
	if (!rc && v->reported && failed == pbft_all_voters(voters))
		rc = vote(v, PBFT_FAILURE_UNANIMOUS);
	return rc;
}

int pbft_failure_vote_tick(struct pbft_failure_vote *v, u64 now)
{
	if (now - v->round_at >= ROUND) {
		if (v->bound && !v->passed && peers_have_passed(v)) {
			v->passed = true;
			for_each_kind(kind)
				pbft_cert_fetch_end(&tally(v, kind)->ask);
		}
		begin_round(v, now);
	}
	for_each_kind(kind)
		receive(v, kind, now);
	return decide(v);
}

void pbft_failure_vote_end(struct pbft_failure_vote *v)
{
	for_each_kind(kind) {
		struct pbft_failure_tally *t = tally(v, kind);

		if (t->cert && !is_vote(kind))
			pbft_node_withdraw(v->p, t->cert->cert_id);
		pbft_cert_fetch_end(&t->ask);
		free(t->cert);
	}
}
