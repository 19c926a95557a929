/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The kernel's nearest reason for each of our drops. Reasons of our own would need an entry in the
 * kernel's enum skb_drop_reason_subsys, which a module outside its tree cannot add.
 */
#ifndef PBFT_RX_DROP_REASON_H
#define PBFT_RX_DROP_REASON_H

#include <linux/skbuff.h>
#include "core/core.h"

static inline enum skb_drop_reason pbft_skb_drop_reason(enum pbft_drop drop)
{
	/* There is no default, so that the compiler warns of a drop without a reason. */
	switch (drop) {
	case PBFT_DROP_SHORT:
		return SKB_DROP_REASON_PKT_TOO_SMALL;
	case PBFT_DROP_MAGIC:
	case PBFT_DROP_VERSION:
	case PBFT_DROP_TYPE:
		return SKB_DROP_REASON_UNHANDLED_PROTO;
	case PBFT_DROP_LENGTH:
	case PBFT_DROP_MALFORMED:
		return SKB_DROP_REASON_INVALID_PROTO;
	case PBFT_DROP_CLUSTER:
	case PBFT_DROP_EPOCH:
		return SKB_DROP_REASON_OTHERHOST;
	case PBFT_DROP_SENDER:
	case PBFT_DROP_KEY:
	case PBFT_DROP_MAC:
	case PBFT_DROP_PLAINTEXT:
	case PBFT_DROP_ENCRYPTED:
	case PBFT_DROP_REPLAY:
		return SKB_DROP_REASON_SOCKET_FILTER;
	case PBFT_DROP_QUOTA:
	case PBFT_DROP_JOURNAL:
		return SKB_DROP_REASON_SOCKET_RCVBUFF;
	case PBFT_DROP_NOMEM:
		return SKB_DROP_REASON_NOMEM;
	case PBFT_DROP_STOPPED:
		return SKB_DROP_REASON_NO_SOCKET;
	case PBFT_OK:
	case PBFT_DROP_LATE:
	case PBFT_DROP_MAX:
		break;
	}
	return SKB_DROP_REASON_NOT_SPECIFIED;
}

#endif /* PBFT_RX_DROP_REASON_H */
