// SPDX-License-Identifier: GPL-2.0
/* Decodes versions of keys, and fetches the values that a result has omitted. */
#include "priv.h"

/* A read asks for a quarter of the window, so that one burst is short where the window is small. */
#define READS_PER_WINDOW	4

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

/* One read: @len bytes of the missing values, from @offset in the one at @index on. */
struct mvcc_piece {
	struct mvcc_fetch *fetch;
	size_t index, offset, len;
	struct mvcc_piece *next;	/* in fetch->spare */
};

static mvcc_reply_fn piece_arrived;

/* Append to @w the positions of the next values, at most @count and @room bytes. Return their bytes. */
static size_t take_values(struct mvcc_fetch *f, struct pbft_kv_writer *w, u32 count, size_t room)
{
	size_t len = 0;

	while (count-- && len < room && f->next < f->count) {
		const struct pbft_mvcc_kv *kv = f->missing[f->next];
		const size_t part = min(kv->value.len - f->offset, room - len);

		mvcc_put_pos(w, (struct mvcc_pos){ kv->mod_revision, kv->index });
		len += part;
		f->offset = (f->offset + part) % kv->value.len;
		f->next += !f->offset;
	}
	return len;
}

static int request_piece(struct mvcc_fetch *f, struct mvcc_task *t)
{
	const struct pbft_client *c = t->m->client;
	struct mvcc_piece *p = f->spare ?: mvcc_alloc(f->arena, sizeof(*p));
	struct pbft_kv_writer w = MVCC_FIELDS;
	int err;

	if (!p)
		return f->arena->err;
	f->spare = f->spare ? p->next : NULL;
	*p = (struct mvcc_piece){ .fetch = f, .index = f->next, .offset = f->offset };
	mvcc_put(&w, p->offset, 8);
	p->len = take_values(f, &w, min_t(u32, (pbft_client_read_max(c) - 10) / 12, MVCC_VALUES_MAX),
			     min_t(u32, pbft_client_bulk_window(c) / READS_PER_WINDOW, MVCC_PIECE));
	mvcc_patch(&w, 4, p->len, 4);
	err = mvcc_send(t, MVCC_BULK, MVCC_OP_VALUES, &w, piece_arrived, p);
	if (err) {
		f->next = p->index;
		f->offset = p->offset;
	}
	f->in_flight += !err;
	return err;
}

/*
 * A fetch has only one read in the queue, so that all fetches take turns at the window. A failure here
 * is tried again, and reported, when the last read in flight has been answered.
 */
void mvcc_fetch_sent(struct mvcc_task *t, void *arg)
{
	struct mvcc_fetch *f = ((struct mvcc_piece *)arg)->fetch;

	if (f->next < f->count)
		request_piece(f, t);
}

static void continue_fetch(struct mvcc_fetch *f, struct mvcc_task *t, int err)
{
	if (!err && !f->in_flight && f->next < f->count)
		err = request_piece(f, t);
	if (err)
		mvcc_task_cancel(t);
	if (err || !f->in_flight)
		f->done(t, err);
}

static void copy_values(const struct mvcc_piece *p, struct mvcc_reader *r)
{
	size_t offset = p->offset;

	for (struct pbft_mvcc_kv **kv = p->fetch->missing + p->index; r->left; kv++, offset = 0) {
		const struct pbft_slice part = mvcc_get_bytes(r, min((*kv)->value.len - offset, r->left));

		memcpy((u8 *)(*kv)->value.data + offset, part.data, part.len);
	}
}

static void piece_arrived(struct mvcc_task *t, void *arg, int err, struct mvcc_reader *r)
{
	struct mvcc_piece *p = arg;
	struct mvcc_fetch *f = p->fetch;

	f->in_flight--;
	if (!err && f->check)
		err = f->check(t);
	if (!err && r->left != p->len)
		err = -EBADMSG;
	if (!err)
		copy_values(p, r);
	p->next = f->spare;
	f->spare = p;
	continue_fetch(f, t, err);
}

/* One allocation holds all values, so that the memory limit is not spent on the gaps between them. */
void mvcc_fetch_start(struct mvcc_fetch *f, struct mvcc_task *t, struct mvcc_arena *a,
		      void (*done)(struct mvcc_task *t, int err))
{
	u8 *at = f->count ? mvcc_alloc(a, f->bytes + f->count) : NULL;

	for (size_t i = 0; at && i < f->count; i++) {
		f->missing[i]->value.data = at;
		at += f->missing[i]->value.len;
		*at++ = 0;
	}
	f->arena = a;
	f->done = done;
	continue_fetch(f, t, a->err);
}
