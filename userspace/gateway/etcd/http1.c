// SPDX-License-Identifier: GPL-2.0
/* HTTP/1.1, using the library http-parser. A connection carries one request at a time. */
#include <ctype.h>
#include <http_parser.h>
#include <stdlib.h>

#include "gateway.h"

struct text {
	char s[HEADER_MAX];
	size_t len;
};

struct http1 {
	http_parser parser;
	struct call *call;
	struct text name, value;
	bool in_value;
	bool complete;		/* the whole request has been received */
	bool keep_alive, chunked, send_continue, malformed;
	size_t chunk_left;
};

static struct http1 *state_of(http_parser *p)
{
	return container_of(p, struct http1, parser);
}

static void append(struct text *t, const char *data, size_t len)
{
	len = min(len, sizeof(t->s) - 1 - t->len);
	memcpy(t->s + t->len, data, len);
	t->len += len;
	t->s[t->len] = 0;
}

static void end_header(struct http1 *h)
{
	for (size_t i = 0; i < h->name.len; i++)
		h->name.s[i] = tolower((u8)h->name.s[i]);
	h->send_continue |= !strcmp(h->name.s, "expect");
	call_header(h->call, h->name.s, h->value.s, h->value.len);
	h->name = (struct text){ 0 };
	h->value = (struct text){ 0 };
	h->in_value = false;
}

static int on_begin(http_parser *p)
{
	struct http1 *h = state_of(p);

	h->call = call_new(p->data);
	append(&h->name, ":path", 5);
	return !h->call;
}

static int on_name(http_parser *p, const char *data, size_t len)
{
	struct http1 *h = state_of(p);

	if (h->in_value)
		end_header(h);
	append(&h->name, data, len);
	return 0;
}

static int on_value(http_parser *p, const char *data, size_t len)
{
	state_of(p)->in_value = true;
	append(&state_of(p)->value, data, len);
	return 0;
}

static int on_headers(http_parser *p)
{
	const char *method = http_method_str(p->method);
	struct http1 *h = state_of(p);

	end_header(h);
	h->keep_alive = http_should_keep_alive(p);
	h->chunked = p->http_major == 1 && p->http_minor;
	call_header(h->call, ":method", method, strlen(method));
	call_begin(h->call);
	return 0;
}

static int on_body(http_parser *p, const char *data, size_t len)
{
	call_input(state_of(p)->call, (const u8 *)data, len);
	return 0;
}

static int on_complete(http_parser *p)
{
	struct http1 *h = state_of(p);

	h->complete = true;
	call_input_end(h->call);
	http_parser_pause(p, 1);
	return 0;
}

static void reset(struct conn *c)
{
	struct http1 *h = c->session;

	*h = (struct http1){ 0 };
	http_parser_init(&h->parser, HTTP_REQUEST);
	h->parser.data = c;
}

static bool http1_open(struct conn *c)
{
	c->session = malloc(sizeof(struct http1));
	if (c->session)
		reset(c);
	return c->session;
}

static ssize_t http1_receive(struct conn *c, const u8 *data, size_t len)
{
	static const http_parser_settings settings = {
		.on_message_begin = on_begin, .on_url = on_value, .on_header_field = on_name,
		.on_header_value = on_value, .on_headers_complete = on_headers, .on_body = on_body,
		.on_message_complete = on_complete,
	};
	struct http1 *h = c->session;
	size_t used;

	if (h->malformed || c->closing)
		return len;
	if (h->complete || (h->call && !call_input_space(h->call)))
		return 0;
	used = http_parser_execute(&h->parser, &settings, (const char *)data, len);
	h->malformed = HTTP_PARSER_ERRNO(&h->parser) != HPE_OK && !h->complete;
	if (h->malformed)
		peer_log(&c->peer, "the connection is closed: its request is not HTTP/1.1: %s",
			 http_errno_description(HTTP_PARSER_ERRNO(&h->parser)));
	return used;
}

/* The call may now accept more input, so schedule the connection if it has unparsed input. */
static bool http1_update(struct call *call)
{
	if (call->conn->in.len)
		conn_schedule(call->conn);
	return true;
}

static void add_head(struct conn *c, struct http1 *h)
{
	struct call *call = h->call;

	buf_printf(&c->out, "HTTP/1.1 %d %s\r\nContent-Type: %s\r\n", call->http_status,
		   http_status_text(call->http_status), call->content_type);
	h->keep_alive &= !c->g->stopping_since;
	if (call_is_stream(call)) {
		h->keep_alive &= h->chunked;
		if (h->chunked)
			buf_printf(&c->out, "Transfer-Encoding: chunked\r\n");
	} else {
		h->chunked = false;
		buf_printf(&c->out, "Content-Length: %zu\r\n", call_unread(call));
	}
	buf_printf(&c->out, "Connection: %s\r\n\r\n", h->keep_alive ? "keep-alive" : "close");
	call->responding = true;
	if (call->head) {
		h->chunked = false;
		call_output_take(call, NULL, call_unread(call));
	}
}

/*
 * Move the call's output to the connection. For a stream, put exactly one message (one line of
 * JSON) in each HTTP chunk, because clients expect that.
 */
static void add_body(struct conn *c, struct http1 *h)
{
	struct call *call = h->call;
	size_t len = min_t(size_t, call_unread(call), CONN_WRITE);

	if (h->chunked && !h->chunk_left) {
		h->chunk_left = output_message_len(&call->out);
		buf_printf(&c->out, "%zx\r\n", h->chunk_left);
	}
	if (h->chunked) {
		len = min(len, h->chunk_left);
		h->chunk_left -= len;
	}
	call_output_take(call, buf_extend(&c->out, len), len);
	if (h->chunked && !h->chunk_left)
		buf_add(&c->out, "\r\n", 2);
}

static bool http1_produce(struct conn *c)
{
	struct http1 *h = c->session;
	struct call *call = h->call;

	if (h->malformed && !c->closing && !(call && call->responding))
		buf_printf(&c->out, "HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n");
	c->closing |= h->malformed || (!call && c->g->stopping_since);
	if (!call || c->closing)
		return true;
	if (h->send_continue && !h->complete && (call->method || call->finished)) {
		buf_printf(&c->out, "HTTP/1.1 100 Continue\r\n\r\n");
		h->send_continue = false;
	}
	if (!call->responding && (call->finished || call_unread(call)))
		add_head(c, h);
	while (call_unread(call) && c->out.len < CONN_WRITE)
		add_body(c, h);
	if (!call->finished || call_unread(call))
		return true;
	if (h->chunked)
		buf_add(&c->out, "0\r\n\r\n", 5);
	h->chunked = false;
	/*
	 * Wait for the whole request, because closing with unread input would reset the connection
	 * and could destroy the response.
	 */
	if (h->complete) {
		c->closing = !h->keep_alive;
		call_detach(call);
		reset(c);
	}
	return true;
}

/* HTTP/1.1 can end a call early only with its connection. */
static bool http1_abort(struct call *call)
{
	return false;
}

static void http1_close(struct conn *c)
{
	free(c->session);
	c->session = NULL;
}

const struct protocol http1_protocol = {
	http1_open, http1_receive, http1_update, http1_produce, http1_abort, http1_close,
};
