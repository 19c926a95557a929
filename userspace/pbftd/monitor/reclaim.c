// SPDX-License-Identifier: GPL-2.0
/* Returns free pages to the file system in short steps, with pauses for executing batches. */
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

/* Check for a request of pbftctl compact, or run one step of it. */
static int run(struct pbft_task *t, u64 now)
{
	u64 *next = t->state;	/* the LMDB page number at which the next step begins */
	struct pbft_store *st = t->d->store;
	char path[PATH_MAX];
	int ret;

	if (!st)
		return 0;
	snprintf(path, sizeof(path), "%s/" PBFT_RECLAIM_FILE, st->opts.dir);
	if (access(path, F_OK)) {
		*next = 0;
		return 0;
	}
	ret = pbft_store_reclaim(st, next, STEP);
	if (ret > 0) {
		t->due = now_ns() + PAUSE;
		return 0;
	}
	if (ret && ret != -EOPNOTSUPP)
		return pbft_daemon_error(t->d, ret, st->err);
	if (ret)
		report_failure(path, st->err);
	else
		pbft_log(LOG_INFO, "the database's free pages were returned to the file system");
	*next = 0;
	unlink(path);
	return 0;
}

const struct pbft_task_ops pbft_reclaim_task = {
	.size = sizeof(u64), .period = CHECK_INTERVAL, .run = run,
};
