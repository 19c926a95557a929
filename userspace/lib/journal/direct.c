// SPDX-License-Identifier: GPL-2.0
/*
 * The I/O of a running replica's journal. A frame that must be durable at once bypasses the page
 * cache, so that the device gets one request. All other I/O is buffered, so that the event loop does
 * not wait for it.
 */
#include <errno.h>
#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include "file.h"

/* The flag stays set between durable writes, so a steady load changes it rarely. */
static void set_direct(struct pbft_journal_file *f, bool direct)
{
	if (f->direct == direct)
		return;
	if (!fcntl(f->fd, F_SETFL, (fcntl(f->fd, F_GETFL) & ~O_DIRECT) | (direct ? O_DIRECT : 0)))
		f->direct = direct;
	else
		f->never_direct = true;
}

void pbft_journal_file_buffer(struct pbft_journal_file *f)
{
	set_direct(f, false);
}

static struct pbft_journal_io buffered(struct pbft_journal_file *f)
{
	pbft_journal_file_buffer(f);
	return pbft_journal_file_io(&f->fd);
}

static int direct_read(void *arg, u64 off, void *buf, u32 len)
{
	const struct pbft_journal_io io = buffered(arg);

	return io.read(io.arg, off, buf, len);
}

static int direct_write(void *arg, u64 off, const void *buf, u32 len)
{
	const struct pbft_journal_io io = buffered(arg);

	return io.write(io.arg, off, buf, len);
}

static int direct_sync(void *arg)
{
	const struct pbft_journal_io io = buffered(arg);

	return io.sync(io.arg);
}

static int direct_write_durable(void *arg, u64 off, const void *buf, u32 len)
{
	struct pbft_journal_file *f = arg;

	while (len) {
		const struct iovec part = { (void *)buf, len };
		ssize_t n;

		set_direct(f, !f->never_direct);
		n = TEMP_FAILURE_RETRY(pwritev2(f->fd, &part, 1, off, RWF_DSYNC));
		if (n < 0 && errno == EINVAL && f->direct && !f->never_direct) {
			f->never_direct = true;		/* the file needs a coarser alignment */
			continue;
		}
		if (n <= 0)
			return n ? -errno : -EIO;
		buf += n;
		off += n;
		len -= n;
	}
	return 0;
}

struct pbft_journal_io pbft_journal_file_io_direct(struct pbft_journal_file *f)
{
	return (struct pbft_journal_io) {
		.read = direct_read, .write = direct_write, .sync = direct_sync,
		.write_durable = direct_write_durable, .arg = f,
	};
}
