// SPDX-License-Identifier: GPL-2.0
#include <pbft/key.h>
#include <stdio.h>
#include <string.h>

#include "connect.h"

bool login_cluster(struct login *l, struct pbft_cluster **cluster)
{
	const size_t size = sizeof(l->error);

	l->cluster_file = pbft_find_cluster(l->cluster_file, "-c FILE", l->error, size);
	if (!l->cluster_file)
		return false;
	if (l->saved_cluster)
		return !pbft_cluster_open_copy(cluster, l->cluster_file, l->saved_cluster, l->error, size);
	return !pbft_cluster_open(cluster, l->cluster_file, l->error, size);
}

bool login_key(struct login *l)
{
	l->key_file = pbft_find_client_key(l->key_file, "-k FILE", l->error, sizeof(l->error));
	return l->key_file && !pbft_key_load(l->key_file, false, l->key, l->error, sizeof(l->error));
}

static bool check_key(struct login *l, const struct pbft_cluster *cluster, const char *name)
{
	u8 public_key[32];
	char why[256];
	int rc;

	if (pbft_cluster_hides(cluster, l->key, why, sizeof(why))) {
		snprintf(l->error, sizeof(l->error), "%s: %s", name, why);
		return false;
	}
	if (l->id)
		return true;
	rc = pbft_key_public(public_key, l->key);
	if (rc)
		snprintf(l->error, sizeof(l->error), "%s: cannot derive the public key from this private key: %s",
			 l->key_file, strerror(-rc));
	else if (pbft_cluster_client_id(cluster, public_key, &l->id))
		snprintf(l->error, sizeof(l->error), "%s: the key belongs to no client in %s",
			 l->key_file, name);
	return l->id;
}

bool login_client(struct login *l, const struct pbft_cluster *cluster,
		  struct pbft_transport *transport, struct pbft_client **client)
{
	const char *name = l->cluster_file ?: "the cluster file";
	const bool good = check_key(l, cluster, name);
	int rc = 0;

	if (good && !client)
		return true;
	if (good)
		rc = transport ? pbft_client_open_on(client, transport, l->id, l->key) :
				 pbft_client_open(client, cluster, l->id, l->key);
	explicit_bzero(l->key, sizeof(l->key));
	if (rc)
		snprintf(l->error, sizeof(l->error), "cannot open client %u of %s: %s", l->id, name,
			 pbft_client_strerror(rc));
	return good && !rc;
}
