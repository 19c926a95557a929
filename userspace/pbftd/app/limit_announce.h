/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Exchanges announcements about the store's size limit between the voters' daemons. An announcement
 * has the store size that the sender allows (its --map-size). It also says whether the sender can
 * vote on the limit through the replicated log (votes/store_limit.c).
 *
 * Until such votes have decided a limit, each daemon derives one from the announcements. That limit is
 * the largest size that all but f voters allow. It is recomputed whenever the batches' timestamps
 * enter a new second.
 *
 * A daemon that can vote keeps announcing its old size after a restart with another --map-size, so
 * that only a vote changes the limit.
 *
 * A replica whose --map-size is below the limit still works, because its database maps more address
 * space than --map-size (store/lifecycle/open.c).
 */
#ifndef PBFT_PBFTD_APP_LIMIT_ANNOUNCE_H
#define PBFT_PBFTD_APP_LIMIT_ANNOUNCE_H

#include "pbftd/loop/backend.h"
#include "apply/limit.h"

struct pbft_announce {
	struct pbft_store *st;
	struct pbft_backend *backend;
	u64 allowed[PBFT_N_MAX];	/* the size in bytes that each voter has announced, or 0 */
	u64 announced;		/* the store's size limit according to @allowed */
	/* The last batch's timestamp in seconds. @announced is recomputed when this changes. */
	u64 slot;
	u64 can_vote;		/* voters whose daemons can vote on the size limit */
	u64 has_keys;		/* voters whose replicas have the keys to verify size limit votes */
	u64 resizing;		/* voters whose --map-size differs from their announced size */
	/* The highest cluster version that each voter knows, or 0 if it cannot vote. */
	u8 version[PBFT_N_MAX];
	u64 ask_at;		/* earliest time to query the peers again */
	u64 next;		/* when to repeat our announcement */
	bool began_empty;	/* the store had executed no batch when this daemon started */
	/*
	 * Set when a peer's first announcement arrives, or when a peer is added to @resizing or
	 * @has_keys. votes/voter.c then checks at once whether to vote on the size limit, and
	 * clears this flag.
	 */
	bool changed;
};

/*
 * This and the next two functions update the store's size limit st->limit. They return 0, or -errno
 * with a message in st->err.
 */
int pbft_announce_bind(struct pbft_announce *r, struct pbft_store *st, struct pbft_backend *b);
/* Update the store's size limit before executing a batch with the timestamp @time. */
int pbft_announce_batch(struct pbft_announce *r, u64 time);
/* Call after a state transfer has replaced the state. */
int pbft_announce_installed(struct pbft_announce *r);
/*
 * Return the last batch for which the store is sure to have space. Return 0 while the voters are
 * about to vote on the store's size limit for the first time, because that may lower the limit.
 */
u64 pbft_announce_safe_seq(const struct pbft_announce *r);

/*
 * Must the voters vote on the store's size limit right now? If so, return the bitmap of those that
 * have announced the size that they allow. Otherwise return 0. Also return 0 unless those voters
 * form a quorum and can all vote.
 *
 * The vote is urgent if our store began empty, no limit has been agreed yet, the announced sizes
 * differ, and the store may soon reach the smallest one. Without a vote, each daemon derives the
 * limit from the announcements that it has received. Whether a write fits would then depend on
 * which voters have started so far.
 */
u64 pbft_announce_urgent_voters(const struct pbft_announce *r);

/*
 * Must the voters vote on the store's size limit @l? There is no need while all of them use the
 * default --map-size and the store is far from full.
 */
bool pbft_announce_needs_votes(const struct pbft_announce *r, const struct pbft_limit *l);

/* Handle a peer's announcement of its --map-size. */
void pbft_announce_recv(struct pbft_announce *r, u32 peer, const struct pbft_xfer_limit *h);
/* Ask the other daemons to announce their --map-size again, at most once a second. */
void pbft_announce_ask(struct pbft_announce *r, u64 now);
/*
 * Announce whether our replica has the keys of the reserved client ids under which voters submit
 * their votes on the size limit.
 */
void pbft_announce_set_has_keys(struct pbft_announce *r, bool has_keys);
/* Repeat our announcement periodically. Return 0, or -errno with a message in st->err. */
int pbft_announce_tick(struct pbft_announce *r, u64 now);

#endif /* PBFT_PBFTD_APP_LIMIT_ANNOUNCE_H */
