// SPDX-License-Identifier: GPL-2.0
/*
 * Returns free pages to the file system in short steps, with pauses for executing batches. A pass
 * begins when pbftctl compact asks for it, and when the file takes clearly more than its allowance,
 * which is what the load has lately needed. Documentation/internals/store.rst explains the rule.
 */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "lib/log/log.h"
#include "lib/util/clock.h"
#include "pbftd/loop/task.h"
#include "store/space.h"

#define CHECK_INTERVAL	NSEC_PER_SEC
#define STEP		(10 * NSEC_PER_MSEC)
#define PAUSE		(40 * NSEC_PER_MSEC)
#define IDLE_PAUSE	(5 * NSEC_PER_MSEC)	/* if no batch has used the last pause */
/* One size is clearly larger than another if it exceeds it by this part, and by so many bytes. */
#define MARGIN_PART	3
#define MARGIN_MIN	(4u << 20)
/* How long space must stay unused. That exceeds the ten seconds between two purges of history. */
#define PATIENCE	(15 * NSEC_PER_SEC)
/* A state that grows by this part of the space meanwhile will need all of it in six minutes. */
#define REGROWTH_PART	24
/*
 * All snapshots must be replaced so many times before a deleted value is free: those that have it,
 * and then those that have it in their undo log.
 */
#define ROUNDS		2

/* Since when some space is unused, and the state's least size in that time. */
struct unused {
	u64 since, low;
};

struct reclaim {
	u64 allocated, allowance;
	u64 stuck;		/* what the last pass has left, although it was not needed */
	struct unused spare;	/* of the allowance */
	bool reports;		/* the allowance has fallen since the last pass */

	u64 peak;		/* the state's largest size since it last shrank */
	u64 lost;		/* what it has lost, while checkpoints still keep that */
	struct unused kept;	/* of @lost */
	u32 rounds;		/* so many remain until they do not */
	u64 round_ends;		/* when no snapshot precedes this batch */

	bool passing;		/* a pass is under way that nobody has asked for */
	bool asked;		/* pbftctl compact is waiting for the pass */
	u64 needed;		/* the need when it began */
	u64 next;		/* the LMDB page number at which the next step begins */
	u64 seq;		/* the last batch that we have seen */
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

/* This fails while too many programs read the database. The next commit reports anything worse. */
static bool measure(struct pbft_store *st, struct pbft_space *s)
{
	if (!pbft_store_space(st, s))
		return true;
	st->err[0] = 0;
	return false;
}

static bool exceeds(u64 size, u64 other)
{
	return size >= other + max_t(u64, other / MARGIN_PART, MARGIN_MIN);
}

/*
 * Snapshots hold the pages that at least two checkpoint intervals have replaced. The next
 * interval replaces its own before the oldest snapshot goes.
 */
static u64 need(const struct pbft_space *s)
{
	return s->tables + s->held + s->held / 2;
}

/* Have @bytes been unused for long enough, and is the state not growing back into them? */
static bool stays_unused(struct unused *u, u64 bytes, u64 used, u64 now)
{
	u->low = min(u->low, used);
	if (used - u->low >= bytes / REGROWTH_PART)
		*u = (struct unused){ now, used };
	return now - u->since >= PATIENCE;
}

/* Note what the state has lost. */
static void watch_state(struct reclaim *r, const struct pbft_store *st, u64 now)
{
	r->peak = max(r->peak, st->used);
	/* The rest of a long deletion belongs to it, however little that is of the state. */
	if (exceeds(r->peak, st->used) || (r->lost && r->peak - st->used > r->lost / REGROWTH_PART)) {
		r->lost = min(r->lost + r->peak - st->used, r->allocated);
		r->kept = (struct unused){ now, st->used };
		r->peak = st->used;
		r->rounds = ROUNDS;
		r->round_ends = st->head.seq;
	}
}

/*
 * What the state has lost counts as needed until checkpoints have passed, for which an idle cluster
 * takes minutes. So ask for those that have not come by themselves. A round takes only two of them
 * if we give up the older snapshots, which are kept in case a peer fetches one.
 */
static void hasten(struct pbft_task *t, struct reclaim *r, u64 now)
{
	struct pbft_backend *b = t->d->backend;
	struct pbft_store *st = t->d->store;
	/* What has never left the cache takes no space in the file. */
	const u64 kept = exceeds(r->allocated, st->used) ? r->lost : 0;
	const bool due = stays_unused(&r->kept, kept, st->used, now);
	u64 stable, last;

	if (b->lost || pbft_store_checkpoint_pending(st))
		return;
	stable = b->ops->stable(b);
	if (due)
		pbft_store_discard_idle(st, stable, now);
	last = st->n_snapshots ? st->snapshots[st->n_snapshots - 1]->seq : 0;
	if (last && st->snapshots[0]->seq >= r->round_ends) {
		r->rounds--;
		r->round_ends = last + 1;
	}
	if (!r->rounds) {
		/* The space has been unused all along, so do not wait for it again. */
		if (r->kept.since < r->spare.since)
			r->spare = r->kept;
		r->lost = 0;
	} else if (due && stable >= last) {
		b->ops->force_checkpoint(b);
	}
}

/* Adjust the allowance, and begin a pass if the file exceeds it. */
static void watch_file(struct pbft_task *t, struct reclaim *r, u64 now)
{
	struct pbft_store *st = t->d->store;
	struct pbft_space s;
	bool waits;
	u64 spare;

	/* This comes first, because it may release snapshots. */
	if (r->lost)
		hasten(t, r, now);
	if (!measure(st, &s))
		return;
	r->allocated = s.allocated;
	watch_state(r, st, now);
	/* One pass after those checkpoints is enough, unless they fail to come. */
	waits = r->lost && now - r->spare.since < 2 * PATIENCE;
	r->needed = need(&s);
	r->allowance = max(r->needed, min(r->allowance, s.allocated));
	spare = exceeds(r->allowance, r->needed) ? r->allowance - r->needed : 0;
	if (stays_unused(&r->spare, spare, st->used, now) && !waits) {
		r->allowance = r->needed;
		r->stuck = 0;
		r->reports = true;
	}
	r->passing = exceeds(s.allocated, r->allowance + r->stuck);
}

static void end_pass(struct reclaim *r, struct pbft_store *st)
{
	struct pbft_space s;

	/* A file system with large blocks keeps scattered pages. Another pass would not help. */
	if (measure(st, &s))
		r->stuck = s.allocated - min(s.allocated, max(r->needed, need(&s)));
	r->next = 0;
	r->passing = false;
	r->asked = false;
	r->reports = false;
}

static int begin(struct pbft_task *t)
{
	struct pbft_store *st = t->d->store;
	struct reclaim *r = t->state;
	struct pbft_space s;

	if (!st)
		return PBFT_TASK_UNUSED;
	r->allowance = U64_MAX;
	r->spare = (struct unused){ now_ns(), st->used };
	/* What an earlier run has deleted may still be in the undo log. */
	if (measure(st, &s))
		r->peak = st->used + s.undo;
	return 0;
}

/* Check whether a pass is needed, or run one step of it. */
static int run(struct pbft_task *t, u64 now)
{
	struct pbft_store *st = t->d->store;
	struct reclaim *r = t->state;
	char path[PATH_MAX];
	bool asked;
	int ret;

	snprintf(path, sizeof(path), "%s/" PBFT_RECLAIM_FILE, st->opts.dir);
	asked = !access(path, F_OK);
	if (!r->passing)
		watch_file(t, r, now);
	/* A request is for all pages, also for those that our own pass has left behind. */
	if (asked != r->asked)
		r->next = 0;
	r->asked = asked;
	if (!asked && !r->passing)
		return 0;
	ret = (asked && st->txn ? pbft_store_commit(st) : 0) ?: pbft_store_reclaim(st, &r->next, STEP);
	if (ret > 0) {
		t->due = now_ns() + (r->seq == st->head.seq ? IDLE_PAUSE : PAUSE);
		r->seq = st->head.seq;
		return 0;
	}
	if (ret == -EBUSY) {
		st->err[0] = 0;		/* other programs have all readers, so try again later */
		return 0;
	}
	if (ret && ret != -EOPNOTSUPP)
		return pbft_daemon_error(t->d, ret, st->err);
	if (ret)
		report_failure(path, st->err);
	else
		pbft_log(asked || r->reports ? LOG_INFO : LOG_DEBUG,
			 "the database's free pages were returned to the file system");
	end_pass(r, st);
	if (asked)
		unlink(path);
	return 0;
}

const struct pbft_task_ops pbft_reclaim_task = {
	.size = sizeof(struct reclaim), .period = CHECK_INTERVAL, .begin = begin, .run = run,
};
