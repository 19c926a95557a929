/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Who this daemon is: its cluster file and its key. In a cluster that changes itself the daemon
 * keeps them up to date. The directory "members" in the database then has:
 *
 *	cluster.conf	the file as the log has it; it goes before the one that -c names
 *	next.key	a key for the next epoch, with which nothing has been said yet
 *	running.key	the key in use, while the key file has another one (key_file.c)
 *	closing.7, ...	statements, with as many signatures as are here
 *	released	an empty file, while the cluster works without this machine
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
	bool founded, own;		/* the directory has a file; and it is this one */
	const struct pbft_node *self;	/* NULL: we are no member of it */
	u8 key[32], next_key[32];
	u8 sign_key[32], next_sign_key[32];	/* of these two, in a cluster with administrators */
	bool has_next;
	bool no_endpoint;		/* we are a voter that cannot listen on its endpoint */
	struct pbft_key_file {
		struct stat seen;	/* when it was last compared with @key */
		bool watched;		/* it is not a pipe or a device */
		bool differs;
		u64 check_at;
	} key_file;
	struct pbft_topic held;		/* of the last that was kept: its signatures are checked */
	char err[PBFT_ERR_MAX];
};

/* Does the cluster change itself? */
static inline bool pbft_has_admins(const struct pbft_node_config *p)
{
	return p->cluster->n_admins && p->o->db;
}

static inline bool pbft_is_voter(const struct pbft_node_config *p)
{
	return p->self && p->self->id < p->cluster->n_replicas;
}

/* All that return an int return 0, or -errno with a sentence in p->err. */
int pbft_node_open(struct pbft_node_config *p, const struct options *o);
void pbft_node_close(struct pbft_node_config *p);
/* Keep a copy of @c, and go by it. */
int pbft_node_adopt(struct pbft_node_config *p, const struct pbft_cluster *c);
int pbft_node_release(struct pbft_node_config *p, bool released);
/* Others may ask for @s, which we have signed. A power cut may take it: we then sign again. */
int pbft_node_publish(struct pbft_node_config *p, const struct pbft_cert *s);
/* Store @s durably. It is a complete certificate, or a vote that binds this replica. */
int pbft_node_store_cert(struct pbft_node_config *p, const struct pbft_cert *s);
void pbft_node_withdraw(struct pbft_node_config *p, struct pbft_topic topic);
/* Set *@s to the stored statement, for free(), or to NULL if there is none. */
int pbft_node_load_cert(struct pbft_node_config *p, struct pbft_topic topic, struct pbft_cert **s);
/* Is @name that of a file about a service failure? If so, set its topic in the present epoch. */
bool pbft_node_topic_of(const struct pbft_node_config *p, const char *name, struct pbft_topic *topic);
/* For free(), or NULL. Any thread may call this. */
struct pbft_cert *pbft_stored_cert(const char *dir, struct pbft_topic topic);

int pbft_node_make_key(struct pbft_node_config *p);
/* The next key takes the place of the present one, which is gone for good. */
int pbft_node_rotate_key(struct pbft_node_config *p);
int pbft_node_drop_key(struct pbft_node_config *p);
/* Store @key in the file @name of the directory, or overwrite and remove that file. */
int pbft_node_save_key(struct pbft_node_config *p, const char *name, const u8 key[32]);
int pbft_node_shred_key(struct pbft_node_config *p, const char *name);

/* ---- key_file.c ---------------------------------------------------------------------- */

#define PBFT_RUNNING_KEY	"running.key"

/* Notice that the key file no longer has the key in use. It is read at most once a second. */
void pbft_key_file_check(struct pbft_node_config *p, u64 now);

/* ---- given_file.c -------------------------------------------------------------------- */

/* Warn if the file of -c differs from the one in the database, which has taken precedence. */
void pbft_given_file_check(const struct pbft_node_config *p);

/* ---- handover.c ---------------------------------------------------------------------- */

/* Can the replica listen on the endpoint of @node, or does it already? */
int pbft_may_listen(struct pbft_node_config *p, const struct pbft_node *node);
/* Get all that the epoch of @next will need. A failure says why this member is not ready. */
int pbft_epoch_switch_prepare(struct pbft_node_config *p, const struct pbft_cluster *next);
/* While no replica runs in this process: go as far as the closings here lead, with @st and journal. */
int pbft_epoch_switch(struct pbft_node_config *p, struct pbft_store *st);

/* ---- kernel_instance.c ----------------------------------------------------------------- */

/* The instance is configured as the papers say, and up. */
int pbft_instance_up(struct pbft_node_config *p);
/* Does the module accept the configuration that this member has in @next? Nothing is left of it. */
int pbft_instance_try(struct pbft_node_config *p, const struct pbft_cluster *next);
/* It is down; if @gone it is deleted with its keys. There need be none. */
int pbft_instance_down(struct pbft_node_config *p, bool gone);

#endif /* PBFT_PBFTD_CONFIG_NODE_CONFIG_H */
