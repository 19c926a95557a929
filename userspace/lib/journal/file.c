// SPDX-License-Identifier: GPL-2.0
/* I/O on journal files that open.c has opened, and the parsing of journal options. */
#include <errno.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <linux/fs.h>

#include "file.h"
#include "linux/pbft.h"

int pbft_journal_file_size(int fd, u64 *bytes)
{
	struct stat st;

	if (fstat(fd, &st))
		return -errno;
	*bytes = st.st_size;
	if (S_ISBLK(st.st_mode) && ioctl(fd, BLKGETSIZE64, bytes))
		return -errno;
	return 0;
}

static int transfer(int fd, bool writes, u64 off, void *buf, u32 len)
{
	for (ssize_t n; len; buf += n, off += n, len -= n) {
		n = TEMP_FAILURE_RETRY(writes ? pwrite(fd, buf, len, off) : pread(fd, buf, len, off));
		if (n <= 0)
			return n ? -errno : -EIO;
	}
	return 0;
}

static int file_read(void *fd, u64 off, void *buf, u32 len)
{
	return transfer(*(const int *)fd, false, off, buf, len);
}

static int file_write(void *fd, u64 off, const void *buf, u32 len)
{
	return transfer(*(const int *)fd, true, off, (void *)buf, len);
}

static int file_sync(void *arg)
{
	return fdatasync(*(const int *)arg) ? -errno : 0;
}

struct pbft_journal_io pbft_journal_file_io(const int *fd)
{
	return (struct pbft_journal_io) {
		.read = file_read, .write = file_write, .sync = file_sync,
		.arg = (void *)fd,
	};
}

struct pbft_journal_io pbft_journal_file_io_ro(const int *fd)
{
	return (struct pbft_journal_io) { .read = file_read, .arg = (void *)fd };
}

static const char *const modes[] = {
	[PBFT_JOURNAL_NONE] = "none",
	[PBFT_JOURNAL_ASYNC] = "async",
	[PBFT_JOURNAL_SYNC] = "sync",
};

const char *pbft_journal_mode_name(u32 mode)
{
	return mode < ARRAY_SIZE(modes) ? modes[mode] : "unknown";
}

int pbft_journal_mode_from_text(u32 *mode, const char *text)
{
	for (*mode = 0; *mode < ARRAY_SIZE(modes); (*mode)++)
		if (!strcmp(modes[*mode], text))
			return 0;
	return -EINVAL;
}
