/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A page's sketch lets a replica fetch only those parts of the page that it lacks. The entries of
 * the encoded page are cut into groups of about 2 KiB, and the sketch has each group's length and
 * checksum. Whether a group ends after an entry depends only on that entry's size and the hash of
 * its key, so a change affects only the groups around it. The root digest of the fetched state
 * salts that hash and the checksum, so a client cannot choose keys that defeat them.
 *
 * A sketch is not certified. It is only a hint, and the page is verified as a whole.
 */
#ifndef PBFT_PBFTD_TRANSFER_SKETCH_H
#define PBFT_PBFTD_TRANSFER_SKETCH_H

#include "store/store.h"

struct pbft_sketch_slot {
	__le32 len;		/* length of a group of entries; 0: unused slot */
	u8 checksum[12];
} __packed;

/*
 * Return the size of a page's sketch. It depends only on @page_size, which the Merkle tree
 * certifies.
 */
u64 pbft_sketch_size(u64 page_size);
/* Return the sketch of an encoded page, which the caller frees, or NULL if memory runs out. */
u8 *pbft_sketch_make(const struct pbft_digest *salt, const u8 *page, u64 len);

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
