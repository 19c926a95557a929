// SPDX-License-Identifier: GPL-2.0
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "clock.h"
#include "stream_server.h"

#define OUT_MAX		(2u << 20)	/* max. bytes queued for one connection */

static int watch(struct pbft_server *s, int op, int fd, u32 events, struct pbft_connection *c)
{
	struct epoll_event ev = { .events = events, .data.ptr = c };

	return epoll_ctl(s->fd, op, fd, &ev);
}

static void end(struct pbft_server *s, struct pbft_connection *c)
{
	if (c->fd < 0)
		return;
	/*
	 * Remove the socket from epoll explicitly. close() does not do that while a child process
	 * has a copy of the descriptor.
	 */
	watch(s, EPOLL_CTL_DEL, c->fd, 0, c);
	close(c->fd);
	free(c->in);
	buf_free(&c->out);
	*c = (struct pbft_connection){ .fd = -1 };
}

/*
 * Shut @c down, but leave freeing it to the next poll, because the caller may still be using the
 * request that @c holds.
 */
static void abort_connection(struct pbft_connection *c)
{
	shutdown(c->fd, SHUT_RDWR);
	buf_clear(&c->out);
	c->ends = true;
}

static void flush(struct pbft_server *s, struct pbft_connection *c)
{
	ssize_t n = send(c->fd, c->out.data, c->out.len, MSG_NOSIGNAL);

	if (n < 0 && errno != EAGAIN)
		abort_connection(c);
	if (n > 0)
		buf_cut(&c->out, n);
	watch(s, EPOLL_CTL_MOD, c->fd, c->out.len ? EPOLLOUT : EPOLLIN, c);
}

void pbft_server_send(struct pbft_server *s, struct pbft_connection *c, const void *data,
		      size_t len)
{
	if (c->out.len + len > OUT_MAX || buf_add(&c->out, data, len))
		abort_connection(c);
	else
		flush(s, c);
}

static void receive(struct pbft_server *s, struct pbft_connection *c)
{
	const size_t room = s->request_max - c->in_len;
	ssize_t n = room ? recv(c->fd, c->in + c->in_len, room, 0) : 0;

	if (n > 0)
		c->in_len += n;
	else if (!n || errno != EAGAIN)
		c->ends = true;
}

static void handle_requests(struct pbft_server *s, struct pbft_connection *c)
{
	size_t done;

	c->deferred = false;
	while (!c->ends && !c->out.len && (done = s->request(s, c))) {
		c->in_len -= done;
		memmove(c->in, c->in + done, c->in_len);
	}
	if (c->ends && !c->out.len)
		end(s, c);
	else if (c->deferred)	/* the end of the input must not close the connection now */
		watch(s, EPOLL_CTL_MOD, c->fd, 0, c);
}

static void serve(struct pbft_server *s, struct pbft_connection *c)
{
	c->active = now_ns();
	if (c->out.len)
		flush(s, c);
	else
		receive(s, c);
	handle_requests(s, c);
}

void pbft_server_retry(struct pbft_server *s)
{
	for (u32 i = 0; i < PBFT_CONNECTIONS; i++)
		if (s->connection[i].deferred)
			handle_requests(s, &s->connection[i]);
}

static void admit(struct pbft_server *s)
{
	int fd = accept4(s->listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
	struct pbft_connection *c = s->connection, *o;

	if (fd < 0)
		return;
	for (o = c; o < s->connection + PBFT_CONNECTIONS; o++)
		if (o->listens == c->listens ? o->active < c->active : c->listens)
			c = o;
	end(s, c);
	c->fd = fd;
	c->active = now_ns();
	c->in = malloc(s->request_max);
	if (!c->in || watch(s, EPOLL_CTL_ADD, fd, EPOLLIN, c))
		end(s, c);
	else
		serve(s, c);	/* serve it now, before later connections can evict it */
}

/* Handle only one event per call, so that connections cannot delay the daemon's other work. */
void pbft_server_poll(struct pbft_server *s)
{
	struct epoll_event ev;

	if (epoll_wait(s->fd, &ev, 1, 0) != 1)
		return;
	if (ev.data.ptr)
		serve(s, ev.data.ptr);
	else
		admit(s);
}

int pbft_server_open(struct pbft_server *s)
{
	int rc;

	for (u32 i = 0; i < PBFT_CONNECTIONS; i++)
		s->connection[i] = (struct pbft_connection){ .fd = -1 };
	s->fd = epoll_create1(EPOLL_CLOEXEC);
	if (s->fd >= 0 && !watch(s, EPOLL_CTL_ADD, s->listener, EPOLLIN, NULL))
		return 0;
	rc = -errno;
	pbft_server_close(s);
	return rc;
}

int pbft_server_listen(struct pbft_server *s, const struct sockaddr_storage *at)
{
	int fd = socket(at->ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0), one = 1, rc;

	if (fd < 0)
		return -errno;
	s->listener = fd;
	if (!setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one)) &&
	    !bind(fd, (const void *)at, sizeof(*at)) && !listen(fd, SOMAXCONN))
		return pbft_server_open(s);
	rc = -errno;
	close(fd);
	return rc;
}

void pbft_server_close(struct pbft_server *s)
{
	for (u32 i = 0; i < PBFT_CONNECTIONS; i++)
		end(s, &s->connection[i]);
	if (s->fd >= 0)
		close(s->fd);
	close(s->listener);
}
