// SPDX-License-Identifier: GPL-2.0
/*
 * Implements proactive recovery (recovery.h), which checks each page of our state for damage.
 *
 * The reference for that check is our own snapshot of a stable checkpoint. We can trust the
 * snapshot's digests, because a mismatch with the stable digest would have started a state
 * transfer. A state transfer restarts the recovery.
 *
 * The cluster keeps running meanwhile, so later pages may be checked against a newer snapshot.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include "lib/util/clock.h"
#include "lib/log/log.h"
#include "recovery.h"
#include "store/offline.h"
#include "store/verify/scrub.h"

/* The pause between two steps of a proactive recovery, which leaves time to execute batches. */
#define PAUSE		(2 * NSEC_PER_MSEC)
#define STEP_PAGES	16
#define STEP_BYTES	(256u << 10)
#define STEP_STRAYS	256
/* How often a proactive recovery checks whether the snapshot or page that it awaits is there. */
#define POLL_INTERVAL	(100 * NSEC_PER_MSEC)
#define FETCH_MAX	(10000 * NSEC_PER_MSEC)	/* longest wait for a small page from the peers */
/* A proactive recovery gives up after this long without progress. */
#define STALL_TIMEOUT	(300000 * NSEC_PER_MSEC)
/* So many repairs in place are tried on a page that keeps changing. */
#define TRIES		3

enum phase {
	PHASE_IDLE,
	PHASE_PAGES,
	PHASE_STRAYS,
	PHASE_REPAIR,
};

struct pbft_recovery {
	struct pbft_store *st;
	struct pbft_xfer *x;
	const struct pbft_recovery_ops *ops;
	void *arg;
	struct pbft_recovery_schedule schedule;
	u64 slot;		/* the recovery schedule's time slot at the last check */
	/* The last batch's timestamp (the agreed time), and when we last saw it change. */
	u64 time, time_at;
	u64 clock_at;		/* next check of the schedule; 0: there is no schedule */

	enum phase phase;
	struct pbft_recovery_report report;
	bool scrub;		/* the scrub has asked for this run, and the keys stay */
	DECLARE_BITMAP(skip, PBFT_TREE_PAGES);	/* pages that the scrub has found intact */
	u64 next;		/* time of the next step */
	u64 progress;		/* time of the last progress */
	/* The last stable checkpoint, and when we asked the backend for it. */
	u64 stable, asked;
	/*
	 * The sequence number and digest of the snapshot that pages are checked against. @seq is 0
	 * if no snapshot is selected.
	 */
	u64 seq;
	struct pbft_digest root;
	u32 page;		/* the next page to check, or the one being fetched */
	u64 fetch_since;	/* when @page was requested from the peers, or 0 */
	u64 fetch_max;		/* how long to wait for that page */
	struct pbft_scrub_walk walk;
	DECLARE_BITMAP(bad, PBFT_TREE_PAGES);	/* pages found damaged */
	DECLARE_BITMAP(todo, PBFT_TREE_PAGES);	/* damaged pages that await repair */
	DECLARE_BITMAP(lost, PBFT_TREE_PAGES);	/* damaged pages that cannot be repaired */
	/*
	 * For each partly repaired page, the sequence number of the snapshot used for the repair. A
	 * repair is partial if the page has changed since that snapshot. The page must then be
	 * checked again against a newer snapshot.
	 */
	u64 after[PBFT_TREE_PAGES];
	u8 tries[PBFT_TREE_PAGES];
};

struct pbft_recovery *pbft_recovery_create(struct pbft_store *st,
					   const struct pbft_recovery_ops *ops, void *arg)
{
	struct pbft_recovery *r = calloc(1, sizeof(*r));

	if (!r)
		return NULL;
	r->st = st;
	r->ops = ops;
	r->arg = arg;
	r->next = U64_MAX;
	return r;
}

void pbft_recovery_destroy(struct pbft_recovery *r)
{
	free(r);
}

void pbft_recovery_bind(struct pbft_recovery *r, struct pbft_xfer *x,
			const struct pbft_recovery_schedule *s)
{
	r->x = x;
	r->schedule = *s;
	pbft_recovery_moved(r);
}

const struct pbft_recovery_report *pbft_recovery_report(const struct pbft_recovery *r)
{
	return &r->report;
}

u64 pbft_recovery_deadline(const struct pbft_recovery *r)
{
	return r->clock_at ? min(r->next, r->clock_at) : r->next;
}

/* ---- starting and ending a proactive recovery ------------------------------------------- */

static void stop_fetching(struct pbft_recovery *r)
{
	if (r->fetch_since)
		pbft_xfer_page_stop(r->x);
	r->fetch_since = 0;
}

static const char *name(const struct pbft_recovery *r)
{
	return r->scrub ? "repair after the scrub" : "proactive recovery";
}

/* Start checking at the first page, and forget all damage found so far. */
static void begin(struct pbft_recovery *r, u64 now)
{
	const bool scheduled = r->report.scheduled;

	stop_fetching(r);
	r->report = (struct pbft_recovery_report){
		.state = PBFT_RECOVERY_RUNNING, .scheduled = scheduled,
		.total = PBFT_TREE_PAGES,
	};
	r->phase = PHASE_PAGES;
	r->next = now;
	r->progress = now;
	r->asked = 0;
	r->seq = 0;
	r->page = 0;
	memset(&r->walk, 0, sizeof(r->walk));
	memset(r->bad, 0, sizeof(r->bad));
	memset(r->todo, 0, sizeof(r->todo));
	memset(r->lost, 0, sizeof(r->lost));
	memset(r->after, 0, sizeof(r->after));
	memset(r->tries, 0, sizeof(r->tries));
	r->ops->report(r->arg, &r->report);
}

static void end(struct pbft_recovery *r, u32 state)
{
	const struct pbft_recovery_report *p = &r->report;

	stop_fetching(r);
	r->phase = PHASE_IDLE;
	r->next = U64_MAX;
	r->report.state = state;
	if (p->damaged > p->repaired)
		pbft_log(LOG_ERR, "%s: %u of %u damaged pages are not repaired in place",
			 name(r), p->damaged - p->repaired, p->damaged);
	pbft_log(state == PBFT_RECOVERY_DONE ? LOG_NOTICE : LOG_WARNING,
		 "%s %s: %u of %u pages checked, %u damaged, %u repaired", name(r),
		 state == PBFT_RECOVERY_DONE ? "done" : "given up", p->checked,
		 p->total, p->damaged, p->repaired);
	r->ops->report(r->arg, &r->report);
}

int pbft_recovery_start(struct pbft_recovery *r, u64 now, bool scheduled)
{
	int err;

	if (r->phase != PHASE_IDLE && !r->scrub)
		return 0;
	err = r->ops->rotate(r->arg);
	if (err)
		return err;
	pbft_log(LOG_NOTICE, "proactive recovery begins%s", scheduled ? ", as scheduled" : "");
	pbft_store_drop_cache(r->st);
	r->report.scheduled = scheduled;
	r->scrub = false;
	memset(r->skip, 0, sizeof(r->skip));
	begin(r, now);
	return 0;
}

void pbft_recovery_repair(struct pbft_recovery *r, u64 now, const unsigned long *suspect)
{
	if (r->phase != PHASE_IDLE)
		return;
	r->report.scheduled = false;
	r->scrub = true;
	for (u32 i = 0; i < ARRAY_SIZE(r->skip); i++)
		r->skip[i] = ~suspect[i];
	begin(r, now);
}

void pbft_recovery_restart(struct pbft_recovery *r, u64 now)
{
	if (r->phase != PHASE_IDLE)
		begin(r, now);
}

void pbft_recovery_abort(struct pbft_recovery *r)
{
	if (r->phase != PHASE_IDLE)
		end(r, PBFT_RECOVERY_GIVEN_UP);
}

/* ---- the schedule of proactive recoveries ------------------------------------------------ */

void pbft_recovery_moved(struct pbft_recovery *r)
{
	if (r->schedule.interval)
		r->slot = pbft_recovery_slot(&r->schedule, r->st->head.time);
}

/*
 * Return the time that decides whose turn it is for proactive recovery. Normally this is the last
 * batch's timestamp. That timestamp does not advance in an idle cluster, because null batches carry
 * none. So use the local clock @wall once the timestamp has been unchanged for a quarter of a turn
 * (a slot, see recovery_schedule.h), unless @wall is behind it. All replicas saw the same last
 * batch, so they switch to their clocks at about the same moment.
 */
static u64 schedule_time(struct pbft_recovery *r, u64 now, u64 wall)
{
	const struct pbft_apply *a = r->st->apply;
	const u64 time = a && a->time ? a->time : r->st->head.time;

	if (time != r->time || !r->time_at) {
		r->time = time;
		r->time_at = now;
	}
	return now - r->time_at < pbft_recovery_slot_length(&r->schedule) / 4 ?
		       time : max(time, wall);
}

int pbft_recovery_clock(struct pbft_recovery *r, u64 now, u64 wall)
{
	const u64 slot = r->slot;

	if (!r->schedule.interval)
		return 0;
	/*
	 * Check again after a quarter of the schedule's time slot, because nothing else wakes us in
	 * an idle cluster.
	 */
	r->clock_at = now + pbft_recovery_slot_length(&r->schedule) / 4;
	r->slot = pbft_recovery_slot(&r->schedule, schedule_time(r, now, wall));
	if (r->slot <= slot)
		/* The recovery schedule is still in the same time slot, or a clock went back. */
		return 0;
	if (r->report.scheduled)
		pbft_recovery_abort(r);
	return pbft_recovery_owns_slot(&r->schedule, r->slot) ?
		       pbft_recovery_start(r, now, true) : 0;
}

/* ---- choosing the snapshot to check pages against ----------------------------------------- */

/*
 * Ask the backend for its last stable checkpoint, unless our newest snapshot is already known to be
 * stable.
 */
static void ask_stable(struct pbft_recovery *r, u64 now)
{
	const struct pbft_store *st = r->st;

	if (!st->n_snapshots || st->snapshots[st->n_snapshots - 1]->seq <= r->stable ||
	    (r->asked && now - r->asked < POLL_INTERVAL))
		return;
	r->asked = now;
	r->stable = r->ops->stable(r->arg);
}

static const struct pbft_snapshot *newest(struct pbft_recovery *r, u64 now)
{
	const struct pbft_store *st = r->st;
	u32 i;

	ask_stable(r, now);
	for (i = st->n_snapshots; i > 0; i--)
		if (st->snapshots[i - 1]->seq <= r->stable)
			return st->snapshots[i - 1];
	return NULL;
}

/*
 * Return our snapshot of a stable checkpoint to check pages against, or NULL if there is none yet.
 * Keep using the previous snapshot as long as it exists, unless @newer asks for the newest.
 */
static const struct pbft_snapshot *select_snapshot(struct pbft_recovery *r, u64 now, bool newer)
{
	const struct pbft_snapshot *s = NULL;

	if (r->seq)
		s = pbft_store_snapshot(r->st, r->seq, &r->root);
	if (!s || newer)
		s = newest(r, now);
	if (!s || (s->seq == r->seq && pbft_digest_eq(&s->tree.root.digest, &r->root)))
		return s;
	if (!pbft_scrub_tree(s))
		return NULL;
	r->seq = s->seq;
	r->root = s->tree.root.digest;
	r->report.seq = s->seq;
	return s;
}

/* ---- checking pages for damage ------------------------------------------------------------- */

static void mark_damaged(struct pbft_recovery *r, u32 page)
{
	if (!test_bit(page, r->bad))
		r->report.damaged++;
	__set_bit(page, r->bad);
}

static void mark_repaired(struct pbft_recovery *r, u32 page, u64 now)
{
	__clear_bit(page, r->todo);
	r->report.repaired++;
	r->progress = now;
}

static int step_pages(struct pbft_recovery *r, const struct pbft_snapshot *s)
{
	u64 bytes, sum = 0;
	u32 i;
	int bad;

	for (i = 0; i < STEP_PAGES && sum < STEP_BYTES && r->page < PBFT_TREE_PAGES; i++) {
		bytes = 0;
		bad = test_bit(r->page, r->skip) ? 0 : pbft_scrub_page(r->st, s, r->page, &bytes);
		if (bad < 0)
			return bad;
		r->report.checked++;
		if (bad) {
			mark_damaged(r, r->page);
			__set_bit(r->page, r->todo);
		}
		sum += bytes;
		r->page++;
	}
	if (r->page == PBFT_TREE_PAGES)
		r->phase = PHASE_STRAYS;
	return 0;
}

static void found_stray(void *arg, u32 page, bool repaired)
{
	struct pbft_recovery *r = arg;
	bool known = test_bit(page, r->bad);

	mark_damaged(r, page);
	if (repaired) {
		/*
		 * The page had a stray record, one that its index does not list, and that record
		 * has been removed. Count the page as repaired, unless it was known to be damaged
		 * already.
		 */
		r->report.repaired += !known;
	} else if (!test_bit(page, r->lost)) {
		__set_bit(page, r->lost);
		r->report.repaired -= known && !test_bit(page, r->todo);
		__clear_bit(page, r->todo);
	}
}

static int step_strays(struct pbft_recovery *r, const struct pbft_snapshot *s)
{
	int ret = pbft_scrub_strays(r->st, s, &r->walk, STEP_STRAYS, found_stray, r);

	if (!ret)
		r->phase = PHASE_REPAIR;
	return min(ret, 0);
}

/* ---- repairing ----------------------------------------------------------------------------- */

/* Repair @page from @data, its verified contents in the snapshot @s. */
static int repair_with(struct pbft_recovery *r, u64 now, const struct pbft_snapshot *s,
		       u32 page, const void *data, u64 len)
{
	int ret = pbft_scrub_repair(r->st, s, page, data, len);

	if (ret < 0)
		return ret;
	if (ret)
		mark_repaired(r, page, now);
	else
		r->after[page] = s->seq;
	r->tries[page]++;
	return 0;
}

static int fetch_page(struct pbft_recovery *r, u64 now, const struct pbft_snapshot *s,
		      u32 page)
{
	const struct pbft_tree_node *want = &s->tree.page[page];
	u64 peers = (r->schedule.n < 64 ? BIT_ULL(r->schedule.n) : 0) - 1;

	if (!want->size)
		return pbft_page_verify(page, want, NULL, 0) ? 0 :
		       repair_with(r, now, s, page, NULL, 0);
	r->page = page;
	r->fetch_since = now;
	/* A client can make one page as large as the state, so allow a second for each MiB. */
	r->fetch_max = FETCH_MAX + (want->size >> 20) * NSEC_PER_SEC;
	return pbft_xfer_page(r->x, now, s->seq, &s->tree.root.digest, page, want,
			      peers & ~BIT_ULL(r->schedule.self));
}

static int repair_page(struct pbft_recovery *r, u64 now, const struct pbft_snapshot *s,
		       u32 page)
{
	u64 bytes;
	int bad = pbft_scrub_page(r->st, s, page, &bytes);

	if (bad < 0)
		return bad;
	if (!bad) {		/* a write or a repair has fixed the page meanwhile */
		mark_repaired(r, page, now);
		return 0;
	}
	if (bad == PBFT_SCRUB_NODE) {
		bad = pbft_scrub_repair_node(r->st, page);
		if (!bad)
			mark_repaired(r, page, now);
		return bad;
	}
	if (r->tries[page] < TRIES)
		return fetch_page(r, now, s, page);
	__clear_bit(page, r->todo);
	return 0;
}

static int step_repair(struct pbft_recovery *r, u64 now, const struct pbft_snapshot *s)
{
	u32 page;

	if (r->report.damaged == r->report.repaired) {
		end(r, PBFT_RECOVERY_DONE);
		return 0;
	}
	for (page = 0; page < PBFT_TREE_PAGES; page++)
		if (test_bit(page, r->todo) && r->after[page] < s->seq)
			return repair_page(r, now, s, page);
	for (page = 0; page < PBFT_TREE_PAGES; page++)
		if (test_bit(page, r->todo)) {
			r->next = now + POLL_INTERVAL;
			return 0;
		}
	/* No page awaits repair, so the recovery is over. end() logs any unrepaired damage. */
	end(r, PBFT_RECOVERY_DONE);
	return 0;
}

int pbft_recovery_page(struct pbft_recovery *r, u64 now, u32 page, const void *data,
		       u64 len)
{
	struct pbft_snapshot *s;

	if (r->phase != PHASE_REPAIR || !r->fetch_since || page != r->page)
		return 0;
	r->fetch_since = 0;
	r->next = now;
	s = pbft_store_snapshot(r->st, r->seq, &r->root);
	return s ? repair_with(r, now, s, page, data, len) : 0;
}

/* ---- running the steps ----------------------------------------------------------------- */

/* Return true while a requested page may still arrive. Cancel the request once it is too old. */
static bool wait_for_page(struct pbft_recovery *r, u64 now)
{
	if (r->fetch_since && now - r->fetch_since < r->fetch_max &&
	    pbft_store_snapshot(r->st, r->seq, &r->root))
		return true;
	stop_fetching(r);
	return false;
}

static int step(struct pbft_recovery *r, u64 now)
{
	const struct pbft_snapshot *s = NULL;

	if (!wait_for_page(r, now))
		s = select_snapshot(r, now, r->phase == PHASE_REPAIR);
	if (!s) {
		r->next = now + POLL_INTERVAL;
		return 0;
	}
	if (r->phase == PHASE_REPAIR)
		return step_repair(r, now, s);
	r->progress = now;
	return r->phase == PHASE_PAGES ? step_pages(r, s) : step_strays(r, s);
}

int pbft_recovery_tick(struct pbft_recovery *r, u64 now)
{
	u32 state;
	int err;

	if (r->phase == PHASE_IDLE || now < r->next)
		return 0;
	if (pbft_xfer_active(r->x)) {
		r->progress = now;
		r->next = now + POLL_INTERVAL;
		return 0;
	}
	if (now - r->progress > STALL_TIMEOUT) {
		state = r->phase == PHASE_REPAIR ? PBFT_RECOVERY_DONE :
						   PBFT_RECOVERY_GIVEN_UP;
		end(r, state);
		return 0;
	}
	r->next = now + PAUSE;
	err = step(r, now);
	if (!err && r->phase != PHASE_IDLE)
		r->ops->report(r->arg, &r->report);
	return err;
}

int pbft_recovery_check(struct pbft_recovery *r)
{
	struct pbft_store *st = r->st;
	bool intact;
	int err;

	if (r->report.state != PBFT_RECOVERY_DONE)
		return 0;
	err = pbft_store_commit(st) ?: pbft_store_begin(st);
	if (err)
		return err;
	/* A stray that is out of order cannot be deleted by its key. */
	intact = r->report.damaged == r->report.repaired && pbft_store_counts_match(st);
	pbft_store_abort(st);
	return intact ? 0 : pbft_store_damaged(st, "some pages cannot be repaired in place");
}
