// SPDX-License-Identifier: GPL-2.0
/*
 * pbftctl monitor: prints the current status, and then events as they happen.
 *
 * It subscribes before it reads the status, so that no event is missed. An event may therefore
 * repeat what the status showed.
 */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/util/clock.h"
#include "tools/pbftctl/common/pbftctl.h"

struct monitor {
	const struct command *cmd;
	const char *name;	/* the instance to show; NULL: all */
	bool down;		/* the last event was PBFT_NL_EV_DOWN */
};

static void print_event(const struct monitor *m, enum pbft_nl_event event,
			const struct pbft_nl_status *st)
{
	struct json_object *o;

	if (m->name && strcmp(m->name, st->name))
		return;
	if (!wants_json) {
		printf("%s %s: ", pbft_nl_event_name(event), st->name);
		if (event == PBFT_NL_EV_EVIDENCE)
			printf("replica %u is faulty; ", st->suspect);
		print_status_line(stdout, st);
		putchar('\n');
		return;
	}
	o = status_json(st);
	put_string(o, "event", pbft_nl_event_name(event));
	if (event == PBFT_NL_EV_EVIDENCE)
		put_u64(o, "suspect", st->suspect);
	put_u64(o, "received", clock_ns(CLOCK_REALTIME));
	put_string(o, "at", timestamp_text(clock_ns(CLOCK_REALTIME)).s);
	print_json_line(o);
}

static void on_event(void *arg, enum pbft_nl_event event,
		     const struct pbft_nl_status *st)
{
	struct monitor *m = arg;

	m->down = event == PBFT_NL_EV_DOWN;
	print_event(m, event, st);
}

static int snapshot(const struct monitor *m, struct pbft_nl *nl)
{
	struct pbft_nl_instance *list, *in;

	/*
	 * List all instances instead of getting one by name, which would fail if it does not exist
	 * yet.
	 */
	if (pbft_nl_get(nl, NULL, &list))
		return set_failed(m->cmd, nl, "snapshot");
	for (in = list; in; in = in->next)
		print_event(m, PBFT_NL_EV_SNAPSHOT, &in->st);
	pbft_nl_instance_free(list);
	return 0;
}

/* Print events until the reader of the output exits or an error occurs. */
static int watch(struct monitor *m, struct pbft_nl *nl, struct pbft_nl *events)
{
	/* Poll standard output to notice when a pipe has lost its reader. */
	struct pollfd p[2] = {
		{ .fd = pbft_nl_fd(events), .events = POLLIN }, { .fd = STDOUT_FILENO },
	};
	int rc = snapshot(m, nl), ready;
	bool lost = false;

	while (!rc) {
		if (fflush(stdout))
			return errno == EPIPE ? EXIT_OK :
			       failed(m->cmd, "standard output: %s", strerror(errno));
		/*
		 * If events were lost, do not wait: read those still queued, and once there are no
		 * more, print the status again.
		 */
		ready = poll(p, 2, lost ? 0 : -1);
		if (ready < 0 && errno != EINTR)
			return failed(m->cmd, "poll: %s", strerror(errno));
		if (!ready) {
			failed(m->cmd, "events were lost, so the current status is printed again");
			lost = false;
			rc = snapshot(m, nl);
			continue;
		}
		if (ready > 0 && p[1].revents & (POLLERR | POLLNVAL))
			return EXIT_OK;
		rc = pbft_nl_events_recv(events, on_event, m);
		if (rc == -ENETDOWN && m->down)
			return EXIT_OK;		/* the userspace replica has exited */
		if (rc < 0 && rc != -ENOBUFS)
			return failed(m->cmd, "%s", pbft_nl_error(events));
		lost |= rc == -ENOBUFS;
		rc = 0;
	}
	return rc;
}

static int run(const struct command *cmd, int argc, char **argv)
{
	struct monitor m = { .cmd = cmd };
	struct pbft_nl *nl, *events;
	const char *name = NULL;
	int rc;

	if (parse_args(cmd, argc, argv, NULL, 0, &name, 0, 1))
		return EXIT_USAGE;
	if (open_events(cmd, name, &events))
		return EXIT_FAILED;
	m.name = control_path(name) ? NULL : name;
	rc = open_replica(cmd, name, &nl);
	if (!rc) {
		rc = watch(&m, nl, events);
		pbft_nl_close(nl);
	}
	pbft_nl_close(events);
	return rc;
}

const struct command cmd_monitor = {
	.name = "monitor",
	.args = "[NAME] [--json]",
	.summary = "Print events as they happen, after a snapshot of all instances.",
	.help =
	"  --json  print one JSON object per line\n"
	"If events are lost because they arrive faster than they are read, the command reports\n"
	"this on standard error and prints a new snapshot.\n",
	.run = run,
};
