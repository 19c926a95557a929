// SPDX-License-Identifier: GPL-2.0
/*
 * A packed request carries several operations. This file executes each as if it were a request of
 * its own, and combines their results into one reply.
 */
#include "cluster_version.h"
#include "deferred.h"
#include "packed.h"
#include "recent.h"
#include "waiters.h"

/*
 * A packed READ carries several operations. Once they have examined this many records, the
 * remaining operations are not executed, so that the READ does not delay batches.
 */
#define READ_RECORDS_MAX	4096

int pbft_packed_handler(struct pbft_store *st, const struct pbft_store_req *req)
{
	enum pbft_handler handler;

	if (pbft_op_begins_with(req->op, req->op_len, PBFT_PACKED_MAGIC))
		handler = pbft_packed_check(req->op, req->op_len) ? PBFT_HANDLER_PACKED :
								    PBFT_HANDLER_NONE;
	else if (pbft_op_begins_with(req->op, req->op_len, PBFT_DEFERRED_MAGIC))
		handler = PBFT_HANDLER_DEFERRED;
	else if (pbft_op_begins_with(req->op, req->op_len, PBFT_PACKING_QUERY))
		handler = PBFT_HANDLER_PACKING_QUERY;
	else
		return PBFT_HANDLER_SERVICE;
	if (!pbft_has_rule(0, PACKED)) {
		struct pbft_cluster_version v;
		const int err = pbft_apply_cluster_version(st, &v);

		if (err || !v.active)
			return err ?: PBFT_HANDLER_SERVICE;
	}
	return pbft_can_defer(req->client) ? handler : PBFT_HANDLER_NONE;
}

/*
 * Execute one operation of a packed request, but limit how much the batch may grow the state.
 * Replicas may already have promised clients (by LOGGED replies) that later batches will fit into
 * the store. That promise assumes that a batch adds no more bytes than it could without packing.
 */
static int execute_within_quota(struct pbft_execution *x, struct pbft_planned *p,
				struct pbft_op *op, u8 *out)
{
	struct pbft_store *st = x->st;
	const u64 limit = st->limit, used = st->used;
	int err;

	/*
	 * A service with begin() has already been given the operation, and must execute it. Packing
	 * cannot multiply an operation that fills half a request, and the first piece of an upload
	 * to mvcc relies on being executed.
	 */
	if (pbft_batch_has(st, BUDGETS) && !pbft_budget_has_memory(&st->apply->budget) &&
	    !pbft_service_of(st)->begin && p->req.op_len <= PBFT_OP_MAX / 2)
		p->handler = PBFT_HANDLER_BUSY;
	if (!pbft_service_enforces_limit(st))
		st->limit = min(limit, used + st->results + x->packed_quota);
	err = pbft_execute_planned(x, p, op, out);
	st->limit = limit;
	pbft_budget_charge_memory(&st->apply->budget, op->written + op->result.len);
	if (st->used > used)
		x->packed_quota -= min(x->packed_quota, st->used - used);
	return err;
}

int pbft_packed_execute(struct pbft_execution *x, struct pbft_packed_plan *plan,
			struct pbft_op *whole, u8 *out)
{
	struct pbft_packed_writer w = { .out = out };
	struct pbft_digest digest;
	struct pbft_op op;

	/* Each request brings a part of the quota, which earlier requests cannot have used. */
	if (pbft_batch_has(x->st, BUDGETS))
		x->packed_quota += PBFT_OP_WRITES_MAX;
	for (; plan->done < plan->count; plan->done++) {
		const u32 i = plan->done;
		int err = execute_within_quota(x, &plan->op[i], &op, out + PBFT_OP_MAX);

		if (err)
			return err;
		if (pbft_packed_fits(&w, op.result.len, plan->count - i - 1)) {
			pbft_packed_add(&w, op.status, op.result.out, op.result.len);
			continue;
		}
		err = pbft_deferred_put(&op, (plan->first + i) % PBFT_CLIENT_WINDOW);
		if (err)
			return err;
		pbft_result_digest(&digest, op.status, op.result.out, op.result.len);
		pbft_packed_add(&w, PBFT_PACKED_DEFERRED, digest.b, sizeof(digest.b));
	}
	*whole = (struct pbft_op){ .status = PBFT_ST_OK, .result = { out, PBFT_OP_MAX, w.len } };
	return 0;
}

int pbft_packed_read(struct pbft_store *st, struct pbft_op *whole, u8 *out)
{
	const struct pbft_packed *p = whole->data;
	const struct pbft_packed_op *o = pbft_packed_first(p);
	/* The replica must see whether any result stems from a batch that may yet be undone. */
	const bool tentative = st->tentative.where != PBFT_TENTATIVE_NONE;
	struct pbft_packed_writer w = { .out = out };
	bool full = false;

	for (u32 i = 0; i < p->count; i++, o = pbft_packed_next(o)) {
		struct pbft_op op = {
			.data = o->op, .len = pbft_packed_op_len(o), .client = whole->client,
			.role = whole->role, .read = true,
		};
		const int err = full ? 0 : pbft_execute(st, &op, PBFT_HANDLER_SERVICE,
							out + PBFT_OP_MAX);

		if (err)
			return err;
		if (!full)
			pbft_offer_read(&op);
		full = full || !pbft_packed_fits(&w, op.result.len, p->count - i - 1);
		if (full || op.order) {
			pbft_packed_add(&w, PBFT_PACKED_ALONE, NULL, 0);
		} else {
			pbft_packed_add(&w, op.status, op.result.out, op.result.len);
			whole->since = max(whole->since, op.immutable && !tentative ? 0 : op.since);
			st->apply->read_streams &= op.immutable;
		}
		whole->records += op.records;
		full = full || whole->records > READ_RECORDS_MAX ||
		       st->apply->budget.work > PBFT_READ_WORK;
	}
	/*
	 * This READ carries several operations. Do not let one of them wait for a change of the
	 * state, because that would delay the results of the others.
	 */
	if (st->apply->waiters)
		st->apply->waiters->wanted.kind = PBFT_WAIT_NONE;
	whole->status = PBFT_ST_OK;
	whole->result = (struct pbft_kv_writer){ out, PBFT_OP_MAX, w.len };
	return 0;
}
