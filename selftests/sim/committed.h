/* SPDX-License-Identifier: GPL-2.0 */
#ifndef PBFT_SIM_COMMITTED_H
#define PBFT_SIM_COMMITTED_H

#include "core/entry.h"

/* Get the digest that @c has committed at @seq. Return 0, or -ENOENT if its log lacks it. */
static inline int pbft_committed_digest(const struct pbft_core *c, u64 seq, struct pbft_digest *out)
{
	const struct pbft_slot *s = &c->slots[seq % c->ring];

	if (!seq || s->seq != seq || !s->committed)
		return -ENOENT;
	*out = s->cd;
	return 0;
}

#endif /* PBFT_SIM_COMMITTED_H */
