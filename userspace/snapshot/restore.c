// SPDX-License-Identifier: GPL-2.0
/*
 * Builds the database of a new cluster from a snapshot file. The new log begins at batch 0. The
 * service's records and the last batch's timestamp carry over. Client sessions, the votes on the
 * store's size limit and the membership belong to the old cluster, and are dropped.
 *
 * The database is built in a subdirectory, and moved into place when the whole file has been
 * verified. While that subdirectory exists, pbftd refuses to create a database beside it.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "format.h"
#include "lib/ops/kv.h"
#include "lib/util/hex.h"
#include "store/clock_record.h"
#include "store/members_record.h"
#include "store/offline.h"
#include "store/page_reader.h"
#include "store/state_record.h"
#include "store/sums.h"

#define WORK_DIR	"restoring"
#define COMMIT_BYTES	(32u << 20)
#define PAIR_OVERHEAD	128	/* estimated bytes dirtied per key, beside the key and value */

struct restore {
	struct pbft_snap_consumer consumer;
	const struct pbft_restore_opts *o;
	int dirfd;
	bool made_dir, made_work;
	char work[PATH_MAX];
	struct pbft_service_ops service;
	struct pbft_store *st;
	struct pbft_mapping map;
	u64 uncommitted;
	char *err;
};

static int os_failed(struct restore *r)
{
	const int rc = -errno;

	return pbft_snap_fail(r->err, rc, "%.300s: %s", r->o->dir, strerror(-rc));
}

static int store_failed(struct restore *r, int rc)
{
	if (rc)
		snprintf(r->err, PBFT_ERR_MAX, "%s", r->st->err);
	return rc;
}

/* ---- the database directory -------------------------------------------------------- */

static void remove_work(struct restore *r)
{
	unlinkat(r->dirfd, WORK_DIR "/data.mdb", 0);
	unlinkat(r->dirfd, WORK_DIR "/lock.mdb", 0);
	unlinkat(r->dirfd, WORK_DIR "/" PBFT_STORE_LOCK, 0);
	unlinkat(r->dirfd, WORK_DIR, AT_REMOVEDIR);
}

static int check_empty(struct restore *r)
{
	DIR *d = opendir(r->o->dir);
	struct dirent *e;
	int rc = 0;

	if (!d)
		return os_failed(r);
	while (!rc && (e = readdir(d)))
		if (strcmp(e->d_name, ".") && strcmp(e->d_name, "..") && strcmp(e->d_name, WORK_DIR) &&
		    strcmp(e->d_name, "lost+found"))
			rc = pbft_snap_fail(r->err, -EEXIST,
					    "%.300s is not empty, and a restore overwrites nothing: move it away",
					    r->o->dir);
	closedir(d);
	return rc;
}

static int open_dir(struct restore *r)
{
	int rc;

	if (snprintf(r->work, sizeof(r->work), "%s/" WORK_DIR, r->o->dir) >= (int)sizeof(r->work))
		return pbft_snap_fail(r->err, -ENAMETOOLONG, "the name of the directory is too long");
	r->made_dir = !mkdir(r->o->dir, 0700);
	if (!r->made_dir && errno != EEXIST)
		return os_failed(r);
	r->dirfd = open(r->o->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (r->dirfd < 0)
		return os_failed(r);
	if (flock(r->dirfd, LOCK_EX | LOCK_NB) && errno == EWOULDBLOCK)
		return pbft_snap_fail(r->err, -EBUSY, "%.300s: another restore is running", r->o->dir);
	rc = check_empty(r);
	if (rc)
		return rc;
	remove_work(r);		/* an interrupted restore may have left its work directory behind */
	r->made_work = true;
	return 0;
}

/*
 * Move the database into place. When running as root, chown the file to the directory's owner,
 * because the daemon may run as that user.
 */
static int publish(struct restore *r)
{
	const int fd = openat(r->dirfd, WORK_DIR "/data.mdb", O_RDWR | O_NOFOLLOW | O_CLOEXEC);
	struct stat dir;
	int rc = 0;

	if (fd < 0)
		return os_failed(r);
	if (fstat(r->dirfd, &dir) ||
	    (dir.st_uid != geteuid() && !geteuid() && fchown(fd, dir.st_uid, dir.st_gid)) ||
	    fsync(fd) || renameat(r->dirfd, WORK_DIR "/data.mdb", r->dirfd, "data.mdb"))
		rc = os_failed(r);
	close(fd);
	return rc;
}

static int sync_names(struct restore *r)
{
	const int parent = openat(r->dirfd, "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	const int rc = fsync(r->dirfd) || (parent >= 0 && fsync(parent)) ? os_failed(r) : 0;

	if (parent >= 0)
		close(parent);
	return rc;
}

/* ---- writing the restored state ---------------------------------------------------- */

/*
 * The new cluster must differ from the snapshot's in its id, or have a later epoch. Otherwise it
 * would accept the old cluster's messages and replicas.
 */
static int check_cluster(struct restore *r, const struct pbft_snap_info *info, u32 epoch)
{
	const struct pbft_config *cfg = &r->o->cluster->cfg;

	if (cfg->cluster != info->cluster || cfg->epoch > epoch)
		return 0;
	return pbft_snap_fail(r->err, -EINVAL,
			      "a restore begins a new cluster, so the cluster file needs another Id, or an Epoch above %u; a single replica that has lost its disk fetches the state from its peers instead",
			      epoch);
}

/* The epoch in the header may be forged, so check the one in the records too. */
static int check_state_epoch(struct restore *r, const struct pbft_snap_info *info)
{
	const u32 epoch = pbft_snap_state_epoch(info);
	const int rc = check_cluster(r, info, epoch ?: 1);

	if (!rc && !epoch && r->o->warn && r->o->cluster->cfg.cluster == info->cluster)
		r->o->warn("the cluster keeps its Id, and the snapshot does not prove its epoch: make sure that the old cluster file has a lower Epoch, or choose another Id");
	return rc;
}

static int begin(struct pbft_snap_consumer *c, const struct pbft_snap_info *info)
{
	struct restore *r = container_of(c, struct restore, consumer);
	const struct pbft_store_opts opts = {
		.dir = r->work, .service = &r->service, .cluster = r->o->cluster->cfg.cluster,
		.epoch = r->o->cluster->cfg.epoch, .self = PBFT_SELF_ANY, .no_snapshots = true,
		.map_size = PBFT_STORE_MAP_DEFAULT, .space = (size_t)1 << 42,
	};
	int rc;

	if (r->o->revision && strcmp(info->service, "mvcc"))
		return pbft_snap_fail(r->err, -EINVAL,
				      "--after-revision needs a snapshot of the service mvcc");
	if (r->o->revision > PBFT_ORIGIN_REVISION_MAX)
		return pbft_snap_fail(r->err, -EINVAL, "--after-revision is above 2^62");
	r->service.name = info->service;
	rc = check_cluster(r, info, info->epoch) ?: open_dir(r) ?:
	     pbft_store_open(&r->st, &opts, r->err, PBFT_ERR_MAX);
	if (rc)
		return rc;
	mdb_env_set_flags(r->st->env, MDB_NOSYNC, 1);
	rc = pbft_store_begin(r->st);
	for (u32 page = 0; !rc && page < PBFT_TREE_SPACE_PAGES; page++)
		rc = pbft_sums_restart(r->st, page);
	return store_failed(r, rc);
}

static int put_pair(struct pbft_store *st, const struct pbft_snap_entry *r)
{
	MDB_val k = { r->e.klen, (void *)r->e.key }, v = { r->e.vlen, (void *)r->e.value };
	struct pbft_leaf_key lk;
	const int rc = mdb_put(st->txn, st->kv, &k, &v, MDB_APPEND);

	if (rc)
		return pbft_store_fail(st, "write a record", rc);
	pbft_leaf_key(&lk, r->page, r->e.key, r->e.klen);
	return pbft_store_put(st, st->leaf, lk.b, lk.len, "", 0) ?:
	       pbft_sums_update(st, r->page, r->e.key, r->e.klen, r->e.vlen, &r->vhash, false);
}

/*
 * Commit what has been restored so far, to bound the transaction's memory, and start writing it to
 * the disk in the background.
 */
static int commit_part(struct restore *r)
{
	int fd, rc = pbft_store_commit(r->st);

	r->uncommitted = 0;
	if (!rc && !mdb_env_get_fd(r->st->env, &fd))
		sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE);
	return rc ?: pbft_store_unmap_pages(r->st, &r->map) ?: pbft_store_begin(r->st);
}

static int record(struct pbft_snap_consumer *c, const struct pbft_snap_entry *entry)
{
	struct restore *r = container_of(c, struct restore, consumer);
	const struct pbft_page_entry *e = &entry->e;
	int rc;

	if (entry->type == PBFT_SNAP_SESSION) {
		if (pbft_be32_get(e->key) != PBFT_SESSION_SERVICE)
			return 0;
		__set_bit(entry->page, r->st->dirty);
		return store_failed(r, pbft_page_install_entry(r->st, entry->page, e));
	}
	if (e->klen > PBFT_LEAF_KEY_MAX - 2 || e->vlen > PBFT_KV_VALUE_MAX)
		return pbft_snap_fail(r->err, -EBADMSG,
				      "the snapshot has a key of %u bytes with a value of %u bytes, which is more than this release stores",
				      e->klen, e->vlen);
	rc = put_pair(r->st, entry);
	r->uncommitted += 2 * e->klen + e->vlen + PAIR_OVERHEAD;
	if (!rc && r->uncommitted >= COMMIT_BYTES)
		rc = commit_part(r);
	return store_failed(r, rc);
}

/* A restore begins a new ledger, whose first roster names the snapshot. */
static int put_members(struct pbft_store *st, struct pbft_members *m,
		       const struct pbft_restored *restored)
{
	if (!m->now)
		return 0;
	m->now->restored = *restored;
	return pbft_store_found_members(st, m) ?: pbft_store_put_members(st, m);
}

/*
 * Record which snapshot this state was restored from (store/origin.h). The record's id is a hash of
 * everything that the state depends on: the snapshot, the new cluster id and epoch, the new
 * membership, the start time and --after-revision.
 */
static int put_origin(struct restore *r, const struct pbft_snap_info *info,
		      const struct pbft_members *m)
{
	const struct pbft_config *cfg = &r->o->cluster->cfg;
	struct pbft_origin origin = {
		.restores = (info->origin.restores + 1) | (info->enabled ? 0 : PBFT_ORIGIN_EARLY),
		.snapshot = info->id,
		.revision = max(info->origin.revision, r->o->revision),
	};

	origin.id = pbft_restore_id(&origin, cfg->cluster, cfg->epoch, m, r->o->time);
	origin.id = pbft_origin_id(&origin.id);
	return pbft_store_set_origin(r->st, &origin);
}

/*
 * In the record of the service's versions (apply/service_version.h), keep only the first number,
 * which is the active version. Clear the other numbers, because they refer to the old cluster's log
 * and voters.
 */
static int drop_offers(struct pbft_store *st)
{
	u64 number[PBFT_STATE_NUMBERS_MAX] = { 0 };
	struct pbft_result res;
	const int rc = pbft_state_get(st, PBFT_SESSION_SERVICE, 1, sizeof(number[0]),
				      sizeof(number), &res);

	if (rc)
		return rc == -ENOENT ? 0 : rc;
	memcpy(number, res.data, sizeof(number[0]));
	return pbft_state_put(st, PBFT_SESSION_SERVICE, 1, PBFT_ST_OK, number, res.len);
}

static int set_version(struct restore *r)
{
	return pbft_store_enable_version(r->st, PBFT_CLUSTER_VERSION_MAX) ?:
	       pbft_wall_clock_distrust(r->st, r->st->head.time, r->o->time);
}

/*
 * Store the Merkle tree of the restored state. Reuse the page digests in the snapshot's @tree,
 * unless that has state format 1.
 */
static int put_tree(struct pbft_store *st, const struct pbft_tree *tree)
{
	int rc = 0;

	memcpy(st->tree.page, tree->page, PBFT_TREE_SPACE_PAGES * sizeof(tree->page[0]));
	if (!pbft_tree_summed(tree))
		memset(st->dirty, 0xff, PBFT_TREE_SPACE_PAGES / 8);
	pbft_tree_build(&st->tree, NULL);
	for (u32 mid = 0; !rc && mid < PBFT_TREE_MIDS; mid++)
		rc = pbft_store_write_tree(st, mid);
	return rc ?: pbft_store_update_tree(st);
}

static int check_id(struct restore *r, const struct pbft_snap_info *info)
{
	char id[2 * PBFT_DIGEST_LEN + 1];

	pbft_to_hex(id, info->id.b, PBFT_DIGEST_LEN);
	if (!r->o->id || !strcmp(r->o->id, id))
		return 0;
	return pbft_snap_fail(r->err, -EINVAL,
			      "the cluster must be restored from snapshot %.8s, but this file holds a different one, %.8s",
			      r->o->id, id);
}

static int done(struct pbft_snap_consumer *c, const struct pbft_snap_info *info,
		const struct pbft_tree *tree)
{
	struct restore *r = container_of(c, struct restore, consumer);
	struct pbft_members m = { 0 };
	struct pbft_restored restored;
	int rc;

	r->st->head.time = max(info->head.time, r->o->time);
	rc = check_id(r, info) ?: check_state_epoch(r, info) ?:
	     pbft_restore_confirm(&restored, info, r->o, r->err) ?:
	     pbft_restored_members(&m, info, r->o, r->err);
	rc = rc ?: store_failed(r, set_version(r) ?: put_origin(r, info, &m) ?:
				   put_members(r->st, &m, &restored) ?: drop_offers(r->st) ?:
				   put_tree(r->st, tree) ?: pbft_store_commit(r->st));
	pbft_members_free(&m);
	return rc;
}

int pbft_snap_restore(const struct pbft_snap_file *f, const struct pbft_restore_opts *o,
		      struct pbft_snap_info *info, char *err)
{
	struct restore r = { { begin, record, done }, .o = o, .dirfd = -1, .err = err };
	int rc = pbft_snap_read(f, &r.consumer, info, err);

	pbft_store_close(r.st);
	rc = rc ?: publish(&r);
	if (r.made_work)
		remove_work(&r);
	if (rc && r.made_dir)
		rmdir(o->dir);
	rc = rc ?: sync_names(&r);
	if (r.dirfd >= 0)
		close(r.dirfd);
	if (rc)
		pbft_snap_info_free(info);
	return rc;
}
