/* SPDX-License-Identifier: GPL-2.0 */
/* The client's header for programs in this tree, which may access struct pbft_cluster's fields. */
#ifndef PBFT_LIBPBFT_CLIENT_H
#define PBFT_LIBPBFT_CLIENT_H

#include <linux/types.h>
#include <pbft/client.h>

#include "lib/config/cluster.h"

/* Believe @replica by itself, because it is this machine's own. */
void pbft_client_trust(struct pbft_client *c, u32 replica);
/* Send from @addr. Call this before the first operation. Return 0 or -errno. */
int pbft_client_bind(struct pbft_client *c, const struct sockaddr_storage *addr, socklen_t len);

#endif /* PBFT_LIBPBFT_CLIENT_H */
