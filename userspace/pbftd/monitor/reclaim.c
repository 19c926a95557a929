// SPDX-License-Identifier: GPL-2.0
/*
 * Returns free pages to the file system in short steps, with pauses for executing batches. That
 * happens when pbftctl compact asks for it, and when the state has shrunk. A steady load soon reuses
 * its free pages, so those are left alone.
 */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "lib/log/log.h"
#include "lib/util/clock.h"
#include "pbftd/loop/task.h"
#include "store/files/reclaim.h"

#define CHECK_INTERVAL	NSEC_PER_SEC
#define STEP		(10 * NSEC_PER_MSEC)
#define PAUSE		(40 * NSEC_PER_MSEC)
#define IDLE_PAUSE	(5 * NSEC_PER_MSEC)	/* if no batch has used the last pause */
/* The state has shrunk if it has lost this part of its largest size, and at least so many bytes. */
#define SHRUNK_PART	4
#define SHRUNK_MIN	(4u << 20)
/* A file that is larger than this many times the state is taken to have held a larger one. */
#define FILE_FACTOR	4

struct reclaim {
	u64 next;		/* the LMDB page number at which the next step begins */
	u64 peak;		/* the state's largest size since the last pass began */
	u32 installs;		/* 1 + st->installs when we last looked */
	bool unasked;		/* a pass is under way because the state has shrunk */
	u32 checkpoints;	/* so many must still be committed before its first step */
	u64 committed, seq;	/* the last commit and the last batch that we have seen */
};

static void report_failure(const char *path, char *why)
{
	const int fd = open(path, O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);

	pbft_log(LOG_WARNING, "%s", why);
	if (fd >= 0) {
		dprintf(fd, "%s", why);
		close(fd);
	}
	why[0] = 0;
}

/* Begin a pass if the state has shrunk. During a long purge, its checkpoints keep commits small. */
static void watch_size(struct reclaim *r, const struct pbft_store *st)
{
	/* After a start or a state transfer, only the file tells how large the state has been. */
	if (r->installs != st->installs + 1)
		r->peak = max(r->peak, pbft_store_allocated(st) / FILE_FACTOR);
	r->installs = st->installs + 1;
	r->peak = max(r->peak, st->used);
	if (r->peak - st->used >= max_t(u64, r->peak / SHRUNK_PART, SHRUNK_MIN)) {
		r->unasked = true;
		r->next = 0;
		r->checkpoints = PBFT_RECLAIM_CHECKPOINTS;
		r->committed = st->committed;
		r->peak = st->used;
	}
}

/* An idle cluster would take minutes for the checkpoints that free the pages, so ask for them. */
static bool awaits_checkpoints(struct pbft_task *t, struct reclaim *r)
{
	const struct pbft_store *st = t->d->store;

	if (r->checkpoints && !pbft_store_busy(st)) {
		r->checkpoints -= r->committed != st->committed;
		r->committed = st->committed;
		t->d->backend->ops->force_checkpoint(t->d->backend);
	}
	return r->checkpoints;
}

/* Check whether a pass is needed, or run one step of it. */
static int run(struct pbft_task *t, u64 now)
{
	struct pbft_store *st = t->d->store;
	struct reclaim *r = t->state;
	char path[PATH_MAX];
	bool asked;
	int ret;

	if (!st)
		return 0;
	snprintf(path, sizeof(path), "%s/" PBFT_RECLAIM_FILE, st->opts.dir);
	asked = !access(path, F_OK);
	if (!asked)
		watch_size(r, st);
	if (!asked && (!r->unasked || pbft_store_has_reader(st))) {
		r->next = 0;
		return 0;
	}
	ret = (!asked ? awaits_checkpoints(t, r) : st->txn ? pbft_store_commit(st) : 0) ?:
	      pbft_store_reclaim(st, &r->next, STEP);
	if (ret > 0) {
		t->due = now_ns() + (r->seq == st->head.seq && !r->checkpoints ? IDLE_PAUSE : PAUSE);
		r->seq = st->head.seq;
		return 0;
	}
	if (ret && ret != -EOPNOTSUPP)
		return pbft_daemon_error(t->d, ret, st->err);
	if (ret)
		report_failure(path, st->err);
	else
		pbft_log(LOG_INFO, "the database's free pages were returned to the file system");
	r->next = 0;
	r->unasked = false;
	if (asked)
		unlink(path);
	return 0;
}

const struct pbft_task_ops pbft_reclaim_task = {
	.size = sizeof(struct reclaim), .period = CHECK_INTERVAL, .run = run,
};
