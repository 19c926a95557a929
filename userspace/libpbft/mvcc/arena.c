// SPDX-License-Identifier: GPL-2.0
/* An arena allocator. It holds one response or one set of watch events, and is freed as a whole. */
#include "lib/util/huge_pages.h"
#include "priv.h"

#define BLOCK_MIN	512
#define BLOCK_MAX	(256 * 1024)

struct mvcc_block {
	struct mvcc_block *next;
	size_t used, size;
	u8 bytes[] __aligned(8);
};

/*
 * Add a block of at least @least bytes. A large allocation gets a block of its own, which is linked
 * behind the current one, so that small allocations keep using the current block.
 */
static struct mvcc_block *add_block(struct mvcc_arena *a, size_t least)
{
	const size_t usual = min_t(size_t, max_t(size_t, a->total, BLOCK_MIN), BLOCK_MAX);
	const bool large = least > usual / 2;
	const size_t size = large ? least : usual;
	struct mvcc_block **link = large && a->blocks ? &a->blocks->next : &a->blocks;
	struct mvcc_block *b;

	if (size > a->limit - a->total) {
		a->err = -EFBIG;
		return NULL;
	}
	b = malloc(sizeof(*b) + size);
	if (!b) {
		a->err = -ENOMEM;
		return NULL;
	}
	pbft_prefer_huge_pages(b, sizeof(*b) + size);
	*b = (struct mvcc_block){ .next = *link, .size = size };
	*link = b;
	a->total += size;
	return b;
}

void *mvcc_alloc(struct mvcc_arena *a, size_t size)
{
	struct mvcc_block *b = a->blocks;

	size = ALIGN(size, 8);
	if (!b || size > b->size - b->used)
		b = add_block(a, size);
	if (!b)
		return NULL;
	b->used += size;
	return b->bytes + b->used - size;
}

struct pbft_slice mvcc_copy(struct mvcc_arena *a, struct pbft_slice s)
{
	u8 *copy = s.len ? mvcc_alloc(a, s.len + 1) : NULL;

	if (!copy)
		return (struct pbft_slice){ "", 0 };
	copy[s.len] = 0;
	return (struct pbft_slice){ memcpy(copy, s.data, s.len), s.len };
}

/* Double the block *@link, which holds a single array. Return that array, or NULL. */
static void *double_block(struct mvcc_arena *a, struct mvcc_block **link)
{
	const size_t size = (*link)->size;
	const bool fits = size <= a->limit - a->total;
	struct mvcc_block *b = fits ? realloc(*link, sizeof(*b) + 2 * size) : NULL;

	if (!b) {
		a->err = fits ? -ENOMEM : -EFBIG;
		return NULL;
	}
	a->total += size;
	b->size += size;
	b->used += size;
	*link = b;
	return b->bytes;
}

/*
 * Make room in @array for one more element after its @count elements. The capacity is always @count
 * rounded up to a power of two, so it need not be stored.
 */
void *mvcc_grow(struct mvcc_arena *a, void *array, size_t count, size_t size)
{
	void *larger;

	if (count & (count - 1))
		return array;
	/* A large array grows in its own block, because its old copies would take as much again. */
	for (struct mvcc_block **b = &a->blocks; count * size > BLOCK_MAX && *b; b = &(*b)->next)
		if ((*b)->bytes == array)
			return double_block(a, b);
	larger = mvcc_alloc(a, (count ? 2 * count : 1) * size);
	return larger && count ? memcpy(larger, array, count * size) : larger;
}

void mvcc_arena_free(struct mvcc_arena *a)
{
	while (a->blocks) {
		struct mvcc_block *b = a->blocks;

		a->blocks = b->next;
		free(b);
	}
	*a = (struct mvcc_arena){ .limit = a->limit };
}
