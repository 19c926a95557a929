// SPDX-License-Identifier: GPL-2.0
/* State transfer by changes: a lagging store must fetch and read only what it has missed. */
#include <errno.h>
#include <sys/stat.h>
#include <stdio.h>
#include <string.h>

#include "../kvstore.h"
#include "store/changes.h"
#include "store/verify/scrub.h"
#include "../tap.h"
#include "../xfer-net.h"

#define KEYS	12000	/* so many that no page is empty */
#define SIZE	100
#define LIMIT	(600000 * MS)

static struct pbft_store *src, *st;

static const struct pbft_xfer_stats *stats(void)
{
	return pbft_xfer_stats(peers[0].x);
}

static void connect_to(struct pbft_store *source, struct pbft_store *sink)
{
	const struct pbft_config cfg = { .n = 4, .f = 1 };

	network(source, sink);
	pbft_xfer_set_voters(peers[0].x, PBFT_VOTERS(&cfg));
}

static void checkpoint(struct pbft_store *s)
{
	struct pbft_digest root;

	if (pbft_store_checkpoint(s, &root))
		printf("Bail out! %s\n", s->err);
	pbft_store_discard(s, s->head.seq);
}

/* Let the source overwrite 300 keys, delete 20 and add 20, in three checkpoints. */
static void move_on(void)
{
	static u8 round;

	round++;
	for (u32 i = 0; i < 3; i++) {
		test_fill_large(src, 100 * i, 100 * i + 100, SIZE, round + 1);
		checkpoint(src);
	}
	test_fill_large(src, 1000 + 20 * round, 1020 + 20 * round, SIZE, 0);
	test_fill_large(src, KEYS + 20 * round, KEYS + 20 + 20 * round, SIZE, 1);
	checkpoint(src);
}

static bool arrives(void)
{
	return fetch(src, st, LIMIT) && same_state(src, st);
}

/* The one page that always travels whole has the client's session. */
static bool arrives_by_changes(void)
{
	const bool done = arrives();

	print_cost("changes");
	return done && stats()->pages == 1 && stats()->pages_patched;
}

static void test_lagging(void)
{
	move_on();
	connect_to(src, st);
	ok(arrives_by_changes(), "a lagging store fetches no page of keys: %s", st->err);
	ok(stats()->bytes < 340 * 2 * SIZE + 64 * PBFT_TREE_NODE_MAX,
	   "it receives little more than the missed values and the digests");

	pbft_store_close(src);
	src = test_store("src", 0);
	move_on();
	pbft_store_close(src);
	src = test_store("src", 0);
	connect_to(src, st);
	loss = 10;
	doubling = 10;
	pbft_xfer_set_mtu(peers[1].x, 512);
	ok(arrives_by_changes(), "changes arrive from restarted peers, over a lossy network");
}

/* No commit of the source sees the key that the other store has when it stops. */
static void test_between_checkpoints(void)
{
	test_fill_large(src, 50000, 50001, SIZE, 1);
	test_fill_large(st, 50000, 50001, SIZE, 1);
	pbft_store_commit(st);
	test_fill_large(src, 50000, 50001, SIZE, 0);
	move_on();
	connect_to(src, st);
	ok(arrives_by_changes(), "a key that was put and deleted between two commits is a change");
}

static void test_peers(void)
{
	static const struct {
		const char *what;
		u32 fault[3];
	} cases[] = {
		{ "a peer that corrupts them", { FALSE_PAGE } },
		{ "a peer that announces huge ones", { HUGE_CHANGES } },
		{ "a peer that shortens them", { FALSE_SHORT } },
		{ "a slow peer", { SLOW } },
		{ "a peer that drips garbage", { DRIP_CHANGES } },
		{ "a silent peer", { SILENT } },
		{ "a Byzantine peer and an earlier release", { FALSE_PAGE, NO_CHANGES } },
		{ "two peers of an earlier release", { NO_CHANGES, 0, NO_CHANGES } },
	};

	for (u32 i = 0; i < ARRAY_SIZE(cases); i++) {
		move_on();
		connect_to(src, st);
		memcpy(peer_fault + 1, cases[i].fault, sizeof(cases[i].fault));
		ok(arrives_by_changes(), "changes arrive beside %s", cases[i].what);
	}
	ok(pbft_xfer_stats(peers[1].x)->served_none <= stats()->pages_patched &&
	   pbft_xfer_stats(peers[3].x)->served_none <= stats()->pages_patched,
	   "an earlier release is asked once for each page at most");
}

/* The correct peers have no changes, so only a faulty one is left to ask for them. */
static void test_last_peer(void)
{
	static const u32 faults[] = { NO_CHANGES, SILENT, HUGE_CHANGES, DRIP_CHANGES };
	u64 began;

	for (u32 i = 0; i < ARRAY_SIZE(faults); i++) {
		move_on();
		connect_to(src, st);
		peer_fault[1] = NO_CHANGES;
		peer_fault[2] = NO_CHANGES;
		peer_fault[3] = faults[i];
		began = now;
		ok(arrives() && !stats()->pages_patched && now - began < 2000 * MS,
		   "pages are fetched soon beside a last peer with the fault %u", faults[i]);
		printf("# in %llu ms\n", (unsigned long long)((now - began) / MS));
	}
	move_on();
	connect_to(src, st);
	peer_fault[1] = NO_CHANGES;
	peer_fault[2] = SILENT;
	peer_fault[3] = SILENT;
	ok(arrives(), "pages are fetched from the only peer that answers");
}

/* A store that has caught up by changes must be able to serve the next one. */
static void test_passed_on(void)
{
	struct pbft_store *next = test_store("next", 2);

	connect_to(src, next);
	fetch(src, next, LIMIT);
	move_on();
	connect_to(src, st);
	fetch(src, st, LIMIT);
	connect_to(st, next);
	ok(fetch(st, next, LIMIT) && same_state(st, next) && stats()->pages == 1,
	   "a store serves the changes that it has fetched");
	pbft_store_close(next);
}

static void test_damage(void)
{
	static const u8 wrong[SIZE];

	pbft_store_begin(st);
	pbft_scrub_put(st, st->kv, "large-7", 7, wrong, sizeof(wrong));
	pbft_store_commit(st);
	move_on();
	connect_to(src, st);
	ok(arrives() && stats()->pages == 2 && stats()->bad == 3,
	   "a damaged value that has changed costs its page, after all peers were asked");

	pbft_store_begin(st);
	pbft_scrub_put(st, st->kv, "large-9000", 10, wrong, sizeof(wrong));
	pbft_store_commit(st);
	memset(st->sound, 0, sizeof(st->sound));	/* as after a restart */
	test_fill_large(src, 0, 1, SIZE, 200);
	checkpoint(src);
	connect_to(src, st);
	ok(fetch(src, st, LIMIT) && stats()->pages == 1 && pbft_store_verify(st),
	   "a lagging store does not read its unchanged values");
	ok(arrives(), "a store whose state is found wrong reads and repairs them");
}

/* Each checkpoint is gone long before all pages of it could be fetched. */
static void test_wiped(void)
{
	struct pbft_xfer_progress p, last = { 0 };
	struct pbft_store *wiped = test_store("wiped", 2);
	u32 targets, fell = 0;

	connect_to(src, wiped);
	for (targets = 0; !installed_seq && targets < 100; targets++) {
		const u64 had = stats()->pages;

		move_on();
		pbft_store_unpin(src, U64_MAX);
		pbft_xfer_fetch(peers[0].x, now, &src->head, &src->tree.root.digest, 0xe);
		while (stats()->pages < had + 100 && step())
			;
		if (!pbft_xfer_progress(peers[0].x, &p))
			continue;
		fell += p.done < last.done;
		last = p;
	}
	print_cost("wiped");
	ok(targets > 5 && installed_seq && same_state(src, wiped),
	   "an empty store gets a state from the pages of %u checkpoints: %s", targets, wiped->err);
	ok(stats()->pages <= PBFT_TREE_SPACE_PAGES + targets && stats()->pages_patched,
	   "it fetches each page of keys once, and then its changes");
	ok(last.done && !fell, "its progress does not fall when the checkpoint changes");
	pbft_store_close(wiped);
}

static u32 usable_patches(void)
{
	u32 count = 0;

	for (u32 page = 0; page < PBFT_TREE_SPACE_PAGES; page++)
		count += pbft_patch_base(st, page, &src->tree.page[page]) != PBFT_PATCH_NONE;
	return count;
}

/* The changes for one checkpoint are almost complete when the peers move on. */
static void test_overtaken(void)
{
	move_on();
	connect_to(src, st);
	for (u32 i = 0; i < 3; i++) {
		const u64 had = stats()->pages_patched;

		pbft_xfer_fetch(peers[0].x, now, &src->head, &src->tree.root.digest, 0xe);
		while (stats()->pages_patched < had + 100 && step())
			;
		pbft_xfer_stop(peers[0].x);
		test_fill_large(src, 3000 + 1000 * i, 4000 + 1000 * i, SIZE, 2);
		checkpoint(src);
	}
	ok(!installed_seq && arrives() && stats()->pages <= 4,
	   "the changes for several checkpoints add up");
}

/* The receiver executes a batch of its own between two rounds, and may take a checkpoint too. */
static void test_written_meanwhile(bool takes_checkpoint)
{
	const u32 version = 100 + 3 * takes_checkpoint;
	u32 patched;

	test_fill_large(src, 0, 300, SIZE, version);
	test_fill_large(src, 0, 300, SIZE, version + 1);
	checkpoint(src);
	connect_to(src, st);
	pbft_xfer_fetch(peers[0].x, now, &src->head, &src->tree.root.digest, 0xe);
	while (stats()->pages_patched < 100 && step())
		;
	pbft_xfer_stop(peers[0].x);
	patched = usable_patches();
	test_fill_large(st, 5000, 6000, SIZE, version + 2);
	if (takes_checkpoint) {
		checkpoint(st);
		ok(usable_patches() < patched, "a page that is written loses its patch");
	}
	ok(!installed_seq && st->head.seq > src->head.seq && arrives(),
	   "changes are not applied to a page that was written meanwhile: %s", st->err);
	ok(!stats()->pages_damaged && stats()->pages < 900, "only such pages are fetched");
}

static int changes_since(struct pbft_store *s, u64 since)
{
	struct buf out = { 0 };
	const int err = pbft_key_log_changes(s, s->snapshots[s->n_snapshots - 1], 0, since, &out);

	buf_free(&out);
	return err;
}

static void test_log(void)
{
	const u64 before = src->head.seq;
	MDB_stat stat;

	ok(!changes_since(src, 1), "the key log reaches back to the beginning");
	for (u32 i = 0; i < 8; i++) {
		test_fill_large(src, 0, KEYS, SIZE, 10 + i);
		checkpoint(src);
	}
	mdb_stat(src->snapshots[src->n_snapshots - 1]->view.txn, src->keys, &stat);
	ok((stat.ms_leaf_pages + stat.ms_overflow_pages) * stat.ms_psize <= 1 << 20 &&
	   changes_since(src, before) == -ENOENT && !changes_since(src, src->head.seq - KEYS),
	   "the key log is bounded, and knows how far it reaches");
	connect_to(src, st);
	ok(arrives() && !stats()->bad, "a store that is further behind fetches pages");
	ok(changes_since(st, before) == -ENOENT, "its key log does not claim to have their changes");

	/* An earlier release commits a batch, and does not update the key log. */
	test_fill_large(src, 0, 1, SIZE, 1);
	pbft_store_begin(src);
	pbft_store_update_tree(src);
	pbft_store_write_head(src);
	pbft_store_end_txn(src);
	pbft_store_close(src);
	src = test_store("src", 0);
	checkpoint(src);
	ok(changes_since(src, src->head.seq - 1) == -ENOENT && !changes_since(src, src->head.seq),
	   "the key log begins anew after a gap");
}

/* Return what the store makes of these changes to the first page, if that should stay as it is. */
static int verdict(const struct buf *changes, u32 len)
{
	return pbft_patch_add(st, 0, st->head.seq + 1, &st->tree.page[0], changes->data, len);
}

/* Append a change that sets a key of @page to the value that it has. */
static void add_unchanged(struct buf *changes, u32 page)
{
	const struct pbft_store_view *view = &st->snapshots[st->n_snapshots - 1]->view;
	struct pbft_leaf_walk w;
	MDB_val key, value;

	pbft_walk_start(st, view, page, &w);
	pbft_walk_next(st, &w);
	key = (MDB_val){ w.key.mv_size - 2, (u8 *)w.key.mv_data + 2 };
	pbft_store_view_get(st, view, st->kv, key.mv_data, key.mv_size, &value);
	pbft_changes_add(st, changes, PBFT_TABLE_KV, &key, &value);
	pbft_walk_end(&w);
}

/* Each of these leaves the page's sum right. */
static void test_forged(void)
{
	struct buf changes = { 0 };

	add_unchanged(&changes, 0);
	ok(verdict(&changes, changes.len - 1) == -EBADMSG, "a truncated change is refused");
	ok(!verdict(&changes, changes.len) && !st->stage_end,
	   "a key that has not changed is accepted, but not kept");
	add_unchanged(&changes, 0);
	ok(verdict(&changes, changes.len) == -EBADMSG, "a repeated key is refused");
	buf_clear(&changes);
	add_unchanged(&changes, 1);
	ok(verdict(&changes, changes.len) == -EBADMSG, "a key of another page is refused");
	buf_free(&changes);
	pbft_patches_free(st);
}

/* A replica that cannot catch up extends the same patch round after round. */
static void test_rounds(void)
{
	static u8 value[16 << 10];
	const struct pbft_store_view *view = &st->snapshots[st->n_snapshots - 1]->view;
	struct buf changes = { 0 };
	struct pbft_tree_node want;
	struct pbft_summed sum;
	MDB_val key, old;
	struct stat file;
	int err;

	add_unchanged(&changes, 0);
	err = verdict(&changes, changes.len);
	sum = st->patches->page[0].sum;
	key = (MDB_val){ le16_to_cpu(((struct pbft_undo_rec *)changes.data)->klen),
			 ((struct pbft_undo_rec *)changes.data)->key };
	pbft_store_view_get(st, view, st->kv, key.mv_data, key.mv_size, &old);
	for (u32 round = 1; round <= 50 && !err; round++) {
		struct buf change = { 0 };

		pbft_summed_change(&sum, &st->sum.expander, 0, key.mv_data, key.mv_size, old.mv_data,
				   old.mv_size, true);
		value[0] = round;
		old = (MDB_val){ sizeof(value), value };
		pbft_summed_change(&sum, &st->sum.expander, 0, key.mv_data, key.mv_size, value,
				   sizeof(value), false);
		pbft_summed_node(&sum, 0, &want);
		pbft_changes_add(st, &change, PBFT_TABLE_KV, &key, &old);
		err = pbft_patch_add(st, 0, st->head.seq + round, &want, change.data, change.len);
		buf_free(&change);
	}
	ok(!err && !fstat(st->stage_fd, &file) && 512 * file.st_blocks < file.st_size / 2,
	   "the earlier copies of a patch give up their space");
	buf_free(&changes);
	pbft_store_unstage(st);
}

int main(void)
{
	test_begin();
	src = test_store("src", 0);
	st = test_store("sink", 1);
	test_fill_large(src, 0, KEYS, SIZE, 1);
	test_fill_large(st, 0, KEYS, SIZE, 1);
	checkpoint(src);
	checkpoint(st);
	test_forged();
	test_rounds();
	test_lagging();
	test_between_checkpoints();
	test_peers();
	test_last_peer();
	test_passed_on();
	test_damage();
	test_wiped();
	test_overtaken();
	test_written_meanwhile(false);
	test_written_meanwhile(true);
	test_log();
	network_end();
	pbft_store_close(src);
	pbft_store_close(st);
	return done_testing();
}
