// SPDX-License-Identifier: GPL-2.0
/*
 * Executes batches, commits them and returns their results to the backend.
 *
 * After the first error the application executes and answers nothing, so the cluster sees a crashed
 * replica. The log retains the batches that it missed.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include "app.h"
#include "apply/waiters.h"
#include "core/base/epoch.h"
#include "key_rotation.h"
#include "lib/util/clock.h"
#include "lib/log/log.h"
#include "limit_announce.h"
#include "divergence.h"
#include "checkpoint_delay.h"
#include "origin_check.h"
#include "snapshot/attest.h"

/* Commit at the latest when a group has this many answers, or this many bytes of results. */
#define GROUP_MAX	512
#define GROUP_BYTES	(8u << 20)
#define PROGRESS_EVERY	(100 * NSEC_PER_MSEC)	/* ns between two progress reports */

/* The results of a batch or a checkpoint digest, queued in order for the backend. */
struct app_answer {
	u64 seq;
	u32 count;		/* number of results */
	u64 room;		/* no batch from this one up to @room can hit the store's limit */
	bool checkpoint;
	struct pbft_digest root;
};

/* What was executed in one transaction. */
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

struct pbft_app {
	struct pbft_backend *backend;
	struct pbft_store *st;
	struct pbft_xfer *xfer;
	struct app_group groups[2], *open;
	bool answering;		/* the other group's answers are being sent */
	struct app_fetch fetch;	/* starts once all answers are sent */
	u64 progress_at;	/* time of the last transfer progress report */
	struct pbft_announce room;
	struct pbft_share open_share;
	struct pbft_waiters waiters;
	struct pbft_trace trace;
	struct pbft_wait wait;
	struct pbft_origin_check origin;
	struct pbft_generation generation;
	struct pbft_recovery *recovery;
	bool recover;		/* a recovery was requested */
	bool rekeyed;		/* the key generation was changed externally */
	u64 recovery_at;	/* time and state of the last recovery report */
	u32 recovery_state;
	u8 *null_reply;
	u64 null_seq;		/* last batch executed by the null service */
	struct pbft_result *results;	/* PBFT_BATCH_MAX entries, in the backend's format */
	char err[PBFT_ERR_MAX];
};

static bool failed(const struct pbft_app *app)
{
	return app->err[0];
}

static void fail(struct pbft_app *app, const char *why)
{
	if (!failed(app))
		snprintf(app->err, sizeof(app->err), "%s",
			 why[0] ? why : "out of memory");
}

static void check_store(struct pbft_app *app, int rc)
{
	if (rc)
		fail(app, app->st->err);
}

static void check_backend(struct pbft_app *app, int rc)
{
	if (rc)
		fail(app, app->backend->err);
}

/* ---- state transfer ------------------------------------------------------------ */

static void xfer_send(void *arg, u32 peer, const void *data, u32 len)
{
	struct pbft_app *app = arg;

	app->backend->ops->peer_send(app->backend, peer, data, len);
}

static void xfer_installed(void *arg, u64 seq, const struct pbft_digest *root)
{
	struct pbft_app *app = arg;

	app->trace.installed = seq;
	if (app->st)
		pbft_attest_remember(app->st, root);
	pbft_waiters_wake_all(&app->waiters);
	if (app->recovery)
		pbft_recovery_moved(app->recovery);
	if (app->st)
		check_store(app, pbft_announce_installed(&app->room));
	check_backend(app, app->backend->ops->state_installed(app->backend, seq,
							      root));
}

static int xfer_page(void *arg, u32 page, const void *data, u64 len)
{
	struct pbft_app *app = arg;

	return pbft_recovery_page(app->recovery, now_ns(), page, data, len);
}

static const struct pbft_xfer_ops xfer_ops = { xfer_send, xfer_installed, xfer_page };

/* ---- recovery ------------------------------------------------------------------ */

static u64 recovery_stable(void *arg)
{
	struct pbft_app *app = arg;

	return app->backend->ops->stable(app->backend);
}

static int recovery_rotate(void *arg)
{
	return pbft_generation_rotate(&((struct pbft_app *)arg)->generation);
}

static void recovery_report(void *arg, const struct pbft_recovery_report *r)
{
	struct pbft_app *app = arg;
	struct pbft_backend *b = app->backend;
	u64 now = now_ns();

	if (r->state == app->recovery_state && now - app->recovery_at < PROGRESS_EVERY)
		return;
	b->changed |= r->state != app->recovery_state;
	app->recovery_at = now;
	app->recovery_state = r->state;
	if (b->ops->recovery && !b->lost)
		check_backend(app, b->ops->recovery(b, r));
}

static const struct pbft_recovery_ops recovery_ops = {
	recovery_stable, recovery_rotate, recovery_report,
};

static void recover(struct pbft_app *app, u64 now)
{
	bool done;

	if (failed(app) || !app->recovery || app->backend->lost)
		return;
	if (app->rekeyed) {
		check_store(app, pbft_generation_record(&app->generation, &done));
		app->rekeyed = !done;
	}
	if (!failed(app) && app->backend->schedule.interval)
		check_store(app, pbft_recovery_clock(app->recovery, now,
						     clock_ns(CLOCK_REALTIME)));
	if (app->recover && !failed(app))
		check_store(app, pbft_recovery_start(app->recovery, now, false));
	app->recover = false;
	if (!failed(app) && pbft_recovery_deadline(app->recovery) <= now)
		check_store(app, pbft_recovery_tick(app->recovery, now));
}

void pbft_app_revalidate(struct pbft_app *app)
{
	app->recover = true;
}

void pbft_app_rekeyed(struct pbft_app *app)
{
	app->rekeyed = true;
}

/* ---- creation and binding -------------------------------------------------------- */

struct pbft_app *pbft_app_create(struct pbft_store *st, u32 null_reply)
{
	struct pbft_app *app = calloc(1, sizeof(*app));

	if (!app)
		return NULL;
	app->st = st;
	app->open = &app->groups[0];
	pbft_waiters_init(&app->waiters, st);
	app->results = calloc(PBFT_BATCH_MAX, sizeof(*app->results));
	app->null_reply = calloc(1, null_reply + 1);
	if (!app->results || !app->null_reply) {
		pbft_app_destroy(app);
		return NULL;
	}
	if (!st) {
		u32 i;

		for (i = 0; i < PBFT_BATCH_MAX; i++) {
			app->results[i].data = app->null_reply;
			app->results[i].len = null_reply;
		}
	}
	return app;
}

void pbft_app_destroy(struct pbft_app *app)
{
	if (!app)
		return;
	pbft_waiters_destroy(&app->waiters);
	pbft_recovery_destroy(app->recovery);
	pbft_xfer_destroy(app->xfer);
	pbft_store_results_free(&app->groups[0].results);
	pbft_store_results_free(&app->groups[1].results);
	free(app->results);
	free(app->null_reply);
	free(app);
}

/* Commit the final batches and drop their answers, which the new binding does not expect. */
static int begin_anew(struct pbft_app *app)
{
	u32 i;

	if (!app->st)
		return 0;
	check_store(app, pbft_store_take_back(app->st) ?: pbft_store_commit(app->st));
	if (failed(app))
		return -EIO;
	for (i = 0; i < ARRAY_SIZE(app->groups); i++) {
		app->groups[i].count = 0;
		app->groups[i].results.count = 0;
		app->groups[i].results.len = 0;
	}
	pbft_waiters_clear(&app->waiters);
	app->fetch.wanted = false;
	app->wait.count = 0;
	app->recover = false;
	if (app->recovery)
		pbft_recovery_give_up(app->recovery);
	if (app->xfer)
		pbft_xfer_stop(app->xfer);
	return 0;
}

/* Each binding may have a different datagram size. */
static int prepare_transfer(struct pbft_app *app, u32 mtu)
{
	if (app->xfer)
		return pbft_xfer_set_mtu(app->xfer, mtu);
	app->xfer = pbft_xfer_create(app->st, mtu, &xfer_ops, app);
	app->recovery = pbft_recovery_create(app->st, &recovery_ops, app);
	return app->xfer && app->recovery ? 0 : -ENOMEM;
}

int pbft_app_bind(struct pbft_app *app, struct pbft_backend *b)
{
	static const struct pbft_log_head beginning;
	int rc;

	app->backend = b;
	b->app = app;
	rc = begin_anew(app);
	if (rc)
		return rc;
	b->lost = false;
	if (app->st)
		check_store(app, pbft_origin_check_bind(&app->origin, app->st, b));
	rc = b->ops->bind(b, app->st ? &app->st->head : &beginning);
	if (rc == -ENETDOWN)
		return rc;
	check_backend(app, rc);
	if (!rc && app->st && prepare_transfer(app, b->ops->peer_mtu(b)))
		fail(app, "out of memory for state transfer");
	if (!failed(app) && app->st) {
		app->st->opts.open_clients = b->open_clients;
		app->st->opts.voters = &b->voters;
		app->st->opts.uses_limit_ids = b->uses_limit_ids;
		app->st->opts.uses_subclient_ids = b->uses_subclient_ids;
		check_store(app, pbft_announce_bind(&app->room, app->st, b));
		pbft_trace_bind(&app->trace, app->st, b);
		check_store(app, pbft_generation_bind(&app->generation, app->st, b));
		pbft_xfer_weigh(app->xfer, &b->voters);
		pbft_recovery_bind(app->recovery, app->xfer, &b->schedule);
	}
	if (failed(app))
		return rc ? rc : -ENOMEM;
	pbft_app_flush(app);
	return 0;
}

/* ---- batches --------------------------------------------------------------------- */

static void answer_batch(struct pbft_app *app, const struct app_group *g,
			 const struct app_answer *a, u32 first)
{
	u32 i;

	for (i = 0; i < a->count; i++) {
		const struct pbft_store_result *r = &g->results.r[first + i];

		app->results[i].status = r->status;
		app->results[i].len = r->len;
		app->results[i].data = g->results.buf + r->off;
	}
	app->backend->room = a->room;
	if (app->backend->caches)
		app->backend->topics = pbft_recent_changes(app->st);
	check_backend(app, app->backend->ops->executed(app->backend, a->seq,
						       app->results, a->count));
}

static void answer_group(struct pbft_app *app, struct app_group *g)
{
	struct pbft_backend *b = app->backend;
	u32 i, first = 0;

	for (i = 0; !failed(app) && i < g->count; i++) {
		const struct app_answer *a = &g->answers[i];

		if (a->checkpoint)
			check_backend(app, pbft_wait_checkpointed(&app->wait, b, a->seq, &a->root));
		else
			answer_batch(app, g, a, first);
		first += a->count;
	}
	g->count = 0;
	g->results.count = 0;
	g->results.len = 0;
}

bool pbft_app_progress(const struct pbft_app *app, struct pbft_xfer_progress *p)
{
	return app->xfer && pbft_xfer_progress(app->xfer, p);
}

static void log_progress(struct pbft_app *app, u64 now)
{
	struct pbft_backend *b = app->backend;
	struct pbft_xfer_progress p;

	if (failed(app) || !b->ops->progress || !pbft_xfer_active(app->xfer))
		return;
	if (now < app->progress_at + PROGRESS_EVERY || !pbft_app_progress(app, &p))
		return;
	app->progress_at = now;
	check_backend(app, b->ops->progress(b, &p));
}

/* Checkpoints that were delayed for a peer must be reported before our own fetch starts. */
static bool waited_enough(const struct pbft_app *app)
{
	return app->wait.until && (app->fetch.wanted || now_ns() >= app->wait.until);
}

/* Start the pending state transfer. All executed batches have been answered. */
static void begin_fetch(struct pbft_app *app)
{
	struct app_fetch f = app->fetch;

	if (failed(app) || !f.wanted || !app->xfer)
		return;
	app->fetch.wanted = false;
	pbft_recovery_restart(app->recovery, now_ns());
	check_store(app, pbft_xfer_fetch(app->xfer, now_ns(), &f.head, &f.root,
					 f.peers));
	log_progress(app, now_ns());
}

/*
 * Commit the executed batches and send their answers. The backend may deliver more batches while it
 * takes the answers; those form the next group.
 */
void pbft_app_flush(struct pbft_app *app)
{
	struct app_group *g;

	if (!app->st || app->answering)
		return;
	app->answering = true;
	while (!failed(app) && (app->open->count || waited_enough(app))) {
		if (waited_enough(app))
			check_backend(app, pbft_wait_end(&app->wait, app->backend));
		g = app->open;
		check_store(app, pbft_store_flush(app->st));
		app->open = g == &app->groups[0] ? &app->groups[1] :
						   &app->groups[0];
		answer_group(app, g);
	}
	app->answering = false;
	begin_fetch(app);
}

static struct app_answer *next_answer(struct pbft_app *app, u64 seq)
{
	struct app_answer *a;

	if (app->open->count >= GROUP_MAX - 1 ||
	    app->open->results.len > GROUP_BYTES)
		pbft_app_flush(app);
	if (app->open->count == GROUP_MAX) {
		fail(app, "more batches than one window arrived while results were being sent");
		return NULL;
	}
	a = &app->open->answers[app->open->count];
	memset(a, 0, sizeof(*a));
	a->seq = seq;
	return a;
}

/* Tasks are dropped during the origin check. The binding that follows it delivers them again. */
static bool is_held(const struct pbft_app *app)
{
	return app->origin.waits || (app->origin.passed && app->backend->lost);
}

/* Batches past the end of the epoch are dropped, so that no client ever gets a result of them. */
static bool is_over(struct pbft_app *app, u64 seq)
{
	if (failed(app) || !app->st)
		return failed(app);
	if (is_held(app))
		return true;
	check_store(app, pbft_store_members(app->st));
	return failed(app) || !pbft_epoch_executes(pbft_store_end(app->st), seq);
}

static void null_apply(struct pbft_app *app, u64 seq, u32 count)
{
	app->null_seq = seq;
	app->backend->room = app->backend->batch_limit ? U64_MAX : 0;
	check_backend(app, app->backend->ops->executed(app->backend, seq,
						       app->results, count));
}

static bool has_relayed(const struct pbft_store_req *reqs, u32 count)
{
	while (count--)
		if (pbft_is_relay(reqs[count].client))
			return true;
	return false;
}

/*
 * A service may execute all operations of a batch together, so a batch with an open client's
 * operation is charged to the open clients in full. Operations that no relay quota limits are not
 * charged, because a Byzantine replica could use them to keep every time budget exhausted.
 */
static int execute(struct pbft_app *app, const struct pbft_log_head *head,
		   const struct pbft_store_req *reqs, u32 count, bool tentative)
{
	const u64 began = app->backend->open_clients && has_relayed(reqs, count) ? now_ns() : 0;
	const u32 before = app->st->open_requests;
	const int rc = tentative ? pbft_store_try(app->st, head, reqs, count, &app->open->results) :
				   pbft_store_apply(app->st, head, reqs, count, &app->open->results);

	if (began && app->st->open_requests != before)
		pbft_share_take(&app->open_share, began, now_ns() - began);
	return rc;
}

void pbft_app_apply(struct pbft_app *app, const struct pbft_log_head *head,
		    const struct pbft_store_req *reqs, u32 count, bool tentative)
{
	struct app_answer *a;

	if (is_over(app, head->seq))
		return;
	if (count > PBFT_BATCH_MAX) {
		fail(app, "a batch exceeds the maximum number of requests");
		return;
	}
	if (!app->st) {
		null_apply(app, head->seq, count);
		return;
	}
	if (app->xfer && pbft_xfer_active(app->xfer))
		check_store(app, pbft_xfer_cancel(app->xfer));
	if (app->xfer && count)
		pbft_xfer_worked(app->xfer);
	app->fetch.wanted = false;
	a = next_answer(app, head->seq);
	if (!a)
		return;
	app->st->opts.uses_limit_ids = app->backend->uses_limit_ids;
	app->st->opts.uses_subclient_ids = app->backend->uses_subclient_ids;
	check_store(app, pbft_announce_batch(&app->room, head->time));
	if (failed(app))
		return;
	a->room = pbft_store_room_until(app->st, app->backend->batch_limit);
	check_store(app, execute(app, head, reqs, count, tentative));
	if (!failed(app))
		pbft_attest_answer(app->st, reqs, count, &app->open->results);
	a->room = pbft_store_members_room(app->st, a->room);
	a->count = count;
	app->open->count++;
}

/* The batch is still answered, even though it is rolled back. */
void pbft_app_undo(struct pbft_app *app, u64 seq)
{
	if (is_over(app, seq))
		return;
	if (!app->st) {
		app->null_seq = seq - 1;
		return;
	}
	pbft_waiters_wake_all(&app->waiters);
	check_store(app, pbft_store_take_back(app->st));
	if (app->st->head.seq != seq - 1)
		fail(app, "cannot roll back a batch that is not the last tentative one");
}

/* ---- reads ----------------------------------------------------------------------- */

/* A read may use the state only after all batches that it includes have been answered. */
static bool can_read(struct pbft_app *app)
{
	pbft_app_flush(app);
	return !failed(app) && !app->answering && !app->open->count && !is_held(app);
}

/* If the read has found nothing yet, it may wait until @until. 0 stands for its first attempt. */
static void execute_read(struct pbft_app *app, const struct pbft_read *read, u64 until)
{
	struct pbft_backend *b = app->backend;
	struct pbft_read_answer ans = { 0 };
	struct pbft_result res;
	const int rc = pbft_store_read(app->st, read, &res, &ans.since);

	if (rc < 0) {
		check_store(app, rc);
		return;
	}
	ans.seq = app->st->head.seq;
	ans.res = rc ? &res : NULL;
	/* The core forgets a read after Timeout. */
	if (pbft_waiters_add(&app->waiters, read, &ans, until, b->timeout / 2))
		return;
	/* Do not cache during a recovery, because it repairs pages between batches. */
	if (b->caches)
		b->topics = app->recovery_state == PBFT_RECOVERY_RUNNING ? NULL : pbft_recent_topics(app->st);
	check_backend(app, b->ops->read_done(b, read, &ans));
}

void pbft_app_read(struct pbft_app *app, const struct pbft_read *read)
{
	struct pbft_backend *b = app->backend;
	const struct pbft_read_answer null = { .seq = app->null_seq, .res = &app->results[0] };

	if (!app->st) {
		check_backend(app, b->ops->read_done(b, read, &null));
		return;
	}
	/* Drop the read while answers are still being sent; the client can use other replicas. */
	if (!can_read(app))
		return;
	if (app->xfer)
		pbft_xfer_worked(app->xfer);
	execute_read(app, read, 0);
}

/* Execute the reads that a change has woken, and answer those that have waited in vain. */
static void serve_waiters(struct pbft_app *app, u64 now)
{
	struct pbft_backend *b = app->backend;
	struct pbft_waiter *w;

	while (pbft_waiters_deadline(&app->waiters) <= now && !b->lost && can_read(app) &&
	       (w = pbft_waiters_take(&app->waiters, now))) {
		if (w->woken) {
			execute_read(app, &w->read, w->until);
		} else {
			w->answer.seq = app->st->head.seq;
			b->topics = NULL;
			check_backend(app, b->ops->read_done(b, &w->read, &w->answer));
		}
		free(w);
	}
}

/* ---- checkpoints, state transfer --------------------------------------------- */

void pbft_app_snapshot(struct pbft_app *app, u64 seq)
{
	struct pbft_digest none = { 0 };	/* all zero: the null service has no state */
	struct app_answer *a;

	if (is_over(app, seq))
		return;
	if (!app->st) {
		check_backend(app, app->backend->ops->checkpointed(app->backend,
								   seq, &none));
		return;
	}
	check_store(app, pbft_store_keep(app->st));
	if (failed(app))
		return;
	if (app->st->head.seq != seq) {
		fail(app, "a snapshot was requested at a sequence number that differs from the state's");
		return;
	}
	a = next_answer(app, seq);
	if (!a)
		return;
	check_store(app, pbft_store_checkpoint(app->st, &a->root));
	if (!failed(app))
		pbft_attest_remember(app->st, &a->root);
	a->checkpoint = true;
	app->open->count++;
	pbft_app_flush(app);
}

void pbft_app_discard(struct pbft_app *app, u64 seq)
{
	if (!app->st)
		return;
	if (app->xfer)
		pbft_xfer_discard(app->xfer, now_ns(), seq);
	else
		pbft_store_discard(app->st, seq);
}

void pbft_app_fetch_state(struct pbft_app *app, const struct pbft_log_head *head,
			  const struct pbft_digest *root, u64 peers)
{
	if (failed(app) || is_held(app))
		return;
	if (!app->st) {
		app->null_seq = head->seq;
		xfer_installed(app, head->seq, root);
		return;
	}
	if (pbft_store_differs(app->st, head->seq, root)) {
		app->backend->diverged_at = now_ns();
		pbft_trace_start(&app->trace, now_ns(), head->seq);
		pbft_log(LOG_WARNING, "state digest mismatch: the state at batch %llu is another here than on the other replicas (nondeterministic service or damaged database); fetching the state from peers",
			 (unsigned long long)head->seq);
	} else if (!pbft_epoch_fetches(pbft_store_end(app->st), app->st->head.seq, head->seq)) {
		return;
	}
	check_store(app, pbft_store_keep(app->st));
	app->fetch.wanted = true;
	app->fetch.head = *head;
	app->fetch.root = *root;
	app->fetch.peers = peers;
	pbft_app_flush(app);
}

void pbft_app_outdated(struct pbft_app *app, u32 peer, u8 generation)
{
	if (app->xfer && !app->backend->lost)
		pbft_generation_notify(&app->generation, peer, generation);
}

void pbft_app_peer_recv(struct pbft_app *app, u32 peer, const void *data,
			u32 len)
{
	struct pbft_backend *b = app->backend;
	bool done;
	u64 now;

	if (b && b->peer_recv && b->peer_recv(b->peer_recv_arg, peer, data, len))
		return;
	if (failed(app) || !app->xfer || pbft_announce_recv(&app->room, peer, data, len) ||
	    pbft_trace_recv(&app->trace, peer, data, len))
		return;
	check_store(app, pbft_origin_check_recv(&app->origin, peer, data, len, &done));
	if (done)
		return;
	check_store(app, pbft_generation_recv(&app->generation, peer, data, len, &done));
	if (done)
		return;
	/* Answer executed batches first, because this message may complete an installation. */
	pbft_app_flush(app);
	now = now_ns();
	if (failed(app) || pbft_wait_recv(&app->wait, app->backend, now, data, len))
		return;
	check_store(app, pbft_xfer_recv(app->xfer, now, peer, data, len));
	log_progress(app, now);
}

void pbft_app_tick(struct pbft_app *app, u64 now)
{
	if (failed(app) || !app->xfer)
		return;
	serve_waiters(app, now);
	if (waited_enough(app))
		pbft_app_flush(app);
	if (pbft_xfer_deadline(app->xfer) <= now) {
		pbft_app_flush(app);
		if (!failed(app))
			check_store(app, pbft_xfer_tick(app->xfer, now));
	}
	recover(app, now);
	if (failed(app) || app->backend->lost)
		return;
	pbft_announce_tick(&app->room, now);
	pbft_trace_tick(&app->trace, now);
	check_store(app, pbft_origin_check_tick(&app->origin, now));
	check_store(app, pbft_store_prepare(app->st));
}

u64 pbft_app_deadline(const struct pbft_app *app)
{
	u64 t;

	if (!app->xfer)
		return U64_MAX;
	if (!app->backend || app->backend->lost)
		return pbft_xfer_deadline(app->xfer);
	t = min(pbft_xfer_deadline(app->xfer), pbft_recovery_deadline(app->recovery));
	t = min(t, pbft_wait_deadline(&app->wait));
	t = min(t, pbft_origin_check_deadline(&app->origin));
	t = min(t, pbft_waiters_deadline(&app->waiters));
	return min(t, pbft_trace_deadline(&app->trace));
}

const struct pbft_recovery_report *pbft_app_recovery(const struct pbft_app *app)
{
	return app->recovery ? pbft_recovery_report(app->recovery) : NULL;
}

const struct pbft_store *pbft_app_room(const struct pbft_app *app)
{
	return app->st;
}

struct pbft_announce *pbft_app_limit(struct pbft_app *app)
{
	return &app->room;
}

const struct pbft_share *pbft_app_open_share(const struct pbft_app *app)
{
	return &app->open_share;
}

const char *pbft_app_error(const struct pbft_app *app)
{
	return failed(app) ? app->err : NULL;
}

const struct pbft_xfer_stats *pbft_app_xfer_stats(const struct pbft_app *app)
{
	static const struct pbft_xfer_stats none;

	return app->xfer ? pbft_xfer_stats(app->xfer) : &none;
}
