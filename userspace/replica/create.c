// SPDX-License-Identifier: GPL-2.0
/*
 * Creates and destroys a userspace replica. Without a journal the core persists nothing, and a
 * restarted replica counts as one that has lost its votes.
 */
#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/random.h>
#include <unistd.h>
#include "lib/log/log.h"
#include "lib/util/socket_buffers.h"
#include "replica_priv.h"

/* Warn only once, because a daemon creates a new replica for each epoch. */
static void size_buffers(int fd, int bytes)
{
	static atomic_flag warned = ATOMIC_FLAG_INIT;
	char text[256];

	pbft_socket_buffers_set(fd, bytes);
	if (pbft_socket_buffers_short(fd, bytes, text, sizeof(text)) &&
	    !atomic_flag_test_and_set(&warned))
		pbft_log(LOG_WARNING, "%s", text);
}

static int open_socket(struct pbft_replica *r, const struct pbft_node *self,
		       const struct pbft_replica_config *cfg, char *err, size_t errlen)
{
	const struct sockaddr_storage *at = cfg->listen ?: &self->endpoint;
	char where[PBFT_ENDPOINT_TEXT_LEN];

	if (!self->endpoint_len) {
		snprintf(err, errlen, "replica %u has no endpoint", r->self);
		return -EDESTADDRREQ;
	}
	pbft_endpoint_to_text(where, at);
	r->fd = socket(self->endpoint.ss_family,
		       SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (r->fd < 0) {
		snprintf(err, errlen, "cannot open a UDP socket: %s",
			 strerror(errno));
		return -errno;
	}
	size_buffers(r->fd, cfg->socket_buffer ?: PBFT_SOCKET_BYTES);
	if (bind(r->fd, (const void *)at, self->endpoint_len) || pbft_udp_report_local(r->fd)) {
		snprintf(err, errlen, "cannot listen on %s: %s", where,
			 strerror(errno));
		return -errno;
	}
	return 0;
}

static int check_key(struct pbft_replica *r, const struct pbft_node *self,
		     char *err, size_t errlen)
{
	int rc = pbft_pubkey(r->public_key, r->private_key);

	if (rc) {
		snprintf(err, errlen, "cannot derive the public key from the private key");
		return rc;
	}
	if (memcmp(r->public_key, self->public_key, sizeof(r->public_key))) {
		snprintf(err, errlen,
			 "the private key is not the one of replica %u in the cluster file",
			 r->self);
		return -EKEYREJECTED;
	}
	return 0;
}

static int make_core(struct pbft_replica *r, const struct pbft_replica_config *cfg,
		     bool genesis, bool restore, char *err, size_t errlen)
{
	struct pbft_config core = cfg->cluster->cfg;
	u32 i;
	int rc;

	core.self = cfg->self;
	core.genesis = genesis;
	core.restore = restore;
	core.journal = cfg->journal_mode != PBFT_JOURNAL_NONE;
	core.early = cfg->journal_mode == PBFT_JOURNAL_SYNC;
	if (getrandom(&core.random, sizeof(core.random), 0) != sizeof(core.random)) {
		snprintf(err, errlen, "cannot get random numbers from the kernel");
		return -EIO;
	}
	r->core = pbft_core_create(&core, r->now);
	if (!r->core) {
		snprintf(err, errlen, "out of memory for the replica");
		return -ENOMEM;
	}
	r->wall_at = 0;		/* force the update, because the new core has no wall clock yet */
	rep_update_wall_offset(r);
	for (i = 0; i < cfg->cluster->n_clients; i++) {
		rc = pbft_client_add(r->core, cfg->cluster->clients[i].id);
		if (rc) {
			snprintf(err, errlen, "client %u cannot be added: %s",
				 cfg->cluster->clients[i].id, strerror(-rc));
			return rc;
		}
	}
	return 0;
}

/*
 * Create the core and replay the journal into it. If the journal is empty, the replica starts
 * as @cfg specifies. If records are missing, it starts as a replica that has lost its votes.
 */
static int restore_core(struct pbft_replica *r, const struct pbft_replica_config *cfg,
			char *err, size_t errlen)
{
	const char *why;
	int rc = rep_disk_open(r, cfg, &why);

	if (rc)
		goto out_why;
	rc = make_core(r, cfg, false, true, err, errlen);
	if (rc)
		return rc;
	rc = rep_disk_replay(r, &why);
	if (rc < 0)
		goto out_why;
	if (!rc) {
		pbft_core_destroy(r->core);
		rc = make_core(r, cfg, cfg->genesis && !r->disk.durable.damage, false, err,
			       errlen);
		if (rc)
			return rc;
	}
	rc = rep_disk_start(r, &why);
	if (!rc)
		return 0;
out_why:
	if (rc == -EBADMSG)
		snprintf(err, errlen, "%s", why);	/* strerror() would add nothing */
	else
		snprintf(err, errlen, "%s (%s)", why, strerror(-rc));
	return rc;
}

static int create_core(struct pbft_replica *r,
		       const struct pbft_replica_config *cfg, char *err,
		       size_t errlen)
{
	struct pbft_config core = cfg->cluster->cfg;
	const char *why;

	core.self = cfg->self;
	why = pbft_config_check(&core);
	if (why) {
		snprintf(err, errlen, "the cluster's configuration is refused: %s",
			 why);
		return -EINVAL;
	}
	r->now = now_ns();
	r->live_timeout = max(2 * core.t_base, 20 * core.t_status);
	r->live_timeout = max(r->live_timeout, 3 * NSEC_PER_SEC);
	if (cfg->journal_mode != PBFT_JOURNAL_NONE)
		return restore_core(r, cfg, err, errlen);
	return make_core(r, cfg, cfg->genesis, false, err, errlen);
}

static int create(struct pbft_replica *r, const struct pbft_replica_config *cfg,
		  char *err, size_t errlen)
{
	const struct pbft_cluster *c = cfg->cluster;
	int rc;

	if (cfg->self >= c->n_replicas) {
		snprintf(err, errlen, "the cluster has no replica %u", cfg->self);
		return -ENOENT;
	}
	if (!pbft_mac_by_name(&r->mac, c->mac)) {
		snprintf(err, errlen,
			 "the userspace replica does not support the MAC \"%s\", only " PBFT_MAC_NAMES,
			 c->mac);
		return -EOPNOTSUPP;
	}
	rc = check_key(r, &c->replicas[cfg->self], err, errlen);
	if (rc)
		return rc;
	/* Bind the socket before replaying the journal, so that a second process fails here. */
	rc = open_socket(r, &c->replicas[cfg->self], cfg, err, errlen);
	if (rc)
		return rc;
	r->replay = r->encrypt ? calloc(1, sizeof(*r->replay)) : NULL;
	if (rep_peers_init(r, c) || rep_tx_init(r) || rep_health_init(r, c) ||
	    (r->encrypt && !r->replay) ||
	    pbft_udp_rx_init(&r->rx, r->fd, RX_BATCH, c->mtu, r->offload)) {
		snprintf(err, errlen, "out of memory for the replica");
		return -ENOMEM;
	}
	return create_core(r, cfg, err, errlen);
}

int pbft_replica_create(struct pbft_replica **out,
			const struct pbft_replica_config *cfg, char *err,
			size_t errlen)
{
	static const struct pbft_replica_ops none;
	const struct pbft_cluster *c = cfg->cluster;
	struct pbft_replica *r = calloc(1, sizeof(*r));
	int rc;

	if (!r) {
		snprintf(err, errlen, "out of memory for the replica");
		return -ENOMEM;
	}
	r->fd = -1;
	pbft_frag_pool_init(&r->frags, now_ns());
	r->self = cfg->self;
	r->wire.cluster = c->cfg.cluster;
	r->wire.epoch = c->cfg.epoch;
	r->wire.n = c->n_replicas;
	r->msg_max = pbft_cluster_msg_max(c);
	r->encrypt = c->encrypt;
	r->busy_poll = cfg->busy_poll;
	r->offload = !cfg->no_offload;
	r->ops = cfg->ops ? cfg->ops : &none;
	r->arg = cfg->arg;
	memcpy(r->private_key, cfg->private_key, sizeof(r->private_key));
	rc = create(r, cfg, err, errlen);
	if (rc) {
		pbft_replica_destroy(r);
		return rc;
	}
	*out = r;
	/*
	 * Write the first journal records, so that after a crash the replica can tell from its
	 * journal that it has run before.
	 */
	rep_leave(r);
	if (cfg->disk_thread)
		rep_disk_add_worker(r);
	return 0;
}

void pbft_replica_destroy(struct pbft_replica *r)
{
	struct pbft_out out;

	if (!r)
		return;
	if (r->core) {
		while (pbft_ready(r->core, &out, 1))
			pbft_out_release(&out);
		pbft_core_destroy(r->core);
	}
	rep_disk_close(r);
	rep_tx_free(r);
	free(r->replay);
	pbft_udp_rx_free(&r->rx);
	rep_peers_free(r);
	pbft_frag_pool_clear(&r->frags);
	kvfree(r->monitor);
	if (r->fd >= 0)
		close(r->fd);
	explicit_bzero(r->private_key, sizeof(r->private_key));
	free(r);
}
