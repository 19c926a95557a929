// SPDX-License-Identifier: GPL-2.0
/*
 * Tests installing a fetched state that is too large for one LMDB transaction: how much memory that
 * takes, and what happens after a failure between two of the transactions. Also tests a state whose
 * keys all belong to one page. TEST_PAGE_MB sets the size of that page, for example to 4400.
 */
#include <errno.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "../kvstore.h"
#include "../pages.h"
#include "store/replace/install.h"
#include "store/verify/scrub.h"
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
			err = test_encode(src, &s->view, i, false, &data, &len) ?:
			      pbft_store_stage(sink, i, &s->tree.page[i], data);
		free(data);
	}
	return err ?: pbft_store_install(sink, &s->tree, &src->head);
}

/* Return the length of the file of "sink", in percent of that of @src. */
static u32 file_percent(struct pbft_store *src)
{
	struct stat ours, theirs;
	int fd;

	if (mdb_env_get_fd(sink->env, &fd) || fstat(fd, &ours) ||
	    mdb_env_get_fd(src->env, &fd) || fstat(fd, &theirs))
		return U32_MAX;
	return 100 * ours.st_size / theirs.st_size;
}

/* The source has only been filled, so its file is as short as a peer's can be. */
static void test_space(struct pbft_store *src)
{
	int err;

	sink = test_store("outdated", 1);
	fill(sink, 0, 120 * MB, 9);
	err = transfer(src);
	ok(!err && same_state(src, sink) && file_percent(src) <= 150,
	   "a replica that has replaced every value has %u percent of a peer's file", file_percent(src));
	pbft_store_close(sink);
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
	ok(file_percent(src) <= 150, "the file then has %u percent of a peer's", file_percent(src));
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
	ok(same_state(src, sink), "the next start finishes the installation, without a peer");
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
	if (!test_encode(src, &s->view, page, false, &data, &len)) {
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

/* ---- one large page ----------------------------------------------------------------- */

#define PAGE	7

/* Put @size bytes under every @stride-th of the first @count keys of PAGE, and take a snapshot. */
static void fill_page(struct pbft_store *st, u32 count, u32 stride, u32 size, u8 version)
{
	static u8 op[PBFT_OP_MAX], value[PBFT_KV_VALUE_MAX];
	static u32 *keys, known, candidate;
	struct pbft_store_results res = { 0 };
	struct pbft_digest root;
	int err = 0;

	keys = realloc(keys, max(count, known) * sizeof(*keys));
	for (; known < count; candidate++)
		if (pbft_tree_page_of(PBFT_PAGING_HASHED, PBFT_SPACE_KV, &candidate,
				      sizeof(candidate)) == PAGE)
			keys[known++] = candidate;
	for (u32 i = 0; !err && i < count; i += stride) {
		const struct pbft_log_head head = { .seq = st->head.seq + 1 };
		struct pbft_store_req req = { 500, 1, head.seq, op, 0 };

		memset(value, i + version, size);
		req.op_len = pbft_kv_put(op, sizeof(op), &keys[i], sizeof(*keys), value, size);
		err = pbft_apply_batch(st, &head, &req, 1, &res) ?:
		      head.seq % 256 ? 0 : pbft_store_commit(st);
		res.bytes.len = 0;
		res.count = 0;
	}
	pbft_store_results_free(&res);
	if (err || pbft_store_checkpoint(st, &root)) {
		printf("Bail out! %s\n", st->err);
		exit(1);
	}
}

/*
 * Fetch the snapshot @s of @src. If it is not the newest, name the newest as the next target, as a
 * running cluster does. Return by how much the heap grew before the installation, in MB.
 */
static size_t fetch_page(struct pbft_store *src, const struct pbft_snapshot *s)
{
	const struct pbft_log_head head = { .seq = s->seq };
	const u64 end = now + 3600000 * MS;
	const size_t before = allocated();
	const struct pbft_xfer_stats *stats = pbft_xfer_stats(peers[0].x);
	u64 summaries = stats->indexes;
	size_t most = before;

	if (pbft_xfer_fetch(peers[0].x, now, &head, &s->tree.root.digest, 0xe) ||
	    pbft_xfer_fetch(peers[0].x, now, &src->head, &src->tree.root.digest, 0xe))
		return SIZE_MAX;
	while (now < end && step()) {
		if (now / MS % 16 == 0)
			most = max(most, allocated());
		/* On a slow machine, comparing the page with its summary takes seconds. */
		now += (stats->indexes - summaries) * 5000 * MS;
		summaries = stats->indexes;
	}
	print_cost("one page");
	return (most - before) >> 20;
}

/* Damage the last value of PAGE in "sink", and repair it from the copy that @src has. */
static void test_large_repair(struct pbft_store *src)
{
	const struct pbft_tree_node *want = &src->tree.page[PAGE];
	struct pbft_page_reader r;
	u64 bytes, len, off = 0;
	u8 *copy = pbft_scratch_alloc(src, want->size), key[4] = { 0 };
	int repaired;

	pbft_page_open(&r, src, &src->snapshots[src->n_snapshots - 1]->view, PAGE);
	for (; copy && pbft_page_read(&r) > 0; off += len) {
		const u8 *entry = pbft_entry_bytes(&r.at, &len);

		memcpy(copy + off, entry, len);
		memcpy(key, r.at.key, sizeof(key));
	}
	pbft_page_close(&r);
	ok(!pbft_store_begin(sink) && !pbft_scrub_put(sink, sink->kv, key, sizeof(key), "bad", 3) &&
	   pbft_scrub_entries(sink, NULL, PAGE, want, &bytes) > 0,
	   "scrubbing finds a damaged value at the end of the page");
	repaired = pbft_scrub_repair(sink, sink->snapshots[sink->n_snapshots - 1], PAGE, copy, off);
	ok(repaired == 1 && same_state(src, sink), "the value is repaired: %s", sink->err);
	pbft_scratch_free(copy, want->size);
}

static void test_large_page(u32 megabytes)
{
	const u32 count = megabytes * MB;
	const struct pbft_xfer_stats *stats;
	struct pbft_store *src;
	size_t grown;
	u64 size, had;

	src = test_store("page", 0);
	sink = test_store("page-sink", 1);
	src->limit = U64_MAX;
	fill_page(src, count, 1, VALUE, 1);
	fill_page(src, count, 200, VALUE - 1, 2);
	size = src->tree.page[PAGE].size;
	network(src, sink);
	serve_no_changes();
	stats = pbft_xfer_stats(peers[0].x);
	grown = fetch_page(src, src->snapshots[0]);
	ok(size > (u64)megabytes * 1000000 && same_state(src, sink),
	   "a page of %llu MB is fetched: %s", (unsigned long long)size >> 20, sink->err);
	ok(grown < 16, "all four daemons together need %zu MB of memory for that", grown);
	ok(stats->installed == 2 && stats->bytes < size + size / 10,
	   "it is sent once, although a newer checkpoint is waiting");

	had = stats->bytes;
	fill_page(src, count, 50, VALUE - 2, 3);
	fill_page(src, count, 300, VALUE - 3, 4);
	loss = 2;
	grown = fetch_page(src, src->snapshots[src->n_snapshots - 2]);
	ok(same_state(src, sink) && stats->bytes - had < size / 10 && grown < 16,
	   "under loss, its changed values are fetched with %zu MB of memory", grown);
	ok(stats->installed == 4 && stats->indexes == 3,
	   "the time for comparing the page counts neither as a stall nor against a peer");
	network_end();
	test_large_repair(src);
	pbft_store_close(sink);
	pbft_store_close(src);
}

int main(void)
{
	const u32 megabytes = strtoul(getenv("TEST_PAGE_MB") ?: "36", NULL, 10);
	struct pbft_store *src;

	test_begin();
	src = test_store("source", 0);
	fill(src, 0, 120 * MB, 1);
	test_space(src);
	test_memory(src);
	test_replacement(src);
	test_interruption(src);
	test_corrupt_page(src);
	pbft_store_close(src);
	test_large_page(megabytes);
	return done_testing();
}
