// SPDX-License-Identifier: GPL-2.0
/* Reports and configures a userspace replica in the same form as an instance in the kernel. */
#include <errno.h>
#include <stdio.h>
#include "user.h"
#include "lib/config/resolve.h"
#include "lib/log/log.h"

void pbft_user_status(struct user *u, struct pbft_nl_status *out)
{
	struct pbft_xfer_progress p;
	struct pbft_difference d;
	struct pbft_status st;

	pbft_replica_status(u->replica, &st);
	*out = (struct pbft_nl_status){
		.self = u->b.self, .state = st.stopped ? PBFT_STATE_STOPPED : PBFT_STATE_UP,
		.flags = st.pending * PBFT_F_PENDING | st.mute * PBFT_F_MUTE | st.bound * PBFT_F_BOUND |
			 st.fetching * PBFT_F_FETCHING | u->opts->genesis * PBFT_F_GENESIS |
			 st.asking * PBFT_F_ASKING,
		.view = st.view, .primary = st.primary, .stable = st.h, .committed = st.last_committed,
		.head = { .seq = st.head.seq, .time = st.head.time }, .checkpoint = st.checkpoint,
		.fetch_target = st.fetch_target, .pending = st.pending_requests, .memory = st.memory,
		.recover_point = st.recover_point, .recover_view = st.recover_view,
		.key_id = u->b.generation, .recovery = u->recovery,
	};
	snprintf(out->reason, sizeof(out->reason), "%s", st.reason ?: "");
	memcpy(out->head.chain, st.head.chain.b, PBFT_DIGEST_LEN);
	memcpy(out->checkpoint_digest, st.checkpoint_app.b, PBFT_DIGEST_LEN);
	/*
	 * u->b.app may still be NULL, because replaying the journal can start a state transfer
	 * before the application has attached to the replica.
	 */
	if (st.fetching && u->b.app && pbft_app_progress(u->b.app, &p)) {
		out->fetch_done = p.done;
		out->fetch_total = p.total;
	}
	if (pbft_config_differs(pbft_replica_core(u->replica), &d))
		snprintf(out->differs, sizeof(out->differs), "replica %u has %s = %llu, this one %llu",
			 d.peer, d.setting, (unsigned long long)d.theirs, (unsigned long long)d.ours);
}

/* Append a counter to @counters, or omit it if memory runs out. */
static void add_counter(struct pbft_nl_counters *counters, const char *name, u64 value)
{
	struct pbft_nl_counter *c = pbft_nl_counter_add(counters);

	if (!c)
		return;
	snprintf(c->name, sizeof(c->name), "%s", name);
	c->value = value;
}

static const struct pbft_replica_stats *user_stats(struct user *u)
{
	pbft_replica_stats(u->replica, &u->stats);
	return &u->stats;
}

static void add_counters(struct user *u, struct pbft_nl_counters *to)
{
	const struct pbft_counters *c = pbft_replica_counters(u->replica);
	const struct pbft_replica_stats *s = user_stats(u);
	const struct {
		const char *name;
		u64 value;
	} list[] = {
		{ "rx_packets", s->rx_packets }, { "rx_bytes", s->rx_bytes },
		{ "tx_packets", s->tx_packets }, { "tx_bytes", s->tx_bytes },
		{ "rx_calls", s->rx_calls }, { "rx_joined", s->rx_joined },
		{ "tx_calls", s->tx_calls }, { "tx_joined", s->tx_joined },
		{ "tx_apart", s->tx_apart },
		{ "gso", s->gso }, { "gro", s->gro },
		{ "tx_errors", s->tx_errors },
		{ "tx_no_address", s->tx_no_address },
		{ "hellos", s->hellos }, { "hello_stale", s->hellos_old },
		{ "inner_bad", s->inner_bad },
	};
	const char *counter;
	char name[32];
	u64 value;
	u32 i;

	for (i = 0; (counter = pbft_counter(c, i, &value)); i++)
		add_counter(to, counter, value);
	for (i = 0; i < ARRAY_SIZE(list); i++)
		add_counter(to, list[i].name, list[i].value);
	for (i = PBFT_OK + 1; i < PBFT_DROP_MAX; i++) {
		snprintf(name, sizeof(name), "drop_%s", pbft_drop_name(i));
		add_counter(to, name, s->drops[i]);
	}
}

static void add_peer(struct user *u, struct pbft_nl_instance *in, struct pbft_node *node)
{
	struct pbft_replica_node seen;
	struct pbft_nl_peer *p;

	if (!pbft_replica_node(u->replica, node->id, &seen))
		return;
	memcpy(&node->endpoint, seen.addr, seen.addr_len);
	node->endpoint_len = seen.addr_len;
	p = &in->peers[in->n_peers++];
	p->id = node->id;
	p->key_id = seen.generation;
	if (seen.received)
		add_counter(&p->counters, "rx", seen.received);
	if (seen.evidence.contradictions)
		add_counter(&p->counters, "contradictions", seen.evidence.contradictions);
	if (seen.evidence.wrong_checkpoints)
		add_counter(&p->counters, "wrong_checkpoints", seen.evidence.wrong_checkpoints);
}

struct pbft_nl_instance *pbft_user_instance(struct pbft_backend *b)
{
	struct pbft_nl_instance *in = calloc(1, sizeof(*in));
	struct user *u = to_user(b);
	const struct pbft_cluster *c = u->cluster;
	struct sockaddr_storage addr[PBFT_N_MAX];
	struct pbft_replica_journal j;

	if (!in)
		return NULL;
	in->cluster = *c;
	in->cluster.clients = calloc(c->n_clients + 1, sizeof(*c->clients));
	in->peers = calloc(c->n_replicas + c->n_clients, sizeof(*in->peers));
	if (!in->cluster.clients || !in->peers) {
		pbft_nl_instance_free(in);
		return NULL;
	}
	pbft_cluster_addresses(c, addr);
	in->cluster.replicas[b->self].endpoint = addr[b->self];
	for (u32 i = 0; i < c->n_replicas; i++)
		add_peer(u, in, &in->cluster.replicas[i]);
	for (u32 i = 0; i < c->n_clients; i++) {
		in->cluster.clients[i] = c->clients[i];
		add_peer(u, in, &in->cluster.clients[i]);
	}
	pbft_cluster_hide_limit_clients(&in->cluster);
	pbft_user_status(u, &in->st);
	memcpy(in->public_key, c->replicas[b->self].public_key, sizeof(in->public_key));
	add_counters(u, &in->counters);
	pbft_replica_journal(u->replica, &j);
	in->journal = (struct pbft_nl_journal){
		.mode = j.mode, .flags = j.flags, .size = j.stats.size, .used = j.stats.used,
		.records = j.stats.records, .frames = j.stats.frames, .syncs = j.stats.syncs,
		.bytes = j.stats.bytes, .compactions = j.stats.compactions, .replayed = j.replayed,
	};
	return in;
}

/* Give the replica the peers and clients of @c, which is consumed even on failure. */
static int set_nodes(struct user *u, struct pbft_cluster *c)
{
	const int rc = pbft_replica_set_nodes(u->replica, u->cluster, c);

	if (!rc)
		swap(u->cluster, c);
	pbft_cluster_close(c);
	return rc;
}

int pbft_user_add_limit_clients(struct pbft_backend *b)
{
	struct user *u = to_user(b);
	struct pbft_cluster *c = NULL;
	int rc;

	if (u->cluster->limit_clients)
		return 0;
	rc = pbft_cluster_copy(&c, u->cluster, NULL, 0) ?: pbft_cluster_add_limit_clients(c);
	if (!rc)
		return set_nodes(u, c);
	pbft_cluster_close(c);
	return rc;
}

static int replace_cluster(struct user *u, struct pbft_cluster *c, char *err, size_t errlen)
{
	int rc = pbft_cluster_check_key_leak(u->cluster, c, u->b.self, err, errlen) ?:
		 pbft_cluster_check_reload(u->cluster, c, u->b.self, err, errlen);

	if (rc) {
		pbft_cluster_close(c);
		return rc;
	}
	/*
	 * Voters vote on the store's size limit under reserved client ids. Carry those ids over to
	 * the new configuration. If that fails, pbft_user_add_limit_clients() adds them later.
	 */
	if (u->cluster->limit_clients)
		pbft_cluster_add_limit_clients(c);
	rc = set_nodes(u, c);
	if (rc) {
		snprintf(err, errlen, "%s", rc == -ENOSPC ?
			 "the client table cannot grow while up: bring it down first" :
			 "no memory for the clients");
		return rc;
	}
	u->b.uses_limit_ids = pbft_cluster_uses_limit_ids(c);
	u->b.uses_subclient_ids = pbft_cluster_uses_subclient_ids(c);
	pbft_log(LOG_INFO, "the configuration is reloaded: %u clients", pbft_cluster_clients(c));
	return 0;
}

int pbft_user_set(struct user *u, struct pbft_cluster *c, char *err, size_t errlen)
{
	if (!u->cluster->n_admins && !pbft_cluster_has_member_clients(c))
		return replace_cluster(u, c, err, errlen);
	pbft_cluster_close(c);
	snprintf(err, errlen, PBFT_LIVE_TEXT);
	return -EBUSY;
}

int pbft_user_set_agreed(struct pbft_backend *b, const struct pbft_cluster *c, char *err,
			 size_t errlen)
{
	struct pbft_cluster *copy;

	return pbft_cluster_copy(&copy, c, err, errlen) ?:
		       replace_cluster(to_user(b), copy, err, errlen);
}

int pbft_user_reload(struct pbft_backend *b, char *err, size_t errlen)
{
	struct pbft_cluster *c;

	return pbft_cluster_open(&c, to_user(b)->opts->cluster_path, err, errlen) ?:
	       pbft_user_set(to_user(b), c, err, errlen);
}
