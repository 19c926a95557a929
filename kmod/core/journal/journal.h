/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The journal on its medium, a file or a block device: the same for the kernel
 * module, the userspace replica, the simulator and the tool that reads one.
 *
 *	0	superblock		PBFT_JOURNAL_BLOCK bytes
 *	1	superblock		the newer of the two counts
 *	2...	a ring of frames
 *
 * A frame is what one write brings: records, and the digest of all of it and of
 * the frame before, so that frames form a chain. Positions count the bytes ever
 * written and never wrap; a frame does not cross the end of the ring but begins
 * it anew. The superblock says where to begin reading.
 *
 * The end of the chain is where writing stopped. A frame beyond it which says
 * that more had been durable shows that the medium has lost what it had
 * acknowledged: what was promised is not all on record then.
 *
 * Old records are not picked out one by one. When half of the ring is used,
 * everything that must be remembered is written once more (pbft_persist_all()),
 * and reading begins there from then on.
 *
 * Process context, may sleep; one caller at a time.
 */
#ifndef PBFT_CORE_JOURNAL_JOURNAL_H
#define PBFT_CORE_JOURNAL_JOURNAL_H

#include "core/base/epoch.h"

#define PBFT_JOURNAL_BLOCK	4096
#define PBFT_JOURNAL_MIN	(16ull << 20)
#define PBFT_JOURNAL_NONCE	16
#define PBFT_JOURNAL_EARLY	3	/* since this version votes may be missing: EARLY, LOST */

/* The medium. All return 0 or -errno, and do all or nothing that can be told. */
struct pbft_journal_io {
	int (*read)(void *arg, u64 off, void *buf, u32 len);
	/* NULL: the journal is only looked at */
	int (*write)(void *arg, u64 off, const void *buf, u32 len);
	int (*sync)(void *arg);		/* what was written is durable */
	void *arg;
};

struct pbft_journal_stats {
	u64 records, frames, syncs;
	u64 bytes;		/* written, frames only */
	u64 compactions;
	u64 used;		/* of the ring */
	u64 size;		/* of the ring */
};

struct pbft_journal {
	struct pbft_journal_io io;
	struct pbft_wire_id id;
	u32 self;
	u32 version;
	u8 nonce[PBFT_JOURNAL_NONCE];
	u64 size;		/* of the ring */
	u64 generation;		/* of the superblock */
	u64 start;		/* where reading begins */
	struct pbft_digest start_chain;	/* of the frame before */
	u64 end;		/* where the next frame goes */
	u64 synced;		/* everything before is durable */
	struct pbft_digest chain;	/* of the last frame */
	u64 mark;		/* a compaction began here, 0: none does */
	struct pbft_digest mark_chain;
	bool repeats;		/* ... and what comes since has been said before */
	u8 *frame;		/* being made */
	u32 used;		/* bytes of it */
	u64 replayed;		/* records, by pbft_journal_replay() */
	bool torn;		/* ... and a frame at the end was not whole */
	struct pbft_journal_stats stats;
};

/* Records that may wait, in bytes: beyond that the core gets no input (gate.h). */
u64 pbft_journal_backlog(const struct pbft_config *cfg);

/*
 * Bytes of a medium on which the journal is never full, whatever f faulty replicas and a
 * slow disk do: PBFT_JOURNAL_MIN, or about 14 windows of the largest batches.
 */
u64 pbft_journal_need(const struct pbft_config *cfg);

/**
 * pbft_journal_open() - find the journal on a medium, or make one
 * @j: not initialised; pbft_journal_close() it in any case
 * @bytes: of the medium
 * @need: pbft_journal_need(); 0 for who does not write
 * @nonce: random bytes for a new one; NULL: do not make one
 * @why: set to a sentence on failure
 *
 * A blank medium (two superblocks of zeroes, or none yet) becomes a new journal.
 *
 * Return: 0; -ENOSPC: less than @need; -ENODATA: blank, and no @nonce;
 * -EXDEV: the journal of another replica or cluster; -EMEDIUMTYPE: something
 * else is stored here; -EBADMSG: both superblocks are damaged; -ENOMEM; or
 * what the medium says.
 */
int pbft_journal_open(struct pbft_journal *j, const struct pbft_wire_id *id, u32 self,
		      const struct pbft_journal_io *io, u64 bytes, u64 need, const u8 *nonce,
		      const char **why);
void pbft_journal_close(struct pbft_journal *j);

/*
 * Whose journal is this? For who looks at one offline. Return: 0, or as above
 * with a sentence in *@why.
 */
int pbft_journal_peek(const struct pbft_journal_io *io, struct pbft_wire_id *id, u32 *self,
		      const char **why);

/**
 * pbft_journal_replay() - read all records, oldest first; once, after open
 * @fn: called for each; what it returns, if not 0, ends it
 *
 * Afterwards the journal is ready to be written. Return: 0; -EUCLEAN: records
 * that were durable are missing, the journal must be made anew and the replica
 * has forgotten; -ENOMEM; or what @fn or the medium says.
 */
int pbft_journal_replay(struct pbft_journal *j,
			int (*fn)(void *arg, const struct pbft_record *rec), void *arg,
			const char **why);

/*
 * From here on it is of the latest version, which programs refuse that do not know it. Before the
 * first append. Return: 0 or -errno.
 */
int pbft_journal_renew(struct pbft_journal *j);

/* Begin anew; all it says is that there was more: FORGOT. Return: 0 or -errno. */
int pbft_journal_reset(struct pbft_journal *j, const u8 *nonce);

/**
 * pbft_journal_begin() - make the journal on a medium one of the epoch of @cfg
 * @cfg: of the replica in that epoch
 * @start: as for pbft_epoch_records()
 * @io: the medium; it is blank, or has a journal of this cluster that is not open
 * @bytes: of the medium; the new journal uses all of it
 * @need: pbft_journal_need()
 * @nonce: random bytes
 * @why: set to a sentence on failure
 *
 * A power cut leaves the old journal or the new one. A journal of this epoch or a later one stays
 * as it is. One with damaged superblocks may have been such a one: it says FORGOT afterwards.
 *
 * Return: 0; -EINVAL: @start is no checkpoint; or as pbft_journal_open().
 */
int pbft_journal_begin(const struct pbft_config *cfg, const struct pbft_epoch_start *start,
		       const struct pbft_journal_io *io, u64 bytes, u64 need, const u8 *nonce,
		       const char **why);

/*
 * Append a PERSIST. Written when a frame is full or by pbft_journal_flush(),
 * durable after pbft_journal_sync(). Return: 0; -ENOSPC: the ring is full; or what the
 * medium says: nothing more may be written to it after that.
 */
int pbft_journal_append(struct pbft_journal *j, const struct pbft_out *out);
int pbft_journal_flush(struct pbft_journal *j);
int pbft_journal_sync(struct pbft_journal *j);	/* flushes first */

/* Half of the ring is used: time for pbft_journal_mark() and pbft_persist_all(). */
bool pbft_journal_wants_compaction(const struct pbft_journal *j);
/* What is appended from here on says everything again. Flushes. */
int pbft_journal_mark(struct pbft_journal *j);
/* ... and has, and is durable: what came before the mark can go. Without a mark: a sync. */
int pbft_journal_reclaim(struct pbft_journal *j);

#endif /* PBFT_CORE_JOURNAL_JOURNAL_H */
