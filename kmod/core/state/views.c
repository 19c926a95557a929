// SPDX-License-Identifier: GPL-2.0
/*
 * View-change state: the current view, and the stored VIEW-CHANGEs, their acknowledgements, and
 * NEW-VIEWs.
 */
#include "core/internal.h"

/* The view-change timeout of @view. It doubles with each view without progress, up to t_max. */
u64 pbft_timeout(const struct pbft_core *c, u64 view)
{
	u64 t = c->cfg.t_base, i;

	for (i = c->v_progress; i < view && t < c->cfg.t_max; i++)
		t *= 2;
	return min(t, c->cfg.t_max);
}

void pbft_request_view(struct pbft_core *c, u64 view)
{
	c->wanted_view = max(c->wanted_view, view);
	pbft_trigger(c, PBFT_TRIGGER_VIEW_CHANGE);
}

void pbft_leave_view(struct pbft_core *c, u64 view)
{
	u32 i;

	pbft_tentative_undo(c);
	c->view = view;
	c->primary = view % c->n;
	pbft_proposers_set(c, 0);
	c->pending = true;
	c->vc_timer = 0;
	c->early.to = 0;
	c->early.was_to = 0;
	c->early.lost_up_to = 0;
	c->view_batches = 0;
	c->prepared = 0;
	for (i = 0; i < c->ring; i++)
		if (c->slots[i].seq)
			pbft_slot_leave_view(c, &c->slots[i]);
	for (i = 0; i < c->n; i++) {
		pbft_buf_put(c->vc_kept[i].body.buf);
		memset(&c->vc_kept[i], 0, sizeof(c->vc_kept[i]));
	}
	if (c->nv.view < view)
		pbft_nv_release(&c->nv);
}

void pbft_vc_body_set(struct pbft_vc_body *at, const struct pbft_vc_body *body)
{
	if (body->buf)
		pbft_buf_get(body->buf);
	pbft_buf_put(at->buf);
	*at = *body;
}

struct pbft_vc_rec *pbft_vc_of(const struct pbft_core *c, u32 origin, u64 view)
{
	if (c->vc[origin].body.buf && c->vc[origin].view == view)
		return &c->vc[origin];
	if (c->vc_kept[origin].body.buf && c->vc_kept[origin].view == view)
		return &c->vc_kept[origin];
	return NULL;
}

bool pbft_quorum_has_left(const struct pbft_core *c)
{
	u64 who = 0;
	u32 i;

	for (i = 0; i < c->n; i++)
		if (c->vc[i].body.buf && c->vc[i].view >= c->view)
			who |= BIT_ULL(i);
	return pbft_is_quorum(&c->voters, who);
}

/*
 * Store a VIEW-CHANGE of replica @origin. Besides @origin's latest VIEW-CHANGE, we keep its
 * VIEW-CHANGE for our current view: the NEW-VIEW may refer to that message, and replicas that
 * cannot authenticate it need our ack. If we kept only the latest, one faulty replica could block
 * every view change by following each VIEW-CHANGE with another for a later view.
 */
void pbft_vc_store(struct pbft_core *c, u32 origin, const struct pbft_vc_body *body,
		   const struct pbft_digest *dv)
{
	u64 view = le64_to_cpu(body->vc->hdr.view);
	struct pbft_vc_rec *rec = &c->vc[origin], *kept = &c->vc_kept[origin];

	if (rec->body.buf && view < rec->view) {
		if (view != c->view)
			return;
		rec = kept;
	} else if (rec->body.buf && rec->view == c->view) {
		*kept = *rec;
		rec->body.buf = NULL;
	}
	pbft_vc_body_set(&rec->body, body);
	rec->view = view;
	rec->old = false;
	rec->direct = false;
	rec->dv = *dv;
	pbft_trigger(c, PBFT_TRIGGER_VIEW_CHANGE);
}

/*
 * Replica @from has just reported that it is in @view, so discard its VIEW-CHANGE and
 * VIEW-CHANGE-ACKs for later views. But always keep messages for views up to our current view,
 * because the NEW-VIEW that we wait for may depend on them: see pbft_vc_store().
 */
void pbft_vc_limit(struct pbft_core *c, u32 from, u64 view)
{
	struct pbft_vc_rec *rec = &c->vc[from];
	u32 i;

	view = max(view, c->view);
	if (rec->view > view) {
		/* fall back to the VIEW-CHANGE that @from sent for our own view, if we have it */
		pbft_buf_put(rec->body.buf);
		*rec = c->vc_kept[from];
		memset(&c->vc_kept[from], 0, sizeof(c->vc_kept[from]));
	}
	for (i = 0; i < c->n; i++)
		if (c->acks[i * c->n + from].view > view)
			c->acks[i * c->n + from].view = 0;
}

/* ---- VIEW-CHANGE-ACKs ----------------------------------------------------- */

static const struct pbft_ack_rec *ack(const struct pbft_core *c, u32 origin, u32 by)
{
	return &c->acks[origin * c->n + by];
}

u64 pbft_ackers(const struct pbft_core *c, u32 origin, u64 view, const struct pbft_digest *dv)
{
	u64 who = BIT_ULL(pbft_primary(c, view));
	u32 i;

	for (i = 0; i < c->n; i++) {
		const struct pbft_ack_rec *a = ack(c, origin, i);

		if (i == origin || i == c->self)
			continue;
		if (a->view == view && pbft_digest_eq(&a->dv, dv))
			who |= BIT_ULL(i);
	}
	return who;
}

/*
 * Have 2f + 1 replicas attested the VIEW-CHANGE of @origin? Only then may the new primary use it.
 * At least f + 1 of them are correct, which is enough to convince any backup.
 */
bool pbft_vc_certified(const struct pbft_core *c, u32 origin)
{
	const struct pbft_vc_rec *rec = pbft_vc_of(c, origin, c->view);
	u64 who;

	if (!rec)
		return false;
	who = pbft_ackers(c, origin, c->view, &rec->dv) | BIT_ULL(origin);
	return origin == c->self || pbft_weight(&c->voters, who) > 2 * c->voters.byzantine;
}

/* ---- stored NEW-VIEWs ----------------------------------------------------- */

void pbft_nv_release(struct pbft_nv_rec *nv)
{
	u32 i;

	for (i = 0; i < PBFT_N_MAX; i++)
		pbft_buf_put(nv->vc[i].buf);
	pbft_buf_put(nv->buf);
	memset(nv, 0, sizeof(*nv));
}

void pbft_vcset_init(const struct pbft_core *c, struct pbft_vcset *s)
{
	s->voters = &c->voters;
	s->k = c->cfg.k;
	s->l = c->cfg.l;
	s->count = 0;
}

void pbft_vcset_of(const struct pbft_core *c, const struct pbft_nv_rec *nv, struct pbft_vcset *s)
{
	u32 i;

	pbft_vcset_init(c, s);
	for (i = 0; i < c->n; i++)
		if (nv->vc[i].buf)
			s->vc[s->count++] = nv->vc[i].vc;
}

static const struct pbft_nv_v *nv_find_v(const struct pbft_new_view *m, u32 origin)
{
	u32 i;

	for (i = 0; i < le32_to_cpu(m->v_count); i++)
		if (le32_to_cpu(pbft_nv_vs(m)[i].origin) == origin)
			return &pbft_nv_vs(m)[i];
	return NULL;
}

void pbft_nv_offer(struct pbft_core *c, const struct pbft_vc_body *body,
		   const struct pbft_digest *dv)
{
	u32 origin = le32_to_cpu(body->vc->hdr.sender);
	const struct pbft_nv_v *v;

	if (!c->nv.buf || c->nv.vc[origin].buf ||
	    le64_to_cpu(body->vc->hdr.view) != c->nv.view)
		return;
	v = nv_find_v(c->nv.nv, origin);
	if (!v || !pbft_digest_eq(&v->digest, dv))
		return;
	pbft_vc_body_set(&c->nv.vc[origin], body);
	pbft_trigger(c, PBFT_TRIGGER_NEW_VIEW);
}

u64 pbft_nv_need(const struct pbft_core *c)
{
	const struct pbft_new_view *m = c->nv.nv;
	u64 need = 0;
	u32 i;

	for (i = 0; c->nv.buf && i < le32_to_cpu(m->v_count); i++)
		need |= BIT_ULL(le32_to_cpu(pbft_nv_vs(m)[i].origin));
	return need & ~c->nv.proven;
}
