// SPDX-License-Identifier: GPL-2.0
/*
 * Events of the netlink family must arrive in order and only on subscribed sockets, and an
 * overrun must be reported. The instance named by the argument must be down. Prints TAP.
 */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "lib/netlink/netlink.h"
#include "../../unit/tap.h"

static const struct pbft_nl_up genesis = { .genesis = true };

#define WAIT_S	60

struct seen {
	const char *name;
	u32 count;
	u32 event[64];		/* administrative and daemon events only */
	u32 state[64];
};

static void on_event(void *arg, enum pbft_nl_event event,
		     const struct pbft_nl_status *st)
{
	struct seen *seen = arg;

	/* Ignore the protocol's own events. */
	if (event < PBFT_NL_EV_CREATED || strcmp(st->name, seen->name) ||
	    seen->count == ARRAY_SIZE(seen->event))
		return;
	seen->event[seen->count] = event;
	seen->state[seen->count++] = st->state;
}

/* Receive until @seen has @count events. Return false on a timeout or an error. */
static bool receive(struct pbft_nl *events, struct seen *seen, u32 count)
{
	struct pollfd p = { .fd = pbft_nl_fd(events), .events = POLLIN };
	time_t end = time(NULL) + WAIT_S;
	int rc;

	while (seen->count < count && time(NULL) < end) {
		poll(&p, 1, 1000);
		rc = pbft_nl_events_recv(events, on_event, seen);
		if (rc < 0) {
			diag("%s", pbft_nl_error(events));
			return false;
		}
	}
	return seen->count >= count;
}

/* Receive and discard events until @event is the latest one. */
static bool receive_one(struct pbft_nl *events, struct seen *seen, u32 event)
{
	do {
		seen->count = 0;
		if (!receive(events, seen, 1))
			return false;
	} while (seen->event[seen->count - 1] != event);
	return true;
}

static void test_order(struct pbft_nl *admin, struct pbft_nl *events,
		       const char *name)
{
	static const u32 wanted[][2] = {
		{ PBFT_NL_EV_UP, PBFT_STATE_UP },
		{ PBFT_NL_EV_BOUND, PBFT_STATE_UP },
		{ PBFT_NL_EV_UNBOUND, PBFT_STATE_UP },
		{ PBFT_NL_EV_DOWN, PBFT_STATE_DOWN },
		{ PBFT_NL_EV_DELETED, PBFT_STATE_DOWN },
	};
	static const struct pbft_nl_daemon_ops ops;
	static const struct pbft_nl_head head;
	struct seen seen = { .name = name };
	struct pbft_nl_bound bound;
	struct pbft_nl *daemon;
	char err[256] = "";
	bool good;

	ok(!pbft_nl_up(admin, name, &genesis), "UP succeeds");
	ok(!pbft_nl_open(&daemon, err, sizeof(err)) &&
	   !pbft_nl_bind(daemon, name, &head, false, &bound), "BIND succeeds%s", err);
	pbft_nl_close(daemon);
	if (!ok(receive(events, &seen, 3), "an event reports the closing of the daemon's socket"))
		diag("%u events", seen.count);
	ok(!pbft_nl_down(admin, name) && !pbft_nl_del(admin, name), "DOWN and DEL succeed");
	ok(receive(events, &seen, ARRAY_SIZE(wanted)),
	   "an event reports each of UP, BIND, unbinding, DOWN and DEL");
	good = seen.count == ARRAY_SIZE(wanted);
	for (u32 i = 0; i < seen.count; i++) {
		diag("%s, %s", pbft_nl_event_name(seen.event[i]),
		     pbft_nl_state_name(seen.state[i]));
		good = good && seen.event[i] == wanted[i][0] &&
		       seen.state[i] == wanted[i][1];
	}
	ok(good, "each event arrives once, in order, with the resulting state");
	ok(!pbft_nl_dispatch(admin, &ops, NULL, 0),
	   "a socket that has not subscribed receives no event");
}

/*
 * Cause many events while the subscriber has a tiny buffer and does not read. It must get ENOBUFS,
 * and must receive later events normally.
 */
static void test_overrun(struct pbft_nl *admin, struct pbft_nl *events,
			 const char *name)
{
	struct seen seen = { .name = name };
	int one = 1, large = 1 << 20, rc = 0;

	setsockopt(pbft_nl_fd(events), SOL_SOCKET, SO_RCVBUF, &one, sizeof(one));
	for (int i = 0; i < 40 && !rc; i++) {
		rc = pbft_nl_up(admin, name, &genesis);
		if (!rc)
			rc = pbft_nl_down(admin, name);
	}
	ok(!rc, "UP and DOWN succeed forty times");
	/* Enlarge the buffer, so that the events that follow cannot cause a second overrun. */
	setsockopt(pbft_nl_fd(events), SOL_SOCKET, SO_RCVBUF, &large, sizeof(large));
	rc = pbft_nl_events_recv(events, on_event, &seen);
	if (!ok(rc == -ENOBUFS, "the subscriber notices the overrun of its socket: %s",
		rc < 0 ? pbft_nl_error(events) : ""))
		diag("%d", rc);
	while ((rc = pbft_nl_events_recv(events, on_event, &seen)) > 0)
		;
	ok(!rc, "the remaining events can be read after the overrun");
	/* Events are sent after the command's answer, so the last DOWN may still arrive. */
	ok(!pbft_nl_up(admin, name, &genesis) &&
	   receive_one(events, &seen, PBFT_NL_EV_UP), "an UP event arrives after the overrun");
	ok(!pbft_nl_down(admin, name) &&
	   receive_one(events, &seen, PBFT_NL_EV_DOWN), "a DOWN event arrives after the overrun");
}

int main(int argc, char **argv)
{
	struct pbft_nl *admin, *events;
	struct pbft_nl_instance *in;
	char err[256];

	if (argc != 2) {
		fprintf(stderr, "usage: nl-events INSTANCE\n");
		return 2;
	}
	if (pbft_nl_open(&admin, err, sizeof(err)) ||
	    pbft_nl_connect(&events, NULL, true, err, sizeof(err))) {
		printf("Bail out! %s\n", err);
		return 1;
	}
	if (!ok(!pbft_nl_get(admin, argv[1], &in), "GET finds the instance"))
		diag("%s", pbft_nl_error(admin));
	pbft_nl_instance_free(in);
	test_overrun(admin, events, argv[1]);
	pbft_nl_close(events);
	if (!ok(!pbft_nl_connect(&events, NULL, true, err, sizeof(err)),
		"a new socket subscribes to events"))
		return 1;
	test_order(admin, events, argv[1]);
	pbft_nl_close(events);
	pbft_nl_close(admin);
	return done_testing();
}
