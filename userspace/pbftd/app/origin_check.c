// SPDX-License-Identifier: GPL-2.0
/* Checks that the peers have begun on the same state as we have: see origin_check.h. */
#include <errno.h>

#include "lib/health/query.h"
#include "lib/log/log.h"
#include "origin_check.h"
#include "store/format.h"

#define ASK_INTERVAL	(100 * NSEC_PER_MSEC)
/*
 * After a restore, the daemon exits if the replicas that were restored from the same snapshot with
 * the same membership cannot form a quorum. It waits this long before exiting, so that the peers
 * notice the mismatch too.
 */
#define LINGER		(2 * NSEC_PER_SEC)

/* The first bytes of a snapshot's id, as pbftctl prints them. */
static u32 short_id(const struct pbft_digest *id)
{
	return pbft_be32_get(id->b);
}

/* Has a state begun with the members of a founding file, and without a snapshot? */
static bool is_founded(const struct pbft_digest *snapshot, const struct pbft_digest *id)
{
	const struct pbft_digest empty = pbft_origin_id(&(struct pbft_digest){});

	return !pbft_digest_is_set(snapshot) && pbft_digest_is_set(id) && !pbft_digest_eq(id, &empty);
}

static void send_origin(struct pbft_origin_check *c, u64 peers, const struct pbft_origin *ours,
			bool is_answer)
{
	const struct pbft_xfer_origin m = {
		PBFT_XFER_OF(PBFT_XFER_ORIGIN), .is_answer = cpu_to_le32(is_answer),
		.snapshot = ours->snapshot, .id = ours->id,
	};

	pbft_peers_send(c->backend, peers, &m, sizeof(m));
}

static void decide(struct pbft_origin_check *c, const struct pbft_origin *ours)
{
	const struct pbft_voters *v = &c->backend->voters;
	u32 version;

	if (pbft_is_quorum(v, c->same | BIT_ULL(c->backend->self))) {
		if (ours->restores)
			pbft_log(LOG_NOTICE, "a quorum of replicas reports being restored from the same snapshot: execution begins");
		if (!pbft_store_enabled_version(c->st, NULL, &version))
			pbft_log(LOG_INFO, "the log begins on this state, and the cluster version is now %u",
				 version);
		c->decided = true;
	} else if (!pbft_is_quorum(v, pbft_all_voters(v) & ~c->fetchable)) {
		pbft_log(LOG_NOTICE, "the log of %s has begun with a founding file, an earlier release or a restore: this replica executes nothing until it has fetched a state",
			 REPLICAS(c->fetchable));
		c->st->awaits_repair = true;
		c->backend->lost = true;	/* bind again, without a state */
		c->decided = true;
	} else if (pbft_is_quorum(v, pbft_all_voters(v) & ~c->other)) {
		c->fail_at = 0;
	} else if (!c->fail_at) {
		c->fail_at = now_ns() + LINGER;
	}
	c->waits = !c->decided;
}

/* A state after batch 0 has passed the check, or was fetched. */
int pbft_origin_check_bind(struct pbft_origin_check *c, struct pbft_store *st,
			   struct pbft_backend *b)
{
	struct pbft_origin ours;
	int rc;

	c->st = st;
	c->backend = b;
	if (st->head.seq || st->awaits_repair || c->decided || c->waits)
		return 0;
	rc = pbft_store_origin(st, &ours);
	if (rc)
		return rc;
	if (ours.restores)
		pbft_log(LOG_NOTICE,
			 "the state was restored from snapshot %08x; nothing is executed until a quorum of replicas reports the same snapshot",
			 short_id(&ours.snapshot));
	c->waits = true;
	return 0;
}

static void report(struct pbft_origin_check *c, u32 peer, const struct pbft_origin *ours,
		   const struct pbft_xfer_origin *m)
{
	if (c->reported & BIT_ULL(peer))
		return;
	c->reported |= BIT_ULL(peer);
	if (!ours->restores)
		pbft_log(LOG_ERR, "replica %u has begun with another founding file than this one: compare the fingerprints that pbftctl check prints",
			 peer);
	else if (!pbft_digest_is_set(&m->snapshot))
		pbft_log(LOG_WARNING, "replica %u was not restored from a snapshot, but this one was (snapshot %08x): the two cannot work together until that replica has the restored state",
			 peer, short_id(&ours->snapshot));
	else if (pbft_digest_eq(&m->snapshot, &ours->snapshot))
		pbft_log(LOG_ERR, "replica %u was restored from the same snapshot with different members, clients or options: the two replicas cannot work together until both are restored with bundles of one init, or by the same command and cluster file",
			 peer);
	else
		pbft_log(LOG_ERR, "replica %u was restored from a different snapshot (%08x) than this replica (%08x): the two cannot work together until both are restored from the same snapshot",
			 peer, short_id(&m->snapshot), short_id(&ours->snapshot));
}

static u64 with_peer(u64 set, u32 peer, bool in)
{
	return in ? set | BIT_ULL(peer) : set & ~BIT_ULL(peer);
}

int pbft_origin_check_recv(struct pbft_origin_check *c, u32 peer, const struct pbft_xfer_origin *m,
			   u32 len)
{
	struct pbft_origin ours;
	struct pbft_digest later;
	bool same, earlier, binding;
	int rc;

	if (len != sizeof(*m))
		return 0;
	rc = pbft_store_origin(c->st, &ours);
	if (rc)
		return rc;
	if (le32_to_cpu(m->is_answer) != 1)
		send_origin(c, BIT_ULL(peer), &ours, true);
	same = pbft_digest_eq(&m->id, &ours.id);
	later = pbft_origin_id(&m->id);
	earlier = pbft_digest_eq(&later, &ours.id);
	later = pbft_origin_id(&ours.id);
	/* Otherwise our state is only an empty one, which the peers' may replace. */
	binding = ours.restores ||
		  (is_founded(&ours.snapshot, &ours.id) && is_founded(&m->snapshot, &m->id));
	/* The same restore by another release is no mistake. */
	if (binding && !same && !earlier && !pbft_digest_eq(&later, &m->id))
		report(c, peer, &ours, m);
	if (!c->waits)
		return 0;
	c->same = with_peer(c->same, peer, same);
	c->other = with_peer(c->other, peer, !same);
	c->fetchable = with_peer(c->fetchable, peer, !same && (earlier || !binding));
	decide(c, &ours);
	return 0;
}

static int give_up(struct pbft_origin_check *c, const struct pbft_origin *ours)
{
	if (ours->restores)
		snprintf(c->st->err, sizeof(c->st->err),
			 "the state differs from that of %.200s, so no quorum can agree on snapshot %08x, from which this replica was restored: restore all replicas from one snapshot with one cluster file",
			 REPLICAS(c->other), short_id(&ours->snapshot));
	else
		snprintf(c->st->err, sizeof(c->st->err),
			 "the founding file differs from that of %.200s, so no quorum can agree on it: compare the fingerprints, and found the cluster again",
			 REPLICAS(c->other));
	return -ESTALE;
}

int pbft_origin_check_tick(struct pbft_origin_check *c, u64 now)
{
	struct pbft_origin ours;
	int rc;

	if (now < pbft_origin_check_deadline(c))
		return 0;
	c->ask_at = now + ASK_INTERVAL;
	rc = pbft_store_origin(c->st, &ours);
	if (!rc && c->fail_at && now >= c->fail_at)
		rc = give_up(c, &ours);
	/* Our own weight may be a quorum. */
	if (!rc)
		decide(c, &ours);
	if (!rc && c->waits)
		send_origin(c, pbft_peers(c->backend) & ~c->same, &ours, false);
	return rc;
}
