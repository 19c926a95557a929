/* SPDX-License-Identifier: GPL-2.0 */
/*
 * SHA-256, provided by each host (kernel crypto, libcrypto). Besides memory, it is the only service
 * that the core needs from its host.
 */
#ifndef PBFT_CORE_BASE_HASH_H
#define PBFT_CORE_BASE_HASH_H

#include "types.h"

struct pbft_iov {
	const void *base;
	size_t len;
};

/**
 * pbft_hash() - SHA-256 over the concatenation of @cnt pieces, at least one
 *
 * Context: any in which the host calls the core, softirq included; does not sleep and cannot fail.
 */
void pbft_hash(struct pbft_digest *out, const struct pbft_iov *iov,
	       unsigned int cnt);

#endif /* PBFT_CORE_BASE_HASH_H */
