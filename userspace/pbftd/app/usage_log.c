// SPDX-License-Identifier: GPL-2.0
/* Logs the store's size limit, and warns when the store or its disk fills up. */
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "lib/log/log.h"
#include "lib/util/clock.h"
#include "store/service_ops.h"
#include "usage_log.h"

#define DISK_INTERVAL	(10 * NSEC_PER_SEC)
#define FULL_FOR	(600 * NSEC_PER_SEC)	/* how long a refused write is remembered */
#define DISK_WARN_MAX	(1ull << 30)	/* never warn while this much disk space is free */

static void log_limit(struct pbft_usage_log *u, const struct pbft_store *st)
{
	if (!st->limit_replicated || st->limit == u->limit)
		return;
	u->limit = st->limit;
	pbft_log(LOG_INFO, "the voters have agreed on a store limit of %llu bytes; this daemon's --map-size is %zu bytes",
		 (unsigned long long)st->limit, st->opts.map_size);
}

/* A refusal while half of the store is free says more about the write than about the store. */
static bool is_full(struct pbft_usage_log *u, const struct pbft_store *st, u64 now)
{
	const u64 room = st->limit - min(st->limit, st->used);

	if (st->refused) {
		u->refused_at = now;
		u->refused_room = room;
	}
	return u->refused_at && now - u->refused_at < FULL_FOR && room <= u->refused_room &&
	       room < st->limit / 2;
}

static void check_usage(struct pbft_usage_log *u, struct pbft_store *st,
			const struct pbft_backend *b)
{
	const u32 percent = st->used / (st->limit / 100 + 1);
	const u32 level = st->refused ? 100 : percent >= 95 ? 95 : percent >= 80 ? 80 : 0;

	if (level > u->percent) {
		pbft_log(LOG_WARNING, "%s: %llu of %llu bytes are used: %s; %s, or restart one replica after the other with a larger --map-size",
			 st->opts.dir, (unsigned long long)st->used,
			 (unsigned long long)st->limit,
			 level == 100 ? "the store is full, and writes are refused" :
					"the store is nearly full",
			 strcmp(pbft_store_service_name(st), "mvcc") ? "delete records" :
			 "discard the history with \"pbft-kv compact\"");
		if (!st->limit_replicated && !b->can_vote)
			pbft_log(LOG_WARNING,
				 "this daemon cannot vote on the store limit, because %s",
				 b->why_no_client);
		u->percent = level;
	} else if (percent < 75) {
		u->percent = 0;
	}
	st->refused = false;
}

/* Warn if the database's disk is nearly full, which other programs can cause unnoticed. */
static void check_disk(struct pbft_usage_log *u, const struct pbft_store *st)
{
	struct statvfs fs;
	struct stat sb;
	u64 left;
	int fd;

	/* Skip a file system that reports no size, such as ramfs. */
	if (mdb_env_get_fd(st->env, &fd) || fstat(fd, &sb) || fstatvfs(fd, &fs) || !fs.f_blocks)
		return;
	left = (u64)fs.f_bavail * fs.f_frsize;
	if (left > (u64)sb.st_size || left > DISK_WARN_MAX)
		u->disk_full = false;
	else if (!u->disk_full && left < (u64)sb.st_size / 2) {
		pbft_log(LOG_WARNING, "%s: the disk is nearly full: %llu MB are left, and the replica exits when the disk is full",
			 st->opts.dir, (unsigned long long)left >> 20);
		u->disk_full = true;
	}
}

void pbft_usage_log_tick(struct pbft_usage_log *u, struct pbft_store *st,
			 struct pbft_backend *b, u64 now)
{
	log_limit(u, st);
	b->store_full = is_full(u, st, now);
	check_usage(u, st, b);
	if (now >= u->check_disk_at) {
		check_disk(u, st);
		u->check_disk_at = now + DISK_INTERVAL;
	}
}
