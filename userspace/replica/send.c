// SPDX-License-Identifier: GPL-2.0
/*
 * The send path. A datagram is gathered from a message and its authenticator without a copy, and
 * datagrams are sent in batches (lib/util/udp.h), except for the votes of a lone batch.
 *
 * With encryption each datagram is copied instead, into the arena, a buffer that is reused for each
 * batch.
 *
 * A message that exceeds the MTU is copied once and split into fragments, each with its own MAC.
 * Datagrams that the socket does not accept are dropped, because the protocol retransmits every
 * message until it is answered.
 */
#include <errno.h>
#include "core/send_order.h"
#include "replica_priv.h"

int rep_tx_init(struct pbft_replica *r)
{
	struct rep_tx *tx = &r->tx;

	pbft_crypt_hash_key(&tx->hash_key, r->private_key);
	tx->arena = aligned_alloc(64, TX_ARENA);
	tx->whole = malloc(PBFT_MSG_MAX + PBFT_N_MAX * PBFT_MAC_LEN);
	if (!tx->arena || !tx->whole)
		return -ENOMEM;
	return pbft_udp_tx_init(&tx->udp, r->fd, TX_BATCH, 0, r->offload);
}

static void release(struct rep_tx *tx, u32 count)
{
	u32 i;

	for (i = 0; i < count; i++)
		pbft_buf_put(tx->held[i]);
	tx->arena_used = 0;
}

void rep_tx_free(struct pbft_replica *r)
{
	release(&r->tx, r->tx.udp.count);
	pbft_udp_tx_free(&r->tx.udp);
	free(r->tx.arena);
	free(r->tx.whole);
	explicit_bzero(&r->tx.hash_key, sizeof(r->tx.hash_key));
}

void rep_flush(struct pbft_replica *r)
{
	u32 count = r->tx.udp.count;

	if (!count)
		return;
	pbft_udp_tx_send(&r->tx.udp);
	release(&r->tx, count);
}

/* Make room for one more queued datagram, and return @bytes of space that last until it is sent. */
static void *reserve(struct pbft_replica *r, u32 bytes)
{
	struct rep_tx *tx = &r->tx;
	void *p;

	bytes = ALIGN(bytes, 8);
	if (!pbft_udp_tx_left(&tx->udp) || tx->arena_used + bytes > TX_ARENA)
		rep_flush(r);
	p = tx->arena + tx->arena_used;
	tx->arena_used += bytes;
	return p;
}

/*
 * Queue a datagram to @p that consists of @head and @tail. The reference to @held is dropped after
 * the datagram has been sent.
 */
static void queue(struct pbft_replica *r, struct rep_peer *p, const void *head,
		  u32 head_len, const void *tail, u32 tail_len,
		  struct pbft_buf *held)
{
	const struct iovec part[2] = {
		{ (void *)head, head_len }, { (void *)tail, tail_len },
	};
	struct rep_tx *tx = &r->tx;

	tx->held[tx->udp.count] = held;
	pbft_udp_tx_add_path(&tx->udp, &p->path, part);
}

/*
 * Encrypt and queue the @len bytes at @msg. They must come from the last reserve(), with space for
 * the encryption trailer. @hash is that of their message, or NULL.
 */
static void queue_encrypted(struct pbft_replica *r, struct rep_peer *p, void *msg, u32 len,
			    const struct pbft_message_hash *hash)
{
	struct pbft_link *link = rep_link(r, p);

	if (link && pbft_link_encrypt_part(link, pbft_period_now(), msg, len, hash))
		queue(r, p, msg, len + PBFT_CRYPT_OVERHEAD, NULL, 0, NULL);
	else
		r->stats.tx_errors++;
}

/*
 * Encrypt and queue a copy of @msg, which fits into one datagram, followed by authenticator @auth.
 */
static void queue_copy(struct pbft_replica *r, struct rep_peer *p, const struct pbft_buf *msg,
		       const u8 *auth, u32 auth_len, const struct pbft_message_hash *hash)
{
	u8 *copy = reserve(r, msg->len + auth_len + PBFT_CRYPT_OVERHEAD);

	memcpy(copy, msg->data, msg->len);
	if (auth_len)
		memcpy(copy + msg->len, auth, auth_len);
	queue_encrypted(r, p, copy, msg->len + auth_len, hash);
}

/* ---- sending a message in fragments --------------------------------------- */

static void fragments_to(struct pbft_replica *r, struct rep_peer *p, u32 len,
			 u64 frag_id, const struct pbft_message_hash *hash)
{
	const struct pbft_mac_key *key = rep_tx_key(r, p);
	u32 count = pbft_frag_count(r->msg_max, len), burst = r->tx.bursts++, i, n;
	u8 *frag;

	if (!key)
		return;
	for (i = 0; i < count; i++) {
		frag = reserve(r, r->msg_max + PBFT_CRYPT_OVERHEAD);
		n = pbft_frag_build(frag, r->msg_max, &r->wire, r->self, r->tx.whole,
				    len, frag_id, pbft_frag_order(burst, count, i));
		((struct pbft_hdr *)frag)->key_id = r->key_id;
		if (r->encrypt) {
			queue_encrypted(r, p, frag, n, hash);
			continue;
		}
		pbft_mac(key, frag, n, frag + n);
		queue(r, p, frag, n + PBFT_MAC_LEN, NULL, 0, NULL);
	}
}

/* ---- sending with one MAC or with an authenticator ------------------------ */

static void set_key_id(struct pbft_replica *r, struct pbft_buf *msg)
{
	struct pbft_hdr *h = (void *)msg->data;

	/* Writing to the core's buffer is safe, because the core never reads this byte. */
	if (unlikely(h->key_id != r->key_id))
		h->key_id = r->key_id;
}

/*
 * Hash @msg, which has a single MAC, into @space if that makes the nonces for this many @receivers
 * cheaper. Return @space, or else NULL.
 */
static const struct pbft_message_hash *hash_once(struct pbft_replica *r, const struct pbft_buf *msg,
						 u32 receivers, struct pbft_message_hash *space)
{
	if (!r->encrypt || (msg->len + PBFT_MAC_LEN <= r->msg_max &&
			    (receivers < 2 || msg->len <= PBFT_HASH_ONCE_ABOVE)))
		return NULL;
	pbft_crypt_hash(space, &r->tx.hash_key, msg->data, msg->len);
	return space;
}

static void send_with_mac(struct pbft_replica *r, struct rep_peer *p, struct pbft_buf *msg,
			  const struct pbft_message_hash *hash)
{
	const struct pbft_mac_key *key = rep_tx_key(r, p);
	u32 total = msg->len + PBFT_MAC_LEN;
	u8 *mac;

	if (!key || total > PBFT_MSG_MAX + PBFT_MAC_LEN) {
		r->stats.tx_errors++;
		return;
	}
	if (r->encrypt && total <= r->msg_max) {
		queue_copy(r, p, msg, NULL, 0, hash);
		return;
	}
	if (likely(total <= r->msg_max)) {
		mac = reserve(r, PBFT_MAC_LEN);
		pbft_mac(key, msg->data, msg->len, mac);
		queue(r, p, msg->data, msg->len, mac, PBFT_MAC_LEN,
		      pbft_buf_get(msg));
		return;
	}
	memcpy(r->tx.whole, msg->data, msg->len);
	if (!r->encrypt)
		pbft_mac(key, msg->data, msg->len, r->tx.whole + msg->len);
	else if (!pbft_link_mark(rep_link(r, p), pbft_period_now(), r->tx.whole, msg->len, hash))
		return;
	fragments_to(r, p, total, pbft_frag_id(r->tx.whole, total), hash);
}

void rep_send_to(struct pbft_replica *r, struct rep_peer *p, struct pbft_buf *msg)
{
	struct pbft_message_hash space;

	set_key_id(r, msg);
	send_with_mac(r, p, msg, hash_once(r, msg, 1, &space));
}

void rep_send_direct(struct pbft_replica *r, struct rep_peer *p, const struct pbft_udp_path *path,
		     void *msg, u32 len)
{
	const struct pbft_mac_key *key = rep_tx_key(r, p);
	u8 mac[PBFT_MAC_LEN];
	struct iovec part[2] = { { msg, len }, { mac, sizeof(mac) } };

	if (!key)
		return;
	((struct pbft_hdr *)msg)->key_id = r->key_id;
	if (r->encrypt) {
		part[0] = (struct iovec){ memcpy(r->tx.whole, msg, len), len + PBFT_CRYPT_OVERHEAD };
		part[1].iov_len = 0;
		if (!pbft_link_encrypt(rep_link(r, p), pbft_period_now(), r->tx.whole, len))
			return;
	} else {
		pbft_mac(key, msg, len, mac);
	}
	pbft_udp_tx_direct(&r->tx.udp, path, part);
}

/* Build the authenticator: one MAC for each replica, with this replica's entry left zero. */
static void build_vector(struct pbft_replica *r, const struct pbft_buf *msg, u8 *out)
{
	const struct pbft_mac_key *key;
	u32 i;

	memset(out, 0, r->wire.n * PBFT_MAC_LEN);
	for (i = 0; i < r->wire.n; i++) {
		key = i == r->self ? NULL : rep_tx_key(r, &r->replicas[i]);
		if (key)
			pbft_mac(key, msg->data, msg->len, out + i * PBFT_MAC_LEN);
	}
}

/* Send a message and its authenticator @auth, unchanged, to every replica in @to. */
static void send_same(struct pbft_replica *r, u64 to, struct pbft_buf *msg,
		      const u8 *auth, u32 auth_len)
{
	u32 total = msg->len + auth_len, i;
	u64 frag_id = 0;
	bool large = total > r->msg_max;

	if (total > PBFT_MSG_MAX + PBFT_N_MAX * PBFT_MAC_LEN) {
		r->stats.tx_errors++;
		return;
	}
	if (large) {
		memcpy(r->tx.whole, msg->data, msg->len);
		if (auth_len)
			memcpy(r->tx.whole + msg->len, auth, auth_len);
		frag_id = pbft_frag_id(r->tx.whole, total);
	}
	for (i = 0; i < r->wire.n; i++) {
		u8 *own;

		if (!(to & BIT_ULL(i)) || i == r->self)
			continue;
		if (large) {
			fragments_to(r, &r->replicas[i], total, frag_id, NULL);
			continue;
		}
		if (r->encrypt) {
			queue_copy(r, &r->replicas[i], msg, auth, auth_len, NULL);
			continue;
		}
		/*
		 * Copy the authenticator for each datagram. They cannot share one copy, because
		 * reserve() may send the queued datagrams and reuse their space.
		 */
		own = reserve(r, auth_len);
		if (auth_len)
			memcpy(own, auth, auth_len);
		queue(r, &r->replicas[i], msg->data, msg->len, own, auth_len,
		      pbft_buf_get(msg));
	}
}

/* Send @msg to the replicas in @to, in the manner that @out asks for. */
static void send_replicas(struct pbft_replica *r, const struct pbft_out *out, u64 to,
			  struct pbft_buf *msg)
{
	u8 vector[PBFT_N_MAX * PBFT_MAC_LEN];
	const struct pbft_message_hash *hash;
	struct pbft_message_hash space;

	switch (out->auth) {
	case PBFT_AUTH_MAC:
		set_key_id(r, msg);
		hash = hash_once(r, msg, hweight64(to), &space);
		while (to) {
			if (r->tx.urgent)
				rep_flush(r);
			send_with_mac(r, &r->replicas[pbft_next_receiver(&to, out->last)], msg, hash);
		}
		break;
	case PBFT_AUTH_VECTOR:
		set_key_id(r, msg);
		build_vector(r, msg, vector);
		send_same(r, to, msg, vector, r->wire.n * PBFT_MAC_LEN);
		break;
	default:
		send_same(r, to, msg, NULL, 0);
		break;
	}
}

/* For tests: pass the message through ops->filter() separately for each destination. */
static void send_filtered(struct pbft_replica *r, const struct pbft_out *out,
			  struct rep_peer *client)
{
	struct pbft_buf *msg;
	u32 i;

	for (i = 0; i < (client ? 1 : r->wire.n); i++) {
		if (!client && (!(out->to & BIT_ULL(i)) || i == r->self))
			continue;
		msg = r->ops->filter(r->arg, client ? client->id : i, out->buf);
		if (!msg)
			continue;
		if (client)
			rep_send_to(r, client, msg);
		else
			send_replicas(r, out, BIT_ULL(i), msg);
		if (msg != out->buf)
			pbft_buf_put(msg);
	}
}

void rep_send(struct pbft_replica *r, const struct pbft_out *out)
{
	struct rep_peer *client = NULL;

	if (out->client) {
		client = rep_sub(rep_peer_of_sender(r, out->client), out->client, false);
		if (!client || !client->path.remote_len) {
			r->stats.tx_no_address++;
			return;
		}
	}
	r->tx.urgent = pbft_is_vote(out) &&
		       !pbft_vote_gathers(out, &r->vote_marks, &r->tx.gather_until);
	if (unlikely(r->ops->filter))
		send_filtered(r, out, client);
	else if (client)
		rep_send_to(r, client, out->buf);
	else
		send_replicas(r, out, out->to, out->buf);
}
