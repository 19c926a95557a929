// SPDX-License-Identifier: GPL-2.0
/* The userspace replica's event loop, which passes datagrams and the time to the core. */
#include <malloc.h>
#include <poll.h>
#include "replica_priv.h"

#define WALL_INTERVAL	(1000000000ull)
#define MEMORY_INTERVAL	(5 * NSEC_PER_SEC)
#define MEMORY_SLACK	(8 << 20)
/* Maximum number of datagrams that one poll receives before it checks the deadline again. */
#define ROUND_MAX	(16 * RX_BATCH)

void rep_update_wall_offset(struct pbft_replica *r)
{
	u64 wall;

	if (r->wall_at && r->now - r->wall_at < WALL_INTERVAL)
		return;
	r->wall_at = r->now;
	/* Read the monotonic clock again, because a stale r->now would inflate the offset. */
	wall = clock_ns(CLOCK_REALTIME);
	pbft_set_wall_offset(r->core, (s64)(wall - now_ns()));
}

/* malloc() keeps what the core has freed, so return it to the system when that is much. */
static void return_memory(struct pbft_replica *r)
{
	struct pbft_status st;

	if (r->now - r->memory_at < MEMORY_INTERVAL)
		return;
	r->memory_at = r->now;
	pbft_status_get(r->core, &st);
	r->memory_peak = max(r->memory_peak, st.memory);
	if (r->memory_peak < 2 * st.memory + MEMORY_SLACK)
		return;
	r->memory_peak = st.memory;
	malloc_trim(0);
}

static void tick(struct pbft_replica *r)
{
	r->tick_at = pbft_replica_deadline(r);
	if (r->tick_at > r->now)
		return;
	r->tick_at = 0;
	rep_update_wall_offset(r);
	if (!rep_disk_ready(r))
		rep_disk_commit(r);
	pbft_monitor_tell_flushes(r->monitor, r->core, r->now);
	pbft_tick(r->core, r->now);
	pbft_frag_pool_expire(&r->frags, r->now, pbft_config_of(r->core)->t_max);
	return_memory(r);
	pbft_monitor_sample(r->monitor, r->core, r->now);
	rep_drain(r);
}

static int receive_burst(struct pbft_replica *r)
{
	int total = 0, n;
	bool more;

	r->in_poll = true;
	r->now = now_ns();
	rep_update_wall_offset(r);
	pbft_burst_begin(r->core);
	do {
		n = rep_receive(r, &more);
		if (n > 0)
			total += n;
	} while (more && total < ROUND_MAX);
	if (!rep_disk_ready(r))
		rep_disk_commit(r);
	/* Let the requests that arrive during a flush share a batch, which saves flushes. */
	if (!rep_disk_is_busy(r))
		pbft_burst_end(r->core, r->now);
	rep_drain(r);
	tick(r);
	rep_finish(r);
	r->in_poll = false;
	return n < 0 ? n : total;
}

static void sleep_for(struct pbft_replica *r, u64 ns)
{
	struct pollfd p[] = { { r->fd, POLLIN, 0 }, { pbft_replica_disk_fd(r), POLLIN, 0 } };
	struct timespec ts = {
		.tv_sec = ns / 1000000000u, .tv_nsec = ns % 1000000000u,
	};

	r->stats.polls++;
	ppoll(p, ARRAY_SIZE(p), &ts, NULL);
}

int pbft_replica_poll(struct pbft_replica *r, u64 wait)
{
	u64 start, due, left;
	int n = receive_burst(r);

	if (n || !wait)
		return n;
	start = r->now;
	/* Busy-poll first if configured, because a wake-up costs more than a few empty polls. */
	while (now_ns() - start < min(wait, r->busy_poll)) {
		n = receive_burst(r);
		if (n)
			return n;
	}
	due = pbft_replica_deadline(r);
	r->now = now_ns();
	left = wait > r->now - start ? wait - (r->now - start) : 0;
	if (due <= r->now)
		left = 0;
	else
		left = min(left, due - r->now);
	if (left)
		sleep_for(r, left);
	return receive_burst(r);
}

int pbft_replica_fd(const struct pbft_replica *r)
{
	return r->fd;
}

u64 pbft_replica_deadline(const struct pbft_replica *r)
{
	return min_t(u64, r->tick_at ?: U64_MAX, pbft_next_deadline(r->core));
}
