/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A sketch is a summary of a page that lets a replica fetch only the parts that it lacks. The
 * entries of the encoded page are cut into groups of about 2 KiB. The sketch lists each group's
 * length and checksum.
 *
 * Whether a group ends after an entry depends only on that entry's size and the hash of its key. A
 * change therefore affects only the groups around it. That hash and the checksums are salted with
 * the root digest of the fetched state, so a client cannot choose keys that defeat them.
 *
 * The Merkle tree does not cover sketches, so a peer can send a false one. The assembled page is
 * therefore verified as a whole.
 */
#ifndef PBFT_PBFTD_TRANSFER_SKETCH_H
#define PBFT_PBFTD_TRANSFER_SKETCH_H

#include "store/page_reader.h"

struct pbft_sketch_slot {
	__le32 len;		/* length of a group of entries; 0: unused slot */
	u8 checksum[12];
} __packed;

/*
 * Return the size of a page's sketch. It depends only on @page_size, which the Merkle tree
 * certifies.
 */
u64 pbft_sketch_size(u64 page_size);

/* A sketch that is computed step by step. It is all zero at first. */
struct pbft_sketch {
	u64 slots;			/* how many slots are filled in */
	bool complete;
	struct pbft_leaf_key last;	/* the last entry of the last group */
	struct pbft_sketch_slot slot[];
};

/* Are the first @bytes of the slots computed? */
static inline bool pbft_sketch_has(const struct pbft_sketch *s, u64 bytes)
{
	return s->complete || s->slots * sizeof(s->slot[0]) >= bytes;
}

/*
 * Continue @s towards the first @bytes of its slots, but hash only a bounded amount. @page is a new
 * reader of the page, which has @size bytes. Return 0 or -errno.
 */
int pbft_sketch_extend(struct pbft_sketch *s, struct pbft_page_reader *page,
		       const struct pbft_digest *salt, u64 size, u64 bytes);

/**
 * pbft_sketch_prefill() - fill in the parts of a page that we have from a local or earlier copy
 * @sketch: a peer's sketch of the page, which is untrusted
 * @buf: receives the page, and has @size bytes
 * @missing: called for each byte range that is not filled in
 *
 * Return 0, -EBADMSG if the groups do not add up to @size, or another -errno with st->err.
 */
int pbft_sketch_prefill(struct pbft_store *st, u32 page, const struct pbft_digest *salt,
			const void *sketch, u8 *buf, u64 size,
			void (*missing)(void *arg, u64 off, u64 len), void *arg);

#endif /* PBFT_PBFTD_TRANSFER_SKETCH_H */
