// SPDX-License-Identifier: GPL-2.0
/*
 * Watches the key file while the daemon runs. In a cluster with administrators, the daemon writes a
 * new key into the file for each epoch. If another program then puts the old file back, this
 * process has the only copy of the new key, so it saves the key in a separate file.
 */
#include <pbft/key.h>

#include "lib/util/clock.h"
#include "lib/log/log.h"
#include "node_config.h"

static bool unchanged(const struct stat *a, const struct stat *b)
{
	return a->st_dev == b->st_dev && a->st_ino == b->st_ino && a->st_size == b->st_size &&
	       !memcmp(&a->st_ctim, &b->st_ctim, sizeof(a->st_ctim));
}

static bool has_our_key(const struct pbft_node_config *p, const struct stat *sb)
{
	char err[PBFT_ERR_MAX];
	u8 key[32];
	const bool same = S_ISREG(sb->st_mode) &&
			  !pbft_key_load(p->o->user.key_path, true, key, err, sizeof(err)) &&
			  !memcmp(key, p->key, sizeof(key));

	explicit_bzero(key, sizeof(key));
	return same;
}

/*
 * The key file no longer holds the private key that this daemon uses, so save that key in the file
 * running.key. Do not overwrite the key file, because it may hold the only copy of another key.
 */
static int save_key(struct pbft_node_config *p)
{
	const char *path = p->o->user.key_path;
	int rc = 0;

	if (pbft_has_admins(p) && p->own)
		rc = pbft_node_save_key(p, PBFT_RUNNING_KEY, p->key);
	if (p->key_file.differs)
		return rc;
	if (!pbft_has_admins(p) || !p->own)
		pbft_log(LOG_WARNING, "the key file %s no longer has the key that this replica uses: its next start will fail unless you restore the key file, or put the new public key into the cluster file",
			 path);
	else if (rc)
		pbft_log(LOG_ERR, "the key file %s no longer has the key that this replica uses, and no copy could be saved, so the key will be lost when the daemon exits: %s",
			 path, p->err);
	else
		pbft_log(LOG_WARNING, "the key file %s no longer has the key that this replica uses: the key is saved in %s/" PBFT_RUNNING_KEY "; copy it to the key file, and stop other programs from overwriting that file",
			 path, p->dir);
	return rc;
}

void pbft_key_file_check(struct pbft_node_config *p, u64 now)
{
	struct pbft_key_file *f = &p->key_file;
	struct stat sb = { 0 };
	bool same;
	int rc = 0;

	if (!f->watched || !p->self || now < f->check_at)
		return;
	f->check_at = now + NSEC_PER_SEC;
	if (stat(p->o->user.key_path, &sb))
		sb = (struct stat){ .st_size = -1 };
	if (unchanged(&sb, &f->seen))
		return;
	same = has_our_key(p, &sb);
	if (!same)
		rc = save_key(p);
	else if (f->differs && pbft_has_admins(p))
		rc = pbft_node_shred_key(p, PBFT_RUNNING_KEY);
	f->differs = !same;
	if (!rc)
		f->seen = sb;
}
