// SPDX-License-Identifier: GPL-2.0
/* Puts messages into slots, frees those, and moves them to another session or epoch. */
#include <errno.h>
#include <stdlib.h>

#include "priv.h"

void pbft_flow_init(struct flow *f)
{
	f->oldest = 1;
	f->first_unsent = 1;
	f->next_t = 1;
	for (u32 i = 0; i < SLOTS; i++)
		f->slots[i].index = i;
	pbft_flow_estimates_init(f);
	pbft_read_window_init(f);
}

void pbft_flow_free(struct flow *f)
{
	for (struct slot *s = f->slots; s < read_slot(f, f->reads_used); s++) {
		free(s->msg.data);
		pbft_ballot_free(&s->ballot);
		if (s->reasm)
			pbft_reasm_free(s->reasm);
		free(s->reasm);
	}
	free(f->votes);
}

int pbft_flow_reserve(struct flow *f, u32 n)
{
	struct vote *votes;

	/* The free slots hold finished requests, which pbft_flow_ask_result() may send again. */
	for (struct slot *s = f->slots; s < read_slot(f, 0); s++)
		if (s->msg.data && !buf_reserve(&s->msg, s->msg.len + n * PBFT_MAC_LEN))
			return -ENOMEM;
	if (n <= f->capacity)
		return 0;
	votes = calloc((size_t)SLOTS * n, sizeof(*votes));
	if (!votes)
		return -ENOMEM;
	free(f->votes);
	f->votes = votes;
	f->capacity = n;
	for (u32 i = 0; i < SLOTS; i++)
		f->slots[i].ballot.votes = votes + (size_t)i * n;
	return 0;
}

void pbft_flow_follow(struct flow *f)
{
	f->cluster = f->channel->cluster;
	f->n = f->channel->n;
	for (struct slot *s = f->slots; s < read_slot(f, f->reads_used); s++) {
		if (s->msg.data)
			request_of(s)->hdr.epoch = cpu_to_le32(f->cluster->cfg.epoch);
		for (u32 i = 0; i < BODIES; i++)
			s->ballot.body[i].used = false;
		s->ballot.out_of_order = 0;
	}
	memset(f->peers, 0, sizeof(f->peers));
	f->read_quorum = 0;
	f->slow_repliers = 0;
	f->bulk.lossy = 0;
	f->backoff = 0;
}

/* Reset the slot as if its request had never been sent. */
static void reset_slot(struct flow *f, struct slot *s)
{
	if (s->state == SLOT_FREE)
		return;
	if (s->state == SLOT_SENT)
		s->state = SLOT_QUEUED;
	request_of(s)->session = cpu_to_le64(f->session->number);
	request_of(s)->hdr.sender = cpu_to_le32(f->session->sender);
	request_of(s)->hdr.seq = cpu_to_le64(wire_number(f, s));
	s->sealed = false;
	s->body_asked_at = 0;
	s->ballot.retracted.given = false;
	ballot_forget_votes(f->accept, &s->ballot);
}

void pbft_flow_restart(struct flow *f, bool renumber)
{
	if (renumber) {
		f->t_offset = f->oldest - 1;
		f->last_sent_t = f->t_offset;
	}
	/* The queued datagrams point into the slots. */
	pbft_port_flush(f->channel->port);
	for (struct slot *s = f->slots; s < read_slot(f, f->reads_used); s++)
		reset_slot(f, s);
	f->first_unsent = f->oldest;
	f->flight = 0;
}

static void queue(struct flow *f, struct slot *s, u64 expires)
{
	s->state = SLOT_QUEUED;
	s->expires = expires;
	s->sealed = false;
	s->body_asked_at = 0;
	s->early_resends = 0;
	s->executed = 0;
	s->unchanged_resends = 0;
	ballot_clear(f->accept, &s->ballot);
}

/* If we are called from a callback, queued datagrams may still point into the slot. */
static bool make_room(struct flow *f, struct slot *s, u32 len, u32 macs)
{
	flush_slot(f, s);
	return buf_reserve(&s->msg, sizeof(struct pbft_request) + len + macs * PBFT_MAC_LEN);
}

static void build(struct flow *f, struct slot *s, u8 type, const void *op, u32 len)
{
	struct pbft_request *m = request_of(s);

	s->msg.len = sizeof(*m) + len;
	pbft_wire_header(&m->hdr, &f->channel->port->wire, type, s->msg.len, f->session->sender, 0,
			 wire_number(f, s));
	m->session = cpu_to_le64(f->session->number);
	m->flags = 0;
	m->reserved = 0;
	m->op_len = cpu_to_le32(len);
	if (len)
		memcpy(m->op, op, len);
}

struct slot *pbft_flow_new_request(struct flow *f, const void *op, u32 len, u64 expires)
{
	struct slot *s = slot_of(f, f->next_t);

	if (!make_room(f, s, len, f->n))
		return NULL;
	s->t = f->next_t++;
	s->to_all = false;
	s->ballot.out_of_order = 0;
	queue(f, s, expires);
	build(f, s, PBFT_REQUEST, op, len);
	return s;
}

void pbft_flow_ask_result(struct flow *f, struct slot *s, u64 expires)
{
	flush_slot(f, s);
	request_of(s)->flags = 0;
	s->to_all = true;
	queue(f, s, expires);
	f->oldest = min(f->oldest, s->t);
	f->first_unsent = min(f->first_unsent, s->t);
}

struct slot *pbft_flow_free_read(struct flow *f, bool bulk)
{
	const struct slot *end = read_slot(f, bulk ? PBFT_READ_SLOTS : PBFT_CLIENT_READS);

	for (struct slot *s = read_slot(f, bulk ? PBFT_CLIENT_READS : 0); s < end; s++)
		if (s->state == SLOT_FREE)
			return s;
	return NULL;
}

bool pbft_flow_new_read(struct flow *f, struct slot *s, const void *op, u32 len, u64 expires)
{
	if (!make_room(f, s, len, 1))
		return false;
	s->t = ++f->last_read;
	s->waits = false;
	s->read.beside = is_bulk(s) ? f->reading_bulk++ : 0;
	queue(f, s, expires);
	build(f, s, PBFT_READ, op, len);
	f->reading++;
	f->reads_used = max_t(u32, f->reads_used, s->index - FIRST_READ + 1);
	return true;
}

void pbft_flow_release(struct flow *f, struct slot *s)
{
	const u8 state = s->state;

	s->state = SLOT_FREE;
	if (state == SLOT_FREE)
		return;
	if (is_read(s)) {
		f->reading--;
		f->reading_bulk -= is_bulk(s);
		f->to_order &= ~BIT_ULL(s->index - FIRST_READ);
		return;
	}
	if (state == SLOT_SENT)
		f->flight -= slot_bytes(f, s);
	while (f->oldest < f->next_t && slot_of(f, f->oldest)->state == SLOT_FREE)
		f->oldest++;
	f->first_unsent = max(f->first_unsent, f->oldest);
}
