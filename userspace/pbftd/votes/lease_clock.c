// SPDX-License-Identifier: GPL-2.0
/* A tick is a vote with our estimate of the lease clock (ticker.h). The service counts it. */
#include <unistd.h>

#include "lib/util/clock.h"
#include "ticker.h"
#include "vote.h"

/*
 * Timeout for a tick, our operation that advances the lease clock, in multiples of the cluster's
 * Timeout setting. After a tick times out, we submit the next tick in a new client session.
 */
#define TICK_TIMEOUTS	20

struct lease_clock {
	struct pbft_ticker ticker;
	int fd;			/* where @ticker is saved, once it has begun */
	u64 last_batch_at;	/* the agreed time of the last batch before this start */
	u64 saved_at;
	bool ticked;		/* a tick has just been answered */
};

static int execute(struct pbft_op *op, const struct pbft_ballot *b)
{
	const struct pbft_service_ops *s = pbft_service_of(op->st);
	const struct pbft_tick tick = { b->voters, b->epoch, b->voter, b->value };

	return s->tick ? s->tick(op, &tick) : pbft_vote_refuse(op);
}

static void begin(struct pbft_proposal *p)
{
	struct lease_clock *c = p->state;

	c->last_batch_at = p->st->head.time;
	p->timeout = TICK_TIMEOUTS * p->backend->timeout;
	/* The other daemons report the time already, so accept their clients from the start. */
	if (pbft_service_of(p->st)->tick)
		p->backend->ops->add_limit_clients(p->backend);
}

/*
 * Return 1 if we must now submit our estimate of the lease clock, 0 if not, or -errno. A tick
 * revokes a bounded number of leases, so while some are overdue, the next follows each answer.
 */
static int has_to_tick(struct pbft_proposal *p, struct lease_clock *c, u64 now)
{
	struct pbft_store *st = p->st;
	struct pbft_ticker *t = &c->ticker;
	const bool was_needed = t->needed, ticked = c->ticked;
	int need;

	if (t->sent_at || (now < t->due && !ticked))
		return 0;
	c->ticked = false;
	need = pbft_store_explain(st, st->service->needs_ticks(st));
	if (need < 0)
		return need;
	if (!t->timeout) {
		c->fd = pbft_ticker_load(t, st->opts.dir, c->last_batch_at);
		pbft_ticker_begin(t, now, p->backend->timeout, need);
	}
	if (now < t->due)
		return need == PBFT_TICKS_OVERDUE || (need == PBFT_TICKS_BACKLOG && now > st->serving_until);
	t->due = now + PBFT_TICK_PERIOD;
	if (pbft_ticker_wanted(t, now, need) || was_needed ||
	    (pbft_ticker_sleeps(t) && now - c->saved_at >= t->timeout)) {
		pbft_ticker_save(t, c->fd);
		c->saved_at = now;
	}
	return t->needed;
}

static int propose(struct pbft_proposal *p, u64 now)
{
	struct lease_clock *c = p->state;
	int ret;

	if (!pbft_service_of(p->st)->tick)
		return 0;
	/* An answer may just have recorded a later time than @now in the ticker. */
	ret = has_to_tick(p, c, max(now, c->ticker.at));
	if (ret < 0)
		return ret;
	if (!c->ticker.sent_at)
		p->task->due = min(p->task->due, c->ticker.due);
	return PBFT_VOTE_FREQUENT | (ret ? PBFT_VOTE_DUE : 0);
}

static void submitting(struct pbft_proposal *p, u64 now)
{
	struct lease_clock *c = p->state;

	p->value = pbft_ticker_send(&c->ticker, max(now, c->ticker.at));
}

static void answered(struct pbft_proposal *p, const struct pbft_result *result)
{
	struct lease_clock *c = p->state;
	__le64 n[4] = { 0 };

	c->ticker.sent_at = 0;
	if (!result || result->status != PBFT_DONE ||
	    (result->len != sizeof(n[0]) && result->len != sizeof(n)))
		return;
	memcpy(n, result->data, result->len);
	pbft_ticker_answered(&c->ticker, now_ns(), &(struct pbft_lease_clock){
		le64_to_cpu(n[0]), le64_to_cpu(n[1]), le64_to_cpu(n[2]), le64_to_cpu(n[3]),
	});
	c->ticked = true;
}

static void end(struct pbft_proposal *p)
{
	struct lease_clock *c = p->state;

	if (c->ticker.timeout && c->fd >= 0) {
		pbft_ticker_save(&c->ticker, c->fd);
		close(c->fd);
	}
}

const struct pbft_vote_kind pbft_lease_clock_vote = {
	.magic = PBFT_TICK_MAGIC, .execute = execute, .size = sizeof(struct lease_clock),
	.begin = begin, .propose = propose, .submitting = submitting, .answered = answered, .end = end,
};
