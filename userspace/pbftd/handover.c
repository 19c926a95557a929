// SPDX-License-Identifier: GPL-2.0
/*
 * The last steps of a replica that is being stopped. A userspace primary hands the primary role over
 * to the next replica, and any replica waits until its last batch is final.
 */
#include <poll.h>

#include "daemon.h"
#include "lib/log/log.h"
#include "lib/netlink/handover.h"
#include "lib/util/clock.h"

/* Run the replica for at most a millisecond. Return false if it has failed. */
static bool run_once(struct daemon *d)
{
	struct pbft_backend *b = d->backend;
	struct pollfd p = { .fd = b->ops->fd(b), .events = POLLIN };
	const int n = b->ops->poll(b);

	pbft_app_tick(d->app, now_ns());
	if (!n)
		poll(&p, 1, 1);
	return n >= 0 && !pbft_app_error(d->app);
}

void pbft_daemon_hand_over(struct daemon *d)
{
	struct pbft_backend *b = d->backend;
	u64 until = now_ns() + pbft_handover_limit(b->timeout);
	bool entered = false;

	if (!b->ops->leave || b->ops->leave(b))
		return;
	while (now_ns() < until && run_once(d)) {
		if (entered || !b->ops->has_successor(b))
			continue;
		entered = true;
		until = now_ns() + pbft_handover_linger(b->timeout);
	}
	if (entered)
		pbft_log(LOG_INFO, "this replica has stepped down as primary, and another replica has taken over");
}

/*
 * A client may already have the results of the tentative batch, which the database cannot keep before
 * the commit. Waiting for that leaves a database that is complete without the journal.
 */
void pbft_daemon_await_commit(struct daemon *d)
{
	const u64 until = now_ns() + pbft_handover_limit(d->backend->timeout);

	pbft_app_end_tentative(d->app);
	if (!pbft_app_is_unsettled(d->app))
		return;
	pbft_log(LOG_INFO, "the replica waits for the commit of its last batch before it stops");
	while (pbft_app_is_unsettled(d->app) && now_ns() < until && run_once(d))
		;
	if (pbft_app_is_unsettled(d->app))
		pbft_log(LOG_WARNING, "the last batch has not committed, so the database lacks it; a restart completes it from the journals");
}
