/* SPDX-License-Identifier: GPL-2.0 */
/* The ledger's Merkle tree, as RFC 6962 defines it. Only its right edge is kept. */
#ifndef PBFT_LIB_LEDGER_TREE_H
#define PBFT_LIB_LEDGER_TREE_H

#include "core/base/hash.h"
#include "lib/ops/mvcc.h"
#include "statement.h"

/*
 * The roots of the complete subtrees that make up a tree of @size leaves, from the largest to the
 * smallest. In reverse order they are also the inclusion proof of the next leaf.
 */
struct pbft_frontier {
	u64 size;
	struct pbft_digest root[64];
};

static inline u32 pbft_frontier_roots(const struct pbft_frontier *f)
{
	return __builtin_popcountll(f->size);
}

/* Append a leaf. The size must be below S64_MAX. */
void pbft_frontier_add(struct pbft_frontier *f, struct span leaf);
struct pbft_statement pbft_frontier_head(const struct pbft_frontier *f);
bool pbft_frontier_has_head(const struct pbft_frontier *f, struct pbft_statement head);

#define PBFT_FRONTIER_MAX	(8 + 63 * PBFT_DIGEST_LEN)

/* The encoding in the state and in results is the size(8), and the roots. */
void pbft_frontier_put(struct pbft_kv_writer *w, const struct pbft_frontier *f);
void pbft_frontier_get(struct mvcc_reader *r, struct pbft_frontier *f);

/* In a text, each root is a line of base64. The size comes from elsewhere. */
void pbft_frontier_print(struct buf *out, const struct pbft_frontier *f, bool reverse);
bool pbft_frontier_parse(struct pbft_frontier *f, u64 size, struct span *rest, bool reverse);

#endif /* PBFT_LIB_LEDGER_TREE_H */
