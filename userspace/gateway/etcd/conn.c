// SPDX-License-Identifier: GPL-2.0
/* Reading from and writing to client connections, and closing them. */
#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "gateway.h"
#include "gateway/common/startup.h"

#define IO_BUDGET		4	/* max. reads and writes per connection and loop pass */
#define HANDSHAKE_TIME	(10 * NSEC_PER_SEC)
#define PEER_CHECK_TIME	(5 * NSEC_PER_SEC)
#define TLS_HANDSHAKE	0x16	/* the first byte that a TLS client sends */

void conn_schedule(struct conn *c)
{
	if (list_empty(&c->ready))
		list_add_tail(&c->ready, &c->g->ready);
}

void conn_add(struct gateway *g, int fd, const struct peer *peer, bool probe)
{
	struct conn *c = calloc(1, sizeof(*c));
	struct epoll_event ev = {
		.events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET, .data.ptr = c,
	};

	if (!c || epoll_ctl(g->epoll, EPOLL_CTL_ADD, fd, &ev)) {
		peer_log(peer, "the connection is refused: %s", strerror(errno));
		free(c);
		close(fd);
		return;
	}
	*c = (struct conn){ .g = g, .fd = fd, .peer = *peer, .probe = probe, .opened_at = now_ns() };
	INIT_LIST_HEAD(&c->ready);
	INIT_LIST_HEAD(&c->calls);
	INIT_LIST_HEAD(&c->runnable);
	INIT_LIST_HEAD(&c->waiting);
	INIT_LIST_HEAD(&c->wait_large);
	list_add_tail(&c->node, &g->conns);
	g->n_conns++;
	g->n_probes += probe;
	if (probe)
		return;
	if (!g->tls || peer->local)
		c->trusted_user = admission_grants(fd, &c->peer);
	else if (!tls_accept(c))
		conn_drop(c);
}

void conn_drop(struct conn *c)
{
	struct call *call;

	if (c->fd < 0)
		return;
	if (c->session)
		c->protocol->close(c);
	list_for_each_entry(call, &c->calls, node)
		call_detach(call);
	SSL_free(c->ssl);
	c->ssl = NULL;
	close(c->fd);
	c->fd = -1;
	c->g->n_conns--;
	c->g->n_probes -= c->probe;
	c->g->buffers.bytes -= c->out.len;
	buf_free(&c->in);
	buf_free(&c->out);
	conn_schedule(c);
}

void conn_abort_call(struct call *call)
{
	if (!call->detached && !call->conn->protocol->abort(call))
		conn_drop(call->conn);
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
	if (c->in.data[0] == TLS_HANDSHAKE) {
		peer_log(&c->peer, "the connection is refused: the client uses TLS, and this address does not");
		return false;
	}
	c->protocol = c->probe || memcmp(c->in.data, "PRI ", 4) ? &http1_protocol : &http2_protocol;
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
	/* HTTP/2 leaves only the beginning of a frame in the input. */
	return c->readable && (!c->in.len || c->protocol != &http1_protocol);
}

/* TLS is optional on a Unix socket, which etcd's clients call unix:// or unixs://. */
static bool offers_tls(const struct conn *c)
{
	u8 first;

	return c->g->tls && c->peer.local && !c->ssl && !c->protocol && !c->in.len &&
	       recv(c->fd, &first, 1, MSG_PEEK) == 1 && first == TLS_HANDSHAKE;
}

static bool receive(struct conn *c)
{
	u8 data[64 * 1024];
	ssize_t n;

	if (!feed(c))
		return false;
	if (!wants_input(c))
		return !c->hung_up || !c->in.len;
	if (offers_tls(c) && !tls_accept(c))
		return false;
	n = c->ssl ? tls_read(c, data, sizeof(data)) : recv(c->fd, data, sizeof(data), 0);
	/* A short read means that the socket is empty. New data will raise another epoll event. */
	if (n < 0 || (!c->ssl && !c->hung_up && (size_t)n < sizeof(data)))
		c->readable = false;
	if (n <= 0)
		return n && errno == EAGAIN;
	buf_add(&c->in, data, n);
	return !c->in.lost && feed(c);
}

static void shut_down(struct conn *c)
{
	if (c->ssl)
		SSL_shutdown(c->ssl);
	ERR_clear_error();
	shutdown(c->fd, SHUT_WR);
	c->close_at = now_ns() + LINGER_TIME;
}

static bool transmit(struct conn *c, bool *more)
{
	const size_t before = c->out.len;
	const bool good = before || !c->protocol || c->protocol->produce(c);
	const u8 *data = c->out.len ? c->out.data + c->out_at : NULL;
	const size_t len = c->out.len - c->out_at;
	ssize_t n;

	c->g->buffers.bytes += c->out.len - before;
	if (c->closing && !len)
		shut_down(c);
	if (!good || c->out.lost || !len)
		return good && !c->out.lost;
	n = c->ssl ? tls_write(c, data, len) : send(c->fd, data, len, MSG_NOSIGNAL);
	c->blocked_since = n < 0 ? c->blocked_since ?: now_ns() : 0;
	if (n < 0)
		return errno == EAGAIN;
	*more = true;
	c->out_at += n;
	if (c->out_at == c->out.len) {
		c->g->buffers.bytes -= c->out.len;
		c->out_at = 0;
		buf_reset(&c->out);
	}
	return true;
}

static bool serve(struct conn *c)
{
	for (int i = 0; i < IO_BUDGET; i++) {
		bool more = false;

		if (c->close_at)
			return peer_discard_input(c->fd);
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
	conn_drop(c);
	call_run_all(c);
	list_del_init(&c->ready);
	if (!list_empty(&c->calls))
		return;
	list_del(&c->node);
	free(c);
}

/*
 * One turn of a connection can take tens of megabytes. So beyond the limit the others keep their
 * places in the queue, until the event loop has called limits_enforce().
 */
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
		if (g->buffers.bytes > BUFFERED_MAX)
			break;
	}
	while (!list_empty(&turn))
		list_move_tail(turn.prev, g->ready.next);
}

/* ---- timers, and stopping -------------------------------------------------------- */

/*
 * Watches and renewals never end by themselves. Their clients take this error as the signal to
 * resume elsewhere, so one that does not read need not be waited for.
 */
static void end_streams(struct conn *c, bool late)
{
	struct call *call;

	list_for_each_entry(call, &c->calls, node) {
		if ((!call_is_stream(call) && !call->contender) || call->executing ||
		    (call->answer_by && !call->finished))
			continue;
		if (late && call->finished)
			conn_abort_call(call);
		else
			call_fail(call, -ECANCELED);
	}
}

static void drain(struct conn *c, u64 now)
{
	const bool late = now >= c->g->stopping_since + LINGER_TIME;

	if (late && c->goaway == GOAWAY_ANNOUNCED)
		c->goaway = GOAWAY_DUE;
	if (late && !c->has_called)
		conn_drop(c);
	end_streams(c, late);
	conn_schedule(c);
}

static const char *time_out(const struct conn *c, u64 now)
{
	if (c->ssl && !c->protocol && !SSL_is_init_finished(c->ssl) && c->opened_at + HANDSHAKE_TIME < now)
		return "the TLS handshake has not completed in 10 s";
	if (c->g->peers_checked_at == now && !c->peer.local && peer_has_vanished(c->fd))
		return "the client's machine does not answer";
	return NULL;
}

void conn_tick(struct gateway *g, u64 now)
{
	struct conn *c;

	if (now >= g->peers_checked_at + PEER_CHECK_TIME)
		g->peers_checked_at = now;
	list_for_each_entry(c, &g->conns, node) {
		const char *why = c->fd < 0 ? NULL : time_out(c, now);

		if (why)
			peer_log(&c->peer, "the connection is closed: %s", why);
		if (why || (c->close_at && now >= c->close_at))
			conn_drop(c);
		if (c->ping == PING_RECEIVED) {
			c->ping = PING_OVERDUE;
			conn_schedule(c);
		}
		call_expire_all(c, now);
		if (g->stopping_since)
			drain(c, now);
	}
}

void conn_give_up(struct gateway *g)
{
	struct call *call;
	struct conn *c;

	list_for_each_entry(c, &g->conns, node)
		list_for_each_entry(call, &c->calls, node)
			call_fail(call, -ECANCELED);
}

/*
 * Close all connections. Those with requests still executing are freed by a later conn_run_ready().
 */
void conn_close_all(struct gateway *g)
{
	struct conn *c;

	list_for_each_entry(c, &g->conns, node)
		conn_drop(c);
	conn_run_ready(g);
}
