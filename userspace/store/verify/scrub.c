// SPDX-License-Identifier: GPL-2.0
/*
 * Checks the pages of a snapshot for corruption on disk. Three things can be corrupted
 * independently: a page's entries, the stored digests of their values, and the stored digest of the
 * page. Each is compared with the snapshot's Merkle tree in memory. That tree is trusted because it
 * has been rehashed, and its root matches the digest in the checkpoint's certificate.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include "lib/util/clock.h"
#include "store/page_reader.h"
#include "scrub.h"
#include "store/sums.h"

#define STEP_STRAYS	256	/* records to check before a pass looks at the clock again */

int pbft_scrub_put(struct pbft_store *st, MDB_dbi dbi, const void *key, size_t klen,
		   const void *val, size_t vlen)
{
	MDB_val k = { klen, (void *)key }, v = { vlen, (void *)val };
	int rc = mdb_put(st->txn, dbi, &k, &v, 0);

	return rc ? pbft_store_fail(st, "repair a record", rc) : 0;
}

int pbft_scrub_del(struct pbft_store *st, MDB_dbi dbi, const void *key, size_t klen)
{
	MDB_val k = { klen, (void *)key };
	int rc = mdb_del(st->txn, dbi, &k, NULL);

	return rc && rc != MDB_NOTFOUND ? pbft_store_fail(st, "repair a record", rc) : 0;
}

bool pbft_scrub_tree(const struct pbft_snapshot *s)
{
	struct pbft_tree *t = malloc(sizeof(*t));
	bool same;

	if (!t)
		return false;
	*t = s->tree;
	pbft_tree_build(t, NULL);
	same = pbft_digest_eq(&t->root.digest, &s->tree.root.digest);
	free(t);
	return same;
}

/* ---- one page --------------------------------------------------------------------- */

static int check_bytes(struct pbft_store *st, const struct pbft_store_view *v, u32 page,
		       const struct pbft_tree_node *want, u64 *bytes)
{
	struct pbft_page_sum sum = { 0 };
	struct pbft_page_reader r;
	const int err = pbft_page_open(&r, st, v, page) ?: pbft_page_check(&r, want, &sum, NULL);

	*bytes = sum.size;
	pbft_page_close(&r);
	pbft_page_sum_free(&sum);
	return err;
}

static int check_digests(struct pbft_store *st, const struct pbft_store_view *v, u32 page,
			 const struct pbft_tree_node *want)
{
	struct pbft_tree_node node;
	int err = pbft_page_compute(st, v, page, &node);

	return err ? err : pbft_tree_node_eq(&node, want) ? 0 : -EBADMSG;
}

static int check_node(struct pbft_store *st, const struct pbft_snapshot *s, u32 page)
{
	u8 want[PBFT_TREE_NODE_MAX] __aligned(8), key[2];
	u32 mid = page / PBFT_TREE_FANOUT, at = page % PBFT_TREE_FANOUT;
	/* Casting const away is safe, because pbft_tree_encode() does not modify the tree. */
	struct pbft_tree *tree = (struct pbft_tree *)&s->tree;
	const size_t one = sizeof(struct pbft_tree_child);
	MDB_val v;
	int err;

	pbft_be16(key, mid);
	err = pbft_scrub_get(st, s, st->tree_db, key, sizeof(key), &v);
	if (err)
		return err;
	pbft_tree_encode(tree, PBFT_TREE_PAGE_LEVEL - 1, mid, want);
	if (v.mv_size != sizeof(want) ||
	    memcmp((const u8 *)v.mv_data + at * one, want + at * one, one))
		return -EBADMSG;
	return 0;
}

/*
 * If a check has failed with @err, add the kind of damage @what to *@bad and return 0. Return
 * -ENOMEM as it is, because it does not indicate damage.
 */
static int record_damage(struct pbft_store *st, int err, enum pbft_scrub_damage what, int *bad)
{
	if (!err || err == -ENOMEM)
		return err;
	*bad |= what;
	st->err[0] = 0;		/* the damage is reported through *@bad instead */
	return 0;
}

int pbft_scrub_entries(struct pbft_store *st, const struct pbft_store_view *v, u32 page,
		       const struct pbft_tree_node *want, u64 *bytes)
{
	int bad = 0;
	int err = record_damage(st, check_bytes(st, v, page, want, bytes), PBFT_SCRUB_BYTES,
				&bad);

	/* Only state format 1 stores a digest for each value, so format 2 has none to check. */
	if (!err && !want->summed)
		err = record_damage(st, check_digests(st, v, page, want), PBFT_SCRUB_DIGESTS, &bad);
	return err ? err : bad;
}

int pbft_scrub_page(struct pbft_store *st, const struct pbft_snapshot *s, u32 page,
		    u64 *bytes)
{
	int bad = pbft_scrub_entries(st, &s->view, page, &s->tree.page[page], bytes);
	int err = bad < 0 ? bad : record_damage(st, check_node(st, s, page), PBFT_SCRUB_NODE, &bad);

	return err ? err : bad;
}

/* ---- strays: entries that no page lists --------------------------------------------- */

static MDB_dbi table_of(const struct pbft_store *st, enum pbft_scrub_table table)
{
	return table == PBFT_SCRUB_KEYS ? st->kv :
	       table == PBFT_SCRUB_SESSIONS ? st->session : st->reply;
}

/*
 * Return the Merkle tree page of the record @key in @table. A stored reply belongs to the same page
 * as its client's session.
 */
static u32 entry_page(const struct pbft_store *st, enum pbft_scrub_table table, const u8 *key,
		      u32 klen)
{
	return pbft_tree_page_of(st->paging,
				 table == PBFT_SCRUB_KEYS ? PBFT_SPACE_KV : PBFT_SPACE_SESSION,
				 key, table == PBFT_SCRUB_KEYS ? klen : min(klen, 4u));
}

/*
 * Does the page index in @txn list the entry @key? Return 1, 0 or -errno.
 *
 * After a restart, @txn may see a later state than the snapshot that is being checked
 * (snapshot_rebuild.c). That does no harm, because the index must list every entry in any state.
 */
static int is_indexed(struct pbft_store *st, MDB_txn *txn, enum pbft_scrub_table table,
		      const u8 *key, u32 klen)
{
	struct pbft_leaf_key lk;
	MDB_val v;
	int err;

	if (!klen || klen > PBFT_STATE_KEY_MAX ||
	    (table == PBFT_SCRUB_SESSIONS && klen != 4) ||
	    (table == PBFT_SCRUB_REPLIES && klen != 5))
		return 0;
	pbft_leaf_key(&lk, entry_page(st, table, key, klen), key,
		      table == PBFT_SCRUB_KEYS ? klen : 4);
	err = pbft_store_get(st, txn, st->leaf, lk.b, lk.len, &v);
	return err == -ENOENT ? 0 : err ? err : 1;
}

/* Give the repair its own transaction, so that aborting it does not discard executed batches. */
static int own_txn(struct pbft_store *st)
{
	return pbft_store_commit(st) ?: pbft_store_begin(st);
}

/*
 * Delete a record that the page index does not list (a stray) from the current state. Call
 * own_txn() first. Return 1 if the state no longer has the stray, 0 if it could not be deleted, or
 * -errno.
 */
static int drop_stray(struct pbft_store *st, enum pbft_scrub_table table,
		      const u8 *key, u32 klen)
{
	MDB_dbi dbi = table_of(st, table);
	MDB_val v;
	int ret = is_indexed(st, st->txn, table, key, klen);

	if (ret)
		/* Stop on an error, or if a later write has added the key to the page index. */
		return ret;
	ret = pbft_scrub_del(st, dbi, key, klen) ?:
	      pbft_store_get(st, st->txn, dbi, key, klen, &v);
	if (ret == -ENOENT)
		return pbft_store_commit(st) ?: 1;
	pbft_store_abort(st);
	return ret;
}

static void next_table(struct pbft_scrub_walk *w)
{
	w->table++;
	w->klen = 0;
}

/*
 * Is @k a valid key after the scan's position? Damaged keys may be out of order, and a step
 * backwards would make the scan loop forever.
 */
static bool ascends(const struct pbft_scrub_walk *w, const MDB_val *k)
{
	return k->mv_size && k->mv_size <= sizeof(w->key) &&
	       (!w->klen || pbft_key_cmp(w->key, w->klen, k->mv_data, k->mv_size) < 0);
}

static int walk_seek(MDB_cursor *cur, const struct pbft_scrub_walk *w, MDB_val *k)
{
	MDB_val v;
	int rc;

	k->mv_size = w->klen;
	k->mv_data = (void *)w->key;
	rc = mdb_cursor_get(cur, k, &v, w->klen ? MDB_SET_RANGE : MDB_FIRST);
	if (!rc && w->klen && k->mv_size == w->klen &&
	    !memcmp(k->mv_data, w->key, w->klen))
		rc = mdb_cursor_get(cur, k, &v, MDB_NEXT);
	return rc;
}

static int walk_entry(struct pbft_store *st, const struct pbft_snapshot *s,
		      struct pbft_scrub_walk *w,
		      void (*bad)(void *arg, u32 page, bool repaired), void *arg)
{
	int ret = is_indexed(st, s->view.txn, w->table, w->key, w->klen);

	if (ret)
		return min(ret, 0);
	if (!st->opts.read_only) {
		ret = own_txn(st);
		if (ret)
			return ret;
		ret = drop_stray(st, w->table, w->key, w->klen);
	}
	/*
	 * -EIO means that the stray record could not be deleted, perhaps because LMDB's own
	 * structures are damaged. Report that as unrepaired damage instead of failing the scrub.
	 */
	if (ret < 0 && ret != -EIO)
		return ret;
	bad(arg, entry_page(st, w->table, w->key, w->klen), ret > 0);
	return 0;
}

int pbft_scrub_strays(struct pbft_store *st, const struct pbft_snapshot *s,
		      struct pbft_scrub_walk *w, u32 max,
		      void (*bad)(void *arg, u32 page, bool repaired), void *arg)
{
	MDB_cursor *cur;
	MDB_val k, v;
	int rc, err = 0;
	u32 i;

	rc = mdb_cursor_open(s->view.txn, table_of(st, w->table), &cur);
	if (rc)
		return pbft_store_fail(st, "scan for stray records", rc);
	rc = walk_seek(cur, w, &k);
	for (i = 0; !rc && !err && i < max; i++) {
		if (!ascends(w, &k)) {
			/*
			 * The keys are out of order, and we cannot tell which page is damaged.
			 * Report unrepaired damage in the page of the last good key.
			 */
			bad(arg, entry_page(st, w->table, w->key, w->klen), false);
			rc = MDB_NOTFOUND;
			break;
		}
		memcpy(w->key, k.mv_data, k.mv_size);
		w->klen = k.mv_size;
		err = walk_entry(st, s, w, bad, arg);
		rc = mdb_cursor_get(cur, &k, &v, MDB_NEXT);
	}
	mdb_cursor_close(cur);
	if (err)
		return err;
	if (rc && rc != MDB_NOTFOUND)
		bad(arg, entry_page(st, w->table, w->key, w->klen), false);
	if (rc)
		next_table(w);
	return w->table < PBFT_SCRUB_TABLES;
}

/* ---- a pass in another thread ------------------------------------------------------- */

struct pbft_scrub_pass *pbft_scrub_begin(const struct pbft_store *st)
{
	struct pbft_scrub_pass *p = calloc(1, sizeof(*p));

	if (p)
		p->reader = (struct pbft_store){
			.env = st->env, .opts = { .dir = st->opts.dir, .read_only = true },
			.meta = st->meta, .kv = st->kv, .leaf = st->leaf, .session = st->session,
			.reply = st->reply, .tree_db = st->tree_db, .sums_db = st->sums_db,
			.paging = st->paging,
		};
	return p;
}

void pbft_scrub_end(struct pbft_scrub_pass *p)
{
	if (p)
		pbft_page_sum_free(&p->reader.sum);
	free(p);
}

static void suspect(void *arg, u32 page, bool repaired)
{
	struct pbft_scrub_pass *p = arg;

	p->suspects += !test_bit(page, p->suspect);
	__set_bit(page, p->suspect);
}

/* Open the last committed state, with the digests that the same commit has stored. */
static int open_state(struct pbft_scrub_pass *p)
{
	struct pbft_store *st = &p->reader;
	int err;

	memset(st->dirty, 0, sizeof(st->dirty));
	err = pbft_store_open_txn(st) ?: pbft_store_check_complete(st) ?:
	      pbft_store_load_head(st, NULL, &st->head, st->dirty) ?:
	      pbft_store_load_tree(st, NULL, &st->tree);
	st->summed = pbft_tree_summed(&st->tree);
	p->state.view = (struct pbft_store_view){ .txn = st->txn, .summed = st->summed };
	return err;
}

static int check_next(struct pbft_scrub_pass *p)
{
	struct pbft_store *st = &p->reader;
	struct pbft_tree_node want;
	u64 bytes;
	int bad;

	if (p->page == PBFT_TREE_PAGES)
		return min(pbft_scrub_strays(st, &p->state, &p->walk, STEP_STRAYS, suspect, p), 0);
	want = st->tree.page[p->page];
	bad = test_bit(p->page, st->dirty) ? pbft_page_current(st, p->page, &want) : 0;
	bad = bad ?: pbft_scrub_entries(st, NULL, p->page, &want, &bytes);
	if (bad == -ENOMEM)
		return bad;
	if (bad)
		suspect(p, p->page, false);
	p->page++;
	return 0;
}

bool pbft_scrub_step(struct pbft_scrub_pass *p, u64 ns)
{
	int err = open_state(p);
	const u64 until = now_ns() + ns;

	while (!err && p->walk.table < PBFT_SCRUB_TABLES) {
		err = check_next(p);
		if (now_ns() >= until)
			break;
	}
	pbft_store_abort(&p->reader);
	pbft_sums_free(&p->reader);
	/* These errors pass. -ENODATA means that a state transfer has installed only a part. */
	if (!err || err == -ENOMEM || err == -EBUSY || err == -ENODATA)
		return p->walk.table < PBFT_SCRUB_TABLES;
	for (u32 page = 0; page < PBFT_TREE_PAGES; page++)
		suspect(p, page, false);
	return false;
}

/* ---- the kernel's page cache ------------------------------------------------------- */

/*
 * Drop the pages of file @ino from this process's memory mappings. Find the mappings in /proc,
 * because LMDB does not reveal their address.
 */
static void unmap_pages(ino_t ino)
{
	unsigned long from, to, inode;
	char line[4200];
	FILE *f = fopen("/proc/self/maps", "re");

	while (f && fgets(line, sizeof(line), f))
		if (sscanf(line, "%lx-%lx %*s %*s %*s %lu", &from, &to, &inode) == 3 &&
		    inode == ino)
			madvise((void *)from, to - from, MADV_DONTNEED);
	if (f)
		fclose(f);
}

/*
 * Evict the file from the page cache, so that the scrub checks what is on the disk. Mapped pages
 * cannot be evicted, so they are unmapped first. Dirty pages stay in the cache.
 */
void pbft_scrub_drop_cache(struct pbft_store *st)
{
	struct stat sb;
	int fd;

	if (mdb_env_get_fd(st->env, &fd) || fstat(fd, &sb))
		return;
	unmap_pages(sb.st_ino);
	posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
}
