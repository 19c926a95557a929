// SPDX-License-Identifier: GPL-2.0
/* A minimal HTTP server for the metrics and two probes: one request without a body per connection. */
#include <errno.h>
#include <unistd.h>

#include "lib/config/cluster.h"
#include "lib/health/diagnose.h"
#include "metrics.h"
#include "lib/util/stream_server.h"
#include "pbftd/config/options.h"
#include "pbftd/loop/task.h"

#define REQUEST_MAX	16384
#define RETRY		(50 * NSEC_PER_MSEC)	/* the period at which a deferred probe is checked */
#define TEXT		"text/plain; version=0.0.4; charset=utf-8"
#define OPEN_METRICS	"application/openmetrics-text"

struct pbft_metrics {
	struct pbft_server server;
	struct pbft_task *task;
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
	struct pbft_backend *b = m->task->d->backend;
	char *text = NULL;
	size_t len;
	FILE *f = open_memstream(&text, &len);
	bool good = f && b && pbft_metrics_print(f, b, open_metrics);

	if (f && !fclose(f) && good)
		answer(&m->server, c, "200 OK",
		       open_metrics ? OPEN_METRICS "; version=1.0.0; charset=utf-8" : TEXT, text);
	else
		answer(&m->server, c, "503 Service Unavailable", TEXT, "The replica is down.\n");
	free(text);
}

/*
 * Say why no other replica may be restarted yet, or return NULL. A replica that has just started
 * cannot know that it is behind, so it must also have committed a batch since then. Set
 * *@undecided if it lacks only that batch, and the primary's heartbeat is not overdue.
 */
static const char *why_unready(struct pbft_backend *b, bool *undecided)
{
	struct pbft_health_query s;
	struct pbft_nl_instance *in = b && b->ops->query_health(b, &s, true) ? b->ops->instance(b) : NULL;
	const char *why = NULL;
	struct pbft_diagnosis d;

	if (in)
		pbft_diagnosis(&s, &(struct pbft_start){ 0 }, &d);
	if (!in || in->st.state != PBFT_STATE_UP)
		why = "No replica runs here: the daemon starts, stands by, or waits for the others to join.\n";
	else if (d.kind == PBFT_DIAG_STALLED)
		why = "The disk of the replica's journal or database has stalled: pbftctl doctor names it.\n";
	else if (!pbft_nl_is_synced(&in->st))
		why = "The replica is catching up, or has other settings than its peers.\n";
	else if (in->st.flags & (PBFT_F_MUTE | PBFT_F_ASKING))
		why = "The replica does not vote yet.\n";
	else if (in->st.flags & PBFT_F_PENDING)
		why = "A view change is pending.\n";
	else if (!pbft_health_progressing(&s, s.self))
		why = "The replica has not committed a batch recently.\n";
	else if (!d.counts)
		why = "The replica does not count for all of its peers: pbftctl doctor names the cause.\n";
	else
		*undecided = REPORTED(&s, s.self, since_commit) >= REPORTED(&s, s.self, since);
	pbft_nl_instance_free(in);
	return why;
}

static void probe_readiness(struct pbft_metrics *m, struct pbft_connection *c)
{
	const char *why = why_unready(m->task->d->backend, &c->deferred);

	if (c->deferred)
		m->task->due = min(m->task->due, now_ns() + RETRY);
	else
		answer(&m->server, c, why ? "503 Service Unavailable" : "200 OK", TEXT, why ?: "ok\n");
}

static size_t request(struct pbft_server *s, struct pbft_connection *c)
{
	struct pbft_metrics *m = container_of(s, struct pbft_metrics, server);
	char *text = (char *)c->in, method[8], path[16];
	char *end = memmem(text, c->in_len, "\n\r\n", 3) ?: memmem(text, c->in_len, "\n\n", 2);

	if (!end)
		return 0;
	*end = 0;
	if (sscanf(text, "%7[A-Z] %15[^ ?\r\n]", method, path) != 2)
		answer(s, c, "400 Bad Request", TEXT, "Malformed HTTP request.\n");
	else if (strcmp(method, "GET") && strcmp(method, "HEAD"))
		answer(s, c, "405 Method Not Allowed", TEXT, "Metrics can only be read.\n");
	else if (!strcmp(path, "/livez"))
		answer(s, c, "200 OK", TEXT, "ok\n");
	else if (!strcmp(path, "/readyz"))
		probe_readiness(m, c);
	else if (strcmp(path, "/metrics"))
		answer(s, c, "404 Not Found", TEXT, "See /metrics, /livez and /readyz.\n");
	else
		page(m, c, strcasestr(text, OPEN_METRICS));
	*end = '\n';
	c->ends = !c->deferred;
	return c->deferred ? 0 : c->in_len;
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
