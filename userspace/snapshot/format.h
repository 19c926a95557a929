/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The layout of a snapshot file, and the digest of its records.
 * Documentation/internals/snapshot-format.rst specifies both.
 */
#ifndef PBFT_SNAPSHOT_FORMAT_H
#define PBFT_SNAPSHOT_FORMAT_H

#include "snapshot.h"

#define PBFT_SNAP_MAGIC		"PBFTSNAP"
#define PBFT_SNAP_VERSION	1
#define PBFT_SNAP_ALGORITHM	"sha256-tree-1"
#define PBFT_SNAP_ALGORITHM_2	"lthash16-tree-2"	/* of state format 2 */
#define PBFT_SNAP_KEY_MAX	509
#define PBFT_SNAP_VALUE_MAX	(4u << 20)	/* a session with all its replies fits */

struct pbft_snap_header {
	char magic[8];
	__le32 version;
	__le32 epoch;
	__le64 cluster;
	__le64 seq, time;
	__le64 saved;
	u8 chain[PBFT_DIGEST_LEN];
	char service[16];	/* this and the next are padded with NUL */
	char algorithm[32];
} __packed;

enum pbft_snap_type {
	PBFT_SNAP_END,		/* without key and value; the trailer follows */
	PBFT_SNAP_SESSION,
	PBFT_SNAP_PAIR,
};

/* The key and the value follow. */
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
 * Computes the Merkle tree in one pass and in constant memory. Records in the order of their keys
 * are also in order within each page, so it keeps one running hash or sum for each page.
 */
struct pbft_snap_sum;

struct pbft_snap_sum *pbft_snap_sum_new(bool summed);
void pbft_snap_sum_free(struct pbft_snap_sum *s);
/* Return 0, -ENOMEM, or -EBADMSG if the record is malformed or out of order. */
int pbft_snap_sum_add(struct pbft_snap_sum *s, struct pbft_snap_entry *r);
/* Set the totals, the root and the id in @info. The tree is valid until @s is freed. */
const struct pbft_tree *pbft_snap_sum_done(struct pbft_snap_sum *s, struct pbft_snap_info *info);

struct pbft_snap_trailer pbft_snap_trailer(const struct pbft_snap_header *h,
					   const struct pbft_digest *root);

/* ---- read.c ---------------------------------------------------------------------------- */

/* Each function is optional, and returns 0 or -errno with a message in the reader's @err. */
struct pbft_snap_consumer {
	/* The header has been read. Neither it nor the records are verified before done(). */
	int (*begin)(struct pbft_snap_consumer *c, const struct pbft_snap_info *info);
	int (*record)(struct pbft_snap_consumer *c, const struct pbft_snap_entry *r);
	int (*done)(struct pbft_snap_consumer *c, const struct pbft_snap_info *info,
		    const struct pbft_tree *tree);
};

/* As pbft_snap_verify(), and pass the contents to @c. */
int pbft_snap_read(const struct pbft_snap_file *f, struct pbft_snap_consumer *c,
		   struct pbft_snap_info *info, char *err);

#define pbft_snap_fail(err, rc, ...)	(snprintf(err, PBFT_ERR_MAX, __VA_ARGS__), rc)

#endif /* PBFT_SNAPSHOT_FORMAT_H */
