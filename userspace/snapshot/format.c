// SPDX-License-Identifier: GPL-2.0
/* Computes the state digest from the records of a snapshot file. */
/* The low-level SHA256 API avoids allocating an EVP object for each page. */
#define OPENSSL_SUPPRESS_DEPRECATED
#include <errno.h>
#include <openssl/sha.h>

#include "attest.h"
#include "format.h"

struct pbft_snap_sum {
	struct pbft_tree tree;
	SHA256_CTX page[PBFT_TREE_PAGES];
	struct pbft_page_sum leaf;	/* scratch space to encode one entry for hashing */
	struct pbft_summed *summed;	/* homomorphic page hashes in state format 2, or NULL */
	enum pbft_paging paging;
	u64 pairs;
	struct {
		u32 rank, klen;
		u8 key[PBFT_SNAP_KEY_MAX];
	} last;
};

struct pbft_snap_sum *pbft_snap_sum_new(bool summed, enum pbft_paging paging)
{
	struct pbft_snap_sum *s = calloc(1, sizeof(*s));

	if (s)
		s->paging = paging;
	if (s && summed)
		s->summed = calloc(PBFT_TREE_SPACE_PAGES, sizeof(*s->summed));
	for (u32 i = 0; s && i < PBFT_TREE_PAGES; i++) {
		pbft_page_sum_start(&s->leaf, i, false);
		if (s->leaf.rest.lost || (summed && !s->summed)) {
			pbft_snap_sum_free(s);
			return NULL;
		}
		SHA256_Init(&s->page[i]);
		SHA256_Update(&s->page[i], s->leaf.rest.data, s->leaf.rest.len);
	}
	return s;
}

void pbft_snap_sum_free(struct pbft_snap_sum *s)
{
	if (!s)
		return;
	pbft_page_sum_free(&s->leaf);
	free(s->summed);
	free(s);
}

/* Is @r in order after the previous record? Sessions come first, by page and key, then keys. */
static bool in_order(struct pbft_snap_sum *s, const struct pbft_snap_entry *r)
{
	const u32 rank = r->type == PBFT_SNAP_PAIR ? PBFT_TREE_PAGES : r->page;

	if (rank < s->last.rank ||
	    (rank == s->last.rank &&
	     pbft_key_cmp(s->last.key, s->last.klen, r->e.key, r->e.klen) >= 0))
		return false;
	s->last.rank = rank;
	s->last.klen = r->e.klen;
	memcpy(s->last.key, r->e.key, r->e.klen);
	return true;
}

int pbft_snap_sum_add(struct pbft_snap_sum *s, struct pbft_snap_entry *r)
{
	const bool pair = r->type == PBFT_SNAP_PAIR;
	const u8 *leaf;
	u64 len;

	if (pair ? !r->e.klen || r->e.klen > PBFT_SNAP_KEY_MAX :
		   r->type != PBFT_SNAP_SESSION || r->e.klen != sizeof(u32))
		return -EBADMSG;
	r->page = pbft_tree_page_of(s->paging, pair ? PBFT_SPACE_KV : PBFT_SPACE_SESSION, r->e.key,
				    r->e.klen);
	if (!in_order(s, r) || pbft_page_entry_digest(r->page, &r->e, &r->vhash))
		return -EBADMSG;
	s->pairs += pair;
	if (pair && s->summed) {
		const struct pbft_delta d = pbft_delta_of(r->page, r->e.key, r->e.klen, r->e.vlen,
							  &r->vhash, false);

		return pbft_summed_update(&s->summed[r->page], &s->leaf.expander, &d);
	}
	pbft_page_sum_start(&s->leaf, r->page, false);
	pbft_page_sum_add(&s->leaf, r->e.key, r->e.klen, r->e.vlen, &r->vhash);
	if (s->leaf.rest.lost)
		return -ENOMEM;
	leaf = pbft_page_sum_index(&s->leaf, &len);
	SHA256_Update(&s->page[r->page], leaf, len);
	s->tree.page[r->page].size += s->leaf.size;
	s->tree.page[r->page].index += len;
	return 0;
}

const struct pbft_tree *pbft_snap_sum_done(struct pbft_snap_sum *s, struct pbft_snap_info *info)
{
	info->pairs = s->pairs;
	info->bytes = 0;
	for (u32 i = 0; i < PBFT_TREE_PAGES; i++) {
		SHA256_Final(s->tree.page[i].digest.b, &s->page[i]);
		if (pbft_tree_page_space(i) != PBFT_SPACE_KV)
			continue;
		if (s->summed)
			pbft_summed_node(&s->summed[i], i, &s->tree.page[i]);
		info->bytes += s->tree.page[i].size;
	}
	pbft_tree_build(&s->tree, NULL);
	info->root = s->tree.root.digest;
	info->id = pbft_state_id(info->cluster, &info->head, &info->root);
	return &s->tree;
}

struct pbft_snap_trailer pbft_snap_trailer(const struct pbft_snap_header *h,
					   const struct pbft_digest *root)
{
	const struct pbft_iov iov[] = { { h, sizeof(*h) }, { root->b, PBFT_DIGEST_LEN } };
	struct pbft_snap_trailer t;
	struct pbft_digest sum;

	pbft_hash(&sum, iov, ARRAY_SIZE(iov));
	memcpy(t.root, root->b, sizeof(t.root));
	memcpy(t.checksum, sum.b, sizeof(t.checksum));
	return t;
}

void pbft_snap_info_free(struct pbft_snap_info *info)
{
	pbft_members_free(&info->members);
	buf_free(&info->proof);
}
