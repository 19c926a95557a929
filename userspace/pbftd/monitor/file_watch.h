/* SPDX-License-Identifier: GPL-2.0 */
/* Notices that the database or the journal was deleted, moved or replaced while it is in use. */
#ifndef PBFT_PBFTD_MONITOR_FILE_WATCH_H
#define PBFT_PBFTD_MONITOR_FILE_WATCH_H

#include <limits.h>
#include <sys/stat.h>
#include "store/store.h"

struct pbft_watched_file {
	const char *role;	/* "database" or "journal"; NULL if not watched */
	char path[PATH_MAX];
	dev_t dev;
	ino_t ino;
	/* When we last logged that the file is gone, or 0 while the file is in place. */
	u64 reported_at;
};

struct pbft_file_watch {
	struct pbft_watched_file database, journal;
	u64 due;
};

/* Start watching the database and journal, which are already open. Either may be NULL. */
void pbft_file_watch_begin(struct pbft_file_watch *w, struct pbft_store *st, const char *journal);
void pbft_file_watch_tick(struct pbft_file_watch *w, u64 now);

#endif /* PBFT_PBFTD_MONITOR_FILE_WATCH_H */
