/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The state of the application layer, shared by app.c, batches.c, call_queue.c and reads.c.
 *
 * After the first error the application executes and answers nothing, so the cluster sees a crashed
 * replica. The replicated log retains the batches that the application has missed.
 */
#ifndef PBFT_PBFTD_APP_APP_INTERNAL_H
#define PBFT_PBFTD_APP_APP_INTERNAL_H

#include <stdio.h>

#include "app.h"
#include "apply/waiters.h"
#include "checkpoint_delay.h"
#include "divergence.h"
#include "key_rotation.h"
#include "lib/util/clock.h"
#include "limit_announce.h"
#include "origin_check.h"
#include "read_queue.h"
#include "shares.h"

/* Commit a group of batches and send its results once it has this many batches or bytes. */
#define GROUP_MAX	512
#define GROUP_BYTES	(8u << 20)
#define PROGRESS_EVERY	(100 * NSEC_PER_MSEC)	/* ns between two progress reports */

/* A batch's results, or a checkpoint's digest, that wait to be sent to the backend in order. */
struct app_answer {
	u64 seq;
	u32 count;		/* number of results */
	u64 safe_seq;	/* no batch up to this one can exceed the store's size limit */
	bool checkpoint;
	struct pbft_digest root;
};

/* The results of a group of batches that are committed together, and then sent to the backend. */
struct app_group {
	struct app_answer answers[GROUP_MAX];
	u32 count;
	struct pbft_store_results results;
};

struct app_fetch {
	bool wanted;
	struct pbft_log_head head;
	struct pbft_digest root;
	u64 peers;
};

/* The arguments of a call of the backend that must keep its place among the batches. */
struct app_call {
	u8 type;		/* PBFT_OUT_APPLY, _UNDO, _CONFIRM, _SNAPSHOT or _FETCH_STATE */
	struct pbft_log_head head;
	const struct pbft_store_req *reqs;
	u32 count;
	bool tentative;
	struct pbft_digest root;
	u64 peers, proposed_time;
	struct list_head node;
};

struct pbft_app {
	struct pbft_backend *backend;
	struct pbft_store *st;
	struct pbft_xfer *xfer;
	struct app_group groups[2], *open;
	/*
	 * True while the batch results in one of the two @groups are being sent to the backend.
	 * Meanwhile the results of new batches are collected in the other group, @open.
	 */
	bool answering;
	bool caught_up;		/* the store has reached a stable checkpoint */
	/*
	 * A requested state transfer. It starts once the backend has been sent all pending results.
	 */
	struct app_fetch fetch;
	bool checkpoint_waits;	/* a checkpoint of the present state waits for the previous one */
	struct list_head deferred;	/* calls that wait for the commit thread (call_queue.c) */
	bool resumes;		/* the next call comes from @deferred, so it is not queued again */
	u64 progress_at;	/* time of the last transfer progress report */
	struct pbft_announce announce;
	struct pbft_time_budget open_share;
	struct pbft_waiters waiters;
	struct pbft_read_queue reads;
	struct pbft_shares shares;
	struct pbft_trace trace;
	struct pbft_delay wait;
	struct pbft_origin_check origin;
	struct pbft_generation generation;
	struct pbft_recovery *recovery;
	bool stopping;		/* pbft_app_end_tentative() has been called */
	bool dropping;		/* a tentative batch has arrived since */
	bool recover;		/* an administrator has requested a proactive recovery */
	bool rekeyed;		/* an administrator has changed the key generation */
	u64 recovery_at;	/* time of our last report on proactive recovery */
	u32 recovery_state;
	u8 *null_reply;
	u64 null_seq;		/* last batch executed by the null service */
	struct pbft_result *results;	/* PBFT_BATCH_MAX results to pass to the backend */
	char err[PBFT_ERR_MAX];
};

static inline bool failed(const struct pbft_app *app)
{
	return app->err[0];
}

static inline void fail(struct pbft_app *app, const char *why)
{
	if (!failed(app))
		snprintf(app->err, sizeof(app->err), "%s", why);
}

static inline void check_store(struct pbft_app *app, int rc)
{
	if (pbft_store_explain(app->st, rc))
		fail(app, app->st->err[0] ? app->st->err : "internal error in the store");
}

static inline void check_backend(struct pbft_app *app, int rc)
{
	if (rc)
		fail(app, app->backend->err[0] ? app->backend->err : strerror(abs(rc)));
}

/*
 * We delay our checkpoints while a peer catches up. Return true if that delay must end, because its
 * time is up or because we need a state transfer ourselves.
 */
static inline bool delay_expired(const struct pbft_app *app)
{
	return app->wait.until && (app->fetch.wanted || now_ns() >= app->wait.until);
}

/*
 * May the kernel cache the results of reads? Not during a proactive recovery, because repairing the
 * state changes stored values outside of any batch, which would leave cached results stale.
 */
static inline bool may_cache(const struct pbft_app *app)
{
	return app->recovery_state != PBFT_RECOVERY_RUNNING;
}

/*
 * Collect the checkpoint digest that is computed in the background, and queue it for the backend
 * (batches.c). Then start the checkpoint that has waited for it. Return false if no computation was
 * started, or if it is still running and @wait is false.
 */
bool pbft_app_collect(struct pbft_app *app, bool wait);
/* Queue a copy of @call and return true, unless it can run now. */
bool pbft_app_defer(struct pbft_app *app, struct app_call call);
/* Run the queued calls that can run now. Return false if the queue was empty. */
bool pbft_app_run_deferred(struct pbft_app *app);
void pbft_app_drop_deferred(struct pbft_app *app);
void pbft_app_report_progress(struct pbft_app *app, u64 now);

/* Answer the read-only requests that were waiting for a change, a timeout or their turn. */
void pbft_app_serve_reads(struct pbft_app *app, u64 now);

#endif
