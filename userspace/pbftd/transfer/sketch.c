// SPDX-License-Identifier: GPL-2.0
/* A sketch lists checksums of a page's parts, so that only missing parts are fetched (sketch.h). */
#include <errno.h>
#include "sketch.h"

#define GROUP_BYTES	2048
/*
 * A page's sketch (sketch.h) has one slot per SLOT_BYTES of the page. Each slot describes one group
 * of entries. A typical group (GROUP_BYTES) is larger than SLOT_BYTES, so the slots rarely run out.
 */
#define SLOT_BYTES	1536
#define SLOTS_MORE	8
#define EXTEND_MAX	(64u << 20)	/* bytes that one request may cause to be hashed */
#define PROBES_MAX	32		/* bounds the work that a false sketch can cause */

static u64 slots_for(u64 page_size)
{
	return page_size / SLOT_BYTES + SLOTS_MORE;
}

u64 pbft_sketch_size(u64 page_size)
{
	return slots_for(page_size) * sizeof(struct pbft_sketch_slot);
}

/* Cuts a page into groups, the runs of entries that one checksum covers (sketch.h). */
struct splitter {
	struct pbft_page_reader *page;
	const struct pbft_digest *salt;
	struct buf group;
	struct pbft_sketch_slot slot;
};

static bool ends_group(const struct splitter *s, const struct pbft_page_entry *e, u64 len)
{
	struct pbft_siphash_key key;
	u8 h[PBFT_SIPHASH_LEN];

	pbft_siphash_key_set(&key, s->salt->b);
	pbft_siphash(&key, e->key, e->klen, h);
	return pbft_be32_get(h) % GROUP_BYTES < len;
}

/* Read the next group or, with @rest, all that is left. Return 1, 0 at the end, or -errno. */
static int next_group(struct splitter *s, bool rest)
{
	struct pbft_iov iov[2] = { { s->salt->b, PBFT_DIGEST_LEN } };
	struct pbft_digest d;
	int ret;

	buf_clear(&s->group);
	while ((ret = pbft_page_read(s->page)) > 0) {
		u64 len;
		const u8 *bytes = pbft_entry_bytes(&s->page->at, &len);

		ret = buf_add(&s->group, bytes, len);
		if (ret || (!rest && ends_group(s, &s->page->at, len)))
			break;
	}
	if (ret || !s->group.len)
		return ret;
	iov[1] = (struct pbft_iov){ s->group.data, s->group.len };
	pbft_hash(&d, iov, ARRAY_SIZE(iov));
	s->slot.len = cpu_to_le32(s->group.len);
	memcpy(s->slot.checksum, d.b, sizeof(s->slot.checksum));
	return 1;
}

int pbft_sketch_extend(struct pbft_sketch *s, struct pbft_page_reader *page,
		       const struct pbft_digest *salt, u64 size, u64 bytes)
{
	struct splitter split = { .page = page, .salt = salt };
	u64 hashed = 0;
	int ret = 1;

	/* Only a page in the database is sketched in several steps. */
	if (s->slots && !page->st)
		return -EINVAL;
	if (s->slots) {
		pbft_walk_seek(&page->walk, &s->last);
		ret = pbft_page_read(page);
	}
	while (ret > 0 && !pbft_sketch_has(s, bytes) && hashed < EXTEND_MAX) {
		ret = next_group(&split, s->slots + 1 == slots_for(size));
		if (ret > 0) {
			s->slot[s->slots++] = split.slot;
			pbft_leaf_key(&s->last, page->page, page->prev.key, page->prev.klen);
			hashed += split.group.len;
		}
		s->complete = !ret || s->slots == slots_for(size);
	}
	free(split.group.data);
	return min(ret, 0);
}

/* ---- finding the parts of a page that we already have -------------------------------- */

/* A hash table of the groups in a peer's sketch. */
struct wanted {
	const struct pbft_sketch_slot *slot;
	u64 buckets;
	struct place {
		u64 off;	/* where the group begins in the page */
		u32 number;	/* its slot, plus 1; 0: the bucket is empty */
		bool found;
	} *bucket;
};

/* Return the bucket that has @slot or is free for it, or NULL if there are too many collisions. */
static struct place *place_of(const struct wanted *w, const struct pbft_sketch_slot *slot)
{
	u64 hash;

	memcpy(&hash, slot->checksum, sizeof(hash));
	for (u32 i = 0; i < PROBES_MAX; i++) {
		struct place *p = &w->bucket[(hash + i) % w->buckets];

		if (!p->number || !memcmp(&w->slot[p->number - 1], slot, sizeof(*slot)))
			return p;
	}
	return NULL;
}

/* Enter the groups of a sketch in @w. Return -EBADMSG if they do not add up to @size. */
static int list_wanted(struct pbft_store *st, struct wanted *w, u64 size)
{
	u64 off = 0, used = 0;

	for (u64 i = 0; i < slots_for(size); i++) {
		off += le32_to_cpu(w->slot[i].len);
		used += !!w->slot[i].len;
	}
	if (off != size)
		return -EBADMSG;
	w->buckets = 3 * used + 1;
	w->bucket = pbft_scratch_alloc(st, w->buckets * sizeof(*w->bucket));
	if (!w->bucket)
		return -ENOMEM;
	off = 0;
	for (u64 i = 0; off < size; off += le32_to_cpu(w->slot[i++].len)) {
		struct place *p = w->slot[i].len ? place_of(w, &w->slot[i]) : NULL;

		if (p)
			*p = (struct place){ .off = off, .number = i + 1 };
	}
	return 0;
}

/*
 * Copy the wanted groups that @page has to their places in @buf. Their checksums are computed from
 * the actual bytes, so the intact groups of a damaged page are usable.
 */
static void copy_groups(struct wanted *w, struct pbft_page_reader *page,
			const struct pbft_digest *salt, u8 *buf)
{
	struct splitter split = { .page = page, .salt = salt };

	while (next_group(&split, false) > 0) {
		struct place *p = place_of(w, &split.slot);

		if (!p || !p->number || p->found)
			continue;
		memcpy(buf + p->off, split.group.data, split.group.len);
		p->found = true;
	}
	free(split.group.data);
}

int pbft_sketch_prefill(struct pbft_store *st, u32 page, const struct pbft_digest *salt,
			const void *sketch, u8 *buf, u64 size,
			void (*missing)(void *arg, u64 off, u64 len), void *arg)
{
	const struct pbft_sketch_slot *slot = sketch;
	const bool mine = pbft_store_idle(st);
	struct wanted w = { .slot = slot };
	struct pbft_page_reader r;
	const int err = list_wanted(st, &w, size) ?: pbft_store_begin(st);

	if (!err && !pbft_page_open(&r, st, NULL, page)) {
		copy_groups(&w, &r, salt, buf);
		pbft_page_close(&r);
	}
	if (!err && st->staged[page]) {
		pbft_page_open_encoded(&r, page, st->staged[page], st->stage_node[page].size);
		copy_groups(&w, &r, salt, buf);
	}
	for (u64 off = 0; !err && off < size; off += le32_to_cpu(slot->len), slot++) {
		const struct place *p = slot->len ? place_of(&w, slot) : NULL;

		if (slot->len && !(p && p->found && p->off == off))
			missing(arg, off, le32_to_cpu(slot->len));
	}
	if (mine)
		pbft_store_abort(st);
	/* Damage in the local page is no error, because that page will be replaced. */
	if (!err)
		st->err[0] = 0;
	pbft_scratch_free(w.bucket, w.buckets * sizeof(*w.bucket));
	return err;
}
