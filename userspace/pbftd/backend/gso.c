// SPDX-License-Identifier: GPL-2.0
#include "gso.h"

static void send_batch(struct pbft_gso_queue *all, u32 peer)
{
	struct pbft_gso_batch *t = &all->to[peer];

	all->send(all, peer, t->data, t->len, t->each);
	all->waiting &= ~BIT_ULL(peer);
	t->len = 0;
}

void pbft_gso_add(struct pbft_gso_queue *all, u32 peer, const void *data, u32 len)
{
	struct pbft_gso_batch *t = &all->to[peer];

	if (t->len && (!len || len > t->each))
		send_batch(all, peer);
	if (!all->open || !len || len > PBFT_GSO_BYTES) {
		all->send(all, peer, data, len, len);
		return;
	}
	if (!t->len)
		t->each = len;
	memcpy(t->data + t->len, data, len);
	t->len += len;
	all->waiting |= BIT_ULL(peer);
	if (len < t->each || t->len == PBFT_GSO_MAX * len || t->len + len > PBFT_GSO_BYTES)
		send_batch(all, peer);
}

void pbft_gso_flush(struct pbft_gso_queue *all)
{
	while (all->waiting)
		send_batch(all, __builtin_ctzll(all->waiting));
	all->open = false;
}
