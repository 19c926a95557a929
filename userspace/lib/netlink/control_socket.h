/* SPDX-License-Identifier: GPL-2.0 */
/* The control socket of a userspace replica: a stream of the netlink family's messages. */
#ifndef PBFT_LIB_NETLINK_CONTROL_SOCKET_H
#define PBFT_LIB_NETLINK_CONTROL_SOCKET_H

#include <stdbool.h>

/* The name of the control socket, which is in the database directory. */
#define PBFT_CONTROL_FILE	"control"
/*
 * The daemon creates this file in the database's directory while the cluster does not need this
 * machine. "pbftctl wait --released" waits for it.
 */
#define PBFT_RELEASED_FILE	"members/released"
#define PBFT_CONTROL_FAMILY	0x10		/* nlmsg_type of messages on the control socket */

/*
 * Seconds to wait for a replica's answer. This is long, because the replica may be waiting for its
 * disk.
 */
extern int pbft_control_timeout;

/*
 * Return a Unix socket that listens at @path if @listens is set, or else is connected to it, or
 * return -errno. @path may be longer than sun_path.
 */
int pbft_control_socket(const char *path, bool listens);

#endif /* PBFT_LIB_NETLINK_CONTROL_SOCKET_H */
