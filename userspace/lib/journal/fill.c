// SPDX-License-Identifier: GPL-2.0
/*
 * Writes zeros into the parts of a journal's file that have never been written. A write into a hole
 * needs free space, which a replica may no longer find. And the first write into a hole, or into an
 * extent from fallocate(), changes metadata that its flush must write too.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "file.h"

static int write_zeros(int fd, off_t at, off_t end)
{
	static const u8 zeros[64 << 10];

	for (ssize_t n; at < end; at += n) {
		n = TEMP_FAILURE_RETRY(pwrite(fd, zeros, min_t(u64, sizeof(zeros), end - at), at));
		if (n <= 0)
			return n ? -errno : -ENOSPC;
	}
	return 0;
}

/*
 * Drop the file's clean pages from @from on. Cached zeros make an unwritten extent look like data.
 * Large writes also leave large folios, and a small write would later flush a whole one.
 */
static void drop_cache(int fd, off_t from)
{
	posix_fadvise(fd, from, 0, POSIX_FADV_DONTNEED);
}

int pbft_journal_file_check_holes(int fd, const char *path, bool running, char *err, size_t errlen)
{
	struct statvfs fs;
	struct stat st;
	s64 holes, room;

	if (fstat(fd, &st) || !S_ISREG(st.st_mode) || fstatvfs(fd, &fs) || !fs.f_blocks)
		return 0;
	holes = st.st_size - st.st_blocks * 512;
	room = fs.f_bavail * fs.f_frsize;
	if (holes <= (running ? room / 2 : room))
		return 0;
	snprintf(err, errlen, "%s: the journal has %lld MB of holes, which is more than %sthe %lld MB that its disk has free: make room, allocate them with fallocate -l, or undo an enlargement with truncate",
		 path, (long long)DIV_ROUND_UP(holes, 1 << 20), running ? "half of " : "",
		 (long long)room >> 20);
	return -EFBIG;
}

int pbft_journal_file_fill(int fd, u64 from, u64 size)
{
	off_t end = from;
	int rc = 0;

	drop_cache(fd, from);
	while (!rc && (u64)end < size) {
		const off_t hole = lseek(fd, end, SEEK_HOLE);

		if (hole < 0)
			return -errno;
		if ((u64)hole >= size)
			break;
		end = lseek(fd, hole, SEEK_DATA);
		if (end < 0 && errno != ENXIO)
			return -errno;
		end = min_t(u64, end, size);
		rc = write_zeros(fd, hole, end);
	}
	if (rc || (u64)end == from)
		return rc;
	rc = fsync(fd) ? -errno : 0;
	drop_cache(fd, from);
	return rc;
}
