// SPDX-License-Identifier: GPL-2.0
/*
 * The file or block device that holds a journal: validation, exclusive use by one instance, and
 * I/O. Userspace opens it; the kernel never sees a path.
 */
#include <linux/file.h>
#include <linux/fs.h>
#include <linux/highmem.h>
#include <linux/jiffies.h>
#include <linux/list.h>
#include <linux/mutex.h>
#include <linux/sched/mm.h>
#include <linux/uio.h>
#include <linux/vmalloc.h>
#include "core/journal/layout.h"
#include "journal.h"

/* Journal I/O that fails with -ENOMEM is retried for this long. */
#define NOMEM_TIMEOUT	(30 * HZ)

/* The journal files in use, in all namespaces. No other lock is taken inside the mutex. */
static DEFINE_MUTEX(media_mutex);
static LIST_HEAD(media);

/*
 * Return the inode that identifies the storage behind @file. It is the same for all device nodes of
 * one block device, and for all links to one file.
 */
static const struct inode *file_io_inode(const struct file *file)
{
	return file->f_mapping->host;
}

u64 pbft_disk_file_size(const struct file *file)
{
	return i_size_read(file_io_inode(file));
}

/* ---- input and output ------------------------------------------------------------ */

/*
 * Should an I/O operation that returned @n be retried? Yes after -ENOMEM, which is transient and
 * not a fault of the device, unless NOMEM_TIMEOUT has passed since jiffy @since. Wait for free
 * memory before returning true.
 */
static bool retry_nomem(ssize_t n, unsigned long since)
{
	if (n != -ENOMEM || time_after(jiffies, since + NOMEM_TIMEOUT))
		return false;
	memalloc_retry_wait(GFP_NOFS);
	return true;
}

static int transfer(struct pbft_disk *disk, bool writes, loff_t pos, void *buf, u32 len)
{
	unsigned long since = jiffies;
	ssize_t n;

	/* Check the flags again, because a process that shares the descriptor can change them. */
	if (writes && disk->file->f_flags & (O_APPEND | O_DIRECT))
		return -EINVAL;
	while (len) {
		n = writes ? kernel_write(disk->file, buf, len, &pos) :
			     kernel_read(disk->file, buf, len, &pos);
		if (retry_nomem(n, since))
			continue;
		if (n <= 0)
			return n ?: -EIO;
		buf += n;
		len -= n;
	}
	return 0;
}

static int file_io_read(void *disk, u64 off, void *buf, u32 len)
{
	return transfer(disk, false, off, buf, len);
}

static void notify_monitor(struct pbft_instance *inst,
			   void (*what)(struct pbft_monitor *w, u64 now))
{
	spin_lock_bh(&inst->lock);
	what(inst->monitor, ktime_get_ns());
	spin_unlock_bh(&inst->lock);
}

static int file_io_write(void *arg, u64 off, const void *buf, u32 len)
{
	struct pbft_disk *disk = arg;
	int err;

	notify_monitor(disk->inst, pbft_monitor_write_begin);
	err = transfer(disk, true, off, (void *)buf, len);
	notify_monitor(disk->inst, pbft_monitor_write_end);
	return err;
}

static int file_io_sync(void *arg)
{
	struct pbft_disk *disk = arg;
	int err;

	notify_monitor(disk->inst, pbft_monitor_flush_begin);
	err = vfs_fsync(disk->file, 1);
	notify_monitor(disk->inst, pbft_monitor_flush_end);
	return err;
}

/* Write @len bytes as a file with O_DIRECT and O_DSYNC would. Return their number or -errno. */
static ssize_t write_direct(struct pbft_disk *disk, loff_t pos, const u8 *buf, u32 len)
{
	const bool mapped = is_vmalloc_addr(buf);
	struct bio_vec *vec = disk->pages;
	struct file *file = disk->file;
	struct iov_iter iter;
	struct kiocb iocb;
	ssize_t n;

	BUILD_BUG_ON(ARRAY_SIZE(disk->pages) <= DIV_ROUND_UP(FRAME_MAX, PAGE_SIZE));
	if (mapped)
		flush_kernel_vmap_range((void *)buf, len);
	for (u32 at = 0; at < len; at += vec++->bv_len) {
		vec->bv_page = mapped ? vmalloc_to_page(buf + at) : virt_to_page(buf + at);
		vec->bv_offset = offset_in_page(buf + at);
		vec->bv_len = min_t(u32, len - at, PAGE_SIZE - vec->bv_offset);
	}
	iov_iter_bvec(&iter, WRITE, disk->pages, vec - disk->pages, len);
	init_sync_kiocb(&iocb, file);
	iocb.ki_pos = pos;
	iocb.ki_flags = (iocb.ki_flags & ~IOCB_APPEND) | IOCB_DIRECT | IOCB_DSYNC;
	/* vfs_iocb_iter_write() would wait for a frozen file system only since Linux 6.8. */
	file_start_write(file);
	n = file->f_op->write_iter(&iocb, &iter);
	file_end_write(file);
	return n;
}

static int file_io_write_durable(void *arg, u64 off, const void *buf, u32 len)
{
	struct pbft_disk *disk = arg;
	ssize_t n = 0;

	notify_monitor(disk->inst, pbft_monitor_flush_begin);
	if (disk->direct)
		n = write_direct(disk, off, buf, len);
	if (n == -EINVAL)	/* the file needs a coarser alignment */
		disk->direct = false;
	/* A short write and a lack of memory also take the way through the page cache. */
	if (n == -EINVAL || n == -ENOMEM || (n >= 0 && n < len))
		n = transfer(disk, true, off, (void *)buf, len) ?: vfs_fsync(disk->file, 1);
	notify_monitor(disk->inst, pbft_monitor_flush_end);
	return min_t(ssize_t, n, 0);
}

/* ---- validation and exclusive use ----------------------------------------- */

static int file_io_check(const struct file *file, const char **why)
{
	umode_t mode = file_io_inode(file)->i_mode;

	*why = "the journal must be a regular file or a block device";
	if (!S_ISREG(mode) && !S_ISBLK(mode))
		return -EINVAL;
	*why = "the journal must be open for reading and writing";
	if (!(file->f_mode & FMODE_READ) || !(file->f_mode & FMODE_WRITE))
		return -EBADF;
	*why = "the journal must not be open with O_APPEND or O_DIRECT";
	if (file->f_flags & (O_APPEND | O_DIRECT))
		return -EINVAL;
	*why = "the kernel cannot read and write the journal's file or device";
	if (!(file->f_mode & FMODE_CAN_READ) || !(file->f_mode & FMODE_CAN_WRITE))
		return -EINVAL;
	return 0;
}

static int file_io_claim(struct pbft_disk *disk, struct file *file)
{
	struct pbft_disk *other;
	int err = 0;

	mutex_lock(&media_mutex);
	list_for_each_entry(other, &media, node) {
		if (file_io_inode(other->file) == file_io_inode(file))
			err = -EBUSY;
	}
	if (!err) {
		disk->file = get_file(file);
		list_add(&disk->node, &media);
	}
	mutex_unlock(&media_mutex);
	return err;
}

int pbft_disk_file_open(struct pbft_disk *disk, struct file *file, struct pbft_journal_io *io,
			const char **why)
{
	int err = file_io_check(file, why);

	if (err)
		return err;
	*why = "another instance has its journal in this file or device";
	err = file_io_claim(disk, file);
	if (err)
		return err;
	disk->direct = file->f_mode & FMODE_CAN_ODIRECT && file->f_op->write_iter;
	io->read = file_io_read;
	io->write = file_io_write;
	io->sync = file_io_sync;
	io->write_durable = file_io_write_durable;
	io->arg = disk;
	return 0;
}

void pbft_disk_file_close(struct pbft_disk *disk)
{
	mutex_lock(&media_mutex);
	list_del(&disk->node);
	mutex_unlock(&media_mutex);
	fput(disk->file);
}
