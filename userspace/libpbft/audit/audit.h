/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Which replica has contradicted the others?
 *
 * Every client compares each reply that it receives with the result on which the replicas agree, and
 * counts the contradictions by replica (Documentation/internals/client.rst).
 */
#ifndef PBFT_LIBPBFT_AUDIT_AUDIT_H
#define PBFT_LIBPBFT_AUDIT_AUDIT_H

#include <pbft/client.h>

#include "lib/config/cluster.h"
#include "rule.h"

/* The results of recent operations, for the replies that arrive after the decision. */
struct audit_table {
	struct audit_record *record;	/* that of operation t is at t & @mask */
	u32 mask;
};

struct audit {
	const struct accept *accept;
	const struct pbft_cluster *cluster;
	struct audit_table requests, reads;
	struct standing *standing;	/* by replica id */
	u32 known;			/* the entries of @standing that are in use */
	/* pbftctl doctor sends each operation alone and to all replicas, and counts from zero. */
	bool thorough;
	pbft_suspicion_fn tell;
	void *arg;
	bool *calling;		/* this is set while @tell runs */
};

/* ---- audit.c --------------------------------------------------------------------------- */

/* Make room for the counts of @n replicas. Return 0 or -ENOMEM. */
int pbft_audit_reserve(struct audit *a, u32 n);
/* Begin the epoch of @cluster. */
void pbft_audit_follow(struct audit *a, const struct pbft_cluster *cluster);
void pbft_audit_free(struct audit *a);
void pbft_audit_agreed(struct audit *a, const struct agreement *g, u64 now);
/* An authentic reply of @replica has a result that does not match the digest beside it. */
void pbft_audit_false_digest(struct audit *a, u32 replica, u64 now);
/*
 * @m is a reply that no slot awaits, and has not been authenticated. Return true if that is all that
 * the audit needs of it. Otherwise pass it to pbft_audit_late(), if it is authentic. Only its header
 * is read there unless @whole is set.
 */
bool pbft_audit_skims(struct audit *a, const struct pbft_reply *m, u32 sender, u64 now);
void pbft_audit_late(struct audit *a, const struct pbft_reply *m, u32 sender, bool whole, u64 now);
/* Has a replica that was asked not answered one of the recent operations? */
bool pbft_audit_awaits(const struct audit *a);

/* ---- standing.c ------------------------------------------------------------------------ */

/* @replica must be below @a->known. */
struct pbft_standing pbft_audit_standing(const struct audit *a, u32 replica, u64 now);
/* Count the compared and the wrong replies from zero. */
void pbft_audit_restart(struct audit *a);

#endif /* PBFT_LIBPBFT_AUDIT_AUDIT_H */
