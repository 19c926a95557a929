// SPDX-License-Identifier: GPL-2.0
/* Hosts the health monitor: creates it, and sends and receives its REPORT messages. */
#include <errno.h>
#include <sys/random.h>
#include "shared/release.h"
#include "replica_priv.h"

/*
 * The health monitor's clock. It cannot use r->now, which is not updated during the journal flushes
 * that the monitor has to time.
 */
static u64 clock_of(void *arg)
{
	return now_ns();
}

void rep_health_set_nodes(struct pbft_replica *r, const struct pbft_cluster *c)
{
	struct pbft_host_info *host_info = &r->monitor->host_info;
	u32 i;

	host_info->mac = c->mac;
	host_info->open = c->open_clients;
	host_info->own_key = pbft_key_checksum(r->self, r->public_key);
	host_info->replica_keys = 0;
	host_info->client_keys = 0;
	for (i = 0; i < c->n_replicas; i++)
		host_info->replica_keys += pbft_key_checksum(i, c->replicas[i].public_key);
	for (i = 0; i < c->n_clients; i++)
		host_info->client_keys +=
			pbft_key_checksum(c->clients[i].id, c->clients[i].public_key);
}

int rep_health_init(struct pbft_replica *r, const struct pbft_cluster *c)
{
	struct pbft_host_info host_info = {
		.release = PBFT_RELEASE, .mtu = c->mtu, .recovery = c->recovery,
		.overhead = c->encrypt ? PBFT_CRYPT_OVERHEAD - PBFT_MAC_LEN : 0,
	};

	if (getrandom(&host_info.random, sizeof(host_info.random), 0) < 0)
		return -errno;
	r->monitor = pbft_monitor_new(c->n_replicas, r->self, now_ns(), clock_of, NULL);
	if (!r->monitor)
		return -ENOMEM;
	r->monitor->host_info = host_info;
	rep_health_set_nodes(r, c);
	return 0;
}

/*
 * Send the health REPORT @buf to the replicas in @to, and drop its reference. Do not combine it
 * with other datagrams by GSO, because it must arrive even if the network drops large packets.
 */
static void to_replicas(struct pbft_replica *r, u64 to, struct pbft_buf *buf)
{
	for (u32 i = 0; buf && i < r->wire.n; i++) {
		struct rep_peer *p = &r->replicas[i];

		if (to & BIT_ULL(i) && i != r->self)
			rep_send_direct(r, p, &p->path, buf->data, buf->len);
	}
	pbft_buf_put(buf);
}

static void query_all(struct pbft_replica *r, const struct pbft_reports *out)
{
	to_replicas(r, U64_MAX, out->all[0]);
	to_replicas(r, U64_MAX, out->all[1]);
}

void rep_health_recv(struct pbft_replica *r, struct rep_peer *from, const struct pbft_report *m,
		     const struct pbft_udp_path *path)
{
	struct pbft_reports out = { 0 };

	pbft_report_recv(r->monitor, r->core, r->now, m, &out);
	if (from->id < PBFT_N_MAX) {
		to_replicas(r, BIT_ULL(from->id), out.answer);
		query_all(r, &out);
	} else if (out.answer) {
		rep_send_direct(r, from, path, out.answer->data, out.answer->len);
		pbft_buf_put(out.answer);
	}
}

void rep_health_refused(struct pbft_replica *r, const struct pbft_hdr *h, u32 len,
			enum pbft_drop drop)
{
	struct pbft_reports out = { 0 };

	if (!pbft_monitor_tracks(drop))
		return;
	pbft_report_refused(r->monitor, r->core, r->now, h, len, drop, &out);
	if (out.answer)
		to_replicas(r, BIT_ULL(le32_to_cpu(h->sender)), out.answer);
}

void pbft_replica_health_query(struct pbft_replica *r, struct pbft_health_query *s, bool ask)
{
	struct pbft_reports out = { 0 };
	const u64 now = now_ns();

	s->n = r->wire.n;
	s->self = r->self;
	for (u32 i = 0; i < s->n; i++)
		pbft_report_seen(r->monitor, r->core, now, i, &s->seen[i]);
	memcpy(s->weight, pbft_config_of(r->core)->weight, sizeof(s->weight));
	memcpy(s->times, r->monitor->times, sizeof(s->times));
	if (ask)
		pbft_report_query(r->monitor, r->core, now, &out);
	query_all(r, &out);
}

void pbft_replica_usage(struct pbft_replica *r, const struct pbft_nl_usage *usage)
{
	pbft_monitor_usage(r->monitor, now_ns(), usage);
}
