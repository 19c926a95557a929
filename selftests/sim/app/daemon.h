/* SPDX-License-Identifier: GPL-2.0 */
/* The simulated daemon of a replica, and the state of the register service that it runs. */
#ifndef SIM_DAEMON_H
#define SIM_DAEMON_H

#include "../base.h"
#include "core/base/session.h"
#include "shared/read_cache.h"

#define KV_KEYS		24	/* the last KV_WILD keys are for faulty clients */
#define KV_WILD		4
#define KV_RESULT_MAX	2000

/* KV_PEEK is used only in unordered READs. */
enum kv_kind { KV_GET, KV_PUT, KV_CAS, KV_KINDS, KV_PEEK = KV_KINDS };

struct kv_op {			/* an operation; padding bytes may follow it */
	u8 kind, key;
	__le16 want;		/* length in bytes that the result must have */
	__le32 reserved;
	__le64 a, b;
} __packed __aligned(8);

struct kv_result {		/* a result; padded to the length kv_op.want */
	__le64 value;		/* the register's value before the operation */
	__le64 done;		/* CAS: 1 = replaced */
} __packed __aligned(8);

struct kv_answer {		/* a result as the session stores it, without padding */
	u64 value;
	u8 status, done;
	u16 len;
	u32 reserved;
};

struct kv_client {
	struct pbft_session s;
	struct kv_answer answers[PBFT_CLIENT_WINDOW];
	/* @hashed says that @digest is up to date. Neither field is part of the state's digest. */
	bool hashed;
	struct pbft_digest digest;
};

struct kv_state {
	struct pbft_log_head head;	/* not part of the digest: the core adds it */
	bool corrupt;		/* the state is silently corrupted; not part of the digest */
	/*
	 * For each key, the batch that last changed it, or an upper bound after a state transfer.
	 * This is not part of the digest.
	 */
	u64 changed[KV_KEYS];
	u64 values[KV_KEYS];
	struct kv_change {
		u64 epoch, end;
		u64 sum;	/* hash of @votes, used for the state's digest */
		struct kv_votes {
			u64 time;	/* batch timestamp of the latest vote */
			/*
			 * For each machine, the timestamp of the batch in which it last voted that
			 * it is ready for the next epoch.
			 */
			u64 ready_at[PBFT_N_MAX];
			u64 misses[PBFT_N_MAX], missed_at[PBFT_N_MAX];
		} votes;
	} change;		/* state of a membership change: members-app.c */
	void *aux;		/* state of the second service, see struct sim_aux_service */
	u64 aux_sum;		/* hash of *aux, which goes into the digest */
	struct kv_client clients[SIM_CLIENTS_MAX];
};

struct app_item {
	u8 type;		/* enum pbft_out_type */
	struct pbft_log_head head;
	struct pbft_digest digest;
	u64 to;
	struct pbft_batch *batch;
	struct pbft_read read;
	struct kv_op op;	/* for a READ: a copy of its operation */
};

#define APP_QUEUE	2048
#define APP_SNAPSHOTS	64

struct sim_app {
	bool bound;
	u32 gen;		/* incremented at unbind, to cancel the daemon's pending events */
	u64 slow_until;
	bool is_stalled;	/* the daemon is stalled */
	bool full;		/* the daemon reports that its store is full */
	u64 room;		/* highest batch for which the daemon has promised store space */
	u64 furthest;		/* highest batch that the daemon has ever executed */
	struct kv_state state, durable;
	struct kv_state before;	/* state before the tentative batch */
	struct app_item tentative;	/* batch that may be undone; type 0 if none */
	bool settled;		/* the tentative batch has become final */
	u64 final_after;	/* the journal records that must be durable for that; U64_MAX: unknown */
	struct kv_state *snapshots[APP_SNAPSHOTS];	/* by seq */
	u32 snapshot_count;
	struct kv_state *committing;	/* the checkpoint that is being written, or NULL */
	u32 commits;		/* how many of those have begun */
	bool checkpoint_waits;	/* the present state is to follow it */
	u64 installed;		/* sequence number of the last fetched state */
	struct app_item queue[APP_QUEUE];
	u32 q_head, q_tail;
	bool working;		/* a SIM_EV_APP is scheduled */
	bool fetching;		/* the state transfer in @fetch is under way */
	struct app_item fetch;
	u32 fetch_try;
	struct pbft_cache *cache;	/* the module's read cache, or NULL */
	u64 last_apply;		/* last batch delivered since the bind */
};

/* app.c */
void app_reset(struct sim_node *node, bool wipe);
void app_forget_copies(struct sim_node *node);
void app_bind(struct sim_node *node);
void app_unbind(struct sim_node *node, bool lose_tail);
void app_take(struct sim_node *node, struct pbft_out *out);
void app_schedule(struct sim_node *node);
void app_reads_first(struct sim_node *node);
void app_work(struct sim_node *node);
void app_free(struct sim_node *node);

/* app-cache.c */
void app_cache_bind(struct sim_node *node);
void app_cache_executed(struct sim_node *node, const struct pbft_batch *batch);
void app_cache_keep(struct sim_node *node, const struct app_item *it,
		    const struct pbft_read_answer *ans);
bool app_cache_answers(struct sim_node *node, const struct pbft_out *out);

/* app-exec.c */
void kv_result_bytes(const struct kv_answer *a, u8 *out);
void app_apply(struct sim_node *node, const struct app_item *it);
void app_try(struct sim_node *node, const struct app_item *it);
void app_settled(struct sim_node *node);	/* call after each call into the core */
void app_keep(struct sim_node *node);
void app_undo(struct sim_node *node);
void app_corrupt(struct sim_node *node);
void app_check_corrupt(struct sim_node *node);

/* app-read.c */
void app_answer_read(struct sim_node *node, const struct app_item *it);

/* app-snapshots.c */
void app_digest(struct kv_state *state, struct pbft_digest *out);
void app_snapshot(struct sim_node *node, const struct app_item *it);
u64 app_commit_time(struct sim_node *node);
void app_commit_end(struct sim_node *node);
void app_commit_abort(struct sim_app *app);
void app_drop_copies(struct sim_app *app, u64 below, u64 above);
void app_fetch(struct sim_node *node, const struct app_item *it);
void app_state_req(struct sim_node *node, u32 from, u64 seq);
void app_state_resp(struct sim_node *node, struct kv_state *state);
void app_state_retry(struct sim_node *node, u64 seq);

#endif /* SIM_DAEMON_H */
