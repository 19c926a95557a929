// SPDX-License-Identifier: GPL-2.0
/* etcd's gRPC service KV: translates ranges, puts, deletions, transactions and compactions. */
#include <errno.h>

#include "gateway.h"

/* ---- requests: these functions return 0 or an error for call_fail() -------------- */

static int from_range(struct pbft_mvcc_request *rq, const Pb__Range *m)
{
	static const u32 fields[] = {
		PBFT_MVCC_KEY, PBFT_MVCC_VERSION, PBFT_MVCC_CREATE_REVISION, PBFT_MVCC_MOD_REVISION,
		PBFT_MVCC_VALUE,
	};

	if (!m->key.len)
		return PBFT_MVCC_EMPTY_KEY;
	if ((u32)m->sort_target >= ARRAY_SIZE(fields) ||
	    (u32)m->sort_order > PB__RANGE__ORDER__DESCEND)
		return ERR_SORT_OPTION;
	*rq = (struct pbft_mvcc_request){
		.type = PBFT_MVCC_RANGE, .key = slice_of(m->key), .end = slice_of(m->range_end),
		.flags = (m->keys_only ? PBFT_MVCC_KEYS_ONLY : 0) |
			 (m->count_only ? PBFT_MVCC_COUNT_ONLY : 0) |
			 (m->sort_order == PB__RANGE__ORDER__DESCEND ? PBFT_MVCC_DESCEND : 0),
		.revision = m->revision, .limit = m->limit, .sort = fields[m->sort_target],
		.min_mod_revision = m->min_mod_revision, .max_mod_revision = m->max_mod_revision,
		.min_create_revision = m->min_create_revision,
		.max_create_revision = m->max_create_revision,
	};
	return 0;
}

static int from_put(struct pbft_mvcc_request *rq, const Pb__Put *m)
{
	*rq = (struct pbft_mvcc_request){
		.type = PBFT_MVCC_PUT, .key = slice_of(m->key), .value = slice_of(m->value),
		.flags = (m->prev_kv ? PBFT_MVCC_PREV_KV : 0) |
			 (m->ignore_value ? PBFT_MVCC_IGNORE_VALUE : 0) |
			 (m->ignore_lease ? PBFT_MVCC_IGNORE_LEASE : 0),
		.lease = m->lease,
	};
	if (!m->key.len)
		return PBFT_MVCC_EMPTY_KEY;
	if (m->ignore_value && m->value.len)
		return ERR_VALUE_PROVIDED;
	return m->ignore_lease && m->lease ? ERR_LEASE_PROVIDED : 0;
}

static int from_delete(struct pbft_mvcc_request *rq, const Pb__Delete *m)
{
	*rq = (struct pbft_mvcc_request){
		.type = PBFT_MVCC_DELETE, .key = slice_of(m->key), .end = slice_of(m->range_end),
		.flags = m->prev_kv ? PBFT_MVCC_PREV_KV : 0,
	};
	return m->key.len ? 0 : PBFT_MVCC_EMPTY_KEY;
}

/*
 * Translate one comparison of an etcd transaction. If the type of its operand does not match the
 * field that is compared (the target), the operand counts as zero or empty.
 */
static int from_condition(struct pbft_mvcc_compare *c, const Pb__Condition *m)
{
	static const struct { u32 field, operand; } targets[] = {
		{ PBFT_MVCC_VERSION, PB__CONDITION__OPERAND_VERSION },
		{ PBFT_MVCC_CREATE_REVISION, PB__CONDITION__OPERAND_CREATE_REVISION },
		{ PBFT_MVCC_MOD_REVISION, PB__CONDITION__OPERAND_MOD_REVISION },
		{ PBFT_MVCC_VALUE, PB__CONDITION__OPERAND_VALUE },
		{ PBFT_MVCC_LEASE_ID, PB__CONDITION__OPERAND_LEASE },
	};
	static const u32 relations[] = {
		PBFT_MVCC_EQUAL, PBFT_MVCC_GREATER, PBFT_MVCC_LESS, PBFT_MVCC_NOT_EQUAL,
	};

	if (!m->key.len)
		return PBFT_MVCC_EMPTY_KEY;
	if ((u32)m->target >= ARRAY_SIZE(targets) || (u32)m->result >= ARRAY_SIZE(relations))
		return ERR_COMPARISON;
	*c = (struct pbft_mvcc_compare){
		.field = targets[m->target].field, .relation = relations[m->result],
		.key = slice_of(m->key), .end = slice_of(m->range_end),
	};
	if (m->operand_case != targets[m->target].operand)
		return 0;
	if (c->field == PBFT_MVCC_VALUE)
		c->value = slice_of(m->value);
	else
		c->number = m->version;		/* all numeric operands overlap in the union */
	return 0;
}

static int from_txn(struct pbft_mvcc_request *rq, const struct Pb__Txn *m, u32 most,
		    struct scratch *s);

static int from_op(struct pbft_mvcc_request *rq, const Pb__Op *m, u32 most, struct scratch *s)
{
	switch (m->kind_case) {
	case PB__OP__KIND_REQUEST_RANGE:
		return from_range(rq, m->request_range);
	case PB__OP__KIND_REQUEST_PUT:
		return from_put(rq, m->request_put);
	case PB__OP__KIND_REQUEST_DELETE_RANGE:
		return from_delete(rq, m->request_delete_range);
	case PB__OP__KIND_REQUEST_TXN:
		return from_txn(rq, m->request_txn, most, s);
	default:
		/* etcd returns this error for a transaction entry that holds no request. */
		return PBFT_MVCC_KEY_NOT_FOUND;
	}
}

/* No list of the transaction may have more than @most entries. */
static int from_txn(struct pbft_mvcc_request *rq, const Pb__Txn *m, u32 most, struct scratch *s)
{
	struct pbft_mvcc_compare *compares;
	struct pbft_mvcc_request *ops;
	int err = 0;

	if (m->n_compare > most || m->n_success > most || m->n_failure > most)
		return PBFT_MVCC_TOO_MANY_OPS;
	compares = scratch_alloc(s, m->n_compare, sizeof(*compares));
	ops = scratch_alloc(s, m->n_success + m->n_failure, sizeof(*ops));
	if (s->failed)
		return -ENOMEM;
	*rq = (struct pbft_mvcc_request){
		.type = PBFT_MVCC_TXN, .compares = compares, .n_compares = m->n_compare,
		.success = ops, .n_success = m->n_success,
		.failure = ops + m->n_success, .n_failure = m->n_failure,
	};
	for (size_t i = 0; !err && i < m->n_compare; i++)
		err = from_condition(&compares[i], m->compare[i]);
	for (size_t i = 0; !err && i < m->n_success; i++)
		err = from_op(ops++, m->success[i], most, s);
	for (size_t i = 0; !err && i < m->n_failure; i++)
		err = from_op(ops++, m->failure[i], most, s);
	return err;
}

/* ---- replies: the caller must check scratch.failed before it uses one ------------ */

static void *new_message(struct scratch *s, const ProtobufCMessageDescriptor *type)
{
	void **list = scratch_messages(s, type, 1);

	return list ? list[0] : NULL;
}

static Pb__Kv **to_kvs(const struct pbft_mvcc_response *res, struct scratch *s)
{
	Pb__Kv **kvs = res->n_kvs ? scratch_messages(s, &pb__kv__descriptor, res->n_kvs) : NULL;

	for (size_t i = 0; kvs && i < res->n_kvs; i++)
		message_set_kv(kvs[i], &res->kvs[i]);
	return kvs;
}

static void *to_reply(const struct pbft_mvcc_response *res, struct scratch *s);

/*
 * Build the reply to one operation of a transaction. Its header holds only the revision, or nothing
 * if the operation is a nested transaction.
 */
static void to_op(Pb__OpReply *op, const struct pbft_mvcc_response *res, struct scratch *s)
{
	static const Pb__OpReply__KindCase kinds[] = {
		[PBFT_MVCC_RANGE] = PB__OP_REPLY__KIND_RESPONSE_RANGE,
		[PBFT_MVCC_PUT] = PB__OP_REPLY__KIND_RESPONSE_PUT,
		[PBFT_MVCC_DELETE] = PB__OP_REPLY__KIND_RESPONSE_DELETE_RANGE,
		[PBFT_MVCC_TXN] = PB__OP_REPLY__KIND_RESPONSE_TXN,
	};
	Pb__Header *header = new_message(s, &pb__header__descriptor);
	void *reply = to_reply(res, s);

	if (s->failed)
		return;
	header->revision = res->type == PBFT_MVCC_TXN ? 0 : res->revision;
	((Pb__Done *)reply)->header = header;
	op->kind_case = kinds[res->type];
	op->response_txn = reply;
}

static void *to_reply(const struct pbft_mvcc_response *res, struct scratch *s)
{
	static const ProtobufCMessageDescriptor *const types[] = {
		[PBFT_MVCC_RANGE] = &pb__range_reply__descriptor,
		[PBFT_MVCC_PUT] = &pb__put_reply__descriptor,
		[PBFT_MVCC_DELETE] = &pb__delete_reply__descriptor,
		[PBFT_MVCC_TXN] = &pb__txn_reply__descriptor,
		[PBFT_MVCC_COMPACT] = &pb__done__descriptor,
	};
	void *reply = new_message(s, types[res->type]);
	Pb__Kv **kvs = to_kvs(res, s);
	Pb__DeleteReply *delete = reply;
	Pb__RangeReply *range = reply;
	Pb__TxnReply *txn = reply;
	Pb__PutReply *put = reply;

	if (s->failed)
		return NULL;
	switch (res->type) {
	case PBFT_MVCC_RANGE:
		range->kvs = kvs;
		range->n_kvs = res->n_kvs;
		range->more = res->more;
		range->count = res->count;
		break;
	case PBFT_MVCC_PUT:
		put->prev_kv = kvs ? kvs[0] : NULL;
		break;
	case PBFT_MVCC_DELETE:
		delete->deleted = res->count;
		delete->prev_kvs = kvs;
		delete->n_prev_kvs = res->n_kvs;
		break;
	case PBFT_MVCC_TXN:
		txn->succeeded = res->succeeded;
		txn->responses = scratch_messages(s, &pb__op_reply__descriptor, res->n_responses);
		txn->n_responses = res->n_responses;
		for (size_t i = 0; !s->failed && i < res->n_responses; i++)
			to_op(txn->responses[i], &res->responses[i], s);
	}
	return reply;
}

static void reply(struct call *call, const struct pbft_mvcc_response *res)
{
	struct scratch s = { 0 };
	void *message = to_reply(res, &s);

	if (s.failed)
		call_fail(call, -ENOMEM);
	else
		call_send(call, message, res->revision);
	scratch_free(&s);
}

/* ---- handlers -------------------------------------------------------------------- */

static void submit(struct call *call, const struct pbft_mvcc_request *rq, int err)
{
	if (!err && call->request_len > PBFT_MVCC_VALUE_MAX)
		err = PBFT_MVCC_TOO_LARGE;
	if (err)
		call_fail(call, err);
	else
		call_submit(call, rq, reply);
}

void kv_range(struct call *call, const void *request)
{
	struct pbft_mvcc_request rq;
	const int err = from_range(&rq, request);

	submit(call, &rq, err);
}

void kv_put(struct call *call, const void *request)
{
	struct pbft_mvcc_request rq;
	const int err = from_put(&rq, request);

	submit(call, &rq, err);
}

void kv_delete(struct call *call, const void *request)
{
	struct pbft_mvcc_request rq;
	const int err = from_delete(&rq, request);

	submit(call, &rq, err);
}

void kv_txn(struct call *call, const void *request)
{
	struct pbft_mvcc_request rq;
	struct scratch s = { 0 };
	const int err = from_txn(&rq, request, call->conn->g->max_txn_ops, &s);

	submit(call, &rq, err);
	scratch_free(&s);
}

void kv_compact(struct call *call, const void *request)
{
	const Pb__Compact *m = request;
	const struct pbft_mvcc_request rq = { .type = PBFT_MVCC_COMPACT, .revision = m->revision };

	submit(call, &rq, m->revision < 0 ? PBFT_MVCC_COMPACTED : 0);
}
