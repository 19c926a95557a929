// SPDX-License-Identifier: GPL-2.0
/*
 * Verifies a Merkle tree node that has arrived against the digest in its parent, and stores it. A
 * peer that sends a wrong node is not asked again as long as another peer is left.
 */
#include <errno.h>
#include "lib/log/log.h"
#include "store/format.h"
#include "serve_cache.h"
#include "sketch.h"

static int receive_interior(struct pbft_xfer *x, struct xfer_job *j, u64 now)
{
	u32 first, n, i;

	if (!pbft_tree_decode(&x->target, j->level, j->index, j->buf, j->size))
		return 1;
	n = pbft_tree_children(j->level, j->index, &first);
	/* No page of state format 1 would pass, so its version would never be seen. */
	if (j->level == PBFT_TREE_PAGE_LEVEL - 1 && pbft_tree_page_space(first) == PBFT_SPACE_KV &&
	    !x->target.page[first].summed)
		return pbft_store_refuse_old_peers(x->st);
	pbft_xfer_job_stop_others(x, j, now);
	x->known[j->level][j->index] = true;
	for (i = first; i < first + n; i++)
		pbft_xfer_adopt(x, j->level + 1, i);
	x->stats.nodes++;
	return 0;
}

/*
 * Pass a page requested by pbft_xfer_page() to the callback. Free @j first, because the callback
 * may request another page.
 */
static int deliver_page(struct pbft_xfer *x, struct xfer_job *j)
{
	u8 *data = j->buf;
	u64 len = j->size;
	int err;

	j->buf = NULL;
	pbft_xfer_job_free(x, j);
	x->single = false;
	x->stats.pages++;
	err = x->ops->page(x->arg, x->page, data, len);
	pbft_scratch_free(data, len);
	return err;
}

static int receive_page(struct pbft_xfer *x, struct xfer_job *j, u64 now)
{
	const struct pbft_tree_node *want = &x->target.page[j->index];
	const int err = pbft_page_verify_into(&x->st->sum, j->index, want, j->buf, j->size);
	const struct pbft_summed sum = x->st->sum.summed;

	if (err == -EBADMSG)
		return 1;
	pbft_xfer_job_stop_others(x, j, now);
	if (!err && x->single)
		return deliver_page(x, j);
	x->stats.pages += !err;
	return err ?: pbft_store_stage(x->st, j->index, want, j->buf) ?:
	       want->summed ? pbft_patch_staged(x->st, j->index, x->head.seq, &sum) : 0;
}

struct missing {
	struct xfer_job *job;
	u32 max;
};

static void mark_missing(void *arg, u64 off, u64 len)
{
	struct missing *m = arg;
	u64 i;

	for (i = off / m->max; i <= (off + len - 1) / m->max; i++)
		m->job->state[i] = CHUNK_TODO;
}

/*
 * After receiving a summary of a page (its index of value digests, or its sketch: sketch.h), fill
 * in the parts of the page that we have and fetch the rest.
 */
static int receive_index(struct pbft_xfer *x, struct xfer_job *j, u64 now)
{
	const struct pbft_tree_node *want = &x->target.page[j->index];
	struct missing m = { j, xfer_chunk_max(x) };
	const bool sketch = j->level == PBFT_TREE_SKETCH_LEVEL;
	const u64 index_len = j->size;
	u8 *index = j->buf;
	u32 i;
	int err;

	if (!sketch && !pbft_page_index_ok(j->index, want, index, j->size))
		return 1;
	x->stats.indexes++;
	j->buf = NULL;
	err = pbft_xfer_job_to_page(x, j);
	if (!err) {
		memset(j->state, CHUNK_LOCAL, j->chunks);
		j->sketched = sketch;
		j->sketch_peer = j->peer;
		err = sketch ? pbft_sketch_prefill(x->st, j->index, &x->target.root.digest, index,
						   j->buf, j->size, mark_missing, &m) :
			       pbft_page_prefill(x->st, j->index, want, index, j->buf,
						 mark_missing, &m);
	}
	pbft_scratch_free(index, index_len);
	if (err)
		return err == -EBADMSG ? 1 : err;
	for (i = 0; i < j->chunks; i++)
		if (j->state[i] == CHUNK_LOCAL)
			x->stats.bytes_kept += chunk_len(x, j, i);
	/*
	 * Continue even if the peer has asked us to pause, because stopping now would discard the
	 * page index that we have just fetched.
	 */
	x->pace.pause_until[j->peer] = 0;
	/*
	 * Fetch the rest of the page from the peer that sent its sketch (a summary that we cannot
	 * verify), so that this peer alone is to blame if the page turns out wrong.
	 */
	if (sketch)
		pbft_xfer_job_assign(x, j, j->peer, now);
	else
		pbft_xfer_job_restart(x, j, now);
	return 0;
}

/*
 * Is the peer the only possible cause of a failed verification? Not if we have filled in parts of the
 * page by its index, because that may have relied on damaged records of ours. A sketch is compared
 * with our actual bytes, so its sender answers for the parts that it has made us reuse.
 */
static bool peer_is_to_blame(const struct xfer_job *j)
{
	return j->sketched ? j->sketch_peer == j->peer : !memchr(j->state, CHUNK_LOCAL, j->chunks);
}

/*
 * Fetch a tree node again after it failed verification, this time without reusing local data. The
 * choice of the reused chunks may have been wrong, because it relied on a peer's unverified summary
 * of the page (sketch.h).
 */
void pbft_xfer_job_reject(struct pbft_xfer *x, struct xfer_job *j, u64 now)
{
	x->stats.bad++;
	/* Our own records may be at fault, so the peer is avoided only for a while. */
	if (j->level == XFER_CHANGES_LEVEL) {
		pbft_xfer_pause_peer(x, j->peer, now);
		x->doubted |= BIT_ULL(j->peer);
		pbft_xfer_changes_failed(x, j);
		return;
	}
	if (peer_is_to_blame(j) && !x->stats.forged[j->peer]++)
		pbft_log(LOG_WARNING, "replica %u has sent a part of the state that contradicts the agreed digest: either its database is damaged, or it is Byzantine; another peer is asked",
			 j->peer);
	if (!j->sketched || j->sketch_peer == j->peer)
		x->blamed |= BIT_ULL(j->peer);
	if (j->sketched)
		memset(j->state, CHUNK_TODO, j->chunks);
	j->sketched = false;
	pbft_xfer_job_restart(x, j, now);
}

int pbft_xfer_job_verify(struct pbft_xfer *x, struct xfer_job *j, u64 now)
{
	int ret;

	if (j->level < PBFT_TREE_PAGE_LEVEL)
		return receive_interior(x, j, now);
	if (j->level == XFER_CHANGES_LEVEL)
		return pbft_xfer_changes_verify(x, j, now);
	x->was_hashing |= is_large(x, j);
	if (j->level == PBFT_TREE_PAGE_LEVEL)
		return receive_page(x, j, now);
	ret = receive_index(x, j, now);
	/*
	 * The page's summary may show that we already have all of its contents, for example if the
	 * page differs from ours only by deleted entries. The page is then complete.
	 */
	if (!ret && j->used && j->got == j->chunks)
		ret = receive_page(x, j, now);
	return ret;
}
