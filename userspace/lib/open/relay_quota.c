// SPDX-License-Identifier: GPL-2.0
/*
 * Limits the share of execution time that unregistered (open) clients can use.
 *
 * Such a client sends its request to a voter, which submits (relays) it for ordering. Replicas
 * cannot agree on how long a request takes, so they count requests instead: each voter may submit
 * only a quota of them. The quotas are refilled by a vote. Each voter decides when to cast its vote
 * from the execution time that it has measured itself.
 */
#include "open.h"

struct pbft_open_refill_vote pbft_open_refill_vote(u64 refill)
{
	struct pbft_open_refill_vote c = { .refill = cpu_to_le64(refill) };

	memcpy(c.magic, PBFT_OPEN_MAGIC, sizeof(c.magic));
	return c;
}

/* ---- executed identically by all replicas ---------------------------------------------- */

/* Reset the counts in a new epoch, because they are indexed by voter ids, which may change. */
void pbft_open_relay_quotas_in(struct pbft_open_relay_quotas *a, u32 epoch)
{
	if (a->refills && a->epoch != epoch)
		*a = (struct pbft_open_relay_quotas){ .refills = a->refills + 1, .epoch = epoch };
	a->epoch = epoch;
}

/*
 * Count a vote by @voter to refill the quotas, which limit how many requests each voter may submit
 * for unregistered clients.
 *
 * The longer those requests took to execute, the longer a correct voter delays its vote. But a
 * voter that skipped them by a state transfer has not measured that time, and may vote too early.
 * So a refill needs the votes of a quorum, which includes a correct voter that did execute the
 * requests.
 *
 * The first refill needs only one vote, because it grants nothing: it turns the quotas on.
 */
static void refill_vote(struct pbft_open_relay_quotas *a, const struct pbft_voters *v, u32 voter,
			u64 refill)
{
	if (voter >= v->n || refill != a->refills)
		return;
	a->refill_votes |= BIT_ULL(voter);
	if (a->refills && !pbft_is_quorum(v, a->refill_votes))
		return;
	a->refills++;
	a->refill_votes = 0;
	for (u32 i = 0; i < v->n; i++)
		a->relay[i].base = a->relay[i].taken;
}

bool pbft_open_allows(struct pbft_open_relay_quotas *a, const struct pbft_voters *v, u32 voter,
		      const void *op, u32 len)
{
	const struct pbft_open_refill_vote *c = op;

	if (len == sizeof(*c) && pbft_is_open_op(op, len))
		refill_vote(a, v, voter, le64_to_cpu(c->refill));
	if (len < PBFT_OPEN_HEAD || !a->refills)
		return true;
	return voter < v->n && a->relay[voter].taken++ - a->relay[voter].base < PBFT_OPEN_QUOTA;
}

/* ---- local decisions of a correct voter that submits requests for open clients --------- */

bool pbft_open_may_send(const struct pbft_open_relay_quotas *a, u32 self, u64 sent)
{
	return a->refills && max(sent, a->relay[self].taken) < a->relay[self].base + PBFT_OPEN_QUOTA;
}

bool pbft_open_wants_refill_vote(const struct pbft_open_relay_quotas *a, u32 self)
{
	bool due = !a->refills;

	for (u32 i = 0; i < PBFT_N_MAX; i++)
		due |= a->relay[i].taken - a->relay[i].base >= PBFT_OPEN_QUOTA / 2;
	return due && !(a->refill_votes & BIT_ULL(self));
}
