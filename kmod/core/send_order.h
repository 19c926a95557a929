/* SPDX-License-Identifier: GPL-2.0 */
/* In which order, and how soon, a host sends the datagrams of the core's messages. */
#ifndef PBFT_CORE_SEND_ORDER_H
#define PBFT_CORE_SEND_ORDER_H

#include "core.h"

/* Votes gather for this many more batches after several have been in flight. */
#define PBFT_GATHER_BATCHES	4

/*
 * Remove the next receiver from the set *@to, which must not be empty, and return it. The order
 * begins after replica @last, which is pbft_out.last. For a vote that is the proposer: it needs one
 * PREPARE more than a backup does, so a quorum of replies comes soonest from the backups.
 */
static inline u32 pbft_next_receiver(u64 *to, u32 last)
{
	const u32 id = __ffs64(*to & (~1ULL << last) ?: *to);

	*to &= ~BIT_ULL(id);
	return id;
}

/*
 * May the vote @out wait for others, to pass the network stack together with them? There are others
 * only while several batches are in flight. Otherwise each datagram should leave as soon as it is
 * ready. The host keeps *@until, the last batch whose votes gather, which is 0 for a new core.
 */
static inline bool pbft_vote_gathers(const struct pbft_out *out,
				     const struct pbft_vote_marks *marks, u64 *until)
{
	const u64 seq = le64_to_cpu(((const struct pbft_hdr *)out->buf->data)->seq);

	if (seq > marks->committed + 1)
		*until = max(*until, seq + PBFT_GATHER_BATCHES);
	return seq <= *until;
}

#endif /* PBFT_CORE_SEND_ORDER_H */
