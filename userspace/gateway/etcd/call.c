// SPDX-License-Identifier: GPL-2.0
/*
 * The input side of a call (one gRPC or JSON exchange): parses its headers, splits its body into
 * messages, and decides when each request executes.
 *
 * The memory that a client can make the gateway use is bounded. A call may buffer SMALL_INPUT
 * bytes, and only CONN_LARGE_MAX calls of a connection may buffer more at a time. admit.c bounds the
 * responses.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "gateway.h"

#define CONN_LARGE_MAX		4
#define CALLS_MAX		(8 * STREAMS_MAX)

struct call *call_new(struct conn *c)
{
	struct call *call = c->g->n_calls < CALLS_MAX ? calloc(1, sizeof(*call)) : NULL;

	if (!call) {
		peer_log(&c->peer, "a call is refused: there is no memory beside %u others, and the limit is %u",
			 c->g->n_calls, CALLS_MAX);
		return NULL;
	}
	c->g->n_calls++;
	call->conn = c;
	call->began_at = now_ns();
	call->query = "";
	output_init(&call->out, &c->g->buffers);
	call->http_status = 200;
	call->content_type = "application/json";
	INIT_LIST_HEAD(&call->runnable);
	INIT_LIST_HEAD(&call->waiting);
	INIT_LIST_HEAD(&call->health_check);
	INIT_LIST_HEAD(&call->submitted);
	list_add_tail(&call->node, &c->calls);
	return call;
}

void call_wake(struct call *call)
{
	if (list_empty(&call->runnable))
		list_add_tail(&call->runnable, &call->conn->runnable);
	conn_schedule(call->conn);
}

static void drop_request(struct call *call)
{
	if (call->request)
		protobuf_c_message_free_unpacked(call->request, NULL);
	call->request = NULL;
	call->request_len = 0;
	list_del_init(&call->waiting);
}

void call_detach(struct call *call)
{
	call->detached = true;
	call->finished = true;
	call->output_dropped |= call_unread(call) > 0;
	output_free(&call->out);
	buf_free(&call->in);
	drop_request(call);
	list_del_init(&call->health_check);
	call_cancel(call);
	call_account(call);
	/* Have the response that nobody will read given up. */
	if (call->held)
		pbft_mvcc_readmit(call->conn->g->mvcc);
	call_wake(call);
}

/* ---- deadlines ------------------------------------------------------------------- */

/* A page has no deadline here, because it reports the timeout of its request itself. */
static u64 due_at(const struct call *call)
{
	if (call->finished || !call->method || !call->method->service)
		return U64_MAX;
	return min(call->deadline ?: U64_MAX, call->answer_by ?: U64_MAX);
}

static void schedule_expiry(struct call *call)
{
	call->conn->calls_due_at = min(call->conn->calls_due_at, due_at(call));
}

void call_expect_answer(struct call *call)
{
	call->answer_by = now_ns() + call->conn->g->timeout;
	schedule_expiry(call);
}

void call_expire_all(struct conn *c, u64 now)
{
	struct call *call;

	if (now < c->calls_due_at)
		return;
	c->calls_due_at = U64_MAX;
	list_for_each_entry(call, &c->calls, node) {
		if (now >= due_at(call))
			call_fail(call, -ETIMEDOUT);
		schedule_expiry(call);
	}
}

/* ---- headers --------------------------------------------------------------------- */

/* Convert a grpc-timeout header (digits and a unit) to ns. Return 0 if malformed or too large. */
static u64 parse_timeout(const char *text)
{
	static const char units[] = "numSMH";
	static const u64 ns[] = {
		1, 1000, NSEC_PER_MSEC, NSEC_PER_SEC, 60 * NSEC_PER_SEC, 3600 * NSEC_PER_SEC,
	};
	char *end;
	const u64 count = strtoull(text, &end, 10);
	const char *unit = *end ? strchr(units, *end) : NULL;

	return unit && count < U64_MAX / 4 / ns[unit - units] ? count * ns[unit - units] + 1 : 0;
}

/* HTTP/1.1 allows a whole URL as the target. */
static void set_path(struct call *call, const char *target)
{
	const char *host = *target == '/' ? NULL : strstr(target, "://");
	char *mark;

	snprintf(call->path, sizeof(call->path), "%.*s", (int)sizeof(call->path) - 1,
		 host ? strchrnul(host + 3, '/') : target);
	mark = strchrnul(call->path, '?');
	call->query = *mark ? mark + 1 : "";
	*mark = 0;
}

void call_header(struct call *call, const char *name, const char *value, size_t len)
{
	char text[HEADER_MAX];
	u64 timeout;

	/* Replace unprintable characters, because error messages quote the path. */
	len = min(len, sizeof(text) - 1);
	for (size_t i = 0; i < len; i++)
		text[i] = value[i] >= ' ' && value[i] <= '~' ? value[i] : '_';
	text[len] = 0;
	if (!strcmp(name, ":path")) {
		set_path(call, text);
	} else if (!strcmp(name, ":method")) {
		call->post = !strcmp(text, "POST");
		call->head = !strcmp(text, "HEAD");
	} else if (!strcmp(name, "content-type")) {
		*strchrnul(text, ';') = 0;
		call->grpc = call->stream_id && (!strcmp(text, "application/grpc") ||
						 !strcmp(text, "application/grpc+proto"));
	} else if (!strcmp(name, "origin")) {
		call->has_origin = true;
	} else if (!strcmp(name, "hasleader") || !strcmp(name, "grpc-metadata-hasleader")) {
		call->needs_leader = !strcmp(text, "true");
	} else if (!strcmp(name, "grpc-timeout")) {
		timeout = parse_timeout(text);
		call->deadline = timeout ? call->began_at + timeout : 0;
	}
}

void call_begin(struct call *call)
{
	char why[REFUSAL_SIZE];

	call->conn->has_called = true;
	call->method = method_find(call);
	schedule_expiry(call);
	if (call->grpc)
		call->content_type = "application/grpc";
	if (call->has_origin) {
		call_refuse(call, GRPC_PERMISSION_DENIED,
			    "requests from web pages, which have an Origin header, are refused");
	} else if (call->conn->probe && (!call->method || call->method->service)) {
		call_refuse(call, GRPC_NOT_FOUND, "this address serves only health and metrics");
	} else if (!strcmp(call->path, "/etcdserverpb.KV/RangeStream")) {
		/* Kubernetes tries this regularly and falls back to Range, so do not log it. */
		call_finish(call, GRPC_UNIMPLEMENTED, "pbft-etcd does not implement %s", call->path);
	} else if (!call->method) {
		const bool in_api = call->grpc || !strncmp(call->path, "/v3", 3);

		call_refuse(call, in_api ? GRPC_UNIMPLEMENTED : GRPC_NOT_FOUND,
			    "pbft-etcd does not implement %s%s", call->path, method_advice(call->path));
	} else if (!call->method->service) {
		call->method->handle(call, NULL);
	} else if (!call->post) {
		call_refuse(call, GRPC_UNIMPLEMENTED, "%s needs the method POST", call->path);
		call->http_status = call->grpc ? 200 : 405;
	} else if (call_is_health_check(call)) {
		return;
	} else if (!conn_is_authorized(call->conn)) {
		call_refuse(call, GRPC_PERMISSION_DENIED, "%s",
			    admission_refusal(why, &call->conn->peer));
	} else if (call->conn->g->monitor.revoked) {
		call_fail(call, -EKEYREVOKED);
	} else if (call->needs_leader && cluster_lacks_quorum(&call->conn->g->monitor)) {
		call_fail(call, ERR_NO_LEADER);
	}
}

/* ---- input ----------------------------------------------------------------------- */

static bool accepts_input(const struct call *call)
{
	return !call->finished && call->method->service &&
	       (call->method->stream || !call->received);
}

size_t call_input_space(const struct call *call)
{
	const size_t limit = !call->large ? SMALL_INPUT :
			     call->grpc ? GRPC_PREFIX + GRPC_MESSAGE_MAX : JSON_MESSAGE_MAX;

	return limit > call->in.len ? limit - call->in.len : 0;
}

void call_input(struct call *call, const u8 *data, size_t len)
{
	if (accepts_input(call))
		buf_add(&call->in, data, len);
	call->input_at = now_ns();
	if (call->in.lost)
		call_fail(call, -ENOMEM);
	call_account(call);
	call_wake(call);
}

void call_input_end(struct call *call)
{
	call->in_ended = true;
	call_wake(call);
}

void call_output_take(struct call *call, u8 *to, size_t len)
{
	const bool congested = call_unread(call) >= STREAM_UNREAD_MAX;

	output_take(&call->out, to, len);
	if (congested && call_unread(call) < STREAM_UNREAD_MAX)
		call_wake(call);
}

static void request_large(struct call *call)
{
	struct conn *c = call->conn;

	if (call->large)
		return;
	if (c->g->buffers.bytes > BUFFERED_MAX) {
		call_fail(call, call_overload(call, "the buffers have reached their limit of 512 MiB"));
	} else if (c->large < CONN_LARGE_MAX) {
		list_del_init(&call->waiting);
		call->large = true;
		call->input_at = now_ns();
		c->large++;
	} else if (list_empty(&call->waiting)) {
		list_add_tail(&call->waiting, &c->wait_large);
	}
}

static void release_large(struct call *call)
{
	if (!call->large)
		return;
	call->large = false;
	call->conn->large--;
}

/*
 * frame_grpc() and frame_json() return the length of the first message in the call's input,
 * including its framing, or 0 if the input has no complete message.
 */
static size_t frame_grpc(struct call *call)
{
	const u8 *p = call->in.data;
	u32 len;

	if (call->in.len < GRPC_PREFIX)
		return 0;
	len = be32_at(p + 1);
	if (p[0])
		call_refuse(call, GRPC_UNIMPLEMENTED, "pbft-etcd does not support compression");
	else if (len > GRPC_MESSAGE_MAX)
		call_refuse(call, GRPC_RESOURCE_EXHAUSTED,
			    "grpc: received message larger than max (%u vs. %zu)", len,
			    GRPC_MESSAGE_MAX);
	else if (call->in.len - GRPC_PREFIX >= len)
		return GRPC_PREFIX + len;
	return 0;
}

static size_t frame_json(struct call *call)
{
	ssize_t len;

	/* Treat an empty HTTP body as the request "{}". */
	if (call->in_ended && !call->in.len && !call->received)
		buf_add(&call->in, "{}", 2);
	len = json_scan(&call->scan, call->in.data, call->in.len);
	if (len == -E2BIG)
		call_fail(call, PBFT_MVCC_TOO_MANY_OPS);
	else if (len == -ERANGE)
		call_finish(call, GRPC_INVALID_ARGUMENT, "the request has a number beyond 64 bits");
	else if (len < 0)
		call_finish(call, GRPC_INVALID_ARGUMENT, "the request is not a JSON object");
	else if (!len && call->in.len >= JSON_MESSAGE_MAX)
		call_fail(call, PBFT_MVCC_TOO_LARGE);
	else if (len)
		call->scan = (struct json_scan){ 0 };
	return len < 0 ? 0 : len;
}

static void decode(struct call *call, size_t len)
{
	const ProtobufCMessageDescriptor *type = call->method->request;
	char text[JSON_ERROR_MAX];
	struct buf wire = { 0 };
	int err = 0;

	if (call->grpc)
		err = message_unpack(&call->request, type, call->in.data + GRPC_PREFIX,
				     len - GRPC_PREFIX);
	else if (json_decode(&wire, type, call->in.data, len, text))
		err = message_unpack(&call->request, type, wire.data, wire.len);
	else
		call_finish(call, GRPC_INVALID_ARGUMENT, "%s", text);
	if (err == -E2BIG)
		call_fail(call, PBFT_MVCC_TOO_MANY_OPS);
	else if (err)
		call_finish(call, GRPC_INTERNAL,
			    "grpc: error unmarshalling request: it is malformed");
	call->request_len = call->grpc ? len - GRPC_PREFIX : wire.len;
	buf_free(&wire);
	buf_cut(&call->in, len);
	if (!call->in.len)
		buf_reset(&call->in);
	call->received++;
}

/* ---- execution ------------------------------------------------------------------- */

static void execute(struct call *call)
{
	call->counted = !call->method->stream;
	call->conn->requests += call->counted;
	if (!call->finished)
		call->method->handle(call, call->request);
	drop_request(call);
	if (call->method->stream)
		release_large(call);
}

static bool has_room(const struct conn *c)
{
	return c->requests < CONN_REQUESTS_MAX && c->submitted_bytes < CONN_SUBMITTED_MAX;
}

/* Called when the input holds no complete message: wait for more, or end the call. */
static void await_input(struct call *call)
{
	const bool partial = call->grpc ? call->in.len : call->scan.depth;

	if (!call->in_ended) {
		if (call->in.len >= SMALL_INPUT)
			request_large(call);
	} else if (partial || !call->method->stream) {
		call_finish(call, call->grpc ? GRPC_INTERNAL : GRPC_INVALID_ARGUMENT,
			    "the request ends before its message is complete");
	} else if (!call->watches && !call->observer && !call->executing) {
		call_finish(call, GRPC_OK, "%s", "");
	}
}

static bool stream_is_busy(const struct call *call)
{
	const u32 most = call->conn->executing < CONN_REQUESTS_MAX ? call->method->stream : 1;

	return call->method->stream && (call->executing >= most || call->conn->g->stopping_since ||
					call_unread(call) >= STREAM_UNREAD_MAX);
}

/*
 * Decode the next message of the input, and return whether there is a request. A unary call waits for
 * its turn before that, because a decoded request can be thirty times as large.
 */
static bool next_request(struct call *call)
{
	struct conn *c = call->conn;

	call->framed = call->framed ?: call->grpc ? frame_grpc(call) : frame_json(call);
	if (!call->framed && !call->finished)
		await_input(call);
	if (!call->framed)
		return false;
	if (call->turn == TURN_UNASKED && !call->method->stream &&
	    !(list_empty(&c->waiting) && has_room(c))) {
		list_move_tail(&call->waiting, &c->waiting);
		call->turn = TURN_AWAITED;
	}
	if (call->turn == TURN_AWAITED)
		return false;
	list_del_init(&call->waiting);
	decode(call, call->framed);
	call->framed = 0;
	return call->request;
}

static void process_messages(struct call *call)
{
	while (accepts_input(call) && !stream_is_busy(call)) {
		if ((!call->request && !next_request(call)) || watch_must_wait(call))
			return;
		execute(call);
	}
}

/*
 * Process a call that was woken. Free it once the HTTP layer has detached it and none of its
 * requests to the cluster is outstanding. Return false to close the connection.
 */
static bool run(struct call *call)
{
	if (call->method)
		process_messages(call);
	if (call->finished) {
		drop_request(call);
		watch_close(call);
		election_close(call);
		observe_close(call);
		buf_free(&call->in);
	}
	if (call->finished && !call->executing)
		release_large(call);
	watch_regulate(call);
	observe_regulate(call);
	call_account(call);
	list_del_init(&call->runnable);
	if (!call->detached)
		return call->conn->protocol->update(call);
	if (!call->executing) {
		admit_release(call);
		call->conn->requests -= call->counted;
		call->conn->g->n_calls--;
		list_del(&call->node);
		free(call->error);
		free(call);
	}
	return true;
}

/*
 * Resume one call that was waiting for a large input buffer or for its turn to execute. Return
 * false if no call can be resumed.
 */
static bool resume_one(struct conn *c)
{
	struct call *call;

	if (!list_empty(&c->wait_large) && c->large < CONN_LARGE_MAX) {
		call = list_first_entry(&c->wait_large, struct call, waiting);
		list_del_init(&call->waiting);
	} else {
		call = list_empty(&c->waiting) ? NULL :
			list_first_entry(&c->waiting, struct call, waiting);
		if (!call || !has_room(c))
			return false;
		list_del_init(&call->waiting);
		call->turn = TURN_GRANTED;
	}
	call_wake(call);
	return true;
}

bool call_run_all(struct conn *c)
{
	do {
		while (!list_empty(&c->runnable))
			if (!run(list_first_entry(&c->runnable, struct call, runnable)))
				return false;
	} while (resume_one(c));
	return true;
}
