/* SPDX-License-Identifier: GPL-2.0 */
/* The log of the kernel's dm-log-writes target: every write of a disk, in order. */
#ifndef PBFT_DISKLOG_H
#define PBFT_DISKLOG_H

#include <stdbool.h>

#include "core/base/types.h"

#define DISK_SECTOR	512	/* unit of atomic writes */

struct disklog {
	const char *path;
	int fd;
	u64 size;		/* size of the log, in bytes */
	u32 unit;		/* sector size of the log, in bytes */
	u64 count;		/* number of entries */
	u64 done;		/* entries read */
	u64 off;		/* offset of the next entry */
};

struct disklog_entry {
	u64 index;
	u64 at, len;		/* byte range on the disk */
	u64 data;		/* offset of the data in the log */
	bool flush;		/* a flush: all earlier writes are durable */
	bool fua;		/* a FUA write, which is durable at once */
	bool discard;		/* the range reads as zeroes, and the log has no data for it */
};

/* On failure these functions print an error message and return -1. */
int disklog_open(struct disklog *log, const char *path);
/* Read the next entry, skipping marks. Return: 1, or 0 at the end of the log. */
int disklog_next(struct disklog *log, struct disklog_entry *e);
/* Read @len bytes of the data that @e wrote, starting at offset @from in that data. */
int disklog_read(const struct disklog *log, const struct disklog_entry *e, u64 from, void *buf,
		 u64 len);
void disklog_close(struct disklog *log);

/* A deterministic random number generator. */
static inline u64 disklog_random(u64 *state)
{
	u64 z = *state += 0x9e3779b97f4a7c15ull;

	z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9ull;
	z = (z ^ z >> 27) * 0x94d049bb133111ebull;
	return z ^ z >> 31;
}

#endif /* PBFT_DISKLOG_H */
