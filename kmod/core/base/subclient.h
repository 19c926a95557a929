/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Sub-clients let many processes use one client key. Each registered client with an id up to
 * PBFT_OWNER_MAX owns 127 sub-client ids. A sub-client authenticates with its owner's MAC keys, but
 * has its own address, session and window. Replicas create its state when it is first used.
 *
 * If the cluster file registers a sub-client id, that id is an ordinary client instead.
 */
#ifndef PBFT_CORE_BASE_SUBCLIENT_H
#define PBFT_CORE_BASE_SUBCLIENT_H

#include "types.h"
#include "wire.h"

#define PBFT_SUBCLIENTS		0x78000000u
/* How many client ids share one key: the registered client (index 0) and its sub-clients. */
#define PBFT_KEY_USERS		128u
#define PBFT_OWNER_MAX		0x7ffffu
/* The most bytes that a host's own record of a sub-client takes. */
#define PBFT_HOST_RECORD_MAX	1024u

/*
 * How long a client id stays reserved for (leased to) the one machine that is using it. A HELLO
 * carries its sender's machine id in the view field, and renews that machine's lease. Replicas
 * refuse other machines with a HELLO-ACK whose seq is PBFT_HELLO_BUSY. Machine id 0 takes no lease
 * and ignores existing ones.
 *
 * Leases only keep processes from replacing each other's sessions. Exactly-once execution does not
 * depend on them.
 */
#define PBFT_LEASE_NS		30000000000ULL
#define PBFT_HELLO_BUSY		((u64)S64_MAX)
/* A HELLO with this seq ends its machine's lease instead of renewing it, and is not answered. */
#define PBFT_HELLO_LAST		((u64)S64_MAX)
/*
 * A client of release 0.5.0 may send a HELLO with this session number and a machine id. It gives up
 * sharing its key if replicas answer, so they ignore such a HELLO.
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
