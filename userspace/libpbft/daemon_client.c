// SPDX-License-Identifier: GPL-2.0
/*
 * A daemon is a client of its own cluster. A firewall may admit nothing but the replicas' port, so
 * the daemon must not depend on answers from other machines to an ephemeral port.
 */
#include <errno.h>

#include "client_priv.h"

void pbft_client_trust(struct pbft_client *c, u32 replica)
{
	c->trusted = BIT_ULL(replica);
}

int pbft_client_bind(struct pbft_client *c, const struct sockaddr_storage *addr, socklen_t len)
{
	const struct sockaddr nowhere = { .sa_family = AF_UNSPEC };
	const int fd = c->transport->fd;
	/* The first HELLO has given the socket a port, which connect() releases. */
	const int rc = connect(fd, &nowhere, sizeof(nowhere)) || bind(fd, (const void *)addr, len) ?
		       -errno : 0;

	pbft_client_restart(c, now_ns());
	return rc;
}
