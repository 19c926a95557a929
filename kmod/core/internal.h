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

/* A small result and its digest. */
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
	u32 most_faulty;	/* so many replicas can be faulty at a time */
	u64 now;
	s64 wall_offset;
	bool stopped;
	const char *reason;
	u64 nonce;		/* of the last question */

	/* settle.c */
	u32 news;		/* bits of enum pbft_trigger */
	u32 due;		/* what follows from it and has yet to be drawn */
	u64 held_from, held_to;	/* PRE-PREPAREs held here may have become acceptable */
	u64 wish;		/* we want to leave our view for this one; 0: no */
	const struct pbft_ck_claim *claimed;	/* last */

	/* views.c */
	u64 view;
	u32 primary;		/* ... of the view */
	bool pending;		/* we have left, and wait for it to begin */
	u64 low;		/* its base */
	struct pbft_vc_rec *vc;		/* [n], the latest of each */
	struct pbft_vc_rec *vc_kept;	/* [n], for our view, of who wants a later one */
	struct pbft_ack_rec *acks;	/* [origin][acker] */
	struct pbft_nv_rec nv;		/* NEW-VIEW that is being checked */
	struct pbft_nv_rec nv_in;	/* the one that we entered last */
	u64 nv_done;		/* its entries are taken up to here */
	u64 nv_max;		/* ... and this is its last */
	bool nv_unsent;		/* we made it, and have yet to take its entries */
	u64 vc_timer;		/* start of T(v); 0: it does not run */
	u64 vc_resend;
	u64 v_progress;		/* last view that worked: see deliver.c */
	u64 entered;		/* when our view began */
	u32 view_batches;	/* ordered in it, without null batches */
	u64 primary_life;	/* last sign of it */

	/* rota.c */
	u32 proposer;		/* of next_seq */
	bool has_turns;		/* we may come to propose in this view */
	u32 proposers_len;
	u8 proposers[PBFT_N_MAX];	/* who takes turns in this view, in their order */

	/* log.c */
	u64 h;
	bool burst;		/* the shell has more input at hand ... */
	bool burst_waits;	/* ... and requests wait for its end */
	u64 next_seq;		/* next to be proposed; without turns only the primary knows */
	u64 max_seen;		/* highest that was pre-prepared or committed */
	u64 prepared;		/* all up to here are, in this view, or stable */
	u32 ring;		/* slots: 2 L */
	struct pbft_slot *slots;
	struct pbft_digest *votes;	/* memory of prep, commit, proof */
	struct pbft_copy *copies;	/* ... and of prep_copy */
	struct pbft_digest null_d;
	u32 held_count;
	u32 want_count;
	u64 last_committed;	/* all up to here are, and their batches are here */
	u64 committed_after;	/* PERSISTs on which that rests: our own votes */
	u64 commit_progress;	/* when last_committed or h last moved */

	/* checkpoint.c */
	u32 ck_ring;		/* L / K + 1 */
	struct pbft_ck_claim *claims;	/* [ck_ring][n], within (h, h + L] */
	struct pbft_ck_claim *claims_high;	/* [2][n], above: highest, and highest stable */
	struct pbft_ck_own *own;	/* ascending */
	u32 own_count, own_cap;
	struct pbft_ck_claim stable;	/* proof of h, if we know its digest */

	/* app.c */
	bool bound;
	struct pbft_log_head delivered;	/* it was given all up to here */
	struct pbft_log_head executed;	/* ... and has answered */
	u64 answered;		/* executed.seq, unless the window has overtaken that */
	struct pbft_tentative ahead;
	u64 read_floor;		/* no state before this answers a READ: see read.c */
	u64 app_progress;	/* when it last answered */
	bool fetching;		/* a state ... */
	bool repairing;		/* ... for the one we have is wrong */
	bool fetch_asked;	/* the application knows */
	u64 fetch_since, fetch_patience;	/* ... since; and a newer state may wait so long */
	struct pbft_ck_claim fetch;
	u64 behind_since;	/* a certified checkpoint is ahead of us since; 0: none */

	/* client.c, waiting.c, reply.c */
	struct pbft_client *clients[PBFT_CLIENT_BUCKETS];
	u32 client_count;
	u32 pending_total;
	u64 client_memory;	/* bytes of requests that wait and replies that are kept */
	struct pbft_known_result last_result;
	struct list_head waiting;
	struct list_head proposable;

	/* logged.c, read.c; numbers of batches */
	struct {
		u64 room;	/* the application has promised room up to here */
		u64 asked;	/* the last one in which a client asks for LOGGED */
		u64 looked;	/* nothing is left to say up to here */
		u64 all_told;	/* nobody waits for a result up to here; only a hint */
		u64 said;	/* the highest for which we said it; it never falls */
	} logged;
	struct list_head held_reads;	/* struct pbft_reading, by floor */

	/* propose.c */
	u64 last_pp;		/* when it proposed last */
	bool quorum_lost;
	u64 pad_until;		/* null batches, up to here */
	/* what the batch in the making takes */
	u32 picked;
	struct pbft_client *pick_client[PBFT_BATCH_MAX];
	struct pbft_pending *pick_req[PBFT_BATCH_MAX];
	struct pbft_digest pick_digest[PBFT_BATCH_MAX];

	/* peers.h, status.c, words.c */
	struct pbft_known_peer *peers;	/* [n] */
	u64 words_at;		/* when others' words were looked through last */
	u64 status_at;		/* when STATUS was sent last */
	u64 dropped_at;		/* when a vote last came too early to be kept */
	bool status_soon;

	/* early.c, amnesia.c, witness.c, restore.c */
	struct pbft_early early;
	struct pbft_estimation estimation;
	struct pbft_witnesses witnesses;
	u64 records;		/* that came out, without those said again */
	u64 persists;		/* ... with those, in this life */
	u64 window_at;		/* the one that tells where our window is */
	bool restoring;		/* nothing comes out: it was said before */
	bool again;		/* what is persisted was persisted before */
	bool remembers;		/* restoring: no promise is missing so far */
	bool restored_state;	/* restoring: a record has changed the protocol state */
	bool skip_copy;		/* restoring: the current copy repeats that state */

	/* outbox.c */
	struct pbft_out *outbox;	/* a ring */
	u32 out_cap, out_head, out_len;
	u32 out_reserve;	/* places kept free of SENDs, for what must not be lost */

	struct pbft_counters cnt;
};

static inline void pbft_trigger(struct pbft_core *c, enum pbft_trigger what)
{
	c->news |= BIT(what);
}

/* The PRE-PREPARE that is held at @seq may have become acceptable. */
static inline void pbft_trigger_held(struct pbft_core *c, u64 seq)
{
	c->held_from = min(c->held_from, seq);
	c->held_to = max(c->held_to, seq);
	pbft_trigger(c, PBFT_TRIGGER_HELD);
}

/* A request has come, or a replica's word for one: each PRE-PREPARE may have waited for it. */
static inline void pbft_trigger_request(struct pbft_core *c)
{
	c->held_from = 0;
	c->held_to = U64_MAX;
	pbft_trigger(c, PBFT_TRIGGER_REQUEST);
}

/* The application has answered a batch. That is news only if somebody waits for it. */
static inline void pbft_trigger_executed(struct pbft_core *c)
{
	if (c->logged.looked < c->logged.asked || !list_empty(&c->held_reads))
		pbft_trigger(c, PBFT_TRIGGER_EXECUTED);
}

/* The primary of @view. */
static inline u32 pbft_primary(const struct pbft_core *c, u64 view)
{
	/* nearly always asked of the current one: a division saved */
	return view == c->view ? c->primary : view % c->n;
}

static inline bool pbft_is_primary(const struct pbft_core *c)
{
	return c->primary == c->self;
}

/* Who proposes @seq in our view. Its PRE-PREPARE is its vote. */
static inline u32 pbft_proposer(const struct pbft_core *c, u64 seq)
{
	if (likely(!c->cfg.turn) || c->pending || seq <= c->nv_max)
		return c->primary;
	return c->proposers[(seq - c->nv_max - 1) / (c->cfg.turn * c->cfg.k) % c->proposers_len];
}

/* Is it our turn? */
static inline bool pbft_proposes(const struct pbft_core *c)
{
	return c->proposer == c->self;
}

static inline u64 pbft_others(const struct pbft_core *c)
{
	return pbft_everybody(&c->voters) & ~BIT_ULL(c->self);
}

static inline u64 pbft_high(const struct pbft_core *c)
{
	return c->h + c->cfg.l;
}

static inline bool pbft_in_window(const struct pbft_core *c, u64 seq)
{
	return seq > c->h && seq <= pbft_high(c);
}

/* Time never runs backwards for the core, whatever the shells' CPUs say. */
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

/* For a question: who has not heard it cannot answer. Never 0. */
static inline u64 pbft_nonce(struct pbft_core *c)
{
	c->nonce += c->nonce == U64_MAX ? 2 : 1;
	return c->nonce;
}

/* Has less than @t passed since @since? 0: it never was. */
static inline bool pbft_within(const struct pbft_core *c, u64 since, u64 t)
{
	return since && c->now - since < t;
}

/*
 * What one replica says does not count for ever. It may have been faulty when it said so. If
 * another one is faulty by now, f + 1 would have said the same. True words are said again.
 */
static inline bool pbft_counts(const struct pbft_core *c, u64 heard)
{
	return pbft_within(c, heard, c->cfg.t_max);
}

#endif /* PBFT_CORE_INTERNAL_H */
