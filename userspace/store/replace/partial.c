// SPDX-License-Identifier: GPL-2.0
/*
 * Installs a large fetched state in several transactions. A single one could exhaust memory,
 * because LMDB keeps a transaction's writes in memory until it commits.
 *
 * Between the first commit and the last, the database holds a mix of the old and the new state. A
 * record named "installing" marks this condition. Earlier releases ignore the marker. To make them
 * refuse the database, we also delete the record of the last executed batch.
 *
 * A daemon that finds "installing" at startup erases the state and fetches it again. It keeps the
 * fetched pages that were already saved on disk, so few must be transferred twice.
 */
#include <errno.h>
#include <stdio.h>
#include "lib/log/log.h"
#include "install.h"
#include "store/sums.h"

#define MARK		PBFT_INSTALLING
/* Commit when a transaction is estimated to be this large. */
#define DIRTY_MAX	(32ull << 20)
/* Estimated bytes that a record takes beside its key and value, including its index entry. */
#define RECORD_OVERHEAD	96
#define DB_PAGE		4096

/* Verify the fetched pages again, so that corruption is found while the old state still exists. */
static int verify_staged(struct pbft_install *in)
{
	struct pbft_store *st = in->st;
	const u8 *data;
	int err = 0;

	for (u32 i = 0; !err && i < PBFT_TREE_PAGES; i++) {
		const struct pbft_tree_node *want = &st->stage_node[i];

		if (test_bit(i, in->pages) && !st->held[i])
			err = pbft_store_staged_in(st, in->before.txn, i, &data) ?:
			      pbft_page_verify(i, want, data, want->size);
	}
	if (err == -ENOMEM)
		snprintf(st->err, sizeof(st->err), "out of memory for a page");
	return err == -EBADMSG ? pbft_store_damaged(st, "a staged page has changed") : err;
}

static int commit_part(struct pbft_install *in)
{
	struct pbft_store *st = in->st;
	int rc;

	if (!in->partial) {
		rc = verify_staged(in) ?: pbft_store_put(st, st->meta, MARK, strlen(MARK), "", 0) ?:
		     pbft_store_del(st, st->meta, "head", strlen("head"));
		if (rc)
			return rc;
	}
	/*
	 * Mark the old state as lost before committing, because a commit that fails may still have
	 * reached the disk.
	 */
	in->partial = true;
	in->records = 0;
	in->bytes = 0;
	return pbft_store_end_txn(st) ?: pbft_store_begin(st);
}

int pbft_install_changed(struct pbft_install *in, u64 records, u64 bytes)
{
	u64 copied;

	in->records += records;
	in->bytes += bytes + records * RECORD_OVERHEAD;
	/*
	 * Estimate the memory that the LMDB transaction has dirtied. The written bytes count twice,
	 * because new B-tree pages may be half empty. Each changed record may also make LMDB copy
	 * two old pages, one in the table of keys and one in the page index.
	 */
	copied = min(2 * in->records * DB_PAGE, in->old_bytes);
	return 2 * in->bytes + copied > DIRTY_MAX ? commit_part(in) : 0;
}

int pbft_install_complete(struct pbft_install *in)
{
	return in->partial ? pbft_store_del(in->st, in->st->meta, MARK, strlen(MARK)) : 0;
}

int pbft_store_empty_tables(struct pbft_store *st)
{
	const MDB_dbi tables[] = { st->kv, st->leaf, st->session, st->reply, st->sums_db };
	int rc = 0;

	pbft_sums_free(st);
	for (u32 i = 0; !rc && i < ARRAY_SIZE(tables); i++)
		rc = mdb_drop(st->txn, tables[i], 0);
	return rc ? pbft_store_fail(st, "empty a table", rc) : 0;
}

int pbft_store_discard_partial(struct pbft_store *st)
{
	int rc = pbft_store_check_complete(st);

	if (rc != -ENODATA || st->opts.read_only)
		return rc;
	pbft_log(LOG_WARNING, "%s; starting with an empty database, and fetching the state from peers again", st->err);
	st->err[0] = 0;
	rc = mdb_drop(st->txn, st->undo.dbi, 0);
	if (rc)
		return pbft_store_fail(st, "empty a table", rc);
	return pbft_store_empty_tables(st) ?: pbft_store_del(st, st->meta, MARK, strlen(MARK)) ?: 1;
}
