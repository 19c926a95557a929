/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The application layer sits between a backend, which delivers ordered batches, and a service,
 * which executes them. The service is either a store with state transfer, or the stateless null
 * service for benchmarks.
 *
 * Batches are executed on arrival. Their results are returned as a group when the backend has no
 * more to deliver. With PBFT_SYNC_ALWAYS the database is committed first; otherwise it is committed
 * at the next checkpoint.
 */
#ifndef PBFT_PBFTD_APP_APP_H
#define PBFT_PBFTD_APP_APP_H

#include "pbftd/loop/backend.h"
#include "lib/util/time_budget.h"
#include "recovery.h"

struct pbft_app;
struct pbft_announce;

/* If @st is NULL, run the null service, whose results have @null_reply bytes. */
struct pbft_app *pbft_app_create(struct pbft_store *st, u32 null_reply);
void pbft_app_destroy(struct pbft_app *app);

/*
 * Attach to the replica behind @b, and resume from the last executed batch. If we were attached
 * before, results not sent yet are discarded. Return 0, -ENETDOWN if the caller should retry later,
 * or another -errno with the message in pbft_app_error().
 */
int pbft_app_bind(struct pbft_app *app, struct pbft_backend *b);

/* The backend calls the functions below to pass on the replica's requests. */
void pbft_app_apply(struct pbft_app *app, const struct pbft_log_head *head,
		    const struct pbft_store_req *reqs, u32 count, bool tentative);
/*
 * Roll back the tentatively executed batch @seq. This is possible only until the next call of
 * pbft_app_confirm(), pbft_app_apply(), pbft_app_snapshot() or pbft_app_fetch_state().
 */
void pbft_app_undo(struct pbft_app *app, u64 seq);
void pbft_app_confirm(struct pbft_app *app);
/* Is the last executed batch tentative, or does a delivered one still wait? */
bool pbft_app_is_unsettled(const struct pbft_app *app);
/* The daemon is about to stop, so drop the next tentative batch and all batches after it. */
void pbft_app_end_tentative(struct pbft_app *app);
void pbft_app_flush(struct pbft_app *app);
/* Send all results before the replica stops, and wait for a checkpoint that is being committed. */
void pbft_app_finish(struct pbft_app *app);
void pbft_app_read(struct pbft_app *app, const struct pbft_read *read);
void pbft_app_snapshot(struct pbft_app *app, u64 seq);
void pbft_app_discard(struct pbft_app *app, u64 seq);
void pbft_app_fetch_state(struct pbft_app *app, const struct pbft_log_head *head,
			  const struct pbft_digest *root, u64 peers);
void pbft_app_revalidate(struct pbft_app *app);
void pbft_app_rekeyed(struct pbft_app *app);
/* Tell @peer that we drop its messages because its session keys are older than @generation. */
void pbft_app_outdated(struct pbft_app *app, u32 peer, u8 generation);
void pbft_app_peer_recv(struct pbft_app *app, u32 peer, const void *data,
			u32 len);

/* Check the pages in the bitmap @suspect, and repair them from the peers. This needs a store. */
void pbft_app_repair(struct pbft_app *app, const unsigned long *suspect);

/* Run the timers of state transfer and proactive recovery. */
void pbft_app_tick(struct pbft_app *app, u64 now);
u64 pbft_app_deadline(const struct pbft_app *app);
/*
 * Call this instead of pbft_app_tick() after a pass that has had only reads. Return false if that
 * function is needed after all, because something is due before @until.
 */
bool pbft_app_rest(struct pbft_app *app, u64 until);

/* Return the message of the fatal error that stopped the application, or NULL. */
const char *pbft_app_error(const struct pbft_app *app);
/* Get the progress of the running state transfer. Return false if there is none to report. */
bool pbft_app_progress(const struct pbft_app *app, struct pbft_xfer_progress *p);
/* Return the status of proactive recovery, or NULL for the stateless null service. */
const struct pbft_recovery_report *pbft_app_recovery(const struct pbft_app *app);
/* Return the store, for reading its usage and limit, or NULL for the null service. */
const struct pbft_store *pbft_app_store(const struct pbft_app *app);
/*
 * Return what the daemons have announced to each other about the store's size limit. Call this only
 * after pbft_app_bind(), and only if the application has a store.
 */
struct pbft_announce *pbft_app_limit(struct pbft_app *app);
/* Return the budget that limits the time spent on operations of open (unregistered) clients. */
const struct pbft_time_budget *pbft_app_open_share(const struct pbft_app *app);
struct pbft_share_reports;
void pbft_app_report_shares(struct pbft_app *app, struct pbft_share_reports *out);
const struct pbft_xfer_stats *pbft_app_xfer_stats(const struct pbft_app *app);

#endif /* PBFT_PBFTD_APP_APP_H */
