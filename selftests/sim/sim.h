/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The simulated world: replicas of the real core on a virtual network and clock, each with a
 * small service, clients, and an invariant checker that records what correct replicas do. One
 * seed determines everything.
 *
 * Endpoints are numbered as on the wire: replicas 0..n-1, clients from
 * PBFT_CLIENT_ID_MIN.
 */
#ifndef SIM_H
#define SIM_H

#include "clients/client.h"
#include "event.h"
#include "network/net.h"
#include "plan.h"
#include "host/replica.h"
#include "stats.h"

/* ---- byz.c: Byzantine replicas ---------------------------------------- */

struct byz_variant {		/* an equivocating PRE-PREPARE, known to all Byzantine replicas */
	u64 view, seq;
	struct pbft_digest d, d2;
	u64 group;		/* replicas that get the PRE-PREPARE with d2 */
};

#define BYZ_VARIANTS	64
#define BYZ_DIGESTS	64

/* Two requests with the same number from a faulty client. They may be equal. */
struct byz_request {
	u32 client;
	u64 session, t;
	struct pbft_digest d[2];
};

#define BYZ_REQUESTS	16

struct sim_byz {
	u32 traits;
	u32 rate;		/* ppm of messages that are altered at random */
	struct byz_variant variants[BYZ_VARIANTS];
	/* Digests seen in this run, which Byzantine replicas reuse in falsified messages. */
	struct pbft_digest digests[BYZ_DIGESTS];
	u64 digest_seqs[BYZ_DIGESTS];			/* sequence number of each digest */
	u32 digest_count;
	struct byz_request requests[BYZ_REQUESTS];
	u32 n_requests;
	u64 invented[2048];	/* a BATCH that nobody has proposed: byz-invent.c */
};

void byz_init(struct sim *sim);
void byz_send(struct sim_node *node, struct pbft_out *out);
void byz_act(struct sim_node *node);
void byz_serve_invented(struct sim_node *node, const struct pbft_fetch *asked);
bool byz_ignores(const struct sim_node *node, u32 from, const struct pbft_head *head,
		 const struct pbft_buf *buf);

/* ---- checker.c, check.c --------------------------------------------------- */

struct checker;
struct checker_view;

struct checker *checker_new(struct sim *sim);
void checker_free(struct checker *g);
/* Check an output of a correct replica's core. Call this in order, before executing it. */
void checker_out(struct sim_node *node, const struct pbft_out *out);
/* Record a message as it leaves a replica, after any Byzantine falsification. */
void checker_sent(struct sim *sim, u32 from, u32 to, const void *msg, u32 len);
/* Tell the checker that another replica has turned Byzantine. */
void checker_turned(struct sim *sim);
/* Tell the checker that a correct replica's core is about to receive this message. */
void checker_receives(struct sim_node *node, const struct pbft_head *head);
/* Check a correct replica's state. Call this after every call into its core. */
void checker_check(struct sim_node *node);
void rerun_triggers(struct sim_node *node);
void checker_on_boot(struct sim_node *node, bool knows_votes);
/* Tell the checker of a journal record that survived a crash although its sync had not ended. */
void checker_survived(struct sim_node *node, const struct pbft_record *rec);
void checker_bound(struct sim_node *node, const struct pbft_log_head *head);
void checker_executed(struct sim_node *node, const struct pbft_log_head *head,
		      u32 count, const struct kv_answer *answers);
/* Tell the checker that the daemon's results and digests up to @seq may be wrong. */
void checker_corrupted(struct sim_node *node, u64 seq);
/* Is @app the state digest that correct replicas checkpointed at @head? False if none has yet. */
bool checker_same_state(struct sim *sim, const struct pbft_log_head *head,
			const struct pbft_digest *app);
void checker_request(struct sim_node *node, u64 seq, u32 index,
		     const struct pbft_batch_req *req, const struct kv_answer *a,
		     bool executed);
void checker_installed(struct sim_node *node, const struct pbft_log_head *head,
		       const struct pbft_digest *app);
u64 checker_committed(const struct sim *sim);	/* highest committed sequence number */

/* ---- linear.c ------------------------------------------------------------ */

void linear_check(struct sim *sim);

/* ---- trace.c -------------------------------------------------------------- */

void trace_line(struct sim *sim, const char *fmt, ...)
	__attribute__((format(printf, 2, 3)));
#define trace(sim, ...) \
	do { if ((sim)->tracing) trace_line(sim, __VA_ARGS__); } while (0)
void trace_message(const void *msg, char *out, size_t size);
void trace_ring_each(struct sim *sim, u32 lines, void (*fn)(const char *line));
const char *trace_end(u32 end);

/* ---- run.c ----------------------------------------------------------------- */

enum sim_phase { SIM_CHAOS, SIM_SETTLE, SIM_CONVERGE, SIM_QUIET, SIM_DONE };

struct sim_history {
	struct sim_op *ops;
	u32 op_count, op_cap;
	struct sim_read *reads;
	u32 read_count, read_cap;
};

/*
 * Hooks for a second service, whose operations are embedded in those of correct clients (open.c).
 */
struct sim_aux_service {
	void (*make_op)(struct sim_op *op);
	void (*execute)(struct sim *sim, struct kv_state *s, const struct kv_op *op);
	bool (*tick)(struct sim *first);	/* returns true once its clients are served */
};

/*
 * The simulated cluster of one epoch (see members.h). The first epoch also holds the event queue,
 * the transcript and the result of the whole run.
 */
struct sim {
	struct sim *first, *next;
	/* The membership change that began this epoch, and the one that will end it, or NULL. */
	struct change *began, *ends;
	/* Hooks of a second service, or NULL. Set only in the first epoch. */
	const struct sim_aux_service *aux;
	bool aux_waits;
	u64 no_wipe;		/* replicas that no fault may wipe or corrupt */
	u64 seed;
	struct sim_plan plan;
	struct pbft_wire_id id;
	u64 now;
	struct sim_events events;
	struct prng rng_net, rng_app, rng_client, rng_chaos, rng_byz, rng_aim, rng_disk,
		rng_corrupt, rng_read, rng_turn, rng_logged, rng_flush, rng_compact, rng_handover;
	struct sim_node *nodes;
	struct sim_client *clients;
	u32 client_count;
	struct sim_net net;
	struct sim_byz byz;
	struct checker *checker;
	struct sim_history *history, first_history;
	enum sim_phase phase;
	u64 phase_end;
	/*
	 * In the phase SIM_CONVERGE, @quiet_view is the sequence number that all correct replicas
	 * must execute. In SIM_QUIET it is the highest view, and @quiet_since is when that was
	 * reached.
	 */
	u64 quiet_view, quiet_since;
	/* Replicas that have lost their votes in a crash and have not recovered yet. */
	u64 votes_lost;
	u64 rolled_back;	/* replicas with a rollback that is not detected yet */
	u64 corrupt;		/* replicas whose daemon's state is corrupt */
	u64 crashed_ever;
	u64 byz_ever;		/* replicas that were Byzantine at any time */
	/* Id + 1 of a formerly Byzantine replica, now repaired, whose old votes may still count. */
	u32 turn_from;
	u64 turn_at;		/* when the replica in @turn_from was repaired */
	bool turn_wanted;	/* another replica is due to turn Byzantine */
	/* For each receiver, the newest key generation that it has seen from each replica. */
	u8 heard_keys[SIM_ENDS_MAX][PBFT_N_MAX];
	bool healed;
	bool quiesced;		/* the view is stable, and clients run their last operations */
	u64 hash;		/* hash of all events */
	struct sim_stats *stats, first_stats;
	bool tracing;
	bool trace_now;		/* print the transcript live, not just its tail */
	char (*ring)[256];
	u32 ring_pos;
	char violation[512];
	/* Lets the scenario runner intercept packets before they enter the network. */
	bool (*intercept)(struct sim *sim, u32 from, u32 to, struct pbft_buf *buf);
	void (*on_line)(struct sim *sim, const char *line);
};

void sim_init(struct sim *sim, u64 seed, const struct sim_plan *plan);
void sim_world(struct sim *sim, struct sim *first, u64 seed, const struct sim_plan *plan);
void sim_free(struct sim *sim);
void sim_run(struct sim *sim);
void sim_dispatch(struct sim *sim, struct sim_event *ev);
/* Report a violation. Only the first one is kept. */
void sim_violation(struct sim *sim, const char *fmt, ...)
	__attribute__((format(printf, 2, 3)));
static inline bool sim_failed(const struct sim *sim)
{
	return sim->first->violation[0];
}

/* chaos.c */
void chaos_begin(struct sim *sim);
void chaos_act(struct sim *sim);
void chaos_corrupt(struct sim *sim);
void chaos_repair(struct sim *sim, u32 end, u32 fault);
bool chaos_may_cut(const struct sim *sim);
void chaos_cut(struct sim_node *node);	/* cut @node's power briefly */
void chaos_blackout(struct sim *sim);
void chaos_heal(struct sim *sim);

/* turn.c */
void turn_begin(struct sim *sim);
void turn_act(struct sim *sim);

/* timed.c: protocol events at which a fault may strike, in the order of SIM_F_AT_* */
enum sim_moment { SIM_AT_PREPARED, SIM_AT_COMMITTED, SIM_AT_STABLE, SIM_AT_NEW_VIEW };

void fault_at(struct sim_node *node, enum sim_moment what);
/* At random, cut @node's power at this step of a journal flush. Return: true if it was cut. */
bool fault_at_flush(struct sim_node *node, const char *when);

static inline struct sim_node *sim_correct(struct sim *sim, u32 i)
{
	return sim->plan.byz >> i & 1 ? NULL : &sim->nodes[i];
}

/* handover.c */
void handover_plan(struct sim *sim);
void handover_act(struct sim *sim);
void handover_stop(struct sim_node *node);

#endif /* SIM_H */
