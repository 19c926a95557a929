// SPDX-License-Identifier: GPL-2.0
/*
 * Limits the number of connections and the memory of their buffers. To free memory, a single call
 * is ended where that suffices. A connection is closed only if its socket takes no output, or if it
 * uses HTTP/1.1, which cannot end a single call.
 */
#include <unistd.h>

#include "gateway.h"

/* Probes have no certificate, so they get few connections. Some work even at the limit. */
#define PROBES_MAX	64
#define PROBES_SPARE	4
/* Calls that have made no progress for STALL_TIME may together hold STALLED_MAX. */
#define STALLED_MAX	(48 * MIB)
#define STALL_TIME	(5 * NSEC_PER_SEC)

/* ---- connections ----------------------------------------------------------------- */

/*
 * Close the oldest connection of a @probe, or else the oldest that is not in use, so that such
 * connections cannot lock out real clients.
 */
static bool make_room(struct gateway *g, bool probe)
{
	struct conn *c;

	list_for_each_entry(c, &g->conns, node) {
		if (c->fd < 0 || c->probe != probe ||
		    (c->has_called && conn_is_authorized(c) && !c->close_at))
			continue;
		if (!c->close_at)
			peer_log(&c->peer, "the connection is closed to make room for another: it %s",
				 c->has_called || probe ? "is that of a probe" : "has sent no request");
		conn_drop(c);
		return true;
	}
	return false;
}

static bool find_room(struct gateway *g, bool probe)
{
	if (probe ? g->n_probes == PROBES_MAX : g->n_conns - g->n_probes >= g->conns_max)
		return make_room(g, probe);
	return g->n_conns < g->conns_max + PROBES_SPARE || make_room(g, true);
}

bool limits_accept(struct gateway *g, int listener, bool probe)
{
	for (int i = 0; i < 64; i++) {
		struct peer peer;
		const int fd = peer_accept(listener, &peer);

		if (fd < 0)
			return false;
		if (find_room(g, probe)) {
			conn_add(g, fd, &peer, probe);
			continue;
		}
		peer_log(&peer, "the connection is refused: the limit of %u connections is reached",
			 g->conns_max);
		g->refused++;
		close(fd);
	}
	return true;
}

/* ---- memory ---------------------------------------------------------------------- */

/* Which calls may be ended. Each level includes those before it. */
enum pressure {
	STALLED,	/* incomplete requests, unread responses, and connections that do not read */
	PAUSED,		/* unread streams of a connection that reads its others */
	ANY,
};

static bool does_not_read(const struct conn *c, u64 now)
{
	return c->blocked_since && c->blocked_since + STALL_TIME < now;
}

static bool is_stalled(const struct call *call, enum pressure level, u64 now)
{
	/* While the socket is full, a response may merely wait for its turn. */
	if (call_unread(call))
		return call->out.moved_at + STALL_TIME < now && !call->conn->blocked_since &&
		       (level == PAUSED || !call_is_stream(call));
	return call->in.len && !call->executing && !call->request &&
	       list_empty(&call->waiting) && call->input_at + STALL_TIME < now;
}

/* Return the bytes that ending @call would free, or 0 if it may not be ended. */
static size_t evictable(const struct call *call, enum pressure level, u64 now)
{
	if (call->detached ||
	    !(level == ANY || does_not_read(call->conn, now) || is_stalled(call, level, now)))
		return 0;
	return call->input_bytes + output_memory(&call->out);
}

struct holder {
	struct conn *conn;
	size_t bytes, largest_call;
};

/* Find the connection whose evictable calls hold most. Return what those of all connections hold. */
static size_t find_worst(struct gateway *g, struct holder *worst, enum pressure level, u64 now)
{
	struct call *call;
	size_t total = 0;
	struct conn *c;

	*worst = (struct holder){ 0 };
	list_for_each_entry(c, &g->conns, node) {
		struct holder h = { .conn = c };

		list_for_each_entry(call, &c->calls, node) {
			const size_t bytes = evictable(call, level, now);

			h.bytes += bytes;
			h.largest_call = max(h.largest_call, bytes);
		}
		total += h.bytes;
		if (h.bytes > worst->bytes)
			*worst = h;
	}
	return total;
}

/* End the largest calls of a connection, until a quarter of their memory is free. */
static void evict(const struct holder *h, enum pressure level, u64 now)
{
	struct conn *c = h->conn;
	struct call *call;
	size_t freed = 0;

	if (does_not_read(c, now))
		conn_drop(c);
	list_for_each_entry(call, &c->calls, node) {
		const size_t bytes = freed <= h->bytes / 4 ? evictable(call, level, now) : 0;

		if (2 * bytes > h->largest_call) {
			freed += bytes;
			c->g->calls_evicted++;
			conn_abort_call(call);
		}
	}
	c->g->evicted += c->fd < 0;
	peer_log(&c->peer, "%s to free memory: unread responses and incomplete requests take %zu KiB",
		 c->fd < 0 ? "the connection is closed" : "calls are canceled", h->bytes >> 10);
}

void limits_tick(struct gateway *g, u64 now)
{
	struct holder worst;

	while (g->buffers.bytes > STALLED_MAX && find_worst(g, &worst, STALLED, now) > STALLED_MAX)
		evict(&worst, STALLED, now);
}

void limits_enforce(struct gateway *g)
{
	for (enum pressure level = PAUSED; level <= ANY && g->buffers.bytes > BUFFERED_MAX;) {
		const u64 now = now_ns();
		struct holder worst;

		/* Ending calls that hold next to nothing would only harm them. */
		if (find_worst(g, &worst, level, now) > STALLED_MAX)
			evict(&worst, level, now);
		else
			level++;
	}
}
