// SPDX-License-Identifier: GPL-2.0
#include <errno.h>
#include <unistd.h>

#include "fetch.h"
#include "lib/config/resolve.h"
#include "lib/health/query.h"
#include "save.h"

#define CONNECT_TIME	(3 * NSEC_PER_SEC)
#define ANSWER_TIME	(30 * NSEC_PER_SEC)

static void close_request(struct pbft_cert_fetch *a, u32 id)
{
	close(a->to[id].fd);
	free(a->to[id].answer);
	a->open &= ~BIT_ULL(id);
}

void pbft_cert_fetch_end(struct pbft_cert_fetch *a)
{
	for_each_replica(id, a->open)
		close_request(a, id);
	a->reached = 0;
}

int pbft_dial(const struct pbft_node *node)
{
	const int fd = socket(node->endpoint.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	struct sockaddr_storage to;
	const int one = 1;

	if (fd < 0)
		return -1;
	/*
	 * Without SO_REUSEADDR, our ephemeral port could block a daemon that is about to listen on
	 * that port.
	 */
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one));
	if (pbft_node_address(node, 2 * PBFT_RESOLVE_SILENT, &to) &&
	    (!connect(fd, (const void *)&to, node->endpoint_len) || errno == EINPROGRESS))
		return fd;
	close(fd);
	return -1;
}

void pbft_cert_fetch_from(struct pbft_cert_fetch *a, const struct pbft_cluster *c, u64 who,
			  struct pbft_cert_id cert_id, u64 now)
{
	if (memcmp(&a->cert_id, &cert_id, sizeof(cert_id)))
		pbft_cert_fetch_end(a);
	a->cert_id = cert_id;
	a->active_at = now;
	for (u32 id = 0; id < pbft_cluster_members(c); id++) {
		int fd;

		if (!(who & ~a->open & BIT_ULL(id)))
			continue;
		fd = pbft_dial(&c->replicas[id]);
		if (fd < 0) {
			a->reached &= ~BIT_ULL(id);
			continue;
		}
		a->to[id] = (struct pbft_cert_request){ .fd = fd, .began = now };
		a->open |= BIT_ULL(id);
	}
}

/* Receive until @buf has @len bytes. Return 0, -EAGAIN, or another -errno. */
static int fill(struct pbft_cert_request *q, void *buf, u32 len)
{
	while (q->got < len) {
		const ssize_t n = recv(q->fd, (char *)buf + q->got, len - q->got, 0);

		if (n <= 0)
			return n ? -errno : -EPIPE;
		q->got += n;
	}
	return 0;
}

static int advance_request(struct pbft_cert_request *q, const struct pbft_cert_id *cert_id)
{
	u32 len;
	int rc;

	if (!q->sent && send(q->fd, cert_id, sizeof(*cert_id), MSG_NOSIGNAL) < 0)
		return -errno;
	q->sent = true;
	rc = fill(q, &q->len, sizeof(q->len));
	len = le32_to_cpu(q->len);
	if (rc || !len)
		return rc;
	if (len < sizeof(struct pbft_cert) || len > PBFT_CERT_MAX)
		return -EBADMSG;
	q->answer = q->answer ?: malloc(len);
	if (!q->answer)
		return -ENOMEM;
	memcpy(q->answer, &q->len, sizeof(q->len));
	return fill(q, q->answer, len);
}

struct pbft_cert *pbft_cert_fetch_next(struct pbft_cert_fetch *a, u64 now)
{
	for_each_replica(id, a->open) {
		struct pbft_cert_request *q = &a->to[id];
		const u32 had = q->got;
		const int rc = advance_request(q, &a->cert_id);
		void *s = NULL;

		if (q->got != had)
			a->active_at = now;
		if (rc == -EAGAIN && now - q->began < (q->sent ? ANSWER_TIME : CONNECT_TIME))
			continue;
		a->reached = (a->reached & ~BIT_ULL(id)) | (u64)!rc << id;
		if (!rc && q->answer && pbft_cert_parse(q->answer, q->got, a->cert_id)) {
			s = q->answer;
			q->answer = NULL;
		}
		close_request(a, id);
		if (s)
			return s;
	}
	return NULL;
}

struct pbft_cluster *pbft_cert_fetch_epoch(struct pbft_cert_fetch *a, const struct pbft_cluster *c,
					   u64 now)
{
	struct pbft_cluster *next = NULL;
	struct pbft_cert *s;

	while (!next && (s = pbft_cert_fetch_next(a, now))) {
		pbft_cert_next_epoch(s, c, &next);
		free(s);
	}
	if (next)
		pbft_cluster_save(next, c);
	return next;
}

u64 pbft_cert_fetch_deadline(const struct pbft_cert_fetch *a, u64 now)
{
	return a->open ? now + NSEC_PER_MSEC + (now - a->active_at) / 2 : U64_MAX;
}
