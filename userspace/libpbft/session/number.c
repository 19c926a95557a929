// SPDX-License-Identifier: GPL-2.0
/*
 * Chooses the number of a client's session.
 *
 * The number must exceed that of every earlier session. The client stores nothing, so it uses the
 * wall clock. If that clock has been set back, the replicas would refuse the client until the clock
 * had caught up. So if they refuse a HELLO because they know a higher number, the client retries
 * with a number above that one.
 *
 * A request that has been sent is never sent again in another session or under another id. The
 * replicas store only a client's newest session, so nothing that they say later can prove that the
 * request has not executed. The client therefore sends no request until they have accepted a HELLO.
 */
#include "session.h"

/* Session numbers taken from the clock stay below this, so that a higher one always exists. */
#define CLOCK_END	(1ull << 62)
/*
 * A session that begins above a number that the replicas have named adds a random amount below this
 * to it. Two clients that are told the same number must not choose the same session. The amount is
 * less than a job takes, so that the clock catches up with the sessions.
 */
#define SPREAD		(1ull << 22)
/* A single replica is believed if the session that it names is at most this far ahead. */
#define OUTBID_MAX	(24 * 3600 * NSEC_PER_SEC)

/*
 * A session number is at least the wall clock plus one of these offsets, and each retry takes the
 * next one. They are for replicas that do not name the number that they know, as those of earlier
 * releases. The first retry still adds 0: if the higher number came from a clock that is only
 * slightly ahead, ours has passed it during the round trip.
 */
static const u64 ahead[] = {
	0, 0, 1ull << 36, 1ull << 40, 1ull << 44, 1ull << 48, 1ull << 52, 1ull << 56,
	1ull << 60, 1ull << 62, 1ull << 63, 3ull << 62,
};

bool pbft_session_next_number(struct session *s, u64 known)
{
	u64 clock = clock_ns(CLOCK_REALTIME) % CLOCK_END;
	struct session_pool *pool = s->pool;

	if (s->attempt == ARRAY_SIZE(ahead))
		return false;
	if (!ahead[s->attempt]) {
		/*
		 * Keep session numbers distinct even if several clients are opened before the clock
		 * advances.
		 */
		clock = max(clock, pool->last_session + 1);
		pool->last_session = clock;
	}
	s->number = max(clock + ahead[s->attempt++], s->hello_session + 1);
	if (s->number <= known)
		s->number = known + 1 + channel_random(s->channel, SPREAD);
	return true;
}

u64 pbft_session_known_number(const struct session *s)
{
	const struct accept *a = s->accept;

	if (s->replaced & a->trusted)
		return s->known[__ffs64(a->trusted)];
	return pbft_honest_bound(&a->voters, s->replaced, s->known);
}

/*
 * Another user of the key may have tried our id, reached only a few replicas, and moved on. Those
 * send us no replies, which stalls us as soon as one more replica fails. If f + 1 replicas accept
 * the same HELLO, no quorum has accepted that user, so let our next HELLO be newer than its one.
 * The session of our requests does not change.
 *
 * That user's clock may have been ahead, so exceed the number that a replica names. The replica may
 * be Byzantine, and could use up all numbers if we believed any.
 */
void pbft_session_outbid(struct session *s)
{
	u64 clock;

	if (!s->sub.enabled || !s->replaced || !pbft_has_survivor(&s->accept->voters, s->accepted))
		return;
	clock = clock_ns(CLOCK_REALTIME) % CLOCK_END;
	s->hello_floor = clock;
	for (u32 i = 0; i < s->channel->n; i++)
		if (s->replaced & BIT_ULL(i) && s->known[i] < clock + OUTBID_MAX)
			s->hello_floor = max(s->hello_floor, s->known[i] + 1);
}
