// SPDX-License-Identifier: GPL-2.0
/* Before a userspace primary stops, it hands the primary role over to the next replica. */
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
