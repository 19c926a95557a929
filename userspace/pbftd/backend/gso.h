/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Collects datagrams for one peer into a batch that passes through the network stack as one packet
 * (UDP GSO). All datagrams of a batch but the last have the same size.
 */
#ifndef PBFT_PBFTD_BACKEND_GSO_H
#define PBFT_PBFTD_BACKEND_GSO_H

#include "core/base/types.h"

#define PBFT_GSO_MAX		16
#define PBFT_GSO_BYTES	(28 * 1024)

struct pbft_gso_queue {
	void (*send)(struct pbft_gso_queue *all, u32 peer, const void *data, u32 len, u32 each);
	bool open;		/* datagrams may be queued until pbft_gso_flush() */
	u64 waiting;		/* bitmap of peers with queued datagrams */
	struct pbft_gso_batch {
		u32 len, each;
		u8 data[PBFT_GSO_BYTES];
	} to[PBFT_N_MAX];
};

void pbft_gso_add(struct pbft_gso_queue *all, u32 peer, const void *data, u32 len);
/* Send all queued datagrams. Later ones are sent at once until @all->open is set again. */
void pbft_gso_flush(struct pbft_gso_queue *all);

#endif /* PBFT_PBFTD_BACKEND_GSO_H */
