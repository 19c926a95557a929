// SPDX-License-Identifier: GPL-2.0
/*
 * Handles key rotation. A node's successive keys are numbered, and that number is the key
 * generation. A node that rotates its keys simply sends its next message under the next generation,
 * whose key the receivers have derived in advance. A receiver switches only on an authentic message
 * and only to a newer generation, and drops the old generation after a grace period for messages in
 * flight. The first message received from a node may have any generation.
 */
#include <linux/err.h>
#include "instance.h"

#define GRACE		(5 * HZ)
/* Minimum interval between attempts to derive an unexpected key generation of one peer. */
#define LEARN_INTERVAL	(HZ / 5)

/*
 * May we switch to key generation @id for messages from @peer? Only if it is newer than the current
 * one. With derived keys, the peer's first message may have any generation.
 */
static bool may_advance(const struct pbft_peer *peer, u8 id)
{
	return (peer->derived && !READ_ONCE(peer->rx_known)) ||
	       pbft_key_newer(id, READ_ONCE(peer->rx_gen));
}

void pbft_key_verified(struct pbft_instance *inst, struct pbft_peer *peer, u8 id)
{
	if (likely(id == READ_ONCE(peer->rx_gen))) {
		if (unlikely(!READ_ONCE(peer->rx_known)))
			WRITE_ONCE(peer->rx_known, true);
		return;
	}
	if (!may_advance(peer, id))
		return;
	WRITE_ONCE(peer->rx_gen, id);
	WRITE_ONCE(peer->rx_known, true);
	WRITE_ONCE(peer->rx_moved, true);
	pbft_count(inst, PBFT_STAT_KEY_CHANGES);
	queue_delayed_work(pbft_wq, &inst->key_work, GRACE);
}

bool pbft_key_may_try(struct pbft_peer *peer)
{
	unsigned long after = READ_ONCE(peer->learn_after);

	if (time_before(jiffies, after))
		return false;
	return cmpxchg(&peer->learn_after, after, jiffies + LEARN_INTERVAL) == after;
}

bool pbft_key_should_learn(struct pbft_peer *peer, u8 id)
{
	return peer && peer->derived && may_advance(peer, id) && pbft_key_may_try(peer);
}

static void replace(struct pbft_instance *inst, struct pbft_key __rcu *slots[2],
		    struct pbft_key *key, u8 keep)
{
	struct pbft_key *old;

	mutex_lock(&inst->key_mutex);
	old = pbft_key_install(slots, key, keep);
	mutex_unlock(&inst->key_mutex);
	pbft_key_free_rcu(old);
}

bool pbft_key_learn(struct pbft_instance *inst, struct pbft_peer *peer, u8 id,
		    const void *msg, u32 len, const u8 *mac)
{
	struct pbft_key *key;

	if (!peer->derived || !may_advance(peer, id))
		return false;
	key = pbft_derive_key(peer, &inst->conf.self, id, false);
	if (IS_ERR(key))
		return false;
	if (msg && !pbft_mac_ok(key, msg, len, mac)) {
		pbft_key_free(key);
		return false;
	}
	/*
	 * Install the new key, but keep the key of the generation that the peer was using so far.
	 */
	replace(inst, peer->rx, key, READ_ONCE(peer->rx_gen));
	return true;
}

/*
 * Remove the peer's previous receive key. Usually the key of the next generation overwrites it, but
 * generation 255 has no successor.
 */
static void retire_other_keys(struct pbft_instance *inst, struct pbft_peer *peer, u8 keep)
{
	struct pbft_key *old;

	mutex_lock(&inst->key_mutex);
	old = pbft_key_retire(peer->rx, keep);
	mutex_unlock(&inst->key_mutex);
	pbft_key_free_rcu(old);
}

static void prepare_next(struct pbft_instance *inst, struct pbft_peer *peer)
{
	u8 gen = READ_ONCE(peer->rx_gen);
	struct pbft_key *key;

	if (!peer->derived || !READ_ONCE(peer->rx_moved))
		return;
	WRITE_ONCE(peer->rx_moved, false);
	if (gen == U8_MAX) {
		retire_other_keys(inst, peer, gen);
		return;
	}
	key = pbft_derive_key(peer, &inst->conf.self, gen + 1, false);
	if (IS_ERR(key)) {
		/* Out of memory: keep the peer's previous key, and derive its next one later. */
		WRITE_ONCE(peer->rx_moved, true);
		queue_delayed_work(pbft_wq, &inst->key_work, GRACE);
		return;
	}
	replace(inst, peer->rx, key, gen);
}

void pbft_visit_peers(struct pbft_instance *inst,
		      void (*fn)(struct pbft_instance *inst, struct pbft_peer *peer))
{
	unsigned long id = 0, i = 0;
	struct pbft_nodes *nodes;
	struct pbft_peer *peer;

	/* Hold a reference to one peer at a time instead of the RCU lock, because @fn may sleep. */
	for (;;) {
		rcu_read_lock();
		nodes = rcu_dereference(inst->nodes);
		while (i < nodes->n && !nodes->replica[i])
			i++;
		if (i < nodes->n) {
			peer = nodes->replica[i++];
		} else {
			peer = xa_find(&nodes->clients, &id, ULONG_MAX,
				       XA_PRESENT);
			id++;
		}
		if (peer)
			pbft_peer_get(peer);
		rcu_read_unlock();
		if (!peer)
			break;
		fn(inst, peer);
		pbft_peer_put(peer);
		cond_resched();
	}
}

static void key_work(struct work_struct *work)
{
	pbft_visit_peers(container_of(to_delayed_work(work), struct pbft_instance, key_work),
			 prepare_next);
}

void pbft_rekey_init(struct pbft_instance *inst)
{
	mutex_init(&inst->key_mutex);
	INIT_DELAYED_WORK(&inst->key_work, key_work);
}

void pbft_rekey_stop(struct pbft_instance *inst)
{
	cancel_delayed_work_sync(&inst->key_work);
}

/* Derive the key of generation @id for sending to @peer, unless we already have it. */
static int prepare_tx(struct pbft_instance *inst, struct pbft_peer *peer, u8 id)
{
	struct pbft_key *key;
	bool have;

	rcu_read_lock();
	have = pbft_key_find(peer->tx, id);
	rcu_read_unlock();
	if (have)
		return 0;
	if (!peer->derived)
		return -ENOKEY;
	key = pbft_derive_key(peer, &inst->conf.self, id, true);
	if (IS_ERR(key))
		return PTR_ERR(key);
	replace(inst, peer->tx, key, inst->key_id);
	return 0;
}

int pbft_rekey(struct pbft_instance *inst, u8 id, u32 *peer_id)
{
	struct pbft_nodes *nodes = pbft_instance_nodes(inst);
	struct pbft_peer *peer;
	unsigned long index;
	u32 i;
	int err;

	for (i = 0; i < nodes->n; i++) {
		*peer_id = i;
		err = nodes->replica[i] ?
			prepare_tx(inst, nodes->replica[i], id) : 0;
		if (err)
			return err;
	}
	xa_for_each(&nodes->clients, index, peer) {
		*peer_id = index;
		err = prepare_tx(inst, peer, id);
		if (err)
			return err;
		cond_resched();
	}
	/* Switch only now, when we have a key of this generation for every peer. */
	WRITE_ONCE(inst->key_id, id);
	return 0;
}
