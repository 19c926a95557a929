/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The node configuration: this daemon's cluster file and private key. In a cluster with
 * administrators the daemon updates both itself, and the database has a directory "members" with:
 *
 * - cluster.conf: the cluster file agreed in the log, which takes precedence over that of -c
 * - next.key: the key for the next epoch, which has not been used for any vote yet
 * - running.key: the key in use, because the key file may be in memory, or be put back at boot
 * - closing.7, ...: certificates, with the signatures collected so far
 * - released: an empty file that exists while the cluster does not need this machine
 */
#ifndef PBFT_PBFTD_CONFIG_NODE_CONFIG_H
#define PBFT_PBFTD_CONFIG_NODE_CONFIG_H

#include <sys/stat.h>

#include "lib/certificate/certificate.h"
#include "options.h"

struct pbft_node_config {
	const struct options *o;
	char dir[PATH_MAX - 64];
	struct pbft_cluster *cluster;
	/*
	 * @founded is set if @dir holds a stored cluster file. @own is set if @cluster was read
	 * from that file, and not from the one given with -c.
	 */
	bool founded, own;
	const struct pbft_node *self;	/* our entry in @cluster; NULL if we are not a member */
	u8 key[32], next_key[32];
	/* Signing keys derived from @key and @next_key, if the cluster has administrators. */
	u8 sign_key[32], next_sign_key[32];
	bool has_next;
	/* The local address of our replica, or of a standby's client. Its family may be 0. */
	struct sockaddr_storage listen;
	bool no_endpoint;		/* we are a voter that cannot listen on its endpoint */
	/* The id of the certificate that we stored last, which need not be verified again. */
	struct pbft_cert_id held;
	char err[PBFT_ERR_MAX];
};

/* Does the cluster have administrators, whose changes to the membership go through the log? */
static inline bool pbft_has_admins(const struct pbft_node_config *p)
{
	return p->cluster->n_admins && p->o->db;
}

static inline bool pbft_is_voter(const struct pbft_node_config *p)
{
	return p->self && p->self->id < p->cluster->n_replicas;
}

/* Is -k a regular file? It may be a pipe, or be gone. */
bool pbft_node_has_key_file(const struct pbft_node_config *p);

/* All functions that return int return 0, or -errno with an error message in p->err. */
int pbft_node_open(struct pbft_node_config *p, const struct options *o);
void pbft_node_close(struct pbft_node_config *p);
/* Store @c durably and make it the configuration in use. */
int pbft_node_adopt(struct pbft_node_config *p, const struct pbft_cluster *c);
/* Choose the local address for @node, which is this member in the cluster @c. */
int pbft_node_listen(struct pbft_node_config *p, const struct pbft_cluster *c,
		     const struct pbft_node *node, struct sockaddr_storage *addr);
int pbft_node_release(struct pbft_node_config *p, bool released);
/*
 * Store the certificate @s, which we have signed, where peers can fetch it. The file is not synced
 * to disk, because we can sign @s again after a power cut.
 */
int pbft_node_publish(struct pbft_node_config *p, const struct pbft_cert *s);
/*
 * Store @s durably. Use this for a complete certificate, and for our signed vote to skip an
 * operation at which the service fails (membership/failure_vote.c). Both must survive a crash.
 */
int pbft_node_store_cert(struct pbft_node_config *p, const struct pbft_cert *s);
void pbft_node_withdraw(struct pbft_node_config *p, struct pbft_cert_id cert_id);
/* Set *@s to the stored certificate, which the caller frees, or to NULL if there is none. */
int pbft_node_load_cert(struct pbft_node_config *p, struct pbft_cert_id cert_id,
			struct pbft_cert **s);
/*
 * Is @name the file of a signed vote or report about an operation at which the service fails
 * (membership/failure_vote.c)? If so, set *@cert_id to its certificate id in the current epoch.
 */
bool pbft_node_cert_id_of(const struct pbft_node_config *p, const char *name,
			  struct pbft_cert_id *cert_id);
/* Return the stored certificate, which the caller frees, or NULL. This is thread-safe. */
struct pbft_cert *pbft_stored_cert(const char *dir, struct pbft_cert_id cert_id);

int pbft_node_make_key(struct pbft_node_config *p);
/* Replace the current key with the next one, and erase it irrecoverably. Then drop next.key. */
int pbft_node_rotate_key(struct pbft_node_config *p);
int pbft_node_drop_key(struct pbft_node_config *p);
/* Make sure that running.key has the key in use. */
int pbft_node_keep_key(struct pbft_node_config *p);

/* ---- given_file.c -------------------------------------------------------------------- */

/* Was @given, the cluster file of -c, edited by hand? Such edits have no effect. */
bool pbft_given_file_is_edited(const struct pbft_node_config *p, const struct pbft_cluster *given);
/*
 * Warn if the cluster file given with -c differs from the one stored with the database, because the
 * daemon uses the stored one.
 */
void pbft_given_file_check(const struct pbft_node_config *p);

/* ---- used_files.c -------------------------------------------------------------------- */

/* Note in the database's directory which journal and cluster file the replica runs with. */
void pbft_used_files_note(const struct pbft_node_config *p);

/* ---- membership/epoch_switch.c ------------------------------------------------------- */

/* Return 0 if the replica can listen, or already listens, on its address in @c. */
int pbft_node_check_listen(struct pbft_node_config *p, const struct pbft_cluster *c);
/*
 * Check that this member can run the epoch of @next, and create its journal and its next key if
 * they are missing. On failure, p->err says why the member is not ready.
 */
int pbft_epoch_switch_prepare(struct pbft_node_config *p, const struct pbft_cluster *next);
/*
 * Advance @st, the journal and the configuration one epoch at a time, up to the latest epoch for
 * which a valid certificate is stored. No replica may be running in this process.
 */
int pbft_epoch_switch(struct pbft_node_config *p, struct pbft_store *st);

/* ---- membership/kernel_instance.c ------------------------------------------------------ */

/* Configure the kernel instance from the node configuration and bring it up. */
int pbft_instance_up(struct pbft_node_config *p);
/* Test with a temporary instance whether the module accepts our configuration in @next. */
int pbft_instance_probe(struct pbft_node_config *p, const struct pbft_cluster *next);
/* Bring the instance down if it exists. If @gone is set, also delete it and its keys. */
int pbft_instance_down(struct pbft_node_config *p, bool gone);

#endif /* PBFT_PBFTD_CONFIG_NODE_CONFIG_H */
