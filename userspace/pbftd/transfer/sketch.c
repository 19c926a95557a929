// SPDX-License-Identifier: GPL-2.0
/* A sketch lists checksums of a page's parts, so that only missing parts are fetched (sketch.h). */
#include <errno.h>
#include "lib/ops/kv.h"
#include "sketch.h"

#define GROUP_BYTES	2048
/*
 * A page's sketch (sketch.h) has one slot per SLOT_BYTES of the page. Each slot describes one group
 * of entries. A typical group (GROUP_BYTES) is larger than SLOT_BYTES, so the slots rarely run out.
 */
#define SLOT_BYTES	1536
#define SLOTS_MORE	8

struct group {
	struct pbft_sketch_slot slot;
	const u8 *data;
};

static u64 slots_for(u64 page_size)
{
	return page_size / SLOT_BYTES + SLOTS_MORE;
}

u64 pbft_sketch_size(u64 page_size)
{
	return slots_for(page_size) * sizeof(struct pbft_sketch_slot);
}

/*
 * Advance @r past one group, a run of page entries that one checksum covers (sketch.h). After a
 * malformed entry, skip the rest of the page.
 */
static void skip_group(struct pbft_kv_reader *r, const struct pbft_digest *salt)
{
	struct pbft_siphash_key key;
	struct pbft_page_entry e;
	u8 h[PBFT_SIPHASH_LEN];

	pbft_siphash_key_set(&key, salt->b);
	do {
		if (pbft_kv_read_string(r, &e.key, &e.klen) ||
		    pbft_kv_read_string(r, &e.value, &e.vlen)) {
			r->p = r->end;
			return;
		}
		pbft_siphash(&key, e.key, e.klen, h);
	} while (pbft_be32_get(h) % GROUP_BYTES >= 8 + (u64)e.klen + e.vlen);
}

/* Cut a page into at most slots_for(@len) groups of entries, and return their number. */
static u64 split_page(const struct pbft_digest *salt, const u8 *page, u64 len, struct group *out)
{
	struct pbft_kv_reader r;
	struct pbft_digest d;
	u64 n;

	pbft_kv_read_init(&r, page, len);
	for (n = 0; !pbft_kv_read_end(&r); n++) {
		struct pbft_iov iov[] = { { salt->b, PBFT_DIGEST_LEN }, { r.p, 0 } };

		out[n].data = r.p;
		if (n + 1 < slots_for(len))
			skip_group(&r, salt);
		else
			r.p = r.end;
		iov[1].len = r.p - out[n].data;
		pbft_hash(&d, iov, ARRAY_SIZE(iov));
		out[n].slot.len = cpu_to_le32(iov[1].len);
		memcpy(out[n].slot.checksum, d.b, sizeof(out[n].slot.checksum));
	}
	return n;
}

u8 *pbft_sketch_make(const struct pbft_digest *salt, const u8 *page, u64 len)
{
	struct group *groups = calloc(slots_for(len), sizeof(*groups));
	struct pbft_sketch_slot *sketch = groups ? calloc(slots_for(len), sizeof(*sketch)) : NULL;

	for (u64 n = sketch ? split_page(salt, page, len, groups) : 0; n--;)
		sketch[n] = groups[n].slot;
	free(groups);
	return (u8 *)sketch;
}

/* ---- finding the parts of a page that we already have -------------------------------- */

/* The groups of entries that this replica already has, sorted by length and checksum. */
struct known {
	struct group *groups;
	u64 count;
	u8 *local;
};

static int group_cmp(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(struct pbft_sketch_slot));
}

/*
 * Cut the local copy of @page, and any copy that was fetched earlier, into groups of entries (see
 * sketch.h), and collect the groups in @k. Their checksums are computed from the actual bytes, so
 * the intact groups of a damaged page are usable.
 */
static int collect(struct pbft_store *st, u32 page, const struct pbft_digest *salt, struct known *k)
{
	u64 len = 0, staged_len = 0;
	const u8 *staged = NULL;
	const int err = pbft_store_begin(st);

	if (err)
		return err;
	if (pbft_page_encode(st, NULL, page, &k->local, &len))
		st->err[0] = 0;
	if (st->staged[page] && !pbft_store_staged(st, page, &staged))
		staged_len = st->stage_node[page].size;
	k->groups = calloc(slots_for(len) + slots_for(staged_len), sizeof(*k->groups));
	if (!k->groups)
		return pbft_store_no_memory(st, "a page");
	k->count = split_page(salt, k->local, len, k->groups);
	k->count += split_page(salt, staged, staged_len, k->groups + k->count);
	qsort(k->groups, k->count, sizeof(*k->groups), group_cmp);
	return 0;
}

static bool sizes_match(const struct pbft_sketch_slot *slot, u64 size)
{
	u64 sum = 0;

	for (u64 i = 0; i < slots_for(size); i++)
		sum += le32_to_cpu(slot[i].len);
	return sum == size;
}

int pbft_sketch_prefill(struct pbft_store *st, u32 page, const struct pbft_digest *salt,
			const void *sketch, u8 *buf, u64 size,
			void (*missing)(void *arg, u64 off, u64 len), void *arg)
{
	const struct pbft_sketch_slot *slot = sketch;
	const bool mine = pbft_store_idle(st);
	struct known k = { 0 };
	const int err = sizes_match(slot, size) ? collect(st, page, salt, &k) : -EBADMSG;

	for (u64 off = 0; !err && off < size; off += le32_to_cpu(slot->len), slot++) {
		const struct group *g = bsearch(slot, k.groups, k.count, sizeof(*g), group_cmp);

		if (g)
			memcpy(buf + off, g->data, le32_to_cpu(slot->len));
		else if (slot->len)
			missing(arg, off, le32_to_cpu(slot->len));
	}
	if (mine)
		pbft_store_abort(st);
	free(k.groups);
	free(k.local);
	return err;
}
