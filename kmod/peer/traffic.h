/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The traffic keys of a peer, which encrypt its datagrams for one period of time each. They are
 * stored in the MAC key of their direction and generation, and are freed with it. A MAC key for
 * sending has one traffic key, in slot 0. A MAC key for receiving has a slot for each period near
 * our own clock, and one more for a peer whose clock is far off.
 */
#ifndef PBFT_PEER_TRAFFIC_H
#define PBFT_PEER_TRAFFIC_H

#include <linux/ktime.h>
#include "instance.h"

#define PBFT_TRAFFIC_FAR	(PBFT_TRAFFIC_SLOTS - 1)

static inline u32 pbft_period_now(void)
{
	return pbft_period(ktime_get_real_seconds());
}

/* Is @period the previous, the present or the next key period by our clock? */
static inline bool pbft_period_near(u32 period)
{
	return period + 1 - pbft_period_now() <= 2;
}

/* Return the key that decrypts datagrams of @period, or NULL. Under RCU. */
static inline struct pbft_traffic *pbft_traffic_rx(const struct pbft_key *key, u32 period)
{
	struct pbft_traffic *t = rcu_dereference(key->traffic[period % PBFT_TRAFFIC_FAR]);

	if (likely(t && t->period == period))
		return t;
	t = rcu_dereference(key->traffic[PBFT_TRAFFIC_FAR]);
	return t && t->period == period ? t : NULL;
}

/*
 * Return the key that encrypts datagrams to @peer under generation @id, or NULL. The key of a past
 * period stays in use until a work item has replaced it. Under RCU.
 */
struct pbft_traffic *pbft_traffic_tx(struct pbft_instance *inst, struct pbft_peer *peer, u8 id);

/*
 * Derive the missing decryption key for a datagram. Each key belongs to one period of wall-clock
 * time. Keep the key if that period is close to our time, or if the key authenticates the datagram.
 * Return true if the caller should try again to decrypt the datagram. May sleep.
 */
bool pbft_traffic_learn(struct pbft_instance *inst, struct pbft_peer *peer, const void *data,
			u32 len);

void pbft_traffic_init(struct pbft_instance *inst);
void pbft_traffic_stop(struct pbft_instance *inst);

#endif /* PBFT_PEER_TRAFFIC_H */
