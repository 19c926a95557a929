// SPDX-License-Identifier: GPL-2.0
/*
 * A crash leaves the database at its last checkpoint, and the later writes in the journal. So a
 * stopped replica is saved as a rescue with one survivor, unless its journal has nothing to add.
 */
#include <fcntl.h>
#include <unistd.h>

#include "database.h"
#include "store/offline.h"

#define BY_HAND	"pbft-convert -c CLUSTERFILE --rescue FILE"

static bool find_journal(const struct database *db, struct pbft_path *path)
{
	*path = pbft_path_in(db->dir, PBFT_JOURNAL_LINK);
	if (faccessat(AT_FDCWD, path->s, F_OK, AT_SYMLINK_NOFOLLOW))
		return pbft_journal_beside(db->dir, path->s);
	return true;
}

int read_journal(struct database *db, struct pbft_store *st, bool *ahead)
{
	u64 last = 0;
	const int rc = find_journal(db, &db->journal) ?
		       pbft_journal_last_requests(db->journal.s, &last) : -ENOENT;

	*ahead = last > st->head.seq;
	if (!rc || rc == -ENODATA || *ahead || pbft_store_was_closed(st))
		return 0;
	return failed(db->cmd, "the replica has crashed, so its last writes are only in its journal, which %s; give its path to \"" BY_HAND " %s JOURNAL\", or save without those writes by --last-checkpoint",
		      rc == -ENOENT ? "was not found" : "cannot be read to its end", db->dir);
}

int rescue_replica(struct database *db, struct pbft_snap_output *out, struct pbft_replay *r,
		   struct pbft_rescue *rescue)
{
	const char *const paths[] = { db->dir, db->journal.s };
	const struct pbft_replay_opts opts = {
		.cluster_file = find_cluster_file(db),
		.map_size = PBFT_STORE_MAP_DEFAULT, .rescue = true,
	};

	if (!opts.cluster_file)
		return failed(db->cmd, "the journal has writes that the database lacks, and they need the cluster file: run \"" BY_HAND " %s %s\"",
			      db->dir, db->journal.s);
	return pbft_replay_open(r, &opts, paths, 1) || pbft_rescue(rescue, r, out) ? EXIT_FAILED : 0;
}
