// SPDX-License-Identifier: GPL-2.0
/* Opens a store for execution, and passes each operation to the service or part that handles it. */
#include <unistd.h>

#include "access.h"
#include "deferred.h"
#include "open_clients.h"
#include "voter_op.h"
#include "core/base/packed.h"

static void free_apply(struct pbft_apply *a)
{
	free(a->recent);
	pbft_store_results_free(&a->read_result);
	free(a->skipped);
	free(a->traces);
	buf_free(&a->tree_heads);
	free(a);
}

int pbft_apply_open(struct pbft_store **out, const struct pbft_store_opts *opts, char *err,
		    size_t errlen)
{
	struct pbft_apply *a = calloc(1, sizeof(*a));
	int rc = !a ? -ENOMEM : getentropy(&a->tag_key, sizeof(a->tag_key)) ? -errno : 0;

	if (rc)
		snprintf(err, errlen, "%s: %s", opts->dir, a ? "no random numbers" : "out of memory");
	rc = rc ?: pbft_store_open(out, opts, err, errlen);
	if (rc) {
		free(a);
		return rc;
	}
	/* A service may look at the budget outside a batch, also before the first one. */
	pbft_budget_begin_batch(&a->budget);
	(*out)->apply = a;
	(*out)->free_apply = free_apply;
	return 0;
}

/* Execute one operation, and roll back its writes if it is refused or the service fails. */
static int execute_or_undo(struct pbft_store *st, struct pbft_op *op)
{
	const struct pbft_service_ops *s = pbft_service_of(st);
	struct pbft_op_savepoint start;
	int err;

	pbft_store_op_begin(st, &start);
	err = op->open_key ? pbft_relayed_execute(op) : s->execute(s, op);
	if (err == PBFT_SERVICE_FAILED || (!err && op->status != PBFT_ST_OK))
		err = pbft_store_op_rollback(st, &start) ?: err;
	pbft_store_op_end(st, &start);
	return err;
}

static const char *const refusals[] = {
	[PBFT_HANDLER_SKIPPED] = "the operation was skipped",
	[PBFT_HANDLER_REVOKED] = PBFT_REVOKED_TEXT,
	[PBFT_HANDLER_FORGED] = "the signature is false",
	[PBFT_HANDLER_BUSY] = PBFT_BUSY_TEXT,
	[PBFT_HANDLER_NONE] = "",
};

int pbft_execute(struct pbft_store *st, struct pbft_op *op, enum pbft_handler handler, u8 *out)
{
	const struct pbft_service_ops *s = pbft_service_of(st);

	op->st = st;
	op->result = (struct pbft_kv_writer){ out, PBFT_OP_MAX, 0 };
	if (op->role && pbft_access_refuse(op, handler))
		return 0;
	switch (handler) {
	case PBFT_HANDLER_SERVICE:
		return s->refuses || op->open_key ? execute_or_undo(st, op) : s->execute(s, op);
	case PBFT_HANDLER_MEMBERS:
		return pbft_apply_members_execute(op);
	case PBFT_HANDLER_VOTE:
		return pbft_voter_op_execute(op);
	case PBFT_HANDLER_FOLLOW:
		return pbft_apply_follow_execute(op);
	case PBFT_HANDLER_PACKING_QUERY:
		op->result.len = sizeof(PBFT_PACKED_MAGIC) - 1;
		memcpy(out, PBFT_PACKED_MAGIC, op->result.len);
		return 0;
	case PBFT_HANDLER_DEFERRED:
		return pbft_deferred_get(op);
	default:
		pbft_op_refuse(op, refusals[handler]);
		return 0;
	}
}

int pbft_execute_planned(struct pbft_execution *x, const struct pbft_planned *p, struct pbft_op *op,
			 u8 *out)
{
	const struct pbft_service_ops *s = pbft_service_of(x->st);
	const struct pbft_store_req *req = &p->req;
	int err = 0;

	*op = (struct pbft_op){
		.data = req->op, .len = req->op_len, .client = req->client, .role = p->role,
		.open_key = p->open_key, .time = x->st->apply->time, .number = p->number,
	};
	x->number = p->number;
	if (x->single_step && pbft_reaches_service(x->st, p))
		err = s->begin(s, x->st, x->head, &req, 1);
	err = err ?: pbft_execute(x->st, op, p->handler, out);
	if (!err)
		pbft_trace_operation(x->st, x->head->seq, op);
	return err;
}
