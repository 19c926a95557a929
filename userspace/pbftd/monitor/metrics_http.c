// SPDX-License-Identifier: GPL-2.0
/* A minimal HTTP server for one page: one request without a body per connection. */
#include <errno.h>
#include <unistd.h>

#include "lib/config/cluster.h"
#include "metrics.h"
#include "lib/util/stream_server.h"
#include "pbftd/config/options.h"
#include "pbftd/loop/task.h"

#define REQUEST_MAX	16384
#define TEXT		"text/plain; version=0.0.4; charset=utf-8"
#define OPEN_METRICS	"application/openmetrics-text"

struct pbft_metrics {
	struct pbft_server server;
	struct pbft_backend *backend;
};

static void answer(struct pbft_server *s, struct pbft_connection *c, const char *status,
		   const char *type, const char *body)
{
	char head[256];
	int len = snprintf(head, sizeof(head),
			   "HTTP/1.1 %s\r\nContent-Type: %s\r\nContent-Length: %zu\r\nAllow: GET, HEAD\r\nConnection: close\r\n\r\n",
			   status, type, strlen(body));

	pbft_server_send(s, c, head, len);
	if (strncmp((const char *)c->in, "HEAD ", 5))
		pbft_server_send(s, c, body, strlen(body));
}

static void page(struct pbft_metrics *m, struct pbft_connection *c, bool open_metrics)
{
	char *text = NULL;
	size_t len;
	FILE *f = open_memstream(&text, &len);
	bool good = f && pbft_metrics_print(f, m->backend, open_metrics);

	if (f && !fclose(f) && good)
		answer(&m->server, c, "200 OK",
		       open_metrics ? OPEN_METRICS "; version=1.0.0; charset=utf-8" : TEXT, text);
	else
		answer(&m->server, c, "503 Service Unavailable", TEXT, "The replica is down.\n");
	free(text);
}

static size_t request(struct pbft_server *s, struct pbft_connection *c)
{
	char *text = (char *)c->in, method[8], path[16];
	char *end = memmem(text, c->in_len, "\n\r\n", 3) ?: memmem(text, c->in_len, "\n\n", 2);

	if (!end)
		return 0;
	*end = 0;
	if (sscanf(text, "%7[A-Z] %15[^ ?\r\n]", method, path) != 2)
		answer(s, c, "400 Bad Request", TEXT, "Malformed HTTP request.\n");
	else if (strcmp(method, "GET") && strcmp(method, "HEAD"))
		answer(s, c, "405 Method Not Allowed", TEXT, "Metrics can only be read.\n");
	else if (strcmp(path, "/metrics"))
		answer(s, c, "404 Not Found", TEXT, "See /metrics.\n");
	else
		page(container_of(s, struct pbft_metrics, server), c, strcasestr(text, OPEN_METRICS));
	c->ends = true;
	return c->in_len;
}

static int begin(struct pbft_task *t)
{
	const struct sockaddr_storage *at = &t->d->o->metrics;
	char where[PBFT_ENDPOINT_TEXT_LEN];
	struct pbft_metrics *m = t->state;
	int rc;

	if (!t->d->backend || !at->ss_family)
		return PBFT_TASK_UNUSED;
	m->backend = t->d->backend;
	m->server.request = request;
	m->server.request_max = REQUEST_MAX;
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

static void close_server(struct pbft_task *t)
{
	pbft_server_close(&((struct pbft_metrics *)t->state)->server);
}

const struct pbft_task_ops pbft_metrics_task = {
	.size = sizeof(struct pbft_metrics), .begin = begin, .serve = serve, .end = close_server,
};
