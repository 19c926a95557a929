// SPDX-License-Identifier: GPL-2.0
/* Compares the interval tree with a linear search. The program's argument is the random seed. */
#include <stdlib.h>
#include <time.h>

#include "lib/util/interval_tree.h"
#include "store/record.h"
#include "../tap.h"

#define NODES	4096
#define FEW	40
#define STEPS	200000

static struct pbft_interval node[NODES], *tree;
static struct pbft_leaf_key low[FEW], high[FEW];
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
	       (!n->high.b || pbft_key_cmp(n->high.b, n->high.len, key->b, key->len) > 0);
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
		random_key(&low[i]);
		random_key(&high[i]);
		if (random() % 8)
			memcpy(high[i].b, low[i].b, 2);
		node[i].low = (struct pbft_bound){ low[i].b, low[i].len };
		node[i].high = (struct pbft_bound){ random() % 64 ? high[i].b : NULL, high[i].len };
		pbft_interval_insert(&tree, &node[i]);
	}
	inserted[i] = !inserted[i];
}

static void add_to_set(struct pbft_interval *n, void *set)
{
	*(u64 *)set += BIT_ULL(n - node);
}

static void test_random(void)
{
	u32 wrong = 0, hits = 0;

	for (u32 step = 0; step < STEPS; step++) {
		const struct pbft_interval *found;
		struct pbft_leaf_key key;
		u64 exists = 0, visited = 0;

		toggle(random() % FEW);
		random_key(&key);
		found = pbft_interval_find(tree, key.b, key.len);
		for (u32 i = 0; i < FEW; i++)
			exists |= (u64)(inserted[i] && contains(&node[i], &key)) << i;
		pbft_interval_visit(tree, key.b, key.len, add_to_set, &visited);
		wrong += visited != exists;
		wrong += found ? !inserted[found - node] || !contains(found, &key) : !!exists;
		hits += !!exists;
	}
	ok(!wrong && hits && hits < STEPS,
	   "the tree finds exactly the intervals that contain the key (%u of %u keys)",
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
		node[i].low = (struct pbft_bound){ (const u8 *)"a", 1 };
		node[i].high = (struct pbft_bound){ (const u8 *)"b", 1 };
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
