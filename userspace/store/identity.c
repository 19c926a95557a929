// SPDX-License-Identifier: GPL-2.0
/* The local records that say whose database this is, and which releases may open it. */
#include <errno.h>
#include "format.h"
#include "offline.h"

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
#define FORMAT_OF(version) (FORMAT_UNANIMOUS + (version) - PBFT_SINCE_UNANIMOUS)
#define FORMAT_MAX	FORMAT_OF(PBFT_CLUSTER_VERSION_MAX)

struct id_rec {
	char magic[8];
	__le32 version;
	__le32 epoch;
	__le64 cluster;
	__le32 self;
	__le32 reserved;
} __packed;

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

bool pbft_store_excludes_older(struct pbft_store *st, u32 version)
{
	return stored_format(st) >= FORMAT_OF(version);
}

int pbft_store_exclude_older(struct pbft_store *st, u32 version)
{
	return pbft_store_excludes_older(st, version) ? 0 :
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
	rec = v.mv_data;	/* it was validated when the database was opened */
	*cluster = le64_to_cpu(rec->cluster);
	*epoch = le32_to_cpu(rec->epoch);
	return 0;
}

int pbft_store_check_identity(struct pbft_store *st)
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
		return pbft_store_unrecognized(st, "this is not a database of pbftd");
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
		return pbft_store_refuse(st, -EINVAL, "the database belongs to another replica, or to a later epoch");
	st->opts.epoch = epoch;
	st->opts.self = self;
	return pbft_store_begin(st) ?: pbft_store_write_identity(st) ?:
	       pbft_store_set_generation(st, 0);
}
