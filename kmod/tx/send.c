// SPDX-License-Identifier: GPL-2.0
/*
 * The send path. Each message is copied into an skb, because the core's buffers are shared and
 * read-only. It then gets our key generation, and either one MAC for each destination or one
 * authenticator for all. A message that exceeds a datagram is sent in fragments, each with its own
 * MAC. With encryption each datagram is encrypted in its skb, and its tag replaces a single MAC.
 */
#include <linux/slab.h>
#include "send.h"
#include "xmit.h"
#include "lib/trace.h"
#include "peer/traffic.h"

/* The context of one transmission: socket, node table and our key generation. */
struct route {
	struct pbft_instance *inst;
	struct socket *sock;
	const struct pbft_nodes *nodes;
	u8 key_id;
};

static void set_key_id(void *msg, u8 key_id)
{
	((u8 *)msg)[offsetof(struct pbft_hdr, key_id)] = key_id;	/* @msg may be unaligned */
}

/* The longest message, with its authentication, that needs no fragments. */
static u32 datagram_max(const struct pbft_instance *inst)
{
	return pbft_datagram_capacity(inst->conf.mtu, inst->conf.self.encrypt);
}

/* Bytes after the header and body of a datagram with a single MAC. */
static u32 trailer_len(const struct pbft_instance *inst)
{
	return inst->conf.self.encrypt ? PBFT_CRYPT_OVERHEAD : PBFT_MAC_LEN;
}

/*
 * Append the MAC for @peer at @msg + @len. With encryption no MAC is needed, so append a hash of
 * the message instead, from which pbft_frag_id() derives the id of its fragments.
 */
static bool append_mac(const struct route *r, struct pbft_peer *peer, void *msg,
		       u32 len)
{
	struct pbft_traffic *traffic;
	struct pbft_key *key;

	if (r->inst->conf.self.encrypt) {
		traffic = pbft_traffic_tx(r->inst, peer->owner ?: peer, r->key_id);
		if (traffic) {
			pbft_crypt_mark(msg, len, siphash(msg, len, &traffic->nonce_key));
			return true;
		}
	} else {
		key = pbft_key_find((peer->owner ?: peer)->tx, r->key_id);
		if (key && !pbft_mac(key, msg, len, (u8 *)msg + len))
			return true;
	}
	pbft_count(r->inst, PBFT_STAT_TX_NO_KEY);
	return false;
}

/*
 * Complete the datagram for @peer that consists of the last @len bytes of @out: encrypt it, or
 * append a MAC if @mac is set. After a failure the packet must not be sent.
 */
static bool finish(const struct route *r, struct pbft_peer *peer, struct pbft_outgoing *out,
		   u32 len, bool mac)
{
	void *msg = pbft_outgoing_tail(out) - len;
	struct pbft_traffic *traffic;

	if (!r->inst->conf.self.encrypt) {
		if (mac)
			pbft_outgoing_put(out, PBFT_MAC_LEN);
		return !mac || append_mac(r, peer, msg, len);
	}
	peer = peer->owner ?: peer;
	pbft_outgoing_put(out, PBFT_CRYPT_OVERHEAD);
	traffic = pbft_traffic_tx(r->inst, peer, r->key_id);
	if (traffic && pbft_encrypt(traffic, msg, len, peer->id))
		return true;
	pbft_count(r->inst, traffic ? PBFT_STAT_TX_NOMEM : PBFT_STAT_TX_NO_KEY);
	return false;
}

/* Append the authenticator: one MAC for each replica, with our own entry left zero. */
static void append_vector(const struct route *r, void *msg, u32 len)
{
	u8 *entry = (u8 *)msg + len;
	struct pbft_peer *peer;
	struct pbft_key *key;
	u32 i;

	for (i = 0; i < r->nodes->n; i++, entry += PBFT_MAC_LEN) {
		memset(entry, 0, PBFT_MAC_LEN);
		peer = r->nodes->replica[i];
		if (!peer)
			continue;
		key = pbft_key_find(peer->tx, r->key_id);
		if (!key || pbft_mac(key, msg, len, entry))
			pbft_count(r->inst, PBFT_STAT_TX_NO_KEY);
	}
}

static u32 auth_len(const struct pbft_tx *tx, u32 n)
{
	switch (tx->auth) {
	case PBFT_AUTH_MAC:
		return PBFT_MAC_LEN;
	case PBFT_AUTH_VECTOR:
		return n * PBFT_MAC_LEN;
	}
	return 0;
}

/* ---- sending a message in one datagram ------------------------------------ */

/* Append message @tx to @out, with its MAC or encrypted. Return false if that fails. */
static bool put_small(const struct route *r, struct pbft_peer *peer, struct pbft_outgoing *out,
		      const struct pbft_tx *tx, const void *vector, u32 auth)
{
	const struct pbft_buf *buf = tx->buf;
	const u32 len = buf->len + (vector ? auth : 0);
	void *msg = pbft_outgoing_put(out, len);

	memcpy(msg, buf->data, buf->len);
	if (tx->auth != PBFT_AUTH_NONE)
		set_key_id(msg, r->key_id);
	if (vector)
		memcpy((u8 *)msg + buf->len, vector, auth);
	return finish(r, peer, out, len, tx->auth == PBFT_AUTH_MAC);
}

static void send_small(const struct route *r, struct pbft_peer *peer,
		       const struct pbft_tx *tx, const void *vector, u32 auth)
{
	struct pbft_outgoing out;

	if (!pbft_outgoing_alloc(&out, tx->buf->len + auth + PBFT_CRYPT_OVERHEAD))
		pbft_count(r->inst, PBFT_STAT_TX_NOMEM);
	else if (put_small(r, peer, &out, tx, vector, auth))
		pbft_xmit(r->inst, r->sock, peer, &out);
	else
		pbft_outgoing_free(&out);
}

/* ---- sending a message in fragments --------------------------------------- */

/*
 * Maximum number of fragments in one GSO packet. If its allocation fails, they are sent one by one.
 */
#define FRAGMENTS_GSO	8

static void send_fragments(const struct route *r, struct pbft_peer *peer,
			   const void *msg, u32 len)
{
	struct pbft_instance *inst = r->inst;
	u32 mtu = datagram_max(inst), count = pbft_frag_count(mtu, len), i, size;
	u32 each = sizeof(struct pbft_fragment) + pbft_frag_size(mtu) + trailer_len(inst);
	u64 id = pbft_frag_id(msg, len);
	struct pbft_outgoing out;
	bool gso = false;
	u32 places = 0;
	void *frag;

	for (i = 0; i < count; i++) {
		if (!places) {
			places = min_t(u32, count - i, FRAGMENTS_GSO);
			gso = pbft_outgoing_alloc_gso(&out, places, each);
		}
		if (!gso) {
			places = 1;
			if (!pbft_outgoing_alloc(&out, each)) {
				pbft_count(inst, PBFT_STAT_TX_NOMEM);
				return;
			}
		}
		frag = pbft_outgoing_tail(&out);
		size = pbft_frag_build(frag, mtu, &inst->wire,
				       inst->conf.self.self, msg, len, id, i);
		set_key_id(frag, r->key_id);
		pbft_outgoing_put(&out, size);
		if (!finish(r, peer, &out, size, true)) {
			pbft_outgoing_free(&out);
			return;
		}
		if (!--places)
			pbft_xmit(inst, r->sock, peer, &out);
	}
}

/*
 * Return a copy of the message with @auth extra bytes for its MACs. If the message needs an
 * authenticator (one MAC per replica), fill that in. A single MAC is left to the caller, because it
 * differs for each destination.
 */
static struct pbft_buf *whole_message(const struct route *r,
				      const struct pbft_tx *tx, u32 auth)
{
	struct pbft_buf *whole = pbft_buf_alloc(tx->buf->len + auth);

	if (!whole) {
		pbft_count(r->inst, PBFT_STAT_TX_NOMEM);
		return NULL;
	}
	memcpy(whole->data, tx->buf->data, tx->buf->len);
	whole->len = tx->buf->len + auth;
	if (tx->auth != PBFT_AUTH_NONE)
		set_key_id(whole->data, r->key_id);
	if (tx->auth == PBFT_AUTH_VECTOR)
		append_vector(r, whole->data, tx->buf->len);
	return whole;
}

/* ---- sending a message to each of its destinations ------------------------ */

static void trace_tx(const struct route *r, const struct pbft_peer *peer,
		     const struct pbft_tx *tx, u32 auth)
{
	const struct pbft_hdr *hdr = (const void *)tx->buf->data;

	trace_pbft_operation(r->inst, true, hdr);
	pbft_trace_message(r->inst, true, peer->id, hdr->type,
			   le64_to_cpu(hdr->view), le64_to_cpu(hdr->seq),
			   tx->buf->len + auth);
}

static void send_one(const struct route *r, struct pbft_peer *peer,
		     const struct pbft_tx *tx, struct pbft_buf *whole, u32 auth)
{
	u32 len = tx->buf->len;

	trace_tx(r, peer, tx, auth);
	if (!whole) {
		send_small(r, peer, tx, NULL, auth);
		return;
	}
	/*
	 * The message fits into one datagram, so send the original. Only its authenticator is taken
	 * from the copy in @whole.
	 */
	if (whole->len <= datagram_max(r->inst)) {
		send_small(r, peer, tx, whole->data + len, auth);
		return;
	}
	if (tx->auth != PBFT_AUTH_MAC || append_mac(r, peer, whole->data, len))
		send_fragments(r, peer, whole->data, whole->len);
}

/*
 * Send @tx to its client, or else to the replicas in @to.
 *
 * One copy of the whole message, with room for its MACs, is needed in two cases: if it must be cut
 * into fragments, or if it has an authenticator (one MAC per replica), which is then computed only
 * once for all destinations. *@whole keeps that copy for further calls, and the caller puts it.
 */
static void send_to(const struct route *r, const struct pbft_tx *tx, u64 to,
		    struct pbft_buf **whole)
{
	const u32 auth = auth_len(tx, r->nodes->n), len = tx->buf->len + auth;
	struct pbft_peer *peer;
	u32 i;

	if (!*whole && (len > datagram_max(r->inst) || tx->auth == PBFT_AUTH_VECTOR)) {
		*whole = whole_message(r, tx, auth);
		if (!*whole)
			return;
	}
	if (tx->client) {
		peer = pbft_peer_of_sender(r->nodes, tx->client);
		peer = peer ? pbft_peer_sub(peer, tx->client, false) : NULL;
		if (peer)
			send_one(r, peer, tx, *whole, auth);
		else
			pbft_count(r->inst, PBFT_STAT_TX_NO_ADDRESS);
		return;
	}
	for (i = 0; i < r->nodes->n; i++) {
		peer = r->nodes->replica[i];
		if (peer && to & BIT_ULL(i))
			send_one(r, peer, tx, *whole, auth);
	}
}

void pbft_transmit(struct pbft_instance *inst, struct socket *sock,
		   const struct pbft_nodes *nodes, const struct pbft_tx *tx)
{
	const struct route r = {
		.inst = inst,
		.sock = sock,
		.nodes = nodes,
		.key_id = READ_ONCE(inst->key_id),
	};
	struct pbft_buf *whole = NULL;

	send_to(&r, tx, tx->to, &whole);
	pbft_buf_put(whole);
}

void pbft_transmit_sleepable(struct pbft_instance *inst, const struct pbft_tx *tx)
{
	struct route r = { .inst = inst, .key_id = READ_ONCE(inst->key_id) };
	const u32 rounds = tx->client ? 1 : inst->wire.n;
	struct pbft_buf *whole = NULL;
	u32 i;

	for (i = 0; i < rounds; i++) {
		rcu_read_lock();
		r.sock = rcu_dereference(inst->sock);
		r.nodes = rcu_dereference(inst->nodes);
		if (r.sock)
			send_to(&r, tx, tx->to & BIT_ULL(i), &whole);
		rcu_read_unlock();
		cond_resched();
	}
	pbft_buf_put(whole);
}

/* ---- sending several messages as one GSO packet --------------------------- */

static void send_gso(const struct route *r, struct pbft_peer *peer, const struct pbft_tx *tx,
		     u32 count)
{
	struct pbft_outgoing out;
	bool gso;
	u32 i;

	gso = pbft_outgoing_alloc_gso(&out, count, tx->buf->len + trailer_len(r->inst));
	for (i = 0; i < count; i++) {
		if (!gso) {
			send_one(r, peer, &tx[i], NULL, PBFT_MAC_LEN);
			continue;
		}
		trace_tx(r, peer, &tx[i], PBFT_MAC_LEN);
		if (!put_small(r, peer, &out, &tx[i], NULL, PBFT_MAC_LEN)) {
			pbft_outgoing_free(&out);
			return;
		}
	}
	if (gso)
		pbft_xmit(r->inst, r->sock, peer, &out);
}

void pbft_transmit_gso(struct pbft_instance *inst, struct socket *sock,
		       const struct pbft_nodes *nodes, const struct pbft_tx *tx, u32 count)
{
	const struct route r = {
		.inst = inst, .sock = sock, .nodes = nodes, .key_id = READ_ONCE(inst->key_id),
	};
	u32 i;

	if (count == 1 || tx->buf->len + PBFT_MAC_LEN > datagram_max(inst)) {
		for (i = 0; i < count; i++)
			pbft_transmit(inst, sock, nodes, &tx[i]);
		return;
	}
	for (i = 0; i < nodes->n; i++)
		if (nodes->replica[i] && tx->to & BIT_ULL(i))
			send_gso(&r, nodes->replica[i], tx, count);
}

void pbft_transmit_replies(struct pbft_instance *inst, struct socket *sock,
			   const struct pbft_nodes *nodes, const struct pbft_tx *tx,
			   struct pbft_peer * const *peer, u64 set)
{
	const struct route r = {
		.inst = inst, .sock = sock, .nodes = nodes, .key_id = READ_ONCE(inst->key_id),
	};
	const u32 first = __ffs64(set), count = hweight64(set);
	const u32 each = tx[first].buf->len + trailer_len(inst);
	struct pbft_outgoing out;
	bool gso;
	u64 left;
	u32 i;

	gso = each <= inst->conf.mtu && pbft_outgoing_alloc_gso_unaligned(&out, count, each);
	for (left = set; gso && left; left &= left - 1) {
		i = __ffs64(left);
		trace_tx(&r, peer[i], &tx[i], PBFT_MAC_LEN);
		if (!put_small(&r, peer[i], &out, &tx[i], NULL, PBFT_MAC_LEN)) {
			pbft_outgoing_free(&out);
			gso = false;
		}
	}
	if (gso) {
		pbft_count_add(inst, PBFT_STAT_TX_REPLIES_JOINED, count - 1);
		pbft_xmit(inst, sock, peer[first], &out);
		return;
	}
	for (left = set; left; left &= left - 1)
		pbft_transmit(inst, sock, nodes, &tx[__ffs64(left)]);
}

/* ---- sending our daemon's datagrams to other daemons ---------------------- */

u32 pbft_peer_mtu(const struct pbft_instance *inst)
{
	return datagram_max(inst) - sizeof(struct pbft_peer_data) - PBFT_MAC_LEN;
}

static bool put_peer_data(const struct route *r, struct pbft_peer *peer, struct pbft_outgoing *out,
			  const void *data, u32 len)
{
	struct pbft_peer_data *msg = pbft_outgoing_put(out, sizeof(*msg) + len);

	pbft_wire_header(&msg->hdr, &r->inst->wire, PBFT_PEER_DATA, sizeof(*msg) + len,
			 r->inst->conf.self.self, 0, 0);
	memcpy(msg->data, data, len);
	set_key_id(msg, r->key_id);
	if (!finish(r, peer, out, sizeof(*msg) + len, true))
		return false;
	pbft_count(r->inst, PBFT_STAT_PEER_SENT);
	return true;
}

static int send_peer_data(const struct route *r, struct pbft_peer *peer, const void *data,
			  u32 len, u32 each)
{
	const u32 overhead = sizeof(struct pbft_peer_data) + trailer_len(r->inst);
	struct pbft_outgoing out;
	bool gso;
	u32 part;

	gso = len > each && pbft_outgoing_alloc_gso(&out, DIV_ROUND_UP(len, each), overhead + each);
	do {
		part = min(len, each);
		if (!gso && !pbft_outgoing_alloc(&out, overhead + part))
			return -ENOMEM;
		if (!put_peer_data(r, peer, &out, data, part)) {
			pbft_outgoing_free(&out);
			break;
		}
		data += part;
		len -= part;
		if (!gso || !len)
			pbft_xmit(r->inst, r->sock, peer, &out);
	} while (len);
	return 0;
}

int pbft_tx_peer_data(struct pbft_instance *inst, u32 id, const void *data,
		      u32 len, u32 each)
{
	struct route r = { .inst = inst, .key_id = READ_ONCE(inst->key_id) };
	struct pbft_peer *peer;
	int err = -EDESTADDRREQ;

	rcu_read_lock();
	r.sock = rcu_dereference(inst->sock);
	r.nodes = rcu_dereference(inst->nodes);
	peer = id < r.nodes->n ? r.nodes->replica[id] : NULL;
	if (peer)
		err = r.sock ? send_peer_data(&r, peer, data, len, each) : -ENETDOWN;
	rcu_read_unlock();
	return err;
}

/* ---- answering to the source address of a datagram ------------------------ */

void pbft_tx_to(struct pbft_instance *inst, struct pbft_peer *client, const struct pbft_path *to,
		const void *data, u32 len)
{
	struct route r = { .inst = inst, .key_id = READ_ONCE(inst->key_id) };
	struct pbft_outgoing out;

	r.sock = rcu_dereference(inst->sock);
	if (!r.sock)
		return;
	if (!pbft_outgoing_alloc(&out, len + trailer_len(inst))) {
		pbft_count(inst, PBFT_STAT_TX_NOMEM);
		return;
	}
	set_key_id(memcpy(pbft_outgoing_put(&out, len), data, len), r.key_id);
	if (finish(&r, client, &out, len, true))
		pbft_xmit_to(inst, r.sock, client, to, &out);
	else
		pbft_outgoing_free(&out);
}

void pbft_tx_notice(struct pbft_instance *inst, const struct pbft_path *to,
		    const struct pbft_hdr *notice)
{
	struct socket *sock = rcu_dereference(inst->sock);
	struct pbft_outgoing out;

	if (!sock || !pbft_outgoing_alloc(&out, sizeof(*notice)))
		return;
	memcpy(pbft_outgoing_put(&out, sizeof(*notice)), notice, sizeof(*notice));
	pbft_xmit_to(inst, sock, NULL, to, &out);
}
