/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A kind of vote has two halves. propose() decides from local knowledge what this daemon submits.
 * execute() counts a vote in the log, so it may depend only on the vote and the replicated state.
 */
#ifndef PBFT_PBFTD_VOTES_VOTE_H
#define PBFT_PBFTD_VOTES_VOTE_H

#include "pbftd/app/limit_announce.h"
#include "pbftd/loop/task.h"

#define PBFT_VOTES_MAX	8

/* The flags that propose() returns. */
enum {
	PBFT_VOTE_DUE = 1,	/* submit p->value */
	/* The vote recurs often. It does not wait for other votes, and the session stays open. */
	PBFT_VOTE_FREQUENT = 2,
};

/* This daemon's part in one kind of vote. */
struct pbft_proposal {
	const struct pbft_vote_kind *kind;
	struct pbft_task *task;		/* propose() may make it due earlier */
	struct pbft_store *st;
	struct pbft_backend *backend;
	struct pbft_announce *announce;
	u64 began;
	void *state;		/* kind->size bytes, initially zero */
	int flags;		/* the last result of propose() */
	bool in_flight;
	u64 value;
	u64 timeout;		/* of a submission, in ns; 0: none */
};

/* execute() and propose() fail with -errno and a message in st->err. The others are optional. */
struct pbft_vote_kind {
	const char *magic;
	int (*execute)(struct pbft_op *op, const struct pbft_ballot *b);
	size_t size;
	void (*begin)(struct pbft_proposal *p);
	/* Called at least once a second, after each answer, and if st->apply->wakes_voter is set. */
	int (*propose)(struct pbft_proposal *p, u64 now);
	void (*submitting)(struct pbft_proposal *p, u64 now);
	/* @result is NULL if the submission has failed. */
	void (*answered)(struct pbft_proposal *p, const struct pbft_result *result);
	void (*end)(struct pbft_proposal *p);
};

/* table.c: all kinds of vote, followed by NULL, and the function that executes any of them. */
extern const struct pbft_vote_kind *const pbft_votes[PBFT_VOTES_MAX + 1];
int pbft_vote_execute(struct pbft_op *op, const struct pbft_ballot *b);

#endif /* PBFT_PBFTD_VOTES_VOTE_H */
