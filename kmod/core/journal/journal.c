// SPDX-License-Identifier: GPL-2.0
/* The journal's layout, writing and reading it: see journal.h. */
#include "journal.h"
#include "record.h"
#include "core/base/hash.h"

#define SUPER_MAGIC	0x4c4e524a54464250ull	/* "PBFTJRNL" */
#define FRAME_MAGIC	0x4d524650u		/* "PFRM" */
#define VERSION_FIRST	2
#define UNOPENED	BIT_ULL(32)	/* divides the generation of a new epoch's unused journal */
#define RING_AT		(2ull * PBFT_JOURNAL_BLOCK)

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
	struct pbft_digest digest;	/* of all before */
} __packed __aligned(8);

struct frame_disk {
	__le32 magic;
	__le32 len;		/* header and records */
	__le64 pos;
	__le64 synced;		/* durable when this was written */
	u8 nonce[PBFT_JOURNAL_NONCE];	/* tells our frames from those of an older journal */
	struct pbft_digest prev;
	struct pbft_digest digest;	/* of all but itself, records included */
	u8 records[];
} __packed __aligned(8);

#define FRAME_MAX	ALIGN(sizeof(struct frame_disk) + PBFT_RECORD_MAX, PBFT_JOURNAL_BLOCK)

static u64 place(const struct pbft_journal *j, u64 pos)
{
	return RING_AT + pos % j->size;
}

/* ---- sizing --------------------------------------------------------------- */

static u64 ring_size(u64 bytes)
{
	return (bytes - RING_AT) & ~(u64)(PBFT_JOURNAL_BLOCK - 1);
}

/*
 * The size of the largest batch as a record in its own frame. The allowance for padding exceeds all
 * other records of a sequence number: P, and its entries in VIEW-CHANGE and NEW-VIEW.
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
 * The worst case: half of the ring is used and a full backlog waits. While that is written, another
 * backlog arrives. Then compaction copies all of Q, which may by now hold a different batch for
 * each view at each sequence number.
 */
u64 pbft_journal_need(const struct pbft_config *cfg)
{
	u64 window = cfg->l * batch_size(cfg);	/* one call into the core may emit this much */
	u64 waits = pbft_journal_backlog(cfg) + window;
	u64 again = PBFT_Q_RING * window;

	return max_t(u64, PBFT_JOURNAL_MIN,
		     RING_AT + 2 * (2 * waits + again) + FRAME_MAX);
}

/* ---- superblocks ---------------------------------------------------------- */

static void super_digest(const struct super_disk *s, struct pbft_digest *out)
{
	struct pbft_iov iov = { s, offsetof(struct super_disk, digest) };

	pbft_hash(out, &iov, 1);
}

/* This uses the frame buffer, which must hold no records. */
static int super_write(struct pbft_journal *j)
{
	struct super_disk *s = (void *)j->frame;
	int err;

	memset(s, 0, PBFT_JOURNAL_BLOCK);
	j->generation++;
	s->magic = cpu_to_le64(SUPER_MAGIC);
	s->version = cpu_to_le32(j->version);
	s->self = cpu_to_le32(j->self);
	s->cluster = cpu_to_le64(j->id.cluster);
	s->epoch = cpu_to_le32(j->id.epoch);
	s->n = cpu_to_le32(j->id.n);
	s->generation = cpu_to_le64(j->generation);
	s->size = cpu_to_le64(j->size);
	s->start = cpu_to_le64(j->start);
	s->start_chain = j->start_chain;
	memcpy(s->nonce, j->nonce, sizeof(s->nonce));
	super_digest(s, &s->digest);
	j->used = sizeof(struct frame_disk);
	err = j->io.write(j->io.arg, j->generation % 2 * PBFT_JOURNAL_BLOCK, s,
			  PBFT_JOURNAL_BLOCK);
	return err ?: j->io.sync(j->io.arg);
}

/* Seed the hash chain with the nonce, so that frames of another journal never link to it. */
static void birth(struct pbft_journal *j, const u8 *nonce)
{
	struct pbft_iov iov = { nonce, PBFT_JOURNAL_NONCE };

	memcpy(j->nonce, nonce, PBFT_JOURNAL_NONCE);
	pbft_hash(&j->start_chain, &iov, 1);
	j->chain = j->start_chain;
}

/* Write both superblocks, so that a later open cannot fall back to the old one. */
static int begin(struct pbft_journal *j)
{
	return super_write(j) ?: super_write(j);
}

int pbft_journal_renew(struct pbft_journal *j)
{
	if (j->version == PBFT_JOURNAL_EARLY)
		return 0;
	j->version = PBFT_JOURNAL_EARLY;
	return begin(j);
}

/* Invalidate both superblocks without making the journal look blank: see super_find(). */
static int super_spoil(struct pbft_journal *j)
{
	struct super_disk *s = (void *)j->frame;

	memset(s, 0, 2 * PBFT_JOURNAL_BLOCK);
	s->magic = cpu_to_le64(SUPER_MAGIC);
	((struct super_disk *)(j->frame + PBFT_JOURNAL_BLOCK))->magic = s->magic;
	return j->io.write(j->io.arg, 0, s, 2 * PBFT_JOURNAL_BLOCK) ?: j->io.sync(j->io.arg);
}

int pbft_journal_reset(struct pbft_journal *j, const u8 *nonce)
{
	struct pbft_out forgot = { .type = PBFT_OUT_PERSIST, .code = PBFT_REC_FORGOT };
	int err;

	birth(j, nonce);
	j->start = 0;
	j->end = 0;
	j->synced = 0;
	j->mark = 0;
	j->used = sizeof(struct frame_disk);
	/*
	 * The new journal may overwrite the evidence of the loss, so first mark the journal as
	 * damaged. Then write FORGOT before the new superblocks, so that no crash leaves a journal
	 * that looks new.
	 */
	err = super_spoil(j) ?: pbft_journal_append(j, &forgot) ?: pbft_journal_sync(j);
	return err ?: begin(j);
}

static bool blank(const u8 *block)
{
	u32 i;

	for (i = 0; i < PBFT_JOURNAL_BLOCK; i++)
		if (block[i])
			return false;
	return true;
}

static const char too_small[] = "the journal is too small: it needs at least 16 MB, and 14 windows of the largest batches; remove the file and give a larger --journal-size";

static int super_check(struct pbft_journal *j, const struct super_disk *s, u64 bytes,
		       u64 need, const char **why)
{
	*why = "this is the journal of another replica or cluster";
	if (le64_to_cpu(s->cluster) != j->id.cluster || le32_to_cpu(s->epoch) != j->id.epoch ||
	    le32_to_cpu(s->n) != j->id.n || le32_to_cpu(s->self) != j->self)
		return -EXDEV;
	*why = "the journal is of a version that this program does not know";
	j->version = le32_to_cpu(s->version);
	if (j->version < VERSION_FIRST || j->version > PBFT_JOURNAL_EARLY)
		return -EMEDIUMTYPE;
	*why = "the journal is truncated: it is larger than its file or device";
	if (!le64_to_cpu(s->size) || le64_to_cpu(s->size) % PBFT_JOURNAL_BLOCK ||
	    le64_to_cpu(s->size) > bytes - RING_AT)
		return -EBADMSG;
	*why = too_small;
	if (le64_to_cpu(s->size) + RING_AT + PBFT_JOURNAL_BLOCK <= need)
		return -ENOSPC;
	j->generation = le64_to_cpu(s->generation);
	j->size = le64_to_cpu(s->size);
	j->start = le64_to_cpu(s->start);
	j->start_chain = s->start_chain;
	memcpy(j->nonce, s->nonce, sizeof(j->nonce));
	return 0;
}

/* The newer of the valid superblocks, or NULL if neither is valid. */
static const struct super_disk *super_choose(const u8 *blocks)
{
	const struct super_disk *best = NULL;
	struct pbft_digest d;
	u32 i;

	for (i = 0; i < 2; i++) {
		const struct super_disk *s = (const void *)(blocks + i * PBFT_JOURNAL_BLOCK);

		if (le64_to_cpu(s->magic) != SUPER_MAGIC)
			continue;
		super_digest(s, &d);
		if (!pbft_digest_eq(&d, &s->digest))
			continue;
		if (!best || le64_to_cpu(s->generation) > le64_to_cpu(best->generation))
			best = s;
	}
	return best;
}

static int super_find(struct pbft_journal *j, u64 bytes, u64 need, const u8 *nonce,
		      const char **why)
{
	const struct super_disk *s;
	int err;

	*why = "the journal cannot be read";
	err = j->io.read(j->io.arg, 0, j->frame, 2 * PBFT_JOURNAL_BLOCK);
	if (err)
		return err;
	s = super_choose(j->frame);
	if (s)
		return super_check(j, s, bytes, need, why);
	if (!blank(j->frame) || !blank(j->frame + PBFT_JOURNAL_BLOCK)) {
		s = (const void *)j->frame;
		*why = "this holds data other than a journal: zero it to use it";
		if (le64_to_cpu(s->magic) != SUPER_MAGIC)
			return -EMEDIUMTYPE;
		*why = "both superblocks of the journal are damaged";
		return -EBADMSG;
	}
	*why = "there is no journal here";
	if (!nonce)
		return -ENODATA;
	*why = "a new journal cannot be written";
	birth(j, nonce);
	return begin(j);
}

int pbft_journal_open(struct pbft_journal *j, const struct pbft_wire_id *id, u32 self,
		      const struct pbft_journal_io *io, u64 bytes, u64 need, const u8 *nonce,
		      const char **why)
{
	memset(j, 0, sizeof(*j));
	j->io = *io;
	j->id = *id;
	j->self = self;
	j->version = VERSION_FIRST;
	*why = too_small;
	if (bytes < max_t(u64, need, RING_AT + 2 * PBFT_JOURNAL_BLOCK))
		return -ENOSPC;
	/* used for a new journal, and for one that is reset because its superblocks are damaged */
	j->size = ring_size(bytes);
	*why = "no memory for the journal";
	j->frame = kvzalloc(FRAME_MAX, GFP_KERNEL_ACCOUNT);
	if (!j->frame)
		return -ENOMEM;
	return super_find(j, bytes, need, nonce, why);
}

static int peek(const struct pbft_journal_io *io, u8 *blocks, struct pbft_wire_id *id,
		u32 *self, const char **why)
{
	const struct super_disk *s;
	int err;

	*why = "the journal cannot be read";
	err = io->read(io->arg, 0, blocks, 2 * PBFT_JOURNAL_BLOCK);
	if (err)
		return err;
	*why = "there is no journal here";
	if (blank(blocks) && blank(blocks + PBFT_JOURNAL_BLOCK))
		return -ENODATA;
	*why = "this is not a journal, or both its superblocks are damaged";
	s = super_choose(blocks);
	if (!s)
		return -EBADMSG;
	*why = "the journal's cluster configuration is invalid";
	if (le32_to_cpu(s->n) > PBFT_N_MAX || le32_to_cpu(s->self) >= le32_to_cpu(s->n))
		return -EBADMSG;
	id->cluster = le64_to_cpu(s->cluster);
	id->epoch = le32_to_cpu(s->epoch);
	id->n = le32_to_cpu(s->n);
	*self = le32_to_cpu(s->self);
	return 0;
}

int pbft_journal_peek(const struct pbft_journal_io *io, struct pbft_wire_id *id, u32 *self,
		      const char **why)
{
	u8 *blocks = kvzalloc(2 * PBFT_JOURNAL_BLOCK, GFP_KERNEL_ACCOUNT);
	int err;

	*why = "no memory for the journal";
	if (!blocks)
		return -ENOMEM;
	err = peek(io, blocks, id, self, why);
	kvfree(blocks);
	return err;
}

void pbft_journal_close(struct pbft_journal *j)
{
	kvfree(j->frame);
	j->frame = NULL;
}

/* ---- frames --------------------------------------------------------------------- */

static void frame_digest(const struct frame_disk *f, struct pbft_digest *out)
{
	struct pbft_iov iov[2] = {
		{ f, offsetof(struct frame_disk, digest) },
		{ f->records, le32_to_cpu(f->len) - sizeof(*f) },
	};

	pbft_hash(out, iov, 2);
}

/* Where a frame of @len bytes goes: not across the end of the ring. */
static u64 frame_pos(const struct pbft_journal *j, u64 pos, u32 len)
{
	u64 left = j->size - pos % j->size;

	return len <= left ? pos : pos + left;
}

int pbft_journal_flush(struct pbft_journal *j)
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
	f->magic = cpu_to_le32(FRAME_MAGIC);
	f->len = cpu_to_le32(j->used);
	f->pos = cpu_to_le64(pos);
	f->synced = cpu_to_le64(j->synced);
	memcpy(f->nonce, j->nonce, sizeof(f->nonce));
	f->prev = j->chain;
	frame_digest(f, &f->digest);
	err = j->io.write(j->io.arg, place(j, pos), f, len);
	if (err)
		return err;
	j->chain = f->digest;
	j->end = pos + len;
	j->used = sizeof(*f);
	j->stats.frames++;
	j->stats.bytes += len;
	return 0;
}

/*
 * Handle the first new record after a compaction copy. If a power cut interrupted an earlier copy,
 * the ring may have no space for the records that arrived meanwhile. In that case free the old
 * records first.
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
	int err = pbft_journal_flush(j);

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
	return super_write(j);
}

/* ---- reading --------------------------------------------------------------------- */

/* Read the frame at @pos into j->frame. Return: its size on disk; 0: there is no valid frame. */
static int frame_read(struct pbft_journal *j, u64 pos)
{
	struct frame_disk *f = (void *)j->frame;
	struct pbft_digest d;
	u32 len, size;
	int err;

	err = j->io.read(j->io.arg, place(j, pos), f, PBFT_JOURNAL_BLOCK);
	if (err)
		return err;
	len = le32_to_cpu(f->len);
	if (le32_to_cpu(f->magic) != FRAME_MAGIC || le64_to_cpu(f->pos) != pos ||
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
	frame_digest(f, &d);
	return pbft_digest_eq(&d, &f->digest) ? size : 0;
}

/* The next link of the chain: where the last frame ended, or where the ring begins anew. */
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
 * Power cuts may have interrupted compaction once or several times. This tracks where the first and
 * the last copy after the old records begin.
 */
struct copies {
	bool open;		/* only copied records have followed the first copy */
	u64 first, last;
	struct pbft_digest first_chain, last_chain;
	u64 whole;		/* a copy that new records follow; 0: none */
	struct pbft_digest whole_chain;
};

static void look_for_copy(const struct pbft_journal *j, struct copies *c,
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
	/* the records at the start of replay are not redundant, even if compaction wrote them */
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
 * Free space for the next compaction. Replay begins at a complete copy from now on. A copy that may
 * be partial only repeats earlier records, so it is overwritten.
 */
static void make_room(struct pbft_journal *j, const struct copies *c)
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
		look_for_copy(j, copies, &rec, p == f->records);
		err = fn(arg, &rec);
		pbft_buf_put(rec.buf);
		if (err)
			return err;
		j->replayed++;
	}
	return 0;
}

/*
 * After the end of the chain, look for a frame that was written when more was durable than we can
 * read. Frames from earlier passes over the ring lie there too, but have lower positions.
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
 * Follow the chain to its end. Without @fn, only find out how far later frames record earlier ones
 * as durable. With @fn, also rewrite the frames beyond that point. They may exist only in the page
 * cache, because after a failed writeback the kernel marks a page clean, and a later sync succeeds.
 */
static int follow(struct pbft_journal *j, int (*fn)(void *arg, const struct pbft_record *rec),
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
		*why = "the journal holds a record that this replica cannot have written";
		err = fn ? frame_records(j, fn, arg, copies) : 0;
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
	 * An unused journal has no later frames. Skip the scan, because clients would wait while
	 * the whole device is read.
	 */
	const bool unopened = !(j->generation % UNOPENED);
	struct copies copies = { .open = false };
	int err = follow(j, NULL, NULL, NULL, why) ?: follow(j, fn, arg, &copies, why);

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
	make_room(j, &copies);
	j->synced = j->end;
	*why = "the journal cannot be written";
	/* the superblock may be only in the page cache too */
	return unopened ? begin(j) : super_write(j);
}

/* ---- starting a new epoch ------------------------------------------------- */

/*
 * Open the journal of an earlier epoch. Return: as pbft_journal_open();
 * -EALREADY: its epoch is not an earlier one.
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
 * Write the first frame to the block before the old frames. Compaction keeps that block free, so
 * the old journal stays intact until a superblock changes.
 */
static int write_first(struct pbft_journal *j, const struct pbft_epoch_start *start, u64 bytes,
		       const u8 *nonce)
{
	struct pbft_out first[PBFT_EPOCH_RECORDS];
	u32 i, count = pbft_epoch_records(&j->id, start, first);
	int err = 0;

	birth(j, nonce);
	j->generation = ALIGN(j->generation + 2, UNOPENED) - 2;
	j->end = (j->start + j->size - PBFT_JOURNAL_BLOCK) % j->size;
	j->start = j->end;
	j->synced = j->end;
	j->size = ring_size(bytes);
	j->used = sizeof(struct frame_disk);
	for (i = 0; !err && i < count; i++)
		err = pbft_journal_append(j, &first[i]);
	return err ?: pbft_journal_sync(j) ?: begin(j);
}

int pbft_journal_begin(const struct pbft_config *cfg, const struct pbft_epoch_start *start,
		       const struct pbft_journal_io *io, u64 bytes, u64 need, const u8 *nonce,
		       const char **why)
{
	struct pbft_wire_id id = { .cluster = cfg->cluster, .epoch = cfg->epoch, .n = cfg->n };
	struct pbft_journal j = { .frame = NULL };
	int err;

	*why = "an epoch must begin at one of its checkpoints";
	if (start && (!start->head.seq || start->head.seq % cfg->k))
		return -EINVAL;
	*why = too_small;
	if (bytes < need)
		return -ENOSPC;
	err = open_earlier(&j, &id, io, bytes, why);
	if (err && err != -EALREADY && err != -ENODATA && err != -EBADMSG)
		goto out;
	*why = "the journal cannot be written";
	j.id = id;
	j.self = cfg->self;
	if (err == -EALREADY)
		err = io->sync(io->arg);	/* its creator may have died before syncing it */
	else if (err == -EBADMSG)
		err = pbft_journal_reset(&j, nonce);
	else
		err = write_first(&j, start, bytes, nonce);
out:
	pbft_journal_close(&j);
	return err;
}
