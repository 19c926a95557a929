// SPDX-License-Identifier: GPL-2.0
/*
 * Decides which requests of open clients execute, based only on the replicated log and the
 * timestamps of its batches.
 */
#include "open.h"

const struct pbft_open_rule pbft_open_rule = {
	.kept = PBFT_OPEN_KEPT,
	.load = 100,
	.least = 12,
	.step = NSEC_PER_SEC,
	.round = 10 * NSEC_PER_SEC,
};

/* ---- proof of work --------------------------------------------------------------------- */

/* The time falls when clocks that were ahead are corrected. That ends a step too. */
static u64 steps_until(const struct pbft_open_table *b, u64 time)
{
	return (max(time, b->is.step_at) - min(time, b->is.step_at)) / b->rule->step;
}

/*
 * Return the difficulty of the proof of work at @time, in bits. It falls by one bit after each
 * quiet interval, that is, a period of rule->step with fewer than rule->load / 4 requests.
 */
static u32 bits_at(const struct pbft_open_table *b, u64 time)
{
	const u64 steps = steps_until(b, time);
	const u64 quiet = steps - (steps && b->is.load >= b->rule->load / 4);

	return b->is.bits >= b->rule->least + quiet ? b->is.bits - quiet : 0;
}

static void begin_step(struct pbft_open_state *is, u64 bits, u64 time)
{
	is->bits = bits;
	is->load = 0;
	is->step_at = time;
}

static void count(struct pbft_open_table *b, u64 time)
{
	struct pbft_open_state *is = &b->is;

	if (steps_until(b, time))
		begin_step(is, bits_at(b, time), time);
	if (++is->load == b->rule->load)
		begin_step(is, is->bits ? is->bits + 1 : b->rule->least, time);
	if (time - is->stamp[0] >= b->rule->round) {
		is->stamp[1] = is->stamp[0];
		is->stamp[0] = time;
	}
}

/*
 * Return the proof-of-work challenge for a new request. Its field @since is the number that the
 * next admitted request will get. The number is rounded down, so that voters issue the same
 * challenge even if some lag by a few batches.
 */
struct pbft_open_challenge pbft_open_challenge(const struct pbft_open_table *b, u64 time)
{
	return (struct pbft_open_challenge){
		.since = cpu_to_le64(b->is.next - b->is.next % (b->rule->kept / 8)),
		.stamp = cpu_to_le64(b->is.stamp[0]),
		.bits = bits_at(b, time),
	};
}

/* ---- deduplication --------------------------------------------------------------------- */

/*
 * Return the status of the request @id: executed, pending, expired, or too old to tell.
 *
 * The table counts the requests that it admits, and remembers the last rule->kept of them. @since
 * is a recent value of that counter, which the client put into its request. The request can be
 * admitted only while the counter is in [@since, @since + kept / 2). So once the table has
 * forgotten a request, a replay of it is too old to be admitted.
 */
enum pbft_open_status pbft_open_status(struct pbft_open_table *b, const struct pbft_digest *id,
				       u64 since, u32 *place)
{
	const u64 kept = b->rule->kept, next = b->is.next;
	const u64 oldest = next - min(next - b->is.first, kept);

	if (since > next)
		return PBFT_OPEN_PENDING;
	for (u64 number = max(since, oldest); number < min(next, since + kept / 2); number++) {
		*place = number % kept;
		if (!memcmp(b->id_at(b, *place), id, sizeof(*id)))
			return PBFT_OPEN_DONE;
	}
	if (since < oldest)
		return PBFT_OPEN_FORGOTTEN;
	return next - since < kept / 2 ? PBFT_OPEN_PENDING : PBFT_OPEN_EXPIRED;
}

bool pbft_open_admissible(struct pbft_open_table *b, const struct pbft_open_request *r, u32 len,
			  u64 time, struct pbft_digest *id)
{
	u64 stamp, since;
	u32 place;

	if (!b->is.next || len < PBFT_OPEN_HEAD || len > sizeof(*r) || !pbft_is_open_op(r, len))
		return false;
	stamp = le64_to_cpu(r->stamp);
	since = le64_to_cpu(r->since);
	if (le64_to_cpu(r->cluster) != b->cluster || since > b->is.next ||
	    (stamp != b->is.stamp[0] && stamp != b->is.stamp[1]))
		return false;
	*id = pbft_open_id(r, len);
	return pbft_open_has_work(r, id, bits_at(b, time)) &&
	       pbft_open_status(b, id, since, &place) == PBFT_OPEN_PENDING;
}

/*
 * Initialize the table. The first request number is derived from @time, so that a cluster that is
 * created again rejects requests that were made for the old one.
 */
static void begin(struct pbft_open_table *b, u64 time)
{
	const u64 first = (time / 1000 / b->rule->kept + 1) * b->rule->kept;

	b->is = (struct pbft_open_state){
		.first = first, .next = first, .stamp = { time, time }, .step_at = time,
	};
}

/*
 * Check request @r and, if it is acceptable, give it a slot in the table. The costly signature
 * check comes last, so that a client cannot make the replicas verify a signature without a proof of
 * work. Even a request with an invalid signature counts towards the load, which determines the
 * difficulty of that proof.
 */
int pbft_open_admit(struct pbft_open_table *b, const struct pbft_open_request *r, u32 len, u64 time,
		    struct pbft_digest *id, u32 *place)
{
	struct pbft_digest what;
	int valid;

	if (!b->is.next)
		begin(b, time);
	if (!pbft_open_admissible(b, r, len, time, id))
		return PBFT_OPEN_IGNORED;
	*place = b->is.next++ % b->rule->kept;
	count(b, time);
	what = pbft_open_to_sign(r, len);
	valid = pbft_signature_verify(r->signature, r->key, &what);
	return valid < 0 ? valid : valid ? PBFT_OPEN_ADMITTED : PBFT_OPEN_FORGED;
}
