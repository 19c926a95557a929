/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Watches report each change in a range of keys as an event. Many watches share a few pollers
 * (poller.c). Each poller fetches a page: all events of a key range in the revisions (after, upto].
 *
 * One rule ensures that a watch gets each event exactly once (watch_deliver.c). Let next be the
 * first revision that the watch still needs. A page goes to the watch only if it covers the watch's
 * keys and after < next <= upto. The watch gets the events from next on, and next becomes upto + 1,
 * or the first revision for which the page lacks a value. The choice of pollers (watch_plan.c)
 * therefore affects only efficiency.
 *
 * The watches that are up to date form the *group*, which has one position for all of them. A page
 * costs only those members that have an event in it, which leave the group to receive it.
 *
 * The replicas leave out the events that the client's role may not read. So a watch is live only if
 * they have confirmed its range under the same permissions that the polls name.
 */
#ifndef PBFT_LIBPBFT_MVCC_WATCH_H
#define PBFT_LIBPBFT_MVCC_WATCH_H

#include "lib/util/interval_tree.h"
#include "priv.h"

#define MVCC_POLLERS	(3 * MVCC_POLLS)

/* A range that a poll can name. It has short bounds, and an explicit end even for a single key. */
struct mvcc_span {
	struct mvcc_range range;
	u8 key[MVCC_SHORT_BOUND_MAX], end[MVCC_SHORT_BOUND_MAX];
};

/* Only watches of one kind wait for the same poller, so that none is delayed by a costlier kind. */
enum mvcc_poll_kind {
	MVCC_POLL_CURRENT,	/* waits for new events */
	MVCC_POLL_BEHIND,	/* catches up with the group */
	MVCC_POLL_PREVIOUS,	/* reads the previous versions of a large revision */
	MVCC_POLL_ALONE,	/* repeats for one range what has exceeded the memory limit */
	MVCC_POLL_KINDS,
};

/* What a watch, or the group, needs next. */
struct mvcc_cursor {
	struct list_head node;	/* in watches->cursors, watches->members, or no list */
	/* The first revision that has not been delivered yet, or 0 until the watch is created. */
	u64 next;
	u64 sync;		/* see pbft_mvcc_watch_sync() */
	u32 flags;
	enum mvcc_poll_kind needs;	/* set if the last poller could not serve revision @next */
	bool live;		/* checked, and neither paused, ended nor closed */
	struct mvcc_span span;
};

struct pbft_mvcc_watch {
	struct mvcc_task task;	/* sends the read that creates or checks the watch */
	struct list_head node;	/* in watches->all */
	struct pbft_interval keys;	/* in watches->index while the watch is live */
	u64 start;
	u64 known;		/* m->revision when the read of @task was queued */
	/* The watch has no event outside of these indexes of the page that is being delivered. */
	size_t first, last;
	bool member;		/* the group's cursor stands for @cursor */
	bool checked;		/* the client may read the range, under watches->permissions */
	bool paused, ended, closed;
	bool interrupted;	/* its timer is to end it: see mvcc_forget_history() */
	pbft_mvcc_watch_fn fn;
	void *arg;
	struct mvcc_cursor cursor;
	struct mvcc_range range;	/* the watched keys, with an explicit end; points into @bounds */
	u8 bounds[];
};

/* An event of a page. The data of a value is NULL until a watch has it fetched. */
struct mvcc_page_event {
	struct pbft_mvcc_event e;
	bool prev_unknown;	/* there is a previous version, but the poller did not ask for it */
	bool fetch_value, fetch_prev;
};

struct mvcc_poller {
	struct mvcc_task task;
	enum { MVCC_POLLER_FREE, MVCC_POLLER_READS, MVCC_POLLER_HAS_PAGE } state;
	enum mvcc_poll_kind kind;
	bool sweeps;		/* it serves the oldest watches, so that they meet the others */
	u32 flags;
	u64 after;		/* this poll fetches the events after this revision */
	/* Replicas answer this poll only once they have reached this revision. */
	u64 through;
	struct mvcc_pos at;	/* history position up to which events have arrived */
	struct pbft_slice cursor;	/* where a large deletion at @at continues, or empty */
	/* Deleted keys that the page omits, because nobody watched them; the end is empty if none. */
	struct mvcc_range skipped;
	bool spoiled;		/* a watch of those keys has appeared, so the page goes to nobody */
	u64 permissions;	/* those of the watches when this poller started */
	u64 sent_at;
	u32 replies;
	bool watched;		/* some watch covers an event of the page */
	struct mvcc_arena arena;
	struct mvcc_page_event *events;
	size_t n_events;
	struct mvcc_fetch fetch;
	struct mvcc_span span;
};

struct mvcc_watches {
	struct mvcc_task task;		/* its timer is mvcc_watches_plan() */
	struct list_head all;
	u64 permissions;		/* a digest of what the role may read; 0 without a role */
	struct pbft_interval *index;
	u32 with_prev;			/* how many watches of @index have PBFT_MVCC_PREV_KV */
	/* The group's cursor, then those of the other live watches, least recently served first. */
	struct list_head cursors;
	struct list_head members;
	struct mvcc_cursor group;	/* it is live if it has members */
	struct mvcc_poller poller[MVCC_POLLERS];
	/* Delay before the next long poll. It grows while polls return at once without events. */
	u64 pause;
	/* The revision at which a poll has last stopped to wait for the events of a large deletion. */
	u64 blocked;
	u64 witness, fingerprint;	/* the latest revision that a poll has reached: see MVCC_WITNESS */
	u64 unwatched;			/* consecutive pages that only had events of other keys */
	/* The watch whose callback is running, and which must not be freed meanwhile. */
	struct pbft_mvcc_watch *calling;
};

static inline void mvcc_watches_reschedule(struct mvcc_watches *ws)
{
	mvcc_task_set_timer(&ws->task, 0);
}

/* ---- watch.c ---------------------------------------------------------------------- */

void mvcc_watch_leave_group(struct pbft_mvcc_watch *w);
/* The client's permissions have changed. Suspend all watches until they are checked again. */
void mvcc_watches_check(struct mvcc_watches *ws);
/* Run the watch's callback. Return false if that has closed and so freed the watch. */
bool mvcc_watch_notify(struct pbft_mvcc_watch *w, int err, const struct pbft_mvcc_update *u);

/* ---- watch_plan.c ----------------------------------------------------------------- */

/* Make @s cover @range, which has an explicit end. Long bounds are moved outwards. */
void mvcc_span_set(struct mvcc_span *s, struct mvcc_range range);
/* Can @f advance @c, so that no event is missed? */
bool mvcc_poller_fits(const struct mvcc_poller *f, const struct mvcc_cursor *c);
/* Let watches join the group, and start pollers for those that have none. */
void mvcc_watches_plan(struct mvcc_task *t, u64 now);

/* ---- poller.c --------------------------------------------------------------------- */

/* Poll for the events that @f describes. */
void mvcc_poller_start(struct mvcc_poller *f, struct pbft_mvcc *m, u64 now);
void mvcc_poller_stop(struct mvcc_poller *f);

/* ---- watch_deliver.c -------------------------------------------------------------- */

/*
 * Advance the watches through the page of @f as far as it has their values, and mark the values
 * that they need next. Return 0 or -ENOMEM.
 */
int mvcc_watches_deliver(struct mvcc_poller *f);
/*
 * Tell the watches that depend on @f of its failure. If @err is PBFT_MVCC_COMPACTED, @resume is the
 * oldest revision that can still be watched.
 */
void mvcc_watches_fail(struct mvcc_poller *f, int err, u64 resume);

#endif /* PBFT_LIBPBFT_MVCC_WATCH_H */
