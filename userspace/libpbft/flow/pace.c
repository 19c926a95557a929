// SPDX-License-Identifier: GPL-2.0
/*
 * Paces the fragments of large requests. A request of 60 KiB to four replicas is a burst of 180
 * datagrams, of which a short queue passes only the first few, however often it is repeated.
 *
 * A client sends bursts until a repetition has failed too. It then leaves a gap between datagrams,
 * which it derives from the retransmission timeout. So with four replicas, pacing adds less time than
 * the client waits anyway, also if the cause is random loss or a view change. Each success shortens the
 * gap again, and it ends when the last loss is long past.
 */
#include "priv.h"

/* The timeout is divided by this. It exceeds the datagrams of the largest request to four replicas. */
#define GAPS_PER_TIMEOUT	256
#define GAP_MAX		(5 * NSEC_PER_MSEC / 2)	/* 4.5 Mbit/s with the default Mtu */
#define GAP_MIN		(NSEC_PER_MSEC / 250)	/* below this, the client returns to bursts */
#define FORGET_TIMEOUTS	10

u64 pbft_send_pace_gap(struct flow *f, u64 now)
{
	struct send_pace *p = &f->pace;

	if (p->gap && !p->busy && now > p->lost_at + FORGET_TIMEOUTS * f->cluster->cfg.t_base)
		*p = (struct send_pace){ .bursts = p->bursts };
	return p->gap;
}

void pbft_send_pace_lost(struct flow *f, const struct slot *s, u64 timeout, u64 now)
{
	const u64 guess = min_t(u64, timeout / GAPS_PER_TIMEOUT, GAP_MAX);
	struct send_pace *p = &f->pace;

	p->lost_at = now;
	if (p->good_gap > p->gap) {
		p->gap = p->good_gap;
		p->hold_until = now + f->cluster->cfg.t_base;
	}
	/* One repetition repairs random loss. But before the first result, each takes a Timeout. */
	if ((s->to_all || !f->srtt) && guess > p->gap) {
		p->gap = guess;
		p->hold_until = 0;	/* only a proven gap is held */
	}
}

void pbft_send_pace_delivered(struct flow *f, const struct slot *s, u64 now)
{
	struct send_pace *p = &f->pace;

	p->good_gap = s->paced.gap;
	if (now < p->hold_until)
		return;
	/* Halve the gap until that has caused a loss, and from then on approach the limit slowly. */
	p->gap = min(p->gap, s->paced.gap - s->paced.gap / (p->hold_until ? 8 : 2));
	if (p->gap < GAP_MIN) {
		p->gap = 0;
		p->hold_until = 0;
	}
}
