// SPDX-License-Identifier: GPL-2.0
/*
 * Submits an etcd client's call to the cluster, and sends the client the response or etcd's error.
 */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "gateway.h"

#define BRIEF_TIMEOUT	(2 * NSEC_PER_SEC)

/* etcd's errors. The codes and texts must be exact, because clients recognise errors by them. */
static const struct {
	int err;
	enum grpc_code code;
	const char *text;
} errors[] = {
	{ PBFT_MVCC_EMPTY_KEY, GRPC_INVALID_ARGUMENT, "key is not provided" },
	{ PBFT_MVCC_KEY_NOT_FOUND, GRPC_INVALID_ARGUMENT, "key not found" },
	{ PBFT_MVCC_TOO_LARGE, GRPC_INVALID_ARGUMENT, "request is too large" },
	{ PBFT_MVCC_TOO_MANY_OPS, GRPC_INVALID_ARGUMENT, "too many operations in txn request" },
	{ PBFT_MVCC_DUPLICATE_KEY, GRPC_INVALID_ARGUMENT, "duplicate key given in txn request" },
	{ PBFT_MVCC_COMPACTED, GRPC_OUT_OF_RANGE, "mvcc: required revision has been compacted" },
	{ PBFT_MVCC_FUTURE_REVISION, GRPC_OUT_OF_RANGE,
	  "mvcc: required revision is a future revision" },
	{ PBFT_MVCC_NO_SPACE, GRPC_RESOURCE_EXHAUSTED, "mvcc: database space exceeded" },
	{ PBFT_MVCC_LEASE_NOT_FOUND, GRPC_NOT_FOUND, "requested lease not found" },
	{ PBFT_MVCC_LEASE_EXISTS, GRPC_FAILED_PRECONDITION, "lease already exists" },
	{ PBFT_MVCC_LEASE_TTL, GRPC_OUT_OF_RANGE, "too large lease TTL" },
	{ PBFT_MVCC_DENIED, GRPC_PERMISSION_DENIED, "permission denied" },
	{ ERR_VALUE_PROVIDED, GRPC_INVALID_ARGUMENT, "value is provided" },
	{ ERR_LEASE_PROVIDED, GRPC_INVALID_ARGUMENT, "lease is provided" },
	{ ERR_SORT_OPTION, GRPC_INVALID_ARGUMENT, "invalid sort option" },
	{ ERR_COMPARISON, GRPC_INVALID_ARGUMENT, "invalid comparison in txn request" },
	{ ERR_NO_LEADER, GRPC_UNAVAILABLE, "no leader" },
	{ ERR_TOO_MANY_REQUESTS, GRPC_RESOURCE_EXHAUSTED, "too many requests" },
	{ ERR_AUTH_DISABLED, GRPC_FAILED_PRECONDITION, "authentication is not enabled" },
	/*
	 * After the following errors a write may have executed. They are reported as a timeout,
	 * because etcd's clients take that to mean an unknown outcome.
	 */
	{ -ETIMEDOUT, GRPC_UNAVAILABLE, "request timed out" },
	{ -ENODATA, GRPC_UNAVAILABLE, "request timed out" },
	{ -ENOTUNIQ, GRPC_UNAVAILABLE, "request timed out" },
	{ -ECANCELED, GRPC_UNAVAILABLE, "server stopped" },
};

static const struct {
	enum grpc_code code;
	int status;
	const char *text;
} statuses[] = {
	{ GRPC_OK, 200, "OK" },
	{ GRPC_INVALID_ARGUMENT, 400, "Bad Request" },
	{ GRPC_OUT_OF_RANGE, 400, "Bad Request" },
	{ GRPC_FAILED_PRECONDITION, 400, "Bad Request" },
	{ GRPC_PERMISSION_DENIED, 403, "Forbidden" },
	{ GRPC_NOT_FOUND, 404, "Not Found" },
	{ GRPC_CODES, 405, "Method Not Allowed" },
	{ GRPC_RESOURCE_EXHAUSTED, 429, "Too Many Requests" },
	{ GRPC_UNIMPLEMENTED, 501, "Not Implemented" },
	{ GRPC_UNAVAILABLE, 503, "Service Unavailable" },
	{ GRPC_DEADLINE_EXCEEDED, 504, "Gateway Timeout" },
};

static int http_status_of(enum grpc_code code)
{
	for (size_t i = 0; i < ARRAY_SIZE(statuses); i++)
		if (statuses[i].code == code)
			return statuses[i].status;
	return 500;
}

const char *http_status_text(int status)
{
	for (size_t i = 0; i < ARRAY_SIZE(statuses); i++)
		if (statuses[i].status == status)
			return statuses[i].text;
	return "Internal Server Error";
}

void call_account(struct call *call)
{
	const size_t bytes = call->in.len + call->request_len + call->submitted_bytes;

	call->conn->g->buffers.bytes += bytes - call->input_bytes;
	call->input_bytes = bytes;
}

/* ---- ending a call --------------------------------------------------------------- */

static void end(struct call *call)
{
	size_t len;

	/* This is a page, or an error in JSON. */
	if (call->out.next.len && !output_end_message(&call->out, &len) && !call->sent)
		call->http_status = 500;
	call->finished = true;
	metrics_count(call);
	call_wake(call);
}

static void add_json_error(struct call *call, const char *text)
{
	const int status = http_status_of(call->code);
	struct buf *out = &call->out.next;

	if (!call->sent)
		call->http_status = status;
	if (call_is_stream(call)) {
		buf_printf(out, "{\"error\":{\"grpc_code\":%d,\"http_code\":%d,\"message\":",
			   call->code,
			   status);
		json_encode_string(out, text);
		buf_printf(out, ",\"http_status\":\"%s\"}}\n", http_status_text(status));
		return;
	}
	buf_printf(out, "{\"error\":");
	json_encode_string(out, text);
	buf_printf(out, ",\"code\":%d,\"message\":", call->code);
	json_encode_string(out, text);
	buf_printf(out, "}");
}

void call_finish(struct call *call, enum grpc_code code, const char *fmt, ...)
{
	char text[256];
	va_list ap;

	if (call->finished)
		return;
	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	call->code = code;
	if (code && call->grpc)
		call->error = strdup(text);
	else if (code)
		add_json_error(call, text);
	end(call);
}

void call_refuse(struct call *call, enum grpc_code code, const char *fmt, ...)
{
	char text[256];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	peer_log(&call->conn->peer, "a call is refused: %s", text);
	call_finish(call, code, "%s", text);
}

int call_overload(struct call *call, const char *limit)
{
	peer_log(&call->conn->peer, "a call is refused: too many requests are under way: %s", limit);
	return ERR_TOO_MANY_REQUESTS;
}

const char *call_explain(const struct call *call, int err)
{
	if (err == -EFBIG)
		return "the response, or the events of one revision, would exceed the gateway's limit of 256 MiB; a range with a limit ends early instead";
	if (err == PBFT_MVCC_TOO_LARGE)
		return "the request exceeds the limit of 1.5 MiB (1572864 bytes)";
	return pbft_mvcc_explain(call->conn->g->mvcc, err);
}

/* Clients compare etcd's texts, so only the log can name a limit, or a role and its permission. */
static void log_refusal(struct call *call, int err)
{
	switch (err) {
	case PBFT_MVCC_TOO_MANY_OPS:
		peer_log(&call->conn->peer, "a call of %s is refused: --max-txn-ops is %u, or else %s",
			 call->method->name, call->conn->g->max_txn_ops, call_explain(call, err));
		break;
	case -EFBIG:
	case PBFT_MVCC_LONG_KEY:
	case PBFT_MVCC_TOO_LARGE:
	case PBFT_MVCC_TOO_MANY_KEYS:
	case PBFT_MVCC_NO_SPACE:
	case PBFT_MVCC_LEASE_TTL:
	case PBFT_MVCC_LEASE_FULL:
	case PBFT_MVCC_DENIED:
		peer_log(&call->conn->peer, "a call of %s is refused: %s", call->method->name,
			 call_explain(call, err));
	}
}

void call_fail(struct call *call, int err)
{
	if (err < 0 && call->conn->g->monitor.revoked)
		err = -EKEYREVOKED;
	log_refusal(call, err);
	if (err == -ETIMEDOUT && call->deadline && now_ns() >= call->deadline) {
		call_finish(call, GRPC_DEADLINE_EXCEEDED, "context deadline exceeded");
		return;
	}
	for (size_t i = 0; i < ARRAY_SIZE(errors); i++) {
		if (errors[i].err == err) {
			call_finish(call, errors[i].code, "etcdserver: %s", errors[i].text);
			return;
		}
	}
	call_finish(call, err == PBFT_MVCC_OTHER_SERVICE ? GRPC_FAILED_PRECONDITION :
		    err > 0 ? GRPC_INVALID_ARGUMENT :
		    err == -EFBIG || err == -ENOMEM ? GRPC_RESOURCE_EXHAUSTED :
		    err == -EKEYREVOKED ? GRPC_PERMISSION_DENIED : GRPC_UNKNOWN,
		    "pbft-etcd: %s", call_explain(call, err));
}

/* ---- replies --------------------------------------------------------------------- */

void call_begin_message(struct call *call, void *message, s64 revision)
{
	Pb__Header header = PB__HEADER__INIT;
	struct buf *out = &call->out.next;

	header.cluster_id = call->conn->g->cluster_id;
	header.member_id = call->conn->g->id;
	header.revision = revision;
	header.raft_term = 1;
	((Pb__Done *)message)->header = &header;
	if (call->grpc) {
		buf_extend(out, GRPC_PREFIX);
		message_pack(out, message);
	} else {
		buf_printf(out, call->method->stream ? "{\"result\":{" : "{");
		json_encode_fields(out, message);
	}
	((Pb__Done *)message)->header = NULL;
}

static void set_grpc_prefix(u8 *start, size_t len)
{
	const u8 prefix[GRPC_PREFIX] = { 0, len >> 24, len >> 16, len >> 8, len };

	memcpy(start, prefix, sizeof(prefix));
}

void call_end_message(struct call *call)
{
	size_t len;
	u8 *start;

	if (!call->grpc)
		buf_printf(&call->out.next, call->method->stream ? "}}\n" : "}");
	start = output_end_message(&call->out, &len);
	if (!start) {
		call_fail(call, -ENOMEM);
		return;
	}
	if (call->grpc)
		set_grpc_prefix(start, len - GRPC_PREFIX);
	call->sent++;
	if (!call->method->stream)
		end(call);
	call_wake(call);
}

void call_send(struct call *call, void *message, s64 revision)
{
	if (call->finished)
		return;
	call_begin_message(call, message, revision);
	call_end_message(call);
}

void call_send_page(struct call *call, int http_status, const char *content_type)
{
	call->http_status = http_status;
	call->content_type = content_type;
	end(call);
}

/* ---- requests to the cluster ----------------------------------------------------- */

struct submitted {
	struct list_head node;		/* in call->submitted */
	struct call *call;
	struct pbft_mvcc_pending *pending;
	size_t bytes;
	u32 type;
	s64 lease;
};

static void set_bytes(struct submitted *s, size_t bytes)
{
	s->call->submitted_bytes += bytes - s->bytes;
	s->call->conn->submitted_bytes += bytes - s->bytes;
	s->bytes = bytes;
}

/* Whatever ends a lease, a lock or a candidacy must execute although its client has gone. */
static bool releases(const struct method *m)
{
	return m->handle == lease_revoke || m->handle == election_unlock ||
	       m->handle == election_resign;
}

void call_cancel(struct call *call)
{
	struct submitted *s;

	if (list_empty(&call->submitted) || releases(call->method))
		return;
	list_for_each_entry(s, &call->submitted, node) {
		pbft_mvcc_cancel(s->pending);
		set_bytes(s, 0);
	}
}

static void answer(const struct submitted *s, int err, const struct pbft_mvcc_response *res)
{
	struct call *call = s->call;
	const struct pbft_mvcc_response expired = {
		.revision = call->conn->g->revision, .lease = s->lease, .ttl = -1,
	};

	/*
	 * If the lease to renew has expired, send an ordinary reply with a TTL of 0. An error would
	 * end the gRPC stream, on which the client renews its other leases too.
	 */
	if (s->type == PBFT_MVCC_RENEW && !call->finished && err == PBFT_MVCC_LEASE_NOT_FOUND)
		call->reply(call, &expired);
	else if (err && !call->needs_no_quorum)
		call_fail(call, err);
	else if (!call->finished)
		call->reply(call, res);
}

static void answered(void *arg, int err, struct pbft_mvcc_response *res)
{
	struct submitted *s = arg;
	struct call *call = s->call;
	struct conn *c = call->conn;
	struct gateway *g = c->g;

	call->executing--;
	c->executing--;
	list_del(&s->node);
	set_bytes(s, 0);
	note_response(g, err, res);
	answer(s, err, res);
	admit_answered(call);
	pbft_mvcc_response_free(res);
	free(s);
	call_wake(call);
}

static int may_grow(void *arg, size_t bytes, bool complete)
{
	return admit_response(((struct submitted *)arg)->call, bytes, complete);
}

void call_submit(struct call *call, const struct pbft_mvcc_request *rq,
		 void (*reply)(struct call *call, const struct pbft_mvcc_response *res))
{
	struct submitted *s = malloc(sizeof(*s));
	struct conn *c = call->conn;
	const u64 now = now_ns();
	u64 timeout = c->g->timeout;
	struct pbft_mvcc_pending *pending = NULL;
	int err;

	if (call->deadline > now)
		timeout = min(timeout, call->deadline - now);
	if (call->needs_no_quorum)
		timeout = min_t(u64, timeout / 2 ?: BRIEF_TIMEOUT, BRIEF_TIMEOUT);
	if (call->deadline && call->deadline <= now)
		err = -ETIMEDOUT;
	else if (c->executing >= STREAMS_MAX)
		err = call_overload(call, "the limit is 32768 for a connection");
	else
		err = !s ? -ENOMEM :
		      pbft_mvcc_start(&pending, c->g->mvcc, rq, timeout, may_grow, answered, s);
	if (err) {
		free(s);
		call_fail(call, err);
		return;
	}
	*s = (struct submitted){ .call = call, .pending = pending, .type = rq->type, .lease = rq->lease };
	list_add_tail(&s->node, &call->submitted);
	set_bytes(s, pbft_mvcc_pending_bytes(pending));
	call->reply = reply;
	call->executing++;
	c->executing++;
}
