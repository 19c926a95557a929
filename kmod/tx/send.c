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
#include "core/send_order.h"
#include "lib/trace.h"
#include "peer/traffic.h"

/* The context of one transmission: socket, node table and our key generation. */
struct route {
	struct pbft_instance *inst;
	struct socket *sock;
	const struct pbft_nodes *nodes;
	u8 key_id;
};

/* What is computed only once for all datagrams of one message. */
struct prepared {
	/*
	 * A copy of the whole message, with room for its MACs. It exists if the message must be cut
	 * into fragments, or if it has an authenticator (one MAC per replica).
	 */
	struct pbft_buf *whole;
	/* Points to @space if the message's nonces are derived from one hash, and is else NULL. */
	const struct pbft_message_hash *hash;
	struct pbft_message_hash space;
};

static void set_key_id(void *msg, u8 key_id)
{
	((u8 *)msg)[offsetof(struct pbft_hdr, key_id)] = key_id;	/* @msg may be unaligned */
}

/* The room in one datagram for a message or a fragment, with its authentication. */
static u32 datagram_max(const struct pbft_instance *inst)
{
	return pbft_datagram_capacity(inst->conf.mtu, inst->conf.self.encrypt);
}

/* Bytes after the header and body of a datagram with a single MAC. */
static u32 trailer_len(const struct pbft_instance *inst)
{
	return inst->conf.self.encrypt ? PBFT_CRYPT_OVERHEAD : PBFT_MAC_LEN;
}

/* Append the MAC for @peer at @msg + @len. */
static bool append_mac(const struct route *r, struct pbft_peer *peer, void *msg,
		       u32 len)
{
	struct pbft_key *key = pbft_key_find((peer->owner ?: peer)->tx, r->key_id);

	if (key && !pbft_mac(key, msg, len, (u8 *)msg + len))
		return true;
	pbft_count(r->inst, PBFT_STAT_TX_NO_KEY);
	return false;
}

/*
 * Fill in the single MAC of a message that is sent in fragments. With encryption none is needed, so
 * store a value from which pbft_frag_id() derives the id of its fragments.
 */
static bool mark_whole(const struct route *r, struct pbft_peer *peer, const struct prepared *p)
{
	const u32 len = p->whole->len - PBFT_MAC_LEN;
	struct pbft_traffic *traffic;

	if (!r->inst->conf.self.encrypt)
		return append_mac(r, peer, p->whole->data, len);
	traffic = pbft_traffic_tx(r->inst, peer->owner ?: peer, r->key_id);
	if (traffic)
		pbft_crypt_mark(p->whole->data, len,
				siphash(p->hash, sizeof(*p->hash), &traffic->nonce_key));
	else
		pbft_count(r->inst, PBFT_STAT_TX_NO_KEY);
	return traffic;
}

/*
 * Complete the datagram for @peer that consists of the last @len bytes of @out: encrypt it, or
 * append a MAC if @mac is set. @hash is that of its message, or NULL. After a failure the packet
 * must not be sent.
 */
static bool finish(const struct route *r, struct pbft_peer *peer, struct pbft_outgoing *out,
		   u32 len, bool mac, const struct pbft_message_hash *hash)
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
	if (traffic && pbft_encrypt(traffic, msg, len, peer->id, hash))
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

/* Does @tx fit one datagram, with @auth bytes of MACs? Encryption replaces a single MAC. */
static bool fits_datagram(const struct pbft_instance *inst, const struct pbft_tx *tx, u32 auth)
{
	if (tx->auth == PBFT_AUTH_MAC)
		return tx->buf->len + trailer_len(inst) <= inst->conf.mtu;
	return tx->buf->len + auth <= datagram_max(inst);
}

/* ---- sending a message in one datagram ------------------------------------ */

/* Append message @tx to @out, with its MAC or encrypted. Return false if that fails. */
static bool put_small(const struct route *r, struct pbft_peer *peer, struct pbft_outgoing *out,
		      const struct pbft_tx *tx, const struct prepared *p)
{
	const struct pbft_buf *buf = p->whole ?: tx->buf;
	const u32 len = buf->len;
	void *msg = pbft_outgoing_put(out, len);

	memcpy(msg, buf->data, len);
	if (tx->auth != PBFT_AUTH_NONE)
		set_key_id(msg, r->key_id);
	return finish(r, peer, out, len, tx->auth == PBFT_AUTH_MAC, p->hash);
}

static void send_small(const struct route *r, struct pbft_peer *peer,
		       const struct pbft_tx *tx, const struct prepared *p, u32 auth)
{
	struct pbft_outgoing out;

	if (!pbft_outgoing_alloc(&out, tx->buf->len + auth + PBFT_CRYPT_OVERHEAD))
		pbft_count(r->inst, PBFT_STAT_TX_NOMEM);
	else if (put_small(r, peer, &out, tx, p))
		pbft_xmit(r->inst, r->sock, peer, &out);
	else
		pbft_outgoing_free(&out);
}

/* ---- sending a message in fragments --------------------------------------- */

/*
 * Maximum number of fragments in one GSO packet. If its allocation fails, they are sent one by one.
 */
#define FRAGMENTS_GSO	8

static void send_fragments(const struct route *r, struct pbft_peer *peer, const struct prepared *p)
{
	const void *msg = p->whole->data;
	const u32 len = p->whole->len;
	struct pbft_instance *inst = r->inst;
	u32 mtu = datagram_max(inst), count = pbft_frag_count(mtu, len), i, size;
	u32 each = sizeof(struct pbft_fragment) + pbft_frag_size(mtu) + trailer_len(inst);
	const u32 burst = get_random_u32();
	u64 id = pbft_frag_id(msg, len);
	struct pbft_outgoing out;
	bool gso = false;
	u32 places = 0;
	void *frag;

	for (i = 0; i < count; i++) {
		const u32 index = pbft_frag_order(burst, count, i);

		if (!places) {
			/* The last fragment is shorter, and so has to end a GSO packet. */
			places = 1;
			while (places < FRAGMENTS_GSO && i + places < count &&
			       pbft_frag_order(burst, count, i + places - 1) != count - 1)
				places++;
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
				       inst->conf.self.self, msg, len, id, index);
		set_key_id(frag, r->key_id);
		pbft_outgoing_put(&out, size);
		if (!finish(r, peer, &out, size, true, p->hash)) {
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

/* Fill in @p. The caller puts p->whole. Return false if memory is lacking. */
static bool prepare(const struct route *r, const struct pbft_tx *tx, struct prepared *p)
{
	const u32 auth = auth_len(tx, r->nodes->n);
	const bool fragments = !fits_datagram(r->inst, tx, auth);
	const bool copies = !tx->client && tx->to & (tx->to - 1);

	p->whole = NULL;
	p->hash = NULL;
	if (fragments || tx->auth == PBFT_AUTH_VECTOR) {
		p->whole = whole_message(r, tx, auth);
		if (!p->whole)
			return false;
	}
	if (!r->inst->conf.self.encrypt || tx->auth != PBFT_AUTH_MAC)
		return true;
	/* tx->buf lacks our key generation, but each nonce also covers its datagram's header. */
	if (fragments || (copies && tx->buf->len > PBFT_HASH_ONCE_ABOVE)) {
		pbft_crypt_hash(&p->space, &r->inst->conf.self.hash_key, tx->buf->data,
				tx->buf->len);
		p->hash = &p->space;
	}
	return true;
}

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
		     const struct pbft_tx *tx, const struct prepared *p, u32 auth)
{
	trace_tx(r, peer, tx, auth);
	if (fits_datagram(r->inst, tx, auth))
		send_small(r, peer, tx, p, auth);
	else if (tx->auth != PBFT_AUTH_MAC || mark_whole(r, peer, p))
		send_fragments(r, peer, p);
}

/* Remove the next receiver of @tx from the set *@to. Return it, or NULL if it is unknown. */
static struct pbft_peer *next_replica(const struct route *r, const struct pbft_tx *tx, u64 *to)
{
	const u32 id = pbft_next_receiver(to, tx->last);

	return id < r->nodes->n ? r->nodes->replica[id] : NULL;
}

/* Send @tx to its client, or else to the replicas in @to. */
static void send_to(const struct route *r, const struct pbft_tx *tx, u64 to,
		    const struct prepared *p)
{
	const u32 auth = auth_len(tx, r->nodes->n);
	struct pbft_peer *peer;

	if (tx->client) {
		peer = pbft_peer_of_sender(r->nodes, tx->client);
		peer = peer ? pbft_peer_sub(peer, tx->client, false) : NULL;
		if (peer)
			send_one(r, peer, tx, p, auth);
		else
			pbft_count(r->inst, PBFT_STAT_TX_NO_ADDRESS);
		return;
	}
	while (to) {
		peer = next_replica(r, tx, &to);
		if (peer)
			send_one(r, peer, tx, p, auth);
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
	struct prepared p;

	if (prepare(&r, tx, &p))
		send_to(&r, tx, tx->to, &p);
	pbft_buf_put(p.whole);
}

void pbft_transmit_sleepable(struct pbft_instance *inst, const struct pbft_tx *tx)
{
	struct route r = { .inst = inst, .key_id = READ_ONCE(inst->key_id) };
	const u32 rounds = tx->client ? 1 : inst->wire.n;
	struct prepared p = {};
	bool ready = false;
	u32 i;

	for (i = 0; i < rounds; i++) {
		rcu_read_lock();
		r.sock = rcu_dereference(inst->sock);
		r.nodes = rcu_dereference(inst->nodes);
		ready = ready || (r.sock && prepare(&r, tx, &p));
		if (r.sock && ready)
			send_to(&r, tx, tx->to & BIT_ULL(i), &p);
		rcu_read_unlock();
		cond_resched();
	}
	pbft_buf_put(p.whole);
}

/* ---- sending several messages as one GSO packet --------------------------- */

/* These messages have a single MAC, and fit into a datagram. */
static const struct prepared unprepared;

static void send_gso(const struct route *r, struct pbft_peer *peer, const struct pbft_tx *tx,
		     u32 count)
{
	struct pbft_outgoing out;
	bool gso;
	u32 i;

	gso = pbft_outgoing_alloc_gso(&out, count, tx->buf->len + trailer_len(r->inst));
	for (i = 0; i < count; i++) {
		if (!gso) {
			send_one(r, peer, &tx[i], &unprepared, PBFT_MAC_LEN);
			continue;
		}
		trace_tx(r, peer, &tx[i], PBFT_MAC_LEN);
		if (!put_small(r, peer, &out, &tx[i], &unprepared)) {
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

	if (count == 1 || !fits_datagram(inst, tx, PBFT_MAC_LEN)) {
		for (i = 0; i < count; i++)
			pbft_transmit(inst, sock, nodes, &tx[i]);
		return;
	}
	for (u64 to = tx->to; to;) {
		struct pbft_peer *peer = next_replica(&r, tx, &to);

		if (peer)
			send_gso(&r, peer, tx, count);
	}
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
		if (!put_small(&r, peer[i], &out, &tx[i], &unprepared)) {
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
	if (!finish(r, peer, out, sizeof(*msg) + len, true, NULL))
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
	if (finish(&r, client, &out, len, true, NULL))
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
