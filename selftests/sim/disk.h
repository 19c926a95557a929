/* SPDX-License-Identifier: GPL-2.0 */
/* A replica's disk. */
#ifndef SIM_DISK_H
#define SIM_DISK_H

#include "base.h"
#include "core/journal/writer.h"

/* ---- disk.c: the journal --------------------------------------------- */

#define SIM_DISK_MAX	(6u << 20)

enum { COMPACT_CHECKPOINTS, COMPACT_VOTES, COMPACT_EARLY, COMPACT_PARTS };

struct compact_reading {	/* State of compact.c during a journal replay. */
	bool old;		/* original records have been read */
	bool in_copy;		/* the last record was part of a compaction's copy */
	u64 before[COMPACT_PARTS];	/* hashes of the state before that copy */
};

struct sim_disk {
	bool on;
	u8 *bytes;		/* current content, up to @top */
	struct disk_sector *dirty;	/* written since the last sync, by rising number */
	u32 dirty_count, dirty_cap;
	u32 size;
	struct pbft_durable durable;
	bool early;		/* a superblock was written before its frames were durable */
	bool busy;		/* a sync is under way */
	bool appending;
	u32 cut_in;		/* syncs until the power fails; 0: never */
	bool stands;		/* none begins */
	u64 synced;		/* end of the durable journal at the power cut */
	u64 top;		/* nothing was ever written from here on */
	u64 group;		/* start of the last group of synced frames */
	struct compact_reading reading;
	u8 *image;		/* a saved image of the disk, for rollbacks */
	u64 image_size;		/* its size; the journal's position then follows */
	u64 image_view, image_records;
};

void disk_init(struct sim_node *node);
void disk_free(struct sim_node *node);
void disk_wipe(struct sim_node *node);
void disk_rot(struct sim_node *node);
void disk_kick(struct sim_node *node);
void disk_synced(struct sim_node *node);
void disk_born(struct sim_node *node);
bool disk_start(struct sim_node *node, struct pbft_config *cfg);
void disk_stop(struct sim_node *node);
void disk_move(struct sim_node *to, struct sim_node *from);
/* Run pbft_journal_begin(). Return: false if the power failed, at sync number @cut_in. */
bool disk_begin(struct sim_node *node, const struct pbft_epoch_start *start, u32 cut_in);

/* ---- compact.c: power cuts during a compaction -------------------------- */

/* Now and then, begin a compaction and cut it short. Return: the power has failed. */
bool compact_cut(struct sim_node *node);
/* Call before the core restores @rec. */
void compact_check(struct sim_node *node, const struct pbft_record *rec);

/* ---- rollback.c: old images of disks ----------------------------------- */

/* Save an image of the disk, if there is none yet and no write is in flight. */
void rollback_copy(struct sim_node *node);
/* Return a replica whose rollback enough peers would detect, or NULL. */
struct sim_node *rollback_choose(struct sim *sim);
/* Restore the saved image to the disk of a stopped replica. */
void rollback_put_back(struct sim_node *node);

#endif /* SIM_DISK_H */
