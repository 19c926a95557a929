// SPDX-License-Identifier: GPL-2.0
/*
 * A replica's disk, holding the real journal (kmod/core/journal). Writes stay in a
 * cache until a sync completes. A power cut keeps some of the unsynced sectors and loses the
 * others. Bit rot destroys durable data, and so makes the replica lose its state.
 */
#include <stdlib.h>
#include "../check/checker.h"
#include "../sim.h"

#define SECTOR		512

/* ---- sectors, the write cache and power cuts ---- */

struct disk_sector {
	u64 off;
	bool blank;
	u8 durable[SECTOR];	/* old content, which a power cut may restore; unused if @blank */
};

static int disk_read(void *arg, u64 off, void *buf, u32 len)
{
	struct sim_disk *d = arg;
	u32 written = off < d->top ? min_t(u64, len, d->top - off) : 0;

	if (off + len > d->size)
		return -EIO;
	memcpy(buf, d->bytes + off, written);
	memset(buf + written, 0, len - written);
	return 0;
}

static void make_dirty(struct sim_disk *d, u64 off)
{
	u32 i = d->dirty_count;

	while (i && d->dirty[i - 1].off >= off)
		if (d->dirty[--i].off == off)
			return;
	if (d->dirty_count == d->dirty_cap) {
		d->dirty_cap = 2 * d->dirty_cap + 16;
		d->dirty = realloc(d->dirty, d->dirty_cap * sizeof(*d->dirty));
	}
	memmove(&d->dirty[i + 1], &d->dirty[i], (d->dirty_count++ - i) * sizeof(*d->dirty));
	d->dirty[i].off = off;
	d->dirty[i].blank = off >= d->top;
	if (off < d->top)
		memcpy(d->dirty[i].durable, d->bytes + off, SECTOR);
}

static int disk_write(void *arg, u64 off, const void *buf, u32 len)
{
	struct sim_disk *d = arg;
	u32 i;

	if (off + len > d->size || off % SECTOR || len % SECTOR)
		return -EIO;
	/* A superblock must not be written before the frames that it refers to are durable. */
	if (off < 2 * PBFT_JOURNAL_BLOCK && d->dirty_count)
		d->early = true;
	for (i = 0; i < len; i += SECTOR)
		make_dirty(d, off + i);
	if (off > d->top)
		memset(d->bytes + d->top, 0, off - d->top);
	memcpy(d->bytes + off, buf, len);
	d->top = max(d->top, off + len);
	return 0;
}

static int disk_sync(void *arg)
{
	struct sim_disk *d = arg;

	if (d->cut_in && !--d->cut_in)
		return -EIO;
	d->dirty_count = 0;
	return 0;
}

/* Only the sectors of this write leave the cache. */
static int disk_write_durable(void *arg, u64 off, const void *buf, u32 len)
{
	struct sim_disk *d = arg;
	const int err = disk_write(arg, off, buf, len);
	u32 kept = 0;

	if (err || (d->cut_in && !--d->cut_in))
		return -EIO;
	for (u32 i = 0; i < d->dirty_count; i++)
		if (d->dirty[i].off - off >= len)
			d->dirty[kept++] = d->dirty[i];
	d->dirty_count = kept;
	return 0;
}

static const struct pbft_journal_io disk_io = {
	.read = disk_read, .write = disk_write, .sync = disk_sync,
	.write_durable = disk_write_durable,
};

/* Keep a random subset of the unsynced sectors, or none, or all. */
static void power_cut(struct sim_disk *d, struct prng *r)
{
	u32 i, keep = prng_below(r, 3) * 500000;

	for (i = 0; i < d->dirty_count; i++) {
		const struct disk_sector *s = &d->dirty[i];

		if (prng_chance(r, keep))
			continue;
		if (s->blank)
			memset(d->bytes + s->off, 0, SECTOR);
		else
			memcpy(d->bytes + s->off, s->durable, SECTOR);
	}
	d->dirty_count = 0;
}

/* ---- creating, wiping and damaging a disk ---- */

void disk_init(struct sim_node *node)
{
	struct sim_disk *d = &node->disk;

	d->on = node->sim->plan.journal && !node->byz;
	if (!d->on)
		return;
	d->size = node->sim->plan.journal;
	d->bytes = malloc(d->size);
}

void disk_free(struct sim_node *node)
{
	struct sim_disk *d = &node->disk;

	free(d->image);
	free(d->bytes);
	free(d->dirty);
	memset(d, 0, sizeof(*d));
}

void disk_wipe(struct sim_node *node)
{
	node->disk.top = 0;
	node->disk.group = 0;
}

/*
 * Make a durable frame unreadable. Spare the frames of the last sync, because replay cannot tell
 * damage there from a power cut.
 */
void disk_rot(struct sim_node *node)
{
	struct sim_disk *d = &node->disk;
	struct prng *r = &node->sim->rng_disk;
	u64 at;

	if (!d->on || d->group <= d->durable.journal.start)
		return;
	at = d->durable.journal.start + prng_below(r, d->group - d->durable.journal.start);
	at = 2 * PBFT_JOURNAL_BLOCK + at % d->durable.journal.size;
	/* Damage the whole block, because a single sector might be unused. */
	at -= at % PBFT_JOURNAL_BLOCK;
	memset(d->bytes + at, 0x5a, PBFT_JOURNAL_BLOCK);
	trace(node->sim, "%s bit rot at %llu", trace_end(node->id), llu(at));
}

/* ---- flushing the journal ---- */

static void journal_failed(struct sim_node *node, const char *what, int err)
{
	sim_violation(node->sim, "journal: %s of replica %u fails with %d", what, node->id, err);
}

/* Append all queued records. disk_synced() continues when the sync completes. */
void disk_kick(struct sim_node *node)
{
	struct sim_disk *d = &node->disk;
	struct sim *sim = node->sim;
	int err;

	if (d->busy || d->is_stalled || !pbft_durable_flush_due(&d->durable))
		return;
	d->busy = true;
	d->busy_since = sim->now;
	err = pbft_durable_append(&d->durable);
	if (err)
		journal_failed(node, "append", err);
	sim_event_add(sim, sim->now + prng_range(&sim->rng_disk, 20 * 1000,
						 sim->plan.sync_delay),
		      SIM_EV_DISK, node->id)->gen = node->incarnation;
}

static struct pbft_core *enter(void *arg)
{
	struct sim_node *node = arg;

	replica_enter(node);
	return node->core;
}

static void leave(void *arg)
{
	replica_leave(arg);
}

void disk_synced(struct sim_node *node)
{
	struct sim_disk *d = &node->disk;
	bool reclaim = d->durable.journal.mark;
	u64 was = d->durable.journal.synced;
	int err;

	if (fault_at_flush(node, "before its records are durable"))
		return;
	pbft_set_flush_time(node->core, node->sim->now - d->busy_since);
	pbft_flush_took(node->core, replica_now(node), node->sim->now - d->busy_since);
	err = pbft_durable_sync(&d->durable);
	d->busy = false;
	if (err)
		journal_failed(node, "sync", err);
	if (d->durable.journal.synced > was)
		d->group = was;
	if (d->early)
		sim_violation(node->sim, "7 journal: replica %u writes a superblock before the frames it leads to are durable",
			      node->id);
	/*
	 * Do not cut the power here if this sync ended a compaction: the checker would learn of the
	 * synced records only at replay, and the compaction may have reclaimed them.
	 */
	if (!reclaim && fault_at_flush(node, "before what waited is sent")) {
		d->synced = was;
		return;
	}
	pbft_durable_release(&d->durable);
	if (fault_at_flush(node, "when what waited is sent"))
		return;
	/*
	 * Cut the power soon after a compaction, so that the restart reads the compacted
	 * records.
	 */
	if (reclaim && prng_chance(&node->sim->rng_disk, 100000) && !node->byz &&
	    chaos_may_cut(node->sim)) {
		chaos_cut(node);
		return;
	}
	if (!d->busy && !d->durable.again && !d->durable.journal.mark && compact_cut(node))
		return;
	/* Force extra compactions, because the journal rarely needs one by itself. */
	if (!d->durable.again && !d->durable.journal.mark &&
	    (pbft_journal_wants_compaction(&d->durable.journal) ||
	     prng_chance(&node->sim->rng_disk, 10000))) {
		pbft_durable_compact(&d->durable);
		node->sim->stats->compactions++;
	}
	if (prng_chance(&node->sim->rng_disk, 20000))
		rollback_copy(node);
	disk_kick(node);
}

/* ---- start and stop of a replica ---- */

static void on_replayed(void *arg, const struct pbft_record *rec)
{
	struct sim_node *node = arg;
	struct sim_disk *d = &node->disk;

	compact_check(node, rec);
	/*
	 * Report to the checker the records that survived although their sync never completed,
	 * because the checker has not seen them as outputs of the core.
	 */
	if (d->durable.journal.end >= d->synced)
		checker_survived(node, rec);
}

/*
 * Open the journal. The simulated disk may be smaller than a real journal's minimum size, so that
 * it fills up often.
 */
static void open_journal(struct sim_node *node, const struct pbft_config *cfg, const u8 *nonce)
{
	struct sim_disk *d = &node->disk;
	struct pbft_journal_io io = disk_io;
	const char *why;
	int err;

	io.arg = d;
	memset(&d->durable, 0, sizeof(d->durable));
	memset(&d->reading, 0, sizeof(d->reading));
	d->durable.cfg = *cfg;
	d->durable.host.enter = enter;
	d->durable.host.leave = leave;
	d->durable.host.take = pbft_durable_take;
	d->durable.host.replayed = on_replayed;
	d->durable.host.arg = node;
	err = pbft_journal_open(&d->durable.journal, &node->sim->id, node->id, &io, d->size, 0,
				nonce, &why);
	if (err)
		sim_violation(node->sim, "journal: replica %u: %s (%d)", node->id, why, err);
}

/* Replay the journal into the core. Return: the result of pbft_durable_replay(). */
static int replay(struct sim_node *node, const u8 *nonce)
{
	const char *why;
	int err = pbft_durable_replay(&node->disk.durable, node->core, replica_now(node), nonce,
				      &why);

	if (err < 0)
		sim_violation(node->sim, "journal: replica %u: %s (%d)", node->id, why, err);
	return err;
}

/* Create node->core, restored from the journal. Return: false if the journal is empty or lost. */
bool disk_start(struct sim_node *node, struct pbft_config *cfg)
{
	struct sim_disk *d = &node->disk;
	u8 nonce[PBFT_JOURNAL_NONCE];
	u32 i;

	for (i = 0; i < sizeof(nonce); i++)
		nonce[i] = prng_u64(&node->sim->rng_disk);
	open_journal(node, cfg, nonce);
	cfg->restore = true;
	replica_make(node, cfg);
	if (replay(node, nonce) > 0) {
		if (!pbft_knows_own_votes(node->core) || node->sim->rolled_back >> node->id & 1)
			return false;
		node->sim->stats->resumed++;
		return true;
	}
	if (!(node->sim->votes_lost >> node->id & 1))
		sim_violation(node->sim, "7 journal: replica %u has lost its journal: %s",
			      node->id, d->durable.damage ?: "empty");
	d->group = 0;
	pbft_core_destroy(node->core);
	cfg->restore = false;
	replica_make(node, cfg);
	return false;
}

/* A new replica begins with an empty journal. */
void disk_on_boot(struct sim_node *node)
{
	u8 nonce[PBFT_JOURNAL_NONCE] = { node->id };

	open_journal(node, &node->sim->plan.cfg, nonce);
	replay(node, nonce);
}

void disk_stop(struct sim_node *node)
{
	struct sim_disk *d = &node->disk;

	if (!d->on)
		return;
	d->synced = d->durable.journal.synced;
	/* The frame of an unfinished sync was on its way, so any part of it may have arrived. */
	if (d->busy && pbft_journal_flush(&d->durable.journal))
		journal_failed(node, "write", -ENOSPC);
	d->busy = false;
	pbft_durable_close(&d->durable);
	power_cut(d, &node->sim->rng_disk);
}

/* ---- moving a disk to the next epoch ---- */

void disk_move(struct sim_node *to, struct sim_node *from)
{
	disk_free(to);
	to->disk = from->disk;
	memset(&from->disk, 0, sizeof(from->disk));
	free(to->disk.image);
	to->disk.image = NULL;
	to->disk.group = 0;
}

bool disk_begin(struct sim_node *node, const struct pbft_epoch_start *start, u32 cut_in)
{
	u64 nonce[PBFT_JOURNAL_NONCE / 8] = { prng_u64(&node->sim->rng_disk) };
	struct pbft_config cfg = node->sim->plan.cfg;
	struct pbft_journal_io io = disk_io;
	struct sim_disk *d = &node->disk;
	const char *why;
	int err;

	io.arg = d;
	cfg.self = node->id;
	if (!node->incarnation)
		d->synced = 0;		/* report all replayed records to the checker */
	d->cut_in = cut_in;
	err = pbft_journal_begin(&cfg, start, &io, d->size, 0, (const u8 *)nonce, &why);
	d->cut_in = 0;
	if (err && !cut_in)
		journal_failed(node, why, err);
	power_cut(d, &node->sim->rng_disk);
	return !err;
}
