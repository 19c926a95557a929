/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The rules by which one epoch ends and the next begins. An epoch is a part of the log during which
 * the set of voting replicas is fixed. The rules are pure functions that the daemon and the
 * simulator share.
 *
 * Only the application knows which batch is the epoch's last. The protocol core may order later
 * batches, but the application does not execute them, so no client gets a reply for them. For the
 * next epoch each replica creates a new core, from a journal that contains no votes.
 */
#ifndef PBFT_CORE_BASE_EPOCH_H
#define PBFT_CORE_BASE_EPOCH_H

#include "quorum.h"

/* The voters of the old or the new epoch. The bitmaps are indexed by that epoch's replica ids. */
struct pbft_epoch_side {
	const struct pbft_config *cfg;
	u64 ready;		/* voters that have reported being ready for the next epoch */
	u64 only;		/* voters that leave (old epoch) or join (new epoch) */
};

/*
 * Return the largest total weight of voters that one membership change may remove. Within this
 * limit, at least one remaining correct replica has the old epoch's final state and has signed it.
 */
u32 pbft_epoch_may_leave(const struct pbft_config *cfg);
/* May one membership change remove all the voters in @leavers? See pbft_epoch_may_leave(). */
bool pbft_epoch_tolerates(const struct pbft_config *cfg, u64 leavers);
/*
 * Return the set of voters whose last membership report is less than @lifetime old at @time. A
 * membership report either declares a voter ready for the next epoch, or lists the voters that it
 * cannot reach. @at[i], for i below @count, is the time of voter i's report, or 0 if it has sent
 * none.
 */
u64 pbft_epoch_fresh(const u64 *at, u32 count, u64 time, u64 lifetime);
/*
 * Return the voters that a quorum reports as unreachable. @misses[i] is the set of voters that
 * voter i cannot reach. Only the reports of the voters in @fresh count.
 */
u64 pbft_epoch_missed(const struct pbft_config *cfg, const u64 *misses, u64 fresh);
/* Are enough voters of the old and the new epoch ready to go ahead with the membership change? */
bool pbft_epoch_ready(const struct pbft_epoch_side *old, const struct pbft_epoch_side *next);
/*
 * Return the last batch of the epoch, if the membership change became irrevocable in batch @c.
 * @old_l is the old epoch's window. @old_k and @new_k are the (non-zero) checkpoint intervals.
 */
u64 pbft_epoch_end(u64 c, u32 old_l, u32 old_k, u32 new_k);
/* Are the signatures of @signers enough to certify the final state of the epoch? */
bool pbft_epoch_closed(const struct pbft_config *cfg, u64 signers);

/* ---- rules for the application; @end is the epoch's last batch, or 0 if not known yet ---- */

/* May the application execute or answer batch @seq, even tentatively? */
bool pbft_epoch_executes(u64 end, u64 seq);
/* May the application answer a READ from the state after batch @seq? */
bool pbft_epoch_reads(u64 end, u64 seq);
/*
 * The daemon has an undamaged state at batch @at. May it obey the core's request to fetch the state
 * at batch @target?
 *
 * Once it has executed the epoch's last batch, @end, and signed the resulting state, it must refuse
 * any older @target. The next epoch relies on the signers to keep and serve the state at @end.
 * After a refusal the core eventually asks for a newer state.
 */
bool pbft_epoch_fetches(u64 end, u64 at, u64 target);
/*
 * Return the last batch whose clients may get a reply before execution (see pbft_allow_logged()).
 * There are two limits: @space_until is the last batch for which the application has storage space,
 * and @end is the epoch's last batch, after which no batch executes.
 */
u64 pbft_epoch_logged_limit(u64 end, u64 space_until);

/* ---- the start of an epoch ------------------------------------------------ */

/* The state from which an epoch starts: the final state that the previous epoch's voters signed. */
struct pbft_epoch_start {
	struct pbft_log_head head;
	struct pbft_digest app;
	bool has_state;		/* the application has stored this state durably */
};

#define PBFT_EPOCH_RECORDS	3

/*
 * Fill @out, which has PBFT_EPOCH_RECORDS entries, with the records that begin a replica's journal
 * in epoch @id. If @start is NULL, the only record says that the replica may already have voted in
 * that epoch and lost those votes. Return: the number of records.
 */
u32 pbft_epoch_records(const struct pbft_wire_id *id, const struct pbft_epoch_start *start,
		       struct pbft_out *out);

#endif /* PBFT_CORE_BASE_EPOCH_H */
