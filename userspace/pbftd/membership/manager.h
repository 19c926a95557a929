/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The steward is the daemon's part in a cluster that changes itself (Documentation/members.rst). It
 * follows what the log says of the members, speaks there, and signs the end of an epoch.
 */
#ifndef PBFTD_STEWARD_H
#define PBFTD_STEWARD_H

#include <pbft/client.h>

#include "listener.h"
#include "signatures.h"
#include "readiness.h"

/* A member's voice in the log: a client with one operation at a time. */
struct pbft_speaker {
	struct pbft_cluster *cluster;
	struct pbft_client *client;
	bool busy, ended;
	u8 type;			/* of the operation under way */
	u64 due[PBFT_MEMBERS_SHOW + 1];	/* no word of this type before */
	struct pbft_members_fetch fetch;
	u64 change, asked_at;		/* we were asked to be ready for the one that began then */
	char not_ready[PBFT_ERR_MAX];	/* as the log was told */
	struct pbft_readiness readiness;
	u64 sent_at;			/* of the operation under way */
	u64 missing;			/* voters, as we said last */
};

/* Who does not get on while we do. */
struct pbft_roll {
	u64 called_at, seq;
	u64 missing;
	struct {
		u64 mark, still;
	} voter[PBFT_N_MAX];
};

struct pbft_steward {
	struct pbft_papers papers;	/* also where errors are told */
	struct pbft_desks desks;

	/* the rest lasts from pbft_steward_begin() to pbft_steward_end() */
	struct pbft_store *st;
	struct pbft_backend *backend;	/* NULL: we stand by */
	struct pbft_members members;	/* what is final */
	bool news;			/* they are others than the papers have seen */
	struct pbft_gather founding, closing;
	struct pbft_speaker speaker;
	struct pbft_roll roll;
	u64 seq, moved_at;		/* of the state */
	u64 published_at, published_size;	/* of our requirements */
	u64 due;
};

#define PBFT_STEWARD_ANEW	1	/* the replica is to go down, and up again as the papers say */

void pbft_steward_begin(struct pbft_steward *s, struct pbft_store *st, struct pbft_backend *b);
void pbft_steward_end(struct pbft_steward *s);
/* Call in every turn, and by s->due. Return 0, PBFT_STEWARD_ANEW, or -errno with s->papers.err. */
int pbft_steward_tick(struct pbft_steward *s, u64 now);

/* ---- speaker.c ------------------------------------------------------------------------ */

/* Take the answer, and say what is due. Return when to call again, unless the descriptor is readable. */
u64 pbft_speaker_tick(struct pbft_steward *s, u64 now);
int pbft_speaker_fd(const struct pbft_speaker *sp);
void pbft_speaker_end(struct pbft_speaker *sp);

/* ---- roll.c --------------------------------------------------------------------------- */

void pbft_roll_call(struct pbft_steward *s, u64 now);

#endif /* PBFTD_STEWARD_H */
