/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The invariant checker's record of everything that correct replicas have committed and voted
 * for, across crashes and restarts. checker.c maintains it, check.c checks messages and state
 * against it, and oracle.c checks NEW-VIEWs.
 */
#ifndef SIM_CHECKER_H
#define SIM_CHECKER_H

#include "../sim.h"

#define CHECKER_DIGESTS	24	/* max. digests remembered per sequence number */
#define CHECKER_TOUCHED	16
#define CHECKER_RING	512	/* sequence numbers per replica for which P and Q are kept */

struct checker_pp {
	struct pbft_digest d;
	u64 view;		/* highest view in which a correct replica pre-prepared d */
};

struct checker_bits {
	u64 known, value;
};

struct checker_span {		/* the batches from @first to before @end have these bits */
	u64 first, end;
	struct checker_bits bits;
};

struct checker_slot {		/* what is known about one sequence number */
	bool committed, applied, executed, checkpointed, locked;
	u32 first;		/* the replica that committed it first */
	struct pbft_digest d;
	struct pbft_digest chain;
	u64 time;
	u32 count;
	u64 results;		/* hash of the batch's results */
	/*
	 * In lock_view, so many correct replicas sent COMMIT for lock_d that they form a quorum
	 * with the Byzantine ones. No other batch may commit here.
	 */
	u64 lock_view;
	struct pbft_digest lock_d;
	struct pbft_digest ck;		/* digest of the checkpoint at this number */
	u64 ck_by;			/* correct replicas that took that checkpoint */
	struct checker_pp pp[CHECKER_DIGESTS];
	u32 pp_count;
	struct checker_bits registers[KV_KEYS];	/* after this batch */
};

enum checker_kind { CHECKER_Q, CHECKER_P, CHECKER_COMMITS, CHECKER_PREPARED };

struct checker_vote {
	u64 view, seq;
	u32 node;		/* id of the voter + 1; 0: the entry is free */
	u8 kind;
	u64 by;			/* for CHECKER_COMMITS: correct replicas that sent this COMMIT */
	struct pbft_digest d;
	/*
	 * The batch could have committed: @by plus the replicas that are or recently were Byzantine
	 * form a quorum.
	 */
	bool could;
};

struct checker_pq {		/* the P and Q entries that one replica should have at @seq */
	u64 seq;
	u32 memory;
	bool has_p, p_pruned;
	struct checker_pp p;
	struct checker_pp q[CHECKER_DIGESTS];
	u32 q_count;
	/* The replica has sent a vote for @seq, durable or not, most recently in @voted_view. */
	bool voted;
	u64 voted_view;
};

struct checker_apply {		/* a batch that the core has handed to the daemon */
	struct pbft_log_head head;
	u32 count;
};

#define CHECKER_VIEWS	64

struct checker_node {
	u64 vc_sent;		/* highest view of a VIEW-CHANGE sent, over all restarts */
	u64 voted_max;		/* highest slot voted on, over all restarts */
	u64 restart_view, restart_voted;	/* vc_sent and voted_max at the last restart */
	/* The replica knows all its earlier votes, because it is new or its journal is intact. */
	bool knows_votes;
	u64 vc_persisted, nv_persisted, h_persisted, ck_persisted, nv_entered;
	/*
	 * The replica's last durable EARLY record allows it to send votes before they are durable,
	 * in @early_view and up to sequence number @early_to.
	 */
	u64 early_view, early_to;
	/*
	 * When the replica left each recent view. left_to is the first view that it has not left.
	 */
	u64 left[CHECKER_VIEWS];
	u64 left_to;
	/* The core's values at the last check. They must not decrease until it restarts. */
	u64 view, h, exec, committed, checkpoint;
	bool pending;
	u64 proofs;		/* the core's counter cnt.proofs at the last check */
	/* Sequence numbers that may have committed since the last check. */
	u64 touched[CHECKER_TOUCHED];
	u32 touched_count;
	u64 apply_next;		/* the batch that the daemon must get next */
	struct pbft_digest apply_chain;
	u64 apply_time;
	/* Batch executed tentatively and not final yet; head.seq is 0 if there is none. */
	struct checker_apply ahead;
	u64 corrupt_seq;	/* the replica's application state was corrupt up to this batch */
	struct checker_pq *pq[CHECKER_RING];	/* allocated on demand */
};

struct checker_vc {		/* a VIEW-CHANGE that somebody sent */
	struct pbft_digest dv;
	u32 from;
	struct pbft_view_change *m;
};

struct checker {
	struct sim *sim;
	struct checker_slot *slots;
	u64 slot_count, highest;
	struct checker_span answered[KV_KEYS];	/* by the latest READ-REPLY for each key */
	struct checker_vote *votes;
	u32 vote_cap, vote_count;
	struct checker_node *nodes;
	struct checker_vc *vcs;
	u32 vc_count, vc_cap;
	bool corrupt_ever;	/* some daemon's state has been corrupted in this run */
};

struct checker_slot *checker_slot(struct checker *g, u64 seq);
struct checker_vote *checker_vote(struct checker *g, u32 node, u8 kind, u64 view, u64 seq);
struct checker_pq *checker_pq(struct checker *g, struct sim_node *node, u64 seq);

/* Functions of checker.c that check.c calls. */
void checker_preprepared(struct sim_node *node, u64 view, u64 seq,
			 const struct pbft_digest *d);
/* Record that @node has sent a PRE-PREPARE or PREPARE, whether that is durable or not. */
void checker_voted(struct sim_node *node, u64 view, u64 seq, const struct pbft_digest *d);
/* Has @node made its PRE-PREPARE or PREPARE for @d durable? */
bool checker_durable(struct sim_node *node, u64 view, u64 seq, const struct pbft_digest *d);
void checker_prepared(struct sim_node *node, u64 view, u64 seq,
		      const struct pbft_digest *d);
/*
 * A replica has committed @d at @seq, perhaps with old votes of a formerly Byzantine replica. If
 * those votes could have completed a quorum, record that only @d may commit at @seq.
 */
void checker_certificate(struct checker *g, u64 seq, const struct pbft_digest *d);
void checker_commit(struct sim_node *node, u64 view, u64 seq,
		    const struct pbft_digest *d);
void checker_vc_seen(struct checker *g, u32 from, const struct pbft_view_change *m);

/* check.c */
void check_committed(struct sim_node *node, u64 seq);
void check_send(struct sim_node *node, const struct pbft_out *out);
void check_apply(struct sim_node *node, const struct checker_apply *a);

/* check-reads.c */
void check_registers(struct sim_node *node);	/* after a final execution */
void check_read_reply(struct sim_node *node, const struct pbft_reply *m);

/* oracle.c */
void oracle_new_view(struct sim_node *node, const struct pbft_new_view *m);
void oracle_view_change(struct sim_node *node, const struct pbft_view_change *m);

/* Could the replica's state have been corrupt when it reported on @seq? */
static inline bool checker_maybe_corrupt(const struct checker *g, u32 node, u64 seq)
{
	return seq <= g->nodes[node].corrupt_seq && g->nodes[node].corrupt_seq;
}

static inline unsigned long long llu(u64 x)
{
	return x;
}

/* First bytes of a digest, as the transcript shows them. */
static inline u32 short_digest(const struct pbft_digest *d)
{
	return (u32)d->b[0] << 24 | d->b[1] << 16 | d->b[2] << 8 | d->b[3];
}

#endif /* SIM_CHECKER_H */
