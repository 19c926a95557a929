// SPDX-License-Identifier: GPL-2.0
/*
 * Reads a database of any release without the store, which knows only the present formats, and
 * without writing to its directory. All formats have the same records of the state:
 *
 *	1	the service kv, in state format 1
 *	2	the same for another service, whose name is recorded
 *	3	state format 2
 *	4	state format 1, for cluster version 1
 *	5 to 7	state format 2, for the cluster versions 3 to 5
 *
 * In state format 1, the page index has the digest and the length of each value.
 */
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "convert.h"
#include "store/format.h"
#include "store/identity.h"
#include "store/offline.h"
#include "store/state_record.h"

struct reader {
	struct pbft_stopped *s;
	MDB_env *env;
	MDB_txn *txn;
	MDB_dbi meta;
};

struct flat_leaf {
	u8 vhash[PBFT_DIGEST_LEN];
	__le32 vlen;
} __packed;

bool pbft_db_was_flat(const struct pbft_db_info *info)
{
	return info->format <= 2 || info->format == 4;
}

static int damaged(struct reader *rd, const char *what)
{
	return pbft_stopped_error(rd->s, -EUCLEAN, "the database is damaged: %s", what);
}

/* LMDB's own errors are negative, and stem from the file's contents. The others are the host's. */
static int failed(struct reader *rd, const char *what, int rc)
{
	if (rc < 0 && rc != MDB_MAP_FULL && rc != MDB_VERSION_MISMATCH)
		return damaged(rd, mdb_strerror(rc));
	return rc ? pbft_stopped_error(rd->s, -EIO, "cannot %s: %s", what, mdb_strerror(rc)) : 0;
}

static int begin(struct reader *rd, const char *dir, unsigned int flags)
{
	struct stat sb;

	if (stat(pbft_path_in(dir, "data.mdb").s, &sb) ? errno == ENOENT : !sb.st_size)
		return pbft_stopped_error(rd->s, -EUCLEAN, "it has no database");
	return failed(rd, "open the database",
		      mdb_env_create(&rd->env) ?: mdb_env_set_maxdbs(rd->env, 16) ?:
		      mdb_env_set_mapsize(rd->env, 2 * sb.st_size + (1 << 30)) ?:
		      mdb_env_open(rd->env, dir, flags | MDB_NOLOCK, 0600) ?:
		      mdb_txn_begin(rd->env, NULL, flags, &rd->txn) ?:
		      mdb_dbi_open(rd->txn, "meta", 0, &rd->meta));
}

static void end(struct reader *rd)
{
	if (rd->txn)
		mdb_txn_abort(rd->txn);
	if (rd->env)
		mdb_env_close(rd->env);
}

/* Return a local record, which is empty if it is missing. */
static MDB_val get(struct reader *rd, const char *name)
{
	MDB_val key = { strlen(name), (void *)name }, value;

	return mdb_get(rd->txn, rd->meta, &key, &value) ? (MDB_val){ 0 } : value;
}

static int put(struct reader *rd, const char *name, const void *data, size_t len)
{
	MDB_val key = { strlen(name), (void *)name }, value = { len, (void *)data };

	return failed(rd, "write to the copy", mdb_put(rd->txn, rd->meta, &key, &value, 0));
}

/* ---- describing ------------------------------------------------------------------------ */

static int read_version(struct reader *rd, u32 *version)
{
	const size_t head = sizeof(struct pbft_reply_rec);
	u8 name[5];
	MDB_val key = { sizeof(name), name }, v;
	MDB_dbi replies;
	int rc = mdb_dbi_open(rd->txn, "reply", 0, &replies);

	if (rc)
		return failed(rd, "read the database", rc);
	pbft_reply_key(name, PBFT_SESSION_SERVICE, 1);
	rc = mdb_get(rd->txn, replies, &key, &v);
	if (!rc && v.mv_size > head)
		*version = pbft_strip_version(&(MDB_val){ v.mv_size - head, v.mv_data + head });
	return rc == MDB_NOTFOUND ? 0 : failed(rd, "read the database", rc);
}

static int read_info(struct reader *rd, struct pbft_db_info *info)
{
	const MDB_val id = get(rd, "id"), head = get(rd, "head"), name = get(rd, "service");
	const MDB_val size = get(rd, PBFT_ANNOUNCED);
	const struct pbft_id_rec *rec = id.mv_data;
	__le64 announced = 0;

	if (id.mv_size != sizeof(*rec) || memcmp(rec->magic, PBFT_FORMAT_MAGIC, sizeof(rec->magic)))
		return damaged(rd, "it has no identity");
	if (!pbft_head_decode(&head, &info->head, NULL))
		return damaged(rd, "it has no log head");
	if (name.mv_size > PBFT_SERVICE_NAME_MAX)
		return damaged(rd, "the name of its service is too long");
	if (size.mv_size == sizeof(announced))
		memcpy(&announced, size.mv_data, sizeof(announced));
	info->announced = le64_to_cpu(announced);
	info->cluster = le64_to_cpu(rec->cluster);
	info->epoch = le32_to_cpu(rec->epoch);
	info->self = le32_to_cpu(rec->self);
	info->format = le32_to_cpu(rec->version);
	info->complete = !get(rd, PBFT_INSTALLING).mv_data && !get(rd, PBFT_DAMAGED).mv_data;
	snprintf(info->service, sizeof(info->service), "%.*s", name.mv_size ? (int)name.mv_size : 2,
		 name.mv_size ? (const char *)name.mv_data : "kv");
	if (!info->format || info->format > PBFT_FORMAT_OF(PBFT_CLUSTER_VERSION_MAX))
		return pbft_stopped_error(rd->s, -EINVAL, "the database has format %u, and this release knows up to %u",
					  info->format, PBFT_FORMAT_OF(PBFT_CLUSTER_VERSION_MAX));
	return read_version(rd, &info->version);
}

int pbft_db_describe(struct pbft_stopped *s)
{
	struct reader rd = { .s = s };
	const int rc = begin(&rd, s->db, MDB_RDONLY) ?: read_info(&rd, &s->info);

	end(&rd);
	return rc;
}

/* ---- copying --------------------------------------------------------------------------- */

static int check_leaf(struct reader *rd, MDB_dbi pairs, const MDB_val *k, const MDB_val *v)
{
	const struct flat_leaf *leaf = v->mv_data;
	const u8 *page = k->mv_data;
	MDB_val key = { k->mv_size - 2, k->mv_data + 2 }, value;
	struct pbft_digest vhash;

	if (k->mv_size < 2)
		return damaged(rd, "an entry of its index is malformed");
	if (pbft_tree_page_space(page[0] << 8 | page[1]) != PBFT_SPACE_KV)
		return 0;
	if (v->mv_size != sizeof(*leaf) || mdb_get(rd->txn, pairs, &key, &value) ||
	    value.mv_size != le32_to_cpu(leaf->vlen))
		return damaged(rd, "a key does not match the index");
	pbft_value_digest(&vhash, value.mv_data, value.mv_size);
	if (memcmp(vhash.b, leaf->vhash, sizeof(vhash)))
		return damaged(rd, "a value does not match its digest");
	return 0;
}

/* The new digests are computed from the values, so this is the last chance to notice damage. */
static int check_flat_values(struct reader *rd)
{
	MDB_dbi pairs, index;
	MDB_cursor *cur;
	MDB_val k, v;
	int err = 0, rc = mdb_dbi_open(rd->txn, "kv", 0, &pairs) ?:
			  mdb_dbi_open(rd->txn, "leaf", 0, &index) ?:
			  mdb_cursor_open(rd->txn, index, &cur);

	if (rc)
		return failed(rd, "read the copy", rc);
	while (!err && !(rc = mdb_cursor_get(cur, &k, &v, MDB_NEXT)))
		err = check_leaf(rd, pairs, &k, &v);
	mdb_cursor_close(cur);
	return err ?: rc == MDB_NOTFOUND ? 0 : failed(rd, "read the copy", rc);
}

static int empty_table(struct reader *rd, const char *name)
{
	MDB_dbi dbi;

	return failed(rd, "write to the copy",
		      mdb_dbi_open(rd->txn, name, MDB_CREATE, &dbi) ?: mdb_drop(rd->txn, dbi, 0));
}

static int raise_format(struct reader *rd)
{
	const struct pbft_db_info *info = &rd->s->info;
	const struct pbft_id_rec id = {
		PBFT_FORMAT_MAGIC, cpu_to_le32(PBFT_FORMAT_OF(PBFT_CONVERTED_VERSION)),
		cpu_to_le32(info->epoch), cpu_to_le64(info->cluster), cpu_to_le32(info->self), 0,
	};

	if (info->format >= le32_to_cpu(id.version))
		return 0;
	return (pbft_db_was_flat(info) ? check_flat_values(rd) ?: empty_table(rd, "sums") : 0) ?:
	       put(rd, "id", &id, sizeof(id));
}

/*
 * The copy needs no earlier snapshots. It also needs no check after a crash, because the caller
 * verifies all of it.
 */
static int rewrite(struct pbft_stopped *s)
{
	const struct pbft_run_rec run = { .clean = true };
	struct reader rd = { .s = s };
	int rc = begin(&rd, s->work, 0) ?: empty_table(&rd, "undo") ?: empty_table(&rd, "keys") ?:
		 put(&rd, "run", &run, sizeof(run)) ?:
		 (PBFT_CLUSTER_VERSION_MIN ? 0 : raise_format(&rd));

	if (!rc) {
		rc = failed(&rd, "write to the copy", mdb_txn_commit(rd.txn));
		rd.txn = NULL;
	}
	end(&rd);
	return rc;
}

int pbft_db_copy(struct pbft_stopped *s)
{
	const int fd = open(pbft_path_in(s->work, "data.mdb").s,
			    O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	struct reader rd = { .s = s };
	int rc;

	if (fd < 0)
		return pbft_stopped_error(s, -EIO, "cannot create a copy in %s: %m", s->work);
	rc = begin(&rd, s->db, MDB_RDONLY);
	if (!rc) {
		rc = mdb_env_copyfd2(rd.env, fd, MDB_CP_COMPACT);
		rc = rc <= 0 ? failed(&rd, "copy the database", rc) :
		     pbft_stopped_error(s, -EIO, "cannot copy the database to %s: %s", s->work,
					strerror(rc));
	}
	end(&rd);
	close(fd);
	return rc ?: rewrite(s);
}

void pbft_db_remove_copy(const char *work)
{
	const int dir = open(work, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

	if (dir < 0)
		return;
	unlinkat(dir, "data.mdb", 0);
	unlinkat(dir, "lock.mdb", 0);
	unlinkat(dir, PBFT_STORE_LOCK, 0);
	close(dir);
	rmdir(work);
}
