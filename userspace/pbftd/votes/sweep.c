// SPDX-License-Identifier: GPL-2.0
/*
 * Submits sweeps while the service has dead data, so that an idle cluster removes it too. A sweep
 * removes a bounded portion of what is dead at the agreed time of its batch. So it needs no quorum,
 * and a voter that is Byzantine or has a wrong clock cannot remove anything early.
 */
#include "lib/util/clock.h"
#include "store/format.h"
#include "vote.h"

#define LOOK_EVERY	NSEC_PER_SEC
/* While dead data remains, all voters together submit one sweep in this time. */
#define SWEEP_EVERY	(5 * NSEC_PER_MSEC)
#define SWEEP_TIMEOUTS	20	/* the timeout of a sweep, in multiples of the setting Timeout */

struct sweeper {
	u64 look_at;
	bool due;
};

static int execute(struct pbft_op *op, const struct pbft_ballot *b)
{
	const struct pbft_service_ops *s = pbft_service_of(op->st);

	return s->sweep && pbft_batch_has(op->st, SWEEPS) ? s->sweep(op) : pbft_vote_refuse(op);
}

static void begin(struct pbft_proposal *p)
{
	p->timeout = SWEEP_TIMEOUTS * p->backend->timeout;
}

static int look(struct pbft_proposal *p, struct sweeper *s)
{
	const int ret = p->st->service->needs_sweep(p->st, clock_ns(CLOCK_REALTIME));

	s->due = ret > 0;
	return pbft_store_explain(p->st, min(ret, 0));
}

static int propose(struct pbft_proposal *p, u64 now)
{
	struct sweeper *s = p->state;

	if (!pbft_service_of(p->st)->sweep)
		return 0;
	if (now >= s->look_at) {
		const int err = look(p, s);

		if (err)
			return err;
		s->look_at = now + LOOK_EVERY;
	}
	p->task->due = min(p->task->due, s->look_at);
	return PBFT_VOTE_FREQUENT | (s->due ? PBFT_VOTE_DUE : 0);
}

/* No client waits for a sweep, so a backlog yields to a state transfer. */
static void answered(struct pbft_proposal *p, const struct pbft_result *result)
{
	struct sweeper *s = p->state;
	const u64 now = now_ns();
	const bool more = result && result->status == PBFT_DONE && result->len == 1 &&
			  *(const u8 *)result->data;

	s->due = false;
	s->look_at = now + (more && now > p->st->serving_until ?
			    p->backend->voters.n * SWEEP_EVERY : LOOK_EVERY);
}

const struct pbft_vote_kind pbft_sweep_vote = {
	.magic = "\0pbftsw\1", .execute = execute, .size = sizeof(struct sweeper),
	.begin = begin, .propose = propose, .answered = answered,
};
