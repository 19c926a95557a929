/* SPDX-License-Identifier: GPL-2.0 */
/* Declarations shared by the files of evil-replica. */
#ifndef PBFT_EVIL_H
#define PBFT_EVIL_H

#include "core/core.h"
#include "sender.h"
#include "../../sim/prng.h"

enum evil_trait {
	EVIL_EQUIVOCATE,	/* proposes and votes for two batches at one sequence number */
	EVIL_MACS,		/* MACs that only some receivers can verify */
	EVIL_REPLAY,		/* replays its earlier messages */
	EVIL_FLOOD,		/* sends authentic messages as fast as it can */
	EVIL_VIEWS,		/* equivocating VIEW-CHANGEs, NEW-VIEWs, CHECKPOINTs */
	EVIL_TRAITS
};

#define EVIL_VARIANTS	256
#define EVIL_ARCHIVE	512
#define EVIL_OLD_MAX	2048	/* longer messages are not kept for replay */

/* Two digests that were proposed for one sequence number. */
struct evil_variant {
	u64 view, seq;
	struct pbft_digest was, other;
};

struct evil_old {
	u32 to, len;
	u8 data[EVIL_OLD_MAX] __aligned(8);
};

struct evil {
	struct sender sender;
	u32 traits;
	u64 seed;
	struct prng rng;
	struct evil_variant variant[EVIL_VARIANTS];
	struct evil_old old[EVIL_ARCHIVE];
	u64 archived;
	u64 attacks[EVIL_TRAITS];
	u8 *scratch;		/* buffer for one message with its MACs */
};

static inline bool evil_is(const struct evil *ev, enum evil_trait t)
{
	return ev->traits >> t & 1;
}

/* Falsify an outgoing message: the hook pbft_replica_ops.filter. @arg is a struct evil. */
struct pbft_buf *evil_filter(void *arg, u32 to, struct pbft_buf *msg);
/* Send an unsolicited burst of authentic messages around (@view, @seq). */
void evil_burst(struct evil *ev, u64 view, u64 seq);

#endif /* PBFT_EVIL_H */
