/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A backend drives the application. It is either an instance in the kernel or a replica in this
 * process. It calls the pbft_app_*() functions (app.h) from its bind() and poll(), and the
 * application answers through the operations below.
 */
#ifndef PBFT_PBFTD_APP_BACKEND_H
#define PBFT_PBFTD_APP_BACKEND_H

#include "core/core.h"
#include "lib/netlink/netlink.h"
#include "recovery.h"
#include "stall_log.h"

struct pbft_app;
struct pbft_backend;

/* Operations return 0, or -errno with an error message in pbft_backend.err. */
struct pbft_backend_ops {
	/* Returns -ENETDOWN if the caller should retry later. */
	int (*bind)(struct pbft_backend *b, const struct pbft_log_head *head);
	int (*executed)(struct pbft_backend *b, u64 seq,
			const struct pbft_result *results, u32 count);
	int (*checkpointed)(struct pbft_backend *b, u64 seq,
			    const struct pbft_digest *root);
	int (*state_installed)(struct pbft_backend *b, u64 seq,
			       const struct pbft_digest *root);
	int (*read_done)(struct pbft_backend *b, const struct pbft_read *read,
			 const struct pbft_read_answer *ans);
	/* Optional: publish the progress of a state transfer, for status displays. */
	int (*progress)(struct pbft_backend *b, const struct pbft_xfer_progress *p);
	/* Optional: publish the progress of a proactive recovery. */
	int (*recovery)(struct pbft_backend *b, const struct pbft_recovery_report *r);
	/* Optional: publish the database and disk usage after batch @seq. */
	void (*usage)(struct pbft_backend *b, u64 seq, const struct pbft_nl_usage *usage);
	/* Return the sequence number of the last stable checkpoint, or 0 if it is unknown. */
	u64 (*stable)(struct pbft_backend *b);
	/*
	 * Refresh pbft_backend.generation, because an administrator may have advanced it. Return 0,
	 * or -EAGAIN if it cannot be read now.
	 */
	int (*refresh_generation)(struct pbft_backend *b);
	/* Authenticate under this generation of keys from now on. */
	int (*set_key)(struct pbft_backend *b, u8 generation);
	/* Send a datagram to a peer's daemon. Delivery is not guaranteed. */
	void (*peer_send)(struct pbft_backend *b, u32 peer, const void *data,
			  u32 len);
	u32 (*peer_mtu)(struct pbft_backend *b);	/* bytes; after bind() */

	/* Optional: does the replica vote? */
	bool (*votes)(struct pbft_backend *b);

	int (*fd)(struct pbft_backend *b);		/* call poll() when it is readable */
	u64 (*deadline)(struct pbft_backend *b);	/* U64_MAX: none */
	int (*poll)(struct pbft_backend *b);		/* does not block */
	/*
	 * Optional: sleep for up to @ms on fd() alone, which is cheaper than ppoll() on all
	 * descriptors. The caller then calls poll(). Return false if this is not possible.
	 */
	bool (*idle_wait)(struct pbft_backend *b, int ms);
	void (*tick)(struct pbft_backend *b, u64 now);	/* after a successful poll() */

	/*
	 * The equivalents of PBFT_CMD_GET, whose result the caller frees, and PBFT_CMD_SURVEY. They
	 * return NULL or false if the information is unavailable.
	 */
	struct pbft_nl_instance *(*instance)(struct pbft_backend *b);
	bool (*query_health)(struct pbft_backend *b, struct pbft_health_query *s, bool ask);
	/* Optional: reload the cluster file. If it is rejected, @err has the reason. */
	int (*reload)(struct pbft_backend *b, char *err, size_t errlen);
	/* Optional: apply the client list of @c, which was agreed in the log. */
	int (*set)(struct pbft_backend *b, const struct pbft_cluster *c, char *err, size_t errlen);

	/* Send to each peer in the set @peers at @addr[id] from now on. Failure is not fatal. */
	int (*set_addresses)(struct pbft_backend *b, u64 peers,
			     const struct sockaddr_storage *addr);

	/*
	 * Give the replica the keys of the client ids under which voters vote on the store's size
	 * limit. It may have them already.
	 */
	int (*add_limit_clients)(struct pbft_backend *b);

	/*
	 * Optional: announce that the replica stops. If that starts a hand-over, return 0; then
	 * has_successor() reports when the next view has begun.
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
	u64 spin;		/* most ns to busy-poll before sleeping */
};

struct pbft_backend {
	const struct pbft_backend_ops *ops;
	struct pbft_app *app;
	u64 cluster;		/* known when the backend is open */
	u32 epoch, self;
	u64 timeout;		/* Timeout of the cluster file */
	struct pbft_schedule schedule;	/* valid after bind() */
	u8 generation;		/* our key generation; valid after bind() */
	bool open_clients;	/* valid after bind() */
	struct pbft_voters voters;	/* valid after bind() */
	bool uses_limit_ids;	/* pbft_cluster_uses_limit_ids(), after bind() */
	bool uses_subclient_ids;	/* pbft_cluster_uses_subclient_ids(), after bind() */
	bool can_vote;		/* the daemon can vote on the store's limit: set before bind() */
	u32 batch_limit;	/* most bytes in a batch, after bind(); 0: @safe_seq is unused */
	u64 safe_seq;		/* for pbft_allow_logged(): set before executed() */
	/* The backend caches reads and needs their invalidation tags; valid after bind(). */
	bool caches;
	/* The read cache also accepts the results for written keys and of packed READs. */
	bool takes_entries;
	struct pbft_cache_hints hints;	/* with @caches: set before executed(), read_done() */
	bool tentative;		/* the application can roll back a batch: set before bind() */
	struct pbft_link_opts link;	/* set before bind() */
	bool changed;		/* an event occurred, so the status file should be updated */
	bool mute;		/* kernel backend: the replica does not vote yet */
	struct pbft_stall_log stall_log;
	u64 diverged_at;	/* when our state was last found to differ; 0: never */
	/* Optional: sees each peer's datagram first, and returns true to consume it. */
	bool (*peer_recv)(void *arg, u32 peer, const void *data, u32 len);
	void *peer_recv_arg;
	bool lost;		/* the binding was lost: call bind() again */
	char err[PBFT_ERR_MAX];
};

static inline struct pbft_nl_recovery pbft_recovery_to_nl(const struct pbft_recovery_report *r)
{
	return (struct pbft_nl_recovery){
		.state = r->state, .scheduled = r->scheduled, .seq = r->seq, .total = r->total,
		.checked = r->checked, .damaged = r->damaged, .repaired = r->repaired,
	};
}

/*
 * Return the replicas' latest health reports, which the caller frees, or NULL. This also asks the
 * replicas for new reports.
 */
struct pbft_health_query *pbft_backend_query_health(struct pbft_backend *b);
/* Has any replica recently received a message from one of @voters? Also true if unknown. */
bool pbft_backend_any_alive(struct pbft_backend *b, u64 voters);

struct pbft_user_opts {
	const char *cluster_path, *key_path;
	struct sockaddr_storage listen;	/* of --listen; family 0: not given */
	int self;		/* -1: derive the replica id from the key */
	bool genesis;
	const char *journal;	/* NULL: none */
	u32 journal_mode;	/* enum pbft_journal_mode */
	u64 journal_size;	/* used when the journal is created */
	bool lax_key;		/* accept a key file that others can read */
	u64 busy_poll;		/* ns */
	bool no_offload;	/* one packet for each datagram */
	u8 generation;		/* our key generation, unless the database has a later one */
};

/* Return 0, or -errno with an error message in @err. */
int pbft_backend_user(struct pbft_backend **out, const struct pbft_user_opts *opts,
		      const struct pbft_cluster *cluster, const u8 key[32],
		      const struct sockaddr_storage *listen, char *err, size_t errlen);
int pbft_backend_kernel(struct pbft_backend **out, const char *name, char *err,
			size_t errlen);

#endif /* PBFT_PBFTD_APP_BACKEND_H */
