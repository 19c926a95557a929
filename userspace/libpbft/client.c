// SPDX-License-Identifier: GPL-2.0
/* Opens and closes a client, and tells the program what it knows. */
#include <errno.h>
#include <stdlib.h>

#include "client_priv.h"
#include "core/base/report.h"

_Static_assert(PBFT_FIRST_CLIENT_ID == PBFT_CLIENT_ID_MIN && PBFT_LAST_CLIENT_ID == PBFT_CLIENT_ID_MAX,
	       "the public range of client ids must match the core's");

/* A caller that asks once a second has reports that are younger than this. */
#define SHARE_REPORT_AGE	(3 * NSEC_PER_SEC)

static void connect_layers(struct pbft_client *c, struct pbft_transport *t)
{
	c->audit.accept = &c->accept;
	c->audit.calling = &t->calls.calling;
	c->session.channel = &c->channel;
	c->session.accept = &c->accept;
	c->session.pool = &t->sessions;
	c->flow.accept = &c->accept;
	c->flow.channel = &c->channel;
	c->flow.audit = &c->audit;
	c->flow.session = &c->session;
	c->flow.stats = &c->stats;
	pbft_flow_init(&c->flow);
	c->queue.flow = &c->flow;
	c->queue.calls = &t->calls;
	c->queue.stats = &c->stats;
	c->queue.expires = U64_MAX;
}

int pbft_client_open_on(struct pbft_client **client, struct pbft_transport *t, u32 id,
			const u8 private_key[32])
{
	struct pbft_client *c;
	int ret;

	if (!client || !t || !private_key)
		return -EINVAL;
	if (!pbft_transport_claim(t))
		return -ESTALE;
	c = calloc(1, sizeof(*c));
	if (!c)
		return -ENOMEM;
	INIT_LIST_HEAD(&c->active);
	INIT_LIST_HEAD(&c->closed);
	connect_layers(c, t);
	ret = pbft_channel_open(&c->channel, &t->port, id, private_key) ?: pbft_transport_attach(t, c) ?:
	      pbft_client_reserve(c, t->port.wire.n) ?: pbft_client_follow(c, private_key) ?:
	      pbft_subclient_begin(&c->session);
	if (ret) {
		pbft_client_free(c);
		return ret;
	}
	pbft_session_renew(&c->session, now_ns());
	*client = c;
	return 0;
}

int pbft_client_open(struct pbft_client **client, const struct pbft_cluster *cluster, u32 id,
		     const u8 private_key[32])
{
	struct pbft_transport *t;
	int ret;

	if (!client || !cluster || !private_key)
		return -EINVAL;
	ret = pbft_transport_create(&t, cluster, PBFT_TRANSPORT_SINGLE);
	if (ret)
		return ret;
	ret = pbft_client_open_on(client, t, id, private_key);
	/*
	 * Closing a transport frees it only once it has no clients. So @t lives until the new
	 * client is closed, or is freed now if opening the client has failed.
	 */
	pbft_transport_close(t);
	return ret;
}

/*
 * A daemon is a client of its own cluster. A firewall may admit nothing but the replicas' port, so
 * these two let it do without answers from other machines to an ephemeral port.
 */
void pbft_client_trust(struct pbft_client *c, u32 replica)
{
	c->accept.trusted = BIT_ULL(replica);
}

int pbft_client_bind(struct pbft_client *c, const struct sockaddr_storage *addr, socklen_t len)
{
	const int rc = pbft_port_rebind(&c->transport->port, addr, len);

	pbft_client_restart(c, now_ns());
	return rc;
}

/*
 * Close @c and cancel its operations. If we are called from a callback, the event loop may still be
 * using @c, so leave it on t->closed for the loop to free.
 */
void pbft_client_close(struct pbft_client *c)
{
	struct pbft_transport *t;

	if (!c || c->closing)
		return;
	t = c->transport;
	c->closing = true;
	pbft_queue_end(&c->queue, -ECANCELED);
	list_add_tail(&c->closed, &t->closed);
	if (!t->calls.calling)
		pbft_transport_sweep(t);
}

/* ---- what a client knows ---------------------------------------------------------------- */

u32 pbft_client_outstanding(const struct pbft_client *c)
{
	return c ? c->queue.owed : 0;
}

int pbft_client_get_stats(const struct pbft_client *c, struct pbft_client_stats *st, size_t size)
{
	struct pbft_client_stats all;

	if (!c || !st)
		return -EINVAL;
	all = c->stats;
	all.view = c->accept.view;
	all.rtt = c->flow.srtt;
	memset(st, 0, size);
	memcpy(st, &all, min(size, sizeof(all)));
	return 0;
}

u64 pbft_client_store_limit(struct pbft_client *c)
{
	u64 limit;

	if (!c || c->queue.stale || !pbft_transport_claim(c->transport))
		return 0;
	limit = pbft_session_reported_by_quorum(&c->session, offsetof(struct pbft_report, state_limit));
	pbft_session_ask_reports(&c->session, now_ns(), now_ns());
	pbft_port_flush(&c->transport->port);
	return limit;
}

bool pbft_client_waits_for_share(struct pbft_client *c)
{
	const u64 now = now_ns();

	if (!c || c->queue.stale || !pbft_transport_claim(c->transport))
		return false;
	pbft_session_ask_reports(&c->session, now, now);
	pbft_port_flush(&c->transport->port);
	return pbft_session_is_held_back(&c->session, now - min(now, SHARE_REPORT_AGE));
}

const struct pbft_cluster *pbft_client_cluster(const struct pbft_client *c)
{
	return c->channel.cluster;
}

const u8 *pbft_client_public_key(const struct pbft_client *c)
{
	return c->channel.public_key;
}

int pbft_client_secret(const struct pbft_client *c, const struct pbft_node *peer, u8 secret[32])
{
	return pbft_shared_secret(secret, c->channel.private_key, peer->public_key);
}

u32 pbft_client_read_max(const struct pbft_client *c)
{
	if (!c)
		return 0;
	return c->accept.read_only ? read_op_max(c->channel.cluster) : PBFT_OP_MAX;
}

u32 pbft_client_bulk_window(const struct pbft_client *c)
{
	return c->flow.bulk.bytes;
}

u64 pbft_client_last_batch(const struct pbft_client *c)
{
	return c->flow.batch;
}

u64 pbft_client_reversions(const struct pbft_client *c)
{
	return c->stats.reverted;
}

bool pbft_client_in_callback(const struct pbft_client *c)
{
	return c->transport->calls.calling;
}
