/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The state of the core.
 *
 * Messages, time and the application's answers enter by the calls in core.h. A handler only stores
 * what is new and sets trigger bits; triggers.c then runs the protocol steps that those enable.
 * Each directory calls only those before it in this list, which scripts/layers.py checks:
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
#include "core/state/log.h"
#include "core/state/restart.h"
#include "core/state/outbox.h"
#include "core/state/peers.h"
#include "core/protocol/protocol.h"
#include "triggers.h"
#include "core/state/views.h"
#include "core/base/quorum.h"

#define PBFT_CLIENT_BUCKETS	256

/* The most recent small result, cached together with its digest. */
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
	u64 nonce;		/* of the last query */

	/* triggers.c */
	u32 triggers;		/* bits of enum pbft_trigger */
	u32 due;		/* bits of enum due: steps that have yet to run */
	u64 held_from, held_to;	/* sequence numbers whose waiting PRE-PREPAREs must be rechecked */
	u64 wanted_view;		/* the view that we want to change to; 0: none */
	const struct pbft_ck_claim *claimed;	/* the contents of the CHECKPOINT received last */

	/* views.c */
	u64 view;
	u32 primary;		/* of that view */
	bool pending;		/* we have left the previous view and await the NEW-VIEW */
	u64 low;		/* base checkpoint of the view */
	struct pbft_vc_rec *vc;		/* [n], each replica's latest VIEW-CHANGE */
	struct pbft_vc_rec *vc_kept;	/* [n], the one for our view, if vc[] has a later one */
	struct pbft_ack_rec *acks;	/* [origin][acker] */
	struct pbft_nv_rec nv;		/* NEW-VIEW that is being checked */
	struct pbft_nv_rec nv_in;	/* NEW-VIEW of the view that we entered last */
	u64 nv_done;		/* entries of nv_in are pre-prepared up to here */
	u64 nv_max;		/* sequence number of the last entry of nv_in */
	/* we built nv_in, and will send it once we have pre-prepared the batches that it lists */
	bool nv_unsent;
	u64 vc_timer;		/* when the view-change timer started; 0: it is stopped */
	u64 vc_resend;
	u64 v_progress;		/* last view that reset the timeout back-off: see deliver.c */
	u64 entered;		/* when our view began */
	u32 view_batches;	/* non-null batches committed in this view */
	u64 primary_seen_at;	/* when the primary last showed that it is alive */

	/* proposer.c */
	u32 proposer;		/* the replica that proposes next_seq */
	bool has_turns;		/* we may become the proposer in this view */
	u32 proposers_len;
	u8 proposers[PBFT_N_MAX];	/* the proposer rotation of this view */

	/* log.c */
	u64 h;
	bool burst;		/* the host has more input ready */
	bool burst_waits;	/* requests are not proposed until pbft_burst_end() */
	u64 next_seq;		/* next to propose; without rotation, valid only on the primary */
	u64 max_seen;		/* highest sequence number pre-prepared or committed */
	u64 prepared;		/* all up to here are prepared in this view, or stable */
	u32 ring;		/* number of slots: 2L */
	struct pbft_slot *slots;
	struct pbft_digest *votes;	/* storage for the slots' prep, commit and proof arrays */
	struct pbft_copy *copies;	/* storage for the slots' prep_copy arrays */
	struct pbft_digest null_d;
	u32 held_count;
	u32 want_count;
	u64 last_committed;	/* all up to here are committed, and we have their batches */
	/* our votes up to last_committed are durable once this many journal records are */
	u64 committed_after;
	u64 commit_progress;	/* when last_committed or h last moved */

	/* checkpoint.c */
	u32 ck_ring;		/* L / K + 1 */
	struct pbft_ck_claim *claims;	/* [ck_ring][n], within (h, h + L] */
	/* [2][n], above the window: each replica's highest claim, and its highest stable claim */
	struct pbft_ck_claim *claims_high;
	struct pbft_ck_own *own;	/* our checkpoints, in ascending order */
	u32 own_count, own_cap;
	struct pbft_ck_claim stable;	/* the last checkpoint proven stable; may be below h */

	/* app_state.c */
	bool bound;
	struct pbft_log_head delivered;	/* last batch passed to the application */
	struct pbft_log_head executed;	/* last batch that it reported as executed */
	/*
	 * The last batch for which the application returned results. It exceeds executed.seq if we
	 * ignored results, because the log had already dropped their batch or the state is damaged.
	 */
	u64 answered;
	struct pbft_tentative ahead;
	u64 read_floor;		/* READs are refused until this is executed: read.c */
	u64 app_progress;	/* when the application last answered */
	bool fetching;		/* a state transfer is in progress */
	bool repairing;		/* the transfer replaces a damaged state */
	bool fetch_asked;	/* the application has been asked to fetch */
	/* when the fetch was requested, and the timeout until we try a newer checkpoint */
	u64 fetch_since, fetch_timeout;
	struct pbft_ck_claim fetch;
	/* since when peers have had a checkpoint ahead of us; 0: none has */
	u64 behind_since;

	/* clients.c, request_queue.c, reply.c */
	struct pbft_client *clients[PBFT_CLIENT_BUCKETS];
	u32 client_count;
	u32 pending_total;
	u64 client_memory;	/* bytes of pending requests and cached replies */
	struct pbft_known_result last_result;
	struct list_head waiting;
	struct list_head proposable;

	/* logged.c, read.c; all fields are sequence numbers */
	struct {
		u64 room;	/* the application guarantees space up to here */
		u64 asked;	/* last batch with a request that asks for a LOGGED reply */
		u64 looked;	/* no LOGGED reply remains to be sent up to here */
		u64 all_replied;	/* no client waits for a result up to here; only a hint */
		u64 highest_sent;	/* last batch with a LOGGED reply; never decreases */
	} logged;
	struct list_head held_reads;	/* struct pbft_pending_read, sorted by floor */

	/* propose.c */
	u64 last_pp;		/* when we last proposed */
	bool quorum_lost;
	u64 pad_until;		/* pad the log with null batches up to here */
	/* the requests picked for the batch that is being built */
	u32 picked;
	struct pbft_client *pick_client[PBFT_BATCH_MAX];
	struct pbft_pending *pick_req[PBFT_BATCH_MAX];
	struct pbft_digest pick_digest[PBFT_BATCH_MAX];

	/* peers.h, status.c, vote_expiry.c */
	struct pbft_known_peer *peers;	/* [n] */
	u64 expired_at;		/* when old votes were last expired */
	u64 status_at;		/* when STATUS was sent last */
	u64 status_nonce;	/* the nonce of that STATUS */
	u64 dropped_at;		/* when we last dropped a vote ahead of our view or window */
	bool status_soon;

	/* early_vote.c, estimation.c, rollback_check.c, restore.c */
	struct pbft_early early;
	struct pbft_estimation estimation;
	struct pbft_rollback_state rollback;
	u64 records;		/* journal records emitted, without compaction copies */
	u64 persists;		/* PERSISTs since this core was created, copies included */
	u64 window_at;		/* value of @persists at the record of our current window */
	bool restoring;		/* replaying the journal: outputs are suppressed */
	bool again;		/* inside pbft_persist_all(): records are copies */
	bool remembers;		/* during replay: no vote is missing so far */
	bool restored_state;	/* during replay: a record has changed the protocol state */
	bool skip_copy;		/* during replay: skip the records that compaction repeated */

	/* handover.c */
	u64 stepped_down;	/* when we last left a view as its proposer, on request */
	u64 leaving_at;		/* when we announced that we are stopping */

	/* outbox.c */
	struct pbft_out *outbox;	/* a ring */
	u32 out_cap, out_head, out_len;
	u32 out_reserve;	/* entries reserved for outputs that must not be lost */

	struct pbft_counters cnt;
};

static inline void pbft_trigger(struct pbft_core *c, enum pbft_trigger what)
{
	c->triggers |= BIT(what);
}

/* The PRE-PREPARE at @seq, which we could not accept so far, may have become acceptable. */
static inline void pbft_trigger_held(struct pbft_core *c, u64 seq)
{
	c->held_from = min(c->held_from, seq);
	c->held_to = max(c->held_to, seq);
	pbft_trigger(c, PBFT_TRIGGER_HELD);
}

/* A request or an endorsement has arrived. Any held PRE-PREPARE may have waited for it. */
static inline void pbft_trigger_request(struct pbft_core *c)
{
	c->held_from = 0;
	c->held_to = U64_MAX;
	pbft_trigger(c, PBFT_TRIGGER_REQUEST);
}

/*
 * The application has executed a batch. That matters only if LOGGED replies remain to be sent,
 * because they may run only a few batches ahead of execution, or if READs wait for a batch.
 */
static inline void pbft_trigger_executed(struct pbft_core *c)
{
	if (c->logged.looked < c->logged.asked || !list_empty(&c->held_reads))
		pbft_trigger(c, PBFT_TRIGGER_EXECUTED);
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

/* A fresh nonce, so that only a replica that received the query can answer it. Never 0. */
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
