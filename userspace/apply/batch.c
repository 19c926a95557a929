// SPDX-License-Identifier: GPL-2.0
/*
 * Executes batches in two passes. The first checks the client sessions to decide which requests are
 * executed. The second runs each operation and stores its reply.
 */
#include <errno.h>
#include <stdio.h>
#include "core/base/epoch.h"
#include "limit.h"
#include "open_clients.h"
#include "version.h"

/* ---- results ------------------------------------------------------------------ */

/* Reserve space for one more result of the maximum size, at buf + len. */
static int results_room(struct pbft_store_results *res)
{
	if (res->cap - res->len < PBFT_OP_MAX) {
		size_t cap = res->cap * 2 + 4 * PBFT_OP_MAX;
		u8 *p = realloc(res->buf, cap);

		if (!p)
			return -ENOMEM;
		res->buf = p;
		res->cap = cap;
	}
	if (res->count == res->room) {
		u32 room = res->room * 2 + 64;
		struct pbft_store_result *r = realloc(res->r, room * sizeof(*r));

		if (!r)
			return -ENOMEM;
		res->r = r;
		res->room = room;
	}
	return 0;
}

static void results_add(struct pbft_store_results *res, u8 status, u32 len)
{
	struct pbft_store_result *r = &res->r[res->count++];

	r->status = status;
	r->len = len;
	r->off = res->len;
	res->len += len;
}

/* ---- operations ------------------------------------------------------------ */

/* Execute one operation, and roll back its writes if it is refused or the service fails. */
static int execute_or_undo(struct pbft_store *st, struct pbft_op *op)
{
	const struct pbft_service_ops *s = pbft_service_of(st);
	struct pbft_op_start start;
	int err;

	pbft_store_op_begin(st, &start);
	err = op->open_key ? pbft_store_open_execute(op) : s->execute(s, op);
	if (err == PBFT_SERVICE_FAILED || (!err && op->status != PBFT_ST_OK))
		err = pbft_store_op_undo(st, &start) ?: err;
	pbft_store_op_end(st, &start);
	return err;
}

/* The component that handles an operation, or the reason why it is refused. */
enum taker {
	SERVICE,
	MEMBERS,
	LIMIT,
	FOLLOW,
	SKIPPED,
	REVOKED,
	FORGED,
	NOBODY,
};

static const char *const refusals[] = {
	[SKIPPED] = "the operation was skipped",
	[REVOKED] = PBFT_REVOKED_TEXT,
	[FORGED] = "the signature is false",
	[NOBODY] = "",
};

/* Write the result at the end of @res, which has space for it. A read may get no result. */
static int execute(struct pbft_store *st, struct pbft_op *op, enum taker taker,
		   struct pbft_store_results *res)
{
	const struct pbft_service_ops *s = pbft_service_of(st);

	op->st = st;
	op->result = (struct pbft_kv_writer){ res->buf + res->len, PBFT_OP_MAX, 0 };
	if (taker == MEMBERS)
		return pbft_store_members_execute(op);
	if (taker == LIMIT)
		return pbft_store_limit_execute(op);
	if (taker == FOLLOW)
		return pbft_store_follow_execute(op);
	if (taker != SERVICE) {
		pbft_op_refuse(op, refusals[taker]);
		return 0;
	}
	return s->refuses || op->open_key ? execute_or_undo(st, op) : s->execute(s, op);
}

/* Append a stored reply to @res. Return 1, 0 if it is missing, or -errno. */
static int repeat_reply(struct pbft_store *st, u32 client, u64 t,
			struct pbft_store_results *res)
{
	const struct pbft_reply_rec *rec;
	MDB_val v;
	u8 key[5];
	u32 len;
	int err;

	pbft_reply_key(key, client, t);
	err = pbft_store_get(st, st->txn, st->reply, key, sizeof(key), &v);
	if (err && err != -ENOENT)
		return err;
	rec = v.mv_data;
	if (err || v.mv_size < sizeof(*rec) ||
	    v.mv_size - sizeof(*rec) > PBFT_OP_MAX || le64_to_cpu(rec->t) != t) {
		pbft_store_session_damaged(st, client);
		return 0;
	}
	len = v.mv_size - sizeof(*rec);
	memcpy(res->buf + res->len, rec->data, len);
	results_add(res, le32_to_cpu(rec->status), len);
	return 1;
}

/* ---- batches -------------------------------------------------------------------- */

/* How each request is handled. This depends only on sessions, membership and the request table. */
struct plan {
	struct turn {
		enum pbft_session_verdict verdict;
		bool anew;		/* the client starts a new session */
		enum taker taker;
		u32 number;		/* position in the batch, counted from 1 */
		const struct pbft_store_req *req;	/* as passed to the handler */
		struct pbft_relayed relayed;
	} turn[PBFT_BATCH_MAX];
	const struct pbft_store_req *due[PBFT_BATCH_MAX];	/* for the service to execute */
	u32 n_due;
};

/*
 * The client id under which a member submits membership operations gives no access to the service.
 */
static bool is_member(const struct pbft_store *st, u32 client)
{
	return st->members.now && pbft_cluster_member_of_client(st->members.now, client);
}

static int withhold(struct pbft_store *st, const struct pbft_log_head *head, u32 number)
{
	if (st->withheld.seq != head->seq || st->withheld.number != number)
		return 0;
	snprintf(st->err, sizeof(st->err),
		 "operation %u of batch %llu is not executed, because this replica has voted to refuse it and the vote is undecided",
		 number, (unsigned long long)head->seq);
	st->failed = (struct pbft_failed){ *head, number, false };
	return -ECANCELED;
}

/* Return enum taker, or -errno. */
static int taker_of(struct pbft_store *st, const struct pbft_log_head *head, struct turn *turn)
{
	const struct pbft_store_req *req = turn->req;
	int ret;

	if (pbft_store_is_limit_client(st, req->client))
		return LIMIT;
	if (!pbft_members_serves(&st->members, req->client))
		return REVOKED;
	if (pbft_store_is_relayed(st, req)) {
		ret = pbft_store_open_enter(st, head, req, &turn->relayed);
		if (ret || turn->relayed.entry != PBFT_OPEN_ADMITTED)
			return ret ?: turn->relayed.entry == PBFT_OPEN_FORGED ? FORGED : NOBODY;
		turn->req = &turn->relayed.req;
	} else {
		ret = pbft_store_for_members(st, req->op, req->op_len);
		if (ret)
			return ret < 0 ? ret : MEMBERS;
		if (is_member(st, req->client))
			return NOBODY;
		if (pbft_store_is_follow(st, req->op, req->op_len))
			return FOLLOW;
	}
	ret = pbft_store_skips(st, head->seq, turn->number);
	if (ret)
		return ret < 0 ? ret : SKIPPED;
	return withhold(st, head, turn->number) ?: SERVICE;
}

static int plan_req(struct pbft_store *st, const struct pbft_log_head *head,
		    const struct pbft_store_req *req, struct plan *p, struct turn *turn)
{
	struct pbft_session s, old;
	bool known;
	int err = pbft_store_load_session(st, req->client, &s, &known);

	if (err)
		return err;
	old = s;
	*turn = (struct turn){ .number = turn - p->turn + 1, .req = req };
	turn->verdict = pbft_session_check(&s, req->session, req->t);
	if (turn->verdict != PBFT_SESSION_EXECUTE)
		return 0;
	turn->anew = known && s.session != old.session;
	err = taker_of(st, head, turn);
	if (err < 0)
		return err;
	turn->taker = err;
	if (turn->taker == SERVICE)
		p->due[p->n_due++] = turn->req;
	pbft_session_advance(&s);
	return pbft_store_save_session(st, req->client, &s, known);
}

static int execute_req(struct pbft_store *st, const struct pbft_store_req *req,
		       const struct pbft_log_head *head, const struct turn *turn, struct pbft_store_results *res)
{
	struct pbft_op op = {
		.data = turn->req->op, .len = turn->req->op_len, .client = turn->req->client,
		.open_key = turn->relayed.key, .time = head->time, .number = turn->number,
	};
	int err = turn->anew ? pbft_store_drop_replies(st, req->client) : 0;

	if (!err)
		err = execute(st, &op, turn->taker, res);
	if (err)
		return err;
	pbft_trace_operation(st, head->seq, &op);
	if (turn->relayed.entry != PBFT_OPEN_IGNORED) {
		err = pbft_store_open_keep(st, turn->relayed.place, &op);
		op.result.len = 0;	/* the relay does not need the result */
	}
	if (!err)
		err = pbft_store_keep_reply(st, req->client, req->t, op.status, op.result.out,
					    op.result.len);
	if (!err)
		results_add(res, op.status, op.result.len);
	return err;
}

static int answer_req(struct pbft_store *st, const struct pbft_store_req *req,
		      const struct pbft_log_head *head, const struct turn *turn, struct pbft_store_results *res)
{
	int ret;

	if (results_room(res)) {
		snprintf(st->err, sizeof(st->err), "out of memory for results");
		return -ENOMEM;
	}
	switch (turn->verdict) {
	case PBFT_SESSION_REPEAT:
		ret = repeat_reply(st, req->client, req->t, res);
		if (!ret)
			results_add(res, PBFT_ST_APP_ERROR, 0);
		return min(ret, 0);
	case PBFT_SESSION_STALE:
		results_add(res, PBFT_ST_STALE, 0);
		return 0;
	case PBFT_SESSION_OUT_OF_ORDER:
		results_add(res, PBFT_ST_OUT_OF_ORDER, 0);
		return 0;
	default:
		return execute_req(st, req, head, turn, res);
	}
}

/*
 * The service has failed at operation @i, but it may have buffered its answers and really failed at
 * a later one. Restart it and execute one operation at a time, so that st->err names the operation
 * at which it fails again. Nothing of the batch is kept.
 */
static void find_fault(struct pbft_store *st, const struct pbft_log_head *head,
		       const struct pbft_store_req *reqs, u32 count, const struct plan *plan, u32 i,
		       struct pbft_store_results *res)
{
	const struct pbft_service_ops *s = pbft_service_of(st);
	char first[PBFT_ERR_MAX];
	int err = s->again(s);

	memcpy(first, st->err, sizeof(first));
	for (; !err && i < count; i++) {
		if (plan->turn[i].verdict == PBFT_SESSION_EXECUTE && plan->turn[i].taker == SERVICE)
			err = s->begin(s, st, head, &plan->turn[i].req, 1);
		err = err ?: answer_req(st, &reqs[i], head, &plan->turn[i], res);
	}
	if (err == PBFT_SERVICE_FAILED)
		st->failed = (struct pbft_failed){ *head, i, s->crashed(s) };
	else
		memcpy(st->err, first, sizeof(first));
}

static int execute_batch(struct pbft_store *st, const struct pbft_log_head *head,
			 const struct pbft_store_req *reqs, u32 count,
			 struct pbft_store_results *res)
{
	const struct pbft_service_ops *s = pbft_service_of(st);
	struct plan plan;
	int err = 0;
	u32 i;

	pbft_trace_batch(st, head->seq);
	st->batch_work = 0;
	st->batch_ticked = false;
	plan.n_due = 0;
	for (i = 0; !err && i < count; i++)
		err = plan_req(st, head, &reqs[i], &plan, &plan.turn[i]);
	if (!err && plan.n_due && s->begin)
		err = s->begin(s, st, head, plan.due, plan.n_due);
	for (i = 0; !err && i < count; i++)
		err = answer_req(st, &reqs[i], head, &plan.turn[i], res);
	if (err == PBFT_SERVICE_FAILED && s->again)
		find_fault(st, head, reqs, count, &plan, i - 1, res);
	return err;
}

int pbft_store_apply(struct pbft_store *st, const struct pbft_log_head *head,
		     const struct pbft_store_req *reqs, u32 count,
		     struct pbft_store_results *res)
{
	int err = pbft_store_keep(st);

	if (err)
		return err;
	if (count > PBFT_BATCH_MAX) {
		snprintf(st->err, sizeof(st->err), "a batch exceeds the maximum number of requests");
		return -EINVAL;
	}
	if (head->seq != st->head.seq + 1) {
		snprintf(st->err, sizeof(st->err),
			 "%s: batch %llu does not follow the state at %llu",
			 st->opts.dir, (unsigned long long)head->seq,
			 (unsigned long long)st->head.seq);
		return -EINVAL;
	}
	err = pbft_store_members_batch(st, head) ?: pbft_store_limit_load(st) ?:
	      pbft_store_version_batch(st) ?: execute_batch(st, head, reqs, count, res);
	if (!err)
		st->head = *head;
	pbft_recent_batch(st);
	return err;
}

int pbft_store_try(struct pbft_store *st, const struct pbft_log_head *head,
		   const struct pbft_store_req *reqs, u32 count,
		   struct pbft_store_results *res)
{
	struct pbft_log_head before;
	u64 used;
	int err = pbft_store_keep(st);

	if (err)
		return err;
	before = st->head;
	used = st->used;
	pbft_undo_hold(st);
	err = pbft_store_apply(st, head, reqs, count, res);
	if (err)
		return err;
	st->tried.head = before;
	st->tried.used = used;
	st->tried.where = PBFT_TRIED_IN;
	return 0;
}

/* ---- read-only requests ----------------------------------------------------------- */

static int stored_result(struct pbft_store *st, const struct pbft_read *read,
			 struct pbft_store_results *res)
{
	struct pbft_session s;
	bool known;
	int err = pbft_store_load_session(st, read->client, &s, &known);

	if (err || pbft_session_check(&s, read->session, read->t) != PBFT_SESSION_REPEAT)
		return err;
	return repeat_reply(st, read->client, read->t, res);
}

/* A READ reaches the service only if an ordered operation of its client would. */
static bool may_read(const struct pbft_store *st, const struct pbft_read *read)
{
	const struct pbft_store_req req = {
		.client = read->client, .op = read->op, .op_len = read->op_len,
	};

	return pbft_members_serves(&st->members, req.client) && !is_member(st, req.client) &&
	       !pbft_store_is_relayed(st, &req) && !pbft_store_is_limit_client(st, req.client);
}

int pbft_store_peek(struct pbft_store *st, const struct pbft_read *read,
		    struct pbft_store_results *res, u64 *since)
{
	struct pbft_op op = {
		.data = read->op, .len = read->op_len, .client = read->client, .read = true,
	};
	const bool follows = pbft_store_is_follow(st, read->op, read->op_len);
	int err = pbft_store_members(st);

	if (!err && results_room(res)) {
		snprintf(st->err, sizeof(st->err), "out of memory for results");
		err = -ENOMEM;
	}
	if (err)
		return err;
	*since = 0;
	if (read->owed)
		return stored_result(st, read, res);
	if (!(follows || pbft_service_of(st)->reads) ||
	    !pbft_epoch_reads(pbft_store_end(st), st->head.seq) || !may_read(st, read))
		return 0;
	err = execute(st, &op, follows ? FOLLOW : SERVICE, res);
	if (err || op.order)
		return err;
	results_add(res, op.status, op.result.len);
	*since = op.immutable ? 0 : op.since;
	/* The cache would answer at once, and the client of a waiting read would spin. */
	if (op.immutable || follows)
		pbft_recent_uncached(st);
	return 1;
}
