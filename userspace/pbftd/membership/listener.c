// SPDX-License-Identifier: GPL-2.0
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <unistd.h>

#include "listener.h"
#include "lib/util/stream_server.h"

/* Added to the listener thread's nice value once it serves open clients or the ledger. */
#define NICE	10

struct pbft_listener {
	struct pbft_listener *next;
	struct sockaddr_storage at;
	const char *dir;
	struct pbft_frontend *frontend;
	struct pbft_clone_check *clone;
	struct pbft_notary *notary;
	struct pbft_server server;
	pthread_t thread;
	int stop;
	bool niced;
};

/* Keep unauthenticated peers from slowing the replica. On Linux the nice value is per thread. */
static void lower_priority(struct pbft_listener *d)
{
	if (!d->niced)
		setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + NICE);
	d->niced = true;
}

static size_t open_client(struct pbft_listener *d, struct pbft_connection *c)
{
	struct pbft_open_answer a;
	const int done = pbft_frontend_answer(d->frontend, c->in, c->in_len, now_ns(), &a);

	c->ends = done < 0;
	if (done <= 0)
		return 0;
	pbft_server_send(&d->server, c, &a, pbft_open_answer_len(&a));
	return done;
}

static size_t open_client_encrypted(struct pbft_listener *d, struct pbft_connection *c)
{
	struct pbft_open_encrypted_answer a;
	const int done = pbft_frontend_answer_encrypted(d->frontend, c->in, c->in_len, now_ns(), &a);

	c->ends = done < 0;
	if (done <= 0)
		return 0;
	pbft_server_send(&d->server, c, &a, pbft_open_encrypted_answer_len(&a));
	return done;
}

_Static_assert(sizeof(struct pbft_greeting) <= sizeof(struct pbft_open_encrypted_query),
	       "a greeting must fit into a connection's buffer");

static size_t greeting(struct pbft_listener *d, struct pbft_connection *c)
{
	struct pbft_greeting g;

	if (c->in_len < sizeof(g))
		return 0;
	memcpy(&g, c->in, sizeof(g));
	if (pbft_clone_answer(d->clone, &g))
		pbft_server_send(&d->server, c, &g, sizeof(g));
	c->ends = true;
	return c->in_len;
}

static size_t sign(struct pbft_listener *d, struct pbft_connection *c)
{
	u8 signature[PBFT_SIGNATURE_LEN];

	if (c->in_len < sizeof(struct pbft_sign_request))
		return 0;
	lower_priority(d);
	pbft_notary_sign(d->notary, (const void *)c->in, signature);
	pbft_server_send(&d->server, c, signature, sizeof(signature));
	return sizeof(struct pbft_sign_request);
}

static size_t send_snapshot(struct pbft_listener *d, struct pbft_connection *c)
{
	if (c->in_len < sizeof(struct pbft_save_request))
		return 0;
	lower_priority(d);
	pbft_notary_send(d->notary, (const void *)c->in, c->fd);
	c->ends = true;
	return c->in_len;
}

static size_t request(struct pbft_server *server, struct pbft_connection *c)
{
	struct pbft_listener *d = container_of(server, struct pbft_listener, server);
	struct pbft_cert *s;
	const __le32 none = 0;

	if (c->in_len < sizeof(struct pbft_cert_id))
		return 0;
	if (!memcmp(c->in, PBFT_OPEN_ASK_MAGIC, strlen(PBFT_OPEN_ASK_MAGIC)))
		return open_client(d, c);
	if (!memcmp(c->in, PBFT_OPEN_ENCRYPTED_MAGIC, strlen(PBFT_OPEN_ENCRYPTED_MAGIC)))
		return open_client_encrypted(d, c);
	if (!memcmp(c->in, PBFT_GREETING_MAGIC, strlen(PBFT_GREETING_MAGIC)))
		return greeting(d, c);
	if (!memcmp(c->in, PBFT_SIGN_MAGIC, strlen(PBFT_SIGN_MAGIC)))
		return sign(d, c);
	if (!memcmp(c->in, PBFT_SAVE_MAGIC, strlen(PBFT_SAVE_MAGIC)))
		return send_snapshot(d, c);
	s = pbft_stored_cert(d->dir, *(const struct pbft_cert_id *)c->in);
	if (s)
		pbft_server_send(server, c, s, le32_to_cpu(s->len));
	else
		pbft_server_send(server, c, &none, sizeof(none));
	free(s);
	c->ends = true;
	return c->in_len;
}

static void *serve(void *arg)
{
	struct pbft_listener *d = arg;
	struct pollfd p[] = { { .fd = d->server.fd, .events = POLLIN },
			      { .fd = d->stop, .events = POLLIN } };

	while (poll(p, ARRAY_SIZE(p), -1) < 0 || !p[1].revents) {
		if (!d->niced && pbft_frontend_is_open(d->frontend))
			lower_priority(d);
		pbft_server_poll(&d->server);
	}
	return NULL;
}

static int begin(struct pbft_listener *d)
{
	const int seconds = 5, bytes = PBFT_CERT_MAX;
	int rc;

	d->server.request = request;
	d->server.request_max = sizeof(struct pbft_open_encrypted_query);
	rc = pbft_server_listen(&d->server, &d->at);
	if (rc)
		return rc;
	/*
	 * Accept a connection only once its request has arrived, and buffer the whole answer, so
	 * that the connection occupies a slot only briefly.
	 */
	setsockopt(d->server.listener, IPPROTO_TCP, TCP_DEFER_ACCEPT, &seconds, sizeof(seconds));
	setsockopt(d->server.listener, SOL_SOCKET, SO_SNDBUF, &bytes, sizeof(bytes));
	d->stop = eventfd(0, EFD_CLOEXEC);
	rc = d->stop < 0 ? -errno : -pthread_create(&d->thread, NULL, serve, d);
	if (rc && d->stop >= 0)
		close(d->stop);
	if (rc)
		pbft_server_close(&d->server);
	return rc;
}

static int add(struct pbft_listeners *listeners, const char *dir, const struct sockaddr_storage *at)
{
	struct pbft_listener *d = malloc(sizeof(*d));
	int rc;

	if (!d)
		return -ENOMEM;
	*d = (struct pbft_listener){
		.next = listeners->first, .at = *at, .dir = dir, .frontend = &listeners->frontend,
		.clone = &listeners->clone, .notary = &listeners->notary,
	};
	rc = begin(d);
	if (rc)
		free(d);
	else
		listeners->first = d;
	return rc;
}

static void remove_at(struct pbft_listener **link)
{
	struct pbft_listener *d = *link;

	*link = d->next;
	eventfd_write(d->stop, 1);
	pthread_join(d->thread, NULL);
	close(d->stop);
	pbft_server_close(&d->server);
	free(d);
}

/* Listen at @at. For a wildcard address, first close our listeners that would block its port. */
static int listen_at(struct pbft_listeners *listeners, const char *dir,
		     const struct sockaddr_storage *at)
{
	struct pbft_listener **link = &listeners->first;
	struct sockaddr_storage replaced = { 0 };
	int rc;

	for (const struct pbft_listener *d = *link; d; d = d->next)
		if (pbft_address_covers(&d->at, at))
			return 0;
	while (*link) {
		if (pbft_address_covers(at, &(*link)->at)) {
			replaced = (*link)->at;
			remove_at(link);
		} else {
			link = &(*link)->next;
		}
	}
	rc = add(listeners, dir, at);
	if (rc && replaced.ss_family)
		add(listeners, dir, &replaced);
	return rc;
}

int pbft_listener_open(struct pbft_listeners *listeners, struct pbft_node_config *p,
		       const struct pbft_cluster *c)
{
	const struct pbft_node *self = pbft_cluster_serial(c, p->self->serial);
	char where[PBFT_ENDPOINT_TEXT_LEN];
	struct sockaddr_storage at;
	int rc = pbft_node_listen(p, c, c == p->cluster ? p->self : self, &at);

	if (rc)
		return rc;
	rc = listen_at(listeners, p->dir, &at);
	pbft_endpoint_to_text(where, &at);
	if (rc)
		snprintf(p->err, sizeof(p->err), "cannot listen on %s by TCP: %s", where,
			 strerror(-rc));
	return rc;
}

void pbft_listeners_close(struct pbft_listeners *listeners)
{
	while (listeners->first)
		remove_at(&listeners->first);
	pbft_clone_end(&listeners->clone);
}
