// SPDX-License-Identifier: GPL-2.0
/*
 * Replays the journal. Records are stored in frames, which form a hash chain. Replay follows that
 * chain, and detects an incomplete last write or the loss of durable records.
 */
#include "layout.h"

/* Read the frame at @pos into j->frame. Return: its size on disk; 0: there is no valid frame. */
static int frame_read(struct pbft_journal *j, u64 pos)
{
	struct frame_disk *f = (void *)j->frame;
	u32 magic, len, size;
	int err;

	err = j->io.read(j->io.arg, place(j, pos), f, PBFT_JOURNAL_BLOCK);
	if (err)
		return err;
	len = le32_to_cpu(f->len);
	magic = le32_to_cpu(f->magic);
	if ((magic != FRAME_MAGIC && magic != FRAME_MAGIC_BRIEF) || le64_to_cpu(f->pos) != pos ||
	    memcmp(f->nonce, j->nonce, sizeof(f->nonce)) ||
	    len <= sizeof(*f) || len > FRAME_MAX)
		return 0;
	size = ALIGN(len, PBFT_JOURNAL_BLOCK);
	if (frame_pos(j, pos, size) != pos)
		return 0;
	if (size > PBFT_JOURNAL_BLOCK) {
		err = j->io.read(j->io.arg, place(j, pos) + PBFT_JOURNAL_BLOCK,
				 j->frame + PBFT_JOURNAL_BLOCK, size - PBFT_JOURNAL_BLOCK);
		if (err)
			return err;
	}
	return pbft_frame_intact(j) ? size : 0;
}

/*
 * Read the next frame of the hash chain. It lies directly after the previous frame or, if the
 * journal has wrapped around, at the start of the ring.
 */
static int frame_next(struct pbft_journal *j)
{
	const struct frame_disk *f = (const void *)j->frame;
	u64 at[2] = { j->end, frame_pos(j, j->end, U32_MAX) };
	int size, i;

	for (i = 0; i < 2; i++) {
		if (at[i] - j->start >= j->size)
			continue;
		size = frame_read(j, at[i]);
		if (size < 0)
			return size;
		if (size && pbft_digest_eq(&f->prev, &j->chain)) {
			j->end = at[i];
			return size;
		}
	}
	return 0;
}

/*
 * Compaction appends a copy of all live records. Power cuts may have interrupted it, so replay can
 * find several such copies after the old records. This tracks where the first and the last begin.
 */
struct copies {
	/*
	 * From position @first on, replay has found only records that compaction copied, and no new
	 * record. So the compaction may have been interrupted.
	 */
	bool open;
	u64 first, last;
	struct pbft_digest first_chain, last_chain;
	/*
	 * The position of a compaction's copy of the live records, if that copy is known to be
	 * complete. Otherwise 0.
	 */
	u64 whole;
	struct pbft_digest whole_chain;
};

static void track_copy(const struct pbft_journal *j, struct copies *c,
		       const struct pbft_record *rec, bool begins_frame)
{
	if (!rec->again) {
		if (c->open) {
			c->whole = c->last;
			c->whole_chain = c->last_chain;
		}
		c->open = false;
		return;
	}
	/*
	 * Look for the place where a compaction began to copy the live records: a frame whose first
	 * record is PBFT_REC_REMEMBERS or PBFT_REC_FORGOT. The journal's first frame begins in the
	 * same way, so exclude it.
	 */
	if (!begins_frame || j->end == j->start ||
	    (rec->code != PBFT_REC_REMEMBERS && rec->code != PBFT_REC_FORGOT))
		return;
	c->last = j->end;
	c->last_chain = j->chain;
	if (!c->open) {
		c->first = c->last;
		c->first_chain = c->last_chain;
	}
	c->open = true;
}

/*
 * Reclaim space for the next compaction, which appends a copy of all live records. If replay found
 * a complete copy, start future replays there. If the journal ends in a copy that may be partial,
 * overwrite that copy, because it only repeats earlier records.
 */
static void reclaim_copies(struct pbft_journal *j, const struct copies *c)
{
	if (c->open) {
		j->end = c->first;
		j->chain = c->first_chain;
	}
	if (c->whole) {
		j->start = c->whole;
		j->start_chain = c->whole_chain;
	}
}

static int frame_records(struct pbft_journal *j,
			 int (*fn)(void *arg, const struct pbft_record *rec), void *arg,
			 struct copies *copies)
{
	const struct frame_disk *f = (const void *)j->frame;
	u32 left = le32_to_cpu(f->len) - sizeof(*f);
	const u8 *p = f->records;
	struct pbft_record rec;
	int size, err;

	for (; left; left -= size, p += size) {
		size = pbft_record_get(&j->id, p, left, &rec);
		if (size < 0)
			return size;
		track_copy(j, copies, &rec, p == f->records);
		err = fn(arg, &rec);
		pbft_buf_put(rec.buf);
		if (err)
			return err;
		j->replayed++;
	}
	return 0;
}

/*
 * Return -EUCLEAN if the device has lost writes that were synced. Each frame records in @synced how
 * much of the journal was durable when the frame was written. Replay stopped at j->end, so a later
 * frame with @synced > j->end proves a loss. Old frames from earlier passes over the ring do not
 * match, because their positions are lower.
 */
static int lost_records(struct pbft_journal *j)
{
	const struct frame_disk *f = (const void *)j->frame;
	u64 pos;
	int size;

	for (pos = j->end; pos - j->start < j->size; pos += PBFT_JOURNAL_BLOCK) {
		size = frame_read(j, pos);
		if (size < 0)
			return size;
		if (!size)
			continue;
		if (le64_to_cpu(f->synced) > j->end)
			return -EUCLEAN;
		j->torn = true;
	}
	return 0;
}

/*
 * Follow the chain of frames to its end. If @fn is NULL, only set j->synced to the position that
 * the last frame records as durable.
 *
 * Otherwise pass each record to @fn, and write the frames beyond j->synced again, because they may
 * exist only in the page cache. A sync alone would not write them, because the kernel marks a page
 * clean even if its writeback has failed.
 */
static int walk_chain(struct pbft_journal *j, int (*fn)(void *arg, const struct pbft_record *rec),
		      void *arg, struct copies *copies, const char **why)
{
	const struct frame_disk *f = (const void *)j->frame;
	int size, err;

	j->end = j->start;
	j->chain = j->start_chain;
	for (;;) {
		*why = "the journal cannot be read";
		size = frame_next(j);
		if (size <= 0)
			return size;
		if (!fn)
			j->synced = le64_to_cpu(f->synced);
		err = fn ? frame_records(j, fn, arg, copies) : 0;
		*why = err == -ENOMEM ? "out of memory while replaying the journal" :
		       "the journal holds a record that this replica cannot have written";
		if (err)
			return err;
		*why = "the journal cannot be written";
		if (fn && j->io.write && j->end >= j->synced)
			err = j->io.write(j->io.arg, place(j, j->end), f, size);
		if (err)
			return err;
		j->chain = f->digest;
		j->end += size;
	}
}

int pbft_journal_replay(struct pbft_journal *j,
			int (*fn)(void *arg, const struct pbft_record *rec), void *arg,
			const char **why)
{
	/*
	 * A journal that was created for a new epoch and never opened cannot have lost records.
	 * Skip the search for lost records, because it reads the whole device while clients wait.
	 */
	const bool unopened = !(j->generation % UNOPENED);
	struct copies copies = { .open = false };
	int err = walk_chain(j, NULL, NULL, NULL, why) ?: walk_chain(j, fn, arg, &copies, why);

	if (!err && j->io.write) {
		*why = "the journal cannot be written";
		err = j->io.sync(j->io.arg);
	}
	if (err)
		return err;
	*why = "the journal cannot be read";
	err = unopened ? 0 : lost_records(j);
	if (err == -EUCLEAN)
		*why = "records that were durable are missing from the journal";
	if (err || !j->io.write)
		return err;
	j->fresh |= unopened;
	/* Skip that mark, which is next after a power cut between an epoch's superblocks. */
	if (!((j->generation + 1) % UNOPENED))
		j->generation += 2;
	reclaim_copies(j, &copies);
	j->synced = j->end;
	*why = "the journal cannot be written";
	/*
	 * rewrite the superblock, because after a failed writeback it may be only in the page cache
	 */
	return unopened ? pbft_super_write_both(j) : pbft_super_write(j);
}
