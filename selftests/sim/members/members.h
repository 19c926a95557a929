/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Membership changes. Each epoch is a separate world, with its own replicas, network, faults and
 * checker. The worlds of a run share the clock, the clients and the history. Machines move to
 * the next world one by one, with their disk and database.
 */
#ifndef SIM_MEMBERS_H
#define SIM_MEMBERS_H

#include "../check/checker.h"

#define MEMBERS_MAX	10		/* no cluster grows beyond this */

/* The votes on a membership change, which machines submit to the log as operations. */
enum members_vote {
	VOTE_READY,
	VOTE_MISSING,		/* reports that the dead voter is missing */
	VOTE_BOTH,		/* READY and MISSING in one batch, so that they expire together */
	VOTE_ACCUSE,		/* falsely reports the live voters as missing */
	VOTE_KINDS
};

/* What a machine does next. */
enum party_step {
	STEP_COLLECT, STEP_RECORD, STEP_DOWN, STEP_JOURNAL, STEP_KEY, STEP_UP, STEP_DONE
};

/*
 * A machine that is a voter before a membership change, after it, or both. Each struct
 * pbft_epoch_start field models a signature or certificate of the old epoch's final state, and has
 * head.seq == 0 while it is empty.
 */
struct party {
	/* The machine's replica in each epoch, or NULL if it is not a voter there. */
	struct sim_node *old, *next;
	bool byz;
	bool wipeable;		/* it may lose its disks, and so counts against f */
	bool dies;		/* it dies for good before the change */
	bool off;		/* it is switched off for good */
	u64 away_until;
	/* State that survives a power cut. */
	bool ready;		/* it has made its new key */
	bool old_key;
	struct pbft_epoch_start recorded;
	/* State that a power cut loses. */
	u32 incarnation;
	enum party_step step;
	struct pbft_epoch_start signature, heard[PBFT_N_MAX], epoch_cert;
};

/* The transition from one epoch to the next. */
struct change {
	struct sim *old, *next;
	struct prng rng;
	/* Bit of the voter that a standby replaces; 0 if administrators ask for the change. */
	u64 dead;
	/*
	 * Voters that falsely report others as missing (VOTE_ACCUSE). They are just short of a
	 * quorum.
	 */
	u64 false_accusers;
	u64 vote_ttl;		/* lifetime of a vote in ns, measured by batch timestamps */
	/* Chance that a client operation carries a given machine's membership vote, in ppm. */
	u32 vote_ppm;
	u64 due;		/* when the change begins */
	u64 pace;		/* maximum delay between two steps of a machine, in ns */
	u32 cut_ppm;		/* chance that the power fails at a machine's step */
	u32 cut_in;		/* for scenarios: cut the power at this sync of the new journal */
	u64 lagging;		/* clients that stay in the old epoch until the faults end */
	/* Byzantine replicas help to end the old epoch, but take no part in the next. */
	bool skip_next_epoch;
	bool large;		/* the epoch's last state cannot be fetched until the faults end */
	bool over;
	/*
	 * The remaining fields are recorded for the invariant checks. @end is the epoch's last
	 * batch, once that is known.
	 */
	u64 end;
	u64 ready;		/* machines whose READY is in the log, so they have new keys */
	/*
	 * The highest batch that a correct replica has named in any reply (@replied), and in a
	 * successful READ reply (@read).
	 */
	u64 replied, read;
	struct pbft_epoch_start epoch_cert;
	u32 count;
	struct party parties[];	/* the old voters come first, by id */
};

/* The plan for the next epoch, from which members_add() creates it. */
struct members_draft {
	struct sim_plan plan;
	u32 party[PBFT_N_MAX];	/* index in change.parties of each new replica */
	/*
	 * Bitmaps. @wipeable: machines that may lose their disks, indexed by replica id in the new
	 * epoch. @dead: the voter that fails permanently, indexed by its id in the old epoch.
	 */
	u64 wipeable, dead;
};

static inline bool epoch_cert_eq(const struct pbft_epoch_start *a, const struct pbft_epoch_start *b)
{
	return !memcmp(&a->head, &b->head, sizeof(a->head)) && pbft_digest_eq(&a->app, &b->app);
}

/* members-plan.c: plan and create the epochs that follow @first */
void members_plan(struct sim *first);
struct change *members_add(struct sim *old, const struct members_draft *d, u64 seed);

/* members-app.c: the part of the service's state that tracks a membership change */
struct kv_op members_op(const struct sim *sim, enum members_vote vote, u64 parties);
void members_make_op(struct sim_client *c, struct sim_op *op);
void members_execute(struct sim *sim, struct kv_state *s, const struct kv_op *op);
u64 members_end(const struct sim_node *node);
bool members_withholds(const struct sim *sim, u64 seq);
bool members_drops(const struct sim_node *node, const struct app_item *it);

/* members-move.c: a machine's steps */
bool party_runs(const struct change *ch, const struct party *p);
void party_cut(struct change *ch, struct party *p);	/* cut the machine's power */
void party_act(struct change *ch, struct party *p);
bool party_shows_cert(struct change *ch, const struct party *p, u32 asker);
/* Prepare the journal of a replica that starts in any epoch but the first. */
void members_restart(struct sim_node *node);
/*
 * Create the core of a replica that has no journal, in any epoch but the first. Return: true if the
 * replica is correct, and so knows that it has not voted in this epoch.
 */
bool members_make(struct sim_node *node, struct pbft_config *cfg);

/* members.c: a change as a whole */
void members_act(struct change *ch);
/* Switch off the machines that have left the cluster, once the next epoch does not need them. */
void members_switch_off(struct change *ch);
void members_steal(struct change *ch, struct sim_client *c);
/* Once the epoch's end is known, slow down some daemons, if that fault is enabled. */
void members_aim(struct change *ch);
bool members_done(const struct sim *sim);

/* members-check.c: invariant 27, no acknowledged operation is lost between epochs */
void members_executed(struct sim_node *node);
void members_on_reply(struct sim_node *node, const struct pbft_reply *m);
void members_closed(struct change *ch, const struct pbft_epoch_start *epoch_cert, u64 signers);

#endif /* SIM_MEMBERS_H */
