// SPDX-License-Identifier: GPL-2.0
/* HELLO: a client's address, and whether its session is the newest. */
#include "hello.h"
#include "core/internal.h"

enum pbft_greeting_verdict pbft_greeting_check(struct pbft_greeting *last,
					       const struct pbft_hello *m, u64 now)
{
	u64 session = le64_to_cpu(m->session), seq = le64_to_cpu(m->hdr.seq);
	u64 machine = le64_to_cpu(m->hdr.view);

	if (machine && session == PBFT_HELLO_PROBE)
		return PBFT_GREETING_LATE;
	if (machine && last->machine && machine != last->machine && now < last->at + PBFT_LEASE_NS)
		return PBFT_GREETING_BUSY;
	if (session < last->session)
		return PBFT_GREETING_REPLACED;
	if (session == last->session && seq <= last->seq)
		return PBFT_GREETING_LATE;
	*last = (struct pbft_greeting){ session, seq, machine, now };
	return PBFT_GREETING_NEWEST;
}

void pbft_greeting_refuse(struct pbft_hello_ack *out, const struct pbft_wire_id *id,
			  u32 self, const struct pbft_hello *m, enum pbft_greeting_verdict why)
{
	pbft_wire_header(&out->hdr, id, PBFT_HELLO_ACK, sizeof(*out), self, 0,
			 why == PBFT_GREETING_BUSY ? PBFT_HELLO_BUSY : PBFT_HELLO_REPLACED);
	out->session = m->session;
}

void pbft_on_hello(struct pbft_core *c, const struct pbft_packet *pkt)
{
	struct pbft_client *cl = pbft_client_get(c, pkt->head.sender);
	const struct pbft_hello *m = pkt->data;
	struct pbft_buf *buf;
	u64 seq;

	if (!cl)
		return;
	/* the host may have lost the newer session's HELLO, or never received it */
	seq = le64_to_cpu(m->session) < cl->session ? PBFT_HELLO_REPLACED : pkt->head.seq;
	buf = pbft_msg(c, PBFT_HELLO_ACK, sizeof(struct pbft_hello_ack), c->view, seq);
	if (buf)
		((struct pbft_hello_ack *)buf->data)->session = m->session;
	pbft_send_client(c, pkt->head.sender, buf);
}
