/* SPDX-License-Identifier: GPL-2.0 */
/* A replica's disk. */
#ifndef SIM_DISK_H
#define SIM_DISK_H

#include "../base.h"
#include "core/journal/writer.h"

/* ---- disk.c: the journal --------------------------------------------- */

#define SIM_DISK_MAX	(6u << 20)

enum { COMPACT_CHECKPOINTS, COMPACT_VOTES, COMPACT_EARLY, COMPACT_PARTS };

struct compact_reading {	/* what compact_check() remembers during a journal replay */
	bool old;		/* records from before a compaction have been read */
	bool in_copy;		/* the last record read was rewritten by a compaction */
	/* Hashes of the core's state before the first rewritten record. */
	u64 before[COMPACT_PARTS];
};

struct sim_disk {
	bool on;
	u8 *bytes;		/* current content, up to @top */
	struct disk_sector *dirty;	/* sectors written since the last sync, sorted */
	u32 dirty_count, dirty_cap;
	u32 size;
	struct pbft_durable durable;
	bool early;		/* a superblock was written before its frames were durable */
	bool busy;		/* a sync is under way */
	u64 busy_since;
	u32 cut_in;		/* syncs until the power fails; 0: never */
	bool is_stalled;	/* the disk is stalled: no write begins */
	u64 synced;		/* end of the durable journal at the power cut */
	u64 top;		/* no byte at or above this offset was ever written */
	u64 group;		/* start of the frames that the last sync made durable */
	struct compact_reading reading;
	u8 *image;		/* a saved image of the disk, for rollbacks */
	/*
	 * Size of @image; the next two fields are the core's view and record count when it was
	 * saved.
	 */
	u64 image_size;
	u64 image_view, image_records;
};

void disk_init(struct sim_node *node);
void disk_free(struct sim_node *node);
void disk_wipe(struct sim_node *node);
void disk_rot(struct sim_node *node);
void disk_kick(struct sim_node *node);
void disk_synced(struct sim_node *node);
void disk_on_boot(struct sim_node *node);
bool disk_start(struct sim_node *node, struct pbft_config *cfg);
void disk_stop(struct sim_node *node);
void disk_move(struct sim_node *to, struct sim_node *from);
/*
 * Start the journal of a new epoch by pbft_journal_begin(), and cut the power at sync number
 * @cut_in, unless that is 0. Return: false if the power failed.
 */
bool disk_begin(struct sim_node *node, const struct pbft_epoch_start *start, u32 cut_in);

/* ---- compact.c: power cuts during a compaction -------------------------- */

/* At random, begin a compaction and cut the power in it. Return: true if the power was cut. */
bool compact_cut(struct sim_node *node);
/*
 * Check that records rewritten by a compaction leave the restored state unchanged. Call this before
 * the core restores @rec.
 */
void compact_check(struct sim_node *node, const struct pbft_record *rec);

/* ---- rollback.c: old images of disks ----------------------------------- */

/* Save an image of the disk, if there is none yet and no write is in flight. */
void rollback_copy(struct sim_node *node);
/* Return a replica whose rollback enough peers would detect, or NULL. */
struct sim_node *rollback_choose(struct sim *sim);
/* Restore the saved image to the disk of a stopped replica. */
void rollback_put_back(struct sim_node *node);

#endif /* SIM_DISK_H */
