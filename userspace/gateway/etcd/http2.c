// SPDX-License-Identifier: GPL-2.0
/*
 * HTTP/2 through nghttp2. Each stream carries one gRPC or JSON call. Its flow-control window limits
 * how much input the gateway buffers for that call.
 */
#include <nghttp2/nghttp2.h>
#include <stdio.h>

#include "gateway.h"

#define FRAME_HEAD	9
#define RESET_LEN	4
#define CONN_WINDOW	(4 * MIB)
/* Disconnect a client that lets more than this many outgoing frames queue up by not reading. */
#define QUEUED_MAX	(2 * STREAMS_MAX)

static struct call *call_of(nghttp2_session *s, s32 stream_id)
{
	return nghttp2_session_get_stream_user_data(s, stream_id);
}

static bool is_request(const nghttp2_frame *f)
{
	return f->hd.type == NGHTTP2_HEADERS && f->headers.cat == NGHTTP2_HCAT_REQUEST;
}

/* grpc-go leaves with a GOAWAY that nghttp2 finds invalid, which is no refusal to log. */
static int on_begin_frame(nghttp2_session *s, const nghttp2_frame_hd *hd, void *conn)
{
	((struct conn *)conn)->leaving |= hd->type == NGHTTP2_GOAWAY;
	return 0;
}

static int on_begin_headers(nghttp2_session *s, const nghttp2_frame *f, void *conn)
{
	struct call *call;

	if (!is_request(f))
		return 0;
	call = call_new(conn);
	if (!call)
		return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
	call->stream_id = f->hd.stream_id;
	return nghttp2_session_set_stream_user_data(s, f->hd.stream_id, call);
}

static int on_header(nghttp2_session *s, const nghttp2_frame *f, const u8 *name, size_t name_len,
		     const u8 *value, size_t len, u8 flags, void *conn)
{
	struct call *call = call_of(s, f->hd.stream_id);

	if (call && is_request(f))
		call_header(call, (const char *)name, (const char *)value, len);
	return 0;
}

static int acknowledge_ping(struct conn *c)
{
	c->ping = PING_NONE;
	return nghttp2_submit_ping(c->session, NGHTTP2_FLAG_ACK, c->ping_data);
}

/* Record a PING for http2_produce(). If an earlier one is still waiting, acknowledge that now. */
static int on_ping(struct conn *c, const nghttp2_ping *ping)
{
	if (c->ping != PING_NONE && acknowledge_ping(c))
		return NGHTTP2_ERR_CALLBACK_FAILURE;
	c->ping = PING_RECEIVED;
	memcpy(c->ping_data, ping->opaque_data, sizeof(c->ping_data));
	return 0;
}

static int on_frame(nghttp2_session *s, const nghttp2_frame *f, void *conn)
{
	struct call *call = call_of(s, f->hd.stream_id);
	struct conn *c = conn;

	if (f->hd.type == NGHTTP2_PING && !(f->hd.flags & NGHTTP2_FLAG_ACK))
		return on_ping(c, &f->ping);
	if (f->hd.type == NGHTTP2_PING && c->goaway == GOAWAY_ANNOUNCED)
		c->goaway = GOAWAY_DUE;
	if (!call || (f->hd.type != NGHTTP2_HEADERS && f->hd.type != NGHTTP2_DATA))
		return 0;
	if (is_request(f))
		call_begin(call);
	if (f->hd.flags & NGHTTP2_FLAG_END_STREAM)
		call_input_end(call);
	return 0;
}

static int on_data(nghttp2_session *s, u8 flags, s32 stream_id, const u8 *data, size_t len,
		   void *conn)
{
	struct call *call = call_of(s, stream_id);

	if (call && (call->method || call->finished))
		call_input(call, data, len);
	return nghttp2_session_consume_connection(s, len) ? NGHTTP2_ERR_CALLBACK_FAILURE : 0;
}

/* nghttp2 refuses streams and connections by itself, which shows only in the frames that it sends. */
static void log_refusal(struct conn *c, const nghttp2_frame *f)
{
	if (f->hd.type == NGHTTP2_GOAWAY && f->goaway.error_code && !c->leaving)
		peer_log(&c->peer, "the connection is closed: HTTP/2 %s %.*s",
			 nghttp2_http2_strerror(f->goaway.error_code), (int)f->goaway.opaque_data_len,
			 (const char *)f->goaway.opaque_data ?: "");
	if (f->hd.type == NGHTTP2_RST_STREAM && f->rst_stream.error_code &&
	    f->rst_stream.error_code != NGHTTP2_INTERNAL_ERROR)
		peer_log(&c->peer, "a call is refused: HTTP/2 %s",
			 nghttp2_http2_strerror(f->rst_stream.error_code));
}

static int on_frame_sent(nghttp2_session *s, const nghttp2_frame *f, void *conn)
{
	struct conn *c = conn;

	log_refusal(c, f);
	/* The PING would overtake the GOAWAY if both were queued together. */
	if (f->hd.type == NGHTTP2_GOAWAY && c->goaway == GOAWAY_ANNOUNCED)
		nghttp2_submit_ping(s, 0, NULL);
	/* After a complete response, tell a client that is still sending to stop. */
	if ((f->hd.type == NGHTTP2_HEADERS || f->hd.type == NGHTTP2_DATA) &&
	    f->hd.flags & NGHTTP2_FLAG_END_STREAM &&
	    !nghttp2_session_get_stream_remote_close(s, f->hd.stream_id))
		nghttp2_submit_rst_stream(s, 0, f->hd.stream_id, NGHTTP2_NO_ERROR);
	return 0;
}

static int on_stream_close(nghttp2_session *s, s32 stream_id, u32 error, void *conn)
{
	struct call *call = call_of(s, stream_id);

	if (call)
		call_detach(call);
	return 0;
}

/* ---- responses ------------------------------------------------------------------- */

static nghttp2_nv field(const char *name, const char *value)
{
	return (nghttp2_nv){ (u8 *)name, (u8 *)value, strlen(name), strlen(value), 0 };
}

struct grpc_status {
	char code[12], message[3 * 256];
};

/* Append the fields that end a gRPC call to @nv, and return their number. */
static size_t add_status(nghttp2_nv *nv, struct grpc_status *text, const struct call *call)
{
	char *to = text->message;

	snprintf(text->code, sizeof(text->code), "%d", call->code);
	nv[0] = field("grpc-status", text->code);
	if (!call->error)
		return 1;
	*to = 0;
	for (const u8 *p = (const u8 *)call->error; *p; p++)
		to += sprintf(to, *p < ' ' || *p > '~' || *p == '%' ? "%%%02X" : "%c", *p);
	nv[1] = field("grpc-message", text->message);
	return 2;
}

static ssize_t read_body(nghttp2_session *s, s32 stream_id, u8 *data, size_t len, u32 *flags,
			 nghttp2_data_source *source, void *conn)
{
	struct call *call = call_of(s, stream_id);
	struct grpc_status text;
	nghttp2_nv nv[2];

	if (!call)
		return NGHTTP2_ERR_DEFERRED;
	len = min(len, call_unread(call));
	if (len)
		call_output_take(call, data, len);
	if (!call->finished || call_unread(call))
		return len ? (ssize_t)len : NGHTTP2_ERR_DEFERRED;
	*flags |= NGHTTP2_DATA_FLAG_EOF;
	if (call->grpc) {
		*flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
		if (nghttp2_submit_trailer(s, stream_id, nv, add_status(nv, &text, call)))
			return NGHTTP2_ERR_CALLBACK_FAILURE;
	}
	return len;
}

static bool respond(nghttp2_session *s, struct call *call)
{
	const nghttp2_data_provider body = { .read_callback = read_body };
	const bool trailers_only = call->grpc && !call_unread(call);
	struct grpc_status text;
	nghttp2_nv nv[4];
	char status[12];
	size_t n = 0;

	snprintf(status, sizeof(status), "%d", call->http_status);
	nv[n++] = field(":status", status);
	nv[n++] = field("content-type", call->content_type);
	if (trailers_only)
		n += add_status(nv + n, &text, call);
	call->responding = true;
	return !nghttp2_submit_response(s, call->stream_id, nv, n,
					trailers_only || call->head ? NULL : &body);
}

static bool http2_update(struct call *call)
{
	nghttp2_session *s = call->conn->session;
	const s64 window = nghttp2_session_get_stream_local_window_size(s, call->stream_id);
	const s64 space = call_input_space(call);

	if (!call->finished && !call->in_ended && window < (space + 1) / 2 &&
	    nghttp2_submit_window_update(s, 0, call->stream_id, space - window))
		return false;
	if (!call->finished && !call_unread(call))
		return true;
	if (!call->responding)
		return respond(s, call);
	return nghttp2_session_resume_data(s, call->stream_id) != NGHTTP2_ERR_NOMEM;
}

/* etcd's clients resume a watch after this error, and repeat no write. */
static bool http2_abort(struct call *call)
{
	nghttp2_session *s = call->conn->session;

	nghttp2_session_set_stream_user_data(s, call->stream_id, NULL);
	call_detach(call);
	return !nghttp2_submit_rst_stream(s, 0, call->stream_id, NGHTTP2_INTERNAL_ERROR);
}

/* ---- the connection -------------------------------------------------------------- */

static bool http2_open(struct conn *c)
{
	static const nghttp2_settings_entry settings[] = {
		{ NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, STREAMS_MAX },
	};
	nghttp2_session_callbacks *cb = NULL;
	nghttp2_option *option = NULL;
	nghttp2_session *s = NULL;

	if (!nghttp2_session_callbacks_new(&cb) && !nghttp2_option_new(&option)) {
		nghttp2_session_callbacks_set_on_begin_frame_callback(cb, on_begin_frame);
		nghttp2_session_callbacks_set_on_begin_headers_callback(cb, on_begin_headers);
		nghttp2_session_callbacks_set_on_header_callback(cb, on_header);
		nghttp2_session_callbacks_set_on_frame_recv_callback(cb, on_frame);
		nghttp2_session_callbacks_set_on_data_chunk_recv_callback(cb, on_data);
		nghttp2_session_callbacks_set_on_frame_send_callback(cb, on_frame_sent);
		nghttp2_session_callbacks_set_on_stream_close_callback(cb, on_stream_close);
		nghttp2_option_set_no_auto_window_update(option, 1);
		nghttp2_option_set_no_auto_ping_ack(option, 1);
		nghttp2_option_set_no_closed_streams(option, 1);
		/* Some of etcd's clients send an invalid :authority. We pass no header on. */
		nghttp2_option_set_no_http_messaging(option, 1);
		/* Clients end each stream by a reset. A canceled request still counts in c->requests. */
		nghttp2_option_set_stream_reset_rate_limit(option, U32_MAX, U32_MAX);
		if (!nghttp2_session_server_new2(&s, cb, c, option))
			c->session = s;
	}
	c->frame_left = NGHTTP2_CLIENT_MAGIC_LEN;
	nghttp2_option_del(option);
	nghttp2_session_callbacks_del(cb);
	return c->session && !nghttp2_submit_settings(s, 0, settings, ARRAY_SIZE(settings)) &&
	       !nghttp2_session_set_local_window_size(s, 0, 0, CONN_WINDOW);
}

/*
 * Return how many of the @len bytes may go to nghttp2. They end before an incomplete header, or before
 * the reset of a stream that has never been opened, whose length is then stored in *@skip. gRPC's C
 * library sends that if a deadline passes before its call has left. etcd ignores it, but nghttp2
 * would end the connection, as the RFC demands.
 */
static size_t follow_frames(struct conn *c, const u8 *data, size_t len, size_t *skip)
{
	size_t at = min_t(size_t, c->frame_left, len);

	*skip = 0;
	for (c->frame_left -= at; len - at >= FRAME_HEAD;) {
		const u32 size = FRAME_HEAD + (be32_at(data + at) >> 8);
		const u32 stream = be32_at(data + at + 5) & INT32_MAX;
		const size_t here = min_t(size_t, size, len - at);

		if (data[at + 3] == NGHTTP2_RST_STREAM && stream > c->last_stream &&
		    size == FRAME_HEAD + RESET_LEN) {
			*skip = here == size ? size : 0;
			break;
		}
		if (data[at + 3] == NGHTTP2_HEADERS)
			c->last_stream = max(c->last_stream, stream);
		at += here;
		c->frame_left = size - here;
	}
	return at;
}

static ssize_t http2_receive(struct conn *c, const u8 *data, size_t len)
{
	size_t at = 0, skip;
	ssize_t used;

	do {
		const size_t part = follow_frames(c, data + at, len - at, &skip);

		used = nghttp2_session_mem_recv(c->session, data + at, part);
		at += part + skip;
	} while (used >= 0 && skip);
	if (used >= 0 && nghttp2_session_get_outbound_queue_size(c->session) <= QUEUED_MAX)
		return at;
	peer_log(&c->peer, "the connection is closed: %s",
		 used < 0 ? nghttp2_strerror(used) : "the client does not read");
	return -1;
}

static bool serialize_frames(struct conn *c)
{
	const u8 *data;
	ssize_t n = 0;

	while (c->out.len < CONN_WRITE && (n = nghttp2_session_mem_send(c->session, &data)) > 0)
		buf_add(&c->out, data, n);
	return n >= 0;
}

/*
 * gRPC clients send a PING after nearly every response, to estimate the bandwidth. A separate
 * packet for each acknowledgment would double the gateway's writes and the client's wake-ups. So
 * while a request is executing, delay the acknowledgment until a response is sent or conn_tick()
 * marks the PING as overdue.
 */
static bool ping_is_due(const struct conn *c)
{
	return c->ping == PING_OVERDUE || (c->ping == PING_RECEIVED && (c->out.len || !c->executing));
}

/*
 * Stop as in RFC 9113, 6.8. The first GOAWAY forbids new calls. After a round trip those that were
 * under way have arrived, and the second GOAWAY names the last of them.
 */
static int go_away(struct conn *c)
{
	nghttp2_session *s = c->session;

	if (c->goaway == GOAWAY_NONE) {
		c->goaway = GOAWAY_ANNOUNCED;
		return nghttp2_submit_shutdown_notice(s);
	}
	if (c->goaway != GOAWAY_DUE)
		return 0;
	c->goaway = GOAWAY_SENT;
	return nghttp2_submit_goaway(s, 0, nghttp2_session_get_last_proc_stream_id(s), NGHTTP2_NO_ERROR,
				     NULL, 0);
}

static bool http2_produce(struct conn *c)
{
	if (c->g->stopping_since && go_away(c))
		return false;
	if (!serialize_frames(c) || (ping_is_due(c) && (acknowledge_ping(c) || !serialize_frames(c))))
		return false;
	c->closing = !nghttp2_session_want_read(c->session) &&
		!nghttp2_session_want_write(c->session);
	return true;
}

static void http2_close(struct conn *c)
{
	nghttp2_session_del(c->session);
	c->session = NULL;
}

const struct protocol http2_protocol = {
	http2_open, http2_receive, http2_update, http2_produce, http2_abort, http2_close,
};
