/* SPDX-License-Identifier: GPL-2.0 */
/* Connections to a listening socket. None of them can hold up the daemon, or fill its memory. */
#ifndef PBFT_LIB_UTIL_STREAM_SERVER_H
#define PBFT_LIB_UTIL_STREAM_SERVER_H

#include <linux/types.h>
#include <sys/socket.h>

#define PBFT_CONNECTIONS	32	/* one more ends the one that has been quiet longest */

struct pbft_connection {
	int fd;			/* -1: the place is free */
	u8 *in, *out;
	size_t in_len, out_len;
	u64 active;
	bool listens;		/* it waits for what the owner has to tell, and is the last to be ended */
	bool ends;		/* when all is sent */
};

struct pbft_server {
	/* Return how many bytes at the start of c->in are dealt with; 0: more must come. */
	size_t (*request)(struct pbft_server *s, struct pbft_connection *c);
	size_t request_max;
	int listener;
	int fd;			/* readable: pbft_server_poll() */
	struct pbft_connection connection[PBFT_CONNECTIONS];
};

/* The first three members are set. Return 0, or -errno and the listener is closed. */
int pbft_server_open(struct pbft_server *s);
/* The same with a new listener: TCP, at @at. */
int pbft_server_listen(struct pbft_server *s, const struct sockaddr_storage *at);
void pbft_server_close(struct pbft_server *s);
void pbft_server_poll(struct pbft_server *s);
/* A connection that does not take what it is sent is ended. */
void pbft_server_send(struct pbft_server *s, struct pbft_connection *c, const void *data,
		      size_t len);

#endif /* PBFT_LIB_UTIL_STREAM_SERVER_H */
