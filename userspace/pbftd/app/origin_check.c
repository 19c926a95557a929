// SPDX-License-Identifier: GPL-2.0
/* Checks that the peers were restored from the same snapshot as we were: see origin_check.h. */
#include <errno.h>

#include "lib/health/query.h"
#include "lib/log/log.h"
#include "origin_check.h"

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

static void send_origin(struct pbft_origin_check *c, u64 peers, const struct pbft_origin *ours,
			bool is_answer)
{
	const struct pbft_xfer_origin m = {
		PBFT_XFER_OF(PBFT_XFER_ORIGIN), .is_answer = cpu_to_le32(is_answer),
		.snapshot = ours->snapshot, .id = ours->id,
	};

	pbft_peers_send(c->backend, peers, &m, sizeof(m));
}

/*
 * Start checking that the peers were restored from the same snapshot, if our state was restored and
 * is still at batch 0. A state at a later batch has already passed the check.
 */
int pbft_origin_check_bind(struct pbft_origin_check *c, struct pbft_store *st,
			   struct pbft_backend *b)
{
	struct pbft_origin ours;
	int rc;

	c->st = st;
	c->backend = b;
	if (st->head.seq || c->passed || c->waits)
		return 0;
	rc = pbft_store_origin(st, &ours);
	c->waits = !rc && ours.restores;
	if (c->waits)
		pbft_log(LOG_NOTICE,
			 "the state was restored from snapshot %08x; nothing is executed until a quorum of replicas reports the same snapshot",
			 short_id(&ours.snapshot));
	return rc;
}

static void report(struct pbft_origin_check *c, u32 peer, const struct pbft_origin *ours,
		   const struct pbft_xfer_origin *m)
{
	static const struct pbft_digest none;

	if (!ours->restores || c->reported & BIT_ULL(peer))
		return;
	c->reported |= BIT_ULL(peer);
	if (pbft_digest_eq(&m->id, &none))
		pbft_log(LOG_WARNING, "replica %u was not restored from a snapshot, but this one was (snapshot %08x): the two cannot work together until that replica has the restored state",
			 peer, short_id(&ours->snapshot));
	else if (pbft_digest_eq(&m->snapshot, &ours->snapshot))
		pbft_log(LOG_ERR, "replica %u was restored from the same snapshot with different members, clients or options: the two replicas cannot work together until both are restored with bundles of one init, or by the same command and cluster file",
			 peer);
	else
		pbft_log(LOG_ERR, "replica %u was restored from a different snapshot (%08x) than this replica (%08x): the two cannot work together until both are restored from the same snapshot",
			 peer, short_id(&m->snapshot), short_id(&ours->snapshot));
}

static void count(struct pbft_origin_check *c, u32 peer, bool same)
{
	struct pbft_backend *b = c->backend;

	c->same = same ? c->same | BIT_ULL(peer) : c->same & ~BIT_ULL(peer);
	c->other = same ? c->other & ~BIT_ULL(peer) : c->other | BIT_ULL(peer);
	if (pbft_is_quorum(&b->voters, c->same | BIT_ULL(b->self))) {
		pbft_log(LOG_NOTICE,
			 "a quorum of replicas reports being restored from the same snapshot: execution begins");
		c->waits = false;
		c->passed = true;
		/*
		 * Attach to the replica again, so that it redelivers the batches that we dropped
		 * during this check.
		 */
		b->lost = true;
	} else if (pbft_is_quorum(&b->voters, pbft_all_voters(&b->voters) & ~c->other)) {
		c->fail_at = 0;
	} else if (!c->fail_at) {
		c->fail_at = now_ns() + LINGER;
	}
}

int pbft_origin_check_recv(struct pbft_origin_check *c, u32 peer, const struct pbft_xfer_origin *m,
			   u32 len)
{
	struct pbft_origin ours;
	bool same;
	int rc;

	if (len != sizeof(*m))
		return 0;
	rc = pbft_store_origin(c->st, &ours);
	if (rc)
		return rc;
	if (le32_to_cpu(m->is_answer) != 1)
		send_origin(c, BIT_ULL(peer), &ours, true);
	same = pbft_digest_eq(&m->id, &ours.id);
	if (!same)
		report(c, peer, &ours, m);
	if (c->waits)
		count(c, peer, same);
	return 0;
}

int pbft_origin_check_tick(struct pbft_origin_check *c, u64 now)
{
	struct pbft_origin ours;
	int rc;

	if (now < pbft_origin_check_deadline(c))
		return 0;
	c->ask_at = now + ASK_INTERVAL;
	rc = pbft_store_origin(c->st, &ours);
	if (!rc && c->fail_at && now >= c->fail_at) {
		snprintf(c->st->err, sizeof(c->st->err),
			 "the state differs from that of %.200s, so no quorum can agree on snapshot %08x, from which this replica was restored: restore all replicas from one snapshot with one cluster file",
			 REPLICAS(c->other), short_id(&ours.snapshot));
		rc = -ESTALE;
	}
	if (!rc)
		send_origin(c, pbft_peers(c->backend) & ~c->same, &ours, false);
	return rc;
}
