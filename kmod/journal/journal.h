/* SPDX-License-Identifier: GPL-2.0 */
/* An instance's journal: the file it is on, and what waits for that. */
#ifndef PBFT_JOURNAL_JOURNAL_H
#define PBFT_JOURNAL_JOURNAL_H

#include "instance.h"
#include "core/journal/writer.h"

struct file;
struct sk_buff;

struct pbft_disk {
	/* Constant while the instance is up. */
	struct pbft_instance *inst;
	struct list_head node;		/* of the files in use */
	struct file *file;		/* a reference */
	u32 mode;			/* PBFT_JOURNAL_ASYNC or _SYNC */
	u64 replayed;
	bool torn;

	bool old;			/* others heard of more than it held; under inst->lock */
	bool unlinked;			/* that has been logged; for the work item only */
	struct work_struct work;
	struct pbft_durable durable;
};

int pbft_journal_init(void);
void pbft_journal_exit(void);

/* ---- life; under pbft_net.mutex, may sleep ------------------------------------ */

/*
 * Open the journal in @file as inst->disk; takes a reference. Return 0, or
 * -errno with a sentence in *@why.
 */
int pbft_disk_open(struct pbft_instance *inst, struct file *file, u32 mode,
		   const struct pbft_durable_host *host, const char **why);
/*
 * Tell @core what is on record. Return: 1: it has resumed; 0: there is nothing,
 * or it cannot be trusted (disk->durable.damage), @core is of no use; -errno with a
 * sentence in *@why.
 */
int pbft_disk_replay(struct pbft_disk *disk, struct pbft_core *core,
		     const char **why);
/* Ready for the outputs of @core. The same returns as pbft_disk_open(). */
int pbft_disk_start(struct pbft_disk *disk, struct pbft_core *core,
		    const char **why);
/*
 * Nothing enters @core any more. @clean: put on record that nothing is missing;
 * otherwise the file is left as a crash would leave it. @core may be NULL. Return
 * NULL, or a sentence: why that could not be put on record.
 */
const char *pbft_disk_close(struct pbft_instance *inst, const struct pbft_core *core,
			    bool clean);

/* ---- under inst->lock ---------------------------------------------------------- */

/* The core has learnt that its memory is an old one. */
void pbft_disk_outdated(struct pbft_instance *inst);

/* May the core be given a message, or time? */
static inline bool pbft_disk_ready(const struct pbft_instance *inst)
{
	return !inst->disk || pbft_durable_ready(&inst->disk->durable);
}

/* True: @out has to wait, or is never to pass; its references are taken over. */
static inline bool pbft_disk_holds(struct pbft_instance *inst, struct pbft_core *core,
				   struct pbft_out *out)
{
	return inst->disk && pbft_durable_holds(&inst->disk->durable, core, out);
}

/* The next that may pass now. */
static inline bool pbft_disk_next(struct pbft_instance *inst, struct pbft_out *out)
{
	return inst->disk && pbft_durable_next(&inst->disk->durable, out);
}

/* The daemon is gone: what waits for it is void. */
static inline void pbft_disk_unbind(struct pbft_instance *inst)
{
	if (inst->disk)
		pbft_output_queue_unbind(&inst->disk->durable.gate);
}

/* The outbox is empty: let the work item write what waits for it. */
void pbft_disk_kick(struct pbft_instance *inst);
/* Wait until what was put out so far is durable, or has failed. May sleep. */
void pbft_disk_settle(struct pbft_instance *inst);

/* ---- the file (medium.c) --------------------------------------------------------- */

/* Will @file do? Then it is disk->file, and @io. The same returns as pbft_disk_open(). */
int pbft_disk_file_open(struct pbft_disk *disk, struct file *file, struct pbft_journal_io *io,
			const char **why);
void pbft_disk_file_close(struct pbft_disk *disk);
u64 pbft_disk_file_size(const struct file *file);

/* ---- showing (journal-show.c) ---------------------------------------------------- */

struct pbft_disk_now {
	u32 mode;		/* enum pbft_journal_mode */
	u32 flags;		/* PBFT_JF_* */
	u64 replayed;
	struct pbft_journal_stats stats;
};

/* Under inst->lock. */
void pbft_disk_show(const struct pbft_instance *inst, struct pbft_disk_now *now);
int pbft_disk_put(struct sk_buff *skb, const struct pbft_disk_now *now);

#endif /* PBFT_JOURNAL_JOURNAL_H */
