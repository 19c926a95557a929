// SPDX-License-Identifier: GPL-2.0
/*
 * The Merkle tree over the application's state.
 *
 * This file maps entries to pages, and encodes and hashes nodes. It does not access the database.
 */
/* The low-level SHA256 API allocates nothing. */
#define OPENSSL_SUPPRESS_DEPRECATED
#include <linux/unaligned.h>
#include <errno.h>
#include "merkle.h"

#define LABEL_NODE	"pbft state node v1"
#define LABEL_PAGE	"pbft state page v1"
#define LABEL_KEY	"pbft state key v1"
#define LABEL_ENTRY	"pbft state entry v2"
#define LABEL_SUMMED	"pbft state page v2"
#define SUMMED		BIT_ULL(63)
#define PAGE_PREFIX	(sizeof(LABEL_PAGE) - 1 + 4)	/* bytes of the label and page number */
#define INDEX_KEPT	(2u << 20)	/* a longer index is hashed piece by piece */

u32 pbft_tree_count(u32 level)
{
	static const u32 count[PBFT_TREE_LEVELS] = {
		1, PBFT_TREE_SPACES, PBFT_TREE_MIDS, PBFT_TREE_PAGES,
	};

	return level < PBFT_TREE_LEVELS ? count[level] : 0;
}

struct pbft_tree_node *pbft_tree_node(struct pbft_tree *t, u32 level, u32 index)
{
	switch (level) {
	case 0:
		return &t->root;
	case 1:
		return &t->space[index];
	case 2:
		return &t->mid[index];
	default:
		return &t->page[index];
	}
}

u32 pbft_tree_children(u32 level, u32 index, u32 *first)
{
	u32 n = pbft_tree_count(level + 1) / pbft_tree_count(level);

	*first = index * n;
	return n;
}

struct pbft_tree_child pbft_tree_child_of(const struct pbft_tree_node *node)
{
	return (struct pbft_tree_child){
		.digest = node->digest,
		.size = cpu_to_le64(node->size),
		.index = cpu_to_le64(node->index | (node->summed ? SUMMED : 0)),
	};
}

struct pbft_tree_node pbft_tree_node_of(const void *child)
{
	struct pbft_tree_child c;

	memcpy(&c, child, sizeof(c));
	return (struct pbft_tree_node){
		.digest = c.digest,
		.size = le64_to_cpu(c.size),
		.index = le64_to_cpu(c.index) & ~SUMMED,
		.summed = le64_to_cpu(c.index) & SUMMED,
	};
}

u32 pbft_tree_encode(struct pbft_tree *t, u32 level, u32 index, void *out)
{
	struct pbft_tree_child *c = out;
	u32 first, n, i;

	n = pbft_tree_children(level, index, &first);
	for (i = 0; i < n; i++)
		c[i] = pbft_tree_child_of(pbft_tree_node(t, level + 1, first + i));
	return n * sizeof(*c);
}

static void node_digest(struct pbft_digest *out, u32 level, u32 index,
			const void *data, size_t len)
{
	const __le32 where[2] = { cpu_to_le32(level), cpu_to_le32(index) };
	const struct pbft_iov iov[] = {
		{ LABEL_NODE, sizeof(LABEL_NODE) - 1 },
		{ where, sizeof(where) },
		{ data, len },
	};

	pbft_hash(out, iov, ARRAY_SIZE(iov));
}

bool pbft_tree_decode(struct pbft_tree *t, u32 level, u32 index,
		      const void *data, u64 len)
{
	const struct pbft_tree_node *self = pbft_tree_node(t, level, index);
	const struct pbft_tree_child *c = data;
	struct pbft_digest digest;
	u32 first, n, i;

	n = pbft_tree_children(level, index, &first);
	if (len != n * sizeof(*c))
		return false;
	node_digest(&digest, level, index, data, len);
	if (!pbft_digest_eq(&digest, &self->digest))
		return false;
	for (i = 0; i < n; i++)
		*pbft_tree_node(t, level + 1, first + i) = pbft_tree_node_of(&c[i]);
	return true;
}

void pbft_tree_build_node(struct pbft_tree *t, u32 level, u32 index)
{
	struct pbft_tree_node *node = pbft_tree_node(t, level, index);
	u8 buf[PBFT_TREE_NODE_MAX] __aligned(8);

	node->size = pbft_tree_encode(t, level, index, buf);
	node->index = 0;
	node->summed = false;
	node_digest(&node->digest, level, index, buf, node->size);
}

void pbft_tree_build(struct pbft_tree *t, const bool changed[PBFT_TREE_MIDS])
{
	for (int level = PBFT_TREE_PAGE_LEVEL - 1; level >= 0; level--)
		for (u32 i = 0; i < pbft_tree_count(level); i++)
			if (!changed || level < PBFT_TREE_PAGE_LEVEL - 1 || changed[i])
				pbft_tree_build_node(t, level, i);
}

void pbft_tree_init(struct pbft_tree *t)
{
	struct pbft_page_sum sum = { 0 };
	u32 i;

	for (i = 0; i < PBFT_TREE_PAGES; i++) {
		pbft_page_sum_start(&sum, i, true);
		pbft_page_sum_done(&sum, &t->page[i]);
	}
	pbft_page_sum_free(&sum);
	pbft_tree_build(t, NULL);
}

/*
 * Events fill the pages in turn, RUN revisions or events at a time. A commit then appends to the
 * index of a few pages, instead of changing that of a random page for each event.
 */
static u32 page_of_event(const u8 *key)
{
	enum { RUN = 64 };
	/* The higher bytes would only add multiples of the number of pages. */
	const u32 revision = key[7] << 8 | key[8], index = key[11] << 8 | key[12];

	return (revision / RUN + index / RUN) % PBFT_TREE_SPACE_PAGES;
}

u32 pbft_tree_page_of(enum pbft_paging paging, enum pbft_tree_space space, const void *key,
		      u32 klen)
{
	const u8 tag = space;
	const struct pbft_iov iov[] = {
		{ LABEL_KEY, sizeof(LABEL_KEY) - 1 },
		{ &tag, 1 },
		{ key, klen },
	};
	struct pbft_digest d;

	if (space == PBFT_SPACE_KV && pbft_is_in_sequence(paging, key, klen))
		return page_of_event(key);
	pbft_hash(&d, iov, ARRAY_SIZE(iov));
	return space * PBFT_TREE_SPACE_PAGES +
	       (d.b[0] | (u32)d.b[1] << 8) % PBFT_TREE_SPACE_PAGES;
}

bool pbft_tree_may_hold(u32 page, const void *key, u32 klen)
{
	const enum pbft_tree_space space = pbft_tree_page_space(page);

	return pbft_tree_page_of(PBFT_PAGING_MVCC, space, key, klen) == page ||
	       pbft_tree_page_of(PBFT_PAGING_HASHED, space, key, klen) == page;
}

static u8 *sum_reserve(struct pbft_page_sum *s, size_t len)
{
	if (s->rest.lost)
		return NULL;
	if (s->rest.len + len > INDEX_KEPT) {
		if (!s->is_summed)
			SHA256_Update(&s->sha, s->rest.data, s->rest.len);
		s->rest.len = 0;
	}
	return buf_extend(&s->rest, len);
}

struct pbft_delta pbft_delta_of(u32 page, const void *key, u32 klen, u32 vlen,
				const struct pbft_digest *vhash, bool remove)
{
	const __le32 lengths[2] = { cpu_to_le32(klen), cpu_to_le32(vlen) };
	const struct pbft_iov iov[] = {
		{ LABEL_ENTRY, sizeof(LABEL_ENTRY) - 1 },
		{ lengths, sizeof(lengths) },
		{ key, klen },
		{ vhash->b, PBFT_DIGEST_LEN },
	};
	struct pbft_delta d = {
		.vlen = cpu_to_le32(vlen),
		.klen = cpu_to_le16(klen),
		.page = cpu_to_le16(page | (remove ? PBFT_DELTA_REMOVE : 0)),
	};
	struct pbft_digest element;

	pbft_hash(&element, iov, ARRAY_SIZE(iov));
	memcpy(d.element, element.b, sizeof(d.element));
	return d;
}

int pbft_summed_update(struct pbft_summed *s, struct pbft_expander *x, const struct pbft_delta *d)
{
	const bool remove = le16_to_cpu(d->page) & PBFT_DELTA_REMOVE;
	const u64 sign = remove ? U64_MAX : 1, head = 8 + le16_to_cpu(d->klen);
	struct pbft_digest element;

	s->size += sign * (head + le32_to_cpu(d->vlen));
	s->index += sign * (head + PBFT_DIGEST_LEN);
	memcpy(element.b, d->element, sizeof(element.b));
	return pbft_lthash_update(&s->hash, x, &element, remove);
}

void pbft_summed_node(const struct pbft_summed *s, u32 page, struct pbft_tree_node *out)
{
	const __le32 where = cpu_to_le32(page);
	const struct pbft_iov iov[] = {
		{ LABEL_SUMMED, sizeof(LABEL_SUMMED) - 1 },
		{ &where, sizeof(where) },
		{ &s->hash, sizeof(s->hash) },
	};

	*out = (struct pbft_tree_node){ .size = s->size, .index = s->index & ~SUMMED };
	out->summed = true;
	pbft_hash(&out->digest, iov, ARRAY_SIZE(iov));
}

void pbft_page_sum_start(struct pbft_page_sum *s, u32 page, bool summed)
{
	u8 *p;

	s->page = page;
	s->is_summed = summed && pbft_tree_page_space(page) == PBFT_SPACE_KV;
	if (s->is_summed)
		memset(&s->summed, 0, sizeof(s->summed));
	buf_clear(&s->rest);
	s->size = 0;
	s->index = 0;
	SHA256_Init(&s->sha);
	p = sum_reserve(s, PAGE_PREFIX);
	if (!p)
		return;
	memcpy(p, LABEL_PAGE, sizeof(LABEL_PAGE) - 1);
	put_unaligned_le32(page, p + sizeof(LABEL_PAGE) - 1);
}

void pbft_page_sum_add(struct pbft_page_sum *s, const void *key, u32 klen,
		       u32 vlen, const struct pbft_digest *vhash)
{
	u8 *p = sum_reserve(s, 8 + klen + PBFT_DIGEST_LEN);

	if (!p)
		return;
	put_unaligned_le32(klen, p);
	put_unaligned_le32(vlen, p + 4);
	memcpy(p + 8, key, klen);
	memcpy(p + 8 + klen, vhash->b, PBFT_DIGEST_LEN);
	s->size += 8 + (u64)klen + vlen;
	s->index += 8 + klen + PBFT_DIGEST_LEN;
	if (s->is_summed) {
		const struct pbft_delta d = pbft_delta_of(s->page, key, klen, vlen, vhash, false);

		s->rest.lost = pbft_summed_update(&s->summed, &s->expander, &d);
	}
}

int pbft_page_sum_done(struct pbft_page_sum *s, struct pbft_tree_node *out)
{
	SHA256_CTX sha = s->sha;

	if (s->rest.lost)
		return -ENOMEM;
	if (s->is_summed) {
		pbft_summed_node(&s->summed, s->page, out);
		return 0;
	}
	SHA256_Update(&sha, s->rest.data, s->rest.len);
	SHA256_Final(out->digest.b, &sha);
	out->summed = false;
	out->size = s->size;
	out->index = s->index;
	return 0;
}

const u8 *pbft_page_sum_index(const struct pbft_page_sum *s, u64 *len)
{
	*len = s->index;
	return s->rest.len == PAGE_PREFIX + s->index ? s->rest.data + PAGE_PREFIX : NULL;
}

bool pbft_page_index_ok(u32 page, const struct pbft_tree_node *want,
			const void *index, u64 len)
{
	u8 prefix[PAGE_PREFIX];
	const struct pbft_iov iov[] = {
		{ prefix, sizeof(prefix) },
		{ index, len },
	};
	struct pbft_digest d;

	memcpy(prefix, LABEL_PAGE, sizeof(LABEL_PAGE) - 1);
	put_unaligned_le32(page, prefix + sizeof(LABEL_PAGE) - 1);
	pbft_hash(&d, iov, ARRAY_SIZE(iov));
	return len == want->index && pbft_digest_eq(&d, &want->digest);
}

void pbft_page_sum_free(struct pbft_page_sum *s)
{
	free(s->rest.data);
	pbft_expander_free(&s->expander);
	memset(s, 0, sizeof(*s));
}
