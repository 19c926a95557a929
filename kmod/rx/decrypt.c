// SPDX-License-Identifier: GPL-2.0
/* Decrypts a received datagram. This runs in softirq, so it never derives or allocates a key. */
#include "peer/traffic.h"
#include "shared/replay.h"
#include "receive.h"

enum pbft_drop pbft_rx_decrypt(struct pbft_instance *inst, struct pbft_rx *rx, bool *learn)
{
	struct pbft_crypt_head h;
	enum pbft_drop drop = pbft_crypt_check(&inst->wire, rx->data, rx->len, &h);
	struct pbft_traffic *traffic;
	struct pbft_key *key;
	const u8 *tag;

	if (drop != PBFT_OK)
		return drop;
	rx->head = h.head;
	if (pbft_vote_late(&inst->vote_marks, &rx->head))
		return PBFT_DROP_LATE;
	rx->peer = pbft_peer_of_sender(rcu_dereference(inst->nodes), h.head.sender);
	if (!rx->peer)
		return PBFT_DROP_SENDER;
	if (h.receiver != inst->conf.self.self)
		return PBFT_DROP_MAC;
	tag = pbft_crypt_trailer(rx->data, &h)->tag;
	if (pbft_replay_seen(inst->replay, tag))
		return PBFT_DROP_REPLAY;
	key = pbft_key_find(rx->peer->rx, h.head.key_id);
	if (unlikely(!key)) {
		*learn = pbft_key_should_learn(rx->peer, h.head.key_id);
		return PBFT_DROP_KEY;
	}
	traffic = pbft_traffic_rx(key, h.period);
	if (unlikely(!traffic)) {
		*learn = pbft_period_near(h.period) || pbft_key_may_try(rx->peer);
		return PBFT_DROP_MAC;
	}
	drop = pbft_decrypt(traffic, (void *)rx->data, &h);
	if (drop != PBFT_OK)
		return drop;
	pbft_replay_add(inst->replay, tag);
	pbft_key_verified(inst, rx->peer, h.head.key_id);
	rx->counted = true;
	rx->counter = pbft_crypt_counter(rx->data, &h);
	rx->len = h.msg_len;
	if (rx->buf)
		rx->buf->len = h.msg_len;
	return PBFT_OK;
}
