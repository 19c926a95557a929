/* SPDX-License-Identifier: GPL-2.0 */
/* The journal's layout on disk (see journal.h), and what the files that implement it share. */
#ifndef PBFT_CORE_JOURNAL_LAYOUT_H
#define PBFT_CORE_JOURNAL_LAYOUT_H

#include "journal.h"
#include "record.h"
#include "core/base/hash.h"

#define SUPER_MAGIC	0x4c4e524a54464250ull	/* "PBFTJRNL" */
#define FRAME_MAGIC	0x4d524650u		/* "PFRM" */
/* "PFRB": a frame whose digest covers clients' operations only through their digests (frame.c). */
#define FRAME_MAGIC_BRIEF 0x42524650u
/* A frame's digest skips only client operations of at least this many bytes (frame.c). */
#define FRAME_OMIT_MIN	64
#define VERSION_FIRST	2
/*
 * A superblock generation that is a multiple of this value marks a journal that was created for a
 * new epoch and has never been opened. Replay then skips the search for lost records, because there
 * cannot be any.
 */
#define UNOPENED	BIT_ULL(32)
#define RING_AT		(2ull * PBFT_JOURNAL_BLOCK)

#define TOO_SMALL "the journal is too small: it needs at least 16 MB, and at least 14 times the log window times the largest batch size; give a larger --journal-size, and move an existing journal away only if the cluster works without this replica"

struct super_disk {
	__le64 magic;
	__le32 version;
	__le32 self;
	__le64 cluster;
	__le32 epoch;
	__le32 n;
	__le64 generation;
	__le64 size;
	__le64 start;
	struct pbft_digest start_chain;
	u8 nonce[PBFT_JOURNAL_NONCE];
	struct pbft_digest digest;	/* covers all preceding fields */
} __packed __aligned(8);

struct frame_disk {
	__le32 magic;
	__le32 len;		/* bytes of this header and the records */
	__le64 pos;
	__le64 synced;		/* the journal was durable up to here when this frame was written */
	u8 nonce[PBFT_JOURNAL_NONCE];	/* distinguishes our frames from an older journal's */
	struct pbft_digest prev;
	struct pbft_digest digest;	/* covers the other fields and the records: see frame.c */
	u8 records[];
} __packed __aligned(8);

#define FRAME_MAX	ALIGN(sizeof(struct frame_disk) + PBFT_RECORD_MAX, PBFT_JOURNAL_BLOCK)
/*
 * Maximum number of byte ranges, including the header, that are hashed for the digest of one
 * journal frame. The ranges are not contiguous: long client operations are skipped, because the
 * frame already contains their digests (frame.c).
 */
#define FRAME_PIECES	(2 + FRAME_MAX / (sizeof(struct pbft_entry) + \
					  sizeof(struct pbft_request) + FRAME_OMIT_MIN))

static inline u64 place(const struct pbft_journal *j, u64 pos)
{
	return RING_AT + pos % j->size;
}

static inline u64 ring_size(u64 bytes)
{
	return (bytes - RING_AT) & ~(u64)(PBFT_JOURNAL_BLOCK - 1);
}

/*
 * Return the position for a frame of @len bytes. That is @pos, unless the frame would cross the end
 * of the ring; it then goes to the ring's start.
 */
static inline u64 frame_pos(const struct pbft_journal *j, u64 pos, u32 len)
{
	u64 left = j->size - pos % j->size;

	return len <= left ? pos : pos + left;
}

/* superblock.c */
int pbft_super_write(struct pbft_journal *j);
int pbft_super_write_both(struct pbft_journal *j);
int pbft_super_invalidate(struct pbft_journal *j);
void pbft_journal_seed(struct pbft_journal *j, const u8 *nonce);

/* frame.c */
void pbft_frame_seal(struct pbft_journal *j);
bool pbft_frame_intact(struct pbft_journal *j);

#endif /* PBFT_CORE_JOURNAL_LAYOUT_H */
