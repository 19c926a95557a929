// SPDX-License-Identifier: GPL-2.0
/* Opens, validates, commits and closes the database. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>
#include "lib/health/activity.h"
#include "lib/netlink/control_socket.h"
#include "cache.h"
#include "changes.h"
#include "format.h"
#include "install.h"
#include "offline.h"
#include "sums.h"

#define FORMAT_MAGIC	"PBFTKVDB"
#define FORMAT_KV	1	/* database of the key-value store, as in the first releases */
#define FORMAT_SERVICE	2	/* database of a service other than kv; records its name */
/*
 * Database format for state format 2, whose state digest uses homomorphic hashes (format.h). It
 * records the service's name, unless that is kv.
 */
#define FORMAT_SUMMED	3
/*
 * Database format for a cluster that has risen to cluster version 1 but still computes its state
 * digest in state format 1 (format.h). It records the service's name, unless that is kv.
 */
#define FORMAT_VERSIONED 4
/*
 * Like FORMAT_SUMMED, for a replica that has voted for cluster version 3 or whose state has it.
 * Each later cluster version has the next format.
 */
#define FORMAT_UNANIMOUS 5
#define FORMAT_OF(version) (FORMAT_UNANIMOUS + (version) - PBFT_VERSION_UNANIMOUS)
#define FORMAT_MAX	FORMAT_OF(PBFT_CLUSTER_VERSION_MAX)
/* open_env() maps eight times --map-size of address space, plus SPACE_MORE bytes. */
#define SPACE_MORE	((size_t)64 << 30)
#define SPACE_MAX	((size_t)1 << 46)

struct id_rec {
	char magic[8];
	__le32 version;
	__le32 epoch;
	__le64 cluster;
	__le32 self;
	__le32 reserved;
} __packed;

struct head_rec {
	__le64 seq;
	__le64 time;
	u8 chain[PBFT_DIGEST_LEN];
	__le64 dirty[PBFT_TREE_PAGES / 64];
} __packed;

void pbft_boot_id(char out[40])
{
	int fd = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);

	memset(out, 0, 40);
	if (fd < 0)
		return;
	if (read(fd, out, 36) != 36)
		out[0] = 0;
	close(fd);
}

/* ---- committing ------------------------------------------------------- */

static u64 dirty_word(const struct pbft_store *st, u32 i)
{
	if (sizeof(st->dirty[0]) == sizeof(u64))
		return st->dirty[i];
	return st->dirty[2 * i] | (u64)st->dirty[2 * i + 1] << 32;
}

int pbft_store_write_head(struct pbft_store *st)
{
	struct head_rec rec = {
		.seq = cpu_to_le64(st->head.seq),
		.time = cpu_to_le64(st->head.time),
	};
	u32 i;

	memcpy(rec.chain, st->head.chain.b, sizeof(rec.chain));
	for (i = 0; i < ARRAY_SIZE(rec.dirty); i++)
		rec.dirty[i] = cpu_to_le64(dirty_word(st, i));
	return pbft_store_put(st, st->meta, "head", 4, &rec, sizeof(rec));
}

int pbft_store_write_tree(struct pbft_store *st, u32 mid)
{
	u8 key[2], buf[PBFT_TREE_NODE_MAX] __aligned(8);
	u32 len = pbft_tree_encode(&st->tree, PBFT_TREE_PAGE_LEVEL - 1, mid, buf);

	pbft_be16(key, mid);
	return pbft_store_put(st, st->tree_db, key, sizeof(key), buf, len);
}

/*
 * In state format 2, only the tree has a digest of a small page's values. So bring it up to date
 * when batches are committed between two checkpoints, or damage to those pages would go unnoticed.
 */
static int digest_batches(struct pbft_store *st)
{
	static const DECLARE_BITMAP(none, PBFT_TREE_PAGES);

	if (!st->summed || st->head.seq == st->committed || !memcmp(st->dirty, none, sizeof(none)))
		return 0;
	return pbft_store_update_tree(st);
}

int pbft_store_commit(struct pbft_store *st)
{
	int err = pbft_store_join(st);

	if (err || pbft_store_idle(st))
		return err;
	err = pbft_tentative_suspend(st) ?: pbft_wcache_drain(st) ?: pbft_format_update(st) ?:
	      digest_batches(st) ?: pbft_store_write_head(st) ?: pbft_sums_save(st) ?:
	      pbft_undo_flush(st) ?: pbft_key_log_save(st) ?: pbft_store_end_txn(st);
	if (err)
		return err;
	st->committed = st->head.seq;
	pbft_wcache_trim(st);
	return 0;
}

int pbft_store_flush(struct pbft_store *st)
{
	return st->opts.sync == PBFT_SYNC_ALWAYS ? pbft_store_commit(st) : 0;
}

/* ---- loading an existing database ----------------------------------------- */

static int refuse(struct pbft_store *st, int err, const char *why)
{
	return pbft_store_error(st, err, "%s: %s", st->opts.dir, why);
}

static int write_identity(struct pbft_store *st, u32 format)
{
	struct id_rec rec = {
		.magic = FORMAT_MAGIC,
		.version = cpu_to_le32(format),
		.epoch = cpu_to_le32(st->opts.epoch),
		.cluster = cpu_to_le64(st->opts.cluster),
		.self = cpu_to_le32(st->opts.self),
	};

	return pbft_store_put(st, st->meta, "id", 2, &rec, sizeof(rec));
}

/* Return the database's format, or 0 if it has none yet. */
static u32 stored_format(struct pbft_store *st)
{
	MDB_val v;

	if (pbft_store_get(st, st->txn, st->meta, "id", 2, &v) || v.mv_size != sizeof(struct id_rec))
		return 0;
	return le32_to_cpu(((const struct id_rec *)v.mv_data)->version);
}

int pbft_store_write_identity(struct pbft_store *st)
{
	const u32 format = stored_format(st);
	const bool marked = st->summed ? format >= FORMAT_UNANIMOUS : format == FORMAT_VERSIONED;

	return write_identity(st, marked ? format : st->summed ? FORMAT_SUMMED :
				  pbft_store_is_kv(st) ? FORMAT_KV : FORMAT_SERVICE);
}

int pbft_store_mark_versioned(struct pbft_store *st)
{
	return stored_format(st) == FORMAT_VERSIONED ? 0 : write_identity(st, FORMAT_VERSIONED) ?: 1;
}

/* A fetched state with an unknown version is refused, and must not lock this release out. */
int pbft_store_mark_unanimous(struct pbft_store *st, u32 version)
{
	const u32 format = min_t(u32, FORMAT_OF(version), FORMAT_MAX);

	return stored_format(st) >= format ? 0 : write_identity(st, format);
}

int pbft_store_exclude_older(struct pbft_store *st, u32 version)
{
	return stored_format(st) >= FORMAT_OF(version) ? 0 :
	       pbft_store_begin(st) ?: pbft_store_mark_unanimous(st, version) ?:
	       pbft_store_commit(st);
}

int pbft_store_identity(struct pbft_store *st, u64 *cluster, u32 *epoch)
{
	const struct id_rec *rec;
	MDB_val v;
	const int err = pbft_store_get(st, st->txn, st->meta, "id", 2, &v);

	if (err)
		return err;
	rec = v.mv_data;	/* check_identity() has validated this record */
	*cluster = le64_to_cpu(rec->cluster);
	*epoch = le32_to_cpu(rec->epoch);
	return 0;
}

static int check_identity(struct pbft_store *st)
{
	const struct pbft_store_opts *o = &st->opts;
	const struct id_rec *rec;
	bool named;
	MDB_val v;
	int err = pbft_store_get(st, st->txn, st->meta, "id", 2, &v);

	if (err && err != -ENOENT)
		return err;
	rec = v.mv_data;
	if (err || v.mv_size != sizeof(*rec) ||
	    memcmp(rec->magic, FORMAT_MAGIC, sizeof(rec->magic)))
		return refuse(st, -EINVAL, "this is not a database of pbftd");
	if (le32_to_cpu(rec->version) < FORMAT_KV || le32_to_cpu(rec->version) > FORMAT_MAX)
		return pbft_store_error(st, -EINVAL, "%s: the database has format %u, this program knows formats %u to %u",
					o->dir, le32_to_cpu(rec->version), FORMAT_KV,
					FORMAT_MAX);
	st->summed = le32_to_cpu(rec->version) == FORMAT_SUMMED ||
		     le32_to_cpu(rec->version) >= FORMAT_UNANIMOUS;
	named = le32_to_cpu(rec->version) >= FORMAT_SUMMED ?
		!pbft_store_get(st, st->txn, st->meta, "service", 7, &v) :
		le32_to_cpu(rec->version) == FORMAT_SERVICE;
	if (!o->cluster)
		return 0;
	if (le64_to_cpu(rec->cluster) != o->cluster)
		return pbft_store_error(st, -EINVAL, "%s: the database belongs to cluster 0x%llx, not to 0x%llx",
					o->dir, (unsigned long long)le64_to_cpu(rec->cluster),
					(unsigned long long)o->cluster);
	if (le32_to_cpu(rec->self) == PBFT_SELF_ANY && le32_to_cpu(rec->epoch) == o->epoch)
		return pbft_store_check_name(st, named) ?:
		       o->read_only ? 0 : pbft_store_write_identity(st);
	if (o->follows && (le32_to_cpu(rec->epoch) < o->epoch || o->self == PBFT_N_MAX)) {
		st->opts.epoch = le32_to_cpu(rec->epoch);
		st->opts.self = le32_to_cpu(rec->self);
	} else if (le32_to_cpu(rec->epoch) != o->epoch || le32_to_cpu(rec->self) != o->self) {
		return pbft_store_error(st, -EINVAL, "%s: the database belongs to replica %u in epoch %u, not to replica %u in epoch %u",
					o->dir, le32_to_cpu(rec->self), le32_to_cpu(rec->epoch),
					o->self, o->epoch);
	}
	return pbft_store_check_name(st, named);
}

int pbft_store_load_head(struct pbft_store *st, const struct pbft_store_view *v,
			 struct pbft_log_head *head, unsigned long *dirty)
{
	const struct head_rec *rec;
	MDB_val val;
	u32 i;
	int err = pbft_store_view_get(st, v, st->meta, "head", 4, &val);

	if (err && err != -ENOENT)
		return err;
	if (err || val.mv_size != sizeof(*rec))
		return refuse(st, -EINVAL, "the database is damaged: it has no log head");
	rec = val.mv_data;
	head->seq = le64_to_cpu(rec->seq);
	head->time = le64_to_cpu(rec->time);
	memcpy(head->chain.b, rec->chain, sizeof(rec->chain));
	for (i = 0; dirty && i < PBFT_TREE_PAGES; i++)
		if (le64_to_cpu(rec->dirty[i / 64]) & BIT_ULL(i % 64))
			__set_bit(i, dirty);
	return 0;
}

int pbft_store_load_tree(struct pbft_store *st, const struct pbft_store_view *v,
			 struct pbft_tree *tree)
{
	struct pbft_tree_child c[PBFT_TREE_FANOUT];
	MDB_val val;
	u32 mid, i;
	u8 key[2];
	int err;

	for (mid = 0; mid < PBFT_TREE_MIDS; mid++) {
		pbft_be16(key, mid);
		err = pbft_store_view_get(st, v, st->tree_db, key, 2, &val);
		if (err && err != -ENOENT)
			return err;
		if (err || val.mv_size != sizeof(c))
			return refuse(st, -EINVAL,
				      "the database is damaged: its digest tree is incomplete");
		memcpy(c, val.mv_data, sizeof(c));
		for (i = 0; i < PBFT_TREE_FANOUT; i++)
			tree->page[mid * PBFT_TREE_FANOUT + i] = pbft_tree_node_of(&c[i]);
	}
	pbft_tree_build(tree, NULL);
	return 0;
}

/* Find the pages that an interrupted state transfer has fetched but not installed. */
static int load_stage(struct pbft_store *st)
{
	MDB_cursor *cur;
	MDB_val k, v;
	int rc = mdb_cursor_open(st->txn, st->stage, &cur);

	if (rc)
		return pbft_store_fail(st, "read the staged pages", rc);
	while (!(rc = mdb_cursor_get(cur, &k, &v, MDB_NEXT))) {
		const struct pbft_tree_child *c = v.mv_data;
		const u8 *b = k.mv_data;
		u32 page = k.mv_size == 2 ? b[0] << 8 | b[1] : PBFT_TREE_PAGES;

		if (page >= PBFT_TREE_PAGES || v.mv_size < sizeof(*c) ||
		    le64_to_cpu(c->size) != v.mv_size - sizeof(*c)) {
			mdb_cursor_close(cur);
			return refuse(st, -EINVAL,
				      "the database is damaged: a staged page is malformed");
		}
		st->staged[page] = true;
		st->stage_node[page] = pbft_tree_node_of(c);
	}
	mdb_cursor_close(cur);
	return rc == MDB_NOTFOUND ? 0 :
				    pbft_store_fail(st, "read the staged pages", rc);
}

/* ---- opening ------------------------------------------------------------------ */

/* Open a table that databases of earlier releases lack, and that those releases ignore. */
static int open_optional(struct pbft_store *st, const char *name, MDB_dbi *dbi)
{
	const int rc = mdb_dbi_open(st->txn, name, st->opts.read_only ? 0 : MDB_CREATE, dbi);

	if (rc == MDB_NOTFOUND && st->opts.read_only)
		return 0;
	return rc ? pbft_store_fail(st, "open a table", rc) : 0;
}

static int open_dbis(struct pbft_store *st, bool create)
{
	const struct {
		const char *name;
		MDB_dbi *dbi;
	} dbs[] = {
		{ "meta", &st->meta }, { "kv", &st->kv }, { "leaf", &st->leaf },
		{ "session", &st->session }, { "reply", &st->reply },
		{ "tree", &st->tree_db }, { "stage", &st->stage },
	};
	u32 i;
	int rc;

	for (i = 0; i < ARRAY_SIZE(dbs); i++) {
		rc = mdb_dbi_open(st->txn, dbs[i].name, create ? MDB_CREATE : 0,
				  dbs[i].dbi);
		if (rc == MDB_NOTFOUND)
			return refuse(st, -EINVAL, "this is not a database of pbftd");
		if (rc)
			return pbft_store_fail(st, "open a table", rc);
	}
	return open_optional(st, "undo", &st->undo.dbi) ?: open_optional(st, "sums", &st->sums_db) ?:
	       open_optional(st, "keys", &st->keys);
}

/*
 * Name of the record that holds the generation number of our session keys. Each key rotation
 * advances that number. It is made durable before the new keys are used, because peers would drop
 * all messages of a replica that restarted with older keys.
 */
#define GENERATION "generation"

int pbft_store_generation(struct pbft_store *st, u8 *generation)
{
	MDB_val v;
	int err = pbft_store_get(st, st->txn, st->meta, GENERATION, sizeof(GENERATION) - 1, &v);

	if (!err && v.mv_size == 1)
		*generation = *(const u8 *)v.mv_data;
	return !err && v.mv_size != 1 ? -ENOENT : err;
}

int pbft_store_set_generation(struct pbft_store *st, u8 generation)
{
	return pbft_store_begin(st) ?:
	       pbft_store_put(st, st->meta, GENERATION, sizeof(GENERATION) - 1, &generation, 1) ?:
	       pbft_store_commit(st);
}

int pbft_store_set_epoch(struct pbft_store *st, u32 epoch, u32 self)
{
	if (st->opts.epoch == epoch && st->opts.self == self)
		return 0;
	if (st->opts.epoch >= epoch)
		return refuse(st, -EINVAL, "the database belongs to another replica, or to a later epoch");
	st->opts.epoch = epoch;
	st->opts.self = self;
	return pbft_store_begin(st) ?: pbft_store_write_identity(st) ?:
	       pbft_store_set_generation(st, 0);
}

static int write_fresh(struct pbft_store *st)
{
	u32 mid;
	int err;

	st->summed = st->opts.summed;
	err = pbft_store_write_identity(st);
	pbft_tree_init(&st->tree, st->summed);
	for (mid = 0; !err && mid < PBFT_TREE_MIDS; mid++)
		err = pbft_store_write_tree(st, mid);
	return err ?: pbft_store_write_name(st);
}

/* A tool opens a database without knowing its service, so go by the stored name. */
static int load_paging(struct pbft_store *st)
{
	char name[PBFT_SERVICE_NAME_MAX + 1];
	const int err = pbft_store_stored_name(st, name);

	if (!err)
		st->paging = pbft_paging_of(name);
	return err;
}

static int reset_if_partial(struct pbft_store *st)
{
	const int ret = pbft_store_discard_partial(st);

	return ret <= 0 ? ret : write_fresh(st) ?: pbft_store_write_head(st);
}

static int write_run(struct pbft_store *st, bool clean)
{
	struct pbft_run_rec rec = { .clean = clean, .sync = st->opts.sync };

	pbft_boot_id(rec.boot_id);
	return pbft_store_put(st, st->meta, "run", 3, &rec, sizeof(rec));
}

/*
 * Is the database uninitialized, that is, without tables? The first commit creates all tables, so
 * they are missing if the database is new or its creator stopped before that commit.
 */
static bool is_fresh(struct pbft_store *st)
{
	MDB_stat tables;

	return !mdb_env_stat(st->env, &tables) && !tables.ms_entries;
}

static int load(struct pbft_store *st)
{
	const bool fresh = is_fresh(st);
	int err;

	if (fresh && st->opts.read_only)
		return refuse(st, -ENODATA, "there is no database");
	err = pbft_store_begin(st);
	if (!err)
		err = open_dbis(st, fresh);
	if (!err)
		err = fresh ? write_fresh(st) : check_identity(st) ?: reset_if_partial(st);
	err = err ?: load_paging(st);
	if (!err && !fresh)
		err = pbft_store_load_head(st, NULL, &st->head, st->dirty) ?:
		      pbft_store_load_tree(st, NULL, &st->tree) ?:
		      load_stage(st);
	st->committed = st->head.seq;
	/*
	 * Read-only tools do not compute the state's size, because that may read the whole page
	 * index.
	 */
	if (!err && !fresh && (st->opts.cluster || !st->opts.read_only))
		err = pbft_store_compute_usage(st);
	if (err)
		goto abort;
	if (st->opts.read_only) {
		/* LMDB keeps table handles only if the transaction that opened them commits. */
		err = pbft_store_end_txn(st);
	} else {
		err = write_run(st, false) ?: pbft_store_commit(st);
	}
	if (!err)
		return st->opts.no_snapshots ? 0 : pbft_snapshots_rebuild(st);

abort:
	pbft_store_abort(st);
	return err;
}

static int try_env(struct pbft_store *st)
{
	const unsigned int flags = MDB_NOTLS | (st->opts.read_only ? MDB_RDONLY : 0);
	int rc = mdb_env_create(&st->env);

	if (rc) {
		st->env = NULL;
		return rc;
	}
	mdb_env_set_maxdbs(st->env, 16);
	mdb_env_set_maxreaders(st->env, PBFT_SNAPSHOTS_MAX + 24);
	rc = mdb_env_set_mapsize(st->env, st->opts.space);
	return rc ? rc : mdb_env_open(st->env, st->opts.dir, flags, 0600);
}

/* LMDB 0.9 and 1.0 refuse each other's files as invalid. The first page's header has grown by 8 bytes. */
static bool is_of_other_lmdb(const struct pbft_store *st)
{
	char path[PATH_MAX];
	u32 magic = 0;
	int fd, major;

	mdb_version(&major, NULL, NULL);
	snprintf(path, sizeof(path), "%s/data.mdb", st->opts.dir);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	if (pread(fd, &magic, sizeof(magic), major ? 16 : 24) < 0)
		magic = 0;
	close(fd);
	return magic == 0xbeefc0de;
}

/*
 * Open LMDB with a mapping larger than --map-size, because the file also holds snapshots, fetched
 * pages and free pages. If address space is short, retry with half the size.
 */
static int open_env(struct pbft_store *st)
{
	int rc;

	if (!st->opts.space)
		st->opts.space = min(st->opts.map_size, SPACE_MAX / 8) * 8 + SPACE_MORE;
	while ((rc = try_env(st)) == ENOMEM && st->opts.space / 2 >= st->opts.map_size) {
		mdb_env_close(st->env);
		st->opts.space = ALIGN(st->opts.space / 2, 4096);
	}
	if (rc == ENOMEM)
		return pbft_store_error(st, -ENOMEM, "%s: cannot map %zu MB of address space for the database: raise the limit (ulimit -v, LimitAS=), or lower --map-size",
					st->opts.dir, st->opts.space >> 20);
	if (rc == MDB_VERSION_MISMATCH || (rc == MDB_INVALID && is_of_other_lmdb(st)))
		return refuse(st, -EINVAL, "data.mdb is of another version of LMDB; 0.9 and 1.0 cannot read each other's files. Put the earlier library back, or, on one machine at a time, move data.mdb away so that the replica fetches the state");
	if (rc == MDB_INVALID || rc == MDB_CORRUPTED || rc == MDB_PAGE_NOTFOUND)
		return refuse(st, -EINVAL, "data.mdb is damaged, or not an LMDB database");
	return rc ? pbft_store_fail(st, "open the database", rc) : 0;
}

/*
 * Lock the database against other daemons. Each daemon caches the Merkle tree and the log head, so
 * it would miss another daemon's writes.
 */
static int take_lock(struct pbft_store *st)
{
	char path[4096];

	if (snprintf(path, sizeof(path), "%s/" PBFT_STORE_LOCK, st->opts.dir) >=
	    (int)sizeof(path))
		return refuse(st, -ENAMETOOLONG, "the name is too long");
	st->lock_fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (st->lock_fd < 0)
		return refuse(st, -errno, strerror(errno));
	if (!flock(st->lock_fd, LOCK_EX | LOCK_NB))
		return 0;
	if (errno == EWOULDBLOCK)
		return refuse(st, -EBUSY, "another pbftd uses this database");
	return pbft_store_error(st, -errno, "%s: cannot lock the database: %s; it needs a file system with locks, best a local one",
				st->opts.dir, strerror(errno));
}

/* May a daemon or mkfs have left the file @name in a directory that has no database? */
static bool is_daemons_file(const char *name)
{
	static const char *const names[] = {
		".", "..", "lock.mdb", PBFT_MEMBERS_DIR, PBFT_STORE_LOCK, PBFT_CHECKPOINTS_FILE,
		PBFT_CONTROL_FILE, PBFT_LAST_ERROR_FILE, PBFT_ACTIVITY_FILE, PBFT_LEASE_CLOCK_FILE,
		PBFT_RETENTION_FILE, "lost+found",
	};

	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		if (!strcmp(name, names[i]))
			return true;
	return false;
}

/* Return 1 if the directory has a database, 0 if it is empty or new, or -errno. */
static int probe_dir(struct pbft_store *st)
{
	const char *dir = st->opts.dir;
	char other[NAME_MAX + 1] = "";
	bool data = false;
	struct dirent *e;
	struct stat sb;
	DIR *d = opendir(dir);

	if (!d && errno == ENOENT && !st->opts.read_only) {
		if (mkdir(dir, 0700))
			return refuse(st, -errno, strerror(errno));
		return 0;
	}
	if (!d)
		return refuse(st, -errno, strerror(errno));
	while ((e = readdir(d))) {
		if (!strcmp(e->d_name, "data.mdb"))
			/* Treat an empty file as no database, because a power cut can leave one. */
			data = fstatat(dirfd(d), e->d_name, &sb, 0) || sb.st_size;
		else if (!is_daemons_file(e->d_name))
			strcpy(other, e->d_name);
	}
	closedir(d);
	if (data)
		return 1;
	if (other[0])
		return pbft_store_error(st, -EINVAL, "%s: the directory holds other files and no database, such as %.80s: give the database a directory of its own",
					dir, other);
	return st->opts.read_only ? refuse(st, -EINVAL, "there is no database") : 0;
}

static int open_parts(struct pbft_store *st)
{
	int exists = probe_dir(st), err;

	if (exists < 0)
		return exists;
	if (!st->opts.read_only) {
		err = take_lock(st);
		if (err)
			return err;
		if (exists) {
			err = pbft_store_precheck(&st->opts, st->err,
						  sizeof(st->err));
			if (err)
				return err;
		}
	}
	err = pbft_store_prealloc_lock(st) ?: open_env(st) ?: load(st);
	if (err || exists)
		return err;
	return pbft_store_sync_dirs(st);
}

static void free_store(struct pbft_store *st)
{
	pbft_background_free(st);
	while (st->n_snapshots)
		pbft_store_drop_snapshot(st, st->n_snapshots - 1);
	pbft_store_unpin(st, U64_MAX);
	pbft_store_reset_staged(st);
	pbft_store_abort(st);
	pbft_store_close_reader(st);
	pbft_wcache_free(st);
	pbft_sums_free(st);
	free(st->undo.pending.data);
	free(st->written.data);
	free(st->savepoint.log.data);
	free(st->tentative.redo.data);
	if (st->apply)
		st->free_apply(st->apply);
	pbft_members_free(&st->members);
	if (st->env)
		mdb_env_close(st->env);
	if (st->lock_fd >= 0)
		close(st->lock_fd);
	pbft_page_sum_free(&st->sum);
	free(st);
}

int pbft_store_open(struct pbft_store **out, const struct pbft_store_opts *opts,
		    char *err, size_t errlen)
{
	struct pbft_store *st = calloc(1, sizeof(*st));
	int rc;

	if (!st) {
		snprintf(err, errlen, "%s: out of memory", opts->dir);
		return -ENOMEM;
	}
	st->opts = *opts;
	st->service = opts->service;
	st->lock_fd = -1;
	if (!st->opts.map_size)
		st->opts.map_size = PBFT_STORE_MAP_DEFAULT;
	st->limit = st->opts.map_size;
	rc = open_parts(st);
	if (rc) {
		snprintf(err, errlen, "%s", st->err);
		free_store(st);
		return rc;
	}
	*out = st;
	return 0;
}

void pbft_store_close(struct pbft_store *st)
{
	if (!st)
		return;
	pbft_store_abort(st);
	if (st->held_bytes && !pbft_store_spill(st))
		pbft_store_end_txn(st);
	pbft_store_abort(st);
	if (!st->opts.read_only && !pbft_store_begin(st) && !write_run(st, true)) {
		/*
		 * Commit the record of a clean shutdown. On failure the next start assumes a crash.
		 */
		pbft_store_end_txn(st);
	}
	free_store(st);
}
