// SPDX-License-Identifier: GPL-2.0
/* Chooses the size of a new journal, and says what to change if the disk has no room for it. */
#include <errno.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>

#include "file.h"

#define MB		(1ull << 20)
#define USUAL_SIZE	(256 * MB)
#define SMALL_WINDOW	16	/* a smaller one saves nothing, because of PBFT_JOURNAL_MIN */

/* Return the free bytes of the file system that would have @path, or U64_MAX if unknown. */
static u64 free_bytes(const char *path)
{
	char *dir = dirname(strdupa(path));
	struct statvfs fs;

	while (statvfs(dir, &fs)) {
		if (errno != ENOENT || !strcmp(dir, ".") || !strcmp(dir, "/"))
			return U64_MAX;
		dir = dirname(dir);
	}
	return fs.f_blocks ? (u64)fs.f_bavail * fs.f_frsize : U64_MAX;
}

static u64 least_size(const struct pbft_config *cfg)
{
	return ALIGN(pbft_journal_need(cfg), MB);
}

/* Most of a small disk stays free for the database. */
static u64 default_size(const struct pbft_config *cfg, u64 room)
{
	return max_t(u64, min_t(u64, USUAL_SIZE, room / 4 / MB * MB), least_size(cfg));
}

/* Append to the message @err how a journal of @size bytes for @cfg can fit into @room. */
static void advise(const struct pbft_config *cfg, u64 size, u64 room, char *err, size_t errlen)
{
	struct pbft_config small = *cfg;
	const size_t len = strlen(err);
	char remedy[160];

	small.l = SMALL_WINDOW;
	for (struct pbft_config next = small; next.l < cfg->l && least_size(&next) <= room / 2; next.l *= 2)
		small.l = next.l;
	if (least_size(cfg) <= room && least_size(cfg) < size)
		snprintf(remedy, sizeof(remedy), "--journal-size %lluM is enough for Window = %u",
			 least_size(cfg) / MB, cfg->l);
	else if (least_size(&small) <= room && least_size(&small) < size)
		snprintf(remedy, sizeof(remedy), "make room, or lower the cluster's Window from %u: pbftctl init --set Window=%u needs %llu MB",
			 cfg->l, small.l, least_size(&small) / MB);
	else
		snprintf(remedy, sizeof(remedy), "make room, because even Window = %u needs %llu MB",
			 small.l, least_size(&small) / MB);
	snprintf(err + len, errlen - len, "; the journal takes %llu MB, and its disk has %llu MB free; %s",
		 size / MB, room / MB, remedy);
}

int pbft_journal_file_check_room(const char *path, const struct pbft_config *cfg, char *err,
				 size_t errlen)
{
	const u64 room = free_bytes(path);

	if (least_size(cfg) <= room)
		return 0;
	snprintf(err, errlen, "%s would not fit", path);
	advise(cfg, least_size(cfg), room, err, errlen);
	return -ENOSPC;
}

int pbft_journal_file_open_for(const char *path, const struct pbft_config *cfg, u64 size,
			       enum pbft_journal_prior *was, char *err, size_t errlen)
{
	const u64 room = free_bytes(path);
	int rc;

	size = size ?: default_size(cfg, room);
	rc = pbft_journal_file_open(path, size, was, err, errlen);
	if ((rc == -ENOSPC || rc == -EDQUOT || rc == -EFBIG) && *was != PBFT_JOURNAL_EXISTED &&
	    room != U64_MAX)
		advise(cfg, size, room, err, errlen);
	return rc;
}
