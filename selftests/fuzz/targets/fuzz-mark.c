// SPDX-License-Identifier: GPL-2.0
/*
 * Fuzzes how pbft-convert finishes an interrupted conversion. The old database must survive in any
 * case, and a mark with a wrong checksum must change nothing.
 *
 * The first byte says which files exist, and whether the checksum is mended. The rest is the mark.
 */
#include <sys/stat.h>
#include <unistd.h>

#include "../lib/db.h"
#include "../lib/reports.h"
#include "convert/convert.h"
#include "lib/util/file.h"
#include "store/offline.h"

#define MARK_MAX	256
#define MEND		0x80

/* The size of each file tells which it was at first. */
enum { DATABASE, UNCONVERTED, COPY, FILES };

static const char * const names[FILES] = {
	"data.mdb", PBFT_UNCONVERTED_FILE, PBFT_CONVERTED_DIR "/data.mdb",
};

static struct fuzz_db db;

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	db_make_dir(&db);
	fuzz_check(freopen("/dev/null", "w", stdout), "/dev/null: %m");
	return 0;
}

static void put(const char *name, const void *data, size_t len)
{
	fuzz_check(!pbft_file_replace(pbft_path_in(db.dir, name).s, data, len), "%s: %m", name);
}

/* Return the file that now has this name, or -1. */
static int file_at(int name)
{
	struct stat sb;

	return stat(pbft_path_in(db.dir, names[name]).s, &sb) ? -1 : sb.st_size;
}

/* Write the mark, and return whether it ends in its checksum. */
static bool put_mark(struct fuzz_in *in, bool mend)
{
	u8 mark[MARK_MAX];
	const size_t len = fuzz_bytes(in, mark, sizeof(mark));
	const size_t covered = len - min_t(size_t, len, PBFT_DIGEST_LEN);
	const struct pbft_digest sum = pbft_hash_labelled("pbftcnv1", mark, covered);

	if (mend)
		memcpy(mark + covered, sum.b, len - covered);
	put(PBFT_CONVERTING_FILE, mark, len);
	return covered && !memcmp(mark + covered, sum.b, sizeof(sum));
}

static void check_files(u8 had, int rc)
{
	const int old = had & BIT_ULL(UNCONVERTED) ? UNCONVERTED : DATABASE;

	fuzz_check(!(had & BIT_ULL(old)) || file_at(old) == old || file_at(UNCONVERTED) == old,
		   "the old database is lost");
	fuzz_check(rc < 0 || access(pbft_path_in(db.dir, PBFT_CONVERTING_FILE).s, F_OK),
		   "the mark remains, so the daemon would never start");
}

int LLVMFuzzerTestOneInput(const u8 *data, size_t size)
{
	struct pbft_stopped s = { .db = db.dir, .id = PBFT_N_MAX, .journal_fd = -1 };
	struct pbft_replay r = { .replica = &s, .count = 1 };
	const struct pbft_path work = pbft_path_in(db.dir, PBFT_CONVERTED_DIR);
	struct fuzz_in in = { data, size };
	const u8 how = fuzz_u8(&in);
	const bool intact = put_mark(&in, how & MEND);
	int rc;

	fuzz_check(!mkdir(work.s, 0700), "%s: %m", work.s);
	for (int i = 0; i < FILES; i++)
		if (how & BIT_ULL(i))
			put(names[i], "..", i);
	rc = fuzz_reported(pbft_install_finish(&r));
	fuzz_check(intact || rc < 0, "a damaged mark was accepted");
	check_files(how, rc);
	for (int i = 0; i < FILES; i++) {
		fuzz_check(intact || file_at(i) == (how & BIT_ULL(i) ? i : -1), "%s has changed",
			   names[i]);
		unlink(pbft_path_in(db.dir, names[i]).s);
	}
	unlink(pbft_path_in(db.dir, PBFT_CONVERTING_FILE).s);
	rmdir(work.s);
	return 0;
}
