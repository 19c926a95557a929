/* SPDX-License-Identifier: GPL-2.0 */
/* The session key of two nodes, for tests that do not keep their shared secret. */
#ifndef PBFT_TEST_PAIR_KEY_H
#define PBFT_TEST_PAIR_KEY_H

#include <stdlib.h>

#include "lib/crypto/crypto.h"

static inline void pair_key(const struct pbft_pair_id *id, const u8 own_private[32],
			    const u8 own_public[32], const u8 peer_public[32], u8 key_id, bool tx,
			    struct pbft_mac_key *out)
{
	u8 shared[32];

	if (pbft_shared_secret(shared, own_private, peer_public))
		abort();
	pbft_pair_key_shared(id, shared, own_public, peer_public, key_id, tx, out);
}

#endif /* PBFT_TEST_PAIR_KEY_H */
