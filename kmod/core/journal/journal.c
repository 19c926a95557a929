// SPDX-License-Identifier: GPL-2.0
/* Sizes a journal, appends to it, compacts it and replaces it: see journal.h. */
#include "layout.h"

/* ---- computing the size that a journal needs ------------------------------ */

/*
 * The journal space for the largest batch, in a frame of its own. The extra block covers padding
 * and all other records of that sequence number: its PREPARED record, and its entries in a
 * VIEW-CHANGE and a NEW-VIEW.
 */
static u64 batch_size(const struct pbft_config *cfg)
{
	return sizeof(struct pbft_record_disk) + pbft_batch_limit(cfg) + PBFT_JOURNAL_BLOCK;
}

u64 pbft_journal_backlog(const struct pbft_config *cfg)
{
	return cfg->l / 2 * batch_size(cfg);
}

/*
 * Size the journal for the worst case. Compaction is due only when half of the ring is used, so the
 * other half must hold everything that is written until the compaction ends: a full backlog of
 * waiting records (pbft_journal_backlog()), a second backlog that builds up while the first is
 * written, and compaction's copies of all pre-prepared batches, up to PBFT_Q_RING for each sequence
 * number.
 */
u64 pbft_journal_need(const struct pbft_config *cfg)
{
	/* one call into the core may emit journal records for a whole log window of batches */
	u64 window = cfg->l * batch_size(cfg);
	u64 waits = pbft_journal_backlog(cfg) + window;
	u64 again = PBFT_Q_RING * window;

	return max_t(u64, PBFT_JOURNAL_MIN,
		     RING_AT + 2 * (2 * waits + again) + FRAME_MAX);
}

/* ---- appending records and writing frames --------------------------------- */

static int write_frame(struct pbft_journal *j, bool durable)
{
	struct frame_disk *f = (void *)j->frame;
	u32 len = ALIGN(j->used, PBFT_JOURNAL_BLOCK);
	u64 pos = frame_pos(j, j->end, len);
	int err;

	if (j->used == sizeof(*f))
		return 0;
	if (pos + len - j->start > j->size)
		return -ENOSPC;
	memset(j->frame + j->used, 0, len - j->used);
	f->len = cpu_to_le32(j->used);
	f->pos = cpu_to_le64(pos);
	f->synced = cpu_to_le64(j->synced);
	memcpy(f->nonce, j->nonce, sizeof(f->nonce));
	f->prev = j->chain;
	pbft_frame_seal(j);
	err = (durable ? j->io.write_durable : j->io.write)(j->io.arg, place(j, pos), f, len);
	if (err)
		return err;
	j->chain = f->digest;
	j->end = pos + len;
	j->used = sizeof(*f);
	j->stats.frames++;
	j->stats.bytes += len;
	if (durable) {
		j->synced = j->end;
		j->stats.syncs++;
	}
	return 0;
}

int pbft_journal_flush(struct pbft_journal *j)
{
	return write_frame(j, false);
}

/*
 * Finish the running compaction early if the journal is nearly full, to free the old records. The
 * journal can get that full after a power cut has interrupted an earlier compaction. Call this
 * before appending record @out.
 *
 * Compaction appends copies of all records that are still needed, and the old records may be freed
 * only after the last copy. The copies (out->again) are consecutive. So they are complete if some
 * have been appended (j->repeats) and @out is not a copy.
 */
static int end_copy(struct pbft_journal *j, const struct pbft_out *out)
{
	if (!j->mark)
		return 0;
	if (out->again)
		j->repeats = true;
	if (out->again || !j->repeats || j->end + j->used - j->start < j->size - j->size / 8)
		return 0;
	return pbft_journal_reclaim(j);
}

int pbft_journal_append(struct pbft_journal *j, const struct pbft_out *out)
{
	u32 size = pbft_record_size(&j->id, out);
	int err = end_copy(j, out);

	if (!err && j->used + size > FRAME_MAX)
		err = pbft_journal_flush(j);
	if (err)
		return err;
	pbft_record_put(j->frame + j->used, &j->id, j->self, out);
	j->used += size;
	j->stats.records++;
	return 0;
}

int pbft_journal_sync(struct pbft_journal *j)
{
	/* One request to the device is enough, unless earlier frames wait for a sync too. */
	int err = write_frame(j, j->io.write_durable && j->synced == j->end);

	if (err || j->synced == j->end)
		return err;
	err = j->io.sync(j->io.arg);
	if (err)
		return err;
	j->synced = j->end;
	j->stats.syncs++;
	return 0;
}

/* ---- compaction ----------------------------------------------------------- */

bool pbft_journal_wants_compaction(const struct pbft_journal *j)
{
	return !j->mark && j->end - j->start > j->size / 2;
}

int pbft_journal_mark(struct pbft_journal *j)
{
	int err = pbft_journal_flush(j);

	if (err)
		return err;
	j->mark = j->end;
	j->mark_chain = j->chain;
	j->repeats = false;
	return 0;
}

int pbft_journal_reclaim(struct pbft_journal *j)
{
	int err = pbft_journal_sync(j);

	if (err || !j->mark)
		return err;
	j->start = j->mark;
	j->start_chain = j->mark_chain;
	j->mark = 0;
	j->stats.compactions++;
	return pbft_super_write(j);
}

/* ---- replacing a journal -------------------------------------------------- */

int pbft_journal_reset(struct pbft_journal *j, const u8 *nonce)
{
	struct pbft_out forgot = { .type = PBFT_OUT_PERSIST, .code = PBFT_REC_FORGOT };
	int err;

	pbft_journal_seed(j, nonce);
	j->start = 0;
	j->end = 0;
	j->synced = 0;
	j->mark = 0;
	j->used = sizeof(struct frame_disk);
	/*
	 * The order matters, because after a crash the journal must not look as if the replica had
	 * never voted. First invalidate the superblocks, because the new journal may overwrite the
	 * old frames, which are the evidence that records were lost. Then write PBFT_REC_FORGOT,
	 * which marks votes as missing. Write the new superblocks last.
	 */
	err = pbft_super_invalidate(j) ?: pbft_journal_append(j, &forgot) ?: pbft_journal_sync(j);
	return err ?: pbft_super_write_both(j);
}

/*
 * Open the journal in @io if it belongs to an epoch before @next. Return: as pbft_journal_open(),
 * or -EALREADY if the journal already belongs to @next or to a later epoch.
 */
static int open_earlier(struct pbft_journal *j, const struct pbft_wire_id *next,
			const struct pbft_journal_io *io, u64 bytes, const char **why)
{
	struct pbft_wire_id id = *next;
	u32 self = 0;
	int err = pbft_journal_peek(io, &id, &self, why);

	if (err && err != -ENODATA && err != -EBADMSG)
		return err;
	if (!err && id.cluster == next->cluster && id.epoch >= next->epoch)
		return -EALREADY;
	id.cluster = next->cluster;
	return pbft_journal_open(j, &id, self, io, bytes, 0, NULL, why);
}

/*
 * Write the first frame of a new epoch's journal into the block just before the old journal's
 * frames. Compaction keeps that block free, so the old journal stays intact until we write a
 * superblock.
 */
static int write_first(struct pbft_journal *j, const struct pbft_epoch_start *start, u64 bytes,
		       const u8 *nonce)
{
	struct pbft_out first[PBFT_EPOCH_RECORDS];
	u32 i, count = pbft_epoch_records(&j->id, start, first);
	int err = 0;

	pbft_journal_seed(j, nonce);
	j->generation = ALIGN(j->generation + 2, UNOPENED) - 2;
	j->end = (j->start + j->size - PBFT_JOURNAL_BLOCK) % j->size;
	j->start = j->end;
	j->synced = j->end;
	j->size = ring_size(bytes);
	j->used = sizeof(struct frame_disk);
	for (i = 0; !err && i < count; i++)
		err = pbft_journal_append(j, &first[i]);
	return err ?: pbft_journal_sync(j) ?: pbft_super_write_both(j);
}

int pbft_journal_begin(const struct pbft_config *cfg, const struct pbft_epoch_start *start,
		       const struct pbft_journal_io *io, u64 bytes, u64 need, const u8 *nonce,
		       const char **why)
{
	struct pbft_wire_id id = { .cluster = cfg->cluster, .epoch = cfg->epoch, .n = cfg->n };
	struct pbft_journal j = { .frame = NULL };
	int err;

	*why = "the epoch's starting sequence number must be a positive multiple of its checkpoint interval";
	if (start && (!start->head.seq || start->head.seq % cfg->k))
		return -EINVAL;
	*why = TOO_SMALL;
	if (bytes < need)
		return -ENOSPC;
	err = open_earlier(&j, &id, io, bytes, why);
	if (err && err != -EALREADY && err != -ENODATA && err != -EBADMSG)
		goto out;
	*why = "the journal cannot be written";
	j.id = id;
	j.self = cfg->self;
	if (err == -EALREADY)
		/*
		 * This epoch's journal exists already. Sync it, because its creator may have died
		 * before doing so.
		 */
		err = io->sync(io->arg);
	else if (err == -EBADMSG)
		err = pbft_journal_reset(&j, nonce);
	else
		err = write_first(&j, start, bytes, nonce);
out:
	pbft_journal_close(&j);
	return err;
}
