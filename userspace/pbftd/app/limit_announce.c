// SPDX-License-Identifier: GPL-2.0
/* Announces to the other daemons the store size that we allow. */
#include "lib/health/query.h"
#include "lib/log/log.h"
#include "lib/util/clock.h"
#include "limit_announce.h"

#define SLOT		NSEC_PER_SEC
#define ANNOUNCE_EVERY	(10 * NSEC_PER_SEC)
/*
 * The vote on the store's size limit is urgent once the store is within this many bytes of the
 * voters' smallest --map-size.
 */
#define URGENT_SPACE	(256ull << 20)
#define ASK_EVERY	NSEC_PER_SEC
/*
 * The flags that a daemon sends with the announcement of its store size. The receiver records each
 * flag in the bitmap of the same name in struct pbft_announce (CAN_VOTE in can_vote).
 */
#define CAN_VOTE	1
#define HAS_KEYS	2
#define RESERVED	4	/* release 0.5.0 may set it */
#define RESIZING	8
#define VERSION_SHIFT	4	/* the other bits are the sender's highest cluster version */

/*
 * Announce to @peers the store size that we allow. The fields @size and @legacy_size both carry
 * this size until the voters have voted on the store's size limit.
 *
 * After the vote, @size keeps the old size, which a lagging peer needs to execute the batches
 * that precede the vote.
 *
 * Of a daemon that cannot vote, the peers read @legacy_size. After the vote it carries our
 * --map-size, as the best approximation of the agreed limit.
 */
static void announce(const struct pbft_announce *r, u64 peers, bool ask)
{
	const u64 self = BIT_ULL(r->backend->self);
	const u64 size = r->allowed[r->backend->self];
	const struct pbft_xfer_limit h = {
		PBFT_XFER_OF(PBFT_XFER_LIMIT), .asks = cpu_to_le32(ask),
		.flags = (r->can_vote & self ? CAN_VOTE : 0) | (r->has_keys & self ? HAS_KEYS : 0) |
			 (r->resizing & self ? RESIZING : 0) |
			 r->version[r->backend->self] << VERSION_SHIFT,
		.legacy_size = cpu_to_le64(r->st->apply->limit_replicated ? r->st->opts.map_size :
									    size),
		.size = cpu_to_le64(size),
	};

	pbft_peers_send(r->backend, peers, &h, sizeof(h));
}

static void announce_all(struct pbft_announce *r, bool ask)
{
	announce(r, pbft_peers(r->backend), ask);
}

static u64 announcers(const struct pbft_announce *r)
{
	u64 set = 0;

	for (u32 i = 0; i < r->backend->voters.n; i++)
		set |= (u64)!!r->allowed[i] << i;
	return set;
}

static u64 smallest_size(const struct pbft_announce *r)
{
	u64 least = U64_MAX;

	for (u32 i = 0; i < r->backend->voters.n; i++)
		least = min(least, r->allowed[i] ?: U64_MAX);
	return least;
}

/*
 * Is a vote on the size limit impossible, because more than f voters have announced that they
 * cannot vote? Such voters were started without the cluster file (-c) and the key (-k).
 */
static bool too_few_can_vote(const struct pbft_announce *r)
{
	return pbft_has_honest(&r->backend->voters, announcers(r) & ~r->can_vote);
}

/*
 * Each voter announces the store size that it allows. Return the size to assume for a voter whose
 * announcement we lack. Normally this is the largest size that more than f voters allow, so that
 * Byzantine voters cannot choose it. Until a quorum has announced sizes, assume our own size.
 *
 * If too few voters can vote on the size limit, assume the smallest announced size instead. In such
 * a cluster, the operator raises the limit by restarting one daemon after the other with a larger
 * --map-size. While a voter is down, the daemons that were not restarted yet remember its old,
 * smaller size. A restarted daemon has forgotten that size, but must compute the same limit as they
 * do.
 */
static u64 assumed_size(const struct pbft_announce *r)
{
	const struct pbft_voters *v = &r->backend->voters;
	u64 confirmed = 0;

	if (too_few_can_vote(r))
		return smallest_size(r);
	if (!pbft_is_quorum(v, announcers(r)))
		return r->allowed[r->backend->self];
	for (u32 i = 0; i < v->n; i++) {
		u64 allowing = 0;

		for (u32 j = 0; j < v->n; j++)
			allowing |= (u64)(r->allowed[j] >= r->allowed[i]) << j;
		if (pbft_has_honest(v, allowing))
			confirmed = max(confirmed, r->allowed[i]);
	}
	return confirmed;
}

/*
 * Return the largest store size that all but f voters allow, according to their announcements. This
 * is the store's size limit until a vote in the replicated log has set a limit.
 */
static u64 announced_limit(const struct pbft_announce *r)
{
	const struct pbft_voters *v = &r->backend->voters;
	const u64 assumed = assumed_size(r);
	u64 allowed[PBFT_N_MAX];

	for (u32 i = 0; i < v->n; i++)
		allowed[i] = r->allowed[i] ?: assumed;
	return pbft_limit_allowed(v, allowed, 0) ?: r->allowed[r->backend->self];
}

u64 pbft_announce_urgent_voters(const struct pbft_announce *r)
{
	const u64 heard = announcers(r), least = smallest_size(r);
	u64 most = 0;

	if (!r->began_empty || r->st->apply->limit_replicated || (heard & ~r->can_vote) ||
	    !pbft_is_quorum(&r->backend->voters, heard))
		return 0;
	for (u32 i = 0; i < r->backend->voters.n; i++)
		most = max(most, r->allowed[i]);
	return least != most && least < r->st->used + URGENT_SPACE ? heard : 0;
}

bool pbft_announce_needs_votes(const struct pbft_announce *r, const struct pbft_limit *l)
{
	for (u32 id = 0; id < r->backend->voters.n; id++)
		if (r->allowed[id] && r->allowed[id] != PBFT_STORE_MAP_DEFAULT)
			return true;
	return l->epoch || r->resizing || r->st->used > PBFT_STORE_MAP_DEFAULT / 4;
}

static int set_limit(struct pbft_announce *r)
{
	r->st->limit = r->announced;
	return pbft_apply_limit_load(r->st);
}

static u64 assign_bit(u64 set, u32 id, bool in)
{
	return (set & ~BIT_ULL(id)) | (u64)in << id;
}

static void set_own_size(struct pbft_announce *r, u64 bytes)
{
	const u32 self = r->backend->self;

	r->allowed[self] = bytes;
	r->resizing = assign_bit(r->resizing, self, bytes != r->st->opts.map_size);
}

/*
 * Return the maximum store size to announce to the peers at startup. @recorded is the size that an
 * earlier run announced, or 0.
 *
 * Prefer @recorded to --map-size, because the announced sizes determine which writes are refused. A
 * batch that is executed again after a crash must get the same results, even with another
 * --map-size. A new --map-size takes effect later, through our vote on the store's size limit.
 */
static u64 initial_size(const struct pbft_announce *r, u64 recorded)
{
	return r->backend->can_vote ? recorded ?: PBFT_STORE_MAP_DEFAULT : r->st->opts.map_size;
}

int pbft_announce_bind(struct pbft_announce *r, struct pbft_store *st, struct pbft_backend *b)
{
	u64 recorded, size;
	int err = pbft_store_announced_size(st, &recorded);

	if (err)
		return err;
	*r = (struct pbft_announce){ .st = st, .backend = b, .can_vote = (u64)b->can_vote << b->self };
	r->version[b->self] = b->can_vote ? PBFT_CLUSTER_VERSION_MAX : 0;
	r->began_empty = !st->head.seq;
	size = initial_size(r, recorded);
	r->announced = size;
	set_own_size(r, r->announced);
	if (size != recorded)
		err = pbft_store_set_announced_size(st, size);
	err = err ?: set_limit(r);
	announce_all(r, true);
	return err;
}

/*
 * Update the store size that we announce to our peers. If our --map-size has changed, the store's
 * size limit is normally changed by a vote. If too few voters are able to vote, the announced sizes
 * determine the limit instead, so announce the new value.
 */
static int update_own_size(struct pbft_announce *r)
{
	const bool resizing = r->resizing & BIT_ULL(r->backend->self);
	const u64 size = r->st->opts.map_size;

	if (!resizing || r->st->apply->limit_replicated || !too_few_can_vote(r))
		return 0;
	r->changed = true;
	r->slot = 0;
	set_own_size(r, size);
	announce_all(r, false);
	return pbft_store_set_announced_size(r->st, size);
}

void pbft_announce_recv(struct pbft_announce *r, u32 peer, const struct pbft_xfer_limit *h)
{
	r->changed |= !r->allowed[peer] || (h->flags & HAS_KEYS && !(r->has_keys & BIT_ULL(peer))) ||
		      (h->flags & RESIZING && !(r->resizing & BIT_ULL(peer)));
	/*
	 * If we did not know yet which store size this peer allows, clear r->slot, so that the next
	 * batch recomputes the store's size limit.
	 */
	if (!r->allowed[peer])
		r->slot = 0;
	r->allowed[peer] = le64_to_cpu(h->flags & CAN_VOTE ? h->size : h->legacy_size);
	r->version[peer] = h->flags >> VERSION_SHIFT;
	r->can_vote = assign_bit(r->can_vote, peer, h->flags & CAN_VOTE);
	r->has_keys = assign_bit(r->has_keys, peer, h->flags & HAS_KEYS);
	r->resizing = assign_bit(r->resizing, peer, h->flags & RESIZING);
	if (le32_to_cpu(h->asks) & 1)
		announce(r, BIT_ULL(peer), false);
}

void pbft_announce_ask(struct pbft_announce *r, u64 now)
{
	if (now < r->ask_at)
		return;
	r->ask_at = now + ASK_EVERY;
	announce_all(r, true);
}

void pbft_announce_set_has_keys(struct pbft_announce *r, bool has_keys)
{
	const u64 was = r->has_keys;

	r->has_keys = assign_bit(was, r->backend->self, has_keys);
	if (r->has_keys != was)
		announce_all(r, true);
}

int pbft_announce_batch(struct pbft_announce *r, u64 time)
{
	if (time / SLOT != r->slot)
		r->announced = announced_limit(r);
	r->slot = time / SLOT;
	return set_limit(r);
}

u64 pbft_announce_safe_seq(const struct pbft_announce *r)
{
	const struct pbft_backend *b = r->backend;

	/*
	 * Return 0 (no batch is guaranteed to fit) if the voters are about to vote on the store's
	 * size limit for the first time, because the vote may lower the limit as of the next batch.
	 * A vote is expected if we, or more than f voters, have a --map-size other than the
	 * announced size (r->resizing).
	 */
	if (!r->st->apply->limit_replicated &&
	    (r->resizing & BIT_ULL(b->self) || pbft_has_honest(&b->voters, r->resizing)))
		return 0;
	return pbft_quota_safe_seq(r->st, b->batch_limit);
}

int pbft_announce_installed(struct pbft_announce *r)
{
	u64 *own = &r->allowed[r->backend->self];
	const int err = set_limit(r);

	if (err || r->st->apply->limit_replicated || r->st->used <= r->st->limit)
		return err;
	pbft_log(LOG_WARNING, "the state fetched from peers has %llu bytes, which exceeds the store limit of %llu bytes (see --map-size); raising the local limit to twice the size of that state",
		 (unsigned long long)r->st->used, (unsigned long long)r->st->limit);
	*own = max(*own, 2 * r->st->used);
	r->announced = max(r->announced, *own);
	return set_limit(r);
}

int pbft_announce_tick(struct pbft_announce *r, u64 now)
{
	if (now >= r->next) {
		if (r->next)
			announce_all(r, false);
		r->next = now + ANNOUNCE_EVERY;
	}
	return update_own_size(r);
}
