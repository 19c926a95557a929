/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Membership changes. Each epoch is a separate world, with its own replicas, network, faults and
 * checker. The worlds of a run share the clock, the clients and the history. Machines move to
 * the next world one by one, with their disk and database.
 */
#ifndef SIM_MEMBERS_H
#define SIM_MEMBERS_H

#include "checker.h"

#define MEMBERS_MAX	10		/* no cluster grows beyond this */

/* The votes that machines submit to the log. */
enum members_vote {
	VOTE_READY,
	VOTE_MISSING,		/* reports the dead voter */
	VOTE_BOTH,		/* both in one batch, so that they expire together */
	VOTE_SLANDER,		/* falsely reports all but the dead voter */
	VOTE_KINDS
};

/* What a machine does next. */
enum party_step {
	STEP_COLLECT, STEP_RECORD, STEP_DOWN, STEP_JOURNAL, STEP_KEY, STEP_UP, STEP_DONE
};

/* A machine that votes before a change, after it, or both. A certificate with seq 0 is absent. */
struct party {
	struct sim_node *old, *next;	/* NULL: it does not vote there */
	bool byz;
	bool frail;		/* it may lose its disks, and so counts against f */
	bool dies;		/* it dies for good before the change */
	bool off;		/* for good */
	u64 away_until;
	/* Durable state. */
	bool ready;		/* it has made its new key */
	bool old_key;
	struct pbft_epoch_start recorded;
	/* in memory */
	u32 life;
	enum party_step step;
	struct pbft_epoch_start signature, heard[PBFT_N_MAX], epoch_cert;
};

/* The transition from one epoch to the next. */
struct change {
	struct sim *old, *next;
	struct prng rng;
	u64 dead;		/* voter that a standby replaces; 0: an administrators' change */
	u64 slanderers;		/* Byzantine and mistaken voters, just short of a quorum */
	u64 vote_life;		/* ns of agreed time */
	u32 vote_ppm;		/* share of operations in which a machine repeats its vote */
	u64 due;		/* when the administrators ask for it */
	u64 pace;		/* ns between two steps of a machine, at most */
	u32 cut_ppm;		/* steps at which the power fails */
	u32 cut_in;		/* for scenarios: cut the power at this sync of the new journal */
	u64 sleepy;		/* clients that fetch no certificate until the faults end */
	bool desert;		/* Byzantine replicas end the epoch, then skip the next */
	bool large;		/* the final state's transfer lasts until the faults end */
	bool over;
	/* Known only to the checker. */
	u64 end;
	u64 ready;		/* parties whose READY is in the log: they have new keys */
	u64 told, read;		/* highest batch that a correct replica replied for, or read */
	struct pbft_epoch_start epoch_cert;
	u32 count;
	struct party parties[];	/* the old voters come first, by id */
};

/* The next epoch. */
struct members_draft {
	struct sim_plan plan;
	u32 party[PBFT_N_MAX];	/* by new place */
	u64 frail, dead;	/* by new id and by old id, respectively */
};

static inline bool epoch_cert_eq(const struct pbft_epoch_start *a, const struct pbft_epoch_start *b)
{
	return !memcmp(&a->head, &b->head, sizeof(a->head)) && pbft_digest_eq(&a->app, &b->app);
}

/* members-plan.c: the worlds that follow @first */
void members_plan(struct sim *first);
struct change *members_add(struct sim *old, const struct members_draft *d, u64 seed);

/* members-app.c: the service's state of a change */
struct kv_op members_op(const struct sim *sim, enum members_vote word, u64 parties);
void members_speak(struct sim_client *c, struct sim_op *op);
void members_execute(struct sim *sim, struct kv_state *s, const struct kv_op *op);
u64 members_end(const struct sim_node *node);
bool members_withholds(const struct sim *sim, u64 seq);
bool members_drops(const struct sim_node *node, const struct app_item *it);

/* members-move.c: a machine's steps */
bool party_runs(const struct change *ch, const struct party *p);
void party_cut(struct change *ch, struct party *p);	/* its power fails */
void party_act(struct change *ch, struct party *p);
bool party_shows_cert(struct change *ch, const struct party *p, u32 asker);
/* Before a replica starts in an epoch that is not the first. */
void members_restart(struct sim_node *node);
/*
 * Create a core without a journal. Return: true if it is correct and knows that it has not
 * voted.
 */
bool members_make(struct sim_node *node, struct pbft_config *cfg);

/* members.c: a change as a whole */
void members_act(struct change *ch);
/* switch off the machines that have left, if allowed */
void members_switch_off(struct change *ch);
void members_steal(struct change *ch, struct sim_client *c);
void members_aim(struct change *ch);	/* called once the epoch's end is known */
bool members_done(const struct sim *sim);

/* members-check.c: invariant 27 */
void members_executed(struct sim_node *node);
void members_told(struct sim_node *node, const struct pbft_reply *m);
void members_closed(struct change *ch, const struct pbft_epoch_start *epoch_cert, u64 signers);

#endif /* SIM_MEMBERS_H */
