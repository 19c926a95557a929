// SPDX-License-Identifier: GPL-2.0
#include "gso.h"

static void leave(struct pbft_trains *all, u32 peer)
{
	struct pbft_train *t = &all->to[peer];

	all->send(all, peer, t->data, t->len, t->each);
	all->waiting &= ~BIT_ULL(peer);
	t->len = 0;
}

void pbft_trains_add(struct pbft_trains *all, u32 peer, const void *data, u32 len)
{
	struct pbft_train *t = &all->to[peer];

	if (t->len && (!len || len > t->each))
		leave(all, peer);
	if (!all->open || !len || len > PBFT_TRAIN_BYTES) {
		all->send(all, peer, data, len, len);
		return;
	}
	if (!t->len)
		t->each = len;
	memcpy(t->data + t->len, data, len);
	t->len += len;
	all->waiting |= BIT_ULL(peer);
	if (len < t->each || t->len == PBFT_TRAIN_MAX * len || t->len + len > PBFT_TRAIN_BYTES)
		leave(all, peer);
}

void pbft_trains_leave(struct pbft_trains *all)
{
	while (all->waiting)
		leave(all, __builtin_ctzll(all->waiting));
	all->open = false;
}
