/* SPDX-License-Identifier: GPL-2.0 */
/* Why a replica or its cluster stands still: sentences made of a survey, for logs, show and clients. */
#ifndef PBFT_LIB_HEALTH_DIAGNOSE_H
#define PBFT_LIB_HEALTH_DIAGNOSE_H

#include <stdio.h>
#include "survey.h"

#define PBFT_WHY_LEN	256

/* Of several the first is told. */
enum pbft_why_kind {
	PBFT_WHY_NOT,
	PBFT_WHY_SILENT,	/* too few replicas are there */
	PBFT_WHY_SHUT_OUT,	/* it hears the others, and they refuse it */
	PBFT_WHY_ASKING,
	PBFT_WHY_NEW,		/* it has no memory, nor has anybody else, maybe */
	PBFT_WHY_MUTE,		/* it has forgotten what it promised */
	PBFT_WHY_CLOCK,
};

/* Of the replica whose survey it is. A text may be empty. */
struct pbft_why {
	enum pbft_why_kind kind;
	char text[2 * PBFT_WHY_LEN];
	char differs[PBFT_WHY_LEN];	/* the first replica that it cannot work with */
};

/* How the replica was started. */
struct pbft_start {
	bool genesis;
	const char *journal;	/* NULL: there is none, or it is not known */
};

/* A daemon surveys so often while something is wrong. A survey takes 3 n (n - 1) datagrams. */
static inline u64 pbft_why_interval(u32 n)
{
	return n * n * NSEC_PER_SEC / 16;
}

/* ... and in every so many intervals while nothing is. */
#define PBFT_WHY_CALM	10

void pbft_why(const struct pbft_survey *s, const struct pbft_start *start, struct pbft_why *why);
/* What replica @id has otherwise than this one. Return false if that is nothing that matters. */
bool pbft_why_differs(const struct pbft_survey *s, u32 id, char text[PBFT_WHY_LEN]);
/* For a client: each reason that the replicas give, behind "; ". */
void pbft_why_cluster(const struct pbft_survey *s, FILE *f);
/* Likewise, the first setting in which the client's cluster file @c differs from a replica's. */
void pbft_why_client(const struct pbft_survey *s, const struct pbft_cluster *c, FILE *f);

#endif /* PBFT_LIB_HEALTH_DIAGNOSE_H */
