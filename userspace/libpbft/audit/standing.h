/* SPDX-License-Identifier: GPL-2.0 */
/* What a client knows of each replica's replies, and how it tells the program. */
#ifndef PBFT_LIBPBFT_AUDIT_STANDING_H
#define PBFT_LIBPBFT_AUDIT_STANDING_H

#include "audit.h"

/* A replica could be truthful in one kind of operation and hide in another, so each has its own run. */
enum run_kind { RUN_ORDERED, RUN_READS, RUN_POLLS, RUN_KINDS };

/* The consecutive replies of a replica that have been neither equal nor provably wrong. */
struct incomparable_run {
	u32 count;
	u64 last_at;
	u64 lasted;		/* the sum of the intervals between them, each of which is capped */
	u64 refused_at;		/* the agreed batch at the replica's first refusal; 0: none */
};

/* How a reply has differed. */
struct difference {
	u64 result;		/* the beginning of the agreed digest */
	u64 agreed, named;	/* the others' batch, and the replica's */
};

/*
 * A run that counts only the replies to one recurring read, whose hash is @subject, or to the writes
 * of the view @subject. Only a view change undoes a correct replica's results, so no comparable reply
 * ends the latter kind. @sample is renewed after each Timeout, to see whether lag explains the run.
 */
struct narrow_run {
	struct incomparable_run run;
	u64 subject;
	struct difference sample;
	u64 sampled_at;
};

#define NARROW_RUNS	8

struct standing {
	u8 public_key[32];	/* the counts follow the replica when its id changes */
	u64 compared, wrong;
	u64 answered_at;	/* when it last sent a result, as opposed to a refusal */
	u64 wrong_told_at, incomparable_told_at;
	struct incomparable_run run[RUN_KINDS];
	/* These notice a replica that answers correctly for all keys but one. */
	struct narrow_run narrow[NARROW_RUNS];
	u64 narrow_at;		/* when one of them last grew; 0: none is in use */
};

static inline enum run_kind run_of(enum audit_class class)
{
	return class == AUDIT_ORDERED ? RUN_ORDERED : class == AUDIT_POLL ? RUN_POLLS : RUN_READS;
}

/* Assign the counts to the replicas of the client's new epoch. */
void pbft_standing_follow(struct audit *a);
/* Count a reply that proves @replica faulty. */
void pbft_standing_wrong(struct audit *a, u32 replica, u64 now);
/* Count a reply of @replica that should have been comparable, and was not. */
void pbft_standing_incomparable(struct audit *a, u32 replica, enum run_kind kind, u64 now);
/* Count a differing reply in the narrow run of @subject too. @d is NULL for a write. */
void pbft_standing_differs(struct audit *a, u32 replica, u64 subject, const struct difference *d,
			   u64 now);
/* End the narrow run of @subject, if there is one. */
void pbft_standing_compared(struct audit *a, u32 replica, u64 subject, u64 now);

#endif /* PBFT_LIBPBFT_AUDIT_STANDING_H */
