// SPDX-License-Identifier: GPL-2.0
/* The kernel reads ahead in the database only until the page cache has proved too small for it. */
#include <sys/resource.h>
#include <unistd.h>

#include "../kvstore.h"
#include "../tap.h"
#include "store/offline.h"

#define GIB	(1ULL << 30)

static u64 bytes_read;

int __wrap_getrusage(int who, struct rusage *usage);
int __wrap_getrusage(int who, struct rusage *usage)
{
	*usage = (struct rusage){ .ru_inblock = bytes_read / 512 };
	return 0;
}

/* Does the kernel show the flag "rr", for random reads, on the database's mapping? */
static bool reads_single_pages(void)
{
	FILE *f = fopen("/proc/self/smaps", "re");
	bool ours = false, found = false;
	char line[PATH_MAX + 128];

	while (f && fgets(line, sizeof(line), f)) {
		ours |= !!strstr(line, "/data.mdb");
		if (strncmp(line, "VmFlags:", 8))
			continue;
		found |= ours && strstr(line, " rr");
		ours = false;
	}
	if (f)
		fclose(f);
	return found;
}

static bool limits(struct pbft_store *st, u64 more)
{
	bytes_read += more;
	return pbft_store_limit_read_ahead(st);
}

int main(void)
{
	struct pbft_store *st;
	u64 size;

	test_begin();
	st = test_store("db", 0);
	test_fill(st, 20, 10);
	/* A sparse end makes the file large. */
	size = 3 * GIB;
	if (truncate(test_path("db/data.mdb"), size))
		abort();

	ok(!limits(st, size) && !reads_single_pages(), "a cold cache is filled with read-ahead");
	ok(!limits(st, GIB / 4) && !reads_single_pages(), "reading a journal as well changes nothing");
	ok(limits(st, size) && reads_single_pages(), "read-ahead ends if the file is read a second time");
	ok(!limits(st, size) && reads_single_pages(), "that is reported only once");
	pbft_store_drop_cache(st);
	ok(!limits(st, size) && !reads_single_pages(), "a cache that was dropped is filled with read-ahead");
	ok(limits(st, size) && reads_single_pages(), "and can prove too small again");
	pbft_store_close(st);
	return done_testing();
}
