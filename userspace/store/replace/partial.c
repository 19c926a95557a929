// SPDX-License-Identifier: GPL-2.0
/*
 * Installs a large fetched state in several transactions. A single one could exhaust memory,
 * because LMDB keeps a transaction's writes in memory until it commits.
 *
 * Between the first commit and the last, the database holds a mix of the old and the new state. A
 * record named "installing" marks this condition. Earlier releases ignore the marker. To make them
 * refuse the database, we also delete the record of the last executed batch.
 *
 * The first commit makes all that was fetched durable, and the marker lists it. Writing a page or a
 * patch twice does no harm, so a daemon that finds the marker at startup repeats the installation.
 * Damaged pages are fetched afterwards. It erases the state only if the list or a fetched page of
 * sessions is lost, or if an earlier release has left the marker.
 */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>
#include "lib/log/log.h"
#include "install.h"
#include "store/changes.h"
#include "store/sums.h"

#define MARK		PBFT_INSTALLING
/* Commit when a transaction is estimated to be this large. */
#define DIRTY_MAX	(32ull << 20)
/* Estimated bytes that a record takes beside its key and value, including its index entry. */
#define RECORD_OVERHEAD	96
#define DB_PAGE		4096

/* The value of the marker. */
struct plan {
	__le64 seq, time;
	u8 chain[PBFT_DIGEST_LEN];
	struct planned_page {
		u8 target[sizeof(struct pbft_tree_child)];
		__le64 off, len;	/* of its patch, in the file of stage.c */
		u8 replaced, patched;
	} __packed page[PBFT_TREE_PAGES];
	u8 checksum[PBFT_DIGEST_LEN];
} __packed;

static struct pbft_digest plan_checksum(const struct plan *plan)
{
	struct pbft_digest d;

	pbft_value_digest(&d, plan, offsetof(struct plan, checksum));
	return d;
}

static int write_plan(struct pbft_install *in)
{
	struct pbft_store *st = in->st;
	MDB_val v = { sizeof(struct plan), NULL };
	const int err = pbft_store_reserve(st, st->meta, MARK, strlen(MARK), &v);
	struct plan *plan = v.mv_data;

	if (err)
		return err;
	plan->seq = cpu_to_le64(in->head.seq);
	plan->time = cpu_to_le64(in->head.time);
	memcpy(plan->chain, in->head.chain.b, PBFT_DIGEST_LEN);
	for (u32 i = 0; i < PBFT_TREE_PAGES; i++) {
		const struct pbft_patch *p = test_bit(i, in->patched) ? &st->patches->page[i] : NULL;
		const struct pbft_tree_child c = pbft_tree_child_of(&in->target->page[i]);

		plan->page[i] = (struct planned_page){
			.off = cpu_to_le64(p ? p->off : 0), .len = cpu_to_le64(p ? p->len : 0),
			.replaced = test_bit(i, in->pages), .patched = !!p,
		};
		memcpy(plan->page[i].target, &c, sizeof(c));
	}
	memcpy(plan->checksum, plan_checksum(plan).b, PBFT_DIGEST_LEN);
	return 0;
}

int pbft_install_load(struct pbft_install *in, struct pbft_tree *target)
{
	struct pbft_store *st = in->st;
	const struct plan *plan;
	MDB_val v;
	const int err = pbft_store_get(st, st->txn, st->meta, MARK, strlen(MARK), &v) ?:
			pbft_patches_prepare(st);

	if (err)
		return err;
	plan = v.mv_data;
	if (v.mv_size != sizeof(*plan) ||
	    memcmp(plan_checksum(plan).b, plan->checksum, PBFT_DIGEST_LEN))
		return pbft_store_damaged(st, "the interrupted state transfer has left no list of its pages");
	in->head.seq = le64_to_cpu(plan->seq);
	in->head.time = le64_to_cpu(plan->time);
	memcpy(in->head.chain.b, plan->chain, PBFT_DIGEST_LEN);
	for (u32 i = 0; i < PBFT_TREE_PAGES; i++) {
		const struct planned_page *p = &plan->page[i];

		target->page[i] = pbft_tree_node_of(p->target);
		if (p->replaced)
			__set_bit(i, in->pages);
		if (!p->patched || i >= PBFT_TREE_SPACE_PAGES)
			continue;
		__set_bit(i, in->patched);
		st->patches->page[i].off = le64_to_cpu(p->off);
		st->patches->page[i].len = le64_to_cpu(p->len);
	}
	pbft_tree_build(target, NULL);
	return 0;
}

/* Verify the fetched pages again, so that corruption is found while the old state still exists. */
static int verify_staged(struct pbft_install *in)
{
	struct pbft_store *st = in->st;
	int err = 0;

	for (u32 i = 0; !err && i < PBFT_TREE_PAGES; i++) {
		const struct pbft_tree_node *want = &st->stage_node[i];

		if (test_bit(i, in->pages))
			err = pbft_page_verify(i, want, st->staged[i], want->size);
	}
	if (err == -ENOMEM)
		snprintf(st->err, sizeof(st->err), "out of memory for a page");
	return err == -EBADMSG ? pbft_store_damaged(st, "a staged page has changed") : err;
}

static int keep_fetched(struct pbft_store *st)
{
	if (st->stage_fd >= 0 && fsync(st->stage_fd))
		return pbft_store_fail(st, "flush what it has fetched", errno);
	return pbft_store_sync_dirs(st);
}

static int commit_part(struct pbft_install *in)
{
	struct pbft_store *st = in->st;
	const int rc = in->partial ? 0 : verify_staged(in) ?: keep_fetched(st) ?: write_plan(in) ?:
					 pbft_store_del(st, st->meta, "head", strlen("head"));

	if (rc)
		return rc;
	/* Snapshots would keep LMDB from reusing pages, so that the file grew with each commit. */
	while (st->n_snapshots)
		pbft_store_drop_snapshot(st, 0);
	pbft_store_unpin(st, U64_MAX);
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
	int rc;

	pbft_log(LOG_WARNING, "%s; starting with an empty database, and fetching the state from peers again", st->err);
	st->err[0] = 0;
	rc = mdb_drop(st->txn, st->undo.dbi, 0);
	if (rc)
		return pbft_store_fail(st, "empty a table", rc);
	return pbft_store_empty_tables(st) ?: pbft_store_del(st, st->meta, MARK, strlen(MARK)) ?:
	       pbft_store_del(st, st->meta, PBFT_DAMAGED, strlen(PBFT_DAMAGED));
}
