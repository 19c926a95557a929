// SPDX-License-Identifier: GPL-2.0
/*
 * The receive path. A datagram's format, sender and MAC are verified on the CPU that received it,
 * without a lock and before anything is allocated. It is then dispatched by type: normal-case
 * messages go to the core at once, rare and expensive ones to the work item, daemons' datagrams to
 * the daemon, and fragments to the sender's reassembly slots.
 */
#include <linux/ip.h>
#include <linux/ipv6.h>
#include <linux/udp.h>
#include <net/ipv6.h>
#include "daemon/best_effort.h"
#include "drop_reason.h"
#include "receive.h"
#include "tx/gso.h"
#include "tx/send.h"
#include "journal/journal.h"
#include "input/hibernate.h"
#include "health.h"
#include "lib/trace.h"
#include "peer/traffic.h"
#include "shared/inner.h"

void pbft_drop(struct pbft_instance *inst, struct pbft_peer *peer, u32 sender,
	       u8 type, enum pbft_drop reason)
{
	this_cpu_inc(inst->stats->drop[reason]);
	if (peer)
		atomic_long_inc(&peer->stats.drop[reason]);
	trace_pbft_drop(inst, sender, type, reason);
}

static void count_drop(struct pbft_instance *inst, const struct pbft_rx *rx,
		       enum pbft_drop reason)
{
	pbft_drop(inst, rx->peer, rx->head.sender, rx->head.type, reason);
}

/* Return this replica's MAC in a message: the only MAC, or our entry in the authenticator. */
const u8 *pbft_rx_mac(const struct pbft_instance *inst, const u8 *data,
		      const struct pbft_head *head)
{
	const u8 *auth = data + head->len;

	if (pbft_wire_auth(head->type) == PBFT_AUTH_VECTOR)
		auth += inst->conf.self.self * PBFT_MAC_LEN;
	return auth;
}

static bool mac_ok(const struct pbft_instance *inst, const struct pbft_key *key, const u8 *data,
		   const struct pbft_head *head, struct pbft_request_hash *hash)
{
	struct pbft_request_summary summary;
	u32 len = head->len;
	const void *input = pbft_mac_input(inst->conf.self.encrypt, data, &len, &summary, hash);

	return pbft_mac_ok(key, input, len, pbft_rx_mac(inst, data, head));
}

enum pbft_drop pbft_rx_check(struct pbft_instance *inst, struct pbft_rx *rx)
{
	enum pbft_drop drop;
	struct pbft_key *key;

	drop = pbft_wire_check(&inst->wire, rx->data, rx->len, &rx->head);
	if (drop != PBFT_OK)
		return drop;
	if (pbft_vote_late(&inst->vote_marks, &rx->head))
		return PBFT_DROP_LATE;
	rx->peer = pbft_peer_of_sender(rcu_dereference(inst->nodes), rx->head.sender);
	if (!rx->peer)
		return PBFT_DROP_SENDER;
	key = pbft_key_find(rx->peer->rx, rx->head.key_id);
	if (!key)
		return PBFT_DROP_KEY;
	/*
	 * Successful decryption already authenticates a datagram, so an encrypted message needs no
	 * single MAC. An authenticator (one MAC per replica) is still verified, because other
	 * replicas may relay that message.
	 */
	if (!inst->conf.self.encrypt || pbft_wire_auth(rx->head.type) != PBFT_AUTH_MAC) {
		if (!mac_ok(inst, key, rx->data, &rx->head, &rx->hash))
			return PBFT_DROP_MAC;
		pbft_key_verified(inst, rx->peer, rx->head.key_id);
	}
	atomic_long_inc(&rx->peer->stats.rx);
	return PBFT_OK;
}

/* ---- passing a message to the core ---------------------------------------- */

/* Does the message @it, which is embedded in another, have a valid MAC for us from its sender? */
static bool inner_ok(void *ctx, const struct pbft_inner *it, struct pbft_request_hash *hash)
{
	struct pbft_instance *inst = ctx;
	struct pbft_peer *peer;
	struct pbft_key *key;

	peer = pbft_peer_of_sender(rcu_dereference(inst->nodes), it->head.sender);
	if (!peer)
		return false;
	key = pbft_key_find(peer->rx, it->head.key_id);
	return key && mac_ok(inst, key, it->data, &it->head, hash);
}

static void trace_rx(const struct pbft_instance *inst, const struct pbft_rx *rx)
{
	trace_pbft_operation(inst, false, (const void *)rx->data);
	pbft_trace_message(inst, false, rx->head.sender, rx->head.type,
			   rx->head.view, rx->head.seq, rx->len);
}

/* Copy a message that the core retains into a buffer, so that the skb can be freed. */
static struct pbft_buf *copy_to_buf(const struct pbft_rx *rx)
{
	struct pbft_buf *buf = pbft_buf_alloc(rx->len);

	if (!buf)
		return NULL;
	memcpy(buf->data, rx->data, rx->len);
	buf->len = rx->len;
	return buf;
}

enum pbft_drop pbft_rx_step(struct pbft_instance *inst, struct pbft_rx *rx)
{
	struct pbft_packet pkt = {
		.data = rx->data,
		.len = rx->len,
		.head = rx->head,
		.buf = rx->buf,
		.digest = rx->hash.valid ? &rx->hash.digest : NULL,
		.counted = rx->counted,
		.counter = rx->counter,
	};
	enum pbft_drop drop = PBFT_OK;
	struct pbft_buf *copy = NULL;
	struct pbft_verdict verdict;
	struct pbft_core *core;
	u32 failed;
	u64 now;

	failed = pbft_verify_inner(rx->data, rx->len, inst->wire.n, inner_ok, inst, &verdict);
	if (failed)
		pbft_count_add(inst, PBFT_STAT_INNER_BAD, failed);
	if (!pkt.buf && pbft_wire_retained(rx->head.type)) {
		copy = copy_to_buf(rx);
		if (!copy)
			return PBFT_DROP_NOMEM;
		pkt.buf = copy;
		pkt.data = copy->data;
	}
	trace_rx(inst, rx);
	core = pbft_lock_core(inst, &now);
	if (core) {
		pbft_monitor_received(inst->monitor, now, rx->head.sender);
		/*
		 * Let the core collect requests for one batch. It proposes them once all datagrams
		 * that have already arrived are processed (input/burst.c).
		 */
		pbft_burst_begin(core);
		if (rx->head.type == PBFT_READ && rx->skb)
			pbft_gso_read_from(inst, rx->head.sender, udp_hdr(rx->skb)->source);
	}
	if (!core || inst->stopped)
		drop = PBFT_DROP_STOPPED;
	else if (!pbft_disk_ready(inst))
		drop = PBFT_DROP_JOURNAL;
	else
		pbft_step(core, now, &pkt, &verdict);
	pbft_unlock_and_act(inst);
	pbft_buf_put(copy);
	return drop;
}

/* ---- dispatching by message type ------------------------------------------ */

static bool path_of(const struct pbft_rx *rx, struct pbft_path *path)
{
	union pbft_addr *addr = &path->remote;
	const struct sk_buff *skb = rx->skb;

	memset(path, 0, sizeof(*path));
	if (rx->path)
		*path = *rx->path;
	if (!skb)
		return addr->family != AF_UNSPEC;
	if (skb->protocol == htons(ETH_P_IP)) {
		addr->in.sin_family = AF_INET;
		addr->in.sin_addr.s_addr = ip_hdr(skb)->saddr;
		addr->in.sin_port = udp_hdr(skb)->source;
		path->local.in.s_addr = ip_hdr(skb)->daddr;
		return true;
	}
	if (skb->protocol == htons(ETH_P_IPV6)) {
		addr->in6.sin6_family = AF_INET6;
		addr->in6.sin6_addr = ipv6_hdr(skb)->saddr;
		addr->in6.sin6_port = udp_hdr(skb)->source;
		addr->in6.sin6_scope_id =
			ipv6_iface_scope_id(&ipv6_hdr(skb)->saddr,
					    inet6_iif(skb));
		path->local.in6 = ipv6_hdr(skb)->daddr;
		return true;
	}
	return false;
}

/*
 * Process a client's HELLO, whose addresses become those to and from which we send that client's
 * replies. No other message changes a node's address. The HELLO must be strictly newer than the
 * client's last one, so that a replay changes nothing.
 */
static enum pbft_drop rx_hello(struct pbft_instance *inst, struct pbft_rx *rx)
{
	const struct pbft_hello *hello = (const void *)rx->data;
	struct pbft_peer *peer = pbft_peer_sub(rx->peer, rx->head.sender, true);
	enum pbft_hello_verdict verdict;
	struct pbft_path path;
	u64 newest;

	if (!path_of(rx, &path))
		return PBFT_DROP_MALFORMED;
	if (!peer)
		return PBFT_DROP_NOMEM;
	spin_lock_bh(&peer->lock);
	verdict = pbft_hello_check(&peer->last_hello, hello, ktime_get_ns());
	newest = peer->last_hello.session;
	if (verdict == PBFT_HELLO_IS_NEWEST && !pbft_path_eq(&peer->path, &path)) {
		peer->path = path;
		dst_cache_reset(&peer->dst);
	}
	spin_unlock_bh(&peer->lock);
	if (verdict == PBFT_HELLO_IS_NEWEST)
		return pbft_rx_step(inst, rx);
	pbft_count(inst, PBFT_STAT_HELLO_STALE);
	if (verdict != PBFT_HELLO_IS_LATE) {
		struct pbft_hello_ack ack;

		pbft_hello_refuse(&ack, &inst->wire, inst->conf.self.self, hello, verdict, newest);
		pbft_tx_to(inst, peer, &path, &ack, sizeof(ack));
	}
	return PBFT_OK;
}

static enum pbft_drop rx_report(struct pbft_instance *inst, const struct pbft_rx *rx)
{
	struct pbft_path path;

	pbft_health_recv(inst, rx, path_of(rx, &path) ? &path : NULL);
	return PBFT_OK;
}

/* Is the message rare or expensive, so that the work item handles it instead of softirq? */
static bool is_slow_path(const struct pbft_rx *rx)
{
	switch (rx->head.type) {
	case PBFT_VIEW_CHANGE:
	case PBFT_VIEW_CHANGE_ACK:
	case PBFT_NEW_VIEW:
	case PBFT_STATUS:
	case PBFT_FETCH:
	case PBFT_BATCH:
	case PBFT_QUERY_STABLE:
	case PBFT_REPLY_STABLE:
	case PBFT_REJOIN:
	case PBFT_HEARD:
		return true;
	case PBFT_RELAY:
		return ((const struct pbft_hdr *)
			((const struct pbft_relay *)rx->data)->inner)->type !=
		       PBFT_REQUEST;
	}
	return false;
}

static enum pbft_drop rx_fragment(struct pbft_instance *inst,
				  struct pbft_rx *rx);

/* Dispatch an authenticated message by its type. Under RCU. */
static enum pbft_drop rx_deliver(struct pbft_instance *inst, struct pbft_rx *rx,
				 bool queued)
{
	switch (rx->head.type) {
	case PBFT_REPLY:
	case PBFT_READ_REPLY:
	case PBFT_HELLO_ACK:
		return PBFT_DROP_TYPE;	/* only clients receive these */
	case PBFT_FRAGMENT:
		return rx_fragment(inst, rx);
	case PBFT_PEER_DATA:
		return pbft_daemon_peer_recv(inst, rx->peer,
					     rx->data + sizeof(struct pbft_peer_data),
					     rx->head.len - sizeof(struct pbft_peer_data));
	case PBFT_HELLO:
		return rx_hello(inst, rx);
	case PBFT_REPORT:
		return rx_report(inst, rx);
	}
	if (!queued && is_slow_path(rx))
		return pbft_queue_add(inst, rx, PBFT_QUEUED_CHECKED);
	return pbft_rx_step(inst, rx);
}

/* Verify and dispatch a message that was reassembled from @sender's fragments. */
static enum pbft_drop rx_whole(struct pbft_instance *inst, struct pbft_rx *rx,
			       u32 sender, bool queued)
{
	enum pbft_drop drop = pbft_rx_check(inst, rx);

	if (drop != PBFT_OK)
		return drop;
	if (rx->head.sender != sender)
		return PBFT_DROP_SENDER;
	if (rx->head.type == PBFT_FRAGMENT)
		return PBFT_DROP_MALFORMED;
	return rx_deliver(inst, rx, queued);
}

static struct pbft_buf *reassemble(struct pbft_instance *inst,
				   struct pbft_rx *rx, enum pbft_drop *drop)
{
	struct pbft_peer *peer = rx->peer;
	struct pbft_buf *whole = NULL;

	if (peer->id >= PBFT_CLIENT_ID_MIN) {
		spin_lock_bh(&inst->frag_lock);
		whole = pbft_frag_pool_add(&inst->frags, peer->id, (const void *)rx->data,
					   inst->wire.n, drop);
		spin_unlock_bh(&inst->frag_lock);
		return whole;
	}
	*drop = PBFT_DROP_NOMEM;
	spin_lock_bh(&peer->lock);
	if (!peer->reasm)
		peer->reasm = kzalloc(sizeof(*peer->reasm), GFP_ATOMIC | __GFP_NOWARN);
	if (peer->reasm)
		whole = pbft_reasm_add(peer->reasm, (const void *)rx->data,
				       PBFT_MSG_MAX + inst->wire.n * PBFT_MAC_LEN, drop);
	spin_unlock_bh(&peer->lock);
	return whole;
}

static enum pbft_drop rx_fragment(struct pbft_instance *inst, struct pbft_rx *rx)
{
	struct pbft_rx whole = {};
	enum pbft_drop drop;
	u8 type;

	whole.buf = reassemble(inst, rx, &drop);
	if (!whole.buf)
		return drop;
	whole.data = whole.buf->data;
	whole.len = whole.buf->len;
	type = whole.len < sizeof(struct pbft_hdr) ? 0 :
	       ((const struct pbft_hdr *)whole.data)->type;
	if (type == PBFT_REQUEST || type == PBFT_PRE_PREPARE) {
		drop = rx_whole(inst, &whole, rx->head.sender, false);
	} else {
		whole.peer = rx->peer;
		drop = pbft_queue_add(inst, &whole, PBFT_QUEUED_WHOLE);
	}
	pbft_buf_put(whole.buf);
	return drop;
}

/* ---- receiving from the socket and from the queue ------------------------- */

/*
 * Return the buffer to copy a datagram into. That is the CPU's scratch buffer, except under
 * PREEMPT_RT, where another receiver may preempt this one.
 */
static u8 *rx_buffer(struct pbft_instance *inst, struct pbft_rx *rx)
{
	if (!IS_ENABLED(CONFIG_PREEMPT_RT))
		return *this_cpu_ptr(inst->scratch);
	rx->buf = pbft_buf_alloc(rx->len);
	if (!rx->buf)
		return NULL;
	rx->buf->len = rx->len;
	return rx->buf->data;
}

/* Make the payload linear, aligned and, for decryption, writable, by copying it if necessary. */
static enum pbft_drop payload(struct pbft_instance *inst, struct pbft_rx *rx)
{
	const struct sk_buff *skb = rx->skb;
	u8 *copy;

	rx->len = skb->len;
	rx->data = skb->data;
	if (skb->len > inst->scratch_size)
		return PBFT_DROP_LENGTH;
	if (!skb_is_nonlinear(skb) && IS_ALIGNED((unsigned long)skb->data, 8) &&
	    !(inst->conf.self.encrypt && skb_cloned(skb)))
		return PBFT_OK;
	copy = rx_buffer(inst, rx);
	if (!copy)
		return PBFT_DROP_NOMEM;
	rx->data = copy;
	return skb_copy_bits(skb, 0, copy, skb->len) ? PBFT_DROP_LENGTH : PBFT_OK;
}

/*
 * Report a datagram that was dropped, perhaps because the sender's configuration differs from ours.
 * Such datagrams can be forged, so log each kind of mismatch only once while the instance is up.
 */
static void log_unknown(struct pbft_instance *inst, const struct pbft_rx *rx,
			enum pbft_drop drop)
{
	const struct pbft_hdr *h = (const void *)rx->data;
	struct pbft_hdr notice;
	struct pbft_path path;

	if (pbft_health_refused(inst, rx, drop) &&
	    pbft_crypt_notice(&notice, &inst->wire, inst->conf.self.self, h, drop) &&
	    path_of(rx, &path))
		pbft_tx_notice(inst, &path, &notice);
	if ((drop == PBFT_DROP_PLAINTEXT || drop == PBFT_DROP_ENCRYPTED) &&
	    !test_and_set_bit(1, &inst->warned_unknown))
		pr_warn("instance %s: encryption mismatch: node %u has Encrypt = %s, unlike this replica: its messages are dropped, because all nodes must have the same setting\n",
			inst->name, le32_to_cpu(h->sender),
			drop == PBFT_DROP_ENCRYPTED ? "yes" : "no");
	if ((drop != PBFT_DROP_EPOCH && drop != PBFT_DROP_CLUSTER) ||
	    test_and_set_bit(0, &inst->warned_unknown))
		return;
	if (drop == PBFT_DROP_EPOCH)
		pr_warn("instance %s: epoch mismatch: node %u has epoch %u, but this replica has epoch %u: its messages are dropped, because all nodes must have the same epoch\n",
			inst->name, le32_to_cpu(h->sender), le32_to_cpu(h->epoch), inst->wire.epoch);
	else
		pr_warn("instance %s: cluster id mismatch: node %u belongs to cluster %#llx, but this replica belongs to cluster %#llx: its messages are dropped\n",
			inst->name, le32_to_cpu(h->sender), le64_to_cpu(h->cluster),
			inst->wire.cluster);
}

static noinline enum pbft_drop await_key(struct pbft_instance *inst, const struct pbft_rx *rx)
{
	struct pbft_rx queued = *rx;
	struct pbft_path path;

	path_of(rx, &path);
	queued.path = &path;
	return pbft_queue_add(inst, &queued, PBFT_QUEUED_ENCRYPTED);
}

/*
 * Decrypt, verify and dispatch a datagram. If its key has yet to be derived, queue it for the work
 * item, which derives the key and calls this again with @queued set. Under RCU, with BH off.
 */
static enum pbft_drop rx_encrypted(struct pbft_instance *inst, struct pbft_rx *rx, bool queued)
{
	bool learn = false;
	enum pbft_drop drop = pbft_rx_decrypt(inst, rx, &learn) ?: pbft_rx_check(inst, rx);

	if (likely(drop == PBFT_OK))
		return rx_deliver(inst, rx, queued);
	if (learn && !queued)
		return await_key(inst, rx);
	log_unknown(inst, rx, drop);
	return drop;
}

void pbft_receive_skb(struct pbft_instance *inst, struct sk_buff *skb)
{
	struct mem_cgroup *outer = pbft_charge_to(inst->memcg);
	struct pbft_rx rx = { .skb = skb };
	enum pbft_drop drop = PBFT_DROP_SHORT;

	pbft_count(inst, PBFT_STAT_RX_PACKETS);
	if (unlikely(READ_ONCE(pbft_asleep))) {
		drop = PBFT_DROP_STOPPED;
		goto out;
	}
	if (unlikely(!pskb_may_pull(skb, sizeof(struct udphdr))))
		goto out;
	__skb_pull(skb, sizeof(struct udphdr));
	pbft_count_add(inst, PBFT_STAT_RX_BYTES, skb->len);

	drop = payload(inst, &rx);
	if (unlikely(drop != PBFT_OK))
		goto out;
	if (inst->conf.self.encrypt) {
		drop = rx_encrypted(inst, &rx, false);
		goto out;
	}
	drop = pbft_rx_check(inst, &rx);
	if (likely(drop == PBFT_OK))
		drop = rx_deliver(inst, &rx, false);
	else if (drop == PBFT_DROP_KEY &&
		 pbft_key_should_learn(rx.peer, rx.head.key_id))
		drop = pbft_queue_add(inst, &rx, PBFT_QUEUED_UNKNOWN_KEY);
	else
		log_unknown(inst, &rx, drop);
out:
	if (drop != PBFT_OK)
		count_drop(inst, &rx, drop);
	pbft_buf_put(rx.buf);
	if (drop == PBFT_OK || drop == PBFT_DROP_LATE)
		consume_skb(skb);
	else
		kfree_skb_reason(skb, pbft_skb_drop_reason(drop));
	pbft_charge_to(outer);
}

/* Process a queued message. If it was reassembled, @sender is the sender of its fragments. */
static void receive_queued(struct pbft_instance *inst, struct pbft_rx *rx,
			   enum pbft_queued how, u32 sender)
{
	enum pbft_drop drop;

	rcu_read_lock();
	if (how == PBFT_QUEUED_WHOLE)
		drop = rx_whole(inst, rx, sender, true);
	else
		drop = pbft_rx_check(inst, rx) ?: rx_deliver(inst, rx, true);
	if (drop != PBFT_OK)
		count_drop(inst, rx, drop);
	rcu_read_unlock();
}

static void receive_with_new_key(struct pbft_instance *inst, struct pbft_rx *rx)
{
	const bool learnt = pbft_traffic_learn(inst, rx->peer, rx->data, rx->len);
	enum pbft_drop drop;

	local_bh_disable();
	rcu_read_lock();
	if (learnt) {
		drop = rx_encrypted(inst, rx, true);
	} else {
		drop = pbft_key_find(rx->peer->rx, rx->head.key_id) ? PBFT_DROP_MAC : PBFT_DROP_KEY;
		log_unknown(inst, rx, drop);
	}
	if (drop != PBFT_OK)
		count_drop(inst, rx, drop);
	rcu_read_unlock();
	local_bh_enable();
}

static void item_do(struct pbft_instance *inst, struct pbft_queue_item *item)
{
	struct pbft_rx rx = {
		.data = item->buf->data,
		.len = item->buf->len,
		.buf = item->buf,
		.peer = item->peer,
		.head = item->head,
	};
	enum pbft_drop drop;
	const u8 *mac;

	switch (item->how) {
	case PBFT_QUEUED_CHECKED:
		rcu_read_lock();
		drop = pbft_rx_step(inst, &rx);
		if (drop != PBFT_OK)
			pbft_drop(inst, rx.peer, rx.head.sender, rx.head.type,
				  drop);
		rcu_read_unlock();
		return;
	case PBFT_QUEUED_ENCRYPTED:
		rx.path = &item->path;
		receive_with_new_key(inst, &rx);
		return;
	case PBFT_QUEUED_UNKNOWN_KEY:
		mac = pbft_rx_mac(inst, rx.data, &rx.head);
		if (!pbft_key_learn(inst, item->peer, rx.head.key_id, rx.data,
				    rx.head.len, mac)) {
			pbft_drop(inst, rx.peer, rx.head.sender, rx.head.type,
				  PBFT_DROP_KEY);
			return;
		}
		break;
	}
	receive_queued(inst, &rx, item->how, item->peer->id);
}

static void queue_work_fn(struct work_struct *work)
{
	struct pbft_instance *inst = container_of(work, struct pbft_instance,
						  queue_work);
	struct mem_cgroup *outer = pbft_charge_to(inst->memcg);
	struct pbft_queue_item *item;

	while ((item = pbft_queue_take(inst))) {
		item_do(inst, item);
		pbft_queue_item_free(item);
		cond_resched();
	}
	pbft_charge_to(outer);
}

void pbft_queue_init(struct pbft_instance *inst)
{
	spin_lock_init(&inst->queue_lock);
	INIT_LIST_HEAD(&inst->queue);
	INIT_WORK(&inst->queue_work, queue_work_fn);
}
