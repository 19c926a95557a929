// SPDX-License-Identifier: GPL-2.0
/*
 * Decides how fast a large transfer reads, and from whom (Documentation/internals/client.rst).
 *
 * A window bounds the bytes of the results that bulk reads have asked for. It grows while the replies
 * do not queue, shrinks when they do, and halves when a queue overflows. Both signals count only if
 * they come from f + 1 replicas, so faulty ones alone cannot close the window. They can only deliver
 * their own results late, and are then no longer asked for any.
 */
#include "lib/health/query.h"
#include "priv.h"

#define WINDOW_MIN	(16 * 1024)
/* Four full replies keep the replicas and the client busy where the round trip is negligible. */
#define WINDOW_START	(4 * PBFT_OP_MAX)
/* Replies may queue for this long plus half a round trip, and up to WINDOW_START for the longer time. */
#define QUEUE_SLACK	(2 * NSEC_PER_MSEC)
#define START_SLACK	(25 * NSEC_PER_MSEC)
#define LATE_SLACK	NSEC_PER_MSEC

void pbft_read_window_init(struct flow *f)
{
	f->bulk = (struct read_window){ .bytes = WINDOW_START, .threshold = U32_MAX };
}

/* ---- the window ------------------------------------------------------------------------- */

/* All results of a window may arrive while the program is busy, so they must fit into the socket. */
static u32 window_max(struct flow *f)
{
	if (!f->bulk.most) {
		const u32 socket = pbft_port_receive_buffer(f->channel->port);

		f->bulk.most = min_t(u32, max_t(u32, socket, WINDOW_START), PBFT_BULK_READS * PBFT_OP_MAX);
	}
	return f->bulk.most;
}

/*
 * Return the replicas whose replies to @s have queued, on the link or at the replica. Each is compared
 * with its own quickest time, because the replicas may be at different distances. That time can rise
 * only by reads that had the path to themselves, so that our own queue never becomes a part of it.
 */
static u64 queued(struct flow *f, const struct slot *s)
{
	const u64 allowed = (s->read.agreed_at - s->first_sent) / 3 +
			    (f->bulk.bytes > WINDOW_START ? QUEUE_SLACK : START_SLACK);
	u64 who = 0;

	for (u32 i = 0; i < f->n; i++) {
		const u64 took = s->ballot.votes[i].received_at - s->first_sent;
		struct replier *p = &f->peers[i];

		if (!s->ballot.votes[i].given || f->resting & BIT_ULL(i))
			continue;
		p->quickest = min(p->quickest ?: f->session->round_trip, took);
		if (!s->read.beside && f->reading_bulk == 1)
			p->quickest += (took - p->quickest) / 4;
		who |= (u64)(took > p->quickest + allowed) << i;
	}
	return who;
}

/*
 * In one round trip, the window halves if the replies queue. If they do not, and at least half of it is
 * in use, it doubles, or above the threshold grows by a sixteenth. Reads that wait for a share gain
 * nothing from a large window, and the replicas would drop those at the end of their queue.
 */
static void adjust_window(struct flow *f, const struct slot *s, u32 len)
{
	struct read_window *w = &f->bulk;

	if (pbft_has_honest(&f->accept->voters, queued(f, s)))
		w->bytes = max_t(s32, w->bytes - len / 2, WINDOW_MIN);
	else if (reads_rest(f))
		w->bytes = max_t(s32, w->bytes - len, min_t(u32, w->bytes, WINDOW_START));
	else if (2 * (s->read.beside + 1) * len >= w->bytes)
		w->bytes = min(w->bytes + (w->bytes < w->threshold ? len : len / 16), window_max(f));
}

/* What was sent before the last halving has met the larger window, and says nothing new. */
void pbft_read_lost(struct flow *f, const struct slot *s, u64 senders, u64 now)
{
	struct read_window *w = &f->bulk;

	if (!is_bulk(s) || s->last_sent <= w->halved_at)
		return;
	/* A queue that overflows drops the latest bursts, so a loss before a whole one was random. */
	for_each_replica(id, senders)
		w->lossy |= (u64)(s->t > f->peers[id].last_whole) << id;
	if (!pbft_has_honest(&f->accept->voters, w->lossy))
		return;
	w->bytes = max_t(u32, w->bytes / 2, WINDOW_MIN);
	w->threshold = w->bytes;
	w->halved_at = now;
}

/* ---- slow repliers ------------------------------------------------------------------------ */

/* A replier is slow if a quorum of others is much quicker, so at most f can be. */
static bool is_slow(const struct flow *f, u32 replier)
{
	const u64 slack = read_round_trip(f) / 4 + LATE_SLACK;
	u64 quicker = 0;

	for (u32 i = 0; i < f->n; i++)
		quicker |= (u64)(2 * f->peers[i].lateness + slack < f->peers[replier].lateness) << i;
	return pbft_is_quorum(&f->accept->voters, quicker);
}

void pbft_read_judge_replier(struct flow *f, u32 replier, u64 late)
{
	u64 slow = 0;

	f->peers[replier].lateness = (3 * f->peers[replier].lateness + late) / 4;
	for_each_replica(id, f->slow_repliers | BIT_ULL(replier))
		slow |= (u64)is_slow(f, id) << id;
	f->slow_repliers = slow;
}

/* One read in AVOID_NS tries a slow replier, to find out whether it has recovered. */
u64 pbft_read_repliers(struct flow *f, u64 among, u64 now)
{
	if (among & f->slow_repliers && now >= f->slow_tried_at + AVOID_NS) {
		f->slow_tried_at = now;
		return among & f->slow_repliers;
	}
	if (!f->slow_repliers)
		f->slow_tried_at = now;
	return among & ~f->slow_repliers ?: among;
}

void pbft_read_delivered(struct flow *f, const struct slot *s, const struct body *body, u64 now)
{
	if (body->sender == s->replier) {
		f->peers[s->replier].avoid_until = 0;
		if (body->bytes.len > PBFT_REPLY_INLINE)
			pbft_read_judge_replier(f, s->replier, now - s->read.agreed_at);
	}
	if (!is_bulk(s) || s->read.repeats)
		return;
	f->bulk.lossy &= ~BIT_ULL(s->replier);
	f->peers[s->replier].last_whole = max(f->peers[s->replier].last_whole, s->t);
	adjust_window(f, s, body->bytes.len);
}
