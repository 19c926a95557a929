/* SPDX-License-Identifier: GPL-2.0 */
/*
 * What drives the application: an instance in the kernel, or a replica in this
 * process. A backend calls the application's pbft_app_*() functions (app.h) from
 * its bind() and poll(), and is answered by the functions below.
 */
#ifndef PBFT_PBFTD_APP_BACKEND_H
#define PBFT_PBFTD_APP_BACKEND_H

#include "core/core.h"
#include "lib/netlink/netlink.h"
#include "recovery.h"
#include "stall_log.h"

struct pbft_app;
struct pbft_backend;

/* Returns are 0 or -errno, and pbft_backend.err then is a sentence. */
struct pbft_backend_ops {
	/* -ENETDOWN: not now, try again later. */
	int (*bind)(struct pbft_backend *b, const struct pbft_log_head *head);
	int (*executed)(struct pbft_backend *b, u64 seq,
			const struct pbft_result *results, u32 count);
	int (*checkpointed)(struct pbft_backend *b, u64 seq,
			    const struct pbft_digest *root);
	int (*state_installed)(struct pbft_backend *b, u64 seq,
			       const struct pbft_digest *root);
	int (*read_done)(struct pbft_backend *b, const struct pbft_read *read,
			 const struct pbft_read_answer *ans);
	/* Optional: of the state that is being fetched, for others to see. */
	int (*progress)(struct pbft_backend *b, const struct pbft_xfer_progress *p);
	/* Likewise: how far a recovery is. */
	int (*recovery)(struct pbft_backend *b, const struct pbft_recovery_report *r);
	/* Likewise: what is used of database and disk after batch @seq. */
	void (*usage)(struct pbft_backend *b, u64 seq, const struct pbft_nl_usage *usage);
	/* Up to where checkpoints are stable; 0: not known. */
	u64 (*stable)(struct pbft_backend *b);
	/*
	 * Look which generation of keys is in use: somebody may have moved it on. Return 0,
	 * or -EAGAIN: it cannot be told now.
	 */
	int (*look_at_keys)(struct pbft_backend *b);
	/* Authenticate under this generation of keys from now on. */
	int (*set_key)(struct pbft_backend *b, u8 generation);
	/* May be lost, like any datagram. */
	void (*peer_send)(struct pbft_backend *b, u32 peer, const void *data,
			  u32 len);
	u32 (*peer_mtu)(struct pbft_backend *b);	/* bytes; after bind() */

	/* Optional: does the replica vote? */
	bool (*votes)(struct pbft_backend *b);

	int (*fd)(struct pbft_backend *b);		/* readable: poll */
	u64 (*deadline)(struct pbft_backend *b);	/* U64_MAX: none */
	int (*poll)(struct pbft_backend *b);		/* does not block */
	/* Optional: sleep up to @ms for fd() alone, which is cheaper; then poll(). false: it cannot. */
	bool (*doze)(struct pbft_backend *b, int ms);
	void (*tick)(struct pbft_backend *b, u64 now);	/* after a poll() that went well */

	/* As GET, to be freed, and as SURVEY. NULL, false: it cannot be told. */
	struct pbft_nl_instance *(*instance)(struct pbft_backend *b);
	bool (*survey)(struct pbft_backend *b, struct pbft_survey *s, bool ask);
	/* Optional: read the cluster file again. A refusal is a sentence in @err. */
	int (*reload)(struct pbft_backend *b, char *err, size_t errlen);
	/* Likewise: take the clients of @c, which the log has. */
	int (*set)(struct pbft_backend *b, const struct pbft_cluster *c, char *err, size_t errlen);

	/* Let the replica authenticate the votes on the store's limit. It may do so already. */
	int (*add_limit_clients)(struct pbft_backend *b);

	/* Optional: in good order; close() alone is what a crash would be. */
	int (*down)(struct pbft_backend *b);
	void (*close)(struct pbft_backend *b);
};

/* How an instance in the kernel reaches us. */
struct pbft_link_opts {
	bool no_ring, no_cache, no_offload;
	u64 spin;		/* most ns to look out for work before sleeping */
};

struct pbft_backend {
	const struct pbft_backend_ops *ops;
	struct pbft_app *app;
	u64 cluster;		/* known when the backend is open */
	u32 epoch, self;
	u64 timeout;		/* Timeout of the cluster file */
	struct pbft_schedule schedule;	/* this one and the next: as of bind() */
	u8 generation;		/* of the keys that we use */
	bool open_clients;	/* likewise */
	struct pbft_voters voters;	/* likewise */
	bool uses_limit_ids;	/* likewise: as pbft_cluster_uses_limit_ids() */
	bool can_vote;		/* the daemon can vote on the store's limit: set before bind() */
	u32 batch_limit;	/* most bytes of a batch, as of bind(); 0: room is not asked for */
	u64 room;		/* for pbft_allow_logged(): set before executed() */
	bool caches;		/* results of reads, as of bind(): it wants to know their topics */
	/* If so, set before executed(), read_done(): as pbft_recent_changes(), pbft_recent_topics(). */
	const struct pbft_topics *topics;
	bool tentative;		/* the application can take back a batch: set before bind() */
	struct pbft_link_opts link;	/* likewise */
	bool changed;		/* an event: the status is worth a look */
	bool mute;		/* in the kernel: the replica does not vote yet */
	struct pbft_standing standing;
	bool lost;		/* the binding is over, not for good: bind again */
	char err[PBFT_ERR_MAX];
};

static inline struct pbft_nl_recovery pbft_recovery_shown(const struct pbft_recovery_report *r)
{
	return (struct pbft_nl_recovery){
		.state = r->state, .scheduled = r->scheduled, .seq = r->seq, .total = r->total,
		.checked = r->checked, .damaged = r->damaged, .repaired = r->repaired,
	};
}

/* The replicas' last reports, for free(), or NULL. They are asked for new ones. */
struct pbft_survey *pbft_backend_survey(struct pbft_backend *b);
/* Has any replica lately received a message from one of @voters? Also true if that is unknown. */
bool pbft_backend_heard(struct pbft_backend *b, u64 voters);

struct pbft_user_opts {
	const char *cluster_path, *key_path;
	int self;		/* -1: whose key it is */
	bool genesis;
	const char *journal;	/* NULL: none */
	u32 journal_mode;	/* enum pbft_journal_mode */
	u64 journal_size;	/* of a new one */
	bool lax_key;		/* a key file that others may read will do */
	u64 busy_poll;		/* ns */
	bool no_offload;	/* one packet for each datagram */
	u8 generation;		/* of our keys, if the database knows no later one */
};

/* Return 0, or -errno with a sentence in @err. */
int pbft_backend_user(struct pbft_backend **out, const struct pbft_user_opts *opts,
		      const struct pbft_cluster *cluster, const u8 key[32], char *err, size_t errlen);
int pbft_backend_kernel(struct pbft_backend **out, const char *name, char *err,
			size_t errlen);

#endif /* PBFT_PBFTD_APP_BACKEND_H */
