/* SPDX-License-Identifier: GPL-2.0 */
/* An instance's journal: its file, and the outputs that wait for it. */
#ifndef PBFT_JOURNAL_JOURNAL_H
#define PBFT_JOURNAL_JOURNAL_H

#include <linux/bvec.h>
#include "instance.h"
#include "core/journal/record.h"
#include "core/journal/writer.h"

struct file;
struct sk_buff;

struct pbft_disk {
	/* Constant while the instance is up. */
	struct pbft_instance *inst;
	struct list_head node;		/* in the list of journal files in use */
	struct file *file;		/* holds a reference */
	u32 mode;			/* PBFT_JOURNAL_ASYNC or _SYNC */
	u64 replayed;
	bool torn;

	/* Peers have seen votes that the journal lacks. Protected by inst->lock. */
	bool old;
	/* We have logged that the file was deleted. Only the work item uses this field. */
	bool unlinked;
	/* The pages of a frame during its direct write, and whether the file allows those. */
	struct bio_vec pages[PBFT_RECORD_MAX / PAGE_SIZE + 3];
	bool direct;
	struct work_struct work;
	struct pbft_durable durable;
};

int pbft_journal_init(void);
void pbft_journal_exit(void);

/* ---- setup and teardown; under pbft_net.mutex, may sleep ------------------ */

/*
 * Open the journal in @file as inst->disk; takes a reference. Return 0, or -errno with an error
 * message in *@why.
 */
int pbft_disk_open(struct pbft_instance *inst, struct file *file, u32 mode,
		   const struct pbft_durable_host *host, const char **why);
/*
 * Replay the journal into @core. Return: 1: the core has resumed; 0: the journal is empty or cannot
 * be trusted (disk->durable.damage), and @core must be discarded; -errno with an error message in
 * *@why.
 */
int pbft_disk_replay(struct pbft_disk *disk, struct pbft_core *core,
		     const char **why);
/* Prepare to journal the outputs of @core. Return 0, or -errno with a message in *@why. */
int pbft_disk_start(struct pbft_disk *disk, struct pbft_core *core,
		    const char **why);
/*
 * Close the journal after the last call into @core, which may be NULL. With @clean, record that no
 * vote is missing; otherwise leave the file as a crash would. Return NULL, or a message that
 * explains why that could not be recorded.
 */
const char *pbft_disk_close(struct pbft_instance *inst, const struct pbft_core *core,
			    bool clean);

/* ---- under inst->lock ---------------------------------------------------------- */

/* Log and record that peers have seen votes which this replica's journal lacks. */
void pbft_disk_outdated(struct pbft_instance *inst);

/* May the core be given a message or a tick? False while too many records wait to be written. */
static inline bool pbft_disk_ready(const struct pbft_instance *inst)
{
	return !inst->disk || pbft_durable_ready(&inst->disk->durable);
}

/*
 * Queue the core's output @out if it must wait for the journal. Return true if it was queued or
 * dropped, which takes over its references, and false if the caller must carry it out now.
 */
static inline bool pbft_disk_enqueue(struct pbft_instance *inst, struct pbft_core *core,
				     struct pbft_out *out)
{
	return inst->disk && pbft_durable_enqueue(&inst->disk->durable, core, out);
}

/* Dequeue the next output whose journal records are durable. Return false if there is none. */
static inline bool pbft_disk_next(struct pbft_instance *inst, struct pbft_out *out)
{
	return inst->disk && pbft_durable_next(&inst->disk->durable, out);
}

/* The daemon has unbound, so drop the outputs that are queued for it. */
static inline void pbft_disk_unbind(struct pbft_instance *inst)
{
	if (inst->disk)
		pbft_output_queue_unbind(&inst->disk->durable.outq);
}

/* Schedule the writing of waiting journal records. Call this after taking the core's outputs. */
void pbft_disk_kick(struct pbft_instance *inst);
/* Wait until the records emitted so far are durable, or the journal has failed. May sleep. */
void pbft_disk_flush(struct pbft_instance *inst);

/* ---- the file (file.c) ---------------------------------------------------- */

/* Check @file, reserve it for this instance and fill in @io. Return 0, or -errno with *@why set. */
int pbft_disk_file_open(struct pbft_disk *disk, struct file *file, struct pbft_journal_io *io,
			const char **why);
void pbft_disk_file_close(struct pbft_disk *disk);
u64 pbft_disk_file_size(const struct file *file);

/* ---- status (netlink/get_journal.c) --------------------------------------- */

struct pbft_disk_now {
	u32 mode;		/* enum pbft_journal_mode */
	u32 flags;		/* PBFT_JF_* */
	u64 replayed;
	struct pbft_journal_stats stats;
};

/* Copy the journal's status to @now. Under inst->lock. */
void pbft_disk_show(const struct pbft_instance *inst, struct pbft_disk_now *now);
int pbft_disk_put(struct sk_buff *skb, const struct pbft_disk_now *now);

#endif /* PBFT_JOURNAL_JOURNAL_H */
