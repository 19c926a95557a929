/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Scrubbing checks the stored bytes, page by page, against the Merkle tree of a certified snapshot,
 * and repairs damaged entries from a peer's copy of the page.
 *
 * It does not change the logical state, because it writes only records that differ from their
 * certified contents. pbftd/app/recovery.c decides when to scrub and which peers to ask.
 */
#ifndef PBFT_STORE_VERIFY_SCRUB_H
#define PBFT_STORE_VERIFY_SCRUB_H

#include "store/store.h"

/* The kinds of damage to a page. */
enum pbft_scrub_damage {
	PBFT_SCRUB_BYTES = 1,	/* values, replies or sessions do not match their digests */
	PBFT_SCRUB_DIGESTS = 2,	/* the stored digests of the entries' values are wrong */
	PBFT_SCRUB_NODE = 4,	/* the stored digest of the page is wrong */
};

/*
 * Write and delete records in the open transaction. A repair is not a change of the state, so these
 * functions bypass the undo log.
 */
int pbft_scrub_put(struct pbft_store *st, MDB_dbi dbi, const void *key, size_t klen,
		   const void *val, size_t vlen);
int pbft_scrub_del(struct pbft_store *st, MDB_dbi dbi, const void *key, size_t klen);

/* Do the page digests of the snapshot @s hash to its root digest? */
bool pbft_scrub_tree(const struct pbft_snapshot *s);

/*
 * Check the entries of @page against the digest @want, reading them from the view @v (NULL: the
 * open transaction). Unlike pbft_scrub_page(), this ignores the page digest stored in the database.
 */
int pbft_scrub_entries(struct pbft_store *st, const struct pbft_store_view *v, u32 page,
		       const struct pbft_tree_node *want, u64 *bytes);
/* The same for the current state, and the digest that it should have. */
int pbft_scrub_current(struct pbft_store *st, u32 page);
/* Like pbft_scrub_entries(), but trust the stored digests of values and replies. */
int pbft_scrub_digests(struct pbft_store *st, const struct pbft_store_view *v, u32 page,
		       const struct pbft_tree_node *want);
/*
 * Check @page of the snapshot @s for damage. Return 0, a mask of enum pbft_scrub_damage, or -ENOMEM
 * with a message in st->err. *@bytes is set to the number of bytes checked.
 */
int pbft_scrub_page(struct pbft_store *st, const struct pbft_snapshot *s, u32 page,
		    u64 *bytes);

enum pbft_scrub_table {
	PBFT_SCRUB_KEYS,
	PBFT_SCRUB_SESSIONS,
	PBFT_SCRUB_REPLIES,
	PBFT_SCRUB_TABLES,
	PBFT_SCRUB_INDEX,	/* only for a sweep; its strays are entries in the wrong page */
};

/* The position of a scan for strays: database records that no Merkle page lists in its index. */
struct pbft_scrub_walk {
	enum pbft_scrub_table table;
	u8 key[PBFT_LEAF_KEY_MAX];
	u32 klen;		/* length of @key; 0 at the start of @table */
};

typedef void pbft_stray_fn(void *arg, u32 page, bool repaired);

/**
 * pbft_scrub_strays() - check the next @max entries of a table for any that the page index lacks
 * @s: the snapshot to read, or NULL for the open transaction
 * @bad: called with the page of each such entry (a stray)
 *
 * A stray in a snapshot is also removed from the current state if it is a stray there too. Return 1
 * if entries or tables remain, 0 at the end, or a fatal -errno with st->err.
 */
int pbft_scrub_strays(struct pbft_store *st, const struct pbft_snapshot *s,
		      struct pbft_scrub_walk *w, u64 max, pbft_stray_fn *bad, void *arg);

/* One pass over the committed state, in which another thread may look for damage. */
struct pbft_scrub_pass {
	DECLARE_BITMAP(suspect, PBFT_TREE_PAGES);	/* pages that seem to be damaged */
	u32 suspects;		/* their number */
	u32 page;		/* the next page to check */
	struct pbft_scrub_walk walk;
	/* A read-only store that shares nothing with the real one but the LMDB environment. */
	struct pbft_store reader;
};

/* Prepare a pass over the database of @st, which must outlive it. Return NULL without memory. */
struct pbft_scrub_pass *pbft_scrub_begin(const struct pbft_store *st);
/*
 * Check at least one page, and go on for @ns nanoseconds. Nothing is written, and no transaction
 * stays open. Return false if the pass is complete.
 */
bool pbft_scrub_step(struct pbft_scrub_pass *p, u64 ns);
void pbft_scrub_end(struct pbft_scrub_pass *p);	/* @p may be NULL */

/**
 * pbft_scrub_repair() - repair the damaged entries of @page
 * @s: the snapshot in which the damage was found
 * @data: the page's encoding, verified against @s's tree
 * @len: its length in bytes
 *
 * If the page has changed since @s, only its unchanged entries are repaired. Return 1 if the whole
 * page is correct, 0 if it must be checked again in a later snapshot, or a fatal -errno with
 * st->err.
 */
int pbft_scrub_repair(struct pbft_store *st, const struct pbft_snapshot *s, u32 page,
		      const void *data, u64 len);
/* Rewrite the stored digests of @page and its siblings from the Merkle tree in memory. */
int pbft_scrub_repair_node(struct pbft_store *st, u32 page);

#endif /* PBFT_STORE_VERIFY_SCRUB_H */
