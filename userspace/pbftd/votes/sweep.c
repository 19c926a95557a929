// SPDX-License-Identifier: GPL-2.0
/*
 * Submits sweeps while the service has dead data, so that an idle cluster removes it too. A sweep
 * carries this voter's clock, and removes a bounded portion of what is dead by the clocks of f + 1
 * voters. So a voter that is Byzantine or has a wrong clock cannot remove anything early.
 */
#include "lib/util/clock.h"
#include "store/format.h"
#include "vote.h"

#define LOOK_EVERY	NSEC_PER_SEC
/* This applies instead while data dies within LOOK_EVERY. Its end waits for the voters' clocks. */
#define LOOK_SOON	(50 * NSEC_PER_MSEC)
/* While dead data remains, all voters together submit one sweep in this time. */
#define SWEEP_EVERY	(5 * NSEC_PER_MSEC)
#define SWEEP_TIMEOUTS	20	/* the timeout of a sweep, in multiples of the setting Timeout */

struct sweeper {
	u64 look_at;		/* there is no look before this time */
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

/* Return 1 if data is dead now or within LOOK_EVERY. */
static int look(struct pbft_proposal *p, struct sweeper *s)
{
	const u64 clock = clock_ns(CLOCK_REALTIME);
	const int soon = p->st->service->needs_sweep(p->st, clock + LOOK_EVERY);
	const int ret = soon > 0 ? p->st->service->needs_sweep(p->st, clock) : soon;

	s->due = ret > 0;
	p->value = clock;
	return ret < 0 ? pbft_store_explain(p->st, ret) : soon;
}

static int propose(struct pbft_proposal *p, u64 now)
{
	struct sweeper *s = p->state;
	int soon = 1;

	if (!pbft_service_of(p->st)->sweep)
		return 0;
	if (now >= s->look_at) {
		soon = look(p, s);
		if (soon < 0)
			return soon;
		s->look_at = now + LOOK_SOON;
	}
	p->task->due = min(p->task->due, soon ? s->look_at : now + LOOK_EVERY);
	return PBFT_VOTE_FREQUENT | (s->due ? PBFT_VOTE_DUE : 0);
}

/* No client waits for a sweep, so a backlog yields to a state transfer. */
static void answered(struct pbft_proposal *p, const struct pbft_result *result)
{
	struct sweeper *s = p->state;
	const u64 now = now_ns();
	const bool done = result && result->status == PBFT_DONE && result->len == 1;

	s->due = false;
	if (!done || now <= p->st->serving_until)
		s->look_at = now + LOOK_EVERY;
	else if (*(const u8 *)result->data)
		s->look_at = now + p->backend->voters.n * SWEEP_EVERY;
	else
		s->look_at = now + LOOK_SOON;
}

const struct pbft_vote_kind pbft_sweep_vote = {
	.magic = "\0pbftsw\1", .execute = execute, .size = sizeof(struct sweeper),
	.begin = begin, .propose = propose, .answered = answered,
};
