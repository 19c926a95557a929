/* SPDX-License-Identifier: GPL-2.0 */
/* The listening sockets of a gateway. */
#ifndef PBFT_GATEWAY_COMMON_LISTEN_H
#define PBFT_GATEWAY_COMMON_LISTEN_H

#include <linux/types.h>

/*
 * Open a listening socket. @where is an address for parse_address(), or the path of a Unix socket,
 * which contains a '/'. Unless @remote_refusal is NULL, an address other than loopback is refused
 * with that reason. Return the descriptor, or -1 with an error message in @err.
 */
int listen_on(const char *where, u16 default_port, const char *remote_refusal, char *err,
	      size_t errlen);
/* If @where is the path of a Unix socket, remove that file. */
void listen_end(const char *where);

#endif /* PBFT_GATEWAY_COMMON_LISTEN_H */
