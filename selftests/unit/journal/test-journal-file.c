// SPDX-License-Identifier: GPL-2.0
/* Creating a journal's file: which paths are refused, and the cleanup after a failed start. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/journal/epoch.h"
#include "replica/replica.h"
#include "../tap.h"

static char dir[] = "/tmp/pbft-journal-file-XXXXXX";
static char path[sizeof(dir) + 8];

static off_t size_of(const char *name)
{
	struct stat st;

	return stat(name, &st) ? -1 : st.st_size;
}

/* If a replica fails to start, the journal file that was created for it must be removed again. */
static void test_undo(void)
{
	enum pbft_journal_prior was;
	char err[256];
	int fd;

	fd = pbft_journal_file_open(path, PBFT_JOURNAL_MIN, &was, err, sizeof(err));
	ok(fd >= 0 && pbft_journal_file_undo(path, was) == -EWOULDBLOCK &&
	   size_of(path) == PBFT_JOURNAL_MIN,
	   "the cleanup after a failed start leaves a journal that is in use");
	close(fd);
	ok(!pbft_journal_file_undo(path, was) && size_of(path) < 0,
	   "the cleanup after a failed start removes a new journal file");
	close(creat(path, 0600));
	fd = pbft_journal_file_open(path, PBFT_JOURNAL_MIN, &was, err, sizeof(err));
	close(fd);
	ok(fd >= 0 && !pbft_journal_file_undo(path, was) && !size_of(path),
	   "the cleanup after a failed start truncates a file that was empty");
	fd = pbft_journal_file_open(path, 1ull << 62, &was, err, sizeof(err));
	ok(fd < 0 && !size_of(path),
	   "an empty file stays empty if there is no space for the journal: %s", err);
	unlink(path);
}

static bool has_hole(int fd)
{
	posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
	return lseek(fd, 0, SEEK_HOLE) != size_of(path);
}

static int reopen(int fd)
{
	enum pbft_journal_prior was;
	char err[256];

	close(fd);
	return pbft_journal_file_open(path, PBFT_JOURNAL_MIN, &was, err, sizeof(err));
}

static void test_holes(void)
{
	static char text[1 << 20];
	const off_t at = 5 * sizeof(text);
	int fd = reopen(-1);

	ok(fd >= 0 && !has_hole(fd), "a new journal has been written in full");
	if (pwrite(fd, "kept", 4, at) != 4 || ftruncate(fd, 2 * PBFT_JOURNAL_MIN) ||
	    fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, at) || !has_hole(fd))
		abort();
	fd = reopen(fd);
	ok(fd >= 0 && !has_hole(fd), "opening a journal fills its holes");
	ok(pread(fd, text, 4, at) == 4 && !strcmp(text, "kept"), "the data between them stay");
	if (posix_fallocate(fd, 0, 2 * PBFT_JOURNAL_MIN + sizeof(text)) ||
	    pread(fd, text, sizeof(text), 2 * PBFT_JOURNAL_MIN) != sizeof(text))
		abort();
	fd = reopen(fd);
	ok(fd >= 0 && !has_hole(fd), "so it does with space from fallocate() that has been read");
	if (pwrite(fd, "other", 5, 0) != 5 || ftruncate(fd, 3 * PBFT_JOURNAL_MIN))
		abort();
	fd = reopen(fd);
	ok(fd >= 0 && has_hole(fd), "a file with other data keeps its holes");
	close(fd);
	unlink(path);
}

/*
 * Create a file that looks like a RAID member with mdadm's metadata 1.0, which is blank except at
 * its end.
 */
static bool make_member(void)
{
	const u32 sectors = PBFT_JOURNAL_MIN / 512, at = sectors - 16;
	const u32 magic[] = { cpu_to_le32(0xa92b4efc), cpu_to_le32(1) };
	const u64 place = cpu_to_le64(at);
	int fd = creat(path, 0600);
	bool made = !ftruncate(fd, PBFT_JOURNAL_MIN) &&
		    pwrite(fd, magic, sizeof(magic), at * 512) == sizeof(magic) &&
		    pwrite(fd, &place, sizeof(place), at * 512 + 144) == sizeof(place);

	close(fd);
	return made;
}

static void test_foreign(void)
{
	enum pbft_journal_prior was;
	char err[256];

	ok(make_member() &&
	   pbft_journal_file_open(path, PBFT_JOURNAL_MIN, &was, err, sizeof(err)) == -EMEDIUMTYPE,
	   "a file with other data is refused, though its start is blank: %s", err);
	unlink(path);
	ok(!symlink("nowhere", path) &&
	   pbft_journal_file_open(path, PBFT_JOURNAL_MIN, &was, err, sizeof(err)) == -ENOENT &&
	   !unlink(path),
	   "a dangling symbolic link is refused as a journal, and is left in place: %s", err);
	ok(pbft_journal_file_open("/dev/nothing", PBFT_JOURNAL_MIN, &was, err,
				  sizeof(err)) == -ENODEV,
	   "a nonexistent device is refused as a journal: %s", err);
}

int main(void)
{
	if (!mkdtemp(dir)) {
		ok(false, "%s: %s", dir, strerror(errno));
		return done_testing();
	}
	snprintf(path, sizeof(path), "%s/journal", dir);
	test_undo();
	test_holes();
	test_foreign();
	rmdir(dir);
	return done_testing();
}
