// SPDX-License-Identifier: GPL-2.0
/* Executes recorded operations as pbftd does, in a temporary database. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include "check.h"

/* Commit the database every this many batches, to free the memory of uncommitted writes. */
#define COMMIT_EVERY	4096

/*
 * Called for each operation from an unregistered client in the current batch. Return that client's
 * public key. The recording @rest has one key ('K' frame) for each such operation that the service
 * began to execute. Return zeroes if no key is left before the next batch ('B' frame).
 */
static const u8 *next_open_key(struct pbft_recorded *rest)
{
	static const u8 unknown[32];
	struct pbft_frame f;

	while (pbft_recorded_next(rest, &f) && f.kind != 'B')
		if (f.kind == 'K' && f.len == 4 + sizeof(unknown))
			return f.data + 4;
	rest->at = rest->len;
	return unknown;
}

bool batch_parse(struct batch *b, const struct pbft_frame *f, struct pbft_recorded rest)
{
	struct pbft_kv_reader r;
	__le64 head[2];

	if (f->kind != 'B' || f->len < sizeof(head))
		return false;
	memcpy(head, f->data, sizeof(head));
	b->head = (struct pbft_log_head){ .seq = le64_to_cpu(head[0]), .time = le64_to_cpu(head[1]) };
	pbft_kv_read_init(&r, f->data + sizeof(head), f->len - sizeof(head));
	for (b->count = 0; r.p != r.end; b->count++) {
		struct pbft_store_req *req = &b->reqs[b->count];
		const u8 *op;

		if (b->count == PBFT_BATCH_OPS_MAX || pbft_kv_read_u32(&r, &req->client) ||
		    pbft_kv_read_string(&r, &op, &req->op_len))
			return false;
		req->op = op;
		b->due[b->count] = req;
		b->open_keys[b->count] = req->client ? NULL : next_open_key(&rest);
	}
	return b->count;
}

/* ---- a service and its state --------------------------------------------------------------- */

int side_open(struct side *s)
{
	struct pbft_store_opts opts = { .cluster = 1, .epoch = 1 };
	const char *tmp = getenv("TMPDIR");
	int rc = side_restart(s);

	if (rc)
		return rc;
	if (!tmp || strlen(tmp) > sizeof(s->dir) - 24)
		tmp = "/tmp";
	snprintf(s->dir, sizeof(s->dir), "%s/pbft-check-XXXXXX", tmp);
	if (!mkdtemp(s->dir)) {
		rc = -errno;
		snprintf(s->err, sizeof(s->err), "%s: %s", s->dir, strerror(errno));
		s->dir[0] = 0;
		return rc;
	}
	opts.dir = s->dir;
	opts.service = s->ops;
	opts.any_version = true;
	return pbft_apply_open(&s->st, &opts, s->err, sizeof(s->err));
}

int side_restart(struct side *s)
{
	int err;

	pbft_service_exec_stop(s->ops);
	s->ops = NULL;
	err = pbft_service_exec(&s->ops, &s->opts, s->err, sizeof(s->err));
	if (s->st)
		s->st->service = s->ops;
	return err;
}

void side_close(struct side *s)
{
	static const char *const files[] = { "data.mdb", "lock.mdb", "pbftd.lock" };
	char path[sizeof(s->dir) + 16];
	u32 i;

	pbft_store_close(s->st);
	pbft_service_exec_stop(s->ops);
	for (i = 0; s->dir[0] && i < ARRAY_SIZE(files); i++) {
		snprintf(path, sizeof(path), "%s/%s", s->dir, files[i]);
		unlink(path);
	}
	if (s->dir[0])
		rmdir(s->dir);
}

static int failed(struct side *s, int err)
{
	if (err)
		snprintf(s->err, sizeof(s->err), "%s", s->st->err);
	return err;
}

int side_put(struct side *s, const void *key, u32 klen, const void *value, u32 vlen)
{
	struct pbft_op op = { .st = s->st };

	return failed(s, min(pbft_op_put(&op, key, klen, value, vlen), 0));
}

int side_begin(struct side *s, const struct batch *b, u32 first, u32 count)
{
	int err = 0;

	if (!first && ++s->batches % COMMIT_EVERY == 0)
		err = pbft_store_commit(s->st);
	return failed(s, err ?: s->ops->begin(s->ops, s->st, &b->head, b->due + first, count));
}

/* ---- the outcome of an operation --------------------------------------------------------------- */

static void *xmalloc(size_t size)
{
	void *p = malloc(size + 1);

	if (!p) {
		report_error("out of memory");
		exit(2);
	}
	return p;
}

static struct piece piece(const void *data, size_t len)
{
	struct piece p = { xmalloc(len), len };

	if (len)
		memcpy(p.data, data, len);
	return p;
}

void outcome_free(struct outcome *o)
{
	u32 i;

	for (i = 0; i < o->n; i++) {
		free(o->changes[i].key.data);
		free(o->changes[i].value.data);
	}
	free(o->changes);
	free(o->result.data);
	*o = (struct outcome){ 0 };
}

int by_key(const void *a, const void *b)
{
	const struct change *x = a, *y = b;

	return pbft_key_cmp(x->key.data, x->key.len, y->key.data, y->key.len);
}

/* Add the key that the undo record @rec names to the writes in @out, with its final value. */
static int add_change(struct side *s, struct outcome *out, const struct pbft_undo_rec *rec)
{
	const u32 klen = le16_to_cpu(rec->klen);
	MDB_val v;
	const int err = pbft_store_get(s->st, s->st->txn, s->st->kv, rec->key, klen, &v);

	if (err && err != -ENOENT)
		return err;
	out->changes[out->n++] = (struct change){
		.key = piece(rec->key, klen),
		.value = err ? (struct piece){ NULL, 0 } : piece(v.mv_data, v.mv_size),
	};
	return 0;
}

/* A key that was written several times appears several times, so remove the duplicates. */
static void drop_repeated(struct outcome *out)
{
	u32 i, n = 0;

	for (i = 0; i < out->n; i++) {
		if (n && !by_key(&out->changes[n - 1], &out->changes[i])) {
			free(out->changes[i].key.data);
			free(out->changes[i].value.data);
		} else {
			out->changes[n++] = out->changes[i];
		}
	}
	out->n = n;
}

static int collect(struct side *s, struct outcome *out)
{
	struct buf all;
	size_t at, n = 0;
	int err = pbft_savepoint_take_log(s->st, &all);

	if (err)
		return err;
	for (at = 0; at < all.len; at += pbft_undo_rec_len(all.data + at))
		n++;
	out->changes = xmalloc(n * sizeof(*out->changes));
	for (at = 0; !err && at < all.len; at += pbft_undo_rec_len(all.data + at)) {
		const struct pbft_undo_rec *rec = (const void *)(all.data + at);

		if (rec->table == PBFT_TABLE_KV)
			err = add_change(s, out, rec);
	}
	free(all.data);
	qsort(out->changes, out->n, sizeof(*out->changes), by_key);
	drop_repeated(out);
	return err;
}

int side_execute(struct side *s, const struct batch *b, u32 i, struct outcome *out)
{
	static u8 result[PBFT_OP_MAX];
	struct pbft_op op = {
		.st = s->st, .data = b->reqs[i].op, .len = b->reqs[i].op_len,
		.client = b->reqs[i].client, .time = b->head.time, .number = i + 1,
		.open_key = b->open_keys[i], .result = { result, sizeof(result), 0 },
	};
	struct pbft_op_savepoint start;
	int err;

	*out = (struct outcome){ 0 };
	pbft_store_op_begin(s->st, &start);
	err = s->ops->execute(s->ops, &op);
	if (!err)
		err = op.status == PBFT_ST_OK ? collect(s, out) :
						pbft_store_op_rollback(s->st, &start);
	pbft_store_op_end(s->st, &start);
	out->status = op.status;
	if (!err)
		out->result = piece(result, op.result.len);
	return failed(s, err);
}
