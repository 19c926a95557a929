// SPDX-License-Identifier: GPL-2.0
/*
 * The interval tree is a treap, ordered by the lower bounds. A node's priority is a hash of its
 * address, so that the shape of the tree does not depend on the ranges that clients choose.
 */
#include <linux/kernel.h>
#include <string.h>

#include "interval_tree.h"

static int compare(const struct pbft_bound *bound, const void *key, u32 klen)
{
	if (!bound->b || !key)
		return !bound->b - !key;
	return memcmp(bound->b, key, min(bound->len, klen)) ?: (bound->len > klen) - (bound->len < klen);
}

/* Does @a sort after @b? Addresses break ties, because many nodes may have the same lower bound. */
static bool is_after(const struct pbft_interval *a, const struct pbft_interval *b)
{
	const int order = compare(&a->low, b->low.b, b->low.len);

	return order ? order > 0 : (uintptr_t)a > (uintptr_t)b;
}

static u64 priority(const struct pbft_interval *node)
{
	const u64 product = (uintptr_t)node * 0x9e3779b97f4a7c15ull;

	return (product ^ product >> 32) * 0x9e3779b97f4a7c15ull;
}

static void update_subtree_high(struct pbft_interval *node)
{
	node->subtree_high = &node->high;
	for (u32 i = 0; i < 2; i++) {
		const struct pbft_bound *high = node->child[i] ? node->child[i]->subtree_high : NULL;

		if (high && compare(node->subtree_high, high->b, high->len) < 0)
			node->subtree_high = high;
	}
}

/* Make the child on @side the root of the subtree at @link. */
static void rotate(struct pbft_interval **link, bool side)
{
	struct pbft_interval *parent = *link, *child = parent->child[side];

	parent->child[side] = child->child[!side];
	child->child[!side] = parent;
	*link = child;
	update_subtree_high(parent);
}

void pbft_interval_insert(struct pbft_interval **tree, struct pbft_interval *node)
{
	struct pbft_interval *root = *tree;

	if (root) {
		const bool side = is_after(node, root);

		pbft_interval_insert(&root->child[side], node);
		if (priority(root->child[side]) > priority(root))
			rotate(tree, side);
	} else {
		node->child[0] = NULL;
		node->child[1] = NULL;
		*tree = node;
	}
	update_subtree_high(*tree);
}

void pbft_interval_remove(struct pbft_interval **tree, struct pbft_interval *node)
{
	if (*tree == node && (!node->child[0] || !node->child[1])) {
		*tree = node->child[0] ?: node->child[1];
		return;
	}
	if (*tree == node)
		rotate(tree, priority(node->child[1]) > priority(node->child[0]));
	pbft_interval_remove(&(*tree)->child[is_after(node, *tree)], node);
	update_subtree_high(*tree);
}

/*
 * Descend to the left if some interval there ends above @key, and else to the right. No
 * backtracking is needed: if that interval does not contain @key, it begins above @key, and so do
 * all intervals on the right.
 */
struct pbft_interval *pbft_interval_find(struct pbft_interval *tree, const void *key, u32 klen)
{
	while (tree && (compare(&tree->low, key, klen) > 0 || compare(&tree->high, key, klen) <= 0)) {
		struct pbft_interval *left = tree->child[0];

		tree = left && compare(left->subtree_high, key, klen) > 0 ? left : tree->child[1];
	}
	return tree;
}

void pbft_interval_visit(struct pbft_interval *tree, const void *key, u32 klen,
			 void (*fn)(struct pbft_interval *node, void *arg), void *arg)
{
	for (; tree && compare(tree->subtree_high, key, klen) > 0; tree = tree->child[1]) {
		pbft_interval_visit(tree->child[0], key, klen, fn, arg);
		if (compare(&tree->low, key, klen) > 0)
			return;
		if (compare(&tree->high, key, klen) > 0)
			fn(tree, arg);
	}
}

struct pbft_bound pbft_interval_lowest(const struct pbft_interval *tree)
{
	while (tree->child[0])
		tree = tree->child[0];
	return tree->low;
}
