/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The client ids under which replicas submit the requests of unregistered clients
 * (Documentation/internals/open-clients.rst).
 *
 * With the setting OpenClients, each voting replica runs a client for that purpose, called its
 * relay. The relay uses the replica's key and an id from the range below. The core treats it like
 * any other client.
 */
#ifndef PBFT_CORE_BASE_RELAY_IDS_H
#define PBFT_CORE_BASE_RELAY_IDS_H

#include "types.h"

/*
 * A replica submits the requests of unregistered clients under its own client id, which is
 * PBFT_RELAYS plus the replica's serial (its permanent number in the cluster file).
 */
#define PBFT_RELAYS	0x7ffe0000u

static inline bool pbft_is_relay(u32 client)
{
	return client - PBFT_RELAYS <= 0xffff;
}

#endif /* PBFT_CORE_BASE_RELAY_IDS_H */
