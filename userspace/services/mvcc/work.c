// SPDX-License-Identifier: GPL-2.0
/*
 * Limits the work of requests, so that a batch executes well within the cluster's Timeout.
 *
 * A RANGE, PUT, DELETE or TXN may do PBFT_REQUEST_WORK units. Once the budget is spent, it may do
 * only MVCC_SMALL_WORK. If it needs more, it is refused and its client retries it. That budget
 * belongs to the client's key (apply/budget.h). Without the rule BUDGETS it belongs to the batch.
 */
#include "mvcc.h"

#define BATCH_WORK	(1u << 18)
/* The work of counting and deleting PBFT_MVCC_KEYS_MAX keys. */
#define DELETION_WORK	(PBFT_MVCC_KEYS_MAX * (MVCC_DELETE + 2 * MVCC_STEP))
/* More would stall requests, because each checkpoint waits for the commit of the previous one. */
#define TICK_WORK	(32 * MVCC_DELETE)

_Static_assert(DELETION_WORK < PBFT_REQUEST_WORK, "a request can delete that many keys at once");

#define has_budgets(m)	pbft_batch_has((m)->op->st, BUDGETS)

bool mvcc_batch_is_full(const struct mvcc *m)
{
	const struct pbft_budget *b = pbft_op_budget(m->op);

	return b->batch_work + b->work > BATCH_WORK;
}

bool mvcc_budget_is_spent(const struct mvcc *m)
{
	const struct pbft_budget *b = pbft_op_budget(m->op);

	return !m->op->read && (has_budgets(m) ? pbft_budget_is_spent(b) : mvcc_batch_is_full(m));
}

void mvcc_begin_request(struct mvcc *m)
{
	if (m->small)
		m->allowance -= min(m->allowance, m->work);
	m->small = mvcc_budget_is_spent(m);
	m->work = 0;
	m->work_max = m->small ? MVCC_SMALL_WORK : PBFT_REQUEST_WORK;
	if (m->small && has_budgets(m))
		m->work_max = min(m->work_max, m->allowance);
	m->deleted = 0;
	m->deleted_many = false;
	m->to_count = NULL;
}

/* The client of a plain LIST does not retry, so the work of other keys must not limit it. */
void mvcc_begin_list(struct mvcc *m)
{
	const struct pbft_budget *b = pbft_op_budget(m->op);
	const bool spent = mvcc_budget_is_spent(m) &&
			   (!has_budgets(m) || pbft_budget_key_is_spent(b));

	m->work_max = spent ? MVCC_PAGE_WORK : PBFT_REQUEST_WORK;
}

int mvcc_charge_work(struct mvcc *m, u32 work)
{
	m->work += work;
	mvcc_count_work(m, work);
	if (m->op->read)
		return pbft_op_budget(m->op)->work > PBFT_READ_WORK ? MVCC_ORDER : 0;
	if (m->work <= m->work_max)
		return 0;
	return m->small ? MVCC_BUSY : PBFT_MVCC_TOO_MANY_KEYS;
}

int mvcc_charge_v3(struct mvcc *m, u32 work)
{
	return m->op->read || has_budgets(m) ? mvcc_charge_work(m, work) : 0;
}

bool mvcc_is_large_deletion(const struct mvcc *m, u64 work)
{
	return mvcc_has(m, LARGE_DELETIONS) && work > DELETION_WORK;
}

bool mvcc_tick_has_written(u64 work)
{
	return work >= TICK_WORK;
}

/*
 * A short request can store much: a put may repeat a stored value, and a deletion or an expiry
 * writes an event for each key. But none stores more than 256 bytes for each unit of its work.
 *
 * One request may begin just below BATCH_WORK. All later ones are small, and those that store a
 * value take more than 16 bytes of the batch, or of the one upload that was being committed. Ticks
 * are not refused, but only two run beyond BATCH_WORK, and each writes less than 32 MiB.
 *
 * From cluster version 3 on, two keys may do that much work, but a unit stores less than half.
 */
u64 mvcc_batch_growth(u32 size)
{
	const u64 small_requests = size / 16 + PBFT_MVCC_ENTRIES_MAX;

	return 256 * (BATCH_WORK + PBFT_REQUEST_WORK + small_requests * MVCC_SMALL_WORK) +
	       2 * (32 << 20);
}
