// SPDX-License-Identifier: GPL-2.0
/*
 * Fetches the changes of a page (store/changes.h) instead of the page, and decides when to give up.
 *
 * A peer fails if it has no changes to offer, or if they do not verify. That need not be its fault,
 * because our own records may be wrong. While so few peers have failed that all may be Byzantine, we
 * ask the next one, so that Byzantine peers cannot force a fetch of the whole page. Once a correct
 * peer must have failed, the remaining ones are still asked, except those that have not answered
 * lately. Then the page is fetched.
 */
#include <errno.h>
#include <linux/unaligned.h>
#include "fetch_priv.h"

/* We no longer wait for the changes from a peer that has been silent this often in a row. */
#define FAILURES_MAX	2

u64 pbft_xfer_changes_since(const struct pbft_xfer *x, u32 page, bool hedge)
{
	const u64 since = pbft_patch_since(x->st, page);
	u64 left;

	if (x->single || !x->target.page[page].summed || since >= x->head.seq)
		return 0;
	if (!x->failed[page])
		return since;
	left = x->peers & ~x->blamed & ~x->failed[page];
	if (pbft_has_honest(&x->voters, x->failed[page]))
		return !hedge && left & ~(x->doubted | x->silent | x->lacking) ? since : 0;
	/* Beyond the faults that the cluster tolerates, take the page from any peer that answers. */
	for (u32 id = 0; id < PBFT_N_MAX; id++)
		if (left & BIT_ULL(id) && (!(x->silent & BIT_ULL(id)) || x->failures[id] < FAILURES_MAX))
			return since;
	return 0;
}

void pbft_xfer_changes_failed(struct pbft_xfer *x, struct xfer_job *j)
{
	x->failed[j->index] |= BIT_ULL(j->peer);
	pbft_xfer_job_free(x, j);
}

u32 pbft_xfer_changes_size(const struct pbft_tree_node *page, const struct pbft_xfer_answer *h,
			   u32 len)
{
	const u32 size = len < XFER_CHANGES_HEAD ? 0 : get_unaligned_le32(h->data);

	return size >= len && size <= pbft_changes_max(page) ? size : 0;
}

int pbft_xfer_changes_verify(struct pbft_xfer *x, struct xfer_job *j, u64 now)
{
	const int err = pbft_patch_since(x->st, j->index) != j->base ? -EBADMSG :
			pbft_patch_add(x->st, j->index, x->head.seq, &x->target.page[j->index],
				       j->buf + XFER_CHANGES_HEAD, j->size - XFER_CHANGES_HEAD);

	if (err)
		return err == -EBADMSG ? 1 : err;
	pbft_xfer_job_stop_others(x, j, now);
	x->stats.pages_patched++;
	return 0;
}
