// SPDX-License-Identifier: GPL-2.0
/*
 * Pipelines many operations through one client: keeps the window full, passes on results as
 * they arrive, and shows the progress on a terminal.
 */
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/util/clock.h"
#include "mvcc.h"

#define PROGRESS_NS	100000000ull
#define OUTSTANDING_BYTES	(4 << 20)

static struct pending items[PBFT_CLIENT_WINDOW];

static void drop_value(struct pending *item)
{
	free(item->value);
	item->value = NULL;
}

/* @status is an exit status, whose cause has been reported. */
static void finish(struct pending *item, int status, const struct pbft_slice *found)
{
	struct pipeline *p = item->p;

	if (!status && p->result(p, item, found))
		p->done++;
	else
		p->status = p->status ?: status ?: EXIT_CLUSTER;
	drop_value(item);
	item->busy = false;
	p->busy--;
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
		return pbft_client_submit(t->client, op, len, t->timeout, plain_done, item);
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

/* Requests of mvcc may overtake each other, but the last record of a key must win. */
static bool must_wait(const struct pending *item)
{
	size_t bytes = 0;

	for (const struct pending *other = items; other < items + ARRAY_SIZE(items); other++) {
		if (!other->busy || other == item)
			continue;
		if (other->klen == item->klen && !memcmp(other->key, item->key, item->klen))
			return true;
		bytes += other->vlen;
	}
	return bytes > OUTSTANDING_BYTES;
}

static int submit_mvcc(struct pending *item)
{
	const struct pipeline *p = item->p;
	const struct pbft_mvcc_request rq = {
		.type = p->stores ? PBFT_MVCC_PUT : PBFT_MVCC_RANGE,
		.key = { item->key, item->klen }, .value = { item->value, p->stores ? item->vlen : 0 },
	};

	return must_wait(item) ? -EAGAIN :
	       pbft_mvcc_submit(p->tool->mvcc, &rq, p->tool->timeout, mvcc_done, item);
}

/* ---- the loop ---------------------------------------------------------------------------- */

/* Read the next record into a free item, of which there must be one. */
static struct pending *read_item(struct pipeline *p)
{
	struct pending *item = items;
	struct record r;

	if (!p->read(p, &r))
		return NULL;
	while (item->busy)
		item++;
	item->value = malloc(r.vlen ?: 1);
	if (!item->value) {
		report_error("out of memory");
		return NULL;
	}
	item->p = p;
	item->number = p->next + 1;
	item->busy = true;
	item->klen = r.klen;
	item->vlen = r.vlen;
	memcpy(item->key, r.key, r.klen);
	memcpy(item->value, r.value, r.vlen);
	return item;
}

/* Return true if an operation was submitted, so that the caller may try another. */
static bool submit(struct pipeline *p)
{
	struct pending *item;
	int ret;

	if (p->busy == ARRAY_SIZE(items) || p->next == p->total || p->status)
		return false;
	item = p->waiting ?: read_item(p);
	if (!item) {
		p->status = EXIT_USAGE;
		return false;
	}
	p->busy++;
	ret = p->needs_mvcc ? submit_mvcc(item) : submit_plain(item);
	p->waiting = ret == -EAGAIN ? item : NULL;
	if (p->waiting)
		p->busy--;
	else if (ret)
		fail(item, pbft_mvcc_strerror(ret));
	else
		p->next++;
	/* The library has its own copy of a value that is being stored. */
	if (!ret && p->stores)
		drop_value(item);
	return !ret && !p->tool->open;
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

	/* After a failure, still collect the results of outstanding operations. */
	while ((p->next < p->total && !p->status) || p->busy) {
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
	return p->status;
}
