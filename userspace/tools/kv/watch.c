// SPDX-License-Identifier: GPL-2.0
/*
 * "pbft-kv watch" prints the changes of keys in the mvcc service. "pbft-kv follow" prints the
 * records that a custom service lets clients read, and waits for new ones.
 */
#include <stdlib.h>
#include <unistd.h>

#include "lib/cli/output.h"
#include "lib/util/escape.h"
#include "mvcc.h"

#define FOLLOW_PAUSE_US	100000	/* pause after a poll that has returned nothing */

struct watching {
	struct tool *t;
	s64 printed;
	bool created, done;
	int status;
};

/* Count one line of output. Return false if the command should end. */
static bool count_line(struct watching *w)
{
	w->done = ++w->printed == w->t->count || !pbft_output_ok();
	return !w->done;
}

static void print_event(const struct pbft_mvcc_event *e)
{
	const char *type = e->kv.version ? "put" : "delete";
	struct json_object *o;

	if (wants_json) {
		o = kv_json(&e->kv);
		put_string(o, "type", type);
		if (e->prev.version)
			put_json(o, "previous", kv_json(&e->prev));
		print_json_line(o);
		return;
	}
	printf("%lld\t%s", (long long)e->kv.mod_revision, type);
	print_field(e->kv.key);
	if (e->kv.version)
		print_field(e->kv.value);
	putchar('\n');
}

static void updated(void *arg, int err, const struct pbft_mvcc_update *u)
{
	struct watching *w = arg;

	w->created = true;
	for (size_t i = 0; i < u->n_events && !w->done; i++) {
		print_event(&u->events[i]);
		count_line(w);
	}
	fflush(stdout);
	if (w->done || !err)
		return;
	w->done = true;
	w->status = err == PBFT_MVCC_COMPACTED ? EXIT_NO : mvcc_exit_status(w->t, err);
	if (err == PBFT_MVCC_COMPACTED && u->compacted <= 1)
		report_error("the history counts as compacted, because the cluster has gone back to an earlier state; read the keys again");
	else if (err == PBFT_MVCC_COMPACTED)
		report_error("the events from revision %lld on are compacted, or were lost in a restore; the history resumes at revision %lld, so read the keys again",
			     (long long)u->revision + 1, (long long)u->compacted);
}

/*
 * --timeout applies only until the watch is created. After that, the command keeps waiting even if
 * the cluster is unavailable.
 */
int cmd_watch(struct tool *t, int argc, char **argv)
{
	struct pbft_mvcc_request rq = { 0 };
	u8 end[PBFT_MVCC_LONG_KEY_MAX + 1];
	struct watching w = { .t = t };
	struct pbft_mvcc_watch *watch;
	int err;

	if (!take_range(t, argc, argv, &rq, end))
		return EXIT_USAGE;
	err = pbft_mvcc_watch_open(&watch, t->mvcc, rq.key, rq.end, t->revision,
				   wants_json ? PBFT_MVCC_PREV_KV : 0, updated, &w);
	if (err)
		return mvcc_exit_status(t, err);
	while (!err && !w.done && pbft_output_ok()) {
		err = min(pbft_mvcc_poll(t->mvcc, w.created ? U64_MAX : t->timeout ?: U64_MAX), 0);
		err = err ?: w.created ? 0 : -ETIMEDOUT;
	}
	pbft_mvcc_watch_close(watch);
	return mvcc_exit_status(t, err) ?: w.status;
}

/* ---- follow ------------------------------------------------------------------------------- */

struct following {
	struct watching w;
	u8 last[PBFT_KV_KEY_MAX];
	u32 len;
	bool waiting;
};

static bool print_entries(struct following *f, struct pbft_kv_reader *r)
{
	const u8 *name, *value;
	u32 nlen, vlen;
	u8 code, more;

	if (pbft_kv_read_u8(r, &code) || code != PBFT_KV_OK || pbft_kv_read_u8(r, &more))
		return false;
	while (!pbft_kv_read_end(r)) {
		if (pbft_kv_read_string(r, &name, &nlen) || nlen > sizeof(f->last) ||
		    pbft_kv_read_string(r, &value, &vlen))
			return false;
		memcpy(f->last, name, nlen);
		f->len = nlen;
		if (wants_json) {
			print_record_json(name, nlen, value, vlen);
		} else {
			fputs(pbft_escaped(name, nlen), stdout);
			print_field((struct pbft_slice){ value, vlen });
			putchar('\n');
		}
		if (!count_line(&f->w))
			break;
	}
	return true;
}

static void polled(void *arg, int err, u8 status, const void *result, u32 len)
{
	struct following *f = arg;
	struct pbft_kv_reader r;

	f->waiting = false;
	pbft_kv_read_init(&r, result, len);
	if (err)
		report_error("%s", pbft_client_explain(f->w.t->client, err));
	else if (status == PBFT_REFUSED && pbft_is_denied_text(result, len))
		report_error("%s", pbft_kv_refusal(result, len));
	else if (status != PBFT_DONE || !print_entries(f, &r))
		report_error("the cluster's service publishes no entries; for the service mvcc, use watch");
	else
		return;
	f->w.done = true;
	f->w.status = EXIT_CLUSTER;
}

int cmd_follow(struct tool *t, int argc, char **argv)
{
	struct following f = { .w.t = t, .len = argc ? strlen(argv[0]) : 0 };
	u8 op[16 + PBFT_KV_KEY_MAX];
	u64 timeout = t->timeout;

	if (f.len > sizeof(f.last)) {
		report_error("the name of an entry has at most %d bytes", PBFT_KV_KEY_MAX);
		return EXIT_USAGE;
	}
	if (argc)
		memcpy(f.last, argv[0], f.len);
	for (; !f.w.done && pbft_output_ok(); timeout = 0) {
		const s64 before = f.w.printed;
		const int len = pbft_kv_follow(op, sizeof(op), f.last, f.len);
		int err = pbft_client_long_poll(t->client, op, len, timeout, polled, &f);

		for (f.waiting = true; !err && f.waiting;)
			err = min(pbft_client_poll(t->client, U64_MAX), 0);
		if (err)
			return mvcc_exit_status(t, err);
		fflush(stdout);
		if (f.w.printed == before && !f.w.done)
			usleep(FOLLOW_PAUSE_US);
	}
	return f.w.status;
}
