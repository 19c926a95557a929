// SPDX-License-Identifier: GPL-2.0
/* Checks that a reloaded cluster file changes no setting that is fixed while a replica is up. */
#include <errno.h>

#include "setting.h"

/*
 * Return the first replica whose pairwise keys differ between @old and @new, or n_replicas if there
 * is none. A change of Id, Epoch, Encrypt or Mac affects the keys of all replicas.
 */
static u32 new_keys(const struct pbft_cluster *old, const struct pbft_cluster *new)
{
	u32 i;

	if (old->cfg.cluster != new->cfg.cluster || old->cfg.epoch != new->cfg.epoch ||
	    old->encrypt != new->encrypt || strcmp(old->mac, new->mac))
		return 0;
	for (i = 0; i < new->n_replicas; i++)
		if (memcmp(old->replicas[i].public_key, new->replicas[i].public_key, 32))
			break;
	return i;
}

static int refuse(const char *what, char *err, size_t errlen)
{
	snprintf(err, errlen, "%s cannot change while up: bring it down first", what);
	return -EBUSY;
}

int pbft_cluster_check_reload(const struct pbft_cluster *old, const struct pbft_cluster *new,
			      u32 self, char *err, size_t errlen)
{
	const struct pbft_node *a = &old->replicas[self], *b = &new->replicas[self];
	const u32 other = new_keys(old, new);
	char keys[40];

	if (other < new->n_replicas) {
		snprintf(keys, sizeof(keys), "replica %u: its keys", other);
		return refuse(keys, err, errlen);
	}
	for_each_setting(k)
		if (!(k->flags & PBFT_SF_ADMIN) && pbft_setting_changes(k, old, new))
			return refuse(k->description, err, errlen);
	if (memcmp(old->cfg.weight, new->cfg.weight, sizeof(old->cfg.weight)))
		return refuse("the weights", err, errlen);
	if (old->n_replicas != new->n_replicas)
		return refuse("the number of replicas", err, errlen);
	if (!pbft_same_endpoint(a, b))
		return refuse("our own endpoint", err, errlen);
	return 0;
}
