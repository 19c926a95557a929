/* SPDX-License-Identifier: GPL-2.0 */
/*
 * pbftd databases for the targets that need one. Each is created once, and restored before each
 * run.
 */
#ifndef PBFT_FUZZ_DB_H
#define PBFT_FUZZ_DB_H

#include "fuzz.h"
#include "apply/apply.h"

#define DB_CLIENT	100u	/* this id and the next have sessions */
#define DB_MAP_SIZE	(32u << 20)
#define DB_FILE_MAX	(8u << 20)
#define DB_INTERVAL	30u	/* batches from checkpoint to checkpoint */

struct fuzz_db {
	char dir[64];		/* below TMPDIR; removed at exit */
	u8 *bytes;		/* original content of data.mdb */
	size_t len;
};

/* Create an empty temporary directory for a database. */
void db_make_dir(struct fuzz_db *db);
/* Create a database that has executed @batches batches of one request each, with checkpoints. */
void db_make(struct fuzz_db *db, u32 batches);
void db_restore(const struct fuzz_db *db);
/* Restore the database, and open it. */
struct pbft_store *db_open(const struct fuzz_db *db);

struct pbft_store_opts db_options(const struct fuzz_db *db, bool check, bool read_only);

/* Apply the next batch and discard its results. Return what pbft_apply_batch() returns. */
int db_apply(struct pbft_store *st, const struct pbft_store_req *req, u32 count);
/* Apply the same batch that db_make() uses for sequence number @seq. */
int db_apply_usual(struct pbft_store *st, u64 seq);

#endif /* PBFT_FUZZ_DB_H */
