/* SPDX-License-Identifier: GPL-2.0 */
/*
 * One core among mock peers: the run, its application, and the checks of every output.
 * fuzz-step.c turns the input into calls.
 */
#ifndef PBFT_FUZZ_STEP_H
#define PBFT_FUZZ_STEP_H

#include "world.h"

#define STEP_APPLIES	256	/* batches handed out and not answered yet */
#define STEP_CLAIMS	4096	/* power of two */

/*
 * Views and sequence numbers end at 2^63 - 1 on the wire. More than f faulty replicas can push a
 * core so far that its next number would be rejected, so a run ends before that.
 */
#define STEP_EDGE	(S64_MAX - (1ull << 32))

/* Statements that the core has sent or persisted, and must never contradict. */
enum claim_kind {
	CLAIM_NONE,
	CLAIM_PROPOSED,		/* (view, seq): PRE-PREPARE or PREPARE */
	CLAIM_COMMIT,		/* (view, seq) */
	CLAIM_VIEW_CHANGE,	/* view */
	CLAIM_NEW_VIEW,		/* view */
	CLAIM_DURABLE_Q,	/* (view, seq) */
	CLAIM_DURABLE_P,	/* (view, seq) */
	CLAIM_DURABLE_VC,	/* view */
	CLAIM_APPLY,		/* seq: unless state was installed meanwhile */
};

struct claim {
	u8 kind;
	u64 view, seq;
	struct pbft_digest d;
};

struct step_apply {
	u64 seq;
	struct pbft_batch *batch;
};

/* Digests of the outputs, in order: a second run must give the same. */
struct step_log {
	u64 *h;
	size_t count, cap;
};

struct step_run {
	struct fuzz_world w;
	struct pbft_core *core;
	struct pbft_config cfg;
	u64 now;
	u64 calls;		/* calls into the core, for failure messages */
	u32 rounds;		/* protocol rounds with correct peers */

	/* the application */
	bool bound;
	bool moved;			/* the state was bound or replaced since the last check */
	struct step_apply apply[STEP_APPLIES];
	u32 apply_first, apply_count;
	struct pbft_log_head head;	/* after the last APPLY, or the bind */
	struct pbft_log_head before;	/* the head before that APPLY */
	u64 tentative;			/* batch that may have to be undone, or 0 */
	u64 snapshot;			/* requested and not yet answered; 0: none */
	u64 fetch_seq;			/* likewise */
	struct pbft_digest fetch_d;
	struct pbft_log_head fetch_head;
	struct pbft_read read;		/* the last one; session 0: none */

	struct claim claim[STEP_CLAIMS];
	u32 claims;
	u64 promised;		/* latest view of a VIEW-CHANGE sent */
	struct pbft_status st;	/* before the last call */
	bool stopped;

	struct step_log *log;	/* recorded in the first run, compared in the second */
	bool compare;
	size_t at;
};

/* Print a trace line if FUZZ_TRACE is set in the environment. */
__attribute__((format(printf, 1, 2)))
void step_trace(const char *fmt, ...);

/* step-check.c: check one output before it is released, and the state after a call. */
void step_output(struct step_run *r, const struct pbft_out *out);
void step_state(struct step_run *r);
bool step_at_edge(const struct step_run *r);
void step_record(struct step_run *r, u64 hash);

/* step-app.c */
void app_output(struct step_run *r, const struct pbft_out *out);
void app_run(struct step_run *r, u32 batches);
void app_snapshot(struct step_run *r, bool right);
void app_install(struct step_run *r, bool right);
void app_bind(struct step_run *r);
void app_unbind(struct step_run *r);
void app_nonsense(struct step_run *r);

/* alloc.c: the @nth allocation from now fails, if not 0. */
void fuzz_alloc_fail(u32 nth);
/* Suspend allocation failures between these two calls. @state restores the countdown. */
u32 fuzz_alloc_pause(void);
#define fuzz_alloc_resume(state) fuzz_alloc_fail(state)

#endif /* PBFT_FUZZ_STEP_H */
