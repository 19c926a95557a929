// SPDX-License-Identifier: GPL-2.0
#include "self_client.h"

/* Open a session with c->cluster, unless building that has failed with @err. */
static int open_session(struct pbft_self_client *c, int err, u32 id, const u8 key[32])
{
	if (!err) {
		/*
		 * The client must not follow the cluster into the next epoch, in which our key and
		 * our ids may differ. libpbft follows only a cluster that has administrators.
		 */
		c->cluster->n_admins = 0;
		err = pbft_client_open(&c->session, c->cluster, id, key);
	}
	if (err)
		pbft_self_client_close(c);
	return err;
}

int pbft_self_client_open(struct pbft_self_client *c, const struct pbft_cluster *cluster, u32 id,
			  const u8 key[32])
{
	if (c->session)
		return 0;
	return open_session(c, pbft_cluster_copy(&c->cluster, cluster, NULL, 0), id, key);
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

int pbft_self_client_open_voter(struct pbft_self_client *c, struct pbft_backend *b,
				const u8 key[32])
{
	if (c->session)
		return 0;
	return open_session(c, running_cluster(&c->cluster, b), pbft_limit_id(b->epoch, b->self), key);
}

bool pbft_self_client_poll(struct pbft_self_client *c)
{
	pbft_client_poll(c->session, 0);
	if (!c->failed)
		return false;
	pbft_self_client_close(c);
	return true;
}

void pbft_self_client_close(struct pbft_self_client *c)
{
	pbft_client_close(c->session);
	pbft_cluster_close(c->cluster);
	*c = (struct pbft_self_client){ 0 };
}
