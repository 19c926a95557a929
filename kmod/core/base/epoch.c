// SPDX-License-Identifier: GPL-2.0
/* How one epoch ends and the next begins. See epoch.h. */
#include "epoch.h"

static bool is_quorum(const struct pbft_config *cfg, u64 set)
{
	const struct pbft_voters *v = PBFT_VOTERS(cfg);

	return pbft_is_quorum(v, set & pbft_all_voters(v));
}

u32 pbft_epoch_may_leave(const struct pbft_config *cfg)
{
	const struct pbft_voters *v = PBFT_VOTERS(cfg);

	return v->quorum - v->byzantine - 1;
}

bool pbft_epoch_tolerates(const struct pbft_config *cfg, u64 leavers)
{
	return pbft_weight(PBFT_VOTERS(cfg), leavers) <= pbft_epoch_may_leave(cfg);
}

u64 pbft_epoch_fresh(const u64 *at, u32 count, u64 time, u64 lifetime)
{
	u64 set = 0;
	u32 i;

	for (i = 0; i < count; i++)
		if (at[i] && time < at[i] + lifetime)
			set |= BIT_ULL(i);
	return set;
}

u64 pbft_epoch_missed(const struct pbft_config *cfg, const u64 *misses, u64 fresh)
{
	u64 missed = 0, by;
	u32 i, j;

	for (i = 0; fresh && i < cfg->n; i++) {
		for (by = 0, j = 0; j < cfg->n; j++)
			by |= (misses[j] >> i & 1) << j;
		if (is_quorum(cfg, by & fresh))
			missed |= BIT_ULL(i);
	}
	return missed;
}

bool pbft_epoch_ready(const struct pbft_epoch_side *old, const struct pbft_epoch_side *next)
{
	if (!pbft_epoch_tolerates(old->cfg, old->only))
		return false;
	if (!is_quorum(old->cfg, old->ready))
		return false;
	return !(next->only & ~next->ready) && is_quorum(next->cfg, next->ready);
}

/*
 * Return the epoch's last batch, given that the membership change that ends the epoch became
 * irrevocable in batch @c. The result is a checkpoint at least pbft_logged_lead() batches after @c.
 * Replicas send LOGGED replies, which promise that a request will execute, up to that many batches
 * ahead of execution, so those batches must still belong to the epoch.
 */
u64 pbft_epoch_end(u64 c, u32 old_l, u32 old_k, u32 new_k)
{
	u64 end = DIV_ROUND_UP(c + pbft_logged_lead(old_l), old_k) * old_k;

	while (end % new_k)
		end += old_k;
	return end;
}

bool pbft_epoch_closed(const struct pbft_config *cfg, u64 signers)
{
	return is_quorum(cfg, signers);
}

bool pbft_epoch_executes(u64 end, u64 seq)
{
	return !end || seq <= end;
}

/*
 * Refuse reads once the state has reached the epoch's last batch, @end. The next epoch may already
 * have executed writes that this state lacks.
 */
bool pbft_epoch_reads(u64 end, u64 seq)
{
	return !end || seq < end;
}

bool pbft_epoch_fetches(u64 end, u64 at, u64 target)
{
	return !end || at < end || target >= end;
}

u64 pbft_epoch_logged_limit(u64 end, u64 space_until)
{
	return end ? min(end, space_until) : space_until;
}

u32 pbft_epoch_records(const struct pbft_wire_id *id, const struct pbft_epoch_start *start,
		       struct pbft_out *out)
{
	memset(out, 0, sizeof(*out));
	out[0].type = PBFT_OUT_PERSIST;
	out[0].code = start ? PBFT_REC_REMEMBERS : PBFT_REC_FORGOT;
	if (!start)
		return 1;
	out[1] = out[0];
	out[1].code = PBFT_REC_STABLE;
	out[1].head = start->head;
	out[1].digest = start->app;
	out[2] = out[1];
	out[2].code = PBFT_REC_CHECKPOINT;
	/*
	 * Record the epoch's first checkpoint even if we lack its state. A view change needs f + 1
	 * replicas to list that checkpoint, but it may be that only one replica has the state.
	 */
	if (!start->has_state) {
		out[2].code = PBFT_REC_BASE;
		pbft_checkpoint_digest(&out[2].digest, id, start->head.seq, &start->app,
				       &start->head.chain, start->head.time);
	}
	return PBFT_EPOCH_RECORDS;
}
