// SPDX-License-Identifier: GPL-2.0
/*
 * The implicit clients through which voters vote on the store's size limit. The cluster file does
 * not list them.
 */
#include <errno.h>

#include "cluster.h"
#include "lib/crypto/crypto.h"

bool pbft_cluster_uses_limit_ids(const struct pbft_cluster *c)
{
	for (u32 i = 0; i < c->n_clients; i++)
		if (pbft_is_limit_id(c->clients[i].id) && !c->clients[i].relay)
			return true;
	return false;
}

const char *pbft_cluster_check_limit_clients(const struct pbft_cluster *c)
{
	enum pbft_mac_kind mac;

	if (!pbft_mac_by_name(&mac, c->mac))
		return "only the module implements the cluster's MAC algorithm (the setting Mac)";
	if (pbft_cluster_uses_limit_ids(c))
		return "a client in the cluster file has an id that is reserved for the daemons";
	return NULL;
}

int pbft_cluster_add_limit_clients(struct pbft_cluster *c)
{
	struct pbft_node *all;

	if (pbft_cluster_check_limit_clients(c))
		return -EOPNOTSUPP;
	all = reallocarray(c->clients, c->n_clients + c->n_replicas, sizeof(*all));
	if (!all)
		return -ENOMEM;
	c->clients = all;
	for (u32 id = 0; id < c->n_replicas; id++) {
		struct pbft_node *node = &all[c->n_clients++];

		*node = (struct pbft_node){ .id = pbft_limit_id(c->cfg.epoch, id), .relay = true };
		memcpy(node->public_key, c->replicas[id].public_key, sizeof(node->public_key));
	}
	qsort(all, c->n_clients, sizeof(*all), pbft_node_by_id);
	c->limit_clients = true;
	return 0;
}

void pbft_cluster_hide_limit_clients(struct pbft_cluster *c)
{
	u32 kept = 0;

	for (u32 i = 0; i < c->n_clients; i++) {
		const struct pbft_node *node = &c->clients[i];
		const u32 voter = node->id % PBFT_N_MAX;

		if (voter < c->n_replicas && node->id == pbft_limit_id(c->cfg.epoch, voter) &&
		    !memcmp(node->public_key, c->replicas[voter].public_key, sizeof(node->public_key)))
			c->limit_clients = true;
		else
			c->clients[kept++] = *node;
	}
	c->n_clients = kept;
}
