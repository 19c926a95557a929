/* SPDX-License-Identifier: GPL-2.0 */
/*
 * pbft-etcd translates etcd's API to requests of <pbft/mvcc.h>, in one thread.
 *
 * A connection (conn.c) speaks HTTP/1.1 or HTTP/2, and carries calls. A call (call.c) is one HTTP
 * exchange with gRPC or JSON messages. It passes each message to the handler of its method (kv.c,
 * lease.c, watch.c, election.c, status.c). Handlers and callbacks only append to a call's output and
 * wake the call. Connections do all I/O and free the calls later, in conn_run_ready().
 */
#ifndef PBFT_GATEWAY_ETCD_GATEWAY_H
#define PBFT_GATEWAY_ETCD_GATEWAY_H

#include <linux/list.h>
#include <openssl/types.h>

#include "gateway/common/admission.h"
#include "gateway/common/metrics.h"
#include "gateway/common/monitor.h"
#include "gateway/common/peer.h"
#include "lib/util/clock.h"
#include "message.h"
#include "output.h"

#define MIB			((size_t)1 << 20)
#define GRPC_PREFIX		5	/* bytes before a gRPC message: compression flag, length */
#define HEADER_MAX		512	/* longer HTTP headers are truncated */
#define GRPC_MESSAGE_MAX	(2 * MIB)
#define JSON_MESSAGE_MAX	(3 * MIB)
#define RESPONSE_MAX		(256 * MIB)
/* Bytes of input that any call may buffer. This is the initial window of an HTTP/2 stream. */
#define SMALL_INPUT		65535
/* Concurrent HTTP/2 streams of a connection. Its watches cannot take more than half of them. */
#define STREAMS_MAX		32768
#define CONN_REQUESTS_MAX	1024		/* further requests of a connection wait */
#define CONN_SUBMITTED_MAX	(32 * MIB)	/* so do they while its others take this much */
/* A stream produces no more output while its client has this many bytes left to read. */
#define STREAM_UNREAD_MAX	MIB
#define BUFFERED_MAX		(512 * MIB)	/* max. bytes that all connections may buffer */

/* The API is that of etcd 3.6. Programs demand ever later patch releases, so ours is above all. */
#define ETCD_RELEASE		"3.6"
#define ETCD_VERSION		ETCD_RELEASE ".99"
#define ETCD_CLUSTER_VERSION	ETCD_RELEASE ".0"

enum grpc_code {
	GRPC_OK = 0,
	GRPC_UNKNOWN = 2,
	GRPC_INVALID_ARGUMENT = 3,
	GRPC_DEADLINE_EXCEEDED = 4,
	GRPC_NOT_FOUND = 5,
	GRPC_PERMISSION_DENIED = 7,
	GRPC_RESOURCE_EXHAUSTED = 8,
	GRPC_FAILED_PRECONDITION = 9,
	GRPC_OUT_OF_RANGE = 11,
	GRPC_UNIMPLEMENTED = 12,
	GRPC_INTERNAL = 13,
	GRPC_UNAVAILABLE = 14,
	GRPC_CODES,
};

/* Errors that the gateway finds itself. They extend enum pbft_mvcc_error. */
enum gateway_error {
	ERR_VALUE_PROVIDED = 100,
	ERR_LEASE_PROVIDED,
	ERR_SORT_OPTION,
	ERR_COMPARISON,
	ERR_NO_LEADER,
	ERR_TOO_MANY_REQUESTS,
	ERR_AUTH_DISABLED,
};

struct call;
struct conn;
struct values;

struct method {
	const char *service, *name;	/* gRPC names; NULL for a plain HTTP page like /health */
	const char *path, *old_path;	/* URL paths of the JSON API, after "/v3/" */
	const ProtobufCMessageDescriptor *request;
	void (*handle)(struct call *call, const void *request);
	/* For a streaming method, how many messages may execute at a time. 0 for a unary method. */
	u32 stream;
};

#define METHODS_MAX	32
#define SAMPLES		10
#define URLS_MAX	256

/* Responses of different sizes have separate limits, so that none waits for a larger one. */
enum size_class {
	SIZE_SMALL,
	SIZE_VALUE,	/* it is known to have at most a few large values */
	SIZE_PAGE,	/* a list that may yet turn out short */
	SIZE_LIST,
	SIZE_CLASSES,
};

struct gateway {
	struct pbft_client *client;
	struct pbft_mvcc *mvcc;
	u32 id, max_txn_ops;
	u64 cluster_id;
	u64 timeout, progress_interval, retention;	/* all three in ns */
	char *advertise[URLS_MAX];	/* these point into @advertise_text */
	char *advertise_text;
	u32 n_advertised;
	struct tls *tls;
	int epoll;
	u64 stopping_since;		/* 0: the gateway has not been told to stop */
	const char *failed;		/* message of a fatal error, or NULL */

	struct list_head conns;
	struct list_head ready;		/* connections that conn_run_ready() must serve */
	u32 n_conns, conns_max, n_probes, n_calls;
	struct buffers buffers;
	u64 peers_checked_at;

	/* The responses that are being read from the cluster (admit.c). */
	u32 reading[SIZE_CLASSES];
	size_t unadmitted;		/* bytes that the small and the waiting ones hold */
	size_t unread_lists;		/* bytes of the lists that clients are reading */

	/* The state of watches (watch.c). */
	struct list_head streams;
	bool progress_due;		/* some watch stream has a progress notification pending */
	u32 watchers;

	/* The keys of Lock and Campaign (claim.c). */
	void *claims;			/* a tree of tsearch(3) */
	struct list_head abandoned;	/* those whose calls have ended */
	size_t abandoned_bytes;

	/* The state of outage detection and automatic compaction (background.c). */
	struct monitor monitor;
	enum cluster_state state;	/* that of @monitor when we last looked */
	struct list_head health_checks;	/* the calls that wait for monitor_readiness() */
	s64 revision;			/* latest revision that the cluster has reported */
	s64 probed_revision;		/* @revision at the last probe */
	u64 size, limit, limit_due;	/* of the store, in bytes; when to ask for the limit */
	bool full;			/* the cluster says that its store is full */
	bool write_refused;		/* for lack of space, and the size has not changed since */
	s64 refused_size;		/* that size, or 0 until it is known */
	s64 samples[SAMPLES];		/* past revisions, for automatic compaction */
	s64 compacted;
	bool compaction_denied;
	u64 n_samples, sampled_at;

	/* Counters for /metrics (metrics.c). */
	time_t started;
	u64 handled[METHODS_MAX][GRPC_CODES];
	struct latencies latencies;
	u64 events, evicted, calls_evicted, refused, handshakes_failed;
};

/*
 * The operations of HTTP/1.1 or HTTP/2. Those that return bool return false to close the
 * connection.
 */
struct protocol {
	bool (*open)(struct conn *c);
	/* Parse received bytes. Return how many were consumed, or -1 to close the connection. */
	ssize_t (*receive)(struct conn *c, const u8 *data, size_t len);
	/* Called when the call has new output, has finished, or accepts more input. */
	bool (*update)(struct call *call);
	/* Append pending output to @c->out, until that buffer holds CONN_WRITE bytes. */
	bool (*produce)(struct conn *c);
	/* End the call at once, without the rest of its output. */
	bool (*abort)(struct call *call);
	void (*close)(struct conn *c);
};

#define CONN_WRITE	(64 * 1024)

extern const struct protocol http1_protocol, http2_protocol;

struct conn {
	struct gateway *g;
	struct list_head node, ready;
	int fd;				/* -1: closed; the struct is freed with its last call */
	struct peer peer;
	bool probe;			/* from --listen-metrics, so it gets only the pages */
	bool trusted_user;		/* its user needs no certificate (admission.h) */
	SSL *ssl;
	const struct protocol *protocol;	/* NULL until the first bytes have arrived */
	void *session;			/* private state of @protocol */
	bool readable, hung_up;
	bool has_called;	/* the client has sent the complete headers of a request */
	bool leaving;			/* the client has sent GOAWAY */
	bool closing;			/* close the connection once @out is written */
	struct buf in, out;
	size_t out_at;
	/* The frames of HTTP/2: the bytes before the next header, and the last stream opened. */
	u32 frame_left, last_stream;
	u64 opened_at;
	u64 calls_due_at;		/* no call times out before this */
	u64 blocked_since;		/* since when the socket has taken no output, or 0 */
	u64 close_at;			/* the output is shut down: see peer_discard_input() */
	enum { GOAWAY_NONE, GOAWAY_ANNOUNCED, GOAWAY_DUE, GOAWAY_SENT } goaway;
	/* The client's HTTP/2 PING that we have not acknowledged yet, and its payload. */
	enum { PING_NONE, PING_RECEIVED, PING_OVERDUE } ping;
	u8 ping_data[8];

	struct list_head calls;
	struct list_head runnable;	/* calls that call_run_all() must process */
	struct list_head waiting;	/* calls that wait for one of @requests to end */
	/* Calls that wait for permission to buffer more than SMALL_INPUT bytes of input. */
	struct list_head wait_large;
	u32 executing, large, watchers;
	size_t submitted_bytes;		/* the sum over its calls */
	u32 requests;			/* unary calls that are executing or not read completely */
	u32 admitted[SIZE_CLASSES];	/* those of them that have a large response */
};

struct call {
	struct conn *conn;
	struct list_head node, runnable, waiting;
	struct list_head health_check;	/* in g->health_checks */
	struct list_head submitted;	/* its requests to the cluster (reply.c) */
	const struct method *method;
	s32 stream_id;			/* HTTP/2 stream id; 0 for HTTP/1.1 */
	bool detached;			/* the client has gone, or has the whole response */
	bool output_dropped;		/* it has gone before all output was sent */

	/* Taken from the request's HTTP headers. */
	char path[160];
	const char *query;		/* what followed the '?' in @path */
	bool post, head, grpc, has_origin, needs_leader;
	u64 began_at, deadline;		/* @deadline is from grpc-timeout; 0: none */

	struct buf in;
	struct json_scan scan;
	size_t framed;			/* the length of the first message in @in, once it is known */
	enum { TURN_UNASKED, TURN_AWAITED, TURN_GRANTED } turn;	/* see conn->waiting */
	bool in_ended, large;
	u64 input_at;			/* when input last arrived or was allowed */
	u32 received;			/* number of request messages received */
	ProtobufCMessage *request;	/* the request that is decoded but not yet executed */
	size_t request_len;
	size_t submitted_bytes;		/* what libpbft holds for its requests */
	u32 executing;
	u64 answer_by;			/* see call_expect_answer(); 0: it expects none */
	bool needs_no_quorum;		/* @reply gets NULL if the cluster does not answer soon */
	bool counted;			/* in conn->requests */
	enum size_class size;
	bool held;			/* the response waits for admission */
	size_t unadmitted, unread_lists;	/* its shares of these fields of struct gateway */
	void (*reply)(struct call *call, const struct pbft_mvcc_response *res);
	struct watch_stream *watches;
	struct contender *contender;
	struct observer *observer;

	struct output out;
	bool responding;		/* the protocol has sent the response's headers */
	bool finished;			/* there will be no more output */
	u32 sent;			/* number of response messages sent */
	int http_status;
	const char *content_type;
	enum grpc_code code;
	char *error;
	size_t input_bytes;		/* what call_account() has counted */
};

/* ---- conn.c, limits.c, tls.c ----------------------------------------------------- */

/* A connection with TLS carries no call before its client has shown a certificate. */
static inline bool conn_is_authorized(const struct conn *c)
{
	return c->ssl || c->trusted_user;
}

/* Serve the connected, non-blocking socket @fd. */
void conn_add(struct gateway *g, int fd, const struct peer *peer, bool probe);
/* Close the socket. A later conn_run_ready() frees the connection. */
void conn_drop(struct conn *c);
void conn_abort_call(struct call *call);
void conn_event(struct conn *c, u32 events);
void conn_schedule(struct conn *c);
/* Serve each connection that has pending work once. */
void conn_run_ready(struct gateway *g);
/* Run the timers of calls, handshakes, PINGs, vanished peers and the gateway's stop. */
void conn_tick(struct gateway *g, u64 now);
/* Fail the calls that the cluster has not answered. */
void conn_give_up(struct gateway *g);
void conn_close_all(struct gateway *g);

/* Accept waiting connections. Return true if there may be more. */
bool limits_accept(struct gateway *g, int listener, bool probe);
/* End the calls and connections that hold too much memory without progress. */
void limits_tick(struct gateway *g, u64 now);
/* Bring the buffers below BUFFERED_MAX. */
void limits_enforce(struct gateway *g);

/*
 * Load the server's TLS files. Unless @names is empty, a client's certificate needs one of these
 * common names. Return NULL after reporting an error.
 */
struct tls *tls_open(const char *cert, const char *key, const char *client_ca,
		     const struct values *names);
void tls_close(struct tls *tls);
/* Load the files again if they have changed, and log it if the certificate is not valid. */
void tls_refresh(struct tls *tls);
/* Return when the server's certificate expires, in seconds since 1970. */
u64 tls_expiry(const struct tls *tls);
bool tls_accept(struct conn *c);
/* Read from or write to a TLS connection, with the return values of recv() and send(). */
ssize_t tls_read(struct conn *c, void *data, size_t len);
ssize_t tls_write(struct conn *c, const void *data, size_t len);

/* ---- call.c: called by http1.c and http2.c --------------------------------------- */

struct call *call_new(struct conn *c);
/*
 * Pass one HTTP header to the call. @name is in lower case. The request line of HTTP/1.1 is passed
 * as the headers :method and :path.
 */
void call_header(struct call *call, const char *name, const char *value, size_t len);
/* Called when all headers have arrived. */
void call_begin(struct call *call);
void call_input(struct call *call, const u8 *data, size_t len);
void call_input_end(struct call *call);
/* Return how many more bytes of input the call can take now. */
size_t call_input_space(const struct call *call);
/* Move @len bytes of the call's output to @to, or discard them if that is NULL. */
void call_output_take(struct call *call, u8 *to, size_t len);
/* Called when the HTTP layer no longer refers to the call, so that it may be freed. */
void call_detach(struct call *call);
void call_wake(struct call *call);
/* Let the call time out after --timeout, while it waits for a request that is not its own. */
void call_expect_answer(struct call *call);
/* End the connection's calls whose time is up. */
void call_expire_all(struct conn *c, u64 now);
/* Process the connection's calls that call_wake() has queued. Return false to close it. */
bool call_run_all(struct conn *c);

static inline u32 be32_at(const u8 *p)
{
	return (u32)p[0] << 24 | p[1] << 16 | p[2] << 8 | p[3];
}

static inline size_t call_unread(const struct call *call)
{
	return call->out.unread;
}

static inline bool call_is_stream(const struct call *call)
{
	return call->method && call->method->stream;
}

/* ---- admit.c --------------------------------------------------------------------- */

/* Decide for the call's response, like a pbft_mvcc_admit_fn. */
int admit_response(struct call *call, size_t bytes, bool complete);
/* Called once the call has its response, and when the call is freed. */
void admit_answered(struct call *call);
void admit_release(struct call *call);

/* ---- reply.c: called by the handlers of methods ---------------------------------- */

/* Update the sum of buffered bytes after a change of the call's input. */
void call_account(struct call *call);
/* Submit @rq to the cluster, and later pass the response to @reply. An error ends the call. */
void call_submit(struct call *call, const struct pbft_mvcc_request *rq,
		 void (*reply)(struct call *call, const struct pbft_mvcc_response *res));
/* Drop those requests of the call that nobody needs any more, unless they have been sent. */
void call_cancel(struct call *call);
/* Send @message, with @revision in its header. This also ends the call, unless it is a stream. */
void call_send(struct call *call, void *message, s64 revision);
/* The two halves of call_send(), between which the caller may append further encoded fields. */
void call_begin_message(struct call *call, void *message, s64 revision);
void call_end_message(struct call *call);
/* End the call for a plain HTTP page, whose body the caller has written to call->out.next. */
void call_send_page(struct call *call, int http_status, const char *content_type);
void call_finish(struct call *call, enum grpc_code code, const char *fmt, ...)
	__attribute__((format(printf, 3, 4)));
/* Like call_finish(), for a call that the gateway does not serve. This logs the reason. */
void call_refuse(struct call *call, enum grpc_code code, const char *fmt, ...)
	__attribute__((format(printf, 3, 4)));
/* End the call with etcd's code and text for an error of <pbft/mvcc.h> or an enum gateway_error. */
void call_fail(struct call *call, int err);
/* Return the text for an error of <pbft/mvcc.h>, with the gateway's own limits. */
const char *call_explain(const struct call *call, int err);
/* Log that the call is to be refused for this @limit, and return ERR_TOO_MANY_REQUESTS. */
int call_overload(struct call *call, const char *limit);
const char *http_status_text(int status);

/* ---- methods.c and the handlers -------------------------------------------------- */

extern const struct method methods[];	/* ends with an entry without a handler */
const struct method *method_find(const struct call *call);
/* Return the gRPC package of the method's service, with a dot at its end. */
const char *method_package(const struct method *m);
/* Say what to use instead of the unimplemented method at @path, or return "". */
const char *method_advice(const char *path);

void kv_range(struct call *call, const void *request);
void kv_put(struct call *call, const void *request);
void kv_delete(struct call *call, const void *request);
void kv_txn(struct call *call, const void *request);
void kv_compact(struct call *call, const void *request);

void lease_grant(struct call *call, const void *request);
void lease_revoke(struct call *call, const void *request);
void lease_renew(struct call *call, const void *request);
void lease_lifetime(struct call *call, const void *request);
void lease_list(struct call *call, const void *request);

void election_campaign(struct call *call, const void *request);
void election_unlock(struct call *call, const void *request);
void election_proclaim(struct call *call, const void *request);
void election_resign(struct call *call, const void *request);
void election_close(struct call *call);

/* Repeat the withdrawals of contenders' keys that have failed. */
void claims_tick(struct gateway *g);
/* Give up the remaining withdrawals. Call this after pbft_mvcc_close(). */
void claims_close(struct gateway *g);

void observe_leader(struct call *call, const void *request);
/* Pause or resume the observer's watch, like watch_regulate(). */
void observe_regulate(struct call *call);
void observe_close(struct call *call);

void watch_handle(struct call *call, const void *request);
/* Return true while the stream's decoded request has to wait for the creation of watches. */
bool watch_must_wait(const struct call *call);
/* Pause or resume the stream's watches, according to how much its client has left to read. */
void watch_regulate(struct call *call);
void watch_close(struct call *call);
/*
 * Send the pending progress notifications of watches that have delivered all events up to the
 * notification's revision. Call after pbft_mvcc_poll().
 */
void watch_report_progress(struct gateway *g);
void watch_tick(struct gateway *g, u64 now);

/* Which events a watcher gets, and how. */
struct event_options {
	s64 id;
	s64 compacted;		/* as in etcd, events up to this revision have no previous version */
	bool no_put, no_delete, fragment;
};

/* Send the events of @u. Return the revision of the last one that was sent, or 0. */
s64 events_send(struct call *call, const struct event_options *o, const struct pbft_mvcc_update *u);

void status_status(struct call *call, const void *request);
void status_members(struct call *call, const void *request);
void status_alarm(struct call *call, const void *request);
void status_nothing(struct call *call, const void *request);
void status_authenticate(struct call *call, const void *request);
/* Set the advertised URLs of the struct @gateway. Return NULL, or what @text should have been. */
const char *status_parse_urls(void *gateway, const char *text);

void health_version(struct call *call, const void *request);
void health_check(struct call *call, const void *request);
/* Answer the health checks that wait, if the monitor has decided. */
void health_retry(struct gateway *g);
void metrics_page(struct call *call, const void *request);
void metrics_count(struct call *call);

/* A health check needs no authorization, and reports an outage in its reply, not as an error. */
static inline bool call_is_health_check(const struct call *call)
{
	return call->method->handle == health_check;
}

/* ---- background.c ---------------------------------------------------------------- */

extern const struct pbft_mvcc_request read_status;

void gateway_init(struct gateway *g);
bool send_probe(struct monitor *m, enum probe_kind kind);
/* Record an answer of the cluster, or its absence. */
void note_result(struct gateway *g, int err, s64 revision);
/* The same for a request, whose response @res is NULL after an error. */
void note_response(struct gateway *g, int err, const struct pbft_mvcc_response *res);
void background_tick(struct gateway *g, u64 now);

static inline bool store_is_full(const struct gateway *g)
{
	return g->full || g->write_refused;
}

#endif /* PBFT_GATEWAY_ETCD_GATEWAY_H */
