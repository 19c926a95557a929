// SPDX-License-Identifier: GPL-2.0
/* Writes the superblocks, and reads them to open a journal. */
#include "layout.h"

static void super_digest(const struct super_disk *s, struct pbft_digest *out)
{
	struct pbft_iov iov = { s, offsetof(struct super_disk, digest) };

	pbft_hash(out, &iov, 1);
}

/*
 * The journal has two superblocks, which are written in turn. Overwrite the older one, and sync it.
 * The new contents are built in the buffer j->frame, which must hold no records.
 */
int pbft_super_write(struct pbft_journal *j)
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

/*
 * Each frame (a block of records) is linked to the previous one by a hash. Start that chain from
 * the journal's nonce, so that a frame left over from another journal never fits in.
 */
void pbft_journal_seed(struct pbft_journal *j, const u8 *nonce)
{
	struct pbft_iov iov = { nonce, PBFT_JOURNAL_NONCE };

	memcpy(j->nonce, nonce, PBFT_JOURNAL_NONCE);
	pbft_hash(&j->start_chain, &iov, 1);
	j->chain = j->start_chain;
	j->fresh = true;
}

/* Write both superblocks, so that a later open cannot fall back to outdated contents. */
int pbft_super_write_both(struct pbft_journal *j)
{
	return pbft_super_write(j) ?: pbft_super_write(j);
}

int pbft_journal_upgrade(struct pbft_journal *j, u32 version)
{
	if (j->version >= version)
		return 0;
	j->version = version;
	return pbft_super_write_both(j);
}

/*
 * Make both superblocks invalid, but keep their magic number. An all-zero journal would be taken
 * for a new one, whose replica has never voted.
 */
int pbft_super_invalidate(struct pbft_journal *j)
{
	struct super_disk *s = (void *)j->frame;

	memset(s, 0, 2 * PBFT_JOURNAL_BLOCK);
	s->magic = cpu_to_le64(SUPER_MAGIC);
	((struct super_disk *)(j->frame + PBFT_JOURNAL_BLOCK))->magic = s->magic;
	return j->io.write(j->io.arg, 0, s, 2 * PBFT_JOURNAL_BLOCK) ?: j->io.sync(j->io.arg);
}

static bool blank(const u8 *block)
{
	u32 i;

	for (i = 0; i < PBFT_JOURNAL_BLOCK; i++)
		if (block[i])
			return false;
	return true;
}

static int super_check(struct pbft_journal *j, const struct super_disk *s, u64 bytes,
		       u64 need, const char **why)
{
	*why = "this is the journal of another replica or cluster";
	if (le64_to_cpu(s->cluster) != j->id.cluster || le32_to_cpu(s->epoch) != j->id.epoch ||
	    le32_to_cpu(s->n) != j->id.n || le32_to_cpu(s->self) != j->self)
		return -EXDEV;
	*why = "the journal is of a version that this program does not know";
	j->version = le32_to_cpu(s->version);
	if (j->version < VERSION_FIRST || j->version > PBFT_JOURNAL_LATEST)
		return -EMEDIUMTYPE;
	*why = "the journal is truncated: its file or device is smaller than the size in its superblock";
	if (!le64_to_cpu(s->size) || le64_to_cpu(s->size) % PBFT_JOURNAL_BLOCK ||
	    le64_to_cpu(s->size) > bytes - RING_AT)
		return -EBADMSG;
	*why = TOO_SMALL;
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
		*why = "the file or device holds data other than a journal: to use it as a journal, overwrite it with zeros";
		if (le64_to_cpu(s->magic) != SUPER_MAGIC)
			return -EMEDIUMTYPE;
		*why = "both superblocks of the journal are damaged";
		return -EBADMSG;
	}
	*why = "there is no journal here";
	if (!nonce)
		return -ENODATA;
	*why = "a new journal cannot be written";
	pbft_journal_seed(j, nonce);
	return pbft_super_write_both(j);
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
	*why = TOO_SMALL;
	if (bytes < max_t(u64, need, RING_AT + 2 * PBFT_JOURNAL_BLOCK))
		return -ENOSPC;
	/*
	 * This size applies only to a new or reset journal. An existing journal keeps the size that
	 * its superblock records.
	 */
	j->size = ring_size(bytes);
	*why = "no memory for the journal";
	j->memory = kvzalloc(PBFT_JOURNAL_BLOCK + FRAME_MAX + FRAME_PIECES * sizeof(*j->pieces),
			     GFP_KERNEL_ACCOUNT);
	if (!j->memory)
		return -ENOMEM;
	j->frame = (u8 *)ALIGN((unsigned long)j->memory, PBFT_JOURNAL_BLOCK);
	j->pieces = (void *)(j->frame + FRAME_MAX);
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
	*why = "the file or device holds no journal, or both its superblocks are damaged";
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
	kvfree(j->memory);
	j->memory = NULL;
	j->frame = NULL;
}
