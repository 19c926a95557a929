// SPDX-License-Identifier: GPL-2.0
/* Opens and frees a transport, and keeps the table of its clients. */
#include <errno.h>
#include <stdlib.h>

#include "client_priv.h"

static int open_tables(struct pbft_transport *t, const struct pbft_cluster *cluster, bool shared)
{
	u32 size = 1;

	while (shared && size < cluster->n_clients)
		size *= 2;
	t->by_id = calloc(size, sizeof(struct pbft_client *));
	t->follow = cluster->n_admins ? calloc(1, sizeof(*t->follow)) : NULL;
	return pbft_session_pool_init(&t->sessions, size) ?:
	       t->by_id && (t->follow || !cluster->n_admins) ? 0 : -ENOMEM;
}

static void free_transport(struct pbft_transport *t)
{
	pbft_port_close(&t->port);
	pbft_session_pool_free(&t->sessions);
	if (t->follow) {
		pbft_cert_fetch_end(&t->follow->ask);
		pbft_cluster_close(t->follow->cluster);
	}
	free(t->follow);
	free(t->by_id);
	free(t->owners);
	free(t);
}

/* Fail early, because a missing algorithm would later look like a loss of datagrams. */
static int require_algorithms(const struct pbft_cluster *cluster)
{
	return pbft_crypto_require((cluster->encrypt ? PBFT_NEED_AES_GCM : 0) |
				   (cluster->n_admins ? PBFT_NEED_ED25519 : 0));
}

int pbft_transport_create(struct pbft_transport **transport, const struct pbft_cluster *cluster,
			  u32 flags)
{
	const bool shared = !(flags & PBFT_TRANSPORT_SINGLE);
	struct pbft_transport *t = calloc(1, sizeof(*t));
	int ret;

	if (!t)
		return -ENOMEM;
	INIT_LIST_HEAD(&t->clients);
	INIT_LIST_HEAD(&t->active);
	INIT_LIST_HEAD(&t->closed);
	t->check_at = U64_MAX;
	t->port.fd = -1;
	ret = open_tables(t, cluster, shared) ?: require_algorithms(cluster) ?:
	      pbft_port_open(&t->port, cluster, shared, !(flags & PBFT_TRANSPORT_PLAIN));
	if (ret) {
		free_transport(t);
		return ret;
	}
	*transport = t;
	return 0;
}

int pbft_transport_open(struct pbft_transport **transport, const struct pbft_cluster *cluster,
			u32 flags)
{
	if (!transport || !cluster || (flags & ~PBFT_TRANSPORT_PLAIN))
		return -EINVAL;
	return pbft_transport_create(transport, cluster, flags);
}

void pbft_transport_close(struct pbft_transport *t)
{
	if (!t)
		return;
	t->closing = true;
	if (!t->count)
		free_transport(t);
}

int pbft_transport_get_stats(const struct pbft_transport *t, struct pbft_transport_stats *st,
			     size_t size)
{
	struct pbft_transport_stats all;

	if (!t || !st)
		return -EINVAL;
	all = (struct pbft_transport_stats){
		.gso = t->port.tx.gso,
		.gro = t->port.rx.gro,
		.tx_calls = t->port.tx.stats.calls,
		.tx_packets = t->port.tx.stats.packets,
		.tx_datagrams = t->port.tx.stats.datagrams,
		.rx_calls = t->port.rx.stats.calls,
		.rx_packets = t->port.rx.stats.packets,
		.rx_datagrams = t->port.rx.stats.datagrams,
		.strangers = t->strangers,
	};
	memset(st, 0, size);
	memcpy(st, &all, min(size, sizeof(all)));
	return 0;
}

/* ---- the table of clients --------------------------------------------- */

static struct pbft_client **chain_of(const struct pbft_transport *t, u32 id)
{
	return &t->by_id[id * 0x9e3779b97f4a7c15ull >> 32 & t->sessions.hash_mask];
}

struct pbft_client *pbft_transport_client(const struct pbft_transport *t, u32 id)
{
	struct pbft_client *c = *chain_of(t, id);

	while (c && (c->channel.id != id || c->closing))
		c = c->next_id;
	return c;
}

int pbft_transport_attach(struct pbft_transport *t, struct pbft_client *c)
{
	struct pbft_client **at = chain_of(t, c->channel.id);

	if (pbft_transport_client(t, c->channel.id))
		return -EEXIST;
	c->next_id = *at;
	*at = c;
	list_add_tail(&c->entry, &t->clients);
	t->count++;
	c->transport = t;
	return 0;
}

static void detach(struct pbft_client *c)
{
	struct pbft_transport *t = c->transport;
	struct pbft_client **at = chain_of(t, c->channel.id);

	pbft_subclient_end(&c->session);
	/* Send the queued datagrams, because they point into the client's memory. */
	pbft_port_flush(&t->port);
	while (*at != c)
		at = &(*at)->next_id;
	*at = c->next_id;
	pbft_session_unlink(&c->session);
	list_del(&c->entry);
	list_del_init(&c->active);
	if (!--t->count && t->closing)
		free_transport(t);
}

void pbft_client_free(struct pbft_client *c)
{
	if (c->transport)
		detach(c);
	pbft_queue_free(&c->queue);
	pbft_flow_free(&c->flow);
	pbft_audit_free(&c->audit);
	pbft_channel_close(&c->channel);
	free(c);
}

bool pbft_transport_sweep(struct pbft_transport *t)
{
	bool last = false;

	if (list_empty(&t->closed))
		return false;
	while (!last) {
		struct pbft_client *c = list_first_entry(&t->closed, struct pbft_client, closed);

		list_del_init(&c->closed);
		last = list_empty(&t->closed);
		pbft_client_free(c);
	}
	return true;
}
