/* SPDX-License-Identifier: GPL-2.0 */
/*
 * An interval tree of key ranges, which finds a range that contains a given key in logarithmic
 * time. The caller allocates the nodes. An empty tree is a NULL pointer.
 */
#ifndef PBFT_LIB_UTIL_INTERVAL_TREE_H
#define PBFT_LIB_UTIL_INTERVAL_TREE_H

#include <linux/types.h>

/* The caller owns the bytes. A bound whose @b is NULL lies above all keys. */
struct pbft_bound {
	const u8 *b;
	u32 len;
};

struct pbft_interval {
	struct pbft_interval *child[2];
	const struct pbft_bound *subtree_high;	/* the largest @high in this subtree */
	struct pbft_bound low, high;		/* the range is [low, high) */
};

/* The bounds of @node must not change while it is in the tree. */
void pbft_interval_insert(struct pbft_interval **tree, struct pbft_interval *node);
void pbft_interval_remove(struct pbft_interval **tree, struct pbft_interval *node);
/* Return any interval that contains @key, or NULL. */
struct pbft_interval *pbft_interval_find(struct pbft_interval *tree, const void *key, u32 klen);
/* Call @fn for each interval that contains @key. It must not change the tree. */
void pbft_interval_visit(struct pbft_interval *tree, const void *key, u32 klen,
			 void (*fn)(struct pbft_interval *node, void *arg), void *arg);
/* Return the smallest lower bound in a tree that is not empty. */
struct pbft_bound pbft_interval_lowest(const struct pbft_interval *tree);

#endif /* PBFT_LIB_UTIL_INTERVAL_TREE_H */
