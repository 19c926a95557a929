/* SPDX-License-Identifier: GPL-2.0 */
/*
 * LtHash16, a homomorphic hash of sets (Bellare and Micciancio, EUROCRYPT 1997; the parameters are
 * those of Lewi, Kim, Maykov and Weis, 2019). Each element is expanded to 1024 numbers of 16 bits,
 * and the hash of a set is the sum of its elements' vectors. An element is therefore added or
 * removed in constant time, and the result does not depend on the order.
 *
 * 65536 copies of an element cancel out, so callers must ensure that elements are distinct.
 */
#ifndef PBFT_STORE_TREE_LTHASH_H
#define PBFT_STORE_TREE_LTHASH_H

#include "core/base/types.h"

#define PBFT_LTHASH_LANES	1024

/* The hash of a set. The empty set's hash is all zero. */
struct pbft_lthash {
	__le16 lane[PBFT_LTHASH_LANES];
};

/*
 * The cipher context that expands an element to its vector. Zero it first; it is not thread-safe.
 */
struct pbft_expander {
	struct evp_cipher_ctx_st *ctx;
};

/* Add or remove the element whose SHA-256 is @element. Return 0 or -ENOMEM. */
int pbft_lthash_update(struct pbft_lthash *h, struct pbft_expander *x,
		       const struct pbft_digest *element, bool remove);
void pbft_expander_free(struct pbft_expander *x);

#endif /* PBFT_STORE_TREE_LTHASH_H */
