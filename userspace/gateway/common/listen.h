/* SPDX-License-Identifier: GPL-2.0 */
/* Sockets that only this machine can reach. */
#ifndef PBFT_GATEWAY_COMMON_LISTEN_H
#define PBFT_GATEWAY_COMMON_LISTEN_H

#include <stddef.h>

/*
 * @where is PORT, ADDRESS:PORT with a loopback address, or the path of a Unix socket, which
 * contains a '/'. Return a descriptor, or -1 with an error message in @err.
 */
int listen_on(const char *where, char *err, size_t errlen);
/* Remove the Unix socket, if it is one. */
void listen_end(const char *where);

#endif /* PBFT_GATEWAY_COMMON_LISTEN_H */
