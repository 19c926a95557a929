// SPDX-License-Identifier: GPL-2.0
/* Tests closing a client from a completion callback, either its own or another client's. */
#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <stdlib.h>

#include "../fake-cluster.h"
#include "libpbft/client.h"
#include "lib/util/clock.h"
#include "../tap.h"

/* How long to wait for a step that needs less than a second. */
#define WAIT_MAX	(20 * NSEC_PER_SEC)
/* A second client, which the mock replicas never answer. */
#define OTHER		(FAKE_CLIENT + 1)

static struct fake fk;
static struct pbft_cluster cluster;	/* the cluster of @fk, plus client OTHER */
static u8 other_private[32];
static struct pbft_client *client, *other;
static struct pbft_transport *transport;
static u32 answered, canceled, canceled_in_time;

static void start(void)
{
	struct pbft_node *nodes = calloc(2, sizeof(*nodes));

	fake_init(&fk, false, PBFT_MAC_DEFAULT);
	nodes[0] = fk.client_node;
	nodes[1].id = OTHER;
	cluster = fk.cluster;
	cluster.clients = nodes;
	cluster.n_clients = 2;
	if (pbft_genkey(other_private) || pbft_pubkey(nodes[1].public_key, other_private) ||
	    pbft_transport_open(&transport, &cluster, 0) ||
	    pbft_client_open_on(&client, transport, FAKE_CLIENT, fk.client_private) ||
	    pbft_client_open_on(&other, transport, OTHER, other_private))
		abort();
	answered = 0;
	canceled = 0;
	canceled_in_time = 0;
}

static void finish(void)
{
	free(cluster.clients);
	fake_exit(&fk);
}

static void on_answer(void *arg, int err, u8 status, const void *result, u32 len)
{
	void (*then)(void) = arg;

	answered += !err;
	canceled += err == -ECANCELED;
	if (then)
		then();
}

static void submit(struct pbft_client *c, void (*then)(void))
{
	if (pbft_client_submit(c, "x", 1, 0, on_answer, then))
		abort();
}

static void serve_until_answered(void)
{
	u64 end = now_ns() + WAIT_MAX;

	while (!answered && now_ns() < end) {
		pbft_transport_poll(transport, NSEC_PER_MSEC);
		fake_serve(&fk);
	}
}

static void close_client(void)
{
	pbft_client_close(client);
	canceled_in_time = canceled;
}

static void close_all(void)
{
	pbft_client_close(other);
	pbft_client_close(client);
	pbft_transport_close(transport);
	canceled_in_time = canceled;
}

static void test_own(void)
{
	start();
	submit(client, close_client);
	/* The close cancels this second operation, whose callback then closes the client again. */
	submit(client, close_client);
	submit(other, NULL);
	serve_until_answered();
	ok(answered == 1 && canceled_in_time == 1,
	   "closing a client from its callback cancels its other operations before returning");
	ok(pbft_client_outstanding(other) == 1,
	   "closing a client leaves the operation of another client on its transport pending");
	pbft_client_close(other);
	ok(canceled == 2, "closing a client outside a callback cancels its pending operation");
	pbft_transport_close(transport);
	finish();
}

static void test_everything(void)
{
	int fd;

	start();
	fd = pbft_transport_fd(transport);
	submit(client, close_all);
	submit(client, NULL);
	submit(other, NULL);
	serve_until_answered();
	ok(answered == 1 && canceled_in_time == 2, "a callback closes all clients and the transport");
	ok(fcntl(fd, F_GETFD) < 0 && errno == EBADF, "the socket is closed when the poll returns");
	finish();
}

static void reopen(void)
{
	pbft_client_close(client);
	if (pbft_client_open_on(&client, transport, FAKE_CLIENT, fk.client_private))
		abort();
	answered = 0;
	submit(client, NULL);
}

static void test_again(void)
{
	start();
	submit(client, reopen);
	serve_until_answered();
	ok(answered == 1, "a callback closes its client and opens it again, which gets an answer");
	ok(pbft_client_outstanding(client) == 0,
	   "the reopened client has no outstanding operation");
	close_all();
	finish();
}

/*
 * Closing one client cancels its operation, and that operation's callback closes the other client.
 */
static void test_chain(void)
{
	int fd;

	start();
	fd = pbft_transport_fd(transport);
	submit(other, close_client);
	submit(client, NULL);
	pbft_transport_close(transport);
	pbft_client_close(other);
	ok(canceled == 2, "closing a client runs its callback, which can close another client");
	ok(fcntl(fd, F_GETFD) < 0 && errno == EBADF, "the socket is closed with the last client");
	finish();
}

int main(void)
{
	mallopt(M_PERTURB, 0xa5);	/* overwrite freed memory to expose later uses */
	test_own();
	test_everything();
	test_again();
	test_chain();
	return done_testing();
}
