// SPDX-License-Identifier: GPL-2.0
/* Opens the daemon's clients of its own cluster, so that they need only the replicas' own ports. */
#include "libpbft/client.h"
#include "own_client.h"

/*
 * A voter reaches its replica at the local address, and needs no other answer. A standby has no
 * replica, so it takes that port for the answers, unless it cannot.
 */
static int open_session(struct pbft_self_client *c, struct pbft_node_config *p, u32 self, u32 id)
{
	const bool has_replica = self < c->cluster->n_replicas && !p->no_endpoint;
	struct pbft_node *node = &c->cluster->replicas[self];
	int err;

	/*
	 * The client must not follow the cluster into the next epoch, in which our key and our ids
	 * may differ. libpbft follows only a cluster that has administrators.
	 */
	c->cluster->n_admins = 0;
	if (has_replica && p->listen.ss_family) {
		node->endpoint = p->listen;
		node->host[0] = 0;
	}
	err = pbft_client_open(&c->session, c->cluster, id, p->key);
	if (!err && has_replica)
		pbft_client_trust(c->session, self);
	else if (!err && !p->no_endpoint && !pbft_node_listen(p, p->cluster, p->self, &p->listen) &&
		 pbft_client_bind(c->session, &p->listen, node->endpoint_len))
		p->listen.ss_family = 0;
	return err;
}

static int close_on_error(struct pbft_self_client *c, int err)
{
	if (err)
		pbft_self_client_close(c);
	return err;
}

int pbft_self_client_open(struct pbft_self_client *c, struct pbft_node_config *p, u32 id)
{
	if (c->session)
		return 0;
	return close_on_error(c, pbft_cluster_copy(&c->cluster, p->cluster, NULL, 0) ?:
				 open_session(c, p, p->self->id, id));
}

/* Get the configuration that the replica runs with, which a reload may have changed. */
static int running_cluster(struct pbft_cluster **c, struct pbft_backend *b)
{
	struct pbft_nl_instance *in = b->ops->instance(b);

	*c = in ? calloc(1, sizeof(**c)) : NULL;
	if (*c)
		swap(**c, in->cluster);
	pbft_nl_instance_free(in);
	return *c ? pbft_cluster_add_limit_clients(*c) : -ENOMEM;
}

int pbft_self_client_open_voter(struct pbft_self_client *c, struct pbft_node_config *p,
				struct pbft_backend *b)
{
	if (c->session)
		return 0;
	return close_on_error(c, running_cluster(&c->cluster, b) ?:
				 open_session(c, p, b->self, pbft_limit_id(b->epoch, b->self)));
}
