/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The layout of a snapshot file, and the digest of its records.
 * Documentation/develop/snapshot-format.rst specifies both.
 */
#ifndef PBFT_SNAPSHOT_FORMAT_H
#define PBFT_SNAPSHOT_FORMAT_H

#include "snapshot.h"
#include "store/format.h"

#define PBFT_SNAP_MAGIC		"PBFTSNAP"
/* A state of cluster version 3 or above has format 2, which older releases refuse. */
#define PBFT_SNAP_VERSION(enabled)	((enabled) ? 2u : 1u)
#define PBFT_SNAP_ALGORITHM	"sha256-tree-1"
/* The digest algorithm's name for a state with homomorphic page hashes (state format 2). */
#define PBFT_SNAP_ALGORITHM_2	"lthash16-tree-2"
#define PBFT_SNAP_KEY_MAX	509
/* The largest value in a record. It fits a client's session with all its stored replies. */
#define PBFT_SNAP_VALUE_MAX	(4u << 20)

struct pbft_snap_header {
	char magic[8] __nonstring;
	__le32 version;
	__le32 epoch;
	__le64 cluster;
	__le64 seq, time;
	__le64 saved;
	u8 chain[PBFT_DIGEST_LEN];
	char service[16];	/* @service and @algorithm are padded with NULs */
	char algorithm[32];
} __packed;

enum pbft_snap_type {
	PBFT_SNAP_END,		/* has no key or value, and precedes the trailer */
	PBFT_SNAP_SESSION,
	PBFT_SNAP_PAIR,
};

/* The header of one record in the file. @klen bytes of key and @vlen bytes of value follow it. */
struct pbft_snap_record {
	__le16 type;
	__le16 klen;
	__le32 vlen;
} __packed;

struct pbft_snap_trailer {
	u8 root[PBFT_DIGEST_LEN];
	u8 checksum[PBFT_DIGEST_LEN];
} __packed;

/* A record with its position in the Merkle tree. */
struct pbft_snap_entry {
	enum pbft_snap_type type;
	struct pbft_page_entry e;
	u32 page;			/* pbft_snap_sum_add() sets @page and @vhash */
	struct pbft_digest vhash;
};

/*
 * Computes the Merkle tree of a snapshot file in one pass and in constant memory. Records that are
 * sorted by key are also sorted within each page, so one running hash per page suffices.
 */
struct pbft_snap_sum;

struct pbft_snap_sum *pbft_snap_sum_new(bool summed, enum pbft_paging paging);
void pbft_snap_sum_free(struct pbft_snap_sum *s);
/* Hash the next record. Return 0, -ENOMEM, or -EBADMSG if it is malformed or out of order. */
int pbft_snap_sum_add(struct pbft_snap_sum *s, struct pbft_snap_entry *r);
/*
 * Finish the Merkle tree, which is valid until @s is freed. Set the totals, root and id in @info.
 */
const struct pbft_tree *pbft_snap_sum_done(struct pbft_snap_sum *s, struct pbft_snap_info *info);

struct pbft_snap_trailer pbft_snap_trailer(const struct pbft_snap_header *h,
					   const struct pbft_digest *root);

/* Compute origin->id for a restore into this cluster and epoch, with these members and start time. */
struct pbft_digest pbft_restore_id(const struct pbft_origin *origin, u64 cluster, u32 epoch,
				   const struct pbft_members *m, u64 time);

/* ---- read.c ---------------------------------------------------------------------------- */

/*
 * Callbacks that receive the contents of a snapshot file. Each is optional, and returns 0, or
 * -errno after writing a message to the @err that was passed to pbft_snap_read().
 */
struct pbft_snap_consumer {
	/* Called after the header is read. The header and records are unverified until done(). */
	int (*begin)(struct pbft_snap_consumer *c, const struct pbft_snap_info *info);
	int (*record)(struct pbft_snap_consumer *c, const struct pbft_snap_entry *r);
	int (*done)(struct pbft_snap_consumer *c, const struct pbft_snap_info *info,
		    const struct pbft_tree *tree);
};

/* As pbft_snap_verify(), but also pass the file's contents to the callbacks in @c. */
int pbft_snap_read(const struct pbft_snap_file *f, struct pbft_snap_consumer *c,
		   struct pbft_snap_info *info, char *err);

#define pbft_snap_fail(err, rc, ...)	(snprintf(err, PBFT_ERR_MAX, __VA_ARGS__), rc)

#endif /* PBFT_SNAPSHOT_FORMAT_H */
