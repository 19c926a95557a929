/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A backend connects the application (app.h) to its replica, which runs either in the kernel or in
 * this process. The backend calls the pbft_app_*() functions from its bind() and poll(). The
 * application answers through the operations below.
 */
#ifndef PBFT_PBFTD_LOOP_BACKEND_H
#define PBFT_PBFTD_LOOP_BACKEND_H

#include "apply/apply.h"
#include "core/core.h"
#include "lib/netlink/netlink.h"
#include "pbftd/transfer/fetch.h"
#include "recovery_schedule.h"
#include "stall_log.h"

struct pbft_app;
struct pbft_backend;

struct pbft_recovery_report {
	u32 state;		/* enum pbft_recovery_state */
	bool scheduled;
	u64 seq;		/* the checkpoint being verified; 0: none yet */
	/* How many pages the state has, and how many were checked, found damaged and repaired. */
	u32 total, checked, damaged, repaired;
};

/* Operations return 0, or -errno with an error message in pbft_backend.err. */
struct pbft_backend_ops {
	/*
	 * Attach to the replica, and tell it that our state is at @head. After -ENETDOWN the caller
	 * should try again later.
	 */
	int (*bind)(struct pbft_backend *b, const struct pbft_log_head *head);
	int (*executed)(struct pbft_backend *b, u64 seq,
			const struct pbft_result *results, u32 count);
	int (*checkpointed)(struct pbft_backend *b, u64 seq,
			    const struct pbft_digest *root);
	int (*state_installed)(struct pbft_backend *b, u64 seq,
			       const struct pbft_digest *root);
	int (*read_done)(struct pbft_backend *b, const struct pbft_read *read,
			 const struct pbft_read_answer *ans);
	/* Optional, outside poll(): begin to collect answers, or send the collected ones together. */
	int (*gather)(struct pbft_backend *b, bool on);
	/* Optional: publish the progress of a state transfer, for status displays. */
	int (*progress)(struct pbft_backend *b, const struct pbft_xfer_progress *p);
	/* Optional: publish the progress of a proactive recovery. */
	int (*recovery)(struct pbft_backend *b, const struct pbft_recovery_report *r);
	/* Optional: publish the database and disk usage after batch @seq. */
	void (*usage)(struct pbft_backend *b, u64 seq, const struct pbft_nl_usage *usage);
	/* Return the sequence number of the last stable checkpoint, or 0 if it is unknown. */
	u64 (*stable)(struct pbft_backend *b);
	/* Ask the proposer to reach the next checkpoint with null batches. It may decline. */
	void (*force_checkpoint)(struct pbft_backend *b);
	/*
	 * Refresh pbft_backend.generation, because an administrator may have advanced it. Return 0,
	 * or -EAGAIN if it cannot be read now.
	 */
	int (*refresh_generation)(struct pbft_backend *b);
	/* Switch the replica's session keys to @generation. */
	int (*set_key)(struct pbft_backend *b, u8 generation);
	/* Send a datagram to a peer's daemon. Delivery is not guaranteed. */
	void (*peer_send)(struct pbft_backend *b, u32 peer, const void *data,
			  u32 len);
	/* Return the largest @len that peer_send() accepts. Call after bind(). */
	u32 (*peer_mtu)(struct pbft_backend *b);

	/* Optional: return true if the replica is taking part in votes. */
	bool (*votes)(struct pbft_backend *b);

	/* Return the descriptor to wait on. Call poll() when it is readable. */
	int (*fd)(struct pbft_backend *b);
	int (*disk_fd)(struct pbft_backend *b);		/* optional: a second one, or -1 */
	u64 (*deadline)(struct pbft_backend *b);	/* next timer, or U64_MAX */
	int (*poll)(struct pbft_backend *b);		/* process input; see @wait_until */
	/*
	 * Optional: sleep for up to @ms on fd() alone, which is cheaper than ppoll() on all
	 * descriptors. The caller then calls poll(). Return false if this is not possible.
	 */
	bool (*idle_wait)(struct pbft_backend *b, int ms);
	void (*tick)(struct pbft_backend *b, u64 now);	/* run timers, after poll() succeeded */

	/*
	 * instance() returns the replica's status and configuration, which the caller frees.
	 * query_health() gets the replicas' latest health reports, and requests new ones if @ask.
	 * They return NULL or false if the information is unavailable.
	 */
	struct pbft_nl_instance *(*instance)(struct pbft_backend *b);
	bool (*query_health)(struct pbft_backend *b, struct pbft_health_query *s, bool ask);
	/* Optional: reload the cluster file. If it is rejected, @err has the reason. */
	int (*reload)(struct pbft_backend *b, char *err, size_t errlen);
	/* Optional: apply the client list of @c, which was agreed in the replicated log. */
	int (*set)(struct pbft_backend *b, const struct pbft_cluster *c, char *err, size_t errlen);

	/*
	 * Change the address of each peer in the bitmap @peers to @addr[id]. Failure is not fatal.
	 */
	int (*set_addresses)(struct pbft_backend *b, u64 peers,
			     const struct sockaddr_storage *addr);

	/*
	 * The voters' daemons vote on the store's size limit under reserved client ids. Install the
	 * keys of these ids in the replica, unless it has them already.
	 */
	int (*add_limit_clients)(struct pbft_backend *b);

	/*
	 * Optional: announce that the replica is about to stop. Return 0 if that starts a view
	 * change to hand over the primary's role; has_successor() then reports when the next view
	 * has begun.
	 */
	int (*leave)(struct pbft_backend *b);
	bool (*has_successor)(struct pbft_backend *b);
	/* Optional: shut down cleanly. Calling only close() is equivalent to a crash. */
	int (*down)(struct pbft_backend *b);
	void (*close)(struct pbft_backend *b);
};

/* Options for the channel between a kernel instance and this daemon. */
struct pbft_link_opts {
	bool no_ring, no_cache, no_offload;
	u64 spin;		/* longest busy-poll before sleeping, in ns */
};

struct pbft_backend {
	const struct pbft_backend_ops *ops;
	struct pbft_app *app;
	struct daemon *daemon;	/* whose tasks receive datagrams, or NULL */
	u64 cluster;		/* cluster id; set when the backend is opened */
	u32 epoch, self;
	u64 timeout;		/* the cluster's Timeout setting, in ns */
	struct pbft_recovery_schedule schedule;	/* proactive recovery times; valid after bind() */
	u8 generation;		/* our key generation; valid after bind() */
	bool read_only;		/* the cluster has ReadOnly */
	bool open_clients;	/* the cluster has OpenClients; valid after bind() */
	struct pbft_voters voters;	/* valid after bind() */
	/*
	 * Set by bind() if an ordinary client is registered under one of the client ids that voters
	 * use to vote on the store's size limit.
	 */
	bool uses_limit_ids;
	/*
	 * Set by bind() if an ordinary client is registered under an id that is reserved for
	 * sub-clients, the processes that share one client key.
	 */
	bool uses_subclient_ids;
	bool can_vote;		/* set before bind() if we can vote on the store's size limit */
	/*
	 * The reason why this daemon cannot submit operations as a client, as text for the log. It
	 * is valid only if @can_vote is false.
	 */
	const char *why_no_client;
	/*
	 * Maximum size of a batch in bytes, set by bind() and used to compute @safe_seq below. 0 if
	 * the replica does not use @safe_seq.
	 */
	u32 batch_limit;
	/*
	 * Set before executed(): the last batch for which the store is sure to have space. Up to
	 * that batch, the replica may promise clients in LOGGED replies that their ordered
	 * operations will execute.
	 */
	u64 safe_seq;
	/*
	 * Set by bind() if the kernel caches read results, and so must be told which keys change.
	 */
	bool caches;
	/*
	 * Set if we may add two more kinds of entry to the kernel's cache of READ results: the
	 * value of a key that was just written, and the result of a single operation from a READ
	 * that contains several.
	 */
	bool takes_entries;
	u64 proposed_time;	/* the timestamp of the batch that is being applied */
	/*
	 * Tells the kernel's read cache what to store and what to invalidate. Set this before
	 * sending each result.
	 */
	struct pbft_cache_hints hints;
	/* Set before bind() to allow the execution of batches that are not committed yet. */
	bool tentative;
	bool at_vote;		/* likewise, even of those that are not prepared */
	struct pbft_link_opts link;	/* set before bind() */
	u64 wait_until;		/* poll() may sleep for further input, but not beyond this time */
	bool backlog;		/* the last poll() had so much input that more may be waiting */
	bool changed;		/* an event occurred, so the status file should be updated */
	bool mute;		/* kernel backend: the replica does not vote yet */
	struct pbft_stall_log stall_log;
	u64 diverged_at;	/* when our state last differed from the peers'; 0: never */
	bool store_full;	/* see PBFT_DF_STORE_FULL */
	bool short_buffers;	/* see PBFT_DF_SHORT_BUFFERS */
	/* The daemon is no longer attached to its replica, and must call bind() again. */
	bool lost;
	char err[PBFT_ERR_MAX];
};

static inline struct pbft_nl_recovery pbft_recovery_to_nl(const struct pbft_recovery_report *r)
{
	return (struct pbft_nl_recovery){
		.state = r->state, .scheduled = r->scheduled, .seq = r->seq, .total = r->total,
		.checked = r->checked, .damaged = r->damaged, .repaired = r->repaired,
	};
}

/* Return the bitmap of the other voters. */
static inline u64 pbft_peers(const struct pbft_backend *b)
{
	return pbft_all_voters(&b->voters) & ~BIT_ULL(b->self);
}

/* Send a datagram (transfer/datagram.h) to the daemons in the bitmap @peers. It may be lost. */
void pbft_peers_send(struct pbft_backend *b, u64 peers, const void *data, u32 len);
/*
 * Return the replicas' latest health reports, which the caller frees, or NULL. This also asks the
 * replicas for new reports.
 */
struct pbft_health_query *pbft_backend_query_health(struct pbft_backend *b);
/* Has any replica recently received a message from one of @voters? Also true if unknown. */
bool pbft_backend_any_alive(struct pbft_backend *b, u64 voters);

struct pbft_user_opts {
	const char *cluster_path, *key_path;
	struct sockaddr_storage listen;	/* address of --listen; family 0: not given */
	int self;		/* -1: derive the replica id from the key */
	bool genesis;
	const char *journal;	/* path of the journal, or NULL */
	u32 journal_mode;	/* enum pbft_journal_mode */
	u64 journal_size;	/* used when the journal is created; 0: the default */
	bool lax_key;		/* accept a key file that others can read */
	u64 busy_poll;		/* ns to busy-poll before sleeping */
	bool no_offload;	/* disable UDP segmentation and receive offload */
	u8 generation;		/* our key generation, unless the database has a later one */
};

/*
 * Create a backend that runs the replica in this process, or attach to the kernel instance @name.
 * Return 0, or -errno with an error message in @err.
 */
int pbft_backend_user(struct pbft_backend **out, const struct pbft_user_opts *opts,
		      const struct pbft_cluster *cluster, const u8 key[32],
		      const struct sockaddr_storage *listen, char *err, size_t errlen);
int pbft_backend_kernel(struct pbft_backend **out, const char *name, char *err,
			size_t errlen);

#endif /* PBFT_PBFTD_LOOP_BACKEND_H */
