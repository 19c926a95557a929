// SPDX-License-Identifier: GPL-2.0
/* Sets up an instance's health monitor, and receives and sends its REPORTs. */
#include <linux/ktime.h>
#include <linux/random.h>
#include "core/base/relay_ids.h"
#include "tx/backlog.h"
#include "tx/send.h"
#include "shared/release.h"
#include "health.h"

/*
 * Report at most this many dropped datagrams per second to the health monitor, so that a flood
 * cannot hog inst->lock.
 */
#define REFUSED_BURST	256

static u64 clock_of(void *arg)
{
	return ((const struct pbft_instance *)arg)->now;
}

void pbft_health_nodes_changed(struct pbft_instance *inst)
{
	const struct pbft_identity *self = &inst->conf.self;
	struct pbft_nodes *nodes = pbft_instance_nodes(inst);
	u64 own = pbft_key_checksum(self->self, self->public_key), replicas = own, clients = 0;
	bool derived = self->has_key, open = false;
	struct pbft_peer *peer;
	unsigned long id;

	if (!inst->monitor)
		return;
	for (id = 0; id < nodes->n; id++) {
		peer = nodes->replica[id];
		if (!peer)
			continue;
		derived &= peer->derived;
		replicas += pbft_key_checksum(id, peer->public_key);
	}
	xa_for_each(&nodes->clients, id, peer) {
		derived &= peer->derived;
		clients += pbft_key_checksum(id, peer->public_key);
		open |= pbft_is_relay(id) && peer->derived &&
			!memcmp(peer->public_key, self->public_key, sizeof(self->public_key));
	}
	spin_lock_bh(&inst->lock);
	inst->monitor->host_info.open = open;
	inst->monitor->host_info.own_key = derived ? own : 0;
	inst->monitor->host_info.replica_keys = derived ? replicas : 0;
	inst->monitor->host_info.client_keys = derived ? clients : 0;
	spin_unlock_bh(&inst->lock);
}

int pbft_health_init(struct pbft_instance *inst)
{
	const struct pbft_conf *conf = &inst->conf;
	int i;

	inst->monitor = pbft_monitor_new(conf->core.n, conf->self.self, ktime_get_ns(), clock_of, inst);
	if (!inst->monitor)
		return -ENOMEM;
	inst->monitor->host_info = (struct pbft_host_info){
		.release = PBFT_RELEASE, .mac = conf->self.mac, .kernel = true, .mtu = conf->mtu,
		.recovery = conf->recovery, .random = get_random_u64(),
		.overhead = conf->self.encrypt ? PBFT_CRYPT_OVERHEAD - PBFT_MAC_LEN : 0,
	};
	pbft_health_nodes_changed(inst);
	for (i = 0; i < ARRAY_SIZE(inst->refused); i++) {
		ratelimit_state_init(&inst->refused[i], HZ, REFUSED_BURST);
		ratelimit_set_flags(&inst->refused[i], RATELIMIT_MSG_ON_RELEASE);
	}
	return 0;
}

void pbft_health_exit(struct pbft_instance *inst)
{
	kvfree(inst->monitor);
	inst->monitor = NULL;
}

/* ---- REPORTs ------------------------------------------------------------------ */

/* Send @buf, which may be NULL, to the replicas in @to, and drop its reference. */
static void to_replicas(struct pbft_instance *inst, u64 to, struct pbft_buf *buf)
{
	const struct pbft_tx tx = { .buf = buf, .to = to, .auth = PBFT_AUTH_MAC };
	struct socket *sock;

	if (!buf)
		return;
	rcu_read_lock();
	sock = rcu_dereference(inst->sock);
	if (sock && pbft_tx_cost(inst, &tx) > PBFT_TX_BUDGET)
		pbft_backlog_add(inst, &tx);
	else if (sock)
		pbft_transmit(inst, sock, rcu_dereference(inst->nodes), &tx);
	rcu_read_unlock();
	pbft_buf_put(buf);
}

void pbft_health_query_all(struct pbft_instance *inst, const struct pbft_reports *out)
{
	to_replicas(inst, U64_MAX, out->all[0]);
	to_replicas(inst, U64_MAX, out->all[1]);
}

void pbft_health_recv(struct pbft_instance *inst, const struct pbft_rx *rx,
		      const struct pbft_path *from)
{
	struct pbft_reports out = {};
	struct pbft_core *core;
	u64 now;

	core = pbft_lock_core(inst, &now);
	if (core)
		pbft_report_recv(inst->monitor, core, now, (const void *)rx->data, &out);
	pbft_unlock_and_act(inst);
	if (rx->head.sender < PBFT_N_MAX) {
		to_replicas(inst, BIT_ULL(rx->head.sender), out.answer);
		pbft_health_query_all(inst, &out);
		return;
	}
	if (out.answer && from)
		pbft_tx_to(inst, rx->peer, from, out.answer->data, out.answer->len);
	pbft_buf_put(out.answer);
}

bool pbft_health_refused(struct pbft_instance *inst, const struct pbft_rx *rx, enum pbft_drop drop)
{
	const struct pbft_hdr *h = (const void *)rx->data;
	struct pbft_reports out = {};
	struct pbft_core *core;
	u64 now;

	if (!pbft_monitor_tracks(drop) || !__ratelimit(&inst->refused[h->type == PBFT_REPORT]))
		return false;
	core = pbft_lock_core(inst, &now);
	if (core)
		pbft_report_refused(inst->monitor, core, now, h, rx->len, drop, &out);
	pbft_unlock_and_act(inst);
	if (out.answer)
		to_replicas(inst, BIT_ULL(le32_to_cpu(h->sender)), out.answer);
	return true;
}
