/* SPDX-License-Identifier: GPL-2.0 */
/* The daemon's results for batches and READs, which come by its socket or by the answer ring. */
#ifndef PBFT_DAEMON_ANSWER_H
#define PBFT_DAEMON_ANSWER_H

#include "instance.h"
#include "shared/read_cache.h"

/*
 * The daemon's decoded answer for a batch (EXECUTED) or for a READ (READ_DONE). Its pointers refer
 * only to the module's own memory, which the daemon cannot change.
 */
struct pbft_answer {
	u8 cmd;
	u64 seq;
	const struct pbft_result *results;	/* for a READ: one result, or NULL */
	u32 count;
	u64 space_until;
	struct pbft_read read;
	u64 since;
	bool stream, rested;
	/*
	 * The read cache's tags for the parts of the state that the read depends on, or that the
	 * batch has changed. All zero if the daemon gave none.
	 */
	struct pbft_tags tags;
	struct pbft_entries entries;
	/* Where a READ's answer waits for pbft_answer_cache(). NULL: cache it at once. */
	struct pbft_cache_deferred *deferred;
};

/*
 * Decode a PBFT_A_RESULT or PBFT_A_REQUEST, which must be at least as long as its fixed part.
 * pbft_result_decode() returns the result's status.
 */
u32 pbft_result_decode(const struct nlattr *attr, struct pbft_result *res);
/* Add a PBFT_A_REST to the last of @count results. Return false if that is impossible. */
bool pbft_rest_decode(const struct nlattr *attr, struct pbft_result *results, u32 count);
void pbft_read_decode(const struct nlattr *attr, struct pbft_answer *a);

/* The caller of the following functions must hold inst->lock. */

/* Pass @a to the read cache and the core. Return 0, or -errno after stopping the instance. */
int pbft_answer_apply(struct pbft_instance *inst, const struct pbft_answer *a);
/*
 * The daemon has sent command @cmd with its answer for batch @seq. Does this show that its answer
 * for an earlier batch was lost?
 */
bool pbft_answer_follows_lost(const struct pbft_daemon *d, u8 cmd, u64 seq);
/*
 * Apply the next answer in the ring. Return its size, or 0 if there is none. The core's outbox must
 * be empty, and the caller must drain it afterwards.
 */
u32 pbft_answer_take(struct pbft_instance *inst);
/*
 * Cache the last answer from the ring, if pbft_ring_uncached() has one. pbft_answer_take() leaves
 * that to its caller, so that a READ's reply can leave first. The lock may be released in between.
 */
void pbft_answer_cache(struct pbft_instance *inst);

#endif /* PBFT_DAEMON_ANSWER_H */
