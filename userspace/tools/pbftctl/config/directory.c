// SPDX-License-Identifier: GPL-2.0
/* Keeps the directory of pbftctl init up to date with the cluster: see directory.h. */
#include <fcntl.h>
#include <libgen.h>
#include <sys/stat.h>
#include <unistd.h>

#include "bundle.h"
#include "directory.h"
#include "lib/crypto/key_file.h"
#include "lib/certificate/save.h"
#include "lib/util/file.h"

struct directory {
	const struct command *cmd;
	char conf[PATH_MAX], key[PATH_MAX], bundle[PATH_MAX];
	struct bundle b;
	u32 client;		/* the id that the bundle's key had when it was written; 0: none */
};

/* Return the id of the client of @c whose private key is @key, or 0. */
static u32 client_of(const struct pbft_cluster *c, const u8 key[32])
{
	const struct pbft_node *node = bundle_key_owner(c, key);

	return node && node->id >= PBFT_CLIENT_ID_MIN ? node->id : 0;
}

/* Return true if @dir has the clients' bundle of the cluster @c. The caller frees d->b. */
static bool open_directory(struct directory *d, const char *dir, const struct pbft_cluster *c)
{
	if (strlen(dir) >= PATH_MAX - NAME_MAX)
		return false;
	sprintf(d->conf, "%s/cluster.conf", dir);
	sprintf(d->key, "%s/client.key", dir);
	sprintf(d->bundle, "%s/" CLIENTS_BUNDLE, dir);
	if (access(d->bundle, R_OK) || bundle_read(d->cmd, &d->b, d->bundle))
		return false;
	d->client = client_of(&d->b.cluster, d->b.key);
	return d->b.role == BUNDLE_CLIENT && d->b.cluster.cfg.cluster == c->cfg.cluster;
}

/* Read the key file @path, which may be NULL, and return its client in @c, or 0. */
static u32 read_key(const struct pbft_cluster *c, const char *path, u8 key[32])
{
	char err[512];

	if (!path || load_key_once(pbft_key_load, path, key, err, sizeof(err)))
		return 0;
	return client_of(c, key);
}

/* Keep the contents of @path, which is about to be replaced, under that name with @suffix. */
static bool keep(const char *path, const char *suffix)
{
	char kept[PATH_MAX + 8];

	snprintf(kept, sizeof(kept), "%s%s", path, suffix);
	unlink(kept);
	return !linkat(AT_FDCWD, path, AT_FDCWD, kept, AT_SYMLINK_FOLLOW);
}

/* The old key is needed again if the cluster returns to a copy of its disks. */
static void write_key(const struct directory *d)
{
	char text[PBFT_KEY_FILE_LEN + 1];
	int rc;

	keep(d->key, ".old");
	rc = pbft_file_replace(d->key, pbft_key_file_text(text, d->b.key), PBFT_KEY_FILE_LEN);
	explicit_bzero(text, sizeof(text));
	if (rc)
		failed(d->cmd, "warning: %s has the old key, and cannot be written: %s", d->key,
		       strerror(-rc));
}

/*
 * The cluster no longer knows the bundle's key. Take its successor from client.key or from the
 * file @new_key, and return false if neither has it.
 */
static bool renew_key(struct directory *d, const struct pbft_cluster *now, const char *new_key)
{
	u8 key[32];
	const bool copied = read_key(now, d->key, key);
	const bool found = copied || (d->client && read_key(now, new_key, key) == d->client);

	if (found)
		memcpy(d->b.key, key, sizeof(key));
	if (found && !copied && !access(d->key, F_OK))
		write_key(d);
	explicit_bzero(key, sizeof(key));
	return found;
}

/* Does @b have each client and administrator of @a? Revoked clients disappear without a change. */
static bool has_keys_of(const struct pbft_cluster *b, const struct pbft_cluster *a)
{
	for (const struct pbft_node *n = a->clients; n < a->clients + a->n_clients; n++) {
		const struct pbft_node *same = pbft_cluster_client(b, n->id);

		if (!n->removed && !n->relay &&
		    (!same || same->removed || memcmp(same->public_key, n->public_key, sizeof(n->public_key))))
			return false;
	}
	for (u32 i = 0; i < a->n_admins; i++)
		if (i >= b->n_admins ||
		    memcmp(a->admins[i].sign_key, b->admins[i].sign_key, sizeof(a->admins[i].sign_key)))
			return false;
	return true;
}

/*
 * After a rollback the cluster uses the numbers of the lost changes again, for other changes. Only
 * the keys tell, because a user may edit some settings of a file.
 */
static bool has_other_change(const struct pbft_cluster *c, const struct pbft_cluster *now)
{
	return c->cfg.cluster == now->cfg.cluster && c->cfg.epoch == now->cfg.epoch && c->change &&
	       c->change == now->change && !(has_keys_of(c, now) && has_keys_of(now, c));
}

/* Replace @file, which has changes that the cluster has lost. Return as pbft_cluster_overwrite(). */
static int take_back(const struct command *cmd, const struct pbft_cluster *now,
		     const struct pbft_cluster *file)
{
	failed(cmd, "warning: the cluster lacks change %u of the cluster file %s, as after a return to a copy of its disks: make the lost changes again, revocations in particular",
	       file->change, file->path);
	if (keep(file->path, ".lost"))
		failed(cmd, "%s.lost has the former contents", file->path);
	return pbft_cluster_overwrite(now, file->path);
}

static int store_file(const struct command *cmd, const struct pbft_cluster *now, const char *path)
{
	struct pbft_cluster *c = NULL;
	struct stat sb;
	const bool other = !stat(path, &sb) && S_ISREG(sb.st_mode) &&
			   !pbft_cluster_open(&c, path, NULL, 0) && has_other_change(c, now);
	const int rc = other ? take_back(cmd, now, c) : pbft_cluster_update(now, path);

	pbft_cluster_close(c);
	return rc;
}

static void update_file(const struct command *cmd, const struct pbft_cluster *now, const char *path)
{
	char target[PATH_MAX];
	const int rc = realpath(path, target) ? store_file(cmd, now, target) : 0;

	if (rc < 0)
		failed(cmd, "warning: the cluster file %s is out of date, and cannot be written: %s",
		       path, strerror(-rc));
}

void directory_roll_back(const struct command *cmd, const struct pbft_cluster *now,
			 const struct pbft_cluster *file)
{
	const int rc = pbft_cluster_precedes(now, file) ? take_back(cmd, now, file) : 0;

	if (rc < 0)
		failed(cmd, "warning: the cluster file %s cannot be written: %s", file->path, strerror(-rc));
}

/*
 * Has another command stored a later configuration than @now? It writes the cluster file before the
 * bundle. So a later bundle beside a file that is not later is from before a rollback.
 */
static bool is_later(const struct directory *d, const struct pbft_cluster *now)
{
	struct pbft_cluster *file;
	bool later = pbft_cluster_precedes(now, &d->b.cluster);

	if (later && !pbft_cluster_open(&file, d->conf, NULL, 0)) {
		later = pbft_cluster_precedes(now, file);
		pbft_cluster_close(file);
	}
	return later;
}

/* Update the files in @dir, except for @updated, which the caller has taken care of. */
static void update_directory(const struct command *cmd, const struct pbft_cluster *now,
			     const char *dir, const char *updated, const char *new_key)
{
	struct directory d = { .cmd = cmd };
	char *text = NULL;
	bool renewed = false;

	if (!open_directory(&d, dir, now) || is_later(&d, now))
		goto out;
	if (strcmp(d.conf, updated))
		update_file(cmd, now, d.conf);
	if (!client_of(now, d.b.key)) {
		renewed = renew_key(&d, now, new_key);
		if (!renewed)
			failed(cmd, "warning: the key in %s was rotated or revoked: copy the key of a client to %s, and run pbftctl members",
			       d.bundle, d.key);
	}
	if (!renewed && !pbft_cluster_precedes(&d.b.cluster, now) &&
	    !pbft_cluster_precedes(now, &d.b.cluster) && !has_other_change(&d.b.cluster, now))
		goto out;
	text = pbft_cluster_text(now);
	d.b.cluster_text = text;
	if (!text || bundle_write(cmd, &d.b, d.bundle))
		failed(cmd, "warning: %s is out of date", d.bundle);
out:
	free(text);
	bundle_free(&d.b);
}

static const char *directory_of(char dir[PATH_MAX], const char *path)
{
	return dirname(strcpy(dir, path));
}

void directory_update(const struct command *cmd, const struct pbft_cluster *now, const char *path,
		      const char *new_key)
{
	char buf[PATH_MAX], other[PATH_MAX];
	const char *dir = directory_of(buf, path);
	struct stat sb;

	update_file(cmd, now, path);
	if (*path)
		update_directory(cmd, now, dir, path, new_key);
	/* Nobody has named the default directory, so a key goes there only if it is our own. */
	if (realpath(DEFAULT_DIRECTORY, other) && strcmp(other, dir) && !stat(other, &sb) &&
	    sb.st_uid == geteuid())
		update_directory(cmd, now, other, path, new_key);
}

void directory_assume_key(const struct command *cmd, struct pbft_cluster *c,
			  const u8 public_key[32])
{
	struct directory d = { .cmd = cmd };
	struct pbft_node *client = NULL;
	char dir[PATH_MAX];
	u8 key[32], copied[32];

	if (pbft_cluster_by_key(c, public_key) || !c->path[0])
		return;
	if (open_directory(&d, directory_of(dir, c->path), c) &&
	    !pbft_key_load(d.key, false, key, dir, sizeof(dir)) && !pbft_pubkey(copied, key) &&
	    !memcmp(copied, public_key, sizeof(copied)))
		client = (struct pbft_node *)pbft_cluster_client(c, d.client);
	if (client)
		memcpy(client->public_key, public_key, sizeof(client->public_key));
	explicit_bzero(key, sizeof(key));
	bundle_free(&d.b);
}
