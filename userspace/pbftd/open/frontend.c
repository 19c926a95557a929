// SPDX-License-Identifier: GPL-2.0
#include <sys/eventfd.h>
#include <unistd.h>

#include "frontend.h"

/*
 * The main thread takes open clients' requests from a queue and submits them to the cluster. The
 * last RECENT requests that it took count as in flight, so that their duplicates are dropped.
 */
#define RECENT		16
/*
 * The last RECENT requests that were dequeued for submission count as in flight, so their
 * duplicates are dropped. Accept duplicates again once nothing has been dequeued for this long, so
 * that a client can resend a request that was lost.
 */
#define RECENT_TIME	(NSEC_PER_SEC / 4)

/* ---- the listener's copy of the open clients' request table ---------------------------- */

static const void *id_at(struct pbft_open_table *b, u32 slot)
{
	return &container_of(b, struct pbft_frontend_state, table)->slots[slot].id;
}

/* Estimate the timestamp of the next batch, because the last one is stale in an idle cluster. */
static u64 time_at(const struct pbft_frontend_state *h, u64 now)
{
	return h->time + max(now, h->time_at) - h->time_at;
}

static int copy_slot(struct pbft_frontend_state *h, struct pbft_relayed_table *b, u32 slot)
{
	struct pbft_frontend_slot *p = &h->slots[slot];
	struct pbft_result res;
	int err = pbft_relayed_result(b->st, slot, &res);
	u8 *bytes;

	if (err)
		return err;
	bytes = realloc(p->result, res.len + 1);
	if (!bytes)
		return pbft_store_no_memory(b->st, "the results of open clients");
	p->result = memcpy(bytes, res.data, res.len);
	p->len = res.len;
	p->status = res.status;
	memcpy(&p->id, pbft_relayed_id(&b->table, slot), sizeof(p->id));
	return b->err;
}

int pbft_frontend_copy(struct pbft_frontend_state *h, struct pbft_store *st, u64 now)
{
	struct pbft_relayed_table b;
	int err = pbft_relayed_table(st, &b);
	const struct pbft_open_state *is = &b.table.is;
	const bool tentative = st->tentative.where == PBFT_TENTATIVE_APPLIED &&
			       b.seq == st->head.seq && b.before != is->next;
	const u64 final = tentative ? b.before : is->next;
	const u64 oldest = is->next - min_t(u64, is->next - is->first, PBFT_OPEN_KEPT);
	u64 first = h->table.is.first, next = h->table.is.next;

	h->table.is = (struct pbft_open_state){ 0 };
	if (err || !final)
		return err ?: tentative;
	if (h->installs != st->installs || next < oldest || next > final) {
		h->installs = st->installs;
		first = oldest;
		next = oldest;
	}
	for (; !err && next < min(final, is->next); next++)
		err = copy_slot(h, &b, next % PBFT_OPEN_KEPT);
	if (err)
		return err;
	h->table.is = *is;
	h->table.is.first = first;
	h->table.is.next = next;
	if (h->time != b.time) {
		h->time = b.time;
		h->time_at = now;
	}
	return tentative;
}

/* ---- open clients' requests that wait to be submitted ---------------------------------- */

/*
 * Is the request @id already queued or in flight? Duplicates are normal, because an open client
 * resends its request each time that it asks for the result.
 */
static bool is_queued(const struct pbft_frontend_state *h, const struct pbft_digest *id, u64 now)
{
	const u32 recent = now < h->taken_at + RECENT_TIME ? RECENT : 0;

	for (u32 i = h->head - recent; i != h->tail; i++)
		if (pbft_digest_eq(&h->queue[i % PBFT_FRONTEND_QUEUE].id, id))
			return true;
	return false;
}

static void enqueue_request(struct pbft_frontend_state *h, const void *request, u32 len, u64 now)
{
	struct pbft_queued *q = &h->queue[h->tail % PBFT_FRONTEND_QUEUE];
	struct pbft_digest id;

	if (h->tail - h->head == PBFT_FRONTEND_QUEUE ||
	    !pbft_open_admissible(&h->table, request, len, time_at(h, now), &id) ||
	    is_queued(h, &id, now))
		return;
	q->id = id;
	q->len = len;
	memcpy(&q->request, request, len);
	if (h->tail++ == h->head)
		eventfd_write(h->doorbell, 1);
}

const struct pbft_queued *pbft_frontend_next(struct pbft_frontend_state *h, u64 now)
{
	while (h->head != h->tail) {
		struct pbft_queued *q = &h->queue[h->head++ % PBFT_FRONTEND_QUEUE];

		if (pbft_open_admissible(&h->table, &q->request, q->len, time_at(h, now), &q->id)) {
			h->taken_at = now;
			return q;
		}
		memset(&q->id, 0, sizeof(q->id));
	}
	return NULL;
}

/* ---- answering open clients' queries --------------------------------------------------- */

static const struct pbft_mac_key *secret_of(struct pbft_frontend_state *h, const u8 reply_key[32])
{
	struct pbft_frontend_secret *s =
		&h->secrets[(reply_key[0] | reply_key[1] << 8) % PBFT_FRONTEND_SECRETS];

	if (s->key.valid && !memcmp(s->reply_key, reply_key, sizeof(s->reply_key)))
		return &s->key;
	if (pbft_open_secret(&s->key, h->key, reply_key))
		return NULL;
	memcpy(s->reply_key, reply_key, sizeof(s->reply_key));
	return &s->key;
}

static int answer(struct pbft_frontend_state *h, const struct pbft_open_query *q, u64 now,
		  struct pbft_open_answer *a)
{
	const struct pbft_mac_key *key = secret_of(h, q->reply_key);
	struct pbft_digest id;
	u32 slot;

	if (!key)
		return -EKEYREJECTED;
	if (!h->asked) {
		h->asked = true;
		eventfd_write(h->doorbell, 1);
	}
	enqueue_request(h, q + 1, le16_to_cpu(q->request_len), now);
	memcpy(&id, q->id, sizeof(id));
	memset(a, 0, PBFT_OPEN_ANSWER_HEAD);
	a->challenge = pbft_open_challenge(&h->table, time_at(h, now));
	a->request_status = pbft_open_status(&h->table, &id, le64_to_cpu(q->since), &slot);
	if (a->request_status == PBFT_OPEN_DONE) {
		a->status = h->slots[slot].status;
		a->result_len = cpu_to_le16(h->slots[slot].len);
		memcpy(a->result, h->slots[slot].result, h->slots[slot].len);
	}
	pbft_open_seal(a, q, key);
	return 0;
}

static int answer_encrypted(struct pbft_frontend_state *h, const struct pbft_open_query *q,
			    u64 now, struct pbft_open_answer *a,
			    struct pbft_open_encrypted_answer *out)
{
	const struct pbft_mac_key *key = secret_of(h, q->reply_key);
	struct pbft_open_encrypted_query e;

	if (!key)
		return -EKEYREJECTED;
	memcpy(&e, q, pbft_open_encrypted_query_len(q));
	return pbft_open_decrypt_query(&e, key) ?: answer(h, &e.q, now, a) ?:
	       pbft_open_encrypt_answer(out, a, key);
}

/*
 * Answer a query within the listener thread's CPU time budget. Once that is used up, fail, so that
 * the connection is closed. Sleeping instead would delay requests for epoch certificates, which the
 * same thread serves.
 */
static int answer_in_budget(struct pbft_frontend_state *h, const struct pbft_open_query *q, u64 now,
			    struct pbft_open_answer *a, struct pbft_open_encrypted_answer *out)
{
	u64 began;
	int rc;

	if (!h || le64_to_cpu(q->cluster) != h->table.cluster || le32_to_cpu(q->epoch) != h->epoch ||
	    le16_to_cpu(q->voter) != h->self || h->encrypt != !!out)
		return -ENOENT;
	if (now < pbft_time_budget_due(&h->share))
		return -EBUSY;
	began = clock_ns(CLOCK_THREAD_CPUTIME_ID);
	rc = out ? answer_encrypted(h, q, now, a, out) : answer(h, q, now, a);
	pbft_time_budget_charge(&h->share, now, clock_ns(CLOCK_THREAD_CPUTIME_ID) - began);
	return rc;
}

/*
 * Answer the query at @in. The answer to an encrypted query goes to @out. For a plaintext query,
 * @out is NULL and the answer goes to @a.
 */
static int serve(struct pbft_frontend *d, const void *in, size_t len, u64 now,
		 struct pbft_open_answer *a, struct pbft_open_encrypted_answer *out)
{
	const u32 trailer = out ? sizeof(struct pbft_open_trailer) : 0;
	const struct pbft_open_query *q = in;
	const u32 size = sizeof(*q) + (len < sizeof(*q) ? 0 : le16_to_cpu(q->request_len));
	int rc;

	if (size > PBFT_OPEN_QUERY_MAX)
		return -EMSGSIZE;
	if (len < size + trailer)
		return 0;
	pthread_mutex_lock(&d->lock);
	rc = answer_in_budget(d->state, q, now, a, out);
	pthread_mutex_unlock(&d->lock);
	return rc ?: (int)(size + trailer);
}

int pbft_frontend_answer(struct pbft_frontend *d, const void *in, size_t len, u64 now,
			 struct pbft_open_answer *a)
{
	return serve(d, in, len, now, a, NULL);
}

int pbft_frontend_answer_encrypted(struct pbft_frontend *d, const void *in, size_t len, u64 now,
				   struct pbft_open_encrypted_answer *out)
{
	struct pbft_open_answer a;

	return serve(d, in, len, now, &a, out);
}

/* ---- opening and closing --------------------------------------------------------------- */

static void set_state(struct pbft_frontend *d, struct pbft_frontend_state *h)
{
	pthread_mutex_lock(&d->lock);
	d->state = h;
	pthread_mutex_unlock(&d->lock);
}

bool pbft_frontend_is_open(struct pbft_frontend *d)
{
	bool open;

	pthread_mutex_lock(&d->lock);
	open = d->state;
	pthread_mutex_unlock(&d->lock);
	return open;
}

int pbft_frontend_open(struct pbft_frontend *d, const struct pbft_cluster *c, u32 self,
		       const u8 key[32])
{
	const int doorbell = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	struct pbft_frontend_state *h;

	if (doorbell < 0)
		return -errno;
	h = calloc(1, sizeof(*h));
	if (!h) {
		close(doorbell);
		return -ENOMEM;
	}
	h->doorbell = doorbell;
	h->epoch = c->cfg.epoch;
	h->self = self;
	h->encrypt = c->encrypt;
	h->table = (struct pbft_open_table){ .rule = &pbft_open_rule,
					     .cluster = c->cfg.cluster,
					     .id_at = id_at };
	memcpy(h->key, key, sizeof(h->key));
	set_state(d, h);
	return 0;
}

void pbft_frontend_close(struct pbft_frontend *d)
{
	struct pbft_frontend_state *h = d->state;

	if (!h)
		return;
	set_state(d, NULL);
	for (u32 i = 0; i < PBFT_OPEN_KEPT; i++)
		free(h->slots[i].result);
	close(h->doorbell);
	explicit_bzero(h, sizeof(*h));
	free(h);
}
