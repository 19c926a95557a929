// SPDX-License-Identifier: GPL-2.0
/* Notices that the page cache does not hold the database, and makes a miss cheaper then. */
#include "lib/log/log.h"
#include "lib/util/clock.h"
#include "pbftd/loop/task.h"
#include "store/offline.h"

static int begin(struct pbft_task *t)
{
	return t->d->store ? 0 : PBFT_TASK_UNUSED;
}

static int run(struct pbft_task *t, u64 now)
{
	if (pbft_store_limit_read_ahead(t->d->store))
		pbft_log(LOG_NOTICE,
			 "the page cache does not hold the database, so the replica now reads single pages from the disk; more memory would make it faster");
	return 0;
}

const struct pbft_task_ops pbft_page_cache_task = { .period = NSEC_PER_SEC, .begin = begin, .run = run };
