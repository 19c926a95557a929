// SPDX-License-Identifier: GPL-2.0
/*
 * Replaces encryption keys when their period of time ends, and derives those that incoming
 * datagrams need. All derivation happens in work items. A peer that we do not send to keeps its old
 * keys and costs no work.
 */
#include <linux/err.h>
#include "traffic.h"

struct pbft_traffic *pbft_traffic_tx(struct pbft_instance *inst, struct pbft_peer *peer, u8 id)
{
	struct pbft_key *key = pbft_key_find(peer->tx, id);
	struct pbft_traffic *t = key ? rcu_dereference(key->traffic[0]) : NULL;

	if (unlikely(t && t->period != pbft_period_now()) && !READ_ONCE(peer->period_ended)) {
		WRITE_ONCE(peer->period_ended, true);
		queue_work(pbft_wq, &inst->period_work);
	}
	return t;
}

/* Return the key of generation @id, or NULL. The caller's key_mutex keeps it alive. */
static struct pbft_key *key_of(struct pbft_key __rcu *slots[2], u8 id)
{
	struct pbft_key *key;

	rcu_read_lock();
	key = pbft_key_find(slots, id);
	rcu_read_unlock();
	return key;
}

/*
 * Replace the peer's encryption keys after their period has ended. Also derive the receive keys of
 * the next period, so that no datagram has to wait for its key.
 */
static void renew(struct pbft_instance *inst, struct pbft_peer *peer)
{
	struct pbft_key *key;
	int i;

	if (!READ_ONCE(peer->period_ended))
		return;
	WRITE_ONCE(peer->period_ended, false);
	/* Ignore errors: the old keys then stay, and the next datagram makes us try again. */
	mutex_lock(&inst->key_mutex);
	key = key_of(peer->tx, READ_ONCE(inst->key_id));
	if (key)
		pbft_derive_current(peer, &inst->conf.self, key, true);
	for (i = 0; i < 2; i++) {
		key = rcu_dereference_protected(peer->rx[i], lockdep_is_held(&inst->key_mutex));
		if (key && (peer->id < PBFT_N_MAX || key->id == READ_ONCE(peer->rx_gen)))
			pbft_derive_current(peer, &inst->conf.self, key, false);
	}
	mutex_unlock(&inst->key_mutex);
}

static void period_work(struct work_struct *work)
{
	pbft_visit_peers(container_of(work, struct pbft_instance, period_work), renew);
}

/*
 * Derive the key that decrypts the datagram with header @h. Keys change with wall-clock time
 * (shared/crypt.h), and this function is for a sender whose clock is close to ours. Return 1 on
 * success, 0 if the datagram's key generation is unknown, or -errno.
 */
static int learn_near(struct pbft_instance *inst, struct pbft_peer *peer,
		      const struct pbft_crypt_head *h)
{
	struct pbft_key *key;
	int ret = 0;

	mutex_lock(&inst->key_mutex);
	key = key_of(peer->rx, h->head.key_id);
	if (key)
		ret = pbft_derive_slot(peer, &inst->conf.self, key, h->period, false) ?:
		      pbft_derive_current(peer, &inst->conf.self, key, false) ?: 1;
	mutex_unlock(&inst->key_mutex);
	return ret;
}

static bool authentic(const struct pbft_traffic *t, const void *data, u32 len,
		      const struct pbft_crypt_head *h)
{
	void *copy = kmemdup(data, len, GFP_KERNEL | __GFP_NOWARN);
	const bool ok = copy && pbft_decrypt(t, copy, h) == PBFT_OK;

	kfree_sensitive(copy);
	return ok;
}

/*
 * Install the decryption key @t of a peer whose clock is far from ours. Keys depend on the time, so
 * such a peer needs a separate key slot. On success, take ownership of @t and return true.
 */
static bool install_far(struct pbft_instance *inst, struct pbft_peer *peer, u8 id,
			struct pbft_traffic *t)
{
	struct pbft_key *key;

	mutex_lock(&inst->key_mutex);
	key = key_of(peer->rx, id);
	if (key)
		pbft_traffic_free_rcu(rcu_replace_pointer(key->traffic[PBFT_TRAFFIC_FAR], t, true));
	mutex_unlock(&inst->key_mutex);
	return key;
}

bool pbft_traffic_learn(struct pbft_instance *inst, struct pbft_peer *peer, const void *data,
			u32 len)
{
	struct pbft_crypt_head h;
	struct pbft_traffic *t;
	int near;
	u8 id;

	if (pbft_crypt_check(&inst->wire, data, len, &h) != PBFT_OK)
		return false;
	near = pbft_period_near(h.period) ? learn_near(inst, peer, &h) : 0;
	if (near)
		return near > 0;
	id = h.head.key_id;
	t = pbft_derive_traffic(peer, &inst->conf.self, id, h.period, false);
	if (IS_ERR(t))
		return false;
	if (authentic(t, data, len, &h) &&
	    (install_far(inst, peer, id, t) ||
	     (pbft_key_learn(inst, peer, id, NULL, 0, NULL) && install_far(inst, peer, id, t))))
		return true;
	pbft_traffic_free(t);
	return false;
}

void pbft_traffic_init(struct pbft_instance *inst)
{
	INIT_WORK(&inst->period_work, period_work);
}

void pbft_traffic_stop(struct pbft_instance *inst)
{
	/*
	 * Flush the work instead of cancelling it. Only the work clears a peer's period_ended flag,
	 * and while that flag is set the work is not queued again for the peer, so its keys would
	 * never be replaced.
	 */
	flush_work(&inst->period_work);
}
