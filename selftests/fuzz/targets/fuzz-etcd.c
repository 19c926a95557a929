// SPDX-License-Identifier: GPL-2.0
/*
 * Fuzzes one connection of pbft-etcd, from its socket to the requests for the cluster, which a stub
 * answers. The first byte selects how the rest is sent: as it is, as frames of HTTP/2, or as the
 * body of a JSON or gRPC call, whose method the second byte selects. Afterwards the gateway must
 * hold no connection, buffer or watcher.
 */
#include <errno.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "../lib/fuzz.h"
#include "gateway/etcd/gateway.h"
#include "lib/cli/cli.h"

#define PENDING_MAX	64
#define FRAME_MAX	16384

/* The value is large enough for watchers to share its events. */
static const char value[600] = "value";
static const struct pbft_mvcc_kv version = { { "k", 1 }, { value, sizeof(value) }, 2, 3, 2, 7, 0 };

static struct pending {
	pbft_mvcc_done_fn done;
	void *arg;
	u32 type;
} pending[PENDING_MAX];

static struct pbft_mvcc_watch {
	pbft_mvcc_watch_fn fn;
	void *arg;
	s64 updates;
} watches[PENDING_MAX];

static u32 n_pending, n_answers;

/* ---- the stub of libpbft --------------------------------------------------------- */

static u64 touch(const struct pbft_mvcc_request *rq)
{
	u64 sum = fuzz_hash(0, rq->key.data, rq->key.len) +
		fuzz_hash(0, rq->end.data, rq->end.len) +
		  fuzz_hash(0, rq->value.data, rq->value.len);

	for (size_t i = 0; i < rq->n_compares; i++)
		sum += fuzz_hash(0, rq->compares[i].value.data, rq->compares[i].value.len);
	for (size_t i = 0; i < rq->n_success; i++)
		sum += touch(&rq->success[i]);
	for (size_t i = 0; i < rq->n_failure; i++)
		sum += touch(&rq->failure[i]);
	return sum;
}

int pbft_mvcc_submit(struct pbft_mvcc *m, const struct pbft_mvcc_request *rq, u64 timeout,
		     pbft_mvcc_done_fn done, void *arg)
{
	if (n_pending == PENDING_MAX)
		return -ENOMEM;
	pending[n_pending++] = (struct pending){ done, arg, touch(rq) % 8 == 7 ? 0 : rq->type };
	return 0;
}

int pbft_mvcc_start(struct pbft_mvcc_pending **handle, struct pbft_mvcc *m,
		    const struct pbft_mvcc_request *rq, u64 timeout, pbft_mvcc_admit_fn admit,
		    pbft_mvcc_done_fn done, void *arg)
{
	return pbft_mvcc_submit(m, rq, timeout, done, arg);
}

size_t pbft_mvcc_pending_bytes(const struct pbft_mvcc_pending *handle)
{
	return MIB;
}

int pbft_mvcc_watch_open(struct pbft_mvcc_watch **watch, struct pbft_mvcc *m, struct pbft_slice key,
			 struct pbft_slice end, s64 start, u32 flags, pbft_mvcc_watch_fn fn,
			 void *arg)
{
	for (u32 i = 0; i < PENDING_MAX; i++) {
		if (!watches[i].fn) {
			watches[i] = (struct pbft_mvcc_watch){ fn, arg, 0 };
			*watch = &watches[i];
			return 0;
		}
	}
	return -ENOMEM;
}

void pbft_mvcc_watch_close(struct pbft_mvcc_watch *w)
{
	if (w)
		w->fn = NULL;
}

s64 pbft_mvcc_watch_revision(const struct pbft_mvcc_watch *w)
{
	return w->updates;
}

void pbft_mvcc_watch_pause(struct pbft_mvcc_watch *w, bool paused) {}
void pbft_mvcc_watch_sync(struct pbft_mvcc_watch *w, s64 revision) {}
void pbft_mvcc_cancel(struct pbft_mvcc_pending *handle) {}
void pbft_mvcc_readmit(struct pbft_mvcc *m) {}
void pbft_mvcc_response_free(struct pbft_mvcc_response *response) {}
void report_error(const char *fmt, ...) {}

int pbft_client_get_stats(const struct pbft_client *c, struct pbft_client_stats *s, size_t size)
{
	return 0;
}

int pbft_client_standing(const struct pbft_client *c, u32 replica, struct pbft_standing *s, size_t size)
{
	memset(s, 0, size);
	return replica ? -ENOENT : 0;
}

u64 pbft_client_store_limit(struct pbft_client *c)
{
	return 0;
}

bool pbft_client_ignored(const struct pbft_client *c)
{
	return false;
}

bool pbft_client_waits_for_share(struct pbft_client *c)
{
	return false;
}

const char *pbft_client_strerror(int err)
{
	return "an error";
}

const char *pbft_client_explain(struct pbft_client *c, int err)
{
	return "an error";
}

/*
 * Answer all pending requests, and send each watch its next update: first "created", then events,
 * and finally the error PBFT_MVCC_COMPACTED.
 */
static void answer(void)
{
	const struct pbft_mvcc_event event = { version, version };
	const struct pbft_mvcc_response range = {
		.type = PBFT_MVCC_RANGE, .revision = 3, .kvs = (void *)&version, .n_kvs = 1, .count = 1,
	};
	struct pbft_mvcc_response ranges[] = { range, range };

	while (n_pending) {
		const struct pending p = pending[--n_pending];
		struct pbft_mvcc_response res = range;

		res.type = p.type;
		res.succeeded = ++n_answers % 4;
		ranges[1].n_kvs = n_answers % 3 > 0;
		res.responses = ranges;
		res.n_responses = 1;
		p.done(p.arg, p.type ? 0 : -ETIMEDOUT, p.type ? &res : NULL);
	}
	for (struct pbft_mvcc_watch *w = watches; w < watches + PENDING_MAX; w++) {
		const struct pbft_mvcc_update u = { !w->updates, 3, 2, &event, !!w->updates };

		if (w->fn)
			w->fn(w->arg, w->updates++ == 4 ? PBFT_MVCC_COMPACTED : 0, &u);
	}
}

/* ---- the mock etcd client ---- */

static void add_frame(struct buf *b, u8 type, u8 flags, const struct buf *payload)
{
	const u8 head[] = { 0, payload->len >> 8, payload->len, type, flags, 0, 0, 0, 1 };

	buf_add(b, head, sizeof(head));
	buf_add(b, payload->data, payload->len);
}

/*
 * Append a gRPC call as a HEADERS and a DATA frame. The HPACK bytes encode the method POST and the
 * scheme http, followed by literal values for the authority, the path and the content type.
 */
static void add_grpc(struct buf *b, const struct method *m, const u8 *data, size_t size,
		     bool framed)
{
	const u8 prefix[] = { 0, 0, 0, size >> 8, size };
	struct buf p = { 0 };

	buf_printf(&p, "\x83\x86\x01\x01t\x04%c/%s%s/%s\x0f\x10\x10%s",
		   (int)(2 + strlen(method_package(m)) + strlen(m->service) + strlen(m->name)),
		   method_package(m), m->service, m->name, "application/grpc");
	add_frame(b, 1, 4, &p);
	buf_reset(&p);
	buf_add(&p, prefix, framed ? 0 : sizeof(prefix));
	buf_add(&p, data, size);
	add_frame(b, 0, 1, &p);
	buf_free(&p);
}

static void encode(struct buf *b, const u8 *data, size_t size)
{
	static const char preface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0";
	const u32 mode = data[0] % 5;
	const struct method *m;
	u32 count = 0;

	while (methods[count].service)
		count++;
	m = &methods[data[1] % count];
	if (mode == 1)
		buf_printf(b, "POST /v3/%s HTTP/1.1\r\nContent-Length: %zu\r\n\r\n", m->path ?: "",
			   size - 2);
	if (mode >= 2)
		buf_add(b, preface, sizeof(preface) - 1);
	if (mode >= 3)
		add_grpc(b, m, data + 2, size - 2, mode == 4);
	else
		buf_add(b, data + 2, size - 2);
}

static void run(struct gateway *g, int fd)
{
	u8 sink[4096];

	if (!list_empty(&g->conns))
		conn_event(list_first_entry(&g->conns, struct conn, node), EPOLLIN);
	conn_run_ready(g);
	answer();
	watch_tick(g, now_ns());
	watch_report_progress(g);
	health_retry(g);
	while (read(fd, sink, sizeof(sink)) > 0)
		;
}

int LLVMFuzzerTestOneInput(const u8 *data, size_t size)
{
	struct gateway g = {
		.timeout = NSEC_PER_SEC, .monitor = { .service = "mvcc", .send = send_probe },
	};
	struct buf b = { 0 };
	int fds[2];

	if (size < 2 || size > FRAME_MAX - 8)
		return 0;
	g.epoll = epoll_create1(0);
	fuzz_check(!socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), "no socket");
	n_answers = data[1];
	gateway_init(&g);
	conn_add(&g, fds[0], &(struct peer){ .name = "the fuzzer", .local = true }, false);
	encode(&b, data, size);
	/* The input arrives in four parts, and requests may be outstanding at the end. */
	for (size_t i = 0; i < 4 + data[0] / 64u; i++) {
		if (i < 4 && b.len)
			send(fds[1], b.data + b.len * i / 4, b.len * (i + 1) / 4 - b.len * i / 4,
			     MSG_NOSIGNAL);
		run(&g, fds[1]);
	}
	conn_run_ready(&g);
	conn_close_all(&g);
	answer();
	conn_run_ready(&g);
	claims_close(&g);
	fuzz_check(!g.claims && !g.abandoned_bytes, "claims remain");
	fuzz_check(list_empty(&g.conns) && !g.buffers.bytes && !g.buffers.shared && !g.n_calls &&
		   !g.watchers && list_empty(&g.streams),
		   "%u connections, %zu bytes, %u calls and %u watchers remain", g.n_conns,
		   g.buffers.bytes, g.n_calls, g.watchers);
	buf_free(&b);
	close(fds[1]);
	close(g.epoll);
	return 0;
}
