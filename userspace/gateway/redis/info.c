// SPDX-License-Identifier: GPL-2.0
/*
 * INFO. The sections on keys and memory come from the replicas, and are left out if they do not give
 * them. So a client that sends INFO when it connects succeeds with any role, and during an outage.
 */
#include <inttypes.h>
#include <stdio.h>

#include "gateway.h"

static void add_number(struct buf *text, const char *name, uint64_t v)
{
	buf_printf(text, "pbft_%s:%llu\r\n", name, (unsigned long long)v);
}

static void add_gateway(struct buf *text, struct gateway *f)
{
	struct pbft_client_stats stats;

	pbft_client_stats(f->client, &stats);
	buf_printf(text, "# Server\r\nredis_version:%s\r\nredis_mode:standalone\r\n", REDIS_VERSION);
	buf_printf(text, "\r\n# Clients\r\nconnected_clients:%u\r\nmaxclients:%u\r\n", f->conns,
		   f->conns_max);
	buf_printf(text, "\r\n# Replication\r\nrole:master\r\nconnected_slaves:0\r\n");
	buf_printf(text, "\r\n# Cluster\r\ncluster_enabled:0\r\n");
	buf_printf(text, "\r\n# PBFT\r\n");
	add_number(text, "cluster_up", cluster_is_up(&f->monitor));
	add_number(text, "view", stats.view);
	add_number(text, "operations", stats.completed);
	add_number(text, "unordered_reads", stats.reads);
	add_number(text, "retransmits", stats.retransmits);
	add_number(text, "round_trip_us", stats.rtt / 1000);
}

static void add_bytes(struct buf *text, const char *name, uint64_t bytes)
{
	const char *unit = "BKMGTPE";
	double n = bytes;

	for (; n >= 1024; n /= 1024)
		unit++;
	buf_printf(text, "%s:%" PRIu64 "\r\n%s_human:%.*f%c\r\n", name, bytes, name,
		   *unit == 'B' ? 0 : 2, n, *unit);
}

/* Add the replicas' figures, unless @a is an error. */
static void add_store(struct buf *text, const struct answer *a)
{
	uint64_t keys, expiring, used, limit;
	char reply[128];

	snprintf(reply, sizeof(reply), "%.*s", (int)a->len, (const char *)a->data);
	if (sscanf(reply, "*4 :%" SCNu64 " :%" SCNu64 " :%" SCNu64 " :%" SCNu64, &keys, &expiring,
		   &used, &limit) != 4)
		return;
	buf_printf(text, "\r\n# Memory\r\n");
	add_bytes(text, "used_memory", used);
	add_bytes(text, "maxmemory", limit);
	buf_printf(text, "maxmemory_policy:noeviction\r\n");
	buf_printf(text, "\r\n# Keyspace\r\n");
	if (keys)
		buf_printf(text, "db0:keys=%" PRIu64 ",expires=%" PRIu64 ",avg_ttl=0\r\n", keys,
			   expiring);
}

static void answered(struct conn *c, const struct answer *a)
{
	struct buf text = { 0 };

	c->n = 0;
	add_gateway(&text, c->gateway);
	if (a)
		add_store(&text, a);
	reply_bulk(c, text.data, text.len);
	buf_free(&text);
}

void info_info(struct conn *c)
{
	if (cluster_is_down(&c->gateway->monitor)) {
		answered(c, NULL);
		return;
	}
	op_add_tokens(c, &(struct token){ "info", 4 }, 1, true);
	c->optional = true;
	op_send(c, answered);
}
