/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The core: PBFT as one pure state machine. Shells need no other header of it.
 *
 * Messages, time and the application's answers go in by the functions below. What the core
 * wants done comes out of pbft_ready(). It has no socket, clock, key, lock or thread. A shell
 * makes one call at a time on a core, in the kernel under a spinlock, and every call returns
 * without sleeping. The same inputs give the same outputs, byte for byte.
 *
 * Times are nanoseconds. @now is monotonic and need not start at zero.
 */
#ifndef PBFT_CORE_CORE_H
#define PBFT_CORE_CORE_H

#include "core/base/types.h"
#include "core/base/buf.h"
#include "core/base/wire.h"

struct pbft_core;
struct pbft_out;

/* Defaults and limits stand in config.c, which also checks them. */
struct pbft_config {
	u64 cluster;		/* the same on every replica and client */
	u32 epoch;
	u32 n, f, self;		/* n >= 3f + 1, but see the last two; self < n */
	u32 k;			/* checkpoint interval, sequence numbers */
	u32 l;			/* window; a multiple of k, at least 2k */
	u32 pipeline;		/* batches the primary keeps in flight */
	u32 batch_max;		/* requests in one batch */
	u32 batch_bytes;	/* bytes of requests inline in one batch */
	u32 inline_max;		/* larger operations travel apart from the batch, bytes */
	u32 clients_max;	/* clients that may be registered */
	bool genesis;		/* this cluster has never run before: no votes to remember */
	bool restore;		/* what was promised follows by pbft_restore() */
	bool journal;		/* PBFT_OUT_PERSIST is wanted; by default it is */
	bool early;		/* ... and votes may leave before they are on record: early.c */
	u64 random;		/* that nobody could foresee: answers to an earlier life are void */
	u64 t_base;		/* first request and view-change timeout, ns */
	u64 t_max;		/* no timeout grows beyond this */
	u64 t_status;		/* STATUS interval */
	u64 t_heartbeat;	/* an idle primary orders a null batch this often */
	u64 t_resend;		/* least time between two copies of one message to one peer */
	u64 t_rejoin;		/* least time between view changes granted to a rejoining peer */
	u64 clock_skew;		/* accepted |proposed - local| time, ns; 0: any */
	u32 read_only;		/* 1: READs are answered; then clients wait for q replies */
	u32 turn;		/* checkpoint intervals until another one proposes; 0: never */
	u32 crash_only;		/* 1: no replica lies, and n >= 2f + 1 will do */
	u32 weight[PBFT_N_MAX];	/* by id, 0 stands for 1; f is a weight as well */
};

#define PBFT_WEIGHT_MAX	10000000

/* Fill in every field but cluster, epoch, n, f, self with its default. */
void pbft_config_default(struct pbft_config *cfg);

/**
 * pbft_config_check() - is this a configuration the core can run?
 * @cfg: wholly filled in
 * Return: NULL, or a sentence that names the field at fault.
 */
const char *pbft_config_check(const struct pbft_config *cfg);

/*
 * Most bytes of a batch with all its requests, however they travel: the batch size, or one
 * request that is longer. A journal may have to hold a window of such batches.
 */
u32 pbft_batch_limit(const struct pbft_config *cfg);

/* Upper bound of the memory one core may hold, in bytes. */
u64 pbft_config_memory(const struct pbft_config *cfg);

/**
 * pbft_core_create() - a replica at sequence number 0 and view 0
 * @now: ns, of the clock that all calls use
 * @cfg: checked by pbft_config_check(); copied
 *
 * With cfg->genesis the replica votes at once. With cfg->restore it is told
 * what it promised in an earlier life, and is of no use before pbft_restored().
 * With neither it has forgotten: it stays mute until the estimation of its
 * peers' checkpoints and views makes voting safe (Castro and Liskov 2002,
 * section 4.3.2), by itself and however long that takes.
 *
 * Context: process, may sleep. Return: NULL when memory is short.
 */
struct pbft_core *pbft_core_create(const struct pbft_config *cfg, u64 now);
void pbft_core_destroy(struct pbft_core *core);

/*
 * Clients. The shell refuses unknown ones, for it has the keys. Context: any, under the shell's
 * lock once the core is shared.
 */
int pbft_client_add(struct pbft_core *core, u32 id);	/* -EEXIST, -ENOSPC, -ENOMEM */
void pbft_client_del(struct pbft_core *core, u32 id);

/* Wall clock minus monotonic clock, ns: what the primary proposes as time. */
void pbft_set_wall_offset(struct pbft_core *core, s64 offset);

/* A place in the log; of an application: what its state includes. */
struct pbft_log_head {
	u64 seq;
	u64 time;			/* agreed time of that batch, ns since the epoch */
	struct pbft_digest chain;	/* chain_0 is all zero */
};

/* ---- an earlier life ------------------------------------------------- */

/* What PBFT_OUT_PERSIST once said. */
struct pbft_record {
	u8 code;		/* enum pbft_persist */
	bool again;		/* by pbft_persist_all() */
	u64 view;
	struct pbft_log_head head;
	struct pbft_digest digest;
	struct pbft_buf *buf;	/* PRE_PREPARED: the BATCH; else as in pbft_out */
};

/**
 * pbft_restore() - remember one record, oldest first
 * @core: new, created with cfg->restore
 * @rec: what was persisted; not kept
 *
 * After pbft_core_create() with cfg->restore, before anything else. Nothing
 * comes out of pbft_ready() for it. The core takes its own reference on buf.
 *
 * Return: 0; -EBADMSG: no core of this configuration said this; -ENOMEM: some of
 * it is not remembered. The core is then to be destroyed.
 */
int pbft_restore(struct pbft_core *core, const struct pbft_record *rec);

/**
 * pbft_restored() - all there is has been told: resume
 * @core: told by pbft_restore()
 * @now: ns
 *
 * In the same view, with the same promises, as soon as a quorum, itself included, has
 * confirmed that there were no others: the records may be an old copy. If they do not
 * say that the replica remembered everything when they end, or others say that there is
 * more, it goes on as one that has forgotten.
 */
void pbft_restored(struct pbft_core *core, u64 now);

/*
 * The memory of a core that runs may have become an old one, by hibernation for example. The
 * core then asks the others like one that has been restored, and promises nothing until a
 * quorum has confirmed its memory. Tell it the time of day first: pbft_set_wall_offset().
 */
void pbft_doubt(struct pbft_core *core, u64 now);

/* Is everything promised on record, if all that was persisted is? */
bool pbft_remembers(const struct pbft_core *core);

/**
 * pbft_persist_all() - PERSIST everything that must not be forgotten, once more
 * @core: whose outbox then holds the records
 *
 * What was persisted before is not needed once this is durable. The outbox must
 * be empty before, which makes room for it.
 */
void pbft_persist_all(struct pbft_core *core);

/* What the shell found out about the authentication of one message. */
struct pbft_verdict {
	/*
	 * The inner messages (pbft_inner_first()) whose authenticator entry for
	 * this replica holds, by index.
	 */
	DECLARE_BITMAP(inner_ok, PBFT_BATCH_MAX);
};

/* One message, authentic from its sender and passed by pbft_wire_check(). */
struct pbft_packet {
	const void *data;	/* 8-byte aligned */
	u32 len;		/* authentication included */
	struct pbft_head head;
	struct pbft_buf *buf;	/* holds @data from its start; needed if pbft_wire_retained() */
};

/**
 * pbft_step() - one authenticated message
 * @core: the replica
 * @now: ns
 * @pkt: the message; its data is read during the call only
 * @verdict: for messages that carry others; may be NULL otherwise
 *
 * The core takes its own references on pkt->buf where it keeps it.
 * Context: any, under the shell's lock.
 */
void pbft_step(struct pbft_core *core, u64 now, const struct pbft_packet *pkt,
	       const struct pbft_verdict *verdict);

/* What votes are not needed for any more, as far as a shell last looked. */
struct pbft_vote_marks {
	u64 view;
	u64 prepared;		/* in @view, like all before it */
	u64 committed;		/* and here, like all before it */
};

/* Context: under the shell's lock; others may read *@at meanwhile. */
void pbft_vote_marks_get(const struct pbft_core *core, struct pbft_vote_marks *at);

/**
 * pbft_vote_late() - is this a PREPARE or COMMIT that could change nothing?
 * @at: by pbft_vote_marks_get(), however long ago; may be written meanwhile
 * @head: of a message that need not be authentic
 *
 * Once a certificate is complete the remaining votes prove nothing more, and a
 * shell may drop them before it looks at their MACs. Safe whatever the answer:
 * a vote taken for late by mistake is lost like any message, and repeated when
 * this replica's STATUS shows that it is missed.
 *
 * Context: any, no lock.
 */
bool pbft_vote_late(const struct pbft_vote_marks *at, const struct pbft_head *head);

/*
 * A shell may say that input comes in a burst. Requests then gather while a batch is in flight.
 * It must end the burst when it has no more input at hand, unless nothing waits for that.
 */
void pbft_burst_begins(struct pbft_core *core);
bool pbft_burst_waits(const struct pbft_core *core);
void pbft_burst_ends(struct pbft_core *core, u64 now);

/* Time passes. Calling early or often is harmless. */
void pbft_tick(struct pbft_core *core, u64 now);

/*
 * When the core next wants pbft_tick(). That is always after the last call into the core. So a
 * shell keeps the earliest answer since its last tick: else steady input stops all timers.
 */
u64 pbft_next_deadline(const struct pbft_core *core);

/* ---- the application side ------------------------------------------- */

/**
 * pbft_bind() - an application takes over, with its state at @head
 * @core: the replica
 * @now: ns
 * @head: where that state stands
 *
 * Batches after head->seq follow as PBFT_OUT_APPLY, after a SNAPSHOT if that is a
 * checkpoint. Every APPLY handed out before and not yet answered is void; so are
 * snapshots asked for. Copies of earlier states may be gone: nothing rests on them.
 *
 * Return: 0; -EEXIST: bound already; -ESTALE: genesis, but the application has
 * lived before; -EBADMSG: the log's chain at head->seq is another one (state
 * and cluster do not belong together).
 */
int pbft_bind(struct pbft_core *core, u64 now, const struct pbft_log_head *head);
void pbft_unbind(struct pbft_core *core);

/**
 * pbft_allow_tentative() - the application that is bound can undo a batch
 * @core: the replica
 *
 * From now until it is unbound it gets a batch as soon as that is prepared and all
 * before it are committed, by PBFT_OUT_TENTATIVE, and clients have their results a
 * message earlier. Such a batch is final when APPLY, TENTATIVE, SNAPSHOT or
 * FETCH_STATE follows; UNDO takes it back. Until either it must not outlive the
 * application: who binds anew stands where it stood before.
 */
void pbft_allow_tentative(struct pbft_core *core);

/**
 * pbft_allow_logged() - the application has room for what the next batches bring
 * @core: the replica
 * @room: it refuses nothing for lack of room up to this batch, whatever the batches hold
 *
 * Call it right before pbft_executed(). The promise covers the batch that is answered there, and
 * must hold even if that batch is undone. Clients hear LOGGED only for batches that it covers.
 * It replaces the one before. It ends with the binding, and when a state is installed.
 */
void pbft_allow_logged(struct pbft_core *core, u64 room);

/**
 * pbft_app_awaited() - should the application execute its batches at once?
 * @core: the replica
 *
 * Return: false if they are few, all their clients have heard LOGGED, and no READ waits. The
 * shell may then let the application rest for some milliseconds. Any input may change this.
 */
bool pbft_app_awaited(const struct pbft_core *core);

/* With window @l, LOGGED is said of at most so many batches beyond the last that was answered. */
static inline u32 pbft_logged_lead(u32 l)
{
	return max(l / 8, 1u);
}

struct pbft_result {
	u8 status;		/* enum pbft_reply_status */
	u32 len;		/* <= PBFT_OP_MAX */
	const void *data;
};

/**
 * pbft_executed() - the application executed the batch at @seq
 * @core: the replica
 * @now: ns
 * @seq: of the batch
 * @count: requests in it
 * @results: one for each request of the batch, in order
 *
 * In the order of APPLY and TENTATIVE, each once, also if it is to be undone.
 * Return: 0; -EINVAL for anything else: the shell stops the instance with pbft_stop().
 */
int pbft_executed(struct pbft_core *core, u64 now, u64 seq,
		  const struct pbft_result *results, u32 count);

/* Answers PBFT_OUT_SNAPSHOT: the digest of the state after @seq. */
int pbft_checkpointed(struct pbft_core *core, u64 now, u64 seq,
		      const struct pbft_digest *app);

/* Answers PBFT_OUT_FETCH_STATE: the state certified for @seq is installed. */
int pbft_state_installed(struct pbft_core *core, u64 now, u64 seq,
			 const struct pbft_digest *app);

/**
 * struct pbft_read - what PBFT_OUT_READ asks of the application
 * @client: whose
 * @owed: not an operation: the result is wanted that is stored for operation @t of
 *	@session, which may have been executed elsewhere
 * @session: the client's
 * @t: number of the read; if @owed of the operation
 * @op: to be answered from the state as it is, which must not change
 * @op_len: bytes
 */
struct pbft_read {
	u32 client;
	bool owed;
	u64 session, t;
	const void *op;
	u32 op_len;
};

/**
 * struct pbft_read_answer - what the application answers
 * @seq: its state is that after this batch
 * @since: the result has been the same in every state from this one on
 * @res: NULL: there is none, or the operation is not one that only reads
 * @digest: NULL, or pbft_result_digest() of @res
 */
struct pbft_read_answer {
	u64 seq, since;
	const struct pbft_result *res;
	const struct pbft_digest *digest;
};

void pbft_out_read(const struct pbft_out *out, struct pbft_read *read);
/* Would a client get an answer that comes from the state after batch @seq? */
bool pbft_reads_from(const struct pbft_core *core, u64 seq);

/**
 * pbft_read_done() - answers PBFT_OUT_READ
 * @core: the replica
 * @now: ns
 * @read: what was asked; its operation is not looked at
 * @ans: the answer
 *
 * After the answers to all batches that the state includes. Not answering is
 * allowed: the client will have it ordered. An answer that nobody waits for any
 * more is ignored. Return: 0, or -EINVAL for what no state can answer.
 */
int pbft_read_done(struct pbft_core *core, u64 now, const struct pbft_read *read,
		   const struct pbft_read_answer *ans);

/* Stop for good, for a reason a person can read (kept by pointer). */
void pbft_stop(struct pbft_core *core, const char *reason);

/* ---- batches, as the application sees them --------------------------- */

struct pbft_batch;

struct pbft_batch_req {
	u32 client;
	u64 session;
	u64 t;
	u8 flags;
	const void *op;
	u32 op_len;
	struct pbft_digest digest;
};

u32 pbft_batch_count(const struct pbft_batch *batch);
void pbft_batch_req(const struct pbft_batch *batch, u32 i,
		    struct pbft_batch_req *out);
struct pbft_batch *pbft_batch_get(struct pbft_batch *batch);
/* Any context, no lock needed: the count is atomic. NULL is allowed. */
void pbft_batch_put(struct pbft_batch *batch);

/* ---- the outbox ------------------------------------------------------- */

enum pbft_out_type {
	PBFT_OUT_SEND,		/* buf to the replicas in @to, or to @client */
	PBFT_OUT_APPLY,		/* execute batch at head.seq (NULL batch: null) */
	PBFT_OUT_SNAPSHOT,	/* state digest after head.seq; a copy of that state is to stay */
	PBFT_OUT_DISCARD,	/* copies of states before head.seq are not needed any more */
	PBFT_OUT_FETCH_STATE,	/* get the state @digest at head.seq from the replicas in @to */
	PBFT_OUT_PERSIST,	/* to be durable before what comes "after" it */
	PBFT_OUT_EVENT,
	PBFT_OUT_READ,		/* see pbft_out_read(); may be lost */
	PBFT_OUT_TENTATIVE,	/* as APPLY, but it may have to be undone */
	PBFT_OUT_UNDO,		/* the batch at head.seq, the last one and tentative */
};

enum pbft_persist {
	PBFT_REC_PRE_PREPARED,	/* Q: head.seq, view, digest, batch */
	PBFT_REC_PREPARED,	/* P: head.seq, view, digest */
	PBFT_REC_VIEW_CHANGE,	/* view, pending from here; buf: the VIEW-CHANGE, or NULL */
	PBFT_REC_NEW_VIEW,	/* view entered; buf: the NEW-VIEW, or a RELAY of it */
	PBFT_REC_CHECKPOINT,	/* own checkpoint at head, digest of the state */
	PBFT_REC_BASE,		/* others' word for checkpoint head.seq, digest D_ck */
	PBFT_REC_STABLE,	/* h = head.seq, proven for head and the state's digest */
	PBFT_REC_RAISED,	/* h = head.seq, by the word of others */
	PBFT_REC_REMEMBERS,	/* all promises up to here are on record */
	PBFT_REC_FORGOT,	/* there were promises that are not */
	PBFT_REC_EARLY,		/* votes in view may leave early up to head.seq; 0: none has */
	PBFT_REC_LOST,		/* a crash may have lost some in view, head.time to head.seq */
	PBFT_REC_MAX
};

enum pbft_event {
	PBFT_EV_VIEW_CHANGE,	/* left for view, pending */
	PBFT_EV_NEW_VIEW,	/* entered view */
	PBFT_EV_STABLE,		/* head.seq stable */
	PBFT_EV_QUORUM_LOST,	/* primary: its batches do not commit */
	PBFT_EV_BEHIND,		/* state transfer needed to head.seq */
	PBFT_EV_SYNCED,		/* state transfer to head.seq done */
	PBFT_EV_RECOVERED,	/* amnesia over: votes again */
	PBFT_EV_EVIDENCE,	/* replica @client is provably faulty: two votes */
	PBFT_EV_FORGOT,		/* others heard promises that are not on record */
	PBFT_EV_STOPPED,	/* pbft_status.reason says why */
	PBFT_EV_DIFFERS,	/* replica @client has other settings: pbft_differs() */
	PBFT_EV_MAX
};

struct pbft_out {
	u8 type;		/* enum pbft_out_type */
	u8 auth;		/* SEND: enum pbft_auth to append; SEND gives header and body */
	u8 code;		/* enum pbft_persist or pbft_event */
	bool again;		/* PERSIST: by pbft_persist_all() */
	u32 client;		/* SEND: client id, or 0 for replicas; READ: whose */
	u64 after;		/* so many PERSISTs, since the core began, are durable first */
	u64 to;			/* SEND, FETCH_STATE: set of replicas, never self */
	u64 view;
	struct pbft_log_head head;	/* APPLY, TENTATIVE: including this batch */
	struct pbft_digest digest;
	struct pbft_buf *buf;	/* reference passes to the shell */
	struct pbft_batch *batch;	/* reference passes to the shell */
};

/* A PRE-PREPARE counts as one. */
static inline bool pbft_is_vote(const struct pbft_out *out)
{
	u8 type;

	if (out->type != PBFT_OUT_SEND || !out->buf)
		return false;
	type = ((const struct pbft_hdr *)out->buf->data)->type;
	return type == PBFT_PRE_PREPARE || type == PBFT_PREPARE || type == PBFT_PREPARE_EARLY ||
	       type == PBFT_COMMIT;
}

/**
 * pbft_ready() - take the things to do, in order
 * @core: the replica
 * @out: room for @max entries
 * @max: at most so many now
 *
 * Call until it returns 0 after each input, before giving up the lock; act on
 * them afterwards. SENDs may be lost or overtake one another; APPLY, SNAPSHOT
 * and FETCH_STATE must reach the application in order, or not at all after an
 * unbind.
 */
unsigned int pbft_ready(struct pbft_core *core, struct pbft_out *out,
			unsigned int max);

/* Drop the references an entry holds. */
void pbft_out_release(struct pbft_out *out);

/* ---- looking in --------------------------------------------------------- */

struct pbft_counters {
	u64 requests;		/* authentic, new */
	u64 requests_dup;
	u64 pre_prepares;	/* accepted */
	u64 prepares, commits;	/* received and counted */
	u64 votes_ignored;	/* wrong view or window, repeated */
	u64 batches;		/* committed */
	u64 batches_null;
	u64 ops;		/* requests in committed batches */
	u64 replies;
	u64 view_changes;	/* started here */
	u64 new_views;		/* entered */
	u64 new_views_bad;	/* provably invalid */
	u64 checkpoints;	/* own */
	u64 stable;
	u64 fetches;		/* batches asked for */
	u64 proofs;		/* sequence numbers committed by COMMITTED-PROOF */
	u64 state_fetches;
	u64 evidence;
	u64 out_dropped;	/* SENDs lost for lack of memory or room */
	u64 held;		/* PRE-PREPAREs held for bodies or authenticity */
	u64 clock_refused;	/* PRE-PREPAREs refused: their time is too far from ours */
	u64 reads;		/* answered from the state, unordered */
	u64 reads_refused;	/* the state was not fit for it, or the application refused */
	u64 reads_dropped;	/* more than a client may have under way, or no room */
	u64 owed;		/* replies found in the application's records */
	u64 tentative;		/* batches executed before they were committed */
	u64 undone;		/* ... and then undone */
	u64 early;		/* votes that did not wait for their record: early.c */
	u64 logged;		/* replies that said LOGGED */
	u64 reads_held;		/* READs that waited for what was said to be LOGGED */
	u64 turns;		/* to propose, that passed to this replica within a view */
	u64 flush_waits;	/* PRE-PREPAREs, PREPAREs and COMMITs that waited for the journal */
};

struct pbft_status {
	u64 view;
	bool pending;		/* between VIEW-CHANGE and NEW-VIEW */
	bool mute;		/* recovering from amnesia */
	bool asking;		/* resumed, and not up before a quorum has confirmed the records */
	bool bound;
	bool stopped;
	bool fetching;		/* state transfer under way */
	const char *reason;	/* when stopped */
	u32 primary;
	u64 h;			/* stable checkpoint */
	u64 high;		/* H = h + L */
	u64 last_committed;	/* contiguous */
	u64 last_exec;		/* answered by the application */
	struct pbft_log_head head;	/* at last_exec */
	u64 checkpoint;		/* own latest checkpoint, its state digest below */
	struct pbft_digest checkpoint_app;
	u64 fetch_target;	/* when fetching */
	u64 recover_point;	/* mute: votes once this is stable; 0 while estimating */
	u64 recover_view;	/* ... and in views from here */
	u32 pending_requests;
	u64 memory;		/* bytes of requests and batches held now */
};

void pbft_status_get(const struct pbft_core *core, struct pbft_status *st);

/* cfg.turn travels in four bits of flags: of a STATUS and of a REPORT, from these bits on. */
#define PBFT_TURN_MAX	15
#define PBFT_STF_TURN	4
#define PBFT_RPF_TURN	12

/* A setting that must be the same everywhere, and is not. */
struct pbft_difference {
	const char *setting;	/* its name in the cluster file */
	u32 peer;		/* that replica has ... */
	u64 theirs, ours;	/* ... that value, and this one the other */
};

const struct pbft_config *pbft_config_of(const struct pbft_core *core);
/* Return: false: nobody is known to have other settings. */
bool pbft_differs(const struct pbft_core *core, struct pbft_difference *out);
const struct pbft_counters *pbft_counters_get(const struct pbft_core *core);
/* Name and value of the @i-th, from 0; NULL after the last. Names are never changed. */
const char *pbft_counter(const struct pbft_counters *c, u32 i, u64 *value);

/*
 * What a replica has committed at @seq, if it still remembers.
 * For tests and tools. Return: 0, or -ENOENT.
 */
int pbft_committed_digest(const struct pbft_core *core, u64 seq,
			  struct pbft_digest *out);

#endif /* PBFT_CORE_CORE_H */
