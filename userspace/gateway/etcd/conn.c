// SPDX-License-Identifier: GPL-2.0
/* Reading from and writing to client connections, and closing those that hold too much memory. */
#include <errno.h>
#include <openssl/ssl.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "gateway.h"
#include "lib/cli/cli.h"

#define IO_BUDGET		4	/* max. reads and writes per connection and loop pass */
#define HANDSHAKE_TIME	(10 * NSEC_PER_SEC)
/*
 * While all connections together buffer more than this, those that have neither sent nor received a
 * message for STALL_TIME are closed.
 */
#define STALLED_MAX	(48 * MIB)
#define STALL_TIME	(5 * NSEC_PER_SEC)

void conn_schedule(struct conn *c)
{
	if (list_empty(&c->ready))
		list_add_tail(&c->ready, &c->g->ready);
}

void conn_add(struct gateway *g, int fd, bool tls)
{
	struct conn *c = calloc(1, sizeof(*c));
	struct epoll_event ev = {
		.events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET, .data.ptr = c,
	};
	SSL *ssl = tls ? SSL_new(g->tls) : NULL;

	if (!c || (tls && (!ssl || !SSL_set_fd(ssl, fd))) ||
	    epoll_ctl(g->epoll, EPOLL_CTL_ADD, fd, &ev)) {
		SSL_free(ssl);
		free(c);
		close(fd);
		return;
	}
	if (ssl)
		SSL_set_accept_state(ssl);
	*c = (struct conn){ .g = g, .fd = fd, .ssl = ssl, .active_at = now_ns() };
	INIT_LIST_HEAD(&c->ready);
	INIT_LIST_HEAD(&c->starved);
	INIT_LIST_HEAD(&c->calls);
	INIT_LIST_HEAD(&c->runnable);
	INIT_LIST_HEAD(&c->waiting);
	INIT_LIST_HEAD(&c->wait_large);
	list_add_tail(&c->node, &g->conns);
	g->n_conns++;
}

static void drop(struct conn *c)
{
	struct call *call;

	if (c->fd < 0)
		return;
	if (c->session)
		c->protocol->close(c);
	list_for_each_entry(call, &c->calls, node)
		call_detach(call);
	if (c->ssl && c->closing)
		SSL_shutdown(c->ssl);
	SSL_free(c->ssl);
	c->ssl = NULL;
	close(c->fd);
	c->fd = -1;
	c->g->buffered -= c->out.len;
	buf_free(&c->in);
	buf_free(&c->out);
	conn_schedule(c);
}

/*
 * Close a connection that has not sent a valid request yet, so that such connections cannot lock
 * out real clients.
 */
static bool evict_unused_conn(struct gateway *g)
{
	struct conn *c;

	list_for_each_entry(c, &g->conns, node) {
		if (c->fd >= 0 && !c->has_called) {
			drop(c);
			return true;
		}
	}
	return false;
}

void conn_accept(struct gateway *g, int listener)
{
	for (int i = 0; i < 64; i++) {
		struct sockaddr_storage peer = { 0 };
		socklen_t len = sizeof(peer);
		const int fd = accept4(listener, (struct sockaddr *)&peer, &len,
				       SOCK_NONBLOCK | SOCK_CLOEXEC);

		if (fd < 0)
			return;
		if (g->n_conns < g->conns_max || evict_unused_conn(g)) {
			conn_add(g, fd, g->tls && peer.ss_family != AF_UNIX);
		} else {
			g->refused++;
			close(fd);
		}
	}
}

void conn_event(struct conn *c, u32 events)
{
	/* With TLS, retry reading on any event, because SSL_read() may have waited to write. */
	c->readable |= c->ssl || events & ~EPOLLOUT;
	c->hung_up |= !!(events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR));
	conn_schedule(c);
}

/* ---- input and output: these functions return false to close the connection ------ */

/*
 * Choose HTTP/1 or HTTP/2 by the first bytes of input. An HTTP/2 client always begins with "PRI ",
 * even after ALPN has selected HTTP/2, so the result of ALPN is not needed.
 */
static bool choose_protocol(struct conn *c)
{
	if (c->in.len < 4)
		return true;
	c->protocol = memcmp(c->in.data, "PRI ", 4) ? &http1_protocol : &http2_protocol;
	return c->protocol->open(c);
}

/* Pass the buffered input to the HTTP parser, and keep what it does not consume. */
static bool feed(struct conn *c)
{
	ssize_t used;

	if (!c->protocol && !choose_protocol(c))
		return false;
	if (!c->protocol || !c->in.len)
		return true;
	used = c->protocol->receive(c, c->in.data, c->in.len);
	if (used < 0)
		return false;
	buf_cut(&c->in, used);
	if (!c->in.len)
		buf_reset(&c->in);
	return true;
}

static bool wants_input(const struct conn *c)
{
	return c->readable && (!c->in.len || !c->protocol);
}

static bool receive(struct conn *c)
{
	u8 data[64 * 1024];
	ssize_t n;

	if (!feed(c))
		return false;
	if (!wants_input(c))
		return !c->hung_up || !c->in.len;
	n = c->ssl ? tls_read(c, data, sizeof(data)) : recv(c->fd, data, sizeof(data), 0);
	/* A short read means that the socket is empty. New data will raise another epoll event. */
	if (n < 0 || (!c->ssl && !c->hung_up && (size_t)n < sizeof(data)))
		c->readable = false;
	if (n <= 0)
		return n && errno == EAGAIN;
	buf_add(&c->in, data, n);
	return !c->in.lost && feed(c);
}

static bool transmit(struct conn *c, bool *more)
{
	const size_t before = c->out.len;
	const bool good = before || !c->protocol || c->protocol->produce(c);
	const u8 *data = c->out.len ? c->out.data + c->out_at : NULL;
	const size_t len = c->out.len - c->out_at;
	ssize_t n;

	c->g->buffered += c->out.len - before;
	if (!good || c->out.lost || !len)
		return good && !c->out.lost && !c->closing;
	n = c->ssl ? tls_write(c, data, len) : send(c->fd, data, len, MSG_NOSIGNAL);
	if (n < 0)
		return errno == EAGAIN;
	*more = true;
	c->out_at += n;
	if (c->out_at == c->out.len) {
		c->g->buffered -= c->out.len;
		c->out_at = 0;
		buf_reset(&c->out);
	}
	return true;
}

static bool serve(struct conn *c)
{
	for (int i = 0; i < IO_BUDGET; i++) {
		bool more = false;

		if (!receive(c) || !call_run_all(c) || !transmit(c, &more))
			return false;
		if (!more && !wants_input(c) && list_empty(&c->runnable)) {
			/*
			 * If input is left over, keep the connection on the ready list, because the
			 * HTTP layer may have scheduled the connection to parse that input.
			 */
			if (!c->in.len)
				list_del_init(&c->ready);
			return true;
		}
	}
	conn_schedule(c);
	return true;
}

static void run(struct conn *c)
{
	if (c->fd >= 0 && serve(c))
		return;
	drop(c);
	call_run_all(c);
	list_del_init(&c->ready);
	if (!list_empty(&c->calls))
		return;
	list_del(&c->node);
	list_del(&c->starved);
	c->g->n_conns--;
	free(c);
}

/* ---- limits ---------------------------------------------------------------------- */

/*
 * Of the connections that have been inactive since @since, close the one that holds the most
 * memory. Return false if none is worth closing.
 */
static bool evict(struct gateway *g, u64 since)
{
	struct conn *c, *worst = NULL;
	size_t most = 0;

	list_for_each_entry(c, &g->conns, node) {
		if (c->fd >= 0 && c->active_at <= since && c->buffered + c->out.len > most &&
		    (since == U64_MAX || c->unread || c->out.len || !c->executing)) {
			most = c->buffered + c->out.len;
			worst = c;
		}
	}
	if (most < SMALL_INPUT)
		return false;
	report_error("closing a connection that holds %zu KiB of unread responses or incomplete requests, to free memory: all connections together hold %zu MiB",
		     most >> 10, g->buffered >> 20);
	g->evicted++;
	drop(worst);
	run(worst);
	return true;
}

void conn_run_ready(struct gateway *g)
{
	struct list_head turn;

	INIT_LIST_HEAD(&turn);
	while (!list_empty(&g->ready))
		list_move_tail(g->ready.next, &turn);
	while (!list_empty(&turn)) {
		struct conn *c = list_first_entry(&turn, struct conn, ready);

		list_del_init(&c->ready);
		run(c);
	}
	while (g->buffered > BUFFERED_MAX && evict(g, U64_MAX))
		;
}

void conn_tick(struct gateway *g, u64 now)
{
	struct conn *c;

	list_for_each_entry(c, &g->conns, node) {
		if (c->ssl && !SSL_is_init_finished(c->ssl) && c->active_at + HANDSHAKE_TIME < now)
			drop(c);
		if (c->ping == PING_RECEIVED) {
			c->ping = PING_OVERDUE;
			conn_schedule(c);
		}
	}
	while (g->buffered > STALLED_MAX && now > STALL_TIME && evict(g, now - STALL_TIME))
		;
}

/*
 * Close all connections. Those with requests still executing are freed by a later conn_run_ready().
 */
void conn_close_all(struct gateway *g)
{
	struct conn *c;

	list_for_each_entry(c, &g->conns, node)
		drop(c);
	conn_run_ready(g);
}
