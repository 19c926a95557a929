// SPDX-License-Identifier: GPL-2.0
/*
 * The reference history for snapshot tests. A store that is never closed executes it, and records
 * the digest of every state and of the exact bytes that a peer would fetch from each snapshot.
 */
#include <stdio.h>

#include "snapshots.h"
#include "pages.h"
#include "lib/ops/kv.h"

#define LARGE	50000u		/* size of a value that does not fit into one LMDB page */

/* Digests of the bytes that a peer would receive for each page of a snapshot. */
struct image {
	struct pbft_digest root;
	struct pbft_digest page[PBFT_TREE_PAGES], index[PBFT_TREE_PAGES];
};

struct pbft_store *twin;
struct pbft_digest roots[SEQ_MAX + 1];
u64 rng;

static struct image *images[SEQ_MAX + 1];
static struct pbft_store_results res;

/* ---- batches ---------------------------------------------------------------------- */

u32 below(u32 n)
{
	rng = rng * 6364136223846793005ull + 1442695040888963407ull;
	return (rng >> 33) % n;
}

/* Apply a batch that puts or deletes a large value. Its client starts a new session each time. */
static int apply_large(struct pbft_store *st, const struct pbft_log_head *head)
{
	static u8 op[LARGE + 64], value[LARGE];
	struct pbft_store_req req = { 500, head->seq, 1, op, 0 };
	char key[16];
	int klen = snprintf(key, sizeof(key), "large-%u", (u32)(head->seq * 7 % 50 / 5));

	memset(value, head->seq, sizeof(value));
	req.op_len = head->seq % 35 ?
		pbft_kv_put(op, sizeof(op), key, klen, value, LARGE - head->seq * 50) :
		pbft_kv_delete(op, sizeof(op), key, klen);
	return pbft_apply_batch(st, head, &req, 1, &res);
}

int apply(struct pbft_store *st)
{
	struct pbft_log_head head = { .seq = st->head.seq + 1 };
	static struct test_batch b;

	head.time = head.seq * 1000;
	head.chain.b[0] = head.seq;
	res.count = 0;
	res.bytes.len = 0;
	if (head.seq % 5 == 0)
		return apply_large(st, &head);
	if (head.seq % 9 == 1)
		return pbft_apply_batch(st, &head, NULL, 0, &res);
	/*
	 * Derive the seed from the sequence number without counting the large and the empty batches
	 * above, so that the clients' request numbers have no gaps.
	 */
	test_batch(&b, head.seq - 1 - head.seq / 5 - (head.seq + 8) / 9 +
		   (head.seq + 35) / 45, 10);
	return pbft_apply_batch(st, &head, b.reqs, b.count, &res);
}

static bool checkpoint(struct pbft_store *st)
{
	struct pbft_digest root;

	if (pbft_store_checkpoint(st, &root))
		return false;
	if (st->head.seq > L)
		pbft_store_discard(st, st->head.seq - L);
	return st == twin || pbft_digest_eq(&root, &roots[st->head.seq]);
}

/*
 * Is @st at a checkpoint but without its snapshot? That happens after a crash between the batch and
 * its checkpoint, and the core then requests the checkpoint again.
 */
static bool has_no_copy(struct pbft_store *st)
{
	return st->head.seq && st->head.seq % K == 0 &&
	       !pbft_store_snapshot(st, st->head.seq, &roots[st->head.seq]);
}

bool go(struct pbft_store *st, u64 seq, u32 often)
{
	if (has_no_copy(st) && !checkpoint(st))
		return false;
	while (st->head.seq < seq) {
		if (apply(st))
			return false;
		if (often && !below(often) && pbft_store_commit(st))
			return false;
		if (st->head.seq % K == 0 && !checkpoint(st))
			return false;
	}
	return true;
}

/* ---- checking snapshots ------------------------------------------------------------ */

static void hash(struct pbft_digest *out, const void *data, u64 len)
{
	const struct pbft_iov iov = { data, len };

	pbft_hash(out, &iov, 1);
}

static bool take_image(struct pbft_store *st, struct pbft_snapshot *s,
		       struct image *im)
{
	u32 i;

	im->root = s->tree.root.digest;
	for (i = 0; i < PBFT_TREE_PAGES; i++) {
		u8 *page = NULL, *index = NULL;
		u64 plen = 0, ilen = 0;

		if (test_encode(st, &s->view, i, false, &page, &plen) ||
		    test_encode(st, &s->view, i, true, &index, &ilen) ||
		    pbft_page_verify(i, &s->tree.page[i], page, plen) ||
		    (!s->tree.page[i].summed &&
		     !pbft_page_index_ok(i, &s->tree.page[i], index, ilen))) {
			printf("# snapshot %llu, page %u: %s\n", (unsigned long long)s->seq, i, st->err);
			free(page);
			free(index);
			return false;
		}
		hash(&im->page[i], page, plen);
		hash(&im->index[i], index, ilen);
		free(page);
		free(index);
	}
	return true;
}

static bool same_image(const struct image *a, const struct image *b)
{
	return !memcmp(a, b, sizeof(*a));
}

void prepare(u64 seq)
{
	while (twin->head.seq < seq) {
		u64 next = twin->head.seq + 1;

		if (!go(twin, next, 0) || pbft_store_root(twin, &roots[next])) {
			printf("Bail out! %s\n", twin->err);
			exit(1);
		}
		if (next % K)
			continue;
		images[next] = malloc(sizeof(*images[0]));
		if (!take_image(twin, twin->snapshots[twin->n_snapshots - 1], images[next])) {
			printf("Bail out! %s\n", twin->err);
			exit(1);
		}
	}
}

bool copies_right(struct pbft_store *st, u64 first, u64 last)
{
	static struct image im;
	u64 want = first;
	u32 i;

	for (i = 0; i < st->n_snapshots; i++) {
		struct pbft_snapshot *s = st->snapshots[i];

		if (s->seq > st->head.seq || s->seq % K || !images[s->seq] ||
		    !take_image(st, s, &im) || !same_image(&im, images[s->seq])) {
			printf("# the snapshot of %llu differs\n", (unsigned long long)s->seq);
			return false;
		}
		if (s->seq == want)
			want += K;
	}
	if (want <= last)
		printf("# no snapshot of %llu, in a state at %llu\n", (unsigned long long)want,
		     (unsigned long long)st->head.seq);
	return want > last;
}

bool all_right(struct pbft_store *st)
{
	u64 last = (st->head.seq - has_no_copy(st)) / K * K;
	u64 first = last > L + K ? last - L : K;
	struct pbft_digest root;

	if (st->head.seq && (pbft_store_root(st, &root) ||
			     !pbft_digest_eq(&root, &roots[st->head.seq]))) {
		printf("# the state at %llu is another\n", (unsigned long long)st->head.seq);
		return false;
	}
	return copies_right(st, first, last);
}

void forget_history(void)
{
	u32 i;

	for (i = 0; i <= SEQ_MAX; i++)
		free(images[i]);
	pbft_store_results_free(&res);
	pbft_store_close(twin);
}
