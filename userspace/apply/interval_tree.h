/* SPDX-License-Identifier: GPL-2.0 */
/*
 * An interval tree of key ranges, which finds a range that contains a given key in logarithmic
 * time. The caller allocates the nodes. An empty tree is a NULL pointer.
 */
#ifndef PBFT_APPLY_INTERVAL_TREE_H
#define PBFT_APPLY_INTERVAL_TREE_H

#include "store/record.h"

struct pbft_interval {
	struct pbft_interval *child[2];
	const struct pbft_leaf_key *subtree_high;	/* the largest @high in this subtree */
	struct pbft_leaf_key low, high;			/* the range is [low, high) */
};

/* The bounds of @node must not change while it is in the tree. */
void pbft_interval_insert(struct pbft_interval **tree, struct pbft_interval *node);
void pbft_interval_remove(struct pbft_interval **tree, struct pbft_interval *node);
/* Return any interval that contains @key, or NULL. */
struct pbft_interval *pbft_interval_find(struct pbft_interval *tree, const void *key, u32 klen);

#endif /* PBFT_APPLY_INTERVAL_TREE_H */
