// SPDX-License-Identifier: GPL-2.0
/*
 * pbftctl trace: prints when an operation passes each protocol step in one replica. The steps come
 * from the tracepoints of kmod/lib/trace.h. Only the REPLY event says which batch an operation was
 * in. So we buffer all recent events, and at each REPLY pick out those of its operation and batch.
 */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/util/clock.h"
#include "lib/util/number.h"
#include "lib/cli/output.h"
#include "tools/pbftctl/common/pbftctl.h"
#include "tracefs.h"

#define STEPS_MAX	32768	/* max. trace events that are kept */
/* Poll at this interval, because waking on each event would distort the times. */
#define POLL_MS	20

enum phase { REQUEST, PRE_PREPARE, PREPARE, COMMIT, TENTATIVE, UNDO, APPLY, EXECUTED, REPLY };

static const struct {
	const char *name;
	const char *event;
	const char *word;	/* required first word of the trace event's text; NULL: any */
} phases[] = {
	[REQUEST] = { "request", "pbft_operation", "from" },
	[PRE_PREPARE] = { "pre-prepare", "pbft_pre_prepare" },
	[PREPARE] = { "prepare", "pbft_prepare" },
	[COMMIT] = { "commit", "pbft_commit" },
	[TENTATIVE] = { "tentative", "pbft_task", "tentative" },
	[UNDO] = { "undo", "pbft_task", "undo" },
	[APPLY] = { "apply", "pbft_task", "apply" },
	[EXECUTED] = { "executed", "pbft_answer", "executed" },
	[REPLY] = { "reply", "pbft_operation", "to" },
};

struct step {
	enum phase phase;
	u32 peer;
	const char *way;	/* "to" or "from" @peer; NULL if the step is not a message */
	u64 ns, view, seq;
	u64 session, t;		/* identify the operation; only in REQUEST and REPLY */
};

struct trace {
	const struct command *cmd;
	const char *name;
	/* The values of --client, --count and --timeout; 0: no restriction. */
	u64 client, count, deadline;
	const char *client_name;
	u32 self;
	u64 began, shown;
	struct step steps[STEPS_MAX];	/* a ring buffer of the latest steps */
	u64 n_steps;
	/* The steps of one operation, ending with its REPLY. */
	const struct step *path[STEPS_MAX];
	u32 n_path;
};

static volatile sig_atomic_t interrupted;

/* ---- parsing the trace, and finding an operation's steps ------------------------ */

static u64 number_after(const char *text, const char *key)
{
	const char *at = strstr(text, key);

	return at ? strtoull(at + strlen(key), NULL, 10) : 0;
}

/*
 * Parse a trace line into @s. Its format is "TASK-PID [CPU] FLAGS SECONDS: EVENT: NAME[SELF] WORD
 * ...", where TASK has 16 columns.
 */
static bool parse_step(struct step *s, const char *line)
{
	const char *at = strstr(line + strnlen(line, 16), ": pbft_");
	unsigned long long sec, usec;
	char event[32], word[32];
	u32 peer = 0;

	at = at ? memrchr(line, ' ', at - line) : NULL;
	if (!at || sscanf(at, "%llu.%llu: %31[^:]: %*s %31s %u", &sec, &usec, event, word, &peer) < 4)
		return false;
	for (enum phase p = REQUEST; p <= REPLY; p++) {
		if (strcmp(event, phases[p].event) || strcmp(word, phases[p].word ?: word))
			continue;
		*s = (struct step){
			.phase = p,
			.peer = peer,
			.way = !strcmp(word, "to") ? "to" : !strcmp(word, "from") ? "from" : NULL,
			.ns = sec * NSEC_PER_SEC + usec * 1000,
			.view = number_after(at, " view="),
			.seq = number_after(at, " seq="),
			.session = number_after(at, " session="),
			.t = number_after(at, " t="),
		};
		return true;
	}
	return false;
}

static bool belongs(const struct step *s, const struct step *reply)
{
	if (s->phase != REQUEST && s->phase != REPLY)
		return s->seq == reply->seq;
	return s->peer == reply->peer && s->session == reply->session && s->t == reply->t;
}

/*
 * Collect in tr->path the steps of the operation that @reply answers. Return false if the operation
 * was already answered, or if its first step was not traced.
 */
static bool find_path(struct trace *tr, const struct step *reply)
{
	const struct step *first;
	bool proposed = false;

	tr->n_path = 0;
	for (u64 i = tr->n_steps - min_t(u64, tr->n_steps, STEPS_MAX); i < tr->n_steps; i++) {
		const struct step *s = &tr->steps[i % STEPS_MAX];

		if (!belongs(s, reply))
			continue;
		if (s->phase == REPLY && s != reply)
			return false;
		proposed |= s->phase == PRE_PREPARE;
		tr->path[tr->n_path++] = s;
	}
	/*
	 * If the first step is our own PRE-PREPARE, the trace has no REQUEST for this operation.
	 * During the first second of tracing, the REQUEST may simply have come before we started,
	 * so skip the operation. After that second, a missing REQUEST means that another replica
	 * forwarded the request (RELAY), so show the operation.
	 */
	first = tr->path[0];
	if (first->phase == PRE_PREPARE && first->way && !strcmp(first->way, "to"))
		return first->ns > tr->began + NSEC_PER_SEC;
	return proposed;
}

static void print_text(const struct trace *tr, const struct step *reply)
{
	u64 begin = tr->path[0]->ns, before = begin;

	printf("%sclient %u, operation %llu: batch %llu, view %llu, %.3f ms in replica %u\n",
	       tr->shown ? "\n" : "", reply->peer, (unsigned long long)reply->t,
	       (unsigned long long)reply->seq, (unsigned long long)reply->view,
	       (s64)(reply->ns - begin) / 1e6, tr->self);
	printf("%10s %10s  %s\n", "ms", "step", "phase");
	for (u32 i = 0; i < tr->n_path; i++) {
		const struct step *s = tr->path[i];

		printf("%10.3f %+10.3f  %s", (s64)(s->ns - begin) / 1e6, (s64)(s->ns - before) / 1e6,
		       phases[s->phase].name);
		if (s->way)
			printf(" %s %u", s->way, s->peer);
		if (s->way && s->phase != REQUEST && s->view != reply->view)
			printf(" in view %llu", (unsigned long long)s->view);
		putchar('\n');
		before = s->ns;
	}
}

static void print_steps_json(const struct trace *tr, const struct step *reply)
{
	struct json_object *o = json_object_new_object(), *steps = json_object_new_array();
	u64 begin = tr->path[0]->ns;

	put_string(o, "name", tr->name);
	put_u64(o, "self", tr->self);
	put_u64(o, "client", reply->peer);
	put_u64(o, "session", reply->session);
	put_u64(o, "t", reply->t);
	put_u64(o, "seq", reply->seq);
	put_u64(o, "view", reply->view);
	put_u64(o, "total_ns", reply->ns - begin);
	put_json(o, "steps", steps);
	for (u32 i = 0; steps && i < tr->n_path; i++) {
		struct json_object *step = json_object_new_object();
		const struct step *s = tr->path[i];

		put_json(step, "ns", json_object_new_int64(s->ns - begin));
		put_string(step, "phase", phases[s->phase].name);
		if (s->way)
			put_u64(step, s->way, s->peer);
		if (s->way && s->phase != REQUEST)
			put_u64(step, "view", s->view);
		json_object_array_add(steps, step);
	}
	print_json_line(o);
}

static void handle_line(struct trace *tr, const char *line)
{
	struct step *s = &tr->steps[tr->n_steps % STEPS_MAX];

	if (!parse_step(s, line)) {
		if (!strncmp(line, "CPU:", 4) && strstr(line, "[LOST ")) {
			fprintf(stderr, "pbftctl trace: events were lost, some operations are left out\n");
			tr->n_steps = 0;
			tr->began = now_ns();
		}
		return;
	}
	tr->n_steps++;
	if (s->phase != REPLY || (tr->client && s->peer != tr->client) || !find_path(tr, s))
		return;
	if (wants_json)
		print_steps_json(tr, s);
	else
		print_text(tr, s);
	fflush(stdout);
	tr->shown++;
}

static int follow(struct trace *tr, struct tracefs *fs)
{
	/* Poll standard output to notice when a pipe has lost its reader. */
	struct pollfd reader = { .fd = STDOUT_FILENO };
	char *line;

	fprintf(stderr, "pbftctl trace: %s: waiting for an operation\n", tr->name);
	while (!interrupted && pbft_output_ok() && (!tr->count || tr->shown < tr->count)) {
		int rc = tracefs_line(fs, &line);

		if (rc < 0)
			return failed(tr->cmd, "%s: %s", fs->dir, strerror(-rc));
		if (tr->deadline && now_ns() >= tr->deadline) {
			if (!tr->count)
				break;
			failed(tr->cmd, "%s: timeout after %llu of %llu operations", tr->name,
			       (unsigned long long)tr->shown, (unsigned long long)tr->count);
			return EXIT_TIMEOUT;
		}
		if (rc)
			handle_line(tr, line);
		else if (poll(&reader, 1, POLL_MS) > 0)
			break;
	}
	return EXIT_OK;
}

static int trace(struct trace *tr)
{
	struct tracefs fs;
	int rc = tracefs_open(&fs);

	if (rc)
		return failed(tr->cmd, TRACEFS ": %s; tracing needs root, and a kernel with tracefs",
			      strerror(-rc));
	for (size_t i = 0; !rc && i < ARRAY_SIZE(phases); i++)
		rc = tracefs_add(&fs, phases[i].event, tr->name);
	rc = rc ?: tracefs_start(&fs);
	tr->began = now_ns();
	if (rc)
		rc = failed(tr->cmd, "the tracepoints cannot be used: %s; is the module older than pbftctl?",
			    strerror(-rc));
	else
		rc = follow(tr, &fs);
	tracefs_close(&fs);
	return rc;
}

static void on_signal(int number)
{
	interrupted = number;
}

/*
 * Trace until a signal arrives. The signal still ends the program, but only after the trace buffer
 * has been removed.
 */
static int trace_until_signal(struct trace *tr)
{
	static const int signals[] = { SIGHUP, SIGINT, SIGPIPE, SIGTERM };
	const struct sigaction note = { .sa_handler = on_signal };
	struct sigaction old[ARRAY_SIZE(signals)];
	int rc;

	for (size_t i = 0; i < ARRAY_SIZE(signals); i++)
		if (!sigaction(signals[i], NULL, &old[i]) && old[i].sa_handler != SIG_IGN)
			sigaction(signals[i], &note, NULL);
	rc = trace(tr);
	for (size_t i = 0; i < ARRAY_SIZE(signals); i++)
		sigaction(signals[i], &old[i], NULL);
	if (interrupted)
		raise(interrupted);
	return rc;
}

static int find_instance(struct trace *tr)
{
	struct pbft_nl_instance *in;
	struct pbft_nl *nl;
	char err[256];
	int rc = 0;

	if (pbft_nl_connect(&nl, NULL, false, err, sizeof(err)))
		return failed(tr->cmd, "this command runs on the machine of a replica in the kernel, because only that has tracepoints: %s", err);
	if (get_instance(tr->cmd, nl, tr->name, &in)) {
		rc = EXIT_FAILED;
	} else {
		tr->self = in->st.self;
		pbft_nl_instance_free(in);
	}
	pbft_nl_close(nl);
	return rc;
}

static const char *parse_client(void *trace, const char *text)
{
	struct trace *tr = trace;
	const char *expected = parse_value(&tr->client, text, CLIENT_ID);

	tr->client_name = expected && pbft_names_client(text) ? text : NULL;
	return tr->client_name ? NULL : expected;
}

static int look_up_client(struct trace *tr)
{
	struct pbft_cluster c;
	int rc;

	if (!tr->client_name)
		return 0;
	load_client_names(&c, tr->name);
	rc = find_client(tr->cmd, &c, tr->client_name, &tr->client);
	pbft_cluster_free(&c);
	return rc;
}

static int run(const struct command *cmd, int argc, char **argv)
{
	static struct trace tr;
	const struct opt opts[] = {
		{ .name = "client", .parse = parse_client, .to = &tr },
		{ .name = "count", .number = &tr.count, .range = NUMBER(0, S64_MAX) },
		TIMEOUT_OPTION(&tr.deadline),
	};

	tr.cmd = cmd;
	tr.count = 1;
	return parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), &tr.name, 1, 1) ?:
	       look_up_client(&tr) ?: find_instance(&tr) ?: trace_until_signal(&tr);
}

const struct command cmd_trace = {
	.name = "trace",
	.args = "NAME [--client CLIENT] [--count N] [--timeout SECONDS] [--json]",
	.summary = "Trace the next operation through the protocol phases, with timings.",
	.help =
	"  --client CLIENT    trace only the operations of the client with this id or name\n"
	"  --count N          number of operations to trace, or 0 for no limit; default 1\n"
	"  --timeout SECONDS  stop after this time; exit with status 3 if fewer than N\n"
	"                     operations were traced\n"
	"  --json             print one line of JSON for each operation\n"
	"Requires root and a kernel replica. The command does not send any operations itself.\n",
	.run = run,
};
