// SPDX-License-Identifier: GPL-2.0
/* The local records that say whose database this is, and which releases may open it. */
#include <errno.h>
#include "format.h"
#include "identity.h"
#include "offline.h"

#define COPY_REMEDY	"; if it is a copy, move it and the journal away, and the replica fetches its state"
/* The formats below FORMAT_MIN are read only to refuse them. */
#define FORMAT_MIN	PBFT_FORMAT_OF(PBFT_CLUSTER_VERSION_MIN)
#define FORMAT_MAX	PBFT_FORMAT_OF(PBFT_CLUSTER_VERSION_MAX)

static int write_identity(struct pbft_store *st, u32 format)
{
	struct pbft_id_rec rec = {
		.magic = PBFT_FORMAT_MAGIC,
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

	if (pbft_store_get(st, st->txn, st->meta, "id", 2, &v) ||
	    v.mv_size != sizeof(struct pbft_id_rec))
		return 0;
	return le32_to_cpu(((const struct pbft_id_rec *)v.mv_data)->version);
}

int pbft_store_write_identity(struct pbft_store *st)
{
	return write_identity(st, stored_format(st) ?: FORMAT_MIN);
}

bool pbft_format_is_old(struct pbft_store *st)
{
	return stored_format(st) < FORMAT_MIN;
}

int pbft_format_set(struct pbft_store *st, u32 version)
{
	return write_identity(st, PBFT_FORMAT_OF(version));
}

/* A voter marks its database before it votes, but a fetched or restored state arrives unmarked. */
int pbft_format_update(struct pbft_store *st)
{
	u32 version;
	const int err = pbft_store_enabled_version(st, NULL, &version);

	/* A fetched state with an unknown version is refused, and must not lock us out. */
	version = min_t(u32, version, PBFT_CLUSTER_VERSION_MAX);
	if (err || stored_format(st) >= PBFT_FORMAT_OF(version))
		return err;
	return pbft_format_set(st, version);
}

int pbft_store_exclude_older(struct pbft_store *st, u32 version)
{
	return stored_format(st) >= PBFT_FORMAT_OF(version) ? 0 :
	       pbft_store_begin(st) ?: pbft_format_set(st, version) ?: pbft_store_commit(st);
}

bool pbft_store_is_standby(struct pbft_store *st)
{
	MDB_val v;

	return !pbft_store_get(st, st->txn, st->meta, "id", 2, &v) &&
	       le32_to_cpu(((const struct pbft_id_rec *)v.mv_data)->self) == PBFT_N_MAX;
}

int pbft_store_identity(struct pbft_store *st, u64 *cluster, u32 *epoch)
{
	const struct pbft_id_rec *rec;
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
	const struct pbft_id_rec *rec;
	MDB_val v;
	int err = pbft_store_get(st, st->txn, st->meta, "id", 2, &v);

	if (err && err != -ENOENT)
		return err;
	rec = v.mv_data;
	if (err || v.mv_size != sizeof(*rec) ||
	    memcmp(rec->magic, PBFT_FORMAT_MAGIC, sizeof(rec->magic)))
		return pbft_store_unrecognized(st, "this is not a database of pbftd");
	if (!rec->version || le32_to_cpu(rec->version) > FORMAT_MAX)
		return pbft_store_error(st, -EINVAL, "%s: the database has format %u, this program knows formats up to %u",
					o->dir, le32_to_cpu(rec->version), FORMAT_MAX);
	if (!o->cluster)
		return 0;
	if (le64_to_cpu(rec->cluster) != o->cluster)
		return pbft_store_error(st, -EINVAL, "%s: the database belongs to cluster 0x%llx, not to 0x%llx",
					o->dir, (unsigned long long)le64_to_cpu(rec->cluster),
					(unsigned long long)o->cluster);
	if (le32_to_cpu(rec->self) == PBFT_SELF_ANY && le32_to_cpu(rec->epoch) == o->epoch)
		return pbft_store_check_name(st) ?: o->read_only ? 0 : pbft_store_write_identity(st);
	if (o->follows && (le32_to_cpu(rec->epoch) < o->epoch || o->self == PBFT_N_MAX)) {
		st->opts.epoch = le32_to_cpu(rec->epoch);
		st->opts.self = le32_to_cpu(rec->self);
	} else if (le32_to_cpu(rec->epoch) != o->epoch || le32_to_cpu(rec->self) != o->self) {
		return pbft_store_error(st, -EINVAL, "%s: the database belongs to replica %u in epoch %u, not to replica %u in epoch %u%s",
					o->dir, le32_to_cpu(rec->self), le32_to_cpu(rec->epoch),
					o->self, o->epoch,
					le32_to_cpu(rec->epoch) == o->epoch ? COPY_REMEDY : "");
	}
	return pbft_store_check_name(st);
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
		return pbft_store_error(st, -EINVAL, "%s: the database belongs to replica %u in epoch %u, not to replica %u in epoch %u%s",
					st->opts.dir, st->opts.self, st->opts.epoch, self, epoch,
					st->opts.epoch == epoch ? COPY_REMEDY : "");
	st->opts.epoch = epoch;
	st->opts.self = self;
	return pbft_store_begin(st) ?: pbft_store_write_identity(st) ?:
	       pbft_store_set_generation(st, 0);
}
