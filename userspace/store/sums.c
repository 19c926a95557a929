// SPDX-License-Identifier: GPL-2.0
/*
 * Keeps the homomorphic hashes ("sums") of the Merkle tree's pages in memory, and also in the table
 * "sums" so that they survive a restart.
 *
 * A sum takes 2 KiB, which is too much to write for every changed page at every commit. The table
 * therefore holds the sums as of an earlier commit, followed by a log of the entries that were
 * added and removed since. When that log has become long, the table is rewritten with the current
 * sums. The sums of small pages are not stored at all, because they are quick to recompute.
 */
#include <errno.h>
#include <sys/mman.h>
#include "sums.h"

#define PAGES		PBFT_TREE_SPACE_PAGES
/* Rewrite the database table "sums" when it has logged more changes than this. */
#define LOG_MAX		(128u << 10)
/* The number of changes in one log record of the table "sums", chosen to fill one LMDB page. */
#define CHUNK		102
/*
 * Page sizes in bytes that decide which pages' homomorphic hashes are saved in the database table
 * "sums". A rewrite of that table saves the hash of every page larger than STORE_MAY. A page
 * that grows beyond STORE_MUST has its hash added at once.
 */
#define STORE_MAY	2048
#define STORE_MUST	8192

struct pbft_sums {
	struct pbft_summed page[PAGES];
	DECLARE_BITMAP(valid, PAGES);
	/* Pages whose hash is in the table "sums", so that their changes must be logged there. */
	DECLARE_BITMAP(stored, PAGES);
	struct pbft_expander expander;
	struct pbft_delta pending[CHUNK];
	u32 n_pending;
	u32 logged;		/* number of changes logged in the table "sums" */
	bool rewrite;		/* the table "sums" is out of date, or has a wrong hash */
	bool changed;		/* a page's hash has changed in the open transaction */
};

/*
 * A record of the table "sums" that holds one page's homomorphic hash. Its key is the page number
 * as be32.
 *
 * The table also has a log of later changes. A log record's key is PAGES plus the number of changes
 * logged before it.
 */
struct sum_rec {
	__le64 size, index;
	struct pbft_lthash hash;
} __packed;

static int no_memory(struct pbft_store *st)
{
	return pbft_store_no_memory(st, "the state digest");
}

/* ---- loading the pages' hashes from the database ------------------------------------ */

/* Load one record of the table: a page's hash, or logged changes. Return 0, -EBADMSG or -ENOMEM. */
static int load_record(struct pbft_sums *s, const MDB_val *k, const MDB_val *v)
{
	const u32 at = k->mv_size == sizeof(u32) ? pbft_be32_get(k->mv_data) : U32_MAX;
	const struct pbft_delta *d = v->mv_data;
	const struct sum_rec *rec = v->mv_data;
	int err = 0;

	if (at < PAGES && v->mv_size == sizeof(*rec)) {
		s->page[at].size = le64_to_cpu(rec->size);
		s->page[at].index = le64_to_cpu(rec->index);
		s->page[at].hash = rec->hash;
		__set_bit(at, s->stored);
		return 0;
	}
	if (at != PAGES + s->logged || v->mv_size % sizeof(*d))
		return -EBADMSG;
	for (size_t n = v->mv_size / sizeof(*d); !err && n; n--, d++, s->logged++) {
		const u32 page = le16_to_cpu(d->page) & ~PBFT_DELTA_REMOVE;

		err = page < PAGES ? pbft_summed_update(&s->page[page], &s->expander, d) : -EBADMSG;
	}
	return err;
}

static int load_table(struct pbft_store *st, struct pbft_sums *s)
{
	MDB_cursor *cur;
	MDB_val k, v;
	int err = 0, rc = mdb_cursor_open(st->txn, st->sums_db, &cur);

	if (rc)
		return pbft_store_fail(st, "read the hashes of the pages", rc);
	while (!err && !(rc = mdb_cursor_get(cur, &k, &v, MDB_NEXT)))
		err = load_record(s, &k, &v);
	mdb_cursor_close(cur);
	if (err == -ENOMEM)
		return no_memory(st);
	if (rc != MDB_NOTFOUND) {
		memset(s->stored, 0, sizeof(s->stored));
		s->rewrite = true;
	}
	return 0;
}

/*
 * Check the loaded homomorphic hash of @page against the Merkle tree, and discard it if it differs.
 * A page in st->dirty cannot be checked, because its node in the tree is out of date. If its hash
 * is wrong, our state digest will differ from the peers'.
 */
static void verify(struct pbft_store *st, struct pbft_sums *s, u32 page)
{
	struct pbft_tree_node node;

	if (!test_bit(page, s->stored))
		return;
	__set_bit(page, s->valid);
	pbft_summed_node(&s->page[page], page, &node);
	if (!test_bit(page, st->dirty) && !pbft_tree_node_eq(&node, &st->tree.page[page]))
		pbft_sums_invalidate(st, page);
}

int pbft_sums_load(struct pbft_store *st)
{
	void *sums;
	int err;

	if (st->sums)
		return 0;
	/* malloc() would keep these 8 MiB for ever after the scrub's thread has freed them. */
	sums = mmap(NULL, sizeof(*st->sums), PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	if (sums == MAP_FAILED)
		return no_memory(st);
	st->sums = sums;
	err = st->sums_db ? load_table(st, st->sums) : 0;
	for (u32 page = 0; !err && page < PAGES; page++)
		verify(st, st->sums, page);
	if (err)
		pbft_sums_free(st);
	return err;
}

void pbft_sums_free(struct pbft_store *st)
{
	if (!st->sums)
		return;
	pbft_expander_free(&st->sums->expander);
	munmap(st->sums, sizeof(*st->sums));
	memset(st->compared, 0, sizeof(st->compared));
	st->sums = NULL;
}

/* ---- writing the pages' hashes to the database -------------------------------------- */

static int put(struct pbft_store *st, u32 at, const void *data, size_t len)
{
	u8 key[4];

	pbft_be32(key, at);
	return pbft_store_put(st, st->sums_db, key, sizeof(key), data, len);
}

static int write_pending(struct pbft_store *st, struct pbft_sums *s)
{
	const u32 n = s->n_pending;

	s->n_pending = 0;
	s->logged += n;
	s->rewrite |= s->logged > LOG_MAX;
	if (!n || s->rewrite)
		return 0;
	return put(st, PAGES + s->logged - n, s->pending, n * sizeof(s->pending[0]));
}

static int erase(struct pbft_store *st)
{
	const int rc = mdb_drop(st->txn, st->sums_db, 0);

	return rc ? pbft_store_fail(st, "empty a table", rc) : 0;
}

static bool exceeds(const struct pbft_sums *s, u32 page, u64 bytes)
{
	return test_bit(page, s->valid) && s->page[page].size + s->page[page].index > bytes;
}

/*
 * Add the hashes of the pages above @bytes that the table lacks. Its log has no change of those
 * pages, because a page only leaves s->stored together with a rewrite.
 */
static int store_larger(struct pbft_store *st, struct pbft_sums *s, u64 bytes)
{
	int err = 0;

	for (u32 page = 0; !err && page < PAGES; page++) {
		const struct pbft_summed *p = &s->page[page];

		if (test_bit(page, s->stored) || !exceeds(s, page, bytes))
			continue;
		__set_bit(page, s->stored);
		s->changed = true;
		err = put(st, page,
			  &(struct sum_rec){ cpu_to_le64(p->size), cpu_to_le64(p->index), p->hash },
			  sizeof(struct sum_rec));
	}
	return err;
}

static int rewrite(struct pbft_store *st, struct pbft_sums *s)
{
	memset(s->stored, 0, sizeof(s->stored));
	s->logged = 0;
	s->rewrite = false;
	s->changed = true;
	return erase(st) ?: store_larger(st, s, STORE_MAY);
}

int pbft_sums_save(struct pbft_store *st)
{
	struct pbft_sums *s = st->sums;

	if (!s)
		return 0;
	return write_pending(st, s) ?: s->rewrite ? rewrite(st, s) : store_larger(st, s, STORE_MUST);
}

void pbft_sums_ended(struct pbft_store *st, bool committed)
{
	if (st->sums && committed)
		st->sums->changed = false;
	else if (st->sums && st->sums->changed)
		pbft_sums_free(st);
}

/* ---- reading and updating the hash of one page -------------------------------------- */

bool pbft_sums_has(const struct pbft_store *st, u32 page)
{
	return st->sums && page < PAGES && test_bit(page, st->sums->valid);
}

bool pbft_sums_node(const struct pbft_store *st, u32 page, struct pbft_tree_node *out)
{
	if (!pbft_sums_has(st, page))
		return false;
	pbft_summed_node(&st->sums->page[page], page, out);
	return true;
}

const struct pbft_summed *pbft_sums_get(const struct pbft_store *st, u32 page)
{
	return &st->sums->page[page];
}

void pbft_sums_set(struct pbft_store *st, u32 page, const struct pbft_summed *sum)
{
	st->sums->page[page] = *sum;
	st->sums->changed = true;
	__set_bit(page, st->sums->valid);
}

int pbft_sums_update(struct pbft_store *st, u32 page, const void *key, u32 klen, u32 vlen,
		     const struct pbft_digest *vhash, bool remove)
{
	const struct pbft_delta d = pbft_delta_of(page, key, klen, vlen, vhash, remove);
	struct pbft_sums *s = st->sums;

	s->changed = true;
	if (pbft_summed_update(&s->page[page], &s->expander, &d))
		return no_memory(st);
	if (!test_bit(page, s->stored))
		return 0;
	s->pending[s->n_pending++] = d;
	return s->n_pending == CHUNK ? write_pending(st, s) : 0;
}

void pbft_sums_invalidate(struct pbft_store *st, u32 page)
{
	struct pbft_sums *s = st->sums;

	if (!pbft_sums_has(st, page))
		return;
	s->rewrite |= test_bit(page, s->stored);
	s->changed = true;
	__clear_bit(page, s->valid);
	__clear_bit(page, s->stored);
}

int pbft_sums_restart(struct pbft_store *st, u32 page)
{
	static const struct pbft_summed empty;
	const int err = pbft_sums_load(st);

	pbft_sums_invalidate(st, page);
	if (!err)
		pbft_sums_set(st, page, &empty);
	return err;
}
