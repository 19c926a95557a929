// SPDX-License-Identifier: GPL-2.0
/*
 * The receive path checks the format, the sender and the MAC, and only then dispatches the
 * message.
 *
 * Datagrams arrive in large buffers that hold many of them, so a message that the core keeps is
 * copied into a buffer of its own size.
 */
#include <errno.h>
#include "replica_priv.h"
#include "shared/inner.h"

#define NOTICE_GAP	(4 * NSEC_PER_MSEC)

/* A message, and where it came from. */
struct arrival {
	struct rep_peer *from;
	const u8 *data;
	u32 len;
	struct pbft_buf *buf;	/* the buffer that holds only this message, or NULL */
	struct pbft_head head;
	struct pbft_request_hash hash;
	bool counted;		/* it was one encrypted datagram, whose nonce had @counter */
	u32 counter;
	const struct pbft_udp_path *path;
};

/* ---- decrypting and verifying MACs ---------------------------------------- */

/* Return this replica's MAC in a message: the only MAC, or its entry in the authenticator. */
static const u8 *our_mac(const struct pbft_replica *r, const u8 *data,
			 const struct pbft_head *head)
{
	data += head->len;
	if (pbft_wire_auth(head->type) == PBFT_AUTH_VECTOR)
		data += r->self * PBFT_MAC_LEN;
	return data;
}

/* Check the format and MAC of the message at m->data, and fill in m->from and m->head. */
static enum pbft_drop check(struct pbft_replica *r, struct arrival *m)
{
	enum pbft_drop drop = pbft_wire_check(&r->wire, m->data, m->len, &m->head);

	if (drop != PBFT_OK)
		return drop;
	if (pbft_vote_late(&r->vote_marks, &m->head))
		return PBFT_DROP_LATE;
	m->from = rep_peer_of_sender(r, m->head.sender);
	if (!m->from)
		return PBFT_DROP_SENDER;
	/*
	 * Successful decryption already authenticates a datagram, so an encrypted message needs no
	 * single MAC. An authenticator (one MAC per replica) is still verified, because such a
	 * message may be relayed to other replicas later, and must then be verifiable without this
	 * datagram's encryption.
	 */
	if (r->encrypt && pbft_wire_auth(m->head.type) == PBFT_AUTH_MAC)
		return PBFT_OK;
	return rep_authentic(r, m->from, m->head.key_id, m->data, m->head.len,
			     our_mac(r, m->data, &m->head), &m->hash);
}

/* Decrypt @m's datagram, which is at @data, in place. Its length becomes that of the message. */
static enum pbft_drop decrypt(struct pbft_replica *r, struct arrival *m, void *data)
{
	struct pbft_crypt_head h;
	enum pbft_drop drop = pbft_crypt_check(&r->wire, data, m->len, &h);
	const u8 *tag;

	if (drop != PBFT_OK)
		return drop;
	if (pbft_vote_late(&r->vote_marks, &h.head))
		return PBFT_DROP_LATE;
	m->from = rep_peer_of_sender(r, h.head.sender);
	if (!m->from)
		return PBFT_DROP_SENDER;
	tag = pbft_crypt_trailer(data, &h)->tag;
	if (pbft_replay_seen(r->replay, tag))
		return PBFT_DROP_REPLAY;
	drop = rep_decrypt(r, m->from, data, &h);
	if (drop != PBFT_OK)
		return drop;
	pbft_replay_add(r->replay, tag);
	m->counted = true;
	m->counter = pbft_crypt_counter(data, &h);
	m->len = h.msg_len;
	return PBFT_OK;
}

static bool inner_ok(void *ctx, const struct pbft_inner *it, struct pbft_request_hash *hash)
{
	struct pbft_replica *r = ctx;
	struct rep_peer *from = rep_peer_of_sender(r, it->head.sender);

	return from && rep_authentic(r, from, it->head.key_id, it->data, it->head.len,
				     our_mac(r, it->data, &it->head), hash) == PBFT_OK;
}

/* ---- dispatching by message type ------------------------------------------ */

static bool has_inner(u8 type)
{
	return type == PBFT_PRE_PREPARE || type == PBFT_BATCH ||
	       type == PBFT_RELAY;
}

static struct pbft_buf *copy_of(const struct arrival *m)
{
	struct pbft_buf *buf = pbft_buf_alloc(m->len);

	if (!buf)
		return NULL;
	memcpy(buf->data, m->data, m->len);
	buf->len = m->len;
	return buf;
}

static void step_packet(struct pbft_replica *r, const struct pbft_packet *pkt)
{
	bool others = has_inner(pkt->head.type);
	struct pbft_verdict verdict;

	if (others)
		r->stats.inner_bad += pbft_verify_inner(pkt->data, pkt->len, r->wire.n, inner_ok, r,
							&verdict);
	if (!rep_disk_ready(r))
		rep_disk_commit(r);
	pbft_step(r->core, r->now, pkt, others ? &verdict : NULL);
	rep_drain(r);
}

static enum pbft_drop step(struct pbft_replica *r, const struct arrival *m)
{
	struct pbft_packet pkt = {
		.data = m->data, .len = m->len, .head = m->head, .buf = m->buf,
		.digest = m->hash.valid ? &m->hash.digest : NULL,
		.counted = m->counted, .counter = m->counter,
	};
	struct pbft_buf *copy = NULL;

	if (!m->buf && pbft_wire_retained(m->head.type)) {
		copy = copy_of(m);
		if (!copy)
			return PBFT_DROP_NOMEM;
		pkt.data = copy->data;
		pkt.buf = copy;
	}
	step_packet(r, &pkt);
	pbft_buf_put(copy);
	return PBFT_OK;
}

static void refuse_hello(struct pbft_replica *r, const struct arrival *m,
			 enum pbft_hello_verdict why, u64 newest)
{
	struct pbft_hello_ack ack;

	pbft_hello_refuse(&ack, &r->wire, r->self, (const void *)m->data, why, newest);
	rep_send_direct(r, m->from, m->path, &ack, sizeof(ack));
}

/* Only a client's newest HELLO sets the addresses to and from which its replies are sent. */
static enum pbft_drop hello(struct pbft_replica *r, const struct arrival *m)
{
	struct rep_peer *from = rep_sub(m->from, m->head.sender, true);
	enum pbft_hello_verdict verdict;

	if (!from)
		return PBFT_DROP_NOMEM;
	verdict = pbft_hello_check(&from->last_hello, (const void *)m->data, r->now);
	if (verdict != PBFT_HELLO_IS_NEWEST) {
		if (verdict != PBFT_HELLO_IS_LATE)
			refuse_hello(r, m, verdict, from->last_hello.session);
		r->stats.hellos_old++;
		return PBFT_OK;
	}
	/* Queued datagrams refer to the old address, so send them first. */
	if (from->path.remote_len && memcmp(&from->path, m->path, sizeof(from->path)))
		rep_flush(r);
	from->path = *m->path;
	r->stats.hellos++;
	return step(r, m);
}

static enum pbft_drop dispatch(struct pbft_replica *r, const struct arrival *m);

static struct pbft_buf *reassemble(struct pbft_replica *r, struct rep_peer *from,
				   const struct pbft_fragment *frag, enum pbft_drop *drop)
{
	if (from->id >= PBFT_CLIENT_ID_MIN)
		return pbft_frag_pool_add(&r->frags, from->id, frag, r->wire.n, drop);
	*drop = PBFT_DROP_NOMEM;
	from->reasm = from->reasm ?: calloc(1, sizeof(*from->reasm));
	if (!from->reasm)
		return NULL;
	return pbft_reasm_add(from->reasm, frag, PBFT_MSG_MAX + r->wire.n * PBFT_MAC_LEN, drop);
}

static enum pbft_drop fragment(struct pbft_replica *r, const struct arrival *m)
{
	struct arrival whole = { .path = m->path };
	enum pbft_drop drop;

	whole.buf = reassemble(r, m->from, (const void *)m->data, &drop);
	if (!whole.buf)
		return drop;
	whole.data = whole.buf->data;
	whole.len = whole.buf->len;
	drop = check(r, &whole);
	/* The reassembled message must be from the fragments' sender, and not a fragment itself. */
	if (drop == PBFT_OK &&
	    (whole.head.sender != m->head.sender || whole.head.type == PBFT_FRAGMENT))
		drop = PBFT_DROP_MALFORMED;
	if (drop == PBFT_OK)
		drop = dispatch(r, &whole);
	pbft_buf_put(whole.buf);
	return drop;
}

static enum pbft_drop dispatch(struct pbft_replica *r, const struct arrival *m)
{
	switch (m->head.type) {
	case PBFT_FRAGMENT:
		return fragment(r, m);
	case PBFT_HELLO:
		return hello(r, m);
	case PBFT_REPORT:
		rep_health_recv(r, m->from, (const void *)m->data, m->path);
		return PBFT_OK;
	case PBFT_PEER_DATA:
		if (r->ops->peer_recv)
			r->ops->peer_recv(r->arg, m->from->id,
					  m->data + sizeof(struct pbft_peer_data),
					  m->head.len - sizeof(struct pbft_peer_data));
		return PBFT_OK;
	case PBFT_REPLY:
	case PBFT_READ_REPLY:
	case PBFT_HELLO_ACK:
		return PBFT_DROP_TYPE;	/* only clients receive these */
	default:
		return step(r, m);
	}
}

/* ---- receiving datagrams from the socket ---------------------------------- */

static void report_drop(struct pbft_replica *r, const struct arrival *m, enum pbft_drop drop)
{
	const struct pbft_hdr *h = (const void *)m->data;
	struct pbft_hdr notice;
	const struct iovec part[2] = { { &notice, sizeof(notice) } };

	rep_health_refused(r, h, m->len, drop);
	if (r->now - r->noticed_at < NOTICE_GAP ||
	    !pbft_crypt_notice(&notice, &r->wire, r->self, h, drop))
		return;
	r->noticed_at = r->now;
	pbft_udp_tx_direct(&r->tx.udp, m->path, part);
}

static void arrived(void *arg, void *data, u32 len, const struct pbft_udp_path *path)
{
	struct arrival m = { .data = data, .len = len, .path = path };
	enum pbft_drop drop = PBFT_DROP_LENGTH;
	struct pbft_replica *r = arg;

	if (data)
		drop = (r->encrypt ? decrypt(r, &m, data) : PBFT_OK) ?: check(r, &m);
	if (drop == PBFT_OK) {
		m.from->received++;
		pbft_monitor_received(r->monitor, r->now, m.head.sender);
		drop = dispatch(r, &m);
	} else {
		report_drop(r, &m, drop);
	}
	r->stats.drops[drop]++;
}

int rep_receive(struct pbft_replica *r, bool *more)
{
	return pbft_udp_rx(&r->rx, arrived, r, more);
}
