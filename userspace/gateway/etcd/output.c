// SPDX-License-Identifier: GPL-2.0
#include <search.h>
#include <stdlib.h>
#include <string.h>

#include "lib/util/clock.h"
#include "output.h"

#define COPY_MAX	4096	/* more bytes are not copied into their segment */

struct blob {
	struct buf name;	/* empty: the blob is not in buffers.shared */
	struct buf bytes;
	u32 refs;
};

struct segment {
	struct list_head node;
	struct blob *blob;	/* NULL: the bytes follow this struct */
	size_t len, taken;
	size_t message_len;	/* in the first segment of a message */
	u8 bytes[];
};

static int compare_names(const void *left, const void *right)
{
	const struct buf *a = left, *b = right;

	return (a->len > b->len) - (a->len < b->len) ?: memcmp(a->data, b->data, a->len);
}

static size_t blob_size(const struct blob *b)
{
	return b->name.len + b->bytes.len;
}

static void blob_put(struct buffers *all, struct blob *b)
{
	if (!b || --b->refs)
		return;
	if (b->name.len)
		tdelete(&b->name, &all->shared, compare_names);
	all->bytes -= blob_size(b);
	buf_free(&b->name);
	buf_free(&b->bytes);
	free(b);
}

static size_t segment_size(const struct segment *s)
{
	return sizeof(*s) + (s->blob ? 0 : s->len);
}

static u8 *bytes_in(struct segment *s)
{
	return s->blob ? s->blob->bytes.data : s->bytes;
}

static void free_segment(struct output *o, struct segment *s)
{
	o->all->bytes -= segment_size(s);
	blob_put(o->all, s->blob);
	list_del(&s->node);
	free(s);
}

static void free_segments(struct output *o, struct list_head *list)
{
	struct segment *s, *next;

	list_for_each_entry_safe(s, next, list, node)
		free_segment(o, s);
}

void output_init(struct output *o, struct buffers *all)
{
	*o = (struct output){ .all = all };
	INIT_LIST_HEAD(&o->segments);
	INIT_LIST_HEAD(&o->begun);
}

void output_free(struct output *o)
{
	free_segments(o, &o->segments);
	buf_free(&o->next);
	o->unread = 0;
}

/* ---- writing --------------------------------------------------------------------- */

/* Append a reference to @blob, or if that is NULL a copy of o->next. */
static void add_segment(struct output *o, struct blob *blob)
{
	struct segment *s = malloc(sizeof(*s) + (blob ? 0 : o->next.len));

	o->lost |= !s;
	if (!s)
		return;
	*s = (struct segment){ .blob = blob, .len = blob ? blob->bytes.len : o->next.len };
	if (blob)
		blob->refs++;
	else
		memcpy(s->bytes, o->next.data, s->len);
	o->all->bytes += segment_size(s);
	list_add_tail(&s->node, &o->begun);
}

static void add_blob(struct output *o, const struct buf *name, struct buf *bytes)
{
	struct blob *b = bytes->lost ? NULL : malloc(sizeof(*b));

	o->lost |= !b;
	if (!b) {
		buf_free(bytes);
		return;
	}
	*b = (struct blob){ .bytes = *bytes, .refs = 1 };
	*bytes = (struct buf){ 0 };
	if (name && (name->lost || buf_add(&b->name, name->data, name->len) ||
		     !tsearch(&b->name, &o->all->shared, compare_names)))
		buf_free(&b->name);
	o->all->bytes += blob_size(b);
	add_segment(o, b);
	blob_put(o->all, b);
}

static void flush_next(struct output *o)
{
	o->lost |= o->next.lost;
	if (o->next.len > COPY_MAX)
		add_blob(o, NULL, &o->next);
	else if (o->next.len)
		add_segment(o, NULL);
	buf_reset(&o->next);
}

bool output_add_shared(struct output *o, const struct buf *name)
{
	struct buf **found = name->lost ? NULL : tfind(name, &o->all->shared, compare_names);

	if (!found)
		return false;
	flush_next(o);
	add_segment(o, container_of(*found, struct blob, name));
	return true;
}

void output_share(struct output *o, const struct buf *name, struct buf *bytes)
{
	flush_next(o);
	add_blob(o, name, bytes);
}

u8 *output_end_message(struct output *o, size_t *len)
{
	struct segment *first, *s, *next;

	flush_next(o);
	if (o->lost || list_empty(&o->begun)) {
		o->lost = false;
		free_segments(o, &o->begun);
		return NULL;
	}
	first = list_first_entry(&o->begun, struct segment, node);
	list_for_each_entry_safe(s, next, &o->begun, node) {
		first->message_len += s->len;
		list_move_tail(&s->node, &o->segments);
	}
	if (!o->unread)
		o->moved_at = now_ns();
	*len = first->message_len;
	o->unread += *len;
	return bytes_in(first);
}

/* ---- reading --------------------------------------------------------------------- */

size_t output_message_len(const struct output *o)
{
	return list_first_entry(&o->segments, struct segment, node)->message_len;
}

void output_take(struct output *o, u8 *to, size_t len)
{
	o->unread -= len;
	if (o->unread)
		o->moved_at = now_ns();
	while (len) {
		struct segment *s = list_first_entry(&o->segments, struct segment, node);
		const size_t n = min(len, s->len - s->taken);

		if (to)
			to = mempcpy(to, bytes_in(s) + s->taken, n);
		len -= n;
		s->taken += n;
		if (s->taken == s->len)
			free_segment(o, s);
	}
}

size_t output_memory(const struct output *o)
{
	const struct segment *s;
	size_t bytes = 0;

	list_for_each_entry(s, &o->segments, node)
		bytes += segment_size(s) + (s->blob ? blob_size(s->blob) / s->blob->refs : 0);
	return bytes;
}
