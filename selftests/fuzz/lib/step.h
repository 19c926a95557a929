/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Shared by the files of fuzz-step, which drives one core among mock peers. fuzz-step.c turns the
 * input into calls, step-app.c plays the daemon, and step-check.c checks every output.
 */
#ifndef PBFT_FUZZ_STEP_H
#define PBFT_FUZZ_STEP_H

#include "world.h"

#define STEP_APPLIES	256	/* max. batches that wait for the mock daemon */
#define STEP_CLAIMS	4096	/* size of the hash table of struct claim; a power of two */

/*
 * End a run when the core's view or sequence number gets this high. The wire format allows at most
 * 2^63 - 1, and more than f faulty replicas could push the core past that limit.
 */
#define STEP_EDGE	(S64_MAX - (1ull << 32))

/*
 * Kinds of statement that the core sends or persists. Each has a digest, and the core must never
 * make the same statement for the same view and sequence number with another digest.
 */
enum claim_kind {
	CLAIM_NONE,
	CLAIM_PROPOSED,		/* sent a PRE-PREPARE or PREPARE */
	CLAIM_COMMIT,		/* sent a COMMIT */
	CLAIM_VIEW_CHANGE,	/* sent a VIEW-CHANGE; seq is 0 */
	CLAIM_NEW_VIEW,		/* sent a NEW-VIEW; seq is 0 */
	CLAIM_DURABLE_Q,	/* persisted a PRE_PREPARED record */
	CLAIM_DURABLE_P,	/* persisted a PREPARED record */
	CLAIM_DURABLE_VC,	/* persisted a VIEW-CHANGE; seq is 0 */
	CLAIM_APPLY,		/* gave the daemon a committed batch; view is 0 */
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

/*
 * Hashes of the core's outputs, in order. A second run of the input must produce the same hashes.
 */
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
	u32 rounds;		/* rounds of round_commit() so far */

	/* State of the mock daemon. */
	bool bound;
	/* The daemon has bound or installed a state since the last check. */
	bool moved;
	struct step_apply apply[STEP_APPLIES];
	u32 apply_first, apply_count;
	struct pbft_log_head head;	/* log position after the last APPLY or bind */
	struct pbft_log_head before;	/* log position before that APPLY, for an UNDO */
	u64 tentative;			/* batch that may have to be undone, or 0 */
	u64 snapshot;			/* sequence number of an unanswered SNAPSHOT; 0: none */
	u64 fetch_seq;			/* sequence number of an unanswered FETCH_STATE; 0: none */
	struct pbft_digest fetch_d;
	struct pbft_log_head fetch_head;
	struct pbft_read read;		/* the last unanswered READ; session 0: none */

	struct claim claim[STEP_CLAIMS];
	u32 claims;
	u64 last_view_change;	/* latest view of a VIEW-CHANGE sent */
	struct pbft_status st;	/* the core's status before the last call */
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
void app_invalid_call(struct step_run *r);

/* alloc.c: make the @nth allocation from now fail. 0 cancels that. */
void fuzz_alloc_fail(u32 nth);
/*
 * Suspend allocation failures between these two calls. Pass the result of fuzz_alloc_pause() as
 * @state.
 */
u32 fuzz_alloc_pause(void);
#define fuzz_alloc_resume(state) fuzz_alloc_fail(state)

#endif /* PBFT_FUZZ_STEP_H */
