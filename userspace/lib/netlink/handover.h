/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Time limits for a primary that is being stopped and first hands its role to the next replica.
 * Both are derived from the cluster's Timeout, in ns.
 */
#ifndef PBFT_LIB_NETLINK_HANDOVER_H
#define PBFT_LIB_NETLINK_HANDOVER_H

#include "core/base/types.h"

/*
 * How long a primary that is being stopped waits for the next view. The wait can be short, because
 * the other replicas can complete the view change without it.
 */
static inline u64 pbft_handover_limit(u64 timeout)
{
	return timeout / 4;
}

/*
 * How long a primary that is being stopped keeps running after the view change, to forward the
 * requests that clients still send to it.
 */
static inline u64 pbft_handover_linger(u64 timeout)
{
	return timeout / 50;
}

#endif /* PBFT_LIB_NETLINK_HANDOVER_H */
