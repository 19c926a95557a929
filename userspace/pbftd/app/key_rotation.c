// SPDX-License-Identifier: GPL-2.0
/*
 * Manages the generation number of our replica's keys: restores it after a restart, advances it to
 * rotate the keys, and learns it from peers if ours is outdated.
 */
#include <errno.h>
#include "key_rotation.h"
#include "lib/log/log.h"

static int read_generation(struct pbft_backend *b)
{
	return b->ops->refresh_generation ? b->ops->refresh_generation(b) : 0;
}

/* Switch to @generation. If its keys are unavailable, the current ones stay in use. */
static void use_generation(struct pbft_backend *b, u8 generation)
{
	if (b->ops->set_key(b, generation))
		pbft_log(LOG_WARNING, "key rotation failed, so the session keys of generation %u stay in use: %s",
			 b->generation, b->err);
	else
		b->generation = generation;
	b->err[0] = 0;
}

int pbft_generation_rotate(struct pbft_generation *g)
{
	u8 next;
	int rc;

	read_generation(g->b);
	next = g->b->generation + 1;
	if (!next) {
		pbft_log(LOG_WARNING, "cannot rotate the keys, because their generation has reached its maximum of 255; the current keys stay in use until you start a new Epoch");
		return 0;
	}
	rc = pbft_store_set_generation(g->st, next);
	if (!rc)
		use_generation(g->b, next);
	return rc;
}

int pbft_generation_bind(struct pbft_generation *g, struct pbft_store *st,
			 struct pbft_backend *b)
{
	u8 last;
	int rc;

	memset(g, 0, sizeof(*g));
	g->st = st;
	g->b = b;
	read_generation(b);
	last = b->generation;
	rc = pbft_store_generation(st, &last);
	if (rc && rc != -ENOENT)
		return rc;
	if (b->generation > last)
		return pbft_store_set_generation(st, b->generation);
	if (b->generation < last)
		use_generation(b, last);
	return 0;
}

int pbft_generation_record(struct pbft_generation *g, bool *done)
{
	u8 now, last;
	int rc;

	*done = !read_generation(g->b);
	if (!*done)
		return 0;	/* *@done is false, so the caller tries again later */
	now = g->b->generation;
	rc = pbft_store_generation(g->st, &last);
	if (rc && rc != -ENOENT)
		return rc;
	return rc || last != now ? pbft_store_set_generation(g->st, now) : 0;
}

/* ---- learning the generation from peers -------------------------------------------- */

void pbft_generation_notify(struct pbft_generation *g, u32 peer, u8 generation)
{
	const struct pbft_xfer_keys h = {
		PBFT_XFER_OF(PBFT_XFER_KEYS), .generation = cpu_to_le32(generation),
	};

	pbft_peers_send(g->b, BIT_ULL(peer), &h, sizeof(h));
}

/*
 * Peers report which generation of our keys they have seen. Return the (f + 1)-th highest reported
 * generation, so that Byzantine peers cannot raise the result above what a correct peer has seen.
 */
static u8 peers_generation(const struct pbft_generation *g)
{
	const struct pbft_voters *v = &g->b->voters;
	u64 reported[PBFT_N_MAX];

	for (u32 i = 0; i < v->n; i++)
		reported[i] = g->reported[i];
	return pbft_honest_bound(v, pbft_all_voters(v), reported);
}

int pbft_generation_recv(struct pbft_generation *g, u32 peer, const struct pbft_xfer_keys *h)
{
	u8 gen;
	int rc;

	if (le32_to_cpu(h->generation) > 255)
		return 0;
	g->reported[peer] = le32_to_cpu(h->generation);
	gen = peers_generation(g);
	if (gen <= g->b->generation)
		return 0;
	pbft_log(LOG_NOTICE, "peers have seen generation %u of this replica's session keys, which is newer than the one in use; switching to it", gen);
	rc = pbft_store_set_generation(g->st, gen);
	if (!rc)
		use_generation(g->b, gen);
	return rc;
}
