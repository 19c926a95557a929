// SPDX-License-Identifier: GPL-2.0
/* Returns free pages to the file system in short steps, with pauses for executing batches. */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "lib/log/log.h"
#include "lib/util/clock.h"
#include "reclaim.h"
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

int pbft_reclaim_tick(struct pbft_reclaim *r, struct pbft_store *st, u64 now)
{
	char path[PATH_MAX];
	int ret;

	if (now < r->due)
		return 0;
	r->due = st ? now + CHECK_INTERVAL : U64_MAX;
	if (!st)
		return 0;
	snprintf(path, sizeof(path), "%s/" PBFT_RECLAIM_FILE, st->opts.dir);
	if (access(path, F_OK)) {
		r->next = 0;
		return 0;
	}
	ret = pbft_store_reclaim(st, &r->next, STEP);
	if (ret > 0) {
		r->due = now_ns() + PAUSE;
		return 0;
	}
	if (ret && ret != -EOPNOTSUPP)
		return ret;
	if (ret)
		report_failure(path, st->err);
	else
		pbft_log(LOG_INFO, "the database's free pages were returned to the file system");
	r->next = 0;
	unlink(path);
	return 0;
}
