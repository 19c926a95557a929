// SPDX-License-Identifier: GPL-2.0
/*
 * Sends a client's messages: REQUEST (whole or in fragments), READ, and HELLO, which tells the
 * replicas the client's address.
 *
 * Datagrams of all clients of a transport are collected and leave in one sendmmsg(). A REQUEST
 * carries the same authenticator to every replica, so it is sent from its slot without a copy; a
 * fragment is built once and followed by each destination's own MAC.
 */
#include <stdlib.h>

#include "client_priv.h"

/* A client with its own socket uses GSO after this many fragmented requests. */
#define GSO_AFTER	16
#define REPLIER_NONE	PBFT_N_MAX	/* the id of no replica */

/*
 * Send the collected datagrams. Those that a full socket does not accept in time are dropped,
 * and the retransmission timer sends them again.
 */
void pbft_transport_flush(struct pbft_transport *t)
{
	if (!pbft_transport_is_ours(t)) {
		t->tx.count = 0;
		t->tx.packets = 0;
	}
	pbft_udp_tx_send(&t->tx);
	t->frags = 0;
	t->encrypted_len = 0;
	t->batch++;
}

void pbft_client_flush_slot(struct pbft_client *c, const struct slot *s)
{
	if (s->batch == c->transport->batch)
		pbft_transport_flush(c->transport);
}

/* Replace @part by an encrypted copy for @replica. Return false if it cannot be sent. */
static bool encrypt_part(struct pbft_client *c, u32 replica, struct iovec *part)
{
	struct pbft_transport *t = c->transport;
	u8 *copy;

	t->encrypted = t->encrypted ?: malloc((size_t)t->tx.capacity * ALIGN(t->cluster->mtu, 8));
	if (!t->encrypted)
		return false;
	copy = memcpy(t->encrypted + t->encrypted_len, part->iov_base, part->iov_len);
	if (!pbft_link_encrypt(&c->peers[replica].link, pbft_period_now(), copy, part->iov_len))
		return false;
	*part = (struct iovec){ copy, part->iov_len + PBFT_CRYPT_OVERHEAD };
	t->encrypted_len += ALIGN(part->iov_len, 8);
	return true;
}

/*
 * Queue one datagram. With @mac, append a MAC for @replica, unless the cluster encrypts, in which
 * case the authentication tag replaces the MAC.
 */
static void tx_add(struct pbft_client *c, u32 replica, const void *data, u32 len,
		   bool mac)
{
	struct pbft_transport *t = c->transport;
	struct iovec part[2] = { { (void *)data, len } };
	const struct address *to = &t->replicas[replica];

	if (!to->len)
		return;
	if (t->cluster->encrypt) {
		if (!encrypt_part(c, replica, part))
			return;
	} else if (mac) {
		part[1].iov_base = t->mac[t->tx.count];
		part[1].iov_len = PBFT_MAC_LEN;
		pbft_mac(&c->peers[replica].tx, data, len, part[1].iov_base);
	}
	pbft_udp_tx_add(&t->tx, &to->addr, to->len, part);
}

/* Send to every replica in @to. @data must not change before pbft_transport_flush(). */
static void tx_add_set(struct pbft_client *c, u64 to, const void *data, u32 len,
		       bool mac)
{
	if (pbft_udp_tx_left(&c->transport->tx) < hweight64(to))
		pbft_transport_flush(c->transport);
	for (; to; to &= to - 1)
		tx_add(c, __ffs64(to), data, len, mac);
}

void pbft_client_to_all(struct pbft_client *c, const void *data, u32 len)
{
	tx_add_set(c, all_replicas(c), data, len, true);
}

/* ---- REQUEST -------------------------------------------------------- */

void pbft_client_build(struct pbft_client *c, struct slot *s, const void *op, u32 len)
{
	struct pbft_request *m = (void *)s->msg.data;

	s->msg.len = sizeof(*m) + len;
	pbft_wire_header(&m->hdr, &c->wire, PBFT_REQUEST, s->msg.len, c->sender, 0,
			 pbft_wire_number(c, s));
	m->session = cpu_to_le64(c->session);
	m->flags = 0;
	m->reserved = 0;
	m->op_len = cpu_to_le32(len);
	if (len)
		memcpy(m->op, op, len);
	s->sealed = false;
}

/*
 * Choose the replica in @among that is to send the full result. The choice rotates, so that large
 * results load all replicas equally. A replica that has failed to send a full result is skipped,
 * except for an occasional request that tests whether it is back.
 */
static u8 choose_replier(struct pbft_client *c, const struct slot *s, u64 among, u64 now)
{
	u32 first = (s->t + c->id) % c->n, i;

	if (s->to_all)
		return PBFT_REPLIER_ALL;
	for (i = 0; i < c->n; i++) {
		struct peer *p = &c->peers[(first + i) % c->n];

		if (p->avoid_until > now || !(among & BIT_ULL((first + i) % c->n)))
			continue;
		if (p->avoid_until)
			p->avoid_until = now + AVOID_NS;
		return (first + i) % c->n;
	}
	return among & BIT_ULL(first) ? first : __ffs64(among);
}

/* Name the replica that sends the full result, and compute the request's MAC for each replica. */
static void seal(struct pbft_client *c, struct slot *s, u8 replier)
{
	struct pbft_request *m = (void *)s->msg.data;
	u8 *mac = s->msg.data + s->msg.len;
	struct pbft_request_summary summary;
	u32 len = s->msg.len, i;
	const void *input;

	pbft_client_flush_slot(c, s);
	m->replier = replier;
	input = pbft_mac_input(c->cluster->encrypt, m, &len, &summary, NULL);
	for (i = 0; i < c->n; i++)
		pbft_mac(&c->peers[i].tx, input, len, mac + i * PBFT_MAC_LEN);
}

static u64 destinations(const struct pbft_client *c, const struct slot *s, u64 now)
{
	u32 op_len = s->msg.len - sizeof(struct pbft_request), primary = c->view % c->n;

	/* Large operations are not inlined in the batch, so every replica needs the request. */
	if (s->to_all || op_len > c->cluster->cfg.inline_max)
		return all_replicas(c);
	/* With the setting Turn, the replicas propose in rotation, so any of them may be next. */
	if (c->cluster->cfg.turn)
		return all_replicas(c);
	/* If the last request was overdue, let the backups time this one from its start. */
	if (c->overdue)
		return all_replicas(c);
	/*
	 * If the primary does not answer us, send to the backups too, so that they can forward the
	 * request or replace the primary.
	 */
	if (pbft_client_is_silent(c, primary, now))
		return all_replicas(c);
	/*
	 * Send to all replicas if we have no round-trip estimate yet and the primary may have
	 * changed. Without an estimate the retransmission timeout is long, so sending only to a
	 * stopped primary would be costly. We know the primary from the answers to our HELLO, and
	 * consider those outdated after half the cluster's Timeout.
	 */
	if (!c->srtt && !c->resent_at && now > c->hello_first_sent + c->cluster->cfg.t_base / 2)
		return all_replicas(c);
	return 1ull << primary;
}

void pbft_client_send_fragment(struct pbft_client *c, struct slot *s, u64 to)
{
	u32 mtu = pbft_cluster_msg_max(c->cluster), stride = ALIGN(mtu, 8);
	u32 len = slot_bytes(c, s), count = pbft_frag_count(mtu, len), part;
	u32 index = pbft_frag_order(s->paced.burst, count, s->paced.next++ % count);
	struct pbft_transport *t = c->transport;
	void *frag;

	if (!t->frag)
		t->frag = malloc((size_t)TX_FRAGS * stride);
	if (!t->frag)
		return;
	if (t->frags == TX_FRAGS || pbft_udp_tx_left(&t->tx) < hweight64(to))
		pbft_transport_flush(t);
	frag = t->frag + (size_t)t->frags++ * stride;
	part = pbft_frag_build(frag, mtu, &c->wire, c->sender, s->msg.data, len,
			       pbft_frag_id(s->msg.data, len), index);
	tx_add_set(c, to, frag, part, true);
}

/* Send the request in @s at once, or if @gap is not 0, leave its fragments to send_pace.c. */
static void transmit_sealed(struct pbft_client *c, struct slot *s, u64 to, u64 gap)
{
	const u32 len = slot_bytes(c, s), count = pbft_frag_count(pbft_cluster_msg_max(c->cluster), len);
	struct pbft_transport *t = c->transport;

	s->paced = (struct paced){ .to = to, .gap = gap };
	if (!slot_is_fragmented(c, s)) {
		tx_add_set(c, to, s->msg.data, len, false);
		s->batch = t->batch;
		return;
	}
	/*
	 * A client with its own socket enables GSO only after several fragmented requests, so that
	 * a packet capture of a short command shows the individual datagrams.
	 */
	if (!t->shared && ++t->fragmented == GSO_AFTER)
		pbft_udp_tx_enable_gso(&t->tx);
	/* A full queue drops the last fragments, so each repetition begins elsewhere. */
	if (s->to_all)
		s->paced.burst = ++c->pace.bursts;
	if (gap) {
		s->paced.left = count;
		c->pace.busy = true;
		return;
	}
	for (u32 i = 0; i < count; i++)
		pbft_client_send_fragment(c, s, to);
}

static void transmit_to(struct pbft_client *c, struct slot *s, u64 to, u64 now)
{
	if (!s->sealed) {
		s->replier = choose_replier(c, s, c->trusted ?: all_replicas(c), now);
		seal(c, s, s->replier);
		s->sealed = true;
	}
	transmit_sealed(c, s, to, pbft_send_pace_gap(c, now));
}

void pbft_client_ask_digests(struct pbft_client *c, struct slot *s)
{
	seal(c, s, REPLIER_NONE);
	transmit_sealed(c, s, all_replicas(c), 0);
	s->sealed = false;
}

void pbft_client_sent(struct pbft_client *c, struct slot *s, u64 now)
{
	s->last_sent = now;
	s->copy_at = s->asked == all_replicas(c) ? 0 : now + pbft_client_overdue_after(c);
	pbft_client_restart_timer(c, s, now);
}

void pbft_client_transmit(struct pbft_client *c, struct slot *s, u64 now)
{
	s->asked = destinations(c, s, now);
	transmit_to(c, s, s->asked, now);
	pbft_client_sent(c, s, now);
}

void pbft_client_copy(struct pbft_client *c, struct slot *s, u64 now)
{
	transmit_to(c, s, all_replicas(c) & ~s->asked, now);
	s->asked = all_replicas(c);
	s->copy_at = 0;
}

void pbft_client_set_replier(struct pbft_client *c, struct slot *s, u64 among, u64 now)
{
	pbft_client_flush_slot(c, s);
	s->to_all = false;
	s->replier = choose_replier(c, s, among, now);
	request_of(s)->replier = s->replier;
}

/* Replicas never forward a READ, so each copy carries one MAC instead of an authenticator. */
void pbft_client_transmit_read(struct pbft_client *c, struct slot *s, u64 to)
{
	s->asked |= to;
	tx_add_set(c, to, s->msg.data, s->msg.len, true);
	s->batch = c->transport->batch;
}

/* ---- HELLO ---------------------------------------------------------- */

static void transmit_hello(struct pbft_client *c, u64 to, u32 sender, u64 machine, u64 seq,
			   u64 session)
{
	struct pbft_hello *m = &c->transport->hello;

	pbft_wire_header(&m->hdr, &c->wire, PBFT_HELLO, sizeof(*m), sender, machine, seq);
	m->session = cpu_to_le64(session);
	tx_add_set(c, to, m, sizeof(*m), true);
	pbft_transport_flush(c->transport);
}

/*
 * Send a HELLO, from which replicas learn the client's address. Its sequence number increases, so
 * that a replayed HELLO cannot redirect replies to an old address.
 */
static void send_hello(struct pbft_client *c, u64 to)
{
	struct pbft_transport *t = c->transport;
	u32 i;

	pbft_transport_flush(t);
	pbft_transport_resolve(t, pbft_client_silent(c));
	c->hello_sent = now_ns();
	for (i = 0; i < c->n; i++)
		if (to >> i & 1 && !c->peers[i].asked)
			c->peers[i].asked = c->hello_sent;
	transmit_hello(c, to, c->sender, c->sub.enabled ? t->machine : 0, ++c->hello_seq,
		       c->hello_session);
}

/*
 * Send a new HELLO to the replicas in the bitmap @to. The first HELLO carries the session number of
 * the client's requests, and each later one a higher number. A HELLO-ACK repeats that number, so
 * that the client knows which HELLO it answers.
 */
void pbft_client_hello(struct pbft_client *c, u64 to)
{
	pbft_transport_next_hello(c);
	/*
	 * At each new HELLO, clear the replicas' reports that a newer session has replaced ours.
	 * The client acts on f + 1 reports, so false reports from replicas that were faulty at
	 * different times must not accumulate.
	 */
	c->replaced = 0;
	c->busy = 0;
	c->accepted = 0;
	send_hello(c, to);
	c->hello_first_sent = c->hello_sent;
	if (to == all_replicas(c))
		c->sub.renewed_at = c->hello_sent;
}

void pbft_client_resend_hello(struct pbft_client *c, u64 to)
{
	send_hello(c, to);
}

void pbft_client_last_hello(struct pbft_client *c)
{
	transmit_hello(c, all_replicas(c), c->sender, c->transport->machine, PBFT_HELLO_LAST,
		       c->hello_session);
}

bool pbft_client_is_silent(const struct pbft_client *c, u32 replica, u64 now)
{
	const struct peer *p = &c->peers[replica];

	return !p->heard || (p->asked && now >= p->asked + c->cluster->cfg.t_base / 2);
}
