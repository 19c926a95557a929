/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Explains from health reports why a replica or cluster is stalled. The text is used in logs,
 * pbftctl show and clients' error messages.
 */
#ifndef PBFT_LIB_HEALTH_DIAGNOSE_H
#define PBFT_LIB_HEALTH_DIAGNOSE_H

#include <stdio.h>
#include "query.h"

#define PBFT_DIAG_LEN	256

/* Why a replica makes no progress. If several reasons apply, the first is reported. */
enum pbft_diagnosis_kind {
	PBFT_DIAG_NONE,
	PBFT_DIAG_UNREACHABLE,	/* too few replicas are reachable */
	PBFT_DIAG_REJECTED,	/* we receive the peers' messages, but they drop ours */
	PBFT_DIAG_ROLLBACK_CHECK,
	/* The replica does not vote, and no replica knows of earlier batches. */
	PBFT_DIAG_NEW,
	PBFT_DIAG_MAYBE_NEW,	/* likewise, but some replicas have not reported */
	PBFT_DIAG_TOO_MANY_LOST,	/* the replicas that have their votes are no quorum */
	/* The replica does not vote, because it has lost the record of its votes. */
	PBFT_DIAG_NON_VOTING,
	PBFT_DIAG_CLOCK,
	PBFT_DIAG_STALLED,	/* see pbft_replica_has_stalled() */
};

/* Why the local replica makes no progress, for operators. Either string may be empty. */
struct pbft_diagnosis {
	enum pbft_diagnosis_kind kind;
	/* Nothing keeps the replica from voting, and a quorum reports that it gets its messages. */
	bool counts;
	char text[2 * PBFT_DIAG_LEN];
	char differs[PBFT_DIAG_LEN];	/* describes the first peer with incompatible settings */
};

/* The options with which the replica was started, so that a diagnosis can give fitting advice. */
struct pbft_start {
	bool genesis;
	const char *journal;	/* path of the journal, or NULL if there is none or it is unknown */
};

/*
 * Return the time between a daemon's health queries while something is wrong. It grows with n * n,
 * because a query takes 3n(n - 1) datagrams in a cluster of @n replicas.
 */
static inline u64 pbft_health_interval(u32 n)
{
	return n * n * NSEC_PER_SEC / 16;
}

/*
 * While nothing is wrong, the time between health queries is this many times
 * pbft_health_interval().
 */
#define PBFT_HEALTH_IDLE_FACTOR	10

/*
 * Does the report @m name a refused client that an operator should know of? The daemons' own
 * clients are refused for a moment after a restart and at each new epoch. If that lasts, their
 * replica is refused too, which is reported instead.
 */
static inline bool pbft_refuses_client(const struct pbft_report *m)
{
	const u32 id = le32_to_cpu(m->client);

	return id && !(pbft_is_limit_id(id) &&
		       (m->client_drop == PBFT_DROP_SENDER || m->client_drop == PBFT_DROP_EPOCH));
}

void pbft_diagnosis(const struct pbft_health_query *s, const struct pbft_start *start,
		    struct pbft_diagnosis *why);
/*
 * Describe how replica @id is incompatible with the local replica. Return false if they are
 * compatible.
 */
bool pbft_diagnose_mismatch(const struct pbft_health_query *s, u32 id, char text[PBFT_DIAG_LEN]);
/*
 * For a client's error message: print each cause of a stall that the replicas' REPORTs show,
 * prefixed with "; ".
 */
void pbft_diagnose_cluster(const struct pbft_health_query *s, FILE *f);
/*
 * Print the first setting in which the client's cluster file @c differs from a replica's. The
 * format is that of pbft_diagnose_cluster().
 */
void pbft_diagnose_client(const struct pbft_health_query *s, const struct pbft_cluster *c, FILE *f);

#endif /* PBFT_LIB_HEALTH_DIAGNOSE_H */
