// SPDX-License-Identifier: GPL-2.0
/*
 * The fetching side of state transfer. It starts at the Merkle tree's root, whose digest the
 * replicas have agreed on, and descends to the pages that differ from ours. fetch_node.c fetches
 * those pages, or only their changes. They are set aside (staged) in the store, and installed
 * together when none is missing.
 */
#include <errno.h>
#include <stdio.h>
#include "fetch_priv.h"

struct pbft_xfer *pbft_xfer_create(struct pbft_store *st, u32 mtu,
				   const struct pbft_xfer_ops *ops, void *arg)
{
	struct pbft_xfer *x = calloc(1, sizeof(*x));

	if (!x)
		return NULL;
	if (pbft_xfer_set_mtu(x, mtu)) {
		free(x);
		return NULL;
	}
	x->st = st;
	x->ops = ops;
	x->arg = arg;
	x->retry = U64_MAX;
	x->window = 2 * XFER_WINDOW_MIN;
	x->choice = 1;
	x->rto = XFER_TIMEOUT;
	return x;
}

void pbft_xfer_set_voters(struct pbft_xfer *x, const struct pbft_voters *v)
{
	x->voters = *v;
}

static void stop_jobs(struct pbft_xfer *x)
{
	u32 i;

	for (i = 0; i < XFER_JOBS; i++)
		pbft_xfer_job_free(x, &x->jobs[i]);
	x->retry = U64_MAX;
}

int pbft_xfer_set_mtu(struct pbft_xfer *x, u32 mtu)
{
	u8 *packet;

	if (mtu == x->mtu)
		return 0;
	packet = aligned_alloc(8, ALIGN(mtu, 8));
	if (!packet)
		return -ENOMEM;
	free(x->packet);
	x->packet = packet;
	/* Restart the fetches in progress, because they use the old chunk size. */
	stop_jobs(x);
	x->retry = 0;
	x->mtu = mtu;
	return 0;
}

void pbft_xfer_destroy(struct pbft_xfer *x)
{
	if (!x)
		return;
	stop_jobs(x);
	pbft_xfer_cache_free(x);
	free(x->packet);
	free(x);
}

/* ---- finding the tree nodes that we still lack ------------------------------ */

static bool busy(const struct pbft_xfer *x, u32 level, u32 index)
{
	u32 i;

	for (i = 0; i < XFER_JOBS; i++)
		if (x->jobs[i].used && x->jobs[i].index == index &&
		    pbft_xfer_job_level(&x->jobs[i]) == level)
			return true;
	return false;
}

/* If this subtree of the state being fetched equals ours, copy its nodes instead of fetching. */
void pbft_xfer_adopt(struct pbft_xfer *x, u32 level, u32 index)
{
	struct pbft_tree_node *want = pbft_tree_node(&x->target, level, index);
	struct pbft_tree *have = &x->st->tree;
	u32 first, n, i;

	if (level >= PBFT_TREE_PAGE_LEVEL ||
	    !pbft_digest_eq(&want->digest,
			    &pbft_tree_node(have, level, index)->digest))
		return;
	x->known[level][index] = true;
	n = pbft_tree_children(level, index, &first);
	for (i = first; i < first + n; i++) {
		*pbft_tree_node(&x->target, level + 1, i) =
			*pbft_tree_node(have, level + 1, i);
		pbft_xfer_adopt(x, level + 1, i);
	}
}

/* Set an empty page aside for installation without fetching it. Return 0 or -errno. */
static int stage_empty(struct pbft_xfer *x, u32 page)
{
	const struct pbft_tree_node *want = &x->target.page[page];

	if (pbft_page_verify(page, want, NULL, 0))
		return pbft_store_error(x->st, -EIO, "the certified state is malformed: page %u has size 0, but not the digest of an empty page",
					page);
	return pbft_store_stage(x->st, page, want, NULL);
}

/*
 * Forget which pages plan() has found in the local state, so that it checks them again. They may
 * have turned out to be damaged, or we may be fetching another checkpoint.
 */
static void reset_local_pages(struct pbft_xfer *x)
{
	memset(x->present, 0, sizeof(x->present));
}

static bool can_start(struct pbft_xfer *x, u64 now)
{
	return x->retry == U64_MAX && pbft_xfer_job_can_start(x, now);
}

struct plan {
	u64 now;
	bool has_capacity;		/* another node can be requested now */
	u32 missing;
};

static bool plan_continues(const struct plan *p)
{
	return p->has_capacity || !p->missing;
}

static int start(struct pbft_xfer *x, struct plan *p, u32 level, u32 index)
{
	int err;

	p->missing++;
	if (!p->has_capacity || busy(x, level, index))
		return 0;
	err = pbft_xfer_job_start(x, p->now, level, index);
	p->has_capacity = can_start(x, p->now);
	return err;
}

static int plan_level(struct pbft_xfer *x, struct plan *p, u32 level)
{
	const u32 count = pbft_tree_count(level);
	int err = 0;

	for (u32 i = 0; !err && i < count && plan_continues(p); i++)
		if (!x->known[level][i] &&
		    (!level || x->known[level - 1][i * pbft_tree_count(level - 1) / count]))
			err = start(x, p, level, i);
	return err;
}

static int plan_page(struct pbft_xfer *x, struct plan *p, u32 page)
{
	const struct pbft_tree_node *want = &x->target.page[page];

	if (!pbft_store_has_page(x->st, page, want)) {
		x->last_mid = page / PBFT_TREE_FANOUT;
		return want->size ? start(x, p, PBFT_TREE_PAGE_LEVEL, page) : stage_empty(x, page);
	}
	x->present[page / PBFT_TREE_FANOUT] |= 1u << page % PBFT_TREE_FANOUT;
	return 0;
}

static int plan_pages(struct pbft_xfer *x, struct plan *p)
{
	u32 asked[PBFT_TREE_MIDS] = { 0 }, left;
	int err = 0;

	for (const struct xfer_job *j = x->jobs; j < x->jobs + XFER_JOBS; j++) {
		if (!j->used || j->level < PBFT_TREE_PAGE_LEVEL)
			continue;
		asked[j->index / PBFT_TREE_FANOUT] |= 1u << j->index % PBFT_TREE_FANOUT;
		p->missing++;
	}
	for (u32 i = 0; i < PBFT_TREE_MIDS; i++) {
		const u32 mid = (x->first_mid + i) % PBFT_TREE_MIDS;

		left = x->known[PBFT_TREE_PAGE_LEVEL - 1][mid] ?
		       ~(x->present[mid] | asked[mid]) : 0;
		for (; !err && left && plan_continues(p); left &= left - 1)
			err = plan_page(x, p, mid * PBFT_TREE_FANOUT + __builtin_ctz(left));
	}
	return err;
}

/* Start fetching missing tree nodes. *@missing is 0 only if none is missing or in flight. */
static int plan(struct pbft_xfer *x, u64 now, u32 *missing)
{
	struct plan p = { .now = now, .has_capacity = can_start(x, now) };
	int err = 0;

	for (u32 level = 0; !err && level < PBFT_TREE_PAGE_LEVEL; level++)
		err = plan_level(x, &p, level);
	err = err ?: plan_pages(x, &p);
	*missing = p.missing;
	if (!p.missing)
		reset_local_pages(x);
	return err;
}

static int finish(struct pbft_xfer *x)
{
	u64 seq = x->head.seq;
	u32 i, kept = 0;
	int err;

	for (i = 0; i < PBFT_TREE_PAGES; i++)
		kept += !test_bit(i, x->st->damaged) &&
			pbft_digest_eq(&x->st->tree.page[i].digest,
				       &x->target.page[i].digest);
	err = pbft_store_install(x->st, &x->target, &x->head);
	if (err)
		return err;
	stop_jobs(x);
	x->active = false;
	x->stats.installed++;
	x->installed = seq;
	x->pace.pause_targets = 0;
	x->stats.pages_damaged += x->damaged;
	x->damaged = 0;
	x->stats.pages_kept += kept;
	x->ops->installed(x->arg, seq, &x->target.root.digest);
	return 0;
}

/*
 * End the backoff of peers that lacked the previous checkpoint, because they may have the one that
 * we fetch next. A peer that does not answer at all keeps its backoff.
 */
static void reset_peer_backoff(struct pbft_xfer *x)
{
	u32 i;

	for (i = 0; i < PBFT_N_MAX; i++) {
		if (x->silent & BIT_ULL(i))
			continue;
		x->absent_until[i] = 0;
		x->failures[i] = 0;
	}
}

/*
 * At the start of a transfer, ask the peers to delay their checkpoints if we cannot catch up
 * otherwise. That is the case if several transfers in a row have completed quickly and we are still
 * behind. The requested delay is four times the interval since the previous transfer began, so that
 * this transfer and the next one can finish.
 */
static void ask_to_wait(struct pbft_xfer *x, u64 now)
{
	const u64 took = now - x->begun_at;
	const struct pbft_xfer_wait h = {
		PBFT_XFER_OF(PBFT_XFER_WAIT), .delay_ns = cpu_to_le64(4 * took),
	};

	x->begun_at = now;
	/*
	 * x->late counts the transfers that completed and still left us lagging. If the previous
	 * transfer is still active, it is being abandoned, so do not count it.
	 */
	if (x->active)
		return;
	x->late = took < XFER_STALL ? x->late + 1 : 0;
	for (u32 i = 0; x->late >= XFER_LATE && i < PBFT_N_MAX; i++)
		if (x->peers & BIT_ULL(i))
			x->ops->send(x->arg, i, &h, sizeof(h));
}

static int switch_target(struct pbft_xfer *x, u64 now)
{
	int err;

	ask_to_wait(x, now);
	pbft_pace_target(&x->pace, x->stats.fetches ? now - x->moved_at : U64_MAX);
	stop_jobs(x);
	x->single = false;
	x->active = true;
	x->head = x->newer.head;
	x->peers = x->newer.peers;
	x->superseded = false;
	x->lacking = 0;
	x->moved_at = now;
	reset_local_pages(x);
	memset(x->known, 0, sizeof(x->known));
	memset(x->failed, 0, sizeof(x->failed));
	x->doubted = 0;
	/* Go on where the last checkpoint was given up, so that every page gets its turn. */
	x->first_mid = x->last_mid;
	reset_peer_backoff(x);
	x->target.root.digest = x->newer.root;
	x->stats.fetches++;
	/*
	 * We are told to fetch a checkpoint that we have already reached, so our own state must be
	 * wrong. Verify each local page again before reusing it.
	 */
	if (x->head.seq <= x->st->head.seq)
		memset(x->st->sound, 0, sizeof(x->st->sound));
	err = pbft_store_commit_tree(x->st);
	if (err)
		return err;
	pbft_xfer_adopt(x, 0, 0);
	return 0;
}

/* The time that we have spent on a large page is neither a stall nor the fault of a peer. */
static void restart_timers(struct pbft_xfer *x, u64 now)
{
	if (!x->was_hashing)
		return;
	x->was_hashing = false;
	x->moved_at = now;
	for (struct xfer_job *j = x->jobs; j < x->jobs + XFER_JOBS; j++) {
		j->since = now;
		j->deadline = max(j->deadline, now + x->rto);
	}
}

/* A peer of an earlier release encodes a whole page before it answers, so allow time for that. */
static bool has_stalled(const struct pbft_xfer *x, u64 now)
{
	u64 largest = 0;

	for (const struct xfer_job *j = x->jobs; j < x->jobs + XFER_JOBS; j++)
		largest = max(largest, pbft_xfer_job_page_size(x, j));
	return now > x->moved_at + XFER_STALL + largest / XFER_HASH_RATE * NSEC_PER_SEC;
}

/*
 * Should we abandon the checkpoint that we are fetching for a newer one? In a busy cluster, a
 * transfer that switched at every new checkpoint would never finish. So switch only if the transfer
 * has stalled, or if most peers are silent or lack the checkpoint being fetched. One Byzantine peer
 * can then neither force nor prevent a switch.
 */
static bool should_switch_target(const struct pbft_xfer *x, u64 now)
{
	return x->superseded && (!x->active || has_stalled(x, now) ||
				 2 * pbft_weight(&x->voters, x->lacking | x->silent) >
				 pbft_weight(&x->voters, x->peers));
}

/* Request the missing parts of the state being fetched, and install it once it is complete. */
int pbft_xfer_advance(struct pbft_xfer *x, u64 now)
{
	u32 missing;
	bool done;
	int err = should_switch_target(x, now) ? switch_target(x, now) : 0;

	if (err)
		return err;
	if (x->single && x->retry == U64_MAX && !busy(x, PBFT_TREE_PAGE_LEVEL, x->page))
		return pbft_xfer_job_start(x, now, PBFT_TREE_PAGE_LEVEL, x->page);
	if (!x->active)
		return pbft_xfer_job_hedge(x, now);
	err = plan(x, now, &missing);
	if (err || missing)
		return err ?: pbft_xfer_job_hedge(x, now);
	err = pbft_xfer_check(x, &done);
	if (!err && done)
		err = plan(x, now, &missing);
	if (err || missing)
		return err;
	if (!done) {
		x->retry = now;
		return 0;
	}
	err = finish(x);
	if (!err && should_switch_target(x, now))
		return pbft_xfer_advance(x, now);
	if (err != -EAGAIN)
		return err;
	/* finish() has found corrupted pages in the new state. Fetch them from the peers. */
	err = plan(x, now, &missing);
	if (!err && !missing)
		x->retry = now + XFER_TIMEOUT;
	return err;
}

int pbft_xfer_fetch(struct pbft_xfer *x, u64 now,
		    const struct pbft_log_head *head,
		    const struct pbft_digest *root, u64 peers)
{
	restart_timers(x, now);
	if (x->active && x->head.seq == head->seq &&
	    pbft_digest_eq(&x->target.root.digest, root)) {
		x->peers = peers;
		x->superseded = false;
		return 0;
	}
	x->newer = (struct xfer_target){ *head, *root, peers };
	x->superseded = true;
	/*
	 * Let the running transfer finish only if it is a step towards the new target: its
	 * checkpoint must be newer than our state and older than the one now requested.
	 */
	if (x->head.seq >= head->seq || x->head.seq <= x->st->head.seq)
		x->active = false;
	return pbft_xfer_advance(x, now);
}

int pbft_xfer_page(struct pbft_xfer *x, u64 now, u64 seq, const struct pbft_digest *root,
		   u32 page, const struct pbft_tree_node *want, u64 peers)
{
	if (x->active)
		return 0;
	stop_jobs(x);
	x->single = true;
	x->page = page;
	x->head = (struct pbft_log_head){ .seq = seq };
	x->peers = peers;
	reset_peer_backoff(x);
	x->target.root.digest = *root;
	x->target.page[page] = *want;
	return pbft_xfer_advance(x, now);
}

void pbft_xfer_page_stop(struct pbft_xfer *x)
{
	if (!x->single)
		return;
	stop_jobs(x);
	x->single = false;
}

void pbft_xfer_stop(struct pbft_xfer *x)
{
	stop_jobs(x);
	x->active = false;
	x->superseded = false;
	x->single = false;
}

void pbft_xfer_cancel(struct pbft_xfer *x)
{
	if (x->active || x->st->stage_fd >= 0)
		pbft_store_unstage(x->st);
	if (x->active)
		pbft_xfer_stop(x);
}

int pbft_xfer_recv(struct pbft_xfer *x, u64 now, u32 peer, const void *data,
		   u32 len)
{
	const struct pbft_xfer_answer *h = data;
	const u8 type = pbft_xfer_type(data, len);
	struct xfer_job *j;

	if (peer >= PBFT_N_MAX || !type) {
		x->stats.unexpected++;
		return 0;
	}
	if (type == PBFT_XFER_GET) {
		pbft_xfer_serve(x, now, peer, data, len);
		return 0;
	}
	restart_timers(x, now);
	j = pbft_xfer_job_find(x, peer, h);
	if (j && type == PBFT_XFER_DATA)
		return pbft_xfer_job_recv(x, now, j, h, len - sizeof(*h));
	if (j && type == PBFT_XFER_NONE && j->level == XFER_CHANGES_LEVEL) {
		x->silent &= ~BIT_ULL(peer);
		pbft_xfer_changes_failed(x, j);
		return pbft_xfer_advance(x, now);
	}
	if (j && type == PBFT_XFER_NONE) {
		pbft_xfer_job_none(x, j, now);
		return should_switch_target(x, now) ? pbft_xfer_advance(x, now) : 0;
	}
	x->stats.unexpected++;
	return 0;
}

/* ---- timers ----------------------------------------------------------------------- */

static bool fetching(const struct pbft_xfer *x)
{
	return x->active || x->single;
}

int pbft_xfer_tick(struct pbft_xfer *x, u64 now)
{
	u32 i;

	if (!fetching(x))
		return 0;
	restart_timers(x, now);
	for (i = 0; i < XFER_JOBS; i++) {
		if (x->jobs[i].used && x->jobs[i].deadline <= now)
			pbft_xfer_job_timeout(x, &x->jobs[i], now);
		else if (x->jobs[i].used && x->jobs[i].probe_at <= now)
			pbft_xfer_job_probe(x, &x->jobs[i], now);
	}
	if (x->retry <= now)
		x->retry = U64_MAX;
	return pbft_xfer_advance(x, now);
}

u64 pbft_xfer_deadline(const struct pbft_xfer *x)
{
	u64 t = x->retry;
	u32 i;

	if (!fetching(x))
		return U64_MAX;
	for (i = 0; i < XFER_JOBS; i++) {
		if (!x->jobs[i].used)
			continue;
		t = min(t, x->jobs[i].deadline);
		t = min(t, x->jobs[i].probe_at);
	}
	return t;
}

bool pbft_xfer_active(const struct pbft_xfer *x)
{
	return x->active;
}

/*
 * Get the progress of the running state transfer. Return false until all interior nodes of the
 * Merkle tree have arrived, because they hold the pages' sizes.
 */
bool pbft_xfer_progress(const struct pbft_xfer *x, struct pbft_xfer_progress *p)
{
	u32 level, i;

	if (!x->active)
		return false;
	for (level = 0; level < PBFT_TREE_PAGE_LEVEL; level++)
		for (i = 0; i < pbft_tree_count(level); i++)
			if (!x->known[level][i])
				return false;
	/*
	 * If a newer checkpoint has been requested during this transfer, report the newer sequence
	 * number, because the transfer will continue to that checkpoint.
	 */
	*p = (struct pbft_xfer_progress){ .seq = x->superseded ? x->newer.head.seq : x->head.seq };
	for (i = 0; i < PBFT_TREE_PAGES; i++) {
		p->total += x->target.page[i].size;
		/* A page that was fetched for an earlier checkpoint lacks only its latest changes. */
		if (pbft_store_has_page(x->st, i, &x->target.page[i]) ||
		    pbft_patch_since(x->st, i) > x->st->head.seq)
			p->done += x->target.page[i].size;
	}
	return true;
}

const struct pbft_xfer_stats *pbft_xfer_stats(const struct pbft_xfer *x)
{
	return &x->stats;
}
