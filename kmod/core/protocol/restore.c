// SPDX-License-Identifier: GPL-2.0
/*
 * Restores the core from its journal (replay), and emits the records for journal compaction. See
 * Documentation/internals/journal.rst.
 *
 * Replaying the records in order restores the replica's own votes. The replica learns everything
 * else again from its peers: their votes, the bodies of their VIEW-CHANGEs, and what is committed.
 *
 * Compaction emits a copy of all records that are still needed, so that the older records can be
 * freed. If a power cut interrupts it, replay finds both the original records and the copy, and
 * skips the copy.
 */
#include "core/internal.h"

/* ---- replaying one record ------------------------------------------------- */

/* Validate the message in a record and describe it in @pkt. Its authenticator may be missing. */
static int open_message(const struct pbft_core *c, const struct pbft_record *rec,
			u8 type, struct pbft_packet *pkt)
{
	const struct pbft_hdr *hdr;
	u32 body, whole;

	if (!rec->buf || rec->buf->len < sizeof(*hdr))
		return -EBADMSG;
	hdr = (const void *)rec->buf->data;
	body = le32_to_cpu(hdr->length);
	if (body > PBFT_MSG_MAX || body > rec->buf->len)
		return -EBADMSG;
	whole = body + pbft_wire_auth_len(type, c->n);
	if (rec->buf->len > whole || rec->buf->cap < whole ||
	    pbft_wire_check(&c->wire, hdr, whole, &pkt->head) != PBFT_OK ||
	    pkt->head.type != type)
		return -EBADMSG;
	pkt->data = hdr;
	pkt->len = whole;
	pkt->buf = rec->buf;
	return 0;
}

/* Parse the batch in a record into *@out, which is NULL for the null batch. */
static int open_batch(struct pbft_core *c, const struct pbft_record *rec,
		      struct pbft_batch **out)
{
	struct pbft_packet pkt;
	int err;

	*out = NULL;
	if (pbft_digest_eq(&rec->digest, &c->null_d))
		return 0;
	err = open_message(c, rec, PBFT_BATCH, &pkt);
	if (err)
		return err;
	*out = pbft_batch_parse(c, &pkt, NULL);
	if (!*out)
		return -ENOMEM;
	if (pkt.head.seq == rec->head.seq && !(*out)->missing &&
	    pbft_digest_eq(&(*out)->digest, &rec->digest))
		return 0;
	pbft_batch_put(*out);
	return -EBADMSG;
}

static int restore_pre_prepared(struct pbft_core *c, const struct pbft_record *rec)
{
	struct pbft_batch *batch;
	struct pbft_slot *s;
	int err;

	if (rec->head.seq <= c->h)
		return 0;
	s = pbft_slot_get(c, rec->head.seq);
	if (!s)
		return -EBADMSG;
	err = open_batch(c, rec, &batch);
	if (err)
		return err;
	pbft_q_add(s, &rec->digest, rec->view, batch);
	pbft_batch_put(batch);
	c->max_seen = max(c->max_seen, rec->head.seq);
	return 0;
}

static int restore_prepared(struct pbft_core *c, const struct pbft_record *rec)
{
	struct pbft_slot *s = pbft_slot(c, rec->head.seq);

	if (rec->head.seq <= c->h)
		return 0;
	if (!s || !pbft_q_find(s, &rec->digest))
		return -EBADMSG;
	s->p_set = true;
	s->p_view = rec->view;
	s->p_d = rec->digest;
	return 0;
}

static int restore_view_change(struct pbft_core *c, const struct pbft_record *rec)
{
	struct pbft_vc_rec *own = &c->vc[c->self];
	struct pbft_vc_body body = { .buf = rec->buf };
	struct pbft_packet pkt;
	int err;

	if (rec->view < c->view || rec->view > S64_MAX)
		return -EBADMSG;
	/*
	 * Leave our view only if the record is for a later view. A copy made by journal compaction
	 * may be for the view that we have already entered.
	 */
	if (rec->view > c->view)
		pbft_leave_view(c, rec->view);
	if (!rec->buf)
		return 0;
	err = open_message(c, rec, PBFT_VIEW_CHANGE, &pkt);
	if (err)
		return err;
	if (pkt.head.sender != c->self || pkt.head.view != rec->view)
		return -EBADMSG;
	body.vc = pkt.data;
	body.len = pkt.head.len;
	pbft_vc_body_set(&own->body, &body);
	own->view = rec->view;
	pbft_vc_digest(&own->dv, body.vc);
	return 0;
}

static int restore_new_view(struct pbft_core *c, const struct pbft_record *rec)
{
	struct pbft_packet pkt;
	int err = open_message(c, rec, PBFT_NEW_VIEW, &pkt);

	if (err)
		return err;
	return pkt.head.view == rec->view ? pbft_new_view_restore(c, rec->buf) : -EBADMSG;
}

static int restore_checkpoint(struct pbft_core *c, const struct pbft_record *rec)
{
	struct pbft_ck_claim claim = {
		.seq = rec->head.seq, .time = rec->head.time, .app = rec->digest,
		.chain = rec->head.chain,
	};

	if (claim.seq % c->cfg.k || claim.seq > S64_MAX)
		return -EBADMSG;
	pbft_checkpoint_digest(&claim.d, &c->wire, claim.seq, &claim.app, &claim.chain,
			       claim.time);
	switch (rec->code) {
	case PBFT_REC_CHECKPOINT:
		pbft_own_restore(c, &claim);
		break;
	case PBFT_REC_BASE:
		pbft_add_base(c, claim.seq, &rec->digest);
		break;
	case PBFT_REC_STABLE:
		claim.stable = true;
		pbft_raise_h(c, claim.seq, &claim);
		break;
	case PBFT_REC_RAISED:
		pbft_raise_h(c, claim.seq, NULL);
		break;
	}
	return 0;
}

/*
 * Must journal replay skip @rec? Compaction appends a copy of all live records, which begins with
 * PBFT_REC_REMEMBERS or PBFT_REC_FORGOT. If the original records have already restored the state,
 * we skip that copy, because a crash may have cut it short.
 *
 * Applying a partial copy is unsafe, because its first records erase state that only its later
 * records restore. PBFT_REC_LOST clears the range of votes that we may have sent before they were
 * durable, and PBFT_REC_CHECKPOINT ends the repair of a damaged application state.
 */
static bool redundant(struct pbft_core *c, const struct pbft_record *rec)
{
	if (rec->code == PBFT_REC_REMEMBERS || rec->code == PBFT_REC_FORGOT) {
		c->skip_copy = c->restored_state;
		return false;
	}
	c->restored_state = true;
	return rec->again && c->skip_copy;
}

int pbft_restore(struct pbft_core *c, const struct pbft_record *rec)
{
	if (!c->restoring)
		return -EBADMSG;
	c->records += !rec->again;
	if (redundant(c, rec))
		return 0;
	switch (rec->code) {
	case PBFT_REC_PRE_PREPARED:
		return restore_pre_prepared(c, rec);
	case PBFT_REC_PREPARED:
		return restore_prepared(c, rec);
	case PBFT_REC_VIEW_CHANGE:
		return restore_view_change(c, rec);
	case PBFT_REC_NEW_VIEW:
		return restore_new_view(c, rec);
	case PBFT_REC_CHECKPOINT:
	case PBFT_REC_BASE:
	case PBFT_REC_STABLE:
	case PBFT_REC_RAISED:
		return restore_checkpoint(c, rec);
	case PBFT_REC_REMEMBERS:
	case PBFT_REC_FORGOT:
		c->knows_votes = rec->code == PBFT_REC_REMEMBERS;
		c->records = max(c->records, rec->head.seq);
		return 0;
	case PBFT_REC_EARLY:
	case PBFT_REC_LOST:
		return pbft_early_restore(c, rec);
	}
	return -EBADMSG;
}

/* ---- the end of replay ---------------------------------------------------- */

void pbft_restored(struct pbft_core *c, u64 now)
{
	c->restoring = false;
	c->now = max(c->now, now);
	pbft_timers_restart(c);
	c->estimation.active = false;
	if (!c->knows_votes) {
		pbft_estimation_start(c);
		return;
	}
	/*
	 * The rollback check detects an outdated journal by comparing our record count with the
	 * count that we last reported to peers. Start the check before pbft_early_ended(), which
	 * may append a record that must not be counted.
	 */
	pbft_rollback_check_start(c);
	pbft_early_ended(c);
}

bool pbft_knows_own_votes(const struct pbft_core *c)
{
	return !c->estimation.active;
}

/* ---- compaction ----------------------------------------------------------- */

static void persist_q(struct pbft_core *c, const struct pbft_slot *s)
{
	const struct pbft_qent *sorted[PBFT_Q_RING];
	u32 i, j, n = 0;

	/* sort the slot's pre-prepared digests by view, so that replay restores their order */
	for (i = 0; i < PBFT_Q_RING; i++) {
		if (!s->q[i].used)
			continue;
		for (j = n++; j > 0 && sorted[j - 1]->view > s->q[i].view; j--)
			sorted[j] = sorted[j - 1];
		sorted[j] = &s->q[i];
	}
	for (i = 0; i < n; i++)
		pbft_persist(c, PBFT_REC_PRE_PREPARED, s->seq, sorted[i]->view,
			     &sorted[i]->d, sorted[i]->batch, NULL);
	if (s->p_set)
		pbft_persist(c, PBFT_REC_PREPARED, s->seq, s->p_view, &s->p_d, NULL, NULL);
}

static void persist_view(struct pbft_core *c)
{
	struct pbft_vc_rec *own = &c->vc[c->self];
	bool have = own->body.buf && own->view == c->view;

	if (!c->view)
		return;
	pbft_persist(c, PBFT_REC_VIEW_CHANGE, 0, c->view, NULL, NULL,
		     have ? own->body.buf : NULL);
	if (!c->pending && c->nv_in.buf && c->nv_in.view == c->view)
		pbft_persist(c, PBFT_REC_NEW_VIEW, c->low, c->view,
			     &c->nv_in.nv->base_digest, NULL, c->nv_in.buf);
}

void pbft_persist_all(struct pbft_core *c)
{
	u64 seq;

	c->again = true;
	pbft_persist(c, c->estimation.active ? PBFT_REC_FORGOT : PBFT_REC_REMEMBERS, c->records, 0,
		     NULL, NULL, NULL);
	pbft_persist_checkpoints(c);
	for (seq = c->h + 1; seq <= pbft_high(c); seq++) {
		struct pbft_slot *s = pbft_slot(c, seq);

		if (s)
			persist_q(c, s);
	}
	persist_view(c);
	pbft_early_persist(c);
	c->again = false;
}
