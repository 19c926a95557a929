// SPDX-License-Identifier: GPL-2.0
/* Opens, validates and closes the database. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>
#include "lib/journal/file.h"
#include "lib/health/activity.h"
#include "lib/log/log.h"
#include "lib/netlink/control_socket.h"
#include "lib/util/clock.h"
#include "store/evidence.h"
#include "store/cache.h"
#include "store/format.h"
#include "store/members_record.h"
#include "store/offline.h"
#include "store/origin.h"
#include "store/replace/install.h"
#include "store/space.h"
#include "store/sums.h"

/* open_env() maps eight times --map-size of address space, plus SPACE_MORE bytes. */
#define SPACE_MORE	((size_t)64 << 30)
#define SPACE_MAX	((size_t)1 << 46)
/* Disk space for the first commit, and for the small files that a daemon writes at its start. */
#define START_ROOM	(1u << 20)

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

/* Release 0.5.0 refuses a database without this table, in which older ones have left pages. */
static int empty_old_stage(struct pbft_store *st)
{
	const int rc = mdb_drop(st->txn, st->stage, 0);

	return rc ? pbft_store_fail(st, "empty a table", rc) : 0;
}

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
			return pbft_store_unrecognized(st, "this is not a database of pbftd");
		if (rc)
			return pbft_store_fail(st, "open a table", rc);
	}
	return open_optional(st, "undo", &st->undo.dbi) ?: open_optional(st, "sums", &st->sums_db) ?:
	       open_optional(st, "keys", &st->keys);
}

/* The origin record shows the peers on which state the log has begun (store/origin.h). */
static int write_version(struct pbft_store *st)
{
	const struct pbft_cluster *file = st->opts.founding;
	const struct pbft_origin origin = {
		.id = pbft_origin_id(file ? &file->fingerprint : &(struct pbft_digest){}),
	};

	return pbft_store_enable_version(st, PBFT_CLUSTER_VERSION_MAX) ?:
	       pbft_store_set_origin(st, &origin) ?: file ? pbft_store_found(st, file) : 0;
}

static int write_fresh(struct pbft_store *st)
{
	int err = pbft_store_write_identity(st);

	pbft_tree_init(&st->tree);
	for (u32 mid = 0; !err && mid < PBFT_TREE_MIDS; mid++)
		err = pbft_store_write_tree(st, mid);
	return err ?: pbft_store_write_name(st) ?: st->opts.converts ? 0 : write_version(st);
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

/* Finish an installation that was interrupted, or else erase what it has left. */
static int finish_partial(struct pbft_store *st)
{
	int err = pbft_store_check_complete(st);

	if (err != -ENODATA || st->opts.read_only)
		return err;
	pbft_log(LOG_NOTICE, "%s: a state transfer was interrupted; installing the rest of its state",
		 st->opts.dir);
	/* Commit first, because an aborted transaction would take the handles of the tables with it. */
	err = pbft_store_end_txn(st) ?: pbft_store_begin(st) ?: load_paging(st) ?:
	      pbft_store_load_tree(st, NULL, &st->tree) ?: pbft_install_resume(st);
	if (err != -EIO || !st->met_damage)
		return err ?: pbft_store_begin(st);
	pbft_store_abort(st);
	pbft_store_unstage(st);
	memset(st->dirty, 0, sizeof(st->dirty));
	memset(st->damaged, 0, sizeof(st->damaged));
	st->head = (struct pbft_log_head){ 0 };
	return pbft_store_begin(st) ?: pbft_store_discard_partial(st) ?: write_fresh(st) ?:
	       pbft_store_write_head(st);
}

/* Nothing may execute on the damaged pages that an installation has left, even after a restart. */
static int load_damage_mark(struct pbft_store *st)
{
	MDB_val v;
	const int err = pbft_store_get(st, st->txn, st->meta, PBFT_DAMAGED, strlen(PBFT_DAMAGED), &v);

	st->awaits_repair = !err;
	return err == -ENOENT ? 0 : err;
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
	bool fresh = is_fresh(st);
	int err;

	if (fresh && st->opts.read_only)
		return pbft_store_refuse(st, -ENODATA, "there is no database");
	err = pbft_store_begin(st) ?: open_dbis(st, fresh) ?:
	      fresh ? 0 : pbft_store_check_identity(st);
	if (!err && !fresh && pbft_store_is_unused(st)) {
		fresh = true;
		err = st->opts.read_only ? pbft_store_refuse(st, -ENODATA, "the database is empty") :
					   pbft_store_empty_tables(st);
	}
	if (!err)
		err = fresh ? write_fresh(st) :
		      pbft_format_is_old(st) ? pbft_store_too_old(st) : finish_partial(st);
	err = err ?: load_paging(st);
	if (!err && !fresh)
		err = pbft_store_load_head(st, NULL, &st->head, st->dirty) ?:
		      pbft_store_load_tree(st, NULL, &st->tree) ?: load_damage_mark(st) ?:
		      pbft_store_check_version(st);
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
		err = pbft_stage_load(st, false) ?: empty_old_stage(st) ?: write_run(st, false) ?:
		      pbft_store_commit(st);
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
 * Open LMDB with a mapping larger than --map-size, because the file also holds snapshots and free
 * pages. If address space is short, retry with half the size.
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
		return pbft_store_refuse(st, -EINVAL, "data.mdb is of another version of LMDB; 0.9 and 1.0 cannot read each other's files. Put the earlier library back, or, only if the cluster works without this replica, move data.mdb away so that it fetches the state");
	if (rc == MDB_INVALID || rc == MDB_CORRUPTED || rc == MDB_PAGE_NOTFOUND)
		return pbft_store_unrecognized(st, "data.mdb is damaged, or not an LMDB database");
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
		return pbft_store_refuse(st, -ENAMETOOLONG, "the name is too long");
	st->lock_fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (st->lock_fd < 0)
		return pbft_store_refuse(st, -errno, strerror(errno));
	if (!flock(st->lock_fd, LOCK_EX | LOCK_NB))
		return 0;
	if (errno == EWOULDBLOCK)
		return pbft_store_refuse(st, -EBUSY, "another pbftd uses this database");
	return pbft_store_error(st, -errno, "%s: cannot lock the database: %s; it needs a file system with locks, best a local one",
				st->opts.dir, strerror(errno));
}

/* May a daemon or mkfs have left the file @name in a directory that has no database? */
static bool is_daemons_file(const char *name)
{
	static const char *const names[] = {
		".", "..", "lock.mdb", PBFT_MEMBERS_DIR, PBFT_STORE_LOCK, PBFT_CHECKPOINTS_FILE,
		PBFT_CONTROL_FILE, PBFT_LAST_ERROR_FILE, PBFT_ACTIVITY_FILE, PBFT_LEASE_CLOCK_FILE,
		PBFT_RETENTION_FILE, PBFT_FETCHED_FILE, PBFT_SUSPECT_FILE, PBFT_JOURNAL_FILE,
		PBFT_CONVERTING_FILE, PBFT_UNCONVERTED_FILE, PBFT_CONVERTED_DIR,
		PBFT_USED_CLUSTER_FILE, PBFT_JOURNAL_LINK, PBFT_EVIDENCE_FILE, "lost+found",
	};

	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		if (!strcmp(name, names[i]))
			return true;
	return !strncmp(name, PBFT_DAMAGED_FILE, strlen(PBFT_DAMAGED_FILE));
}

/* Return 1 if the directory has a database, 0 if it is empty or new, or -errno. */
static int probe_dir(struct pbft_store *st)
{
	const char *dir = st->opts.dir;
	char other[NAME_MAX + 1] = "";
	bool data = false, converting = false;
	struct dirent *e;
	struct stat sb;
	DIR *d = opendir(dir);

	if (!d && errno == ENOENT && !st->opts.read_only) {
		if (mkdir(dir, 0700))
			return pbft_store_refuse(st, -errno, strerror(errno));
		return 0;
	}
	if (!d)
		return pbft_store_refuse(st, -errno, strerror(errno));
	while ((e = readdir(d))) {
		converting |= !strcmp(e->d_name, PBFT_CONVERTING_FILE);
		if (!strcmp(e->d_name, "data.mdb"))
			/* Treat an empty file as no database, because a power cut can leave one. */
			data = fstatat(dirfd(d), e->d_name, &sb, 0) || sb.st_size;
		else if (!is_daemons_file(e->d_name))
			strcpy(other, e->d_name);
	}
	closedir(d);
	if (converting && !st->opts.converts)
		return pbft_store_refuse_converting(st);
	if (data)
		return 1;
	if (other[0])
		return pbft_store_error(st, -EINVAL, "%s: the directory holds other files and no database, such as %.80s: give the database a directory of its own",
					dir, other);
	return st->opts.read_only ? pbft_store_refuse(st, -EINVAL, "there is no database") : 0;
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
	err = pbft_store_prealloc_lock(st) ?: open_env(st);
	if (!err && exists)
		pbft_store_make_room(st, START_ROOM);
	err = err ?: load(st);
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
	pbft_stage_close(st);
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

static int try_open(struct pbft_store **out, const struct pbft_store_opts *opts, char *err,
		    size_t errlen)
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
	st->stage_fd = -1;
	if (!st->opts.map_size)
		st->opts.map_size = PBFT_STORE_MAP_DEFAULT;
	st->limit = st->opts.map_size;
	rc = pbft_store_explain(st, open_parts(st));
	if (rc && rc != -EMEDIUMTYPE && opts->replaceable && (st->met_damage || rc == -EUCLEAN))
		rc = (opts->read_only ? 0 : pbft_store_set_aside(st, st->err)) ?: -EUCLEAN;
	if (rc) {
		snprintf(err, errlen, "%s", st->err);
		free_store(st);
		return rc;
	}
	st->met_damage = false;		/* such damage has cost only earlier snapshots */
	*out = st;
	return 0;
}

int pbft_store_open(struct pbft_store **out, const struct pbft_store_opts *opts,
		    char *err, size_t errlen)
{
	const int rc = try_open(out, opts, err, errlen);
	struct pbft_store_opts again = *opts;

	if (opts->read_only || (rc != -ENOSPC && rc != -EUCLEAN))
		return rc;
	if (rc == -ENOSPC)
		again.full_at = now_ns();
	return try_open(out, &again, err, errlen);
}

void pbft_store_close(struct pbft_store *st)
{
	if (!st)
		return;
	pbft_store_abort(st);
	if (!st->opts.read_only && !pbft_store_begin(st) && !write_run(st, true)) {
		/*
		 * Commit the record of a clean shutdown. On failure the next start assumes a crash.
		 */
		pbft_store_end_txn(st);
	}
	free_store(st);
}
