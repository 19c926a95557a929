// SPDX-License-Identifier: GPL-2.0
/*
 * Pipelines many operations through one client: keeps the window full, passes on results as
 * they arrive, and shows the progress on a terminal.
 */
#include <errno.h>
#include <search.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/util/clock.h"
#include "mvcc.h"

#define PROGRESS_NS	100000000ull
#define OUTSTANDING_BYTES	(4 << 20)
/* libpbft puts up to 64 requests of mvcc into one operation, and keeps many of those outstanding. */
#define OUTSTANDING_MVCC	2048

static int compare_keys(const void *a, const void *b)
{
	const struct pending *x = a, *y = b;

	return x->klen != y->klen ? (int)x->klen - (int)y->klen : memcmp(x->key, y->key, x->klen);
}

/* @status is an exit status, whose cause has been reported. */
static void finish(struct pending *item, int status, const struct pbft_slice *found)
{
	struct pipeline *p = item->p;

	if (!status && p->result(p, item, found))
		p->done++;
	else
		p->status = p->status ?: status ?: EXIT_CLUSTER;
	if (p->keys)
		tdelete(item, &p->keys, compare_keys);
	p->bytes -= item->klen + item->vlen;
	p->busy--;
	free(item);
}

/* Report only the first failure, because the outstanding operations usually share its cause. */
static void fail(struct pending *item, const char *why)
{
	if (!item->p->status)
		report_error("operation %llu of %llu: %s", (unsigned long long)item->number,
			     (unsigned long long)item->p->total, why);
	finish(item, EXIT_CLUSTER, NULL);
}

/* ---- operations of the plain store ------------------------------------------------------- */

static void plain_done(void *arg, int err, u8 status, const void *data, u32 len)
{
	struct pending *item = arg;
	const struct tool *t = item->p->tool;
	struct pbft_kv_reader rest;
	const u8 *value;
	u8 code;

	pbft_kv_read_init(&rest, data, len);
	if (err)
		fail(item, t->open ? pbft_open_client_explain(t->open, err) :
				     pbft_client_explain(t->client, err));
	else if (status == PBFT_REFUSED)
		fail(item, pbft_kv_refusal(data, len));
	else if (status != PBFT_DONE || pbft_kv_read_u8(&rest, &code) ||
		 code > (item->p->stores ? PBFT_KV_OK : PBFT_KV_NOT_FOUND))
		fail(item, "the cluster's answer is not from the key-value service: does it run another service?");
	else if (item->p->stores || code == PBFT_KV_NOT_FOUND)
		finish(item, 0, NULL);
	else if (pbft_kv_read_string(&rest, &value, &len))
		fail(item, "the key-value service's answer ends early");
	else
		finish(item, 0, &(struct pbft_slice){ value, len });
}

/* An unregistered client (--open) cannot pipeline, so run the operation synchronously. */
static void call_open(struct pending *item, const void *op, u32 len)
{
	const struct tool *t = item->p->tool;
	void *result;
	u8 status = 0;
	const int ret = pbft_open_client_call(t->open, op, len, t->timeout, &status, &result, &len);

	plain_done(item, ret, status, result, len);
	free(result);
}

static int submit_plain(struct pending *item)
{
	const struct tool *t = item->p->tool;
	static u8 op[PBFT_OP_MAX];
	const int len = item->p->stores ?
		pbft_kv_put(op, sizeof(op), item->key, item->klen, item->value, item->vlen) :
		pbft_kv_get(op, sizeof(op), item->key, item->klen);

	if (len < 0)
		return len;
	if (!t->open)
		return (item->p->stores ? pbft_client_submit : pbft_client_read)(t->client, op, len,
										 t->timeout, plain_done, item);
	call_open(item, op, len);
	return 0;
}

/* ---- requests of mvcc -------------------------------------------------------------------- */

static void mvcc_done(void *arg, int err, struct pbft_mvcc_response *res)
{
	struct pending *item = arg;

	if (err)
		fail(item, mvcc_error_text(item->p->tool, err));
	else
		finish(item, 0, res->n_kvs ? &res->kvs->value : NULL);
	pbft_mvcc_response_free(res);
}

static int submit_mvcc(struct pending *item)
{
	struct pipeline *p = item->p;
	const struct pbft_mvcc_request rq = {
		.type = p->stores ? PBFT_MVCC_PUT : PBFT_MVCC_RANGE,
		.key = { item->key, item->klen }, .value = { item->value, p->stores ? item->vlen : 0 },
	};

	/* Requests of mvcc may overtake each other, but the last record of a key must win. */
	if (p->stores) {
		struct pending **first = tsearch(item, &p->keys, compare_keys);

		if (!first || *first != item)
			return first ? -EAGAIN : -ENOMEM;
	}
	return pbft_mvcc_submit(p->tool->mvcc, &rq, p->tool->timeout, mvcc_done, item);
}

/* ---- the loop ---------------------------------------------------------------------------- */

static struct pending *read_item(struct pipeline *p)
{
	struct pending *item;
	struct record r;

	if (!p->read(p, &r))
		return NULL;
	item = malloc(sizeof(*item) + r.klen + r.vlen);
	if (!item) {
		report_error("out of memory");
		return NULL;
	}
	*item = (struct pending){ p, p->next + 1, r.klen, r.vlen, item->key + r.klen };
	memcpy(mempcpy(item->key, r.key, r.klen), r.value, r.vlen);
	return item;
}

/* Return true if an operation was submitted, so that the caller may try another. */
static bool submit(struct pipeline *p)
{
	struct pending *item;
	int ret;

	if (p->busy == (p->needs_mvcc ? OUTSTANDING_MVCC : p->choosing ? 1 : PBFT_CLIENT_WINDOW) ||
	    p->bytes > OUTSTANDING_BYTES || p->next == p->total || p->status)
		return false;
	item = p->waiting ?: read_item(p);
	if (!item) {
		p->status = EXIT_USAGE;
		return false;
	}
	p->busy++;
	p->bytes += item->klen + item->vlen;
	ret = p->needs_mvcc ? submit_mvcc(item) : submit_plain(item);
	p->waiting = ret == -EAGAIN ? item : NULL;
	if (p->waiting) {
		p->busy--;
		p->bytes -= item->klen + item->vlen;
	} else if (ret) {
		fail(item, pbft_mvcc_strerror(ret));
	} else {
		p->next++;
	}
	return !ret && !p->tool->open;
}

/*
 * A long file begins with one operation of the plain store, which any service takes, and which reports
 * an outage. The rest goes much faster as requests of mvcc, if the cluster has that.
 */
static void choose_service(struct pipeline *p)
{
	if (!p->choosing || !p->done)
		return;
	p->choosing = false;
	p->needs_mvcc = may_run_mvcc(p->tool);
}

static void show(const struct pipeline *p, u64 since, bool last)
{
	double seconds = (now_ns() - since) / 1e9;

	fprintf(stderr, "\r%s %llu of %llu, %.0f a second ", p->stores ? "acknowledged" : "verified",
		(unsigned long long)p->done, (unsigned long long)p->total,
		seconds > 0 ? p->done / seconds : 0);
	if (last)
		fputc('\n', stderr);
}

int pipeline_run(struct pipeline *p)
{
	bool watched = !p->tool->quiet && !wants_json && isatty(STDERR_FILENO);
	u64 start = now_ns(), shown = 0;

	p->choosing = !p->needs_mvcc && p->total > 4 * PBFT_CLIENT_WINDOW;
	/* After a failure, still collect the results of outstanding operations. */
	while ((p->next < p->total && !p->status) || p->busy) {
		choose_service(p);
		while (submit(p))
			;
		if (p->needs_mvcc)
			pbft_mvcc_poll(p->tool->mvcc, PROGRESS_NS);
		else
			pbft_client_poll(p->tool->client, PROGRESS_NS);
		if (watched && now_ns() - shown > PROGRESS_NS) {
			show(p, start, false);
			shown = now_ns();
		}
	}
	if (watched)
		show(p, start, true);
	free(p->waiting);
	return p->status;
}
