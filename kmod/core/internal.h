/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The state of the core.
 *
 * The host, such as the kernel module, passes in messages, time and the application's answers by
 * the calls in core.h. Their handlers only store the new information, and set bits (triggers) that
 * say what has changed. triggers.c then runs the protocol steps that have become possible.
 *
 * Code in each directory calls only the directories above it in this list. scripts/layers.py checks
 * that.
 *
 *	base/		formats and pure functions; the only part that clients link
 *	state/		the replica's tables, without protocol logic
 *	protocol/	one part of the protocol in each file
 *	./		the entry points that hosts call
 *	journal/	for hosts: the write-ahead journal, and outputs that wait for it
 *	health/		for hosts: timings and REPORTs for operators
 */
#ifndef PBFT_CORE_INTERNAL_H
#define PBFT_CORE_INTERNAL_H

#include "core/state/app_state.h"
#include "core/state/batch.h"
#include "core/state/checkpoint.h"
#include "core/state/clients.h"
#include "core/state/disks.h"
#include "core/state/log.h"
#include "core/state/relay.h"
#include "core/state/restart.h"
#include "core/state/outbox.h"
#include "core/state/peers.h"
#include "core/protocol/protocol.h"
#include "triggers.h"
#include "core/state/views.h"
#include "core/base/quorum.h"

#define PBFT_CLIENT_BUCKETS	256

/* The most recent small result and its digest, cached to avoid hashing equal results again. */
struct pbft_known_result {
	bool known;
	u8 status;
	u8 len;
	u8 data[PBFT_REPLY_INLINE];
	struct pbft_digest digest;
};

struct pbft_core {
	struct pbft_config cfg;
	struct pbft_wire_id wire;
	struct pbft_voters voters;
	u32 n, self;
	u32 most_faulty;	/* maximum number of replicas that can be faulty at a time */
	u64 now;
	s64 wall_offset;
	bool stopped;
	const char *reason;
	u64 nonce;		/* nonce of the last query that we sent to peers */

	/*
	 * Message handlers set @triggers to say what has changed. triggers.c turns those bits into
	 * protocol steps to run.
	 */
	u32 triggers;		/* bits of enum pbft_trigger */
	u32 due;		/* bits of enum due: protocol steps that have yet to run */
	/*
	 * Range of sequence numbers whose PRE-PREPAREs we could not accept so far, and must check
	 * again.
	 */
	u64 held_from, held_to;
	u64 wanted_view;		/* the view that we want to change to; 0: none */
	const struct pbft_ck_claim *claimed;	/* the contents of the CHECKPOINT received last */

	/* The current view and view changes: views.c */
	u64 view;
	u32 primary;		/* the primary of @view */
	bool pending;		/* we have left the previous view and await the NEW-VIEW */
	u64 low;		/* the checkpoint from which @view starts */
	/* Each replica's latest VIEW-CHANGE, indexed by replica id. */
	struct pbft_vc_rec *vc;
	/*
	 * One entry per replica. It keeps the replica's VIEW-CHANGE for our view after a
	 * VIEW-CHANGE for a later view has replaced it in vc[].
	 */
	struct pbft_vc_rec *vc_kept;
	/* VIEW-CHANGE-ACKs, indexed by [sender of the VIEW-CHANGE][sender of the ack]. */
	struct pbft_ack_rec *acks;
	struct pbft_nv_rec nv;		/* NEW-VIEW that is being checked */
	struct pbft_nv_rec nv_in;	/* NEW-VIEW of the view that we entered last */
	/*
	 * The current NEW-VIEW (@nv_in) lists batches to propose again. We have pre-prepared them
	 * up to this sequence number.
	 */
	u64 nv_done;
	/* The last sequence number for which the current NEW-VIEW lists a batch. */
	u64 nv_max;
	/*
	 * As the new primary we have built the NEW-VIEW (@nv_in) but not sent it yet. We first have
	 * to pre-prepare all its batches.
	 */
	bool nv_unsent;
	u64 vc_timer;		/* when the view-change timer started; 0: it is stopped */
	u64 vc_resend;
	/* The last view that made progress. The timeout doubles with each view after it. */
	u64 v_progress;
	u64 entered;		/* when our view began */
	u32 view_batches;	/* non-null batches committed in this view */
	/* When we last accepted a PRE-PREPARE or restarted the wait for the primary's next one. */
	u64 primary_seen_at;

	/* Proposer rotation, in which replicas take turns to send PRE-PREPAREs: proposer.c */
	u32 proposer;		/* the replica that proposes next_seq */
	bool has_turns;		/* we may become the proposer in this view */
	u32 proposers_len;
	u8 proposers[PBFT_N_MAX];	/* the replicas that propose in this view, in order */

	/* The log: log.c */
	u64 h;
	/* The host has more input ready, so requests may be held back to share a batch. */
	bool burst;
	bool burst_waits;	/* requests are not proposed until pbft_burst_end() */
	/*
	 * Next sequence number to propose. Without proposer rotation it is valid only on the
	 * primary.
	 */
	u64 next_seq;
	u64 max_seen;		/* highest sequence number pre-prepared or committed */
	/* All batches up to here are prepared in this view, or covered by a stable checkpoint. */
	u64 prepared;
	u32 ring;		/* number of slots: 2L */
	struct pbft_slot *slots;
	struct pbft_digest *votes;	/* storage for the slots' prep, commit and proof arrays */
	struct pbft_copy *copies;	/* storage for the slots' prep_copy arrays */
	struct pbft_digest null_d;
	u32 held_count;
	u32 want_count;
	/* The limit on repeated FETCHes: see fetch_batch.c. */
	struct pbft_refetch {
		u64 since;	/* when this resend interval began */
		u32 left;	/* FETCHes that we may still repeat in it */
		u32 received;	/* missing batches that have arrived in it */
		u32 next;	/* index of the slot whose turn is next */
	} refetch;
	/* All batches up to here are committed, and we have their contents. */
	u64 last_committed;
	/* Once this many journal records are durable, so are all our votes up to last_committed. */
	u64 committed_after;
	u64 commit_progress;	/* when last_committed last moved */

	/* Checkpoints: checkpoint.c */
	/* Rows of @claims: L / K + 1 (log window L, checkpoint interval K). */
	u32 ck_ring;
	/*
	 * The CHECKPOINTs received within the log window (h, h + L]: ck_ring rows, each with one
	 * entry per replica.
	 */
	struct pbft_ck_claim *claims;
	/*
	 * CHECKPOINT messages above our log window, as a [2][n] array. For each replica we keep its
	 * highest one, and the highest one that it has flagged as stable.
	 */
	struct pbft_ck_claim *claims_high;
	struct pbft_ck_own *own;	/* our checkpoints, in ascending order */
	u32 own_count, own_cap;
	/*
	 * The last checkpoint for which we have proof that it is stable. It is below the low water
	 * mark h if a NEW-VIEW has raised h.
	 */
	struct pbft_ck_claim stable;

	/* The application's progress, and state transfer: app_state.c */
	bool bound;
	struct pbft_log_head delivered;	/* last batch passed to the application */
	struct pbft_log_head executed;	/* last batch that the application has executed */
	/*
	 * The last batch for which the application returned results. It can exceed executed.seq,
	 * because we ignore results if their batch has left the log or the application's state is
	 * damaged.
	 */
	u64 answered;
	struct pbft_tentative tentative;
	u64 read_floor;		/* READs are refused until this batch is executed: read.c */
	u64 restart_floor;	/* what a restart has raised read_floor to, or 0 */
	u64 app_progress;	/* when the application last answered */
	bool fetching;		/* a state transfer is in progress */
	bool repairing;		/* the transfer replaces a damaged state */
	bool fetch_asked;	/* we have emitted PBFT_OUT_FETCH_STATE for this transfer */
	/*
	 * When the state transfer began, and how long it may run before we fetch a newer checkpoint
	 * instead.
	 */
	u64 fetch_since, fetch_timeout;
	struct pbft_ck_claim fetch;
	/* When we first saw that peers have a checkpoint ahead of our log; 0: they have none. */
	u64 behind_since;

	/* Clients and their requests: clients.c, request_queue.c, reply.c */
	struct pbft_client *clients[PBFT_CLIENT_BUCKETS];
	u32 client_count;
	u32 pending_total;
	struct pbft_client_memory memory;
	/* Always empty: the table of each client that has none of its own. */
	struct pbft_pending no_pending[PBFT_CLIENT_WINDOW];
	struct pbft_known_result last_result;
	struct list_head waiting;
	struct pbft_schedule schedule;
	u64 wrong_macs_at;	/* when f + 1 NACKs last named a key */

	/*
	 * LOGGED replies tell a client that its request is committed, before it executes
	 * (logged.c). All fields are sequence numbers of batches.
	 */
	struct {
		/* The application has storage space for all batches up to here. */
		u64 space_until;
		/* The last batch with a request that asks for a reply on commit (LOGGED). */
		u64 asked;
		/*
		 * All LOGGED replies (sent on commit) that are due up to this batch have been sent.
		 */
		u64 scanned;
		/*
		 * All clients with requests up to this batch have got their LOGGED replies, so none
		 * of them waits for execution. This is only a hint.
		 */
		u64 all_replied;
		/* The last batch for which we sent a reply on commit (LOGGED); never decreases. */
		u64 highest_sent;
	} logged;
	/*
	 * READs that wait for a batch to execute (struct pbft_pending_read), in the order of those
	 * batches.
	 */
	struct list_head held_reads;

	/* Building batches as the proposer: propose.c */
	u64 last_pp;		/* when we last sent a new PRE-PREPARE */
	u64 loaded_until;	/* requests gather for the batches before this one: see propose.c */
	bool quorum_lost;
	/* Propose null batches up to here, because a replica has asked for a new checkpoint. */
	u64 pad_until;
	/* the requests picked for the batch that is being built */
	u32 picked;
	struct pbft_client *pick_client[PBFT_BATCH_MAX];
	struct pbft_pending *pick_req[PBFT_BATCH_MAX];
	struct pbft_digest pick_digest[PBFT_BATCH_MAX];

	/* Peers and retransmission: peers.h, status.c, vote_expiry.c */
	struct pbft_known_peer *peers;	/* what we know of each peer, indexed by replica id */
	u64 expired_at;		/* when we last scanned for expired votes */
	u64 status_at;		/* when we last sent our STATUS */
	u64 status_nonce;	/* the highest nonce in any STATUS of ours */
	/* When we last ignored a vote because it was for a future view or beyond our log window. */
	u64 dropped_at;
	bool status_soon;

	/* Recovery after a restart: early_vote.c, estimation.c, rollback_check.c, restore.c */
	struct pbft_early early;
	struct pbft_estimation estimation;
	struct pbft_rollback_state rollback;
	/*
	 * How many journal records this replica has ever emitted. Copies made by journal compaction
	 * do not count.
	 */
	u64 records;
	/* Journal records emitted since this core was created, including compaction's copies. */
	u64 persists;
	/*
	 * The number of journal records emitted (@persists) when our log window last moved. Replies
	 * to clients wait until those records are durable. After a restart, no client can thus have
	 * seen our result for a batch beyond the window that the journal records. read.c relies on
	 * this bound to decide when READs are safe to answer again.
	 */
	u64 window_at;
	/* Replies also wait for this many records, on which the commit of @executed rests. */
	u64 executed_after;
	u64 durable;		/* how many of the @persists the journal has written */
	bool restoring;		/* replaying the journal: outputs are suppressed */
	/* pbft_persist_all() is emitting the live journal records again, for a compaction. */
	bool again;
	/* During journal replay: none of our votes is missing from the records so far. */
	bool knows_votes;
	bool restored_state;	/* during replay: a record has changed the protocol state */
	bool skip_copy;		/* during replay: skip the records that compaction repeated */

	/* Planned hand-over to another proposer: handover.c */
	u64 stepped_down;	/* when we last stepped down as proposer at the host's request */
	u64 leaving_at;		/* when we announced that we are stopping */
	/*
	 * If so many peers leave our view that no quorum remains, pbft_follow_departed() requests a
	 * view change and counts it against each departed peer's rate limit on view changes. This
	 * is the last view that it requested, kept so that no view change is counted twice.
	 */
	u64 charged_view;

	/* The queue of outputs for the host: outbox.c */
	struct pbft_out *outbox;	/* ring buffer of out_cap entries */
	u32 out_cap, out_head, out_len;
	u32 out_reserve;	/* entries reserved for outputs that must not be lost */

	struct pbft_counters cnt;
	struct pbft_disks disks;
	struct pbft_pace pace;	/* the speed of peers and of the proposer: pace.c */
};

static inline void pbft_trigger(struct pbft_core *c, enum pbft_trigger what)
{
	c->triggers |= BIT(what);
}

static inline void pbft_send_client(struct pbft_core *c, u32 client, struct pbft_buf *buf)
{
	pbft_send_client_after(c, c->executed_after, client, buf);
}

/* Schedule another attempt to accept the deferred (held) PRE-PREPARE at @seq. */
static inline void pbft_trigger_held(struct pbft_core *c, u64 seq)
{
	c->held_from = min(c->held_from, seq);
	c->held_to = max(c->held_to, seq);
	pbft_trigger(c, PBFT_TRIGGER_HELD);
}

/*
 * Call when a request arrives, or an ENDORSE (a peer's report that a request's MAC is valid).
 * Recheck all PRE-PREPAREs that we could not accept yet, because they may have been waiting for
 * that message.
 */
static inline void pbft_trigger_request(struct pbft_core *c)
{
	c->held_from = 0;
	c->held_to = U64_MAX;
	pbft_trigger(c, PBFT_TRIGGER_REQUEST);
}

/*
 * The application has executed a batch. Set the trigger only if a delayed READ or a LOGGED reply is
 * waiting for execution. A LOGGED reply tells a client that its request is committed, and may be
 * sent only once execution is within a few batches of the request.
 */
static inline void pbft_trigger_executed(struct pbft_core *c)
{
	if (c->logged.scanned < c->logged.asked || !list_empty(&c->held_reads))
		pbft_trigger(c, PBFT_TRIGGER_EXECUTED);
}

/* Charge @bytes to the client's key, or refund them if they are negative. */
static inline void pbft_memory_charge(struct pbft_core *c, struct pbft_client *cl, int bytes)
{
	struct pbft_client_key *key = cl->key;

	c->memory.bytes += bytes;
	if (likely(max(key->bytes, key->bytes + bytes) <= c->memory.reserve))
		key->bytes += bytes;
	else
		pbft_memory_charge_large(c, key, bytes);
}

/* The primary of @view. */
static inline u32 pbft_primary(const struct pbft_core *c, u64 view)
{
	/* most callers ask about the current view, which needs no division */
	return view == c->view ? c->primary : view % c->n;
}

static inline bool pbft_is_primary(const struct pbft_core *c)
{
	return c->primary == c->self;
}

/* The replica that proposes @seq in our view. Its PRE-PREPARE counts as its vote. */
static inline u32 pbft_proposer(const struct pbft_core *c, u64 seq)
{
	if (likely(!c->cfg.turn) || c->pending || seq <= c->nv_max)
		return c->primary;
	return c->proposers[(seq - c->nv_max - 1) / (c->cfg.turn * c->cfg.k) % c->proposers_len];
}

/* Is this replica the current proposer? */
static inline bool pbft_proposes(const struct pbft_core *c)
{
	return c->proposer == c->self;
}

static inline u64 pbft_others(const struct pbft_core *c)
{
	return pbft_all_voters(&c->voters) & ~BIT_ULL(c->self);
}

static inline u64 pbft_high(const struct pbft_core *c)
{
	return c->h + c->cfg.l;
}

static inline bool pbft_in_window(const struct pbft_core *c, u64 seq)
{
	return seq > c->h && seq <= pbft_high(c);
}

/* The core's time never runs backwards, even if the host reads it on different CPUs. */
static inline void pbft_set_now(struct pbft_core *c, u64 now)
{
	if (now > c->now)
		c->now = now;
}

/* Our wall clock, in ns since the epoch. */
static inline u64 pbft_clock(const struct pbft_core *c)
{
	return c->now + c->wall_offset;
}

/* Return a new, non-zero nonce for a query to peers, so that old answers cannot be replayed. */
static inline u64 pbft_nonce(struct pbft_core *c)
{
	c->nonce += c->nonce == U64_MAX ? 2 : 1;
	return c->nonce;
}

/* Has less than @t passed since @since? False if @since is 0, which means never. */
static inline bool pbft_within(const struct pbft_core *c, u64 since, u64 t)
{
	return since && c->now - since < t;
}

/* Are two checkpoints due? Then nothing more executes until one of them is written. */
static inline bool pbft_two_are_unstable(const struct pbft_core *c)
{
	return c->last_committed >= c->h + 2 * c->cfg.k;
}

/* Return the client whose request timer expires first, or NULL. */
static inline struct pbft_client *pbft_oldest_waiting(const struct pbft_core *c)
{
	if (list_empty(&c->waiting))
		return NULL;
	return list_first_entry(&c->waiting, struct pbft_client, wait_node);
}

/*
 * Does a vote received at time @heard still count? Votes expire, because otherwise the votes of
 * replicas that were faulty at different times could add up to f + 1. Correct replicas retransmit
 * theirs.
 */
static inline bool pbft_vote_fresh(const struct pbft_core *c, u64 heard)
{
	return pbft_within(c, heard, c->cfg.t_max);
}

#endif /* PBFT_CORE_INTERNAL_H */
