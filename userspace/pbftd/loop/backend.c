// SPDX-License-Identifier: GPL-2.0
/* Datagrams and health queries that work with either backend. */
#include "backend.h"

void pbft_peers_send(struct pbft_backend *b, u64 peers, const void *data, u32 len)
{
	for_each_replica(id, peers)
		b->ops->peer_send(b, id, data, len);
}

struct pbft_health_query *pbft_backend_query_health(struct pbft_backend *b)
{
	struct pbft_health_query *v = malloc(sizeof(*v));

	if (v && b->ops->query_health(b, v, true))
		return v;
	free(v);
	return NULL;
}

bool pbft_backend_any_alive(struct pbft_backend *b, u64 voters)
{
	struct pbft_health_query *v = pbft_backend_query_health(b);
	bool heard = !v;

	for_each_replica(id, voters)
		heard = heard || pbft_health_receivers(v, id);
	free(v);
	return heard;
}
