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
	test_foreign();
	rmdir(dir);
	return done_testing();
}
