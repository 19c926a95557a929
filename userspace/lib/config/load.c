// SPDX-License-Identifier: GPL-2.0
/* Loads and updates the cluster file, and looks up nodes in it. */
#include <errno.h>
#include <pbft/key.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/subclient.h"
#include "cluster.h"
#include "lib/util/file.h"

#define FILE_MAX	(1024 * 1024)

int pbft_cluster_load(struct pbft_cluster *c, const char *path, char *err,
		      size_t errlen)
{
	char *text;
	int rc;

	memset(c, 0, sizeof(*c));
	rc = pbft_file_text(path, FILE_MAX, &text, err, errlen);
	if (rc)
		return rc;
	rc = pbft_cluster_parse(c, path, text, err, errlen);
	free(text);
	if (c->n_admins && !realpath(path, c->path))
		c->path[0] = 0;
	return rc;
}

int pbft_cluster_overwrite(const struct pbft_cluster *c, const char *path)
{
	struct stat sb;
	char *text;
	int rc;

	if (stat(path, &sb) || !S_ISREG(sb.st_mode))
		return 0;
	/* Respect a read-only file even when running as root. */
	if (!(sb.st_mode & 0222) || access(path, W_OK))
		return -EACCES;
	text = pbft_cluster_text(c);
	rc = text ? pbft_file_replace(path, text, strlen(text)) : -ENOMEM;
	free(text);
	return rc ?: 1;
}

bool pbft_cluster_precedes(const struct pbft_cluster *a, const struct pbft_cluster *b)
{
	if (a->cfg.cluster != b->cfg.cluster)
		return false;
	if (a->cfg.epoch != b->cfg.epoch)
		return a->cfg.epoch < b->cfg.epoch;
	if (a->change != b->change)
		return a->change < b->change;
	if (pbft_digest_is_set(&a->fingerprint))
		return pbft_digest_eq(&a->fingerprint, &b->restored.from);
	return pbft_digest_is_set(&b->fingerprint);
}

int pbft_cluster_update(const struct pbft_cluster *c, const char *path)
{
	struct pbft_cluster *old;
	struct stat sb;
	bool earlier;

	if (stat(path, &sb) || !S_ISREG(sb.st_mode) || pbft_cluster_open(&old, path, NULL, 0))
		return 0;
	earlier = pbft_cluster_precedes(old, c);
	pbft_cluster_close(old);
	return earlier ? pbft_cluster_overwrite(c, path) : 0;
}

void pbft_cluster_free(struct pbft_cluster *c)
{
	free(c->clients);
	c->clients = NULL;
	c->n_clients = 0;
}

const struct pbft_node *pbft_cluster_client(const struct pbft_cluster *c, u32 id)
{
	u32 lo = 0, hi = c->n_clients;

	while (lo < hi) {
		u32 mid = lo + (hi - lo) / 2;

		if (c->clients[mid].id == id)
			return &c->clients[mid];
		if (c->clients[mid].id < id)
			lo = mid + 1;
		else
			hi = mid;
	}
	return NULL;
}

const struct pbft_node *pbft_cluster_key_owner(const struct pbft_cluster *c, u32 id)
{
	return pbft_cluster_client(c, id) ?: pbft_cluster_client(c, pbft_subclient_owner(id));
}

bool pbft_cluster_uses_subclient_ids(const struct pbft_cluster *c)
{
	for (u32 i = c->n_clients; i-- && c->clients[i].id >= PBFT_SUBCLIENTS;)
		if (pbft_is_subclient(c->clients[i].id))
			return true;
	return false;
}

int pbft_cluster_hides(const struct pbft_cluster *c, const u8 private_key[32], char *err,
		       size_t errlen)
{
	const struct pbft_node *node;

	if (!c || !private_key)
		return -EINVAL;
	node = pbft_cluster_by_key(c, private_key);
	if (!node)
		return 0;
	snprintf(err, err ? errlen : 0,
		 "the PublicKey of %s %u is the same as this private key: if the private key was pasted there, everybody who has the cluster file knows it, so make a new key pair",
		 node->id < PBFT_CLIENT_ID_MIN ? "replica" : "client", node->id);
	return -EKEYREJECTED;
}

int pbft_cluster_check_key_leak(const struct pbft_cluster *old, const struct pbft_cluster *new,
				u32 self, char *err, size_t errlen)
{
	u8 derived[32];

	for (u32 i = 0; i < new->n_replicas + new->n_clients; i++) {
		const u8 *key = i < new->n_replicas ? new->replicas[i].public_key :
						      new->clients[i - new->n_replicas].public_key;

		if (!pbft_cluster_by_key(old, key) && !pbft_key_public(derived, key) &&
		    !memcmp(derived, old->replicas[self].public_key, sizeof(derived)))
			return pbft_cluster_hides(new, key, err, errlen);
	}
	return 0;
}

const struct pbft_node *pbft_cluster_by_key(const struct pbft_cluster *c,
					    const u8 public_key[32])
{
	for (u32 i = 0; i < c->n_replicas; i++)
		if (!memcmp(c->replicas[i].public_key, public_key, 32))
			return &c->replicas[i];
	for (u32 i = 0; i < c->n_clients; i++)
		if (!memcmp(c->clients[i].public_key, public_key, 32))
			return &c->clients[i];
	return NULL;
}
