/* SPDX-License-Identifier: GPL-2.0 */
/* A non-blocking stream server. No connection can stall the daemon or exhaust its memory. */
#ifndef PBFT_LIB_UTIL_STREAM_SERVER_H
#define PBFT_LIB_UTIL_STREAM_SERVER_H

#include <linux/types.h>
#include <sys/socket.h>

#include "buf.h"

/*
 * The maximum number of open connections. At this limit, a new connection evicts the one that has
 * been idle longest.
 */
#define PBFT_CONNECTIONS	32

struct pbft_connection {
	int fd;			/* -1: the slot is free */
	u8 *in;
	size_t in_len;
	struct buf out;
	u64 active;
	bool listens;		/* the peer has subscribed to events, so evict it last */
	bool ends;		/* close the connection once all output is sent */
	bool deferred;		/* request() has no answer yet, and awaits pbft_server_retry() */
};

struct pbft_server {
	/* Handle a request at the start of c->in. Return its length, or 0 if it is incomplete. */
	size_t (*request)(struct pbft_server *s, struct pbft_connection *c);
	size_t request_max;
	int listener;
	int fd;			/* call pbft_server_poll() when it is readable */
	struct pbft_connection connection[PBFT_CONNECTIONS];
};

/*
 * Start serving. The caller has set @request, @request_max and @listener. Return 0, or -errno after
 * closing the listener.
 */
int pbft_server_open(struct pbft_server *s);
/* Like pbft_server_open(), but first create a TCP listener at @at. */
int pbft_server_listen(struct pbft_server *s, const struct sockaddr_storage *at);
void pbft_server_close(struct pbft_server *s);
void pbft_server_poll(struct pbft_server *s);
/* Offer the deferred requests to @request again. */
void pbft_server_retry(struct pbft_server *s);
/* Queue @data for @c. The connection is closed if its peer leaves too much output unread. */
void pbft_server_send(struct pbft_server *s, struct pbft_connection *c, const void *data,
		      size_t len);

#endif /* PBFT_LIB_UTIL_STREAM_SERVER_H */
