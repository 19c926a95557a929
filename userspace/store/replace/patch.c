// SPDX-License-Identifier: GPL-2.0
/*
 * Verifies the changes that peers send (changes.h), and keeps them until the state is installed.
 *
 * A page's patch holds all its changes so far. It applies to the page in the state, or to a version
 * that was staged for an earlier checkpoint. Each page thus advances by itself, and no work is lost
 * when the transfer moves to a newer checkpoint. The patches are in the file of stage.c.
 */
#include <errno.h>
#include <unistd.h>
#include "store/cache.h"
#include "store/changes.h"
#include "install.h"
#include "store/page_reader.h"
#include "store/sums.h"

int pbft_patches_prepare(struct pbft_store *st)
{
	st->patches = st->patches ?: calloc(1, sizeof(*st->patches));
	return st->patches ? 0 : pbft_store_no_memory(st, "the fetched changes");
}

void pbft_patches_free(struct pbft_store *st)
{
	free(st->patches);
	st->patches = NULL;
}

static bool is_usable(const struct pbft_store *st, u32 page)
{
	return page < PBFT_TREE_SPACE_PAGES && !test_bit(page, st->dirty) &&
	       !test_bit(page, st->damaged);
}

/* Return the patch of @page, unless what it applies to has changed or is lost. */
static const struct pbft_patch *patch_of(const struct pbft_store *st, u32 page)
{
	const struct pbft_patch *p;

	if (!st->patches || page >= PBFT_TREE_SPACE_PAGES)
		return NULL;
	p = &st->patches->page[page];
	if (p->base == PBFT_PATCH_STAGED)
		return st->staged[page] && pbft_tree_node_eq(&p->from, &st->stage_node[page]) ? p : NULL;
	return p->base && is_usable(st, page) && pbft_tree_node_eq(&p->from, &st->tree.page[page]) ?
	       p : NULL;
}

static void replace(struct pbft_store *st, u32 page, const struct pbft_patch *new)
{
	struct pbft_patch *p = &st->patches->page[page];

	pbft_stage_release(st, p->off, p->len);
	*p = *new;
}

int pbft_patch_staged(struct pbft_store *st, u32 page, u64 seq, const struct pbft_summed *sum)
{
	const struct pbft_tree_node *node = &st->stage_node[page];
	const int err = pbft_patches_prepare(st);

	if (!err)
		replace(st, page, &(struct pbft_patch){
			.base = PBFT_PATCH_STAGED, .from = *node, .to = *node, .seq = seq, .sum = *sum,
		});
	return err;
}

u64 pbft_patch_since(const struct pbft_store *st, u32 page)
{
	const struct pbft_patch *p = patch_of(st, page);

	return p ? p->seq : is_usable(st, page) && st->tree.page[page].size ? st->head.seq : 0;
}

enum pbft_patch_base pbft_patch_base(const struct pbft_store *st, u32 page,
				     const struct pbft_tree_node *want)
{
	const struct pbft_patch *p = patch_of(st, page);

	return p && pbft_tree_node_eq(&p->to, want) ? p->base : PBFT_PATCH_NONE;
}

static int load(struct pbft_store *st, const struct pbft_patch *p, struct buf *out)
{
	ssize_t n;

	if (p->len && !buf_extend(out, p->len))
		return pbft_store_no_memory(st, "the fetched changes");
	n = p->len && st->stage_fd >= 0 ? pread(st->stage_fd, out->data, p->len, p->off) : 0;
	if (n < 0)
		return pbft_store_fail(st, "read the fetched changes", errno);
	return (u64)n == p->len ? 0 : -EBADMSG;
}

static int save(struct pbft_store *st, struct pbft_patch *p, const struct buf *changes)
{
	const struct pbft_tree_node node = { .size = changes->len };

	p->len = changes->len;
	return p->len ? pbft_stage_append(st, PBFT_TREE_PAGES, &node, changes->data, &p->off) : 0;
}

/* ---- verifying ---------------------------------------------------------------------- */

/* Reads encoded changes. @at is the current one; its key is NULL at the end. */
struct changes {
	const u8 *next, *end;
	struct pbft_page_entry at;	/* its value is NULL if the key is absent */
};

static int compare(const struct pbft_page_entry *a, const struct pbft_page_entry *b)
{
	return pbft_key_cmp(a->key, a->klen, b->key, b->klen);
}

/* A repeated key is refused, because it would remove our entry from the sum twice. */
static int advance(struct changes *c)
{
	const struct pbft_undo_rec *r = (const void *)c->next;
	const struct pbft_page_entry prev = c->at;
	const size_t left = c->end - c->next;

	c->at.key = NULL;
	if (!left)
		return 0;
	if (left < sizeof(*r) || le32_to_cpu(r->vlen) > PBFT_KV_VALUE_MAX ||
	    left < pbft_undo_rec_len(c->next))
		return -EBADMSG;
	c->next += pbft_undo_rec_len(c->next);
	c->at = (struct pbft_page_entry){ r->key, r->absent ? NULL : r->key + le16_to_cpu(r->klen),
					  le16_to_cpu(r->klen), le32_to_cpu(r->vlen) };
	return !c->at.klen || c->at.klen > PBFT_STATE_KEY_MAX ||
	       (prev.key && compare(&prev, &c->at) >= 0) ? -EBADMSG : 0;
}

static int begin(struct changes *c, const u8 *data, size_t len)
{
	*c = (struct changes){ .next = data, .end = len ? data + len : data };
	return advance(c);
}

/* Adds fetched changes to a page's patch. */
struct update {
	struct pbft_store *st;
	u32 page;
	struct pbft_patch patch;		/* a copy, whose sum follows the changes */
	struct changes earlier;		/* what the patch had so far */
	struct pbft_page_reader staged;	/* if that is the base; at.key is NULL at its end */
	struct buf merged;
};

static int keep(struct update *u, const struct pbft_page_entry *e)
{
	const MDB_val key = { e->klen, (void *)e->key }, value = { e->vlen, (void *)e->value };

	return pbft_changes_add(u->st, &u->merged, PBFT_TABLE_KV, &key, e->value ? &value : NULL);
}

/* Skip the staged entries before @key, without the cost of validating them again. */
static int seek_staged(struct pbft_page_reader *r, const struct pbft_page_entry *key)
{
	while (!r->at.key || compare(&r->at, key) < 0) {
		r->at.key = NULL;
		if (pbft_kv_read_end(&r->encoded))
			break;
		if (pbft_kv_read_string(&r->encoded, &r->at.key, &r->at.klen) ||
		    pbft_kv_read_string(&r->encoded, &r->at.value, &r->at.vlen))
			return -EBADMSG;
	}
	return 0;
}

/*
 * Set the value of @e to the one that its key has in our version of the page. Return 1 if that is
 * from an earlier change, 0 if it is from the base, or -errno.
 */
static int look_up(struct update *u, struct pbft_page_entry *e)
{
	MDB_val v = { 0 };
	int err = 0;

	while (!err && u->earlier.at.key && compare(&u->earlier.at, e) < 0)
		err = keep(u, &u->earlier.at) ?: advance(&u->earlier);
	if (err)
		return err;
	if (u->earlier.at.key && !compare(&u->earlier.at, e)) {
		*e = u->earlier.at;
		return advance(&u->earlier) ?: 1;
	}
	if (u->patch.base == PBFT_PATCH_LOCAL) {
		err = pbft_store_get(u->st, u->st->txn, u->st->kv, e->key, e->klen, &v);
	} else {
		err = seek_staged(&u->staged, e);
		if (u->staged.at.key && !compare(&u->staged.at, e))
			v = (MDB_val){ u->staged.at.vlen, (void *)u->staged.at.value };
	}
	e->value = err ? NULL : v.mv_data;
	e->vlen = v.mv_size;
	return err == -ENOENT ? 0 : e->vlen > PBFT_KV_VALUE_MAX ? -EBADMSG : err;
}

static int change_sum(struct update *u, const struct pbft_page_entry *e, bool remove)
{
	if (e->value && pbft_summed_change(&u->patch.sum, &u->st->sum.expander, u->page, e->key,
					   e->klen, e->value, e->vlen, remove))
		return pbft_store_no_memory(u->st, "the fetched changes");
	return 0;
}

/* A change that does nothing is dropped, because a peer could invent any number of them. */
static int apply(struct update *u, const struct pbft_page_entry *new)
{
	struct pbft_page_entry old = *new;
	const int earlier = look_up(u, &old);

	if (earlier < 0)
		return earlier;
	if (old.value && new->value ? old.vlen == new->vlen && !memcmp(old.value, new->value, old.vlen) :
				      old.value == new->value)
		return earlier ? keep(u, new) : 0;
	return change_sum(u, &old, true) ?: change_sum(u, new, false) ?: keep(u, new);
}

static int merge(struct update *u, const u8 *data, u32 len)
{
	struct changes c;
	int err;

	for (err = begin(&c, data, len); !err && c.at.key; err = err ?: advance(&c)) {
		/* A key of another page might leave this sum unchanged, and undo that page's patch. */
		if (pbft_tree_page_of(u->st->paging, PBFT_SPACE_KV, c.at.key, c.at.klen) != u->page)
			return -EBADMSG;
		err = apply(u, &c.at);
	}
	while (!err && u->earlier.at.key)
		err = keep(u, &u->earlier.at) ?: advance(&u->earlier);
	return err;
}

static int open_base(struct update *u)
{
	const struct pbft_patch *p = patch_of(u->st, u->page);
	struct pbft_store *st = u->st;
	int err;

	if (p) {
		u->patch = *p;
		if (p->base == PBFT_PATCH_STAGED)
			pbft_page_open_encoded(&u->staged, u->page, st->staged[u->page], p->from.size);
		return 0;
	}
	u->patch.base = PBFT_PATCH_LOCAL;
	u->patch.from = st->tree.page[u->page];
	err = pbft_sums_has(st, u->page) ? 0 :
	      pbft_store_begin(st) ?: pbft_page_current(st, u->page, &u->patch.to);
	if (!err)
		u->patch.sum = *pbft_sums_get(st, u->page);
	return err;
}

int pbft_patch_add(struct pbft_store *st, u32 page, u64 seq, const struct pbft_tree_node *want,
		   const u8 *data, u32 len)
{
	struct update u = { .st = st, .page = page };
	struct buf earlier = { 0 };
	int err = pbft_patches_prepare(st) ?: open_base(&u) ?: load(st, &u.patch, &earlier) ?:
		  begin(&u.earlier, earlier.data, earlier.len) ?: merge(&u, data, len);

	pbft_summed_node(&u.patch.sum, page, &u.patch.to);
	u.patch.seq = seq;
	/* Our records are damaged. That is no error, because the page can be fetched. */
	if (err == -EIO) {
		st->err[0] = 0;
		err = -EBADMSG;
	}
	err = err ?: pbft_tree_node_eq(&u.patch.to, want) ? save(st, &u.patch, &u.merged) : -EBADMSG;
	if (!err)
		replace(st, page, &u.patch);
	buf_free(&earlier);
	buf_free(&u.merged);
	return err;
}

/* ---- installing --------------------------------------------------------------------- */

int pbft_patch_install(struct pbft_install *in, u32 page)
{
	struct pbft_store *st = in->st;
	struct buf data = { 0 };
	struct changes c;
	int err = load(st, &st->patches->page[page], &data) ?: begin(&c, data.data, data.len);

	while (!err && c.at.key) {
		MDB_val key = { c.at.klen, (void *)c.at.key }, val = { c.at.vlen, (void *)c.at.value };

		/* The file may be damaged, and a key of another page would go unnoticed. */
		if (pbft_tree_page_of(st->paging, PBFT_SPACE_KV, c.at.key, c.at.klen) != page) {
			err = -EBADMSG;
			break;
		}
		err = pbft_write_back(st, PBFT_TABLE_KV, &key, c.at.value ? &val : NULL) ?:
		      pbft_install_changed(in, 1, 2 * c.at.klen + c.at.vlen) ?: advance(&c);
	}
	buf_free(&data);
	return err;
}
