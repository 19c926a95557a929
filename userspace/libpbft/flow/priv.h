/* SPDX-License-Identifier: GPL-2.0 */
/* What the files of this layer share, from the lowest file up. */
#ifndef PBFT_LIBPBFT_FLOW_PRIV_H
#define PBFT_LIBPBFT_FLOW_PRIV_H

#include "flow.h"

/* ---- pace.c ---------------------------------------------------------------------------- */

u64 pbft_send_pace_gap(struct flow *f, u64 now);
/* The fragmented request in @s is about to be repeated, and will then wait for @timeout. */
void pbft_send_pace_lost(struct flow *f, const struct slot *s, u64 timeout, u64 now);
/* The fragmented request in @s has got its result without a repetition. */
void pbft_send_pace_delivered(struct flow *f, const struct slot *s, u64 now);

/* ---- estimate.c ------------------------------------------------------------------------ */

void pbft_flow_estimates_init(struct flow *f);
/* Record the expected latency in the @flags of a REPLY. */
void pbft_flow_expect(struct flow *f, u32 replica, u8 flags);
u64 pbft_flow_overdue_after(const struct flow *f);
/* Return the retransmission timeout without its jitter. */
u64 pbft_flow_timeout_now(const struct flow *f);
u64 pbft_flow_timeout(struct flow *f);
void pbft_flow_restart_timer(struct flow *f, struct slot *s, u64 now);
void pbft_flow_repeat_soon(const struct flow *f, struct slot *s, u64 now);
void pbft_flow_partly_answered(const struct flow *f, struct slot *s, u64 now);
void pbft_flow_decided(struct flow *f, struct slot *s, u64 now);
void pbft_flow_back_off(struct flow *f, u64 now);

/* ---- send.c ---------------------------------------------------------------------------- */

void pbft_flow_transmit(struct flow *f, struct slot *s, u64 now);
/* Send the request in @s to the replicas that its last transmission has left out. */
void pbft_flow_copy(struct flow *f, struct slot *s, u64 now);
/* Send all replicas a copy of the request in @s that asks none of them for a large result. */
void pbft_flow_ask_digests(struct flow *f, struct slot *s);
/* Let a replica of the bitmap @among send the full result of the read in @s. */
void pbft_read_set_replier(struct flow *f, struct slot *s, u64 among, u64 now);
/* Send the read in @s to the replicas in the bitmap @to. */
void pbft_read_transmit(struct flow *f, struct slot *s, u64 to);
/* Send the fragments that are due. */
void pbft_flow_send_paced(struct flow *f, u64 now);

/* ---- recover.c ------------------------------------------------------------------------- */

/* Is the window full, and @s its oldest request, whose result is so late that it may be lost? */
bool pbft_flow_is_blocked_by(const struct flow *f, const struct slot *s, bool full, u64 now);
/* Free the slot, and let *@o say that its operations fail with @err. */
void pbft_flow_give_up(struct flow *f, struct slot *s, int err, struct outcome *o);
/*
 * Call this before the oldest request is retransmitted, with the last batch that the cluster is known
 * to have executed. @skipped: the replicas lack its predecessor, although that has had a result.
 * Return true, and set *@o, if the request is given up instead.
 */
bool pbft_flow_check_session(struct flow *f, u64 executed, bool skipped, bool full, u64 now,
			     struct outcome *o);

/* ---- read_window.c --------------------------------------------------------------------- */

void pbft_read_window_init(struct flow *f);
/* Adjust the window, and judge the replier, after the read in @s has got its result @body. */
void pbft_read_delivered(struct flow *f, const struct slot *s, const struct body *body, u64 now);
/* The replies of @senders to the read in @s have been lost, or several of their fragments. */
void pbft_read_lost(struct flow *f, const struct slot *s, u64 senders, u64 now);
/* Record that a full result from @replier has come @late after the quorum, or has not come in that time. */
void pbft_read_judge_replier(struct flow *f, u32 replier, u64 late);
/* Return those replicas of @among that may be asked for a full result now. */
u64 pbft_read_repliers(struct flow *f, u64 among, u64 now);

/* ---- read_repeat.c: a function that returns false has given up, and the read is to be ordered */

/* Return how long a read first waits for a quorum. */
u64 pbft_read_timeout(const struct flow *f);
/* Send the read in @s to the replicas in @to, as if for the first time. */
void pbft_read_begin(struct flow *f, struct slot *s, u64 to, u64 now);
/* Send the read to the replicas that have not been asked yet. Return false if there are none. */
bool pbft_read_ask_others(struct flow *f, struct slot *s, u64 now);
/* Call this after each reply that leaves the read without a result. */
bool pbft_read_await_body(struct flow *f, struct slot *s, const struct read_tally *t, u64 now);
/* Call this when no quorum can agree any more. */
bool pbft_read_disputed(struct flow *f, struct slot *s, const struct read_tally *t, u64 now);
/* Call this for each fragment from the replier. Its result has @count. */
void pbft_read_fragment_arrived(struct flow *f, struct slot *s, u32 count, u64 now);
/* Call this at slot_resend_due(). */
bool pbft_read_overdue(struct flow *f, struct slot *s, u64 now);

/* ---- read.c ---------------------------------------------------------------------------- */

/* Call this after each reply to the read in @s. */
void pbft_read_voted(struct flow *f, struct slot *s, u64 now, struct outcome *o);
void pbft_read_pump(struct flow *f, u64 now);
void pbft_read_expire(struct flow *f, u64 now);
u64 pbft_read_deadline(const struct flow *f);

#endif /* PBFT_LIBPBFT_FLOW_PRIV_H */
