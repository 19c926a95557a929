// SPDX-License-Identifier: GPL-2.0
/* Logs and reports the store's size and limit, and warns when the store or its disk fills up. */
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "lib/log/log.h"
#include "lib/util/clock.h"
#include "pbftd/loop/task.h"
#include "store/service_ops.h"

#define DISK_INTERVAL	(10 * NSEC_PER_SEC)
#define FULL_FOR	(600 * NSEC_PER_SEC)	/* how long a refused write is remembered */
#define DISK_WARN_MAX	(1ull << 30)	/* never warn while this much disk space is free */

/* Records what has been logged, so that each message appears only once. */
struct pbft_usage_log {
	u64 limit;		/* the size limit that was last logged, in bytes */
	u32 percent;		/* the share of the limit that the last warning was about */
	bool disk_full;		/* a nearly full disk has been logged */
	u64 check_disk_at;
	u64 refused_at, refused_room;	/* the last refused write, and the bytes that were free */
};

static void log_limit(struct pbft_usage_log *u, const struct pbft_store *st)
{
	if (!st->apply->limit_replicated || st->limit == u->limit)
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
			 "lower the setting Retain, discard the history with \"pbft-kv compact\"");
		if (!st->apply->limit_replicated && !b->can_vote)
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

/*
 * Report the store's size and the free disk space to the backend. The report also serves as a
 * heartbeat, which shows that this daemon is not stuck.
 */
static void report_usage(const struct pbft_store *st, struct pbft_backend *b)
{
	struct pbft_nl_usage usage = { 0 };
	struct statvfs fs;

	if (st && !statvfs(st->opts.dir, &fs)) {
		usage.state_bytes = st->used;
		usage.state_limit = st->limit;
		/* A file system that reports no size imposes no limit, so report ample space. */
		usage.disk_free = fs.f_blocks ? (u64)fs.f_bavail * fs.f_frsize :
						max_t(u64, usage.state_limit, 1u << 30);
	}
	b->ops->usage(b, st ? st->head.seq : 0, &usage);
}

static int run(struct pbft_task *t, u64 now)
{
	struct pbft_backend *b = t->d->backend;
	struct pbft_store *st = t->d->store;
	struct pbft_usage_log *u = t->state;

	if (st) {
		log_limit(u, st);
		b->store_full = is_full(u, st, now);
		check_usage(u, st, b);
	}
	if (st && now >= u->check_disk_at) {
		check_disk(u, st);
		u->check_disk_at = now + DISK_INTERVAL;
	}
	if (now < t->due)
		return 0;
	t->due = b->ops->usage ? now + PBFT_USAGE_INTERVAL : U64_MAX;
	if (b->ops->usage)
		report_usage(st, b);
	return 0;
}

const struct pbft_task_ops pbft_usage_task = {
	.size = sizeof(struct pbft_usage_log), .eager = true, .run = run,
};
