// SPDX-License-Identifier: GPL-2.0
/*
 * Brings each datagram to its client, and there to the layer that handles it.
 *
 * A reply names its client and a HELLO-ACK names its session. The transport uses that only to
 * dispatch the message, which the client then verifies. A fragment names no client. The first
 * fragment of a message contains the reply's header, and once it is verified, the other
 * fragments of that message go to the same client.
 */
#include <stdlib.h>

#include "client_priv.h"
#include "core/base/subclient.h"

/* Entries per replica in the table that maps a fragmented reply to its client. */
#define OWNERS		256

/* ---- finding the client that a datagram is for ------------------------ */

static struct pbft_client *client_by_sender(const struct pbft_transport *t, u32 sender)
{
	return pbft_transport_client(t, sender) ?:
	       pbft_transport_client(t, pbft_subclient_owner(sender));
}

static struct fragment_owner *owner_of(struct pbft_transport *t, u32 sender, u64 id)
{
	return &t->owners[sender * OWNERS + id % OWNERS];
}

/*
 * Record that the fragments of message @frag_id from @sender are for client @c. Each replica has
 * its own part of the table, so that it cannot evict the entries of another replica.
 */
static void note_owner(struct pbft_client *c, u32 sender, u64 frag_id)
{
	struct pbft_transport *t = c->transport;

	if (!t->port.shared)
		return;
	if (!t->owners)
		t->owners = calloc((size_t)t->port.wire.n * OWNERS, sizeof(*t->owners));
	if (t->owners)
		*owner_of(t, sender, frag_id) =
			(struct fragment_owner){ frag_id, c->channel.id };
}

static struct pbft_client *fragment_client(struct pbft_transport *t, const struct pbft_fragment *m,
					   const struct pbft_head *head)
{
	const struct pbft_reply *reply = (const void *)m->data;
	const struct fragment_owner *owner;

	if (head->sender >= t->port.wire.n)
		return NULL;
	if (!m->offset && head->len >= sizeof(*m) + sizeof(*reply))
		return client_by_sender(t, le32_to_cpu(reply->client));
	if (!t->owners)
		return NULL;
	owner = owner_of(t, head->sender, le64_to_cpu(m->id));
	return owner->id == le64_to_cpu(m->id) ? pbft_transport_client(t, owner->client) : NULL;
}

static struct pbft_client *client_by_hello(const struct pbft_transport *t, const struct pbft_hello_ack *m)
{
	struct session *s = pbft_session_by_hello(&t->sessions, le64_to_cpu(m->session));

	return s ? container_of(s, struct pbft_client, session) : NULL;
}

static struct pbft_client *destination_client(struct pbft_transport *t, const void *data,
					      const struct pbft_head *head)
{
	switch (head->type) {
	case PBFT_REPLY:
	case PBFT_READ_REPLY:
		return client_by_sender(t, le32_to_cpu(((const struct pbft_reply *)data)->client));
	case PBFT_HELLO_ACK:
		return client_by_hello(t, data);
	case PBFT_REPORT:
		return pbft_transport_client(t, t->sessions.query_client);
	case PBFT_FRAGMENT:
		return fragment_client(t, data, head);
	default:
		return NULL;
	}
}

/* ---- a client's messages: the handlers return false if one is invalid -- */

static bool handle(struct pbft_client *c, const void *data, const struct pbft_head *head, u64 now,
		   struct outcome *o);

static bool handle_fragment(struct pbft_client *c, const struct pbft_fragment *m,
			    const struct pbft_head *head, u64 now, struct outcome *o)
{
	struct pbft_head inner;
	enum pbft_drop drop;
	struct pbft_buf *buf;
	bool good;

	note_owner(c, head->sender, le64_to_cpu(m->id));
	if (le64_to_cpu(m->id) >> 32 == PBFT_FRAG_READ)
		return pbft_flow_read_fragment(&c->flow, m, head->sender, now, o);
	buf = pbft_channel_reassemble(&c->channel, m, head->sender, &drop);
	if (!buf) {
		pbft_flow_reply_begun(&c->flow, now);
		return drop == PBFT_OK;
	}
	good = pbft_wire_check(&c->transport->port.wire, buf->data, buf->len, &inner) == PBFT_OK &&
	       inner.sender == head->sender &&
	       (inner.type == PBFT_REPLY || inner.type == PBFT_READ_REPLY) &&
	       handle(c, buf->data, &inner, now, o);
	pbft_buf_put(buf);
	return good;
}

static void handle_hello_ack(struct pbft_client *c, const struct pbft_hello_ack *m,
			     const struct pbft_head *head, u64 now)
{
	const struct activity act = pbft_client_activity(c);

	pbft_client_session_event(c, pbft_session_acked(&c->session, m, head, &act, now), now);
}

/* A reply that is no longer needed is not always authenticated, so the layer flow does that. */
static bool handle(struct pbft_client *c, const void *data, const struct pbft_head *head, u64 now,
		   struct outcome *o)
{
	if (head->type == PBFT_REPLY)
		return pbft_flow_reply(&c->flow, data, head, !has_free_index(&c->queue), now, o);
	if (head->type == PBFT_READ_REPLY)
		return pbft_flow_read_reply(&c->flow, data, head, now, o);
	if ((head->type != PBFT_HELLO_ACK && head->type != PBFT_REPORT && head->type != PBFT_FRAGMENT) ||
	    !pbft_channel_authentic(&c->channel, data, head, now))
		return false;
	if (head->type == PBFT_FRAGMENT)
		return handle_fragment(c, data, head, now, o);
	if (head->type == PBFT_REPORT)
		pbft_session_reported(&c->session, data, head, now);
	else
		handle_hello_ack(c, data, head, now);
	return true;
}

bool pbft_client_handle(struct pbft_client *c, const void *data, const struct pbft_head *head,
			u64 now)
{
	struct outcome o;
	bool good;

	client_activate(c);
	if (head->sender >= c->channel.n)
		return false;
	c->channel.peers[head->sender].seen_at = now;
	o.kind = OUTCOME_NONE;
	good = handle(c, data, head, now, &o);
	if (o.kind)
		pbft_client_settle(c, &o, now);
	return good;
}

/* ---- datagrams --------------------------------------------------------- */

struct arrival {
	struct pbft_transport *t;
	u64 now;
};

/*
 * @drop is the result of a datagram's format check. Return true if the check passed. If it failed
 * because the sending replica's Encrypt setting differs from ours, record the replica for later
 * error messages.
 */
static bool well_formed(struct pbft_transport *t, const struct pbft_hdr *h, enum pbft_drop drop)
{
	if ((drop == PBFT_DROP_PLAINTEXT || drop == PBFT_DROP_ENCRYPTED) &&
	    le32_to_cpu(h->sender) < t->port.wire.n)
		t->port.other_encrypt |= BIT_ULL(le32_to_cpu(h->sender));
	return drop == PBFT_OK;
}

/* The header of an encrypted datagram names the client whose key decrypts it. */
static void arrived_encrypted(struct pbft_transport *t, void *data, u32 len, u64 now)
{
	struct pbft_client *c = NULL;
	struct pbft_crypt_head h;
	struct pbft_head head;

	if (data && well_formed(t, data, pbft_crypt_check(&t->port.wire, data, len, &h)))
		c = pbft_transport_client(t, h.receiver);
	if (!c)
		t->strangers++;
	else if (!pbft_channel_decrypt(&c->channel, data, &h, now) ||
		 pbft_wire_check(&t->port.wire, data, h.msg_len, &head) != PBFT_OK ||
		 !pbft_client_handle(c, data, &head, now))
		c->stats.replies_bad++;
}

static void arrived(void *arg, void *data, u32 len, const struct pbft_udp_path *path)
{
	struct arrival *a = arg;
	struct pbft_transport *t = a->t;
	struct pbft_client *c = NULL;
	struct pbft_head head;
	bool good;

	if (t->port.cluster->encrypt) {
		arrived_encrypted(t, data, len, a->now);
		return;
	}
	good = data && well_formed(t, data, pbft_wire_check(&t->port.wire, data, len, &head));
	/* If there is only one client, give it every message. It drops those not meant for it. */
	if (t->count == 1)
		c = list_first_entry(&t->clients, struct pbft_client, entry);
	else if (good)
		c = destination_client(t, data, &head);
	/* Count a datagram that matches no client as stray, unless it is a late HELLO-ACK. */
	if (!c)
		t->strangers += !good || head.type != PBFT_HELLO_ACK;
	else if (!good || !pbft_client_handle(c, data, &head, a->now))
		c->stats.replies_bad++;
}

void pbft_transport_receive(struct pbft_transport *t, u64 now)
{
	pbft_port_receive(&t->port, arrived, &(struct arrival){ t, now });
}
