// SPDX-License-Identifier: GPL-2.0
/* Handles HELLO, by which a client announces its address and its session. */
#include "hello.h"
#include "core/internal.h"

enum pbft_hello_verdict pbft_hello_check(struct pbft_hello_state *last,
					 const struct pbft_hello *m, u64 now)
{
	u64 session = le64_to_cpu(m->session), seq = le64_to_cpu(m->hdr.seq);
	u64 machine = le64_to_cpu(m->hdr.view);

	if (machine && session == PBFT_HELLO_PROBE)
		return PBFT_HELLO_IS_LATE;
	if (machine && last->machine && machine != last->machine && now < last->at + PBFT_LEASE_NS)
		return PBFT_HELLO_IS_BUSY;
	if (session < last->session)
		return PBFT_HELLO_IS_REPLACED;
	if (session == last->session && seq <= last->seq)
		return PBFT_HELLO_IS_LATE;
	*last = (struct pbft_hello_state){ session, seq, machine, now };
	return PBFT_HELLO_IS_NEWEST;
}

void pbft_hello_refuse(struct pbft_hello_ack *out, const struct pbft_wire_id *id,
		       u32 self, const struct pbft_hello *m, enum pbft_hello_verdict why)
{
	pbft_wire_header(&out->hdr, id, PBFT_HELLO_ACK, sizeof(*out), self, 0,
			 why == PBFT_HELLO_IS_BUSY ? PBFT_HELLO_BUSY : PBFT_HELLO_REPLACED);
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
	/*
	 * Refuse a HELLO of an old session. The host checks that too, but it may have missed the
	 * newer session's HELLO.
	 */
	seq = le64_to_cpu(m->session) < cl->session ? PBFT_HELLO_REPLACED : pkt->head.seq;
	buf = pbft_msg(c, PBFT_HELLO_ACK, sizeof(struct pbft_hello_ack), c->view, seq);
	if (buf)
		((struct pbft_hello_ack *)buf->data)->session = m->session;
	pbft_send_client(c, pkt->head.sender, buf);
}
