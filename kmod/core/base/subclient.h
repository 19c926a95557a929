/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Sub-clients let many processes use one client key. Each registered client with a small id, the
 * owner, implies 127 further client ids. A sub-client authenticates with its owner's MAC keys, but
 * has its own address, session and window. Replicas create its state when it is first used.
 *
 * An id of this range that is registered itself is an ordinary client.
 */
#ifndef PBFT_CORE_BASE_SUBCLIENT_H
#define PBFT_CORE_BASE_SUBCLIENT_H

#include "types.h"
#include "wire.h"

#define PBFT_SUBCLIENTS		0x78000000u
/* Client ids per key; index 0 is the registered client itself. */
#define PBFT_KEY_USERS		128u
#define PBFT_OWNER_MAX		0x7ffffu

/*
 * The view field of a HELLO names the sender's machine. While that machine holds the lease on a
 * client id, replicas refuse other machines with PBFT_HELLO_BUSY as the seq of the HELLO-ACK. Each
 * HELLO renews the lease. Machine 0 takes no lease and ignores those of others. Leases only keep
 * processes from replacing each other's sessions; exactly-once execution does not depend on them.
 */
#define PBFT_LEASE_NS		30000000000ULL
#define PBFT_HELLO_BUSY		((u64)S64_MAX)
/*
 * A client sends a HELLO with this session number and a machine id to detect old replicas. Releases
 * that support sub-clients ignore such a HELLO, and older ones answer it.
 */
#define PBFT_HELLO_PROBE	1

static inline bool pbft_has_subclients(u32 id)
{
	return id >= PBFT_CLIENT_ID_MIN && id <= PBFT_OWNER_MAX;
}

static inline u32 pbft_subclient(u32 owner, u32 index)
{
	return index ? PBFT_SUBCLIENTS + owner * PBFT_KEY_USERS + index : owner;
}

static inline u32 pbft_subclient_index(u32 id)
{
	return id % PBFT_KEY_USERS;
}

static inline bool pbft_is_subclient(u32 id)
{
	return id >= PBFT_SUBCLIENTS && pbft_subclient_index(id) &&
	       pbft_has_subclients((id - PBFT_SUBCLIENTS) / PBFT_KEY_USERS);
}

/* Return the id whose key @id uses, which is @id itself unless it is a sub-client. */
static inline u32 pbft_subclient_owner(u32 id)
{
	return pbft_is_subclient(id) ? (id - PBFT_SUBCLIENTS) / PBFT_KEY_USERS : id;
}

#endif /* PBFT_CORE_BASE_SUBCLIENT_H */
