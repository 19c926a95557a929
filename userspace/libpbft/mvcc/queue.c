// SPDX-License-Identifier: GPL-2.0
/*
 * The event loop of a struct pbft_mvcc: it sends queued operations, and runs the timers of
 * requests, watches and locks.
 *
 * Operations are sent only in pbft_mvcc_poll(), and only a few are in flight at a time. Requests
 * that have queued up meanwhile are combined into one operation, and a lone request is never
 * delayed.
 *
 * The module's cache cannot look into such an operation. So RANGEs of single keys, which it may
 * hold, go as separate operations in a packed READ.
 */
#include "core/base/packed.h"
#include "watch.h"

#define HEAD		2	/* bytes of MVCC_MAGIC and the opcode */
#define PACKED_MAX	(16 * 1024)
#define SMALL_READS	8
/*
 * Beyond this many ordered operations in flight, requests wait for others to share an operation with.
 * Full operations do not wait, up to as many bytes as these can have.
 */
#define ORDERED_FEW	16

/* The client's window of bytes limits MVCC_BULK too. */
static const u32 in_flight_max[MVCC_MODES] = {
	[MVCC_RENEWAL] = 24, [MVCC_ORDERED] = 48, [MVCC_READ] = SMALL_READS,
	[MVCC_BULK] = PBFT_CLIENT_BULK_READS, [MVCC_POLL] = MVCC_POLLS,
};

struct op {
	struct list_head node;		/* in a queue, or in a struct flight */
	struct list_head of_task;
	/* The task that receives the result, or NULL if it has cancelled the operation. */
	struct mvcc_task *task;
	bool sent, alone;
	bool cacheable;			/* it may be sent in a packed READ */
	u8 magic, opcode, sparse;
	mvcc_reply_fn *fn;
	void *arg;
	u32 len;
	u8 fields[];
};

/* A group of queued mvcc operations that was submitted to libpbft as a single operation. */
struct flight {
	struct list_head node;		/* in m->sent */
	struct pbft_mvcc *m;		/* NULL: the struct pbft_mvcc has been closed */
	enum mvcc_mode way;
	u8 opcode;			/* as it was sent; 0 for a packed READ */
	u32 bytes;			/* its share of m->bytes[@way] */
	struct list_head ops;
};

/*
 * In a child of fork() that has got its own session, all present tasks are the parent's. Return
 * false in one that has none: inside a callback, or with a key that cannot be shared.
 */
static bool notice_fork(struct pbft_mvcc *m)
{
	struct op *op, *next;
	const bool ours = pbft_client_claim(m->client);
	const u32 generation = pbft_client_generation(m->client);

	if (m->generation == generation)
		return ours;
	m->generation = generation;
	for (u32 way = 0; way < MVCC_MODES; way++)
		list_for_each_entry_safe(op, next, &m->queue[way], node)
			list_move_tail(&op->node, &m->inherited);
	mvcc_disown_watches(m);
	return ours;
}

bool mvcc_task_is_inherited(const struct mvcc_task *t)
{
	return !notice_fork(t->m) || t->generation != t->m->generation;
}

static struct list_head *queue_of(const struct mvcc_task *t, enum mvcc_mode way)
{
	return t->generation == t->m->generation ? &t->m->queue[way] : &t->m->inherited;
}

static void fail_inherited(struct pbft_mvcc *m)
{
	while (!list_empty(&m->inherited)) {
		struct op *op = list_first_entry(&m->inherited, struct op, node);

		list_del(&op->node);
		list_del(&op->of_task);
		op->fn(op->task, op->arg, -ESTALE, &(struct mvcc_reader){ 0 });
		free(op);
	}
}

/* The task that plans the watches stays after the last of them. */
static bool is_work(const struct mvcc_task *t)
{
	return t->timer != mvcc_watches_plan;
}

void mvcc_task_start(struct mvcc_task *t, struct pbft_mvcc *m,
		     void (*timer)(struct mvcc_task *t, u64 now))
{
	notice_fork(m);
	*t = (struct mvcc_task){ .m = m, .generation = m->generation, .at = U64_MAX, .timer = timer };
	INIT_LIST_HEAD(&t->ops);
	list_add_tail(&t->node, &m->tasks);
	pbft_client_count_tasks(m->client, is_work(t));
}

void mvcc_task_set_timer(struct mvcc_task *t, u64 at)
{
	t->at = at;
	t->m->timer_at = min(t->m->timer_at, at);
}

void mvcc_task_cancel(struct mvcc_task *t)
{
	struct op *op, *next;

	list_for_each_entry_safe(op, next, &t->ops, of_task) {
		list_del(&op->of_task);
		op->task = NULL;
		if (!op->sent) {
			list_del(&op->node);
			free(op);
		}
	}
}

void mvcc_task_end(struct mvcc_task *t)
{
	mvcc_task_cancel(t);
	list_del(&t->node);
	if (is_work(t))
		pbft_client_count_tasks(t->m->client, -1);
}

/*
 * Run the timers that are due. A timer function may free any task, which would break the iteration
 * over m->tasks, so the due tasks are first moved to a list of their own.
 */
static void run_timers(struct pbft_mvcc *m, u64 now)
{
	struct mvcc_task *t, *next;
	struct list_head due;

	if (now < m->timer_at)
		return;
	INIT_LIST_HEAD(&due);
	m->timer_at = U64_MAX;
	list_for_each_entry_safe(t, next, &m->tasks, node) {
		if (t->at <= now)
			list_move_tail(&t->node, &due);
		else
			m->timer_at = min(m->timer_at, t->at);
	}
	while (!list_empty(&due)) {
		t = list_first_entry(&due, struct mvcc_task, node);
		list_move_tail(&t->node, &m->tasks);
		t->at = U64_MAX;
		t->timer(t, now);
	}
}

int mvcc_unpack(struct mvcc_reader *packed, struct mvcc_reader *one)
{
	const struct pbft_slice s = mvcc_get_string(packed);
	u8 code;

	*one = (struct mvcc_reader){ s.data, s.len, false };
	code = mvcc_get(one, 1);
	return one->bad ? -EBADMSG : code;
}

static int code_of(struct mvcc_reader *r, u8 status)
{
	u8 magic, code;

	if (status != PBFT_DONE && pbft_is_revoked_text(r->p, r->left))
		return -EKEYREVOKED;
	if (status != PBFT_DONE && pbft_is_busy_text(r->p, r->left))
		return MVCC_BUSY;
	magic = mvcc_get(r, 1);
	code = mvcc_get(r, 1);
	return r->bad || status != PBFT_DONE || magic != MVCC_MAGIC ? PBFT_MVCC_OTHER_SERVICE : code;
}

static void land(struct flight *f)
{
	if (!f->m)
		return;
	notice_fork(f->m);
	f->m->in_flight[f->way]--;
	f->m->bytes[f->way] -= f->bytes;
	f->m->blocked = false;
	list_del(&f->node);
}

/* Pass the next result in @r, or else the error @err, to the first operation of @f. */
static void finish_op(struct flight *f, int err, struct mvcc_reader *r)
{
	struct op *op = list_first_entry(&f->ops, struct op, node);
	struct mvcc_reader one = *r;
	const bool shared = op->opcode == MVCC_OP_REQUESTS || f->opcode == MVCC_OP_MANY;
	const int code = err ?: shared ? mvcc_unpack(r, &one) : 0;

	list_del(&op->node);
	if (op->task) {
		list_del(&op->of_task);
		op->fn(op->task, op->arg, mvcc_note_denial(op->task->m, code, &one), &one);
	}
	free(op);
}

/* Queue the first operation of @f again, because it has had no answer. */
static void send_again(struct flight *f, enum mvcc_mode way)
{
	struct op *op = list_first_entry(&f->ops, struct op, node);

	if (!op->task) {
		finish_op(f, -ECANCELED, &(struct mvcc_reader){ 0 });
		return;
	}
	op->sent = false;
	op->cacheable = false;
	list_move_tail(&op->node, queue_of(op->task, way));
}

static void answered(void *arg, int err, u8 status, const void *result, u32 len)
{
	struct mvcc_reader r = { result, len, false };
	struct flight *f = arg;

	land(f);
	/* The client has given its session up. A read can be repeated, so that watches continue. */
	while (err == -ETIMEDOUT && f->way != MVCC_ORDERED && f->way != MVCC_RENEWAL &&
	       !list_empty(&f->ops))
		send_again(f, f->way);
	err = err ?: code_of(&r, status);
	while (!list_empty(&f->ops))
		finish_op(f, err, &r);
	free(f);
}

/* Pass the next struct pbft_packed_result in @r to the operations of @f that share it. */
static void split_result(struct flight *f, struct mvcc_reader *r)
{
	const u8 status = mvcc_get(r, 1), count = mvcc_get(r, 1);
	const struct pbft_slice result = mvcc_get_bytes(r, mvcc_get(r, 2));

	for (u32 i = 0; !r->bad && i < count && !list_empty(&f->ops); i++) {
		struct mvcc_reader one = { result.data, result.len, false };

		if (status == PBFT_PACKED_ALONE)
			send_again(f, MVCC_READ);
		else
			finish_op(f, code_of(&one, status), &one);
	}
}

static void packed_answered(void *arg, int err, u8 status, const void *result, u32 len)
{
	struct mvcc_reader r = { result, len, err || status != PBFT_DONE };
	struct flight *f = arg;

	land(f);
	while (!list_empty(&f->ops)) {
		if (!r.bad)
			split_result(f, &r);
		else if (err && err != -EAGAIN)
			finish_op(f, err, &r);
		else
			send_again(f, MVCC_ORDERED);
	}
	free(f);
}

int mvcc_send(struct mvcc_task *t, enum mvcc_mode way, u8 opcode, const struct pbft_kv_writer *fields,
	      mvcc_reply_fn *fn, void *arg)
{
	struct op *op = malloc(sizeof(*op) + fields->len);

	if (!op)
		return -ENOMEM;
	*op = (struct op){
		.task = t, .magic = opcode & MVCC_LONG ? MVCC_MAGIC_LONG : MVCC_MAGIC,
		.opcode = opcode & ~(MVCC_LONG | MVCC_ALONE | MVCC_SPARSE), .alone = opcode & MVCC_ALONE,
		.sparse = opcode & MVCC_SPARSE, .fn = fn, .arg = arg, .len = fields->len,
	};
	op->cacheable = opcode == MVCC_OP_REQUESTS &&
			mvcc_reads_one_key((struct mvcc_reader){ fields->out, fields->len, false });
	memcpy(op->fields, fields->out, fields->len);
	list_add_tail(&op->of_task, &t->ops);
	list_add_tail(&op->node, queue_of(t, way));
	return 0;
}

/*
 * Return how many bytes of requests may be combined into one operation. Reads must fit in one
 * datagram, and writes should be small enough to be inlined in a PRE-PREPARE.
 */
static size_t pack_limit(const struct pbft_client *c, enum mvcc_mode way)
{
	const struct pbft_config *cfg = &pbft_client_cluster(c)->cfg;

	if (way == MVCC_READ && cfg->read_only)
		return pbft_client_read_max(c);
	return max_t(size_t, min_t(size_t, cfg->inline_max, PACKED_MAX), 1024);
}

/* Return the number of comparisons and requests in @op, which is the request of a call. */
static u32 entries_of(const struct op *op)
{
	return op->alone ? PBFT_MVCC_LONG_ENTRIES_MAX : to_call(op->task)->encoded.entries;
}

/*
 * Encode the oldest operations of m->queue[@way] in @w, as one combined operation. Return how many
 * were combined.
 */
static u32 pack(struct pbft_mvcc *m, enum mvcc_mode way, struct pbft_kv_writer *w)
{
	const size_t limit = pack_limit(m->client, way);
	u32 count = 0, entries = 0;
	struct op *op = list_first_entry(&m->queue[way], struct op, node);
	u8 sparse = 0;

	mvcc_put(w, op->magic, 1);
	mvcc_put(w, op->opcode, 1);
	list_for_each_entry(op, &m->queue[way], node) {
		const bool packs = op->opcode == MVCC_OP_REQUESTS && w->out[0] == op->magic &&
				   w->out[1] == op->opcode;

		entries += packs ? entries_of(op) : 0;
		if (count && (!packs || count == MVCC_PACK_MAX || w->len + op->len > limit ||
			      entries > PBFT_MVCC_ENTRIES_MAX))
			break;
		mvcc_put_bytes(w, op->fields, op->len);
		sparse |= op->sparse;
		count++;
	}
	if (sparse)
		w->out[1] |= MVCC_SPARSE;
	return count;
}

/* Like pack(), as MVCC_OP_MANY. Return 0 if fewer than two operations can be combined that way. */
static u32 pack_brief(struct pbft_mvcc *m, enum mvcc_mode way, struct pbft_kv_writer *w)
{
	const size_t limit = pack_limit(m->client, way);
	u32 count = 0;
	struct op *op;

	mvcc_put(w, MVCC_MAGIC, 1);
	mvcc_put(w, MVCC_OP_MANY, 1);
	list_for_each_entry(op, &m->queue[way], node) {
		if (!mvcc_is_brief(op->opcode) || op->alone || count == MVCC_PACK_MAX ||
		    w->len + 5 + op->len > limit)
			break;
		mvcc_put(w, 1 + op->len, 4);
		mvcc_put(w, op->opcode, 1);
		mvcc_put_bytes(w, op->fields, op->len);
		count++;
	}
	return count > 1 ? count : 0;
}

/*
 * Encode the oldest reads in @w as a packed READ, and return how many. Return 0 if there is only
 * one, or if a read that is not cacheable would fit as well, because combining them all saves more.
 */
static u32 pack_cacheable(struct pbft_mvcc *m, struct pbft_kv_writer *w)
{
	const struct pbft_packed head = { .magic = PBFT_PACKED_MAGIC };
	const size_t limit = pack_limit(m->client, MVCC_READ);
	u32 count = 0;
	struct op *op;

	mvcc_put_bytes(w, &head, sizeof(head));
	list_for_each_entry(op, &m->queue[MVCC_READ], node) {
		if (count == PBFT_PACKED_MAX ||
		    w->len + sizeof(struct pbft_packed_op) + HEAD + op->len > limit)
			break;
		if (!op->cacheable)
			return 0;
		mvcc_put(w, HEAD + op->len, sizeof(struct pbft_packed_op));
		mvcc_put(w, MVCC_MAGIC, 1);
		mvcc_put(w, op->opcode, 1);
		mvcc_put_bytes(w, op->fields, op->len);
		count++;
	}
	mvcc_patch(w, offsetof(struct pbft_packed, count), count, 1);
	return count > 1 ? count : 0;
}

/* Return the most bytes of the result of the next read in the queue of MVCC_BULK. */
static u32 next_bulk_bytes(const struct pbft_mvcc *m)
{
	const struct op *op = list_first_entry(&m->queue[MVCC_BULK], struct op, node);

	return op->opcode != MVCC_OP_VALUES ? PBFT_OP_MAX :
	       mvcc_get(&(struct mvcc_reader){ op->fields + 4, 4, false }, 4);
}

/* Would no further request of their size fit into the operation that the oldest ordered ones make? */
static bool is_full(const struct pbft_mvcc *m)
{
	const size_t limit = pack_limit(m->client, MVCC_ORDERED);
	size_t len = HEAD, count = 0;
	const struct op *op;

	list_for_each_entry(op, &m->queue[MVCC_ORDERED], node) {
		len += op->len;
		if (len + op->len > limit || ++count == MVCC_PACK_MAX)
			return true;
	}
	return false;
}

static bool can_send(const struct pbft_mvcc *m, enum mvcc_mode way)
{
	if (list_empty(&m->queue[way]) || m->in_flight[way] == in_flight_max[way] || m->blocked)
		return false;
	if (way == MVCC_ORDERED && m->in_flight[way] >= ORDERED_FEW)
		return m->bytes[way] <= (ORDERED_FEW - 1) * PBFT_OP_MAX && is_full(m);
	return way != MVCC_BULK || !m->bytes[way] ||
	       m->bytes[way] + next_bulk_bytes(m) <= pbft_client_bulk_window(m->client);
}

/*
 * Submit the oldest operations of m->queue[@way] as @f, and set *@count to their number. There is
 * no timeout, because each of them has a timer of its own.
 */
static int submit_flight(struct pbft_mvcc *m, enum mvcc_mode way, struct flight *f, u32 *count)
{
	int (*const submit)(struct pbft_client *c, const void *op, u32 len, u64 timeout,
			    pbft_done_fn done, void *arg) =
		way == MVCC_POLL ? pbft_client_long_poll :
		way == MVCC_BULK ? pbft_client_read_bulk :
		way == MVCC_READ ? pbft_client_read : pbft_client_submit;
	u8 buf[PBFT_OP_MAX];
	struct pbft_kv_writer w = { buf, sizeof(buf), 0 };

	*count = way == MVCC_READ ? pack_cacheable(m, &w) : 0;
	if (*count && !pbft_client_read_packed(m->client, buf, w.len, packed_answered, f))
		return 0;
	w.len = 0;
	*count = pack_brief(m, way, &w);
	if (!*count) {
		w.len = 0;
		*count = pack(m, way, &w);
	}
	f->opcode = buf[1];
	f->bytes = way == MVCC_BULK ? next_bulk_bytes(m) : w.len;
	return submit(m->client, buf, w.len, 0, answered, f);
}

static void send_next(struct pbft_mvcc *m, enum mvcc_mode way)
{
	struct flight *f = malloc(sizeof(*f));
	struct op *op = NULL;
	int err = -EAGAIN;
	u32 count;

	if (f) {
		*f = (struct flight){ .m = m, .way = way };
		err = submit_flight(m, way, f, &count);
	}
	if (err == -EAGAIN) {
		m->blocked = true;
		free(f);
		return;
	}
	INIT_LIST_HEAD(&f->ops);
	list_add_tail(&f->node, &m->sent);
	m->in_flight[way]++;
	m->bytes[way] += f->bytes;
	while (count--) {
		op = list_first_entry(&m->queue[way], struct op, node);
		op->sent = true;
		list_move_tail(&op->node, &f->ops);
	}
	if (err)
		answered(f, err, 0, NULL, 0);
	else if (op->opcode == MVCC_OP_VALUES)
		mvcc_fetch_sent(op->task, op->arg);
	else if (op->opcode == MVCC_OP_UPLOAD)
		mvcc_call_continue_upload(to_call(op->task));
}

/* ---- the event loop ----------------------------------------------------------------------- */

static u64 own_deadline(const struct pbft_mvcc *m)
{
	if (m->reverted != pbft_client_reversions(m->client) ||
	    m->generation != pbft_client_generation(m->client) || !list_empty(&m->inherited))
		return 0;
	for (u32 way = 0; way < MVCC_MODES; way++)
		if (can_send(m, way))
			return 0;
	/*
	 * If the client's window is full, try again in 10 ms. Other code may have filled the window
	 * with its own operations, and we get no callback when those complete.
	 */
	return m->blocked ? min(m->timer_at, now_ns() + 10 * NSEC_PER_MSEC) : m->timer_at;
}

u64 pbft_mvcc_deadline(const struct pbft_mvcc *m)
{
	return m ? min(own_deadline(m), pbft_client_deadline(m->client)) : U64_MAX;
}

static void run(struct pbft_mvcc *m)
{
	notice_fork(m);
	if (m->reverted != pbft_client_reversions(m->client)) {
		m->reverted = pbft_client_reversions(m->client);
		mvcc_forget_history(m);
	}
	run_timers(m, now_ns());
	fail_inherited(m);
	/* A callback may have called fork(). */
	notice_fork(m);
	m->blocked = false;
	for (u32 way = 0; way < MVCC_MODES; way++)
		while (can_send(m, way))
			send_next(m, way);
}

int pbft_mvcc_poll(struct pbft_mvcc *m, u64 wait)
{
	u64 now = now_ns(), until;
	int ret;

	if (!m)
		return -EINVAL;
	if (m->polling || pbft_client_in_callback(m->client))
		return 0;
	until = wait < U64_MAX - now ? now + wait : U64_MAX;
	m->polling = true;
	m->called = 0;
	do {
		u64 at;

		run(m);
		at = m->called ? 0 : min(until, own_deadline(m));
		ret = pbft_client_poll(m->client, at == U64_MAX ? at : max(at, now) - now);
		now = now_ns();
	} while (ret >= 0 && !m->called && now < until);
	/* Send what the callbacks have queued, because the caller may not poll again soon. */
	if (ret >= 0 && own_deadline(m) <= now) {
		run(m);
		ret = pbft_client_poll(m->client, 0);
	}
	m->polling = false;
	return ret < 0 && !m->called ? ret : m->called;
}

/* ---- opening and closing -------------------------------------------------------------------- */

int pbft_mvcc_open(struct pbft_mvcc **mvcc, struct pbft_client *client)
{
	struct pbft_mvcc *m;

	if (!mvcc || !client)
		return -EINVAL;
	m = malloc(sizeof(*m));
	if (!m)
		return -ENOMEM;
	*m = (struct pbft_mvcc){ .client = client, .memory_limit = SIZE_MAX, .timer_at = U64_MAX };
	m->reverted = pbft_client_reversions(client);
	for (u32 way = 0; way < MVCC_MODES; way++)
		INIT_LIST_HEAD(&m->queue[way]);
	INIT_LIST_HEAD(&m->sent);
	INIT_LIST_HEAD(&m->inherited);
	INIT_LIST_HEAD(&m->tasks);
	INIT_LIST_HEAD(&m->dormant);
	INIT_LIST_HEAD(&m->wait_to_upload);
	INIT_LIST_HEAD(&m->wait_to_grow);
	*mvcc = m;
	return 0;
}

void pbft_mvcc_set_memory_limit(struct pbft_mvcc *m, size_t bytes)
{
	if (m)
		m->memory_limit = bytes;
}

/*
 * Close @m. The record of each outstanding operation (struct flight) stays allocated, because the
 * underlying pbft_client will still run that operation's callback, which frees it.
 */
void pbft_mvcc_close(struct pbft_mvcc *m)
{
	struct flight *f;

	if (!m)
		return;
	m->closing = true;
	m->polling = true;
	while (!list_empty(&m->tasks) || !list_empty(&m->dormant)) {
		struct mvcc_task *t = list_first_entry(list_empty(&m->tasks) ? &m->dormant : &m->tasks,
						       struct mvcc_task, node);

		t->timer(t, U64_MAX);
	}
	list_for_each_entry(f, &m->sent, node)
		f->m = NULL;
	free(m->counts);
	free(m->watches);
	free(m);
}
