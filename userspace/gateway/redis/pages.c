// SPDX-License-Identifier: GPL-2.0
/* The pages of --listen-metrics: /metrics, /health, /readyz and /livez. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "gateway.h"
#include "gateway/common/startup.h"
#include "lib/util/http_page.h"

#define PREFIX	"pbft_redis_"

static void print_metrics(struct buf *out, const struct gateway *f)
{
	metrics_add_client(out, PREFIX, &f->monitor);
	metrics_add(out, PREFIX, "connections", f->conns, "Open client connections.");
	metrics_add(out, PREFIX, "connections_refused_total", f->refused,
		    "Connections beyond the limit.");
	metrics_add(out, PREFIX, "commands_total", f->commands, "Commands received.");
	metrics_add(out, PREFIX, "requests_failed_total", f->failures,
		    "Requests to the cluster that ended without an answer.");
	metrics_add_latencies(out, PREFIX, &f->latencies,
			      "Duration of requests to the cluster, each of one or more commands.");
	metrics_add_process(out, f->started);
}

/* Write the page @path to @out, and return its status, or NULL if it has to wait. */
static const char *print_page(struct buf *out, struct gateway *f, const char *path)
{
	int healthy = 1;

	if (!strcmp(path, "/metrics")) {
		print_metrics(out, f);
		return PBFT_HTTP_OK;
	}
	if (!strcmp(path, "/health") || !strcmp(path, "/readyz")) {
		healthy = monitor_readiness(&f->monitor);
	} else if (strcmp(path, "/livez")) {
		buf_printf(out, "See /metrics, /health, /readyz and /livez.\n");
		return PBFT_HTTP_NOT_FOUND;
	}
	if (healthy < 0)
		return NULL;
	buf_printf(out, "%s\n", healthy ? "ok" : monitor_explain(&f->monitor));
	return healthy ? PBFT_HTTP_OK : PBFT_HTTP_UNAVAILABLE;
}

static void page(struct pbft_server *s, struct pbft_connection *c, const char *path, const char *head)
{
	struct buf out = { 0 };
	const char *status = print_page(&out, container_of(s, struct gateway, pages), path);

	c->deferred = !status;
	if (status && !buf_add(&out, "", 1))
		pbft_http_answer(s, c, status, PBFT_HTTP_TEXT, (const char *)out.data);
	buf_free(&out);
}

static size_t request(struct pbft_server *s, struct pbft_connection *c)
{
	return pbft_http_request(s, c, page);
}

/* The server's descriptor takes the place of the last listener among the runtime's events. */
bool pages_open(struct gateway *f, struct runtime *rt)
{
	int *listener = &rt->listeners[rt->where.count];
	struct epoll_event ev = { .events = EPOLLIN, .data.ptr = listener };
	struct pbft_server *s = &f->pages;
	int err;

	if (!rt->metrics)
		return true;
	s->listener = fcntl(*listener, F_DUPFD_CLOEXEC, 0);
	err = s->listener < 0 ? -errno : pbft_server_open(s);
	if (!err) {
		s->request = request;
		s->request_max = PBFT_HTTP_REQUEST_MAX;
		if (epoll_ctl(rt->epoll, EPOLL_CTL_DEL, *listener, NULL) ||
		    epoll_ctl(rt->epoll, EPOLL_CTL_ADD, s->fd, &ev))
			err = -errno;
	}
	if (err)
		report_error("%s: cannot wait for connections: %s", rt->metrics, strerror(-err));
	/* Leave descriptors for its connections. */
	f->conns_max -= min_t(uint32_t, PBFT_CONNECTIONS, f->conns_max / 2);
	return !err;
}

void pages_retry(struct gateway *f)
{
	if (f->pages.request)
		pbft_server_retry(&f->pages);
}

void pages_close(struct gateway *f)
{
	if (f->pages.request)
		pbft_server_close(&f->pages);
	f->pages.request = NULL;
}
