// SPDX-License-Identifier: GPL-2.0
/*
 * The outbox: the queue of the core's outputs. Messages, journal records, events and work for the
 * application leave in the order in which they were emitted.
 */
#include "core/internal.h"

static u32 out_index(const struct pbft_core *c, u32 i)
{
	u32 at = c->out_head + i;

	return at < c->out_cap ? at : at - c->out_cap;
}

int pbft_outbox_init(struct pbft_core *c)
{
	c->out_reserve = 3 * c->cfg.l + 128;
	c->out_cap = 4 * c->out_reserve;
	c->outbox = kvcalloc(c->out_cap, sizeof(*c->outbox), GFP_KERNEL_ACCOUNT);
	return c->outbox ? 0 : -ENOMEM;
}

bool pbft_out_has_space(const struct pbft_core *c)
{
	return c->out_cap - c->out_len > c->out_reserve;
}

struct pbft_out *pbft_emit(struct pbft_core *c, u8 type)
{
	u32 room = c->out_cap - c->out_len;
	struct pbft_out *out;

	if (c->restoring)
		return NULL;
	if (type == PBFT_OUT_PERSIST) {
		c->records += !c->again;
		if (!c->cfg.journal)
			return NULL;
		c->persists++;
	}
	if (!room || (type == PBFT_OUT_SEND && room <= c->out_reserve)) {
		c->cnt.out_dropped++;
		if (!room && type != PBFT_OUT_SEND && type != PBFT_OUT_EVENT && !c->stopped)
			pbft_invariant_failed(c, "internal error: the protocol core's output queue overflowed");
		return NULL;
	}
	out = &c->outbox[out_index(c, c->out_len++)];
	/*
	 * To save time, do not zero head and digest for PBFT_OUT_SEND. It is the most common
	 * output, and uses neither field.
	 */
	if (type != PBFT_OUT_SEND) {
		memset(out, 0, sizeof(*out));
		out->type = type;
		out->after = c->persists;
		return out;
	}
	out->type = type;
	out->auth = 0;
	out->code = 0;
	out->last = PBFT_N_MAX - 1;
	out->client = 0;
	out->after = c->persists;
	out->to = 0;
	out->view = 0;
	out->buf = NULL;
	out->batch = NULL;
	return out;
}

void pbft_send_after(struct pbft_core *c, u64 after, u64 to, u8 auth, struct pbft_buf *buf)
{
	struct pbft_out *out;

	if (!buf) {
		c->cnt.out_dropped++;
		return;
	}
	to &= pbft_others(c);
	out = to && !c->stopped ? pbft_emit(c, PBFT_OUT_SEND) : NULL;
	if (!out) {
		pbft_buf_put(buf);
		return;
	}
	out->auth = auth;
	out->after = after;
	out->to = to;
	out->buf = buf;
	if (pbft_is_vote(out))
		out->last = pbft_proposer(c, le64_to_cpu(((struct pbft_hdr *)buf->data)->seq));
}

void pbft_send(struct pbft_core *c, u64 to, u8 auth, struct pbft_buf *buf)
{
	pbft_send_after(c, c->persists, to, auth, buf);
}

void pbft_send_client_after(struct pbft_core *c, u64 after, u32 client, struct pbft_buf *buf)
{
	struct pbft_out *out;

	if (!buf) {
		c->cnt.out_dropped++;
		return;
	}
	out = pbft_emit(c, PBFT_OUT_SEND);
	if (!out) {
		pbft_buf_put(buf);
		return;
	}
	out->auth = PBFT_AUTH_MAC;
	out->client = client;
	out->after = max(after, c->window_at);
	out->buf = buf;
}

void pbft_event(struct pbft_core *c, u8 code, u64 seq, u32 who)
{
	struct pbft_out *out = pbft_emit(c, PBFT_OUT_EVENT);

	if (!out)
		return;
	out->code = code;
	out->view = c->view;
	out->client = who;
	out->head.seq = seq;
}

void pbft_emit_task(struct pbft_core *c, u8 type, u64 seq)
{
	struct pbft_out *out = pbft_emit(c, type);

	if (!out)
		return;
	out->head.seq = seq;
	out->after = 0;
}

/*
 * The journal records that determine whether and in which view we may vote. Even a vote that does
 * not wait for its own record (early_vote.c) waits until these are durable.
 */
#define BASE_RECORDS	(BIT(PBFT_REC_VIEW_CHANGE) | BIT(PBFT_REC_NEW_VIEW) | BIT(PBFT_REC_BASE) | \
		 BIT(PBFT_REC_REMEMBERS) | BIT(PBFT_REC_FORGOT) | BIT(PBFT_REC_LOST))

void pbft_persist(struct pbft_core *c, u8 code, u64 seq, u64 view,
		  const struct pbft_digest *d, struct pbft_batch *batch,
		  struct pbft_buf *buf)
{
	struct pbft_out *out = pbft_emit(c, PBFT_OUT_PERSIST);

	if (!out)
		return;
	if (!c->again && BASE_RECORDS & BIT(code))
		c->early.base_persist = c->persists;
	out->code = code;
	out->view = view;
	out->again = c->again;
	out->head.seq = seq;
	if (d)
		out->digest = *d;
	if (batch)
		out->batch = pbft_batch_get(batch);
	if (buf)
		out->buf = pbft_buf_get(buf);
}

unsigned int pbft_ready(struct pbft_core *c, struct pbft_out *out,
			unsigned int max)
{
	unsigned int i;

	for (i = 0; i < max && c->out_len; i++) {
		out[i] = c->outbox[c->out_head];
		c->out_head = out_index(c, 1);
		c->out_len--;
	}
	return i;
}

void pbft_out_release(struct pbft_out *out)
{
	pbft_buf_put(out->buf);
	pbft_batch_put(out->batch);
	out->buf = NULL;
	out->batch = NULL;
}

void pbft_outbox_exit(struct pbft_core *c)
{
	struct pbft_out out;

	while (pbft_ready(c, &out, 1))
		pbft_out_release(&out);
	kvfree(c->outbox);
}

struct pbft_buf *pbft_msg(struct pbft_core *c, u8 type, u32 len, u64 view, u64 seq)
{
	struct pbft_buf *buf = pbft_buf_alloc(len);

	if (!buf)
		return NULL;
	buf->len = len;
	pbft_wire_header((struct pbft_hdr *)buf->data, &c->wire, type, len,
			 c->self, view, seq);
	return buf;
}

/* ---- reporting faulty replicas, and stopping ------------------------------- */

void pbft_evidence(struct pbft_core *c, u32 who)
{
	c->cnt.evidence++;
	pbft_event(c, PBFT_EV_EVIDENCE, 0, who);
}

void pbft_stop(struct pbft_core *c, const char *reason)
{
	if (c->stopped)
		return;
	c->stopped = true;
	c->reason = reason;
	pbft_event(c, PBFT_EV_STOPPED, 0, 0);
}

void pbft_invariant_failed(struct pbft_core *c, const char *what)
{
	pbft_stop(c, what);
}
