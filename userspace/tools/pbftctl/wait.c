// SPDX-License-Identifier: GPL-2.0
/*
 * pbftctl wait: waits, with a deadline, until an instance reaches a state.
 *
 * The command sleeps until a netlink event arrives. It also polls every POLL_MS for changes that
 * trigger no event, such as the execution of a batch.
 */
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/health/activity.h"
#include "lib/netlink/control_socket.h"
#include "lib/util/clock.h"
#include "lib/netlink/control_socket.h"
#include "tools/pbftctl/common/pbftctl.h"
#include "lib/util/default_paths.h"

#define POLL_MS		50
/* The status polling interval if every awaited condition also triggers a netlink event. */
#define POLL_EVENTS_MS	1000
#define PROGRESS_DELAY	NSEC_PER_SEC	/* after this long, a terminal shows the progress */
/* How long to wait for a userspace replica to start, if there is no --timeout. */
#define START_TIME	(30 * NSEC_PER_SEC)
#define QUERY_SECONDS	60
#define RECONNECT	(EXIT_TIMEOUT + 100)

struct wanted {
	const struct command *cmd;
	const char *name;
	bool active, voting, synced, recovered, has_view, has_seq, has_stable;
	bool released;
	bool or_down;		/* also stop waiting if the instance goes down */
	/* @progress: show a progress bar. @drawn: one is on the last line of stderr now. */
	bool progress, drawn;
	u64 view, seq, stable;
	u64 began, ask_at;
	u64 deadline;		/* CLOCK_MONOTONIC ns; 0: none */
};

static bool condition_met(const struct wanted *w, const struct pbft_nl_status *st)
{
	if (st->state != PBFT_STATE_UP)
		return w->or_down && st->state == PBFT_STATE_DOWN;
	if ((w->active || w->has_view) && st->flags & (PBFT_F_PENDING | PBFT_F_ASKING))
		return false;
	if (w->voting && st->flags & (PBFT_F_MUTE | PBFT_F_ASKING))
		return false;
	if (w->synced && !pbft_nl_is_synced(st))
		return false;
	if (w->recovered && st->recovery.state == PBFT_RECOVERY_RUNNING)
		return false;
	return (!w->has_view || st->view >= w->view) &&
	       (!w->has_seq || st->head.seq >= w->seq) &&
	       (!w->has_stable || st->stable >= w->stable);
}

/* Draw the transfer's progress: "r: state after 640 [#####     ]  52% of 1048576 bytes". */
static void draw(struct wanted *w, const struct pbft_nl_status *st)
{
	static const char full[] = "##############################";
	int width = sizeof(full) - 1, n;

	if (!(st->flags & PBFT_F_FETCHING) || !st->fetch_total) {
		if (now_ns() - w->began < PROGRESS_DELAY || !isatty(STDERR_FILENO))
			return;
		if (st->recovery.state == PBFT_RECOVERY_RUNNING)
			fprintf(stderr, "\r%s: %u of %u pages checked\033[K", w->name,
				st->recovery.checked, st->recovery.total);
		else
			fprintf(stderr, "\r%s: view %" PRIu64 ", executed %" PRIu64 ", waiting for %s\033[K",
				w->name, (u64)st->view, (u64)st->head.seq,
				duration_text(now_ns() - w->began).s);
		w->drawn = true;
		return;
	}
	n = fetch_percent(st) * width / 100;
	fprintf(stderr, "\r%s: state after %" PRIu64 " [%.*s%*s] %3u%% of %" PRIu64 " bytes",
		w->name, (u64)st->fetch_target, n, full, width - n, "",
		fetch_percent(st), (u64)st->fetch_total);
	w->drawn = true;
}

static void end_bar(struct wanted *w)
{
	if (w->drawn)
		fputc('\n', stderr);
	w->drawn = false;
}

static void print_timeout(const struct wanted *w, const struct pbft_nl_status *st)
{
	char line[2048] = "";
	FILE *f = fmemopen(line, sizeof(line) - 1, "w");
	struct pbft_diagnosis why;

	if (f) {
		print_status_line(f, st);
		query_stall_reason(w->name, st, true, &why);
		print_stall_reason(f, "; ", st, &why);
		if (st->flags & PBFT_F_FETCHING)
			fputs("; if it fetches one state after another, pause the writers until it votes", f);
		else if (w->active && w->voting && st->state == PBFT_STATE_UP && !why.kind && !why.counts)
			fputs("; it does not count for all of its peers: pbftctl doctor names the cause", f);
		fclose(f);
	}
	failed(w->cmd, "%s: timeout; it is %s", w->name, line);
}

/*
 * Does this replica have the same configuration as its peers? The replica's status reports
 * differences in only some settings, so use a health query, which also compares the other settings
 * and the members. The three conditions of a rolling restart also need the votes to count, as
 * /readyz does.
 */
static bool peers_agree(struct wanted *w, const struct pbft_nl_instance *in)
{
	const bool ask = now_ns() >= w->ask_at;
	struct pbft_diagnosis why;

	if (ask)
		w->ask_at = now_ns() + pbft_health_interval(in->cluster.n_replicas);
	query_stall_reason(w->name, &in->st, ask, &why);
	return !why.differs[0] && (why.counts || !w->active || !w->voting);
}

/* Let no query outlast the deadline by more than a second. */
static void limit_queries(const struct wanted *w)
{
	const u64 now = now_ns();

	if (w->deadline)
		pbft_control_timeout = min_t(u64, QUERY_SECONDS,
					     (max(w->deadline, now) - now) / NSEC_PER_SEC + 1);
}

/* A daemon closes its socket while it enters a new epoch, and does not answer while it hangs. */
static bool may_return(const struct wanted *w)
{
	struct pbft_activity a;

	return !w->or_down && read_activity(w->name, &a);
}

/* Check the awaited conditions once. Return -1 to keep waiting, or else the exit status. */
static int poll_status(struct wanted *w, struct pbft_nl *nl)
{
	struct pbft_nl_instance *in;
	int rc;

	limit_queries(w);
	if (pbft_nl_get(nl, w->name, &in) || !in)
		return may_return(w) ? RECONNECT : query_failed(w->cmd, nl, w->name);
	rc = condition_met(w, &in->st) && (!w->synced || peers_agree(w, in)) ? EXIT_OK : -1;
	if (rc < 0 && w->progress)
		draw(w, &in->st);
	else
		end_bar(w);
	if (in->st.state == PBFT_STATE_STOPPED)
		rc = failed(w->cmd, "%s has stopped: %s", w->name,
			    in->st.reason);
	if (rc < 0 && w->deadline && now_ns() >= w->deadline) {
		end_bar(w);
		print_timeout(w, &in->st);
		rc = EXIT_TIMEOUT;
	}
	pbft_nl_instance_free(in);
	return rc;
}

static int pause_ms(const struct wanted *w)
{
	int ms = w->has_seq || w->synced ? POLL_MS : POLL_EVENTS_MS;
	u64 now = now_ns(), left;

	if (!w->deadline)
		return ms;
	if (now >= w->deadline)
		return 0;
	left = (w->deadline - now) / 1000000 + 1;
	return left < (u64)ms ? (int)left : ms;
}

/* Ignore the event's content. It only wakes us up, and poll_status() then reads the state. */
static void on_event(void *arg, enum pbft_nl_event event,
		     const struct pbft_nl_status *st)
{
}

static int wait_for(struct wanted *w, struct pbft_nl *nl,
		    struct pbft_nl *events)
{
	struct pollfd p = { .fd = pbft_nl_fd(events), .events = POLLIN };
	int rc;

	while ((rc = poll_status(w, nl)) < 0) {
		if (poll(&p, 1, pause_ms(w)) < 0 && errno != EINTR)
			return failed(w->cmd, "poll: %s", strerror(errno));
		rc = pbft_nl_events_recv(events, on_event, NULL);
		/* Lost events are harmless, because the state is read again. */
		if (rc < 0 && rc != -ENOBUFS)
			return may_return(w) ? RECONNECT : failed(w->cmd, "%s", pbft_nl_error(events));
	}
	return rc;
}

static int parse(struct wanted *w, int argc, char **argv)
{
	const struct range any = NUMBER(0, U64_MAX);
	const struct opt opts[] = {
		{ .name = "active", .flag = &w->active },
		{ .name = "voting", .flag = &w->voting },
		{ .name = "synced", .flag = &w->synced },
		{ .name = "recovered", .flag = &w->recovered },
		{ .name = "released", .flag = &w->released },
		{ .name = "progress", .flag = &w->progress },
		{ .name = "view", .number = &w->view, .range = any, .given = &w->has_view },
		{ .name = "seq", .number = &w->seq, .range = any, .given = &w->has_seq },
		{ .name = "stable", .number = &w->stable, .range = any, .given = &w->has_stable },
		TIMEOUT_OPTION(&w->deadline),
	};

	if (parse_args(w->cmd, argc, argv, opts, ARRAY_SIZE(opts), &w->name, 1, 1))
		return EXIT_USAGE;
	if (!w->active && !w->voting && !w->synced && !w->recovered &&
	    !w->has_view && !w->has_seq && !w->has_stable)
		return w->released ? 0 : usage_error(w->cmd, "nothing to wait for: name a state, such as --voting");
	return w->released ? usage_error(w->cmd, "--released goes with no other state, because a released machine runs no replica") : 0;
}

/*
 * Implement --released: wait until this member is no longer a voter and no membership change is
 * pending. Such a member runs no replica that we could query, so its daemon signals this by
 * creating PBFT_RELEASED_FILE.
 */
static int wait_released(const struct wanted *w)
{
	char path[PATH_MAX], dir[PATH_MAX];

	if (snprintf(path, sizeof(path), "%s/" PBFT_RELEASED_FILE, database_path(w->name)) >=
	    (int)sizeof(path))
		return usage_error(w->cmd, "the name is too long");
	snprintf(dir, sizeof(dir), "%.*s", (int)(strrchr(path, '/') - path), path);
	while (access(path, F_OK)) {
		if (access(dir, X_OK))
			return failed(w->cmd, "%s: %s; --released needs the --db of a member, in a cluster with administrators",
				      dir, strerror(errno));
		if (w->deadline && now_ns() >= w->deadline) {
			failed(w->cmd, "%s: timeout; the machine is not released: it is still a voter, a membership change is pending, or its daemon has no answer from the voters",
			       w->name);
			return EXIT_TIMEOUT;
		}
		poll(NULL, 0, POLL_MS);
	}
	return EXIT_OK;
}

static int connect_and_wait(struct wanted *w)
{
	const u64 began = now_ns();
	struct pbft_nl *nl, *events;
	char err[512];
	int rc;

	limit_queries(w);
	/* Wait for a userspace replica's socket, because its process may still be starting. */
	while (is_path(w->name) && !is_listening(control_path(w->name))) {
		if (w->or_down || (!w->deadline && now_ns() - began > START_TIME))
			break;
		if (w->deadline && now_ns() >= w->deadline) {
			failed(w->cmd, "%s: timeout; %s", w->name,
			       activity_text(w->name) ?: "no userspace replica runs there");
			return EXIT_TIMEOUT;
		}
		poll(NULL, 0, POLL_MS);
	}
	if (!may_return(w) || (is_path(w->name) && !is_listening(control_path(w->name))))
		rc = open_events(w->cmd, w->name, &events);
	else
		rc = pbft_nl_connect(&events, control_path(w->name), true, err, sizeof(err)) ? RECONNECT : 0;
	if (rc)
		return rc;
	rc = open_replica(w->cmd, w->name, &nl);
	if (!rc) {
		rc = wait_for(w, nl, events);
		pbft_nl_close(nl);
	}
	pbft_nl_close(events);
	return rc;
}

static int wait_now(struct wanted *w)
{
	int rc;

	w->began = now_ns();
	w->progress |= isatty(STDERR_FILENO) && !wants_json;
	while ((rc = connect_and_wait(w)) == RECONNECT) {
		if (w->deadline && now_ns() >= w->deadline) {
			end_bar(w);
			failed(w->cmd, "%s: timeout; %s", w->name, (control_path(w->name) ? NULL : activity_text(w->name)) ?:
			       "the daemon runs, but does not answer: see whether it is stopped, or waits for its disk");
			return EXIT_TIMEOUT;
		}
		poll(NULL, 0, POLL_MS);
	}
	return rc;
}

int wait_recovered(const struct command *cmd, const char *name, u64 deadline)
{
	struct wanted w = {
		.cmd = cmd, .name = name, .recovered = true, .or_down = true,
		.deadline = deadline,
	};

	return wait_now(&w);
}

static int run(const struct command *cmd, int argc, char **argv)
{
	struct wanted w = { .cmd = cmd };

	if (parse(&w, argc, argv))
		return EXIT_USAGE;
	return w.released ? wait_released(&w) : wait_now(&w);
}

const struct command cmd_wait = {
	.name = "wait",
	.args = "NAME [--active] [--voting] [--synced] [--recovered] [--view V] [--seq N] [--stable N] [--released] [--progress] [--timeout SECONDS]",
	.summary = "Wait until an instance is up and meets all the given conditions.",
	.help =
	"  --active           the replica is in a view, and no view change is pending\n"
	"  --voting           the replica may vote: it has not lost its votes, or has recovered\n"
	"  --synced           no state transfer is in progress, the replica has executed up to\n"
	"                     the stable checkpoint, and no peer is known to have different\n"
	"                     settings; with --active and --voting, its peers also count it\n"
	"  --recovered        no recovery is in progress\n"
	"  --view V           the replica is active in view V or later\n"
	"  --seq N            batch N has been executed\n"
	"  --stable N         the stable checkpoint is N or later\n"
	"  --released         wait instead until the cluster works without this machine, so\n"
	"                     that it can be switched off; NAME is the name of its unit, or its\n"
	"                     ./DATABASE\n"
	"  --progress         show the progress of a state transfer; always enabled on a\n"
	"                     terminal, except with JSON output\n"
	"  --timeout SECONDS  exit with status 3 after this time, which may have a unit (500ms,\n"
	"                     2min); default: no timeout\n"
	"Fails immediately if the instance does not exist or has stopped itself. Waits for a\n"
	"userspace replica to start until the timeout, or for 30 seconds if none is given.\n",
	.run = run,
};
