/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The Merkle tree over the application's state: its shape, encoding and digests.
 *
 * The state has two parts, called spaces: the key-value pairs and the client sessions. Each space
 * is divided into hash buckets, called pages, which are the leaves of the tree. The SHA-256 of an
 * entry's space and key determines its page, except for the events of the service mvcc.
 *
 * - level 0: the root, with one child for each of the 2 spaces
 * - level 1: 2 spaces, with 32 children each
 * - level 2: 64 interior nodes, with 32 pages each
 * - level 3: 2048 pages, with entries sorted by key
 *
 * A parent records each child's digest and sizes, so a replica that trusts the root knows the size
 * of every node before it receives the node. The tree depends only on the entries.
 * Documentation/develop/snapshot-format.rst specifies it byte for byte.
 *
 * The digest of a key-value page derives from a homomorphic hash (lthash.h), which a write updates
 * in constant time. Such a page is called "summed". A page of sessions has a flat hash of the list
 * of its entries. So have all pages in state format 1, which old snapshot files may have.
 */
#ifndef PBFT_STORE_MERKLE_H
#define PBFT_STORE_MERKLE_H

#include <openssl/sha.h>

#include "lib/util/buf.h"
#include "core/base/types.h"
#include "core/base/hash.h"
#include "lthash.h"

#define PBFT_TREE_FANOUT	32
#define PBFT_TREE_SPACE_PAGES	1024
#define PBFT_TREE_SPACES	2
#define PBFT_TREE_PAGES		(PBFT_TREE_SPACES * PBFT_TREE_SPACE_PAGES)
#define PBFT_TREE_MIDS		(PBFT_TREE_PAGES / PBFT_TREE_FANOUT)
#define PBFT_TREE_LEVELS	4
#define PBFT_TREE_PAGE_LEVEL	3
/* State transfer requests this pseudo-level to get a page's index: its keys and value digests. */
#define PBFT_TREE_INDEX_LEVEL	4
/*
 * State transfer requests this pseudo-level to get a page's sketch, a short summary from which a
 * replica finds the entries that differ from its own (pbftd/transfer/sketch.h).
 */
#define PBFT_TREE_SKETCH_LEVEL	5

enum pbft_tree_space {
	PBFT_SPACE_KV,
	PBFT_SPACE_SESSION,
};

struct pbft_tree_node {
	struct pbft_digest digest;
	u64 size;		/* bytes of the node's encoding */
	u64 index;		/* for a page, the size of its list of keys and value digests */
	bool summed;
};

static inline bool pbft_tree_node_eq(const struct pbft_tree_node *a,
				     const struct pbft_tree_node *b)
{
	return a->size == b->size && a->index == b->index && a->summed == b->summed &&
	       pbft_digest_eq(&a->digest, &b->digest);
}

/* The encoding of a node in its parent. */
struct pbft_tree_child {
	struct pbft_digest digest;
	__le64 size;
	/*
	 * For a page, the size of its list of keys and value digests. The top bit is set if the
	 * page's digest is computed from a homomorphic hash.
	 */
	__le64 index;
} __packed __aligned(8);

struct pbft_tree_child pbft_tree_child_of(const struct pbft_tree_node *node);
/* Decode the struct pbft_tree_child at @child, which need not be aligned. */
struct pbft_tree_node pbft_tree_node_of(const void *child);

struct pbft_tree {
	struct pbft_tree_node root;
	struct pbft_tree_node space[PBFT_TREE_SPACES];
	struct pbft_tree_node mid[PBFT_TREE_MIDS];
	struct pbft_tree_node page[PBFT_TREE_PAGES];
};

/* The largest encoding of an interior node, in bytes. */
#define PBFT_TREE_NODE_MAX	(PBFT_TREE_FANOUT * sizeof(struct pbft_tree_child))

/* Return the number of nodes on @level, or 0 if there is no such level. */
u32 pbft_tree_count(u32 level);
struct pbft_tree_node *pbft_tree_node(struct pbft_tree *t, u32 level, u32 index);

/* Return the number of children of a node, and set *@first to the index of the first one. */
u32 pbft_tree_children(u32 level, u32 index, u32 *first);

/* Encode the children of an interior node into @out, and return the length in bytes. */
u32 pbft_tree_encode(struct pbft_tree *t, u32 level, u32 index, void *out);

/*
 * Decode the children of an interior node into @t. Return false, and change nothing, if the
 * encoding does not match the node's size and digest in @t.
 */
bool pbft_tree_decode(struct pbft_tree *t, u32 level, u32 index,
		      const void *data, u64 len);

/*
 * Recompute the interior nodes from the pages' digests. If @changed is not NULL, it marks the level
 * 2 nodes whose pages have changed, and the other level 2 nodes are not recomputed.
 */
void pbft_tree_build(struct pbft_tree *t, const bool changed[PBFT_TREE_MIDS]);
/* Recompute a single interior node. */
void pbft_tree_build_node(struct pbft_tree *t, u32 level, u32 index);

/* Initialize @t as the tree of an empty state. */
void pbft_tree_init(struct pbft_tree *t);

static inline bool pbft_tree_summed(const struct pbft_tree *t)
{
	return t->page[0].summed;
}

/* The rule that assigns keys to pages. It follows from the name of the state's service. */
enum pbft_paging {
	PBFT_PAGING_HASHED,
	PBFT_PAGING_MVCC,
};

static inline enum pbft_paging pbft_paging_of(const char *service)
{
	return strcmp(service, "mvcc") ? PBFT_PAGING_HASHED : PBFT_PAGING_MVCC;
}

/* The key of such an event is 'E', its revision(8) and index(4), both big endian, and this byte. */
#define PBFT_EVENT_MARK		4

/* Is @key that of an event which shares its page with its neighbours in the history? */
static inline bool pbft_is_in_sequence(enum pbft_paging paging, const u8 *key, u32 klen)
{
	return paging == PBFT_PAGING_MVCC && klen == 14 && key[0] == 'E' && key[13] == PBFT_EVENT_MARK;
}

/* Return the page, from 0 to PBFT_TREE_PAGES - 1, that the entry with @key belongs to. */
u32 pbft_tree_page_of(enum pbft_paging paging, enum pbft_tree_space space, const void *key,
		      u32 klen);
/* Does @key belong to @page under any rule? The page's digest settles the rest. */
bool pbft_tree_may_hold(u32 page, const void *key, u32 klen);

static inline enum pbft_tree_space pbft_tree_page_space(u32 page)
{
	return page / PBFT_TREE_SPACE_PAGES;
}

/* The homomorphic hash and sizes of a page of keys. All zero for an empty page. */
struct pbft_summed {
	struct pbft_lthash hash;
	/* The sizes of the page's encoding, and of its list of keys and value digests. */
	u64 size, index;
};

/* The addition or removal of one entry in a page's homomorphic hash. sums.c stores it on disk. */
struct pbft_delta {
	u8 element[PBFT_DIGEST_LEN];
	__le32 vlen;
	__le16 klen;
	__le16 page;		/* page number, with PBFT_DELTA_REMOVE set for a removal */
} __packed;

#define PBFT_DELTA_REMOVE	0x8000

struct pbft_delta pbft_delta_of(u32 page, const void *key, u32 klen, u32 vlen,
				const struct pbft_digest *vhash, bool remove);
/* Apply the addition or removal @d to the page hash @s. Return 0 or -ENOMEM. */
int pbft_summed_update(struct pbft_summed *s, struct pbft_expander *x, const struct pbft_delta *d);
void pbft_summed_node(const struct pbft_summed *s, u32 page, struct pbft_tree_node *out);

/* Computes the digest of one page from its entries, which must be added in key order. */
struct pbft_page_sum {
	struct buf rest;	/* what has not been hashed yet */
	SHA256_CTX sha;
	u64 size, index;	/* sizes of the page's encoding and of its index so far */
	bool is_summed;
	u32 page;
	struct pbft_summed summed;
	struct pbft_expander expander;
};

/*
 * Start computing the digest of @page, reusing the buffer in @s. Unless @summed, even a page of
 * keys gets the flat hash.
 */
void pbft_page_sum_start(struct pbft_page_sum *s, u32 page, bool summed);
void pbft_page_sum_add(struct pbft_page_sum *s, const void *key, u32 klen,
		       u32 vlen, const struct pbft_digest *vhash);
/* Store the page's digest and sizes in @out. Return 0 or -ENOMEM. */
int pbft_page_sum_done(struct pbft_page_sum *s, struct pbft_tree_node *out);
void pbft_page_sum_free(struct pbft_page_sum *s);

/*
 * Return the page's index: the keys, lengths and value digests of the entries added so far. Return
 * NULL if it has become too large to be kept.
 */
const u8 *pbft_page_sum_index(const struct pbft_page_sum *s, u64 *len);
/* Does the untrusted @index of @page match the digest in @want? It must not be summed. */
bool pbft_page_index_ok(u32 page, const struct pbft_tree_node *want,
			const void *index, u64 len);

#endif /* PBFT_STORE_MERKLE_H */
