/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The on-disk journal, in a file or on a block device. The kernel module, the userspace replica,
 * the simulator and the tool that reads journals share this code. The journal consists of these
 * blocks:
 *
 *	0	superblock		PBFT_JOURNAL_BLOCK bytes
 *	1	superblock		the newer valid one of the two is used
 *	2...	a ring of frames
 *
 * A frame is the unit of writing. It holds records and a digest over itself and the previous frame,
 * so that frames form a hash chain. A position in the journal counts all bytes ever written, and so
 * never wraps. A frame that would cross the end of the ring is written at the ring's start instead.
 * The superblock gives the position at which replay begins.
 *
 * The chain ends where writing stopped. Each frame records up to which position the journal was
 * durable when that frame was written. If a frame beyond the end of the chain records a position
 * after that end, the device has lost acknowledged writes, and some votes are missing from the
 * journal.
 *
 * Old records are not removed individually. When half of the ring is used, compaction appends a
 * copy of all records that are still needed (pbft_persist_all()). From then on, replay begins at
 * that copy.
 *
 * Process context, may sleep; one caller at a time.
 */
#ifndef PBFT_CORE_JOURNAL_JOURNAL_H
#define PBFT_CORE_JOURNAL_JOURNAL_H

#include "core/base/epoch.h"

#define PBFT_JOURNAL_BLOCK	4096
#define PBFT_JOURNAL_MIN	(16ull << 20)
#define PBFT_JOURNAL_NONCE	16
/* First format version that can record votes sent before they are durable. */
#define PBFT_JOURNAL_EARLY	3
/*
 * First format version in which a frame's digest may skip the bytes of clients' operations, and
 * cover only their digests: see frame.c.
 */
#define PBFT_JOURNAL_BRIEF	4
#define PBFT_JOURNAL_LATEST	PBFT_JOURNAL_BRIEF

/* I/O on the journal's file or device. Each call returns 0 if it completed in full, or -errno. */
struct pbft_journal_io {
	int (*read)(void *arg, u64 off, void *buf, u32 len);
	/* NULL if the journal is opened read-only. */
	int (*write)(void *arg, u64 off, const void *buf, u32 len);
	int (*sync)(void *arg);		/* make all earlier writes durable */
	void *arg;
	/*
	 * Write whole blocks from a buffer that begins at a block boundary, and make them durable.
	 * That says nothing about earlier writes. May be NULL.
	 */
	int (*write_durable)(void *arg, u64 off, const void *buf, u32 len);
};

struct pbft_journal_stats {
	u64 records, frames, syncs;
	u64 bytes;		/* bytes of frames written */
	u64 compactions;
	u64 used;		/* bytes of the ring in use */
	u64 size;		/* bytes in the ring */
};

struct pbft_journal {
	struct pbft_journal_io io;
	void *memory;		/* holds @frame, which begins at a block boundary, and @pieces */
	struct pbft_wire_id id;
	u32 self;
	u32 version;
	u8 nonce[PBFT_JOURNAL_NONCE];
	u64 size;		/* bytes in the ring */
	u64 generation;		/* incremented with each superblock write */
	u64 start;		/* position at which replay begins */
	struct pbft_digest start_chain;	/* digest of the frame before @start */
	u64 end;		/* position at which the next frame is written */
	u64 synced;		/* all frames before this position are durable */
	struct pbft_digest chain;	/* digest of the last frame */
	u64 mark;		/* position at which the compaction in progress began; 0: none */
	struct pbft_digest mark_chain;
	bool repeats;		/* the running compaction has begun to copy the live records */
	u8 *frame;		/* the frame that is being filled */
	u32 used;		/* bytes of @frame in use */
	struct pbft_iov *pieces;	/* scratch space for the digest of @frame */
	bool fresh;		/* no replica had used the journal before it was opened */
	u64 replayed;		/* records read by pbft_journal_replay() */
	bool torn;		/* replay found an incomplete write at the end */
	struct pbft_journal_stats stats;
};

/*
 * Limit in bytes on the records that wait to be written. While more are waiting, the host passes
 * the core no input (output_commit.h).
 */
u64 pbft_journal_backlog(const struct pbft_config *cfg);

/*
 * Return the size in bytes that a journal needs so that it never fills up, even with f faulty
 * replicas and a slow disk. That is about 14 times the log window times the largest batch size, and
 * at least PBFT_JOURNAL_MIN.
 */
u64 pbft_journal_need(const struct pbft_config *cfg);

/**
 * pbft_journal_open() - open the journal in a file or device, or create it
 * @j: uninitialised; call pbft_journal_close() on it even after a failure
 * @bytes: size of the file or device
 * @need: pbft_journal_need(); 0 for a caller that only reads
 * @nonce: random bytes for a new journal; NULL: do not create one
 * @why: set to an error message on failure
 *
 * A blank file or device (both superblocks zero, or not yet written) becomes a new journal.
 *
 * Return: 0; -ENOSPC: smaller than @need; -ENODATA: blank, and no @nonce; -EXDEV: the journal of
 * another replica or cluster; -EMEDIUMTYPE: something else is stored here; -EBADMSG: both
 * superblocks are damaged; -ENOMEM; or an I/O error.
 */
int pbft_journal_open(struct pbft_journal *j, const struct pbft_wire_id *id, u32 self,
		      const struct pbft_journal_io *io, u64 bytes, u64 need, const u8 *nonce,
		      const char **why);
void pbft_journal_close(struct pbft_journal *j);

/*
 * Read which cluster and replica a journal belongs to, for offline tools. Return: 0, or an error
 * like those of pbft_journal_open() with a message in *@why.
 */
int pbft_journal_peek(const struct pbft_journal_io *io, struct pbft_wire_id *id, u32 *self,
		      const char **why);

/**
 * pbft_journal_replay() - read all records, oldest first; call it once, after open
 * @fn: called for each record; a non-zero result ends the replay
 *
 * Afterwards the journal is ready for writing. Return: 0; -EUCLEAN: durable records are missing, so
 * the journal must be reset and the replica has lost its votes; -ENOMEM; the result of @fn; or an
 * I/O error.
 */
int pbft_journal_replay(struct pbft_journal *j,
			int (*fn)(void *arg, const struct pbft_record *rec), void *arg,
			const char **why);

/*
 * Upgrade the journal to at least format @version, which older programs refuse to open. All
 * appended records must have been flushed. Return: 0 or -errno.
 */
int pbft_journal_upgrade(struct pbft_journal *j, u32 version);

/*
 * Replace the journal with a new one. Its only record, PBFT_REC_FORGOT, says that the replica has
 * lost its earlier votes. Return: 0 or -errno.
 */
int pbft_journal_reset(struct pbft_journal *j, const u8 *nonce);

/**
 * pbft_journal_begin() - replace a journal with a new one for the epoch of @cfg
 * @cfg: of the replica in that epoch
 * @start: as for pbft_epoch_records()
 * @io: the file or device; it is blank, or holds a journal of this cluster that is not open
 * @bytes: its size; the new journal uses all of it
 * @need: pbft_journal_need()
 * @nonce: random bytes
 * @why: set to an error message on failure
 *
 * A power cut leaves either the old journal or the new one. A journal of this epoch or a later one
 * is left unchanged. A journal with damaged superblocks may have belonged to such an epoch, so its
 * replacement records that votes may be missing (PBFT_REC_FORGOT).
 *
 * Return: 0; -EINVAL: @start is not a checkpoint; or as pbft_journal_open().
 */
int pbft_journal_begin(const struct pbft_config *cfg, const struct pbft_epoch_start *start,
		       const struct pbft_journal_io *io, u64 bytes, u64 need, const u8 *nonce,
		       const char **why);

/*
 * Append the record in @out, a PBFT_OUT_PERSIST. It is written when its frame is full or by
 * pbft_journal_flush(), and is durable after pbft_journal_sync(). Return: 0; -ENOSPC: the ring is
 * full; or an I/O error, after which nothing more may be written.
 */
int pbft_journal_append(struct pbft_journal *j, const struct pbft_out *out);
int pbft_journal_flush(struct pbft_journal *j);
/* Write the frame that is being filled, and make all written frames durable. */
int pbft_journal_sync(struct pbft_journal *j);

/*
 * Is half of the ring used? The caller should then compact the journal, by calling
 * pbft_journal_mark() and then pbft_persist_all().
 */
bool pbft_journal_wants_compaction(const struct pbft_journal *j);
/*
 * Write the current frame, and record that a compaction starts here. The caller must then append
 * all live records.
 */
int pbft_journal_mark(struct pbft_journal *j);
/*
 * Finish a compaction: sync, then free all records before its start. If none is in progress, only
 * sync.
 */
int pbft_journal_reclaim(struct pbft_journal *j);

#endif /* PBFT_CORE_JOURNAL_JOURNAL_H */
