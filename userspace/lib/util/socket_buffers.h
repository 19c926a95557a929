/* SPDX-License-Identifier: GPL-2.0 */
/* Sizes the buffers of a UDP socket, and explains when the system's limits prevent that. */
#ifndef PBFT_LIB_UTIL_SOCKET_BUFFERS_H
#define PBFT_LIB_UTIL_SOCKET_BUFFERS_H

#include <stdbool.h>
#include <stdio.h>
#include <sys/socket.h>

/* The size of each buffer of a replica's or client's socket. Only queued datagrams use memory. */
#define PBFT_SOCKET_BYTES	(4 << 20)

/* Ask for buffers of @bytes. Without CAP_NET_ADMIN the kernel silently caps them: see socket(7). */
static inline void pbft_socket_buffers_set(int fd, int bytes)
{
	if (setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &bytes, sizeof(bytes)))
		setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &bytes, sizeof(bytes));
	if (setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &bytes, sizeof(bytes)))
		setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &bytes, sizeof(bytes));
}

/* Return the size that was granted for @option, SO_RCVBUF or SO_SNDBUF, or 0 if it is unknown. */
static inline int pbft_socket_buffer(int fd, int option)
{
	socklen_t len = sizeof(int);
	int bytes;

	/* The kernel doubles the size to allow for its overhead, and reports the doubled value. */
	return getsockopt(fd, SOL_SOCKET, option, &bytes, &len) ? 0 : bytes / 2;
}

/* Is a buffer of @fd smaller than @bytes? If so, write a warning with the remedy to @text. */
static inline bool pbft_socket_buffers_short(int fd, int bytes, char *text, size_t size)
{
	const int rx = pbft_socket_buffer(fd, SO_RCVBUF), tx = pbft_socket_buffer(fd, SO_SNDBUF);

	if (rx >= bytes && tx >= bytes)
		return false;
	snprintf(text, size,
		 "the UDP socket has buffers of only %d bytes to receive and %d to send, so datagrams may be lost under load: run `sysctl -w net.core.rmem_max=%d net.core.wmem_max=%d` and restart this program",
		 rx, tx, bytes, bytes);
	return true;
}

#endif /* PBFT_LIB_UTIL_SOCKET_BUFFERS_H */
