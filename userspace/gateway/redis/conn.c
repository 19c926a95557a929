// SPDX-License-Identifier: GPL-2.0
/* Reading from and writing to client connections. */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "gateway/common/startup.h"
#include "lib/util/clock.h"
#include "lib/util/escape.h"
#include "gateway.h"

#define READ_BUDGET		16		/* max. reads per connection and loop pass */
#define OUT_MAX		(256 * 1024)	/* pause commands at this many unsent reply bytes */
#define HELD_MIB	512		/* max. MiB in the buffers of all connections */

/* ---- replies --------------------------------------------------------------------- */

void reply_error(struct conn *c, const char *fmt, ...)
{
	char text[640], line[1000];
	va_list ap;
	char *s;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	for (s = text; *s; s++)
		if (*s == '\r' || *s == '\n')
			*s = ' ';
	buf_printf(&c->out, "-%s\r\n", pbft_escape(line, sizeof(line), text, strlen(text)));
}

void reply_bulk(struct conn *c, const void *s, size_t len)
{
	buf_printf(&c->out, "$%zu\r\n", len);
	buf_add(&c->out, s, len);
	buf_add(&c->out, "\r\n", 2);
}

void reply_text(struct conn *c, const char *s)
{
	reply_bulk(c, s, strlen(s));
}

void reply_map(struct conn *c, uint32_t pairs)
{
	if (c->proto == 3)
		buf_printf(&c->out, "%%%u\r\n", pairs);
	else
		buf_printf(&c->out, "*%u\r\n", 2 * pairs);
}

void reply_nil(struct conn *c)
{
	buf_printf(&c->out, c->proto == 3 ? "_\r\n" : "$-1\r\n");
}

/* ---- opening and closing --------------------------------------------------------- */

/* An outstanding operation keeps @c for up to --timeout, so free the large buffers now. */
static void drop(struct conn *c)
{
	if (c->fd >= 0)
		close(c->fd);
	c->fd = -1;
	buf_free(&c->backlog);
	buf_free(&c->out);
	buf_free(&c->found);
	c->gateway->held -= c->held;
	c->held = 0;
	c->gateway->sweep = true;
}

static void add_conn(struct gateway *f, int fd, const struct peer *peer)
{
	struct conn *c = calloc(1, sizeof(*c));
	struct epoll_event ev = {
		.events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET, .data.ptr = c,
	};

	if (!c || epoll_ctl(f->epoll, EPOLL_CTL_ADD, fd, &ev)) {
		peer_log(peer, "the connection is refused: %s", strerror(errno));
		free(c);
		close(fd);
		return;
	}
	c->gateway = f;
	c->fd = fd;
	c->peer = *peer;
	c->id = ++f->next_id;
	c->proto = 2;
	c->next = f->first;
	if (c->next)
		c->next->prev = c;
	f->first = c;
	f->conns++;
}

/* Ignore a failure to send, because we close the connection anyway. */
static void refuse_conn(int fd, const char *code, const char *text)
{
	dprintf(fd, "-%s %s\r\n", code, text);
	close(fd);
}

void conn_accept(struct gateway *f, int listener)
{
	char why[REFUSAL_SIZE];
	struct peer peer;
	int fd;

	for (int i = 0; i < 64 && (fd = peer_accept(listener, &peer)) >= 0; i++) {
		if (!admission_grants(fd, &peer)) {
			peer_log(&peer, "the connection is refused: %s", admission_refusal(why, &peer));
			refuse_conn(fd, "DENIED", why);
		} else if (f->conns < f->conns_max) {
			add_conn(f, fd, &peer);
		} else {
			f->refused++;
			peer_log(&peer, "the connection is refused: the limit of %u connections is reached",
				 f->conns_max);
			refuse_conn(fd, "ERR", "max number of clients reached");
		}
	}
}

static void free_conn(struct conn *c)
{
	if (c->prev)
		c->prev->next = c->next;
	else
		c->gateway->first = c->next;
	if (c->next)
		c->next->prev = c->prev;
	c->gateway->conns--;
	resp_free(&c->resp);
	buf_free(&c->op);
	buf_free(&c->queue);
	buf_free(&c->marks);
	free(c);
}

void conn_sweep(struct gateway *f)
{
	struct conn *c, *next;

	f->sweep = false;
	for (c = f->first; c; c = next) {
		next = c->next;
		if (c->again)
			conn_run(c);
		if (c->fd < 0 && !c->busy)
			free_conn(c);
	}
}

void conn_drain(struct gateway *f)
{
	const u64 now = now_ns();

	f->stopping = true;
	for (struct conn *c = f->first; c; c = c->next) {
		/* A client may read its replies only after it has sent its whole pipeline. */
		const bool open = c->fd >= 0 && peer_discard_input(c->fd);

		if (c->fd < 0 || c->busy || c->n || c->out.len)
			continue;
		if (!c->close_at) {
			shutdown(c->fd, SHUT_WR);
			c->close_at = now + LINGER_TIME;
		}
		if (!open || now >= c->close_at)
			drop(c);
	}
}

void conn_close_all(struct gateway *f)
{
	struct conn *c;

	for (c = f->first; c; c = c->next) {
		drop(c);
		c->busy = false;
		c->again = false;
	}
	conn_sweep(f);
}

/* ---- the limit on memory --------------------------------------------------------- */

/* A buffer that is emptied in part keeps its memory, of which at least half has been used. */
static size_t held_by(const struct buf *b)
{
	return max(b->len, b->cap / 2);
}

static void count_held(struct conn *c)
{
	const size_t held = held_by(&c->backlog) + held_by(&c->out) + held_by(&c->op) +
			    held_by(&c->queue) + held_by(&c->marks) + held_by(&c->found) +
			    held_by(&c->resp.command);

	c->gateway->held += held - c->held;
	c->held = held;
}

static void discard_backlog(struct conn *c)
{
	buf_free(&c->backlog);
	c->backlog_at = 0;
	c->overflow = true;
}

/* A connection that loses only its backlog still gets its replies, and then an error. */
static void evict(struct conn *c)
{
	if (2 * held_by(&c->backlog) >= c->held) {
		discard_backlog(c);
		count_held(c);
		return;
	}
	peer_log(&c->peer, "the connection is closed: the buffers have reached their limit of %d MiB, and it holds the most",
		 HELD_MIB);
	drop(c);
}

/* This ends, because a closed connection counts for nothing, and so each eviction frees memory. */
static void enforce_limit(struct gateway *f)
{
	while (f->held > (size_t)HELD_MIB << 20) {
		struct conn *worst = f->first;

		for (struct conn *c = f->first; c; c = c->next)
			if (c->held > worst->held)
				worst = c;
		evict(worst);
	}
}

/* ---- input and output ------------------------------------------------------------ */

static void write_out(struct conn *c)
{
	ssize_t n = 0;
	size_t at = 0;

	if (c->out.lost) {
		drop(c);
		return;
	}
	while (at < c->out.len) {
		n = send(c->fd, c->out.data + at, c->out.len - at, MSG_NOSIGNAL);
		if (n < 0)
			break;
		at += n;
	}
	if (n < 0 && errno != EAGAIN && errno != EINTR) {
		drop(c);
		return;
	}
	buf_cut(&c->out, at);
	if (!c->out.len) {
		buf_reset(&c->out);
		if (c->quit)
			drop(c);
	}
}

/* Return false if the connection has used up its reads for this iteration of the event loop. */
static bool consume_budget(struct conn *c)
{
	if (c->turns) {
		c->turns--;
		return true;
	}
	c->again = true;
	c->gateway->sweep = true;
	return false;
}

/* Return the number of bytes received, 0 if none are available, or -1 at the end of the input. */
static ssize_t receive(struct conn *c, void *to, size_t space)
{
	ssize_t n;

	if (!c->readable || !consume_budget(c))
		return 0;
	n = recv(c->fd, to, space, 0);
	if (n > 0)
		return n;
	if (!n || (errno != EAGAIN && errno != EINTR))
		return -1;
	c->readable = false;
	return 0;
}

/*
 * Many Redis clients send a whole pipeline before they read any reply, and would deadlock if we
 * stopped receiving. So keep receiving while our replies are unread. Buffer these commands instead
 * of executing them, because their replies could take far more memory.
 */
static void fill_backlog(struct conn *c)
{
	uint8_t data[64 * 1024];
	ssize_t n;

	while ((n = receive(c, data, sizeof(data))) > 0) {
		if (c->quit || c->overflow)
			continue;
		buf_add(&c->backlog, data, n);
		if (c->backlog.lost)
			discard_backlog(c);
	}
}

static size_t read_backlog(struct conn *c, void *to, size_t space)
{
	const size_t left = c->backlog.len - c->backlog_at, n = left < space ? left : space;

	if (!consume_budget(c))
		return 0;
	memcpy(to, c->backlog.data + c->backlog_at, n);
	c->backlog_at += n;
	if (c->backlog_at > c->backlog.len / 2) {
		buf_cut(&c->backlog, c->backlog_at);
		c->backlog_at = 0;
	}
	if (!c->backlog.len)
		buf_free(&c->backlog);
	return n;
}

/* Read more input into c->in, from the backlog or the socket. Return true if there was any. */
static bool read_in(struct conn *c)
{
	const size_t space = sizeof(c->in) - c->in_len;
	const ssize_t n = c->backlog.len ? (ssize_t)read_backlog(c, c->in + c->in_len, space) :
					   receive(c, c->in + c->in_len, space);

	if (n > 0)
		c->in_len += n;
	c->ended = n < 0;
	return n > 0;
}

/* Return true if a complete command has been parsed. */
static bool next_command(struct conn *c)
{
	enum resp_state state = RESP_MORE;
	size_t used;

	if (c->overflow && !c->have && !c->quit && !c->n) {
		reply_error(c, "ERR the client does not read its replies, and more than %d MiB are buffered for all clients or memory is exhausted: the rest of the pipeline was not executed",
			    HELD_MIB);
		peer_log(&c->peer, "the connection is closed: the client does not read its replies");
		c->quit = true;
	}
	while (!c->have && !c->quit && !c->ended && !c->overflow) {
		state = resp_take(&c->resp, c->in, c->in_len, &used);
		c->in_len -= used;
		memmove(c->in, c->in + used, c->in_len);
		c->gateway->commands += state == RESP_COMMAND;
		if (state == RESP_COMMAND)
			c->have = true;
		else if (state == RESP_MORE && !read_in(c))
			break;
		else if (state == RESP_ERROR)
			break;
	}
	if (state == RESP_ERROR && !c->n) {
		reply_error(c, "ERR Protocol error: %s", c->resp.error);
		peer_log(&c->peer, "the connection is closed: protocol error: %s", c->resp.error);
		c->quit = true;
	}
	return c->have;
}

static void process_commands(struct conn *c)
{
	while (c->fd >= 0 && !c->busy && c->out.len < OUT_MAX) {
		if (!c->gateway->stopping && next_command(c) && command_take(c))
			c->have = false;
		else if (c->n)
			op_send(c, op_answered);
		else if (!c->have || c->gateway->stopping)
			break;
	}
}

void conn_run(struct conn *c)
{
	bool full = true;

	c->again = false;
	c->turns = READ_BUDGET;
	/* One reply to KEYS can exceed the limit while the socket is empty, and so has no event. */
	if (c->fd >= 0 && c->out.len >= OUT_MAX)
		write_out(c);
	while (full && c->fd >= 0 && c->out.len < OUT_MAX) {
		process_commands(c);
		full = c->out.len >= OUT_MAX;
		if (c->fd >= 0)
			write_out(c);
	}
	if (c->fd >= 0 && c->out.len && (c->out.len >= OUT_MAX || c->quit))
		fill_backlog(c);
	/* After the end of the input, close only when all commands have been answered. */
	if (c->fd >= 0 && c->ended && !c->busy && !c->out.len)
		drop(c);
	if (c->fd >= 0)
		count_held(c);
	enforce_limit(c->gateway);
}

void conn_event(struct conn *c, uint32_t events)
{
	if (events & (EPOLLIN | EPOLLRDHUP | EPOLLHUP | EPOLLERR))
		c->readable = true;
	if (c->fd >= 0 && c->out.len)
		write_out(c);
	conn_run(c);
}
