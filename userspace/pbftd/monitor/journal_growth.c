// SPDX-License-Identifier: GPL-2.0
/*
 * Prepares the space by which an operator has enlarged the journal's file. The next epoch uses that
 * space, and would otherwise prepare it while clients wait.
 *
 * The running replica never touches the file beyond the size that it had at the start, so a thread
 * can write there. This task ends, and waits for the thread, before the next epoch's journal begins.
 */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>
#include "lib/journal/file.h"
#include "lib/log/log.h"
#include "lib/util/clock.h"
#include "lib/util/worker.h"
#include "self_check.h"

struct growth {
	int fd;
	u64 from, size;		/* the thread fills this range */
	u64 refused;		/* the last size of which we have warned */
	bool busy;
	struct pbft_worker *worker;
};

static int fill(void *arg)
{
	const struct growth *g = arg;

	return pbft_journal_file_fill(g->fd, g->from, g->size);
}

static int begin(struct pbft_task *t)
{
	const char *path = t->d->o->user.journal;
	struct growth *g = t->state;
	struct stat st;

	if (!path || stat(path, &st) || !S_ISREG(st.st_mode))
		return PBFT_TASK_UNUSED;
	g->fd = open(path, O_WRONLY | O_CLOEXEC);
	if (g->fd < 0 || pbft_journal_file_size(g->fd, &g->size)) {
		if (g->fd >= 0)
			close(g->fd);
		return PBFT_TASK_UNUSED;
	}
	return 0;
}

static void report(const char *path, const struct growth *g, int rc)
{
	if (rc)
		pbft_log(LOG_WARNING, "the journal %s has grown, but its new space cannot be written: %s; the next epoch tries again",
			 path, strerror(-rc));
	else
		pbft_log(LOG_NOTICE, "the journal %s has grown to %llu MB, which the next epoch will use",
			 path, (unsigned long long)g->size >> 20);
}

static int run(struct pbft_task *t, u64 now)
{
	const char *path = t->d->o->user.journal;
	struct growth *g = t->state;
	char err[PATH_MAX + 256];
	u64 size;

	if (g->busy && pbft_worker_has_finished(g->worker)) {
		g->busy = false;
		report(path, g, pbft_worker_collect(g->worker));
	}
	if (g->busy || pbft_journal_file_size(g->fd, &size) || size <= g->size)
		return 0;
	if (pbft_journal_file_check_holes(g->fd, path, true, err, sizeof(err))) {
		if (size != g->refused)
			pbft_log(LOG_WARNING, "%s", err);
		g->refused = size;
		return 0;
	}
	g->from = g->size;
	g->size = size;
	g->worker = g->worker ?: pbft_worker_new(fill, g);
	g->busy = g->worker && pbft_worker_start(g->worker);
	return 0;
}

static void end(struct pbft_task *t)
{
	struct growth *g = t->state;

	pbft_worker_free(g->worker);
	close(g->fd);
}

const struct pbft_task_ops pbft_journal_growth_task = {
	.size = sizeof(struct growth), .period = NSEC_PER_SEC, .begin = begin, .run = run, .end = end,
};
