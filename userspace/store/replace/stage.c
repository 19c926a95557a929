// SPDX-License-Identifier: GPL-2.0
/*
 * Keeps (stages) the fetched and verified pages of a state transfer until all have arrived. Up to
 * HELD_MAX bytes are held in memory, so that they are hashed and written only once. The others are
 * kept in a database table, except for very large ones. LMDB would hold such a value in memory until
 * it commits, so they stay in their temporary files, and a restart loses them.
 */
#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <unistd.h>
#include "store/changes.h"
#include "store/offline.h"
#include "install.h"

#define HELD_MAX	(32ull << 20)
#define STORED_MAX	(32ull << 20)	/* the largest page in the database table */

static void free_staged_page(struct pbft_store *st, u32 page)
{
	pbft_scratch_free(st->mapped[page], st->stage_node[page].size);
	st->mapped[page] = NULL;
	if (!st->held[page])
		return;
	st->held_bytes -= st->stage_node[page].size + st->stage_node[page].index;
	free(st->held[page]);
	st->held[page] = NULL;
}

int pbft_patches_prepare(struct pbft_store *st)
{
	if (st->patches)
		return 0;
	st->patches = calloc(1, sizeof(*st->patches));
	if (!st->patches)
		return pbft_store_no_memory(st, "the fetched changes");
	st->patches->fd = -1;
	return 0;
}

static const char *patches_path(const struct pbft_store *st, char path[PATH_MAX])
{
	const char *dir = st->opts.dir;

	mdb_env_get_path(st->env, &dir);
	snprintf(path, PATH_MAX, "%s/" PBFT_CHANGES_FILE, dir);
	return path;
}

int pbft_patches_open(const struct pbft_store *st, int flags)
{
	return open(patches_path(st, (char [PATH_MAX]) { 0 }), flags | O_CLOEXEC | O_NOFOLLOW, 0600);
}

void pbft_patches_unlink(const struct pbft_store *st)
{
	unlink(patches_path(st, (char [PATH_MAX]) { 0 }));
}

void pbft_patches_free(struct pbft_store *st)
{
	if (st->patches && !st->patches->kept)
		pbft_patches_unlink(st);
	if (st->patches && st->patches->fd >= 0)
		close(st->patches->fd);
	free(st->patches);
	st->patches = NULL;
}

void pbft_store_reset_staged(struct pbft_store *st)
{
	for (u32 i = 0; i < PBFT_TREE_PAGES; i++)
		free_staged_page(st, i);
	memset(st->staged, 0, sizeof(st->staged));
	pbft_patches_free(st);
}

bool pbft_store_stage_in_memory(struct pbft_store *st, u32 page, const struct pbft_tree_node *node,
				u8 **data, const struct pbft_page_sum *sum)
{
	u64 len;
	const u8 *index = pbft_page_sum_index(sum, &len);
	u8 *both = !index || node->size > PBFT_SCRATCH_HEAP ||
		   st->held_bytes + node->size + len > HELD_MAX ? NULL :
		   realloc(*data, node->size + len + 1);

	if (!both)
		return false;
	*data = NULL;
	memcpy(both + node->size, index, len);
	free_staged_page(st, page);
	st->held[page] = both;
	st->held_bytes += node->size + len;
	st->staged[page] = true;
	st->stage_node[page] = *node;
	return true;
}

bool pbft_store_stage_large(struct pbft_store *st, u32 page, const struct pbft_tree_node *node,
			    u8 **data)
{
	if (node->size <= STORED_MAX)
		return false;
	free_staged_page(st, page);
	st->mapped[page] = *data;
	*data = NULL;
	st->staged[page] = true;
	st->stage_node[page] = *node;
	return true;
}

int pbft_stage_write(struct pbft_store *st, u32 page,
		     const struct pbft_tree_node *node, const void *data)
{
	const struct pbft_tree_child c = pbft_tree_child_of(node);
	u8 key[2];
	MDB_val k = { sizeof(key), key }, v = { sizeof(c) + node->size, NULL };
	int err = pbft_store_begin(st), rc;

	if (err)
		return err;
	pbft_be16(key, page);
	rc = mdb_put(st->txn, st->stage, &k, &v, MDB_RESERVE);
	if (rc)
		return pbft_store_fail(st, "stage a page", rc);
	memcpy(v.mv_data, &c, sizeof(c));
	if (node->size)
		memcpy((u8 *)v.mv_data + sizeof(c), data, node->size);
	return 0;
}

int pbft_store_stage(struct pbft_store *st, u32 page,
		     const struct pbft_tree_node *node, const void *data)
{
	const int err = pbft_stage_write(st, page, node, data);

	if (err)
		return err;
	free_staged_page(st, page);
	st->staged[page] = true;
	st->stage_node[page] = *node;
	return 0;
}

int pbft_store_unstage(struct pbft_store *st)
{
	int err = pbft_store_begin(st), rc;

	if (err)
		return err;
	rc = mdb_drop(st->txn, st->stage, 0);
	if (rc)
		return pbft_store_fail(st, "clear the staged pages", rc);
	pbft_store_reset_staged(st);
	malloc_trim(0);
	return 0;
}

int pbft_store_spill(struct pbft_store *st)
{
	int err = 0;

	for (u32 i = 0; !err && i < PBFT_TREE_PAGES; i++)
		if (st->held[i])
			err = pbft_store_stage(st, i, &st->stage_node[i], st->held[i]);
	return err;
}

int pbft_store_staged_in(struct pbft_store *st, MDB_txn *txn, u32 page, const u8 **data)
{
	const size_t head = sizeof(struct pbft_tree_child);
	u8 key[2];
	MDB_val v;
	int err;

	*data = st->held[page] ?: st->mapped[page];
	if (*data)
		return 0;
	pbft_be16(key, page);
	err = pbft_store_get(st, txn, st->stage, key, sizeof(key), &v);
	if (err && err != -ENOENT)
		return err;
	if (err || v.mv_size != head + st->stage_node[page].size) {
		st->staged[page] = false;
		return -EAGAIN;
	}
	*data = (const u8 *)v.mv_data + head;
	return 0;
}

int pbft_store_staged(struct pbft_store *st, u32 page, const u8 **data)
{
	return pbft_store_staged_in(st, st->txn, page, data);
}
