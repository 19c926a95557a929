// SPDX-License-Identifier: GPL-2.0
/* Checks that a reloaded cluster file changes no setting that is fixed while a replica is up. */
#include <errno.h>

#include "cluster.h"

/*
 * The settings that are fixed while a replica is up. Their names and order match the module's, so
 * that both report the same error.
 */
static const struct {
	const char *name;
	size_t offset, size;
} fixed[] = {
#define FIXED(field, name) \
	{ name, offsetof(struct pbft_cluster, field), sizeof(((struct pbft_cluster *)0)->field) }
	FIXED(cfg.f, "the number of faults"),
	FIXED(mtu, "the MTU"),
	FIXED(cfg.k, "the checkpoint interval"),
	FIXED(cfg.l, "the window"),
	FIXED(cfg.pipeline, "the pipeline"),
	FIXED(cfg.batch_max, "the batch limit"),
	FIXED(cfg.batch_bytes, "the batch size"),
	FIXED(cfg.inline_max, "the inline limit"),
	FIXED(cfg.t_base, "the timeout"),
	FIXED(cfg.t_max, "the largest timeout"),
	FIXED(cfg.t_status, "the status interval"),
	FIXED(cfg.t_heartbeat, "the heartbeat"),
	FIXED(cfg.clock_skew, "the clock skew"),
	FIXED(recovery, "the recovery interval"),
	FIXED(cfg.read_only, "the read-only path"),
	FIXED(cfg.turn, "the turn"),
	FIXED(cfg.crash_only, "the fault model"),
	FIXED(cfg.weight, "the weights"),
	FIXED(open_clients, "OpenClients"),
	FIXED(n_replicas, "the number of replicas"),
};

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
	for (size_t i = 0; i < ARRAY_SIZE(fixed); i++)
		if (memcmp((const char *)old + fixed[i].offset,
			   (const char *)new + fixed[i].offset, fixed[i].size))
			return refuse(fixed[i].name, err, errlen);
	if (!pbft_same_endpoint(a, b))
		return refuse("our own endpoint", err, errlen);
	return 0;
}
