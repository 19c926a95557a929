// SPDX-License-Identifier: GPL-2.0
/*
 * The background scrub reads the whole database, so that damage is found before a client needs the
 * record. It runs after each start and each state transfer, because neither verifies the data that
 * has not changed. It also runs when a read has met damage, and otherwise once a day.
 *
 * A thread does the reading, so the event loop never waits for the disk or for a large page. That
 * thread only names suspect pages. The event loop confirms and repairs the damage (app/recovery.h).
 */
#include <sys/resource.h>
#include <unistd.h>

#include "lib/log/log.h"
#include "lib/util/clock.h"
#include "lib/util/worker.h"
#include "pbftd/app/app.h"
#include "pbftd/loop/task.h"
#include "store/verify/scrub.h"

#define SOON		(5 * NSEC_PER_SEC)	/* leaves a replica time to catch up first */
#define AFTER_DAMAGE	(600 * NSEC_PER_SEC)
#define ASKED_EVERY	(60 * NSEC_PER_SEC)	/* reads start at most one pass in this time */
#define DAILY		(86400 * NSEC_PER_SEC)
#define STEP		(10 * NSEC_PER_MSEC)
#define SHARE		10	/* the thread works for at most one part in this many of the time */
#define NICE		10	/* added to the daemon's nice value */

struct scrub {
	u64 next;		/* when the next pass begins */
	u64 asked_at;		/* when a read last started one */
	u32 installs;		/* st->installs when we last looked */
	/* These exist during a pass. While @stepping, the thread owns @pass and @took. */
	struct pbft_worker *worker;
	struct pbft_scrub_pass *pass;
	bool stepping;
	u64 began, step_at, took;
};

static int step(void *arg)
{
	struct scrub *s = arg;
	const u64 start = now_ns();
	int more;

	/* In Linux, each thread has its own nice value. */
	setpriority(PRIO_PROCESS, gettid(), getpriority(PRIO_PROCESS, getpid()) + NICE);
	more = pbft_scrub_step(s->pass, STEP);
	s->took = now_ns() - start;
	return more;
}

static void end(struct pbft_task *t)
{
	struct scrub *s = t->state;

	pbft_worker_free(s->worker);
	pbft_scrub_end(s->pass);
	s->worker = NULL;
	s->pass = NULL;
}

static void begin_pass(struct pbft_task *t, u64 now)
{
	struct scrub *s = t->state;

	s->worker = pbft_worker_new(step, s);
	s->pass = pbft_scrub_begin(t->d->store);
	s->began = now;
	if (s->worker && s->pass)
		s->next = now + DAILY;
	else
		end(t);
}

static void finish_pass(struct pbft_task *t, u64 now)
{
	struct scrub *s = t->state;

	if (s->pass->suspects) {
		pbft_log(LOG_WARNING, "the scrub has found signs of damage in %u of the database's pages",
			 s->pass->suspects);
		pbft_app_repair(t->d->app, s->pass->suspect);
		s->next = min(s->next, now + AFTER_DAMAGE);
	} else {
		pbft_log(LOG_INFO, "the scrub has verified the database in %.1f s",
			 (double)(now - s->began) / NSEC_PER_SEC);
	}
	end(t);
}

static int run(struct pbft_task *t, u64 now)
{
	struct scrub *s = t->state;

	/* A running pass goes on, because repeated state transfers must not starve the scrub. */
	if (s->installs != t->d->store->installs)
		s->next = min(s->next, now + SOON);
	s->installs = t->d->store->installs;
	if (t->d->store->wants_scrub && (!s->asked_at || now >= s->asked_at + ASKED_EVERY)) {
		pbft_log(LOG_WARNING, "a read has met damage in the database, and is not answered: the scrub looks for it");
		s->asked_at = now;
		s->next = now;
	}
	t->d->store->wants_scrub = false;
	if (!s->pass && now >= s->next)
		begin_pass(t, now);
	if (s->stepping && pbft_worker_has_finished(s->worker)) {
		s->stepping = false;
		if (!pbft_worker_collect(s->worker))
			finish_pass(t, now);
		s->step_at += SHARE * s->took;
	}
	if (!s->pass)
		return 0;
	if (!s->stepping && now >= s->step_at) {
		s->step_at = now;
		s->stepping = pbft_worker_start(s->worker);
	}
	t->due = s->step_at > now ? s->step_at : now + SHARE * STEP;
	return 0;
}

static int begin(struct pbft_task *t)
{
	struct scrub *s = t->state;

	s->next = now_ns() + SOON;
	return t->d->store ? 0 : PBFT_TASK_UNUSED;
}

const struct pbft_task_ops pbft_scrub_task = {
	.size = sizeof(struct scrub), .period = NSEC_PER_SEC, .begin = begin, .run = run, .end = end,
};
