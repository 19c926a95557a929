// SPDX-License-Identifier: GPL-2.0
/* The HTTP server for the metrics and two probes. */
#include <errno.h>
#include <unistd.h>

#include "lib/config/cluster.h"
#include "metrics.h"
#include "lib/util/http_page.h"
#include "pbftd/config/options.h"
#include "pbftd/loop/task.h"

#define RETRY		(50 * NSEC_PER_MSEC)	/* the period at which a deferred probe is checked */
#define OPEN_METRICS	"application/openmetrics-text"

struct pbft_metrics {
	struct pbft_server server;
	struct pbft_task *task;
	u64 started;		/* by the wall clock */
};

static void page(struct pbft_metrics *m, struct pbft_connection *c, bool open_metrics)
{
	char *text = NULL;
	size_t len;
	FILE *f = open_memstream(&text, &len);
	bool good = f && pbft_metrics_print(f, m->task->d, m->started, open_metrics);

	/* If the last allocation fails, fclose() succeeds and leaves no text. */
	if (f && !fclose(f) && text && good)
		pbft_http_answer(&m->server, c, PBFT_HTTP_OK, open_metrics ?
				 OPEN_METRICS "; version=1.0.0; charset=utf-8" : PBFT_HTTP_TEXT, text);
	else
		pbft_http_answer(&m->server, c, PBFT_HTTP_UNAVAILABLE, PBFT_HTTP_TEXT,
				 "The replica is down.\n");
	free(text);
}

static void probe_readiness(struct pbft_metrics *m, struct pbft_connection *c)
{
	struct pbft_backend *b = m->task->d->backend;
	struct pbft_health_query s;
	struct pbft_nl_instance *in = b && b->ops->query_health(b, &s, true) ? b->ops->instance(b) : NULL;
	const char *why = pbft_why_unready(in, &s, &c->deferred);

	pbft_nl_instance_free(in);
	if (c->deferred)
		m->task->due = min(m->task->due, now_ns() + RETRY);
	else
		pbft_http_answer(&m->server, c, why ? PBFT_HTTP_UNAVAILABLE : PBFT_HTTP_OK,
				 PBFT_HTTP_TEXT, why ?: "ok\n");
}

static void route(struct pbft_server *s, struct pbft_connection *c, const char *path,
		  const char *head)
{
	struct pbft_metrics *m = container_of(s, struct pbft_metrics, server);

	if (!strcmp(path, "/livez"))
		pbft_http_answer(s, c, PBFT_HTTP_OK, PBFT_HTTP_TEXT, "ok\n");
	else if (!strcmp(path, "/readyz"))
		probe_readiness(m, c);
	else if (!strcmp(path, "/metrics"))
		page(m, c, strcasestr(head, OPEN_METRICS));
	else
		pbft_http_answer(s, c, PBFT_HTTP_NOT_FOUND, PBFT_HTTP_TEXT,
				 "See /metrics, /livez and /readyz.\n");
}

static size_t request(struct pbft_server *s, struct pbft_connection *c)
{
	return pbft_http_request(s, c, route);
}

static int begin(struct pbft_task *t)
{
	const struct sockaddr_storage *at = &t->d->o->metrics;
	char where[PBFT_ENDPOINT_TEXT_LEN];
	struct pbft_metrics *m = t->state;
	int rc;

	if (!at->ss_family)
		return PBFT_TASK_UNUSED;
	m->task = t;
	m->started = clock_ns(CLOCK_REALTIME);
	m->server.request = request;
	m->server.request_max = PBFT_HTTP_REQUEST_MAX;
	rc = pbft_server_listen(&m->server, at);
	t->fd = m->server.fd;
	pbft_endpoint_to_text(where, at);
	if (rc)
		snprintf(t->d->err, sizeof(t->d->err), "--metrics: cannot listen on %s: %s", where,
			 strerror(-rc));
	return rc;
}

static bool serve(struct pbft_task *t)
{
	pbft_server_poll(&((struct pbft_metrics *)t->state)->server);
	return false;
}

static int retry(struct pbft_task *t, u64 now)
{
	t->due = U64_MAX;
	pbft_server_retry(&((struct pbft_metrics *)t->state)->server);
	return 0;
}

static void close_server(struct pbft_task *t)
{
	pbft_server_close(&((struct pbft_metrics *)t->state)->server);
}

const struct pbft_task_ops pbft_metrics_task = {
	.size = sizeof(struct pbft_metrics), .begin = begin, .run = retry, .serve = serve,
	.end = close_server,
};
