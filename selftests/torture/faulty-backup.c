// SPDX-License-Identifier: GPL-2.0
/*
 * A pbftd that votes correctly, but pretends to be behind once the file that the variable FAULT_FILE
 * names exists. It then asks all peers for the pages of its newest snapshot, again and again, and for
 * the longest delay of their checkpoints.
 */
#include <stdlib.h>
#include <unistd.h>

#include "pbftd/daemon.h"
#include "pbftd/transfer/fetch_priv.h"

/* With XFER_MORE, 4000 requests a second ask for more than the 60000 datagrams that a peer sends. */
#define PERIOD		(2 * NSEC_PER_MSEC)
#define REQUESTS	8

__typeof__(pbft_tasks_run) __real_pbft_tasks_run, __wrap_pbft_tasks_run;
__typeof__(pbft_tasks_wait) __real_pbft_tasks_wait, __wrap_pbft_tasks_wait;

/* Take the pages in turn. They are more than a peer caches, so it encodes each of them anew. */
static void request_page(struct pbft_backend *b, const struct pbft_snapshot *s)
{
	static u32 page;
	const struct pbft_xfer_get get = {
		PBFT_XFER_OF(PBFT_XFER_GET), .level = PBFT_TREE_PAGE_LEVEL, .more = XFER_MORE,
		.index = cpu_to_le32(page++ % PBFT_TREE_SPACE_PAGES), .seq = cpu_to_le64(s->seq),
		.len = cpu_to_le32(b->ops->peer_mtu(b) - PBFT_XFER_LEN), .root = s->tree.root.digest,
	};

	pbft_peers_send(b, pbft_peers(b), &get, sizeof(get));
}

int __wrap_pbft_tasks_run(struct daemon *d, u64 now)
{
	const struct pbft_xfer_wait wait = {
		PBFT_XFER_OF(PBFT_XFER_WAIT), .delay_ns = cpu_to_le64(U64_MAX),
	};
	static u64 due;

	if (due <= now && d->app && d->store->n_snapshots &&
	    !access(getenv("FAULT_FILE") ?: "", F_OK)) {
		/* Make up for the periods in which this process did not run, but for ten at most. */
		for (due = max(due, now - 10 * PERIOD); due <= now; due += PERIOD)
			for (u32 i = 0; i < REQUESTS; i++)
				request_page(d->backend, d->store->snapshots[d->store->n_snapshots - 1]);
		pbft_peers_send(d->backend, pbft_peers(d->backend), &wait, sizeof(wait));
	}
	return __real_pbft_tasks_run(d, now);
}

bool __wrap_pbft_tasks_wait(struct daemon *d, int fd, u64 ns, bool busy)
{
	return __real_pbft_tasks_wait(d, fd, min_t(u64, ns, PERIOD), busy);
}
