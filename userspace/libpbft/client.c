// SPDX-License-Identifier: GPL-2.0
/* The public client API: opening and closing a session, submitting and completing operations. */
#include <errno.h>
#include <stdlib.h>
#include <sys/random.h>

#include "libpbft/pack.h"

_Static_assert((int)PBFT_DONE == PBFT_ST_OK && (int)PBFT_REFUSED == PBFT_ST_APP_ERROR,
	       "a replica's status is passed to the callback unchanged");
_Static_assert((int)PBFT_LOGGED == PBFT_ST_LOGGED, "LOGGED is passed to the callback unchanged");
_Static_assert(PBFT_FIRST_CLIENT_ID == PBFT_CLIENT_ID_MIN && PBFT_LAST_CLIENT_ID == PBFT_CLIENT_ID_MAX,
	       "the public range of client ids must match the core's");

static int open_peer(struct pbft_client *c, u32 i, const u8 private_key[32])
{
	const struct pbft_node *node = &c->cluster->replicas[i];
	struct pbft_pair_id pair = {
		c->wire.cluster, c->wire.epoch, c->id, i, c->mac
	};
	struct peer *p = &c->peers[i];
	int ret;

	memcpy(p->public_key, node->public_key, sizeof(p->public_key));
	ret = pbft_shared_secret(p->shared, private_key, p->public_key);
	if (ret)
		return ret;
	pbft_pair_key_shared(&pair, p->shared, c->public_key, p->public_key, 0,
			     true, &p->tx);
	pbft_pair_key_shared(&pair, p->shared, c->public_key, p->public_key, 0,
			     false, &p->rx[0].key);
	if (c->cluster->encrypt)
		pbft_link_init(&p->link, &pair, p->shared, c->public_key, p->public_key);
	return 0;
}

static void clear_peers(struct pbft_client *c)
{
	for (u32 i = 0; i < c->capacity; i++) {
		for (u32 j = 0; c->peers[i].reasm && j < REASM_TABLES; j++)
			pbft_reasm_free(&c->peers[i].reasm[j]);
		free(c->peers[i].reasm);
		pbft_link_free(&c->peers[i].link);
		explicit_bzero(&c->peers[i], sizeof(c->peers[i]));
	}
}

int pbft_client_reserve(struct pbft_client *c, u32 n)
{
	struct peer *peers;
	struct vote *votes;
	u32 i;

	if (n <= c->capacity)
		return 0;
	if (pbft_audit_reserve(c, n))
		return -ENOMEM;
	peers = calloc(n, sizeof(*peers));
	votes = calloc((size_t)(PBFT_CLIENT_WINDOW + PBFT_READ_SLOTS) * n, sizeof(*votes));
	if (!peers || !votes) {
		free(peers);
		free(votes);
		return -ENOMEM;
	}
	for (i = 0; i < c->capacity; i++) {
		peers[i] = c->peers[i];
		explicit_bzero(&c->peers[i], sizeof(c->peers[i]));
	}
	free(c->peers);
	free(c->votes);
	c->peers = peers;
	c->votes = votes;
	c->capacity = n;
	for (i = 0; i < PBFT_CLIENT_WINDOW; i++)
		c->slots[i].votes = votes + (size_t)i * n;
	for (i = 0; i < PBFT_READ_SLOTS; i++)
		c->reads[i].votes = votes + (size_t)(PBFT_CLIENT_WINDOW + i) * n;
	return 0;
}

/* Check that @cluster has this client, and that this library supports the cluster's MAC. */
static int check_member(struct pbft_client *c, const struct pbft_cluster *cluster)
{
	const struct pbft_node *self = pbft_cluster_client(cluster, c->id);

	if (!self || self->removed)
		return -ENOENT;
	if (!pbft_mac_by_name(&c->mac, cluster->mac))
		return -EPROTONOSUPPORT;
	return memcmp(c->public_key, self->public_key, sizeof(c->public_key)) ? -EKEYREJECTED : 0;
}

int pbft_client_derive_keys(struct pbft_client *c, const u8 private_key[32])
{
	int ret = check_member(c, c->transport->cluster);

	clear_peers(c);
	c->cluster = c->transport->cluster;
	c->wire = c->transport->wire;
	c->n = c->cluster->n_replicas;
	pbft_voters_init(&c->voters, &c->cluster->cfg);
	pbft_audit_new_epoch(c);
	for (u32 i = 0; !ret && i < c->n; i++)
		ret = open_peer(c, i, private_key);
	return ret;
}

static int open_session(struct pbft_client *c, const u8 private_key[32])
{
	int ret = pbft_client_reserve(c, c->transport->wire.n) ?:
		  pbft_client_derive_keys(c, private_key) ?: pbft_subclient_begin(c);

	if (ret)
		return ret;
	if (c->transport->follow)
		memcpy(c->private_key, private_key, sizeof(c->private_key));
	if (getrandom(&c->rng, sizeof(c->rng), 0) != sizeof(c->rng))
		return -EIO;
	c->oldest = 1;
	c->first_unsent = 1;
	c->next_t = 1;
	pbft_client_next_session(c, 0);
	pbft_client_timer_init(c, now_ns());
	pbft_read_window_init(c);
	pbft_client_hello(c, c->hello_wait);
	return 0;
}

int pbft_client_open_on(struct pbft_client **client, struct pbft_transport *t,
			u32 id, const u8 private_key[32])
{
	struct pbft_client *c;
	int ret;

	if (!client || !t || !private_key)
		return -EINVAL;
	if (!pbft_transport_claim(t))
		return -ESTALE;
	c = calloc(1, sizeof(*c));
	if (!c)
		return -ENOMEM;
	INIT_LIST_HEAD(&c->active);
	INIT_LIST_HEAD(&c->closed);
	c->id = id;
	ret = pbft_pubkey(c->public_key, private_key) ?: check_member(c, t->cluster) ?:
	      pbft_transport_attach(t, c) ?: open_session(c, private_key);
	if (ret) {
		pbft_client_free(c);
		return ret;
	}
	*client = c;
	return 0;
}

int pbft_client_open(struct pbft_client **client,
		     const struct pbft_cluster *cluster, u32 id,
		     const u8 private_key[32])
{
	struct pbft_transport *t;
	int ret;

	if (!client || !cluster || !private_key)
		return -EINVAL;
	ret = pbft_transport_create(&t, cluster, PBFT_TRANSPORT_SINGLE);
	if (ret)
		return ret;
	ret = pbft_client_open_on(client, t, id, private_key);
	/*
	 * Closing a transport frees it only once it has no clients. So @t lives until the new
	 * client is closed, or is freed now if opening the client has failed.
	 */
	pbft_transport_close(t);
	return ret;
}

/*
 * A daemon is a client of its own cluster. A firewall may admit nothing but the replicas' port, so
 * these two let it do without answers from other machines to an ephemeral port.
 */
void pbft_client_trust(struct pbft_client *c, u32 replica)
{
	c->trusted = BIT_ULL(replica);
}

int pbft_client_bind(struct pbft_client *c, const struct sockaddr_storage *addr, socklen_t len)
{
	const struct sockaddr nowhere = { .sa_family = AF_UNSPEC };
	const int fd = c->transport->fd;
	/* The first HELLO has given the socket a port, which connect() releases. */
	const int rc = connect(fd, &nowhere, sizeof(nowhere)) || bind(fd, (const void *)addr, len) ?
		       -errno : 0;

	pbft_client_restart(c, now_ns());
	return rc;
}

void pbft_client_end(struct pbft_client *c, int err)
{
	u64 t;

	c->stale = true;	/* keeps the callbacks that run below from submitting operations */
	pbft_client_fail_orphans(c);
	pbft_client_read_end(c, err);
	for (t = c->oldest; t < c->next_t; t++) {
		struct slot *s = slot_of(c, t);

		if (s->t == t && s->state != SLOT_FREE)
			pbft_slot_finish(c, s, err, 0, NULL, 0);
	}
	if (c->packer)
		pbft_packer_end(c, err);
}

static void free_slots(struct slot *slots, u32 count)
{
	u32 i, j;

	for (i = 0; i < count; i++) {
		free(slots[i].msg.data);
		for (j = 0; j < BODIES; j++)
			free(slots[i].body[j].bytes.data);
		if (slots[i].reasm)
			pbft_reasm_free(slots[i].reasm);
		free(slots[i].reasm);
	}
}

void pbft_client_free(struct pbft_client *c)
{
	if (c->transport) {
		pbft_subclient_end(c);
		pbft_transport_detach(c);
	}
	pbft_packer_free(c->packer);
	pbft_audit_free(c);
	free_slots(c->slots, PBFT_CLIENT_WINDOW);
	free_slots(c->reads, c->reads_used);
	clear_peers(c);
	explicit_bzero(c->private_key, sizeof(c->private_key));
	free(c->orphans);
	free(c->votes);
	free(c->peers);
	free(c);
}

/*
 * Close @c and cancel its operations. If we are called from a callback, the event loop may still be
 * using @c, so leave it on t->closed for the loop to free.
 */
void pbft_client_close(struct pbft_client *c)
{
	struct pbft_transport *t;

	if (!c || c->closing)
		return;
	t = c->transport;
	c->closing = true;
	pbft_client_end(c, -ECANCELED);
	list_add_tail(&c->closed, &t->closed);
	if (!t->calling)
		pbft_transport_sweep(t);
}

static void queue(struct pbft_client *c, struct slot *s)
{
	s->state = SLOT_QUEUED;
	s->callback.owed = false;
	s->body_asked_at = 0;
	s->early_resends = 0;
	s->executed = 0;
	s->unchanged_resends = 0;
	s->body[0].used = false;
	s->body[1].used = false;
	s->retracted.given = false;
	memset(s->votes, 0, c->n * sizeof(*s->votes));
}

void pbft_client_begin(struct pbft_client *c, struct slot *s, const void *op, u32 len)
{
	queue(c, s);
	pbft_client_build(c, s, op, len);
}

struct slot *pbft_client_new_request(struct pbft_client *c, enum slot_kind kind, const void *op,
				     u32 len)
{
	struct slot *s = slot_of(c, c->next_t);

	/* If we are called from a callback, queued datagrams may still point into this slot. */
	pbft_client_flush_slot(c, s);
	if (!buf_reserve(&s->msg, sizeof(struct pbft_request) + len + c->n * PBFT_MAC_LEN))
		return NULL;
	s->t = c->next_t++;
	s->kind = kind;
	s->to_all = false;
	s->out_of_order = 0;
	pbft_client_begin(c, s, op, len);
	return s;
}

static void take_index(struct pbft_client *c)
{
	c->undecided |= BIT_ULL(c->next_op++ % PBFT_CLIENT_WINDOW);
}

/*
 * Put @op into a request of its own, bypassing c->packer, which queues operations to combine them
 * into requests. That queue must be empty, or @op would overtake the operations in it.
 */
static struct slot *enqueue_alone(struct pbft_client *c, const void *op, u32 len,
				  const struct callback *callback)
{
	struct slot *s = pbft_client_new_request(c, SLOT_OPERATION, op, len);

	if (!s)
		return NULL;
	s->op = c->next_op;
	s->callback = *callback;
	take_index(c);
	if (c->packer)
		c->packer->first_queued = c->next_op;
	return s;
}

int pbft_client_enqueue(struct pbft_client *c, const void *op, u32 len,
			const struct callback *callback)
{
	struct packer *k = c->first_unsent < c->next_t ? pbft_packer_needed(c) : c->packer;
	int err;

	if (!k)
		return enqueue_alone(c, op, len, callback) ? 0 : -ENOMEM;
	err = pbft_part_add(c, &k->ordered, c->next_op % PBFT_CLIENT_WINDOW, op, len, callback);
	if (!err)
		take_index(c);
	return err;
}

void pbft_client_submitted(struct pbft_client *c)
{
	c->owed++;
	c->stats.submitted++;
	client_activate(c);
}

static int may_submit(struct pbft_client *c, const void *op, u32 len, pbft_done_fn done)
{
	if (!c || !done || (len && !op))
		return -EINVAL;
	if (len > PBFT_OP_MAX)
		return -EMSGSIZE;
	if (!pbft_transport_claim(c->transport) || c->stale)
		return c->left_behind ?: -ESTALE;
	return has_free_index(c) && may_owe_more(c) ? 0 : -EAGAIN;
}

static struct callback new_callback(u64 timeout, pbft_done_fn done, void *arg)
{
	return (struct callback){ true, timeout ? expires_at(now_ns(), timeout) : 0, done, arg };
}

int pbft_client_submit(struct pbft_client *c, const void *op, u32 len,
		       u64 timeout, pbft_done_fn done, void *arg)
{
	const struct callback callback = new_callback(timeout, done, arg);
	const int err = may_submit(c, op, len, done) ?: pbft_client_enqueue(c, op, len, &callback);

	if (!err)
		pbft_client_submitted(c);
	return err;
}

/*
 * Submit an operation that completes as soon as its order is final (a LOGGED reply). It is never
 * packed with other operations, because that reply and *@ticket refer to a whole request.
 */
int pbft_client_append(struct pbft_client *c, const void *op, u32 len, u64 timeout,
		       pbft_done_fn done, void *arg, u64 *ticket)
{
	const struct callback callback = new_callback(timeout, done, arg);
	const int err = may_submit(c, op, len, done) ?: c->packer ? pbft_pack_flush(c) : 0;
	struct slot *s;

	if (err || !has_free_slot(c))
		return err ?: -EAGAIN;
	s = enqueue_alone(c, op, len, &callback);
	if (!s)
		return -ENOMEM;
	request_of(s)->flags = PBFT_REQUEST_LOGGED;
	if (ticket)
		*ticket = s->t;
	pbft_client_submitted(c);
	return 0;
}

/*
 * Fetch the result of an operation from pbft_client_append(). Its REQUEST had the LOGGED flag,
 * which asks only for confirmation that it is ordered, so resend it to all replicas without that
 * flag. This works until a newer request reuses the REQUEST's slot.
 */
int pbft_client_result(struct pbft_client *c, u64 ticket, u64 timeout, pbft_done_fn done,
		       void *arg)
{
	struct slot *s;

	if (!c || !done)
		return -EINVAL;
	if (!pbft_transport_claim(c->transport) || c->stale)
		return c->left_behind ?: -ESTALE;
	s = slot_of(c, ticket);
	if (ticket <= c->t_offset || s->t != ticket || s->kind != SLOT_OPERATION ||
	    c->next_op > s->op + PBFT_CLIENT_WINDOW)
		return -ENOENT;
	if (s->state != SLOT_FREE)
		return -EBUSY;
	pbft_client_flush_slot(c, s);
	request_of(s)->flags = 0;
	s->sealed = false;
	s->to_all = true;
	queue(c, s);
	c->oldest = min(c->oldest, ticket);
	c->first_unsent = min(c->first_unsent, ticket);
	c->undecided |= BIT_ULL(s->op % PBFT_CLIENT_WINDOW);
	s->callback = new_callback(timeout, done, arg);
	pbft_client_submitted(c);
	return 0;
}

void pbft_client_call_back(struct pbft_client *c, struct callback *callback, int err, u8 status,
			   const void *result, u32 len)
{
	bool within = c->transport->calling;

	if (!err && c->transport->follow)
		c->transport->follow->since = 0;
	if (!err)
		c->result_len = (7 * c->result_len + len) / 8;
	if (!callback->owed)
		return;
	if (c->orphaning) {
		c->orphans[c->n_orphans++] = *callback;
		callback->owed = false;
		return;
	}
	if (!err && is_dropped(status, result, len))
		err = -ENODATA;
	callback->owed = false;
	c->owed--;
	c->called++;
	c->transport->called++;
	c->transport->calling = true;
	callback->done(callback->arg, err, status, result, len);
	c->transport->calling = within;
}

/*
 * Complete the request in slot @s. The slot is freed before the callback runs, so that the callback
 * can submit the next operation. After -ETIMEDOUT the slot stays in use, because the request is
 * retransmitted until it has a result.
 */
void pbft_slot_finish(struct pbft_client *c, struct slot *s, int err, u8 status,
		      const void *result, u32 len)
{
	if (err != -ETIMEDOUT) {
		if (s->state == SLOT_SENT)
			c->flight -= slot_bytes(c, s);
		s->state = SLOT_FREE;
		while (c->oldest < c->next_t &&
		       slot_of(c, c->oldest)->state == SLOT_FREE)
			c->oldest++;
		if (c->first_unsent < c->oldest)
			c->first_unsent = c->oldest;
	}
	if (s->kind != SLOT_OPERATION) {
		pbft_pack_finished(c, s, err, status, result, len);
		return;
	}
	if (err != -ETIMEDOUT)
		c->undecided &= ~BIT_ULL(s->op % PBFT_CLIENT_WINDOW);
	if (!err)
		c->stats.completed++;
	pbft_client_call_back(c, &s->callback, err, status, result, len);
}

int pbft_client_fd(const struct pbft_client *c)
{
	return c ? pbft_transport_fd(c->transport) : -EINVAL;
}

u64 pbft_client_deadline(const struct pbft_client *c)
{
	u64 at, t;

	if (c && (c->n_orphans || pbft_transport_is_forked(c->transport)))
		return 0;
	if (!c || !client_waits(c))
		return U64_MAX;
	at = min(pbft_client_hello_due(c), pbft_client_read_deadline(c));
	if (c->transport->follow)
		at = min(at, c->transport->follow->check_at);
	if (c->parts)
		at = min(at, c->packer->expires);
	if (c->held)
		at = min(at, pbft_client_held_until(c));
	else if (c->parts && (pbft_pack_is_due(c) || pbft_pack_read_is_due(c)))
		return 0;
	else if (c->first_unsent < c->next_t &&
		 pbft_client_may_send(c, &c->slots[c->first_unsent % PBFT_CLIENT_WINDOW]))
		return 0;
	if (c->pace.busy && !c->held)
		at = min(at, c->pace.next_at);
	for (t = c->oldest; t < c->next_t; t++) {
		const struct slot *s = &c->slots[t % PBFT_CLIENT_WINDOW];

		if (s->state == SLOT_SENT && !s->paced.left)
			at = min(at, slot_resend_due(s));
		if (s->state == SLOT_SENT && !s->paced.left && s->copy_at)
			at = min(at, s->copy_at);
		if (s->state != SLOT_FREE && s->callback.owed && s->callback.expires)
			at = min(at, s->callback.expires);
	}
	return at;
}

int pbft_client_poll(struct pbft_client *c, u64 wait)
{
	return c ? pbft_transport_run(c->transport, wait, &c->called) : -EINVAL;
}

u32 pbft_client_outstanding(const struct pbft_client *c)
{
	return c ? c->owed : 0;
}

int pbft_client_get_stats(const struct pbft_client *c, struct pbft_client_stats *st,
			  size_t size)
{
	struct pbft_client_stats all;

	if (!c || !st)
		return -EINVAL;
	all = c->stats;
	all.view = c->view;
	all.rtt = c->srtt;
	memset(st, 0, size);
	memcpy(st, &all, min(size, sizeof(all)));
	return 0;
}

/* ---- synchronous calls ----------------------------------------------- */

struct call {
	bool done;
	int err;
	u8 status;
	void *result;
	u32 len;
};

static void call_done(void *arg, int err, u8 status, const void *result, u32 len)
{
	struct call *call = arg;

	call->done = true;
	call->err = err;
	call->status = status;
	if (err || !len)
		return;
	call->result = malloc(len);
	if (!call->result) {
		call->err = -ENOMEM;
		return;
	}
	memcpy(call->result, result, len);
	call->len = len;
}

typedef int (*submit_fn)(struct pbft_client *c, const void *op, u32 len, u64 timeout,
			 pbft_done_fn done, void *arg);

static int wait_for(struct pbft_client *c, submit_fn submit, const void *op, u32 len,
		    u64 timeout, u8 *status, void **result, u32 *result_len)
{
	struct call call = { 0 };
	int ret;

	if (!c || !status || !result || !result_len)
		return -EINVAL;
	if (c->transport->calling)
		return -EBUSY;
	ret = submit(c, op, len, timeout, call_done, &call);
	if (ret)
		return ret;
	while (!call.done)
		pbft_client_poll(c, U64_MAX);
	*status = call.status;
	*result = call.result;
	*result_len = call.len;
	return call.err;
}

int pbft_client_call(struct pbft_client *c, const void *op, u32 len,
		     u64 timeout, u8 *status, void **result, u32 *result_len)
{
	return wait_for(c, pbft_client_submit, op, len, timeout, status, result,
			result_len);
}

int pbft_client_call_read(struct pbft_client *c, const void *op, u32 len,
			  u64 timeout, u8 *status, void **result, u32 *result_len)
{
	return wait_for(c, pbft_client_read, op, len, timeout, status, result,
			result_len);
}

static int append(struct pbft_client *c, const void *op, u32 len, u64 timeout, pbft_done_fn done,
		  void *arg)
{
	return pbft_client_append(c, op, len, timeout, done, arg, NULL);
}

int pbft_client_call_append(struct pbft_client *c, const void *op, u32 len,
			    u64 timeout, u8 *status, void **result, u32 *result_len)
{
	return wait_for(c, append, op, len, timeout, status, result, result_len);
}
