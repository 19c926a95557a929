// SPDX-License-Identifier: GPL-2.0
/* Counts the voters' clocks while the agreed time is ahead of them (wall_clock.h). */
#include "apply.h"
#include "core/base/quorum.h"
#include "store/format.h"
#include "wall_clock.h"

int pbft_wall_clock_get(struct pbft_store *st, u64 agreed, union pbft_wall_clock *w)
{
	const int err = pbft_state_get_numbers(st, PBFT_SESSION_WALL_CLOCK, 0, sizeof(*w), w->number,
					       ARRAY_SIZE(w->number));

	/* While it is ahead of the clocks, the agreed time advances by only a nanosecond per batch. */
	if (err || agreed - w->agreed_time > PBFT_TIME_LEAD_MAX)
		*w = (union pbft_wall_clock){ .agreed_time = agreed };
	return err;
}

static u64 voted_at_least(const union pbft_wall_clock *w, const struct pbft_voters *v, u64 time)
{
	u64 set = 0;

	for (u32 id = 0; id < v->n; id++)
		set |= (u64)(w->vote[id] >= time) << id;
	return set;
}

/* Once a quorum has voted, the floor is the (f + 1)-th largest vote. */
int pbft_wall_clock_count(struct pbft_op *op, const struct pbft_ballot *b)
{
	union pbft_wall_clock w;
	int err;

	if (!pbft_batch_has(op->st, PROPOSED_TIME))
		return pbft_vote_refuse(op);
	err = pbft_wall_clock_get(op->st, op->st->head.time, &w);
	if (err)
		return err;
	pbft_ballot_record(b, &w.epoch, w.vote);
	if (pbft_is_quorum(b->voters, voted_at_least(&w, b->voters, 1))) {
		w.floor = 0;
		for (u32 id = 0; id < b->voters->n; id++)
			if (pbft_has_survivor(b->voters, voted_at_least(&w, b->voters, w.vote[id])))
				w.floor = max(w.floor, w.vote[id]);
	}
	return pbft_state_put_numbers(op->st, PBFT_SESSION_WALL_CLOCK, 0, w.number,
				      ARRAY_SIZE(w.number));
}
