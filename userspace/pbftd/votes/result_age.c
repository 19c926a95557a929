// SPDX-License-Identifier: GPL-2.0
/* Votes for the steps by which stored results age, while there are any (apply/result_age.h). */
#include "apply/apply.h"
#include "apply/result_age.h"
#include "lib/util/clock.h"
#include "vote.h"

#define STEP	(20 * NSEC_PER_SEC)

struct timer {
	u64 taken;	/* the number of steps when it was started */
	u64 due;	/* 0: it does not run */
};

static int propose(struct pbft_proposal *p, u64 now)
{
	struct timer *t = p->state;
	union pbft_result_steps s;
	int err;

	if (!p->st->apply->holders.steps_owed || !pbft_batch_has(p->st, RESULT_AGE)) {
		t->due = 0;
		return 0;
	}
	err = pbft_result_steps_get(p->st, &s);
	if (err)
		return err;
	if (!t->due || t->taken != s.taken)
		*t = (struct timer){ s.taken, now + STEP };
	p->value = s.taken + 1;
	if (now < t->due) {
		p->task->due = min(p->task->due, t->due);
		return 0;
	}
	if (s.epoch == p->backend->epoch && s.vote[p->backend->self] == p->value)
		return 0;
	return PBFT_VOTE_DUE;
}

const struct pbft_vote_kind pbft_result_age_vote = {
	.magic = PBFT_RESULT_AGE_MAGIC, .execute = pbft_result_steps_count,
	.size = sizeof(struct timer), .propose = propose,
};
