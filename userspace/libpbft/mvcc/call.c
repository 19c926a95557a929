// SPDX-License-Identifier: GPL-2.0
/*
 * The life cycle of one request: it is sent directly or uploaded in pieces, retried if the service
 * asks for that, and completed.
 */
#include "priv.h"

#define PAGED_LIMIT	(32 << 20)
#define DIRECT_MAX	(PBFT_OP_MAX - 2)	/* a longer request is uploaded in pieces */
/* Counting a million keys takes 62 attempts. Many more mean a wait for another large deletion. */
#define QUICK_RETRIES	128
#define RETRY_PAUSE	(50 * NSEC_PER_MSEC)

static void upload(struct mvcc_call *c);

void pbft_mvcc_response_free(struct pbft_mvcc_response *response)
{
	struct mvcc_call *c = (struct mvcc_call *)response;

	if (c)
		mvcc_arena_free(&c->arena);
	free(c);
}

/*
 * A client can run MVCC_UPLOADS uploads at a time, each in a slot. Release the slot of @c, and give
 * it to the next waiting call. That call starts later, from its timer, so that none of its
 * callbacks runs inside this function.
 */
static void release_slot(struct mvcc_call *c)
{
	struct pbft_mvcc *m = c->task.m;
	struct mvcc_call *next;

	list_del(&c->waiting);
	if (c->slot < 0)
		return;
	m->uploading[c->slot] = NULL;
	if (!list_empty(&m->wait_to_upload)) {
		next = list_first_entry(&m->wait_to_upload, struct mvcc_call, waiting);
		list_del(&next->waiting);
		next->slot = c->slot;
		m->uploading[c->slot] = next;
		mvcc_task_set_timer(&next->task, 0);
	}
	c->slot = -1;
}

static void end_request(struct mvcc_call *c)
{
	release_slot(c);
	mvcc_task_end(&c->task);
	mvcc_arena_free(&c->request_arena);
	mvcc_arena_free(&c->candidates);
	mvcc_ahead_free(&c->ahead);
	free(c->encoded.w.out);
	free(c->unselected.w.out);
}

void mvcc_call_abandon(struct mvcc_call *c)
{
	if (!c)
		return;
	end_request(c);
	pbft_mvcc_response_free(&c->response);
}

void mvcc_call_finish(struct mvcc_call *c, int err)
{
	const pbft_mvcc_done_fn done = c->done;
	struct pbft_mvcc *m = c->task.m;
	void *arg = c->arg;

	end_request(c);
	m->called++;
	if (err)
		pbft_mvcc_response_free(&c->response);
	else
		m->revision = max_t(u64, m->revision, c->response.revision);
	done(arg, err, err ? NULL : &c->response);
}

void mvcc_call_fail_result(struct mvcc_call *c, int err)
{
	mvcc_call_finish(c, err > 0 && c->encoded.writes ? -ENODATA : err);
}

/* The cluster's version lacks MVCC_SELECT, and the request has had no effect. */
static void resend_unselected(struct mvcc_call *c)
{
	c->task.m->unselected_until = now_ns() + MVCC_REFUSED_PAUSE;
	free(c->encoded.w.out);
	c->encoded = c->unselected;
	c->unselected = (struct mvcc_encoding){ 0 };
	mvcc_call_restart(c);
}

static void executed(struct mvcc_task *t, void *arg, int err, struct mvcc_reader *r)
{
	struct mvcc_call *c = to_call(t);

	release_slot(c);
	if (err == MVCC_BUSY || err == MVCC_NO_UPLOAD)
		mvcc_call_retry(c);
	else if (err == PBFT_MVCC_MALFORMED && c->unselected.w.out)
		resend_unselected(c);
	else if (err)
		mvcc_call_finish(c, err);
	else
		mvcc_call_decode(c, r);
}

static void committed(struct mvcc_task *t, void *arg, int err, struct mvcc_reader *r);

static int commit(struct mvcc_call *c)
{
	struct pbft_kv_writer w = MVCC_FIELDS;

	mvcc_put(&w, c->slot, 1);
	mvcc_put(&w, c->encoded.w.len, 4);
	return mvcc_send(&c->task, MVCC_ORDERED, MVCC_OP_COMMIT | c->encoded.long_keys, &w,
			 committed, NULL);
}

static void committed(struct mvcc_task *t, void *arg, int err, struct mvcc_reader *r)
{
	struct mvcc_reader one = { 0 };

	if (err != MVCC_BUSY)
		executed(t, NULL, err ?: mvcc_note_denial(t->m, mvcc_unpack(r, &one), &one), &one);
	else if (commit(to_call(t)))
		mvcc_call_finish(to_call(t), -ENOMEM);
}

static void piece_stored(struct mvcc_task *t, void *arg, int err, struct mvcc_reader *r)
{
	if (err)
		executed(t, NULL, err, r);
}

/*
 * Upload the next piece of a large request. After the last piece also send MVCC_OP_COMMIT, which
 * executes the request. That need not wait for the pieces' replies, because operations execute in
 * order. If a piece is refused, MVCC_OP_COMMIT finds the upload incomplete and does nothing.
 */
static int send_piece(struct mvcc_call *c)
{
	const struct pbft_slice piece = {
		c->encoded.w.out + c->uploaded,
		min_t(size_t, c->encoded.w.len - c->uploaded, MVCC_PIECE),
	};
	u8 buf[16 + MVCC_PIECE];
	struct pbft_kv_writer w = { buf, sizeof(buf), 0 };

	if (!piece.len)
		return 0;
	mvcc_put(&w, c->slot, 1);
	mvcc_put(&w, c->uploaded, 4);
	mvcc_put_string(&w, piece);
	c->uploaded += piece.len;
	return mvcc_send(&c->task, MVCC_ORDERED, MVCC_OP_UPLOAD, &w, piece_stored, NULL) ?:
	       c->uploaded == c->encoded.w.len ? commit(c) : 0;
}

/* An upload has only one piece in the queue, so that it takes turns with other writes. */
void mvcc_call_continue_upload(struct mvcc_call *c)
{
	const int err = send_piece(c);

	if (err)
		mvcc_call_finish(c, err);
}

static void upload(struct mvcc_call *c)
{
	struct pbft_mvcc *m = c->task.m;

	for (u32 slot = 0; c->slot < 0 && slot < MVCC_UPLOADS; slot++) {
		if (!m->uploading[slot]) {
			m->uploading[slot] = c;
			c->slot = slot;
		}
	}
	if (c->slot < 0) {
		list_move_tail(&c->waiting, &m->wait_to_upload);
		return;
	}
	c->uploaded = 0;
	mvcc_call_continue_upload(c);
}

static int send_directly(struct mvcc_call *c)
{
	if (c->rq.type > PBFT_MVCC_TXN)
		return mvcc_admin_send(c);
	return mvcc_send(&c->task, c->encoded.writes ? MVCC_ORDERED : MVCC_READ,
			 MVCC_OP_REQUESTS | c->encoded.long_keys | c->encoded.alone | c->encoded.sparse,
			 &c->encoded.w, executed, NULL);
}

void mvcc_call_restart(struct mvcc_call *c)
{
	mvcc_task_cancel(&c->task);
	mvcc_arena_free(&c->arena);
	mvcc_arena_free(&c->candidates);
	mvcc_ahead_free(&c->ahead);
	c->response = (struct pbft_mvcc_response){ .type = c->rq.type };
	c->fetch = (struct mvcc_fetch){ 0 };
	c->omitted = 0;
	c->n_pages = 0;
	c->pages_done = 0;
	if (c->encoded.w.len > DIRECT_MAX)
		upload(c);
	else if (send_directly(c))
		mvcc_call_finish(c, -ENOMEM);
}

void mvcc_call_retry(struct mvcc_call *c)
{
	if (c->refusals++ < QUICK_RETRIES) {
		mvcc_call_restart(c);
		return;
	}
	mvcc_task_cancel(&c->task);
	mvcc_task_set_timer(&c->task, min(c->task.at, now_ns() + RETRY_PAUSE));
}

bool mvcc_call_may_grow(struct mvcc_call *c, bool complete, void (*resume)(struct mvcc_call *c))
{
	const size_t bytes = c->arena.total + c->candidates.total + c->fetch.bytes +
			     c->ahead.count * PBFT_OP_MAX;
	const int err = c->fetch.bytes > c->arena.limit ? -EFBIG :
			c->admit ? c->admit(c->arg, bytes, complete) : 0;

	c->admitted = bytes;
	c->resume = err == -EAGAIN ? resume : NULL;
	if (c->resume)
		list_move_tail(&c->waiting, &c->task.m->wait_to_grow);
	else if (err)
		mvcc_call_fail_result(c, err);
	return !err;
}

void pbft_mvcc_readmit(struct pbft_mvcc *m)
{
	while (m && !list_empty(&m->wait_to_grow)) {
		struct mvcc_call *c = list_first_entry(&m->wait_to_grow, struct mvcc_call, waiting);

		list_del(&c->waiting);
		/* Timers run in the order of this list, so the longest-waiting call asks first. */
		list_move_tail(&c->task.node, &m->tasks);
		mvcc_task_set_timer(&c->task, 0);
	}
}

/* Fail the call if it has timed out or is canceled. Otherwise its wait has ended. */
static void call_timer(struct mvcc_task *t, u64 now)
{
	struct mvcc_call *c = to_call(t);
	const bool canceled = c->canceled || t->m->closing;

	if (canceled || (c->expires && now >= c->expires)) {
		mvcc_call_finish(c, canceled ? -ECANCELED : -ETIMEDOUT);
		return;
	}
	mvcc_task_set_timer(t, c->expires ?: U64_MAX);
	if (c->resume)
		c->resume(c);
	else
		mvcc_call_restart(c);
}

static int prepare(struct mvcc_call *c, u32 private_flags)
{
	int err;

	if (c->rq.type > PBFT_MVCC_TXN)
		return c->rq.type > PBFT_MVCC_STATUS ? -EINVAL : 0;
	mvcc_count_recall(c);
	err = mvcc_encode(&c->encoded, &c->rq, private_flags, false);
	if (err)
		return err;
	if (c->encoded.selectable && now_ns() >= c->task.m->unselected_until &&
	    !mvcc_encode(&c->unselected, &c->rq, private_flags, true))
		swap(c->encoded, c->unselected);
	mvcc_copy_request(&c->request_arena, &c->rq);
	return c->request_arena.err;
}

static int start(struct mvcc_call **call, struct pbft_mvcc *m, const struct pbft_mvcc_request *rq,
		 u32 private_flags, u64 timeout, pbft_mvcc_done_fn done, void *arg)
{
	struct mvcc_call *c;
	int err;

	if (!m || !rq || !done)
		return -EINVAL;
	if (m->closing)
		return -ECANCELED;
	c = malloc(sizeof(*c));
	if (!c)
		return -ENOMEM;
	*c = (struct mvcc_call){
		.response.type = rq->type, .arena.limit = m->memory_limit,
		.request_arena.limit = SIZE_MAX, .rq = *rq, .expires = expires_at(now_ns(), timeout),
		.done = done, .arg = arg, .slot = -1, .candidates.limit = m->memory_limit,
		.ahead.arena.limit = SIZE_MAX,
	};
	if (rq->flags & PBFT_MVCC_PAGED) {
		c->arena.limit = min_t(size_t, m->memory_limit, PAGED_LIMIT);
		c->candidates.limit = c->arena.limit;
	}
	INIT_LIST_HEAD(&c->waiting);
	mvcc_task_start(&c->task, m, call_timer);
	err = prepare(c, private_flags) ?: c->encoded.w.len > DIRECT_MAX ? 0 : send_directly(c);
	if (err) {
		mvcc_call_abandon(c);
		return err;
	}
	mvcc_task_set_timer(&c->task, c->encoded.w.len > DIRECT_MAX ? 0 : c->expires ?: U64_MAX);
	*call = c;
	return 0;
}

int mvcc_call_start(struct mvcc_call **call, struct pbft_mvcc *m,
		    const struct pbft_mvcc_request *rq, u64 timeout, pbft_mvcc_done_fn done,
		    void *arg)
{
	return start(call, m, rq, MVCC_CONTENDERS, timeout, done, arg);
}

/* A struct pbft_mvcc_pending is a struct mvcc_call under its public name. */
int pbft_mvcc_start(struct pbft_mvcc_pending **pending, struct pbft_mvcc *m,
		    const struct pbft_mvcc_request *rq, u64 timeout, pbft_mvcc_admit_fn admit,
		    pbft_mvcc_done_fn done, void *arg)
{
	struct mvcc_call *c;
	const int err = start(&c, m, rq, 0, timeout, done, arg);

	if (err)
		return err;
	c->admit = admit;
	if (pending)
		*pending = (struct pbft_mvcc_pending *)c;
	return 0;
}

void pbft_mvcc_cancel(struct pbft_mvcc_pending *pending)
{
	struct mvcc_call *c = (struct mvcc_call *)pending;

	if (!c)
		return;
	c->canceled = true;
	mvcc_task_cancel(&c->task);
	mvcc_task_set_timer(&c->task, 0);
}

/* The encoded request is there a second time, in the queue or in the client's window. */
size_t pbft_mvcc_pending_bytes(const struct pbft_mvcc_pending *pending)
{
	const struct mvcc_call *c = (const struct mvcc_call *)pending;

	return !c ? 0 : sizeof(*c) + c->request_arena.total + c->encoded.w.cap + c->encoded.w.len +
			c->unselected.w.cap;
}

int pbft_mvcc_submit_paced(struct pbft_mvcc *m, const struct pbft_mvcc_request *rq, u64 timeout,
			   pbft_mvcc_admit_fn admit, pbft_mvcc_done_fn done, void *arg)
{
	return pbft_mvcc_start(NULL, m, rq, timeout, admit, done, arg);
}

int pbft_mvcc_submit(struct pbft_mvcc *m, const struct pbft_mvcc_request *rq, u64 timeout,
		     pbft_mvcc_done_fn done, void *arg)
{
	return pbft_mvcc_submit_paced(m, rq, timeout, NULL, done, arg);
}

/* ---- synchronous calls ---------------------------------------------------------------------- */

struct outcome {
	bool done;
	int err;
	struct pbft_mvcc_response *response;
};

static void keep_outcome(void *arg, int err, struct pbft_mvcc_response *response)
{
	*(struct outcome *)arg = (struct outcome){ true, err, response };
}

int pbft_mvcc_call(struct pbft_mvcc *m, const struct pbft_mvcc_request *rq, u64 timeout,
		   struct pbft_mvcc_response **response)
{
	struct outcome o = { 0 };
	struct mvcc_call *c;
	int err = m && (m->polling || pbft_client_in_callback(m->client)) ? -EBUSY :
		  start(&c, m, rq, 0, timeout, keep_outcome, &o);

	while (!err && !o.done) {
		err = min(pbft_mvcc_poll(m, U64_MAX), 0);
		if (err)
			mvcc_call_abandon(c);
	}
	if (response)
		*response = o.response;
	else
		pbft_mvcc_response_free(o.response);
	return err ?: o.err;
}
