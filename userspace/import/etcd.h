/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Presents a database of etcd as a snapshot of the service mvcc
 * (Documentation/develop/snapshot-format.rst).
 */
#ifndef PBFT_IMPORT_ETCD_H
#define PBFT_IMPORT_ETCD_H

#include "bolt.h"
#include "lib/util/buf.h"
#include "services/mvcc/lease.h"

/* The callback import() of struct pbft_snap_file. */
int pbft_etcd_import(const struct pbft_snap_file *f, struct pbft_snap_consumer *c,
		     struct pbft_snap_info *info, char *err);

/* The newest version of a key that exists. Its value stays in the file. */
struct etcd_key {
	struct pbft_slice key;
	struct list_head node;
	struct mvcc_version v;
	u64 offset;
	u8 bytes[];
};

struct etcd_lease {
	u64 id;
	struct mvcc_lease l;
};

struct etcd {
	struct bolt bolt;
	void *tree;		/* the keys, for tsearch() */
	struct list_head keys;	/* the same, in the order of their positions */
	struct buf leases;	/* in the order of their ids */
	struct mvcc_pos last;	/* of the last version that has been read */
	u64 compacted, n_keys, buckets_of_keys, buckets_of_leases, users_and_roles;
	u64 incomplete;		/* the last revision of which a record is missing */
	bool has_auth, is_corrupt;
};

/* Pass the records of @e to @c, and complete @info (records.c). */
int etcd_emit(struct etcd *e, struct pbft_snap_consumer *c, struct pbft_snap_info *info);

#endif /* PBFT_IMPORT_ETCD_H */
