// SPDX-License-Identifier: GPL-2.0
/*
 * Writes a snapshot file from a read transaction, so a daemon that uses the database continues
 * undisturbed. Every value is hashed again, which also detects a damaged database.
 */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "format.h"
#include "lib/ops/kv.h"
#include "lib/util/clock.h"
#include "store/offline.h"
#include "store/page_reader.h"

#define CHUNK		(256u << 10)
#define WRITEBACK	(1u << 20)

struct writer {
	struct pbft_store *st;
	struct pbft_store_view view;
	struct pbft_mapping map;
	const struct pbft_snap_file *f;
	struct pbft_snap_sum *sum;
	u8 *buf;
	size_t len;
	u64 written, synced;
	char *err;
};

static int store_failed(struct writer *w, int rc)
{
	if (rc == -EBADMSG)
		rc = pbft_store_damaged(w->st, "a record is malformed or out of order");
	if (rc)
		snprintf(w->err, PBFT_ERR_MAX, "%s", rc == -ENOMEM ? "out of memory" : w->st->err);
	return rc;
}

/*
 * Flush the snapshot file to the disk as it grows, because one large fsync at the end would stall
 * the replica's journal on the same disk. Drop written data from the page cache, so that it does
 * not evict the database. On a pipe the calls fail harmlessly.
 */
static void write_back(struct writer *w)
{
	if (w->written - w->synced < WRITEBACK)
		return;
	sync_file_range(w->f->fd, 0, w->written, SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE);
	posix_fadvise(w->f->fd, 0, w->written, POSIX_FADV_DONTNEED);
	w->synced = w->written;
}

static int flush(struct writer *w)
{
	ssize_t n;

	for (size_t at = 0; at < w->len; at += n) {
		n = w->f->transfer ? w->f->transfer(w->f, w->buf + at, w->len - at) :
				     TEMP_FAILURE_RETRY(write(w->f->fd, w->buf + at, w->len - at));
		if (n < 0) {
			const int rc = -errno;

			return pbft_snap_fail(w->err, rc, "%s cannot be written: %s", w->f->name,
					      strerror(-rc));
		}
	}
	w->written += w->len;
	w->len = 0;
	write_back(w);
	return store_failed(w, pbft_store_unmap_pages(w->st, &w->map));
}

static int put(struct writer *w, const void *data, size_t len)
{
	int rc = 0;

	for (size_t at = 0, n; !rc && at < len; at += n) {
		n = min(len - at, CHUNK - w->len);
		memcpy(w->buf + w->len, (const u8 *)data + at, n);
		w->len += n;
		if (w->len == CHUNK)
			rc = flush(w);
	}
	return rc;
}

static int put_record(struct writer *w, enum pbft_snap_type type, const struct pbft_page_entry *e)
{
	const struct pbft_snap_record rec = {
		cpu_to_le16(type), cpu_to_le16(e->klen), cpu_to_le32(e->vlen),
	};
	struct pbft_snap_entry entry = { .type = type, .e = *e };

	if (w->f->progress)
		w->f->progress();
	if (e->vlen > PBFT_SNAP_VALUE_MAX)
		return store_failed(w, -EBADMSG);
	return store_failed(w, pbft_snap_sum_add(w->sum, &entry)) ?: put(w, &rec, sizeof(rec)) ?:
	       put(w, e->key, e->klen) ?: put(w, e->value, e->vlen);
}

static int put_sessions(struct writer *w, u32 page)
{
	struct pbft_page_reader r;
	int ret, rc = store_failed(w, pbft_page_open(&r, w->st, &w->view, page));

	while (!rc && (ret = pbft_page_read(&r)))
		rc = ret < 0 ? store_failed(w, ret) : put_record(w, PBFT_SNAP_SESSION, &r.at);
	pbft_page_close(&r);
	return rc;
}

static int put_pair(struct writer *w, const void *key, size_t klen, const void *value, size_t vlen)
{
	return put_record(w, PBFT_SNAP_PAIR, &(struct pbft_page_entry){ key, value, klen, vlen });
}

/*
 * Write the key-value pairs as they were at the checkpoint. For a pair that has changed since, the
 * undo log supplies the old value.
 */
static int put_pairs(struct writer *w)
{
	const struct pbft_undo_rec *old;
	MDB_cursor *cur;
	MDB_val k, v;
	u32 at = 0;
	int err = 0, rc = mdb_cursor_open(w->view.txn, w->st->kv, &cur);

	if (rc)
		return store_failed(w, pbft_store_fail(w->st, "read the records", rc));
	old = pbft_store_view_next_change(&w->view, PBFT_TABLE_KV, &at);
	rc = mdb_cursor_get(cur, &k, &v, MDB_NEXT);
	while (!err && (!rc || (rc == MDB_NOTFOUND && old))) {
		const u32 klen = old ? le16_to_cpu(old->klen) : 0;
		const int order = !old ? 1 : rc ? -1 :
				  pbft_key_cmp(old->key, klen, k.mv_data, k.mv_size);

		if (order > 0)
			err = put_pair(w, k.mv_data, k.mv_size, v.mv_data, v.mv_size);
		else if (!old->absent)
			err = put_pair(w, old->key, klen, old->key + klen, le32_to_cpu(old->vlen));
		if (order <= 0)
			old = pbft_store_view_next_change(&w->view, PBFT_TABLE_KV, &at);
		if (order >= 0)
			rc = mdb_cursor_get(cur, &k, &v, MDB_NEXT);
	}
	mdb_cursor_close(cur);
	if (!err && rc != MDB_NOTFOUND)
		err = store_failed(w, pbft_store_fail(w->st, "read the records", rc));
	return err;
}

/*
 * Compare the page digests in @got, computed from the saved records, with those that the database
 * has stored. The stored digest of a dirty page is out of date, so it is recomputed.
 */
static int compare(struct writer *w, const struct pbft_snapshot *from, const struct pbft_tree *got)
{
	struct pbft_store *st = w->st;
	int rc = 0;

	for (u32 i = 0; !rc && i < PBFT_TREE_PAGES; i++) {
		struct pbft_tree_node want = from ? from->tree.page[i] : st->tree.page[i];

		if (!from && test_bit(i, st->dirty))
			rc = pbft_page_current(st, i, &want) ?:
			     pbft_store_unmap_pages(st, &w->map);
		if (!rc && !pbft_tree_node_eq(&want, &got->page[i]))
			rc = pbft_store_damaged(st, "its records do not match their digests; save a snapshot of another replica");
	}
	return store_failed(w, rc);
}

static int put_all(struct writer *w, const struct pbft_snapshot *from, struct pbft_snap_info *info)
{
	const struct pbft_snap_record end = { cpu_to_le16(PBFT_SNAP_END) };
	struct pbft_snap_header h = {
		.magic = PBFT_SNAP_MAGIC, .version = cpu_to_le32(PBFT_SNAP_VERSION(info->enabled)),
		.epoch = cpu_to_le32(info->epoch), .cluster = cpu_to_le64(info->cluster),
		.seq = cpu_to_le64(info->head.seq), .time = cpu_to_le64(info->head.time),
		.saved = cpu_to_le64(info->saved),
	};
	struct pbft_snap_trailer trailer;
	int rc;

	strcpy(h.algorithm, PBFT_SNAP_ALGORITHM_2);
	memcpy(h.chain, info->head.chain.b, sizeof(h.chain));
	memcpy(h.service, info->service, sizeof(h.service));
	rc = put(w, &h, sizeof(h));
	for (u32 page = PBFT_TREE_SPACE_PAGES; !rc && page < PBFT_TREE_PAGES; page++)
		rc = put_sessions(w, page);
	rc = rc ?: put_pairs(w) ?: compare(w, from, pbft_snap_sum_done(w->sum, info));
	if (rc)
		return rc;
	trailer = pbft_snap_trailer(&h, &info->root);
	return put(w, &end, sizeof(end)) ?: put(w, &trailer, sizeof(trailer)) ?: flush(w);
}

static int describe(struct writer *w, const struct pbft_snapshot *from, struct pbft_snap_info *info)
{
	struct pbft_store *st = w->st;
	int rc = pbft_store_begin(st) ?: pbft_store_check_complete(st);

	*info = (struct pbft_snap_info){ .saved = clock_ns(CLOCK_REALTIME), .summed = true };
	w->view = from ? from->view : (struct pbft_store_view){ .txn = st->txn };
	rc = rc ?: pbft_store_load_head(st, &w->view, &info->head, NULL) ?:
	     pbft_store_identity(st, &info->cluster, &info->epoch) ?:
	     pbft_store_stored_name(st, info->service) ?:
	     pbft_store_enabled_version(st, &w->view, &info->enabled);
	if (!rc && !from && info->head.seq != st->head.seq)
		return pbft_snap_fail(w->err, -EBUSY, "%s: a daemon has started meanwhile: try again",
				      st->opts.dir);
	return store_failed(w, rc);
}

int pbft_snap_save(struct pbft_store *st, const struct pbft_snapshot *from,
		   const struct pbft_snap_file *f, struct pbft_snap_info *info, char *err)
{
	struct writer w = {
		.st = st, .f = f, .err = err, .buf = malloc(CHUNK),
		.sum = pbft_snap_sum_new(true, st->paging),
	};
	const int rc = !w.sum || !w.buf ? store_failed(&w, -ENOMEM) :
		       describe(&w, from, info) ?: put_all(&w, from, info);

	pbft_snap_sum_free(w.sum);
	free(w.buf);
	return rc;
}
