/* SPDX-License-Identifier: GPL-2.0 */
/* Definitions for all files that send messages of the module's generic netlink family. */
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
