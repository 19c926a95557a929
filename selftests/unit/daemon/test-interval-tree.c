// SPDX-License-Identifier: GPL-2.0
/* Compares the interval tree with a linear search. The program's argument is the random seed. */
#include <stdlib.h>
#include <time.h>

#include "apply/interval_tree.h"
#include "../tap.h"

#define NODES	4096
#define FEW	40
#define STEPS	200000

static struct pbft_interval node[NODES], *tree;
static bool inserted[NODES];

/* Keys are short and have few letters, so that many are equal or prefixes of each other. */
static void random_key(struct pbft_leaf_key *key)
{
	key->len = 1 + random() % 4;
	for (u32 i = 0; i < key->len; i++)
		key->b[i] = random() % 4;
}

static bool contains(const struct pbft_interval *n, const struct pbft_leaf_key *key)
{
	return pbft_key_cmp(n->low.b, n->low.len, key->b, key->len) <= 0 &&
	       pbft_key_cmp(n->high.b, n->high.len, key->b, key->len) > 0;
}

/*
 * Remove node @i from the tree if it is in it, and otherwise insert it with random bounds. Some of
 * these intervals are empty, because their bounds are equal or reversed.
 */
static void toggle(u32 i)
{
	if (inserted[i]) {
		pbft_interval_remove(&tree, &node[i]);
	} else {
		random_key(&node[i].low);
		random_key(&node[i].high);
		if (random() % 8)
			memcpy(node[i].high.b, node[i].low.b, 2);
		pbft_interval_insert(&tree, &node[i]);
	}
	inserted[i] = !inserted[i];
}

static void test_random(void)
{
	u32 wrong = 0, hits = 0;

	for (u32 step = 0; step < STEPS; step++) {
		const struct pbft_interval *found;
		struct pbft_leaf_key key;
		bool exists = false;

		toggle(random() % FEW);
		random_key(&key);
		found = pbft_interval_find(tree, key.b, key.len);
		for (u32 i = 0; i < FEW; i++)
			exists |= inserted[i] && contains(&node[i], &key);
		wrong += found ? !inserted[found - node] || !contains(found, &key) : exists;
		hits += exists;
	}
	ok(!wrong && hits && hits < STEPS,
	   "the tree finds an interval exactly if one contains the key (%u of %u keys)",
	   hits, STEPS);
	for (u32 i = 0; i < FEW; i++)
		if (inserted[i])
			toggle(i);
	ok(!tree, "the tree is empty after all intervals are removed");
}

static u32 height(const struct pbft_interval *n)
{
	const u32 left = n ? height(n->child[0]) : 0, right = n ? height(n->child[1]) : 0;

	return n ? 1 + max(left, right) : 0;
}

static void test_equal_intervals(void)
{
	for (u32 i = 0; i < NODES; i++) {
		node[i].low = (struct pbft_leaf_key){ .b = "a", .len = 1 };
		node[i].high = (struct pbft_leaf_key){ .b = "b", .len = 1 };
		pbft_interval_insert(&tree, &node[i]);
	}
	ok(height(tree) < 100, "%u equal intervals make a tree of height %u", NODES, height(tree));
}

int main(int argc, char **argv)
{
	const unsigned int seed = argc > 1 ? atoi(argv[1]) : time(NULL);

	diag("seed %u", seed);
	srandom(seed);
	test_random();
	test_equal_intervals();
	return done_testing();
}
