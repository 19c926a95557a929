// SPDX-License-Identifier: GPL-2.0
/*
 * After a crash, the last acknowledged writes are only in the journal. "pbftctl snapshot save" is
 * given the database's directory alone, so the daemon leaves there what it needs to replay them.
 */
#include <unistd.h>

#include "lib/log/log.h"
#include "lib/util/file.h"
#include "node_config.h"
#include "store/offline.h"

static bool is_beside(const char *db, const char *journal)
{
	char path[PATH_MAX], real[PATH_MAX];

	return pbft_journal_beside(db, path) && realpath(path, real) && !strcmp(real, journal);
}

static int link_journal(const char *db, const char *journal)
{
	char link[PATH_MAX], real[PATH_MAX];

	snprintf(link, sizeof(link), "%s/" PBFT_JOURNAL_LINK, db);
	if (unlink(link) && errno != ENOENT)
		return -errno;
	if (!journal || !realpath(journal, real) || is_beside(db, real))
		return 0;
	return symlink(real, link) ? -errno : pbft_file_sync_name(link);
}

static int copy_cluster_file(const char *db, const struct pbft_cluster *c)
{
	char path[PATH_MAX], *text = pbft_cluster_text(c);
	int rc;

	snprintf(path, sizeof(path), "%s/" PBFT_USED_CLUSTER_FILE, db);
	rc = text ? pbft_file_replace(path, text, strlen(text)) : -ENOMEM;
	free(text);
	return rc;
}

/* A failure does not stop the replica, because the operator can name both files to the rescue. */
void pbft_used_files_note(const struct pbft_node_config *p)
{
	const char *db = p->o->db;
	int rc;

	if (!db)
		return;
	rc = link_journal(db, p->o->user.journal);
	if (!rc && !p->founded)
		rc = copy_cluster_file(db, p->cluster);
	if (rc)
		pbft_log(LOG_WARNING, "%s: cannot note which journal and cluster file belong to the database: %s",
			 db, strerror(-rc));
}
