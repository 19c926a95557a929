/* SPDX-License-Identifier: GPL-2.0 */
/* What a replica knows about the speed of its peers and of the proposer: see protocol/pace.c. */
#ifndef PBFT_CORE_STATE_PACE_H
#define PBFT_CORE_STATE_PACE_H

#include "core/base/pace.h"

/* How long a pending request has waited. The times are on pbft_pace.clock. */
struct pbft_request_timing {
	u64 seen;		/* when it arrived, or when the proposer changed */
	u64 known;		/* when we relayed it to the proposer, or saw it proposed */
	u32 seq;		/* the low bits of last_committed at the later of those */
	u8 refusals;		/* how often the proposer has refused it */
	bool wanted;		/* the proposer has asked for it after our offer */
};

/* The first request of a client that is due, as of the last check. */
struct pbft_client_timing {
	u64 t;			/* its number */
	u64 clock;		/* pbft_pace.clock when it became the first */
	u64 since;		/* the real time then */
	u64 seq;		/* the last committed batch then */
	/* Once the batches in flight have committed: the round, and key->committed. */
	bool counting;
	bool passed_over;	/* at the last examination */
	u32 share_round;	/* like @round, for the key's share */
	u64 round, own;
};

/* A replica's statement that the proposer is slow. */
struct pbft_accusation {
	u64 at;			/* the time at which it is known to have held; 0: there is none */
	u64 view;
	u64 took;		/* the delay that @cause names */
	u8 accused;
	u8 cause;		/* enum pbft_slowness */
};

struct pbft_pace_peer {
	/* The mean and mean deviation of a round trip to the peer plus a flush of its journal. */
	u64 delay, deviation;
	u64 answered;		/* when we sent the last query that the peer has answered */
	u32 unanswered;		/* queries that we have sent since its last answer */
	u64 query;		/* the number of the peer's last query */
	u64 debt;		/* how long the peer has been late as proposer, less refunds */
	u64 longest_stall;	/* the largest part of @debt that arose without a commit */
	u64 longest_wait;	/* of one request, since @debt was 0 */
	/* The allowance that the peer would have needed when it was replaced, and when that was. */
	u64 needed, needed_at;
	struct pbft_accusation accusation;
};

struct pbft_pace {
	u64 allowance;		/* 0: no round trips are known yet */
	u8 reply_flags;		/* the expected latency for clients: pbft_expected_encode() */
	u64 flush;		/* the duration of our own journal's flushes */
	u64 active_at;		/* when requests last committed, or the proposer was suspect */
	u64 pinged_at, pinged_before;	/* when we sent our last two queries */

	/* Time that counts against the proposer. It does not advance while there is an excuse. */
	u64 clock, clock_at;
	u64 credit;		/* time that is excused in advance */
	u64 counted, excused;	/* recent time in which the clock advanced, and did not */

	/* The view and the proposer that we are timing, and @clock when either changed. */
	u64 view, began;
	u32 proposer;
	u64 checked_at, checked_clock;	/* when we last examined the waiting requests */
	u64 stall;		/* the proposer's late time since requests last committed */
	u64 slow_since;		/* since when all its answers to our queries have been slow */

	u64 proved_at;		/* when we last needed COMMITTED messages to commit a batch */
	u64 pinging;		/* the peers that take part in PINGs */
	u64 left_out;		/* the peers whose last PING had PBFT_PING_LEFT_OUT */

	bool seconded;		/* f + 1 replicas share our accusation */
	u64 excluded;		/* replicas that our NEW-VIEW should give no turn */
	struct pbft_replacement last;
	struct pbft_pace_peer peer[PBFT_N_MAX];
};

/* ---- round_trip.c: measuring the peers ------------------------------------ */

/* Have we lately learned of a commit only from the peers' COMMITTED messages? */
bool pbft_is_left_out(const struct pbft_core *c);
u64 pbft_ping_interval(const struct pbft_core *c);
/* Query all peers. Each PING also carries our accusation, if we have one. */
void pbft_ping_all(struct pbft_core *c);
/* Send our flags without a query. */
void pbft_ping_tell(struct pbft_core *c, u32 to);
void pbft_ping_answer(struct pbft_core *c, const struct pbft_packet *pkt);
/* Return when we sent the query that @m echoes, or 0 if it echoes none of the last timeout. */
u64 pbft_ping_echoed(const struct pbft_core *c, const struct pbft_ping *m);
/* Record the answer of peer @from to our query of time @sent. Return false if it is outdated. */
bool pbft_ping_measured(struct pbft_core *c, u32 from, u64 sent, u64 flush);
/* Return the allowance that replica @id would have needed, if it was replaced lately, or 0. */
u64 pbft_allowance_needed(const struct pbft_core *c, u32 id);
void pbft_allowance_update(struct pbft_core *c);
/* Return the accusation of replica @id in our view, or NULL if it has none or that has expired. */
const struct pbft_accusation *pbft_accusation_of(const struct pbft_core *c, u32 id);

#endif /* PBFT_CORE_STATE_PACE_H */
