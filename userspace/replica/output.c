// SPDX-License-Identifier: GPL-2.0
/* Carries out the core's outputs: sends its messages, and calls the application. */
#include "replica_priv.h"

#define OUT_BATCH	64

static void handle_read(struct pbft_replica *r, const struct pbft_out *out)
{
	struct pbft_read read;

	pbft_out_read(out, &read);
	if (!read.owed)
		r->disk.read_at = r->now;
	if (r->ops->read)
		r->ops->read(r->arg, &read);
}

static bool is_logged(const struct pbft_out *out)
{
	const struct pbft_reply *m = (const void *)out->buf->data;

	return out->client && m->hdr.type == PBFT_REPLY && m->status == PBFT_ST_LOGGED;
}

static void handle_output(struct pbft_replica *r, struct pbft_out *out)
{
	const struct pbft_replica_ops *ops = r->ops;

	switch (out->type) {
	case PBFT_OUT_SEND:
		r->sent_logged |= is_logged(out);
		rep_send(r, out);
		break;
	case PBFT_OUT_TENTATIVE:
	case PBFT_OUT_APPLY:
		/*
		 * Send queued datagrams first, so that execution does not delay them. They may
		 * include our COMMIT for this batch, or LOGGED replies, which notify clients that
		 * their requests have committed.
		 */
		if (out->type == PBFT_OUT_TENTATIVE || r->sent_logged)
			rep_flush(r);
		r->sent_logged = false;
		r->applied = true;
		if (ops->apply)
			ops->apply(r->arg, &out->head, out->batch,
				   out->type == PBFT_OUT_TENTATIVE);
		break;
	case PBFT_OUT_UNDO:
		ops->undo(r->arg, out->head.seq);
		break;
	case PBFT_OUT_CONFIRM:
		if (ops->confirm)
			ops->confirm(r->arg);
		break;
	case PBFT_OUT_SNAPSHOT:
		if (ops->snapshot)
			ops->snapshot(r->arg, out->head.seq);
		break;
	case PBFT_OUT_DISCARD:
		if (ops->discard)
			ops->discard(r->arg, out->head.seq);
		break;
	case PBFT_OUT_FETCH_STATE:
		if (ops->fetch_state)
			ops->fetch_state(r->arg, &out->head, &out->digest,
					 out->to);
		break;
	case PBFT_OUT_EVENT:
		if (out->code == PBFT_EV_FORGOT)
			r->disk.old = true;
		pbft_monitor_event(r->monitor, r->now, out);
		if (ops->event)
			ops->event(r->arg, out);
		break;
	case PBFT_OUT_READ:
		handle_read(r, out);
		break;
	case PBFT_OUT_PERSIST:	/* nothing to do: it is already in the journal */
		break;
	}
	pbft_out_release(out);
}

void rep_drain(struct pbft_replica *r)
{
	struct pbft_out out[OUT_BATCH];
	unsigned int n, i;

	pbft_monitor_step(r->monitor, r->core);
	/* If a callback has re-entered us, leave the new outputs to the outer call's loop. */
	if (r->draining)
		return;
	r->draining = true;
	do {
		while ((n = pbft_ready(r->core, out, OUT_BATCH)))
			for (i = 0; i < n; i++)
				if (!rep_disk_enqueue(r, &out[i]))
					handle_output(r, &out[i]);
		for (i = 0; rep_disk_next(r, &out[0]); i++)
			handle_output(r, &out[0]);
		if (r->tx.urgent)
			rep_flush(r);
	} while (i || pbft_resume(r->core));
	pbft_vote_marks_get(r->core, &r->vote_marks);
	r->draining = false;
}

void rep_finish(struct pbft_replica *r)
{
	rep_disk_advance(r);
	rep_flush(r);
	while (r->applied && r->ops->flush) {
		r->applied = false;
		r->ops->flush(r->arg);
		rep_drain(r);
		rep_disk_advance(r);
		rep_flush(r);
	}
}

void rep_leave(struct pbft_replica *r)
{
	rep_drain(r);
	if (r->in_poll || r->draining)
		return;
	r->in_poll = true;
	rep_finish(r);
	r->in_poll = false;
}
