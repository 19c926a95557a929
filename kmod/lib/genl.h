/* SPDX-License-Identifier: GPL-2.0 */
/* What every sender of a message in the generic netlink family needs. */
#ifndef PBFT_LIB_GENL_H
#define PBFT_LIB_GENL_H

#include <net/genetlink.h>
#include "instance.h"

extern struct genl_family pbft_genl_family;

static inline struct pbft_nl_head pbft_genl_head_of(const struct pbft_log_head *h)
{
	struct pbft_nl_head head = { .seq = h->seq, .time = h->time };

	memcpy(head.chain, h->chain.b, sizeof(head.chain));
	return head;
}

#endif /* PBFT_LIB_GENL_H */
