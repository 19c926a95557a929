// SPDX-License-Identifier: GPL-2.0
/*
 * Verifies the local pages that a state transfer reuses instead of fetching them. A page is reused
 * if its stored digest matches that in the state being fetched. But corruption on the disk leaves
 * the stored digest unchanged, so this file hashes the page's bytes again. A page that turns out to
 * be damaged is fetched from a peer.
 *
 * A replica that merely lags does not read its summed pages, because catching up must not cost more
 * than what it has missed. The background scrub checks those pages afterwards.
 */
#include "lib/log/log.h"
#include "store/verify/scrub.h"
#include "fetch_priv.h"

#define STEP_PAGES	256
#define STEP_BYTES	(1u << 20)

/* Verify a local page, and mark it as sound or damaged. Return 0, or the store's fatal error. */
static int verify_page(struct pbft_xfer *x, u32 page, u64 *bytes)
{
	const struct pbft_tree_node *want = &x->target.page[page];
	struct pbft_store *st = x->st;
	int bad = pbft_scrub_entries(st, NULL, page, want, bytes);

	if (bad < 0)
		return bad;
	if (!bad) {
		__set_bit(page, st->sound);
		return 0;
	}
	if (!x->damaged++)
		pbft_log(LOG_WARNING,
			 "%s: the database is damaged: fetching the corrupted pages from peers",
			 st->opts.dir);
	__set_bit(page, st->damaged);
	return 0;
}

int pbft_xfer_check(struct pbft_xfer *x, bool *done)
{
	struct pbft_store *st = x->st;
	u32 page, n = 0;
	u64 sum = 0;
	const bool mine = pbft_store_idle(st);
	int err = pbft_store_begin(st);
	const bool lags = !err && x->head.seq > st->head.seq && pbft_store_counts_match(st);

	for (page = lags ? PBFT_TREE_SPACE_PAGES : 0; !err && page < PBFT_TREE_PAGES; page++) {
		u64 bytes = 0;

		if (test_bit(page, st->sound) || test_bit(page, st->damaged) ||
		    !pbft_tree_node_eq(&st->tree.page[page], &x->target.page[page]))
			continue;
		if (n++ == STEP_PAGES || sum > STEP_BYTES)
			break;
		err = verify_page(x, page, &bytes);
		sum += bytes;
	}
	x->was_hashing |= sum > XFER_LARGE;
	if (mine)
		pbft_store_abort(st);
	*done = page == PBFT_TREE_PAGES;
	return err;
}
