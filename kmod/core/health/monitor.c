// SPDX-License-Identifier: GPL-2.0
/* The health monitor: phase timings, and when each value last changed. See monitor.h. */
#include "core/internal.h"
#include "monitor.h"

struct pbft_monitor *pbft_monitor_new(u32 n, u32 self, u64 now, u64 (*clock)(void *arg), void *arg)
{
	size_t size = sizeof(struct pbft_monitor) + n * sizeof(struct pbft_monitor_peer);
	struct pbft_monitor *w = kvcalloc(1, size, GFP_KERNEL_ACCOUNT);
	u32 i;

	if (!w)
		return NULL;
	w->clock = clock;
	w->arg = arg;
	w->n = n;
	w->self = self;
	w->votes_at = now;
	w->committed_at = now;
	w->executed_at = now;
	w->phase = PBFT_PHASE_FLUSH;
	for (i = 0; i < n; i++) {
		w->peer[i].heard = now;
		w->peer[i].last_query = now;
	}
	return w;
}

static void record_latency(struct pbft_nl_times *t, u64 ns)
{
	u32 i = 0;

	while (i < PBFT_TIMES_BUCKETS - 1 && ns > 1000ULL << i)
		i++;
	t->count[i]++;
	t->sum += ns;
}

/* Start timing the phases of the newest batch, if it is uncommitted and has requests. */
static void start_timing(struct pbft_monitor *w, struct pbft_core *c)
{
	const struct pbft_slot *s = pbft_slot(c, c->max_seen);

	w->seq = c->max_seen;
	if (!s || !s->batch || s->committed)
		return;
	w->view = c->view;
	w->phase = PBFT_PHASE_PREPARE;
	w->phase_at = w->clock(w->arg);
}

static bool phase_over(const struct pbft_monitor *w, const struct pbft_core *c)
{
	switch (w->phase) {
	case PBFT_PHASE_PREPARE:
		return max(c->prepared, c->last_committed) >= w->seq;
	case PBFT_PHASE_COMMIT:
		return c->last_committed >= w->seq;
	case PBFT_PHASE_EXECUTE:
		return c->executed.seq >= w->seq;
	}
	return false;
}

static u64 median(u64 a, u64 b, u64 c)
{
	u64 low = min(a, b), high = max(a, b);

	high = min(high, c);
	return max(low, high);
}

static void remember(u64 last[3], u64 ns)
{
	last[2] = last[1];
	last[1] = last[0];
	last[0] = ns;
}

static void time_checkpoint(struct pbft_monitor *w, const struct pbft_core *c, u64 now)
{
	const u64 began = c->disks.own_since;

	if (began == w->checkpoint_at)
		return;
	if (w->checkpoint_at) {
		const u64 *last = w->checkpoint;

		remember(w->checkpoint, now - min(now, w->checkpoint_at));
		/* A single measurement may be that of a stall, so it counts up to TimeoutMax. */
		w->checkpoint_usual = last[1] ? median(last[0], last[1], last[2]) :
						min(last[0], c->cfg.t_max);
	}
	w->checkpoint_at = began;
	w->checkpoint_unstable_at = began;
}

/*
 * A large checkpoint or a slow disk may take long, so a checkpoint is due only when it has become
 * stable without us, and has taken twice as long as ours usually do.
 */
u64 pbft_monitor_checkpoint_due(const struct pbft_monitor *w)
{
	const u64 twice = w->checkpoint_at + 2 * w->checkpoint_usual;

	return w->checkpoint_at ? max(w->checkpoint_unstable_at, twice) : 0;
}

void pbft_monitor_step(struct pbft_monitor *w, struct pbft_core *c)
{
	u64 now;

	time_checkpoint(w, c, c->now);
	if (w->phase == PBFT_PHASE_FLUSH && c->max_seen != w->seq)
		start_timing(w, c);
	while (phase_over(w, c)) {
		now = w->clock(w->arg);
		/*
		 * discard the sample after a view change, because the slot may hold another batch
		 */
		if (c->view == w->view)
			record_latency(&w->times[w->phase], now - w->phase_at);
		w->phase_at = now;
		/*
		 * Advance the timed batch to its next phase. PBFT_PHASE_FLUSH comes after a batch's
		 * last phase in the enum, so reaching it means that the batch is done. Then skip
		 * the batches that were proposed meanwhile, which cannot be timed because we missed
		 * their start.
		 */
		if (++w->phase == PBFT_PHASE_FLUSH)
			w->seq = c->max_seen;
	}
}

void pbft_monitor_sample(struct pbft_monitor *w, const struct pbft_core *c, u64 now)
{
	bool votes = !c->stopped && !c->rollback.waits && pbft_may_vote(c);
	bool owes = c->bound && !c->fetching && w->committed > c->executed.seq;

	if (votes != w->votes)
		w->votes_at = now;
	if (c->last_committed != w->committed)
		w->committed_at = now;
	if (c->executed.seq != w->executed || !owes)
		w->executed_at = now;
	if (!c->bound)
		w->usage_at = 0;
	time_checkpoint(w, c, now);
	/* If too many disks have stalled, it never becomes stable, so wait at most TimeoutMax. */
	if (c->fetching || (!pbft_disks_hold(&c->disks, c->h + c->cfg.k + 1) &&
			    now < w->checkpoint_at + c->cfg.t_max))
		w->checkpoint_unstable_at = now;
	w->votes = votes;
	w->committed = c->last_committed;
	w->executed = c->executed.seq;
}

void pbft_monitor_event(struct pbft_monitor *w, u64 now, const struct pbft_out *event)
{
	struct pbft_monitor_peer *p;

	if (event->code != PBFT_EV_EVIDENCE || event->client >= w->n)
		return;
	p = &w->peer[event->client];
	p->faulty = now;
	if (event->head.seq)
		p->evidence.wrong_checkpoints++;
	else
		p->evidence.contradictions++;
}

void pbft_monitor_usage(struct pbft_monitor *w, u64 now, const struct pbft_nl_usage *usage)
{
	w->usage = *usage;
	w->usage_at = now;
}

void pbft_monitor_flush_begin(struct pbft_monitor *w, u64 now)
{
	w->flush_at = now;
}

void pbft_monitor_flush_end(struct pbft_monitor *w, u64 now)
{
	remember(w->flush, now - w->flush_at);
	w->flush_longest = max(w->flush_longest, w->flush[0]);
	w->flush_at = 0;
	record_latency(&w->times[PBFT_PHASE_FLUSH], w->flush[0]);
}

void pbft_monitor_write_begin(struct pbft_monitor *w, u64 now)
{
	w->write_at = now;
}

void pbft_monitor_write_end(struct pbft_monitor *w, u64 now)
{
	w->write_at = 0;
}

static u64 flush_running(const struct pbft_monitor *w, u64 now)
{
	return w->flush_at && now > w->flush_at ? now - w->flush_at : 0;
}

u64 pbft_monitor_flush_time(const struct pbft_monitor *w, u64 now)
{
	return median(w->flush[0], w->flush[1], max(w->flush[2], flush_running(w, now)));
}

void pbft_monitor_tell_flushes(struct pbft_monitor *w, struct pbft_core *core, u64 now)
{
	pbft_set_flush_time(core, pbft_monitor_flush_time(w, now));
	pbft_flush_took(core, now, max(w->flush_longest, flush_running(w, now)));
	w->flush_longest = 0;
}

enum pbft_nl_event pbft_event_of_core(u8 code)
{
	static const u8 map[] = {
		[PBFT_EV_VIEW_CHANGE] = PBFT_NL_EV_VIEW_CHANGE,
		[PBFT_EV_NEW_VIEW] = PBFT_NL_EV_NEW_VIEW,
		[PBFT_EV_STABLE] = PBFT_NL_EV_STABLE,
		[PBFT_EV_QUORUM_LOST] = PBFT_NL_EV_QUORUM_LOST,
		[PBFT_EV_BEHIND] = PBFT_NL_EV_BEHIND,
		[PBFT_EV_SYNCED] = PBFT_NL_EV_SYNCED,
		[PBFT_EV_RECOVERED] = PBFT_NL_EV_RECOVERED,
		[PBFT_EV_EVIDENCE] = PBFT_NL_EV_EVIDENCE,
		[PBFT_EV_FORGOT] = PBFT_NL_EV_FORGOT,
		[PBFT_EV_STOPPED] = PBFT_NL_EV_STOPPED,
	};

	return code < ARRAY_SIZE(map) ? map[code] : PBFT_NL_EV_SNAPSHOT;
}
