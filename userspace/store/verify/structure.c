// SPDX-License-Identifier: GPL-2.0
/*
 * Verifies LMDB's own structures, which LMDB trusts and has no function to check. Some of their
 * fields only a writer uses, so reading all records does not show that they are wrong. This reads
 * the file format of LMDB 0.9. A short file raises SIGBUS, so only the precheck's child calls it.
 */
#include <errno.h>
#include <sys/mman.h>
#include "store/store.h"

#define META_PAGES	2
#define DEPTH_MAX	32

enum { BRANCH = 1, LEAF = 2, OVERFLOW = 4, KINDS = 0x7f };	/* flags of a page */
enum { BIG_VALUE = 1, SUBTABLE = 2 };				/* flags of a leaf's node */

struct page {
	size_t number;
	u16 pad, flags;
	union {
		struct {
			u16 lower, upper;	/* the unused space between @nodes and the nodes */
		};
		u32 length;			/* of an overflow page, in pages */
	};
	u16 nodes[];
};

struct node {
	u32 size;	/* of the value, or in a branch the low bits of the child's number */
	u16 flags;	/* in a branch, the high bits of that number */
	u16 key_size;
	u8 key[];
} __packed;

struct table {
	u32 pad;
	u16 flags, depth;
	size_t branches, leaves, overflows, entries, root;
} __packed;

struct meta {
	u32 magic, version;
	size_t address, map_size;
	struct table free, main;
	size_t last_page, txn;
} __packed;

struct walk {
	const u8 *map;
	size_t page_size, pages;
	unsigned long *taken;	/* the pages that a table or the list of free pages has */
	bool in_free_list;
};

static bool take(struct walk *w, size_t first, size_t count)
{
	if (first < META_PAGES || first >= w->pages || !count || count > w->pages - first)
		return false;
	for (; count--; first++) {
		if (test_bit(first, w->taken))
			return false;
		__set_bit(first, w->taken);
	}
	return true;
}

static const struct page *take_page(struct walk *w, size_t number, u16 kind)
{
	const struct page *p;

	if (!take(w, number, 1))
		return NULL;
	p = (const void *)(w->map + number * w->page_size);
	return p->number == number && (p->flags & KINDS) == kind ? p : NULL;
}

static size_t number_at(const u8 *data, size_t index)
{
	size_t number;

	memcpy(&number, data + index * sizeof(number), sizeof(number));
	return number;
}

/* A record of free pages has their count, and then their numbers. */
static bool take_free_pages(struct walk *w, const u8 *value, size_t size)
{
	if (size < sizeof(size_t) || number_at(value, 0) >= size / sizeof(size_t))
		return false;
	for (size_t i = number_at(value, 0); i; i--)
		if (!take(w, number_at(value, i), 1))
			return false;
	return true;
}

static bool table_is_sound(struct walk *w, const struct table *t);

/* @room bytes remain in the page after the key of the leaf's node @n. */
static bool value_is_sound(struct walk *w, const struct node *n, size_t room)
{
	const u8 *value = n->key + n->key_size;
	const struct page *p;

	if (n->flags > SUBTABLE || room < (n->flags == BIG_VALUE ? sizeof(size_t) : n->size))
		return false;
	if (n->flags == SUBTABLE)
		return n->size == sizeof(struct table) && table_is_sound(w, (const void *)value);
	if (n->flags == BIG_VALUE) {
		p = take_page(w, number_at(value, 0), OVERFLOW);
		if (!p || (u64)p->length * w->page_size < (u64)n->size + sizeof(*p) ||
		    (p->length > 1 && !take(w, p->number + 1, p->length - 1)))
			return false;
		value = (const u8 *)p->nodes;
	}
	return !w->in_free_list || take_free_pages(w, value, n->size);
}

static bool tree_is_sound(struct walk *w, size_t number, u32 depth)
{
	const struct page *p = take_page(w, number, depth > 1 ? BRANCH : LEAF);
	size_t lowest = w->page_size;

	if (!p || p->lower <= sizeof(*p) || p->lower > p->upper || p->upper > w->page_size)
		return false;
	for (u32 i = 0; i < (p->lower - sizeof(*p)) / sizeof(*p->nodes); i++) {
		const struct node *n = (const void *)((const u8 *)p + p->nodes[i]);
		const size_t key = p->nodes[i] + sizeof(*n);

		if (key > w->page_size || n->key_size > w->page_size - key)
			return false;
		if (!(depth > 1 ? tree_is_sound(w, n->size | (u64)n->flags << 32, depth - 1) :
				  value_is_sound(w, n, w->page_size - key - n->key_size)))
			return false;
		lowest = min_t(size_t, lowest, p->nodes[i]);
	}
	return lowest == p->upper;
}

static bool table_is_sound(struct walk *w, const struct table *t)
{
	if (t->root == SIZE_MAX)
		return !t->entries;
	return t->depth && t->depth <= DEPTH_MAX && tree_is_sound(w, t->root, t->depth);
}

static bool file_is_sound(struct walk *w)
{
	const struct meta *a = (const void *)(w->map + sizeof(struct page));
	const struct meta *b = (const void *)((const u8 *)a + w->page_size);
	const struct meta *last = a->txn < b->txn ? b : a;

	if (!table_is_sound(w, &last->main))
		return false;
	w->in_free_list = true;
	return table_is_sound(w, &last->free);
}

int pbft_store_verify_structure(struct pbft_store *st)
{
	struct walk w = { 0 };
	MDB_envinfo info;
	MDB_stat stat;
	int fd, major, err = 0;

	mdb_version(&major, NULL, NULL);
	if (major || __BYTE_ORDER__ != __ORDER_LITTLE_ENDIAN__)
		return pbft_store_verify(st);
	mdb_env_get_fd(st->env, &fd);
	mdb_env_info(st->env, &info);
	mdb_env_stat(st->env, &stat);
	w.page_size = stat.ms_psize;
	w.pages = info.me_last_pgno + 1;
	w.map = mmap(NULL, w.pages * w.page_size, PROT_READ, MAP_SHARED, fd, 0);
	if (w.map == MAP_FAILED)
		return pbft_store_fail(st, "map the database", errno);
	w.taken = calloc(w.pages / 8 + sizeof(long), 1);
	if (!w.taken)
		err = pbft_store_no_memory(st, "the check");
	else if (!file_is_sound(&w))
		err = pbft_store_damaged(st, "its B-tree is broken");
	free(w.taken);
	munmap((void *)w.map, w.pages * w.page_size);
	return err;
}
