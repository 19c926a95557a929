// SPDX-License-Identifier: GPL-2.0
/* Decodes versions of keys, and fetches in pieces the values that were too large for a result. */
#include "priv.h"

#define WINDOW	4	/* maximum number of outstanding requests for pieces of values */

void mvcc_get_version(struct mvcc_reader *r, struct pbft_mvcc_kv *kv)
{
	struct mvcc_pos pos;
	u32 len;

	kv->key = mvcc_get_string(r);
	pos = mvcc_get_pos(r);
	kv->mod_revision = pos.rev;
	kv->index = pos.index;
	kv->create_revision = mvcc_get(r, 8);
	kv->version = mvcc_get(r, 8);
	kv->lease = mvcc_get(r, 8);
	len = mvcc_get(r, 4);
	kv->value = mvcc_get_string(r);
	r->bad |= len > PBFT_MVCC_VALUE_MAX || kv->key.len > PBFT_MVCC_LONG_KEY_MAX;
	if (kv->value.len != len)
		kv->value = (struct pbft_slice){ NULL, len };
}

void mvcc_keep_version(struct mvcc_arena *a, struct pbft_mvcc_kv *kv)
{
	kv->key = mvcc_copy(a, kv->key);
	if (kv->value.data)
		kv->value = mvcc_copy(a, kv->value);
}

void mvcc_append_version(struct mvcc_arena *a, struct pbft_mvcc_response *res, struct pbft_mvcc_kv kv)
{
	struct pbft_mvcc_kv *kvs = mvcc_grow(a, res->kvs, res->n_kvs, sizeof(*kvs));

	if (!kvs)
		return;
	mvcc_keep_version(a, &kv);
	res->kvs = kvs;
	res->kvs[res->n_kvs++] = kv;
}

void mvcc_fetch_add(struct mvcc_fetch *f, struct mvcc_arena *a, struct pbft_mvcc_kv *kv)
{
	struct pbft_mvcc_kv **missing;

	if (kv->value.data)
		return;
	missing = mvcc_grow(a, f->missing, f->count, sizeof(*missing));
	if (!missing)
		return;
	f->missing = missing;
	f->missing[f->count++] = kv;
	f->bytes += kv->value.len;
}

/* The destination of one requested piece of a value. */
struct piece {
	struct mvcc_fetch *fetch;
	u8 *to;
	size_t len;
};

static mvcc_reply_fn piece_arrived;

static int request_piece(struct mvcc_fetch *f, struct mvcc_task *t)
{
	struct pbft_mvcc_kv *kv = f->missing[f->next];
	struct piece *p = mvcc_alloc(f->arena, sizeof(*p));
	u8 *value = f->offset ? (u8 *)kv->value.data : mvcc_alloc(f->arena, kv->value.len + 1);
	struct pbft_kv_writer w = MVCC_FIELDS;

	if (!p || !value)
		return f->arena->err;
	value[kv->value.len] = 0;
	kv->value.data = value;
	*p = (struct piece){ f, value + f->offset, min_t(size_t, kv->value.len - f->offset, MVCC_PIECE) };
	mvcc_put_pos(&w, (struct mvcc_pos){ kv->mod_revision, kv->index });
	mvcc_put(&w, f->offset / MVCC_PIECE, 1);
	f->offset += p->len;
	if (f->offset == kv->value.len) {
		f->offset = 0;
		f->next++;
	}
	f->in_flight++;
	return mvcc_send(t, MVCC_BULK, MVCC_OP_VALUE, &w, piece_arrived, p);
}

static void continue_fetch(struct mvcc_fetch *f, struct mvcc_task *t, int err)
{
	while (!err && f->next < f->count && f->in_flight < WINDOW)
		err = request_piece(f, t);
	if (err)
		mvcc_task_cancel(t);
	if (err || !f->in_flight)
		f->done(t, err);
}

static void piece_arrived(struct mvcc_task *t, void *arg, int err, struct mvcc_reader *r)
{
	const struct piece *p = arg;

	p->fetch->in_flight--;
	if (!err && p->fetch->check)
		err = p->fetch->check(t);
	if (!err && r->left != p->len)
		err = -EBADMSG;
	if (!err)
		memcpy(p->to, r->p, p->len);
	continue_fetch(p->fetch, t, err);
}

void mvcc_fetch_start(struct mvcc_fetch *f, struct mvcc_task *t, struct mvcc_arena *a,
		      void (*done)(struct mvcc_task *t, int err))
{
	f->arena = a;
	f->done = done;
	continue_fetch(f, t, a->err);
}
