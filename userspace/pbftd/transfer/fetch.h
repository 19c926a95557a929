/* SPDX-License-Identifier: GPL-2.0 */
/*
 * State transfer between daemons: fetches a certified state piece by piece, and serves peers that
 * do so. Documentation/internals/state-transfer.rst describes the protocol.
 *
 * This is a state machine on top of a store. Its inputs are datagrams and the time, and it sends
 * datagrams through a callback. Datagrams may be lost, duplicated or reordered. They are
 * authenticated, but the sender may be Byzantine. Times are monotonic nanoseconds. The code reads a
 * clock itself only to measure the cost of serving a peer.
 */
#ifndef PBFT_PBFTD_TRANSFER_FETCH_H
#define PBFT_PBFTD_TRANSFER_FETCH_H

#include "core/base/quorum.h"
#include "datagram.h"
#include "store/store.h"

struct pbft_xfer_stats {
	u64 fetches;		/* transfers started */
	u64 installed;
	u64 nodes;		/* interior nodes fetched */
	u64 pages;		/* pages fetched, wholly or in part */
	/* Number of page indexes (lists of keys) fetched, to find out which values we lack. */
	u64 indexes;
	u64 pages_patched;	/* pages of which only the changes were fetched */
	u64 pages_kept;		/* pages that were already identical locally */
	u64 pages_damaged;	/* local pages that were damaged, and replaced */
	u64 bytes;		/* bytes of tree nodes and pages received */
	/* Bytes that did not have to be fetched, because we copied them from local data. */
	u64 bytes_kept;
	u64 timeouts;
	u64 bad;		/* answers that failed verification */
	/* Those of them that only the peer with this id can have caused. */
	u64 forged[PBFT_N_MAX];
	u64 unexpected;		/* malformed or unsolicited datagrams */
	u64 served;		/* chunks sent to peers */
	u64 served_none;
	u64 throttled;		/* peers' requests dropped by the rate limits */
};

struct pbft_xfer_ops {
	void (*send)(void *arg, u32 peer, const void *data, u32 len);
	/* Called when the state requested by pbft_xfer_fetch() has been installed. */
	void (*installed)(void *arg, u64 seq, const struct pbft_digest *root);
	/* Called with the verified page that pbft_xfer_page() requested. Return 0 or -errno. */
	int (*page)(void *arg, u32 page, const void *data, u64 len);
};

struct pbft_xfer;

/* Set up state transfer with datagrams of up to @mtu >= 512 bytes. Return NULL without memory. */
struct pbft_xfer *pbft_xfer_create(struct pbft_store *st, u32 mtu,
				   const struct pbft_xfer_ops *ops, void *arg);
/*
 * Set the voters' weights, which are used to decide whether most peers lack the state that we are
 * fetching.
 */
void pbft_xfer_set_voters(struct pbft_xfer *x, const struct pbft_voters *v);
/* Change the largest datagram size. Return 0 or -ENOMEM. */
int pbft_xfer_set_mtu(struct pbft_xfer *x, u32 mtu);
void pbft_xfer_destroy(struct pbft_xfer *x);

/*
 * The functions below return 0, or a fatal store error with the message in pbft_store.err. A
 * misbehaving peer never causes an error.
 */

/**
 * pbft_xfer_fetch() - fetch the state with digest @root at @head
 * @peers: replicas that are known to have it
 *
 * @head may be older than our own state, if that state is wrong and must be replaced. If a transfer
 * of a checkpoint between our state and @head is running, it is completed first, as long as peers
 * serve it. Only what has changed since that checkpoint is then fetched. The caller must have
 * committed all executed batches.
 */
int pbft_xfer_fetch(struct pbft_xfer *x, u64 now,
		    const struct pbft_log_head *head,
		    const struct pbft_digest *root, u64 peers);
/**
 * pbft_xfer_page() - fetch one page of a state without installing that state
 * @seq: the state after this batch, with digest @root
 * @want: the page's node in that state's tree
 * @peers: replicas that are known to have that state
 *
 * This does nothing during a state transfer, and starting one cancels it. Otherwise it continues
 * until the page has arrived or pbft_xfer_page_stop() is called.
 */
int pbft_xfer_page(struct pbft_xfer *x, u64 now, u64 seq, const struct pbft_digest *root,
		   u32 page, const struct pbft_tree_node *want, u64 peers);
void pbft_xfer_page_stop(struct pbft_xfer *x);
/*
 * Abandon the transfer and delete the fetched pages. Call this when the replica resumes executing
 * batches on its own state, and so no longer needs the fetched one.
 */
void pbft_xfer_cancel(struct pbft_xfer *x);
/* Stop fetching, but keep the fetched pages for a later transfer. */
void pbft_xfer_stop(struct pbft_xfer *x);
int pbft_xfer_recv(struct pbft_xfer *x, u64 now, u32 peer, const void *data,
		   u32 len);
int pbft_xfer_tick(struct pbft_xfer *x, u64 now);
/* Return when pbft_xfer_tick() is due next, or U64_MAX if no timer is running. */
u64 pbft_xfer_deadline(const struct pbft_xfer *x);
bool pbft_xfer_active(const struct pbft_xfer *x);
/*
 * Count one batch or read for clients. While clients keep us busy, we serve peers' state transfers
 * more slowly.
 */
void pbft_xfer_account_work(struct pbft_xfer *x);
/* Drop the snapshots before @seq, except those that a peer is still fetching. */
void pbft_xfer_discard(struct pbft_xfer *x, u64 now, u64 seq);
/* The verified and total bytes of the state after batch @seq, which is being fetched. */
struct pbft_xfer_progress {
	u64 seq, done, total;
};

/* Get the transfer's progress. Return false if none is running or its size is not known yet. */
bool pbft_xfer_progress(const struct pbft_xfer *x, struct pbft_xfer_progress *p);
const struct pbft_xfer_stats *pbft_xfer_stats(const struct pbft_xfer *x);

#endif /* PBFT_PBFTD_TRANSFER_FETCH_H */
