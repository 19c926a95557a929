// SPDX-License-Identifier: GPL-2.0
/* The public API of the cluster file, for programs to which struct pbft_cluster is opaque. */
#include <errno.h>
#include <stdlib.h>

#include "core/base/quorum.h"
#include "core/base/subclient.h"
#include "cluster.h"

/* Pass @c to the caller if @ret, the result of loading it, is 0. Otherwise free it. */
static int finish_open(struct pbft_cluster **cluster, struct pbft_cluster *c, int ret)
{
	if (ret)
		free(c);
	else
		*cluster = c;
	return ret;
}

int pbft_cluster_open(struct pbft_cluster **cluster, const char *path, char *err, size_t errlen)
{
	struct pbft_cluster *c;

	if (!cluster || !path)
		return -EINVAL;
	c = malloc(sizeof(*c));
	return c ? finish_open(cluster, c, pbft_cluster_load(c, path, err, err ? errlen : 0)) :
		   -ENOMEM;
}

int pbft_cluster_open_text(struct pbft_cluster **cluster, const char *name, const char *text,
			   char *err, size_t errlen)
{
	struct pbft_cluster *c;

	if (!cluster || !name || !text)
		return -EINVAL;
	c = malloc(sizeof(*c));
	return c ? finish_open(cluster, c,
			       pbft_cluster_parse(c, name, text, err, err ? errlen : 0)) :
		   -ENOMEM;
}

int pbft_cluster_copy(struct pbft_cluster **copy, const struct pbft_cluster *c, char *err,
		      size_t errlen)
{
	char *text = pbft_cluster_text(c), why[256] = ": out of memory";
	int rc = text ? pbft_cluster_open_text(copy, "", text, why, sizeof(why)) : -ENOMEM;

	free(text);
	/* Drop the line number from the error message, because it refers to no real file. */
	if (rc)
		snprintf(err, errlen, "%s", strchr(why, ' ') + 1);
	return !rc || rc == -ENOMEM ? rc : -EINVAL;
}

void pbft_cluster_close(struct pbft_cluster *cluster)
{
	if (cluster)
		pbft_cluster_free(cluster);
	free(cluster);
}

u32 pbft_cluster_replicas(const struct pbft_cluster *cluster)
{
	return cluster ? cluster->n_replicas : 0;
}

u64 pbft_cluster_id(const struct pbft_cluster *cluster)
{
	return cluster ? cluster->cfg.cluster : 0;
}

u32 pbft_cluster_faults(const struct pbft_cluster *cluster)
{
	const struct pbft_voters *v = cluster ? PBFT_VOTERS(&cluster->cfg) : NULL;

	return v ? pbft_any_within(v, pbft_all_voters(v), v->faults) : 0;
}

int pbft_cluster_client_id(const struct pbft_cluster *cluster, const u8 public_key[32], u32 *id)
{
	const struct pbft_node *node;

	if (!cluster || !public_key || !id)
		return -EINVAL;
	node = pbft_cluster_by_key(cluster, public_key);
	if (!node || node->id < PBFT_CLIENT_ID_MIN)
		return -ENOENT;
	*id = node->id;
	return 0;
}

int pbft_cluster_is_shareable(const struct pbft_cluster *cluster, u32 id)
{
	return cluster && pbft_has_subclients(id) && !pbft_cluster_uses_subclient_ids(cluster);
}

int pbft_cluster_client_named(const struct pbft_cluster *cluster, const char *name, u32 *id)
{
	u32 count = 0, found = 0;

	if (!cluster || !name || !*name || !id)
		return -EINVAL;
	for (const struct pbft_node *n = cluster->clients; n < cluster->clients + cluster->n_clients; n++) {
		if (!n->removed && !strcmp(n->name, name)) {
			found = n->id;
			count++;
		}
	}
	if (count != 1)
		return count ? -ENOTUNIQ : -ENOENT;
	*id = found;
	return 0;
}
