// SPDX-License-Identifier: GPL-2.0
/*
 * Connects an instance to its journal. core/journal/writer.h describes the journal writer and its
 * modes. This file runs that writer from a work item, which is queued when inst->lock is released.
 *
 * The core's outputs wait in a queue until their journal records are durable. With a slow device
 * that queue fills up, and the instance drops input until there is space again.
 *
 * An I/O failure stops the instance permanently. Outputs that depend on the lost records must not
 * be released, and a retried flush could report success although the records are lost.
 *
 * At shutdown the work item is cancelled after the last call into the core. The task that brings
 * the instance down then has exclusive use of the journal.
 */
#include <linux/fs.h>
#include <linux/ktime.h>
#include <linux/mm.h>
#include <linux/random.h>
#include "journal.h"

static struct workqueue_struct *disk_wq;

/* ---- under inst->lock ------------------------------------------------------------ */

void pbft_disk_outdated(struct pbft_instance *inst)
{
	if (inst->disk)
		inst->disk->old = true;
}

void pbft_disk_kick(struct pbft_instance *inst)
{
	if (inst->disk && pbft_durable_flush_due(&inst->disk->durable))
		queue_work(disk_wq, &inst->disk->work);
}

void pbft_disk_flush(struct pbft_instance *inst)
{
	if (inst->disk)
		flush_work(&inst->disk->work);
}

/* ---- writing records, in the journal's work item --------------------------- */

static void log_failure(const struct pbft_disk *disk, const char *why)
{
	if (disk->durable.io_err)
		pr_err("instance %s: %s (error %d); the replica has stopped\n",
		       disk->inst->name, why, -disk->durable.io_err);
	else
		pr_err("instance %s: %s; the replica has stopped\n", disk->inst->name, why);
}

/*
 * Log once if the journal's file has been deleted. It stays writable, so its loss would otherwise
 * show only at the next start.
 */
static void report_unlinked(struct pbft_disk *disk)
{
	const struct file *file = disk->file;

	if (disk->unlinked || !S_ISREG(file_inode(file)->i_mode) ||
	    !d_unlinked(file->f_path.dentry))
		return;
	disk->unlinked = true;
	pr_err("instance %s: the journal was deleted or replaced while in use: the replica keeps running, but a restart will not find its votes\n",
	       disk->inst->name);
}

static void disk_work(struct work_struct *work)
{
	struct pbft_disk *disk = container_of(work, struct pbft_disk, work);
	const char *why = pbft_durable_flush(&disk->durable);

	if (why)
		log_failure(disk, why);
	report_unlinked(disk);
}

/* ---- setup and teardown --------------------------------------------------- */

int pbft_disk_replay(struct pbft_disk *disk, struct pbft_core *core,
		     const char **why)
{
	u8 nonce[PBFT_JOURNAL_NONCE];
	int err;

	get_random_bytes(nonce, sizeof(nonce));
	err = pbft_durable_replay(&disk->durable, core, ktime_get_ns(), nonce, why);
	disk->replayed = disk->durable.journal.replayed;
	disk->torn = disk->durable.journal.torn;
	return err;
}

int pbft_disk_start(struct pbft_disk *disk, struct pbft_core *core,
		    const char **why)
{
	struct pbft_instance *inst = disk->inst;

	if (disk->durable.damage)
		pr_warn("instance %s: the journal is damaged: %s\n", inst->name,
			disk->durable.damage);
	spin_lock_bh(&inst->lock);
	pbft_log_replay(&inst->log.events, disk->mode, disk->replayed, disk->durable.damage);
	spin_unlock_bh(&inst->lock);
	return pbft_durable_start(&disk->durable, core, why);
}

struct finish {
	struct work_struct work;
	struct pbft_disk *disk;
	bool knows_votes;
	int err;
};

/* Write the remaining records, and mark the journal as complete. */
static void finish_work(struct work_struct *work)
{
	struct finish *f = container_of(work, struct finish, work);

	f->err = pbft_durable_down(&f->disk->durable, f->knows_votes);
}

/*
 * Write the journal's final records at shutdown. A work item does the writing, because the calling
 * task may have a fatal signal pending, which would make its writes fail.
 */
static const char *finish(struct pbft_disk *disk, const struct pbft_core *core)
{
	struct finish f = { .disk = disk, .knows_votes = pbft_knows_own_votes(core) };
	const char *why;

	INIT_WORK_ONSTACK(&f.work, finish_work);
	queue_work(disk_wq, &f.work);
	flush_work(&f.work);
	destroy_work_on_stack(&f.work);
	if (!f.err)
		return NULL;
	why = pbft_durable_failure(&disk->durable, f.err);
	log_failure(disk, why);
	return why;
}

const char *pbft_disk_close(struct pbft_instance *inst, const struct pbft_core *core,
			    bool clean)
{
	struct pbft_disk *disk = inst->disk;
	const char *why = NULL;

	if (!disk)
		return NULL;
	cancel_work_sync(&disk->work);
	if (core && clean)
		why = disk->durable.failed ? "the journal had already failed" : finish(disk, core);
	inst->disk = NULL;
	pbft_durable_close(&disk->durable);
	pbft_disk_file_close(disk);
	kvfree(disk);
	return why;
}

int pbft_disk_open(struct pbft_instance *inst, struct file *file, u32 mode,
		   const struct pbft_durable_host *host, const char **why)
{
	u8 nonce[PBFT_JOURNAL_NONCE];
	struct pbft_journal_io io;
	struct pbft_disk *disk;
	int err;

	*why = "no memory for the journal";
	disk = kvzalloc(sizeof(*disk), GFP_KERNEL_ACCOUNT);
	if (!disk)
		return -ENOMEM;
	disk->inst = inst;
	disk->mode = mode;
	disk->durable.async = mode == PBFT_JOURNAL_ASYNC;
	disk->durable.host = *host;
	INIT_WORK(&disk->work, disk_work);
	err = pbft_disk_file_open(disk, file, &io, why);
	if (err)
		goto out_free;
	get_random_bytes(nonce, sizeof(nonce));
	err = pbft_durable_open(&disk->durable, &inst->conf.core, &io, pbft_disk_file_size(file),
				nonce, why);
	if (err)
		goto out_file;
	inst->disk = disk;
	return 0;

out_file:
	pbft_durable_close(&disk->durable);
	pbft_disk_file_close(disk);
out_free:
	kvfree(disk);
	return err;
}

int __init pbft_journal_init(void)
{
	disk_wq = alloc_workqueue("pbft-journal", WQ_UNBOUND | WQ_FREEZABLE | WQ_SYSFS, 0);
	return disk_wq ? 0 : -ENOMEM;
}

void pbft_journal_exit(void)
{
	destroy_workqueue(disk_wq);
}
