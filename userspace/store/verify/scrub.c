// SPDX-License-Identifier: GPL-2.0
/*
 * Checks the pages of a snapshot for corruption on disk. Three things can be corrupted
 * independently: a page's entries, the stored digests of their values, and the stored digest of the
 * page. Each is compared with the snapshot's Merkle tree in memory. That tree is trusted because it
 * has been rehashed, and its root matches the digest in the checkpoint's certificate.
 */
#include <errno.h>
#include <stdlib.h>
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
	const int err = pbft_page_open(&r, st, v, page) ?: pbft_page_check(&r, want, &sum);

	*bytes = sum.size;
	pbft_page_close(&r);
	pbft_page_sum_free(&sum);
	return err;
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
	err = pbft_store_view_get(st, &s->view, st->tree_db, key, sizeof(key), &v);
	if (err)
		return err;
	pbft_tree_encode(tree, PBFT_TREE_PAGE_LEVEL - 1, mid, want);
	if (v.mv_size != sizeof(want) ||
	    memcmp((const u8 *)v.mv_data + at * one, want + at * one, one))
		return -EBADMSG;
	return 0;
}

/*
 * Return the kind of damage @what if a check has failed with @err. Return 0 and -ENOMEM as they
 * are, because they do not indicate damage.
 */
static int damage_of(struct pbft_store *st, int err, enum pbft_scrub_damage what)
{
	if (!err || err == -ENOMEM)
		return err;
	st->err[0] = 0;		/* the damage is reported through the result instead */
	st->met_damage = false;
	return what;
}

int pbft_scrub_digests(struct pbft_store *st, const struct pbft_store_view *v, u32 page,
		       const struct pbft_tree_node *want)
{
	struct pbft_tree_node node;
	const int err = pbft_page_compute(st, v, page, &node) ?:
			pbft_tree_node_eq(&node, want) ? 0 : -EBADMSG;

	return damage_of(st, err, PBFT_SCRUB_DIGESTS);
}

int pbft_scrub_entries(struct pbft_store *st, const struct pbft_store_view *v, u32 page,
		       const struct pbft_tree_node *want, u64 *bytes)
{
	const int bad = damage_of(st, check_bytes(st, v, page, want, bytes), PBFT_SCRUB_BYTES);
	/* Only replies are stored with their digests, so a page of keys has none to check. */
	const int more = bad < 0 || want->summed ? 0 : pbft_scrub_digests(st, v, page, want);

	return more < 0 ? more : bad | more;
}

int pbft_scrub_current(struct pbft_store *st, u32 page)
{
	struct pbft_tree_node want = st->tree.page[page];
	const int err = test_bit(page, st->dirty) ? pbft_page_current(st, page, &want) : 0;
	u64 bytes;

	return err ?: pbft_scrub_entries(st, NULL, page, &want, &bytes);
}

int pbft_scrub_page(struct pbft_store *st, const struct pbft_snapshot *s, u32 page,
		    u64 *bytes)
{
	int bad = pbft_scrub_entries(st, &s->view, page, &s->tree.page[page], bytes);
	int more = bad < 0 ? 0 : damage_of(st, check_node(st, s, page), PBFT_SCRUB_NODE);

	return more < 0 ? more : bad | more;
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

	memset(st->dirty, 0, sizeof(st->dirty));
	return pbft_store_open_txn(st) ?: pbft_store_check_complete(st) ?:
	       pbft_store_load_head(st, NULL, &st->head, st->dirty) ?:
	       pbft_store_load_tree(st, NULL, &st->tree);
}

static int check_next(struct pbft_scrub_pass *p)
{
	struct pbft_store *st = &p->reader;
	int bad;

	/* An index entry that has moved out of all pages shows only in the counts. */
	if (!p->page && !pbft_store_counts_match(st))
		suspect(p, 0, false);
	if (p->page == PBFT_TREE_PAGES)
		return min(pbft_scrub_strays(st, NULL, &p->walk, STEP_STRAYS, suspect, p), 0);
	bad = pbft_scrub_current(st, p->page);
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
