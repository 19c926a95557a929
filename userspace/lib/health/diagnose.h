/* SPDX-License-Identifier: GPL-2.0 */
/* Explains from health reports why a replica or cluster is stalled, for logs, show and clients. */
#ifndef PBFT_LIB_HEALTH_DIAGNOSE_H
#define PBFT_LIB_HEALTH_DIAGNOSE_H

#include <stdio.h>
#include "survey.h"

#define PBFT_WHY_LEN	256

/* If several reasons apply, the first is reported. */
enum pbft_why_kind {
	PBFT_WHY_NOT,
	PBFT_WHY_SILENT,	/* too few replicas are reachable */
	PBFT_WHY_SHUT_OUT,	/* it receives its peers' messages, but they drop its messages */
	PBFT_WHY_ASKING,
	PBFT_WHY_NEW,		/* it has no history, and the whole cluster may be new */
	PBFT_WHY_MUTE,		/* it has lost the record of its votes */
	PBFT_WHY_CLOCK,
};

/* The diagnosis of the replica that made the health query. Either text may be empty. */
struct pbft_why {
	enum pbft_why_kind kind;
	char text[2 * PBFT_WHY_LEN];
	char differs[PBFT_WHY_LEN];	/* describes the first incompatible replica */
};

/* How the replica was started. */
struct pbft_start {
	bool genesis;
	const char *journal;	/* NULL: there is none, or it is not known */
};

/*
 * Interval of a daemon's health queries while something is wrong. Each takes 3n(n - 1) datagrams.
 */
static inline u64 pbft_why_interval(u32 n)
{
	return n * n * NSEC_PER_SEC / 16;
}

/* While nothing is wrong, the interval is this many times longer. */
#define PBFT_WHY_CALM	10

void pbft_why(const struct pbft_survey *s, const struct pbft_start *start, struct pbft_why *why);
/* Describe how replica @id is incompatible with this one. Return false if it is not. */
bool pbft_why_differs(const struct pbft_survey *s, u32 id, char text[PBFT_WHY_LEN]);
/* For a client: print each reason that the replicas' reports give, prefixed with "; ". */
void pbft_why_cluster(const struct pbft_survey *s, FILE *f);
/*
 * Like pbft_why_cluster(), print the first setting in which the client's cluster file @c differs
 * from a replica's.
 */
void pbft_why_client(const struct pbft_survey *s, const struct pbft_cluster *c, FILE *f);

#endif /* PBFT_LIB_HEALTH_DIAGNOSE_H */
