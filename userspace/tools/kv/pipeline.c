// SPDX-License-Identifier: GPL-2.0
/*
 * Pipelines many operations through one client: keeps the window full, passes on results as
 * they arrive, and shows the progress on a terminal.
 */
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/util/clock.h"
#include "tool.h"

#define PROGRESS_NS	100000000ull

static bool service_answer(u8 status, const void *data, u32 len,
			   struct pbft_kv_reader *rest, u8 *code)
{
	pbft_kv_read_init(rest, data, len);
	if (status == PBFT_DONE && !pbft_kv_read_u8(rest, code) &&
	    *code < PBFT_KV_INVALID)
		return true;
	if (status == PBFT_REFUSED) {
		report_error("%s", pbft_kv_refusal(data, len));
		return false;
	}
	report_error("the cluster's answer is not from the key-value service: does it run another service?");
	return false;
}

static void item_done(void *arg, int err, u8 status, const void *data, u32 len)
{
	struct pending *item = arg;
	struct pipeline *p = item->p;
	struct pbft_kv_reader rest;
	u8 code;

	item->busy = false;
	if (err && !p->status)
		report_error("operation %llu of %llu: %s", (unsigned long long)item->number,
			     (unsigned long long)p->total,
			     p->tool->open ? pbft_open_client_explain(p->tool->open, err) :
					 pbft_client_explain(p->tool->client, err));
	if (!err && service_answer(status, data, len, &rest, &code) &&
	    p->result(p, item, code, &rest))
		p->done++;
	else
		p->status = p->status ?: EXIT_CLUSTER;
}

static struct pending *free_item(void)
{
	static struct pending items[PBFT_CLIENT_WINDOW];
	u32 i;

	for (i = 0; i < PBFT_CLIENT_WINDOW; i++)
		if (!items[i].busy)
			return &items[i];
	return NULL;
}

/* An unregistered client (--open) cannot pipeline, so run the operation synchronously. */
static void call_open(struct pending *item, const void *op, u32 len)
{
	const struct tool *t = item->p->tool;
	void *result;
	u8 status = 0;
	const int ret = pbft_open_client_call(t->open, op, len, t->timeout, &status, &result, &len);

	item_done(item, ret, status, result, len);
	free(result);
}

/* Return true if an operation was submitted, so that the caller may try another. */
static bool submit(struct pipeline *p)
{
	static u8 op[PBFT_OP_MAX];
	struct pending *item = p->encoded ?: free_item();
	int ret;

	if (!item || p->next == p->total || p->status)
		return false;
	if (!p->encoded)
		p->encoded_len = p->encode(p, item, op, sizeof(op));
	p->encoded = NULL;
	if (p->encoded_len < 0) {
		p->status = EXIT_USAGE;
		return false;
	}
	item->p = p;
	item->number = p->next + 1;
	if (p->tool->open) {
		p->next++;
		call_open(item, op, p->encoded_len);
		return false;
	}
	ret = pbft_client_submit(p->tool->client, op, p->encoded_len, p->tool->timeout, item_done,
				 item);
	if (ret == -EAGAIN) {
		p->encoded = item;
	} else if (ret) {
		report_error("%s", pbft_client_strerror(ret));
		p->status = EXIT_CLUSTER;
	} else {
		item->busy = true;
		p->next++;
	}
	return !ret;
}

static void show(const struct pipeline *p, u64 since, bool last)
{
	double seconds = (now_ns() - since) / 1e9;

	fprintf(stderr, "\r%s %llu of %llu, %.0f a second ", p->verb,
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
	while ((p->next < p->total && !p->status) ||
	       pbft_client_outstanding(p->tool->client)) {
		while (submit(p))
			;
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
