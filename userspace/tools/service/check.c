// SPDX-License-Identifier: GPL-2.0
/*
 * pbft-service-check tests whether a service is deterministic by running the same operations
 * twice. The second run varies everything on which a result must not depend: the process that
 * runs each batch, its memory contents, its environment and the clock. It also passes the
 * operations one by one.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include "check.h"
#include "lib/util/clock.h"
#include "lib/cli/output.h"
#include "services/exec/command.h"
#include "services/exec/options.h"

#define LATER	(1100 * NSEC_PER_MSEC)

enum { SAME, DIFFERS, FAILED };

struct check {
	struct pbft_recorded file;
	struct side first, second;
	struct outcome *outcomes;	/* the outcomes of all operations in the first run */
	u32 n, capacity;
	u32 batches;
	char what[512];
	struct batch batch;
};

static const char usage[] =
"usage: pbft-service-check [OPTION...] SERVICE FILE\n\n"
"Execute the operations recorded by pbftd --record FILE twice, and report the first one\n"
"whose outcomes differ. SERVICE is exec:COMMAND or ./FILE.so, as for pbftd --service.\n\n"
PBFT_SERVICE_OPTIONS_HELP
"      --json                print the result and errors as JSON\n"
"  -h, --help\n"
"  -V, --version\n"
"\n"
"Exit status: 0 the runs match; 1 they differ; 2 the check could not be completed.\n";

static int fail(const char *why)
{
	report_error("%s", why);
	return FAILED;
}

/* ---- reading the recorded operations ------------------------------------------------------ */

static int open_file(struct check *c, const char *path)
{
	const int fd = open(path, O_RDONLY | O_CLOEXEC);
	int rc = fd < 0 ? -errno : pbft_recorded_open(&c->file, fd);

	if (fd >= 0)
		close(fd);
	if (!rc)
		return SAME;
	snprintf(c->what, sizeof(c->what), "%s: %s", path,
		 rc == -EBADMSG ? "this file is not a record of operations" : strerror(-rc));
	return fail(c->what);
}

/* Load the recorded initial state into both runs' databases, and count the batches. */
static int load_state(struct check *c, const char *path)
{
	struct pbft_kv_reader r;
	struct pbft_frame f;
	const u8 *key;
	u32 klen;

	while (pbft_recorded_next(&c->file, &f)) {
		c->batches += f.kind == 'B';
		if (f.kind == 'R' && (f.len < 4 || f.len - 4 != strlen(c->first.ops->name) ||
				      memcmp(f.data + 4, c->first.ops->name, f.len - 4))) {
			snprintf(c->what, sizeof(c->what), "%s has operations of a service other than %s", path,
				 c->first.ops->name);
			return fail(c->what);
		}
		if (f.kind != 'S')
			continue;
		pbft_kv_read_init(&r, f.data, f.len);
		if (pbft_kv_read_string(&r, &key, &klen) || !klen || klen > PBFT_KV_KEY_MAX ||
		    r.end - r.p > PBFT_KV_VALUE_MAX)
			return fail("a value in the file is damaged");
		if (side_put(&c->first, key, klen, r.p, r.end - r.p))
			return fail(c->first.err);
		if (side_put(&c->second, key, klen, r.p, r.end - r.p))
			return fail(c->second.err);
	}
	if (c->file.at < c->file.len)
		report_error("%s ends with a part of a batch, which is left out", path);
	c->file.at = 0;
	if (c->batches)
		return SAME;
	snprintf(c->what, sizeof(c->what), "%s has no operations", path);
	return fail(c->what);
}

/* Return 1 with c->batch set, 0 at the end, or -1 after reporting that the file is damaged. */
static int next_batch(struct check *c)
{
	struct pbft_frame f;

	while (pbft_recorded_next(&c->file, &f)) {
		if (f.kind != 'B')
			continue;
		if (batch_parse(&c->batch, &f, c->file))
			return 1;
		fail("a batch in the file is damaged");
		return -1;
	}
	c->file.at = 0;
	return 0;
}

/* ---- running the operations twice and comparing the outcomes ------------------------------ */

static int add(struct check *c, const struct outcome *o)
{
	if (c->n == c->capacity) {
		const u32 more = c->capacity * 2 + 64;
		struct outcome *p = realloc(c->outcomes, more * sizeof(*p));

		if (!p)
			return fail("out of memory");
		c->outcomes = p;
		c->capacity = more;
	}
	c->outcomes[c->n++] = *o;
	return SAME;
}

/*
 * Run all operations for the first time, and record their outcomes. If the service exits or hangs,
 * set c->first.err and return DIFFERS, so that the caller still compares the earlier outcomes,
 * which may show the cause.
 */
static int run_first(struct check *c)
{
	struct outcome o;
	int more;
	u32 i;

	while ((more = next_batch(c)) > 0) {
		if (side_begin(&c->first, &c->batch, 0, c->batch.count))
			return fail(c->first.err);
		for (i = 0; i < c->batch.count; i++) {
			if (side_execute(&c->first, &c->batch, i, &o))
				return DIFFERS;
			if (add(c, &o))
				return FAILED;
		}
	}
	return more ? FAILED : SAME;
}

static void name_operation(struct check *c, u32 i)
{
	const struct pbft_store_req *req = &c->batch.reqs[i];

	snprintf(c->what, sizeof(c->what), "operation %u of batch %llu, client %u, %s", i + 1,
		 (unsigned long long)c->batch.head.seq, req->client,
		 quoted(req->op, req->op_len, 0, 40));
}

static int run_second(struct check *c)
{
	struct side *s = &c->second;
	struct outcome o;
	int more;
	bool differs;
	u32 i, n = 0;

	while ((more = next_batch(c)) > 0) {
		if (n && n < c->n && side_restart(s))
			return fail(s->err);
		for (i = 0; i < c->batch.count; i++) {
			if (n == c->n)
				return SAME;
			if (side_begin(s, &c->batch, i, 1))
				return fail(s->err);
			if (side_execute(s, &c->batch, i, &o)) {
				print_differs("%s", s->err);
				return DIFFERS;
			}
			name_operation(c, i);
			differs = print_difference(c->what, &c->outcomes[n++], &o);
			outcome_free(&o);
			if (differs)
				return DIFFERS;
		}
	}
	return more ? FAILED : SAME;
}

static int check(struct check *c, const char *path)
{
	const struct timespec later = { LATER / NSEC_PER_SEC, LATER % NSEC_PER_SEC };
	int rc = open_file(c, path), first;

	if (rc)
		return rc;
	if (side_open(&c->first))
		return fail(c->first.err);
	if (side_open(&c->second))
		return fail(c->second.err);
	rc = load_state(c, path);
	if (rc)
		return rc;
	first = run_first(c);
	if (first == FAILED)
		return first;
	c->file.at = 0;
	nanosleep(&later, NULL);
	rc = run_second(c);
	if (!rc && first)
		print_differs("%s", c->first.err);
	else if (!rc)
		print_same(c->n, c->batches);
	return rc ?: first;
}

/* ---- the command line ------------------------------------------------------------------------- */

/* Parse the command line, and return the path of the recorded operations. */
static const char *parse(struct pbft_run_opts *o, int argc, char **argv)
{
	const struct opt opts[] = { PBFT_SERVICE_OPTIONS(o), { "json", .flag = &wants_json } };
	struct command_line cl = { OPTIONS(opts), .help = usage, .lost_status = FAILED };

	read_options(&cl, argc, argv, 2);
	if (cl.n_args < 2)
		bad_usage("a service and a file are needed");
	o->service = cl.args[0];
	if (!pbft_is_command(o->service))
		bad_usage("a service is exec:COMMAND or a path such as ./counter.so: %s", o->service);
	return cl.args[1];
}

int main(int argc, char **argv)
{
	static struct check c;
	const char *path;
	int rc;
	u32 i;

	program_name = "pbft-service-check";
	pbft_output_begin();
	signal(SIGPIPE, SIG_IGN);
	c.first.opts = PBFT_RUN_DEFAULTS;
	path = parse(&c.first.opts, argc, argv);
	c.second.opts = c.first.opts;
	c.second.opts.perturb = true;
	progress_begin("executing");
	rc = check(&c, path);
	side_close(&c.first);
	side_close(&c.second);
	pbft_recorded_close(&c.file);
	for (i = 0; i < c.n; i++)
		outcome_free(&c.outcomes[i]);
	free(c.outcomes);
	return output_complete() ? rc : FAILED;
}
