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
	if (machine && seq == PBFT_HELLO_LAST) {
		if (machine != last->machine || session < last->session)
			return PBFT_HELLO_IS_LATE;
		last->machine = 0;
		return PBFT_HELLO_IS_NEWEST;
	}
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
		       u32 self, const struct pbft_hello *m, enum pbft_hello_verdict why,
		       u64 newest)
{
	pbft_wire_header(&out->hdr, id, PBFT_HELLO_ACK, sizeof(*out), self,
			 min_t(u64, newest, S64_MAX),
			 why == PBFT_HELLO_IS_BUSY ? PBFT_HELLO_BUSY : PBFT_HELLO_REPLACED);
	out->session = m->session;
}

/*
 * Answer the client's newest HELLO. Refuse it if it is of an old session. The host checks that too,
 * but it knows only the HELLOs since its start. A refusal names the newest session in the field for
 * the view, so that the client can choose a higher one.
 */
static void answer(struct pbft_core *c, const struct pbft_client *cl)
{
	const u64 newest = max(cl->session, cl->lookup.session);
	const bool replaced = cl->hello.session < newest;
	struct pbft_buf *buf = pbft_msg(c, PBFT_HELLO_ACK, sizeof(struct pbft_hello_ack),
					replaced ? min_t(u64, newest, S64_MAX) : c->view,
					replaced ? PBFT_HELLO_REPLACED : cl->hello.seq);

	if (buf)
		((struct pbft_hello_ack *)buf->data)->session = cpu_to_le64(cl->hello.session);
	pbft_send_client(c, cl->id, buf);
}

/*
 * Return the client's newest session in the prepared or committed batches that the application has
 * yet to execute. After a crash of all replicas these may have executed once already, and they
 * execute again only after a view change.
 */
static u64 newest_in_log(struct pbft_core *c, u32 client)
{
	u64 newest = 0;

	for (u64 seq = max(c->executed.seq, c->h) + 1; seq <= c->h + c->cfg.l; seq++) {
		const struct pbft_slot *s = pbft_slot(c, seq);
		const struct pbft_batch *b =
			!s ? NULL : s->cbatch ?: s->p_set ? pbft_slot_body(s, &s->p_d) : NULL;

		for (u32 i = 0; i < pbft_batch_count(b); i++)
			if (b->items[i].client == client)
				newest = max(newest, b->items[i].session);
	}
	return newest;
}

static void begin_lookup(struct pbft_core *c, struct pbft_client *cl)
{
	/* Even a client that we have seen execute may have a newer session in the log. */
	const u64 logged = newest_in_log(c, cl->id);

	cl->lookup.session = max(cl->lookup.session, logged);
	cl->lookup.behind = c->last_committed;
	cl->lookup.since = 0;
	cl->lookup.begun = true;
}

/*
 * Must the answer wait until the application has looked up the client's stored session? After a
 * restart or a state transfer only the application knows that session. Had we accepted an older
 * one, the client's first request would be STALE, and the client could not send it again.
 *
 * The application may drop a lookup or be unable to answer yet, so each HELLO repeats it, but only
 * for one base timeout. That begins once the application runs and has executed the batches that
 * were ahead of the lookup, or is fetching a state instead.
 */
static bool needs_lookup(struct pbft_core *c, struct pbft_client *cl)
{
	if (cl->committed_known || cl->lookup.done)
		return false;
	if (!c->bound || (!c->fetching && c->executed.seq < cl->lookup.behind)) {
		cl->lookup.since = 0;
		return true;
	}
	cl->lookup.since = cl->lookup.since ?: c->now;
	return pbft_within(c, cl->lookup.since, c->cfg.t_base);
}

void pbft_on_hello(struct pbft_core *c, const struct pbft_packet *pkt)
{
	const struct pbft_hello *m = pkt->data;
	struct pbft_client *cl;

	if (pkt->head.view && pkt->head.seq == PBFT_HELLO_LAST)
		return;
	cl = pbft_client_get(c, pkt->head.sender);
	if (!cl)
		return;
	if (!cl->lookup.begun || cl->hello.session != le64_to_cpu(m->session))
		begin_lookup(c, cl);
	/* The host accepts an older session only if it has forgotten the newer. We do the same. */
	if (le64_to_cpu(m->session) < cl->read_session)
		cl->read_session = 0;
	cl->hello.session = le64_to_cpu(m->session);
	cl->hello.seq = pkt->head.seq;
	if (!needs_lookup(c, cl))
		answer(c, cl);
	else if (c->bound && !c->fetching)
		pbft_read_session(c, cl);
}

void pbft_session_found(struct pbft_core *c, u32 client, const struct pbft_result *res)
{
	struct pbft_client *cl = pbft_client_find(c, client);
	__le64 session = 0;

	if (!cl || !cl->lookup.begun || cl->lookup.done)
		return;
	/* An application of an earlier release has no result for this lookup. */
	if (res && res->len == sizeof(session) && !c->repairing)
		memcpy(&session, res->data, sizeof(session));
	cl->lookup.session = max(le64_to_cpu(session), newest_in_log(c, client));
	cl->lookup.done = true;
	answer(c, cl);
}
