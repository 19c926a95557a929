// SPDX-License-Identifier: GPL-2.0
/*
 * Tests installing a fetched state that is too large for one LMDB transaction: how much memory that
 * takes, and what happens after a failure between two of the transactions.
 */
#include <errno.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>

#include "../kvstore.h"
#include "store/install.h"
#include "../tap.h"
#include "../xfer-net.h"

#define VALUE	60000
#define MB	(1000000 / VALUE + 1)	/* number of keys whose values add up to a megabyte */

static size_t peak;
static int commit_error;		/* error to inject after a state is partly installed */
static struct pbft_store *sink;

int __real_mdb_txn_commit(MDB_txn *txn);
int __wrap_mdb_txn_commit(MDB_txn *txn);

static size_t allocated(void)
{
	const struct mallinfo2 m = mallinfo2();

	return m.uordblks + m.hblkhd;
}

static bool sink_is_partial(void)
{
	MDB_val key = { strlen("head"), "head" }, value;
	MDB_txn *txn;
	bool partial;

	if (mdb_txn_begin(sink->env, NULL, MDB_RDONLY, &txn))
		return false;
	partial = mdb_get(txn, sink->meta, &key, &value) == MDB_NOTFOUND;
	mdb_txn_abort(txn);
	return partial;
}

/* Sample the peak memory use at each commit, where a transaction is largest, and inject errors. */
int __wrap_mdb_txn_commit(MDB_txn *txn)
{
	peak = max(peak, allocated());
	if (commit_error && sink_is_partial()) {
		mdb_txn_abort(txn);
		return commit_error;
	}
	return __real_mdb_txn_commit(txn);
}

static void fill(struct pbft_store *st, u32 from, u32 to, u8 version)
{
	struct pbft_digest root;

	test_fill_large(st, from, to, VALUE, version);
	if (pbft_store_checkpoint(st, &root)) {
		printf("Bail out! %s\n", st->err);
		exit(1);
	}
}

/*
 * Transfer the state of @src to the global store "sink", as a fetch does: stage the pages that
 * "sink" lacks, and install them.
 */
static int transfer(struct pbft_store *src)
{
	const struct pbft_snapshot *s = src->snapshots[src->n_snapshots - 1];
	int err = pbft_store_commit_tree(sink);

	for (u32 i = 0; !err && i < PBFT_TREE_PAGES; i++) {
		u8 *data = NULL;
		u64 len;

		if (!pbft_store_has_page(sink, i, &s->tree.page[i]))
			err = pbft_page_encode(src, &s->view, i, &data, &len) ?:
			      pbft_store_stage(sink, i, &s->tree.page[i], data) ?:
			      i % 64 ? 0 : pbft_store_commit(sink);
		free(data);
	}
	return err ?: pbft_store_install(sink, &s->tree, &src->head);
}

static void test_memory(struct pbft_store *src)
{
	const size_t before = allocated();
	int err;

	sink = test_store("fetches", 1);
	network(src, sink);
	ok(fetch(src, sink, 600000 * MS) && same_state(src, sink), "120 MB are fetched: %s",
	   sink->err);
	network_end();
	pbft_store_close(sink);
	sink = test_store("installs", 1);
	peak = 0;
	err = transfer(src);
	ok(!err && peak - before < 50 << 20, "a state of 120 MB is installed with %zu MB of memory",
	   (peak - before) >> 20);
}

static void test_replacement(struct pbft_store *src)
{
	fill(src, 0, 70 * MB, 0);
	fill(src, 90 * MB, 140 * MB, 2);
	ok(!transfer(src) && same_state(src, sink),
	   "a large installation deletes, keeps, changes and adds keys: %s",
	   sink->err);
	pbft_store_close(sink);
	sink = test_store("installs", 1);
	ok(same_state(src, sink), "the installed state survives a restart");
	pbft_store_close(sink);
}

static void test_interruption(struct pbft_store *src)
{
	const struct pbft_store_opts reader = { .dir = test_path("fails"), .read_only = true };
	char err[PBFT_ERR_MAX];
	u32 staged = 0;

	sink = test_store("fails", 1);
	test_fill(sink, 20, 5);
	commit_error = ENOSPC;
	ok(transfer(src) == -ENOSPC,
	   "an installation fails if the disk fills halfway: %s", sink->err);
	commit_error = 0;
	pbft_store_close(sink);
	ok(pbft_store_open(&sink, &reader, err, sizeof(err)) == -ENODATA,
	   "a read-only open refuses a half-installed state: %s", err);
	sink = test_store("fails", 1);
	for (u32 i = 0; i < PBFT_TREE_PAGES; i++)
		staged += sink->staged[i];
	ok(!sink->head.seq && !sink->used && !pbft_store_verify(sink) && staged > 500,
	   "after a failed installation, a replica starts empty with %u staged pages", staged);
	ok(!transfer(src) && same_state(src, sink),
	   "a second installation succeeds after the failed one: %s", sink->err);
	pbft_store_close(sink);
}

/*
 * Corrupt the last staged page, which the installation would reach only after its first commit. The
 * old state must stay intact.
 */
static void test_corrupt_page(struct pbft_store *src)
{
	const struct pbft_snapshot *s = src->snapshots[src->n_snapshots - 1];
	u32 page = PBFT_TREE_PAGES - 1;
	u8 *data;
	u64 len;

	sink = test_store("spoilt", 1);
	test_fill(sink, 20, 5);
	while (!s->tree.page[page].size)
		page--;
	if (!pbft_page_encode(src, &s->view, page, &data, &len)) {
		data[len - 1] ^= 1;
		pbft_store_stage(sink, page, &s->tree.page[page], data);
		free(data);
	}
	ok(transfer(src) == -EAGAIN && sink->head.seq == 20 && !pbft_store_verify(sink),
	   "a corrupted staged page aborts the installation and leaves the old state intact");
	ok(!transfer(src) && same_state(src, sink),
	   "the corrupted staged page is transferred again, and the state is installed");
	pbft_store_close(sink);
}

int main(void)
{
	struct pbft_store *src;

	test_begin();
	src = test_store("source", 0);
	fill(src, 0, 120 * MB, 1);
	test_memory(src);
	test_replacement(src);
	test_interruption(src);
	test_corrupt_page(src);
	pbft_store_close(src);
	return done_testing();
}
